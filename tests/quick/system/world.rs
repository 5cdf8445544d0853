//! The meaning of each kind of step, as transcripts of what has happened and what is enabled next.

use std::collections::BTreeSet;

use splitbrain::engine::{Replay, SearchState, replay, replay_all};
use splitbrain::explore::Limits;
use splitbrain::settings::{Bound, Clocks, NO_PANIC, TimerBound};
use splitbrain::{Faults, Links, NodeId, Scenario, Step, To, Units, Verdict};
use test_support::engine::run_search;
use test_support::golden::{pin, pin_case};
use test_support::protocols::puppet::{AGAIN, Note, Order, Puppet};

const A: NodeId = NodeId(0);
const B: NodeId = NodeId(1);
const C: NodeId = NodeId(2);

/// Three puppets, and one client for each list of orders; each order is bound to a node.
fn puppets(scripts: &[&[(NodeId, Order)]]) -> Scenario<Puppet> {
    scripts.iter().fold(Scenario::new("puppets", Puppet, 3), |scenario, orders| {
        scenario.client(orders.iter().map(|(node, order)| (To::Node(*node), order.clone())))
    })
}

fn enabled(scenario: &Scenario<Puppet>, state: &SearchState<Puppet>) -> Vec<Step<Puppet>> {
    state.acts(scenario, &mut BTreeSet::new())
}

/// Takes, for each prefix in `labels`, the first enabled step whose description starts with it.
fn steps(scenario: &Scenario<Puppet>, labels: &[&str]) -> Vec<Step<Puppet>> {
    let mut taken = Vec::new();
    for prefix in labels {
        let state = replay_all(scenario, &taken).expect("enabled steps can happen");
        let next = enabled(scenario, &state);
        let is_match = |step: &&Step<Puppet>| step.to_string().starts_with(prefix);
        let step = next.iter().find(is_match);
        taken.push(step.unwrap_or_else(|| panic!("`{prefix}` is not among {next:?}")).clone());
    }
    taken
}

fn state_after(scenario: &Scenario<Puppet>, labels: &[&str]) -> SearchState<Puppet> {
    replay_all(scenario, &steps(scenario, labels)).expect("enabled steps can happen")
}

/// Describes the steps that are enabled after these.
fn next(scenario: &Scenario<Puppet>, labels: &[&str]) -> Vec<String> {
    enabled(scenario, &state_after(scenario, labels)).iter().map(ToString::to_string).collect()
}

/// Returns the bounds that disable a step after these.
fn blocking_bounds(scenario: &Scenario<Puppet>, labels: &[&str]) -> Vec<Bound> {
    let mut bounds = BTreeSet::new();
    state_after(scenario, labels).acts(scenario, &mut bounds);
    bounds.into_iter().collect()
}

fn notes(state: &SearchState<Puppet>, node: NodeId) -> Vec<Note> {
    state.world.nodes[node.index()].state.notes.clone()
}

/// Three numbers in flight from `n0` to `n1`, the first of them twice.
fn three_messages(links: Links) -> Scenario<Puppet> {
    let orders = [2, 1, 2].map(|number| (A, Order::Send(B, number)));
    puppets(&[&orders]).links(links)
}

const SENT: [&str; 3] = ["n0: input", "n0: input", "n0: input"];

/// Returns the steps that send the messages of `three_messages`, followed by `then`.
fn sent<'a>(then: &[&'a str]) -> Vec<&'a str> {
    SENT.iter().copied().chain(then.iter().copied()).collect()
}

