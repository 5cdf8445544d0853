//! Making a failing trace short.
//!
//! In this order: the scenario (fewer nodes), the fault plan of the run it came from, single steps
//! and chunks of them, what did not lead to the failure, pairs of steps, short windows replaced by
//! shorter ones, and at last a bounded exhaustive search for anything shorter, with no more budget than
//! the trace itself spent. What is left is put into its steadiest order.
//!
//! Throughout, the same invariant must break for the same kind of reason, so that a shrinker never
//! slides to another bug.
//!
//! - `fit` replays a trace whose steps may no longer fit, and rewrites them;
//! - `steps` leaves steps out; `windows` replaces a few by fewer;
//! - `system` makes the cluster and the fault plan smaller;
//! - `search` looks for anything shorter, exhaustively;
//! - `run` is for runs that fail to make progress, of which no step is to blame;
//! - `standing` says which schedules to search for a violation that a saved trace no longer shows.

mod fit;
mod run;
mod shorter;
pub(crate) mod standing;
mod steps;
mod system;
mod targets;
mod windows;

pub use run::ShrunkRun;
pub use standing::Standing;

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::explore::order::steadiest;
use crate::observer::{GRACE, Observer, Progress};
use crate::protocol::Protocol;
use crate::protocol::step::Step;
use crate::scenario::Scenario;
use crate::scenario::invariant::{NO_PANIC, Violation};
use crate::shrink::fit::{Following, Rewriting, Texts};
use crate::simulate::{Failure, Plan};
use crate::system::replay::{Replay, replay};
use crate::system::starts::starts_in;
use crate::system::untyped::{
    AnyProtocol, AnyScenario, AnyStep, Value, typed_steps, untyped_steps,
};

/// How short a counterexample is known to be.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Minimality {
    /// No shorter trace breaks the invariant within these bounds.
    Shortest {
        /// The bounds in words.
        within: Vec<String>,
    },
    /// Steps, pairs (of traces up to 120 steps) and short windows were left out or shortened as far
    /// as the effort went; a shorter trace may exist. Of a run, its plan was made simpler as far as
    /// the effort went; a simpler one may exist.
    LocallyMinimal,
    /// Nothing is known: it was not shrunk, or shrinking was interrupted.
    AsFound,
}

impl Minimality {
    /// In a word or two: `shortest`, `locally minimal`, `as found`.
    pub fn in_words(&self) -> &'static str {
        match self {
            Minimality::Shortest { .. } => "shortest",
            Minimality::LocallyMinimal => "locally minimal",
            Minimality::AsFound => "as found",
        }
    }
}

/// The simulated run a trace came from.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Origin {
    /// The seed of its campaign.
    pub seed: u64,
    /// Its number in it.
    pub run: u64,
    /// What it drew.
    pub plan: Plan,
}

/// How hard to try.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Effort {
    /// The most traces replayed and runs made; of a run that makes no progress, a hundred times the
    /// most runs made ([`shrink_run`]).
    pub tries: u64,
    /// The most states of the exhaustive search at the end.
    pub states: usize,
    /// The most runs made to find the failure again with fewer nodes.
    pub runs: u64,
}

impl Default for Effort {
    fn default() -> Self {
        Effort { tries: 200_000, states: 200_000, runs: 2_000 }
    }
}

