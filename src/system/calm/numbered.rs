//! The transition relation after faults stop, on interned states.
//!
//! Each local state and each message has an id. A handler is called once for each pair of a local
//! state and an action.

use std::sync::Arc;

use indexmap::{IndexMap, IndexSet};
use rustc_hash::FxBuildHasher;

use crate::protocol::choices::Chooser;
use crate::protocol::cluster::Flight;
use crate::protocol::mail::{Letter, Links};
use crate::protocol::node::Occurrence;
use crate::protocol::shared::Shared;
use crate::protocol::step::{Act, Step};
use crate::protocol::time::Delay;
use crate::protocol::{ClientId, NodeId, Protocol};
use crate::scenario::calm::RecoveryRules;
use crate::system::calm::obsolete::Obsolete;
use crate::system::calm::terms::TermTables;
use crate::system::untyped::{
    AnyNode, AnyOutbox, AnyProtocol, AnyScenario, AnyStep, AnyWorld, Value,
};

/// A global state in normal form: the ids of its nodes, then how often each set timer was
/// overtaken, then the ids of the messages in flight.
pub(super) type Key = Vec<u32>;

/// Added to the overtake count of a timer that was set at an unknown time before faults stopped.
const SET_BEFORE_RECOVERY: u32 = 1 << 16;

/// A message or a failure report in flight to a node.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct InFlight {
    to: NodeId,
    pub(super) what: InFlightPayload,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum InFlightPayload {
    Message {
        from: NodeId,
        message: Value,
    },
    /// A perfect failure detector's report that a node is down.
    Report {
        client: ClientId,
        input: Value,
    },
}

/// An action at a node. Messages are given by id.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum RecoveryAction {
    Arrives(u32),
    /// The receiver is down, or the report no longer applies.
    Lost(u32),
    /// The timer with this index among those that are set fires.
    Fires(u32),
    Restarts,
}

impl RecoveryAction {
    /// Returns the message that the action delivers or loses.
    pub(crate) fn letter(self) -> Option<u32> {
        match self {
            RecoveryAction::Arrives(letter) | RecoveryAction::Lost(letter) => Some(letter),
            RecoveryAction::Fires(_) | RecoveryAction::Restarts => None,
        }
    }

    /// Returns the same action with its message replaced.
    pub(crate) fn with_letter(self, other: impl Fn(u32) -> u32) -> RecoveryAction {
        match self {
            RecoveryAction::Arrives(letter) => RecoveryAction::Arrives(other(letter)),
            RecoveryAction::Lost(letter) => RecoveryAction::Lost(other(letter)),
            RecoveryAction::Fires(_) | RecoveryAction::Restarts => self,
        }
    }
}

/// The result of an action for one combination of the handler's choices.
pub(crate) struct RecoveryOutcome {
    pub(crate) choices: Vec<u32>,
    pub(crate) node: u32,
    pub(crate) letters: Vec<u32>,
    /// For each timer that is set: its previous index, or `None` if the handler set it.
    pub(crate) kept: Vec<Option<u32>>,
    pub(crate) panicked: Option<String>,
}

/// A step between two global states.
pub(super) struct WorldStep {
    pub(super) node: usize,
    /// The id of the node's local state before the step.
    pub(super) before: u32,
    pub(super) action: RecoveryAction,
    pub(super) choices: Vec<u32>,
    /// The obsolete messages that are delivered right after it.
    pub(super) flushed: Vec<u32>,
    pub(super) panicked: Option<String>,
}

impl WorldStep {
    pub(super) fn fires(&self) -> bool {
        matches!(self.action, RecoveryAction::Fires(_))
    }
}

/// What happens to the messages that are in flight when faults stop.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum InFlightFate {
    Delivered,
    Lost,
}