#[test]
fn links_deliver_what_they_promise() {
    let (one, two) = ("n1: deliver 1 from n0", "n1: deliver 2 from n0");
    for (links, taken, expected) in [
        (Links::Unordered, vec![], vec![one, two]),
        (Links::Unordered, vec![two], vec![one, two]),
        (Links::Unordered, vec![two, two], vec![one]),
        (Links::Unordered, vec![two, one, two], vec![]),
        (Links::Fifo, vec![], vec![two]),
        (Links::Fifo, vec![two], vec![one]),
        (Links::Fifo, vec![two, one, two], vec![]),
        (Links::Set, vec![], vec![one, two]),
        (Links::Set, vec![two, two, two, one, two], vec![one, two]),
    ] {
        let scenario = three_messages(links);
        assert_eq!(next(&scenario, &sent(&taken)), expected, "{links:?} after {taken:?}");
    }
}

#[test]
fn a_message_that_is_not_deliverable_is_refused_with_the_reason() {
    let scenario = three_messages(Links::Fifo);
    let mut trace = steps(&scenario, &SENT);
    let deliver = |message| splitbrain::Act::Deliver { from: A, message };
    trace.push(Step::new(B, deliver(1)));
    let Replay::WentAnotherWay(detour) = replay(&scenario, &trace, None) else {
        panic!("the second message cannot overtake the first on a FIFO link")
    };
    assert_eq!(detour.at, 3);
    pin(&detour.why);
    let enabled: Vec<String> = detour.enabled.iter().map(ToString::to_string).collect();
    assert_eq!(enabled, ["n1: deliver 2 from n0"]);
}

#[test]
fn drops_and_duplicates_use_up_their_budgets_and_are_then_disabled() {
    let faults = Faults { drops: 1, duplicates: 1, ..Faults::NONE };
    let (lost, twice) = ("n1: drop 2 from n0", "n1: duplicate 2 from n0");
    let scenario = three_messages(Links::Fifo).faults(faults);
    for (taken, cuts, left) in [
        (vec![], vec![], 3),
        (vec![lost], vec![Bound::Drops], 2),
        (vec![twice], vec![Bound::Duplicates], 4),
        (vec![twice, lost], vec![Bound::Drops, Bound::Duplicates], 3),
    ] {
        let labels = sent(&taken);
        assert_eq!(blocking_bounds(&scenario, &labels), cuts, "after {taken:?}");
        let in_flight = state_after(&scenario, &labels).world.mail[B.index()].envelopes().len();
        assert_eq!(in_flight, left, "after {taken:?}");
    }
    let received = state_after(&scenario, &sent(&[twice, "n1: deliver 2", "n1: deliver 2"]));
    assert_eq!(notes(&received, B), vec![Note::Heard(A, 2); 2], "the copy comes right after");
}

#[test]
fn faults_without_a_budget_and_faults_of_set_links_are_not_enabled() {
    let lossy = Faults { drops: 5, duplicates: 5, ..Faults::NONE };
    for (links, faults) in [(Links::Unordered, Faults::NONE), (Links::Set, lossy)] {
        let scenario = three_messages(links).faults(faults);
        let expected = ["n1: deliver 1 from n0", "n1: deliver 2 from n0"];
        assert_eq!(next(&scenario, &SENT), expected, "{links:?}");
        assert_eq!(blocking_bounds(&scenario, &SENT), []);
    }
}

#[test]
fn timers_fire_as_often_as_their_rule_says() {
    let (a, b) = ("n0: timeout 100", "n1: timeout 100");
    let turns = TimerBound::Turns(vec![B, A, B]);
    for (firing, taken, expected, is_cut) in [
        (TimerBound::Any, vec![a, b, a, a], vec![a, b], false),
        (TimerBound::Times(2), vec![a], vec![a, b], false),
        (TimerBound::Times(2), vec![a, b], vec![], true),
        (TimerBound::Times(0), vec![], vec![], true),
        (turns.clone(), vec![], vec![b], true),
        (turns.clone(), vec![b], vec![a], true),
        (turns.clone(), vec![b, a], vec![b], true),
        (turns, vec![b, a, b], vec![], true),
    ] {
        let scenario = puppets(&[&[(A, Order::Set(AGAIN)), (B, Order::Set(AGAIN))]]).timer(
            "periodic",
            |timer| *timer >= AGAIN,
            firing.clone(),
        );
        let labels: Vec<&str> = ["n0: input", "n1: input"].into_iter().chain(taken).collect();
        assert_eq!(next(&scenario, &labels), expected, "{firing} after {labels:?}");
        let cuts = blocking_bounds(&scenario, &labels);
        assert_eq!(cuts.contains(&Bound::Timer(0)), is_cut, "{firing} after {labels:?}");
    }
}

