//! Nothing that happens in a short check reaches the verdict.

use std::time::Duration;

use splitbrain::testing::WarningKind;
use test_support::child::in_child;
use test_support::golden::{line_with, pin_masked};
use test_support::protocols::counter::{Flaw, scenario};

use super::{brief, warning};

#[test]
fn a_handler_that_panics_there_gives_a_warning() {
    let checked = scenario(Some(Flaw::Panics)).check_using(&brief());
    checked.assert_holds();
    let violation = warning(&checked, WarningKind::RepeatedInputs).violation().unwrap();
    assert_eq!(violation.invariant, "no-panic");
}

#[test]
fn a_constraint_that_panics_there_gives_a_note() {
    let fragile = scenario(None).node_constraint("few requests", |_, _, node| {
        assert!(node.state.requested < 3, "a third request");
        true
    });
    let check = || fragile.check_using(&brief().deny_warnings()).assert_holds();
    let Some((code, printed)) = in_child(&[], check) else { return };
    assert_eq!(code, Some(0), "{printed}");
    assert!(line_with(&printed, "`repeated-inputs`").contains("did not finish"), "{printed}");
}

#[test]
fn a_handler_that_hangs_there_is_reported_with_the_warning_to_allow() {
    let hanging = scenario(Some(Flaw::Hangs));
    let check = || {
        hanging.check_using(&brief().allow("repeated-inputs")).assert_holds();
        hanging.check_using(&brief().time(Duration::from_secs(5))).assert_holds();
    };
    let Some((code, printed)) = in_child(&[("SPLITBRAIN_POLL_SECONDS", "1")], check) else {
        return;
    };
    assert_eq!(code, Some(3), "{printed}");
    pin_masked(line_with(&printed, "the program exits"));
}

#[test]
fn warnings_do_not_depend_on_the_threads() {
    for flaw in [Flaw::ReusesIds, Flaw::ForgetsIds] {
        let traces = |threads| {
            let checked = scenario(Some(flaw)).check_using(&brief().threads(threads));
            Vec::from_iter(checked.warnings().iter().map(|it| it.diagram().unwrap().to_text()))
        };
        assert_eq!((traces(1).len(), traces(1)), (1, traces(3)));
    }
}
