//! Knockouts: checks of the protocol without one kind of timer, or without the disk of one node.
//!
//! If no property notices, either the protocol does not need that part, or the scenario is too weak.
//! A goal is no property: it says that something can happen, and not that it must.

use crate::check::gaps::Gaps;
use crate::check::report::EngineReport;
use crate::check::turn::{Ending, Turn};
use crate::check::warnings::short::{Runner, ShortCheck};
use crate::check::warnings::survey::Survey;
use crate::check::warnings::warning::name_nodes;
use crate::check::warnings::{Warning, WarningKind};
use crate::protocol::NodeId;
use crate::protocol::node::Knockout;
use crate::scenario::facts::{name_timers, quote_all};
use crate::scenario::missed::Missed;
use crate::scenario::verdict::Verdict;
use crate::simulate::campaign::{Extras, simulate};
use crate::simulate::{Campaign, Sampler};
use crate::system::untyped::{AnyScenario, TimerStage};
use crate::util::lists::distinct;

/// Most knockouts violate a property within this many runs, which may take this much work.
const FIRST_RUNS: u64 = 30;
const FIRST_WORK: u64 = 1_000_000;
/// The budget for the others. It grows with the user's.
const BUDGET: f64 = 0.01;

enum Outcome {
    Survives(Survival),
    Violates(String),
    /// A run has neither recovered nor shown a violation of this invariant. Holds the cause too.
    Hangs(&'static str, String),
    /// The check has no answer, for this reason.
    Undecided(String),
}

/// How a knockout has gone unnoticed.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Survival {
    is_proved: bool,
    missed_goals: Vec<&'static str>,
}

pub(super) fn warn(runner: &mut Runner<'_>) {
    let scenario = &runner.pass.scenario;
    if !scenario.has_model_timers() {
        let sentence = "knockouts were not tried, because they need a model or an adapter";
        return runner.warnings.unfinished.push(sentence.to_string());
    }
    let kinds = [WarningKind::UnneededTimer, WarningKind::UnneededState];
    let Some(first) = kinds.into_iter().find(|kind| runner.wants(*kind)) else { return };
    let Some(mut survey) = runner.attempt(first, |_| Ok(Survey::of(scenario))) else { return };
    runner.pass.timers.iter().for_each(|simulated| survey.timers.merge(simulated));

    let timers = [TimerStage::Set, TimerStage::Fired].map(|stage| survey.timers.ending_at(stage));
    for kind in timers.concat() {
        if let Some(survival) = try_knockout(runner, Knockout::Timer(kind)) {
            let change = format!("{} never fires", name_timers(&[kind]));
            let advice = timer_advice(scenario);
            let mut warning =
                Warning::new(WarningKind::UnneededTimer, survival.message(&change), advice);
            warning.timers = vec![kind];
            runner.warn(warning);
        }
    }

    let survivor = |id: &NodeId| Some((*id, try_knockout(runner, Knockout::State(*id))?));
    let survivors = Vec::from_iter(survey.keeping_state.iter().filter_map(survivor));
    for survival in distinct(survivors.iter().map(|(_, survival)| survival)) {
        let similar = survivors.iter().filter(|(_, own)| own == survival);
        let nodes = Vec::from_iter(similar.map(|(id, _)| *id));
        let change =
            format!("{} forgets everything when it restarts", name_nodes(scenario, &nodes, "or"));
        let advice =
            "if its state must survive, add an invariant that says so, and inputs that need it";
        let mut warning =
            Warning::new(WarningKind::UnneededState, survival.message(&change), advice);
        warning.nodes = nodes;
        runner.warn(warning);
    }
}

impl Survival {
    fn message(&self, change: &str) -> String {
        let names = quote_all(self.missed_goals.iter().copied());
        let goals = match self.missed_goals.len() {
            0 => String::new(),
            1 => format!("; only the goal {names} was not reached"),
            _ => format!("; only the goals {names} were not reached"),
        };
        if self.is_proved {
            format!("every property also holds if {change}{goals}")
        } else {
            format!("no violation was found in a short check in which {change}{goals}")
        }
    }
}

