//! A Raft server with a bug that violates no invariant.

use splitbrain::engine::Embeds;
use splitbrain::{Effects, NodeId, Outbox, Protocol, RawNode, Summary, data};
use splitbrain_models::parts::machine::{Add, Total};
use splitbrain_models::raft::{Event, Index, Input, Message, Role, State, Timer};

use crate::Counter;

#[data(Copy, Saved)]
pub enum Bug {
    /// Granting a vote does not reset the election timer.
    VoterDoesNotWait,
    /// A server that has stopped leading leaves its heartbeat timer running.
    HeartbeatsGoOn,
    /// A candidate of an old term gets no answer.
    SilentToOldCandidates,
    /// A follower that lacks entries always asks for all of them.
    HintIsZero,
    /// A leader never sends its commit index.
    CommitIsNotSent,
    /// An election skips a term.
    TermSkips,
    /// A new leader is silent until its first heartbeat.
    LeaderIsShy,
    /// A restart begins a new term.
    RestartRaisesTerm,
    /// A candidate does not listen to the leader of its own term.
    CandidateIsDeaf,
    /// A follower answers twice.
    AnswersTwice,
}

#[data(Saved)]
pub struct Buggy {
    pub raft: Counter,
    pub bug: Option<Bug>,
}

impl Buggy {
    fn has_bug(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    /// Calls the correct server, and applies the bug to its effects.
    fn call(
        &self,
        state: &mut State<Total>,
        out: &mut Outbox<Self>,
        handler: impl FnOnce(&mut RawNode<Counter>) -> Effects<Counter>,
    ) {
        let mut node = RawNode::new(self.raft.clone(), out.me(), out.cluster());
        node.state_mut().clone_from(state);
        let Effects { sent, timers, cancelled, events, .. } = handler(&mut node);
        state.clone_from(node.state());
        let votes =
            sent.iter().any(|(_, message)| matches!(message, Message::Vote { granted: true, .. }));
        let is_elected = events.iter().any(|event| matches!(event, Event::Elected { .. }));
        for (timer, delay) in
            timers.into_iter().filter(|_| !(votes && self.has_bug(Bug::VoterDoesNotWait)))
        {
            out.set_timer(timer, delay);
        }
        for timer in cancelled {
            if !(timer == Timer::Heartbeat && self.has_bug(Bug::HeartbeatsGoOn)) {
                out.cancel_timer(timer);
            }
        }
        for (to, mut message) in sent {
            match (self.bug, &mut message) {
                (Some(Bug::SilentToOldCandidates), Message::Vote { granted: false, .. }) => {
                    continue;
                }
                (Some(Bug::LeaderIsShy), _) if is_elected => continue,
                (Some(Bug::HintIsZero), Message::Rejected { hint, .. }) => *hint = Index(0),
                (Some(Bug::CommitIsNotSent), Message::Append { commit, .. }) => *commit = Index(0),
                (Some(Bug::AnswersTwice), Message::Appended { .. }) => {
                    out.send(to, message.clone())
                }
                _ => {}
            }
            out.send(to, message);
        }
        events.into_iter().for_each(|event| out.emit(event));
    }
}

impl Protocol for Buggy {
    type State = State<Total>;
    type Message = Message<Total>;
    type Timer = Timer;
    type Input = Input<Add>;
    type Event = Event<Total>;

    fn start(&self, out: &mut Outbox<Self>) -> State<Total> {
        out.embed(out.cluster(), |out| self.raft.start(out)).0
    }

    fn restart(&self, crashed: &State<Total>, out: &mut Outbox<Self>) -> State<Total> {
        let (mut state, _) = out.embed(out.cluster(), |out| self.raft.restart(crashed, out));
        if self.has_bug(Bug::RestartRaisesTerm) {
            state.term = state.term.next();
            state.voted_for = None;
        }
        state
    }

    fn on_message(
        &self,
        state: &mut State<Total>,
        from: NodeId,
        message: Message<Total>,
        out: &mut Outbox<Self>,
    ) {
        let is_rival = matches!((&state.role, &message), (Role::Candidate { .. }, Message::Append { term, .. }) if *term == state.term);
        if !(is_rival && self.has_bug(Bug::CandidateIsDeaf)) {
            self.call(state, out, |node| node.on_message(from, message));
        }
    }

    fn on_timeout(&self, state: &mut State<Total>, timer: Timer, out: &mut Outbox<Self>) {
        if timer == Timer::Election && self.has_bug(Bug::TermSkips) {
            state.term = state.term.next();
        }
        if timer != Timer::Heartbeat || state.leads() {
            self.call(state, out, |node| node.on_timeout(timer));
        }
    }

    fn on_input(&self, state: &mut State<Total>, input: Input<Add>, out: &mut Outbox<Self>) {
        self.call(state, out, |node| node.on_input(input));
    }

    fn accepts(&self, me: NodeId, state: &State<Total>, input: &Input<Add>) -> bool {
        self.raft.accepts(me, state, input)
    }

    fn summarize(&self, state: &State<Total>, summary: &mut Summary) {
        self.raft.summarize(state, summary);
    }
}

/// So that Raft's invariants can be asked of it.
impl Embeds<Counter> for Buggy {
    fn inner(&self) -> &Counter {
        &self.raft
    }
    fn message_of(inner: Message<Total>) -> Message<Total> {
        inner
    }
    fn timer_of(inner: Timer) -> Timer {
        inner
    }
    fn state_in(outer: &State<Total>) -> Option<&State<Total>> {
        Some(outer)
    }
    fn timer_in(outer: &Timer) -> Option<Timer> {
        Some(*outer)
    }
    fn event_in(outer: &Event<Total>) -> Option<&Event<Total>> {
        Some(outer)
    }
}
