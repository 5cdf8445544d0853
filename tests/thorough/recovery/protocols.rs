//! Small protocols for which it is known whether they recover.

use std::collections::BTreeSet;

use splitbrain::{NodeId, Nothing, Outbox, Protocol, Terms, Units, data};

pub const FIRST: NodeId = NodeId(0);

/// A token circulates, and a node that wants it holds it for a while.
#[data]
pub struct Ring;

#[data]
pub struct Member {
    pub wants: bool,
    pub has: bool,
}

#[data]
pub struct Token;

#[data]
pub enum RingTimer {
    Want,
    Work,
}

impl Ring {
    fn pass(&self, out: &mut Outbox<Self>) {
        let next = (out.me().index() + 1) % out.cluster();
        out.send(NodeId::at(next), Token);
    }
}

impl Protocol for Ring {
    type State = Member;
    type Message = Token;
    type Timer = RingTimer;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Member {
        out.set_timer(RingTimer::Want, 10.ms());
        if out.me() == FIRST {
            out.send(FIRST, Token);
        }
        Member { wants: false, has: false }
    }

    fn on_timeout(&self, me: &mut Member, timer: RingTimer, out: &mut Outbox<Self>) {
        match timer {
            RingTimer::Want => me.wants = true,
            RingTimer::Work => {
                *me = Member { wants: false, has: false };
                out.set_timer(RingTimer::Want, 10.ms());
                self.pass(out);
            }
        }
    }

    fn on_message(&self, me: &mut Member, _: NodeId, _: Token, out: &mut Outbox<Self>) {
        if me.wants {
            me.has = true;
            out.set_timer(RingTimer::Work, 10.ms());
        } else {
            self.pass(out);
        }
    }

    fn restart(&self, _: &Member, out: &mut Outbox<Self>) -> Member {
        out.set_timer(RingTimer::Want, 10.ms());
        Member { wants: false, has: false }
    }
}

/// Two-phase commit. The coordinator, n0, stores its decision and repeats it after a restart.
#[data(Saved)]
pub struct Commit;

#[data]
pub enum Party {
    Coordinator { yes: BTreeSet<NodeId>, decided: Option<bool> },
    Working,
    Prepared,
    Decided(bool),
}

#[data(Saved)]
pub enum Phase {
    Prepare,
    Yes,
    Outcome(bool),
}

impl Protocol for Commit {
    type State = Party;
    type Message = Phase;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Party {
        if out.me() != FIRST {
            return Party::Working;
        }
        out.broadcast(Phase::Prepare);
        out.set_timer((), 100.ms());
        Party::Coordinator { yes: BTreeSet::new(), decided: None }
    }

    fn on_timeout(&self, me: &mut Party, (): (), out: &mut Outbox<Self>) {
        if let Party::Coordinator { decided, .. } = me {
            let outcome = *decided.get_or_insert(false);
            out.broadcast(Phase::Outcome(outcome));
        }
    }

    fn on_message(&self, me: &mut Party, from: NodeId, phase: Phase, out: &mut Outbox<Self>) {
        match (&mut *me, phase) {
            (Party::Working, Phase::Prepare) => {
                *me = Party::Prepared;
                out.send(from, Phase::Yes);
            }
            (Party::Coordinator { yes, decided }, Phase::Yes) => {
                yes.insert(from);
                if yes.len() + 1 == out.cluster() && decided.is_none() {
                    *decided = Some(true);
                    out.cancel_timer(());
                    out.broadcast(Phase::Outcome(true));
                }
            }
            (Party::Working | Party::Prepared, Phase::Outcome(outcome)) => {
                *me = Party::Decided(outcome);
            }
            // A late message adds nothing.
            _ => {}
        }
    }

    fn restart(&self, crashed: &Party, out: &mut Outbox<Self>) -> Party {
        if let Party::Coordinator { .. } = crashed {
            out.set_timer((), 100.ms());
        }
        crashed.clone()
    }
}

/// An election with terms: a node that times out becomes a candidate in the next term.
#[data(Saved)]
pub struct Vote {
    /// No node votes in even terms, so states with higher terms must not be merged.
    pub odd_only: bool,
    /// A bug: a candidate never retries.
    pub once: bool,
    pub behind: StaleLog,
    /// Whether it declares its terms.
    pub shows: bool,
}

/// Whether n1's log is out of date, so that nobody votes for it, and whether its requests reset the
/// others' timers.
#[data(Copy, Saved)]
pub enum StaleLog {
    No,
    RunsOn,
    SetAnew,
}

#[data]
pub struct Voter {
    pub term: u16,
    pub votes: BTreeSet<NodeId>,
    pub leads: bool,
    pub follows: bool,
}

#[data(Saved)]
pub enum Call {
    Ask(u16),
    Yes(u16),
    Lead(u16),
}

impl Voter {
    fn observe_term(&mut self, term: u16) -> bool {
        let higher = term > self.term;
        if higher {
            *self = Voter { term, votes: BTreeSet::new(), leads: false, follows: false };
        }
        higher
    }
}

impl Protocol for Vote {
    type State = Voter;
    type Message = Call;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Voter {
        out.set_timer((), 100.ms()..200.ms());
        Voter { term: 0, votes: BTreeSet::new(), leads: false, follows: false }
    }

    fn on_timeout(&self, me: &mut Voter, (): (), out: &mut Outbox<Self>) {
        me.observe_term(me.term + 1);
        me.votes.insert(out.me());
        out.broadcast(Call::Ask(me.term));
        if !self.once {
            out.set_timer((), 100.ms()..200.ms());
        }
    }

