//! For liveness, a node's own timers keep their order.

use super::*;

/// A write is flushed after 10 ms, and its buffer is evicted after an hour.
#[data(Saved)]
struct Buffer;

#[data(Saved)]
enum Timer {
    Flush,
    Evict,
}

impl Protocol for Buffer {
    type State = bool;
    type Message = Nothing;
    type Timer = Timer;
    type Input = u32;
    type Event = u32;
    fn start(&self, _: &mut Outbox<Self>) -> bool {
        false
    }
    fn on_message(&self, _: &mut bool, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
    fn on_input(&self, dirty: &mut bool, _: u32, out: &mut Outbox<Self>) {
        *dirty = true;
        out.set_timer(Timer::Flush, 10.ms());
        out.set_timer(Timer::Evict, 3600.s());
    }
    fn on_timeout(&self, dirty: &mut bool, timer: Timer, out: &mut Outbox<Self>) {
        if std::mem::take(dirty) && timer == Timer::Flush {
            out.emit(1)
        }
    }
}

fn buffer() -> Scenario<Buffer> {
    Scenario::new("buffer", Buffer, 1).client([(at(0), 1)]).goal(any_event()).invariant(answered())
}

#[test]
fn ten_milliseconds_pass_before_an_hour() {
    assert_not_accused(check(&buffer()))
}

#[test]
fn they_do_in_a_simulation() {
    assert_not_accused(sample(&buffer(), 100))
}
