//! The brute-force search. It follows the manual, and shares only the table with the engine. It keeps
//! each connection that a pair of nodes has ever had, with a queue for each direction.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::data;

use super::case::{Budget, Case, Property, Transport, spend};
use super::table::{Message, Network, State, Trigger, View};

/// A protocol is skipped if the search finds more states before faults stop.
const MAX_STATES: usize = 3_000;
/// A protocol is skipped if the searches after faults stop find more states in total.
const MAX_RECOVERY_STATES: usize = 15_000;

/// A rule that differs from the engine's, which a comparison must detect.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Mutation {
    NoSuffixIsLost,
    UnusedEndIsNotified,
    CrashResetsEveryAttempt,
    SendOnReconnects,
    CrashIsAlwaysNoticed,
    HalfOpenSendIsNotNoticed,
    SuffixIsLostAfterFaults,
    CrashSparesLaterAttempts,
    EmptyConnectionEndsHalfOpen,
    CutsAreSymmetric,
    CutSparesMessagesInFlight,
    CutDeliversNotices,
    CutsNeedNoMajority,
}

/// A peer, and the index of a connection among those to that peer.
type Handle = (u8, usize);

/// The state of one end of a connection.
#[data(Copy, Default)]
enum End {
    /// The node has not sent, received or taken a handle.
    #[default]
    Unused,
    Open,
    /// The node has missed the crash of its peer.
    HalfOpen,
    /// The node has sent on a half-open connection, and will be notified.
    Failing,
    Closed,
    Crashed,
}

impl End {
    fn has_ended(self) -> bool {
        matches!(self, End::Closed | End::Crashed)
    }

    fn is_open(self) -> bool {
        matches!(self, End::Open | End::HalfOpen | End::Failing)
    }
}

/// One end of a connection, and the messages on their way to it.
#[data(Default)]
struct Socket {
    end: End,
    incoming: Vec<Message<Handle>>,
}

#[data]
struct Process {
    state: State<Handle>,
    up: bool,
    timer: bool,
}

#[data]
pub struct Global {
    nodes: Vec<Process>,
    /// The sockets, by node, peer and connection. Both nodes of a pair have the same number.
    sockets: BTreeMap<(u8, u8, usize), Socket>,
    /// The sender and receiver of each message outside a connection, in order for each link.
    messages: Vec<(u8, u8, Message<Handle>)>,
    /// A bit for each node that has to answer.
    obligations: u8,
    budget: Budget,
}

impl Global {
    /// Returns the index of the oldest connection to `peer` that has not ended for `me`.
    fn current(&self, me: u8, peer: u8) -> Option<usize> {
        let mut sockets = self.sockets.range((me, peer, 0)..(me, peer + 1, 0));
        sockets.find(|(_, socket)| !socket.end.has_ended()).map(|(key, _)| key.2)
    }

    fn socket(&mut self, me: u8, peer: u8, index: usize) -> &mut Socket {
        self.sockets.entry((me, peer, index)).or_default()
    }

    fn end(&mut self, me: u8, peer: u8, index: usize, end: End) {
        *self.socket(me, peer, index) = Socket { end, ..Socket::default() };
    }

    /// Returns the connection on which `me` sends to `peer`, and opens one if there is none.
    fn connect(&mut self, me: u8, peer: u8) -> usize {
        let count = self.sockets.range((me, peer, 0)..(me, peer + 1, 0)).count();
        let index = self.current(me, peer).unwrap_or(count);
        self.socket(peer, me, index);
        let socket = self.socket(me, peer, index);
        if !socket.end.is_open() {
            socket.end = End::Open;
        }
        index
    }

    fn transmit(&mut self, me: u8, (peer, index): Handle, message: Message<Handle>) {
        let remote = self.socket(peer, me, index);
        if !remote.end.has_ended() {
            remote.incoming.push(message);
        }
    }

    pub fn views(&self) -> Views {
        self.nodes.iter().map(|node| (node.up, node.state.view.clone())).collect()
    }
}

/// Whether each node is up, and its state.
pub type Views = Vec<(bool, View)>;

/// The network as one node's handler sees it.
struct Host<'a> {
    search: &'a Search<'a>,
    global: &'a mut Global,
    me: u8,
}

