//! Raft workloads that match those of other simulators, with all invariants of the model enabled.

use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{ClientId, Invariant, Scenario, Span, To};
use splitbrain_models::parts::machine::{Add, Request, Serial, Total};
use splitbrain_models::raft::{self, Event, Input, Options, Raft, Timing};

/// Returns a cluster with the given timing, whose clients repeatedly add one.
pub fn cluster(name: &str, nodes: usize, timing: Timing) -> Scenario<Raft<Total>> {
    let options = Options { timing, ..Options::default() };
    let scenario = Scenario::new(name, Raft { options, ..Raft::new(Total(0)) }, nodes);
    invariants().into_iter().fold(scenario, Scenario::invariant).simulation(
        SimulationConfig::default()
            .fault_kinds(FaultKinds { clocks: false, ..FaultKinds::ALL })
            .clients(16, |_, client, serial| Some((To::Any, add(client, serial))))
            .answered(Event::answers),
    )
}

fn add(client: ClientId, serial: u32) -> Input<Add> {
    Input::Command(Request { client, serial: Serial(serial), command: Add { add: 1 } })
}

/// Returns the invariants that the model checks in simulation.
fn invariants() -> Vec<Invariant<Raft<Total>>> {
    vec![
        raft::election_safety(),
        raft::leader_append_only(),
        raft::log_matching(),
        raft::leader_completeness(),
        raft::state_machine_safety(),
        raft::durability(),
        raft::linearizability(Total(0)),
    ]
}

/// Returns a timing with the given range of election timeouts and heartbeat interval.
pub fn timing(min: Span, max: Span, heartbeat: Span) -> Timing {
    Timing { election_least: min, election_most: max, heartbeat }
}
