//! A pass fits on a slide: a row for each property, its bounds, and one line of assumptions.

mod controller;
pub(super) mod saga;

use splitbrain::testing::{CheckOptions, Checked};
use splitbrain::{Saved, Scenario, Units};
use test_support::child::in_child;
use test_support::golden::{line_with, pin};

use crate::recovery::undecided::scheduler;

fn check<P: Saved>(scenario: &Scenario<P>) -> Checked<P> {
    let checked = scenario.check_using(&CheckOptions::new().budget(0.1).no_warnings());
    checked.assert_no_violation();
    checked
}

/// Returns the label of each line. One that continues a row has the label of that row.
fn labels(pass: &str) -> Vec<&str> {
    let mut labels = vec!["headline"];
    for line in pass.lines().skip(1) {
        let label = line[..16].trim();
        labels.push(if label.is_empty() { labels[labels.len() - 1] } else { label });
    }
    labels
}

/// Asserts that the pass of a design is short, and returns it.
fn short_pass<P: Saved>(scenario: &Scenario<P>) -> String {
    let pass = check(scenario).to_string();
    let count = |label: &str| labels(&pass).iter().filter(|own| **own == label).count();
    assert!(pass.lines().count() - count("note") <= 10, "{pass}");
    assert!(pass.lines().all(|line| line.chars().count() <= 100), "{pass}");
    assert_eq!(count("assuming"), 1, "{pass}");

    for invariant in &scenario.invariants {
        let start = format!("`{}`", invariant.name);
        let rows = pass.lines().skip(1).filter(|line| line[16..].starts_with(&start));
        assert_eq!(rows.count(), 1, "{start} in\n{pass}");
    }
    pass
}

#[test]
#[ignore = "slow"]
fn the_pass_of_a_controller_has_at_most_ten_lines() {
    pin(&short_pass(&controller::scenario()));
}

#[test]
#[ignore = "slow"]
fn the_pass_of_a_saga_has_at_most_ten_lines() {
    pin(&short_pass(&saga::scenario()));
}

#[test]
fn the_pass_of_a_scheduler_has_at_most_ten_lines() {
    pin(&short_pass(&scheduler::scenario(3.s())));
}

#[test]
fn the_details_are_printed_on_request() {
    let options = CheckOptions::new().budget(0.02).no_warnings();
    let work = || {
        let checked = controller::scenario().check_using(&options);
        assert!(!checked.to_string().contains("keeps growing"));
        assert!(format!("{checked:#}").contains("grow"), "{checked:#}");
        checked.assert_no_violation();
    };
    let Some((code, printed)) = in_child(&[("SPLITBRAIN_DETAILS", "1")], work) else { return };
    assert_eq!(code, Some(0), "{printed}");
    line_with(&printed, "  verdict       inconclusive: ");
    line_with(&printed, "checks for longer");
}

#[test]
fn a_simulation_claims_no_proof() {
    let pass = saga::scenario().simulate(5, 1).to_string();
    assert!(
        pass.starts_with("saga: holds in the simulated runs") && !pass.contains("proved"),
        "{pass}"
    );
    assert_eq!(labels(&pass)[1..4], ["sampled"; 3], "{pass}");
}