fn timer_advice(scenario: &AnyScenario) -> &'static str {
    if scenario.allows_loss() {
        "if it must fire, add a property on progress that says why; a deadline needs `despite_cuts`"
    } else {
        "this scenario loses no messages; if it is a retry, add `drops: 1` and a property on progress"
    }
}

/// Returns `None` if a property notices the knockout, or if that stays undecided.
fn try_knockout(runner: &mut Runner<'_>, knockout: Knockout) -> Option<Survival> {
    let scenario = &runner.pass.scenario;
    let (kind, subject) = match knockout {
        Knockout::Timer(timer) => (WarningKind::UnneededTimer, name_timers(&[timer])),
        Knockout::State(id) => (
            WarningKind::UnneededState,
            format!("the state of {}", name_nodes(scenario, &[id], "or")),
        ),
    };
    let budget = BUDGET * runner.request.budget.max(1.0);
    let protocol = scenario.protocol.knocked_out(knockout);
    // The knockout may rule the outline out.
    let scenario = AnyScenario { protocol, waypoints: Vec::new(), ..scenario.clone() };
    let meaning = match runner.attempt(kind, |check| check_knockout(check, scenario, budget))? {
        Outcome::Survives(survival) => return Some(survival),
        Outcome::Violates(name) => {
            runner.tried(format!("a knockout of {subject} (violates `{name}`)"));
            return None;
        }
        Outcome::Hangs(name, cause) => {
            format!("but `{name}` probably needs it: without it, {cause}")
        }
        Outcome::Undecided(why) => format!("so it is not known whether a property needs it: {why}"),
    };
    runner.undecided(format!("the knockout of {subject} is undecided, {meaning}"));
    None
}

fn check_knockout(
    check: &mut ShortCheck<'_>,
    mut scenario: AnyScenario,
    budget: f64,
) -> Result<Outcome, String> {
    let request = check.request(budget);
    if request.simulates {
        scenario.simulation.repeats = request.repeats;
        let campaign = Campaign { threads: 1, ..Campaign::new(FIRST_RUNS, request.seed) };
        let turn = &mut Turn::new(&mut check.observer, FIRST_WORK, Ending::Interrupt);
        let simulated = simulate(&scenario, &campaign, Sampler::Both, Extras::default(), turn)?;
        if let Some(failure) = simulated.failure {
            return Ok(Outcome::Violates(failure.violation.invariant));
        }
    }

    let report = check.check(&scenario, request.clone())?;
    let goals = scenario.goals.iter().map(|goal| goal.name);
    let missed_goals = Vec::from_iter(
        goals.filter(|goal| unreached(&report).any(|miss| *miss == Missed::Goal(goal))),
    );
    match judge(&report, Vec::new()) {
        // A check that misses a goal does not pass, whatever it shows of the properties.
        Outcome::Undecided(_) if !missed_goals.is_empty() => {
            scenario.goals.clear();
            Ok(judge(&check.check(&scenario, request)?, missed_goals))
        }
        outcome => Ok(outcome),
    }
}

/// Returns the goals that a check has not reached, and anything else that it has left untested.
fn unreached(report: &EngineReport) -> impl Iterator<Item = &Missed> {
    report.finding.gaps().into_iter().flat_map(Gaps::missed)
}

fn judge(report: &EngineReport, missed_goals: Vec<&'static str>) -> Outcome {
    if let Some(Verdict::Violated { invariant, .. }) = report.verdict() {
        return Outcome::Violates(invariant);
    }
    if report.holds() || report.finding.lacks_only_proof() {
        let has_known = report.known.iter().any(|known| known.first.is_some());
        return Outcome::Survives(Survival {
            is_proved: report.holds() && !has_known,
            missed_goals,
        });
    }
    if let Some(run) =
        report.finding.searched_facts().and_then(|facts| facts.undecided_runs.first())
    {
        return Outcome::Hangs(run.invariant, run.cause.clone());
    }

    let omitted = report.finding.cut_off_work().map(ToString::to_string);
    let untested = unreached(report).map(|what| format!("its check never reached {what}"));
    let uncovered = report.finding.gaps().into_iter().flat_map(|gaps| gaps.uncovered.clone());
    let mut reasons = omitted.chain(untested).chain(uncovered);
    Outcome::Undecided(reasons.next().unwrap_or_else(|| "its check did not finish".to_string()))
}
