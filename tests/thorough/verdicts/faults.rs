//! Only stated faults occur, and lasting ones obey their numbers.

use super::*;

#[test]
fn with_two_crashes_and_one_restart_a_node_stays_down() {
    assert_no_pass(check(&unanimous(Faults { crashes: 2, restarts: 1, ..Faults::NONE })))
}

/// A write is acknowledged when both disks have it. A read returns what either has.
#[data(Saved)]
struct Mirror;

#[data(Saved)]
enum Message {
    Put,
    Stored,
    Get,
    Has(bool),
}

#[data]
enum Event {
    Written,
    Read(bool),
}

impl Protocol for Mirror {
    type State = bool;
    type Message = Message;
    type Timer = Nothing;
    type Input = bool;
    type Event = Event;
    fn start(&self, _: &mut Outbox<Self>) -> bool {
        false
    }
    fn restart(&self, has: &bool, _: &mut Outbox<Self>) -> bool {
        *has
    }
    fn on_input(&self, has: &mut bool, writes: bool, out: &mut Outbox<Self>) {
        *has |= writes;
        out.broadcast(if writes { Message::Put } else { Message::Get })
    }
    fn on_message(&self, has: &mut bool, from: NodeId, message: Message, out: &mut Outbox<Self>) {
        match message {
            Message::Put => {
                *has = true;
                out.send(from, Message::Stored)
            }
            Message::Stored => out.emit(Event::Written),
            Message::Get => out.send(from, Message::Has(*has)),
            Message::Has(other) => out.emit(Event::Read(*has || other)),
        }
    }
}

/// Remembers whether the write was acknowledged, and whether the read began after that.
fn kept(
    (written, must_see): &mut (bool, bool),
    observed: &Observed<'_, Mirror>,
) -> InvariantResult {
    match observed {
        Observed::Event { event: Event::Written, .. } => *written = true,
        Observed::Input { input: false, .. } => *must_see = *written,
        Observed::Event { event: Event::Read(false), .. } => {
            require(!*must_see, "the write is lost")?
        }
        _ => {}
    }
    Ok(())
}

#[test]
fn one_wipe_is_one_wipe() {
    let mirror = Scenario::new("mirror", Mirror, 2)
        .client([(at(0), true), (at(0), false)])
        .faults(Faults { wipes: 1, ..CRASH })
        .invariant(Invariant::history("kept", "", (false, false), kept));
    mirror.explore().assert_holds();
    assert_not_accused(check(&mirror))
}

/// The backup pings the primary, and takes over if no answer comes. It lacks the data.
#[data(Saved)]
struct Failover;

#[data(Saved)]
enum Timer {
    Ping,
    Suspect,
}

impl Protocol for Failover {
    type State = bool;
    type Message = ();
    type Timer = Timer;
    type Input = Nothing;
    type Event = ();
    fn start(&self, out: &mut Outbox<Self>) -> bool {
        if out.me() == NodeId(1) {
            out.set_timer(Timer::Ping, 1.s())
        }
        false
    }
    fn on_timeout(&self, leads: &mut bool, timer: Timer, out: &mut Outbox<Self>) {
        if timer == Timer::Suspect {
            return *leads = true;
        }
        out.send(NodeId(0), ());
        out.set_timer(Timer::Suspect, 1.s());
    }
    fn on_message(&self, _: &mut bool, from: NodeId, _: (), out: &mut Outbox<Self>) {
        if out.me() == NodeId(0) {
            return out.send(from, ());
        }
        out.emit(());
        out.cancel_timer(Timer::Suspect);
        out.set_timer(Timer::Ping, 1.s());
    }
}

#[test]
fn a_timer_does_not_wait_for_a_dead_node() {
    assert_no_pass(check(
        &Scenario::new("failover", Failover, 2)
            .faults(Faults { crashes: 1, ..Faults::NONE })
            .may_crash([NodeId(0)])
            .goal(any_event())
            .timers_wait_for(
                "a round trip is faster than the timeout",
                |timer| *timer == Timer::Suspect,
                |node, it| it.from == node || it.to == node,
            )
            .invariant(Invariant::<Failover>::node("kept", "", |_, _, node| {
                require(!node.state, "it leads without the data")
            })),
    ))
}

/// n0 waits for all of its four peers, where a majority would do.
#[data(Saved)]
struct Unanimous;

impl Protocol for Unanimous {
    type State = BTreeSet<NodeId>;
    type Message = ();
    type Timer = Nothing;
    type Input = u32;
    type Event = u32;
    fn start(&self, _: &mut Outbox<Self>) -> Self::State {
        BTreeSet::new()
    }
    fn on_input(&self, acks: &mut Self::State, _: u32, out: &mut Outbox<Self>) {
        acks.clear();
        out.broadcast(())
    }
    fn on_message(&self, acks: &mut Self::State, from: NodeId, _: (), out: &mut Outbox<Self>) {
        if out.me() != NodeId(0) {
            return out.send(from, ());
        }
        acks.insert(from);
        if acks.len() + 1 == out.cluster() {
            out.emit(1)
        }
    }
}

fn unanimous(faults: Faults) -> Scenario<Unanimous> {
    Scenario::new("unanimous", Unanimous, 5)
        .may_crash((1..5).map(NodeId))
        .client([(at(0), 1)])
        .faults(faults)
        .goal(any_event())
        .invariant(answered())
}
