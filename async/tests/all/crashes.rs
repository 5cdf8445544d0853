//! The contents of the disk after a crash.

use splitbrain::{Faults, Invariant, Nothing, Observed, Scenario, To, broken, data};
use splitbrain_async::{Async, Net, Service};

/// Saves a number, and acknowledges it before or after the save.
#[data(Copy, Saved)]
pub enum Says {
    Before,
    After,
    /// Like `Before`, with another event after the save.
    BeforeAndMore,
    /// Saves a number that must never be found, and then the right one.
    Twice,
    /// Like `Twice`, and then acknowledges it.
    TwiceAndAfter,
    /// Like `After`, in a step that has other outputs before the save.
    InBetween,
}

/// Half of a write.
const TORN: u8 = 99;

#[data(Copy)]
pub enum Event {
    Keeps(u8),
    Has(u8),
    Other,
}

impl Service for Says {
    type Message = Nothing;
    type Input = u8;
    type Event = Event;
    type Memory = u8;

    async fn run(self, net: Net<Says>, mut number: u8) {
        net.emit(Event::Has(number));
        loop {
            number = net.input().await;
            match self {
                Says::Before | Says::BeforeAndMore => net.emit(Event::Keeps(number)),
                Says::Twice | Says::TwiceAndAfter => net.save(TORN),
                Says::InBetween => net.emit(Event::Other),
                Says::After => {}
            }
            net.save(number);
            match self {
                Says::After | Says::TwiceAndAfter | Says::InBetween => {
                    net.emit(Event::Keeps(number));
                }
                Says::BeforeAndMore => net.emit(Event::Other),
                Says::Before | Says::Twice => {}
            }
        }
    }
}

pub fn scenario(says: Says) -> Scenario<Async<Says>> {
    let kept = |kept: &mut u8, seen: &Observed<'_, Async<Says>>| {
        let Observed::Event { event, .. } = seen else { return Ok(()) };
        match event {
            Event::Keeps(number) => *kept = *number,
            Event::Has(TORN) => return broken("half a write"),
            Event::Has(number) if number < kept => return broken(format!("{kept} is lost")),
            Event::Has(_) | Event::Other => {}
        }
        Ok(())
    };
    Async::scenario("crashes", says, 1)
        .client([(To::Any, 1)])
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .invariant(Invariant::history("kept", "An acknowledged number survives a crash.", 0, kept))
}

#[test]
fn a_crash_may_come_between_an_answer_and_the_disk() {
    scenario(Says::After).explore().assert_holds();
    scenario(Says::After).simulate(100, 1).assert_holds();
    scenario(Says::Before).explore().assert_violates("kept");
    scenario(Says::Before).simulate(100, 1).assert_violates("kept");
}

#[test]
fn a_crash_may_come_before_any_save_of_a_step() {
    for says in [Says::BeforeAndMore, Says::Twice, Says::TwiceAndAfter] {
        scenario(says).explore().assert_violates("kept");
        scenario(says).simulate(100, 1).assert_violates("kept");
        let mut merged = scenario(says);
        merged.protocol.merge();
        merged.explore().assert_violates("kept");
    }
}

#[test]
fn what_follows_a_lost_save_is_lost_too() {
    scenario(Says::InBetween).explore().assert_holds();
    scenario(Says::InBetween).simulate(100, 1).assert_holds();
}

#[test]
fn a_verdict_says_when_crash_points_are_off() {
    let mut scenario = scenario(Says::BeforeAndMore);
    scenario.protocol.crash_points = false;
    scenario.explore().assert_holds();
    assert!(scenario.in_words().concat().contains("no crash before a save that outputs follow"));
}