#[test]
fn a_timer_fires_once_and_not_when_it_is_cancelled_or_never_set() {
    let scenario = puppets(&[&[(A, Order::Set(1)), (A, Order::Cancel(1))]]);
    assert_eq!(next(&scenario, &[]), ["n0: input Set(1) of c0"]);
    let set = ["n0: input"];
    assert_eq!(next(&scenario, &set), ["n0: timeout 1", "n0: input Cancel(1) of c0"]);
    assert_eq!(next(&scenario, &["n0: input", "n0: timeout"]), ["n0: input Cancel(1) of c0"]);
    assert_eq!(next(&scenario, &["n0: input", "n0: input"]), [""; 0]);
}

#[test]
fn a_timer_with_a_timing_assumption_waits_only_for_the_named_messages() {
    let scenario = puppets(&[&[
        (A, Order::Set(1)),
        (A, Order::Set(2)),
        (B, Order::Send(A, 7)),
        (B, Order::Send(C, 7)),
    ]])
    .timers_wait_for(
        "answers come before timer 1",
        |timer| *timer == 1,
        |me, flight| flight.to == me && *flight.message == 7,
    );
    let all = ["n0: input", "n0: input", "n1: input", "n1: input"];
    let blocked = ["n0: deliver 7 from n1", "n0: timeout 2", "n2: deliver 7 from n1"];
    assert_eq!(next(&scenario, &all), blocked);
    let answered: Vec<&str> = all.into_iter().chain(["n0: deliver"]).collect();
    let free = ["n0: timeout 1", "n0: timeout 2", "n2: deliver 7 from n1"];
    assert_eq!(next(&scenario, &answered), free);
    let early = steps(&scenario, &all).into_iter();
    let early: Vec<_> = early.chain([Step::new(A, splitbrain::Act::Timeout(1))]).collect();
    pin(&replay_all(&scenario, &early).expect_err("it is held back"));
    pin(&scenario.links(Links::Set).validate().expect_err("nothing ever leaves a set"));
}

#[test]
fn a_client_script_runs_in_order_and_clients_run_concurrently() {
    let [first, second, other] = [Order::Keep(1), Order::Keep(2), Order::Keep(3)];
    let scenario = puppets(&[&[(A, first), (B, second)]])
        .client([(To::Any, other), (To::Any, Order::Keep(4))]);
    let free = ["n0: input Keep(1) of c0", "n0: input Keep(3) of c1", "n1: input Keep(3) of c1"];
    assert_eq!(next(&scenario, &[])[..3], free, "a free input goes anywhere, a bound one to n0");
    let labels = next(&scenario, &["n0: input Keep(1)", "n2: input Keep(3)"]);
    let expected = [
        "n0: input Keep(4) of c1",
        "n1: input Keep(2) of c0",
        "n1: input Keep(4) of c1",
        "n2: input Keep(4) of c1",
    ];
    assert_eq!(labels, expected);
}

#[test]
fn an_input_that_is_not_accepted_is_not_offered() {
    let scenario = puppets(&[&[(B, Order::Send(A, 7))]]).client([(To::Any, Order::OnceHeard)]);
    assert_eq!(next(&scenario, &["n1: input"]), ["n0: deliver 7 from n1"]);
    let received = next(&scenario, &["n1: input", "n0: deliver"]);
    assert_eq!(received, ["n0: input OnceHeard of c1"]);
    let client = splitbrain::ClientId(1);
    let early = Step::new(C, splitbrain::Act::Input { client, input: Order::OnceHeard });
    pin(&replay_all(&scenario, &[early]).expect_err("it is not accepted"));
}

