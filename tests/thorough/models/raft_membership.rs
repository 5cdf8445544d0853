//! Raft's membership changes.

mod changes;

use splitbrain::explore::Limits;
use splitbrain::settings::Clocks;
use splitbrain::{ClientId, Goal, NodeId, Observed, Scenario, To, Units};
use splitbrain_models::parts::machine::{Add, Request, Serial, Total};
use splitbrain_models::raft::{
    Change, Event, Input, Raft, RaftMembershipModel, Reads, snapshot_matching,
};
use test_support::catalog::typed::{self, Settings, only};
use test_support::engine::run_search;

type Counter = Raft<Total>;

fn scenario(name: &str, bug: Option<&str>, settings: Settings<'_>) -> Scenario<Counter> {
    typed::scenario(&RaftMembershipModel, name, bug, settings)
}

#[test]
fn changing_several_servers_at_once_allows_disjoint_quorums() {
    let bug = Some("multi-server-change");
    let limits = only("adjacent-configurations", 1_000_000);
    let report = run_search(&scenario("joint-takeover", bug, &[]), &limits);
    let found: Vec<_> =
        report.found.iter().map(|found| (&found.invariant[..], found.trace.len())).collect();
    assert_eq!(found, [("adjacent-configurations", 4)]);
}

#[test]
fn applying_a_configuration_late_is_safe_for_a_single_change() {
    let bug = Some("config-on-commit-only");
    let report = run_search(&scenario("remove", bug, &[]), &Limits::default());
    assert!(report.marks.contains_key("config-on-commit-only"), "the faulty line ran");
    assert!(report.exhausted && report.found.is_empty(), "{}", report.verdict);
}

#[test]
fn a_leader_without_an_entry_of_its_own_term_changes_nothing() {
    let settings = [("noop", 0), ("commands", 0)];
    let report = run_search(&scenario("remove", None, &settings), &Limits::default());
    assert!(matches!(report.verdict, splitbrain::Verdict::Vacuous { .. }), "{}", report.verdict);
}

#[test]
#[ignore = "slow"]
fn simulated_membership_changes_make_progress() {
    for (name, settings) in [
        ("storm", &[][..]),
        ("storm-joint", &[]),
        // The settings under which bugs are searched for.
        ("storm", &[("nodes", 4), ("noop", 0), ("loyal", 0)]),
        ("storm-joint", &[("noop", 0)]),
        ("storm-joint", &[("nodes", 3)]),
    ] {
        let report = typed::simulated(&scenario(name, None, settings), None, 30);
        assert!(report.verdict.holds(), "{name}, {settings:?}: {}", report.verdict);
    }
}

#[test]
#[ignore = "slow"]
fn removed_servers_block_progress_unless_the_others_are_loyal() {
    let name = scenario("storm", None, &[("loyal", 0)]);
    // Fewer than one run in a hundred stalls. The campaign ends at the first.
    let report = typed::simulated(&name, None, 1_000);
    let failure = report.failure.expect("a run that stalls");
    assert_eq!(failure.violation.invariant, "entry-committed", "{}", failure.violation.reason);
}

fn request<C>(client: u8, serial: u32, command: C) -> Request<C> {
    Request { client: ClientId(client), serial: Serial(serial), command }
}

/// Mixes additions, reads, membership changes and leadership transfers.
fn next_input(client: ClientId, serial: u32) -> Option<(To, Input<Add>)> {
    let server = |step: u32| NodeId((step % 5) as u8);
    let input = match (client, serial % 2) {
        (ClientId(0), 0) => Input::Change(request(0, serial, Change::Remove(server(serial)))),
        (ClientId(0), _) => Input::Change(request(0, serial, Change::Voter(server(3 * serial)))),
        (ClientId(1), 0) => Input::Transfer(server(serial / 2)),
        (client, 0) => Input::Read(request(client.0, serial, Add { add: 0 })),
        (client, _) => Input::Command(request(client.0, serial, Add { add: 1 })),
    };
    Some((To::Any, input))
}

#[test]
fn membership_changes_work_together_with_every_other_feature() {
    let all = (0..5).map(NodeId);
    let clocks = Clocks { of: all.collect(), until: 0, apart: 2, tick: 250.ms() };
    for (reads, pre_vote, runs) in
        [(Reads::Index, true, 60), (Reads::Lease { lease: 12, skew: 2 }, false, 60)]
    {
        let mut scenario = scenario("storm", None, &[]).invariant(snapshot_matching(Total(0)));
        if reads != Reads::Index {
            scenario = scenario.clocks(clocks.clone());
        }
        let options = &mut scenario.protocol.options;
        options.reads = reads;
        options.pre_vote = pre_vote;
        options.compact = Some(3);
        *scenario.simulation_config_mut() = scenario
            .simulation_config()
            .clone()
            .clients(4, |_, client, serial| next_input(client, serial));
        scenario = scenario
            .goal(Goal::seen("read", "A read is answered without the log.", |_, observed| {
                matches!(observed, Observed::Event { event: Event::Read { .. }, .. })
            }))
            .goal(Goal::seen(
                "installed",
                "A snapshot that names members is installed.",
                |_, observed| {
                    matches!(observed, Observed::Event { event: Event::Installed { .. }, state, .. }
                    if state.log.base().members.is_some())
                },
            ));
        let report = typed::simulated(&scenario, None, runs);
        assert!(report.verdict.holds(), "{reads:?}: {}", report.verdict);
    }
}
