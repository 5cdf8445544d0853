//! Random walks that show which short checks make sense for a scenario.

use std::collections::{BTreeMap, BTreeSet};

use rand_chacha::ChaCha8Rng;

use crate::protocol::{Act, NodeId, Protocol, Shared, Step};
use crate::scenario::Faults;
use crate::scenario::acceptance::ScriptedInput;
use crate::system::SearchState;
use crate::system::replay::{walk, without_monitors};
use crate::system::untyped::{
    AnyAct, AnyNode, AnyOutbox, AnyScenario, AnyStep, TimerStage, TimerUse, Value, timer_kind,
};
use crate::util::random::{Purpose, below, stream};

/// The seed of the walks. It is fixed, so a survey depends only on the scenario.
const SEED: u64 = 0;
const WALKS: u64 = 16;
const WALK_STEPS: usize = 80;
/// While messages are in flight, one step in this many may be a timeout or a fault.
const DISTURBANCE: u64 = 6;

/// What walks within the bounds of a scenario have seen.
#[derive(Default)]
pub(super) struct Survey {
    pub(super) timers: TimerUse,
    /// The nodes that may restart, and then keep something.
    pub(super) keeping_state: BTreeSet<NodeId>,
}

impl Survey {
    pub(super) fn of(scenario: &AnyScenario) -> Survey {
        let scenario = &without_monitors(scenario);
        let mut survey = Survey::default();
        for run in 0..WALKS {
            let mut walker = Walker::start(scenario, run);
            for (timer, _) in walker.state.world.nodes.iter().flat_map(|node| &node.timers) {
                survey.add_timer(scenario, timer, TimerStage::Set);
            }
            for _ in 0..WALK_STEPS {
                let Some(step) = walker.advance(|_| true) else { break };
                for (timer, delay) in &walker.out.timers {
                    let stage = delay.map_or(TimerStage::Cancelled, |_| TimerStage::Set);
                    survey.add_timer(scenario, timer, stage);
                }
                if !survey.keeping_state.contains(&step.node) && walker.keeps_state(step.node) {
                    survey.keeping_state.insert(step.node);
                }
            }
        }
        survey
    }

    fn add_timer(&mut self, scenario: &AnyScenario, timer: &Value, stage: TimerStage) {
        if !scenario.is_fault_timer(timer) && !scenario.protocol.is_work(timer) {
            self.timers.add(timer_kind(timer), stage);
        }
    }
}

/// Returns whether a node can crash and restart in the first state, without a panic.
pub(super) fn can_restart(scenario: &AnyScenario, id: NodeId) -> bool {
    Walker::start(&without_monitors(scenario), 0).restarted(id, Act::Restart).is_some()
}

/// Returns the inputs that nodes refuse at times, but seem meant to accept again by themselves.
///
/// Without faults, such an input is accepted after the start and after every scripted input, with no
/// further input between. That excludes one that is valid only once, or only after another. Of the
/// inputs that are always accepted together, only the first is returned.
pub(super) fn reaccepted_inputs(scenario: &AnyScenario) -> Vec<ScriptedInput> {
    let scenario = &AnyScenario { faults: Faults::NONE, ..scenario.clone() };
    let inputs = scenario.scripted_inputs();
    // By the last input, or `None` before the first: the inputs that some walk has accepted after it.
    let mut accepted_after = BTreeMap::<Option<ScriptedInput>, BTreeSet<ScriptedInput>>::new();
    // By input: the targets that have accepted it in each state.
    let mut acceptors = vec![Vec::new(); inputs.len()];

    for run in 0..WALKS {
        let mut walker = Walker::start(scenario, run);
        accepted_after.entry(None).or_default().extend(walker.fork().accepted_soon(&inputs));
        for _ in 0..WALK_STEPS {
            let sent = walker.state.ledger.lanes.clone();
            let Some(step) = walker.advance(|_| true) else { break };
            for (input, acceptors) in inputs.iter().zip(&mut acceptors) {
                acceptors.push(walker.acceptors(*input));
            }
            if let Act::Input { client, .. } = step.act {
                let last = ScriptedInput { client, position: sent[usize::from(client.0)] };
                let soon = walker.fork().accepted_soon(&inputs);
                accepted_after.entry(Some(last)).or_default().extend(soon);
            }
        }
    }

    let is_candidate = |&index: &usize| {
        let (to, _) = scenario.scripted(inputs[index]);
        let targets = scenario.node_ids().filter(|id| to.admits(*id)).count();
        acceptors[index].iter().any(|nodes| nodes.len() < targets)
            && !acceptors[..index].contains(&acceptors[index])
            && accepted_after.values().all(|accepted| accepted.contains(&inputs[index]))
    };
    (0..inputs.len()).filter(is_candidate).map(|index| inputs[index]).collect()
}