/// Something that a fair run cannot put off for ever.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Duty {
    /// A delivery or a restart that is enabled at this node.
    Action(usize, RecoveryAction),
    /// A timer that is set at this node.
    Timer(usize, Value),
    /// A message that can be delivered again and again, although its node defers it in between.
    Deferred(u32),
    /// Any timeout.
    Timeout,
}

pub(crate) struct NumberedParts<'a> {
    pub(super) scenario: &'a AnyScenario,
    pub(super) rules: RecoveryRules,
    pub(super) nodes: IndexSet<(NodeId, Shared<AnyNode>), FxBuildHasher>,
    pub(super) letters: IndexSet<InFlight, FxBuildHasher>,
    calls: IndexMap<(u32, RecoveryAction), Arc<[RecoveryOutcome]>, FxBuildHasher>,
    pub(crate) terms: TermTables,
    pub(super) obsolete: Obsolete,
    /// The pairs of a local state and a message that it deferred.
    waiting: IndexSet<(u32, u32), FxBuildHasher>,
    /// The nodes of the last starting state, with their numbers.
    last_nodes: Vec<Option<(Shared<AnyNode>, u32)>>,
    out: AnyOutbox,
}

impl<'a> NumberedParts<'a> {
    pub(super) fn new(scenario: &'a AnyScenario, rules: RecoveryRules) -> NumberedParts<'a> {
        NumberedParts {
            scenario,
            rules,
            nodes: IndexSet::default(),
            letters: IndexSet::default(),
            calls: IndexMap::default(),
            terms: TermTables::default(),
            obsolete: Obsolete::new(scenario.links),
            waiting: IndexSet::default(),
            last_nodes: vec![None; scenario.nodes],
            out: scenario.outbox(),
        }
    }

    /// Returns the approximate size of the tables in bytes, excluding the heap memory of values.
    pub(super) fn bytes(&self) -> usize {
        let (node, message) = self.scenario.protocol.sizes();
        self.nodes.len() * (size_of::<AnyNode>() + node + 64)
            + self.letters.len() * (size_of::<InFlight>() + message + 32)
            + self.calls.len() * (size_of::<RecoveryOutcome>() + 96)
    }

    /// Returns the id of a local state. Byzantine nodes are silent after faults stop, so the timers
    /// that represent their messages are removed.
    pub(crate) fn number_of_node(&mut self, me: NodeId, node: &Shared<AnyNode>) -> u32 {
        let mut node = node.clone();
        if let Some(liars) = self.scenario.protocol.liars() {
            node.make_mut().timers.retain(|(timer, _)| liars.lie_in(timer).is_none());
        }
        self.nodes.insert_full((me, node)).0 as u32
    }

    /// Returns the id of a message to a node.
    pub(crate) fn number_of_message(&mut self, to: NodeId, letter: &Letter<Value>) -> u32 {
        let Letter { from, message } = letter.clone();
        let what = InFlightPayload::Message { from, message };
        self.letters.insert_full(InFlight { to, what }).0 as u32
    }

    /// Returns the node and the local state with this id.
    pub(crate) fn node_of(&self, number: u32) -> &(NodeId, Shared<AnyNode>) {
        &self.nodes[number as usize]
    }

    /// Returns the receiver of a message.
    pub(crate) fn receiver(&self, letter: u32) -> NodeId {
        self.letters[letter as usize].to
    }

    /// Returns the pairs of a local state and a message that it deferred.
    pub(crate) fn waiting(&self) -> Vec<(u32, u32)> {
        self.waiting.iter().copied().collect()
    }

    /// Whether any message was deferred so far.
    pub(super) fn has_deferred(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Whether the local state with this id defers a message.
    pub(crate) fn defers(&self, node: u32, letter: u32) -> bool {
        let (me, node) = self.node_of(node);
        let InFlightPayload::Message { from, message } = &self.letters[letter as usize].what else {
            return false;
        };
        node.up && node.defers(&self.scenario.protocol, *me, *from, message)
    }

    /// Returns the local state and the action of every cached handler call.
    pub(crate) fn calls(&self) -> Vec<(u32, RecoveryAction)> {
        self.calls.keys().copied().collect()
    }

    /// Returns the state in which recovery starts. Messages in flight that are lost are left out.
    pub(super) fn begin(&mut self, world: &AnyWorld, fate: InFlightFate) -> Key {
        let mut key = self.number_nodes(world);
        let timers: usize = (0..key.len()).map(|place| self.node(&key, place).timers.len()).sum();
        key.resize(key.len() + timers, SET_BEFORE_RECOVERY);
        let mut letters = Vec::new();
        if fate == InFlightFate::Delivered {
            for (to, mail) in self.scenario.node_ids().zip(&world.mail) {
                letters.extend(mail.letters().iter().map(|it| self.number_of_message(to, it)));
            }
            if self.scenario.links == Links::Set {
                let sent = letters.clone();
                letters.retain(|&letter| self.has_effect(&key, letter, &sent));
            }
        }
        let mut reports = Vec::new();
        self.add_reports(world, &mut reports);
        letters.extend(reports.into_iter().map(|report| self.letters.insert_full(report).0 as u32));
        self.post(&mut key, &letters);
        key
    }

    /// Returns the numbers of the nodes. Consecutive states share most nodes, which are not hashed
    /// again.
    pub(super) fn number_nodes(&mut self, world: &AnyWorld) -> Key {
        let mut numbers = Key::with_capacity(world.nodes.len());
        for (at, node) in world.nodes.iter().enumerate() {
            let number = match &self.last_nodes[at] {
                Some((last, number)) if std::ptr::eq(&**last, &**node) => *number,
                _ => {
                    let number = self.number_of_node(NodeId::at(at), node);
                    self.last_nodes[at] = Some((node.clone(), number));
                    number
                }
            };
            numbers.push(number);
        }
        numbers
    }

    /// Set links keep every message that was ever `sent`. As in TLA+, one counts as in flight if
    /// delivering it would change its node or add a message.
    fn has_effect(&mut self, key: &[u32], letter: u32, sent: &[u32]) -> bool {
        let place = self.receiver(letter).index();
        let node = key[place];
        if !self.node(key, place).up || self.is_obsolete(node, letter) {
            return false;
        }
        if self.defers(node, letter) {
            self.waiting.insert((node, letter));
            return true;
        }
        self.outcomes(node, RecoveryAction::Arrives(letter)).iter().any(|outcome| {
            let is_new = |reply: &u32| {
                !sent.contains(reply)
                    && !self.is_obsolete(key[self.receiver(*reply).index()], *reply)
            };
            outcome.node != node || outcome.panicked.is_some() || outcome.letters.iter().any(is_new)
        })
    }

    /// Adds the reports of a perfect failure detector about the nodes that are down.
    fn add_reports(&self, world: &AnyWorld, letters: &mut Vec<InFlight>) {
        let scenario = self.scenario;
        for (lane, client) in scenario.lanes.iter().zip(0..) {
            for (to, input) in &lane.inputs {
                let about = scenario.about(input).and_then(|node| world.nodes.get(node.index()));
                if about.is_some_and(|node| !node.up && scenario.offers_about(input, node)) {
                    let report = |_| InFlightPayload::Report {
                        client: ClientId(client),
                        input: input.clone(),
                    };
                    let nodes = scenario.node_ids().filter(|me| to.admits(*me));
                    letters.extend(nodes.map(|to| InFlight { to, what: report(to) }));
                }
            }
        }
    }

    /// Adds messages in flight to `key`. A message to a node that never restarts is lost.
    pub(super) fn post(&self, key: &mut Key, letters: &[u32]) {
        let first = key.len() - self.mail(key).len();
        for &letter in letters {
            let to = self.letters[letter as usize].to;
            if self.scenario.faults.restarts == 0 && !self.node(key, to.index()).up {
                continue;
            }
            let mail = &key[first..];
            let place = match self.scenario.links {
                Links::Fifo => {
                    let link = self.link(letter);
                    mail.partition_point(|&other| self.link(other) <= link)
                }
                Links::Unordered | Links::Set => mail.partition_point(|&other| other < letter),
            };
            key.insert(first + place, letter);
        }
    }

    /// Returns the receiver and the sender of a message. Clients sort after all nodes.
    fn link(&self, letter: u32) -> (NodeId, u16) {
        let InFlight { to, what } = &self.letters[letter as usize];
        match what {
            InFlightPayload::Message { from, .. } => (*to, u16::from(from.0)),
            InFlightPayload::Report { client, .. } => (*to, 256 + u16::from(client.0)),
        }
    }

    fn node(&self, key: &[u32], place: usize) -> &Shared<AnyNode> {
        &self.nodes[key[place] as usize].1
    }

    /// Returns the nodes of a state.
    pub(super) fn nodes(&self, key: &[u32]) -> Vec<Shared<AnyNode>> {
        (0..self.scenario.nodes).map(|place| self.node(key, place).clone()).collect()
    }

    /// Returns the messages in flight.
    pub(super) fn mail<'k>(&self, key: &'k [u32]) -> &'k [u32] {
        let timers: usize =
            (0..self.scenario.nodes).map(|place| self.node(key, place).timers.len()).sum();
        &key[self.scenario.nodes + timers..]
    }

