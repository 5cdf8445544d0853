//! Model-based test generation: a few runs that together cover the model's behaviour.
//!
//! - `cases` defines the coverage criterion, and `case_search` searches a scenario for cases.
//! - `redelivery` adds runs in which messages arrive late or again.
//! - `suite` holds the tests and their files, and `replay` runs them.

mod case_search;
mod cases;
mod redelivery;
pub(super) mod replay;
pub(super) mod suite;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use self::case_search::{CaseSearch, cases_in, relax};
use self::cases::{Case, Cases, Lateness};
use self::redelivery::late_runs;
use self::suite::{Suite, Test};
use super::ProgressCallback;
use crate::conformance::ConformanceError;
use crate::protocol::Saved;
use crate::scenario::InvalidScenario;
use crate::scenario::Scenario;
use crate::system::SearchState;
use crate::system::replay::prefix;
use crate::system::starts::check_start_count;
use crate::system::untyped::{AnyScenario, AnyStep};
use crate::util::lists::{SharedSort, distinct};

/// The number of states searched from the end of a run for one more case.
const MAX_EXTENSION_STATES: usize = 60;

/// A run is not extended beyond this number of steps.
const MAX_STEPS: usize = 100;

/// Generated tests and their coverage.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
#[doc(alias("generated tests"))]
pub struct GeneratedTests {
    /// The tests.
    #[serde(skip)]
    pub suite: Suite,
    /// The number of cases found, all of which the tests cover. A case is an [arm](ArmCoverage), one
    /// outcome of it (messages, events, timers and changed fields), and whether one field of the
    /// node still has its initial value.
    pub cases: usize,
    /// The coverage of each kind of stimulus in each role.
    pub arms: Vec<ArmCoverage>,
    /// For each kind of message, the cases in which it arrives late or again. They count towards
    /// `cases`.
    pub late: Vec<LateCoverage>,
    /// The scenarios that were skipped because they cannot run with these parameters, each with the
    /// reason. [`generate_tests`] returns an error instead.
    pub skipped: Vec<(String, String)>,
    /// The goals of the scenarios, and whether a test reaches each.
    pub goals: Vec<(String, bool)>,
    /// How far each scenario was searched.
    pub scenarios: Vec<ScenarioCoverage>,
    /// Why generation stopped early, if it did. The suite is then incomplete.
    pub stopped: Option<String>,
}

impl GeneratedTests {
    /// The default number of states visited per scenario.
    pub const STATES: usize = 10_000;
}

