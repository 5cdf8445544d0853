//! A table-driven protocol that runs in the engine and in the brute-force search.

use std::collections::BTreeSet;

use splitbrain::{Connection, NodeId, Outbox, Protocol, Units, data};

/// An effect of a handler. A target of `None` is the peer that triggered it, or else the next node.
#[data(Saved, Copy)]
pub enum Action {
    Send(Option<u8>),
    /// Stores a handle of the connection to the target.
    Keep(Option<u8>),
    SendOnKept,
    Close(Option<u8>),
    SetTimer,
}

#[data(Saved)]
pub struct Rule {
    pub phase: u8,
    /// The next phase instead of `phase` if the stored handle is open.
    pub phase_if_open: Option<u8>,
    pub actions: Vec<Action>,
    pub answers: bool,
}

#[data(Copy)]
pub enum Trigger {
    Start,
    Restart,
    Input,
    Timeout,
    Disconnect(u8),
    Message { from: u8, tag: u8 },
}

/// A table-driven protocol, and the predicate of its liveness property.
#[data(Saved)]
pub struct Table {
    pub nodes: u8,
    /// The rules, by node, phase and trigger.
    pub rules: Vec<Vec<Vec<Rule>>>,
    /// The number of actions that each node may take.
    pub fuel: u8,
    /// Whether timeouts, and the replies to their messages, send without fuel.
    pub periodic: bool,
    /// Whether nodes record their triggers.
    pub logs: bool,
    /// Whether messages carry handles, which replies return to their owner.
    pub sends_handles: bool,
    /// The node, its phase and the sender of each deferred message.
    pub deferred: BTreeSet<(u8, u8, u8)>,
    /// The fingerprints that satisfy the predicate.
    pub accepted: BTreeSet<u64>,
}

/// The part of a node's state that is compared.
#[data]
pub struct View {
    pub phase: u8,
    pub fuel: u8,
    /// Each trigger, and the result of `is_open` if the handler called it.
    pub log: Vec<(Trigger, Option<bool>)>,
}

#[data]
pub struct State<H> {
    pub view: View,
    pub kept: Option<H>,
}

#[data(Saved, Copy)]
pub struct Message<H> {
    pub tag: u8,
    pub free_reply: bool,
    /// A handle and its owner.
    pub handle: Option<(u8, H)>,
}

/// The effects that the engine and the brute-force search each implement.
pub trait Network {
    type Handle: Copy;
    fn send(&mut self, to: u8, message: Message<Self::Handle>);
    fn connection(&mut self, peer: u8) -> Self::Handle;
    fn is_open(&mut self, handle: Self::Handle) -> bool;
    fn send_on(&mut self, handle: Self::Handle, message: Message<Self::Handle>);
    fn close(&mut self, peer: u8);
    fn set_timer(&mut self);
    fn answer(&mut self);
}

impl Table {
    pub fn initial<H>(&self) -> State<H> {
        State { view: View { phase: 0, fuel: self.fuel, log: Vec::new() }, kept: None }
    }