    /// Returns what is pending in a state. A timer that the scenario holds back is not.
    pub(super) fn duties(&self, key: &[u32]) -> Vec<Duty> {
        let actions = self.pending(key, &mut Vec::new()).into_iter();
        let mut duties: Vec<Duty> = actions.map(|(at, action)| Duty::Action(at, action)).collect();
        for place in 0..self.scenario.nodes {
            let timers = self.node(key, place).timers.iter().map(|(timer, _)| timer);
            let running = timers.filter(|timer| !self.is_held_back(key, place, timer));
            duties.extend(running.map(|timer| Duty::Timer(place, timer.clone())));
        }
        duties
    }

    /// Whether a step sets a timer again, so that its delay starts afresh.
    pub(super) fn resets(&mut self, taken: &WorldStep, timer: &Value) -> bool {
        let outcomes = self.outcomes(taken.before, taken.action);
        outcomes.iter().filter(|outcome| outcome.choices == taken.choices).any(|outcome| {
            let mut timers = self.node_of(outcome.node).1.timers.iter().zip(&outcome.kept);
            timers.any(|((set, _), kept)| set == timer && kept.is_none())
        })
    }

    /// Calls `show` with every enabled step and the state after it.
    pub(super) fn steps(&mut self, key: &[u32], mut show: impl FnMut(WorldStep, Key)) {
        for action in self.actions(key) {
            self.take(key, action, &mut show);
        }
    }

