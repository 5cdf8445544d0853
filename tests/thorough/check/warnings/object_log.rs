//! A single-writer log on an object store with conditional PUT. A writer lists the log, puts a fence in
//! the next slot, and then appends one object at a time. If a slot has its own object, an earlier
//! attempt has succeeded.
//!
//! The flaw is that a restarted writer takes the reply to an old retry for a new one.

use std::collections::{BTreeMap, VecDeque};

use splitbrain::settings::TimerBound;
use splitbrain::testing::WarningKind;
use splitbrain::*;

use super::{assert_replays, brief, warning};

const STORE: NodeId = NodeId(0);

#[data(Saved)]
struct ObjectLog;

#[data(Saved, Copy)]
struct Object {
    epoch: u8,
    record: Option<u8>, // `None` is a fence.
}

#[data(Default)]
enum Phase {
    #[default]
    Closed,
    Listing,
    Putting(u8, Object),
    Idle,
}

#[data(Default)]
struct Writer {
    phase: Phase,
    epoch: u8,
    next: u8,
    queue: VecDeque<u8>,
}

#[data]
enum State {
    Store(BTreeMap<u8, Object>),
    Writer(Writer),
}

#[data(Saved)]
enum Message {
    List,
    Tail { next: u8, epoch: u8 },
    Put(u8, Object),
    Created(u8),
    Exists(u8, Object),
}

#[data(Saved)]
struct Retry;

#[data]
enum Event {
    Acked { slot: u8, record: u8 },
    Fenced,
}

impl Writer {
    fn put(&mut self, record: Option<u8>, out: &mut Outbox<ObjectLog>) {
        let object = Object { epoch: self.epoch, record };
        self.phase = Phase::Putting(self.next, object);
        out.send(STORE, Message::Put(self.next, object));
        out.set_timer(Retry, 1.s());
    }

    fn pump(&mut self, out: &mut Outbox<ObjectLog>) {
        let Some(&record) = self.queue.front() else { return };
        match self.phase {
            Phase::Closed => {
                self.phase = Phase::Listing;
                out.send(STORE, Message::List);
                out.set_timer(Retry, 1.s());
            }
            Phase::Idle => self.put(Some(record), out),
            _ => {}
        }
    }

    fn written(&mut self, slot: u8, object: Object, out: &mut Outbox<ObjectLog>) {
        out.cancel_timer(Retry);
        if let Some(record) = object.record {
            self.queue.pop_front();
            out.emit(Event::Acked { slot, record });
        }
        self.next = slot + 1;
        self.phase = Phase::Idle;
        self.pump(out);
    }
}

impl Protocol for ObjectLog {
    type State = State;
    type Message = Message;
    type Timer = Retry;
    type Input = u8;
    type Event = Event;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        if out.me() == STORE {
            State::Store(BTreeMap::new())
        } else {
            State::Writer(Writer::default())
        }
    }

    fn on_input(&self, state: &mut State, record: u8, out: &mut Outbox<Self>) {
        let State::Writer(w) = state else { unreachable!() };
        w.queue.push_back(record);
        w.pump(out);
    }

    fn on_timeout(&self, state: &mut State, _: Retry, out: &mut Outbox<Self>) {
        let State::Writer(w) = state else { unreachable!() };
        match w.phase {
            Phase::Listing => out.send(STORE, Message::List),
            Phase::Putting(slot, object) => out.send(STORE, Message::Put(slot, object)),
            _ => return,
        }
        out.set_timer(Retry, 1.s());
    }

    fn on_message(&self, state: &mut State, from: NodeId, msg: Message, out: &mut Outbox<Self>) {
        match (state, msg) {
            (State::Store(log), Message::List) => {
                let (next, epoch) =
                    log.last_key_value().map_or((0, 0), |(slot, o)| (slot + 1, o.epoch));
                out.send(from, Message::Tail { next, epoch });
            }
            (State::Store(log), Message::Put(slot, object)) => match log.get(&slot) {
                Some(old) => out.send(from, Message::Exists(slot, *old)),
                None => {
                    log.insert(slot, object);
                    out.send(from, Message::Created(slot));
                }
            },
            (State::Writer(w), Message::Tail { next, epoch }) => {
                if w.phase == Phase::Listing {
                    (w.next, w.epoch) = (next, epoch + 1);
                    w.put(None, out);
                }
            }
            (State::Writer(w), Message::Created(slot)) => {
                if let Phase::Putting(mine, object) = w.phase
                    && mine == slot
                {
                    w.written(slot, object, out);
                }
            }
            (State::Writer(w), Message::Exists(slot, found)) => {
                let Phase::Putting(mine, object) = w.phase else { return };
                if mine != slot {
                    return;
                }
                if found == object {
                    w.written(slot, object, out);
                } else if found.epoch < w.epoch {
                    // The old writer got another append in before our fence.
                    w.next = slot + 1;
                    w.put(object.record, out);
                } else {
                    *w = Writer::default();
                    out.cancel_timer(Retry);
                    out.emit(Event::Fenced);
                }
            }
            (state, msg) => unreachable!("{msg:?} is never sent to {state:?}"),
        }
    }
}

fn one_per_slot(acked: &mut BTreeMap<u8, u8>, o: &Observed<'_, ObjectLog>) -> InvariantResult {
    let Observed::Event { event: Event::Acked { slot, record }, .. } = o else { return Ok(()) };
    match acked.insert(*slot, *record) {
        Some(old) => violated(format!("slot {slot} was acknowledged for {old} and {record}")),
        None => Ok(()),
    }
}

fn scenario() -> Scenario<ObjectLog> {
    Scenario::new("object-log", ObjectLog, 3)
        .names(&["store", "a", "b"])
        .client([(To::Node(NodeId(1)), 1), (To::Node(NodeId(1)), 2)])
        .client([(To::Node(NodeId(2)), 3)])
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .may_crash([NodeId(1), NodeId(2)])
        .invariant(Invariant::history(
            "one-per-slot",
            "One record per slot.",
            BTreeMap::new(),
            one_per_slot,
        ))
        .goal(Goal::event("acked", "Record 2 is acknowledged.", |e| {
            matches!(e, Event::Acked { record: 2, .. })
        }))
        .goal(Goal::event("fenced", "A writer is fenced.", |e| *e == Event::Fenced))
}

#[test]
fn a_pass_says_that_duplicates_break_an_invariant() {
    let checked = scenario().check_using(&brief());
    checked.assert_no_violation();
    let duplicates = warning(&checked, WarningKind::Duplicates);
    assert_eq!(duplicates.violation().unwrap().invariant, "one-per-slot");
    assert_replays(duplicates, &scenario());

    // The warning is a real clue: two retries do the same within the scenario's own faults.
    let retrying = scenario().timer("retries", |_| true, TimerBound::Times(2));
    retrying.explore().assert_violates("one-per-slot");
}
