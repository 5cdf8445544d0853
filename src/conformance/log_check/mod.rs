//! Trace validation: searches for a run of the model that explains a log.
//!
//! - `log_source` reads a file, `log_records` splits it, `line` parses a record, `log_order` orders
//!   them, and `log` holds them all. `repeated_keys` and `vocabulary` recognise format problems, and
//!   `views` converts the model's values to JSON. `unrelated` and `fragments` find the lines to leave
//!   out.
//! - `explanation` is a run that explains the lines so far, `channel` its messages in flight, and
//!   `chain` the list that runs share.
//! - `checker` calls handlers, `candidates` lists possible stimuli, `advance` takes a node over its
//!   next line, and `beam` takes all nodes over the whole log.
//! - `cuts` records every run that is not tried, and `torn_writes` finds crashes that the model
//!   cannot express.
//! - `witness` checks the invariants on the run that was found, and `inevitable` on all other runs.
//! - `mismatch` explains why no run gets further, and `report` holds the result.

mod advance;
mod beam;
mod candidates;
mod chain;
mod channel;
mod checker;
mod cuts;
mod explanation;
mod fragments;
mod inevitable;
mod line;
pub(super) mod log;
mod log_order;
mod log_records;
mod log_source;
mod mismatch;
mod repeated_keys;
pub(super) mod report;
mod torn_writes;
mod unrelated;
mod views;
mod vocabulary;
mod witness;

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use splitbrain_text::shortened;

pub(super) use self::channel::LinkFaults;
pub(super) use self::witness::is_safety;

use self::beam::{Beam, SearchEnd};
use self::checker::LogChecker;
use self::cuts::SearchCut;
use self::explanation::{Basis, Explanation, Move};
use self::inevitable::Inevitability;
use self::line::{LoggerField, Verb};
use self::log::{Log, NodeLines};
use self::log_source::LogError;
use self::mismatch::describe_step;
use self::report::{LogReport, Mismatch};
use self::witness::{Extent, SAVED_STEPS, Truncation, Witness};
use super::ProgressCallback;
use crate::conformance::ConformanceError;
use crate::counterexample::{Counterexample, FoundBy};
use crate::protocol::{Act, Saved};
use crate::scenario::verdict::{Evidence, Omission};
use crate::scenario::{Scenario, Violation};
use crate::shrink::Minimality;
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyScenario, AnyStep};
use crate::util::lists::collect_by_insert;
use crate::util::words::pluralize;

/// The default number of steps tried without progress.
const DEFAULT_EFFORT: u64 = 1_000_000;

/// The number of a run's last steps that are reported.
const LAST_STEPS: usize = 6;

/// Checks a log against a model (trace validation), by searching for a run that explains it.
///
/// The run may exceed the scenario's budgets and state constraint. [`Scenario::check_log`] is a
/// shorthand for use in tests.
///
/// # Errors
///
/// Returns an error, with the file and the line, if the log cannot be parsed or does not
/// use the model's vocabulary.
#[doc(alias("trace validation", "check-log"))]
pub fn check_log<P: Saved>(
    scenario: &Scenario<P>,
    log: &Log,
    progress: ProgressCallback<'_>,
) -> Result<LogReport, ConformanceError> {
    check_untyped(&scenario.erased_saved(), log, progress)
}

pub(crate) fn check_untyped(
    scenario: &AnyScenario,
    log: &Log,
    progress: ProgressCallback<'_>,
) -> Result<LogReport, ConformanceError> {
    scenario.refuse_connections("trace validation")?;
    let checked = catch_unwind(AssertUnwindSafe(|| check(scenario, log, progress)));
    let checked = checked.unwrap_or_else(|payload| {
        Err(*payload.downcast::<LogError>().unwrap_or_else(|other| resume_unwind(other)))
    });
    checked.or_else(|error| match error {
        LogError::Invalid(reason) => Err(ConformanceError::InvalidLog(shortened(&reason))),
        LogError::Stopped(reason, lines) => Ok(stopped_report(scenario, reason, lines)),
    })
}

