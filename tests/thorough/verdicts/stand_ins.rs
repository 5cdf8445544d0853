//! A limit or a stand-in of a simulation is no violation.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use splitbrain::counterexample::Counterexample;
use splitbrain::engine::{Interrupt, Observer, Progress, Replay};
use splitbrain::simulate::{Campaign, Latency, Plan, Workload, simulate};

use super::*;

/// Counts down for five minutes, and keeps the count in this place.
#[data(Saved, Copy)]
enum Grace {
    InState,
    InTimer,
    InMessages,
    /// It starts again before it gets to 0.
    Never,
}

impl Protocol for Grace {
    type State = u32;
    type Message = u32;
    type Timer = u32;
    type Input = Nothing;
    type Event = Nothing;
    fn start(&self, out: &mut Outbox<Self>) -> u32 {
        match self {
            Grace::InMessages => out.send(NodeId(0), 300_000_000),
            _ => out.set_timer(300, 1.s()),
        }
        300
    }
    fn on_message(&self, _: &mut u32, _: NodeId, left: u32, out: &mut Outbox<Self>) {
        out.send(NodeId(0), left - 1)
    }
    fn on_timeout(&self, left: &mut u32, timer: u32, out: &mut Outbox<Self>) {
        match self {
            Grace::InState => *left = left.saturating_sub(1),
            Grace::InTimer if timer == 0 => return *left = 0,
            Grace::InTimer => return out.set_timer(timer - 1, 1.s()),
            Grace::InMessages | Grace::Never => *left = if *left > 293 { *left - 1 } else { 300 },
        }
        out.set_timer(timer, 1.s())
    }
}

fn ready() -> Goal<Grace> {
    Goal::node("ready", "It is ready.", |node: &Node<Grace>| node.state == 0)
}

fn grace(protocol: Grace, goal: Goal<Grace>) -> Scenario<Grace> {
    Scenario::new("grace", protocol, 1).faults(CRASH).simulation(progress(goal))
}

#[test]
fn a_countdown_is_not_stuck() {
    for protocol in [Grace::InState, Grace::InTimer] {
        assert_undecided(sample(&grace(protocol, ready()), 50), "Goal::within");
        sample(&grace(protocol, ready().within(400.s())), 10).assert_holds();
        sample(&grace(protocol, ready().within(200.s())), 10).assert_violates("ready");
    }
    let slow = Plan { latency: Latency::Constant(1.s()), ..Plan::fault_free(1.s()) };
    let options = SimulationOptions::new(1, 1).plan(slow);
    assert_undecided(grace(Grace::InMessages, ready()).simulate_using(&options), "Goal::within");
}

#[test]
fn a_cycle_is_stuck_until_the_default_deadline() {
    let stuck = sample(&grace(Grace::Never, ready()), 10);
    let reason = &stuck.assert_violates("ready").reason;
    assert!(reason.contains("the default deadline of 200s"), "{reason}");
    let folder = keep("cycle", stuck, "ready");
    splitbrain::testing::assert_reproduces(&folder, &[grace(Grace::Never, ready())]);
}

#[test]
fn a_stall_of_format_1_keeps_its_deadline() {
    let stuck = sample(&grace(Grace::Never, ready()), 10);
    let mut json = serde_json::to_value(stuck.assert_violates("ready")).unwrap();
    let replay = |json: &serde_json::Value| {
        let file = Counterexample::<Grace>::parse(&json.to_string(), "stall").unwrap();
        file.replay(&grace(Grace::InState, ready()))
    };
    assert!(matches!(replay(&json), Replay::WentAnotherWay(_)));

    json["version"] = 1.into();
    json.as_object_mut().unwrap().remove("requests");
    json["run"]["plan"].as_object_mut().unwrap().remove("rules");
    let Replay::Breaks { violation, .. } = replay(&json) else { panic!("it does not stall") };
    assert!(violation.reason.starts_with("not within 20s"), "{}", violation.reason);
}

