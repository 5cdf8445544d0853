//! The scenarios for SWIM.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::internal::ListParameter;
use splitbrain::internal::tables::{model, parameters, scenarios};
use splitbrain::play::Highlights;
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{FaultKinds, Latency, SimulationConfig};
use splitbrain::{Goal, NodeId, Scenario, Span, To, Units};

use super::bugs::BUGS;
use super::invariants::{
    acked_through_relay, all_alive_again, crash_confirmed, departure_known, refutation_received,
};
use super::{Bug, Input, Purpose, Swim, Timer, invariants};
use crate::parts::named::nodes_named;

model! {
    /// SWIM in the catalog.
    pub struct SwimModel for Swim, with LISTS;
    [play "any-restart"]

    name: "swim",
    about: "SWIM: group membership by round-robin probing, indirect probes, refutable suspicion, \
            and piggybacked gossip.",
    source: "Das, Gupta & Motivala, SWIM: Scalable Weakly-consistent Infection-style Process Group \
             Membership Protocol (DSN 2002); the buddy system of Dadgar, Phillips & Currey, \
             Lifeguard (2018)",
    prose: include_str!("mod.rs"),
    picture: Some(("patient", "refutation-heard")),
    highlights: Highlights {
        epochs: &["incarnation"],
        roles: &["standing"],
        ..Highlights::USUAL
    },
}

parameters! {
    /// Nodes.
    nodes = 3 in 2..=9,
    /// The members whose probes time out, in order, one digit each: 1 is n0.
    turns = [1, 1, 1, 1] in []..=[9; 12],
    /// The number of periods that a suspicion lasts.
    suspicion = 1 in 0..=200,
    /// The number of times that a member piggybacks each update.
    tells = 1 in 1..=100,
    /// Nodes that are initially outside the group.
    outside = 0 in 0..=8,
    /// The number of times that the last node alternately leaves and joins.
    inputs = 0 in 0..=9,
    /// Crashes.
    crashes = 0 in 0..=9,
    /// Restarts.
    restarts = 0 in 0..=9,
    /// The nodes that may crash, one digit each: 2 is n1.
    mortal = [2] in []..=[9; 9],
    /// Lost messages.
    drops = 0 in 0..=9,
    /// 1: the link between n0 and n1 is broken.
    cut = 0 in 0..=1,
    /// 1: no probe times out while its messages are in flight.
    patience = 0 in 0..=1,
}

const LISTS: &[ListParameter] = &[
    ListParameter::new("turns", "The members whose probes time out, in order."),
    ListParameter::new("mortal", "The nodes that may crash."),
];

