//! The laws that a row claims only what was searched, and that it names what never occurred. `README.md`
//! states them.
//!
//! For more cases, run `PROPTEST_CASES=2000 cargo test row_laws -- --ignored --nocapture`.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::explore::{ExploreOptions, Limits};
use splitbrain::report::{Assumption, BudgetedFault, Method, Missed, Row, Status};
use splitbrain::testing::{CheckOptions, Checked};
use splitbrain::{Faults, Invariant, Observed, Scenario, Verdict};
use test_support::effort;
use test_support::engine::{require, run_search};
use test_support::random::Rng;

use super::features::{Ring, System, Timer};

/// The most states of a reference search.
const MAX_STATES: usize = 3_000;

fn limits() -> Limits {
    Limits { states: Some(MAX_STATES), reference: true, all_invariants: true, ..Limits::default() }
}

fn reference(scenario: &Scenario<Ring>) -> Checked<Ring> {
    let limits = Limits { all_invariants: false, ..limits() };
    scenario.explore_using(&ExploreOptions::from(limits))
}

/// Returns the scenario with only the property of `row`, and with the bounds that it describes.
fn variant(scenario: &Scenario<Ring>, row: &Row) -> Scenario<Ring> {
    let mut variant = scenario.clone();
    variant.invariants.retain(|invariant| invariant.name == row.property);
    for bound in &row.within {
        variant = match bound {
            Assumption::Timer { name, bound, .. } => {
                let only = [("Own timeouts", Timer::Own), ("Watchdog timeouts", Timer::Watchdog)];
                let only = only.into_iter().find(|(own, _)| own == name).map(|(_, timer)| timer);
                variant.timer(
                    name,
                    move |timer| only.is_none_or(|only| only == *timer),
                    bound.clone(),
                )
            }
            // Fewer crashes do not say that fewer nodes stay down.
            Assumption::Faults { budget, .. } => {
                let staying_down = scenario.faults.crashes.saturating_sub(scenario.faults.restarts);
                let restarts = budget.restarts.min(budget.crashes.saturating_sub(staying_down));
                let is_scripted = scenario.prefix.is_some();
                variant.faults(if is_scripted { *budget } else { Faults { restarts, ..*budget } })
            }
            Assumption::AtMost { max, .. } => variant.depth(*max as u32),
            other => panic!("the check does not add the bound {other:?}"),
        };
    }

    match row.status {
        Status::ProvedToDepth(depth) => variant.depth(depth),
        _ => variant,
    }
}

#[test]
#[ignore = "slow"]
fn the_reference_search_of_its_variant_agrees_with_each_row() {
    let mut seen: BTreeMap<&str, u32> = BTreeMap::new();
    for number in 0..effort::cases(effort::by_size(60, 100, 400)) {
        let random = &mut Rng::split_mix(number.into());
        let system = System::<Ring>::new(number, random).changed(|system| {
            // A rare bad view or missing answer is more likely beyond the bounds that a check chooses.
            system.ring.good = !(1 << random.below(64));
            system.ring.counter_limit = if number % 3 == 0 { 0 } else { u32::MAX };
            system.has_true_invariant = number % 2 == 0;
        });
        let mut scenario = system.scenario();
        scenario.timers.clear();
        let safe = Invariant::nodes("safe", "It is.", |ring: &Ring, nodes| ring.check(nodes));
        let scenario = if number % 4 < 2 { scenario.invariant(safe) } else { scenario };

        let options = CheckOptions::new().no_simulation().no_warnings().threads(1);
        let checked = scenario.check_using(&options.budget(random.pick(&[0.0001, 0.001])));
        for row in checked.rows().iter().filter(|row| row.method == Method::Search) {
            let kind = match row.status {
                Status::Proved if row.within.is_empty() => "proved",
                Status::Proved => "narrower",
                Status::ProvedToDepth(_) => "depth",
                Status::NotExercised if checked.verdict.holds() => "not exercised",
                _ => continue,
            };
            *seen.entry(kind).or_default() += 1;

            let expected = reference(&variant(&scenario, row));
            let context = format!("case {number}: {row:?}\n{expected}");
            assert!(!matches!(expected.verdict, Verdict::Violated { .. }), "{context}");
            if kind != "depth" && expected.verdict.holds() {
                assert_eq!(expected.rows()[0].status, row.status, "{context}");
            }
        }
    }
    println!("{seen:?}");
    assert!(["proved", "narrower", "depth"].iter().all(|kind| seen.contains_key(kind)), "{seen:?}");
}

