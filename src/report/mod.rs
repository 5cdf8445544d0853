//! The results of the engines as plain data, for printing and for JSON.

// `check/data.rs` builds the reports of the engines. `limitations` collects the notes on a verdict. `replayed_file` reports the replay of a saved
// counterexample.

mod early_timeout;
pub(crate) mod limitations;
pub(crate) mod replayed_file;

pub use crate::scenario::bounds::Assumption;
pub use crate::scenario::facts::{
    Facts, FurthestRun, InFlightLoss, Note, RecoveryBound, Reduction, StopReason, UndecidedRun,
};
pub use crate::scenario::missed::{BudgetedFault, Missed, Subject};
pub use crate::scenario::rows::{Method, PropertyStatus, Row, Status, Withheld};
pub use crate::scenario::unreplayable::UnreplayableRun;
pub(crate) use replayed_file::ProofAdvice;
#[cfg(feature = "catalog")]
pub(crate) use replayed_file::ReplayDetails;
pub use replayed_file::{ReplayOutcome, ReplayReport};

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Serialize, Serializer};

use crate::counterexample::finish::Finished;
use crate::counterexample::{Counterexample, FoundBy};
use crate::explain::{Ending, RenderedTrace, describe_plan};
use crate::explore::SearchStats;
use crate::explore::coverage::Coverage;
use crate::observer::{LimitReached, NoObserver, Observer, grace_for};
use crate::protocol::{Protocol, Saved};
use crate::scenario::verdict::Verdict;
use crate::scenario::{Invariant, Scenario};
use crate::shrink::{EarlyStop, Minimality, Stage};
use crate::simulate::{DistinctFailure, Failure, Measured, Plan, StallKind, Tally};
use crate::system::starts::initial_step_count;
use crate::system::untyped::AnyScenario;
use crate::util::words::to_strings;

/// A description of the scenario that was checked.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct SystemReport {
    /// The model's name.
    pub model: String,
    /// The scenario's name.
    pub scenario: String,
    /// The enabled bug, if any.
    pub bug: Option<String>,
    /// The parameters from which the scenario was built.
    pub parameters: BTreeMap<String, u64>,
    /// The bounds and assumptions of an exploration.
    pub bounds: Vec<String>,
    /// The assumptions of a simulation.
    pub assumptions: Vec<String>,
    /// The only invariant that was checked, if one was selected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub only: Option<String>,
    /// The invariants: name, description and kind.
    pub invariants: Vec<(String, String, String)>,
    /// The goals: name and description.
    pub goals: Vec<(String, String)>,
    /// The goal that each simulated run must reach after faults stop: name, description and
    /// timeout.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub progress: Option<(String, String, String)>,
}

impl SystemReport {
    /// Describes a scenario.
    pub fn of<P: Protocol>(scenario: &Scenario<P>) -> SystemReport {
        let invariant = |invariant: &Invariant<P>| {
            (
                invariant.name.to_string(),
                invariant.sentence.to_string(),
                invariant.kind().as_str().to_string(),
            )
        };
        SystemReport {
            model: scenario.model.clone(),
            scenario: scenario.name.clone(),
            bug: scenario.bug.clone(),
            parameters: scenario.parameters.clone(),
            bounds: to_strings(&scenario.exploration_bounds()),
            assumptions: to_strings(&scenario.simulation_bounds()),
            only: None,
            invariants: scenario.invariants.iter().map(invariant).collect(),
            goals: scenario
                .goals
                .iter()
                .map(|goal| (goal.name.to_string(), goal.sentence.to_string()))
                .collect(),
            progress: scenario.simulation.progress.as_ref().map(|goal| {
                let timeout = scenario.simulation.progress_timeout().to_string();
                (goal.name.to_string(), goal.sentence.to_string(), timeout)
            }),
        }
    }