impl Network for Host<'_> {
    type Handle = Handle;

    fn send(&mut self, to: u8, message: Message<Handle>) {
        let transport = self.search.case.transport;
        if transport == Transport::Connections && to != self.me {
            let index = self.global.connect(self.me, to);
            self.send_on((to, index), message);
        } else if !self.search.is_cut(self.me, to) {
            let messages = &mut self.global.messages;
            messages.push((self.me, to, message));
            match transport {
                Transport::Unordered => messages.sort(),
                _ => messages.sort_by_key(|&(from, to, _)| (from, to)),
            }
        }
    }

    fn connection(&mut self, peer: u8) -> Handle {
        (peer, self.global.connect(self.me, peer))
    }

    fn is_open(&mut self, (peer, index): Handle) -> bool {
        self.global.socket(self.me, peer, index).end.is_open()
    }

    fn send_on(&mut self, (peer, index): Handle, message: Message<Handle>) {
        let Host { search, me, .. } = *self;
        let socket = self.global.socket(me, peer, index);
        match socket.end {
            End::HalfOpen if !search.has(Mutation::HalfOpenSendIsNotNoticed) => {
                socket.end = End::Failing;
            }
            End::Open if !search.is_cut(me, peer) => {
                self.global.transmit(me, (peer, index), message);
            }
            End::Closed if search.has(Mutation::SendOnReconnects) => self.send(peer, message),
            _ => {}
        }
    }

    fn close(&mut self, peer: u8) {
        let Some(index) = self.global.current(self.me, peer) else { return };
        if self.global.socket(self.me, peer, index).end != End::Unused {
            self.global.end(self.me, peer, index, End::Closed);
        }
    }

    fn set_timer(&mut self) {
        self.global.nodes[self.me as usize].timer = true;
    }

    fn answer(&mut self) {
        self.global.obligations &= !(1 << self.me);
    }
}

/// Returns the bit of a direction of a link in a set of cuts.
pub fn direction(from: u8, to: u8) -> u16 {
    1 << (4 * from + to)
}

/// The states that a search has reached, with the initial ones first.
pub struct Graph {
    pub states: Vec<Global>,
    pub initial: usize,
    pub successors: Vec<Vec<usize>>,
}

impl Graph {
    /// Returns `None` if there are more than `limit` states.
    fn build(
        initial: BTreeSet<Global>,
        limit: usize,
        steps: impl Fn(&Global) -> Vec<Global>,
    ) -> Option<Graph> {
        let mut states: Vec<Global> = initial.into_iter().collect();
        let initial = states.len();
        let mut ids: BTreeMap<Global, usize> = states.iter().cloned().zip(0..).collect();
        let mut successors = Vec::new();
        while successors.len() < states.len() {
            if states.len() > limit {
                return None;
            }
            let next = steps(&states[successors.len()]).into_iter().map(|next| {
                *ids.entry(next).or_insert_with_key(|next| {
                    states.push(next.clone());
                    states.len() - 1
                })
            });
            successors.push(next.collect());
        }
        Some(Graph { states, initial, successors })
    }

    /// Returns the states at which a run ends or closes a loop, without having met `is_goal`.
    fn stuck(&self, is_goal: impl Fn(usize) -> bool) -> Vec<usize> {
        let mut stuck = Vec::new();
        let mut seen = vec![false; self.states.len()];
        let mut path: Vec<usize> = Vec::new();
        let mut pending: Vec<(usize, usize)> = (0..self.initial).map(|id| (id, 0)).collect();
        while let Some((id, depth)) = pending.pop() {
            path.truncate(depth);
            if path.contains(&id) {
                stuck.push(id);
            } else if !is_goal(id) && !std::mem::replace(&mut seen[id], true) {
                path.push(id);
                pending.extend(self.successors[id].iter().map(|&next| (next, depth + 1)));
                stuck.extend(self.successors[id].is_empty().then_some(id));
            }
        }
        stuck
    }

