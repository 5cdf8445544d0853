//! `Scenario::check` on drafts without bounds.

use splitbrain::explore::ExploreOptions;
use splitbrain::report::Assumption;
use splitbrain::report::PropertyStatus::{Proved, Sampled, Unproved};
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::testing::{CheckOptions, Checked};
use splitbrain::*;

use crate::golden::{panic_message, pin};
use crate::support::require;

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
    assert_eq!(checked.facts().properties, [("once", Unproved)]);
    assert!(failure(&checked).contains("without any timeout"));
    assert!(checked.facts().suggested_bounds[0].starts_with(".depth("));
}

#[test]
fn repeated_forgeries_get_their_own_bound() {
    let mut honest = draft(Retry::Storm);
    honest.lanes.clear();
    let checked = honest.with_byzantine([(NodeId(1), vec![Message::Ack])]).check_using(&brief());
    assert_eq!(checked.facts().suggested_bounds, [".max_forgeries(3)"]);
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
    assert_eq!(checked.covered.runs, 0);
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
    scenario.lanes.clear();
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