    /// Keeps only the invariant `only`, if one is given.
    pub(crate) fn only(mut self, only: Option<&str>) -> SystemReport {
        if let Some(only) = only {
            self.only = Some(only.to_string());
            self.invariants.retain(|(name, ..)| name == only);
            self.progress = self.progress.filter(|(name, ..)| name == only);
        }
        self
    }
}

/// The result of an exploration.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct ExploreReport {
    /// What was explored.
    pub system: SystemReport,
    /// The verdict.
    #[serde(flatten)]
    pub verdict: Verdict,
    /// What the search has shown of each property.
    pub rows: Vec<Row>,
    /// The number of distinct states.
    pub states: usize,
    /// The number of transitions.
    pub transitions: u64,
    /// The maximum depth.
    pub depth: u32,
    /// The number of states at each depth.
    pub levels: Vec<usize>,
    /// Whether every reachable state within the bounds was expanded.
    pub exhausted: bool,
    /// If the search stopped early, the depth up to which every schedule was checked.
    pub completed: Option<u32>,
    /// The bounds that actually excluded a step.
    pub cut: Vec<String>,
    /// Each goal, with the minimum depth at which it was reached.
    pub goals: Vec<(String, Option<u32>)>,
    /// How often each marked line ran, including in a continuation that does not converge.
    pub marks: BTreeMap<String, u64>,
    /// The number of quiescent states, in which no message was in flight to a live node.
    pub quiet: u64,
    /// The recovery invariants that hold, each with the maximum number of timeouts needed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub recovers: Vec<(String, u32)>,
    /// What was shown of each `recovers` and `converges` invariant that holds, with the cases covered.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub recovery: Vec<String>,
    /// Notes on what may not have been tested.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub untested: Vec<String>,
    /// The waypoints that were passed, with the length of the path to each.
    pub waypoints: Vec<(String, usize)>,
    /// Statistics of the search.
    pub searched: SearchStats,
    /// The coverage, if it was requested and the search collects it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub coverage: Option<Coverage>,
    /// The counterexamples.
    pub counterexamples: Vec<CounterexampleReport>,
    /// Read through [`facts`](Self::facts()).
    #[doc(hidden)]
    #[serde(skip)]
    pub facts: Facts,
}

impl ExploreReport {
    /// Returns the typed values that the text fields describe.
    pub fn facts(&self) -> &Facts {
        &self.facts
    }
}

/// The result of a simulation.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct SimulateReport {
    /// What was simulated.
    pub system: SystemReport,
    /// The verdict.
    #[serde(flatten)]
    pub verdict: Verdict,
    /// What the runs have shown of each property.
    pub rows: Vec<Row>,
    /// The seed.
    pub seed: u64,
    /// The number of requested runs that were executed, without the paced runs that follow them.
    pub runs: u64,
    /// The source of the fault plans, unless they were sampled from the scenario's settings.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub plans: Option<String>,
    /// Whether every run was repeated to check determinism.
    #[serde(skip_serializing_if = "crate::util::is_default")]
    pub twice: bool,
    /// The number of failed runs.
    pub failures: u64,
    /// The total virtual time, in microseconds.
    pub virtual_micros: u64,
    /// The counts of steps, requests and faults.
    pub tally: Tally,
    /// Each goal, with the number of runs that reached it.
    pub goals: Vec<(String, u64)>,
    /// For each marked line, the number of runs that executed it and the total number of
    /// executions.
    pub marks: BTreeMap<String, (u64, u64)>,
    /// Notes on what may not have been tested.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub untested: Vec<String>,
    /// A run in which clients were rarely answered, if `untested` mentions such runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unserved: Option<u64>,
    /// A fingerprint of all runs, in hexadecimal.
    pub digest: String,
    /// The latency and availability that clients saw, if measured.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub measured: Option<Measured>,
    /// The first failed run.
    pub failure: Option<FailureReport>,
    /// The first failed run of each other kind.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub other_failures: Vec<FailureReport>,
}