    /// Returns the enabled actions, each with its node.
    pub(super) fn actions(&mut self, key: &[u32]) -> Vec<(usize, RecoveryAction)> {
        let mut deferred = Vec::new();
        let actions = self.enabled(key, &mut deferred);
        self.waiting.extend(deferred);
        actions
    }

    /// Like [`actions`](Self::actions), but adds to `deferred` the pairs that `waiting` lacks.
    fn enabled(&self, key: &[u32], deferred: &mut Vec<(u32, u32)>) -> Vec<(usize, RecoveryAction)> {
        let pending = self.pending(key, deferred);
        if pending.is_empty() { self.timeouts(key) } else { pending }
    }

    /// Like [`steps`](Self::steps), but only reads the tables. `show` receives the action and the
    /// next state. Returns `None` if an entry is missing, a handler panics or `show` fails.
    pub(super) fn cached_steps(
        &self,
        key: &[u32],
        mut show: impl FnMut((usize, RecoveryAction), &[u32]) -> Option<()>,
    ) -> Option<()> {
        let mut deferred = Vec::new();
        for (node, action) in self.enabled(key, &mut deferred) {
            for outcome in &**self.calls.get(&(key[node], action))? {
                outcome.panicked.is_none().then_some(())?;
                let mut next = self.after_step(key, node, action, outcome);
                self.cached_flush(&mut next, |to, it| to == node || outcome.letters.contains(&it))?;
                show((node, action), &next)?;
            }
        }
        deferred.is_empty().then_some(())
    }

