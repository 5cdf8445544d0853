//! What `check_log` concludes about invariants, and when it must not conclude anything.

use std::panic::{AssertUnwindSafe, catch_unwind};

use serde_json::{Value, json};
use splitbrain::catalog::build;
use splitbrain::conformance::{Log, LogReport, check_log};
use splitbrain::properties::Tracker;
use splitbrain::settings::Clocks;
use splitbrain::simulate::SimulationConfig;
use splitbrain::testing::assert_reproduces;
use splitbrain::{
    Invariant, NodeId, Observed, Outbox, Protocol, RecoveryConfig, Scenario, To, Verdict, data,
    violated,
};
use splitbrain_models::raft_textbook::{RaftTextbook, RaftTextbookModel};
use test_support::engine::require;
use test_support::golden::{line_with, pin, pin_lines};

use super::text_of;

fn textbook() -> Scenario<RaftTextbook> {
    build(&RaftTextbookModel, "storm", None, &Default::default()).expect("it is listed")
}

/// Two candidates run in each of `terms` terms. A wiped disk then lets both win the last one.
fn late_wipe(terms: u32) -> Vec<Value> {
    let mut lines = Vec::from([0, 1, 2].map(|node| json!({"node": node, "life": "start"})));
    for (term, node) in (1..=terms).flat_map(|term| [(term, 0), (term, 2)]) {
        lines.push(json!({"node": node, "timeout": "election"}));
        let request = |to| json!({"node": node, "send": "request_vote", "to": to, "term": term});
        lines.extend([1, 2 - node].map(request));
    }
    let wins = |node: u8| {
        [
            json!({"node": 1, "receive": "request_vote", "from": node, "term": terms}),
            json!({"node": 1, "send": "vote", "to": node, "term": terms, "granted": true}),
            json!({"node": node, "receive": "vote", "from": 1, "term": terms, "granted": true}),
            json!({"node": node, "event": "elected", "term": terms}),
        ]
    };
    [&lines[..], &wins(0), &[json!({"node": 1, "life": "wipe"})], &wins(2)].concat()
}

#[track_caller]
fn assert_violated(found: &LogReport, expected: &str) {
    let Verdict::Violated { invariant, .. } = &found.verdict else { panic!("{found}") };
    assert_eq!(invariant, expected);
    pin(&found.headline());
}

#[track_caller]
fn assert_inconclusive(found: &LogReport) {
    let Verdict::Inconclusive { why, .. } = &found.verdict else { panic!("{found}") };
    pin(why);
}

#[test]
fn an_inconclusive_log_fails_both_assertions() {
    let mut lines = late_wipe(1);
    lines.push(json!({"node": 1, "event": "elected", "term": 9}));
    let mut found = textbook().check_log(&Log::new("log", text_of(&lines)).always("all"));
    found.assert_does_not_conform();
    // A search that gives up also reports the line at which it was stuck.
    found.verdict = Verdict::Inconclusive { why: "time is up".into(), covered: String::new() };
    assert!(catch_unwind(AssertUnwindSafe(|| found.assert_conforms())).is_err());
    assert!(catch_unwind(AssertUnwindSafe(|| found.assert_does_not_conform().line)).is_err());
}

#[test]
fn a_violation_after_five_thousand_steps_is_found_and_saved() {
    let found = textbook().check_log(&Log::new("log", text_of(&late_wipe(2_600))).always("all"));
    assert_violated(&found, "election-safety");
    pin(line_with(&found.run, "\"reason\":"));
    let folder = tempfile::tempdir().expect("a folder");
    std::fs::write(folder.path().join("run.json"), &found.run).expect("it can be written");
    assert_reproduces(folder.path(), &[textbook()]);
}

#[test]
fn a_check_of_the_invariants_that_is_stopped_does_not_pass() {
    let lines = late_wipe(200);
    let log = Log::new("log", text_of(&lines[..lines.len() - 5])).always("all");
    textbook().check_log(&log).assert_conforms();
    let mut stop = |done, all| (done == all).then(|| "time is up".to_string());
    assert_inconclusive(&check_log(&textbook(), &log, &mut stop).expect("a log"));
}

/// A node that enters and leaves a critical section on request, and notifies the next node when it
/// leaves.
#[data(Copy, Saved)]
struct Door;

#[data(Copy, Saved)]
enum Command {
    Enter,
    Leave,
    Knock,
}

#[data(Copy, Saved)]
struct Left;

#[data(Copy)]
enum Event {
    Entered { level: u8 },
}

impl Protocol for Door {
    type State = bool;
    type Message = Left;
    type Timer = ();
    type Input = Command;
    type Event = Event;

