//! Converts a finished report to the plain data of `report/`, which commands print and serialize.

use crate::check::CheckRequest;
use crate::check::finish::{CheckReport, verdict_of};
use crate::check::report::{EngineReport, Finding};
use crate::counterexample::finish::Finished;
use crate::explore::Exploration;
use crate::observer::Observer;
use crate::protocol::Saved;
use crate::report::{CounterexampleReport, ExploreReport, SimulateReport, SystemReport};
use crate::scenario::Scenario;
use crate::scenario::facts::Facts;
use crate::scenario::missed::Missed;
use crate::shrink::Effort;
use crate::simulate::{Campaign, Measured, PacedRuns, Simulation};
use crate::system::CheckedBy;
use crate::system::untyped::untyped_steps;
use crate::util::lists::collect_by_insert;
use crate::util::words::to_strings;

impl ExploreReport {
    /// Builds the report of an exploration.
    pub fn of<P: Saved>(
        scenario: &Scenario<P>,
        explored: &Exploration<P>,
        observer: &mut dyn Observer,
    ) -> ExploreReport {
        let explored = explored.clone().map_steps(untyped_steps);
        let request = CheckRequest::default().rendering_all(None);
        let report = EngineReport::of_search(&scenario.erased_saved(), explored);
        report.finish(&request, observer).into_explored(None, observer)
    }
}

impl SimulateReport {
    /// Builds the report of a simulation, and shrinks its failed runs if an effort is given.
    pub fn of<P: Saved>(
        scenario: &Scenario<P>,
        campaign: &Campaign,
        simulated: &Simulation<P>,
        effort: Option<Effort>,
        observer: &mut dyn Observer,
    ) -> SimulateReport {
        let simulated = simulated.clone().map_steps(untyped_steps);
        let request = CheckRequest::default().rendering_all(effort);
        let report = EngineReport::of_simulation(&scenario.erased_saved(), campaign, simulated);
        report.finish(&request, observer).into_simulated().0
    }
}

impl CheckReport {
    /// Returns the data of a search for the invariant `only`, or for all.
    ///
    /// # Panics
    /// If the finding is not that of a search.
    pub(crate) fn into_explored(
        self,
        only: Option<&str>,
        observer: &dyn Observer,
    ) -> ExploreReport {
        let CheckReport { scenario, finding, facts, .. } = self;
        let (explored, evidence) = match finding {
            Finding::Explored(explored) => {
                let evidence = explored.evidence.clone();
                (*explored, evidence)
            }
            Finding::Joined(joined) => (joined.searched, joined.evidence),
            Finding::Simulated(..) | Finding::Unfinished(_) => {
                unreachable!("the request was for a search")
            }
        };
        let render = |it: &Finished| CounterexampleReport::new(&it.scenario, &it.file, observer);
        let marks = explored.marks.iter().map(|(mark, times)| (mark.to_string(), *times));

        ExploreReport {
            system: SystemReport::of(&scenario).only(only),
            // Each counterexample has its own reason, so this is the one before shrinking.
            verdict: verdict_of(&scenario, &evidence, CheckedBy::Exploration),
            rows: facts.rows.clone(),
            states: explored.states,
            transitions: explored.transitions,
            depth: explored.depth(),
            exhausted: explored.exhausted,
            completed: explored.completed,
            cut: to_strings(&facts.bounds_hit),
            goals: with_owned_names(&explored.goals),
            marks: collect_by_insert(marks),
            quiet: explored.quiet,
            recovers: with_owned_names(&explored.recovers),
            untested: describe_untested(&facts),
            waypoints: with_owned_names(&explored.waypoints),
            counterexamples: self.counterexamples.iter().map(render).collect(),
            levels: explored.levels,
            recovery: explored.recovery,
            coverage: explored.coverage,
            searched: explored.searched,
            facts,
        }
    }

    /// Returns the data of a simulation.
    ///
    /// # Panics
    /// If the finding is not that of a simulation.
    #[inline]
    pub(crate) fn into_simulated(self) -> (SimulateReport, PacedRuns, Facts) {
        let CheckReport { scenario, finding, facts, failures, .. } = self;
        let Finding::Simulated(campaign, simulated) = finding else {
            unreachable!("the request was for a simulation");
        };

        let mut failures = failures.into_iter();
        let report = SimulateReport {
            system: SystemReport::of(&scenario).only(campaign.only.as_deref()),
            verdict: verdict_of(&scenario, &simulated.evidence, CheckedBy::Simulation),
            rows: facts.rows.clone(),
            seed: campaign.seed,
            runs: simulated.runs,
            plans: campaign.plans.in_words(),
            twice: campaign.twice,
            failures: simulated.failures,
            virtual_micros: simulated.lasted.as_micros(),
            tally: simulated.tally,
            goals: with_owned_names(&simulated.goals),
            marks: simulated.marks,
            untested: describe_untested(&facts),
            unserved: simulated.one_unserved.map(|before| campaign.first + before),
            digest: format!("{:016x}", simulated.digest),
            measured: Measured::in_scenario(&scenario, &simulated.measures),
            failure: failures.next(),
            other_failures: failures.collect(),
        };
        (report, simulated.paced, facts)
    }
}

fn describe_untested(facts: &Facts) -> Vec<String> {
    let unexercised = facts.summary.unexercised.iter().map(Missed::to_warning);
    to_strings(&facts.notes).into_iter().chain(unexercised).collect()
}

fn with_owned_names<T: Copy>(pairs: &[(&'static str, T)]) -> Vec<(String, T)> {
    pairs.iter().map(|(name, value)| (name.to_string(), *value)).collect()
}
