//! Primary-backup replication, after Alsberg and Day (1976). The primary copies each order to the
//! backup, which takes over after a timeout. When is it safe to confirm an order?

use std::collections::BTreeSet;

use splitbrain::invariants::Durability;
use splitbrain::{Faults, Goal, Invariant, InvariantResult, NodeId, Observed, Outbox};
use splitbrain::{Protocol, Scenario, To, Units, data};

const PRIMARY: NodeId = NodeId(0);

#[data(Saved)]
pub struct PrimaryBackup {
    eager: bool, // a bug: the primary confirms an order before the backup has it
}

#[data(Saved)]
pub enum Message {
    Copy(u8),
    Copied(u8),
}

#[data]
pub enum Event {
    Confirmed(u8),
    TookOver,
}

impl Protocol for PrimaryBackup {
    type State = BTreeSet<u8>; // the orders this node has, in memory
    type Message = Message;
    type Timer = (); // the backup's failover timeout
    type Input = u8; // an order
    type Event = Event;

    fn start(&self, out: &mut Outbox<Self>) -> BTreeSet<u8> {
        if out.me() != PRIMARY {
            out.set_timer((), 1.s()..9.s());
        }
        BTreeSet::new()
    }

    fn on_input(&self, orders: &mut BTreeSet<u8>, order: u8, out: &mut Outbox<Self>) {
        orders.insert(order);
        out.broadcast(Message::Copy(order));
        if self.eager {
            out.emit(Event::Confirmed(order));
        }
    }

    fn on_message(&self, orders: &mut BTreeSet<u8>, _: NodeId, m: Message, out: &mut Outbox<Self>) {
        match m {
            Message::Copy(order) => {
                orders.insert(order);
                out.send(PRIMARY, Message::Copied(order));
            }
            Message::Copied(order) => out.emit(Event::Confirmed(order)),
        }
    }

    fn on_timeout(&self, _: &mut BTreeSet<u8>, _: (), out: &mut Outbox<Self>) {
        out.emit(Event::TookOver);
    }
}

fn survive(
    confirmed: &mut Durability<u8>,
    observed: &Observed<'_, PrimaryBackup>,
) -> InvariantResult {
    let Observed::Event { event, state: orders, .. } = observed else { return Ok(()) };
    match event {
        Event::Confirmed(order) => confirmed.acknowledge(*order),
        Event::TookOver => confirmed.survives(|order| orders.contains(order))?,
    }
    Ok(())
}

pub fn scenario(eager: bool) -> Scenario<PrimaryBackup> {
    Scenario::new("primary-backup", PrimaryBackup { eager }, 2)
        .names(&["primary", "backup"])
        .client([(To::Node(PRIMARY), 1), (To::Node(PRIMARY), 2)])
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .may_crash([PRIMARY])
        .invariant(Invariant::history(
            "confirmed-orders-survive",
            "A backup that takes over has every order that was confirmed.",
            Durability::new(),
            survive,
        ))
        .goal(Goal::event("takes-over", "The backup takes over.", |event| {
            matches!(event, Event::TookOver)
        }))
}

pub fn main() {
    scenario(false).explore().assert_holds();
    scenario(false).simulate(1_000, 1).assert_holds();
    scenario(true).explore().assert_violates("confirmed-orders-survive");
}