scenarios! {
    struct Setup {
        /// The faults of a simulation.
        faults: FaultKinds = FaultKinds::ALL,
        /// Whether n3 keeps leaving and joining in a simulation.
        churn: bool = false,
        /// Whether to check that a restart keeps a node inside or outside the group.
        membership: bool = false,
        /// Whether any node may crash, whatever `mortal` says.
        any_may_crash: bool = false,
        /// The goals.
        goals: &'static [fn() -> Goal<Swim>] = &[all_alive_again],
    }

    /// n0 times out early and suspects a live member, which refutes it.
    explore "small" => { goals: &[refutation_received, all_alive_again] },
    /// n1 may crash, and n0 and n2 detect it.
    explore "crash" { crashes: 1, turns: [1, 1, 1, 3, 1] } => { goals: &[crash_confirmed] },
    /// n1 crashes and restarts, in its next incarnation.
    explore "rejoined" { crashes: 1, restarts: 1, turns: [1, 1, 1] },
    /// Any member crashes and restarts.
    explore "any-restart" { crashes: 1, restarts: 1, turns: [1, 1, 1] } => { any_may_crash: true },
    /// n2 leaves and rejoins while n0 times out early.
    explore "left" { inputs: 2, turns: [1, 1] } => { goals: &[departure_known, all_alive_again] },
    /// n2 joins a group of two, one of whom suspects the other.
    explore "joined" { outside: 1, inputs: 1, turns: [1, 1, 1] },
    /// n0 and n2 time out early, and suspect each other and n1.
    explore "two-probers" { turns: [1, 3, 1, 3, 1] },
    /// Two messages are lost, no probe times out early, and nobody is declared dead.
    explore "patient" { patience: 1, drops: 2, suspicion: 2, turns: [1, 1, 1, 1, 1, 1] }
        => { goals: &[refutation_received, all_alive_again] },
    /// Like `patient`, but all three members probe and accuse each other.
    explore "patient-all" {
        patience: 1, drops: 2, suspicion: 3, turns: [1, 2, 3, 1, 2, 3, 1, 2, 3, 1, 2, 3],
    } => { goals: &[refutation_received, all_alive_again] },
    /// n0 and n1 cannot reach each other, and learn through n2 that both are alive.
    explore "broken-link" {
        patience: 1, cut: 1, suspicion: 2, turns: [1, 2, 1, 2, 1, 2, 1, 2, 1, 2, 1, 2],
    } => { goals: &[acked_through_relay] },
    /// n2 joins late, no probe times out early, and nobody is declared dead.
    explore "wide" { patience: 1, outside: 1, inputs: 1, turns: [1, 1, 1, 1, 1, 1] },
    /// n2 leaves, rejoins and restarts in any order.
    explore "wide-churn" { inputs: 2, crashes: 1, restarts: 1, mortal: [3], turns: [1] }
        => { membership: true, goals: &[invariants::welcomed] },
    /// In a group of two, n1 may crash, and n0 must detect that without a relay.
    explore "wide-pair" { outside: 1, crashes: 1 } => { goals: &[refutation_received] },
    /// Like `crash`, in the basic protocol without suspicion.
    explore "wide-basic" { crashes: 1, suspicion: 0, turns: [1, 1, 1, 3, 1] }
        => { goals: &[crash_confirmed] },
    /// n1 is declared dead twice, though it refutes the first time.
    deep "buried" { turns: [1, 1, 1, 1, 1, 1, 1, 1, 1], suspicion: 0 }
        => { goals: &[refutation_received] },
    /// n1 crashes and restarts among two members that time out early.
    deep "again" { crashes: 1, restarts: 1, turns: [1, 3, 1, 1, 3, 1] },
    /// Four nodes under loss, duplication, partitions, pauses and crashes; one repeatedly leaves
    /// and rejoins.
    simulate "storm" { nodes: 4, suspicion: 3, tells: 4, mortal: [2, 3, 4] } => {
        churn: true,
        goals: &[refutation_received, all_alive_again, crash_confirmed, departure_known],
    },
    /// Three members that never time out early lose up to two messages in five, and nobody is
    /// declared dead.
    simulate "storm-lossy" { patience: 1, suspicion: 40, tells: 4 }
        => { faults: FaultKinds { loss: true, ..MILD }, goals: &[refutation_received] },
    /// n0 and n1 cannot reach each other, and nobody is declared dead.
    simulate "storm-cut" { nodes: 4, patience: 1, cut: 1, tells: 4 }
        => { faults: MILD, goals: &[acked_through_relay] },
}

/// Faults that lose no message and no state.
const MILD: FaultKinds = FaultKinds { pauses: true, duplication: true, ..FaultKinds::NONE };

