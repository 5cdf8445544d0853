//! The accumulated results of a campaign as plain data, from which it can be saved and resumed.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain_invariants::interrupt::Interrupt;

use crate::protocol::Span;
use crate::scenario::capturing::Capture;
use crate::scenario::facts::Note;
use crate::scenario::verdict::Evidence;
use crate::scenario::{DETERMINISTIC, Failure};
use crate::simulate::campaign::abandoned::AbandonedRound;
use crate::simulate::campaign::entry::Entry;
use crate::simulate::campaign::fitted::Fitted;
use crate::simulate::campaign::kinds::{DistinctFailure, FailureKinds};
use crate::simulate::campaign::runner::Runner;
use crate::simulate::campaign::sampler::RunId;
use crate::simulate::campaign::{Campaign, Simulation};
use crate::simulate::counts::Counts;
use crate::simulate::revision::{self, Revision};
use crate::simulate::run::measures::Measures;
use crate::simulate::run::outcome::Tally;
use crate::system::untyped::{AnyScenario, TimerUse};
use crate::system::{Unaccepted, UnchangedMonitors};
use crate::util::words::{pluralize, to_strings};

/// The saved state of a campaign, from which it can be resumed.
///
/// It covers consecutive runs from the campaign's first, so `runs` determines the next one.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[doc(alias("checkpoint", "campaign file"))]
pub struct CampaignState {
    /// Runs executed.
    pub runs: u64,
    /// Runs that failed.
    pub failures: u64,
    /// Runs truncated at the step limit.
    pub cut_short: u64,
    /// Runs after which a `recovers` invariant was neither confirmed nor refuted.
    #[serde(default, skip_serializing_if = "crate::util::is_default")]
    pub recovery_undecided: u64,
    /// Runs that ended at the state constraint.
    #[serde(default, skip_serializing_if = "crate::util::is_default")]
    #[serde(rename = "at_boundary")]
    pub at_constraint: u64,
    /// How often the system was quiescent: no message was in flight to a live node.
    pub quiet: u64,
    /// Whether the system was ever quiescent after a delivery. True if an older file lacks the
    /// field.
    #[serde(default = "default_true", skip_serializing_if = "Clone::clone")]
    pub came_to_rest: bool,
    /// The monitors whose state never changed in any run, as indices into the history invariants.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unmoved: Vec<usize>,
    /// Runs in which clients were almost never answered.
    #[serde(default, skip_serializing_if = "crate::util::is_default")]
    pub unserved: u64,
    /// One such run, as an offset from the first run. Older files lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub one_unserved: Option<u64>,
    /// How often convergence was checked.
    pub asked_to_settle: u64,
    /// Counts of steps, messages and faults.
    pub tally: Tally,
    /// Each goal with the number of runs that reached it.
    pub goals: Vec<(String, u64)>,
    /// For each marked line, the number of runs that executed it and the total count. Reserved
    /// entries, whose names start with a parenthesis, hold [`CampaignState::paced`],
    /// [`CampaignState::tail`], the counts of programs, of known violations and of requests that
    /// no run has accepted, the timers that have never fired, and the revision of the simulator.
    pub marks: BTreeMap<String, (u64, u64)>,
    /// Virtual time, in microseconds.
    pub virtual_micros: u64,
    /// The fingerprint so far, in hexadecimal.
    pub digest: String,
    /// The fingerprint of the first run. If it differs on resuming, the model has changed.
    pub first_digest: String,
    /// Client metrics.
    pub measures: Measures,
    /// The first failing run of each kind.
    pub kept: Vec<DistinctFailure>,
    /// Whether the scenario named no fault kinds, so that runs sampled those that its fault budget
    /// allows. False in older files, whose runs sampled every basic kind.
    #[serde(default, skip_serializing_if = "crate::util::is_default")]
    pub as_allowed: bool,
}

fn default_true() -> bool {
    true
}

/// Extends a campaign's fingerprint with that of one more run.
pub(super) fn chain_digest(totals: u64, run: u64) -> u64 {
    (totals ^ run).wrapping_mul(0x0100_0000_01b3)
}

/// Chained to the first run's fingerprint if a predicate captures a value.
const CAPTURE_SALT: u64 = 2;

