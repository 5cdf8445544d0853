//! What a check leaves out either changes its verdict or is printed with it.

use splitbrain::conformance::{Handlers, Log, Response, System, TestStep, log_of};
use splitbrain::data;
use splitbrain::engine::NoObserver;
use splitbrain::explore::{Limits, distinct_counterexamples};
use splitbrain::invariants::{Counter, LinearizableRequests};
use splitbrain::report::{ExploreReport, SimulateReport};
use splitbrain::settings::Clocks;
use splitbrain::simulate::{
    Campaign, Fault, FaultKinds, MinAvailable, Plan, Plans, SimulationConfig, TimedFault, run,
};
use splitbrain::*;
use test_support::deadline::TimedCommand;
use test_support::engine::{require, run_campaign, run_search};
use test_support::golden::{line_with, pin, pin_lines, pin_panic};

use crate::testing::ring::assert_contains;

type Payload = Option<Option<u8>>;

/// n0 sends n1 a message at each input and at its first timeout, and gives up at its second.
#[data(Saved)]
struct Sender {
    /// Whether each message is sent back, so that one is always in flight.
    echoes: bool,
}

impl Protocol for Sender {
    /// Whether n0 has given up, or n1 has received `Some(None)`.
    type State = bool;
    type Message = Payload;
    type Timer = bool;
    type Input = Payload;
    type Event = Nothing;
    fn start(&self, out: &mut Outbox<Self>) -> bool {
        if out.me() == NodeId(0) {
            out.set_timer(false, 10.ms());
        }
        false
    }
    fn on_timeout(&self, gave_up: &mut bool, is_second: bool, out: &mut Outbox<Self>) {
        *gave_up = is_second;
        if !is_second {
            out.send(NodeId(1), Some(None));
            out.set_timer(true, 1.s());
        }
    }
    fn on_input(&self, _: &mut bool, payload: Payload, out: &mut Outbox<Self>) {
        out.send(NodeId(1), payload);
    }
    fn on_message(&self, has: &mut bool, from: NodeId, payload: Payload, out: &mut Outbox<Self>) {
        *has |= payload.is_some();
        if self.echoes {
            out.send(from, None);
        }
    }
    fn restart(&self, has: &bool, _: &mut Outbox<Self>) -> bool {
        *has
    }
}

fn sender() -> Scenario<Sender> {
    Scenario::new("sender", Sender { echoes: false }, 2).may_crash([NodeId(1)]).goal(Goal::nodes(
        "arrived",
        "It arrives.",
        |_, nodes| nodes[1].state,
    ))
}

fn has_arrived(_: &Sender, nodes: &Nodes<Sender>) -> InvariantResult {
    require(nodes[1].state, "n1 has nothing")
}

fn never_arrives() -> Invariant<Sender> {
    Invariant::nodes("never", "It never arrives.", |_, nodes| {
        require(!nodes[1].state, "it has arrived")
    })
}

fn converging(check: fn(&Sender, &Nodes<Sender>) -> InvariantResult) -> Scenario<Sender> {
    sender().links(Links::Fifo).invariant(Invariant::converges("it", "It does.", 3.s(), check))
}

fn explored_notes<P: Saved>(scenario: &Scenario<P>) -> String {
    let explored = run_search(scenario, &Limits::default());
    ExploreReport::of(scenario, &explored, &mut NoObserver).untested.join("\n")
}

fn simulated(scenario: &Scenario<Sender>, campaign: &Campaign) -> SimulateReport {
    let simulated = run_campaign(scenario, campaign);
    SimulateReport::of(scenario, campaign, &simulated, None, &mut NoObserver)
}

fn simulated_notes(scenario: &Scenario<Sender>) -> String {
    simulated(scenario, &Campaign::new(20, 1)).untested.join("\n")
}

fn with_plan(plan: Plan) -> Campaign {
    Campaign { plans: Plans::Given(Box::new(plan)), ..Campaign::new(2, 1) }
}

