//! The running totals of a campaign, and how they are saved and resumed.

use splitbrain_invariants::interrupt::Interrupt;

use crate::scenario::capturing::Capture;
use crate::scenario::facts::Note;
use crate::scenario::text::intern;
use crate::scenario::verdict::Evidence;
use crate::scenario::{DETERMINISTIC, Violation};
use crate::simulate::campaign::abandoned::AbandonedRound;
use crate::simulate::campaign::entry::Entry;
use crate::simulate::campaign::fitted::Fitted;
use crate::simulate::campaign::kinds::{DistinctFailure, FailureKinds};
use crate::simulate::campaign::runner::Runner;
use crate::simulate::campaign::sampler::RunId;
use crate::simulate::campaign::state::CampaignState;
use crate::simulate::campaign::{Campaign, Simulation};
use crate::simulate::run::measures::Measures;
use crate::system::untyped::{AnyScenario, TimerStage, TimerUse};
use crate::system::{Unaccepted, UnchangedMonitors};
use crate::util::checksum::this_build;
use crate::util::lists::collect_by_insert;
use crate::util::words::{pluralize, to_strings};

impl CampaignState {
    /// Checks that the state has the scenario's goals and counts, and that the violations which its
    /// runs have continued past are still known.
    pub(super) fn check_compatible(&self, runner: &Runner<'_>) -> Result<(), String> {
        let is_listed = |name: &str| runner.known.iter().any(|known| known.name() == name);
        if let Some(name) = self.counts.known.keys().find(|name| !is_listed(name)) {
            return Err(format!("its runs had {name}, which is no longer listed"));
        }

        let scenario = runner.prepared.scenario;
        let names = |goals: Vec<&str>| goals.join(", ");
        let saved = names(self.goals.iter().map(|(name, _)| name.as_str()).collect());
        let current = names(scenario.goals.iter().map(|goal| goal.name).collect());
        if saved != current {
            return Err(format!("its goals are `{saved}`, and the scenario's are `{current}`"));
        }
        let saved = self.measures.counts.len();
        let current = scenario.count_names().len();
        if saved != current {
            return Err(format!(
                "it has {}, and the scenario {current}",
                pluralize(saved, "count")
            ));
        }
        Ok(())
    }
}

/// The running totals of a campaign. The fields below and `FailureKinds` replace their
/// counterparts in `results`, which are not kept up to date.
#[derive(Clone)]
pub(in crate::simulate) struct CampaignTotals {
    pub(in crate::simulate) results: CampaignState,
    pub(super) unaccepted: Unaccepted,
    pub(super) timers: TimerUse,
    pub(in crate::simulate) digest: u64,
    pub(in crate::simulate) first_digest: u64,
    /// A run that failed while an earlier one was interrupted. The totals end before it.
    pub(super) later_failure: Option<(Entry, Violation)>,
    /// The round that has ended the campaign as inconclusive. The totals end before it too.
    pub(super) abandoned: Option<Box<AbandonedRound>>,
}

/// The outcome of resuming a saved campaign.
pub(super) enum Resumed {
    /// The repeated runs gave their saved results, so runs may be added.
    Verified,
    /// Repeating the runs was interrupted for this reason, so no run may be added.
    Interrupted(String),
}

/// Returns the first predicate of a simulation that captures a value.
pub(super) fn capture_in(scenario: &AnyScenario) -> Option<Capture> {
    Capture::find(&scenario.simulated_functions())
}

impl CampaignTotals {
    /// Returns the totals before the first run.
    pub(in crate::simulate) fn new(scenario: &AnyScenario) -> CampaignTotals {
        let counts = vec![0; scenario.count_names().len()];
        let results = CampaignState {
            unmoved: UnchangedMonitors::initial(scenario).indices,
            goals: scenario.goals.iter().map(|goal| (goal.name.to_string(), 0)).collect(),
            measures: Measures { counts, ..Measures::default() },
            revision: CampaignState::REVISION,
            release: env!("CARGO_PKG_VERSION").to_string(),
            captures: capture_in(scenario).is_some(),
            ..CampaignState::default()
        };
        CampaignTotals {
            results,
            unaccepted: Unaccepted::of_simulation(scenario),
            timers: TimerUse::default(),
            digest: 0,
            first_digest: 0,
            later_failure: None,
            abandoned: None,
        }
    }

