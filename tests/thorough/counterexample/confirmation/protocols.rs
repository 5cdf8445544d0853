//! Small protocols whose verdicts can be worked out by hand.

use std::collections::BTreeSet;

use splitbrain::settings::TimerBound;
use splitbrain::simulate::SimulationConfig;
use splitbrain::{
    Faults, Goal, Invariant, NodeId, Nothing, Observed, Outbox, Protocol, RecoveryConfig, Scenario,
    To, Units, WithConnections, data,
};
use test_support::engine::require;

pub const A: NodeId = NodeId(0);
pub const B: NodeId = NodeId(1);
pub const C: NodeId = NodeId(2);
pub const CRASH: Faults = Faults { crashes: 1, ..Faults::NONE };
pub const REBOOT: Faults = Faults { restarts: 1, ..CRASH };

/// Every input must be emitted as an event.
pub fn answered<P: Protocol<Input = u8, Event = u8>>() -> Invariant<P> {
    let config = RecoveryConfig::default();
    Invariant::<P>::responds::<u8>("answered", "Requests are answered.", config, |open, seen| {
        match *seen {
            Observed::Input { input, .. } => open.open(*input),
            Observed::Event { event, .. } => open.close(event),
            _ => {}
        }
    })
}

/// A numbers each job, and retries it until B acknowledges it. With the bug, the third retry gets a
/// new number, so B runs the job again.
#[data(Saved)]
pub struct Jobs {
    pub renumbers: bool,
}

#[data(Default)]
pub struct Queue {
    pub next: u32,
    pub done: BTreeSet<u32>,
}

impl Jobs {
    pub fn draft(self) -> Scenario<Self> {
        Scenario::new("jobs", self, 2).client([(To::Node(A), 7)]).invariant(
            Invariant::<Self>::history(
                "once",
                "No job runs twice.",
                BTreeSet::new(),
                |ran, seen| match seen {
                    Observed::Event { event, .. } => {
                        require(ran.insert(**event), "a job ran twice")
                    }
                    _ => Ok(()),
                },
            ),
        )
    }

    pub fn scenario(self) -> Scenario<Self> {
        self.draft().timer("retries", |_| true, TimerBound::Times(2))
    }
}

impl Protocol for Jobs {
    type State = Queue;
    type Message = (u32, u8);
    /// The number, the job and the count of retries.
    type Timer = (u32, u8, u8);
    type Input = u8;
    type Event = u8;

    fn start(&self, _: &mut Outbox<Self>) -> Queue {
        Queue::default()
    }
    fn on_input(&self, state: &mut Queue, job: u8, out: &mut Outbox<Self>) {
        state.next += 1;
        out.send(B, (state.next, job));
        out.set_timer((state.next, job, 1), 200.ms());
    }
    fn on_timeout(&self, state: &mut Queue, (id, job, tries): Self::Timer, out: &mut Outbox<Self>) {
        if state.done.contains(&id) {
        } else if self.renumbers && tries == 3 {
            self.on_input(state, job, out);
        } else {
            out.send(B, (id, job));
            out.set_timer((id, job, 3.min(tries + 1)), 200.ms());
        }
    }
    fn on_message(
        &self,
        state: &mut Queue,
        _: NodeId,
        (id, job): (u32, u8),
        out: &mut Outbox<Self>,
    ) {
        let is_new = state.done.insert(id);
        if out.me() == B {
            if is_new {
                out.emit(job);
            }
            out.send(A, (id, job));
        }
    }
}

/// A broadcasts each request, and C must emit it. B relays the requests up to `relays`.
#[data(Saved)]
pub struct Relay {
    pub relays: u8,
}

impl Relay {
    pub fn scenario(self, nodes: usize, invariant: Invariant<Self>) -> Scenario<Self> {
        Scenario::new("relay", self, nodes)
            .client([(To::Node(A), 1), (To::Node(A), 2)])
            .invariant(invariant)
    }
}

impl Protocol for Relay {
    type State = ();
    type Message = u8;
    type Timer = Nothing;
    type Input = u8;
    type Event = u8;

