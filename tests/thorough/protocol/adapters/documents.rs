//! `documents`, with changes whose `Debug` output is incomplete, and with restarts.

use std::collections::BTreeSet;
use std::fmt;

use splitbrain::adapters::{Document, Documents, documents};
use splitbrain::explore::{ExploreOptions, Limits};
use splitbrain::testing::assert_reproduces;
use splitbrain::{Faults, NodeId, Scenario};

/// The other replicas ignore this element, unless it was added to an empty set.
const DROPPED: u8 = 8;
/// A restart loses this element.
const VOLATILE: u8 = 9;

#[derive(Clone)]
struct Update {
    element: u8,
    was_empty: bool,
}

impl fmt::Debug for Update {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Update(..)")
    }
}

struct Set(BTreeSet<u8>);

impl Document for Set {
    type Edit = u8;
    type Change = Update;
    type View = BTreeSet<u8>;

    fn open(_: NodeId) -> Set {
        Set(BTreeSet::new())
    }
    fn edit(&mut self, &element: &u8) -> Option<Update> {
        let was_empty = self.0.is_empty();
        self.0.insert(element);
        Some(Update { element, was_empty })
    }
    fn receive(&mut self, update: &Update) {
        if update.element != DROPPED || update.was_empty {
            self.0.insert(update.element);
        }
    }
    fn view(&self) -> BTreeSet<u8> {
        self.0.clone()
    }
    fn reopen(&mut self, _: NodeId) {
        self.0.remove(&VOLATILE);
    }
}

fn set(edits: &[&[u8]]) -> Scenario<Documents<Set>> {
    documents("set", edits)
}

#[test]
fn a_short_debug_hides_no_bug_and_its_file_replays() {
    let scenario = set(&[&[1], &[DROPPED]]);
    for checked in [scenario.explore(), scenario.simulate(100, 1)] {
        let file = checked.assert_violates("strong-convergence");
        assert_eq!(file.steps.len(), 4);

        // Earlier releases wrote the same text.
        let json = file.to_json();
        assert!(
            json.contains(r#""Edited { by: (n0, 1), edit: 1, change: Update(..) }""#),
            "{json}"
        );
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("set.json"), json).unwrap();
        assert_reproduces(folder.path(), std::slice::from_ref(&scenario));
    }
}

#[test]
fn a_correct_set_is_proved_without_an_assumption_about_debug() {
    let scenario = set(&[&[1, 2], &[3], &[]]);
    let fast = scenario.explore();
    fast.assert_holds();
    assert_eq!(fast.facts().caveats, []);
    let reference = ExploreOptions::from(Limits { reference: true, ..Limits::default() });
    assert_eq!(fast.covered, scenario.explore_using(&reference).covered);
}

#[test]
fn edits_stay_distinct_across_a_restart_and_a_lost_disk() {
    for (restarts, wipes) in [(1, 0), (2, 2)] {
        let faults = Faults { crashes: restarts, restarts, wipes, ..Faults::NONE };
        set(&[&[1, 2], &[]]).faults(faults).check().assert_holds();
    }
}

#[test]
fn a_document_that_loses_data_when_it_is_reopened_diverges() {
    let faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };
    set(&[&[VOLATILE], &[]]).explore().assert_holds();
    set(&[&[VOLATILE], &[]]).faults(faults).explore().assert_violates("strong-convergence");
}