/// What a stage of shrinking left: its name, nodes and steps.
pub type Stage = (&'static str, usize, usize);

/// A trace made short, and how.
#[derive(Clone, Debug)]
pub struct Shrunk<P: Protocol = AnyProtocol> {
    /// The scenario it runs in: the one given, perhaps with fewer nodes.
    pub scenario: Scenario<P>,
    /// The steps.
    pub trace: Vec<Step<P>>,
    /// The invariant that breaks at the last of them, and why.
    pub violation: Violation,
    /// How short it is known to be.
    pub minimality: Minimality,
    /// How many steps it had.
    pub before: usize,
    /// How many traces were replayed and runs made.
    pub tries: u64,
    /// What each stage left: its name, nodes and steps.
    pub stages: Vec<Stage>,
}

/// Makes a failing trace short.
///
/// # Errors
/// A sentence when the trace does not break the invariant to begin with.
pub fn shrink<P: Protocol>(
    scenario: &Scenario<P>,
    trace: &[Step<P>],
    invariant: &str,
    origin: Option<&Origin>,
    effort: Effort,
    observer: &mut dyn Observer,
) -> Result<Shrunk<P>, String> {
    let (system, trace) = (scenario.system(), untyped_steps(trace));
    let shrunk = shrink_trace(&system, &trace, invariant, origin, effort, observer)?;
    Ok(shrunk.typed(scenario))
}

/// Makes a run that fails to make progress simple. A run costs as much as many replays: of
/// `effort.tries` a hundredth is made, and before it at most as many to do without nodes.
///
/// # Errors
/// A sentence when the run makes progress to begin with.
pub fn shrink_run<P: Protocol>(
    scenario: &Scenario<P>,
    origin: &Origin,
    invariant: &str,
    effort: Effort,
    observer: &mut dyn Observer,
) -> Result<ShrunkRun<P>, String> {
    let shrunk = run::shrink(&scenario.system(), origin, invariant, effort, observer)?;
    Ok(shrunk.typed(scenario))
}

fn shrink_trace(
    scenario: &AnyScenario,
    trace: &[AnyStep],
    invariant: &str,
    origin: Option<&Origin>,
    effort: Effort,
    observer: &mut dyn Observer,
) -> Result<Shrunk, String> {
    let replayed = observer.interrupt(GRACE).run(|| replay(scenario, trace, Some(invariant)));
    let violation = match replayed.map_err(|why| format!("its replay was interrupted: {why}"))? {
        Replay::Breaks { violation, .. } => violation,
        Replay::RanToEnd => return Err(format!("the trace does not break `{invariant}`")),
        Replay::WentAnotherWay(detour) => {
            return Err(format!(
                "step {} of the trace ({}) cannot happen: {}",
                detour.at + 1,
                detour.step,
                detour.why
            ));
        }
    };
    let mut work = Shrinker::new(scenario, trace.to_vec(), violation, effort, observer);
    let minimality = work.until_interrupted(|work| {
        work.keep_first_failure();
        work.stage("found");
        work.fewer_nodes();
        work.stage("scenario");
        if let Some(origin) = origin.filter(|_| work.scenario.nodes == scenario.nodes) {
            system::simpler_plan(work, origin);
            work.stage("fault plan");
        }
        let minimality = work.shorten();
        if matches!(minimality, Minimality::Shortest { .. }) {
            shorter::without_samples(work);
        }
        work.put_in_order();
        minimality
    });
    let trace_before = trace.len();
    Ok(Shrunk {
        // What it was restricted to on the way is taken back.
        scenario: scenario.with_nodes(work.scenario.nodes),
        trace: work.failing,
        violation: work.violation,
        minimality,
        before: trace_before,
        tries: work.tries,
        stages: work.stages,
    })
}

/// What fails: a trace, or a run.
trait Failing: Sized {
    /// How many steps it takes.
    fn steps(&self) -> usize;

    /// Whether the failure stays without some of the nodes. What is left is then what is shrunk.
    fn fails_without(work: &mut Shrinker<'_, Self>, smaller: &AnyScenario) -> bool;

    /// Whether a run of a smaller cluster fails in the same way. It is then what is shrunk.
    fn take(work: &mut Shrinker<'_, Self>, smaller: &AnyScenario, run: Failure) -> bool;
}

/// Something that fails, being shrunk.
struct Shrinker<'a, F> {
    scenario: AnyScenario,
    failing: F,
    violation: Violation,
    /// What the messages of traces print.
    texts: Texts<Value>,
    tries: u64,
    effort: Effort,
    observer: &'a mut dyn Observer,
    stopped: bool,
    stages: Vec<Stage>,
}

type TraceShrinker<'a> = Shrinker<'a, Vec<AnyStep>>;

impl<'a, F: Failing> Shrinker<'a, F> {
    fn new(
        scenario: &AnyScenario,
        failing: F,
        violation: Violation,
        effort: Effort,
        observer: &'a mut dyn Observer,
    ) -> Self {
        let (scenario, texts, stages) = (scenario.clone(), Texts::new(), Vec::new());
        let (tries, stopped) = (0, false);
        Shrinker { scenario, failing, violation, texts, tries, effort, observer, stopped, stages }
    }

    /// Runs `stages` and returns their result, or [`Minimality::AsFound`] if the observer
    /// ends them. `failing` only ever changes to a candidate that was seen to fail, so it stays valid.
    fn until_interrupted(&mut self, stages: impl FnOnce(&mut Self) -> Minimality) -> Minimality {
        let interrupt = self.observer.interrupt(Duration::ZERO);
        match interrupt.run(|| stages(self)) {
            Ok(minimality) if !self.stopped || minimality != Minimality::LocallyMinimal => {
                minimality
            }
            Ok(_) | Err(_) => {
                self.stage("interrupted");
                Minimality::AsFound
            }
        }
    }

    /// Whether the effort is spent or the observer has ended it.
    fn spent(&mut self) -> bool {
        let progress = Progress::Shrinking { tries: self.tries, steps: self.failing.steps() };
        self.stopped = self.stopped || self.observer.look(&progress).is_some();
        self.stopped || self.tries >= self.effort.tries
    }

    fn stage(&mut self, name: &'static str) {
        let (nodes, steps) = (self.scenario.nodes, self.failing.steps());
        tracing::debug!(stage = name, nodes, steps, tries = self.tries, "shrunk");
        self.stages.push((name, nodes, steps));
    }
}

impl TraceShrinker<'_> {
    /// Steps, pairs, windows, and the search; again while that helps.
    fn shorten(&mut self) -> Minimality {
        loop {
            steps::leave_out_chunks(self);
            steps::keep_what_led_there(self);
            self.stage("steps");
            steps::leave_out_pairs(self);
            self.stage("pairs");
            windows::replace(self);
            self.stage("windows");
            let before = self.failing.len();
            let minimality = shorter::shorter(self);
            self.stage("search");
            let done = minimality != Minimality::LocallyMinimal || self.failing.len() == before;
            if done || self.spent() {
                return minimality;
            }
        }
    }

    /// Whether a trace that fails within its own budget fails in the scenario, too. What happens once the
    /// faults are over depends on whether there are restarts at all, and on what clients may say.
    fn breaks(&self, trace: &[AnyStep]) -> bool {
        match replay(&self.scenario, trace, Some(&self.violation.invariant)) {
            Replay::Breaks { steps, violation } => {
                steps == trace.len() && fit::same_kind(&self.scenario, &violation, &self.violation)
            }
            Replay::RanToEnd | Replay::WentAnotherWay(_) => false,
        }
    }

    /// Puts the steps into the steadiest order that fails in the same way, and spends no more.
    fn put_in_order(&mut self) {
        let bounded = shorter::within_budget_of(&self.scenario, &self.failing);
        let fixed = starts_in(&self.failing);
        match steadiest(&bounded, &self.failing, fixed, &self.violation) {
            Some((trace, violation))
                if fit::same_kind(&self.scenario, &violation, &self.violation)
                    && self.breaks(&trace) =>
            {
                (self.failing, self.violation) = (trace, violation);
            }
            Some(_) | None => {}
        }
    }

    /// Replays a trace whose steps may not fit, and keeps what comes of it if it still fails and
    /// is shorter. Says whether it was kept.
    fn attempt(&mut self, scenario: &AnyScenario, steps: &[AnyStep]) -> bool {
        let mut has_picked = true;
        for &rewriting in self.rewritings() {
            self.tries += 1;
            if !has_picked {
                // Another rewriting comes to the same. It counts, so that the effort reaches equally far.
                continue;
            }
            let mut following = Following::new(scenario, rewriting, &mut self.texts);
            match fit::fails(scenario, steps, &self.violation, &mut following) {
                Some((trace, violation)) if trace.len() < self.failing.len() => {
                    (self.failing, self.violation) = (trace, violation);
                    return true;
                }
                Some(_) | None => has_picked = following.has_picked,
            }
        }
        false
    }

    /// The ways of rewriting that are worth their time: all of them once the trace is short.
    fn rewritings(&self) -> &'static [Rewriting] {
        let many = if self.failing.len() <= 200 { 3 } else { 1 };
        &Rewriting::ALL[..many]
    }

    /// Cuts off what comes after the failure, and every invariant but the one that fails: the
    /// others are not looked at while shrinking.
    fn keep_first_failure(&mut self) {
        let sought = &self.violation.invariant;
        self.scenario.invariants.retain(|invariant| invariant.name == *sought);
        if sought != NO_PANIC {
            self.scenario.goals.clear();
        }
        let (scenario, trace) = (self.scenario.clone(), self.failing.clone());
        self.attempt(&scenario, &trace);
    }
}

impl Origin {
    /// The run of that number of a campaign from that seed, with the plan it draws.
    pub fn drawn<P: Protocol>(scenario: &Scenario<P>, seed: u64, run: u64) -> Origin {
        Origin { seed, run, plan: crate::simulate::plan_of(scenario, seed, run) }
    }
}

impl Shrunk {
    /// The scenario is the one that was given, with as many nodes as are left.
    pub(crate) fn typed<P: Protocol>(self, given: &Scenario<P>) -> Shrunk<P> {
        Shrunk {
            scenario: given.with_nodes(self.scenario.nodes),
            trace: typed_steps(&self.trace),
            violation: self.violation,
            minimality: self.minimality,
            before: self.before,
            tries: self.tries,
            stages: self.stages,
        }
    }
}

impl ShrunkRun {
    /// The scenario is the one that was given, with as many nodes as are left.
    pub(crate) fn typed<P: Protocol>(self, given: &Scenario<P>) -> ShrunkRun<P> {
        ShrunkRun {
            scenario: given.with_nodes(self.scenario.nodes),
            run: self.run,
            violation: self.violation,
            minimality: self.minimality,
            before: self.before,
            tries: self.tries,
            stages: self.stages,
        }
    }
}
