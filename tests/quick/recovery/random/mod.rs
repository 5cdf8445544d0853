//! Compares `recovers`, `responds` and `stabilizes` with a brute-force search on random protocols.
//!
//! For more cases, run `PROPTEST_CASES=100000 cargo test --release recovery::random`.

mod brute_force;
mod courier;
mod drop_law;
mod failure_laws;
mod features;
mod laws;
mod reason_law;
mod row_laws;
mod tables;

use std::collections::{BTreeMap, BTreeSet};

use brute_force::Outcome;
use splitbrain::engine::{Replay, replay};
use splitbrain::explain::{StepKind, render};
use splitbrain::explore::{Exploration, Limits, Symmetry};
use splitbrain::report::{Missed, Note, RecoveryBound};
use splitbrain::{Verdict, Violation};
use tables::{Case, Property, Tables};
use test_support::compare::recovery::{ends_in_loop, explore_and_compare};
use test_support::effort;
use test_support::engine::run_search;

/// The number of random protocols for each property, unless `PROPTEST_CASES` is set.
const DEEP_CASES: u32 = 500;
const THOROUGH_CASES: u32 = 100;
const QUICK_CASES: u32 = 12;

/// The number of cases that are also searched on several threads, unless `TEST_SIZE` is `deep`.
const PARALLEL_CASES: u32 = 32;

#[test]
fn recovers_agrees_with_a_brute_force_search_on_random_protocols() {
    compare_cases(Property::Recovers, &[]);
}

#[test]
fn responds_agrees_with_a_brute_force_search_on_random_protocols() {
    compare_cases(Property::Responds, &["vacuous"]);
}

#[test]
fn stabilizes_agrees_with_a_brute_force_search_on_random_protocols() {
    compare_cases(Property::Stabilizes, &[]);
}

/// Compares many cases, among which the usual results and the `special` ones must all occur. The
/// thorough suite continues until they have.
fn compare_cases(property: Property, special: &[&str]) {
    let cases = effort::cases(effort::by_size(QUICK_CASES, THOROUGH_CASES, DEEP_CASES));
    let mut seen: BTreeMap<&str, u32> = BTreeMap::new();
    let expected = [&["holds", "ends", "loops", "unknown", "symmetric"], special].concat();
    let is_covered = |seen: &BTreeMap<&str, u32>| {
        cases < THOROUGH_CASES || expected.iter().all(|result| seen.contains_key(result))
    };
    for number in 0..cases.max(DEEP_CASES) {
        if number >= cases && is_covered(&seen) {
            break;
        }
        for result in compare_case(property, number) {
            *seen.entry(result).or_default() += 1;
        }
    }
    println!("{property:?}: {seen:?}");
    assert!(is_covered(&seen));
}

/// Returns the kind of result, and "symmetric" if symmetry reduction applied.
fn compare_case(property: Property, number: u32) -> BTreeSet<&'static str> {
    let case = Case::new(property, number);
    let (scenario, expected) = (case.scenario(), case.decide());
    let mut results = BTreeSet::new();
    // Dividing such small searches between threads is slow on a busy machine.
    let is_parallel = effort::deep() || number < PARALLEL_CASES;
    let modes: &[_] = if is_parallel {
        &[(true, false, 1), (false, false, 2), (false, true, 1), (false, true, 2)]
    } else {
        &[(true, false, 1), (false, false, 1), (false, true, 1)]
    };
    for &(plain, symmetry, threads) in modes {
        let symmetry_from = Some(if symmetry { 0 } else { usize::MAX });
        let limits = Limits {
            reference: plain,
            symmetry_from,
            threads,
            force_parallel: threads > 1,
            ..Limits::default()
        };
        let explored = run_search(&scenario, &limits);
        results.insert(assert_agrees(number, &case, &explored, &expected));
        if matches!(explored.searched.symmetry, Symmetry::Found { .. }) {
            results.insert("symmetric");
        }
    }
    // No violation needs timers to drift from their delays.
    if effort::thorough() && !case.is_timed && results.contains("loops") {
        let timed = Case { is_timed: true, ..case.clone() }.decide();
        assert!(matches!(timed, Outcome::Never { .. }), "case {number}: {timed:?}\n{case:?}");
    }
    // This compares the reported runs too, which symmetry may change. It is slow.
    if is_parallel && number.is_multiple_of(8) && !results.contains("symmetric") {
        assert_agrees(number, &case, &explore_and_compare(&scenario), &expected);
    }
    results
}

