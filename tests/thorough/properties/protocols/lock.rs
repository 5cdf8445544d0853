//! A lock whose tokens are given.

use splitbrain::properties::fencing::{self, Fence, Fencing, FencingEvent, Token};
use splitbrain::*;

use super::*;

/// n0 grants these tokens in turn, and n1 is the store. Each of two clients writes once.
#[data(Saved)]
struct Lock([u32; 2]);

#[data(Default)]
struct State {
    grants: usize,
    newest: Token,
}

#[data(Saved)]
enum Message {
    Acquire,
    Granted(Token),
    Write(Fence),
    Written,
    Refused,
}

impl Protocol for Lock {
    type State = State;
    type Message = Message;
    type Timer = Nothing;
    type Input = Nothing;
    type Event = FencingEvent;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        if out.me() > N1 {
            out.send(N0, Message::Acquire);
        }
        State::default()
    }

    fn on_message(
        &self,
        state: &mut State,
        from: NodeId,
        message: Message,
        out: &mut Outbox<Self>,
    ) {
        match message {
            Message::Acquire => {
                let token = Token(self.0[state.grants]);
                state.grants += 1;
                out.emit(FencingEvent::Granted { token, holder: from });
                out.send(from, Message::Granted(token));
            }
            Message::Granted(token) => {
                let fence = Fence { token, number: 1 };
                out.emit(FencingEvent::Writes { fence, over: None });
                out.send(N1, Message::Write(fence));
            }
            Message::Write(fence) if fence.token >= state.newest => {
                state.newest = fence.token;
                out.emit(FencingEvent::Stored(fence));
                out.send(from, Message::Written);
            }
            Message::Write(_) => out.send(from, Message::Refused),
            Message::Written => out.emit(FencingEvent::Wrote),
            Message::Refused => out.emit(FencingEvent::Abandons),
        }
    }
}

impl Fencing for Lock {
    type Holder = NodeId;
    fn fencing_event(event: &FencingEvent, _: &State) -> Option<FencingEvent> {
        Some(*event)
    }
    fn held_token(_: &Node<Self>) -> Option<Token> {
        None
    }
}

fn lock(tokens: [u32; 2]) -> Scenario<Lock> {
    // Leases end at any time here, so `mutual-exclusion` does not apply.
    Scenario::new("lock", Lock(tokens), 4).with_invariants(
        fencing::invariants().into_iter().filter(|it| it.name != "mutual-exclusion"),
    )
}

#[test]
fn tokens_may_skip_numbers() {
    lock([10, 70]).invariant(fencing::grants_increase()).check().assert_holds();
}

#[test]
fn a_repeated_token_is_found() {
    lock([1, 1]).check().assert_violates("one-holder-per-token");
}

/// The former holder has the greater token, so it overwrites its successor's write.
#[test]
fn a_decreasing_token_is_found() {
    lock([2, 1]).invariant(fencing::grants_increase()).check().assert_violates("grants-increase");
}

/// A node holds token 1 once its clock has advanced, and takes no step of its own.
#[data(Saved)]
struct Waits;

impl Protocol for Waits {
    type State = ();
    type Message = Nothing;
    type Timer = Nothing;
    type Input = Nothing;
    type Event = FencingEvent;

    fn start(&self, _: &mut Outbox<Self>) {}
    fn on_message(&self, (): &mut (), _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
}

impl Fencing for Waits {
    type Holder = NodeId;
    fn fencing_event(event: &FencingEvent, (): &()) -> Option<FencingEvent> {
        Some(*event)
    }
    fn held_token(node: &Node<Self>) -> Option<Token> {
        (node.clock >= Some(1)).then_some(Token(1))
    }
}

#[test]
fn a_tick_may_be_the_first_step_after_which_a_token_is_held() {
    let scenario = Scenario::new("waits", Waits, 1)
        .clocks(settings::Clocks { of: vec![N0], until: 3, apart: 1, tick: 1.s() })
        .invariant(fencing::mutual_exclusion());
    scenario.explore().assert_holds();
    scenario.simulate(20, 1).assert_holds();
}