    /// Takes an action, and calls `show` once for each combination of its handler's choices.
    pub(super) fn take(
        &mut self,
        key: &[u32],
        (node, action): (usize, RecoveryAction),
        mut show: impl FnMut(WorldStep, Key),
    ) {
        for outcome in &*self.outcomes(key[node], action) {
            let (mut next, mut flushed) = (Vec::new(), Vec::new());
            if outcome.panicked.is_none() {
                next = self.after_step(key, node, action, outcome);
                flushed = self
                    .flush(&mut next, |to, letter| to == node || outcome.letters.contains(&letter));
            }
            let (choices, panicked) = (outcome.choices.clone(), outcome.panicked.clone());
            show(WorldStep { node, before: key[node], action, choices, flushed, panicked }, next);
        }
    }

    /// Returns the deliveries and restarts that must happen before any timer fires.
    fn pending(&self, key: &[u32], deferred: &mut Vec<(u32, u32)>) -> Vec<(usize, RecoveryAction)> {
        let mut actions = Vec::new();
        let mut last = None;
        for &letter in self.mail(key) {
            let is_next = match (self.scenario.links, last) {
                (_, None) => true,
                (Links::Fifo, Some(last)) => self.link(last) != self.link(letter),
                (Links::Unordered | Links::Set, Some(last)) => last != letter,
            };
            last = Some(letter);
            if is_next {
                actions.extend(self.fate(key, letter, deferred));
            }
        }
        if self.scenario.faults.restarts > 0 {
            let down = (0..self.scenario.nodes).filter(|&place| !self.node(key, place).up);
            actions.extend(down.map(|place| (place, RecoveryAction::Restarts)));
        }
        actions
    }

    /// Returns the action that delivers or loses a message now, or `None` if the message waits.
    fn fate(
        &self,
        key: &[u32],
        letter: u32,
        deferred: &mut Vec<(u32, u32)>,
    ) -> Option<(usize, RecoveryAction)> {
        let InFlight { to, what } = &self.letters[letter as usize];
        let (place, protocol) = (to.index(), &self.scenario.protocol);
        let node = self.node(key, place);
        let arrives = match what {
            // It waits for the restart.
            InFlightPayload::Message { .. }
                if !node.up && !self.rules.may_lose_while_down(self.scenario) =>
            {
                return None;
            }
            _ if !node.up => false,
            InFlightPayload::Message { from, message }
                if node.defers(protocol, *to, *from, message) =>
            {
                let pair = (key[place], letter);
                deferred.extend((!self.waiting.contains(&pair)).then_some(pair));
                return None;
            }
            InFlightPayload::Message { .. } => true,
            InFlightPayload::Report { input, .. } => {
                let about = self.scenario.about(input).expect("a report is about a node");
                let is_true = self.scenario.offers_about(input, self.node(key, about.index()));
                if is_true && !node.accepts(protocol, *to, input) {
                    // The report stays pending.
                    return None;
                }
                is_true
            }
        };
        Some((
            place,
            if arrives { RecoveryAction::Arrives(letter) } else { RecoveryAction::Lost(letter) },
        ))
    }