#[test]
fn convergence_loses_a_message_to_a_node_that_is_down_only_with_drops() {
    for (drops, plain) in [(0, false), (0, true), (1, false), (1, true)] {
        let faults = Faults { crashes: 1, restarts: 1, drops, ..Faults::NONE };
        let scenario = converging(has_arrived).faults(faults);
        let verdict =
            run_search(&scenario, &Limits { reference: plain, ..Limits::default() }).verdict;
        assert_eq!(u16::from(verdict.exit_code()), drops, "{verdict}");
    }
}

#[test]
fn convergence_is_checked_in_a_run_that_is_never_quiescent() {
    let verdict = |mut scenario: Scenario<Sender>| {
        scenario.protocol.echoes = true;
        simulated(&scenario, &with_plan(Plan::fault_free(100.ms()))).verdict
    };
    let gives_up = converging(|_, nodes| require(nodes[0].state, "it waits"));
    assert!(verdict(gives_up).holds());
    pin(&verdict(converging(|_, _| violated("never"))));
    // A shard reports this count.
    let mut never = converging(|_, _| violated("never"));
    never.protocol.echoes = true;
    assert!(run(&never, &Plan::fault_free(100.ms()), 1).recovery_undecided);
}

fn waiting() -> Scenario<Sender> {
    sender().timers_wait_for("timers wait", |_| true, |_, _| true)
}

#[test]
fn a_message_to_a_permanently_crashed_node_is_not_lost_and_holds_back_no_timer() {
    let gives_up = Goal::<Sender>::nodes("gives-up", "n0 gives up.", |_, nodes| nodes[0].state);
    let scenario = waiting().simulation(SimulationConfig::default().progress(gives_up));
    let plan = Plan::fault_free(2.s()).fault(1.ms(), TimedFault::FOREVER, Fault::Crash(NodeId(1)));
    assert_eq!(run(&scenario, &plan, 1).tally.cut, 0);

    let crash = Faults { crashes: 1, ..Faults::NONE };
    let scenario = scenario.may_crash([NodeId(1)]).faults(crash);
    scenario.simulate(200, 1).assert_holds();
}

#[test]
fn faults_that_are_left_out_or_limited_are_noted() {
    let all = || SimulationConfig::default().fault_kinds(FaultKinds::ALL);
    pin(&simulated_notes(&sender().simulation(all())));
    let clocks = Clocks { of: vec![NodeId(0), NodeId(1)], until: 2, apart: 1, tick: 1.s() };
    pin(&simulated_notes(&sender().simulation(all()).clocks(clocks)));
    let keeps = sender().simulation(SimulationConfig::default().keeps(MinAvailable::AtLeast(1)));
    pin(&simulated_notes(&keeps));
    let plan = Plan::from_toml("stormy = \"1s\"\nloss = 900000\nnetwork = \"local\"");
    let notes = simulated(&sender(), &with_plan(plan.expect("a plan"))).untested;
    pin_lines(&notes);
}

#[test]
fn the_limits_of_a_recovery_check_are_noted() {
    let recovers =
        Invariant::recovers("arrives", "It arrives.", RecoveryConfig::default(), has_arrived);
    let mut scenario = sender().invariant(recovers);
    pin(&explored_notes(&scenario));
    pin(&simulated_notes(&scenario));
    scenario.nodes = 3;
    let byzantine = scenario.with_byzantine([(NodeId(2), vec![None])]);
    pin(&explored_notes(&byzantine));
}

#[data(Saved)]
struct FixedTerm;

