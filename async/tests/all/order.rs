//! The orders in which a search ends sleeps and runs tasks.

use std::time::Duration;

use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{Invariant, Observed, Scenario, To, Verdict, data, violated};
use splitbrain_async::tokio::{
    self,
    time::{Instant, sleep, timeout_at},
};
use splitbrain_async::{Async, Net, Service};
use test_support::golden::pin;

#[data(Copy, Saved)]
enum Program {
    Sleeps,
    Deadline,
    Tasks,
}

impl Service for Program {
    type Message = u8;
    type Input = u8;
    type Event = &'static str;
    type Memory = ();

    async fn run(self, net: Net<Program>, (): ()) {
        let after = |millis, name| {
            let net = net.clone();
            tokio::spawn(async move {
                sleep(Duration::from_millis(millis)).await;
                net.emit(name);
            });
        };
        if self == Program::Tasks {
            net.input().await;
            after(0, "first");
            after(0, "second");
            after(0, "third");
            return std::future::pending().await;
        }
        if self == Program::Deadline {
            after(60, "short");
            let end = Instant::now() + Duration::from_millis(100);
            while timeout_at(end, net.input()).await.is_ok() {}
            net.emit("end");
            return std::future::pending().await;
        }
        after(200, "long");
        after(100, "middle");
        net.input().await;
        after(50, "short");
        after(150, "later");
        std::future::pending().await
    }
}

/// Returns whether a search, and whether a simulation, emits these events in this order.
fn can_emit(scenario: &Scenario<Async<Program>>, names: &'static [&'static str]) -> [bool; 2] {
    let order = |remaining: &mut &[&str], observed: &Observed<'_, Async<Program>>| {
        if let (Observed::Event { event, .. }, [next, rest @ ..]) = (observed, *remaining)
            && *event == next
        {
            *remaining = rest;
        }
        if remaining.is_empty() { violated("in this order".to_string()) } else { Ok(()) }
    };
    let scenario = scenario.clone();
    let scenario =
        scenario.invariant(Invariant::history("order", "This order does not occur.", names, order));
    [scenario.explore(), scenario.simulate(100, 1)].map(|checked| match &checked.verdict {
        Verdict::Holds { .. } => false,
        Verdict::Violated { invariant, .. } if invariant == "order" => true,
        other => panic!("{other:?}"),
    })
}

#[test]
fn sleeps_end_in_every_order_that_time_allows() {
    let scenario = Async::scenario("sleeps", Program::Sleeps, 1).client([(To::Any, 1)]);
    let orders: [(&[&str], bool); 7] = [
        (&["middle", "long"], true),
        // They were set at once: the shorter one ends first.
        (&["long", "middle"], false),
        // They were set one after the other: it depends on how long the input took.
        (&["short", "middle"], true),
        (&["middle", "short"], true),
        // It was set later, and lasts longer.
        (&["later", "middle"], false),
        (&["later", "long"], true),
        (&["long", "later"], true),
    ];
    for (names, possible) in orders {
        assert_eq!(can_emit(&scenario, names)[0], possible, "{names:?}");
    }
}

#[test]
fn awaiting_a_deadline_again_does_not_move_it() {
    let scenario = Async::scenario("deadline", Program::Deadline, 1).client([(To::Any, 1)]);
    assert_eq!(can_emit(&scenario, &["short", "end"]), [true, true]);
    // After a pause that outlasts both, the two tasks wake together. A search has no such pause.
    assert_eq!(can_emit(&scenario, &["end", "short"]), [false, true]);
    let scenario = scenario.simulation(SimulationConfig::default().fault_kinds(FaultKinds::NONE));
    assert_eq!(can_emit(&scenario, &["end", "short"]), [false, false]);
}

#[test]
fn a_trace_describes_only_the_deviations_from_the_default_schedule() {
    let trace = |first: &'static str| {
        let check =
            |first: &mut Option<&str>, observed: &Observed<'_, Async<Program>>| match observed {
                Observed::Event { event, .. } if first.take() == Some(**event) => {
                    violated("it is first")
                }
                _ => Ok(()),
            };
        let mut scenario = Async::scenario("tasks", Program::Tasks, 1)
            .client([(To::Any, 1)])
            .invariant(Invariant::history("first", "Another task is first.", Some(first), check));
        scenario.protocol.orders = 1;
        scenario.protocol.delays = 0;
        scenario.explore().render().expect("a violation").steps_in_words().concat()
    };
    pin(&trace("first"));
    pin(&trace("second"));
}

#[test]
fn orders_bounds_the_task_orders_of_a_search() {
    let mut scenario = Async::scenario("tasks", Program::Tasks, 1).client([(To::Any, 1)]);
    for (orders, once, twice) in [(0, false, false), (1, true, false), (2, true, true)] {
        scenario.protocol.orders = orders;
        // A simulation samples every order.
        assert_eq!(can_emit(&scenario, &["second", "first", "third"]), [once, true], "{orders}");
        assert_eq!(can_emit(&scenario, &["third", "second", "first"]), [twice, true], "{orders}");
    }
}
