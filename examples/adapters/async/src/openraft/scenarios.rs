//! Scenarios for a cluster of three nodes.

use std::fmt;

use splitbrain::invariants::{Agreement, LeaderCompleteness};
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{
    Faults, Goal, Invariant, InvariantResult, NodeId, Observed, Scenario, To, Units, data,
};
use splitbrain_async::Async;

use super::store::{Disk, format_entry};
use super::{Cluster, Event};

/// A leader and its term. A term may have several leaders: the last one counts.
#[data(Copy)]
struct Lead(u64, u64);

impl fmt::Display for Lead {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "T{}-N{}", self.0, self.1)
    }
}

/// Three nodes, with the invariants.
fn scenario(cluster: Cluster) -> Scenario<Async<Cluster>> {
    Async::scenario("openraft", cluster, 3)
        .invariant(Invariant::history(
            "state-machine-safety",
            "No two nodes apply different entries at one place.",
            Agreement::new(),
            |log, seen: &Observed<'_, Async<Cluster>>| match seen {
                Observed::Event { event: Event::Applies { place: index, entry }, .. } => {
                    log.agree_named("place", "entry", *index, entry.clone())
                }
                _ => Ok(()),
            },
        ))
        .invariant(Invariant::history(
            "leader-completeness",
            "A leader has every entry that was committed before.",
            LeaderCompleteness::new(),
            leader_completeness,
        ))
        .goal(Goal::event("committed", "An entry of a leader is committed.", |event| {
            matches!(event, Event::Applies { place: 1.., .. })
        }))
}

fn leader_completeness(
    committed: &mut LeaderCompleteness<u64, String, Lead>,
    seen: &Observed<'_, Async<Cluster>>,
) -> InvariantResult {
    let Observed::Event { node, event, state } = seen else { return Ok(()) };
    let Some(Disk { vote: Some(vote), log }) = state.disk().as_deref() else { return Ok(()) };
    let lead = Lead(vote.leader_id.term, vote.leader_id.node_id);
    match event {
        Event::Applies { place: index, entry } => committed.commit(index, entry, &lead),
        Event::Leads => committed.lead(node, &lead, |index, entry| {
            log.get(index).is_some_and(|own| format_entry(own) == *entry)
        })?,
        Event::Confirms(_) => {}
    }
    Ok(())
}

/// Clients write while messages are lost, links are cut, and nodes crash.
pub fn simulated(cluster: Cluster) -> Scenario<Async<Cluster>> {
    let config = SimulationConfig::<Async<Cluster>>::default()
        .lasts(20.s(), 30.s())
        .fault_kinds(FaultKinds::ALL)
        .clients(2, |_, client, k| Some((To::Any, u32::from(client.0) * 1_000 + k)))
        .progress(Goal::event("confirmed", "A client's value is committed.", |event| {
            matches!(event, Event::Confirms(_))
        }));
    scenario(cluster).simulation(config)
}

/// The given nodes start elections in turn, with a limited number of crashes. No message is lost.
pub fn searched(cluster: Cluster, timeouts: &[u8], crashes: u16) -> Scenario<Async<Cluster>> {
    let turns = timeouts.iter().copied().map(NodeId).collect();
    let mut scenario = scenario(Cluster { patient: true, ..cluster });
    scenario.protocol.crash_points = crashes > 0;
    scenario.timer("timeouts", |_| true, TimerBound::Turns(turns)).faults(Faults {
        crashes,
        restarts: crashes,
        ..Faults::NONE
    })
}
