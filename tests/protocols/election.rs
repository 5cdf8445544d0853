//! Leader election algorithms.

mod invariants;

use super::common::{self, Counts, Settings};
use splitbrain::catalog::Model;
use splitbrain::engine::{Replay, replay};
use splitbrain::{Act, ClientId, NodeId, Scenario, Step};
use splitbrain_models::election::{Bug, Election, ElectionModel, Input, Message, bully};

fn scenario(name: &str, settings: Settings<'_>) -> Scenario<Election> {
    common::scenario(&ElectionModel, name, None, settings)
}

/// No message is obsolete here: either messages in flight affect quiescence, or they block others
/// on a FIFO link.
#[test]
fn small_scenarios_hold_exhaustively() {
    // States, transitions, depth.
    let table = [
        ("bully", (92, 181, 12)),
        ("bully-calls", (1_403, 3_821, 22)),
        ("bully-return", (3_580, 10_695, 23)),
        ("bully-crashes", (2_011, 5_409, 23)),
        ("ring", (538, 1_176, 22)),
        ("ring-falling", (815, 1_782, 22)),
        ("ring-crash", (42_885, 120_358, 30)),
        ("ring-return", (26_761, 81_181, 34)),
        ("randomized", (1_141, 1_998, 21)),
        ("randomized-twice", (1_584, 3_157, 28)),
    ];
    common::assert_small_scenarios(&ElectionModel, &table.map(|(name, _)| name));
    for report in common::assert_counts(&ElectionModel, &table, &common::up_to(200_000)) {
        assert!(report.quiet > 0, "it comes to rest: {}", report.verdict);
    }
}

#[test]
fn small_scenarios_hold_with_four_nodes() {
    let table: [(&str, Settings<'_>, (usize, u64, u32)); 3] = [
        ("bully", &[("nodes", 4)], (48_190, 220_199, 32)),
        ("ring", &[("nodes", 4), ("callers", 4)], (8_766, 26_514, 39)),
        ("randomized", &[("nodes", 4), ("callers", 4)], (14_095, 29_432, 36)),
    ];
    for (name, settings, expected) in table {
        let report = common::assert_holds(&scenario(name, settings), &common::up_to(200_000));
        assert_eq!(common::counts(&report), expected, "{name}: states, transitions, depth");
    }
}

/// A crash is hardest if names are not in ascending order: the node that forwarded the dead node's
/// name is higher than the node before the gap, and would swallow its name.
#[test]
fn rings_hold_in_any_order_of_names() {
    let table: [(Settings<'_>, Counts); 6] = [
        (&[("order", 123)], (538, 1_176, 22)),
        (&[("order", 231)], (538, 1_176, 22)),
        (&[("order", 132), ("crashes", 1)], (63_199, 177_698, 30)),
        (&[("order", 4_321), ("nodes", 4), ("callers", 4)], (22_287, 67_592, 39)),
        (&[("order", 1_324), ("nodes", 4), ("callers", 4)], (14_289, 43_364, 39)),
        (&[("order", 1_342), ("nodes", 4), ("callers", 4)], (13_265, 40_036, 39)),
    ];
    for (settings, expected) in table {
        let report = common::assert_holds(&scenario("ring", settings), &common::up_to(200_000));
        assert_eq!(common::counts(&report), expected, "{settings:?}: states, transitions, depth");
    }
}

#[test]
fn each_bug_violates_its_own_invariant_first() {
    common::assert_first_violations(&ElectionModel, 200_000);
}

#[test]
fn elections_hold_in_the_scenarios_of_their_bugs() {
    common::assert_bug_scenarios_hold(&ElectionModel, 200_000, |_| true);
}

#[test]
fn bug_names_round_trip() {
    let listed = ElectionModel.bugs();
    common::assert_bug_names(listed, &Bug::ALL, Bug::name, Bug::named);
}

/// The bully algorithm is correct only if silence means a crash, and every verdict states that
/// assumption.
#[test]
fn without_its_assumption_the_bully_breaks_in_two_steps() {
    let describes = |scenario: &Scenario<Election>, part: &str| {
        scenario.in_words().iter().any(|line| line.contains(part))
    };
    let assuming = scenario("bully-calls", &[]);
    assert!(describes(&assuming, "assuming `Answer` never fires at a node while"));
    assert!(describes(&assuming, "assuming messages are lost only at nodes that are down"));
    let without = scenario("bully-calls", &[("synchrony", 0)]);
    assert!(!describes(&without, "`Answer`"));
    let report = common::explored(&without, &common::up_to(200_000));
    let first = &report.found[0];
    assert_eq!(first.reason, "n0 and n2 both lead in epoch 0");
    let n0 = NodeId(0);
    let client = ClientId(0);
    let two = [
        Step::new(n0, Act::Input { client, input: Input::Elect }),
        Step::new(n0, Act::Timeout(bully::Timer::Answer)),
    ];
    assert_eq!(first.trace, two, "n0 calls an election, and takes silence for death");
}

/// This is part of the fault model.
#[test]
fn messages_are_lost_only_at_crashed_nodes() {
    let scenario = scenario("bully", &[("callers", 1)]);
    let (n0, n2) = (NodeId(0), NodeId(2));
    let called = scenario.lanes[0].inputs[0].1;
    let call = Step::new(n0, Act::Input { client: ClientId(0), input: called });
    let lost = Act::Drop { from: n0, message: Message::Bully(bully::Message::Election) };
    let lost = Step::new(n2, lost);
    match replay(&scenario, &[call.clone(), lost.clone()], None) {
        Replay::WentAnotherWay(detour) => assert_eq!(detour.at, 1, "n2 is up"),
        other => panic!("it cannot be lost: {other:?}"),
    }
    let crash = Step::new(n2, Act::Crash);
    let ran = replay(&scenario, &[call, crash, lost], None);
    assert!(matches!(ran, Replay::RanToEnd), "n2 is down: {ran:?}");
}

#[test]
fn invalid_settings_are_refused() {
    let table: [(&str, Settings<'_>, &str); 6] = [
        ("ring", &[("callers", 4)], "set `callers` to 3 at most"),
        ("ring", &[("order", 32)], "name them all in `order`"),
        ("ring", &[("order", 3_213)], "name them all in `order`"),
        ("ring", &[("order", 324)], "set `nodes` higher"),
        ("randomized", &[("crashes", 1)], "set `crashes` to 0"),
        ("randomized", &[("rounds", 4)], "set `rounds` to 3 at most"),
    ];
    common::assert_refused(&ElectionModel, &table);
}

#[test]
fn elections_hold_in_simulation() {
    for name in ["storm-bully", "storm-ring", "storm-randomized"] {
        let found = common::assert_simulation_holds(&ElectionModel, name, &[], 50);
        assert!(found.quiet > 0, "{name} comes to rest");
        assert_eq!(common::unreached(&found), [""; 0], "{name}");
    }
}

#[test]
fn elections_hold_in_the_simulated_scenarios_of_their_bugs() {
    common::assert_bug_simulations_hold(&ElectionModel, 30);
}
