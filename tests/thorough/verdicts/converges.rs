//! `converges` loses no message unasked, and neither its seed nor its limit decides.

use super::*;

/// Copies a value to the other node, once.
#[data(Saved)]
struct Copier;

impl Protocol for Copier {
    type State = u32;
    type Message = u32;
    type Timer = Nothing;
    type Input = u32;
    type Event = Nothing;
    fn start(&self, _: &mut Outbox<Self>) -> u32 {
        0
    }
    fn on_input(&self, value: &mut u32, new: u32, out: &mut Outbox<Self>) {
        *value = new;
        out.broadcast(new)
    }
    fn on_message(&self, value: &mut u32, _: NodeId, new: u32, _: &mut Outbox<Self>) {
        *value = new
    }
}

#[test]
fn without_drops_no_message_is_lost() {
    let same = Invariant::<Copier>::converges("same", "", 5.s(), |_, nodes| {
        require(nodes[0].state == nodes[1].state, "they differ")
    });
    assert_not_accused(check(
        &Scenario::new("copier", Copier, 2).client([(at(0), 1)]).invariant(same),
    ))
}

/// Is ready after `least` to `most` seconds. It may also poll each millisecond.
#[data(Saved)]
struct Boot {
    least: u64,
    most: u64,
    polls: bool,
}

impl Protocol for Boot {
    type State = bool;
    type Message = Nothing;
    type Timer = bool;
    type Input = Nothing;
    type Event = Nothing;
    fn start(&self, out: &mut Outbox<Self>) -> bool {
        out.set_timer(true, self.least.s()..self.most.s());
        if self.polls {
            out.set_timer(false, 1.ms())
        }
        false
    }
    fn on_message(&self, _: &mut bool, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
    fn on_timeout(&self, ready: &mut bool, is_last: bool, out: &mut Outbox<Self>) {
        if is_last { *ready = true } else { out.set_timer(false, 1.ms()) }
    }
}

fn boots(boot: Boot, within: Span) -> Scenario<Boot> {
    Scenario::new("boot", boot, 1).faults(CRASH).invariant(Invariant::<Boot>::converges(
        "ready",
        "",
        within,
        |_, nodes| require(nodes[0].state, "it is not ready"),
    ))
}

#[test]
fn half_of_all_runs_miss_the_deadline() {
    assert_no_pass(check(&boots(Boot { least: 1, most: 20, polls: false }, 10.s())))
}

#[test]
fn half_a_minute_is_less_than_a_minute() {
    assert_not_accused(boots(Boot { least: 30, most: 31, polls: true }, 60.s()).explore())
}
