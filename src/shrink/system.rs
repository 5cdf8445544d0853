//! Shrinks the system: fewer nodes and slower clients.

use crate::protocol::{NodeId, Span};
use crate::scenario::{Invariant, InvariantKind};
use crate::shrink::targets::Targets;
use crate::shrink::{Origin, Shrinkable, Shrinker, TraceShrinker};
use crate::simulate::RunKey;
use crate::simulate::campaign::{self, Extras};
use crate::simulate::run::PreparedScenario;
use crate::simulate::{Campaign, Failure, Plans, Preset, Sampler, record, simulate};
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyAct, AnyScenario, AnyStep};

/// The number of runs that show whether a cluster works without faults, and the most steps of each.
const CONTROL_RUNS: u64 = 3;
const CONTROL_STEPS: u64 = 1_000_000;

impl<F: Shrinkable> Shrinker<'_, F> {
    /// Finds the smallest cluster that still fails, by removing nodes from the counterexample or by
    /// simulating the smaller cluster.
    pub(super) fn remove_nodes(&mut self) {
        // A specification may describe exactly this many nodes, so a smaller cluster could violate
        // it without any bug.
        let violated = self.scenario.find_invariant(&self.violation.invariant);
        if violated.is_some_and(|invariant| invariant.refinement().is_some()) {
            return;
        }
        for nodes in self.scenario.min_nodes..self.scenario.nodes {
            let smaller = self.scenario.with_nodes(nodes);
            // The protocol's configuration, such as a quorum, may be meant for the original size.
            if self.stalls_without_faults(&smaller)
                && !self.stalls_without_faults(&self.scenario.clone())
            {
                continue;
            }
            if F::try_fewer_nodes(self, &smaller)
                || !self.allowed.searched && !self.is_exhausted() && self.reproduce_in(&smaller)
            {
                self.scenario = smaller;
                return;
            }
            if self.is_exhausted() {
                return;
            }
        }
    }

    /// Returns whether the violated property is about progress, and a run without faults violates it.
    fn stalls_without_faults(&mut self, scenario: &AnyScenario) -> bool {
        use InvariantKind::{Converges, Quiescent, Recovers};

        let name = &self.violation.invariant;
        let kind = scenario.find_invariant(name).map(Invariant::kind);
        if !matches!(kind, Some(Recovers | Converges | Quiescent))
            && scenario.progress_named(name).is_none()
        {
            return false;
        }

        let campaign = Campaign {
            only: Some(name.clone()),
            plans: Plans::Preset(Preset::Calm),
            ..Campaign::new(CONTROL_RUNS, 1)
        };
        let extras = Extras { max_steps: Some(CONTROL_STEPS), ..Extras::default() };
        let (healed, observer) = (scenario.without_lasting_faults(), &mut self.metered());
        campaign::simulate(&healed, &campaign, Sampler::Timed, extras, observer)
            .is_ok_and(|simulated| simulated.failure.is_some())
    }

    /// Simulates the smaller cluster, and keeps its first failing run if that fails in the same
    /// way.
    fn reproduce_in(&mut self, smaller: &AnyScenario) -> bool {
        let only = Some(self.violation.invariant.clone());
        let runs = self.effort.runs.min(self.effort.tries.saturating_sub(self.tries));
        let campaign = Campaign { only, ..Campaign::new(runs, 1) };
        let found = simulate(smaller, &campaign, &mut self.metered()).ok();
        self.tries += found.as_ref().map_or(0, |found| found.runs);
        found.and_then(|found| found.failure).is_some_and(|run| F::take(self, smaller, run))
    }
}

impl Shrinkable for Vec<AnyStep> {
    fn steps(&self) -> usize {
        self.len() - initial_step_count(self)
    }

    /// Tries every subset of nodes of the right size.
    fn try_fewer_nodes(shrinker: &mut Shrinker<'_, Self>, smaller: &AnyScenario) -> bool {
        let all = shrinker.scenario.nodes;
        if all > 12 {
            return false;
        }
        let has_size = |set: &u32| set.count_ones() as usize == smaller.nodes;
        let targets = Targets::new(&shrinker.scenario, &shrinker.failing);
        (0..1_u32 << all).filter(has_size).any(|set| {
            let steps = restrict_to(&shrinker.failing, set, &targets);
            !shrinker.is_exhausted() && shrinker.attempt(smaller, &steps)
        })
    }

    fn take(shrinker: &mut Shrinker<'_, Self>, _: &AnyScenario, run: Failure) -> bool {
        let failure = run.violation.clone();
        let fails = run.replays && shrinker.kind.includes(&shrinker.scenario, &failure);
        if fails {
            if shrinker.scenario.has_random_inputs() {
                let (key, invariant) =
                    (RunKey::decode(run.seed, run.run), &run.violation.invariant);
                let sampled = PreparedScenario::new(&shrinker.scenario)
                    .sampled_inputs(&run.plan, key, invariant);
                shrinker.scenario.learn_recipes(sampled);
            }
            shrinker.accept(run.trace, failure);
        }
        fails
    }
}

/// Returns the steps that involve only nodes in `set`, with the nodes renumbered.
fn restrict_to(steps: &[AnyStep], set: u32, targets: &Targets) -> Vec<AnyStep> {
    let stays = |node: NodeId| set & (1 << node.0) != 0;
    let renumbered = |node: NodeId| NodeId((set & ((1 << node.0) - 1)).count_ones() as u8);
    let mut kept = Vec::new();
    for step in steps.iter().filter(|step| stays(step.node)) {
        if let AnyAct::Input { client, input } = &step.act
            && !targets.get(*client, input, step.node).admits(renumbered(step.node))
        {
            continue;
        }
        let mut step = step.clone();
        step.node = renumbered(step.node);
        match &mut step.act {
            AnyAct::Deliver { from, .. }
            | AnyAct::Drop { from, .. }
            | AnyAct::Duplicate { from, .. } => {
                if !stays(*from) {
                    continue;
                }
                *from = renumbered(*from);
            }
            AnyAct::Timeout(_)
            | AnyAct::Input { .. }
            | AnyAct::Tick
            | AnyAct::Crash
            | AnyAct::Restart
            | AnyAct::Wiped => {}
        }
        kept.push(step);
    }
    kept
}

/// The number of requests above which a lower rate is tried.
const MANY_REQUESTS: u64 = 100;

/// Repeats a run that has many requests with slower clients, the slowest first. Long logs and
/// histories make each replay of its steps far costlier than a run.
pub(super) fn slow_down_clients(shrinker: &mut TraceShrinker<'_>, origin: &Origin) {
    let requests = shrinker.failing.iter().filter(|step| matches!(step.act, AnyAct::Input { .. }));
    let mut factor = requests.count() as u64;
    // Another run would have random inputs whose recipes are not known.
    if factor <= MANY_REQUESTS || shrinker.scenario.has_random_inputs() {
        return;
    }
    let mut scenario = shrinker.scenario.clone();
    scenario.simulation.steps = shrinker.failing.len() as u64;
    while factor > 1 && !shrinker.is_exhausted() {
        shrinker.tries += 1;
        let mut plan = origin.plan.clone();
        let think = plan.workload.think.as_micros().saturating_mul(factor);
        plan.workload.think = Span::micros(think.min(plan.stormy.as_micros()).max(1));
        let only = Some(shrinker.violation.invariant.as_str());
        let (outcome, trace) = record(&scenario, &plan, (origin.seed, origin.run), only);
        if outcome.violation.is_some() && shrinker.attempt(&scenario, &trace) {
            return;
        }
        factor = factor * 4 / 5;
    }
}
