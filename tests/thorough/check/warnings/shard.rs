//! Moves a shard between two groups while a client writes. The controller freezes the source, installs
//! its snapshot in the target, publishes the new owner, and drops the old copy.

use splitbrain::testing::WarningKind;
use splitbrain::*;
use test_support::engine::require;

use super::{assert_replays, kinds, warning};

const CONTROLLER: NodeId = NodeId(0);
const A: NodeId = NodeId(1);
const B: NodeId = NodeId(2);
const CLIENT: NodeId = NodeId(3);

#[data(Saved)]
struct ShardMove {
    /// This loses a write, but only after the shard has moved back.
    obeys_old_freezes: bool,
}

#[data(Saved, Default)]
struct Shard {
    values: Vec<u8>,
    last: u8,
}

#[data(Default)]
enum Move {
    #[default]
    None,
    Freezing,
    Installing(Shard),
    Dropping,
}

#[data(Default)]
struct State {
    epoch: u8,             // controller and groups
    owner: Option<NodeId>, // controller and client
    moving: Move,          // controller
    shard: Option<Shard>,  // groups
    frozen: bool,          // groups
    sequence: u8,          // client
    waiting: bool,         // client
}

#[data(Saved)]
enum Input {
    Write,
    Move,
}

#[data(Saved)]
enum Message {
    Append(u8),
    Appended(u8),
    WrongGroup,
    Lookup,
    Owner(NodeId),
    Freeze(u8),
    Frozen(u8, Shard),
    Install(u8, Shard),
    Installed(u8),
    Drop(u8),
    Dropped(u8),
}

#[data(Saved)]
enum Timer {
    Drive,
    Retry,
}

#[data]
enum Event {
    Acked(u8),
    Moved,
}

fn other(group: NodeId) -> NodeId {
    if group == A { B } else { A }
}

fn drive(s: &State, out: &mut Outbox<ShardMove>) {
    let owner = s.owner.unwrap();
    match &s.moving {
        Move::None => return out.cancel_timer(Timer::Drive),
        Move::Freezing => out.send(owner, Message::Freeze(s.epoch)),
        Move::Installing(shard) => out.send(other(owner), Message::Install(s.epoch, shard.clone())),
        Move::Dropping => out.send(other(owner), Message::Drop(s.epoch)),
    }
    out.set_timer(Timer::Drive, 1.s());
}

impl Protocol for ShardMove {
    type State = State;
    type Message = Message;
    type Timer = Timer;
    type Input = Input;
    type Event = Event;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        State { owner: Some(A), shard: (out.me() == A).then(Shard::default), ..State::default() }
    }

    fn accepts(&self, _: NodeId, s: &State, _: &Input) -> bool {
        !s.waiting && s.moving == Move::None
    }

    fn on_input(&self, s: &mut State, input: Input, out: &mut Outbox<Self>) {
        match input {
            Input::Write => {
                s.sequence += 1;
                s.waiting = true;
                out.send(s.owner.unwrap(), Message::Append(s.sequence));
                out.set_timer(Timer::Retry, 1.s());
            }
            Input::Move => {
                s.epoch += 1;
                s.moving = Move::Freezing;
                drive(s, out);
            }
        }
    }

    fn on_timeout(&self, s: &mut State, timer: Timer, out: &mut Outbox<Self>) {
        match timer {
            Timer::Drive => drive(s, out),
            Timer::Retry => {
                out.send(s.owner.unwrap(), Message::Append(s.sequence));
                out.set_timer(Timer::Retry, 1.s());
            }
        }
    }

    fn on_message(&self, s: &mut State, from: NodeId, msg: Message, out: &mut Outbox<Self>) {
        match msg {
            Message::Append(n) => match &mut s.shard {
                Some(shard) if !s.frozen => {
                    if n > shard.last {
                        shard.values.push(n);
                        shard.last = n;
                    }
                    out.send(from, Message::Appended(n));
                }
                _ => out.send(from, Message::WrongGroup),
            },
            Message::Appended(n) if s.waiting && n == s.sequence => {
                s.waiting = false;
                out.cancel_timer(Timer::Retry);
                out.emit(Event::Acked(n));
            }
            Message::WrongGroup => out.send(CONTROLLER, Message::Lookup),
            Message::Lookup => out.send(from, Message::Owner(s.owner.unwrap())),
            Message::Owner(owner) => s.owner = Some(owner),
            Message::Freeze(epoch) if epoch >= s.epoch || self.obeys_old_freezes => {
                if let Some(shard) = &s.shard {
                    s.epoch = epoch;
                    s.frozen = true;
                    out.send(from, Message::Frozen(epoch, shard.clone()));
                }
            }
            Message::Install(epoch, shard) if epoch >= s.epoch => {
                if epoch > s.epoch {
                    (s.epoch, s.shard, s.frozen) = (epoch, Some(shard), false);
                }
                out.send(from, Message::Installed(epoch));
            }
            Message::Drop(epoch) if epoch == s.epoch => {
                s.shard = None;
                out.send(from, Message::Dropped(epoch));
            }
            Message::Frozen(epoch, shard) if epoch == s.epoch && s.moving == Move::Freezing => {
                s.moving = Move::Installing(shard);
                drive(s, out);
            }
            Message::Installed(epoch)
                if epoch == s.epoch && matches!(s.moving, Move::Installing(_)) =>
            {
                s.owner = Some(from);
                s.moving = Move::Dropping;
                drive(s, out);
            }
            Message::Dropped(epoch) if epoch == s.epoch && s.moving == Move::Dropping => {
                s.moving = Move::None;
                drive(s, out);
                out.emit(Event::Moved);
            }
            _ => {}
        }
    }

    fn restart(&self, crashed: &State, out: &mut Outbox<Self>) -> State {
        let s = crashed.clone();
        if out.me() == CONTROLLER {
            drive(&s, out);
        }
        s
    }
}

fn exactly_once(_: &ShardMove, nodes: &Nodes<ShardMove>) -> InvariantResult {
    let client = &nodes[CLIENT.index()].state;
    let groups = [A, B].map(|group| &nodes[group.index()].state);
    for shard in groups.iter().filter(|group| !group.frozen).flat_map(|group| &group.shard) {
        for write in 1..=client.sequence - u8::from(client.waiting) {
            let count = shard.values.iter().filter(|value| **value == write).count();
            require(count == 1, format_args!("write {write} is there {count} times"))?;
        }
    }
    Ok(())
}

fn scenario(obeys_old_freezes: bool) -> Scenario<ShardMove> {
    Scenario::new("shard-move", ShardMove { obeys_old_freezes }, 4)
        .names(&["controller", "a", "b", "client"])
        .client([(To::Node(CLIENT), Input::Write), (To::Node(CLIENT), Input::Write)])
        .client([(To::Node(CONTROLLER), Input::Move)])
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .may_crash([CONTROLLER, A, B])
        .invariant(Invariant::nodes("exactly-once", "No write is lost or doubled.", exactly_once))
        .goal(Goal::event("moved", "The move ends.", |e| *e == Event::Moved))
        .goal(Goal::event("acked", "Write 2 is acknowledged.", |e| *e == Event::Acked(2)))
}

#[test]
fn the_default_check_moves_the_shard_back() {
    let checked = scenario(true).check();
    checked.assert_holds();
    assert_replays(warning(&checked, WarningKind::RepeatedInputs), &scenario(true));
    assert_eq!(kinds(&scenario(false).check()), [WarningKind::NoProgress]);
}
