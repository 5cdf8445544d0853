//! Model-based test generation: a few runs that together cover the model's behaviour.
//!
//! - `cases` defines the coverage criterion, and `survey` searches a scenario for cases.
//! - `redelivery` adds runs in which messages arrive late or again.
//! - `suite` holds the tests and their files, and `feeding` runs them.

mod cases;
pub(super) mod feeding;
mod redelivery;
pub(super) mod suite;
mod survey;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use self::cases::{Case, Cases, Lateness};
use self::redelivery::late_runs;
use self::suite::{Suite, Test};
use self::survey::{Survey, cases_in, widened};
use super::Oversight;
use crate::lists::{SharedSort, distinct};
use crate::protocol::Saved;
use crate::scenario::Scenario;
use crate::system::replay::prefix;
use crate::system::situation::Situation;
use crate::system::starts::can_try_all;
use crate::system::untyped::{AnyScenario, AnyStep};

/// The number of states searched from the end of a run for one more case.
const NEARBY: usize = 60;

/// A run is not extended beyond this number of steps.
const LONGEST: usize = 100;

/// Generated tests and their coverage.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
#[doc(alias("generated tests"))]
pub struct Covering {
    /// The tests.
    #[serde(skip)]
    pub suite: Suite,
    /// The number of cases found, all of which the tests cover. A case is an [arm](ArmCover), one
    /// outcome of it (messages, events, timers and changed fields), and whether one field of the
    /// node still has its initial value.
    pub cases: usize,
    /// The coverage of each kind of stimulus in each role.
    pub arms: Vec<ArmCover>,
    /// For each kind of message, the cases in which it arrives late or again. They count towards
    /// `cases`.
    pub late: Vec<LateCover>,
    /// The scenarios that were skipped because they cannot run with these parameters, each with the
    /// reason. [`cover`] returns an error instead.
    pub skipped: Vec<(String, String)>,
    /// The goals of the scenarios, and whether a test reaches each.
    pub goals: Vec<(String, bool)>,
    /// How far each scenario was searched.
    pub scenarios: Vec<ScenarioCover>,
    /// Why generation stopped early, if it did. The suite is then incomplete.
    pub stopped: Option<String>,
}

impl Covering {
    /// The default number of states visited per scenario.
    pub const STATES: usize = 10_000;
}

/// The coverage of an arm: one kind of stimulus at a node in one role.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct ArmCover {
    /// The stimulus, such as `receive vote`, `timeout election` or `crash`.
    pub what: String,
    /// The variant of the node's state, or of its first field that has several; empty if there is
    /// none.
    pub role: String,
    /// How many cases it has.
    pub cases: usize,
}

/// The number of cases in which one kind of message arrives late or again.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct LateCover {
    /// The kind of message: `receive vote`.
    pub what: String,
    /// It arrives for the first time, but a later message has overtaken it, its receiver has
    /// restarted or changed its role since it was sent, or one of its numbers is below the
    /// receiver's field of the same name.
    pub stale: usize,
    /// It has arrived before.
    pub duplicated: usize,
    /// It last arrived before its receiver restarted.
    pub after_restart: usize,
}

/// How far a scenario was searched for cases.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct ScenarioCover {
    /// Its name.
    pub name: String,
    /// How many states were visited.
    pub states: usize,
    /// Whether the search was exhaustive. If not, there may be more cases.
    pub complete: bool,
    /// The number of cases that no earlier scenario has.
    pub new_cases: usize,
    /// How many states had been visited when the last of them was found.
    pub last_new_at: usize,
    /// The number of steps in which the model panics. Tests exclude them.
    pub panics: usize,
}

/// A run that may become a test.
struct Proposal {
    scenario: usize,
    steps: Vec<AnyStep>,
    cases: BTreeSet<usize>,
}

/// Generates tests from scenarios with the same protocol and cluster size, visiting at most
/// `states` states of each. [`Scenario::cover`] is a shorthand for use in tests.
///
/// # Errors
///
/// Returns an error if a scenario is invalid, or the scenarios differ in protocol or size.
#[doc(alias("test generation", "gen-tests"))]
pub fn cover<P: Saved>(
    scenarios: &[Scenario<P>],
    states: usize,
    watch: Oversight<'_>,
) -> Result<Covering, String> {
    let scenarios: Vec<AnyScenario> =
        scenarios.iter().map(|it| it.saved_system().into_owned()).collect();
    scenarios.iter().try_for_each(can_run)?;
    covering(&scenarios, states, watch)
}

