//! `Scenario::check` on drafts without bounds.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use splitbrain::catalog::{Request, Scenarios};
use splitbrain::engine::NoObserver;
use splitbrain::explore::ExploreOptions;
use splitbrain::internal::check::{CheckRequest, ModelCheck, ModelReport};
use splitbrain::report::Assumption;
use splitbrain::report::PropertyStatus::{Proved, Sampled};
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::testing::{CheckOptions, Checked};
use splitbrain::*;
use test_support::engine::require;
use test_support::golden::{panic_message, pin};

/// n0 retries a request until n1 acknowledges it.
#[data(Saved, Copy)]
enum Retry {
    Plain,
    /// n0 counts its attempts.
    Counting,
    /// n0 counts the answers, and asks twice more after each.
    Storm,
}

#[data(Default)]
struct State {
    requests: u32,
    attempts: u32,
    is_waiting: bool,
    is_done: bool,
}

#[data(Saved)]
enum Message {
    Request,
    Ack,
}

#[data(Saved)]
enum Timer {
    Resend(u8),
    Once,
}

fn request(out: &mut Outbox<Retry>) {
    out.send(NodeId(1), Message::Request);
    out.set_timer(Timer::Resend(0), 100.ms());
}

impl Protocol for Retry {
    type State = State;
    type Message = Message;
    type Timer = Timer;
    type Input = ();
    type Event = Nothing;
    fn start(&self, out: &mut Outbox<Self>) -> State {
        out.set_timer(Timer::Once, 1.s());
        State::default()
    }
    fn on_input(&self, state: &mut State, (): (), out: &mut Outbox<Self>) {
        state.requests += 1;
        state.is_waiting = true;
        request(out);
    }
    fn on_timeout(&self, state: &mut State, timer: Timer, out: &mut Outbox<Self>) {
        if timer != Timer::Once && state.is_waiting {
            state.attempts += u32::from(*self == Retry::Counting);
            request(out);
        }
    }
    fn on_message(
        &self,
        state: &mut State,
        from: NodeId,
        message: Message,
        out: &mut Outbox<Self>,
    ) {
        (state.is_done, state.is_waiting) = (true, false);
        if message == Message::Request {
            out.send(from, Message::Ack);
        } else if *self == Retry::Storm {
            state.attempts += 1;
            (0..2).for_each(|_| out.send(from, Message::Request));
        }
    }
}

fn draft(protocol: Retry) -> Scenario<Retry> {
    Scenario::new("retry", protocol, 2)
        .names(&["client", "server"])
        .client([(To::Node(NodeId(0)), ())])
        .invariant(Invariant::<Retry>::node("once", "One request.", |_, _, node| {
            require(node.state.requests < 2, "two")
        }))
        .goal(Goal::<Retry>::nodes("done", "It is answered.", |_, nodes| nodes[0].state.is_done))
}

fn answered() -> Invariant<Retry> {
    Invariant::<Retry>::recovers("answered", "Always.", RecoveryConfig::default(), |_, nodes| {
        require(!nodes[0].state.is_waiting, "it waits")
    })
}

fn brief() -> CheckOptions {
    CheckOptions::new().budget(0.01)
}

fn failure<P: Saved>(checked: &Checked<P>) -> String {
    panic_message(|| checked.assert_holds())
}

#[test]
fn safety_holds_with_unbounded_retries() {
    let checked = draft(Retry::Plain).check();
    checked.assert_holds();
    assert_eq!(checked.facts().properties, [("once", Proved)]);
    assert!(checked.covered.states > 0 && checked.covered.runs > 0);
}

#[test]
fn an_unfinished_search_is_no_pass_and_its_advice_gives_one() {
    let scenario = draft(Retry::Plain).invariant(answered());
    let checked = scenario.check_using(&brief());
    assert_eq!(checked.verdict.exit_code(), 3);
    assert_eq!(checked.facts().properties, [("once", Proved), ("answered", Sampled)]);
    pin(&failure(&checked));
    let advice = ".timer(\"Resend timeouts\", |timer| matches!(timer, Timer::Resend { .. }), \
                  splitbrain::settings::TimerBound::Times(3))";
    assert_eq!(checked.facts().suggested_bounds, [advice]);
    let is_resend = |timer: &Timer| matches!(timer, Timer::Resend { .. });
    scenario.timer("resends", is_resend, TimerBound::Times(3)).check_using(&brief()).assert_holds();
}

#[test]
fn the_result_names_the_counter_and_does_not_depend_on_threads() {
    let message = |threads| failure(&draft(Retry::Counting).check_using(&brief().threads(threads)));
    let first = message(1);
    assert!(first.contains("`attempts` of client") && first.contains("timer `Resend`"), "{first}");
    assert_eq!(message(2), first);
}

#[test]
fn a_storm_of_messages_ends_with_the_budget() {
    let checked = draft(Retry::Storm).check_using(&brief());
    assert_eq!(checked.facts().properties, [("once", Sampled)]);
    assert!(failure(&checked).contains("the budget was too small to finish"));
    assert!(failure(&checked).contains("without any timeout"));
    assert!(checked.facts().suggested_bounds.iter().any(|call| call.starts_with(".depth(")));
}

