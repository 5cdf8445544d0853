//! Opens a run of a simulation, with the times and faults of its plan.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use super::LiveRun;
use super::conditions::{Change, Conditions};
use crate::counterexample::{Counterexample, FoundBy, write_whole};
use crate::play::Play;
use crate::play::SaveError;
use crate::protocol::{Protocol, Span};
use crate::scenario::Scenario;
use crate::shrink::Minimality;
use crate::simulate::run::watched::{RunEnd, WatchedRun};
use crate::simulate::{Plan, Rerun, RunKey, TimedFault};
use crate::system::starts::initial_step_count;
use crate::system::untyped::AnyScenario;

pub(in crate::play) struct Simulated {
    pub(super) run: WatchedRun,
    pub(super) changes: Vec<Change>,
    plan: Plan,
    key: RunKey,
}

impl Simulated {
    /// Returns the file of this run, which misses its progress `goal`.
    pub(super) fn stall_file(&self, play: &Play, goal: &str) -> Option<String> {
        let (run, violation) = Rerun::failing(&play.judged, &self.plan, self.key, goal)?;
        let (found_by, minimality) = (FoundBy::Hand, Minimality::AsFound);
        play.text_of(&Counterexample::of_run(&play.judged, run, violation, found_by, minimality))
    }
}

/// Saves a self-contained HTML page that plays one simulated run, whether it passes, fails or stalls.
///
/// It is the run that [`record`](crate::simulate::record) makes of the same plan, seed and run number.
/// [`plan_of`](crate::simulate::plan_of) returns the plan of a sampled run. The page has at most
/// 50,000 steps.
///
/// # Errors
/// The plan does not fit the scenario, or the file cannot be written.
pub fn save_simulation<P: Protocol>(
    scenario: &Scenario<P>,
    plan: &Plan,
    (seed, run): (u64, u64),
    path: impl AsRef<Path>,
) -> Result<(), SaveError> {
    plan.validate_for(scenario)?;

    let play = Play::new(scenario, &[]).simulating(plan, (seed, run));
    let page = play.live("").and_then(|mut live| live.page(usize::MAX));
    Ok(write_whole(path.as_ref(), &page.map_err(SaveError::NotPlayable)?)?)
}

impl Play {
    /// Makes the page open a run of `plan`, which must be valid for the scenario.
    #[doc(hidden)]
    #[must_use]
    pub fn simulating(self, plan: &Plan, (seed, run): (u64, u64)) -> Play {
        let key = RunKey::decode(seed, run);
        let mut run = WatchedRun::of(&self.scenario, plan, key, LiveRun::MAX_STEPS as u64);
        let starts = initial_step_count(&run.steps);
        run.times.drain(..starts);
        Play {
            start_steps: run.steps.drain(..starts).collect(),
            simulated: Some(Arc::new(Simulated {
                changes: changes(&self.scenario, plan, &run),
                run,
                plan: plan.clone(),
                key,
            })),
            recorded: Vec::new(),
            recorded_codes: Default::default(),
            setup_codes: Default::default(),
            cache: Arc::default(),
            ..self
        }
    }
}

/// Returns the beginnings and ends of the plan's faults. Crashes are steps, and so need none.
fn changes(scenario: &AnyScenario, plan: &Plan, run: &WatchedRun) -> Vec<Change> {
    let faults = plan.faults.iter().filter(|it| !it.fault.is_crash() && it.at < plan.stormy);
    let end = |it: &TimedFault| {
        if it.is_permanent() { TimedFault::FOREVER } else { (it.at + it.lasts).min(plan.stormy) }
    };
    let mut times = BTreeSet::from([Span::ZERO, plan.stormy]);
    times.extend(faults.clone().flat_map(|timed| [timed.at, end(timed)]));

    // A run that passes or stalls has seen all its faults, even those after its last step.
    let last = match &run.end {
        Some(RunEnd::Violated(it)) if scenario.progress_named(&it.invariant).is_some() => {
            plan.stormy
        }
        Some(RunEnd::Finished) => plan.stormy,
        _ => run.times.last().copied().unwrap_or(Span::ZERO),
    };
    let has_clients = scenario.scripted_clients() > 0
        || scenario.generates_requests() && plan.workload.clients > 0;

    let mut changes = Vec::new();
    let mut before = Conditions::default();
    for &time in times.range(..=last) {
        // A step of a clock takes no time.
        let active = faults.clone().filter(|it| it.at == time || (it.at..end(it)).contains(&time));
        let faults = active.map(|timed| timed.fault.clone()).collect();
        let after = run.times.partition_point(|other| *other < time);
        let mut change =
            Change::new(scenario, after, time, &before, Conditions { faults, has_clients });
        if time == plan.stormy {
            change.text += if change.text.is_empty() { "faults stop" } else { "; faults stop" };
        }
        before = change.conditions.clone();
        if !change.text.is_empty() {
            changes.push(change);
        }
    }
    changes
}