/// Returns invariants that a run violates as soon as it has a fault, or the last input of a client.
fn witnesses(inputs: &[usize]) -> Vec<Invariant<Ring>> {
    let never = |name, occurs: fn(&Observed<'_, Ring>) -> bool| {
        Invariant::history_capturing(name, "It never occurs.", (), move |(), observed| {
            require(!occurs(observed), "it occurs")
        })
    };
    let mut witnesses = vec![
        never("Crash", |observed| matches!(observed, Observed::Crash { .. })),
        never("Restart", |observed| matches!(observed, Observed::Restart { wiped: false, .. })),
        Invariant::world("message", "None is in flight.", |_, world| {
            require(world.mail.iter().all(|mailbox| mailbox.is_empty()), "one is")
        }),
    ];

    for (index, &length) in inputs.iter().enumerate() {
        let count = move |sent: &mut usize, observed: &Observed<'_, Ring>| {
            let is_own = matches!(observed, Observed::Input { client, .. } if usize::from(client.0) == index);
            *sent += usize::from(is_own);
            require(*sent < length, "it has sent all")
        };
        witnesses.push(Invariant::history_capturing(
            &format!("c{index}"),
            "It is not done.",
            0,
            count,
        ));
    }
    witnesses
}

#[test]
#[ignore = "slow"]
fn a_search_misses_exactly_the_faults_and_inputs_that_no_run_has() {
    let mut kinds = BTreeSet::new();
    for number in 0..effort::cases(effort::by_size(100, 200, 1_000)) {
        let random = &mut Rng::split_mix(number.into());
        let system = System::<Ring>::new(number, random).changed(|system| {
            (system.prefix, system.lost_only_when_down) = (Vec::new(), false);
            (system.ring.has_waiting_client, system.has_constraint) = (false, false);
            system.faults.restarts = u16::from(number % 3 == 0);
            system.has_detector = number % 4 == 0;
            system.ring.declares_obsolete = system.ring.is_deaf_once && system.faults.crashes < 2;
        });
        let mut scenario = system.scenario();
        scenario.invariants.clear();

        let mut inputs = Vec::from_iter((system.requests > 0).then_some(system.requests));
        inputs.extend(system.has_detector.then_some(1));
        let watched = run_search(&scenario.clone().with_invariants(witnesses(&inputs)), &limits());
        if !watched.exhausted {
            continue;
        }
        let occurs = |name: &str| watched.found.iter().any(|found| found.invariant == name);

        let Faults { crashes, restarts, drops, duplicates, .. } = system.faults;
        let faults = [
            (BudgetedFault::Crash, crashes, "Crash"),
            (BudgetedFault::Restart, restarts, "Restart"),
            (BudgetedFault::Drop, drops, "message"),
            (BudgetedFault::Duplicate, duplicates, "message"),
        ];
        let faults = faults.into_iter().filter(|(_, max, witness)| *max > 0 && !occurs(witness));
        let mut expected = BTreeSet::from_iter(faults.map(|(fault, ..)| format!("{fault:?}")));
        expected.extend(
            (0..inputs.len()).map(|index| format!("c{index}")).filter(|name| !occurs(name)),
        );

        let options = CheckOptions::new().no_simulation().no_warnings().threads(1);
        let reduced = scenario.explore_using(&ExploreOptions::new());
        for checked in
            [scenario.check_using(&options), scenario.explore(), reduced, reference(&scenario)]
        {
            let name = |miss: &Missed| match miss {
                Missed::Fault(fault) => Some(format!("{fault:?}")),
                Missed::Inputs { client, .. } => Some(client.to_string()),
                _ => None,
            };
            let missed = BTreeSet::from_iter(checked.facts().missed.iter().filter_map(name));
            assert_eq!(missed, expected, "case {number}: {checked}");
        }
        kinds.extend(expected);
    }
    println!("{kinds:?}");
    assert!(kinds.len() >= 3, "{kinds:?}");
}