/// Returns the report of a check that reached a limit after reading `lines` lines.
fn stopped_report(scenario: &AnyScenario, reason: String, lines: usize) -> LogReport {
    let evidence = Evidence {
        omitted: vec![Omission::Stopped(reason)],
        covered: "no lines".to_string(),
        ..Evidence::default()
    };
    let found_by = FoundBy::Explore;
    let minimality = Minimality::AsFound;
    LogReport {
        verdict: evidence.verdict(),
        lines,
        explained: 0,
        steps: 0,
        guessed: Vec::new(),
        logged: Vec::new(),
        unlogged: Vec::new(),
        ignored: Vec::new(),
        unchecked: Vec::new(),
        untried: Vec::new(),
        assumed: Vec::new(),
        names: None,
        mismatch: None,
        advice: Vec::new(),
        notes: vec!["the log was not read to its end, so it may have more lines".to_string()],
        last_steps: Vec::new(),
        run: Counterexample::new(scenario, Vec::new(), Violation::none(), found_by, minimality)
            .text()
            .unwrap_or_default(),
    }
}

fn check(
    scenario: &AnyScenario,
    log: &Log,
    progress: ProgressCallback<'_>,
) -> Result<LogReport, LogError> {
    let mut attempt = read_and_search(scenario, log, &BTreeSet::new(), progress)?;
    if let Some((verb, kind, field)) = attempt.shadowed.first().filter(|_| attempt.conforms()) {
        // The model has a field that was taken for the logger's. If it matches too, both readings
        // agree.
        let compared = read_and_search(scenario, log, &attempt.shadowed, progress);
        if let Some(compared) = compared.ok().filter(Attempt::conforms) {
            return Ok(compared.report);
        }
        let lines = format!("{} {kind}", verb.name());
        attempt.evidence.omitted.push(Omission::Unchecked(format!(
            "the field `{field}` of `{}` may be the logger's or the model's, and a run was found only without \
             comparing it; put the model's fields inside `{}`, or pass --ignore {field}",
            lines.trim_end(),
            verb.name()
        )));
    }
    Ok(LogReport { verdict: attempt.evidence.verdict(), ..attempt.report })
}

/// The result of one search.
struct Attempt {
    report: LogReport,
    evidence: Evidence,
    /// Whether it used up its effort without an answer.
    is_exhausted: bool,
    /// The fields that were taken for the logger's although the model's value has a field of that
    /// name.
    shadowed: BTreeSet<LoggerField>,
}

impl Attempt {
    fn conforms(&self) -> bool {
        self.report.explained == self.report.lines
    }
}

fn read_and_search(
    scenario: &AnyScenario,
    log: &Log,
    compared: &BTreeSet<LoggerField>,
    progress: ProgressCallback<'_>,
) -> Result<Attempt, LogError> {
    let lines = NodeLines::read(log, scenario, compared, progress)?;
    let mut attempt = search(scenario, lines, true, progress)?;
    if !attempt.is_exhausted {
        return Ok(attempt);
    }
    // A short log may lack kinds that its system does log. Retry assuming that all stimuli are
    // logged.
    let mut lines = match NodeLines::read(log, scenario, compared, progress) {
        Err(LogError::Stopped(..)) => return Ok(attempt),
        lines => lines?,
    };
    if !lines.kinds.assume_causes() {
        return Ok(attempt);
    }
    let strict = search(scenario, lines, false, progress)?;
    if strict.conforms() {
        return Ok(strict);
    }
    if strict.evidence.violation.is_some() && strict.report.explained >= attempt.report.explained {
        let hint = "--always-logged receive,timeout,input, if those are all logged: then the log does not \
             conform";
        attempt.report.advice.insert(0, hint.to_string());
        attempt.report.mismatch = strict.report.mismatch;
    }
    Ok(attempt)
}