fn can_run(scenario: &AnyScenario) -> Result<(), String> {
    scenario.validate()?;
    let wide = widened(scenario);
    can_try_all(&wide).and_then(|()| prefix(&wide)).map(drop)
}

/// As [`cover`], but skips the scenarios that cannot run, unless none can.
pub(crate) fn covering(
    all: &[AnyScenario],
    states: usize,
    watch: Oversight<'_>,
) -> Result<Covering, String> {
    let (mut given, mut skipped) = (Vec::new(), Vec::new());
    for scenario in all {
        match can_run(scenario) {
            Ok(()) => given.push(scenario.clone()),
            Err(why) => skipped.push((scenario.name.clone(), why)),
        }
    }
    if given.is_empty() && !skipped.is_empty() {
        return Err(skipped.swap_remove(0).1);
    }
    let first = given.first().ok_or("there is no scenario to generate tests from")?;
    if let Some(other) =
        given.iter().find(|it| (it.nodes, &it.protocol) != (first.nodes, &first.protocol))
    {
        let (one, other) = (&first.name, &other.name);
        return Err(format!(
            "`{one}` and `{other}` differ in their nodes or their protocol; generate tests for \
             each separately"
        ));
    }
    let scenarios: Vec<AnyScenario> = given.iter().map(widened).collect();
    let (mut cases, mut proposals, mut searched) = (Cases::default(), Vec::new(), Vec::new());
    let (mut found, mut stopped) = (BTreeSet::new(), None);
    cases.begin(&first.protocol, &Situation::first(&scenarios[0]));
    for (number, scenario) in scenarios.iter().enumerate() {
        let (mut survey, mut out) =
            (Survey::after(scenario, &prefix(scenario)?), scenario.outbox());
        let (before, mut last_new_at) = (steps_among(&cases, &found), 0);
        while !survey.is_done() && survey.visited() < states && stopped.is_none() {
            let mut is_new =
                |own: &[usize]| own.iter().filter(|case| found.insert(**case)).count() > 0;
            for steps in survey.visit(&mut cases, &mut out, &mut is_new) {
                let cases = cases_in(scenario, &mut cases, &steps);
                found.extend(&cases);
                proposals.push(Proposal { scenario: number, steps, cases });
                last_new_at = survey.visited();
            }
            stopped =
                watch(number * states + survey.visited(), scenarios.len().saturating_mul(states));
        }
        let (name, states, complete) = (scenario.name.clone(), survey.visited(), survey.is_done());
        searched.push(ScenarioCover {
            name,
            states,
            complete,
            new_cases: steps_among(&cases, &found) - before,
            last_new_at,
            panics: survey.panics,
        });
    }
    let all = scenarios.len().saturating_mul(states);
    let mut goes_on = || {
        stopped = stopped.take().or_else(|| watch(all, all));
        stopped.is_none()
    };
    let mut chosen = chosen(&scenarios, &mut cases, (proposals, found), &mut goes_on);
    chosen.extend(late_runs(&given, &chosen, &mut cases, states, &mut goes_on));
    // Short tests come first, because their failures are easier to read.
    chosen.shared_sort_by_key(|run| run.steps.len());
    let covered = distinct(chosen.iter().flat_map(|run| run.cases.iter().copied()));
    let covered: Vec<&Case> = covered.iter().map(|case| &cases.all[*case]).collect();
    let goals = distinct(scenarios.iter().flat_map(|it| &it.goals).map(|goal| goal.name));
    let tests = chosen
        .iter()
        .zip(1..)
        .map(|(run, number)| Test::of(number, &given[run.scenario], &run.steps));
    let tests = tests.collect::<Result<_, _>>()?;
    let is_reached = |goal: &&'static str| covered.contains(&&Case::Goal(goal));
    let missed_goals = goals.iter().filter(|it| !is_reached(it)).map(|it| it.to_string()).collect();
    Ok(Covering {
        suite: Suite { tests, stopped: stopped.clone(), missed_goals },
        cases: covered.iter().filter(|case| !matches!(case, Case::Goal(_))).count(),
        arms: arms(&covered),
        late: late(&covered),
        skipped,
        goals: goals.iter().map(|goal| (goal.to_string(), is_reached(goal))).collect(),
        scenarios: searched,
        stopped,
    })
}

