//! The fault plans of the stages that do not leave their faults to the engine.

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use splitbrain::simulate::{Fault, Latency, Plan, TimedFault};
use splitbrain::{NodeId, Span};

use crate::lab::stages::{Splits, Stage, StageFaults};

/// Returns the plan of a stage with churn. Quorums change often, and requests reach only some servers.
pub(super) fn churn_plan(stage: &Stage) -> Plan {
    const TURN: Span = Span::millis(800);
    const TURNS: u8 = 75;
    let mut plan = Plan::fault_free(TURN * u64::from(TURNS));
    plan.loss = 100_000;
    plan.latency = Latency::Spiky { usual: Span::millis(20), slow: Span::seconds(8) };
    (0..TURNS).fold(plan, |plan, turn| {
        plan.fault(TURN * u64::from(turn), TURN, Fault::Isolate(NodeId(turn % stage.servers)))
    })
}

/// Returns a plan in which each client misses one server, so that the servers seldom agree. While
/// one message of a write is late, clients with other majorities can complete whole requests.
pub(super) fn majorities_plan(stage: &Stage) -> Plan {
    const FAULT_PHASE: Span = Span::seconds(20);
    let mut plan = Plan::fault_free(FAULT_PHASE);
    plan.workload.think = Span::millis(100);
    plan.latency = Latency::Spiky { usual: Span::millis(1), slow: Span::millis(100) };
    (0..stage.clients).fold(plan, |plan, client| {
        let (from, to) = (NodeId(stage.servers + client), NodeId(client % stage.servers));
        plan.fault(Span::ZERO, FAULT_PHASE, Fault::OneWay { from, to })
    })
}

/// Returns the plan of one run of a stage with splits, and the seed of its other random choices.
///
/// In each turn, every node picks a side. So few leaders outlast a turn, and many are left with a
/// minority and some clients.
pub(super) fn splits_plan(stage: &Stage, splits: &Splits, seed: u64, run: u64) -> (Plan, u64) {
    /// About one election timeout.
    const TURN: Span = Span::seconds(1);
    const TURNS_PER_REQUEST: u64 = 4;
    /// A server is back while the messages that were sent before its crash are still in flight.
    const DOWNTIME: Span = Span::millis(1);

    let mut random = ChaCha8Rng::seed_from_u64(seed);
    random.set_stream(run);
    let has_restarts = matches!(stage.faults, StageFaults::Transient(kinds) if kinds.crashes);
    let nodes = stage.servers + stage.clients;
    let turns = TURNS_PER_REQUEST * u64::from(stage.requests);
    let mut faults = Vec::new();
    for at in (0..turns).map(|turn| TURN * turn) {
        let side = Vec::from_iter((0..nodes).map(NodeId).filter(|_| random.random()));
        if (1..nodes.into()).contains(&side.len()) {
            faults.push(TimedFault { at, lasts: TURN, fault: Fault::Split(side) });
        }
        if has_restarts && random.random() {
            let at = at + Span::micros(random.random_range(0..TURN.as_micros()));
            let server = NodeId(random.random_range(0..stage.servers));
            faults.push(TimedFault { at, lasts: DOWNTIME, fault: Fault::Crash(server) });
        }
    }
    let mut plan = Plan::fault_free(TURN * turns).with(faults);
    plan.workload.think = splits.think;
    plan.duplication = splits.duplication;
    plan.latency = Latency::Spiky { usual: Span::millis(10), slow: splits.late };
    (plan, random.random::<u32>().into())
}