#[test]
fn a_limit_stops_a_run_whose_clients_have_no_request_left() {
    static BEATS: AtomicU64 = AtomicU64::new(0);
    const LIMIT: u64 = 3_000;

    /// Answers each request at once, and has a heartbeat.
    #[data(Saved)]
    struct Heartbeat;

    impl Protocol for Heartbeat {
        type State = ();
        type Message = Nothing;
        type Timer = ();
        type Input = ();
        type Event = ();
        fn start(&self, out: &mut Outbox<Self>) {
            out.set_timer((), 20.ms());
        }
        fn on_message(&self, (): &mut (), _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
        fn on_input(&self, (): &mut (), (): (), out: &mut Outbox<Self>) {
            out.emit(());
        }
        fn on_timeout(&self, (): &mut (), (): (), out: &mut Outbox<Self>) {
            BEATS.fetch_add(1, Relaxed);
            out.set_timer((), 20.ms());
        }
    }

    struct Limit;

    impl Observer for Limit {
        fn look(&mut self, _: &Progress<'_>) -> Option<String> {
            None
        }
        fn interrupt(&self, _: Duration) -> Interrupt {
            Interrupt::when(|| (BEATS.load(Relaxed) >= LIMIT).then(|| "the limit".to_string()))
        }
    }

    for repeats in [false, true] {
        BEATS.store(0, Relaxed);
        let config = progress(any_event()).lasts(2.s(), 20.s()).repeats(repeats);
        let scenario = Scenario::new("beats", Heartbeat, 1).client([(To::Any, ())]);
        simulate(&scenario.simulation(config), &Campaign::new(10_000, 1), &mut Limit).unwrap();
        let beats = BEATS.load(Relaxed);
        assert!((LIMIT..2 * LIMIT).contains(&beats), "{beats}");
    }
}

/// Calls n1 with a timeout of 200 ms. Each attempt has a new number.
#[data(Saved)]
struct Call;

fn attempt((number, open): &mut (u32, bool), out: &mut Outbox<Call>) {
    (*number, *open) = (*number + 1, true);
    out.send(NodeId(1), *number);
    out.set_timer((), 200.ms());
}

impl Protocol for Call {
    type State = (u32, bool);
    type Message = u32;
    type Timer = ();
    type Input = u32;
    type Event = u32;
    fn start(&self, _: &mut Outbox<Self>) -> (u32, bool) {
        (0, false)
    }
    fn accepts(&self, _: NodeId, state: &(u32, bool), _: &u32) -> bool {
        !state.1
    }
    fn on_input(&self, state: &mut (u32, bool), _: u32, out: &mut Outbox<Self>) {
        attempt(state, out)
    }
    fn on_timeout(&self, state: &mut (u32, bool), _: (), out: &mut Outbox<Self>) {
        attempt(state, out)
    }
    fn on_message(
        &self,
        state: &mut (u32, bool),
        from: NodeId,
        number: u32,
        out: &mut Outbox<Self>,
    ) {
        if out.me() == NodeId(1) {
            return out.send(from, number);
        }
        if *state == (number, true) {
            state.1 = false;
            out.cancel_timer(());
            out.emit(1)
        }
    }
}

#[test]
fn a_latency_that_nobody_declared_is_no_violation() {
    let call = Scenario::new("call", Call, 2).client([(at(0), 1)]);
    sample(&call.clone().invariant(answered()), 100).assert_holds();
    sample(&call.clone().simulation(progress(any_event())), 100).assert_holds();
    sample(&call.clone().simulation(progress(any_event().within(1.s()))), 100).assert_holds();

    let declared = progress(any_event().within(60.s())).recovery_latency(10.s());
    sample(&call.clone().simulation(declared), 100).assert_violates("served");
    let written = Plan { latency: Latency::Constant(150.ms()), ..Plan::fault_free(1.s()) };
    let within = call.simulation(progress(any_event().within(60.s())));
    let plan = Plan { workload: Workload { repeats: true, ..Workload::default() }, ..written };
    within.simulate_using(&SimulationOptions::new(1, 1).plan(plan)).assert_violates("served");
}
