//! Lamport, vector and hybrid logical clocks, and causal broadcast.
//!
//! Example program: `models/examples/clocks.rs`
//!
//! Processes exchange messages. An event is a local step, a send or a receive. Event a *happened
//! before* b, a → b, if a precedes b at one process, if a sends the message that b receives, or by
//! transitivity (Lamport 1978). Only such events can have caused b. Two events are *concurrent* if
//! neither happened before the other. Each event gets a timestamp, which should reflect →:
//!
//! | clock | timestamp | guarantee | cost |
//! |---|---|---|---|
//! | Lamport's | a number, and the process | a → b ⇒ smaller; all events in one total order | a number |
//! | vector | an event count per process | a → b ⇔ smaller; else they are concurrent | a number for each process |
//! | hybrid | physical time and a counter | a → b ⇒ smaller; within the clock skew of physical time | two numbers, and a physical clock |
//!
//! The clocks are plain values in [`parts::clocks`](crate::parts::clocks). Here each runs at every
//! process of a cluster, in its own scenarios. *Lamport clocks* (IR1, IR2) increment at each event,
//! and on receipt first advance past the message's timestamp. *Vector clocks* (Fidge 1988, Mattern
//! 1989) increment the process's own entry at each event, and on receipt first take the maximum of
//! each entry. With them a process can *judge* whether a message's sender knew of its last event,
//! and it emits that judgement. Any positive `increment` is correct for both kinds of clock.
//!
//! In a *hybrid logical clock* (Kulkarni et al. 2014), *l* is the largest known physical time and
//! *c* orders the events with that *l*. The counter never exceeds the number of such events that
//! happened before, and resets to 0 when *l* advances, so a few bits are enough. If physical clocks
//! are within ε of each other, *l* is at most ε ahead of the local physical clock, because it was
//! some process's physical time at an earlier event. It is never behind, because each event reads
//! the local clock. Real clocks can drift further apart, and one far in the future would drag along
//! every process that hears from it. A *guard* rejects such messages as if they had never arrived.
//!
//! [`broadcast`] uses vector clocks for causal broadcast, which never delivers an effect before its
//! cause. Links are reliable, so on every schedule every member eventually delivers everything.
//!
//! **How it is checked.** A monitor derives the happened-before relation from processes and
//! messages alone, by keeping each event's set of causes; it reads no clock. Events are numbered
//! per process for the monitor only. The default scenarios advance a clock by 1, because a larger
//! `increment` orders events just as well.
//!
//! Not modelled:
//! - Processes that join and leave, which would add and remove vector entries.
//! - Truncated vectors, and matrix clocks, which track what others know.
//! - Physical clocks that are set back: a process reads the maximum that its clock has shown.
//! - The bound N·(ε + 1) on a hybrid clock's counter for N processes: it assumes that physical
//!   clocks advance between any two events of a process, and here they may not.
//! - Lost messages as events: a lost message has no receive event.
//! - Failures of broadcast members, because the survivors must agree on what to deliver.
//! - Lost broadcasts, because links are reliable in the paper.
//!
//! Sources: L. Lamport, *Time, Clocks, and the Ordering of Events in a Distributed System*, CACM
//! 21(7), 1978. C. Fidge, *Timestamps in Message-Passing Systems That Preserve the Partial
//! Ordering*, 1988. F. Mattern, *Virtual Time and Global States of Distributed Systems*, 1989. S.
//! Kulkarni, M. Demirbas, D. Madappa, B. Avva, M. Leone, *Logical Physical Clocks*, OPODIS 2014. R.
//! Schwarz, F. Mattern, *Detecting Causal Relationships in Distributed Computations*, Distributed
//! Computing 7(3), 1994.

pub mod broadcast;
mod bugs;
mod invariants;
mod scenarios;
mod state;
mod view;

use splitbrain::play::{Label, StateView};
use splitbrain::{NodeId, Outbox, Protocol, data};

use crate::parts::clocks::{
    HybridLogicalClock, HybridStamp, LamportClock, LamportStamp, VectorClock,
};
use crate::parts::version_vector::{Causality, VersionVector};

pub use bugs::Bug;
pub use scenarios::ClocksModel;
pub use state::{Clock, Event, EventId, Input, Message, Process, Stamp, State};

/// The protocol that each process runs.
#[data(Saved)]
pub struct Clocks {
    /// The kind of clock, or causal broadcast.
    pub kind: Kind,
    /// The number of ticks by which a hybrid time may be ahead of its process's physical clock.
    pub ahead: u64,
    /// The increment of a Lamport or vector clock per event. Any positive amount is correct.
    pub increment: u32,
    /// The injected bug, if any.
    pub bug: Option<Bug>,
}