/// Searches for a run and judges it. `has_all_runs` is false if `lines` assumes more than the user
/// said.
fn search(
    scenario: &AnyScenario,
    lines: NodeLines<'_>,
    has_all_runs: bool,
    progress: ProgressCallback<'_>,
) -> Result<Attempt, String> {
    let log = lines.log;
    let mut beam = Beam::new(LogChecker::new(scenario, lines, progress), log.unlogged);
    let end = beam.search(log.effort.unwrap_or(DEFAULT_EFFORT))?;
    let Beam { mut checker, furthest: (_, runs), .. } = beam;
    let mut moves: Vec<&Move> = runs[0].moves.iter().collect();
    moves.reverse();
    let lines = checker.lines.total();
    let explained = runs[0].explained();
    let covered = format!("{explained} of {}", pluralize(lines, "line"));
    let mut assessment = match &end {
        SearchEnd::Conforms => checker.assess_run(&moves, has_all_runs)?,
        _ => checker.assess_failure(&end, &runs, &moves)?,
    };
    assessment.evidence.covered = covered;
    let notes = checker.notes(&moves, &assessment.witness);
    moves.retain(|taken| !matches!(taken.basis, Basis::Start | Basis::Undone));
    if moves.is_empty() {
        assessment.evidence.unreached.push("line that takes a step of the model".to_string());
    }
    let Assessment { evidence, witness, mismatch, advice, untried } = assessment;
    let is_whole = witness.truncated.is_none() && witness.violations.is_empty();
    let steps = if is_whole {
        witness.steps.len() - initial_step_count(&witness.steps)
    } else {
        moves.len()
    };
    let mut guessed = BTreeMap::new();
    for taken in moves.iter().filter(|taken| taken.basis != Basis::Cause) {
        *guessed.entry(checker.action_label(&taken.step.act)).or_insert(0) += 1;
    }
    moves.retain(|taken| mismatch.as_ref().is_none_or(|at| at.node == taken.step.node));
    let last_steps = moves[moves.len().saturating_sub(LAST_STEPS)..].iter();
    let (logged, unlogged) = checker.describe_kinds();
    let liveness = scenario.invariants.iter().filter(|invariant| !is_safety(invariant));
    let assumed = checker.assumptions(&witness);
    let (trace, violation) = saved_trace(witness);
    let file =
        Counterexample::new(scenario, trace, violation, FoundBy::Explore, Minimality::AsFound);
    let report = LogReport {
        verdict: evidence.verdict(),
        lines,
        explained,
        steps,
        guessed: guessed.into_iter().collect(),
        logged,
        unlogged,
        ignored: checker.lines.ignored.iter().cloned().collect(),
        unchecked: liveness.map(|invariant| invariant.name.to_string()).collect(),
        untried,
        assumed,
        names: log.describe_names(),
        mismatch,
        advice,
        notes,
        last_steps: last_steps
            .map(|taken| log.with_node_names(&describe_step(&taken.step)))
            .collect(),
        run: file.text().unwrap_or_default(),
    };
    let shadowed =
        collect_by_insert(checker.lines.ambiguous.intersection(&checker.views.shadowed).cloned());
    Ok(Attempt { report, evidence, is_exhausted: matches!(end, SearchEnd::Inconclusive), shadowed })
}

/// Returns the steps to save: up to the first violation listed, if the trace reaches it.
fn saved_trace(Witness { mut steps, violations, .. }: Witness) -> (Vec<AnyStep>, Violation) {
    let Some((violation, Some(length))) = violations.into_iter().next() else {
        return (steps, Violation::none());
    };
    steps.truncate(length);
    (steps, violation)
}

/// What the end of a search shows.
#[derive(Default)]
struct Assessment {
    evidence: Evidence,
    witness: Witness,
    mismatch: Option<Mismatch>,
    advice: Vec<String>,
    untried: Vec<String>,
}

