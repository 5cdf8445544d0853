//! A Raft server with a mistake that breaks no invariant.

use splitbrain::{Effects, Embeds, NodeId, Outbox, Protocol, RawNode, Summary, data};
use splitbrain_models::parts::machine::{Add, Total};
use splitbrain_models::raft::{Event, Index, Input, Message, Role, State, Timer};

use crate::Counter;

#[data(Copy, Saved)]
pub enum Mistake {
    /// Who gives a vote does not wait anew for a leader.
    VoterDoesNotWait,
    /// A server that has stopped leading leaves its heartbeat timer running.
    HeartbeatsGoOn,
    /// A candidate of an old term gets no answer.
    SilentToOldCandidates,
    /// A follower that lacks entries always asks for all of them.
    HintIsZero,
    /// A leader never tells what is committed.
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
pub struct Mistaken {
    pub raft: Counter,
    pub mistake: Option<Mistake>,
}

impl Mistaken {
    fn makes(&self, mistake: Mistake) -> bool {
        self.mistake == Some(mistake)
    }

    /// Calls the right server, and does what that says as far as the mistake lets it.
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
        let votes = sent.iter().any(|(_, it)| matches!(it, Message::Vote { granted: true, .. }));
        let is_elected = events.iter().any(|event| matches!(event, Event::Elected { .. }));
        for (timer, delay) in
            timers.into_iter().filter(|_| !(votes && self.makes(Mistake::VoterDoesNotWait)))
        {
            out.set_timer(timer, delay);
        }
        for timer in cancelled {
            if !(timer == Timer::Heartbeat && self.makes(Mistake::HeartbeatsGoOn)) {
                out.cancel_timer(timer);
            }
        }
        for (to, mut message) in sent {
            match (self.mistake, &mut message) {
                (Some(Mistake::SilentToOldCandidates), Message::Vote { granted: false, .. }) => {
                    continue;
                }
                (Some(Mistake::LeaderIsShy), _) if is_elected => continue,
                (Some(Mistake::HintIsZero), Message::Rejected { hint, .. }) => *hint = Index(0),
                (Some(Mistake::CommitIsNotSent), Message::Append { commit, .. }) => {
                    *commit = Index(0)
                }
                (Some(Mistake::AnswersTwice), Message::Appended { .. }) => {
                    out.send(to, message.clone())
                }
                _ => {}
            }
            out.send(to, message);
        }
        events.into_iter().for_each(|event| out.emit(event));
    }
}

impl Protocol for Mistaken {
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
        if self.makes(Mistake::RestartRaisesTerm) {
            (state.term, state.voted_for) = (state.term.next(), None);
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
        if !(is_rival && self.makes(Mistake::CandidateIsDeaf)) {
            self.call(state, out, |node| node.on_message(from, message));
        }
    }

    fn on_timeout(&self, state: &mut State<Total>, timer: Timer, out: &mut Outbox<Self>) {
        if timer == Timer::Election && self.makes(Mistake::TermSkips) {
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
impl Embeds<Counter> for Mistaken {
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