/// The coverage of an arm: one kind of stimulus at a node in one role.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct ArmCoverage {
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
pub struct LateCoverage {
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
pub struct ScenarioCoverage {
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
struct Candidate {
    scenario: usize,
    steps: Vec<AnyStep>,
    cases: BTreeSet<usize>,
}

/// Generates tests from scenarios with the same protocol and cluster size, visiting at most
/// `states` states of each. [`Scenario::generate_tests`] is a shorthand for use in tests.
///
/// # Errors
///
/// Returns an error if a scenario is invalid, or the scenarios differ in protocol or size.
#[doc(alias("test generation", "gen-tests"))]
pub fn generate_tests<P: Saved>(
    scenarios: &[Scenario<P>],
    states: usize,
    progress: ProgressCallback<'_>,
) -> Result<GeneratedTests, ConformanceError> {
    let scenarios: Vec<AnyScenario> =
        scenarios.iter().map(|scenario| scenario.erased_saved().into_owned()).collect();
    scenarios.iter().try_for_each(check_runnable)?;
    generate_untyped(&scenarios, states, progress)
}

fn check_runnable(scenario: &AnyScenario) -> Result<(), InvalidScenario> {
    scenario.check_settings()?;
    scenario.refuse_connections("generated tests")?;
    let relaxed = relax(scenario);
    check_start_count(&relaxed).and_then(|()| prefix(&relaxed)).map(drop)
}

/// The scenarios from which tests are generated.
struct Runnable {
    /// At least one. All have the same protocol and number of nodes.
    scenarios: Vec<AnyScenario>,
    /// The names of those that cannot run, with the reasons.
    skipped: Vec<(String, String)>,
}

impl Runnable {
    fn among(all: &[AnyScenario]) -> Result<Runnable, InvalidScenario> {
        let mut scenarios = Vec::new();
        let mut skipped = Vec::new();
        for scenario in all {
            match check_runnable(scenario) {
                Ok(()) => scenarios.push(scenario.clone()),
                Err(InvalidScenario(reason)) => skipped.push((scenario.name.clone(), reason)),
            }
        }

        let Some(first) = scenarios.first() else {
            let none = "there is no scenario to generate tests from";
            let reason = skipped.first().map_or(none, |(_, reason)| reason);
            return Err(InvalidScenario(reason.to_string()));
        };

        let differs =
            |other: &&AnyScenario| (other.nodes, &other.protocol) != (first.nodes, &first.protocol);
        if let Some(other) = scenarios.iter().find(differs) {
            let (one, other) = (&first.name, &other.name);
            return Err(InvalidScenario(format!(
                "`{one}` and `{other}` differ in their nodes or their protocol; generate tests for \
                 each separately"
            )));
        }
        Ok(Runnable { scenarios, skipped })
    }
}

/// As [`generate_tests`], but skips the scenarios that cannot run, unless none can.
pub(crate) fn generate_untyped(
    all: &[AnyScenario],
    states: usize,
    progress: ProgressCallback<'_>,
) -> Result<GeneratedTests, ConformanceError> {
    let Runnable { scenarios: runnable, skipped } = Runnable::among(all)?;
    let scenarios: Vec<AnyScenario> = runnable.iter().map(relax).collect();

    let mut cases = Cases::default();
    let mut candidates = Vec::new();
    let mut searched = Vec::new();
    let mut found = BTreeSet::new();
    let mut stopped = None;
    cases.record_initial(&runnable[0].protocol, &SearchState::first(&scenarios[0]));

    for (number, scenario) in scenarios.iter().enumerate() {
        let mut search = CaseSearch::with_prefix(scenario, &prefix(scenario)?);
        let mut out = scenario.outbox();
        let before = count_step_cases(&cases, &found);
        let mut last_new_at = 0;
        while !search.is_done() && search.visited() < states && stopped.is_none() {
            let mut is_new =
                |ids: &[usize]| ids.iter().filter(|case| found.insert(**case)).count() > 0;
            for steps in search.visit(&mut cases, &mut out, &mut is_new) {
                let cases = cases_in(scenario, &mut cases, &steps);
                found.extend(&cases);
                candidates.push(Candidate { scenario: number, steps, cases });
                last_new_at = search.visited();
            }
            stopped = progress(
                number * states + search.visited(),
                scenarios.len().saturating_mul(states),
            );
        }

        let name = scenario.name.clone();
        let states = search.visited();
        let complete = search.is_done();
        searched.push(ScenarioCoverage {
            name,
            states,
            complete,
            new_cases: count_step_cases(&cases, &found) - before,
            last_new_at,
            panics: search.panics,
        });
    }

    let all = scenarios.len().saturating_mul(states);
    let mut should_continue = || {
        stopped = stopped.take().or_else(|| progress(all, all));
        stopped.is_none()
    };
    let mut selected =
        greedy_cover(&scenarios, &mut cases, candidates, found, &mut should_continue);
    selected.extend(late_runs(&runnable, &selected, &mut cases, states, &mut should_continue));
    // Short tests come first, because their failures are easier to read.
    selected.shared_sort_by_key(|run| run.steps.len());

    let covered = distinct(selected.iter().flat_map(|run| run.cases.iter().copied()));
    let covered: Vec<&Case> = covered.iter().map(|case| &cases.all[*case]).collect();
    let goals =
        distinct(scenarios.iter().flat_map(|scenario| &scenario.goals).map(|goal| goal.name));
    let tests = selected
        .iter()
        .zip(1..)
        .map(|(run, number)| Test::from_run(number, &runnable[run.scenario], &run.steps));
    let tests = tests.collect::<Result<_, _>>().map_err(ConformanceError::InvalidRun)?;
    let is_reached = |goal: &&'static str| covered.contains(&&Case::Goal(goal));
    let missed_goals =
        goals.iter().filter(|goal| !is_reached(goal)).map(|goal| goal.to_string()).collect();

    Ok(GeneratedTests {
        suite: Suite { tests, stopped: stopped.clone(), missed_goals },
        cases: covered.iter().filter(|case| !matches!(case, Case::Goal(_))).count(),
        arms: arms(&covered),
        late: late_coverage(&covered),
        skipped,
        goals: goals.iter().map(|goal| (goal.to_string(), is_reached(goal))).collect(),
        scenarios: searched,
        stopped,
    })
}

/// Counts the step cases among `numbers`.
fn count_step_cases(cases: &Cases, numbers: &BTreeSet<usize>) -> usize {
    numbers.iter().filter(|case| matches!(cases.all[**case], Case::Step { .. })).count()
}

/// Covers the open cases greedily: takes the run with the most, extends it while more are nearby,
/// and repeats.
fn greedy_cover(
    scenarios: &[AnyScenario],
    cases: &mut Cases,
    mut candidates: Vec<Candidate>,
    mut uncovered: BTreeSet<usize>,
    should_continue: &mut dyn FnMut() -> bool,
) -> Vec<Candidate> {
    let mut selected: Vec<Candidate> = Vec::new();
    while !uncovered.is_empty() && should_continue() {
        let gain = |index: &usize| {
            (candidates[*index].cases.intersection(&uncovered).count(), Reverse(*index))
        };
        let best = (0..candidates.len()).max_by_key(gain).expect("a run for each case");
        let mut run = candidates.remove(best);
        let scenario = &scenarios[run.scenario];
        loop {
            uncovered.retain(|case| !run.cases.contains(case));
            let mut search = CaseSearch::with_prefix(scenario, &run.steps);
            let mut out = scenario.outbox();
            let mut longer = None;
            while longer.is_none()
                && run.steps.len() < MAX_STEPS
                && !search.is_done()
                && search.visited() < MAX_EXTENSION_STATES
            {
                let mut is_uncovered =
                    |ids: &[usize]| ids.iter().any(|case| uncovered.contains(case));
                longer = search.visit(cases, &mut out, &mut is_uncovered).into_iter().next();
            }
            let Some(steps) = longer else { break };
            run.cases = cases_in(scenario, cases, &steps);
            run.steps = steps;
        }
        selected.push(run);
    }
    selected
}

/// Counts the late deliveries of every kind of message that any test delivers.
fn late_coverage(covered: &[&Case]) -> Vec<LateCoverage> {
    let mut kinds: BTreeMap<&str, LateCoverage> = BTreeMap::new();
    for case in covered {
        let (stimulus, lateness) = match case {
            Case::Step { stimulus, is_delivery: true, .. } => (stimulus, None),
            Case::Late { delivery, lateness } => (&delivery.stimulus, Some(lateness)),
            Case::Step { .. } | Case::Goal(_) => continue,
        };
        let new = || LateCoverage { what: stimulus.clone(), ..LateCoverage::default() };
        let counts = kinds.entry(stimulus).or_insert_with(new);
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
fn arms(covered: &[&Case]) -> Vec<ArmCoverage> {
    let steps = || {
        covered.iter().filter_map(|case| match case {
            Case::Step { stimulus, variants, .. } => Some((stimulus, variants)),
            Case::Late { .. } | Case::Goal(_) => None,
        })
    };
    let all = || steps().flat_map(|(_, variants)| variants.iter());
    let first = steps().next().map(|(_, variants)| variants.iter()).into_iter().flatten();
    let role =
        { first }.find(|(field, one)| all().any(|(name, other)| name == field && other != one));
    let mut arms: BTreeMap<(&String, String), usize> = BTreeMap::new();
    for (stimulus, variants) in steps() {
        let variant =
            variants.iter().find(|(field, _)| role.is_some_and(|(role, _)| role == field));
        *arms
            .entry((stimulus, variant.map(|(_, name)| name.clone()).unwrap_or_default()))
            .or_default() += 1;
    }
    arms.into_iter()
        .map(|((stimulus, role), cases)| ArmCoverage { what: stimulus.clone(), role, cases })
        .collect()
}
