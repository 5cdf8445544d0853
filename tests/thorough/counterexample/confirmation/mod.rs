//! A failure is a failure of the user's scenario, and its file records what it depends on.

mod constraints;
mod fixes;
mod protocols;
mod regressions;
mod unfinished;

use protocols::{A, B, CRASH, Pinger, Poll, REBOOT, Rejoin, Relay, Standby, answered};
use splitbrain::connections::ConnectionTimer;
use splitbrain::engine::{NoObserver, replay_all};
use splitbrain::explore::Limits;
use splitbrain::report::{ExploreReport, SimulateReport};
use splitbrain::shrink::Effort;
use splitbrain::simulate::{Campaign, Fault, Plan, SimulationConfig, TimedFault};
use splitbrain::testing::{
    CheckOptions, Checked, SimulationOptions, assert_fixed, assert_reproduces,
};
use splitbrain::{
    Act, Faults, Goal, Invariant, NodeId, Omission, Saved, Scenario, Span, Step, Units,
};
use tempfile::TempDir;
use test_support::engine::{assert_verdict, request, require, run_campaign, run_search};

const DROP: Faults = Faults { drops: 1, ..Faults::NONE };

fn budget(factor: f64) -> CheckOptions {
    CheckOptions::new().budget(factor).threads(1)
}

fn folder_with(file: &str) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("bug.json"), file).unwrap();
    folder
}

#[track_caller]
fn saved<P: Saved>(checked: &Checked<P>, invariant: &str) -> TempDir {
    folder_with(&checked.assert_violates(invariant).to_json())
}

#[test]
fn chosen_bounds_keep_the_restart_of_a_node_that_the_prefix_crashes() {
    let scenario = |goes_mute| {
        let scenario = Pinger { ping_ms: 100, chore_s: None, goes_mute }.scenario();
        scenario.invariant(Pinger::heard()).after("B crashes", vec![Step::new(B, Act::Crash)])
    };
    scenario(false).check_using(&budget(0.02)).assert_no_violation();
    let folder = saved(&scenario(true).check_using(&budget(0.02)), "heard");
    assert_reproduces(folder, &[scenario(true)]);
}

#[test]
fn shrinking_adds_no_reset_to_a_scenario_without_resets() {
    let checked = Standby { is_impatient: true }.scenario().check();
    for step in &checked.assert_violates("one-leader").steps {
        assert!(!matches!(step.act, Act::Timeout(ConnectionTimer::Reset(_))), "{step}");
    }
    assert_fixed(saved(&checked, "one-leader"), &[Standby { is_impatient: false }.scenario()]);
}

#[test]
fn shrinking_fires_no_timer_that_waits_for_a_handshake() {
    let stays = Invariant::<Rejoin>::node("stays", "No node gives up.", |_, _, node| {
        require(!node.state.has_given_up, "one has")
    });
    let scenario =
        Scenario::new("rejoin", Rejoin, 2).faults(REBOOT).may_crash([B]).invariant(stays);
    let scenario = scenario.with_tcp(0).timers_wait_for("messages are fast", |_| true, |_, _| true);
    let checked = scenario.simulate(100, 1);
    let end = replay_all(&scenario, &checked.assert_violates("stays").steps).unwrap();
    assert!(end.world.nodes[B].state.is_answered);
}

#[test]
#[ignore = "slow"]
fn the_budget_of_a_check_does_not_set_the_deadline_of_a_stall() {
    let scenario = Pinger { ping_ms: 100, chore_s: Some(300), goes_mute: true }.scenario();
    let scenario = scenario.simulation(Pinger::progress());
    assert_reproduces(saved(&scenario.check(), "pong"), &[scenario]);
}

#[test]
fn cutting_only_the_links_of_a_dead_node_is_no_pass() {
    const DEAD: NodeId = NodeId(3);
    let scenario = || Relay { relays: 0 }.scenario(4, answered().despite_cuts(1));
    scenario().check().assert_violates("answered");

    let byzantine = scenario().with_byzantine([(DEAD, vec![9])]).explore();
    let crashing = scenario().faults(CRASH).may_crash([DEAD]);
    let plan = Plan::fault_free(1.s()).fault(Span::ZERO, TimedFault::FOREVER, Fault::Crash(DEAD));
    let planned = crashing.simulate_using(&SimulationOptions::new(5, 1).plan(plan));
    let scripted = crashing.after("a crash", vec![Step::new(DEAD, Act::Crash)]).check();
    for facts in [byzantine.facts(), planned.facts(), scripted.facts()] {
        assert!(matches!(facts.omitted[..], [Omission::FaultNotInjected(_)]), "{facts:?}");
    }
}

#[test]
fn a_cluster_does_not_shrink_below_its_quorum() {
    let poll = Scenario::new("poll", Poll { quorum: 2 }, 4).faults(DROP).shrinks_to(2);
    let goal = Goal::<Poll>::nodes("decided", "A has a quorum.", |_, nodes| nodes[A].state >= 2);
    let stalling = poll.clone().simulation(SimulationConfig::default().progress(goal));
    for scenario in [poll.invariant(Poll::decided()), stalling] {
        assert_eq!(scenario.simulate(1_000, 1).assert_violates("decided").nodes, 3);
    }
}

#[test]
fn multi_paxos_keeps_the_nodes_that_its_quorums_count() {
    let catalog = crate::catalog();
    let mut request = request("storm-5", Some("accept-sent-once"));
    request.parameters.insert("nodes".to_string(), 7);
    let effort = Some(Effort { tries: 500, ..Effort::default() });
    let model = catalog.model("multi_paxos").unwrap();
    let report = model.simulate(&request, &Campaign::new(100, 1), effort, &mut NoObserver);
    assert_eq!(report.unwrap().failure.unwrap().counterexample.unwrap().nodes, 7);
}

#[test]
fn a_failure_of_another_scenario_is_refused_with_the_reason() {
    let poll = |quorum, faults| {
        Scenario::new("poll", Poll { quorum }, 2).faults(faults).invariant(Poll::decided())
    };
    let own = poll(1, Faults::NONE);
    let relay = |cuts| Relay { relays: 0 }.scenario(3, answered().despite_cuts(cuts));
    let limits = Limits::default();
    for report in [
        ExploreReport::of(&own, &run_search(&poll(2, Faults::NONE), &limits), &mut NoObserver),
        ExploreReport::of(&own, &run_search(&poll(1, DROP), &limits), &mut NoObserver),
        ExploreReport::of(&relay(0), &run_search(&relay(1), &limits), &mut NoObserver),
    ] {
        assert_verdict(&report.verdict, "inconclusive");
        assert_eq!(report.counterexamples, []);
    }

    let campaign = Campaign::new(1, 1);
    let simulated = run_campaign(&poll(2, Faults::NONE), &campaign);
    let report = SimulateReport::of(&own, &campaign, &simulated, None, &mut NoObserver);
    assert_verdict(&report.verdict, "inconclusive");
    assert_eq!((report.failures, report.failure), (0, None));
}

#[test]
fn the_wording_of_a_safety_violation_gives_its_file_no_kind() {
    let limit = Invariant::<Poll>::node("limit", "There is no vote.", |_, _, node| {
        require(node.state == 0, "the specification's limit is 0")
    });
    let scenario = Scenario::new("poll", Poll { quorum: 1 }, 2).faults(REBOOT).invariant(limit);
    let explored = run_search(&scenario, &Limits::default());
    let report = ExploreReport::of(&scenario, &explored, &mut NoObserver);
    let file: serde_json::Value = serde_json::from_str(&report.counterexamples[0].file).unwrap();
    assert_eq!(file.get("violation"), None);
}