    /// Returns the timers that may fire.
    ///
    /// A timer that was overtaken too often fires first. A timer also precedes another if it was
    /// set no later and its longest delay is below the other's shortest. Messages take no time, so
    /// a timer was set no later if it was overtaken at least as often.
    fn timeouts(&self, key: &[u32]) -> Vec<(usize, RecoveryAction)> {
        let mut ages = key[self.scenario.nodes..].iter();
        let mut all = Vec::new();
        for place in 0..self.scenario.nodes {
            for (at, (timer, delay)) in (0..).zip(&self.node(key, place).timers) {
                let age = *ages.next().expect("an age for each timer");
                if !self.is_held_back(key, place, timer) {
                    all.push((age, *delay, (place, RecoveryAction::Fires(at))));
                }
            }
        }
        let overtaken = |age: u32| age % SET_BEFORE_RECOVERY;
        let oldest = all.iter().map(|(age, ..)| overtaken(*age)).max().unwrap_or(0);
        let may_fire = |(age, delay, _): &&(u32, Delay, _)| {
            let comes_first = |(other, before, _): &(u32, Delay, _)| {
                *age < SET_BEFORE_RECOVERY && other >= age && before.most < delay.least
            };
            (oldest < u32::from(self.rules.calm.overtaken) || overtaken(*age) == oldest)
                && !all.iter().any(comes_first)
        };
        all.iter().filter(may_fire).map(|(.., action)| *action).collect()
    }

    /// Whether a timing assumption makes a timer wait for a message that is deferred.
    fn is_held_back(&self, key: &[u32], place: usize, timer: &Value) -> bool {
        let scenario = self.scenario;
        let mut rules = (0..scenario.patience.len()).filter(|&it| scenario.is_held_back(it, timer));
        rules.any(|rule| {
            self.mail(key).iter().any(|&letter| match &self.letters[letter as usize] {
                InFlight { to, what: InFlightPayload::Message { from, message } } => {
                    let flight = Flight::<AnyProtocol> { from: *from, to: *to, message };
                    scenario.awaits(rule, NodeId::at(place), &flight)
                }
                InFlight { what: InFlightPayload::Report { .. }, .. } => false,
            })
        })
    }

    /// Returns the outcomes of an action, calling the handler if they are not cached.
    pub(crate) fn outcomes(
        &mut self,
        before: u32,
        action: RecoveryAction,
    ) -> Arc<[RecoveryOutcome]> {
        if let Some(known) = self.calls.get(&(before, action)) {
            return Arc::clone(known);
        }
        let outcomes: Arc<[RecoveryOutcome]> = self.call(before, action).into();
        self.check_terms(before, action, &outcomes);
        self.calls.insert((before, action), Arc::clone(&outcomes));
        outcomes
    }

    /// Calls the handler once for each combination of its choices.
    pub(super) fn call(&mut self, before: u32, action: RecoveryAction) -> Vec<RecoveryOutcome> {
        let (me, node) = self.nodes[before as usize].clone();
        let (mut outcomes, mut script) = (Vec::new(), Vec::new());
        loop {
            let mut next = AnyNode::clone(&node);
            self.out.choices.chooser = Chooser::Script(script);
            let panicked = match self.occurrence(&node, action) {
                Some(what) => next.happen(&self.scenario.protocol, me, what, &mut self.out).err(),
                None => {
                    self.out.begin(me, None);
                    None
                }
            };
            let next = self.number_of_node(me, &Shared::new(next));
            let set = |timer: &Value| {
                self.out.timers.iter().any(|(set, delay)| set == timer && delay.is_some())
            };
            let place = |timer: &Value| node.timers.iter().position(|(other, _)| other == timer);
            let timers = self.node_of(next).1.timers.iter().map(|(timer, _)| timer);
            let kept = timers
                .map(|timer| place(timer).filter(|_| !set(timer)).map(|place| place as u32))
                .collect();
            let sends = std::mem::take(&mut self.out.sends).into_iter();
            let letters = sends
                .map(|(to, message)| InFlight {
                    to,
                    what: InFlightPayload::Message { from: me, message },
                })
                .map(|letter| self.letters.insert_full(letter).0 as u32)
                .collect();
            outcomes.push(RecoveryOutcome {
                choices: self.out.choices.taken(),
                node: next,
                letters,
                kept,
                panicked: panicked.map(|panicked| panicked.reason(me)),
            });
            match self.out.choices.next_script() {
                Some(next) => script = next,
                None => return outcomes,
            }
        }
    }

