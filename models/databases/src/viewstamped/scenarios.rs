//! The scenarios: what clients ask, whose timers fire, and who crashes.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::internal::ListParameter;
use splitbrain::internal::tables::{applicable, model, parameters, scenarios};
use splitbrain::simulate::{FaultKinds, MinAvailable, SimulationConfig};
use splitbrain::{ClientId, Goal, Links, NodeId, Scenario, To, Units};
use splitbrain_models::parts::counted;
use splitbrain_models::parts::counted::Request;
use splitbrain_models::parts::machine::Serial;
use splitbrain_models::parts::named::nodes_named;

use super::bugs::BUGS;
use super::{Bug, Event, Timer, Viewstamped, invariants};

model! {
    /// Viewstamped Replication in the catalog.
    pub struct ViewstampedModel for Viewstamped, with LISTS;

    name: "viewstamped",
    about: "A replicated log whose primaries take turns. A replica that crashes gets the log back \
            from the others.",
    source: "Liskov & Cowling, Viewstamped Replication Revisited (2012), §4 and §5.2",
    prose: include_str!("mod.rs"),
    picture: Some(("view-change", "carried-over")),
}

parameters! {
    /// replicas that may fail; the group has 2f + 1
    f = 1 in 1..=3,
    /// requests, each from a different client
    requests = 1 in 1..=9,
    /// replicas that receive them, one digit each: 12 is n0, n1; 0 is any primary
    at = [] in []..=[9; 9],
    /// retries of the first client
    retries = 0 in 0..=5,
    /// times that any replica gives up on a view; `turns` replaces it
    timeouts = 1 in 0..=10,
    /// replicas that time out, one digit each: 23 is n1, then n2; 0 is any
    turns = [] in []..=[9; 9],
    /// heartbeats of an idle primary
    heartbeats = 0 in 0..=10,
    /// times that a replica loses its log and recovers
    crashes = 0 in 0..=5,
    /// 1 checks from every state that all replicas catch up after faults stop
    calm = 1 in 0..=1,
}

const LISTS: &[ListParameter] = &[
    ListParameter::new("at", "The replica that receives each request. If none, any primary does."),
    ListParameter::new("turns", "The replicas that time out, in order. If none, any may."),
];

scenarios! {
    struct Setup {
        /// The replicas that may crash, if not all.
        may_crash: Option<&'static [NodeId]> = None,
    }

    /// Two clients ask the first primary, one of them twice.
    explore "normal" { requests: 2, retries: 1, timeouts: 0, calm: 0 },
    /// A backup gives up on the primary, before or after a request is committed.
    explore "view-change",
    /// The primaries of two views each take a request, and one log gives way.
    explore "rivals" { requests: 2, at: [1, 2], turns: [2], heartbeats: 1, calm: 0 },
    /// A replica misses the start of a view, and the view changes again while it catches up.
    explore "transfer" { at: [1], turns: [2, 3], heartbeats: 1, calm: 0 },
    /// Any replica crashes and recovers, before, in or after a view change.
    explore "recovery" { crashes: 1 },
    /// n1 asks for a view change, and the two backups crash twice between them.
    explore "two-crashes" { at: [1], turns: [2], crashes: 2, calm: 0 }
        => { may_crash: Some(&[NodeId(1), NodeId(2)]) },
    /// Two timeouts, a heartbeat and a crash, at any replicas.
    deep "deep" { timeouts: 2, heartbeats: 1, crashes: 1, calm: 0 },
    /// Three replicas and up to three clients lose messages, are partitioned, pause, crash and
    /// recover.
    simulate "storm" { crashes: 1 },
    /// The same with five replicas.
    simulate "storm-5" { f: 2, crashes: 1 },
}

fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Viewstamped>, String> {
    let f = usize::from(request.count("f"));
    let nodes = 2 * f + 1;
    let node_list = |parameter| nodes_named(request, parameter, 0..nodes as u8, "set `f` higher");
    let timeouts = request.times_or_turns("timeouts", node_list("turns")?);
    let protocol = Viewstamped { f, bug: request.bug.and_then(Bug::named) };
    let mut scenario = Scenario::new("viewstamped", protocol, nodes)
        .links(Links::Set)
        .faults(request.faults())
        .timer("timeouts", |timer| *timer == Timer::GiveUp, timeouts)
        .timer("heartbeats", |timer| *timer == Timer::Heartbeat, request.times("heartbeats"))
        .simulation(simulation_config())
        .invariant(invariants::acknowledged_survive())
        .invariant(invariants::agreement())
        .invariant(invariants::views_only_grow())
        .invariant(counted::linearizability())
        // Checking recovery from every state costs many times the search itself.
        .invariant_if(request.get("calm") == 1, invariants::all_catch_up());
    scenario.may_crash = Setup::new(request).may_crash.map(Vec::from);
    let targets = node_list("at")?;
    for client in 0..request.get("requests") as u8 {
        let to = targets.get(usize::from(client)).map_or(To::Any, |node| To::Node(*node));
        let retries = if client == 0 { usize::from(request.count("retries")) } else { 0 };
        let attempts = [to].into_iter().chain(std::iter::repeat_n(To::Any, retries));
        let input = Request { client: ClientId(client), serial: Serial(0) };
        scenario = scenario.client(attempts.map(|to| (to, input)));
    }
    Ok(scenario.with_goals(goals(request)))
}

/// Returns the goals that are reachable with these parameters.
fn goals(request: &ScenarioRequest<'_>) -> Vec<Goal<Viewstamped>> {
    let is_simulation = is_simulation(request);
    let has_view_change = request.get("timeouts") > 0 || request.get("turns") > 0;
    applicable([
        (true, counted::updated()),
        (has_view_change, invariants::carried_over()),
        (
            is_simulation || has_view_change && request.get("heartbeats") > 0,
            invariants::transferred(),
        ),
        (request.get("crashes") > 0, invariants::recovered()),
    ])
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