    /// Returns the state to save.
    pub(in crate::simulate) fn to_save(&self, kinds: &FailureKinds<'_>) -> CampaignState {
        let trimmed = |counts: &[usize]| {
            counts[..counts.iter().rposition(|left| *left > 0).map_or(0, |last| last + 1)].to_vec()
        };
        CampaignState {
            build: this_build().ok(),
            unaccepted: trimmed(&self.unaccepted.left),
            withheld: trimmed(&self.unaccepted.withheld),
            unfired_timers: to_strings(&self.timers.unfired()),
            digest: format!("{:016x}", self.digest),
            first_digest: format!("{:016x}", self.first_digest),
            kept: kinds.to_save(),
            ..self.results.clone()
        }
    }

    /// Converts the totals to a result without failures.
    pub(in crate::simulate) fn simulation(
        self,
        scenario: &AnyScenario,
        evidence: Evidence,
        notes: Vec<Note>,
    ) -> Simulation {
        let CampaignTotals { results, timers, digest, .. } = self;
        let declared =
            results.counts.declared_goals.iter().map(|(name, runs)| (intern(name), *runs));
        let goals = scenario.goals.iter().zip(&results.goals);
        Simulation {
            verdict: evidence.verdict(),
            evidence,
            failure: None,
            others: Vec::new(),
            unreplayable: None,
            sequel: None,
            runs: results.runs,
            paced: results.paced.unwrap_or_default(),
            tail: results.tail.unwrap_or_default(),
            programs: results.counts.programs(),
            fitted: Fitted::new(scenario, &results.counts, timers),
            failures: results.failures,
            cut_short: results.cut_short,
            at_constraint: results.at_constraint,
            quiet: results.quiet,
            came_to_rest: results.came_to_rest,
            goals: goals.map(|(goal, (_, runs))| (goal.name, *runs)).chain(declared).collect(),
            lasted: results.elapsed(),
            unmoved: results.unmoved,
            untested: to_strings(&notes),
            notes,
            missed: Vec::new(),
            known: Vec::new(),
            undecided: None,
            asked_to_settle: results.asked_to_settle,
            unserved: results.unserved,
            one_unserved: results.one_unserved,
            tally: results.tally,
            marks: results.marks,
            measures: results.measures,
            digest,
        }
    }

    /// Resumes from a state that this build has saved.
    ///
    /// # Errors
    ///
    /// Another build has saved the state, or [`adopt`](Self::adopt) refuses it.
    pub(super) fn resume(
        &mut self,
        results: &CampaignState,
        runner: &Runner<'_>,
        kinds: &mut FailureKinds<'_>,
        interrupt: &Interrupt,
    ) -> Result<Resumed, String> {
        results.build_conflict().map_or_else(|| self.adopt(results, runner, kinds, interrupt), Err)
    }

    /// Adopts a saved state of this revision. The first run and the kept failing runs are repeated: a
    /// state records neither the scenario nor the seed, and a shard may be from another build.
    ///
    /// # Errors
    ///
    /// The state belongs to another campaign, or the scenario captures a value.
    pub(super) fn adopt(
        &mut self,
        results: &CampaignState,
        runner: &Runner<'_>,
        kinds: &mut FailureKinds<'_>,
        interrupt: &Interrupt,
    ) -> Result<Resumed, String> {
        if let Some(capture) = capture_in(runner.prepared.scenario) {
            return Err(capture.refusal("a saved campaign"));
        }
        if results.captures {
            return Err("a predicate of its runs captured a value; name another file".to_string());
        }
        if runner.adds_paced && results.paced.is_none()
            || runner.adds_tail && results.tail.is_none()
        {
            let why = "it began without paced or tail runs; use its sampler, or name another file";
            return Err(why.to_string());
        }

        self.load(results, runner.campaign)?;
        results.check_compatible(runner)?;
        self.results.goals.clone_from(&results.goals);
        kinds.resume(&results.kept);
        match interrupt.run(|| self.repeat_runs(runner, &results.kept, kinds)) {
            Ok(unchanged) => unchanged.map(|()| Resumed::Verified),
            Err(why) => Ok(Resumed::Interrupted(why)),
        }
    }

    /// Returns whether every run from the number `first` on has ended at a known violation.
    pub(super) fn has_only_known(&self, first: u64) -> bool {
        let results = &self.results;
        let paced = results.paced().filter(|_| !RunId::of(first).is_paced()).unwrap_or_default();
        let known: u64 = results.counts.known.values().sum();
        known > 0 && known == results.runs + paced.runs + results.tail().unwrap_or_default().runs
    }

