//! Counterexamples with values that plain JSON loses.

use std::collections::BTreeMap;

use splitbrain::engine::NoObserver;
use splitbrain::explore::Limits;
use splitbrain::report::ExploreReport;
use splitbrain::testing::assert_reproduces;
use splitbrain::{Enabled, NodeId, Scenario, Transitions, data};
use test_support::engine::run_search;
use test_support::golden::{pin, pin_panic};

use crate::testing::ring::saved;

/// Takes the action that it is given, once.
#[data(Saved)]
struct Takes<A>(A);

impl<A: splitbrain::engine::Data> Transitions for Takes<A> {
    type State = bool;
    type Action = A;

    fn first(&self) -> Vec<bool> {
        vec![false]
    }

    fn next(&self, _: &bool, enabled: &mut Enabled<'_, Self>) {
        enabled.add(self.0.clone(), |taken| *taken = true);
    }
}

fn taking<A: splitbrain::engine::Data>(action: A) -> Scenario<Takes<A>> {
    Scenario::of("takes", Takes(action)).always("idle", "Nothing happens.", |_, taken| !taken)
}

#[data(Saved)]
enum Key {
    Unit,
    Pair(u8, Option<Option<u8>>),
}

#[test]
fn maps_with_compound_keys_are_saved_and_replay() {
    let scenario = taking((
        BTreeMap::from([((0_u8, "a".to_string()), 5_u8)]),
        BTreeMap::from([(Key::Unit, 1_u8), (Key::Pair(1, Some(None)), 2)]),
        BTreeMap::from([(None, 1_u8), (Some(NodeId(2)), 2)]),
        BTreeMap::from([("[1]".to_string(), BTreeMap::from([(NodeId(1), ())]))]),
    ));
    assert_reproduces(saved(&scenario, "idle"), &[scenario]);
}

#[test]
fn a_nested_option_is_saved_and_replays() {
    let scenario = taking(Some(None::<u8>));
    let checked = scenario.explore();
    let folder = saved(&scenario, "idle");
    let loaded =
        splitbrain::counterexample::Counterexample::load(&folder.path().join("found.json"));
    assert_eq!(&loaded.expect("it loads"), checked.assert_violates("idle"));
    assert_reproduces(folder, &[scenario]);
}

#[data(Saved)]
struct Lossy {
    #[serde(skip)]
    number: u8,
}

#[test]
fn a_trace_that_would_not_be_read_back_is_shown_but_not_saved() {
    let scenario = taking(Lossy { number: 7 });
    let folder = tempfile::tempdir().expect("a folder");
    let checked = scenario.explore();
    let path = folder.path().join("found.json");
    pin(&checked.assert_violates("idle").save(&path).expect_err("it would not replay"));
    assert!(!path.exists());
    pin_panic(|| checked.assert_holds());
    let explored = run_search(&scenario, &Limits::default());
    let report = ExploreReport::of(&scenario, &explored, &mut NoObserver);
    assert_eq!(report.counterexamples[0].file, "");
    pin(&report.counterexamples[0].hint.as_ref().expect("a hint"));
}
