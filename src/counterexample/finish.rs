//! Finishes a failure: confirms it, shrinks it, confirms it again, and records what it depends on.
//!
//! Tests, the command line and the grader get every counterexample from [`finish`].

use crate::counterexample::confirm::{
    Refusal, confirm, later_faults, needs_drift, needs_implicit_loss,
};
use crate::counterexample::{Counterexample, FoundBy, requests};
use crate::observer::{GRACE, Observer};
use crate::protocol::{Act, NodeId};
use crate::scenario::audit::KnownViolation;
use crate::scenario::failure::needs::{
    CheckBudget, FindingCheck, LaterFaults, Needs, SimulationSetting,
};
use crate::scenario::{NodeBits, Violation};
use crate::shrink::faults::ExtraFaults;
use crate::shrink::later_within_budget;
use crate::shrink::{
    Effort, Minimality, Origin, Shrunk, ShrunkRun, Source, Stage, run, shrink_trace,
};
use crate::simulate::{Rerun, StallKind};
use crate::system::starts::initial_step_count;
use crate::system::untyped::recipes::Recipe;
use crate::system::untyped::{AnyScenario, AnyStep};

/// What the user gave to a check. The engines may have worked on narrower copies of it.
#[derive(Clone, Copy)]
pub(crate) struct Given<'a> {
    pub(crate) scenario: &'a AnyScenario,
    pub(crate) simulation: SimulationSetting,
    /// The budget of the check if it exceeds the default, and the runs that it was asked for.
    pub(crate) budget: Option<CheckBudget>,
    pub(crate) runs: Option<u64>,
    /// The number of runs that the failure took to find, if a check has tried several seeds.
    pub(crate) effort_to_find: Option<u64>,
    /// The nodes that a short check has let crash, although the user's scenario excludes them.
    pub(crate) excluded_crashes: NodeBits,
    /// The violations that the options list as known.
    pub(crate) known: &'a [KnownViolation],
}