#[test]
fn a_perfect_detector_suspects_only_a_node_that_is_down() {
    let faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };
    let scenario = puppets(&[&[(A, Order::Suspect(B))]]).faults(faults).may_crash([B]).input_guard(
        |nodes, _, order| match order {
            Order::Suspect(node) => !nodes[node.index()].up,
            _ => true,
        },
    );
    assert_eq!(next(&scenario, &[]), ["n1: crash"]);
    assert_eq!(next(&scenario, &["n1: crash"]), ["n0: input Suspect(n1) of c0", "n1: restart"]);
    assert_eq!(next(&scenario, &["n1: crash", "n1: restart"]), [""; 0]);
}

fn clocks(until: u64, skew: u64) -> Scenario<Puppet> {
    let of = vec![A, B];
    puppets(&[&[(A, Order::Read)]]).clocks(Clocks { of, until, apart: skew, tick: 1.ms() })
}

#[test]
fn only_nodes_with_a_clock_tick_and_only_within_the_bounds() {
    let a = "n0: tick";
    let b = "n1: tick";
    let read = "n0: input Read of c0";
    for (until, skew, taken, expected, cuts) in [
        (2, 9, vec![], vec![read, a, b], vec![]),
        (2, 9, vec![a, a], vec![read, b], vec![Bound::Clocks]),
        (9, 1, vec![a], vec![read, b], vec![]),
        (9, 2, vec![a, b, b, b], vec![read, a], vec![]),
        (9, 1, vec![b, a], vec![read, a, b], vec![]),
    ] {
        let scenario = clocks(until, skew);
        assert_eq!(next(&scenario, &taken), expected, "until {until} apart {skew} {taken:?}");
        assert_eq!(
            blocking_bounds(&scenario, &taken),
            cuts,
            "until {until} apart {skew} {taken:?}"
        );
    }
    let read = state_after(&clocks(9, 9), &["n0: tick", "n0: tick", "n1: tick", "n0: input"]);
    assert_eq!(notes(&read, A), [Note::Read(2)]);
}

#[test]
fn a_clock_that_is_too_far_ahead_is_refused_even_in_a_replay_without_budgets() {
    let tick = || Step::new(A, splitbrain::Act::Tick);
    pin(&replay_all(&clocks(1, 2), &[tick(), tick(), tick()]).expect_err("two apart"));
    let clockless = Step::new(C, splitbrain::Act::Tick);
    pin(&replay_all(&clocks(9, 9), &[clockless]).expect_err("no clock"));
}

#[test]
fn reading_a_clock_that_is_not_there_is_a_panic_with_its_trace() {
    let scenario = puppets(&[&[(C, Order::Keep(1)), (C, Order::Read)]]);
    let explored = run_search(&scenario, &Limits::default());
    let Verdict::Violated { invariant, reason } = &explored.verdict else {
        panic!("{}", explored.verdict)
    };
    assert_eq!(invariant, NO_PANIC);
    pin(reason);
    let labels: Vec<String> = explored.found[0].trace.iter().map(ToString::to_string).collect();
    assert_eq!(labels, ["n2: input Keep(1) of c0", "n2: input Read of c0"]);
}

#[test]
fn exploration_tries_every_choice_and_a_replay_takes_the_recorded_ones() {
    let scenario = puppets(&[&[(A, Order::Choose(3))]]);
    let explored = run_search(&scenario, &Limits::default());
    assert_eq!((explored.states, explored.transitions), (4, 3));
    for (choices, expected) in [
        (vec![0], Some(Note::Chose(0))),
        (vec![2], Some(Note::Chose(2))),
        (vec![], None),
        (vec![3], None),
        (vec![1, 0], None),
    ] {
        let mut step = steps(&scenario, &["n0: input"]).remove(0);
        step.choices = choices;
        let found = replay_all(&scenario, &[step]).map(|state| notes(&state, A)[0].clone());
        assert_eq!(found.inspect_err(|error| pin_case("refused", error)).ok(), expected);
    }
}