/// The kind of clock, or causal broadcast.
#[data(Copy, Saved)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// Lamport's clock.
    Lamport,
    /// A vector clock.
    Vector,
    /// A hybrid clock that accepts any timestamp.
    Hybrid,
    /// A hybrid clock with a guard against messages from the future.
    Guarded,
    /// Causal broadcast.
    Broadcast,
}

impl Protocol for Clocks {
    type State = State;
    type Message = Message;
    type Timer = splitbrain::Nothing;
    type Input = Input;
    type Event = Event;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        let clock = match self.kind {
            Kind::Lamport => Clock::Lamport(Default::default()),
            Kind::Vector => Clock::Vector(VectorClock::of(out.me())),
            Kind::Hybrid => Clock::Hybrid(HybridLogicalClock::unguarded()),
            Kind::Guarded => Clock::Hybrid(HybridLogicalClock::guarded(self.ahead)),
            Kind::Broadcast => return State::Member(broadcast::Member::default()),
        };
        State::Process(Process { events: 0, clock })
    }

    fn on_message(
        &self,
        state: &mut State,
        from: NodeId,
        message: Message,
        out: &mut Outbox<Self>,
    ) {
        match (state, message) {
            (State::Process(process), Message::Stamped { event, stamp }) => {
                self.receive(process, event, stamp, out);
            }
            (State::Member(member), Message::Broadcast { number, stamp }) => {
                member.receive(self, broadcast::Held { from, number, stamp }, out);
            }
            (state, message) => unreachable!("unexpected {message:?} at {state:?}"),
        }
    }

    fn on_input(&self, state: &mut State, input: Input, out: &mut Outbox<Self>) {
        match (state, input) {
            (State::Process(process), Input::Work) => {
                let stamp = self.tick(&mut process.clock, out);
                self.emit_event(process, None, stamp, out);
            }
            (State::Process(process), Input::Send(to)) => {
                let stamp = self.tick(&mut process.clock, out);
                let event = self.emit_event(process, None, stamp.clone(), out);
                out.send(to, Message::Stamped { event, stamp });
            }
            (State::Member(member), Input::Broadcast) => member.broadcast(out),
            (state, input) => unreachable!("unexpected {input:?} at {state:?}"),
        }
    }

    /// A clock is persisted before its timestamp leaves the process; otherwise a restart would
    /// reuse timestamps. Broadcast members do not restart, because they would need the messages
    /// that they missed.
    fn restart(&self, crashed: &State, out: &mut Outbox<Self>) -> State {
        let State::Process(process) = crashed else {
            unreachable!("broadcast members never crash")
        };
        if process.events > 0 && out.triggers(self.bug, Bug::ClockForgotten, Bug::name) {
            let State::Process(fresh) = self.start(out) else {
                unreachable!("a process starts as a process")
            };
            // Event numbers belong to the monitor, so they continue.
            return State::Process(Process { events: process.events, ..fresh });
        }
        crashed.clone()
    }

    fn describe_state(&self, state: &State, view: &mut StateView) {
        view::state(self, state, view);
    }

    fn describe_event(&self, event: &Event) -> Option<Label> {
        view::event(event)
    }
}

impl Clocks {
    /// Advances a clock for a local event or a send, and returns the timestamp.
    fn tick(&self, clock: &mut Clock, out: &mut Outbox<Self>) -> Stamp {
        match clock {
            Clock::Lamport(clock) => {
                clock.tick();
                self.finish_lamport_tick(clock, out)
            }
            Clock::Vector(clock) => {
                clock.tick();
                Stamp::Vector(self.finish_vector_tick(clock))
            }
            Clock::Hybrid(clock) => {
                let now = out.now();
                let before = clock.stamp();
                let mut stamp = clock.tick(now);
                if self.bug == Some(Bug::EqualNoBump) && stamp.physical == before.physical {
                    out.mark(Bug::EqualNoBump.name());
                    stamp = before;
                    *clock = clock.showing(stamp);
                }
                let advanced = stamp.physical > before.physical && before != HybridStamp::default();
                if advanced && out.triggers(self.bug, Bug::CounterGoesOn, Bug::name) {
                    stamp.counter = before.counter + 1;
                    *clock = clock.showing(stamp);
                }
                Stamp::Hybrid(stamp)
            }
        }
    }

