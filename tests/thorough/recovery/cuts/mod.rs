//! `Invariant::despite_cuts`, and plans that cut a link forever.

mod election;

use splitbrain::counterexample::{Counterexample, ViolationKind};
use splitbrain::engine::Replay;
use splitbrain::explore::{Limits, Symmetry};
use splitbrain::simulate::{Fault, Plan, TimedFault};
use splitbrain::testing::{
    CheckOptions, Checked, SimulationOptions, assert_fixed, assert_reproduces,
};
use splitbrain::*;
use test_support::engine::{assert_verdict, require, run_search};
use test_support::golden::{line_with, panic_message, pin, pin_lines};

const SOURCE: NodeId = NodeId(0);

/// The source announces a value once. Others may pass it on, and each acknowledges it in an event.
#[data(Saved)]
struct Gossip {
    relays: bool,
}

impl Protocol for Gossip {
    /// Whether the node has the value.
    type State = bool;
    type Message = ();
    type Timer = Nothing;
    type Input = ();
    type Event = ();

    fn start(&self, out: &mut Outbox<Self>) -> bool {
        if out.me() == SOURCE {
            out.broadcast(());
        }
        out.me() == SOURCE
    }

    fn on_message(&self, has_value: &mut bool, _: NodeId, (): (), out: &mut Outbox<Self>) {
        if !std::mem::replace(has_value, true) {
            out.emit(());
            if self.relays {
                out.broadcast(());
            }
        }
    }

    /// Asks for an event once the node has the value.
    fn on_input(&self, has_value: &mut bool, (): (), out: &mut Outbox<Self>) {
        if *has_value {
            out.emit(());
        }
    }

    fn on_disconnect(&self, _: &mut bool, _: NodeId, _: &mut Outbox<Self>) {}
}

fn informed() -> Invariant<Gossip> {
    Invariant::<Gossip>::recovers(
        "informed",
        "All have it.",
        RecoveryConfig::default(),
        |_, nodes| require(nodes.iter().all(|node| node.state || !node.up), "a node lacks it"),
    )
}

fn gossip(relays: bool, nodes: usize, invariant: Invariant<Gossip>) -> Scenario<Gossip> {
    Scenario::new("gossip", Gossip { relays }, nodes).invariant(invariant)
}

/// Returns the cuts of a counterexample, after checking that it replays from its file.
fn cuts_of<P: engine::Saved>(checked: &Checked<P>, scenario: &Scenario<P>, name: &str) -> Cuts {
    let file =
        Counterexample::<P>::parse(&checked.assert_violates(name).to_json(), "a file").unwrap();
    let Replay::Breaks { steps, violation } = file.replay(scenario) else { panic!("{file:?}") };
    assert!(file.is_as_recorded(steps, &violation), "{violation:?}");
    let Some(ViolationKind::RecoveryDespiteCuts { cuts, .. }) = file.kind() else {
        panic!("{file:?}")
    };
    cuts
}

#[test]
fn a_cut_needs_a_relay_and_adds_no_states() {
    let healed = gossip(false, 3, informed()).explore();
    healed.assert_holds();
    for links in [Links::Unordered, Links::Fifo] {
        let scenario = gossip(false, 3, informed().despite_cuts(1)).links(links);
        let checked = scenario.explore();
        assert!(cuts_of(&checked, &scenario, "informed").is_cut(SOURCE, NodeId(1)));
        pin(&panic_message(|| checked.assert_holds()));
    }
    let states = |invariant| {
        let explored = run_search(&gossip(true, 3, invariant), &Limits::default());
        assert!(explored.verdict.holds(), "{}", explored.verdict);
        explored.states
    };
    assert_eq!(states(informed().despite_cuts(1)), states(informed()));
    pin_lines(&gossip(true, 3, informed().despite_cuts(1)).exploration_bounds());
}

#[test]
fn two_cuts_can_isolate_a_node_but_never_a_majority() {
    let scenario = gossip(true, 3, informed().despite_cuts(2));
    cuts_of(&scenario.explore(), &scenario, "informed");
    let source_reaches_its_majority = informed().despite_cuts(3).when_cut(|_, nodes, links| {
        let with_source = links.majorities().into_iter().filter(|nodes| nodes.contains(&SOURCE));
        require(with_source.flatten().all(|node| nodes[node].state), "a node lacks it")
    });
    gossip(false, 3, source_reaches_its_majority).check().assert_holds();
}

#[test]
fn a_node_that_stays_down_is_in_no_majority() {
    // With n1 down, a cut between n0 and n2 would leave no majority.
    let crashed = |restarts| {
        let faults = Faults { crashes: 1, restarts, ..Faults::NONE };
        let is_down = Invariant::<Gossip>::recovers(
            "n2",
            "It has it.",
            RecoveryConfig::default(),
            |_, nodes| require(nodes[2].state, "n2 lacks it"),
        );
        let scenario = gossip(false, 3, is_down.despite_cuts(1)).faults(faults);
        scenario.after("n1 crashes", vec![Step::new(NodeId(1), Act::Crash)]).explore()
    };
    assert!(matches!(crashed(0).verdict, splitbrain::Verdict::Inconclusive { .. }));
    crashed(1).assert_violates("n2");
}