impl LogChecker<'_> {
    /// Checks the invariants on a run that explains the whole log.
    fn assess_run(&mut self, moves: &[&Move], has_all_runs: bool) -> Result<Assessment, String> {
        let scenario = self.scenario;
        let log = self.lines.log;
        let lines = self.lines.total();
        let witness =
            Witness::replay(scenario, moves, Extent::Whole, &mut || (self.progress)(lines, lines));
        let mut assessment = Assessment { witness, ..Assessment::default() };
        let Assessment { evidence, witness, advice, .. } = &mut assessment;
        evidence.omitted.extend(witness.unchecked.clone());
        let mut first = Inevitability::Unknown;
        for at in
            (0..witness.violations.len()).filter(|_| has_all_runs && evidence.omitted.is_empty())
        {
            let name = &witness.violations[at].0.invariant;
            let invariant = scenario.invariants.iter().find(|invariant| invariant.name == name);
            let found = self.inevitability(
                invariant.expect("it was checked"),
                moves,
                log.effort.unwrap_or(DEFAULT_EFFORT),
            )?;
            if at == 0 || found == Inevitability::Proved {
                first = found;
                witness.violations.swap(0, at);
            }
            if found == Inevitability::Proved {
                break;
            }
        }
        let Some((Violation { invariant, reason, .. }, length)) =
            witness.violations.first().cloned()
        else {
            return Ok(assessment);
        };
        if length.is_none() && matches!(witness.truncated, Some(Truncation::Long)) {
            // A counterexample is saved up to its violation, unless nearly all of it would be
            // ticks.
            let extent = Extent::Trace(SAVED_STEPS + 4 * moves.len());
            let mut longer =
                Witness::replay(scenario, moves, extent, &mut || (self.progress)(lines, lines));
            longer
                .violations
                .retain(|(violation, length)| violation.invariant == invariant && length.is_some());
            if !longer.violations.is_empty() {
                witness.steps = longer.steps;
                witness.violations = longer.violations;
            }
        }
        let has_names = log.describe_names().is_some();
        let reason = if has_names {
            log.with_node_names(&reason)
        } else {
            scenario.with_node_names(&reason)
        };
        let others = match first {
            Inevitability::Proved => {
                evidence.violation = Some(Violation::new(invariant, reason));
                return Ok(assessment);
            }
            Inevitability::Avoidable => "another run explains the log and does not",
            Inevitability::Unknown => "another run may explain the log without doing so",
        };
        evidence.omitted.extend(self.stopped.clone().map(Omission::Stopped));
        let message =
            format!("the run that was found violates {invariant} ({reason}), but {others}");
        evidence.omitted.push(Omission::Pruned(message));
        if !has_all_runs || !self.lines.kinds.include_causes() {
            advice
                .push("--always-logged receive,timeout,input, if those are all logged".to_string());
        }
        Ok(assessment)
    }

    /// Judges a search that found no run for the whole log. `runs` got furthest, and `moves` is the
    /// first of them.
    fn assess_failure(
        &mut self,
        end: &SearchEnd,
        runs: &[Explanation],
        moves: &[&Move],
    ) -> Result<Assessment, String> {
        let log = self.lines.log;
        let torn = matches!(end, SearchEnd::Exhausted).then(|| self.torn_write()).flatten();
        self.cuts.cut_if(torn.is_some(), SearchCut::TornWrite);
        let is_uncertain = matches!(end, SearchEnd::Inconclusive | SearchEnd::Stopped(_, true));
        let advice = if is_uncertain { self.advice(runs) } else { Vec::new() };
        // Describing the mismatch calls handlers under limits of its own, which must not count as
        // cuts.
        let cuts = self.cuts.clone();
        let is_stuck = !matches!(end, SearchEnd::Stopped(_, false));
        let stuck = is_stuck.then(|| self.mismatch(runs, log.unlogged)).flatten();
        let location = stuck.as_ref().map_or("its next line".to_string(), |(mismatch, _)| {
            format!("{}, line {}", mismatch.file, mismatch.line)
        });
        let mut evidence = Evidence::default();
        if let SearchEnd::Stopped(reason, _) = end {
            evidence.omitted.push(Omission::Stopped(reason.clone()));
        } else {
            let problem = stuck.as_ref().and_then(|(mismatch, at)| {
                let line = self.lines.line(mismatch.node, *at)?;
                Some(format!("{location}: {}", self.format_problem(&runs[0], mismatch, &line)?))
            });
            let warning =
                self.lines.format_warning.as_ref().map(|warning| {
                    format!("{warning}. As it was read, no run explains {location}")
                });
            if let Some(error) = problem.or(warning) {
                return Err(error);
            }
            evidence.violation = cuts.refutation(&location);
            let reason = match torn.and_then(|(node, at)| self.lines.location(node, at)) {
                Some((file, line, _)) => format!(
                    "no run explains {location}, but a crash may have persisted only part of the step at {file}, line \
                     {line}, which the model cannot express; write each step atomically, and log the state after \
                     each restart"
                ),
                None => format!(
                    "no run was found that explains {location}, and the log says too little to rule one out \
                     (--effort {})",
                    log.effort.unwrap_or(DEFAULT_EFFORT)
                ),
            };
            evidence
                .omitted
                .extend(evidence.violation.is_none().then_some(Omission::Pruned(reason)));
        }
        let witness =
            Witness::replay(self.scenario, moves, Extent::Trace(SAVED_STEPS), &mut || None);
        let mismatch = stuck.map(|(mismatch, _)| mismatch);
        Ok(Assessment { evidence, witness, mismatch, advice, untried: cuts.untried() })
    }

    /// Describes the logged and the unlogged kinds by verb, such as `send vote, append`.
    fn describe_kinds(&self) -> (Vec<String>, Vec<String>) {
        let kinds = &self.lines.kinds;
        let mut lists = (Vec::new(), Vec::new());
        for verb in Verb::ALL.into_iter().filter(|verb| *verb != Verb::Lifecycle) {
            let mut known = kinds.found.clone();
            known.extend(self.views.kinds.clone());
            let matching =
                known.iter().filter(|((of, _), _)| *of == verb).map(|(_, kind)| kind.as_str());
            let (logged, unlogged): (Vec<&str>, Vec<&str>) =
                matching.partition(|kind| kinds.include(verb, kind));
            let describe = |kinds: &[&str]| {
                format!("{} {}", verb.name(), kinds.join(", ")).trim_end().to_string()
            };
            lists.0.extend((!logged.is_empty()).then(|| describe(&logged)));
            lists.1.extend((!unlogged.is_empty()).then(|| describe(&unlogged)));
        }
        lists.0.extend(self.lines.has_states.then(|| "state".to_string()));
        lists
    }

    fn assumptions(&self, witness: &Witness) -> Vec<String> {
        let log = self.lines.log;
        let mut assumed = vec![pluralize(self.scenario.nodes, "node"), self.faults.describe()];
        if self.lines.kinds.include(Verb::Lifecycle, "restart") {
            assumed.push("nodes restart only where a line says so".to_string());
        }
        if !self.lines.kinds.include_all(Verb::Input) {
            assumed.push("unlogged inputs come from the scenario's clients".to_string());
        }
        assumed.extend(self.lines.reader.byzantine.iter().map(|node| {
            log.with_node_names(&format!(
                "{node} is Byzantine, and sends only messages that the scenario lists"
            ))
        }));
        let mut lifecycle = ["crash", "restart", "wipe"].into_iter();
        if !witness.violations.is_empty()
            && lifecycle.any(|kind| self.lines.kinds.has_lines(Verb::Lifecycle, kind))
        {
            assumed.push("a crash undoes a logged step only where the run needs that".to_string());
        }
        if self.lines.kinds.found.keys().any(|(verb, _)| *verb == Verb::Timeout) {
            assumed.push("any timer delays".to_string());
        }
        if self.scenario.nodes > 1
            && !self.scenario.invariants.is_empty()
            && witness.violations.is_empty()
        {
            assumed.push("invariants need to hold in only one interleaving".to_string());
        }
        if witness.skips_ticks {
            assumed.push("clocks may jump to their next logged reading".to_string());
        }
        assumed.extend(log.unlogged.map(|limit| {
            format!("at most {} before each line", pluralize(limit, "unlogged step"))
        }));
        assumed
    }

    fn notes(&self, moves: &[&Move], witness: &Witness) -> Vec<String> {
        let mut notes = self.lines.notes.clone();
        let silent = self
            .scenario
            .node_ids()
            .filter(|node| !self.has_lines(*node) && !self.scenario.is_byzantine_node(*node));
        notes.extend(silent.map(|node| {
            self.lines
                .log
                .with_node_names(&format!("{node} has no lines, so it may have done anything"))
        }));
        let kinds = &self.lines.kinds;
        for named @ (verb, kind) in kinds.always.iter().chain(&kinds.sometimes) {
            let is_known = kinds.found.contains_key(named) || self.views.kinds.contains_key(named);
            if !kind.is_empty() && !is_known && *verb != Verb::Lifecycle {
                notes.push(format!(
                    "neither the log nor the model has shown `{}:{kind}`",
                    verb.name()
                ));
            }
        }
        notes.extend(self.views.is_lossy.then(|| super::fields::LOSSY_NOTE.to_string()));
        let mut note_crashes =
            |is_undone: bool, text: &str| {
                let matching = moves
                    .iter()
                    .filter(|taken| taken.crashes && (taken.basis == Basis::Undone) == is_undone);
                let location = matching
                    .clone()
                    .next()
                    .and_then(|taken| self.lines.location(taken.step.node, taken.line as usize));
                let times = pluralize(matching.count(), "time");
                notes.extend(location.map(|(file, line, _)| {
                    format!("{text}: {times}, first at {file}, line {line}")
                }));
            };
        note_crashes(
            true,
            "a crash undid the step before it, which is valid only if nodes log a step before \
             they persist it",
        );
        note_crashes(false, "a node's last step, before a crash or the log's end, lacks lines");
        let wipes = |taken: &&Move| taken.basis != Basis::Start && taken.step.act == Act::Wiped;
        if !witness.violations.is_empty() && !self.has_wipes() && moves.iter().any(wipes) {
            notes.push(
                "the run wipes a disk, and the scenario does not claim to survive that".to_string(),
            );
        }
        let saves_violation =
            witness.violations.first().is_some_and(|(_, length)| length.is_some());
        let saved = witness.steps.len();
        notes.extend(witness.truncated.as_ref().filter(|_| !saves_violation).map(|reason| match reason {
            Truncation::Long => format!("only the run's first {saved} steps are saved"),
            Truncation::Assumption(reason) => format!(
                "after step {saved}, the run contradicts an assumption of the scenario ({}), so only \
                 the steps up to there are saved",
                self.lines.log.with_node_names(reason)
            ),
        }));
        notes
    }
}