#[test]
#[ignore = "slow"]
fn repeated_forgeries_get_their_own_bound() {
    let mut honest = draft(Retry::Storm);
    honest = honest.without_clients();
    let checked = honest.with_byzantine([(NodeId(1), vec![Message::Ack])]).check_using(&brief());
    assert_eq!(checked.facts().suggested_bounds, [".max_forgeries(128)"]);
}

#[test]
fn a_violation_says_whether_it_is_beyond_the_bounds() {
    let scenario = |timeouts| {
        let few = Invariant::<Retry>::node("few", "Few attempts.", |_, _, node| {
            require(node.state.attempts < 3, "three")
        });
        draft(Retry::Counting).invariant(few).timer("all", |_| true, TimerBound::Times(timeouts))
    };
    let (beyond, within) = (scenario(2).check(), scenario(3).check());
    assert_eq!(beyond.assert_violates("few").steps, within.assert_violates("few").steps);
    assert!(matches!(beyond.facts().exceeded_bounds[..], [Assumption::Timer { .. }]));
    assert!(failure(&beyond).contains("beyond the bounds of the search (all fire at most 2"));
    assert_eq!(within.facts().exceeded_bounds, []);
    scenario(2).check_using(&brief().no_simulation()).assert_holds();
}

#[test]
fn no_more_nodes_stay_down_than_the_budget_allows() {
    let check = |crashes| {
        let up = Invariant::nodes("up", "One is up.", |_, nodes: &Nodes<Retry>| {
            require(nodes.iter().any(|node| node.up), "none")
        });
        draft(Retry::Plain).faults(Faults { crashes, ..Faults::NONE }).invariant(up).check()
    };
    check(1).assert_holds();
    check(2).assert_violates("up");
}

#[test]
fn inputs_repeat_only_on_request() {
    let check = |config| draft(Retry::Plain).simulation(config).check();
    check(SimulationConfig::default().fault_kinds(FaultKinds::NONE)).assert_holds();
    check(SimulationConfig::default().repeats(true)).assert_violates("once");
}

#[test]
fn a_pass_says_how_to_repeat_inputs_and_a_counterexample_that_it_does() {
    let silent = SimulationConfig::default().fault_kinds(FaultKinds::NONE);
    pin(&draft(Retry::Plain).simulation(silent.clone()).check().verdict);
    for config in [silent, SimulationConfig::default().repeats(false)] {
        let scenario = draft(Retry::Plain).simulation(config);
        let checked = scenario.check_using(&CheckOptions::new().repeats(true));
        checked.assert_violates("once");
        assert!(failure(&checked).contains("c0 repeats its inputs"));
    }
}

#[test]
fn requested_runs_are_those_of_simulate() {
    let options = CheckOptions::new().runs(30).seed(5);
    draft(Retry::Plain).check_using(&options.clone().repeats(true)).assert_violates("once");
    let once = draft(Retry::Plain).simulation(SimulationConfig::default().repeats(false));
    let (checked, simulated) = (once.check_using(&options), once.simulate(30, 5));
    checked.assert_holds();
    assert_eq!((checked.covered.runs, checked.covered.steps), (30, simulated.covered.steps));
    let without_time = once.check_using(&options.time(std::time::Duration::ZERO));
    assert_eq!(without_time.verdict.exit_code(), 3);
}

/// Returns the findings of the command line at its budget, if there are any before the first result.
fn findings(model: Scenarios<Retry>) -> Option<report::Facts> {
    let mut request = CheckRequest::default();
    (request.budget, request.reduce, request.runs) = (0.01, false, Some(5));
    request.repeats = Some(false);
    let mut check = ModelCheck::new(&model, &Request::default(), &request).unwrap();
    while check.next_turn(false).is_some() {
        if let Some(ModelReport::Unfinished(facts)) = check.take_turn(&mut NoObserver).unwrap() {
            return Some(facts);
        }
    }
    None
}

#[test]
#[ignore = "slow"]
fn the_command_line_has_the_findings_and_the_advice_of_the_library() {
    let model = || Scenarios::new("retry");
    for scenario in [draft(Retry::Counting), draft(Retry::Plain).invariant(answered())] {
        let checked = scenario.check_using(&brief());
        let found = findings(model().check(scenario)).expect("findings");
        assert_eq!(found.properties, checked.facts().properties);
        // The two give the search other shares of the work, and the advice has its size.
        let masked = |facts: &report::Facts| {
            let text = format!("{:?}", facts.notes);
            let (before, rest) = text.split_once("cut off at").expect("the size of the search");
            [before, rest.split_once("in its queue").expect("its queue").1].concat()
        };
        assert_eq!(masked(&found), masked(checked.facts()));
        assert!(!found.suggested_bounds.is_empty());
    }
    let reducible = findings(model().explore(draft(Retry::Plain))).expect("findings");
    assert_eq!(reducible.properties, [("once", Proved)]);
    pin(&reducible.notes[1]);
    assert_eq!(findings(model().simulate(draft(Retry::Counting))), None);
}

