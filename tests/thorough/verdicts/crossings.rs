//! Where two of the rules meet. Each system is one function of its node's number and what happens to it.

use splitbrain::settings::Clocks;
use splitbrain::simulate::FaultKinds;

use super::*;

const N0: NodeId = NodeId(0);
const N1: NodeId = NodeId(1);

#[data(Saved, Copy)]
enum System {
    /// n0 forwards each input to n1, which counts.
    Forwards,
    /// n1 answers the requests of n0, whose client waits.
    Calls,
    /// An input starts an exchange of messages that never ends.
    Bounces,
    /// A timeout must not precede the answer, although it is due at once.
    Hurries,
    /// A flush after 10 ms must precede an eviction after 50 ms.
    Flushes,
    /// It polls its clock until tick 120.
    Expires,
}

#[data(Default)]
struct State {
    is_open: bool,
    is_broken: bool,
    count: u32,
}

impl Protocol for System {
    type State = State;
    type Message = u32;
    type Timer = u8;
    type Input = u32;
    type Event = u32;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        if matches!(self, System::Hurries | System::Expires) && out.me() == N0 {
            out.set_timer(0, 100.ms());
        }
        State { is_open: matches!(self, System::Hurries | System::Expires), ..State::default() }
    }

    fn on_input(&self, state: &mut State, input: u32, out: &mut Outbox<Self>) {
        state.is_broken |= std::mem::replace(&mut state.is_open, true);
        if *self == System::Flushes {
            out.set_timer(0, 50.ms());
            out.set_timer(1, 10.ms());
        }
        out.send(N1, input);
    }

    fn on_message(&self, state: &mut State, from: NodeId, value: u32, out: &mut Outbox<Self>) {
        match (self, from) {
            (System::Forwards | System::Flushes, _) => state.count = (state.count + 1).min(2),
            (System::Bounces, _) | (_, N0) => out.send(from, value),
            _ => {
                state.is_open = false;
                out.cancel_timer(1);
                out.emit(value);
            }
        }
    }

    fn on_timeout(&self, state: &mut State, timer: u8, out: &mut Outbox<Self>) {
        match (self, timer) {
            (System::Expires, _) if out.now() < 120 => out.set_timer(0, 100.ms()),
            (System::Expires, _) | (System::Flushes, 1) => state.is_open = false,
            (System::Hurries, 0) => {
                out.send(N1, 0);
                out.set_timer(1, 0.ms());
            }
            _ => state.is_broken |= state.is_open,
        }
    }

    fn awaited_answers(&self) -> Option<fn(&u32) -> Option<(ClientId, u32)>> {
        (*self == System::Calls).then_some(|number| Some((ClientId(0), *number)))
    }
}

fn pair(system: System, requests: u32) -> Scenario<System> {
    let scenario = Scenario::new("pair", system, 2);
    match requests {
        0 => scenario,
        _ => scenario.client((0..requests).map(|number| (at(0), number))),
    }
}

fn is_done(_: &System, nodes: &Nodes<System>) -> InvariantResult {
    require(!nodes[0].state.is_open && !nodes[0].state.is_broken, "it is not done")
}

fn converges() -> Invariant<System> {
    Invariant::converges("done", "", 5.s(), is_done)
}

fn finishes() -> SimulationConfig<System> {
    progress(Goal::nodes("done", "", |system, nodes| is_done(system, nodes).is_ok())).repeats(false)
}

fn unbroken() -> Invariant<System> {
    Invariant::<System>::nodes("unbroken", "", |_, nodes| require(!nodes[0].state.is_broken, ""))
}

fn after_a_request(system: System, requests: u32) -> Scenario<System> {
    let request = Step::new(N0, Act::Input { client: ClientId(0), input: 0 });
    pair(system, requests).after("a request", vec![request])
}

#[test]
fn converges_obeys_timing_assumptions() {
    let hurries = pair(System::Hurries, 0).invariant(converges());
    hurries.explore().assert_violates("done");
    hurries.timers_wait_for("sync", |timer| *timer == 1, |_, _| true).explore().assert_holds();
}

