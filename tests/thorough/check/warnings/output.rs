//! What a passing test prints, and where it saves traces.

use std::path::Path;

use splitbrain::testing::assert_reproduces;
use test_support::child::in_child;
use test_support::files::entries;
use test_support::golden::{line_with, pin};
use test_support::protocols::counter::{Flaw, scenario};

use super::brief;

/// Returns the labels of the rows of a pass, without repetitions.
fn labels(printed: &str) -> Vec<&str> {
    let rows = printed.lines().filter_map(|line| line.strip_prefix("  ")?.get(..14));
    let mut labels = Vec::from_iter(rows.map(str::trim).filter(|label| !label.is_empty()));
    labels.dedup();
    labels
}

#[test]
fn a_warning_shows_without_nocapture_and_its_trace_stays_out_of_the_regression_folder() {
    let (flawed, found) = (scenario(Some(Flaw::ForgetsIds)), tempfile::tempdir().unwrap());
    let variables = [("SPLITBRAIN_FOUND", found.path().to_str().unwrap())];
    let check = || flawed.check_using(&brief()).assert_holds();
    let Some((code, printed)) = in_child(&variables, check) else { return };
    assert!(code == Some(0) && labels(&printed).contains(&"warning"), "{printed}");
    assert!(entries(&found).is_empty());

    let (_, row) = line_with(&printed, "trace: ").split_once("trace: ").unwrap();
    let listing = Path::new(row.split_once(", and").unwrap().0);
    assert!(listing.is_file() && listing.with_extension("svg").is_file(), "{printed}");
    std::fs::copy(listing.with_extension("json"), found.path().join("kept.json")).unwrap();
    assert_reproduces(&found, &[flawed]);
}

#[test]
fn a_proof_without_warnings_stays_quiet() {
    let check = || scenario(None).check_using(&brief()).assert_holds();
    let Some((code, printed)) = in_child(&[], check) else { return };
    assert_eq!((code, labels(&printed)), (Some(0), vec![]), "{printed}");
}

#[test]
fn a_pass_says_which_property_has_noticed_each_knockout() {
    let pass = format!("{:#}", scenario(None).check_using(&brief().knockouts()));
    pin(pass.split_once("  short checks  ").expect(&pass).1);
}

#[test]
fn a_sample_has_its_rows_in_the_order_of_their_use() {
    let mut unbounded = scenario(Some(Flaw::ForgetsIds));
    unbounded.timers.clear();
    let check = || unbounded.check_using(&brief()).assert_no_violation();
    let Some((code, printed)) = in_child(&[], check) else { return };
    assert_eq!(code, Some(0), "{printed}");

    let mut rows = labels(&printed);
    rows.retain(|label| ![&"note", &"proved"].contains(&label));
    let order = ["partly proved", "simulated", "bounds", "warning", "help", "assuming"];
    assert_eq!(rows, order, "{printed}");
}
