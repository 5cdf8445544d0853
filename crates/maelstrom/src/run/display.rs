//! Repeats a run in order to display it, as a timeline or in the player.

use std::sync::Arc;

use splitbrain::counterexample::{Counterexample, FoundBy};
use splitbrain::explain::Timeline;
use splitbrain::play::Play;
use splitbrain::shrink::Minimality;
use splitbrain::{Invariant, Observed, Scenario, simulate};

use super::{Run, Runner};
use crate::case::{Case, Workload};
use crate::check::{self, Property};
use crate::failure::Failure;
use crate::history::Operation;
use crate::nemesis;
use crate::protocol::{Cluster, Event};
use crate::services::{SERVICES, ServiceName};

impl Runner {
    /// Returns the scenario for displaying a case, in which the checkers are an invariant.
    fn checked_scenario(&self, case: &Arc<Case>, focus: Option<Failure>) -> Scenario<Cluster> {
        // The engine takes static names. A command displays only one case.
        let nodes = case.nodes.iter().map(|name| &*name.clone().leak());
        let names = Vec::from_iter(nodes.chain(SERVICES.map(ServiceName::name)).chain(["clients"]));
        let mut scenario = self.scenario(case).names(&names);
        scenario.protocol.focus.clone_from(&focus);

        let case = Arc::clone(case);
        let name = case.workload.name();
        let check = move |history: &mut Vec<Operation>, seen: &Observed<'_, Cluster>| {
            let Observed::Event { event, .. } = seen else { return Ok(()) };
            match event {
                Event::Completed(operation) => history.push(Operation::clone(operation)),
                Event::Failed(failure) => {
                    // Only the known failure has its node's log.
                    let known = focus.as_ref().filter(|known| known.reason == failure.reason);
                    return Err(known.unwrap_or(failure).signed(&case.nodes));
                }
                Event::Finished => {
                    check::check(&case, history)
                        .map(drop)
                        .map_err(|found| found.signed(&case.nodes))?;
                }
                _ => {}
            }
            Ok(())
        };

        let description = "The nodes obey the protocol and the workload's specification.";
        scenario.invariant(Invariant::history_capturing(name, description, Vec::new(), check))
    }

    /// Returns the timeline of a case up to the operation that shows its failure.
    pub fn timeline(&self, case: &Arc<Case>, failure: &Failure) -> Option<Timeline> {
        let mut scenario = self.checked_scenario(case, Some(failure.clone()));
        // Some failures depend on later operations, which the checkers do not name. Others show in
        // final reads, and a cut would leave the replies to the other ones undelivered.
        let needs_the_end = matches!(
            failure.property,
            Property::Isolation | Property::Linearizable | Property::CounterSum
        ) || failure.property == Property::NoLostValues
            && case.workload != Workload::Kafka;
        if !needs_the_end {
            scenario = scenario.invariant(stop_at(failure.clone(), case));
            // It takes precedence over the checkers.
            scenario.invariants.reverse();
        }

        let (outcome, steps) =
            simulate::record(&scenario, &nemesis::plan(case), (case.seed, 0), None);
        let found_by = FoundBy::Simulate { seed: case.seed, run: 0 };
        Counterexample::new(&scenario, steps, outcome.violation?, found_by, Minimality::AsFound)
            .timeline(&scenario)
    }

    /// Returns all steps of a run, for the player.
    pub fn play(&self, Run { case, journal, .. }: &Run) -> Play {
        let scenario = self.checked_scenario(case, journal.failure.clone());
        let (_, steps) = simulate::record(&scenario, &nemesis::plan(case), (case.seed, 0), None);
        Play::new(&scenario, &steps)
    }
}

/// Returns a monitor that reports a known failure as soon as its last witness is complete.
fn stop_at(failure: Failure, case: &Case) -> Invariant<Cluster> {
    let error = failure.signed(&case.nodes);
    Invariant::history_capturing("reply", "Each reply is right.", (), move |(), seen| match seen {
        Observed::Event { event: Event::Completed(operation), .. }
            if failure.completions.last() == Some(&operation.completed) =>
        {
            Err(error.clone())
        }
        _ => Ok(()),
    })
}
