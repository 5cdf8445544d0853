//! The protocol of the file in `late/`. ab1a507a wrote it with `check`, which recorded how many
//! runs it took. Never regenerate it.

use splitbrain::{Invariant, NodeId, Nothing, Outbox, Protocol, Scenario, Units, data, violated};

use super::answers::assert_answers;

const ROLLS: u8 = 12;

/// Rolls a die once a second. It has too many outcomes to explore.
#[data(Saved)]
struct Dice;

impl Protocol for Dice {
    /// The number of rolls, and their results as the digits of a number.
    type State = (u8, u64);
    type Message = Nothing;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> (u8, u64) {
        out.set_timer((), 1.s());
        (0, 0)
    }

    fn on_timeout(&self, (rolls, digits): &mut (u8, u64), (): (), out: &mut Outbox<Self>) {
        *rolls += 1;
        *digits = *digits * 6 + u64::from(out.choose(6));
        if *rolls < ROLLS {
            out.set_timer((), 1.s());
        }
    }

    fn on_message(&self, _: &mut (u8, u64), _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
}

fn scenarios() -> [Scenario<Dice>; 1] {
    let lucky = Invariant::<Dice>::nodes("lucky", "The result is a common one.", |_, nodes| {
        let (rolls, digits) = nodes[0].state;
        if rolls == ROLLS && digits % 10_007 == 500 { violated("it is rare") } else { Ok(()) }
    });
    [Scenario::new("checked", Dice, 1).invariant(lucky)]
}

#[test]
fn the_file_of_a_late_find_reproduces() {
    assert_answers("late", &scenarios(), &[]);
}
