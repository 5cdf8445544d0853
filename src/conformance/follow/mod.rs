//! Trace validation: searches for a run of the model that explains a log.
//!
//! - `log_source` reads a file, `log_records` splits it, `line` parses a record, `log_order` orders
//!   them, and `log` holds them all. `repeated_keys` and `vocabulary` recognise format problems, and
//!   `views` converts the model's values to JSON.
//! - `explanation` is a run that explains the lines so far, `channel` its messages in flight, and
//!   `chain` the list that runs share.
//! - `follower` calls handlers, `offers` lists possible stimuli, `advance` takes a node over its
//!   next line, and `beam` takes all nodes over the whole log.
//! - `cuts` records every run that is not tried, and `torn_writes` finds crashes that the model
//!   cannot express.
//! - `witness` checks the invariants on the run that was found, and `inevitable` on all other runs.
//! - `mismatch` explains why no run gets further, and `followed` is the report.

mod advance;
mod beam;
mod chain;
mod channel;
mod cuts;
mod explanation;
pub(super) mod followed;
mod follower;
mod inevitable;
mod line;
pub(super) mod log;
mod log_order;
mod log_records;
mod log_source;
mod mismatch;
mod offers;
mod repeated_keys;
mod torn_writes;
mod views;
mod vocabulary;
mod witness;

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

pub(super) use self::channel::LinkFaults;
pub(super) use self::witness::is_safety;

use self::beam::{Beam, SearchEnd};
use self::cuts::SearchCut;
use self::explanation::{Basis, Explanation, Move};
use self::followed::{Followed, Mismatch};
use self::follower::Follower;
use self::inevitable::Inevitability;
use self::line::{EnvelopeField, Verb};
use self::log::{Log, NodeLines};
use self::log_source::LogError;
use self::mismatch::step_in_words;
use self::witness::{Extent, SAVED_STEPS, Truncation, Witness};
use super::Oversight;
use crate::counterexample::{Counterexample, FoundBy};
use crate::lists::inserted;
use crate::protocol::Saved;
use crate::protocol::step::Act;
use crate::scenario::Scenario;
use crate::scenario::invariant::Violation;
use crate::shrink::Minimality;
use crate::system::starts::starts_in;
use crate::system::untyped::{AnyScenario, AnyStep};
use crate::verdict::{Evidence, Omission};
use crate::words::many;

/// The default number of steps tried without progress.
const EFFORT: u64 = 1_000_000;

/// The number of a run's last steps that are reported.
const LAST_STEPS: usize = 6;

/// Checks a log against a model (trace validation), by searching for a run that explains it.
///
/// The run may exceed the scenario's budgets and state constraint. [`Scenario::follow`] is a
/// shorthand for use in tests.
///
/// # Errors
///
/// Returns an error message, with the file and the line, if the log cannot be parsed or does not
/// use the model's vocabulary.
#[doc(alias("trace validation", "check-log"))]
pub fn follow<P: Saved>(
    scenario: &Scenario<P>,
    log: &Log,
    watch: Oversight<'_>,
) -> Result<Followed, String> {
    followed(&scenario.saved_system(), log, watch)
}

pub(crate) fn followed(
    scenario: &AnyScenario,
    log: &Log,
    watch: Oversight<'_>,
) -> Result<Followed, String> {
    let checked = catch_unwind(AssertUnwindSafe(|| check(scenario, log, watch)));
    let checked = checked.unwrap_or_else(|payload| {
        Err(*payload.downcast::<LogError>().unwrap_or_else(|other| resume_unwind(other)))
    });
    checked.or_else(|error| match error {
        LogError::Invalid(why) => Err(why),
        LogError::Stopped(why, lines) => Ok(unread(scenario, why, lines)),
    })
}

/// Returns the report of a check that reached a limit after reading `lines` lines.
fn unread(scenario: &AnyScenario, why: String, lines: usize) -> Followed {
    let evidence = Evidence {
        omitted: vec![Omission::Stopped(why)],
        covered: "no lines".to_string(),
        ..Evidence::default()
    };
    let (by, minimality) = (FoundBy::Explore, Minimality::AsFound);
    Followed {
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
        run: Counterexample::new(scenario, Vec::new(), Violation::none(), by, minimality)
            .text()
            .unwrap_or_default(),
    }
}

