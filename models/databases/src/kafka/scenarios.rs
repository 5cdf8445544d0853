//! The systems in which Kafka is checked: brokers, records, elections and faults.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::internal::ListParameter;
use splitbrain::internal::tables::{applicable, model, parameters, scenarios};
use splitbrain::play::Highlights;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{ClientId, Goal, NodeId, Scenario, To, Units};
use splitbrain_models::parts::detector::Suspect;
use splitbrain_models::parts::named::nodes_named;

use super::bugs::BUGS;
use super::{Bug, CONTROLLER, Event, Input, Kafka, Timer, invariants};

model! {
    /// Kafka's replication in the catalog.
    pub struct KafkaModel for Kafka, with LISTS;

    name: "kafka",
    about: "Kafka's replication of a partition: leader epochs, in-sync replicas, the high \
            watermark, and log truncation.",
    source: "Gustafson, hachikuji/kafka-specification (2018), on KIP-101, KIP-279 and KIP-320",
    prose: include_str!("mod.rs"),
    picture: Some(("flip", "truncated")),
    highlights: Highlights { epochs: &["epoch", "partition"], ..Highlights::USUAL },
}

parameters! {
    /// Replicas of the partition.
    brokers = 3 in 2..=5,
    /// Records, each given to any broker that thinks it leads.
    records = 1 in 1..=8,
    /// Leaders elected after n1, one digit each: 21 is n2, then n1. 0 is none.
    leaders = [] in []..=[9; 6],
    /// Number of times that a leader times out on a follower.
    lags = 0 in 0..=8,
    /// Number of retransmissions.
    repeats = 0 in 0..=8,
    /// Number of broker crashes.
    crashes = 0 in 0..=8,
    /// Number of restarts.
    restarts = 0 in 0..=8,
    /// 1 checks from every state that all brokers get in sync after faults stop.
    recovery = 1 in 0..=1,
}

const LISTS: &[ListParameter] =
    &[ListParameter::new("leaders", "The leaders elected after n1, in order.").starting_at("n", 1)];

scenarios! {
    /// Two brokers and a record. The leader is elected once more, and then its follower.
    explore "failover" { brokers: 2, leaders: [1, 2] },
    /// Two brokers and three records. The lead goes to the follower, and back.
    explore "flip" { brokers: 2, records: 3, leaders: [2, 1] },
    /// Three brokers and a record, and one election.
    explore "three" { leaders: [2] },
    /// Three brokers and a record. The lead goes to a follower and back, and each broker hears of
    /// that in its own time.
    explore "stale" { leaders: [2, 1], recovery: 0 },
    /// Followers lag, leave the ISR and join it again, while the leader changes.
    explore "lag" { leaders: [2], lags: 1, recovery: 0 },
    /// The follower of two brokers leaves the ISR and joins it again, and a request is repeated.
    explore "rejoin" { brokers: 2, records: 2, lags: 1, repeats: 1 },
    /// One of two brokers crashes, and comes back with its log, while the leader changes.
    explore "crash" { brokers: 2, records: 2, leaders: [2], crashes: 1, restarts: 1 },
    /// One of two brokers stays down, and the other goes on alone.
    explore "down" { brokers: 2, lags: 1, crashes: 1 },
    /// Three brokers, two records, three elections, and a follower that lags.
    deep "deep" { records: 2, leaders: [2, 3, 1], lags: 1, recovery: 0 },
    /// Three brokers and an election. A follower lags, and any broker crashes and comes back.
    deep "deep-crash" { leaders: [2], lags: 1, crashes: 1, restarts: 1, recovery: 0 },
    /// Three brokers lose messages, are partitioned, pause, crash and restart, while leaders
    /// change.
    simulate "storm" { crashes: 1, restarts: 1 },
}

/// Builds a scenario.
fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Kafka>, String> {
    let brokers = request.get("brokers") as u8;
    let crashes = request.count("crashes");
    let leaders = nodes_named(request, "leaders", 1..brokers + 1, "set `brokers` higher")?;
    let protocol = Kafka { bug: request.bug.and_then(Bug::named) };
    let nodes = usize::from(brokers) + 1;
    let mut scenario = Scenario::new(request.scenario, protocol, nodes)
        .names(&["controller", "n1", "n2", "n3", "n4", "n5"][..nodes])
        .faults(request.faults())
        .may_crash((1..=brokers).map(NodeId))
        .timer("repeats", |timer| *timer == Timer::Repeat, request.times("repeats"))
        .timer("lags", |timer| *timer == Timer::Lag, request.times("lags"))
        .client(vec![(To::Any, Input::Produce); usize::from(request.count("records"))])
        .client(leaders.iter().map(|leader| (To::Node(CONTROLLER), Input::Elect(*leader))))
        .input_guard_about(subject, |input, node| !matches!(input, Input::Report(_)) || !node.up)
        .simulation(simulation_config(brokers))
        .invariant(invariants::strong_isr())
        .invariant(invariants::leader_completeness())
        .invariant(invariants::no_divergence());
    if crashes > 0 {
        // The detector is a client for each broker, which reports it as often as it may be down.
        for broker in (1..=brokers).map(NodeId) {
            let report = (To::Node(CONTROLLER), Input::Report(Suspect(broker)));
            scenario = scenario.client(vec![report; usize::from(crashes)]);
        }
    }
    Ok(scenario
        .invariant_if(request.get("recovery") == 1, invariants::in_sync_in_the_end())
        .with_goals(goals(request, &leaders)))
}

/// Returns the node that an input concerns. For a report, that is the suspected broker.
fn subject(input: &Input) -> NodeId {
    match input {
        Input::Report(Suspect(broker)) => *broker,
        Input::Produce | Input::Elect(_) => CONTROLLER,
    }
}

/// Returns the goals that are reachable with these parameters.
fn goals(request: &ScenarioRequest<'_>, leaders: &[NodeId]) -> Vec<Goal<Kafka>> {
    let is_simulation = is_simulation(request);
    let lags = request.get("lags") > 0;
    let reachable = [
        (true, invariants::record_committed()),
        (!leaders.is_empty() || request.get("crashes") > 0, invariants::inherited()),
        (leaders.iter().any(|leader| *leader != NodeId(1)), invariants::truncated()),
        (lags, invariants::shrunk()),
        (lags, invariants::expanded()),
    ];
    applicable(reachable.map(|(applies, goal)| (applies || is_simulation, goal)))
}

/// Bugs appear around elections, so short runs work best.
fn simulation_config(brokers: u8) -> SimulationConfig<Kafka> {
    SimulationConfig::default()
        .lasts(3.s(), 1.s())
        .fault_kinds(FaultKinds { clocks: false, slow: true, ..FaultKinds::ALL })
        .clients(3 * brokers, client_input)
        .counts("elections", |event| *event == Event::Leads)
        .counts("truncations", |event| *event == Event::Truncated)
}

/// Each broker has three clients: one requests its election, one produces, and one reports it when
/// it is down.
fn client_input(_: &Kafka, client: ClientId, _: u32) -> Option<(To, Input)> {
    let broker = NodeId(1 + client.0 / 3);
    Some(match client.0 % 3 {
        0 => (To::Node(CONTROLLER), Input::Elect(broker)),
        1 => (To::Any, Input::Produce),
        _ => (To::Node(CONTROLLER), Input::Report(Suspect(broker))),
    })
}
