//! Tests that deliver each kind of message when it is stale, duplicated, and repeated after a
//! restart.
//!
//! Such deliveries often lie beyond a scenario's budgets: a leader gets an answer from an older
//! term only after it has been elected twice. So they are found by random walks that ignore the
//! budgets, but use only the kinds of fault that the scenarios allow. A walk delays some messages.
//! Whenever a node changes, the walk tries every old message at that node, and delivers those that
//! make a new case.

use std::collections::{BTreeMap, BTreeSet};

use indexmap::IndexMap;
use rand_chacha::ChaCha8Rng;
use rustc_hash::FxBuildHasher;

use super::cases::{Case, Cases, Lateness};
use super::{Candidate, MAX_STEPS};
use crate::conformance::log_check::{LinkFaults, is_safety};
use crate::protocol::{Act, ClientId, Envelope, Links, NodeId, Step};
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyOutbox, AnyScenario, AnyStep, Value};
use crate::system::{SearchState, Start};
use crate::util::random::{Purpose, below, stream};

/// The search ends after this many walks in a row without a new case.
const MAX_FRUITLESS_WALKS: u32 = 40;

/// A test continues for this many steps after its last new case, so that a hidden effect can show.
const TRAILING_STEPS: usize = 4;

/// One in this many messages is delayed.
const DELAY_ONE_IN: u64 = 6;

/// What is known of a message that has been sent.
struct SentMessage {
    /// The step that first sent it.
    step: usize,
    is_delayed: bool,
    /// The step that last delivered it.
    delivered: Option<usize>,
}

struct LateWalk<'a> {
    scenario: &'a AnyScenario,
    cases: &'a mut Cases,
    rng: ChaCha8Rng,
    current: SearchState,
    out: AnyOutbox,
    steps: Vec<AnyStep>,
    /// By sender, receiver and content.
    sent: IndexMap<(NodeId, NodeId, Value), SentMessage, FxBuildHasher>,
    /// By link, the latest step whose message has arrived.
    newest: BTreeMap<(NodeId, NodeId), usize>,
    /// By node, the steps of its last restart, and of its last restart or change of role.
    changes: Vec<(usize, usize)>,
    /// By client, the number of requests made.
    request_counts: BTreeMap<ClientId, u32>,
    /// Whether requests come from the scenario's simulated clients, and not from its client
    /// scripts.
    is_simulated: bool,
    restarts: bool,
}

/// Returns runs that have new cases of late deliveries. Every other walk continues one of the
/// `guides`.
///
/// The walks take about `budget` steps in all, and end early once `should_continue` returns false.
pub(super) fn late_runs(
    scenarios: &[AnyScenario],
    guides: &[Candidate],
    cases: &mut Cases,
    mut budget: usize,
    should_continue: &mut dyn FnMut() -> bool,
) -> Vec<Candidate> {
    let restarts = scenarios
        .iter()
        .any(|scenario| scenario.faults.crashes > 0 && scenario.faults.restarts > 0);
    let mut scenarios = scenarios.to_vec();
    let mut runs = Vec::new();
    let mut covered = BTreeSet::new();
    scenarios.iter_mut().for_each(|scenario| scenario.retain_invariants(is_safety));
    let mut walks = 0;
    let mut fruitless = 0;
    while budget > 0 && fruitless < MAX_FRUITLESS_WALKS && should_continue() {
        let mut rng = stream(0, walks, Purpose::Run);
        let guide = (walks % 2 == 1 && !guides.is_empty())
            .then(|| &guides[below(&mut rng, guides.len() as u64) as usize]);
        let number = guide.map_or((walks / 2) as usize % scenarios.len(), |guide| guide.scenario);
        let scenario = &scenarios[number];
        let prefix = scenario.prefix.as_ref().map_or(&[][..], |(_, steps)| steps);
        let initial =
            guide.map_or(prefix, |guide| &guide.steps[..guide.steps.len().min(MAX_STEPS / 2)]);
        let walk = LateWalk::with_prefix(scenario, initial, cases, rng, restarts);
        let (steps, found) = walk.run(&mut covered, &mut budget);
        fruitless = if found.is_empty() { fruitless + 1 } else { 0 };
        runs.extend((fruitless == 0).then_some(Candidate {
            scenario: number,
            steps,
            cases: found,
        }));
        walks += 1;
    }
    runs
}