fn check(scenario: &AnyScenario, log: &Log, watch: Oversight<'_>) -> Result<Followed, LogError> {
    let mut attempt = read_and_search(scenario, log, &BTreeSet::new(), watch)?;
    if let Some((verb, kind, field)) = attempt.shadowed.first().filter(|_| attempt.fits()) {
        // The model has a field that was taken for the logger's. If it matches too, both readings
        // agree.
        let compared = read_and_search(scenario, log, &attempt.shadowed, watch);
        if let Some(compared) = compared.ok().filter(Attempt::fits) {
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
    Ok(Followed { verdict: attempt.evidence.verdict(), ..attempt.report })
}

/// The result of one search.
struct Attempt {
    report: Followed,
    evidence: Evidence,
    /// Whether it used up its effort without an answer.
    is_spent: bool,
    /// The fields that were taken for the logger's although the model's value has a field of that
    /// name.
    shadowed: BTreeSet<EnvelopeField>,
}

impl Attempt {
    fn fits(&self) -> bool {
        self.report.explained == self.report.lines
    }
}

fn read_and_search(
    scenario: &AnyScenario,
    log: &Log,
    compared: &BTreeSet<EnvelopeField>,
    watch: Oversight<'_>,
) -> Result<Attempt, LogError> {
    let lines = NodeLines::of(log, scenario, compared, watch)?;
    let mut found = search(scenario, lines, true, watch)?;
    if !found.is_spent {
        return Ok(found);
    }
    // A short log may lack kinds that its system does log. Retry assuming that all stimuli are
    // logged.
    let mut lines = match NodeLines::of(log, scenario, compared, watch) {
        Err(LogError::Stopped(..)) => return Ok(found),
        lines => lines?,
    };
    if !lines.kinds.assume_causes() {
        return Ok(found);
    }
    let strict = search(scenario, lines, false, watch)?;
    if strict.fits() {
        return Ok(strict);
    }
    if strict.evidence.violation.is_some() && strict.report.explained >= found.report.explained {
        let sure = "--always-logged receive,timeout,input, if those are all logged: then the log does not \
             conform";
        found.report.advice.insert(0, sure.to_string());
        found.report.mismatch = strict.report.mismatch;
    }
    Ok(found)
}

/// Searches for a run and judges it. `has_all_runs` is false if `lines` assumes more than the user
/// said.
fn search(
    scenario: &AnyScenario,
    lines: NodeLines<'_>,
    has_all_runs: bool,
    watch: Oversight<'_>,
) -> Result<Attempt, String> {
    let log = lines.log;
    let mut beam = Beam::new(Follower::new(scenario, lines, watch), log.unlogged);
    let end = beam.search(log.effort.unwrap_or(EFFORT))?;
    let Beam { mut follower, furthest: (_, runs), .. } = beam;
    let mut moves: Vec<&Move> = runs[0].moves.iter().collect();
    moves.reverse();
    let (lines, explained) = (follower.lines.total(), runs[0].explained());
    let covered = format!("{explained} of {}", many(lines, "line"));
    let mut judged = match &end {
        SearchEnd::Fits => follower.judge_run(&moves, has_all_runs)?,
        _ => follower.judge_failure(&end, &runs, &moves)?,
    };
    judged.evidence.covered = covered;
    let notes = follower.notes(&moves, &judged.witness);
    moves.retain(|it| !matches!(it.evidence, Basis::Start | Basis::Undone));
    if moves.is_empty() {
        judged.evidence.unreached.push("line that takes a step of the model".to_string());
    }
    let Judgement { evidence, witness, mismatch, advice, untried } = judged;
    let is_whole = witness.truncated.is_none() && witness.broken.is_empty();
    let steps =
        if is_whole { witness.steps.len() - starts_in(&witness.steps) } else { moves.len() };
    let mut guessed = BTreeMap::new();
    for it in moves.iter().filter(|it| it.evidence != Basis::Cause) {
        *guessed.entry(follower.named(&it.step.act)).or_insert(0) += 1;
    }
    moves.retain(|it| mismatch.as_ref().is_none_or(|at| at.node == it.step.node));
    let last_steps = moves[moves.len().saturating_sub(LAST_STEPS)..].iter();
    let (logged, unlogged) = follower.kinds_in_words();
    let liveness = scenario.invariants.iter().filter(|it| !is_safety(it));
    let assumed = follower.assumed(&witness);
    let (trace, violation) = saved_trace(witness);
    let file =
        Counterexample::new(scenario, trace, violation, FoundBy::Explore, Minimality::AsFound);
    let report = Followed {
        verdict: evidence.verdict(),
        lines,
        explained,
        steps,
        guessed: guessed.into_iter().collect(),
        logged,
        unlogged,
        ignored: follower.lines.ignored.iter().cloned().collect(),
        unchecked: liveness.map(|it| it.name.to_string()).collect(),
        untried,
        assumed,
        names: log.names_in_words(),
        mismatch,
        advice,
        notes,
        last_steps: last_steps.map(|it| log.in_names(&step_in_words(&it.step))).collect(),
        run: file.text().unwrap_or_default(),
    };
    let shadowed =
        inserted(follower.lines.ambiguous.intersection(&follower.views.shadowed).cloned());
    Ok(Attempt { report, evidence, is_spent: matches!(end, SearchEnd::Uncertain), shadowed })
}

/// Returns the steps to save: up to the first violation listed, if the trace reaches it.
fn saved_trace(Witness { mut steps, broken, .. }: Witness) -> (Vec<AnyStep>, Violation) {
    let Some((violation, Some(length))) = broken.into_iter().next() else {
        return (steps, Violation::none());
    };
    steps.truncate(length);
    (steps, violation)
}

/// What the end of a search shows.
#[derive(Default)]
struct Judgement {
    evidence: Evidence,
    witness: Witness,
    mismatch: Option<Mismatch>,
    advice: Vec<String>,
    untried: Vec<String>,
}

impl Follower<'_> {
    /// Checks the invariants on a run that explains the whole log.
    fn judge_run(&mut self, moves: &[&Move], has_all_runs: bool) -> Result<Judgement, String> {
        let (scenario, log, lines) = (self.scenario, self.lines.log, self.lines.total());
        let witness =
            Witness::of(scenario, moves, Extent::Whole, &mut || (self.watch)(lines, lines));
        let mut judged = Judgement { witness, ..Judgement::default() };
        let Judgement { evidence, witness, advice, .. } = &mut judged;
        evidence.omitted.extend(witness.unchecked.clone());
        let mut first = Inevitability::Unknown;
        for at in (0..witness.broken.len()).filter(|_| has_all_runs && evidence.omitted.is_empty())
        {
            let name = &witness.broken[at].0.invariant;
            let invariant = scenario.invariants.iter().find(|it| it.name == name);
            let found = self.inevitability(
                invariant.expect("it was checked"),
                moves,
                log.effort.unwrap_or(EFFORT),
            )?;
            if at == 0 || found == Inevitability::Proved {
                first = found;
                witness.broken.swap(0, at);
            }
            if found == Inevitability::Proved {
                break;
            }
        }
        let Some((Violation { invariant, reason }, length)) = witness.broken.first().cloned()
        else {
            return Ok(judged);
        };
        if length.is_none() && matches!(witness.truncated, Some(Truncation::Long)) {
            // A counterexample is saved up to its violation, unless nearly all of it would be
            // ticks.
            let extent = Extent::Trace(SAVED_STEPS + 4 * moves.len());
            let mut longer =
                Witness::of(scenario, moves, extent, &mut || (self.watch)(lines, lines));
            longer.broken.retain(|(it, length)| it.invariant == invariant && length.is_some());
            if !longer.broken.is_empty() {
                (witness.steps, witness.broken) = (longer.steps, longer.broken);
            }
        }
        let has_names = log.names_in_words().is_some();
        let reason = if has_names { log.in_names(&reason) } else { scenario.in_names(&reason) };
        let others = match first {
            Inevitability::Proved => {
                evidence.violation = Some(Violation { invariant, reason });
                return Ok(judged);
            }
            Inevitability::Avoidable => "another run explains the log and does not",
            Inevitability::Unknown => "another run may explain the log without doing so",
        };
        evidence.omitted.extend(self.stopped.clone().map(Omission::Stopped));
        let why = format!("the run that was found breaks {invariant} ({reason}), but {others}");
        evidence.omitted.push(Omission::Pruned(why));
        if !has_all_runs || !self.lines.kinds.include_causes() {
            advice
                .push("--always-logged receive,timeout,input, if those are all logged".to_string());
        }
        Ok(judged)
    }

    /// Judges a search that found no run for the whole log. `runs` got furthest, and `moves` is the
    /// first of them.
    fn judge_failure(
        &mut self,
        end: &SearchEnd,
        runs: &[Explanation],
        moves: &[&Move],
    ) -> Result<Judgement, String> {
        let log = self.lines.log;
        let torn = matches!(end, SearchEnd::Exhausted).then(|| self.torn_write()).flatten();
        self.cuts.cut_if(torn.is_some(), SearchCut::TornWrite);
        let is_uncertain = matches!(end, SearchEnd::Uncertain | SearchEnd::Stopped(_, true));
        let advice = if is_uncertain { self.advice(runs) } else { Vec::new() };
        // Describing the mismatch calls handlers under limits of its own, which must not count as
        // cuts.
        let cuts = self.cuts.clone();
        let is_stuck = !matches!(end, SearchEnd::Stopped(_, false));
        let stuck = is_stuck.then(|| self.mismatch(runs, log.unlogged)).flatten();
        let place = stuck.as_ref().map_or("its next line".to_string(), |(it, _)| {
            format!("{}, line {}", it.file, it.line)
        });
        let mut evidence = Evidence::default();
        if let SearchEnd::Stopped(why, _) = end {
            evidence.omitted.push(Omission::Stopped(why.clone()));
        } else {
            let problem = stuck.as_ref().and_then(|(mismatch, at)| {
                let line = self.lines.line(mismatch.node, *at)?;
                Some(format!("{place}: {}", self.format_problem(&runs[0], mismatch, &line)?))
            });
            let doubt = self
                .lines
                .doubt
                .as_ref()
                .map(|it| format!("{it}. As it was read, no run explains {place}"));
            if let Some(error) = problem.or(doubt) {
                return Err(error);
            }
            evidence.violation = cuts.refutation(&place);
            let why = match torn.and_then(|(node, at)| self.lines.place(node, at)) {
                Some((file, line, _)) => format!(
                    "no run explains {place}, but a crash may have persisted only part of the step at {file}, line \
                     {line}, which the model cannot express; write each step atomically, and log the state after \
                     each restart"
                ),
                None => format!(
                    "no run was found that explains {place}, and the log says too little to rule one out \
                     (--effort {})",
                    log.effort.unwrap_or(EFFORT)
                ),
            };
            evidence.omitted.extend(evidence.violation.is_none().then_some(Omission::Pruned(why)));
        }
        let witness = Witness::of(self.scenario, moves, Extent::Trace(SAVED_STEPS), &mut || None);
        let mismatch = stuck.map(|(mismatch, _)| mismatch);
        Ok(Judgement { evidence, witness, mismatch, advice, untried: cuts.untried() })
    }

    /// Describes the logged and the unlogged kinds by verb, such as `send vote, append`.
    fn kinds_in_words(&self) -> (Vec<String>, Vec<String>) {
        let (kinds, mut words) = (&self.lines.kinds, (Vec::new(), Vec::new()));
        for verb in Verb::ALL.into_iter().filter(|verb| *verb != Verb::Life) {
            let mut known = kinds.found.clone();
            known.extend(self.views.kinds.clone());
            let own =
                known.iter().filter(|((of, _), _)| *of == verb).map(|(_, kind)| kind.as_str());
            let (logged, unlogged): (Vec<&str>, Vec<&str>) =
                own.partition(|it| kinds.include(verb, it));
            let said = |kinds: &[&str]| {
                format!("{} {}", verb.name(), kinds.join(", ")).trim_end().to_string()
            };
            words.0.extend((!logged.is_empty()).then(|| said(&logged)));
            words.1.extend((!unlogged.is_empty()).then(|| said(&unlogged)));
        }
        words.0.extend(self.lines.has_states.then(|| "state".to_string()));
        words
    }

    fn assumed(&self, witness: &Witness) -> Vec<String> {
        let log = self.lines.log;
        let mut assumed = vec![many(self.scenario.nodes, "node"), self.faults.in_words()];
        if self.lines.kinds.include(Verb::Life, "restart") {
            assumed.push("nodes restart only where a line says so".to_string());
        }
        if !self.lines.kinds.include_all(Verb::Input) {
            assumed.push("unlogged inputs come from the scenario's clients".to_string());
        }
        assumed.extend(self.lines.reader.liars.iter().map(|liar| {
            log.in_names(&format!(
                "{liar} is Byzantine, and sends only messages that the scenario lists"
            ))
        }));
        let mut lives = ["crash", "restart", "wipe"].into_iter();
        if !witness.broken.is_empty() && lives.any(|it| self.lines.kinds.has_lines(Verb::Life, it))
        {
            assumed.push("a crash undoes a logged step only where the run needs that".to_string());
        }
        if self.lines.kinds.found.keys().any(|(verb, _)| *verb == Verb::Timeout) {
            assumed.push("any timer delays".to_string());
        }
        if self.scenario.nodes > 1
            && !self.scenario.invariants.is_empty()
            && witness.broken.is_empty()
        {
            assumed.push("invariants need to hold in only one interleaving".to_string());
        }
        if witness.skips_ticks {
            assumed.push("clocks may jump to their next logged reading".to_string());
        }
        assumed.extend(
            log.unlogged
                .map(|most| format!("at most {} before each line", many(most, "unlogged step"))),
        );
        assumed
    }

    fn notes(&self, moves: &[&Move], witness: &Witness) -> Vec<String> {
        let mut notes = self.lines.notes.clone();
        let silent = self
            .scenario
            .node_ids()
            .filter(|it| !self.has_lines(*it) && !self.scenario.is_liar(*it));
        notes.extend(silent.map(|node| {
            self.lines.log.in_names(&format!("{node} has no lines, so it may have done anything"))
        }));
        let kinds = &self.lines.kinds;
        for named @ (verb, kind) in kinds.always.iter().chain(&kinds.sometimes) {
            let is_known = kinds.found.contains_key(named) || self.views.kinds.contains_key(named);
            if !kind.is_empty() && !is_known && *verb != Verb::Life {
                notes.push(format!(
                    "neither the log nor the model has shown `{}:{kind}`",
                    verb.name()
                ));
            }
        }
        notes.extend(self.views.is_lossy.then(|| super::fields::LOSSY.to_string()));
        let mut of_last_steps = |is_undone: bool, said: &str| {
            let own =
                moves.iter().filter(|it| it.dies && (it.evidence == Basis::Undone) == is_undone);
            let place =
                own.clone().next().and_then(|it| self.lines.place(it.step.node, it.at as usize));
            let times = many(own.count(), "time");
            notes.extend(
                place.map(|(file, line, _)| {
                    format!("{said}: {times}, first at {file}, line {line}")
                }),
            );
        };
        of_last_steps(
            true,
            "a crash undid the step before it, which is valid only if nodes log a step before \
             they persist it",
        );
        of_last_steps(false, "a node's last step, before a crash or the log's end, lacks lines");
        let wipes = |it: &&Move| it.evidence != Basis::Start && it.step.act == Act::Wiped;
        if !witness.broken.is_empty() && !self.has_wipes() && moves.iter().any(wipes) {
            notes.push(
                "the run wipes a disk, and the scenario does not claim to survive that".to_string(),
            );
        }
        let saves_violation = witness.broken.first().is_some_and(|(_, length)| length.is_some());
        let saved = witness.steps.len();
        notes.extend(witness.truncated.as_ref().filter(|_| !saves_violation).map(|why| match why {
            Truncation::Long => format!("only the run's first {saved} steps are saved"),
            Truncation::Assumption(why) => format!(
                "after step {saved}, the run contradicts an assumption of the scenario ({}), so only \
                 the steps up to there are saved",
                self.lines.log.in_names(why)
            ),
        }));
        notes
    }
}