impl CampaignState {
    /// Checks that the state has the scenario's goals and counts.
    fn check_compatible(&self, scenario: &AnyScenario) -> Result<(), String> {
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

    /// Returns the total virtual time.
    pub(in crate::simulate) fn elapsed(&self) -> Span {
        Span::micros(self.virtual_micros)
    }
}

/// The running totals of a campaign. The fingerprints, counts and failures in `results` are not kept
/// up to date: they live in the fields below and in `FailureKinds`.
#[derive(Clone)]
pub(in crate::simulate) struct CampaignTotals {
    pub(in crate::simulate) results: CampaignState,
    pub(super) counts: Counts,
    pub(super) unaccepted: Unaccepted,
    pub(super) timers: TimerUse,
    pub(in crate::simulate) digest: u64,
    pub(in crate::simulate) first_digest: u64,
    pub(super) revision: Revision,
    salts: &'static [u64],
    /// The predicate that prevents resuming, if any.
    capture: Option<Capture>,
    /// Whether resuming failed because the saved state may be from another release.
    pub(in crate::simulate) is_outdated: bool,
    /// A run that failed while an earlier one was interrupted. The totals end before it.
    pub(super) later_failure: Option<(Entry, Failure)>,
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
    pub(in crate::simulate) fn new(scenario: &AnyScenario, campaign: &Campaign) -> CampaignTotals {
        let counts = vec![0; scenario.count_names().len()];
        let results = CampaignState {
            unmoved: UnchangedMonitors::initial(scenario).indices,
            goals: scenario.goals.iter().map(|goal| (goal.name.to_string(), 0)).collect(),
            measures: Measures { counts, ..Measures::default() },
            as_allowed: !scenario.has_explicit_kinds(),
            ..CampaignState::default()
        };
        CampaignTotals {
            results,
            counts: Counts::default(),
            unaccepted: match scenario.has_random_inputs() {
                true => Unaccepted::of_simulation(scenario),
                false => Unaccepted::all(scenario),
            },
            timers: TimerUse::default(),
            digest: 0,
            first_digest: 0,
            revision: Revision::CURRENT,
            salts: revision::salts(scenario, &campaign.plans),
            capture: capture_in(scenario),
            is_outdated: false,
            later_failure: None,
            abandoned: None,
        }
    }

    /// Returns the saved form of the first run's fingerprint. A captured value changes it, so that the
    /// state is refused even by a scenario that no longer captures it.
    pub(in crate::simulate) fn stamped(&self, digest: u64) -> u64 {
        let capture = self.capture.map(|_| CAPTURE_SALT);
        capture.iter().chain(self.salts).copied().fold(digest, chain_digest)
    }

    /// Returns the state to save.
    pub(in crate::simulate) fn to_save(&self, kinds: &FailureKinds<'_>) -> CampaignState {
        let results = self.results.clone().with_counts(&self.counts).with_timers(&self.timers);
        CampaignState {
            digest: format!("{:016x}", self.digest),
            first_digest: format!("{:016x}", self.first_digest),
            kept: kinds.to_save(),
            ..results.with_unaccepted(&self.unaccepted).with_revision(self.revision)
        }
    }