impl<'a> LateWalk<'a> {
    /// Starts a walk that begins with as many of the steps `prefix` as are possible.
    fn with_prefix(
        scenario: &'a AnyScenario,
        prefix: &[AnyStep],
        cases: &'a mut Cases,
        rng: ChaCha8Rng,
        restarts: bool,
    ) -> LateWalk<'a> {
        let Start { state: current, steps, .. } = Start::of_trace(scenario, prefix);
        let mut walk = LateWalk {
            scenario,
            cases,
            rng,
            current,
            out: scenario.outbox(),
            steps,
            sent: IndexMap::default(),
            newest: BTreeMap::new(),
            changes: vec![(0, 0); scenario.nodes],
            request_counts: BTreeMap::new(),
            is_simulated: prefix.is_empty() && scenario.simulation.clients > 0,
            restarts,
        };
        for (to, mailbox) in scenario.node_ids().zip(walk.current.world.mail.clone()) {
            mailbox
                .envelopes()
                .iter()
                .for_each(|envelope| walk.record_sent(envelope.from, to, &envelope.message));
        }
        let _ = prefix[initial_step_count(prefix)..].iter().all(|step| walk.take(step));
        walk
    }

    /// Walks on, and returns the steps of a test and the cases that it adds to `covered`.
    fn run(
        mut self,
        covered: &mut BTreeSet<usize>,
        budget: &mut usize,
    ) -> (Vec<AnyStep>, BTreeSet<usize>) {
        let mut found = BTreeSet::new();
        let mut end = 0;
        let mut changed = self.steps.last().map(|step| step.node);
        for _ in 0..MAX_STEPS {
            if self.steps.len() >= MAX_STEPS || self.current.panicked.is_some() {
                break;
            }
            *budget = budget.saturating_sub(1);
            if let Some(case) = changed.and_then(|me| self.deliver_new_case(me, covered)) {
                covered.insert(case);
                found.insert(case);
                end = self.steps.len() + TRAILING_STEPS;
                continue;
            }
            let Some(step) = self.random_step() else { break };
            let before = self.current.world.nodes[step.node.index()].clone();
            let is_taken = self.take_maybe_duplicated(&step);
            if is_taken && step.act == Act::Crash {
                self.take(&Step::new(step.node, Act::Restart));
            }
            // A message may be redelivered at once, and a restart need not change the node.
            let is_relevant = matches!(step.act, Act::Deliver { .. } | Act::Crash)
                || before != self.current.world.nodes[step.node.index()];
            changed = (is_taken && is_relevant).then_some(step.node);
        }
        self.steps.truncate(end);
        (self.steps, found)
    }

    /// Returns the messages that a node can receive now.
    fn receivable(&self, me: NodeId) -> Vec<Envelope<Value>> {
        let node = &self.current.world.nodes[me.index()];
        let scenario = self.scenario;
        let waiting = self.current.world.mail[me.index()].deliverable(scenario.links);
        waiting
            .filter(|envelope| {
                node.can_receive(&scenario.protocol, me, envelope.from, &envelope.message)
            })
            .cloned()
            .collect()
    }

    /// Delivers a late message whose case is not `covered`, if there is one, and returns the case.
    fn deliver_new_case(&mut self, me: NodeId, covered: &BTreeSet<usize>) -> Option<usize> {
        self.receivable(me).into_iter().find_map(|Envelope { from, message }| {
            let sent = self.sent.get(&(from, me, message.clone()))?;
            let (restarted, changed) = self.changes[me.index()];
            let is_overtaken =
                self.newest.get(&(from, me)).is_some_and(|newest| *newest > sent.step);
            let step = Step::new(me, Act::Deliver { from, message });
            let node = &self.current.world.nodes[me.index()];
            let delivery =
                self.cases.delivery(&self.scenario.protocol, node, &step, &mut self.out)?;
            let lateness = match sent.delivered {
                Some(step) if step < restarted => Lateness::AfterRestart,
                Some(_) => Lateness::Duplicated,
                None if is_overtaken || changed > sent.step || delivery.is_outdated => {
                    Lateness::Stale
                }
                None => return None,
            };
            let case = self.cases.intern(Case::Late { delivery, lateness });
            (!covered.contains(&case) && self.take_maybe_duplicated(&step)).then_some(case)
        })
    }

    /// Samples a step. Messages that are not delayed arrive soon, so that the protocol makes
    /// progress.
    fn random_step(&mut self) -> Option<AnyStep> {
        let scenario = self.scenario;
        let [mut prompt, mut late, mut inputs, mut timeouts, mut others]: [Vec<AnyStep>; 5] =
            Default::default();
        for me in scenario.node_ids() {
            let node = &self.current.world.nodes[me.index()];
            for Envelope { from, message } in self.receivable(me) {
                let sent = self.sent.get(&(from, me, message.clone()));
                let is_prompt = scenario.links == Links::Fifo
                    || sent.is_some_and(|sent| !sent.is_delayed && sent.delivered.is_none());
                let step = Step::new(me, Act::Deliver { from, message });
                if is_prompt { &mut prompt } else { &mut late }.push(step);
            }
            let timers = node.timers.iter().map(|(timer, _)| Act::Timeout(timer.clone()));
            timeouts.extend(timers.map(|act| Step::new(me, act)));
            inputs.extend(
                self.requests(me).into_iter().chain(node.clock.map(|_| Step::new(me, Act::Tick))),
            );
            let fault = if node.up { Act::Crash } else { Act::Restart };
            others.extend(self.restarts.then(|| Step::new(me, fault)));
        }
        let mut kinds = [(prompt, 40), (inputs, 12), (timeouts, 2), (late, 1), (others, 1)];
        for (steps, _) in &mut kinds {
            steps.retain(|step| self.current.world.possible(scenario, step).is_ok());
        }
        let kinds = kinds.iter().filter(|(steps, _)| !steps.is_empty());
        let tickets: Vec<&Vec<AnyStep>> =
            kinds.flat_map(|(steps, weight)| std::iter::repeat_n(steps, *weight)).collect();
        let steps = tickets.get(below(&mut self.rng, tickets.len().max(1) as u64) as usize)?;
        let step = steps[below(&mut self.rng, steps.len() as u64) as usize].clone();
        let mut outcomes = Vec::new();
        self.current.outcomes(scenario, &step, &mut self.out, |step, _, _| outcomes.push(step));
        Some(outcomes.swap_remove(below(&mut self.rng, outcomes.len() as u64) as usize))
    }

    /// Returns the next request of each client that may go to this node. A simulated client makes
    /// only requests of the kinds that the client scripts have, since the system under test may
    /// support no others.
    fn requests(&self, me: NodeId) -> Vec<AnyStep> {
        let scenario = self.scenario;
        let mut steps = Vec::new();
        let scripted = || scenario.scripts.iter().flat_map(|script| &script.inputs);
        let clients = if self.is_simulated {
            scenario.simulation.clients
        } else {
            scenario.scripts.len() as u8
        };
        for client in (0..clients).map(ClientId) {
            let number = self.request_counts.get(&client).copied().unwrap_or(0);
            let requests = if self.is_simulated {
                scenario.requests(client, number)
            } else {
                Vec::from_iter(
                    scenario.scripts[usize::from(client.0)].inputs.get(number as usize).cloned(),
                )
            };
            for (to, input) in requests {
                if to.admits(me) && scripted().any(|(_, known)| known.is_same_variant(&input)) {
                    steps.push(Step::new(me, Act::Input { client, input }));
                }
            }
        }
        steps
    }

    /// Takes a step. Before a delivery, it may duplicate the message, if the links allow that.
    fn take_maybe_duplicated(&mut self, step: &AnyStep) -> bool {
        if let Act::Deliver { from, message } = step.act.clone()
            && self.scenario.links != Links::Set
            && LinkFaults::new(self.scenario).duplicates
            && below(&mut self.rng, 3) == 0
        {
            self.take(&Step::new(step.node, Act::Duplicate { from, message }));
        }
        self.take(step)
    }

    /// Takes a step, unless it is impossible, breaks an invariant or leaves the scenario's state
    /// constraint.
    fn take(&mut self, step: &AnyStep) -> bool {
        let scenario = self.scenario;
        let me = step.node;
        let mut next = self.current.clone();
        if next.panicked.is_some() || next.world.possible(scenario, step).is_err() {
            return false;
        }
        next.take(scenario, step, &mut self.out);
        if !next.violations(scenario, Some(me)).is_empty() || !scenario.includes(&next.world) {
            return false;
        }
        self.steps.push(Step { choices: self.out.choices.taken(), ..step.clone() });
        let number = self.steps.len();
        let states = [&self.current, &next].map(|state| &state.world.nodes[me.index()].state);
        if !self.cases.have_same_role(&scenario.protocol, states) {
            self.changes[me.index()].1 = number;
        }
        match &step.act {
            Act::Restart | Act::Wiped => self.changes[me.index()] = (number, number),
            Act::Input { client, .. } => *self.request_counts.entry(*client).or_default() += 1,
            Act::Deliver { from, message } => {
                if let Some(sent) = self.sent.get_mut(&(*from, me, message.clone())) {
                    sent.delivered = Some(number);
                    let newest = self.newest.entry((*from, me)).or_default();
                    *newest = sent.step.max(*newest);
                }
            }
            _ => {}
        }
        for (to, message) in self.out.sends.clone() {
            self.record_sent(me, to, &message);
        }
        self.current = next;
        true
    }

    fn record_sent(&mut self, from: NodeId, to: NodeId, message: &Value) {
        let step = self.steps.len();
        let is_delayed = below(&mut self.rng, DELAY_ONE_IN) == 0;
        let first = SentMessage { step, is_delayed, delivered: None };
        self.sent.entry((from, to, message.clone())).or_insert(first);
    }
}