/// A puppet that may crash, with durable state, volatile state and a timer.
fn crashable(faults: Faults) -> Scenario<Puppet> {
    let orders =
        [(A, Order::Keep(7)), (A, Order::Set(1)), (A, Order::Set(2)), (B, Order::Send(A, 3))];
    puppets(&[&orders]).faults(faults).may_crash([A, B])
}

#[test]
fn a_crash_loses_timers_and_volatile_state_and_a_wiped_disk_loses_all() {
    let scenario = crashable(Faults { crashes: 2, restarts: 1, wipes: 1, ..Faults::NONE });
    let alive = ["n0: input", "n0: input", "n0: input", "n0: timeout 2", "n1: input"];
    let and = |then: &[&'static str]| [&alive[..], then].concat();
    let before = state_after(&scenario, &and(&[])).world.nodes[0].clone();
    assert_eq!((before.up, before.timers.len(), before.state.notes.len()), (true, 1, 1));
    for (then, up, kept, notes) in [
        (vec!["n0: crash"], false, 7, 1),
        (vec!["n0: crash", "n0: restart"], true, 7, 0),
        (vec!["n0: crash", "n0: restart with"], true, 0, 0),
    ] {
        let node = state_after(&scenario, &and(&then)).world.nodes[0].clone();
        assert_eq!((node.up, node.timers.len()), (up, 0), "{then:?}");
        assert_eq!((node.state.kept, node.state.notes.len()), (kept, notes), "{then:?}");
    }
    let down = next(&scenario, &and(&["n0: crash"]));
    let expected = ["n0: restart", "n0: restart with a wiped disk", "n1: crash"];
    assert_eq!(down, expected, "a node that is down hears nothing and fires nothing");
    let back = next(&scenario, &and(&["n0: crash", "n0: restart"]));
    assert!(back.contains(&"n0: deliver 3 from n1".to_string()), "what was sent stays: {back:?}");
}

#[test]
fn crashes_restarts_and_wiped_disks_have_separate_budgets() {
    for (faults, taken, expected, cuts) in [
        (Faults { crashes: 1, ..Faults::NONE }, vec!["n0: crash"], vec![], vec![Bound::Crashes]),
        (
            Faults { crashes: 2, restarts: 1, ..Faults::NONE },
            vec!["n0: crash", "n1: crash", "n1: restart"],
            vec![],
            vec![Bound::Crashes, Bound::Restarts],
        ),
        (
            Faults { crashes: 1, wipes: 1, ..Faults::NONE },
            vec!["n1: crash"],
            vec!["n1: restart with a wiped disk"],
            vec![Bound::Crashes],
        ),
        (
            Faults { crashes: 2, wipes: 1, ..Faults::NONE },
            vec!["n1: crash", "n1: restart with", "n1: crash"],
            vec![],
            vec![Bound::Crashes, Bound::Wipes],
        ),
    ] {
        let scenario = puppets(&[]).faults(faults).may_crash([A, B]);
        assert_eq!(next(&scenario, &taken), expected, "{faults} after {taken:?}");
        assert_eq!(blocking_bounds(&scenario, &taken), cuts, "{faults} after {taken:?}");
    }
}

#[test]
fn a_node_that_may_not_crash_does_not_even_in_a_replay() {
    let scenario = crashable(Faults { crashes: 9, ..Faults::NONE });
    let crash = Step::new(C, splitbrain::Act::Crash);
    pin(&replay_all(&scenario, &[crash]).expect_err("n2 may not crash"));
    assert!(next(&scenario, &[]).iter().all(|step| step != "n2: crash"));
}
