//! A law: with random predicates on clocks, a simulated run and the replay of its steps in `World` have
//! the same first violation.

use proptest::prelude::*;
use proptest::test_runner::TestCaseResult;
use splitbrain::engine::{Replay, replay, replay_all};
use splitbrain::internal::is_within_constraints;
use splitbrain::settings::Clocks;
use splitbrain::simulate::{Sampler, SimulationConfig, plan_of, record};
use splitbrain::{
    Faults, Invariant, InvariantKind, Links, Node, NodeId, Nodes, Scenario, To, Units,
};
use test_support::effort;
use test_support::engine::require;
use test_support::protocols::table::{Table, tables};

/// Holds at one tick in each period, unless the node is in the state `except`.
#[derive(Clone, Copy, Debug)]
struct Moment {
    period: u64,
    except: u8,
}

impl Moment {
    fn is_at(self, node: &Node<Table>) -> bool {
        node.state != self.except && node.clock.is_some_and(|now| (now + 1) % self.period == 0)
    }
}

fn invariants() -> impl Strategy<Value = Invariant<Table>> {
    (0..4, 2..16_u64, 0..4_u8).prop_map(|(kind, period, except)| {
        let moment = Moment { period, except };
        let (name, text) = ("it", &format!("Never at {moment:?}."));
        let is_ahead =
            move |nodes: &Nodes<Table>| moment.is_at(&nodes[1]) && nodes[1].clock > nodes[0].clock;
        match kind {
            0 => Invariant::node_capturing(name, text, move |_, _, node| {
                require(!moment.is_at(node), "a node is")
            }),
            1 => Invariant::nodes_capturing(name, text, move |_, nodes| {
                require(!is_ahead(nodes), "n1 is, before n0")
            }),
            2 => Invariant::quiescent_capturing(name, text, move |_, nodes| {
                require(!moment.is_at(&nodes[0]), "n0 is")
            }),
            _ => Invariant::world_capturing(name, text, move |_, world| {
                require(world.mail[0].is_empty() || !moment.is_at(&world.nodes[0]), "a message is")
            }),
        }
    })
}

prop_compose! {
    fn scenarios()(
        mut table in tables(true),
        (nodes, clocks) in (2..=3_usize, 1..=3_usize),
        (apart, tick) in (1..=4_u64, 40..400_u64),
        links in prop_oneof![Just(Links::Unordered), Just(Links::Fifo)],
        [crashes, drops, duplicates] in [0..=1_u16, 0..=1, 0..=1],
        invariant in invariants(),
        (guard, constraint) in (0..3, 0..4),
    ) -> Scenario<Table> {
        // A run learns that a message is deferred when it arrives, and is not quiescent until then.
        if invariant.kind() == InvariantKind::Quiescent {
            table.deferred.clear();
        }
        let mut config = SimulationConfig::default().lasts(3.s(), 0.s());
        config.steps = 60;
        let of = (0..clocks.min(nodes)).map(NodeId::at).collect();
        let name = format!("guard {guard}, constraint {constraint}");
        let scenario = Scenario::new(&name, Table { delays: (1.ms(), 900.ms()), ..table }, nodes)
            .links(links)
            .faults(Faults { crashes, restarts: crashes, drops, duplicates, wipes: 0 })
            .clocks(Clocks { of, until: 4, apart, tick: tick.ms() })
            .client([(To::Any, 1), (To::Any, 2)])
            .invariant(invariant)
            .simulation(config);
        constrained(guarded(scenario, guard), constraint)
    }
}

fn guarded(scenario: Scenario<Table>, kind: i32) -> Scenario<Table> {
    match kind {
        0 => scenario.input_guard(|nodes, me, _| nodes[me].clock.is_none_or(|now| now % 2 == 0)),
        1 => scenario.input_guard(|nodes, _, _| nodes[0].clock >= nodes[1].clock),
        _ => scenario,
    }
}

fn constrained(scenario: Scenario<Table>, kind: i32) -> Scenario<Table> {
    match kind {
        0 => scenario.node_constraint("state 1 ends in time", |_, _, node| {
            node.state != 1 || node.clock != Some(5)
        }),
        1 => scenario.constraint("messages arrive in time", |_, world| {
            world.mail[0].is_empty() || world.nodes[0].clock != Some(3)
        }),
        _ => scenario,
    }
}

fn agrees_with_its_replay(scenario: &Scenario<Table>, seed: u64, run: u64) -> TestCaseResult {
    let (outcome, steps) = record(scenario, &plan_of(scenario, seed, run), (seed, run), None);
    let replayed = match replay(scenario, &steps, None) {
        Replay::Breaks { steps, violation } => Some((steps, violation)),
        Replay::RanToEnd => None,
        Replay::WentAnotherWay(divergence) => return Err(TestCaseError::fail(divergence.why)),
    };
    prop_assert_eq!(outcome.violation.map(|violation| (steps.len(), violation)), replayed);

    // A replay ignores the state constraint, which only the last step may leave.
    for length in scenario.nodes..steps.len() {
        let state = replay_all(scenario, &steps[..length]).expect("they have been replayed");
        prop_assert!(is_within_constraints(scenario, &state.world), "step {}", length);
    }
    Ok(())
}

proptest! {
    #![proptest_config(ProptestConfig {
        max_shrink_iters: 0,
        failure_persistence: None,
        ..ProptestConfig::with_cases(effort::cases(effort::by_size(100, 100, 2_000)))
    })]

    #[test]
    fn a_run_and_its_replay_have_the_same_first_violation(
        scenario in scenarios(),
        seed in 0..1_000_u64,
    ) {
        for (run, sampler) in (0..).zip([Sampler::Timed, Sampler::Paced, Sampler::Tail]) {
            agrees_with_its_replay(&scenario, seed, sampler.run_number(run))?;
        }
    }
}
