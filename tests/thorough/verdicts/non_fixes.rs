//! Edits that only keep a recorded run from happening: other guards, clients or faults.

use splitbrain::testing::{assert_fixed_with, assert_reproduces};
use test_support::golden::{line_with, panic_message};

use super::*;

const N0: NodeId = NodeId(0);
const N1: NodeId = NodeId(1);
const N2: NodeId = NodeId(2);

/// Two clients increment a value without a lock. A later version also counts reads, and is no repair.
#[data(Saved)]
struct Counter<const COUNTS_READS: bool>;

#[data(Default)]
struct State {
    value: u8,
    writes: u8,
    reads: u8,
    is_busy: bool,
}

#[data(Saved)]
enum Message {
    Get,
    Value(u8),
    Put(u8),
    Stored,
}

impl<const COUNTS_READS: bool> Protocol for Counter<COUNTS_READS> {
    type State = State;
    type Message = Message;
    type Timer = Nothing;
    type Input = ();
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> State {
        State::default()
    }

    fn on_input(&self, state: &mut State, _: (), out: &mut Outbox<Self>) {
        state.is_busy = true;
        out.send(N0, Message::Get);
    }

    fn on_message(
        &self,
        state: &mut State,
        from: NodeId,
        message: Message,
        out: &mut Outbox<Self>,
    ) {
        match message {
            Message::Get => {
                state.reads += u8::from(COUNTS_READS);
                out.send(from, Message::Value(state.value));
            }
            Message::Value(value) => out.send(N0, Message::Put(value + 1)),
            Message::Put(value) => {
                (state.value, state.writes) = (value, state.writes + 1);
                out.send(from, Message::Stored);
            }
            Message::Stored => state.is_busy = false,
        }
    }
}

fn counter<const C: bool>() -> Scenario<Counter<C>> {
    Scenario::new("counter", Counter::<C>, 3)
        .client([(To::Node(N1), ())])
        .client([(To::Node(N2), ())])
        .invariant(Invariant::node("sum", "No update is lost.", |_, _, node| {
            require(node.state.value == node.state.writes, "one is")
        }))
        .goal(Goal::node("both", "Both clients write.", |node| node.state.writes == 2))
}

/// A client waits for its own node.
fn loose<const C: bool>() -> Scenario<Counter<C>> {
    counter().input_guard(|nodes, me, _| !nodes[me].state.is_busy)
}

/// A client waits for all nodes, which excludes the race.
fn tight<const C: bool>() -> Scenario<Counter<C>> {
    counter().input_guard(|nodes, _, _| nodes.iter().all(|node| !node.state.is_busy))
}

#[track_caller]
fn assert_guard_refuses<P: Saved>(folder: &Path, scenario: Scenario<P>) {
    let objection = panic_message(|| assert_fixed(folder, &[scenario]));
    let line = line_with(&objection, "an input guard refuses step");
    assert!(line.contains("inconclusive") && line.contains("remove the file"), "{objection}");
}

#[test]
fn a_tighter_guard_is_no_fix_whatever_else_has_changed() {
    let folder = keep("tighter", check(&loose::<false>()), "sum");
    assert_guard_refuses(&folder, tight::<false>());
    assert_reproduces(&folder, &[loose::<true>()]);
    assert_guard_refuses(&folder, tight::<true>());
}

#[test]
fn a_new_guard_is_no_fix_in_any_format() {
    let folder = keep("new-guard", check(&counter::<false>()), "sum");
    assert_guard_refuses(&folder, tight::<false>());

    std::fs::write(folder.join("bug.json"), FORMAT_1).unwrap();
    assert_reproduces(&folder, &[counter::<false>()]);
    assert_guard_refuses(&folder, tight::<false>());
}

const FORMAT_1: &str = r#"{
  "format": "splitbrain-counterexample", "version": 1, "model": "counter", "scenario": "counter",
  "bug": null, "parameters": {}, "nodes": 3, "links": "unordered", "protocol": null,
  "invariant": "sum", "reason": "one is", "found_by": {"engine":"explore"}, "minimality": "locally_minimal",
  "steps": [
    {"node":"n1","act":{"input":{"client":"c0","input":null}}},
    {"node":"n2","act":{"input":{"client":"c1","input":null}}},
    {"node":"n0","act":{"deliver":{"from":"n1","message":"Get"}}},
    {"node":"n0","act":{"deliver":{"from":"n2","message":"Get"}}},
    {"node":"n1","act":{"deliver":{"from":"n0","message":{"Value":0}}}},
    {"node":"n2","act":{"deliver":{"from":"n0","message":{"Value":0}}}},
    {"node":"n0","act":{"deliver":{"from":"n1","message":{"Put":1}}}},
    {"node":"n0","act":{"deliver":{"from":"n2","message":{"Put":1}}}}
  ]
}"#;

/// n1 serves its own requests at once. n0 asks n1, and retries a few times.
#[data(Saved)]
struct Calls {
    /// With `u8::MAX`, it retries until it has an answer.
    retries: u8,
}

impl Protocol for Calls {
    type State = Option<u8>;
    type Message = ();
    type Timer = ();
    type Input = ();
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> Option<u8> {
        None
    }

    fn on_input(&self, left: &mut Option<u8>, _: (), out: &mut Outbox<Self>) {
        if out.me() == N0 {
            *left = Some(self.retries.saturating_add(1));
            self.on_timeout(left, (), out);
        }
    }