    pub fn handle<N: Network>(
        &self,
        me: u8,
        state: &mut State<N::Handle>,
        trigger: Trigger,
        received: Option<Message<N::Handle>>,
        network: &mut N,
    ) {
        let next = (me + 1) % self.nodes;
        let (column, peer) = match trigger {
            Trigger::Start => (0, next),
            Trigger::Restart => (1, next),
            Trigger::Input => (2, next),
            Trigger::Timeout => (3, next),
            Trigger::Disconnect(peer) => (4 + 3 * peer, peer),
            Trigger::Message { from, tag } => (5 + 3 * from + tag % 2, from),
        };
        let State { view, kept } = state;
        let rule = &self.rules[me as usize][view.phase as usize][column as usize];
        let carried = received.and_then(|message| message.handle);
        if let Some((_, handle)) = carried.filter(|(owner, _)| *owner == me) {
            *kept = Some(handle);
        }
        let open = rule.phase_if_open.and(*kept).map(|handle| network.is_open(handle));
        view.phase = rule.phase_if_open.filter(|_| open == Some(true)).unwrap_or(rule.phase);
        if self.logs {
            view.log.push((trigger, open));
        }
        let free_reply = self.periodic && trigger == Trigger::Timeout;
        let is_free = free_reply || received.is_some_and(|message| message.free_reply);
        for &action in &rule.actions {
            if !is_free || matches!(action, Action::Close(_)) {
                let Some(fuel) = view.fuel.checked_sub(1) else { continue };
                view.fuel = fuel;
            }
            let own = kept.filter(|_| self.sends_handles).map(|handle| (me, handle));
            let message = Message { tag: view.fuel, free_reply, handle: carried.or(own) };
            let other = |to: Option<u8>| Some(to.unwrap_or(peer)).filter(|to| *to != me);
            match (action, *kept) {
                (Action::Send(to), _) => network.send(to.unwrap_or(peer), message),
                (Action::Keep(to), _) => *kept = other(to).map(|to| network.connection(to)),
                (Action::SendOnKept, Some(handle)) => network.send_on(handle, message),
                (Action::SendOnKept, None) => network.send(peer, message),
                (Action::Close(to), _) => network.close(other(to).unwrap_or(next)),
                (Action::SetTimer, _) => network.set_timer(),
            }
        }
        if rule.answers {
            network.answer();
        }
    }
}

impl Network for Outbox<Table> {
    type Handle = Connection;

    fn send(&mut self, to: u8, message: Message<Connection>) {
        Outbox::send(self, NodeId(to), message);
    }

    fn connection(&mut self, peer: u8) -> Connection {
        Outbox::connection(self, NodeId(peer))
    }

    fn is_open(&mut self, handle: Connection) -> bool {
        Outbox::is_open(self, handle)
    }

    fn send_on(&mut self, handle: Connection, message: Message<Connection>) {
        Outbox::send_on(self, handle, message);
    }

    fn close(&mut self, peer: u8) {
        Outbox::close(self, NodeId(peer));
    }

    fn set_timer(&mut self) {
        Outbox::set_timer(self, (), 1.s());
    }

    fn answer(&mut self) {
        self.emit(self.me().0);
    }
}

impl Protocol for Table {
    type State = State<Connection>;
    type Message = Message<Connection>;
    type Timer = ();
    /// The node that has to answer.
    type Input = u8;
    /// The node that answers.
    type Event = u8;

    fn start(&self, out: &mut Outbox<Self>) -> Self::State {
        let mut state = self.initial();
        self.handle(out.me().0, &mut state, Trigger::Start, None, out);
        state
    }

    fn restart(&self, crashed: &Self::State, out: &mut Outbox<Self>) -> Self::State {
        let mut state = crashed.clone();
        self.handle(out.me().0, &mut state, Trigger::Restart, None, out);
        state
    }

    fn on_input(&self, state: &mut Self::State, _: u8, out: &mut Outbox<Self>) {
        self.handle(out.me().0, state, Trigger::Input, None, out);
    }

    fn on_timeout(&self, state: &mut Self::State, (): (), out: &mut Outbox<Self>) {
        self.handle(out.me().0, state, Trigger::Timeout, None, out);
    }

    fn on_disconnect(&self, state: &mut Self::State, peer: NodeId, out: &mut Outbox<Self>) {
        self.handle(out.me().0, state, Trigger::Disconnect(peer.0), None, out);
    }

    fn on_message(
        &self,
        state: &mut Self::State,
        from: NodeId,
        message: Self::Message,
        out: &mut Outbox<Self>,
    ) {
        let trigger = Trigger::Message { from: from.0, tag: message.tag };
        self.handle(out.me().0, state, trigger, Some(message), out);
    }

    fn defers(&self, me: NodeId, state: &Self::State, from: NodeId, _: &Self::Message) -> bool {
        self.deferred.contains(&(me.0, state.view.phase, from.0))
    }
}