    fn start(&self, _: &mut Outbox<Self>) {}
    fn on_input(&self, (): &mut (), request: u8, out: &mut Outbox<Self>) {
        out.broadcast(request);
    }
    fn on_message(&self, (): &mut (), from: NodeId, request: u8, out: &mut Outbox<Self>) {
        if out.me() == C {
            out.emit(request);
        } else if out.me() == B && from == A && request <= self.relays {
            out.send(C, request);
        }
    }
}

/// A pings B every `ping_ms`, and has a chore that does nothing every `chore_s`. With the bug, B
/// stays silent after a restart.
#[data(Saved)]
pub struct Pinger {
    pub ping_ms: u64,
    pub chore_s: Option<u64>,
    pub goes_mute: bool,
}

#[data(Saved)]
pub enum Alarm {
    Ping,
    Chore,
}

impl Pinger {
    pub fn scenario(self) -> Scenario<Self> {
        Scenario::new("pinger", self, 2).faults(REBOOT).may_crash([B])
    }

    pub fn heard() -> Invariant<Self> {
        Invariant::<Self>::recovers("heard", "A hears B.", RecoveryConfig::default(), |_, nodes| {
            require(nodes[A].state, "A has not heard B")
        })
    }

    pub fn progress() -> SimulationConfig<Self> {
        SimulationConfig::default().progress(Goal::event("pong", "B answers.", |_| true))
    }
}

impl Protocol for Pinger {
    /// At A, whether it has had an answer. At B, whether it is silent.
    type State = bool;
    type Message = ();
    type Timer = Alarm;
    type Input = Nothing;
    type Event = ();

    fn start(&self, out: &mut Outbox<Self>) -> bool {
        if out.me() == A {
            out.set_timer(Alarm::Ping, self.ping_ms.ms());
            self.on_timeout(&mut false, Alarm::Chore, out);
        }
        false
    }
    fn restart(&self, _: &bool, _: &mut Outbox<Self>) -> bool {
        self.goes_mute
    }
    fn on_timeout(&self, _: &mut bool, alarm: Alarm, out: &mut Outbox<Self>) {
        if alarm == Alarm::Ping {
            out.send(B, ());
            out.set_timer(alarm, self.ping_ms.ms());
        } else if let Some(seconds) = self.chore_s {
            out.set_timer(alarm, seconds.s());
        }
    }
    fn on_message(&self, state: &mut bool, _: NodeId, (): (), out: &mut Outbox<Self>) {
        if out.me() == A {
            *state = true;
            out.emit(());
        } else if !*state {
            out.send(A, ());
        }
    }
}

/// B pings A, and takes over when their connection ends. Without resets, that means that A has
/// crashed, so it is safe. With the bug, B also takes over after four unanswered pings.
#[data(Saved)]
pub struct Standby {
    pub is_impatient: bool,
}

impl Standby {
    pub fn scenario(self) -> Scenario<WithConnections<Self>> {
        Scenario::new("standby", self, 2)
            .faults(CRASH)
            .may_crash([A])
            .timer("pings", |_| true, TimerBound::Times(2))
            .invariant(Invariant::<Self>::nodes(
                "one-leader",
                "B leads only if A is down.",
                |_, nodes| require(!(nodes[A].up && nodes[B].state.0), "both lead"),
            ))
            .with_connections(0)
    }
}

impl Protocol for Standby {
    /// Whether B leads, and its unanswered pings.
    type State = (bool, u8);
    type Message = ();
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> (bool, u8) {
        if out.me() == B {
            out.set_timer((), 200.ms());
        }
        (false, 0)
    }
    fn on_timeout(&self, (leads, missed): &mut (bool, u8), (): (), out: &mut Outbox<Self>) {
        *leads |= self.is_impatient && *missed == 4;
        *missed = 4.min(*missed + 1);
        out.send(A, ());
        out.set_timer((), 200.ms());
    }
    fn on_message(&self, state: &mut (bool, u8), _: NodeId, (): (), out: &mut Outbox<Self>) {
        if out.me() == A { out.send(B, ()) } else { state.1 = 0 }
    }
    fn on_disconnect(&self, state: &mut (bool, u8), _: NodeId, _: &mut Outbox<Self>) {
        state.0 = true;
    }
}

/// B forwards a write to A, which sends it only to C. So the cut link A ↔ C leaves C stale, whatever the
/// `version` of the messages is.
#[data(Saved)]
pub struct Forward {
    pub version: u8,
}