    fn on_timeout(&self, left: &mut Option<u8>, _: (), out: &mut Outbox<Self>) {
        if let Some(left @ 1..) = left {
            *left -= u8::from(*left < u8::MAX);
            out.send(N1, ());
            out.set_timer((), 1.s());
        }
    }

    fn on_message(&self, left: &mut Option<u8>, _: NodeId, _: (), out: &mut Outbox<Self>) {
        if out.me() == N1 { out.send(N0, ()) } else { *left = None }
    }
}

fn local(retries: u8) -> Scenario<Calls> {
    let idle =
        Goal::nodes("idle", "No request is pending.", |_: &Calls, nodes| nodes[N0].state.is_none());
    Scenario::new("calls", Calls { retries }, 2)
        .client([(To::Node(N1), ())])
        .simulation(SimulationConfig::default().progress(idle).repeats(false))
}

fn remote(retries: u8) -> Scenario<Calls> {
    local(retries).client([(To::Node(N0), ())])
}

/// A stalled run has no proof, so its fix needs `accept_sample`.
fn assert_stall_is_fixed(folder: &Path, scenario: Scenario<Calls>) {
    assert_fixed_with(folder, &[scenario], options().budget(0.02).accept_sample());
}

#[track_caller]
fn assert_still_stalls(folder: &Path, scenario: Scenario<Calls>) {
    line_with(&panic_message(|| assert_stall_is_fixed(folder, scenario)), "still violates `idle`");
}

fn stall(name: &str, scenario: &Scenario<Calls>) -> PathBuf {
    keep(name, sample(scenario, 200), "idle")
}

#[test]
fn a_stall_keeps_its_clients_and_its_faults() {
    let folder = stall("stall", &remote(0).faults(DROP));
    for retries in [0, 1] {
        for scenario in [remote(retries), local(retries)] {
            assert_still_stalls(&folder, scenario.clone().faults(DROP));
            assert_still_stalls(&folder, scenario);
        }
    }
    let objection = panic_message(|| assert_stall_is_fixed(&folder, local(0)));
    line_with(&objection, "its run still violates");

    for scenario in [remote(u8::MAX).faults(DROP), remote(u8::MAX), local(u8::MAX)] {
        assert_stall_is_fixed(&folder, scenario);
    }
}

#[test]
fn a_stall_keeps_its_generated_requests() {
    fn at_n0(_: &Calls, _: ClientId, number: u32) -> Option<(To, ())> {
        (number == 0).then_some((at(0), ()))
    }
    fn at_n1(_: &Calls, _: ClientId, number: u32) -> Option<(To, ())> {
        (number == 0).then_some((at(1), ()))
    }
    let generating = |retries, request| {
        let scenario = local(retries).without_clients().faults(DROP);
        let config = scenario.simulation_config().clone().clients(1, request);
        scenario.simulation(config)
    };

    let folder = stall("generated-stall", &generating(0, at_n0));
    assert_still_stalls(&folder, generating(0, at_n1));
    assert_stall_is_fixed(&folder, generating(u8::MAX, at_n0));
    assert_stall_is_fixed(&folder, generating(u8::MAX, at_n1));

    // The plan has more clients than the fixed scenario allows.
    fn of_c1(calls: &Calls, client: ClientId, number: u32) -> Option<(To, ())> {
        if client.0 == 1 { at_n0(calls, client, number) } else { at_n1(calls, client, number) }
    }
    let mut two = generating(0, of_c1);
    two.simulation_config_mut().clients = 2;
    let folder = stall("two-generated", &two);
    assert_still_stalls(&folder, generating(0, of_c1));
    assert_stall_is_fixed(&folder, generating(u8::MAX, of_c1));
}

#[test]
fn a_stall_keeps_the_loss_of_messages_to_a_node_that_is_down() {
    let lossy = Faults { drops: 1, ..CRASH };
    let scenario = |faults| remote(0).may_crash([N1]).faults(faults);
    let crash = "duration = \"3s\"\n[[faults]]\nat = \"0s\"\nlasts = \"2900ms\"\nfault = { crash = \"n1\" }";
    let plan = SimulationOptions::new(20, 1).plan(simulate::Plan::from_toml(crash).unwrap());
    let folder = keep("down", scenario(lossy).simulate_using(&plan), "idle");
    assert_still_stalls(&folder, scenario(CRASH));
}

#[test]
fn a_guard_that_keeps_a_run_from_stalling_is_inconclusive() {
    let folder = stall("guarded-stall", &remote(0).faults(DROP));
    let guarded = |retries| remote(retries).faults(DROP).input_guard(|_, me, _| me == N1);
    let objection = panic_message(|| assert_stall_is_fixed(&folder, guarded(0)));
    line_with(&objection, "an input guard refuses step");

    let harmless = remote(u8::MAX).faults(DROP).input_guard(|_, _, _| true);
    assert_stall_is_fixed(&folder, harmless);
}

#[test]
fn a_stall_without_its_requests_needs_as_many_clients() {
    let folder = stall("old-stall", &remote(0).faults(DROP));
    let path = folder.join("bug.json");
    let mut file = counterexample::Counterexample::<Calls>::load(&path).unwrap();
    file.requests = None;
    file.run.as_mut().unwrap().plan.workload.clients = 2;
    file.save(&path).unwrap();

    let objection = panic_message(|| assert_stall_is_fixed(&folder, local(0).faults(DROP)));
    line_with(&objection, "fewer clients than the stalled run");
    assert_stall_is_fixed(&folder, remote(u8::MAX).faults(DROP));
}
