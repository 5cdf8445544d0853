//! The scenarios: what clients ask, whose timers fire, and who crashes.

use splitbrain::catalog::{
    Adapter, Engine, Listed, ModelInfo, Parameter, ScenarioInfo, ScenarioRequest,
};
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{FaultKinds, MinAvailable, SimulationConfig};
use splitbrain::{ClientId, Faults, Goal, Links, NodeId, Scenario, To, Units};
use splitbrain_models::parts::counted::{self, Request};
use splitbrain_models::parts::machine::Serial;
use splitbrain_models::parts::named::nodes_named;

use super::bugs::BUGS;
use super::{Bug, Event, Timer, Viewstamped, invariants};

/// Viewstamped Replication in the catalog.
#[derive(Clone, Copy, Debug)]
pub struct ViewstampedModel;

impl Listed for ViewstampedModel {
    type Protocol = Viewstamped;

    const INFO: ModelInfo<Viewstamped> = ModelInfo {
        name: "viewstamped",
        about: "A replicated log whose primaries take turns. A replica that crashes gets the log \
                back from the others.",
        source: "Liskov & Cowling, Viewstamped Replication Revisited (2012), §4 and §5.2",
        prose: include_str!("mod.rs"),
        picture: Some(("view-change", "carried-over")),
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

fn build(params: &ScenarioRequest<'_>) -> Result<Scenario<Viewstamped>, String> {
    let f = usize::from(params.count("f"));
    let nodes = 2 * f + 1;
    let node_list = |parameter| nodes_named(params, parameter, 0..nodes as u8, "set `f` higher");
    let timeouts = match node_list("turns")? {
        turns if turns.is_empty() => TimerBound::Times(params.count("timeouts")),
        turns => TimerBound::Turns(turns),
    };
    let heartbeats = TimerBound::Times(params.count("heartbeats"));
    let crashes = params.count("crashes");
    let protocol = Viewstamped { f, bug: params.bug.and_then(Bug::named) };
    let mut scenario = Scenario::new("viewstamped", protocol, nodes)
        .links(Links::Set)
        .faults(Faults { crashes, restarts: crashes, ..Faults::NONE })
        .timer("timeouts", |timer| *timer == Timer::GiveUp, timeouts)
        .timer("heartbeats", |timer| *timer == Timer::Heartbeat, heartbeats)
        .simulation(simulation_config())
        .invariant(invariants::acknowledged_survive())
        .invariant(invariants::agreement())
        .invariant(invariants::views_only_grow())
        .invariant(counted::linearizability());
    // Checking recovery from every state costs many times the search itself.
    if params.get("calm") == 1 {
        scenario = scenario.invariant(invariants::all_catch_up());
    }
    if params.scenario == "two-crashes" {
        scenario = scenario.may_crash([NodeId(1), NodeId(2)]);
    }
    let targets = node_list("at")?;
    for client in 0..params.get("requests") as u8 {
        let to = targets.get(usize::from(client)).map_or(To::Any, |node| To::Node(*node));
        let retries = if client == 0 { usize::from(params.count("retries")) } else { 0 };
        let attempts = [to].into_iter().chain(std::iter::repeat_n(To::Any, retries));
        let request = Request { client: ClientId(client), serial: Serial(0) };
        scenario = scenario.client(attempts.map(|to| (to, request)));
    }
    Ok(goals(params).into_iter().fold(scenario, Scenario::goal))
}

const PARAMETERS: &[Parameter] = &[
    Parameter {
        name: "f",
        about: "replicas that may fail; the group has 2f + 1",
        default: 1,
        range: 1..=3,
    },
    Parameter {
        name: "requests",
        about: "requests, each from a different client",
        default: 1,
        range: 1..=9,
    },
    Parameter {
        name: "at",
        about: "replicas that receive them, one digit each: 12 is n0, n1; 0 is any primary",
        default: 0,
        range: 0..=999_999_999,
    },
    Parameter { name: "retries", about: "retries of the first client", default: 0, range: 0..=5 },
    Parameter {
        name: "timeouts",
        about: "times that any replica gives up on a view; `turns` replaces it",
        default: 1,
        range: 0..=10,
    },
    Parameter {
        name: "turns",
        about: "replicas that time out, one digit each: 23 is n1, then n2; 0 is any",
        default: 0,
        range: 0..=999_999_999,
    },
    Parameter {
        name: "heartbeats",
        about: "heartbeats of an idle primary",
        default: 0,
        range: 0..=10,
    },
    Parameter {
        name: "crashes",
        about: "times that a replica loses its log and recovers",
        default: 0,
        range: 0..=5,
    },
    Parameter {
        name: "calm",
        about: "1 checks from every state that all replicas catch up after faults stop",
        default: 1,
        range: 0..=1,
    },
];

const SCENARIOS: &[ScenarioInfo] = &[
    ScenarioInfo {
        name: "normal",
        about: "Two clients ask the first primary, one of them twice.",
        engine: Engine::Explore,
        settings: &[("requests", 2), ("retries", 1), ("timeouts", 0), ("calm", 0)],
    },
    ScenarioInfo {
        name: "view-change",
        about: "A backup gives up on the primary, before or after a request is committed.",
        engine: Engine::Explore,
        settings: &[],
    },
    ScenarioInfo {
        name: "rivals",
        about: "The primaries of two views each take a request, and one log gives way.",
        engine: Engine::Explore,
        settings: &[("requests", 2), ("at", 12), ("turns", 2), ("heartbeats", 1), ("calm", 0)],
    },
    ScenarioInfo {
        name: "transfer",
        about: "A replica misses the start of a view, and the view changes again while it catches up.",
        engine: Engine::Explore,
        settings: &[("at", 1), ("turns", 23), ("heartbeats", 1), ("calm", 0)],
    },
    ScenarioInfo {
        name: "recovery",
        about: "Any replica crashes and recovers, before, in or after a view change.",
        engine: Engine::Explore,
        settings: &[("crashes", 1)],
    },
    ScenarioInfo {
        name: "two-crashes",
        about: "n1 asks for a view change, and the two backups crash twice between them.",
        engine: Engine::Explore,
        settings: &[("at", 1), ("turns", 2), ("crashes", 2), ("calm", 0)],
    },
    ScenarioInfo {
        name: "deep",
        about: "Two timeouts, a heartbeat and a crash, at any replicas.",
        engine: Engine::ExploreDeep,
        settings: &[("timeouts", 2), ("heartbeats", 1), ("crashes", 1), ("calm", 0)],
    },
    ScenarioInfo {
        name: "storm",
        about: "Three replicas and up to three clients lose messages, are partitioned, pause, \
                crash and recover.",
        engine: Engine::Simulate,
        settings: &[("crashes", 1)],
    },
    ScenarioInfo {
        name: "storm-5",
        about: "The same with five replicas.",
        engine: Engine::Simulate,
        settings: &[("f", 2), ("crashes", 1)],
    },
];

/// Returns the goals that are reachable with these parameters.
fn goals(request: &ScenarioRequest<'_>) -> Vec<Goal<Viewstamped>> {
    let is_simulation = request.scenario.starts_with("storm");
    let has_view_change = request.get("timeouts") > 0 || request.get("turns") > 0;
    let reachable = [
        (true, counted::updated()),
        (has_view_change, invariants::carried_over()),
        (
            is_simulation || has_view_change && request.get("heartbeats") > 0,
            invariants::transferred(),
        ),
        (request.get("crashes") > 0, invariants::recovered()),
    ];
    reachable.into_iter().filter_map(|(enabled, goal)| enabled.then_some(goal)).collect()
}

/// The simulation settings. A majority stays up, because a group that has lost most of its logs
/// does nothing for the rest of the run.
fn simulation_config() -> SimulationConfig<Viewstamped> {
    SimulationConfig::default()
        .fault_kinds(FaultKinds { clocks: false, ..FaultKinds::ALL })
        .keeps(MinAvailable::Majority)
        .clients(3, |_, client, serial| Some((To::Any, Request { client, serial: Serial(serial) })))
        .answered(|event| match event {
            Event::Replied(request, _) => Some((request.client, request.serial.0)),
            _ => None,
        })
        .counts("view changes", |event| matches!(event, Event::Leads(_)))
        .lasts(10.s(), 2.s())
}