    /// Returns the states in which a run can end, or to which it can return.
    fn recurrent(&self) -> Vec<usize> {
        let reachable = |mut pending: Vec<usize>| {
            let mut seen = BTreeSet::new();
            while let Some(id) = pending.pop() {
                pending.extend(self.successors[id].iter().filter(|&&next| seen.insert(next)));
            }
            seen
        };
        let stuck = self.stuck(|_| false);
        let mut candidates = reachable(stuck.clone());
        candidates.extend(stuck);
        candidates
            .retain(|&id| self.successors[id].is_empty() || reachable(vec![id]).contains(&id));
        candidates.into_iter().collect()
    }
}

/// The rules of the manual.
#[derive(Clone, Copy)]
pub struct Search<'a> {
    pub case: &'a Case,
    pub mutation: Option<Mutation>,
    /// The directions that stay cut.
    pub cuts: u16,
    /// Whether nodes stay down, although the budget has restarts.
    pub stays_down: bool,
}

impl Search<'_> {
    fn has(&self, mutation: Mutation) -> bool {
        self.mutation == Some(mutation)
    }

    fn is_cut(&self, from: u8, to: u8) -> bool {
        self.cuts & direction(from, to) != 0
    }

    fn call(
        &self,
        global: &mut Global,
        me: u8,
        trigger: Trigger,
        message: Option<Message<Handle>>,
    ) {
        let mut state = global.nodes[me as usize].state.clone();
        let mut host = Host { search: self, global, me };
        self.case.table.handle(me, &mut state, trigger, message, &mut host);
        global.nodes[me as usize].state = state;
    }

    fn receive(&self, global: &mut Global, from: u8, me: u8, message: Message<Handle>) {
        self.call(global, me, Trigger::Message { from, tag: message.tag }, Some(message));
    }

    fn disconnect(&self, global: &Global, me: u8, peer: u8, index: usize) -> Global {
        changed(global, |next| {
            next.end(me, peer, index, End::Closed);
            self.call(next, me, Trigger::Disconnect(peer), None);
        })
    }

    fn restart(&self, global: &Global, me: u8) -> Global {
        changed(global, |next| {
            next.nodes[me as usize].up = true;
            self.call(next, me, Trigger::Restart, None);
        })
    }

    fn time_out(&self, global: &Global, me: u8) -> Global {
        changed(global, |next| {
            next.nodes[me as usize].timer = false;
            self.call(next, me, Trigger::Timeout, None);
        })
    }

    /// Returns the states after the arrival of a message or of the end of a connection.
    fn deliveries(&self, global: &Global) -> Vec<Global> {
        let mut steps = Vec::new();
        let listens = |me: u8, from: u8| {
            let node = &global.nodes[me as usize];
            node.up && !self.case.table.deferred.contains(&(me, node.state.view.phase, from))
        };
        for (at, &(from, me, message)) in global.messages.iter().enumerate() {
            let overtakes = global.messages[..at].iter().any(|it| (it.0, it.1) == (from, me));
            if listens(me, from) && (!overtakes || self.case.transport == Transport::Unordered) {
                steps.push(changed(global, |next| {
                    next.messages.remove(at);
                    self.receive(next, from, me, message);
                }));
            }
        }
        for (&(me, peer, index), socket) in &global.sockets {
            if !global.nodes[me as usize].up || global.current(me, peer) != Some(index) {
                continue;
            }
            if let Some(&message) = socket.incoming.first() {
                if listens(me, peer) {
                    steps.push(changed(global, |next| {
                        let socket = next.socket(me, peer, index);
                        socket.incoming.remove(0);
                        socket.end = End::Open;
                        self.receive(next, peer, me, message);
                    }));
                }
                continue;
            }
            if self.is_cut(peer, me) && !self.has(Mutation::CutDeliversNotices) {
                // A send on a half-open connection fails even if the link is cut.
                if socket.end == End::Failing {
                    steps.push(self.disconnect(global, me, peer, index));
                }
                continue;
            }
            let remote = global.sockets[&(peer, me, index)].end;
            if matches!(socket.end, End::HalfOpen | End::Failing) {
                steps.extend(self.later_arrival(global, me, peer, index));
            }
            let is_notified = match socket.end {
                End::Unused => remote.has_ended() && self.has(Mutation::UnusedEndIsNotified),
                End::HalfOpen => false,
                _ => remote.has_ended(),
            };
            if is_notified {
                steps.push(self.disconnect(global, me, peer, index));
            } else if !socket.end.is_open() && remote.has_ended() {
                steps.push(changed(global, |next| next.end(me, peer, index, End::Closed)));
            }
            let may_miss = remote == End::Crashed && !self.has(Mutation::CrashIsAlwaysNoticed);
            if socket.end == End::Open && may_miss {
                steps.push(changed(global, |next| next.end(me, peer, index, End::HalfOpen)));
            }
        }
        steps
    }

    /// Returns the state after a later connection reaches a node whose connection is half-open.
    fn later_arrival(&self, global: &Global, me: u8, peer: u8, index: usize) -> Option<Global> {
        let mut later = global.sockets.range((me, peer, index + 1)..(me, peer + 1, 0));
        let (&(.., later), socket) = later.find(|(_, it)| !it.end.has_ended())?;
        let has_ended = global.sockets[&(peer, me, later)].end.has_ended();
        if !socket.incoming.is_empty()
            || has_ended && self.has(Mutation::EmptyConnectionEndsHalfOpen)
        {
            return Some(self.disconnect(global, me, peer, index));
        }
        has_ended.then(|| changed(global, |next| next.end(me, peer, later, End::Closed)))
    }

    /// Returns the states after the loss of the last message of a connection that has ended.
    fn losses(&self, global: &Global) -> Vec<Global> {
        let mut steps = Vec::new();
        for (&(me, peer, index), socket) in &global.sockets {
            if !socket.incoming.is_empty() && global.sockets[&(peer, me, index)].end.has_ended() {
                let mut next = global.clone();
                next.socket(me, peer, index).incoming.pop();
                steps.push(next);
            }
        }
        steps
    }

    /// Returns the possible states after a crash of `me`.
    fn crashes(&self, global: &Global, me: u8) -> Vec<Global> {
        let mut outcomes = vec![changed(global, |next| {
            spend(&mut next.budget.crashes);
            next.nodes[me as usize].up = false;
            next.nodes[me as usize].timer = false;
            if self.case.transport == Transport::Connections {
                next.messages.retain(|&(_, to, _)| to != me);
            }
        })];
        for peer in 0..self.case.table.nodes {
            let Some(current) = global.current(me, peer) else { continue };
            let sockets = || global.sockets.range((me, peer, current)..(me, peer + 1, 0));
            // The crash ends the connections up to `last`. An attempt to connect may also wait.
            let is_used = sockets().next().is_some_and(|(_, socket)| socket.end.is_open());
            let mut lasts = vec![is_used.then_some(current)];
            let attempts = sockets().filter(|(key, socket)| {
                socket.end == End::Unused
                    && sockets().any(|(later, it)| later >= *key && !it.incoming.is_empty())
                    && (key.2 == current || !self.has(Mutation::CrashSparesLaterAttempts))
            });
            lasts.extend(attempts.map(|(key, _)| Some(key.2)));
            if self.has(Mutation::CrashResetsEveryAttempt) {
                lasts.drain(..lasts.len() - 1);
            }
            let ended = |outcome: &Global, last: Option<usize>| {
                changed(outcome, |next| {
                    let ending =
                        sockets().filter(|(key, it)| Some(key.2) <= last && !it.end.has_ended());
                    ending.for_each(|(key, _)| next.end(me, peer, key.2, End::Crashed));
                })
            };
            let each =
                outcomes.iter().flat_map(|it| lasts.iter().map(move |last| ended(it, *last)));
            outcomes = each.collect();
        }
        outcomes
    }

    fn steps_with_faults(&self, global: &Global) -> Vec<Global> {
        let budget = &global.budget;
        let mut steps = self.deliveries(global);
        if !self.has(Mutation::NoSuffixIsLost) {
            steps.extend(self.losses(global));
        }
        for (me, node) in (0..).zip(&global.nodes) {
            if node.up && budget.crashes > 0 {
                steps.extend(self.crashes(global, me));
            }
            if node.timer && budget.timeouts > 0 {
                steps
                    .push(self.time_out(&changed(global, |it| spend(&mut it.budget.timeouts)), me));
            }
            if !node.up && budget.restarts > 0 {
                steps.push(self.restart(&changed(global, |it| spend(&mut it.budget.restarts)), me));
            }
            if !node.up && budget.wipes > 0 {
                steps.push(changed(global, |next| {
                    spend(&mut next.budget.wipes);
                    next.nodes[me as usize] = self.new_process();
                    self.call(next, me, Trigger::Start, None);
                }));
            }
        }
        for (at, &(me, asked)) in budget.inputs.iter().enumerate() {
            if global.nodes[me as usize].up {
                steps.push(changed(global, |next| {
                    next.budget.inputs.remove(at);
                    next.obligations |= u8::from(self.case.property == Property::Responds) << asked;
                    self.call(next, me, Trigger::Input, None);
                }));
            }
        }
        for (&(me, peer, index), socket) in &global.sockets {
            if socket.end.is_open() && budget.resets > 0 {
                let spent = changed(global, |next| spend(&mut next.budget.resets));
                steps.push(self.disconnect(&spent, me, peer, index));
            }
        }
        steps
    }

    fn steps_after_faults(&self, global: &Global) -> Vec<Global> {
        let nodes = || (0..).zip(&global.nodes);
        let mut steps = self.deliveries(global);
        if self.has(Mutation::SuffixIsLostAfterFaults) {
            steps.extend(self.losses(global));
        }
        let restarting = nodes().filter(|(me, node)| !node.up && self.is_live(global, *me));
        steps.extend(restarting.map(|(me, _)| self.restart(global, me)));
        // A timeout does not wait for the notice of a failed send.
        let is_notice = |next: &Global| {
            let mut failing = global.sockets.iter().filter(|(_, it)| it.end == End::Failing);
            failing.any(|(&(me, peer, index), _)| {
                *next == self.disconnect(global, me, peer, index)
                    && (self.is_cut(peer, me)
                        || self.later_arrival(global, me, peer, index).as_ref() != Some(next))
            })
        };
        if steps.iter().all(is_notice) {
            let timed = nodes().filter(|(_, node)| node.timer);
            steps.extend(timed.map(|(me, _)| self.time_out(global, me)));
        }
        for next in &mut steps {
            lose_messages(next, |_, to| !self.is_live(global, to));
        }
        steps
    }

    fn new_process(&self) -> Process {
        Process { state: self.case.table.initial(), up: true, timer: false }
    }

    /// Returns the states that are reachable before faults stop.
    pub fn reachable(&self) -> Option<Vec<Global>> {
        let mut initial = Global {
            nodes: vec![self.new_process(); self.case.table.nodes.into()],
            sockets: BTreeMap::new(),
            messages: Vec::new(),
            obligations: 0,
            budget: self.case.budget.clone(),
        };
        for me in 0..self.case.table.nodes {
            self.call(&mut initial, me, Trigger::Start, None);
        }
        let graph = Graph::build([initial].into(), MAX_STATES, |it| self.steps_with_faults(it))?;
        Some(graph.states)
    }

    fn is_live(&self, global: &Global, node: u8) -> bool {
        global.nodes[node as usize].up || self.case.budget.restarts > 0 && !self.stays_down
    }

    /// Returns a bit for each node that is in a live, fully connected majority.
    fn in_majority(&self, global: &Global) -> u8 {
        let nodes = self.case.table.nodes;
        let is_majority = |set: &u8| {
            let members = || (0..nodes).filter(|node| set & (1 << node) != 0);
            let reaches_all = |from| members().all(|to| !self.is_cut(from, to));
            2 * set.count_ones() > nodes.into()
                && members().all(|node| self.is_live(global, node) && reaches_all(node))
        };
        (0..1 << nodes).filter(is_majority).fold(0, |all, set| all | set)
    }

    /// Returns each combination of cuts, including the empty one.
    fn combinations(&self) -> Vec<u16> {
        let mut combinations = vec![(0, 0)];
        for one in 0..self.case.table.nodes {
            for other in 0..one {
                let (there, back) = (direction(one, other), direction(other, one));
                let kinds = if self.has(Mutation::CutsAreSymmetric) { 1 } else { 3 };
                for (cuts, links) in combinations.clone() {
                    let more = [there | back, there, back].map(|cut| (cuts | cut, links + 1));
                    combinations.extend(more[..kinds].iter().filter(|_| links < self.case.cuts));
                }
            }
        }
        combinations.into_iter().map(|(cuts, _)| cuts).collect()
    }

    /// Returns the runs after faults stop, for each combination of restarts and cuts.
    pub fn recoveries(&self) -> Option<Vec<(Self, Graph)>> {
        let reachable = self.reachable()?;
        let mut limit = MAX_RECOVERY_STATES;
        let mut graphs = Vec::new();
        let Budget { crashes, restarts, .. } = self.case.budget;
        let lasting = if restarts > 0 { crashes.saturating_sub(restarts) } else { 0 };
        let cases = self.combinations().into_iter().flat_map(|it| [(it, false), (it, true)]);
        for (cuts, stays_down) in cases.filter(|(_, stays_down)| !stays_down || lasting > 0) {
            let search = Search { cuts, stays_down, ..*self };
            let is_tried = |global: &&Global| {
                let down = global.nodes.iter().filter(|node| !node.up).count();
                (!stays_down || (1..=lasting.into()).contains(&down))
                    && (cuts == 0
                        || search.in_majority(global) != 0
                        || self.has(Mutation::CutsNeedNoMajority))
            };
            let initial = reachable.iter().filter(is_tried).map(|global| {
                changed(global, |next| {
                    next.budget = Budget::default();
                    lose_messages(next, |from, to| {
                        search.is_cut(from, to) && !self.has(Mutation::CutSparesMessagesInFlight)
                            || !search.is_live(global, to)
                    });
                })
            });
            let graph = Graph::build(initial.collect(), limit, |it| search.steps_after_faults(it))?;
            // This search has no fairness, so a periodic timer could postpone a notice forever.
            let is_failing = |it: &Global| it.sockets.values().any(|it| it.end == End::Failing);
            if self.case.table.periodic && graph.states.iter().any(is_failing) {
                return None;
            }
            limit -= graph.states.len();
            graphs.push((search, graph));
        }
        Some(graphs)
    }

    pub fn fingerprint(&self, global: &Global) -> u64 {
        let nodes = global.nodes.iter().map(|node| (node.up, &node.state.view));
        if self.cuts != 0 && self.case.adapts_to_cuts {
            fingerprint(nodes, self.cuts, self.in_majority(global))
        } else {
            fingerprint(nodes, 0, 0)
        }
    }

    /// Returns the states that violate the property, if `accepted` is its predicate.
    pub fn violations(&self, graph: &Graph, accepted: &BTreeSet<u64>) -> Vec<usize> {
        let is_accepted = |id: usize| accepted.contains(&self.fingerprint(&graph.states[id]));
        match self.case.property {
            Property::Recovers => graph.stuck(is_accepted),
            Property::Stabilizes => {
                graph.recurrent().into_iter().filter(|id| !is_accepted(*id)).collect()
            }
            Property::Responds => graph.stuck(|id| {
                let global = &graph.states[id];
                let excuses = self.cuts != 0 && self.case.adapts_to_cuts;
                global.obligations & if excuses { self.in_majority(global) } else { u8::MAX } == 0
            }),
        }
    }
}

fn changed(global: &Global, change: impl FnOnce(&mut Global)) -> Global {
    let mut next = global.clone();
    change(&mut next);
    next
}

/// Removes the messages in flight whose sender and receiver meet a condition.
fn lose_messages(global: &mut Global, is_lost: impl Fn(u8, u8) -> bool) {
    global.messages.retain(|&(from, to, _)| !is_lost(from, to));
    for (&(to, from, _), socket) in &mut global.sockets {
        socket.incoming.retain(|_| !is_lost(from, to));
    }
}

/// Packs what a predicate sees into a number, without collisions. Each node takes two hex digits.
pub fn fingerprint<'a>(
    nodes: impl Iterator<Item = (bool, &'a View)>,
    cuts: u16,
    majority: u8,
) -> u64 {
    nodes.fold(u64::from(cuts) << 4 | u64::from(majority), |packed, (up, view)| {
        packed << 8 | u64::from(u8::from(!up) << 7 | view.phase << 4 | view.fuel)
    })
}