/// A failed simulation run.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct FailureReport {
    /// The run's number.
    pub run: u64,
    /// The violated invariant.
    pub invariant: String,
    /// Why it is violated.
    pub reason: String,
    /// The number of failed runs of the same kind, including this one.
    pub alike: u64,
    /// The seed of the run's campaign.
    #[serde(skip)]
    pub seed: u64,
    /// Its fault plan, as a timeline.
    pub plan: String,
    /// Its fault plan in TOML. Only real programs have it, because a seed may not give their plan again.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub toml: Option<String>,
    /// The number of steps, or 0 if it is no longer known.
    pub steps: usize,
    /// The number of replays and runs that shrinking took.
    pub tries: u64,
    /// The name of each stage of shrinking, with the nodes and steps that remained. In JSON,
    /// `shrink_budget_exhausted` follows; see [`EarlyStop::of`].
    #[serde(flatten, serialize_with = "serialize_stages")]
    pub stages: Vec<Stage>,
    /// Its counterexample. `None` if a handler is nondeterministic, or recording was interrupted.
    /// It may be that of a later run of the same kind, which its `found_by` names.
    pub counterexample: Option<CounterexampleReport>,
}

fn serialize_stages<S: Serializer>(stages: &[Stage], serializer: S) -> Result<S::Ok, S::Error> {
    #[derive(Serialize)]
    struct Keys<'a> {
        stages: &'a [Stage],
        shrink_budget_exhausted: bool,
    }
    let shrink_budget_exhausted = EarlyStop::of(stages) == Some(EarlyStop::OutOfBudget);
    Keys { stages, shrink_budget_exhausted }.serialize(serializer)
}

/// Returns the plan as TOML, if the nodes are programs.
fn plan_of_programs(scenario: &AnyScenario, plan: &Plan) -> Option<String> {
    // The constant keeps the serializer out of other builds.
    if cfg!(feature = "programs") && scenario.runtime_kind().is_programs() {
        return Some(plan.to_toml());
    }
    None
}

impl FailureReport {
    /// Builds a report from what a campaign file records about a failed run, apart from its steps.
    pub(crate) fn from_saved(
        scenario: &AnyScenario,
        seed: u64,
        kept: &DistinctFailure,
    ) -> FailureReport {
        let plan = kept.plan.as_ref();
        FailureReport {
            run: kept.run,
            invariant: kept.invariant.clone(),
            reason: kept.failure(scenario).describe(scenario),
            alike: kept.alike,
            seed,
            plan: plan.map(|plan| describe_plan(scenario, plan)).unwrap_or_default(),
            toml: plan.and_then(|plan| plan_of_programs(scenario, plan)),
            steps: 0,
            tries: 0,
            stages: Vec::new(),
            counterexample: None,
        }
    }

    /// Builds the report of a failed run, without its counterexample.
    pub(crate) fn new(scenario: &AnyScenario, failure: &Failure) -> FailureReport {
        // The file of a stall counts the starts of nodes as steps.
        let starts = if failure.stalls { 0 } else { initial_step_count(&failure.trace) };
        FailureReport {
            run: failure.run,
            invariant: failure.violation.invariant.clone(),
            reason: failure.violation.describe(scenario),
            alike: failure.alike,
            seed: failure.seed,
            plan: describe_plan(scenario, &failure.plan),
            toml: plan_of_programs(scenario, &failure.plan),
            steps: failure.trace.len() - starts,
            tries: 0,
            stages: Vec::new(),
            counterexample: None,
        }
    }

    pub(crate) fn with_counterexample(
        mut self,
        finished: Option<&Finished>,
        observer: &dyn Observer,
    ) -> FailureReport {
        if let Some(found) = finished {
            self.tries = found.shrinking.tries;
            self.stages.clone_from(&found.shrinking.stages);
            self.counterexample =
                Some(CounterexampleReport::new(&found.scenario, &found.file, observer));
        }
        self
    }
}