    /// Checks that the first run and the `kept` runs give their saved results, and refreshes the
    /// failures of those in `kinds`.
    fn repeat_runs(
        &self,
        runner: &Runner<'_>,
        kept: &[DistinctFailure],
        kinds: &mut FailureKinds<'_>,
    ) -> Result<(), String> {
        let changed = |run| {
            format!(
                "{} gave a different result when it was repeated: the model or the program has \
                 changed; name another file",
                RunId::of(run)
            )
        };
        let first = runner.campaign.first;
        if self.results.runs > 0 && runner.outcome_of(first).1.digest != self.first_digest {
            return Err(changed(first));
        }

        for (index, kept) in kept.iter().enumerate() {
            if kept.invariant != DETERMINISTIC {
                let (entry, outcome) = runner.outcome_of(kept.run);
                let same = outcome.violation.filter(|failure| failure.invariant == kept.invariant);
                kinds.refresh(index, entry, same.ok_or_else(|| changed(kept.run))?);
            }
        }
        Ok(())
    }

    /// Adopts a saved state, except for its goals, whose names come from the scenario.
    ///
    /// # Errors
    ///
    /// The state is inconsistent, or covers other runs.
    pub(super) fn load(
        &mut self,
        results: &CampaignState,
        campaign: &Campaign,
    ) -> Result<(), String> {
        let end = campaign.first.checked_add(results.runs).ok_or("its run numbers overflow")?;
        let in_range = |kept: &DistinctFailure| {
            (campaign.first..end).contains(&kept.run)
                || results.paced().is_some() && RunId::of(kept.run).is_paced()
                || results.tail().is_some() && RunId::of(kept.run).is_tail()
        };
        if let Some(other) = results.kept.iter().find(|kept| !in_range(kept)) {
            let first = campaign.first;
            let run = other.run;
            let runs = pluralize(results.runs, "run");
            return Err(format!("its run {run} failed, but it covers {runs} from run {first}"));
        }
        if results.failures < results.kept.len() as u64
            || results.kept.is_empty() != (results.failures == 0)
        {
            let kept = results.kept.len();
            return Err(format!(
                "it says {} failed, and keeps {kept}",
                pluralize(results.failures, "run")
            ));
        }
        let parse_hex = |digest: &str| {
            u64::from_str_radix(digest, 16)
                .map_err(|_| format!("its digest `{digest}` is not a hexadecimal number"))
        };
        self.digest = parse_hex(&results.digest)?;
        self.first_digest = parse_hex(&results.first_digest)?;
        let goals = std::mem::take(&mut self.results.goals);
        self.results = CampaignState { goals, kept: Vec::new(), ..results.clone() };
        self.unaccepted =
            Unaccepted { left: results.unaccepted.clone(), withheld: results.withheld.clone() };
        let unfired = results.unfired_timers.iter().map(|kind| (intern(kind), TimerStage::Set));
        self.timers = TimerUse(collect_by_insert(unfired));
        Ok(())
    }
}

/// Returns the result recorded in a saved campaign that cannot be resumed, for the reason `why`. No
/// run is executed, so the result says nothing about the current model.
pub(crate) fn from_saved(
    scenario: &AnyScenario,
    campaign: &Campaign,
    results: &CampaignState,
    why: &str,
) -> Result<Simulation, String> {
    let mut totals = CampaignTotals::new(scenario);
    totals.load(results, campaign)?;
    let violation = results.kept.first().map(|kept| kept.failure(scenario));
    let evidence = totals.evidence(scenario, campaign, violation.as_ref(), Some(why.to_string()));
    let known = results.counts.known.iter().map(|(name, runs)| {
        Note::Other(format!("{} ended at the known violation {name}", pluralize(*runs, "run")))
    });
    let notes = violation.iter().map(|_| Note::Other(why.to_string())).chain(known).collect();

    let missed = totals.missed(scenario, campaign);
    let mut simulation = Simulation { missed, ..totals.simulation(scenario, evidence, notes) };
    let saved = results.goals.iter().map(|(name, runs)| (intern(name), *runs));
    simulation.goals.splice(..scenario.goals.len(), saved);
    if violation.is_none() {
        simulation.notes.extend(simulation.fitted.notes(scenario));
    }
    Ok(simulation)
}
