//! The search for a run of the model that explains a log.
//!
//! - `line` reads a line, `log` all of them; `views` are the model's values as lines see them;
//! - `explanation` is a run that explains the lines so far, `channel` its mail, `chain` what lets runs share;
//! - `follower` lets steps happen; `offers` says what may reach a node, `advance` takes a node over its next
//!   line, and `beam` all nodes over the whole log;
//! - `mismatch` says why no run gets further, `witness` makes a trace of the run, `followed` is the report.

mod advance;
mod beam;
mod chain;
mod channel;
mod explanation;
pub(super) mod followed;
mod follower;
mod line;
pub(super) mod log;
mod mismatch;
mod offers;
mod views;
mod witness;

use std::collections::BTreeMap;

use self::beam::{Beam, SearchEnd};
use self::explanation::{Basis, Move};
use self::followed::Followed;
use self::follower::Follower;
use self::line::Verb;
use self::log::{Log, NodeLines};
use self::mismatch::step_in_words;
use self::witness::{LONGEST, Witness, WitnessEnd};
use super::Oversight;
use crate::counterexample::{Counterexample, FoundBy};
use crate::protocol::Saved;
use crate::protocol::step::Act;
use crate::scenario::Scenario;
use crate::scenario::invariant::Violation;
use crate::shrink::Minimality;
use crate::system::starts::starts_in;
use crate::system::untyped::AnyScenario;
use crate::verdict::Verdict;
use crate::words::many;

/// How many steps are tried without getting further, unless the log says otherwise.
const EFFORT: u64 = 1_000_000;

/// So many of a run's last steps are told.
const LAST_STEPS: usize = 6;

/// Looks for a run of the scenario that explains a log. It may go beyond budgets and boundaries. In a test,
/// [`Scenario::follow`] is shorter.
///
/// # Errors
/// A sentence where the log cannot be read, with its line.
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
    let (found, is_spent) = search(scenario, (log, NodeLines::of(log, scenario)?), watch)?;
    if !is_spent {
        return Ok(found);
    }
    // A short log lacks kinds of message that its system would log. So try it as if it had all.
    let mut lines = NodeLines::of(log, scenario)?;
    if !lines.kinds.assume_causes() {
        return Ok(found);
    }
    let (strict, _) = search(scenario, (log, lines), watch)?;
    let sure = "--always receive,timeout,input, if those all have lines: then the log does not fit";
    Ok(match strict.verdict {
        _ if strict.explained == strict.lines => strict,
        Verdict::Violated { .. } if strict.explained >= found.explained => {
            let advice = [vec![sure.to_string()], found.advice].concat();
            Followed { mismatch: strict.mismatch, advice, ..found }
        }
        _ => found,
    })
}