impl Forward {
    pub fn scenario(self, cuts: u8) -> Scenario<Self> {
        let config = RecoveryConfig::default();
        let copied =
            Invariant::<Self>::recovers("copied", "C has A's value.", config, |_, nodes| {
                require(nodes[A].state == nodes[C].state, "C is stale")
            });
        Scenario::new("forward", self, 3)
            .client([(To::Node(B), ())])
            .invariant(copied.despite_cuts(cuts))
    }
}

impl Protocol for Forward {
    type State = bool;
    type Message = u8;
    type Timer = Nothing;
    type Input = ();
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> bool {
        false
    }
    fn on_input(&self, _: &mut bool, (): (), out: &mut Outbox<Self>) {
        out.send(A, self.version);
    }
    fn on_message(&self, has_value: &mut bool, _: NodeId, version: u8, out: &mut Outbox<Self>) {
        *has_value = true;
        if out.me() == A {
            out.send(C, version);
        }
    }
}

/// A sends two requests to B, which echoes them.
#[data(Saved)]
pub struct Retry {
    /// The last request that it retries.
    pub last: u8,
}

impl Retry {
    pub fn draft(self) -> Scenario<Self> {
        Scenario::new("retry", self, 2)
            .client([(To::Node(A), 1), (To::Node(A), 2)])
            .faults(Faults { drops: 1, ..Faults::NONE })
            .invariant(answered())
    }
}

impl Protocol for Retry {
    type State = ();
    type Message = u8;
    type Timer = u8;
    type Input = u8;
    type Event = u8;

    fn start(&self, _: &mut Outbox<Self>) {}
    fn on_input(&self, (): &mut (), request: u8, out: &mut Outbox<Self>) {
        out.send(B, request);
        if request <= self.last {
            out.set_timer(request, 20.ms());
        }
    }
    fn on_timeout(&self, (): &mut (), request: u8, out: &mut Outbox<Self>) {
        self.on_input(&mut (), request, out);
    }
    fn on_message(&self, (): &mut (), _: NodeId, request: u8, out: &mut Outbox<Self>) {
        if out.me() == B {
            out.send(A, request);
        } else {
            out.cancel_timer(request);
            out.emit(request);
        }
    }
}

/// A asks the others once for their votes, and waits for `quorum` of them.
#[data(Saved)]
pub struct Poll {
    pub quorum: u8,
}

impl Poll {
    pub fn decided() -> Invariant<Self> {
        let config = RecoveryConfig::default();
        Invariant::<Self>::recovers("decided", "A has a quorum.", config, |poll, nodes| {
            require(nodes[A].state >= poll.quorum, "a vote is missing")
        })
    }
}

impl Protocol for Poll {
    /// The number of votes.
    type State = u8;
    type Message = ();
    type Timer = Nothing;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u8 {
        if out.me() == A {
            out.broadcast(());
        }
        0
    }
    fn on_message(&self, votes: &mut u8, _: NodeId, (): (), out: &mut Outbox<Self>) {
        if out.me() == A { *votes += 1 } else { out.send(A, ()) }
    }
}

/// After a restart, B greets A, and gives up at a timeout without an answer. It also gives up at its
/// second timeout, which is a bug.
#[data(Saved)]
pub struct Rejoin;

#[data(Default)]
pub struct Rejoining {
    pub is_answered: bool,
    pub has_given_up: bool,
    has_timed_out: bool,
}

impl Protocol for Rejoin {
    type State = Rejoining;
    type Message = ();
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> Rejoining {
        Rejoining::default()
    }
    fn restart(&self, _: &Rejoining, out: &mut Outbox<Self>) -> Rejoining {
        out.send(A, ());
        out.set_timer((), 1.s());
        Rejoining::default()
    }
    fn on_timeout(&self, state: &mut Rejoining, (): (), out: &mut Outbox<Self>) {
        state.has_given_up = !state.is_answered || state.has_timed_out;
        state.has_timed_out = true;
        out.set_timer((), 1.s());
    }
    fn on_message(&self, state: &mut Rejoining, _: NodeId, (): (), out: &mut Outbox<Self>) {
        if out.me() == A { out.send(B, ()) } else { state.is_answered = true }
    }
    fn on_disconnect(&self, _: &mut Rejoining, _: NodeId, _: &mut Outbox<Self>) {}
}
