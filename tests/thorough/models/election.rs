//! Leader election algorithms.

mod invariants;

use splitbrain::engine::{Replay, replay};
use splitbrain::internal::client_scripts;
use splitbrain::{Act, ClientId, NodeId, Scenario, Step};
use splitbrain_models::election::{Election, ElectionModel, Input, Message, bully};
use test_support::catalog::typed::{self, Counts, Settings};
use test_support::engine::run_search;
use test_support::golden::{pin, pin_lines};

fn scenario(name: &str, settings: Settings<'_>) -> Scenario<Election> {
    typed::scenario(&ElectionModel, name, None, settings)
}

#[test]
fn small_scenarios_hold_with_four_nodes() {
    let table: [(&str, Settings<'_>, (usize, u64, u32)); 3] = [
        ("bully", &[("nodes", 4)], (84_682, 396_522, 38)),
        ("ring", &[("nodes", 4), ("callers", 4)], (8_766, 26_514, 39)),
        ("randomized", &[("nodes", 4), ("callers", 4)], (14_095, 29_432, 36)),
    ];
    for (name, settings, expected) in table {
        let report = typed::assert_holds(&scenario(name, settings), &typed::up_to(200_000));
        assert_eq!(typed::counts(&report), expected, "{name}: states, transitions, depth");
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
        let report = typed::assert_holds(&scenario("ring", settings), &typed::up_to(200_000));
        assert_eq!(typed::counts(&report), expected, "{settings:?}: states, transitions, depth");
    }
}

/// The bully algorithm is correct only if silence means a crash, and every verdict states that
/// assumption.
#[test]
fn without_its_assumption_the_bully_breaks_in_two_steps() {
    pin_lines(&scenario("bully-calls", &[]).exploration_bounds());
    let without = scenario("bully-calls", &[("synchrony", 0)]);
    assert!(!without.exploration_bounds().iter().any(|it| it.to_string().contains("`Answer`")));
    let report = run_search(&without, &typed::up_to(200_000));
    let first = &report.found[0];
    pin(&first.reason);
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
    let called = client_scripts(&scenario)[0][0].1;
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