/// What a search finds, and whether it has spent its effort without an answer.
fn search(
    scenario: &AnyScenario,
    (log, lines): (&Log, NodeLines<'_>),
    watch: Oversight<'_>,
) -> Result<(Followed, bool), String> {
    let effort = log.effort.unwrap_or(EFFORT);
    let mut beam = Beam::new(Follower::new(scenario, lines, watch), log.unlogged);
    let end = beam.search(effort)?;
    let Beam { mut follower, furthest: (_, runs), .. } = beam;
    let is_spent = matches!(end, SearchEnd::Uncertain);
    let is_uncertain = is_spent || matches!(end, SearchEnd::Stopped(_, true));
    let advice = if is_uncertain { follower.advice(&runs) } else { Vec::new() };
    let is_stuck = is_uncertain || matches!(end, SearchEnd::Refuted);
    let mismatch = is_stuck.then(|| follower.mismatch(&runs, log.unlogged)).flatten();
    let mut moves: Vec<&Move> = runs[0].moves.iter().collect();
    moves.reverse();
    let Witness { steps: trace, end: witness } = Witness::of(scenario, &moves);
    let notes = follower.notes(&moves, (&witness, trace.len()));
    moves.retain(|it| !matches!(it.evidence, Basis::Start | Basis::Undone));

    let is_whole = matches!(witness, WitnessEnd::Whole);
    let steps = if is_whole { trace.len() - starts_in(&trace) } else { moves.len() };
    let (lines, explained) = (follower.lines.total(), runs[0].explained());
    let covered = format!("{explained} of {}", many(lines, "line"));
    let place = mismatch
        .as_ref()
        .map_or("its next line".to_string(), |it| format!("{}, line {}", it.file, it.line));
    let violation =
        if let WitnessEnd::Breaks(violation) = witness { violation } else { Violation::none() };
    let verdict = match end {
        SearchEnd::Fits if !violation.invariant.is_empty() => {
            let Violation { invariant, reason } = violation.clone();
            let has_names = log.names_in_words().is_some();
            let reason = if has_names { log.in_names(&reason) } else { scenario.in_names(&reason) };
            Verdict::Violated { invariant, reason }
        }
        SearchEnd::Fits if moves.is_empty() => {
            Verdict::Vacuous { missing: vec!["line that takes a step of the model".to_string()] }
        }
        SearchEnd::Fits => Verdict::Holds { covered },
        SearchEnd::Refuted => {
            let reason = format!("no run of the model explains {place}");
            Verdict::Violated { invariant: Followed::NO_RUN.to_string(), reason }
        }
        SearchEnd::Uncertain => {
            let why = format!(
                "no run was found that explains {place}, and the log says too little to rule one out \
                 (--effort {effort})"
            );
            Verdict::Inconclusive { why, covered }
        }
        SearchEnd::Stopped(why, _) => Verdict::Inconclusive { why, covered },
    };
    let mut guessed = BTreeMap::new();
    for it in moves.iter().filter(|it| it.evidence != Basis::Cause) {
        *guessed.entry(follower.named(&it.step.act)).or_insert(0) += 1;
    }
    moves.retain(|it| mismatch.as_ref().is_none_or(|at| at.node == it.step.node));
    let last_steps = moves[moves.len().saturating_sub(LAST_STEPS)..].iter();
    let (logged, unlogged) = follower.kinds_in_words();
    let file =
        Counterexample::new(scenario, trace, violation, FoundBy::Explore, Minimality::AsFound);
    let found = Followed {
        verdict,
        lines,
        explained,
        steps,
        guessed: guessed.into_iter().collect(),
        logged,
        unlogged,
        assumed: follower.assumed(log),
        names: log.names_in_words(),
        mismatch,
        advice,
        notes,
        last_steps: last_steps.map(|it| log.in_names(&step_in_words(&it.step))).collect(),
        run: file.text(),
    };
    Ok((found, is_spent))
}

impl Follower<'_> {
    /// What has a line each time, and what has not, by verb: `send vote, append`.
    fn kinds_in_words(&self) -> (Vec<String>, Vec<String>) {
        let (kinds, mut words) = (&self.lines.kinds, (Vec::new(), Vec::new()));
        for verb in Verb::ALL.into_iter().filter(|verb| *verb != Verb::Life) {
            let known: BTreeMap<_, _> = kinds.found.iter().chain(&self.views.kinds).collect();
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

    fn assumed(&self, log: &Log) -> Vec<String> {
        let mut assumed = vec![many(self.scenario.nodes, "node"), self.faults.in_words()];
        if self.lines.kinds.include(Verb::Life, "restart") {
            assumed.push("nodes restart only where a line says so".to_string());
        }
        if !self.lines.kinds.include_all(Verb::Input) {
            assumed
                .push("inputs that no line tells are those of the scenario's clients".to_string());
        }
        assumed.extend(
            log.unlogged
                .map(|most| format!("at most {} before each line", many(most, "unlogged step"))),
        );
        assumed
    }

    fn notes(&self, moves: &[&Move], (witness, taken): (&WitnessEnd, usize)) -> Vec<String> {
        let mut notes = self.lines.notes.clone();
        let silent = self.scenario.node_ids().filter(|node| !self.speaks(*node));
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
            "a crash has undone the step before it, which is right only if nodes log a step before they keep it",
        );
        of_last_steps(false, "a node's last step, before a crash or the log's end, lacks lines");
        if let WitnessEnd::Breaks(_) = witness {
            let has = |is: fn(&Move) -> bool| {
                moves.iter().any(|it| it.evidence != Basis::Start && is(it))
            };
            if has(|it| it.step.act == Act::Wiped) && !self.has_wipes() {
                notes.push(
                    "the run wipes a disk, and the scenario does not claim to survive that"
                        .to_string(),
                );
            }
            if has(|it| it.evidence != Basis::Cause) {
                notes.push(
                    "the run has guessed steps; another one may fit and break nothing".to_string(),
                );
            }
        }
        notes.extend(match witness {
            WitnessEnd::Whole | WitnessEnd::Breaks(_) => None,
            WitnessEnd::Long => Some(format!(
                "only the run's first {LONGEST} steps are saved, and held to the invariants"
            )),
            WitnessEnd::Refused(why) => Some(format!(
                "behind step {taken}, the run goes against an assumption of the \
                 scenario ({}); the run is saved and held to the invariants only up to there",
                self.lines.log.in_names(why)
            )),
        });
        notes
    }
}