    fn on_message(&self, me: &mut Voter, from: NodeId, message: Call, out: &mut Outbox<Self>) {
        match message {
            Call::Ask(term) => {
                let had_leader = me.leads || me.follows;
                if me.observe_term(term) && !(self.odd_only && term.is_multiple_of(2)) {
                    let refused = self.behind != StaleLog::No && from == NodeId(1);
                    if !refused || had_leader || self.behind == StaleLog::SetAnew {
                        out.set_timer((), 100.ms()..200.ms());
                    }
                    if !refused {
                        out.send(from, Call::Yes(term));
                    }
                }
            }
            Call::Yes(term) if term == me.term && !me.leads => {
                me.votes.insert(from);
                if me.votes.len() * 2 > out.cluster() {
                    me.votes = BTreeSet::new();
                    me.leads = true;
                    out.cancel_timer(());
                    out.broadcast(Call::Lead(term));
                }
            }
            Call::Yes(_) => {}
            Call::Lead(term) => {
                me.observe_term(term);
                if term == me.term {
                    me.votes = BTreeSet::new();
                    me.follows = true;
                    out.cancel_timer(());
                }
            }
        }
    }

    fn terms_in_state(&self, me: &mut Voter, terms: &mut Terms<'_>) {
        if self.shows {
            terms.current(&mut me.term);
        }
    }

    fn terms_in_message(&self, message: &mut Call, terms: &mut Terms<'_>) {
        let (Call::Ask(term) | Call::Yes(term) | Call::Lead(term)) = message;
        if self.shows {
            terms.current(term);
        }
    }

    fn restart(&self, crashed: &Voter, out: &mut Outbox<Self>) -> Voter {
        out.set_timer((), 100.ms()..200.ms());
        Voter { term: crashed.term, votes: BTreeSet::new(), leads: false, follows: false }
    }
}

/// A leader, n0, that sends heartbeats but serves no requests. n1 would take over if they stopped.
#[data]
pub struct Ill;

#[data]
pub enum LeaderTimer {
    Beat,
    Election,
}

impl Protocol for Ill {
    type State = bool;
    type Message = ();
    type Timer = LeaderTimer;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> bool {
        out.set_timer(
            if out.me() == FIRST { LeaderTimer::Beat } else { LeaderTimer::Election },
            100.ms(),
        );
        false
    }

    fn on_timeout(&self, took_over: &mut bool, timer: LeaderTimer, out: &mut Outbox<Self>) {
        match timer {
            LeaderTimer::Beat => {
                out.send(NodeId(1), ());
                out.set_timer(LeaderTimer::Beat, 50.ms());
            }
            LeaderTimer::Election => *took_over = true,
        }
    }

    fn on_message(&self, took_over: &mut bool, _: NodeId, (): (), out: &mut Outbox<Self>) {
        if !*took_over {
            out.set_timer(LeaderTimer::Election, 100.ms());
        }
    }
}

/// Cases that liveness checkers are known to get wrong.
#[data]
pub enum Trap {
    /// Reaches 3 through 1 or through 2. Two paths that join are not a loop.
    Joins,
    /// Exits through 1, or cycles between 2 and 4 forever.
    Cycles,
    /// Two nodes exchange the same message forever, while a timer of n0 waits for silence.
    Chatters,
    /// The same without the timer.
    OnlyChatters,
    /// n0 calls once, and n1 listens only when its timer has fired.
    CallsOnce,
    /// n0 asks again until n1 has answered.
    AsksAgain,
}

impl Protocol for Trap {
    type State = u8;
    type Message = u8;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u8 {
        let is_first = out.me() == FIRST;
        match self {
            Trap::Joins | Trap::Cycles => out.set_timer((), 10.ms()),
            Trap::Chatters | Trap::OnlyChatters | Trap::CallsOnce | Trap::AsksAgain if is_first => {
                out.send(NodeId(1), 0);
                if matches!(self, Trap::Chatters | Trap::AsksAgain) {
                    out.set_timer((), 10.ms());
                }
            }
            Trap::CallsOnce => out.set_timer((), 10.ms()),
            Trap::Chatters | Trap::OnlyChatters | Trap::AsksAgain => {}
        }
        0
    }

    fn on_timeout(&self, state: &mut u8, (): (), out: &mut Outbox<Self>) {
        *state = match (self, *state) {
            (Trap::Joins, 0) => 1 + out.choose(2) as u8,
            (Trap::Joins, _) => 3,
            (Trap::Cycles, 0) => [1, 2][out.choose(2) as usize],
            (Trap::Cycles, 2) => 4,
            (Trap::Cycles, 4) => 2,
            (Trap::AsksAgain, state) => {
                out.send(NodeId(1), 0);
                out.set_timer((), 10.ms());
                state
            }
            _ => 1,
        };
        if matches!((self, *state), (Trap::Joins, 1 | 2) | (Trap::Cycles, 2 | 4)) {
            out.set_timer((), 10.ms());
        }
    }

    fn on_message(&self, state: &mut u8, from: NodeId, _: u8, out: &mut Outbox<Self>) {
        match (self, from == FIRST) {
            (Trap::CallsOnce, _) if *state == 1 => *state = 3,
            (Trap::CallsOnce, _) => {}
            (Trap::AsksAgain, false) => {
                *state = 3;
                out.cancel_timer(());
            }
            _ => out.send(from, 0),
        }
    }
}