    fn start(&self, _: &mut Outbox<Self>) -> bool {
        false
    }
    fn on_input(&self, inside: &mut bool, command: Command, out: &mut Outbox<Self>) {
        match command {
            Command::Enter => {
                *inside = true;
                out.emit(Event::Entered { level: 1 });
            }
            Command::Leave => {
                *inside = false;
                out.broadcast(Left);
            }
            Command::Knock => {}
        }
    }
    fn on_message(&self, _: &mut bool, _: NodeId, _: Left, _: &mut Outbox<Self>) {}
}

fn doors() -> Scenario<Door> {
    let exclusion = Invariant::<Door>::nodes("exclusion", "One node is inside.", |_, nodes| {
        require(!nodes.iter().all(|node| node.state), "both are inside")
    });
    Scenario::new("doors", Door, 2).invariant(exclusion)
}

fn input(node: u8, command: &str) -> Value {
    json!({"node": node, "input": command})
}

fn complete(lines: &[Value]) -> Log {
    Log::new("log", text_of(lines)).always("receive,timeout,input")
}

#[test]
fn a_violation_that_depends_on_the_order_of_concurrent_lines_is_inconclusive() {
    let overlap = [input(0, "Enter"), input(1, "Enter"), input(0, "Leave"), input(1, "Leave")];
    assert_inconclusive(&doors().check_log(&complete(&overlap)));

    // Each node learns that the other has left only after it has entered itself, and one learns it
    // before leaving.
    let receives = |node: u8| json!({"node": node, "receive": true, "from": 1 - node});
    let ordered = [
        input(1, "Enter"),
        input(0, "Leave"),
        input(0, "Enter"),
        input(1, "Leave"),
        input(1, "Enter"),
    ];
    let ends_inside = [&ordered[..], &[receives(0), receives(1)]].concat();
    let found = doors().check_log(&complete(&ends_inside));
    assert_violated(&found, "exclusion");
}

#[test]
fn a_tracker_sees_the_changes_and_the_nodes_of_a_log() {
    let tracking = |tracker| {
        Scenario::new("doors", Door, 2).invariant(Invariant::tracking("it", "It holds.", tracker))
    };
    let leaves = [input(0, "Enter"), input(0, "Leave")];
    let both = [&leaves[..], &[input(1, "Enter")]].concat();

    // Leaving emits no event.
    let stays = tracking(Tracker::<Door, _>::new(false).on_change(
        |inside| *inside,
        |_, change| require(change.before != Some(&true), "it leaves"),
    ));
    stays.check_log(&complete(&leaves[..1])).assert_conforms();
    assert_eq!(stays.check_log(&complete(&leaves)).verdict.exit_code(), 1);

    // Once a node has left, none is inside.
    let closed = Tracker::<Door, _>::new(false)
        .on_change(
            |inside| *inside,
            |has_left, change| {
                *has_left |= change.before == Some(&true);
                Ok(())
            },
        )
        .check(|_, has_left, nodes| require(!(*has_left && nodes[1].state), "n1 is inside"));
    let closed = tracking(closed);
    closed.check_log(&complete(&leaves)).assert_conforms();
    assert_eq!(closed.check_log(&complete(&both)).verdict.exit_code(), 1);

    // n1 may have left first.
    let unordered = [&both[..], &[input(1, "Leave")]].concat();
    assert_ne!(closed.check_log(&complete(&unordered)).verdict.exit_code(), 1);
}

#[test]
fn a_violation_that_an_unlogged_step_could_prevent_is_inconclusive() {
    let scenario = doors().client([(To::Node(NodeId(0)), Command::Leave)]);
    let lines = [input(0, "Enter"), input(1, "Enter")];
    let found = scenario.check_log(&Log::new("log", text_of(&lines)).effort(100));
    assert_inconclusive(&found);
    assert_eq!(scenario.check_log(&complete(&lines)).verdict.exit_code(), 1);
}

fn entered_once() -> Invariant<Door> {
    Invariant::history("once", "One entry.", false, |seen, observed| match observed {
        Observed::Event { .. } if std::mem::replace(seen, true) => violated("a second entry"),
        _ => Ok(()),
    })
}

#[test]
fn a_certain_violation_is_reported_even_after_an_uncertain_one() {
    let overlap = [input(0, "Enter"), input(1, "Enter"), input(0, "Leave"), input(1, "Leave")];
    let found = doors().invariant(entered_once()).check_log(&complete(&overlap));
    assert_violated(&found, "once");
}

