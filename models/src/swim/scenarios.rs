//! The scenarios for SWIM.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{Faults, Goal, NodeId, Scenario, To, Units};

use super::{Bug, Input, Purpose, Swim, Timer, invariants};
use crate::parts::named::nodes_named;

/// Builds the requested scenario.
pub(super) fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Swim>, String> {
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
        .faults(Faults {
            crashes: request.count("crashes"),
            restarts: request.count("restarts"),
            drops: request.count("drops"),
            ..Faults::NONE
        })
        .may_crash(nodes_named(request, "mortal", 0..nodes as u8, hint)?)
        .simulation(simulation(request));
    if assumes_timing {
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
    let invariants = match request.scenario.starts_with("storm") || nodes > 3 {
        true => invariants::all(assumes_timing),
        false => invariants::with_convergence(assumes_timing, invariants::views_converge_always()),
    };
    let scenario = invariants.into_iter().fold(scenario, Scenario::invariant);
    Ok(goals(request).into_iter().fold(scenario, Scenario::goal))
}

/// The last node leaves and joins in turn, or joins first if it is outside.
fn inputs(request: &ScenarioRequest<'_>) -> Vec<(To, Input)> {
    let last = To::Node(NodeId(request.get("nodes") as u8 - 1));
    let first = usize::from(request.get("outside") > 0);
    let turns = [Input::Leave, Input::Join].into_iter().cycle().skip(first);
    turns.take(request.get("inputs") as usize).map(|input| (last, input)).collect()
}

/// Returns the goals of each scenario.
fn goals(request: &ScenarioRequest<'_>) -> Vec<Goal<Swim>> {
    let (refuted, alive_again) = (invariants::refutation_received, invariants::all_alive_again);
    match request.scenario {
        "small" | "patient" | "patient-all" => vec![refuted(), alive_again()],
        "rejoined" | "joined" | "two-probers" | "again" => vec![alive_again()],
        "crash" => vec![invariants::crash_confirmed()],
        "left" => vec![invariants::departure_known(), alive_again()],
        "buried" | "storm-lossy" => vec![refuted()],
        "broken-link" | "storm-cut" => vec![invariants::acked_through_relay()],
        "storm" => {
            let (crash, departure) = (invariants::crash_confirmed(), invariants::departure_known());
            vec![refuted(), alive_again(), crash, departure]
        }
        other => unreachable!("`{other}` is not listed"),
    }
}

/// The simulation settings, with the faults that the scenario is meant for.
fn simulation(request: &ScenarioRequest<'_>) -> SimulationConfig<Swim> {
    let base = FaultKinds { pauses: true, duplication: true, ..FaultKinds::NONE };
    let kinds = match request.scenario {
        "storm-lossy" => FaultKinds { loss: true, ..base },
        "storm-cut" => base,
        _ => FaultKinds::ALL,
    };
    let config = SimulationConfig::default()
        .lasts(120.s(), 60.s())
        .fault_kinds(kinds)
        .repeats(false)
        .progress(invariants::views_accurate());
    match request.scenario {
        "storm" => config.clients(1, |_, _, k| {
            let input = if k % 2 == 0 { Input::Leave } else { Input::Join };
            (k < 20).then_some((To::Node(NodeId(3)), input))
        }),
        _ => config,
    }
}
