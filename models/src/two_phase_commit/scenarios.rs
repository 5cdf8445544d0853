//! The scenarios for two-phase commit.

use splitbrain::catalog::{
    Adapter, Engine, Listed, ModelInfo, Parameter, ScenarioInfo, ScenarioRequest,
};
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{Faults, Goal, Scenario, Units};

use super::bugs::BUGS;
use super::{Bug, Timer, TwoPhaseCommit, invariants};

/// Two-phase commit in the catalog.
#[derive(Clone, Copy, Debug)]
pub struct TwoPhaseCommitModel;

impl Listed for TwoPhaseCommitModel {
    type Protocol = TwoPhaseCommit;

    const INFO: ModelInfo<TwoPhaseCommit> = ModelInfo {
        name: "two_phase_commit",
        about: "Several databases commit a transaction atomically, but may block if the \
                coordinator fails.",
        source: "Bernstein, Hadzilacos & Goodman, Concurrency Control and Recovery in Database \
                 Systems, chapter 7 (1987); Gray & Lamport, Consensus on Transaction Commit, §3 \
                 (TODS 2006)",
        prose: include_str!("mod.rs"),
        picture: Some(("blocking", "blocked")),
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

fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<TwoPhaseCommit>, String> {
    let nodes = 1 + usize::from(request.count("participants"));
    let protocol = TwoPhaseCommit { bug: request.bug.and_then(Bug::named) };
    let scenario = Scenario::new("two_phase_commit", protocol, nodes);
    let participants = scenario.node_ids().skip(1).collect();
    let scenario = scenario
        .names(&["coordinator", "n1", "n2", "n3", "n4"][..nodes])
        .faults(Faults {
            crashes: request.count("crashes"),
            restarts: request.count("restarts"),
            ..Faults::NONE
        })
        .timer(
            "questions",
            |timer| *timer == Timer::Ask,
            TimerBound::Times(request.count("questions")),
        )
        .simulation(simulation())
        .invariant(invariants::agreement())
        .invariant(invariants::final_decision())
        .invariant(invariants::all_said_yes(participants));
    // A blocked participant never learns the outcome, which is the point of that scenario.
    let scenario = match request.scenario {
        "blocking" => scenario,
        _ => scenario.invariant(invariants::outcome_known()),
    };
    Ok(goals(request).into_iter().fold(scenario, Scenario::goal))
}

const PARAMETERS: &[Parameter] = &[
    Parameter {
        name: "participants",
        about: "Nodes that vote, excluding the coordinator.",
        default: 2,
        range: 1..=4,
    },
    Parameter {
        name: "questions",
        about: "The number of times that nodes in doubt ask for the outcome.",
        default: 1,
        range: 0..=10,
    },
    Parameter { name: "crashes", about: "Crashes.", default: 0, range: 0..=10 },
    Parameter { name: "restarts", about: "Restarts.", default: 0, range: 0..=10 },
];

const SCENARIOS: &[ScenarioInfo] = &[
    ScenarioInfo {
        name: "votes",
        about: "Two participants vote yes or no, in time or too late.",
        engine: Engine::Explore,
        settings: &[],
    },
    ScenarioInfo {
        name: "crash",
        about: "A node crashes and recovers from its log; all nodes eventually learn the outcome.",
        engine: Engine::Explore,
        settings: &[("crashes", 1), ("restarts", 1)],
    },
    ScenarioInfo {
        name: "blocking",
        about: "A node stays down. If it is the coordinator, the others may have to wait forever.",
        engine: Engine::Explore,
        settings: &[("crashes", 1)],
    },
    ScenarioInfo {
        name: "deep",
        about: "Three participants, and two crashes.",
        engine: Engine::ExploreDeep,
        settings: &[("participants", 3), ("crashes", 2), ("restarts", 2)],
    },
    ScenarioInfo {
        name: "storm",
        about: "Three nodes lose messages, are partitioned, pause, crash and restart.",
        engine: Engine::Simulate,
        settings: &[("crashes", 1), ("restarts", 1)],
    },
];

/// Returns the goals that are reachable with these parameters.
fn goals(request: &ScenarioRequest<'_>) -> Vec<Goal<TwoPhaseCommit>> {
    let crashes = request.get("crashes") > 0 && request.scenario != "storm";
    let reachable = [
        (true, invariants::committed()),
        (true, invariants::aborted()),
        (crashes, invariants::ended_without_coordinator()),
        (crashes, invariants::blocked()),
    ];
    reachable.into_iter().filter_map(|(applies, goal)| applies.then_some(goal)).collect()
}

/// The simulation settings. There is one transaction, so simulations are short, and there can be
/// many.
fn simulation() -> SimulationConfig<TwoPhaseCommit> {
    SimulationConfig::default()
        .lasts(300.ms(), 1.s())
        .fault_kinds(FaultKinds { clocks: false, ..FaultKinds::ALL })
        .repeats(false)
}
