//! Reports name the goals, invariants and prefixes that parameters rule out.

use std::collections::BTreeSet;

use splitbrain::catalog::{AnyModel, Engine, Request};
use splitbrain::report::Note;
use splitbrain_cli::inside::catalog;
use test_support::engine::request;
use test_support::golden::pin;

use super::{parse_json, splitbrain};

fn with(request: &Request, parameter: &str, value: u64) -> Request {
    let mut changed = request.clone();
    changed.parameters.insert(parameter.to_string(), value);
    changed
}

/// Returns the names of the goals and invariants, if the request is valid.
fn properties(model: &dyn AnyModel, request: &Request) -> Option<BTreeSet<String>> {
    let system = model.describe(request).ok()?;
    let goals = system.goals.into_iter().map(|(name, _)| name);
    Some(goals.chain(system.invariants.into_iter().map(|(name, ..)| name)).collect())
}

/// Returns the names in the notes of a request. Asserts that each remedy works, and is the least.
fn named(model: &dyn AnyModel, request: &Request) -> BTreeSet<String> {
    let mut all = BTreeSet::new();
    for note in model.ruled_out(request) {
        let Note::RuledOut { goals, invariants, raise, .. } = &note else { panic!("{note}") };
        let names = BTreeSet::from_iter(goals.iter().chain(invariants).map(ToString::to_string));
        if let Some((parameter, value)) = *raise {
            let at =
                |value| properties(model, &with(request, parameter, value)).unwrap_or_default();
            assert!(names.is_subset(&at(value)) && names.is_disjoint(&at(value - 1)), "{note}");
        }
        all.extend(names);
    }
    all
}

#[test]
fn every_property_that_is_lost_at_either_end_of_a_range_is_named() {
    for model in catalog().models() {
        for engine in [Engine::Explore, Engine::Simulate] {
            let own = request(model.first_for(engine).expect("a scenario").name, None);
            let usual = properties(model, &own).expect("it is valid");
            for parameter in model.parameters() {
                for value in [*parameter.range.start(), *parameter.range.end()] {
                    let request = with(&own, parameter.name, value);
                    let Some(left) = properties(model, &request) else { continue };
                    let name = model.name();
                    assert_eq!(named(model, &request), &usual - &left, "{name} {request:?}");
                }
            }
        }
    }
}

#[test]
fn a_pass_names_a_lost_goal_in_text_and_in_json() {
    for (command, goal) in [
        ("explore lock --lease 3", "lease-expired"),
        ("explore lock --lease 4 --ticks 3", "--ticks to 4"),
        ("explore phi_accrual --threshold 8", "crash-suspected"),
        ("simulate lock --clients 1 --runs 5", "waiter-served"),
    ] {
        let (code, out, _) = splitbrain(&format!("{command} --no-save"));
        assert!(
            code == 0 && Vec::from_iter(out.split_whitespace()).join(" ").contains(goal),
            "{out}"
        );
        let report = parse_json(&splitbrain(&format!("{command} --no-save --json")).1);
        let notes = report["untested"].as_array().expect("notes").iter();
        pin(notes.filter_map(|note| note.as_str()).find(|note| note.contains(goal)).expect(goal));
    }
}

#[test]
fn the_summary_of_a_check_names_the_lost_goals_of_both_engines() {
    let command = "check lock --clients 1 --ticks 0 --runs 5 --no-save";
    let (code, out, _) = splitbrain(command);
    assert!(code == 0 && out.contains("waiter-served"), "{out}");
    let report = parse_json(&splitbrain(&format!("{command} --json")).1);
    for check in report["checks"].as_array().expect("checks") {
        assert!(check["untested"].to_string().contains("waiter-served"), "{check}");
    }
}

#[test]
fn a_refusal_names_the_parameter_to_change() {
    for (command, flag) in [
        ("reach phi_accrual crash-suspected --threshold 8", "--ticks"),
        ("explore lock --scenario reads --reads 0 --only updates-add-up", "--reads"),
        ("explore raft --bug commit-old-term --nodes 5 --crashes 1", "--nodes 3"),
        ("reach raft suffix-replaced --nodes 5", "--nodes 3"),
    ] {
        let (code, _, err) = splitbrain(&format!("{command} --no-progress"));
        assert!(code == 2 && err.contains(flag), "{command}: {err}");
        pin(&err);
    }
}

/// The replicated lock searches for its prefix, which does not end for ten times the requests.
#[test]
fn the_search_for_a_remedy_ends_if_building_the_scenario_is_costly() {
    let command = "explore replicated_lock --states 1 --from 4 --turns 21 --no-save";
    let (code, out, _) = splitbrain(command);
    assert!(code == 3 && out.contains("`acquired`"), "{out}");
}