/// Counts the step cases among `numbers`.
fn steps_among(cases: &Cases, numbers: &BTreeSet<usize>) -> usize {
    numbers.iter().filter(|case| matches!(cases.all[**case], Case::Step { .. })).count()
}

/// Covers the open cases greedily: takes the run with the most, extends it while more are nearby,
/// and repeats.
fn chosen(
    scenarios: &[AnyScenario],
    cases: &mut Cases,
    (mut proposals, mut open): (Vec<Proposal>, BTreeSet<usize>),
    goes_on: &mut dyn FnMut() -> bool,
) -> Vec<Proposal> {
    let mut chosen: Vec<Proposal> = Vec::new();
    while !open.is_empty() && goes_on() {
        let gain = |at: &usize| (proposals[*at].cases.intersection(&open).count(), Reverse(*at));
        let best = (0..proposals.len()).max_by_key(gain).expect("a run for each case");
        let mut run = proposals.remove(best);
        let scenario = &scenarios[run.scenario];
        loop {
            open.retain(|case| !run.cases.contains(case));
            let (mut survey, mut out) = (Survey::after(scenario, &run.steps), scenario.outbox());
            let mut longer = None;
            while longer.is_none()
                && run.steps.len() < LONGEST
                && !survey.is_done()
                && survey.visited() < NEARBY
            {
                let mut is_open = |own: &[usize]| own.iter().any(|case| open.contains(case));
                longer = survey.visit(cases, &mut out, &mut is_open).into_iter().next();
            }
            let Some(steps) = longer else { break };
            (run.cases, run.steps) = (cases_in(scenario, cases, &steps), steps);
        }
        chosen.push(run);
    }
    chosen
}

/// Counts the late deliveries of every kind of message that any test delivers.
fn late(covered: &[&Case]) -> Vec<LateCover> {
    let mut kinds: BTreeMap<&str, LateCover> = BTreeMap::new();
    for case in covered {
        let (what, lateness) = match case {
            Case::Step { what, .. } if what.starts_with("receive") => (what, None),
            Case::Late { delivery, lateness } => (&delivery.what, Some(lateness)),
            Case::Step { .. } | Case::Goal(_) => continue,
        };
        let new = || LateCover { what: what.clone(), ..LateCover::default() };
        let counts = kinds.entry(what).or_insert_with(new);
        match lateness {
            Some(Lateness::Stale) => counts.stale += 1,
            Some(Lateness::Duplicated) => counts.duplicated += 1,
            Some(Lateness::AfterRestart) => counts.after_restart += 1,
            None => {}
        }
    }
    kinds.into_values().collect()
}

/// Groups the cases by stimulus, and by the first field that has several variants.
fn arms(covered: &[&Case]) -> Vec<ArmCover> {
    let steps = || {
        covered.iter().filter_map(|case| match case {
            Case::Step { what, variants, .. } => Some((what, variants)),
            Case::Late { .. } | Case::Goal(_) => None,
        })
    };
    let all = || steps().flat_map(|(_, variants)| variants.iter());
    let first = steps().next().map(|(_, variants)| variants.iter()).into_iter().flatten();
    let role = { first }.find(|(field, one)| all().any(|(of, other)| of == field && other != one));
    let mut arms: BTreeMap<(&String, String), usize> = BTreeMap::new();
    for (what, variants) in steps() {
        let own = variants.iter().find(|(field, _)| role.is_some_and(|(role, _)| role == field));
        *arms.entry((what, own.map(|(_, it)| it.clone()).unwrap_or_default())).or_default() += 1;
    }
    arms.into_iter()
        .map(|((what, role), cases)| ArmCover { what: what.clone(), role, cases })
        .collect()
}
