//! Judges whether the violations of regression files are gone.

use crate::check::fix::{FixRequest, Inquiry, Judgement, KeptFile};
use crate::counterexample::FoundBy;
use crate::counterexample::finish::Finished;
use crate::report::ProofAdvice;
use crate::report::limitations::scenario_notes;
use crate::scenario::verdict::Verdict;
use crate::system::Replay;
use crate::system::replay::exceeded_bounds;
use crate::system::untyped::AnyScenario;
use crate::testing::CheckOptions;
use crate::testing::environment::Environment;
use crate::testing::error::TestError;
use crate::testing::progress::print_uncaptured;
use crate::testing::regression::folder::{Objection, SavedFile, TestObservers};
use crate::util::lists::distinct;
use crate::util::words::pluralize;
use crate::util::words::to_strings;

/// Checks each file in its scenario.
#[inline]
pub(super) fn objections(
    files: &[SavedFile<'_>],
    scenarios: &[AnyScenario],
    timer_type: &'static str,
    options: &CheckOptions,
) -> Result<Vec<Objection>, TestError> {
    let environment = Environment::read()?;
    let mut objections = Vec::new();
    for declared in scenarios {
        if files.iter().any(|saved| std::ptr::eq(saved.declared, declared)) {
            let settings = options.for_fix(declared, environment)?;
            let fix = FixRequest::new(declared, timer_type, &settings);
            let observers = TestObservers::new(&declared.name, options, environment);
            objections.extend(check_fix(&fix, observers, files));
        }
    }

    if let Some(advice) = environment.how_to_repeat() {
        objections.iter_mut().for_each(|objection| objection.text += &format!("\nnote: {advice}"));
    }
    Ok(objections)
}

/// Checks the files of one scenario. If all pass, prints what was covered.
#[inline]
fn check_fix(
    fix: &FixRequest<'_>,
    mut observers: TestObservers<'_>,
    all: &[SavedFile<'_>],
) -> Vec<Objection> {
    let (mut files, mut kept, mut objections) = (Vec::new(), Vec::new(), Vec::new());
    for saved in all.iter().filter(|it| std::ptr::eq(it.declared, fix.declared)) {
        match KeptFile::after_fix(&saved.file, saved.declared, &saved.name) {
            Ok(file) => {
                files.push(saved);
                kept.push(file);
            }
            Err(error) => objections.push(Objection { text: error.to_string(), failure: None }),
        }
    }

    let inquiries = fix.check(&kept, &mut observers);
    let results = files.iter().zip(&kept).zip(inquiries);
    let (passed, failed): (Vec<_>, Vec<_>) = results.partition(|(_, it)| it.passes());
    objections.extend(failed.into_iter().map(|((saved, kept), it)| objection(saved, kept, it)));

    if objections.is_empty() && !passed.is_empty() {
        passed.iter().for_each(|((saved, kept), inquiry)| print_pass(saved, kept, inquiry));
        let remarks = passed.iter().flat_map(|(_, inquiry)| inquiry.remarks.iter().cloned());
        print_assumptions(fix.declared, remarks.collect());
    }
    objections
}

fn print_pass(SavedFile { name, file, .. }: &SavedFile<'_>, kept: &KeptFile, inquiry: &Inquiry) {
    let is_sample = matches!(inquiry.judgement, Judgement::Sampled { .. });
    let caveat = if is_sample { "; this is a sample, not a proof" } else { "" };
    let property =
        if file.breaks_nothing() { String::new() } else { format!(" of `{}`", file.invariant) };
    eprintln!("{name}: no violation{property}, checked {}{caveat}", inquiry.covered);
    if kept.file.links != file.links {
        eprintln!("note: the links differ from the file's, and may be the only fix");
    }
    inquiry.notes.iter().for_each(|note| print_uncaptured(&format!("{name}: {note}\n")));
}

/// A file does not record every assumption, so a narrower one may be the only fix.
fn print_assumptions(declared: &AnyScenario, mut remarks: Vec<String>) {
    eprintln!(
        "scenario `{}`: {}",
        declared.name,
        to_strings(&declared.exploration_bounds()).join("; ")
    );
    remarks.extend(to_strings(&scenario_notes(declared)));
    distinct(remarks).iter().for_each(|note| eprintln!("note: {note}"));
}

#[inline]
fn objection(saved: &SavedFile<'_>, kept: &KeptFile, inquiry: Inquiry) -> Objection {
    let (KeptFile { file, restored }, declared) = (kept, saved.declared);
    let verdict = inquiry.verdict_in(declared);
    let Inquiry { replay, judgement, mut notes, .. } = inquiry;
    let mut counterexample = judgement.counterexample().cloned();
    let is_beyond_bounds = counterexample.iter().any(|Finished { file, .. }| {
        matches!(file.found_by, FoundBy::Simulate { .. })
            && !kept.file.steps.starts_with(&file.steps)
            && !exceeded_bounds(declared, &file.steps).is_empty()
    });
    let why = match (replay, verdict) {
        (Replay::Breaks { steps, violation }, Verdict::Violated { invariant, reason }) => {
            counterexample = saved.finish(file.ending_at(steps, &violation), restored);
            format!("still violates `{invariant}` after step {}: {reason}", file.step_number(steps))
        }
        (_, Verdict::Violated { invariant, reason }) => {
            let is_saved_run =
                |Finished { file: found, .. }: &Finished| match (&file.run, &found.run) {
                    (Some(saved), Some(found)) => saved.key() == found.key(),
                    (None, None) => file.steps.starts_with(&found.steps),
                    _ => false,
                };
            let run = match counterexample.iter().any(is_saved_run) {
                true => "its run",
                false => "its run no longer fails, but another run",
            };
            format!("{run} still violates `{invariant}`: {reason}")
        }
        (_, verdict) => verdict.to_string(),
    };

    if counterexample.is_some() && file.nodes > declared.nodes {
        let nodes = pluralize(file.nodes, "node");
        notes.insert(0, format!("the file has {nodes}, and the scenario {}", declared.nodes));
    }
    if counterexample.is_some() && file.links != declared.links {
        let note = "the file keeps its own links, which lose or duplicate messages without a step";
        notes.insert(0, note.to_string());
    }

    let mut text = format!("{}: {why}", saved.name);
    text.extend(notes.iter().map(|note| format!("\nnote: {note}")));
    if is_beyond_bounds {
        text += "\nThat run exceeds the scenario's bounds. If the protocol need only be correct within them, \
                 pass `CheckOptions::new().no_simulation()` to `assert_fixed_with`.";
    }
    if let Some(ProofAdvice { more_states, bounds }) = judgement.advice() {
        text += "\nTo accept a sample, call `assert_fixed_with(folder, scenarios, \
                 CheckOptions::new().accept_sample())` from `splitbrain::testing`.";
        if *more_states {
            text += "\nA higher limit (`CheckOptions::states`) may give a proof.";
        }
        if !bounds.is_empty() {
            text += "\nFor a proof within narrower bounds, pass a copy of the scenario with:\n    ";
            text += &bounds.join("\n    ");
        }
    }
    Objection { text, failure: counterexample }
}