fn assert_agrees(
    number: u32,
    case: &Case,
    explored: &Exploration<Tables>,
    expected: &Outcome,
) -> &'static str {
    let text =
        format!("case {number}: expected {expected:?}, found {}\n{case:?}", explored.verdict);
    // The brute force does not ask whether each fault can occur. `row_laws` does.
    let missed = &explored.facts.missed;
    let lacks_only_fault = matches!(explored.verdict, Verdict::Vacuous { .. })
        && *expected != Outcome::Vacuous
        && !missed.is_empty()
        && missed.iter().all(|miss| matches!(miss, Missed::Fault(_)));
    let holds = Verdict::Holds { covered: String::new() };
    let verdict = if lacks_only_fault { &holds } else { &explored.verdict };

    match (verdict, expected) {
        (Verdict::Holds { covered }, Outcome::Within(_) | Outcome::Stable)
            if !case.cannot_lose() =>
        {
            let (_, bound) = explored.facts.recovery[0];
            match bound {
                RecoveryBound::Timeouts { max, .. } => {
                    assert_eq!(Outcome::Within(max), *expected, "{text}")
                }
                _ => assert_eq!(Outcome::Stable, *expected, "{text}"),
            }
            assert!(lacks_only_fault || covered.contains(&bound.to_string()), "{text}");
            "holds"
        }
        (Verdict::Violated { reason, .. }, Outcome::Never { ends, loops }) => {
            let (scenario, trace) = (case.scenario(), &explored.found[0].trace);
            let violation = Violation::new("well", reason.clone());
            let replayed = replay(&scenario, trace, Some("well"));
            assert_eq!(replayed, Replay::Breaks { steps: trace.len(), violation }, "{text}");
            let rendered = render(&scenario, trace, Some("well"));
            let loses = rendered.steps.iter().any(|step| step.kind == StepKind::Drop);
            assert!(!loses || case.despite_loss || case.faults[2] > 0, "{text}\n{rendered:#?}");
            let (is_possible, result) =
                if ends_in_loop(&rendered) { (loops, "loops") } else { (ends, "ends") };
            assert!(is_possible, "{text}");
            result
        }
        (Verdict::Inconclusive { .. }, _)
            if case.cannot_lose() && !matches!(expected, Outcome::Never { .. }) =>
        {
            "no loss"
        }
        // The engine confirms a pass with the exact delays. Those are equal, so each of the two other
        // timers can overtake a timer twice.
        (Verdict::Violated { .. }, Outcome::Within(_)) if case.overtaken < 4 => {
            let wider = Case { overtaken: 4, ..case.clone() }.decide();
            assert!(matches!(wider, Outcome::Never { .. }), "{text}");
            assert_agrees(number, case, explored, &wider)
        }
        (Verdict::Inconclusive { .. }, Outcome::Unknown) => "unknown",
        // The delays decide about a run that needs timers to drift, and a pass says so.
        (
            Verdict::Holds { .. } | Verdict::Inconclusive { .. },
            Outcome::Never { .. } | Outcome::Unknown,
        ) if !case.is_timed => {
            let is_noted = explored.facts.notes.contains(&Note::ReliesOnDelays("well"));
            assert_eq!(is_noted, verdict.holds(), "{text}");
            let timed = Case { is_timed: true, ..case.clone() };
            assert_agrees(number, &timed, explored, &timed.decide())
        }
        (Verdict::Holds { .. } | Verdict::Inconclusive { .. }, Outcome::StableIfFair) => "either",
        (Verdict::Vacuous { .. }, Outcome::Vacuous) => "vacuous",
        _ => {
            let trace = explored.found.first().map(|found| &found.trace);
            let steps = trace.map(|it| render(&case.scenario(), it, Some("well")).steps_in_words());
            panic!("{text}\n{}", steps.unwrap_or_default().join("\n"))
        }
    }
}