    /// Handles a received message. If a guarded clock rejects it, there is no event.
    fn receive(&self, process: &mut Process, sent: EventId, stamp: Stamp, out: &mut Outbox<Self>) {
        let own = EventId { node: out.me(), number: process.events };
        let received = match (&mut process.clock, stamp) {
            (Clock::Lamport(clock), Stamp::Lamport(stamp)) => {
                let lags = clock.time() < stamp.time;
                if lags && out.triggers(self.bug, Bug::NoMax, Bug::name) {
                    clock.tick();
                } else {
                    clock.receive(stamp.time);
                }
                self.finish_lamport_tick(clock, out)
            }
            (Clock::Vector(clock), Stamp::Vector(stamp)) => {
                if process.events > 0 {
                    let found = self.compare(&stamp, clock.vector(), out);
                    out.emit(Event::Judges { sent, own, found });
                }
                if self.bug == Some(Bug::NoMerge) && !clock.vector().includes(&stamp) {
                    out.mark(Bug::NoMerge.name());
                    clock.tick();
                } else {
                    clock.receive(&stamp);
                }
                Stamp::Vector(self.finish_vector_tick(clock))
            }
            (Clock::Hybrid(clock), Stamp::Hybrid(stamp)) => {
                match self.receive_hybrid(clock, stamp, out) {
                    Some(stamp) => Stamp::Hybrid(stamp),
                    None => return out.emit(Event::Refuses(sent)),
                }
            }
            (clock, stamp) => unreachable!("mixed kinds of clock: {stamp:?} at {clock:?}"),
        };
        self.emit_event(process, Some(sent), received, out);
    }

    /// Emits a process's next event, and returns its id.
    fn emit_event(
        &self,
        process: &mut Process,
        received: Option<EventId>,
        stamp: Stamp,
        out: &mut Outbox<Self>,
    ) -> EventId {
        process.events += 1;
        let event = EventId { node: out.me(), number: process.events };
        if let Stamp::Hybrid(time) = stamp {
            let physical = out.now();
            out.emit(Event::Dates { event, time, physical });
        }
        out.emit(Event::Happens { event, received, stamp });
        event
    }

    /// Merges a received timestamp into a hybrid clock. Returns the receive time, unless it is
    /// rejected.
    fn receive_hybrid(
        &self,
        clock: &mut HybridLogicalClock,
        sent: HybridStamp,
        out: &mut Outbox<Self>,
    ) -> Option<HybridStamp> {
        let now = out.now();
        let before = clock.stamp();
        if self.bug == Some(Bug::Unwired) && sent.physical >= before.physical.max(now) {
            out.mark(Bug::Unwired.name());
            return Some(clock.tick(now));
        }
        if self.bug == Some(Bug::IgnoresNow) && now > before.physical.max(sent.physical) {
            out.mark(Bug::IgnoresNow.name());
            return clock.receive(before.physical.max(sent.physical), sent).ok();
        }
        let mut stamp = match clock.receive(now, sent) {
            Ok(stamp) => stamp,
            Err(_) if self.bug == Some(Bug::NoDriftGuard) => {
                out.mark(Bug::NoDriftGuard.name());
                let accepted = HybridLogicalClock::unguarded().showing(before).receive(now, sent);
                *clock = clock.showing(accepted.ok()?);
                clock.stamp()
            }
            Err(_) => return None,
        };
        let from_message =
            stamp.physical == sent.physical && stamp.physical > before.physical.max(now);
        if from_message && out.triggers(self.bug, Bug::CounterReset, Bug::name) {
            stamp.counter = 0;
            *clock = clock.showing(stamp);
        }
        Some(stamp)
    }

    /// Advances a vector clock by the rest of the configured increment, and returns its vector.
    fn finish_vector_tick(&self, clock: &mut VectorClock) -> VersionVector {
        for _ in 1..self.increment {
            clock.tick();
        }
        clock.vector().clone()
    }

    /// Advances a Lamport clock by the rest of the configured increment, and returns its time.
    fn finish_lamport_tick(&self, clock: &mut LamportClock, out: &mut Outbox<Self>) -> Stamp {
        for _ in 1..self.increment {
            clock.tick();
        }
        let time = clock.time();
        let mut node = out.me();
        if out.triggers(self.bug, Bug::NoTieBreak, Bug::name) {
            node = NodeId(0);
        }
        Stamp::Lamport(LamportStamp { time, node })
    }

    /// Compares a message's send event with this process's last event by their vectors.
    fn compare(
        &self,
        sent: &VersionVector,
        own: &VersionVector,
        out: &mut Outbox<Self>,
    ) -> Causality {
        let lacks_one_of = |one: &VersionVector, other: &VersionVector| {
            other.iter().any(|(node, _)| one.get(node) == 0)
        };
        let relation = sent.compare(own);
        if self.bug == Some(Bug::MissingEntry)
            && relation != Causality::Concurrent
            && (lacks_one_of(sent, own) || lacks_one_of(own, sent))
        {
            out.mark(Bug::MissingEntry.name());
            return Causality::Concurrent;
        }
        relation
    }
}