#[test]
fn invariants_are_checked_after_the_run_contradicts_an_assumption() {
    let clocks = Clocks { of: vec![NodeId(0), NodeId(1)], apart: 1, ..Clocks::none() };
    let enters = |node: u8, clock: u64| json!({"node": node, "input": "Enter", "clock": clock});
    let starts = |clock: u64| json!({"node": 0, "life": "start", "clock": clock});
    let restarts = json!({"node": 0, "life": "restart"});
    for (scenario, mut lines) in [
        (doors().clocks(clocks.clone()), [starts(1), enters(0, 1), enters(1, 1)]),
        (doors().clocks(clocks), [starts(0), enters(0, 1 << 50), enters(1, 0)]),
        (doors().may_crash([NodeId(1)]), [input(0, "Enter"), restarts, input(1, "Enter")]),
    ] {
        lines.iter_mut().zip(0..).for_each(|(line, time)| line["time"] = json!(time));
        let found = scenario.invariant(entered_once()).check_log(&complete(&lines));
        assert_violated(&found, "once");
        pin_lines(&found.notes);
    }
}

#[test]
fn invariants_of_quiescent_states_are_checked_and_liveness_is_listed() {
    let is_out =
        |_: &Door, nodes: &splitbrain::Nodes<Door>| require(!nodes[0].state, "n0 is inside");
    let log = complete(&[input(0, "Enter"), input(1, "Knock")]);
    let found =
        doors().invariant(Invariant::quiescent("out", "n0 is out.", is_out)).check_log(&log);
    assert_violated(&found, "out");

    let recovers =
        Invariant::recovers("gets-out", "n0 gets out.", RecoveryConfig::default(), is_out);
    let found = doors().invariant(recovers).check_log(&log);
    found.assert_conforms();
    pin(&found);
}

#[test]
fn a_client_may_make_its_first_unlogged_request_very_late() {
    let scenario = SimulationConfig::default().clients(1, |_, _, serial| match serial {
        0..70 => Some((To::Node(NodeId(0)), Command::Knock)),
        70 => Some((To::Node(NodeId(0)), Command::Leave)),
        71 => Some((To::Node(NodeId(1)), Command::Enter)),
        _ => None,
    });
    let mut lines = vec![input(0, "Knock"); 70];
    lines.push(json!({"node": 1, "event": "entered"}));
    let log = Log::new("log", text_of(&lines)).always("receive").effort(500);
    let found = Scenario::new("doors", Door, 2).simulation(scenario).check_log(&log);
    assert_ne!(found.verdict.exit_code(), 1, "{found}");
}

#[test]
fn a_field_of_the_model_is_compared_even_if_loggers_use_its_name() {
    let log = |level: Value| {
        complete(&[
            input(0, "Enter"),
            json!({"node": 0, "event": "entered", "level": level, "pid": 7}),
        ])
    };
    let found = doors().check_log(&log(json!(1)));
    found.assert_conforms();
    assert_eq!(found.ignored, ["pid"]);
    for level in [json!(2), json!("INFO")] {
        assert_inconclusive(&doors().check_log(&log(level.clone())));
        let found = doors().check_log(&log(level).ignore("level"));
        found.assert_conforms();
        assert_eq!(found.ignored, ["level", "pid"]);
    }
}

#[test]
fn a_crash_between_two_writes_is_refuted_only_if_a_message_of_that_step_has_left() {
    let lines = late_wipe(1);
    let (voted, counted) = (&lines[..11], &lines[11..13]);
    let after_restart = |term: u32, received: &[Value]| {
        let restart =
            json!({"node": 1, "life": "restart", "state": {"term": term, "voted_for": null}});
        textbook().check_log(&complete(&[voted, &[restart], received].concat()))
    };
    after_restart(0, &[]).assert_conforms();
    assert_inconclusive(&after_restart(1, &[]));
    after_restart(1, counted).assert_does_not_conform();
    after_restart(2, &[]).assert_does_not_conform();
}

#[test]
fn the_incremental_form_of_an_invariant_is_used() {
    use std::sync::atomic::{AtomicU32, Ordering};

    static SCANS: AtomicU32 = AtomicU32::new(0);
    let scans = Invariant::<Door>::nodes("scans", "It reads everything.", |_, _| {
        SCANS.fetch_add(1, Ordering::Relaxed);
        Ok(())
    });
    let scenario = doors().invariant(scans.incremental(|_, _, _| true));
    scenario.check_log(&complete(&vec![input(0, "Knock"); 1_000])).assert_conforms();
    assert!((1..20).contains(&SCANS.load(Ordering::Relaxed)), "{SCANS:?}");
}