impl<'a> Given<'a> {
    /// Returns a scenario without options.
    pub(crate) fn new(scenario: &'a AnyScenario) -> Given<'a> {
        Given {
            scenario,
            simulation: SimulationSetting::AsDeclared,
            budget: None,
            runs: None,
            effort_to_find: None,
            excluded_crashes: NodeBits::default(),
            known: &[],
        }
    }

    /// Returns a scenario with the options of the check that has found the failure of a file.
    pub(crate) fn as_in(file: &Counterexample, scenario: &'a AnyScenario) -> Given<'a> {
        let FindingCheck { simulation, budget, runs, .. } = file.check();
        Given { simulation, budget, runs, ..Given::new(scenario) }
    }

    /// Returns whether runs are costly, and the shrinker executes them just as `confirm` does.
    fn reuses_runs(&self) -> bool {
        self.scenario.runtime_kind().is_programs()
            && self.simulation == SimulationSetting::AsDeclared
    }
}

/// A failure that is not yet finished.
#[derive(Clone)]
pub(crate) struct Candidate {
    pub(super) facts: Violation,
    pub(super) nodes: usize,
    pub(super) run: FailingRun,
    pub(super) found_by: FoundBy,
    pub(super) minimality: Minimality,
    /// The simulated run that it came from.
    pub(super) origin: Option<Origin>,
    /// The kinds of fault that the simulation or the file allows.
    pub(super) extra_faults: ExtraFaults,
    /// For each input of a trace that was shrunk or saved, how the strategy has made it.
    pub(super) input_seeds: Vec<Option<Recipe>>,
}

impl Candidate {
    fn is_same_stall(&self, other: &Candidate) -> bool {
        let (FailingRun::Stall(this), FailingRun::Stall(that)) = (&self.run, &other.run) else {
            return false;
        };
        (self.nodes, this.seed, this.run, &this.plan)
            == (other.nodes, that.seed, that.run, &that.plan)
    }
}

#[derive(Clone)]
#[expect(clippy::large_enum_variant, reason = "there are at most two at a time")]
pub(super) enum FailingRun {
    Trace(Vec<AnyStep>),
    /// A run that misses its progress goal.
    Stall(Rerun),
}

impl FailingRun {
    fn len(&self) -> usize {
        match self {
            FailingRun::Trace(steps) => steps.len() - initial_step_count(steps),
            FailingRun::Stall(run) => run.steps as usize,
        }
    }
}

/// A confirmed counterexample.
#[derive(Clone)]
pub(crate) struct Finished {
    /// The user's scenario, with the nodes that remain.
    pub(crate) scenario: AnyScenario,
    pub(crate) file: Counterexample,
    /// The number of steps before shrinking.
    pub(crate) before: usize,
    pub(crate) shrinking: Shrinking,
}

impl Finished {
    /// Returns the violation of the trace that the user gets, and not of the run before shrinking.
    pub(crate) fn violation(&self) -> Violation {
        self.file.failure(&self.scenario)
    }
}

/// The statistics of shrinking.
#[derive(Clone, Default)]
pub(crate) struct Shrinking {
    /// The number of replays and runs.
    pub(crate) tries: u64,
    /// The size after each stage.
    pub(crate) stages: Vec<Stage>,
}

/// Returns the counterexample of a failure, which is shrunk if there is an `effort`.
///
/// # Errors
/// It is not a failure of what the user gave.
pub(crate) fn finish(
    found: Candidate,
    given: Given<'_>,
    mut effort: Option<Effort>,
    observer: &mut dyn Observer,
) -> Result<Finished, Refusal> {
    let before = found.run.len();
    let mut original = confirm(found, given, observer)?;

    // A search sees a view that differs only sometimes by chance, and so not always at first.
    if original.facts.has_two_views() && matches!(original.minimality, Minimality::Shortest { .. })
    {
        original.minimality = Minimality::AsFound;
        effort = effort.or(Some(Effort::default()));
    }

    // A long run that shows the bug is better than a short one that shows something else.
    let shrunk = effort.and_then(|effort| shrink(&original, given, effort, observer));
    let confirmed = shrunk.and_then(|(shrunk, shrinking)| {
        if given.reuses_runs() && shrunk.is_same_stall(&original) {
            return Some((shrunk, shrinking));
        }
        let confirmed = confirm(shrunk, given, observer).inspect_err(|refusal| {
            tracing::debug!(%refusal, "keeping the failure as it was found");
        });
        Some((confirmed.ok()?, shrinking))
    });
    let (failure, shrinking) = confirmed
        .unwrap_or_else(|| (with_outlook(original, given, observer), Shrinking::default()));

    let scenario = given.scenario.with_nodes(failure.nodes);
    let file = record(failure, &scenario, given, observer);
    Ok(Finished { scenario, file, before, shrinking })
}

/// Returns a smaller failure, unless shrinking is interrupted before it starts.
fn shrink(
    original: &Candidate,
    given: Given<'_>,
    effort: Effort,
    observer: &mut dyn Observer,
) -> Option<(Candidate, Shrinking)> {
    let Candidate { facts, found_by, origin, extra_faults, .. } = original;
    let scenario = facts.with_rebuilds(facts.with_own_case(given.scenario));
    let scenario = &given.simulation.applied_to(&scenario);
    let invariant = &facts.invariant;
    let candidate = |scenario: AnyScenario, run, violation, minimality| Candidate {
        // The original also says how a simulation has noticed a nondeterministic handler.
        facts: Violation::noticed_like(violation, facts),
        nodes: scenario.nodes,
        run,
        found_by: found_by.clone(),
        minimality,
        origin: origin.clone(),
        extra_faults: *extra_faults,
        input_seeds: Vec::new(),
    };

    Some(match &original.run {
        FailingRun::Trace(steps) => {
            let source = match origin {
                Some(origin) => Source::Run(origin),
                None if *found_by == FoundBy::Explore => Source::Search,
                None => Source::Other,
            };
            let Shrunk { scenario, trace, violation, minimality, tries, stages, .. } =
                shrink_trace(
                    scenario,
                    (steps, &original.input_seeds),
                    invariant,
                    source,
                    given.known,
                    effort,
                    observer,
                )
                .ok()?;
            let input_seeds = scenario.recipes_of(&trace);
            let shrunk = candidate(scenario, FailingRun::Trace(trace), violation, minimality);
            (Candidate { input_seeds, ..shrunk }, Shrinking { tries, stages })
        }
        FailingRun::Stall(stall) => {
            let ShrunkRun { scenario, run, violation, minimality, tries, stages, .. } =
                if given.reuses_runs() {
                    let stall = Rerun { later: StallKind::Unknown, ..stall.clone() };
                    let violation = facts.clone();
                    run::shrink_confirmed(scenario, stall, violation, given.known, effort, observer)
                } else {
                    let Rerun { seed, run, plan, .. } = stall.clone();
                    let origin = Origin { seed, run, plan };
                    run::shrink(scenario, &origin, invariant, given.known, effort, observer).ok()?
                };
            let shrunk = candidate(scenario, FailingRun::Stall(run), violation, minimality);
            (shrunk, Shrinking { tries, stages })
        }
    })
}

/// Finds out whether a stall that was not shrunk is stuck or only slow.
fn with_outlook(mut failure: Candidate, given: Given<'_>, observer: &dyn Observer) -> Candidate {
    if let FailingRun::Stall(run) = &mut failure.run {
        let later = || later_within_budget(run, given.scenario, &failure.facts.invariant);
        run.later = observer.interrupt(GRACE).run(later).unwrap_or(StallKind::Unknown);
    }
    failure
}

/// Returns the file of a confirmed failure, with what it depends on.
fn record(
    failure: Candidate,
    scenario: &AnyScenario,
    given: Given<'_>,
    observer: &dyn Observer,
) -> Counterexample {
    let Candidate { facts, run, found_by, minimality, input_seeds, .. } = failure;
    let (steps, run) = match run {
        FailingRun::Trace(steps) => (steps, None),
        FailingRun::Stall(run) => (Vec::new(), Some(run)),
    };
    let crashes = |id: &NodeId| steps.iter().any(|step| step.node == *id && step.act == Act::Crash);
    let invariant = scenario.find_invariant(&facts.invariant);
    let mut needs = Needs {
        inputs: run.as_ref().and_then(|run| scenario.inputs_digest(run.key().streams())),
        excluded_crashes: given.excluded_crashes.iter().filter(crashes).collect(),
        has_drift: needs_drift(&facts, &steps, scenario, observer),
        has_former_rules: invariant.is_some_and(|it| it.has_former_rules),
        loses_in_flight: needs_implicit_loss(&facts, &steps, scenario, observer),
        later: LaterFaults::None,
        seed: facts.details().needs.seed,
    };
    needs.later = later_faults(&facts.clone().needing(needs), &steps, scenario, observer);

    let mut file = Counterexample::new(scenario, steps, facts.needing(needs), found_by, minimality);
    let Given { budget, runs, simulation, effort_to_find, .. } = given;
    file.recorded.check = FindingCheck { budget, runs, simulation, effort_to_find, ..file.check() };
    file.recorded.input_seeds = input_seeds;

    // A limit leaves a file that a replay completes, as it does an older one.
    let Some(run) = run else {
        let complete = observer.interrupt(GRACE).run(|| file.clone().with_continuation(scenario));
        return complete.unwrap_or(file);
    };
    let sent =
        observer.interrupt(GRACE).run(|| requests::of_stall(&run, scenario, &file.invariant));
    Counterexample {
        run: Some(run.stating_rules_of(scenario)),
        requests: sent.ok().flatten(),
        ..file
    }
}
