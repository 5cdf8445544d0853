//! The systems in which Kafka is checked: brokers, records, elections and faults.

use splitbrain::catalog::Ask;
use splitbrain::settings::Firing;
use splitbrain::simulate::{FaultKinds, Storm};
use splitbrain::{ClientId, Faults, Goal, NodeId, Scenario, To, Units};
use splitbrain_models::parts::detector::Suspect;
use splitbrain_models::parts::named::nodes_named;

use super::{Bug, CONTROLLER, Event, Input, Kafka, Timer, invariants};

/// Builds a scenario.
pub(super) fn build(ask: &Ask<'_>) -> Result<Scenario<Kafka>, String> {
    let brokers = ask.get("brokers") as u8;
    let (crashes, restarts) = (ask.count("crashes"), ask.count("restarts"));
    let leaders = nodes_named(ask, "leaders", 1..brokers + 1, "set `brokers` higher")?;
    let (protocol, nodes) = (Kafka { bug: ask.bug.and_then(Bug::named) }, usize::from(brokers) + 1);
    let mut scenario = Scenario::new(ask.scenario, protocol, nodes)
        .names(&["controller", "n1", "n2", "n3", "n4", "n5"][..nodes])
        .faults(Faults { crashes, restarts, ..Faults::NONE })
        .may_crash((1..=brokers).map(NodeId))
        .timer("repeats", |timer| *timer == Timer::Repeat, Firing::Times(ask.count("repeats")))
        .timer("lags", |timer| *timer == Timer::Lag, Firing::Times(ask.count("lags")))
        .client(vec![(To::Any, Input::Produce); usize::from(ask.count("records"))])
        .client(leaders.iter().map(|leader| (To::Node(CONTROLLER), Input::Elect(*leader))))
        .input_guard_about(about, |input, node| !matches!(input, Input::Report(_)) || !node.up)
        .storm(storm(brokers))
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
    if ask.get("recovery") == 1 {
        scenario = scenario.invariant(invariants::in_sync_in_the_end());
    }
    Ok(goals(ask, &leaders).into_iter().fold(scenario, Scenario::goal))
}

/// Returns the node that an input concerns. For a report, that is the suspected broker.
fn about(input: &Input) -> NodeId {
    match input {
        Input::Report(Suspect(broker)) => *broker,
        Input::Produce | Input::Elect(_) => CONTROLLER,
    }
}

/// Returns the goals that are reachable with these parameters.
fn goals(ask: &Ask<'_>, leaders: &[NodeId]) -> Vec<Goal<Kafka>> {
    let is_storm = ask.scenario == "storm";
    let lags = ask.get("lags") > 0;
    let reachable = [
        (true, invariants::record_committed()),
        (!leaders.is_empty() || ask.get("crashes") > 0, invariants::inherited()),
        (leaders.iter().any(|leader| *leader != NodeId(1)), invariants::truncated()),
        (lags, invariants::shrunk()),
        (lags, invariants::expanded()),
    ];
    reachable.into_iter().filter_map(|(is, goal)| (is || is_storm).then_some(goal)).collect()
}

/// Bugs appear around elections, so short runs work best.
fn storm(brokers: u8) -> Storm<Kafka> {
    Storm::default()
        .lasts(3.s(), 1.s())
        .fault_kinds(FaultKinds { clocks: false, slow: true, ..FaultKinds::ALL })
        .clients(3 * brokers, request)
        .counts("elections", |event| *event == Event::Leads)
        .counts("truncations", |event| *event == Event::Truncated)
}

/// Each broker has three clients: one requests its election, one produces, and one reports it when
/// it is down.
fn request(_: &Kafka, client: ClientId, _: u32) -> Option<(To, Input)> {
    let broker = NodeId(1 + client.0 / 3);
    Some(match client.0 % 3 {
        0 => (To::Node(CONTROLLER), Input::Elect(broker)),
        1 => (To::Any, Input::Produce),
        _ => (To::Node(CONTROLLER), Input::Report(Suspect(broker))),
    })
}