    fn occurrence(
        &self,
        node: &AnyNode,
        action: RecoveryAction,
    ) -> Option<Occurrence<AnyProtocol>> {
        Some(match action {
            RecoveryAction::Lost(_) => return None,
            RecoveryAction::Fires(place) => {
                Occurrence::Timeout(node.timers[place as usize].0.clone())
            }
            RecoveryAction::Restarts => Occurrence::Restart,
            RecoveryAction::Arrives(letter) => match self.letters[letter as usize].what.clone() {
                InFlightPayload::Message { from, message } => Occurrence::Message { from, message },
                InFlightPayload::Report { input, .. } => Occurrence::Input(input),
            },
        })
    }

    /// Returns the state after a step.
    fn after_step(
        &self,
        key: &[u32],
        node: usize,
        action: RecoveryAction,
        outcome: &RecoveryOutcome,
    ) -> Key {
        let mut next = Key::with_capacity(key.len() + outcome.kept.len() + outcome.letters.len());
        next.extend_from_slice(&key[..self.scenario.nodes]);
        next[node] = outcome.node;
        let fired = u32::from(matches!(action, RecoveryAction::Fires(_)));
        let mut ages = &key[self.scenario.nodes..];
        for place in 0..self.scenario.nodes {
            let (own, others) = ages.split_at(self.node(key, place).timers.len());
            ages = others;
            if place == node {
                let age = |kept: &Option<u32>| kept.map_or(0, |old| own[old as usize] + fired);
                next.extend(outcome.kept.iter().map(age));
            } else {
                next.extend(own.iter().map(|age| age + fired));
            }
        }
        next.extend_from_slice(ages);
        if let RecoveryAction::Arrives(letter) | RecoveryAction::Lost(letter) = action {
            let first = next.len() - ages.len();
            let place = ages.iter().position(|&other| other == letter);
            next.remove(first + place.expect("a message that was in flight"));
        }
        self.post(&mut next, &outcome.letters);
        next
    }

    /// Converts a step to trace steps, followed by the deliveries that it flushed.
    pub(super) fn steps_of(&self, taken: &WorldStep) -> impl Iterator<Item = AnyStep> {
        let step = self.step_of(taken.before, taken.action);
        let step = step.map(|step| Step { choices: taken.choices.clone(), ..step });
        step.into_iter().chain(self.deliveries(&taken.flushed))
    }

    /// Returns the steps that deliver these messages.
    pub(super) fn deliveries(&self, letters: &[u32]) -> impl Iterator<Item = AnyStep> {
        letters.iter().map(|&letter| Step::new(self.receiver(letter), self.arrival(letter)))
    }

    fn arrival(&self, letter: u32) -> Act<AnyProtocol> {
        match self.letters[letter as usize].what.clone() {
            InFlightPayload::Message { from, message } => Act::Deliver { from, message },
            InFlightPayload::Report { client, input } => Act::Input { client, input },
        }
    }

    /// Returns an action of the node with this number as a step. Withdrawing a report is no step.
    pub(super) fn step_of(&self, node: u32, action: RecoveryAction) -> Option<AnyStep> {
        let (me, node) = self.node_of(node);
        let act = match action {
            RecoveryAction::Arrives(letter) => self.arrival(letter),
            RecoveryAction::Lost(letter) => match self.letters[letter as usize].what.clone() {
                InFlightPayload::Message { from, message } => Act::Drop { from, message },
                InFlightPayload::Report { .. } => return None,
            },
            RecoveryAction::Fires(place) => Act::Timeout(node.timers[place as usize].0.clone()),
            RecoveryAction::Restarts => Act::Restart,
        };
        Some(Step::new(*me, act))
    }
}