#[test]
fn converges_does_not_hold_if_messages_never_stop() {
    assert_no_pass(pair(System::Bounces, 1).invariant(converges()).explore());
    pair(System::Calls, 1).invariant(converges()).explore().assert_holds();
}

#[test]
fn timers_that_wait_keep_their_order() {
    let flushes = pair(System::Flushes, 1).timers_wait_for("sync", |_| true, |_, _| true);
    sample(&flushes.simulation(finishes()), 1000).assert_holds();
}

#[test]
fn clocks_continue_from_the_ticks_of_a_prefix() {
    let expires = |deadline| {
        let config = finishes().lasts(1.s(), deadline).fault_kinds(FaultKinds::NONE);
        Scenario::new("lease", System::Expires, 1)
            .clocks(Clocks { of: vec![N0], until: 130, apart: 1, tick: 100.ms() })
            .after("10 s", vec![Step::new(N0, Act::Tick); 100])
            .simulation(config)
    };
    sample(&expires(5.s()), 20).assert_holds();
    sample(&expires(100.ms()), 20).assert_violates("done");
}

#[test]
fn the_messages_of_a_prefix_can_be_lost_and_duplicated() {
    let calls = after_a_request(System::Calls, 1).simulation(finishes());
    sample(&calls, 200).assert_holds();
    sample(&calls.faults(DROP), 200).assert_violates("done");

    let once =
        Invariant::<System>::nodes("once", "", |_, nodes| require(nodes[1].state.count < 2, ""));
    let forwards = after_a_request(System::Forwards, 1).invariant(once);
    sample(&forwards, 200).assert_holds();
    sample(&forwards.faults(Faults { duplicates: 1, ..Faults::NONE }), 200).assert_violates("once");
}

#[test]
fn any_node_of_a_prefix_may_be_the_one_that_stays_down() {
    for node in [N0, N1] {
        let is_up = Goal::<System>::nodes_capturing("up", "", move |_, nodes| nodes[node].up);
        let scenario = Scenario::new("three", System::Forwards, 3)
            .faults(Faults { crashes: 2, restarts: 1, ..Faults::NONE })
            .after("two crashes", [N0, N1].map(|node| Step::new(node, Act::Crash)).to_vec());
        sample(&scenario.simulation(progress(is_up)), 50).assert_violates("up");
    }
}

#[test]
fn a_client_gives_up_a_lost_request_without_a_progress_goal() {
    let calls = pair(System::Calls, 3).invariant(unbroken());
    sample(&calls, 200).assert_holds();
    sample(&calls.faults(DROP), 200).assert_violates("unbroken");
}

#[test]
fn a_failure_detector_has_no_requests() {
    let scenario = pair(System::Calls, 1)
        .client([(at(0), 9)])
        .input_guard_about(|_| N1, |input, node| *input != 9 || !node.up)
        .simulation(progress(any_event()));
    assert_undecided(sample(&scenario, 20), "responds");
}

#[test]
fn without_timers_the_latency_fits_the_deadline() {
    let config = progress(any_event().within(100.ms())).repeats(true);
    let echo = |config| Scenario::new("echo", Echo, 2).client([(at(0), ())]).simulation(config);
    sample(&echo(config.clone()), 200).assert_holds();
    let slow = sample(&echo(config.recovery_latency(1.s())), 200);
    assert!(matches!(slow.verdict, Verdict::Violated { .. }), "{}", slow.verdict);
}

/// n0 emits an event after one round trip.
#[data(Saved)]
struct Echo;

impl Protocol for Echo {
    type State = ();
    type Message = ();
    type Timer = Nothing;
    type Input = ();
    type Event = u32;
    fn start(&self, _: &mut Outbox<Self>) {}
    fn on_input(&self, (): &mut (), (): (), out: &mut Outbox<Self>) {
        out.send(N1, ())
    }
    fn on_message(&self, (): &mut (), from: NodeId, (): (), out: &mut Outbox<Self>) {
        if from == N0 { out.send(N0, ()) } else { out.emit(0) }
    }
}
