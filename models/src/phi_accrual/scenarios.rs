//! The detector in the catalog: parameters, scenarios and known bugs by name.

use splitbrain::catalog::{
    Adapter, Engine, Listed, ModelInfo, Parameter, ScenarioInfo, ScenarioRequest,
};
use splitbrain::settings::{Clocks, TimerBound};
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{ClientId, Faults, Goal, NodeId, Scenario, To, Units};

use super::bugs::BUGS;
use super::{Bug, Detection, Input, TICK, Timer, WATCHER, invariants};
use crate::parts::phi_accrual::{Phi, Settings};

/// The detector in the catalog.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct PhiAccrualModel;

impl Listed for PhiAccrualModel {
    type Protocol = Detection;

    const INFO: ModelInfo<Detection> = ModelInfo {
        name: "phi_accrual",
        about: "The φ accrual failure detector: a suspicion level that rises with silence, \
                computed from recent heartbeats.",
        source: "Hayashibara, Défago, Yared & Katayama, The φ Accrual Failure Detector (SRDS 2004)",
        prose: include_str!("mod.rs"),
        picture: Some(("small", "trusted-again")),
        parameters: PARAMETERS,
        scenarios: SCENARIOS,
        bugs: BUGS,
        ..ModelInfo::new(build)
    };

    #[inline(never)]
    fn adapter() -> Adapter<Self::Protocol> {
        Adapter::new()
    }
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
        .faults(Faults {
            crashes: request.count("crashes"),
            restarts: request.count("restarts"),
            duplicates: request.count("duplicates"),
            ..Faults::NONE
        })
        .may_crash(watched)
        .timer("beats", |timer| *timer == Timer::Beat, TimerBound::Times(request.count("beats")))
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
    Ok(goals(request, &settings).into_iter().fold(scenario, Scenario::goal))
}

const PARAMETERS: &[Parameter] = &[
    Parameter { name: "nodes", about: "Nodes, including the watcher.", default: 2, range: 2..=9 },
    Parameter { name: "threshold", about: "The suspicion threshold.", default: 1, range: 1..=100 },
    Parameter {
        name: "window",
        about: "Intervals in the sampling window.",
        default: 2,
        range: 1..=1_000,
    },
    Parameter {
        name: "estimate",
        about: "The estimated interval before the first sample, in ticks.",
        default: 2,
        range: 1..=1_000,
    },
    Parameter {
        name: "deviation",
        about: "The minimum standard deviation, in ticks.",
        default: 2,
        range: 1..=1_000,
    },
    Parameter {
        name: "pause",
        about: "The acceptable heartbeat delay, in ticks.",
        default: 0,
        range: 0..=1_000,
    },
    Parameter {
        name: "longest",
        about: "The longest interval that counts as a sample instead of an outage, in ticks.",
        default: 4,
        range: 1..=10_000,
    },
    Parameter {
        name: "period",
        about: "The heartbeat interval, in ticks.",
        default: 2,
        range: 1..=1_000,
    },
    Parameter {
        name: "beats",
        about: "Heartbeats sent in exploration.",
        default: 2,
        range: 0..=20,
    },
    Parameter {
        name: "ticks",
        about: "The number of ticks that clocks advance in exploration.",
        default: 8,
        range: 0..=100,
    },
    Parameter { name: "crashes", about: "Crashes.", default: 1, range: 0..=9 },
    Parameter { name: "restarts", about: "Restarts.", default: 0, range: 0..=9 },
    Parameter { name: "duplicates", about: "Duplicated heartbeats.", default: 0, range: 0..=9 },
    Parameter {
        name: "set-backs",
        about: "The number of times that the clock is set back by two ticks.",
        default: 0,
        range: 0..=9,
    },
];

/// On unordered links a heartbeat may stay in flight forever, which is equivalent to loss.
const SCENARIOS: &[ScenarioInfo] = &[
    ScenarioInfo {
        name: "small",
        about: "A node sends two heartbeats with arbitrary delays, and may crash.",
        engine: Engine::Explore,
        settings: &[],
    },
    ScenarioInfo {
        name: "restart",
        about: "A node crashes and restarts, and a heartbeat may arrive twice.",
        engine: Engine::Explore,
        settings: &[("restarts", 1), ("duplicates", 1)],
    },
    ScenarioInfo {
        name: "set-back",
        about: "The watcher's clock is set back by two ticks.",
        engine: Engine::Explore,
        settings: &[("set-backs", 1), ("ticks", 10)],
    },
    ScenarioInfo {
        name: "long",
        about: "A silence so long that its probability rounds to 0 at six digits.",
        engine: Engine::Explore,
        settings: &[("beats", 1), ("ticks", 20), ("pause", 1)],
    },
    ScenarioInfo {
        name: "three",
        about: "Two nodes are watched, and one of them may crash.",
        engine: Engine::ExploreDeep,
        settings: &[("nodes", 3), ("ticks", 7)],
    },
    ScenarioInfo {
        name: "deep",
        about: "Four heartbeats, a restart, and a clock that is set back.",
        engine: Engine::ExploreDeep,
        settings: &[("beats", 4), ("restarts", 1), ("set-backs", 1), ("ticks", 12), ("window", 3)],
    },
    ScenarioInfo {
        name: "storm",
        about: "Three nodes send a heartbeat every second, under loss, duplication, partitions, \
                pauses and crashes. The clock is occasionally set back.",
        engine: Engine::Simulate,
        settings: &[
            ("nodes", 4),
            ("threshold", 3),
            ("window", 10),
            ("estimate", 10),
            ("deviation", 4),
            ("pause", 5),
            ("longest", 20),
            ("period", 10),
        ],
    },
];

fn settings(request: &ScenarioRequest<'_>) -> Result<Settings, String> {
    let (estimate, longest) = (request.get("estimate"), request.get("longest"));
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
    let simulated = request.scenario == "storm";
    let long_enough = simulated || request.get("ticks") >= settings.detection();
    let set_back = request.get("ticks") >= settings.detection() + 2 * request.get("set-backs");
    let reachable = [
        (long_enough && (nonzero("crashes") || simulated), invariants::crash_suspected()),
        (long_enough && (nonzero("beats") || simulated), invariants::trusted_again()),
        (simulated || nonzero("set-backs") && set_back, invariants::suspected_though_set_back()),
    ];
    reachable.into_iter().filter_map(|(applies, goal)| applies.then_some(goal)).collect()
}

/// The simulation settings. A tick is a tenth of a second.
fn simulation() -> SimulationConfig<Detection> {
    SimulationConfig::default()
        .lasts(60.s(), 60.s())
        .fault_kinds(FaultKinds { clocks: false, ..FaultKinds::ALL })
        .clients(1, |_, _: ClientId, k| (k < 3).then_some((To::Node(WATCHER), Input::SetBack(10))))
        .progress(invariants::all_trusted())
}