#[test]
fn an_obligation_behind_a_cut_can_be_excused() {
    let answered = Invariant::<Gossip>::responds(
        "answered",
        "It is.",
        RecoveryConfig::default(),
        |open, observed| match observed {
            Observed::Input { node, .. } => open.open(*node),
            Observed::Event { node, .. } => open.close(node),
            _ => {}
        },
    );
    let asked = |invariant| gossip(false, 3, invariant).client([(To::Any, ())]);
    let answered = answered.despite_cuts(1);
    asked(answered.clone()).check().assert_violates("answered");
    let excused = answered
        .clone()
        .excused_when_cut(|node: &NodeId, links| !links.are_connected(SOURCE, *node));
    asked(excused).check().assert_holds();
    let too_strict =
        answered.clone().excused_when_cut(|node: &NodeId, links| !links.is_in_majority(*node));
    asked(too_strict).check().assert_violates("answered");
    pin(&panic_message(|| drop(answered.clone().excused_when_cut(|_: &u8, _| true))));
    pin(&panic_message(|| drop(answered.when_cut(|_, _, _| Ok(())))));
}

#[test]
fn a_cut_stops_a_connection() {
    let connected = |relays| gossip(relays, 3, informed().despite_cuts(1)).with_connections(0);
    cuts_of(&connected(false).check(), &connected(false), "informed");
    connected(true).check().assert_holds();
}

#[test]
fn a_check_that_can_cut_nothing_does_not_pass() {
    let scenario = gossip(true, 2, informed().despite_cuts(1));
    let brief = CheckOptions::new().budget(0.01);
    for checked in [scenario.explore(), scenario.simulate(5, 1), scenario.check_using(&brief)] {
        line_with(
            &panic_message(|| checked.assert_no_violation()),
            "despite_cuts of `informed` cuts nothing",
        );
    }
    let cut = |nodes, links| gossip(true, nodes, informed().despite_cuts(links));
    for scenario in [cut(17, 1), cut(7, 3), cut(3, 1).lost_only_when_down()] {
        pin(&scenario.validate().unwrap_err());
    }
}

#[test]
fn the_ends_of_a_cut_link_depose_each_other_forever() {
    election::scenario(true, 0).explore().assert_holds();
    let scenario = election::scenario(true, 1);
    let checked = scenario.explore();
    pin(&panic_message(|| checked.assert_holds()));
    cuts_of(&checked, &scenario, "stable");
    cuts_of(&scenario.simulate(20, 1), &scenario, "stable");
    election::scenario(false, 1).check().assert_holds();
}

#[test]
fn every_cut_is_tried_from_each_symmetric_state() {
    let limits = Limits { symmetry_from: Some(0), ..Limits::default() };
    let repaired = run_search(&election::scenario(false, 1), &limits);
    assert!(repaired.verdict.holds(), "{}", repaired.verdict);
    assert!(!matches!(repaired.searched.symmetry, Symmetry::None { .. }));
    assert_verdict(&run_search(&election::scenario(true, 1), &limits).verdict, "violated");
}

#[test]
fn the_file_of_a_plan_that_cuts_a_link_forever_keeps_the_cut() {
    let scenario = election::scenario(true, 0);
    let bridge = Fault::Bridge { side: vec![NodeId(0)], bridge: NodeId(1) };
    let plan = Plan::fault_free(5.s()).fault(Span::ZERO, TimedFault::FOREVER, bridge);
    let plan = Plan::from_toml_for(&plan.to_toml(), &scenario).unwrap();
    let options = SimulationOptions::new(20, 1).plan(plan);
    let checked = scenario.simulate_using(&options);
    let cuts = cuts_of(&checked, &scenario, "stable");
    assert_eq!(cuts.to_string(), "link n0 ↔ n2");
    election::scenario(false, 0).simulate_using(&options).assert_holds();

    let folder = tempfile::tempdir().unwrap();
    checked.assert_violates("stable").save(&folder.path().join("cut.json")).unwrap();
    assert_reproduces(folder.path(), &[election::scenario(false, 0)]);
    assert_fixed(folder.path(), &[election::scenario(false, 0)]);
    assert!(panic_message(|| assert_fixed(folder.path(), &[scenario])).contains("still violates"));
}

#[test]
fn a_permanent_partition_that_cannot_be_checked_is_inconclusive() {
    let forever = |fault| Plan::fault_free(1.s()).fault(Span::ZERO, TimedFault::FOREVER, fault);
    let ring = Fault::Circle { nodes: [0, 1, 2].map(NodeId).to_vec(), reach: 0 };
    let converges = Invariant::converges("calm", "It is.", 1.s(), |_, _| Ok(()));
    for (invariant, fault) in [(informed(), ring), (converges, Fault::Isolate(SOURCE))] {
        let options = SimulationOptions::new(3, 1).plan(forever(fault));
        let verdict = gossip(true, 3, invariant).simulate_using(&options).verdict;
        assert_verdict(&verdict, "inconclusive");
    }
}