/// Builds the requested scenario.
fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Swim>, String> {
    let nodes = request.get("nodes");
    let outside = request.get("outside");
    if outside >= nodes {
        return Err(format!("the initial group is empty: make `outside` at most {}", nodes - 1));
    }
    let assumes_timing = request.get("patience") > 0;
    if assumes_timing && request.get("crashes") > 0 {
        return Err("with `patience`, a probe of a crashed node never times out: set `crashes` \
                    or `patience` to 0"
            .to_string());
    }
    let hint = "set `nodes` higher";
    let turns = nodes_named(request, "turns", 0..nodes as u8, hint)?;
    let protocol = Swim {
        tells: request.get("tells") as u8,
        suspicion: request.get("suspicion") as u8,
        outside: outside as u8,
        cut: request.get("cut") > 0,
        bug: request.bug.and_then(Bug::named),
    };
    let mut scenario = Scenario::new("swim", protocol, nodes as usize)
        .timer("waits for an ack", |Timer::Probe| true, TimerBound::Turns(turns))
        .faults(request.faults())
        .may_crash(nodes_named(request, "mortal", 0..nodes as u8, hint)?)
        .simulation(simulation(request));
    if Setup::new(request).any_may_crash {
        scenario.may_crash = None;
    }
    if assumes_timing {
        // A crash or a partition would make a probe time out. The short suspicion of a search
        // outlasts only its few drops, and a simulation has no such budget.
        let loss = Setup::new(request).faults.loss && is_simulation(request);
        scenario.simulation_config_mut().kinds = Some(FaultKinds { loss, ..MILD });
        scenario = scenario.timers_wait_for(
            "nobody gives a probe up while its pings, acks and requests are on their way",
            |Timer::Probe| true,
            |me, flight| match flight.message.purpose {
                Purpose::Ping { asker } | Purpose::Ack { asker, .. } => asker == me,
                Purpose::PingRequest { .. } => flight.from == me,
                Purpose::Join | Purpose::Welcome | Purpose::Tell => false,
            },
        );
    }
    let inputs = inputs(request);
    if !inputs.is_empty() {
        scenario = scenario.client(inputs);
    }
    let convergence = if is_simulation(request) || nodes > 3 {
        invariants::views_converge(recovery_time(request))
    } else {
        invariants::views_converge_always()
    };
    // If timers wait for the messages in flight, only drops can lose one.
    let convergence = if assumes_timing { convergence } else { convergence.despite_loss() };
    let is_lossy =
        request.get("drops") > 0 || is_simulation(request) && Setup::new(request).faults.loss;
    let relays_suffice =
        nodes > 2 && assumes_timing && !is_lossy && outside + request.get("inputs") == 0;
    let min_suspicion = match is_lossy {
        true if is_simulation(request) => 40,
        true => (nodes - 1) * request.get("drops").div_ceil(2),
        false => 0,
    };
    // A joining node probes nobody, so it needs a member that welcomes it.
    let has_contact = request.get("inputs") == 0
        || request.crashed_nodes_restart()
        || request.get("crashes") + outside.max(1) < nodes;
    Ok(scenario
        .with_invariants(invariants::of_news().into_iter().filter(|_| !relays_suffice))
        .with_invariants(invariants::of_views(assumes_timing, convergence))
        .invariant_if(Setup::new(request).membership, invariants::membership_survives())
        .assuming(
            request.get("cut") == 0 || relays_suffice,
            &["views-converge", "no-false-death"],
            "indirect probes across a broken link succeed",
        )
        .assuming(
            request.get("suspicion") >= min_suspicion,
            &["no-false-death"],
            "a suspicion outlasts the loss of messages",
        )
        .assuming(has_contact, &["views-converge"], "a member stays up to welcome a joining node")
        .with_goals(Setup::new(request).goals.iter().map(|goal| goal())))
}

/// Returns the time in which views must converge. A period takes up to a second, and a crashed member
/// stays on the lists until its suspicion has run out.
fn recovery_time(request: &ScenarioRequest<'_>) -> Span {
    Span::seconds(20 + request.get("suspicion").max(40))
}

/// The last node leaves and joins in turn, or joins first if it is outside.
fn inputs(request: &ScenarioRequest<'_>) -> Vec<(To, Input)> {
    let last = To::Node(NodeId(request.get("nodes") as u8 - 1));
    let first = usize::from(request.get("outside") > 0);
    let turns = [Input::Leave, Input::Join].into_iter().cycle().skip(first);
    turns.take(request.get("inputs") as usize).map(|input| (last, input)).collect()
}

/// The simulation settings, with the faults that the scenario is meant for.
fn simulation(request: &ScenarioRequest<'_>) -> SimulationConfig<Swim> {
    let setup = Setup::new(request);
    let config = SimulationConfig::default()
        .lasts(120.s(), recovery_time(request))
        .fault_kinds(setup.faults)
        .repeats(false)
        .recovery_latency(Latency::MOST)
        .progress(invariants::views_accurate());
    if !setup.churn {
        return config;
    }
    config.clients(1, |_, _, k| {
        let input = if k % 2 == 0 { Input::Leave } else { Input::Join };
        (k < 20).then_some((To::Node(NodeId(3)), input))
    })
}
