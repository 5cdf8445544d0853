//! Checks of protocols that must not pass without having done their work.

use splitbrain::conformance::{Handlers, Log, Suite};
use splitbrain::engine::{NoObserver, SearchState};
use splitbrain::explore::{Limits, explore};
use splitbrain::internal::RuntimeHooks;
use splitbrain::report::StopReason;
use splitbrain::settings::TimerBound;
use splitbrain::{
    Enabled, Goal, Invariant, InvariantResult, Mapping, NodeId, Nodes, Nothing, Observed, Outbox,
    Protocol, RecoveryConfig, Scenario, Summary, Transitions, Units, data, violated,
};
use test_support::engine::{require, run_search};
use test_support::golden::{first_clause, pin, pin_panic};

use crate::testing::ring::assert_contains;

/// After a timeout at n0, each other node counts to `to` by messages to itself.
#[data(Saved)]
struct Counters {
    to: u16,
}

impl Protocol for Counters {
    type State = u16;
    type Message = u8;
    type Timer = ();
    type Input = Nothing;
    type Event = ();

    fn start(&self, out: &mut Outbox<Self>) -> u16 {
        if out.me() == NodeId(0) {
            out.set_timer((), 1.s());
        }
        0
    }

    fn on_timeout(&self, _: &mut u16, (): (), out: &mut Outbox<Self>) {
        out.broadcast(1);
    }

    fn on_message(&self, count: &mut u16, _: NodeId, _: u8, out: &mut Outbox<Self>) {
        *count += 1;
        out.emit(());
        if *count < self.to {
            out.send(out.me(), 1);
        }
    }

    fn summarize(&self, count: &u16, summary: &mut Summary) {
        summary.field("left", self.to - count);
    }

    fn runtime(&self) -> &dyn RuntimeHooks<Self> {
        self
    }
}

impl RuntimeHooks<Self> for Counters {
    fn describe_choices(&self, count: &u16) -> Option<String> {
        Some(format!("after {count}"))
    }
}

fn counters(to: u16, nodes: usize) -> Scenario<Counters> {
    Scenario::new("counters", Counters { to }, nodes)
}

fn recovers(check: fn(&Counters, &Nodes<Counters>) -> InvariantResult) -> Invariant<Counters> {
    Invariant::recovers("counted", "All finish.", RecoveryConfig::default(), check)
}

#[test]
fn a_panic_in_a_recovery_predicate_violates_its_invariant() {
    let scenario = counters(2, 2).invariant(recovers(|_, nodes| match nodes[1].state {
        0 => violated("not yet"),
        1 => panic!("one"),
        _ => Ok(()),
    }));
    // Only the recovery search gets to the state in which it panics.
    let before = scenario.clone().timer("go", |_| true, TimerBound::Times(0));
    for scenario in [scenario, before] {
        let threads = Limits { threads: 2, force_parallel: true, ..Limits::default() };
        pin(&run_search(&scenario, &threads).verdict);
        let checked = scenario.explore();
        let file = checked.assert_violates("counted");
        pin(&file.render(&scenario).to_text());
    }
    let always = counters(2, 2).invariant(recovers(|_, _| panic!("always")));
    pin(&always.simulate(5, 1).verdict);
}

#[test]
fn the_recovery_search_and_the_reference_search_obey_the_memory_limit() {
    let counted = recovers(|protocol, nodes| {
        require(nodes[1..].iter().all(|node| node.state == protocol.to), "not yet")
    });
    let limits =
        Limits { bytes: Some(4 << 20), symmetry_from: Some(usize::MAX), ..Limits::default() };
    let scenario = counters(40, 4).invariant(counted);
    let recovery = scenario.clone().timer("go", |_| true, TimerBound::Times(0));
    pin(&first_clause(&run_search(&recovery, &limits).verdict));
    let reference = run_search(&scenario, &Limits { reference: true, ..limits });
    assert_eq!(reference.verdict.exit_code(), 3, "{}", reference.verdict);
    assert_eq!(reference.facts.stop, Some(StopReason::MemoryLimit(4 << 20)));
}

#[test]
fn a_checkpoint_does_not_vouch_for_another_predicate() {
    let invariant = |check| counters(3, 2).invariant(Invariant::nodes("low", "Low.", check));
    let goal = |reached| counters(3, 2).goal(Goal::nodes("far", "Far.", reached));
    let constraint = |within: fn(&_, &splitbrain::World<_>) -> bool| {
        invariant(|_, nodes| require(nodes[1].state < 3, "high")).constraint("bounded", within)
    };
    let cases = [
        (
            invariant(|_, _| Ok(())),
            invariant(|_, nodes| require(nodes[1].state < 2, "high")),
            "low",
        ),
        (goal(|_, nodes| nodes[1].state == 3), goal(|_, nodes| nodes[1].state == 4), "far"),
        (constraint(|_, global| global.nodes[1].state < 1), constraint(|_, _| true), "bounded"),
    ];
    for (passes, fails, name) in cases {
        let folder = tempfile::tempdir().expect("a folder");
        let limits = Limits { checkpoint: Some(folder.path().into()), ..Limits::default() };
        assert!(run_search(&passes, &limits).verdict.holds());
        let resumed = explore(&fails, &limits, &mut NoObserver).map(|explored| explored.verdict);
        assert_contains(resumed.expect_err("it is refused"), &format!("`predicate of {name}: "));
        assert!(run_search(&passes, &limits).verdict.holds());
    }
}

#[test]
fn generated_tests_that_miss_a_goal_do_not_pass() {
    let folder = tempfile::tempdir().expect("a folder");
    let passes = |suite: &Suite| suite.assert_passes(|_| Handlers::new(Counters { to: 2 }, 2));
    let missed =
        counters(2, 2).goal(Goal::nodes("never", "Never.", |_, _| false)).generate_tests().suite;
    missed.save(&folder).expect("it is saved");
    for suite in [missed, Suite::load(&folder).expect("it loads")] {
        pin_panic(|| passes(&suite));
    }
    counters(2, 2).generate_tests().suite.save(&folder).expect("it is saved");
    passes(&Suite::load(&folder).expect("it loads"));
}

/// Allows its action at any time, and never changes.
#[data]
struct Anything;

impl Transitions for Anything {
    type State = ();
    type Action = ();

    fn first(&self) -> Vec<()> {
        vec![()]
    }

    fn next(&self, (): &(), enabled: &mut Enabled<'_, Self>) {
        enabled.add((), |()| {});
    }
}

#[test]
fn a_visible_event_that_leaves_the_specification_unchanged_is_not_vacuous() {
    let events = Mapping::events(
        |observed| matches!(observed, Observed::Event { .. }).then_some(()),
        |()| true,
    );
    let scenario = counters(2, 2).refines(Anything, events);
    scenario.explore().assert_holds();
    scenario.simulate(5, 1).assert_holds();
    assert!(
        run_search(&scenario, &Limits { reference: true, ..Limits::default() }).verdict.holds()
    );
}

#[test]
fn honest_nodes_keep_their_summaries_and_descriptions_among_byzantine_ones() {
    let scenario = counters(3, 2).with_byzantine([(NodeId(0), vec![1])]);
    let log = Log::new("log", r#"{"node":1,"receive":1,"from":0,"state":{"left":2}}"#);
    scenario.check_log(&log.always("receive")).assert_conforms();
    let honest = &SearchState::first(&scenario).world.nodes[1].state;
    assert_eq!(scenario.protocol.runtime().describe_choices(honest).as_deref(), Some("after 0"));
}
