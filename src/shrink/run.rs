//! Shrinks a run that fails to make progress: fewer nodes and a simpler plan.
//!
//! Such a failure depends on elapsed time, which a list of steps does not record. So the plan is
//! shrunk instead, and a simpler plan is kept if its run also fails, even in more steps. Other
//! invariants are not checked.

use proptest::strategy::ValueTree;

use crate::observer::{GRACE, Observer};
use crate::protocol::Protocol;
use crate::protocol::time::Span;
use crate::scenario::Scenario;
use crate::scenario::invariant::Violation;
use crate::shrink::{Effort, Failing, Minimality, Origin, Shrinker, Stage};
use crate::simulate::{Failure, Later, Plan, PlanTree, Rerun, RunId, TimedFault};
use crate::system::untyped::{AnyProtocol, AnyScenario};

/// A shrunk run, with statistics.
#[derive(Clone, Debug)]
pub struct ShrunkRun<P: Protocol = AnyProtocol> {
    /// The given scenario, possibly with fewer nodes.
    pub scenario: Scenario<P>,
    /// The run.
    pub run: Rerun,
    /// The progress goal that the run misses.
    pub violation: Violation,
    /// How simple it is known to be.
    pub minimality: Minimality,
    /// The number of steps before shrinking.
    pub before: usize,
    /// The number of runs executed.
    pub tries: u64,
    /// The result of each stage.
    pub stages: Vec<Stage>,
}

/// Implements [`shrink_run`](super::shrink_run).
pub(super) fn shrink(
    scenario: &AnyScenario,
    origin: &Origin,
    invariant: &str,
    effort: Effort,
    observer: &mut dyn Observer,
) -> Result<ShrunkRun, String> {
    let Origin { seed, run, plan } = origin;
    let again = || Rerun::failing(scenario, plan, (*seed, *run), invariant);
    let again = observer.interrupt(GRACE).run(again);
    let Some((run, violation)) = again.map_err(|why| format!("its run was interrupted: {why}"))?
    else {
        return Err(format!("{} of seed {seed} does not break `{invariant}`", RunId::of(*run)));
    };
    let most = effort.tries / 100;
    let (before, runs) = (run.steps as usize, effort.runs.min(most / 4));
    let effort = Effort { tries: most, runs, ..effort };
    let mut work = Shrinker::new(scenario, run, violation, effort, observer);
    let minimality = work.until_interrupted(|work| {
        work.stage("found");
        work.failing.later = work.failing.later(scenario, invariant);
        work.fewer_nodes();
        work.stage("scenario");
        work.effort.tries = work.tries.saturating_add(most);
        work.simplify();
        work.failing.later = work.failing.later(&work.scenario, invariant);
        work.stage("fault plan");
        Minimality::LocallyMinimal
    });
    // Only `Stuck` is checked again for each simpler run.
    if minimality == Minimality::AsFound && work.failing.later != Later::Stuck {
        work.failing.later = Later::Unknown;
    }
    Ok(ShrunkRun {
        scenario: work.scenario,
        run: work.failing,
        violation: work.violation,
        minimality,
        before,
        tries: work.tries,
        stages: work.stages,
    })
}

/// The number of other random streams with which each plan is tried.
const OTHER_STREAMS: u64 = 10;

impl Failing for Rerun {
    fn steps(&self) -> usize {
        self.steps as usize
    }

    fn fails_without(work: &mut Shrinker<'_, Self>, smaller: &AnyScenario) -> bool {
        let without = work.failing.plan.among(smaller.nodes);
        work.attempt(smaller, without)
    }

    fn take(work: &mut Shrinker<'_, Self>, smaller: &AnyScenario, run: Failure) -> bool {
        let (streams, goal) = ((run.seed, run.run), &work.violation.invariant);
        let failing = Rerun::failing(smaller, &run.plan, streams, goal);
        failing.is_some_and(|failing| work.keep(smaller, failing))
    }
}

impl Shrinker<'_, Rerun> {
    /// Simplifies the plan until no simplification still fails.
    fn simplify(&mut self) {
        let scenario = self.scenario.clone();
        loop {
            let before = self.failing.plan.clone();
            let mut tree = PlanTree::new(before.clone());
            let mut more = tree.simplify();
            while more && !self.spent() {
                more = match self.attempt(&scenario, tree.current()) {
                    true => tree.simplify(),
                    false => tree.try_another(),
                };
            }
            self.shorten_fault_phase(&scenario);
            if self.failing.plan == before || self.spent() {
                return;
            }
        }
    }

    /// Moves the faults earlier, and ends the fault phase as soon after the last one as possible.
    fn shorten_fault_phase(&mut self, scenario: &AnyScenario) {
        for by in [1, 2, 4] {
            let first = self.failing.plan.faults.iter().map(|timed| timed.at).min();
            let by = first.map_or(Span::ZERO, |first| first / by);
            let earlier = self.failing.plan.earlier(by);
            if earlier != self.failing.plan && !self.spent() && self.attempt(scenario, earlier) {
                break;
            }
        }
        let end = |timed: &TimedFault| match timed.is_permanent() {
            true => timed.at + Span::millis(1),
            false => timed.at + timed.lasts,
        };
        let ends = self.failing.plan.faults.iter().map(end).max();
        let mut least = ends.unwrap_or(Span::millis(1)).as_micros();
        // Bisect between a length that may be too short and one known to fail, to a millisecond.
        while least < self.failing.plan.stormy.as_micros() && !self.spent() {
            let shorter = Plan { stormy: Span::micros(least), ..self.failing.plan.clone() };
            if self.attempt(scenario, shorter) {
                return;
            }
            least += (self.failing.plan.stormy.as_micros() - least) / 2 + 1_000;
        }
    }

    /// Keeps `plan` if it fails with the current random stream or one of a few others: message
    /// timing matters as much as the faults. Returns whether it was kept.
    fn attempt(&mut self, scenario: &AnyScenario, plan: Plan) -> bool {
        // A fault shorter than a millisecond makes a fragile, unconvincing counterexample.
        let is_thin = |plan: &Plan| plan.faults.iter().any(|timed| timed.lasts < Span::millis(1));
        if plan.fits(scenario).is_err() || is_thin(&plan) && !is_thin(&self.failing.plan) {
            return false;
        }
        let Rerun { seed, run, .. } = self.failing;
        let others = (0..OTHER_STREAMS).filter(|other| *other != run);
        for run in std::iter::once(run).chain(others) {
            self.tries += 1;
            let failing = Rerun::failing(scenario, &plan, (seed, run), &self.violation.invariant);
            if failing.is_some_and(|failing| self.keep(scenario, failing)) {
                return true;
            }
            if self.spent() {
                return false;
            }
        }
        false
    }

    /// Keeps a failing run. If the current run is stuck, the new one must be stuck too.
    fn keep(&mut self, scenario: &AnyScenario, (run, violation): (Rerun, Violation)) -> bool {
        let is_stuck = self.failing.later == Later::Stuck;
        if is_stuck && run.later(scenario, &self.violation.invariant) != Later::Stuck {
            return false;
        }
        (self.failing, self.violation) = (Rerun { later: self.failing.later, ..run }, violation);
        true
    }
}
