//! The simulation of a check, which continues from turn to turn.

use std::mem::discriminant;

use crate::explain::liveness::render_undecided;
use crate::facts::{Note, UndecidedRun};
use crate::scenario::InvariantKind;
use crate::simulate::campaign::{left_to_search, simulate};
use crate::simulate::{Campaign, Sampler, Simulation};
use crate::system::replay::exceeded_bounds;
use crate::system::untyped::AnyScenario;
use crate::testing::check::turn::SimulationTurn;
use crate::testing::checked::from_simulation;
use crate::testing::progress::TestObserver;
use crate::testing::{CheckSize, Checked, SimulationOptions};
use crate::verdict::Omission;
use crate::words::to_strings;

/// The most steps of a run, so that one storm of messages does not take a whole turn.
const MAX_STEPS: u64 = 200_000;
/// The first runs of a seed have the most tail runs, which find most bugs of a small protocol.
const RUNS_PER_SEED: u64 = 100;

/// The distance between the first seeds of two series.
const SERIES_SEEDS: u64 = 1_000_000;

/// The runs that check one set of properties.
struct Series {
    scenario: AnyScenario,
    seed: u64,
    next_run: u64,
    has_runs: bool,
}

pub(super) struct Sampling {
    /// The first checks every property. Recovery can cost far more than a run, so a second may check
    /// the others alone.
    series: Vec<Series>,
    /// The counts of all turns.
    pub(super) covered: CheckSize,
    /// The first omission of each kind. They rule out a pass.
    pub(super) omitted: Vec<Omission>,
    /// The same for the runs that the check's own limits have ended, which do not.
    pub(super) cut_off: Vec<Omission>,
    /// The first run that left recovery undecided.
    pub(super) undecided: Option<UndecidedRun>,
    /// Whether the limit on steps is that of the check, and not of the scenario.
    limits_steps: bool,
}

impl Sampling {
    pub(super) fn new(scenario: &AnyScenario, seed: u64) -> Sampling {
        let mut scenario = scenario.clone();
        let config = &mut scenario.storm;
        // A progress goal may need requests after faults stop.
        if config.progress.is_none() {
            // `fault_kinds` turns repeats on too, although the user has not asked for them.
            config.repeats = Some(config.repeats == Some(true) && !config.named);
        }
        let limits_steps = config.steps > MAX_STEPS;
        config.steps = config.steps.min(MAX_STEPS);
        let mut safety = scenario.clone();
        safety.retain_invariants(|invariant| invariant.kind() != InvariantKind::Recovers);
        let has_both = (1..scenario.invariants.len()).contains(&safety.invariants.len());
        let new = |scenario, seed| Series { scenario, seed, next_run: 0, has_runs: false };
        let mut series = vec![new(scenario, seed)];
        series.extend(has_both.then(|| new(safety, seed.wrapping_add(SERIES_SEEDS))));
        Sampling {
            series,
            covered: CheckSize::default(),
            omitted: Vec::new(),
            cut_off: Vec::new(),
            undecided: None,
            limits_steps,
        }
    }

    fn scenario(&self) -> &AnyScenario {
        &self.series[0].scenario
    }

    pub(super) fn sends_scripts_once(&self) -> bool {
        let scenario = self.scenario();
        !scenario.lanes.is_empty()
            && !scenario.storm.generates_requests()
            && !scenario.repeats()
            && !scenario.retries()
    }

    /// Returns whether a run that checks this property has ended.
    pub(super) fn has_sampled(&self, property: &str) -> bool {
        let checks = |series: &Series| series.scenario.property_names().contains(&property);
        self.series.iter().any(|series| series.has_runs && checks(series))
    }

    pub(super) fn has_sampled_all(&self) -> bool {
        self.series[0].has_runs
    }

    /// Takes a turn with at most `seeds` seeds, and returns the result of the check if a run fails.
    pub(super) fn run(
        &mut self,
        observer: &mut TestObserver,
        work: u64,
        seeds: u64,
    ) -> Result<Option<Checked>, String> {
        for index in 0..self.series.len() {
            let mut turn = SimulationTurn::new(observer, work / self.series.len() as u64);
            for count in 0..seeds {
                let series = &mut self.series[index];
                let seed = series.seed.wrapping_add(series.next_run / RUNS_PER_SEED);
                let first = series.next_run % RUNS_PER_SEED;
                let campaign = Campaign { first, ..Campaign::new(RUNS_PER_SEED - first, seed) };
                let simulated =
                    simulate(&series.scenario, &campaign, Sampler::Both, &[], &mut turn)?;
                // The next turn repeats an interrupted run, unless that took all of this one.
                series.next_run += simulated.runs.max(u64::from(count == 0));
                series.has_runs |= simulated.runs > 0;
                self.add(&simulated, &turn);
                if simulated.failure.is_some() {
                    return Ok(Some(self.violation(&campaign, simulated, observer)));
                }
                if simulated.runs < campaign.runs {
                    break;
                }
            }
        }
        Ok(None)
    }

    fn add(&mut self, simulated: &Simulation, turn: &SimulationTurn<'_>) {
        self.covered.runs += simulated.runs;
        self.covered.paced_runs += simulated.paced.runs;
        self.covered.tail_runs += simulated.tail.runs;
        self.covered.tail_steps += simulated.tail.steps;
        self.covered.steps += simulated.tally.steps;
        self.covered.requests += simulated.tally.requests;
        let temporal = left_to_search(self.scenario(), None);
        for omission in simulated.evidence.omitted.iter().filter(|one| !temporal.contains(one)) {
            let list = match omission {
                Omission::Stopped(_) if turn.is_over() => continue,
                Omission::Stopped(_) if turn.is_out_of_time() => &mut self.cut_off,
                Omission::TruncatedRuns { .. } if self.limits_steps => &mut self.cut_off,
                _ => &mut self.omitted,
            };
            if list.iter().all(|known| discriminant(known) != discriminant(omission)) {
                list.push(omission.clone());
            }
        }
        if let (None, Some(sample)) = (&self.undecided, &simulated.undecided) {
            let run = sample.continuation.clone();
            self.undecided =
                Some(render_undecided(self.scenario(), sample.invariant, &sample.trace, run));
        }
    }

    fn violation(
        &self,
        campaign: &Campaign,
        simulated: Simulation,
        observer: &mut TestObserver,
    ) -> Checked {
        let options = SimulationOptions::new(campaign.runs, campaign.seed);
        let mut checked = from_simulation(self.scenario(), &options, campaign, simulated, observer);
        checked.covered = self.covered;
        checked.preempted = None;
        match &checked.counterexample {
            Some((_, file)) if file.run.is_some() => {
                let note = "a simulated run may have more faults than the bounds allow a search";
                checked.facts.notes.push(Note::Other(note.to_string()));
            }
            Some((scenario, file)) => {
                checked.facts.exceeded_bounds = exceeded_bounds(scenario, &file.steps);
            }
            None => {}
        }
        if !checked.facts.exceeded_bounds.is_empty() {
            checked.facts.notes.push(Note::Other(format!(
                "this trace is beyond the bounds of the search ({}), though another may be within \
                 them; CheckOptions::no_simulation looks only there",
                to_strings(&checked.facts.exceeded_bounds).join("; ")
            )));
        }
        checked
    }
}