/// A random walk that prefers deliveries and inputs, so that requests finish.
struct Walker<'a> {
    scenario: &'a AnyScenario,
    state: SearchState,
    out: AnyOutbox,
    rng: ChaCha8Rng,
}

impl<'a> Walker<'a> {
    fn start(scenario: &'a AnyScenario, run: u64) -> Self {
        let start = match &scenario.prefix {
            Some((_, steps)) => steps.clone(),
            None => walk(scenario, (SEED, run), 0),
        };
        let (state, _) = SearchState::after_trace(scenario, &start);
        Walker { scenario, state, out: scenario.outbox(), rng: stream(SEED, run, Purpose::Run) }
    }

    fn fork(&self) -> Self {
        let (state, rng) = (self.state.clone(), self.rng.clone());
        Walker { scenario: self.scenario, state, out: self.scenario.outbox(), rng }
    }

    /// Takes one of the enabled steps that are `allowed`. Returns `None` at the end of the walk.
    fn advance(&mut self, allowed: impl Fn(&AnyStep) -> bool) -> Option<AnyStep> {
        let mut steps = self.state.acts(self.scenario, &mut BTreeSet::new());
        steps.retain(allowed);
        let is_usual = |step: &AnyStep| matches!(step.act, Act::Deliver { .. } | Act::Input { .. });
        if steps.iter().any(is_usual) && below(&mut self.rng, DISTURBANCE) > 0 {
            steps.retain(is_usual);
        }
        let step = pick(steps, &mut self.rng)?;

        let mut outcomes = Vec::new();
        self.state.outcomes(self.scenario, &step, &mut self.out, |step, _, _| outcomes.push(step));
        let step = pick(outcomes, &mut self.rng)?;
        self.state.take(self.scenario, &step, &mut self.out);
        (self.state.panicked.is_none() && self.scenario.includes(&self.state.world)).then_some(step)
    }

    /// Returns the targets of an input that accept it now.
    fn acceptors(&self, input: ScriptedInput) -> Vec<NodeId> {
        let (to, input) = self.scenario.scripted(input);
        let accepts = |id: &NodeId| {
            let node = &self.state.world.nodes[id.index()];
            to.admits(*id) && node.accepts(&self.scenario.protocol, *id, input)
        };
        self.scenario.node_ids().filter(accepts).collect()
    }

    /// Continues without inputs, and returns those of `inputs` that a target accepts on the way.
    fn accepted_soon(mut self, inputs: &[ScriptedInput]) -> Vec<ScriptedInput> {
        let mut refused = inputs.to_vec();
        for _ in 0..WALK_STEPS {
            refused.retain(|input| self.acceptors(*input).is_empty());
            let is_internal = |step: &AnyStep| !matches!(step.act, Act::Input { .. });
            if refused.is_empty() || self.advance(is_internal).is_none() {
                break;
            }
        }
        inputs.iter().copied().filter(|input| !refused.contains(input)).collect()
    }

    /// Returns a running node after a crash and `restart`, unless that panics.
    fn restarted(&self, id: NodeId, restart: AnyAct) -> Option<Shared<AnyNode>> {
        let (mut state, mut out) = (self.state.clone(), self.scenario.outbox());
        state.world.nodes[id.index()].up.then_some(())?;
        for act in [Act::Crash, restart] {
            state.take(self.scenario, &Step::new(id, act), &mut out);
            state.panicked.is_none().then_some(())?;
        }
        Some(state.world.nodes[id.index()].clone())
    }

    /// Returns whether a node may restart now, and would then differ from one that has lost its disk.
    fn keeps_state(&self, id: NodeId) -> bool {
        let Faults { crashes, restarts, .. } = self.scenario.faults;
        let differs = |restarted| Some(restarted) != self.restarted(id, Act::Wiped);
        crashes.min(restarts) > 0
            && self.scenario.can_crash(id)
            && self.restarted(id, Act::Restart).is_some_and(differs)
    }
}

fn pick(mut steps: Vec<AnyStep>, rng: &mut ChaCha8Rng) -> Option<AnyStep> {
    (!steps.is_empty()).then(|| steps.swap_remove(below(rng, steps.len() as u64) as usize))
}
