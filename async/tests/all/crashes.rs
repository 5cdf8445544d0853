//! The contents of the disk after a crash.

use splitbrain::{Faults, Invariant, Nothing, Observed, Scenario, To, data, violated};
use splitbrain_async::{Async, Net, Service};
use test_support::golden::pin_lines;

/// Saves a number, and acknowledges it before or after the save.
#[data(Copy, Saved)]
pub enum AckOrder {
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

impl Service for AckOrder {
    type Message = Nothing;
    type Input = u8;
    type Event = Event;
    type Memory = u8;

    async fn run(self, net: Net<AckOrder>, mut number: u8) {
        net.emit(Event::Has(number));
        loop {
            number = net.input().await;
            match self {
                AckOrder::Before | AckOrder::BeforeAndMore => net.emit(Event::Keeps(number)),
                AckOrder::Twice | AckOrder::TwiceAndAfter => net.save(TORN),
                AckOrder::InBetween => net.emit(Event::Other),
                AckOrder::After => {}
            }
            net.save(number);
            match self {
                AckOrder::After | AckOrder::TwiceAndAfter | AckOrder::InBetween => {
                    net.emit(Event::Keeps(number));
                }
                AckOrder::BeforeAndMore => net.emit(Event::Other),
                AckOrder::Before | AckOrder::Twice => {}
            }
        }
    }
}

pub fn scenario(order: AckOrder) -> Scenario<Async<AckOrder>> {
    let durable = |durable: &mut u8, observed: &Observed<'_, Async<AckOrder>>| {
        let Observed::Event { event, .. } = observed else { return Ok(()) };
        match event {
            Event::Keeps(number) => *durable = *number,
            Event::Has(TORN) => return violated("half a write"),
            Event::Has(number) if number < durable => {
                return violated(format!("{durable} is lost"));
            }
            Event::Has(_) | Event::Other => {}
        }
        Ok(())
    };
    Async::scenario("crashes", order, 1)
        .client([(To::Any, 1)])
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .invariant(Invariant::history(
            "kept",
            "An acknowledged number survives a crash.",
            0,
            durable,
        ))
}

#[test]
fn a_crash_may_come_between_an_ack_and_its_save() {
    scenario(AckOrder::After).explore().assert_holds();
    scenario(AckOrder::After).simulate(100, 1).assert_holds();
    scenario(AckOrder::Before).explore().assert_violates("kept");
    scenario(AckOrder::Before).simulate(100, 1).assert_violates("kept");
}

#[test]
fn a_crash_may_come_before_any_save_of_a_step() {
    for order in [AckOrder::BeforeAndMore, AckOrder::Twice, AckOrder::TwiceAndAfter] {
        scenario(order).explore().assert_violates("kept");
        scenario(order).simulate(100, 1).assert_violates("kept");
        let mut merged = scenario(order);
        merged.protocol.merge();
        merged.explore().assert_violates("kept");
    }
}

#[test]
fn outputs_after_a_lost_save_are_lost_too() {
    scenario(AckOrder::InBetween).explore().assert_holds();
    scenario(AckOrder::InBetween).simulate(100, 1).assert_holds();
}

#[test]
fn a_verdict_says_when_crash_points_are_off() {
    let mut scenario = scenario(AckOrder::BeforeAndMore);
    scenario.protocol.crash_points = false;
    scenario.explore().assert_holds();
    pin_lines(&scenario.exploration_bounds());
}