    /// Converts the totals to a result without failures.
    pub(in crate::simulate) fn simulation(
        self,
        scenario: &AnyScenario,
        evidence: Evidence,
        notes: Vec<Note>,
    ) -> Simulation {
        let CampaignTotals { mut results, counts, timers, digest, .. } = self;
        let (paced, tail) = results.take_added_runs();
        let (declared, programs) = (counts.declared_goals(), counts.programs());
        let goals = scenario.goals.iter().zip(&results.goals);
        Simulation {
            verdict: evidence.verdict(),
            evidence,
            failure: None,
            others: Vec::new(),
            unreplayable: None,
            sequel: None,
            runs: results.runs,
            paced,
            tail,
            programs,
            fitted: Fitted::new(scenario, &counts, timers),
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

    /// Resumes from a saved state. The first run and the kept failing runs are repeated to detect a
    /// changed model.
    ///
    /// # Errors
    ///
    /// The state belongs to another campaign, the model has changed, or it captures a value.
    pub(super) fn resume(
        &mut self,
        results: &CampaignState,
        runner: &Runner<'_>,
        kinds: &mut FailureKinds<'_>,
        interrupt: &Interrupt,
    ) -> Result<Resumed, String> {
        if let Some(capture) = self.capture {
            return Err(capture.refusal("a saved campaign"));
        }
        self.load(results, runner.campaign)?;
        if let Err(why) =
            self.check_known(runner).and(results.check_compatible(runner.prepared.scenario))
        {
            // Releases add to the evidence that a pass of programs needs.
            self.is_outdated = runner.prepared.scenario.runs_programs();
            kinds.resume(&results.kept, &[]);
            return Err(why);
        }
        if let Some(why) = self.revision.refusal(runner.prepared.scenario, &runner.campaign.plans) {
            self.is_outdated = true;
            kinds.resume(&results.kept, &[]);
            return Err(why);
        }

        let mut repeated = Vec::new();
        let compared = interrupt.run(|| self.repeat_runs(runner, &results.kept, &mut repeated));
        self.results.goals.clone_from(&results.goals);
        kinds.resume(&results.kept, &repeated);
        match compared {
            Ok(unchanged) => unchanged.map(|()| Resumed::Verified),
            Err(why) => Ok(Resumed::Interrupted(why)),
        }
    }

    /// Checks that the violations which saved runs have continued past are still known.
    fn check_known(&self, runner: &Runner<'_>) -> Result<(), String> {
        let is_listed = |name| runner.known.iter().any(|known| known.name() == name);
        match self.counts.known().find(|(name, _)| !is_listed(*name)) {
            Some((name, _)) => Err(format!("its runs had {name}, which is no longer listed")),
            None => Ok(()),
        }
    }

    /// Returns whether every run from the number `first` on has ended at a known violation.
    pub(super) fn has_only_known(&self, first: u64) -> bool {
        let results = &self.results;
        let paced = results.paced().filter(|_| !RunId::of(first).is_paced()).unwrap_or_default();
        let known: u64 = self.counts.known().map(|(_, runs)| runs).sum();
        known > 0 && known == results.runs + paced.runs + results.tail().unwrap_or_default().runs
    }

    /// Checks that the first run and the `kept` runs give their saved results. Adds the failures of
    /// those to `repeated`.
    fn repeat_runs(
        &mut self,
        runner: &Runner<'_>,
        kept: &[DistinctFailure],
        repeated: &mut Vec<Failure>,
    ) -> Result<(), String> {
        let campaign = runner.campaign;
        let fitted = || runner.fitted().is_scaled().then_some("did not fit runs to the timers");
        let changed = |run, correction: Option<&str>| {
            let run = RunId::of(run);
            let release = correction
                .map(|it| format!(", or the file is from an earlier release, which {it}"));
            format!(
                "{run} gave a different result when it was repeated: the model or the \
                 program has changed{}; name another file",
                release.unwrap_or_default()
            )
        };
        if self.results.runs > 0
            && self.stamped(runner.outcome_of(campaign.first).digest) != self.first_digest
        {
            let correction =
                revision::before_first(runner.prepared.scenario, &campaign.plans).or_else(fitted);
            self.is_outdated = correction.is_some();
            return Err(changed(campaign.first, correction));
        }

        for kept in kept {
            if kept.invariant == DETERMINISTIC {
                repeated.push(kept.failure(runner.prepared.scenario));
                continue;
            }
            let same = runner.outcome_of(kept.run).failure;
            let same = same.filter(|failure| failure.invariant == kept.invariant);
            repeated.push(same.ok_or_else(|| changed(kept.run, fitted()))?);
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
        let CampaignState { goals, as_allowed, .. } = std::mem::take(&mut self.results);
        self.results = CampaignState { goals, as_allowed, ..results.clone() };
        self.revision = self.results.take_revision();
        self.counts = self.results.take_counts();
        self.unaccepted = self.results.take_unaccepted();
        self.timers = self.results.take_timers();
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
    let mut totals = CampaignTotals::new(scenario, campaign);
    totals.load(results, campaign)?;
    let violation = results.kept.first().map(|kept| kept.failure(scenario).to_violation());
    let evidence = totals.evidence(scenario, campaign, violation.as_ref(), Some(why.to_string()));
    let untested = violation.map(|_| Note::Other(why.to_string())).into_iter().collect();
    Ok(totals.simulation(scenario, evidence, untested))
}
