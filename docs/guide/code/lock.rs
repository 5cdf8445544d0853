use splitbrain::{Faults, Goal, Invariant, NodeId, Nothing, Outbox, Protocol, Scenario};
use splitbrain::{violated, data};

const SERVER: NodeId = NodeId(0);

#[data(Saved)]
struct Lock {
    durable: bool,
}

#[data(Saved)]
enum Message {
    Acquire,
    Granted,
}

impl Protocol for Lock {
    type State = bool; // On the server: the lock is granted. On a client: it holds the lock.
    type Message = Message;
    type Timer = Nothing;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> bool {
        if out.me() != SERVER {
            out.send(SERVER, Message::Acquire);
        }
        false
    }

    fn on_message(&self, locked: &mut bool, from: NodeId, msg: Message, out: &mut Outbox<Self>) {
        if msg == Message::Acquire && !*locked {
            out.send(from, Message::Granted);
        }
        *locked = true;
    }

    fn restart(&self, locked: &bool, _: &mut Outbox<Self>) -> bool {
        self.durable && *locked
    }
}

fn scenario(durable: bool) -> Scenario<Lock> {
    Scenario::new("lock", Lock { durable }, 3)
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .invariant(Invariant::nodes("mutex", "At most one client holds the lock.", |_, nodes| {
            if nodes[1].state && nodes[2].state { violated("both hold it") } else { Ok(()) }
        }))
        .goal(Goal::nodes("granted", "A client gets the lock.", |_, nodes| nodes[1].state))
}

#[test]
fn the_lock_must_be_durable() {
    scenario(true).check().assert_holds();
    scenario(false).check().assert_violates("mutex");
}