/// Two counters that stop at a limit.
#[data(Saved)]
struct Grid(u16);

/// The number of calls of `next` for the grid whose limit is `COUNTED`.
static EXPANSIONS: AtomicU64 = AtomicU64::new(0);
const COUNTED: u16 = 400;

impl Transitions for Grid {
    type State = [u16; 2];
    type Action = usize;

    fn first(&self) -> Vec<[u16; 2]> {
        vec![[0, 0]]
    }

    fn next(&self, state: &[u16; 2], enabled: &mut Enabled<'_, Self>) {
        EXPANSIONS.fetch_add(u64::from(self.0 == COUNTED), Relaxed);
        for axis in (0..2).filter(|axis| state[*axis] < self.0) {
            enabled.add(axis, |state| state[axis] += 1);
        }
    }
}

fn grid(limit: u16) -> Scenario<Grid> {
    Scenario::of("grid", Grid(limit))
        .always("in-range", "Both are in range.", |grid, state| state[0].max(state[1]) <= grid.0)
        .sometimes("moves", "A counter moves.", |_, state| state[0] > 0)
}

#[test]
#[ignore = "slow"]
fn a_deep_finite_system_is_proved() {
    let checked = grid(500).check();
    checked.assert_holds();
    assert_eq!(checked.covered.states, 251_001);
    pin(&failure(&grid(500).check_using(&brief())));
}

#[test]
#[ignore = "slow"]
fn a_search_continues_in_its_next_turn() {
    grid(COUNTED).explore().assert_holds();
    let once = EXPANSIONS.swap(0, Relaxed);
    grid(COUNTED).check_using(&CheckOptions::new().no_simulation()).assert_holds();
    let in_turns = EXPANSIONS.load(Relaxed);
    assert!(in_turns < once + once / 4, "{in_turns} expansions, against {once}");
}

#[test]
fn a_prefix_applies_to_the_whole_check() {
    let asked = Invariant::nodes("asked", "The request comes first.", |_, nodes: &Nodes<Retry>| {
        require(nodes[0].state.requests > 0 || !nodes[0].timers.is_empty(), "it timed out first")
    });
    let request = Step::new(NodeId(0), Act::Input { client: ClientId(0), input: () });
    let check = |protocol| {
        let scenario = draft(protocol).invariant(asked.clone());
        scenario.after("a request", vec![request.clone()]).check_using(&brief())
    };
    draft(Retry::Plain).invariant(asked.clone()).check().assert_violates("asked");
    let checked = check(Retry::Plain);
    checked.assert_holds();
    assert!(checked.covered.runs > 0);
    let scenario = draft(Retry::Plain).invariant(asked.clone());
    let with_runs =
        scenario.after("a request", vec![request.clone()]).check_using(&brief().runs(30));
    with_runs.assert_holds();
    assert_eq!(with_runs.covered.runs, 30);
    assert!(failure(&check(Retry::Counting)).contains("`attempts` of client"));
}

#[test]
fn what_only_a_simulation_checks_is_no_pass() {
    let progress =
        Goal::<Retry>::nodes("idle", "Nobody waits.", |_, nodes| !nodes[0].state.is_waiting);
    let scenario = draft(Retry::Plain)
        .simulation(SimulationConfig::default().repeats(false).progress(progress));
    let checked = scenario.check_using(&brief());
    assert_eq!(checked.verdict.exit_code(), 3, "{}", checked.verdict);
    assert_eq!(checked.facts().properties, [("once", Proved), ("idle", Sampled)]);

    let request = |_: &Retry, _, number| (number == 0).then_some((To::Node(NodeId(0)), ()));
    let mut scenario = scenario.simulation(SimulationConfig::default().clients(1, request));
    scenario = scenario.without_clients();
    scenario.goals.clear();
    let checked = scenario.check_using(&brief());
    assert_eq!(checked.verdict.exit_code(), 3, "{}", checked.verdict);
    assert_eq!(checked.facts().properties, [("once", Sampled)]);
}

#[test]
fn a_check_without_time_or_memory_is_no_pass() {
    for options in [brief().time(std::time::Duration::ZERO), brief().memory(1)] {
        let checked = draft(Retry::Counting).check_using(&options);
        assert_eq!(checked.verdict.exit_code(), 3);
        assert_ne!(checked.facts().properties, [("once", Proved)]);
    }
}

#[test]
fn an_assertion_prints_the_coverage() {
    let scenario = draft(Retry::Plain).timer("all", |_| true, TimerBound::Times(1));
    let scenario = scenario.goal(Goal::node("down", "Never.", |node| !node.up));
    assert!(scenario.explore().coverage().is_none());
    pin(&failure(&scenario.explore_using(&ExploreOptions::new().coverage())));
}
