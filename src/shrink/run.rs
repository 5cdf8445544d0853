//! Making a run that fails to make progress simple: fewer nodes, and a plan with less in it.
//!
//! What fails there is time that passes, which no list of steps has. So it is not its steps that
//! are left out, but what its plan has in store; and a simpler plan is kept where the run with it
//! fails, too, whether it takes fewer steps then or more. As in all shrinking, nothing but what failed
//! is looked at: other invariants may break on the way.

use proptest::strategy::ValueTree;

use crate::observer::{GRACE, Observer};
use crate::protocol::Protocol;
use crate::protocol::time::Span;
use crate::scenario::Scenario;
use crate::scenario::invariant::Violation;
use crate::shrink::{Effort, Failing, Minimality, Origin, Shrinker, Stage};
use crate::simulate::{Failure, Later, Plan, PlanTree, Rerun};
use crate::system::untyped::{AnyProtocol, AnyScenario};

/// A run made simple, and how.
#[derive(Clone, Debug)]
pub struct ShrunkRun<P: Protocol = AnyProtocol> {
    /// The scenario it is of: the one given, perhaps with fewer nodes.
    pub scenario: Scenario<P>,
    /// The run.
    pub run: Rerun,
    /// What does not come about in it.
    pub violation: Violation,
    /// How simple it is known to be.
    pub minimality: Minimality,
    /// How many steps it took at first.
    pub before: usize,
    /// How many runs were made.
    pub tries: u64,
    /// What each stage left: its name, nodes and steps.
    pub stages: Vec<Stage>,
}

/// Makes a run simple; see [`shrink_run`](super::shrink_run).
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
        return Err(format!("run {run} of seed {seed} does not break `{invariant}`"));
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

/// How many other draws a plan is tried with.
const REDRAWS: u64 = 10;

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
    /// Makes the plan simpler, until nothing that is tried makes it simpler still.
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
            self.shorten_the_storm(&scenario);
            if self.failing.plan == before || self.spent() {
                return;
            }
        }
    }

    /// Lets the faults begin earlier and the storm end with the last of them; or sooner still, where
    /// there is none.
    fn shorten_the_storm(&mut self, scenario: &AnyScenario) {
        for by in [1, 2, 4] {
            let first = self.failing.plan.faults.iter().map(|timed| timed.at).min();
            let by = first.map_or(Span::ZERO, |first| first / by);
            let earlier = self.failing.plan.earlier(by);
            if earlier != self.failing.plan && !self.spent() && self.attempt(scenario, earlier) {
                break;
            }
        }
        let ends = self.failing.plan.faults.iter().map(|timed| timed.at + timed.lasts).max();
        let mut least = ends.unwrap_or(Span::millis(1)).as_micros();
        // Between what may be too short and what is known to fail, halfway, to a millisecond.
        while least < self.failing.plan.stormy.as_micros() && !self.spent() {
            let shorter = Plan { stormy: Span::micros(least), ..self.failing.plan.clone() };
            if self.attempt(scenario, shorter) {
                return;
            }
            least += (self.failing.plan.stormy.as_micros() - least) / 2 + 1_000;
        }
    }

    /// Whether a run with that plan fails: with the draws of the one there is, or with a few others,
    /// for when a message comes decides as much as what befalls it. It is then the one that is kept.
    fn attempt(&mut self, scenario: &AnyScenario, plan: Plan) -> bool {
        // What befalls a node for less than a millisecond hangs on a hair, and nobody believes it.
        let is_thin = |plan: &Plan| plan.faults.iter().any(|timed| timed.lasts < Span::millis(1));
        if plan.fits(scenario).is_err() || is_thin(&plan) && !is_thin(&self.failing.plan) {
            return false;
        }
        let Rerun { seed, run, .. } = self.failing;
        let others = (0..REDRAWS).filter(|other| *other != run);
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

    /// Keeps a run that fails; where the one there is is stuck, only one that is stuck, too.
    fn keep(&mut self, scenario: &AnyScenario, (run, violation): (Rerun, Violation)) -> bool {
        let is_stuck = self.failing.later == Later::Stuck;
        if is_stuck && run.later(scenario, &self.violation.invariant) != Later::Stuck {
            return false;
        }
        (self.failing, self.violation) = (Rerun { later: self.failing.later, ..run }, violation);
        true
    }
}