/// A counterexample with its rendered trace.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct CounterexampleReport {
    /// The violated invariant.
    pub invariant: String,
    /// Why it is violated.
    pub reason: String,
    /// The number of steps.
    pub steps: usize,
    /// The number of nodes.
    pub nodes: usize,
    /// How short it is known to be.
    pub minimality: Minimality,
    /// How it was found.
    pub found_by: FoundBy,
    /// The fault plan as a timeline, if the counterexample is a stalled run rather than a trace.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub plan: Option<String>,
    /// What happens to the stalled run with ten times the timeout.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub later: Option<StallKind>,
    /// A hint that the scenario, rather than the protocol, may be at fault.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hint: Option<String>,
    /// The text of its file. If it cannot be saved, this is empty and `hint` says why.
    pub file: String,
    /// The rendered trace.
    #[serde(rename = "story")]
    pub trace: RenderedTrace,
}

impl CounterexampleReport {
    /// Builds the report of a counterexample, by replaying it in `scenario`.
    pub fn of<P: Saved>(scenario: &Scenario<P>, file: &Counterexample<P>) -> CounterexampleReport {
        CounterexampleReport::new(&scenario.erased_saved(), &file.untyped(), &NoObserver)
    }

    /// Builds the report of a counterexample. It has no steps if the observer interrupts the
    /// replay.
    pub(crate) fn new(
        scenario: &AnyScenario,
        file: &Counterexample,
        observer: &dyn Observer,
    ) -> CounterexampleReport {
        /// Whoever has cancelled the work is waiting, and the file can be rendered later.
        const GRACE_IF_CANCELLED: Duration = Duration::from_secs(5);
        let grace = match observer.reached_limit() {
            Some((LimitReached::Cancelled, _)) => grace_for(scenario).min(GRACE_IF_CANCELLED),
            _ => grace_for(scenario),
        };

        let rendered =
            observer.interrupt(grace).run(|| (file.hint(scenario), file.render(scenario)));
        let (hint, trace) = rendered.unwrap_or_else(|why| {
            let hint =
                format!("its steps are not shown ({why}); `explain` shows them from the file");
            (Some(hint), unrendered(scenario, file))
        });

        let (text, hint) = match file.text() {
            Ok(text) => (text, hint),
            Err(error) => (String::new(), Some(error.to_string())),
        };
        CounterexampleReport {
            invariant: file.invariant.clone(),
            reason: file.describe(scenario),
            steps: file.steps_taken(),
            nodes: file.nodes,
            minimality: file.minimality.clone(),
            found_by: file.found_by.clone(),
            plan: file.run.as_ref().map(|run| describe_plan(scenario, &run.plan)),
            later: file.run.as_ref().map(|run| run.later),
            hint,
            file: text,
            trace,
        }
    }
}

/// Returns a rendered trace that leaves out every step, without replaying the file.
fn unrendered(scenario: &AnyScenario, file: &Counterexample) -> RenderedTrace {
    let ending = Ending::Breaks {
        step: 0,
        invariant: file.invariant.clone(),
        sentence: scenario.description_of(&file.invariant).unwrap_or_default().to_string(),
        reason: file.describe(scenario),
    };
    RenderedTrace { left_out: file.length(), ..RenderedTrace::empty(scenario, ending) }
}

/// The result of shrinking.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct ShrinkReport {
    /// The number of steps before shrinking.
    pub before: usize,
    /// The number of replays and runs.
    pub tries: u64,
    /// The name of each stage, with the nodes and steps that remained. In JSON,
    /// `shrink_budget_exhausted` follows; see [`EarlyStop::of`].
    #[serde(flatten, serialize_with = "serialize_stages")]
    pub stages: Vec<Stage>,
    /// The shrunk counterexample.
    pub counterexample: CounterexampleReport,
}
