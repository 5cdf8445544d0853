//! Knockouts: checks of the protocol without one kind of timer, or without the disk of one node.
//!
//! If no property notices, either the protocol does not need that part, or the scenario is too weak.

use crate::check::turn::{Ending, Turn};
use crate::check::warnings::short::{Runner, ShortCheck};
use crate::check::warnings::survey::Survey;
use crate::check::warnings::warning::name_nodes;
use crate::check::warnings::{Warning, WarningKind};
use crate::protocol::node::Knockout;
use crate::scenario::facts::name_timers;
use crate::scenario::verdict::Verdict;
use crate::simulate::campaign::{Extras, simulate};
use crate::simulate::{Campaign, Sampler};
use crate::system::untyped::{AnyScenario, TimerStage};

/// Most knockouts violate a property within this many runs, which may take this much work.
const FIRST_RUNS: u64 = 30;
const FIRST_WORK: u64 = 1_000_000;
/// The budget for the others. It grows with the user's.
const BUDGET: f64 = 0.01;

enum Outcome {
    Survives(Survival),
    Violates(String),
    MissesGoal,
    Undecided,
}

/// How a knockout has gone unnoticed.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Survival {
    Proved,
    Sampled,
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

    let survivals =
        survey.keeping_state.iter().map(|id| (*id, try_knockout(runner, Knockout::State(*id))));
    let survivals = Vec::from_iter(survivals);
    for survival in [Survival::Proved, Survival::Sampled] {
        let survivors = survivals.iter().filter(|(_, own)| *own == Some(survival));
        let nodes = Vec::from_iter(survivors.map(|(id, _)| *id));
        if !nodes.is_empty() {
            let change = format!(
                "{} forgets everything when it restarts",
                name_nodes(scenario, &nodes, "or")
            );
            let advice =
                "if its state must survive, add an invariant that says so, and inputs that need it";
            let mut warning =
                Warning::new(WarningKind::UnneededState, survival.message(&change), advice);
            warning.nodes = nodes;
            runner.warn(warning);
        }
    }
}

impl Survival {
    fn message(self, change: &str) -> String {
        match self {
            Survival::Proved => format!("every property also holds if {change}"),
            Survival::Sampled => {
                format!("no violation was found in a short check in which {change}")
            }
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

/// Returns `None` if a property or a goal notices the knockout, or if that stays undecided.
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
    let scenario =
        AnyScenario { protocol: scenario.protocol.knocked_out(knockout), ..scenario.clone() };
    match runner.attempt(kind, |check| check_knockout(check, scenario, budget))? {
        Outcome::Survives(survival) => return Some(survival),
        Outcome::Violates(name) => {
            runner.tried(format!("a knockout of {subject} (violates `{name}`)"))
        }
        Outcome::MissesGoal => {
            runner.tried(format!("a knockout of {subject} (only misses a goal)"))
        }
        Outcome::Undecided => runner.tried(format!("a knockout of {subject} (undecided)")),
    }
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

    let report = check.check(&scenario, request)?;
    let has_known = report.known.iter().any(|known| known.first.is_some());
    Ok(match report.verdict() {
        Some(Verdict::Holds { .. }) if !has_known => Outcome::Survives(Survival::Proved),
        Some(Verdict::Violated { invariant, .. }) => Outcome::Violates(invariant.clone()),
        Some(Verdict::Vacuous { .. }) => Outcome::MissesGoal,
        _ if report.holds() || report.lacks_only_proof() => Outcome::Survives(Survival::Sampled),
        _ => Outcome::Undecided,
    })
}