impl Protocol for FixedTerm {
    type State = u32;
    type Message = Nothing;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;
    fn start(&self, out: &mut Outbox<Self>) -> u32 {
        out.set_timer((), 1.s());
        1
    }
    fn on_message(&self, _: &mut u32, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
    fn on_timeout(&self, _: &mut u32, (): (), _: &mut Outbox<Self>) {}
    fn terms_in_state(&self, term: &mut u32, terms: &mut Terms<'_>) {
        terms.current(term);
    }
}

#[test]
fn the_assumption_about_declared_terms_is_noted() {
    let fires = Invariant::<FixedTerm>::recovers(
        "fires",
        "It fires.",
        RecoveryConfig::default(),
        |_, nodes| require(!nodes[0].has_set(&()), "it is set"),
    );
    let scenario = Scenario::new("term", FixedTerm, 1).invariant(fires);
    pin(&explored_notes(&scenario));
}

#[data(Saved)]
struct CountsTo(u32);

impl Transitions for CountsTo {
    type State = u32;
    type Action = ();
    const STORAGE: StateStorage<u32> = StateStorage::COMPACT;
    fn first(&self) -> Vec<u32> {
        vec![0]
    }
    fn next(&self, count: &u32, enabled: &mut Enabled<'_, Self>) {
        if *count < self.0 {
            enabled.add((), |count| *count += 1);
        }
    }
}

#[test]
fn a_partial_check_of_determinism_is_noted() {
    let counts = |last| {
        Scenario::of("counts", CountsTo(last)).sometimes("one", "One.", |_, count| *count == 1)
    };
    pin(&explored_notes(&counts(10_001)));
    pin(&explored_notes(&counts(9)));
    pin(&simulated_notes(&sender()));
    let twice = simulated(&sender(), &Campaign { twice: true, ..Campaign::new(2, 1) });
    pin_lines(&twice.untested);
}

#[test]
fn the_responses_that_a_monitor_ignores_are_noted() {
    let monitor = vec![LinearizableRequests::<Counter>::default()];
    // A check that exercises no monitor at all is vacuous, and has no such notes.
    let scenario = sender()
        .client([(To::Node(NodeId(0)), None)])
        .invariant(Invariant::history("watched", "It is.", (), |(), _| Ok(())))
        .invariant(Invariant::history("linear", "It is.", monitor, |_, _| Ok(())));
    pin(&explored_notes(&scenario));
}

#[test]
fn an_explored_counterexample_with_a_timeout_says_that_delays_are_ignored() {
    let scenario = sender().invariant(never_arrives());
    pin(&explored_notes(&scenario));
    pin_panic(|| scenario.explore().assert_holds());
    pin(&explored_notes(&sender()));
}

#[test]
fn the_search_for_distinct_counterexamples_obeys_the_memory_limit() {
    let scenario = sender().invariant(never_arrives());
    let found = |bytes| {
        let limits = Limits { bytes, ..Limits::default() };
        distinct_counterexamples(&scenario, "never", 1, &limits, &mut NoObserver)
            .expect("a valid scenario")
            .len()
    };
    assert_eq!((found(None), found(Some(1))), (1, 0));
}

#[test]
fn generated_tests_feed_a_nested_option() {
    let scenario = sender().client([(To::Node(NodeId(0)), Some(None))]);
    scenario.generate_tests().suite.assert_passes(|_| Handlers::new(scenario.protocol.clone(), 2));
}

#[test]
fn a_log_with_a_nested_option_conforms_and_says_what_was_not_compared() {
    let steps = [
        Step::new(NodeId(0), Act::Input { client: ClientId(0), input: Some(None) }),
        Step::new(NodeId(1), Act::Deliver { from: NodeId(0), message: Some(None) }),
        Step::new(NodeId(0), Act::Timeout(false)),
    ];
    let scenario = sender().invariant(Invariant::nodes("any", "Any.", |_, _| Ok(())));
    let log = |length| log_of(&scenario, &steps[..length]).expect("a run");
    let check_log = |log: String| scenario.check_log(&Log::new("log", log).always("all"));
    check_log(log(2)).assert_conforms();
    check_log(log(2).replace(r#"{"$explicit":[null]}"#, "null")).assert_does_not_conform();
    pin(&check_log(log(3)));
}

#[test]
fn generated_tests_print_what_was_not_compared() {
    let mut test = std::process::Command::new(std::env::current_exe().expect("this program"));
    let output = test
        .args(["generated_tests_pass_without_states", "--ignored", "--nocapture"])
        .output_in_time();
    let printed = String::from_utf8(output.expect("it runs").stderr).expect("text");
    pin(line_with(&printed, ": state"));
    assert_contains(&printed, "`Some(None)`");
}

#[test]
#[ignore = "run by `generated_tests_print_what_was_not_compared`"]
fn generated_tests_pass_without_states() {
    sender().generate_tests().suite.assert_passes(|_| {
        let mut nodes = Handlers::new(Sender { echoes: false }, 2);
        move |step: &TestStep| Ok(Response { state: None, events: None, ..nodes.step(step)? })
    });
}
