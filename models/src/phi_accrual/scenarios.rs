//! The detector in the catalog: parameters, scenarios and known bugs by name.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::internal::tables::{applicable, model, parameters, scenarios};
use splitbrain::settings::Clocks;
use splitbrain::simulate::{FaultKinds, Latency, SimulationConfig};
use splitbrain::{ClientId, Goal, NodeId, Scenario, To, Units};

use super::bugs::BUGS;
use super::{Bug, Detection, Input, TICK, Timer, WATCHER, invariants};
use crate::parts::phi_accrual::{Phi, Settings};

model! {
    /// The detector in the catalog.
    pub struct PhiAccrualModel for Detection;

    name: "phi_accrual",
    about: "The φ accrual failure detector: a suspicion level that rises with silence, computed \
            from recent heartbeats.",
    source: "Hayashibara, Défago, Yared & Katayama, The φ Accrual Failure Detector (SRDS 2004)",
    prose: include_str!("mod.rs"),
    picture: Some(("small", "trusted-again")),
}

parameters! {
    /// Nodes, including the watcher.
    nodes = 2 in 2..=9,
    /// The suspicion threshold.
    threshold = 1 in 1..=100,
    /// Intervals in the sampling window.
    window = 2 in 1..=1_000,
    /// The estimated interval before the first sample, in ticks.
    estimate = 2 in 1..=1_000,
    /// The minimum standard deviation, in ticks.
    deviation = 2 in 1..=1_000,
    /// The acceptable heartbeat delay, in ticks.
    pause = 0 in 0..=1_000,
    /// The longest interval that counts as a sample instead of an outage, in ticks.
    longest = 4 in 1..=10_000,
    /// The heartbeat interval, in ticks.
    period = 2 in 1..=1_000,
    /// Heartbeats sent in exploration.
    beats = 2 in 0..=20,
    /// The number of ticks that clocks advance in exploration.
    ticks = 8 in 0..=100,
    /// Crashes.
    crashes = 1 in 0..=9,
    /// Restarts.
    restarts = 0 in 0..=9,
    /// Duplicated heartbeats.
    duplicates = 0 in 0..=9,
    /// The number of times that the clock is set back by two ticks.
    set-backs = 0 in 0..=9,
}

// On unordered links a heartbeat may stay in flight forever, which is equivalent to loss.
scenarios! {
    /// A node sends two heartbeats with arbitrary delays, and may crash.
    explore "small",
    /// A node crashes and restarts, and a heartbeat may arrive twice.
    explore "restart" { restarts: 1, duplicates: 1 },
    /// The watcher's clock is set back by two ticks.
    explore "set-back" { set-backs: 1, ticks: 10 },
    /// A silence so long that its probability rounds to 0 at six digits.
    explore "long" { beats: 1, ticks: 20, pause: 1 },
    /// Two nodes are watched, and one of them may crash.
    deep "three" { nodes: 3, ticks: 7 },
    /// Four heartbeats, a restart, and a clock that is set back.
    deep "deep" { beats: 4, restarts: 1, set-backs: 1, ticks: 12, window: 3 },
    /// Three nodes send a heartbeat every second, under loss, duplication, partitions, pauses and
    /// crashes. The clock is occasionally set back.
    simulate "storm" {
        nodes: 4, threshold: 3, window: 10, estimate: 10, deviation: 4, pause: 5, longest: 20,
        period: 10,
    },
}

fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Detection>, String> {
    let settings = settings(request)?;
    let period = request.get("period");
    if period >= settings.grace() {
        return Err(format!(
            "with a period of {period} ticks a punctual node may be suspected, which is possible \
             from {} ticks on: make `period` less, or `deviation` or `pause` greater",
            settings.grace()
        ));
    }
    let nodes = request.get("nodes") as usize;
    let bug = request.bug.and_then(Bug::named);
    let watched = (1..nodes).map(NodeId::at);
    let mut scenario = Scenario::new("phi_accrual", Detection { settings, period, bug }, nodes)
        .shrinks_to(2)
        .clocks(Clocks { of: vec![WATCHER], until: request.get("ticks"), apart: 0, tick: TICK })
        .faults(request.faults())
        .may_crash(watched)
        .timer("beats", |timer| *timer == Timer::Beat, request.times("beats"))
        .simulation(simulation())
        .invariant(invariants::finite())
        .invariant(invariants::rises_in_silence())
        .invariant(invariants::complete_in_time(&settings, nodes))
        .invariant(invariants::accurate_at_once(&settings, nodes))
        .invariant(invariants::view_converges());
    let set_backs = request.get("set-backs") as usize;
    if set_backs > 0 {
        scenario = scenario.client(vec![(To::Node(WATCHER), Input::SetBack(2)); set_backs]);
    }
    Ok(scenario.with_goals(goals(request, &settings)))
}

fn settings(request: &ScenarioRequest<'_>) -> Result<Settings, String> {
    let estimate = request.get("estimate");
    let longest = request.get("longest");
    if estimate + estimate / 4 > longest {
        return Err(format!(
            "a first estimate of {estimate} ticks, plus a quarter, exceeds the longest sample: \
             make `longest` at least {}",
            estimate + estimate / 4
        ));
    }
    Ok(Settings {
        threshold: Phi::whole(request.get("threshold")),
        window: request.get("window") as usize,
        first_estimate: Some(estimate),
        least_deviation: request.get("deviation"),
        acceptable_pause: request.get("pause"),
        longest_sample: Some(longest),
    })
}

/// Returns the goals that are reachable with these parameters.
fn goals(request: &ScenarioRequest<'_>, settings: &Settings) -> Vec<Goal<Detection>> {
    let nonzero = |parameter| request.get(parameter) > 0;
    let simulated = is_simulation(request);
    let long_enough = simulated || request.get("ticks") >= settings.detection();
    let set_back = request.get("ticks") >= settings.detection() + 2 * request.get("set-backs");
    applicable([
        (long_enough && (nonzero("crashes") || simulated), invariants::crash_suspected()),
        (long_enough && (nonzero("beats") || simulated), invariants::trusted_again()),
        (simulated || nonzero("set-backs") && set_back, invariants::suspected_though_set_back()),
    ])
}

/// The simulation settings. A tick is a tenth of a second.
fn simulation() -> SimulationConfig<Detection> {
    SimulationConfig::default()
        .lasts(60.s(), 60.s())
        .fault_kinds(FaultKinds { clocks: false, ..FaultKinds::ALL })
        .clients(1, |_, _: ClientId, k| (k < 3).then_some((To::Node(WATCHER), Input::SetBack(10))))
        .recovery_latency(Latency::MOST)
        .progress(invariants::all_trusted())
}
