//! A reduction that does not pay costs little. Cost is counted here, and not timed.

use std::collections::BTreeSet;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use splitbrain::report::Reduction;
use splitbrain::*;
use test_support::compare::reductions::{anything, full, reduced};

/// n0 logs eight values from n1, but none twice in a row.
#[data(Saved)]
struct Journal;

static JOURNAL_CALLS: AtomicU64 = AtomicU64::new(0);
const MAX_CALLS: u64 = 660_000;

impl Protocol for Journal {
    type State = Vec<u8>;
    type Message = u8;
    type Timer = Nothing;
    type Input = Nothing;
    type Event = Nothing;
    fn start(&self, out: &mut Outbox<Self>) -> Vec<u8> {
        if out.me() == NodeId(1) {
            (0..8).for_each(|value| out.send(NodeId(0), value));
        }
        Vec::new()
    }
    fn on_message(&self, log: &mut Vec<u8>, _: NodeId, value: u8, _: &mut Outbox<Self>) {
        // Without this, the test takes all memory.
        if JOURNAL_CALLS.fetch_add(1, Relaxed) > MAX_CALLS {
            invariants::interrupt::abandon("too many handler calls".to_string());
        }
        if log.last() != Some(&value) {
            log.push(value);
        }
    }
}

#[test]
fn a_small_search_on_unordered_links_ends() {
    let scenario = Scenario::new("journal", Journal, 2).invariant(anything());
    assert_eq!(scenario.explore_using(&full()).covered.states, 109_601);
    assert!(JOURNAL_CALLS.swap(0, Relaxed) < MAX_CALLS / 3);
    scenario.explore_using(&reduced().memory(500 << 20)).assert_holds();
}

/// n0 collects 12 values from n1, and announces those from this one on.
#[data(Saved)]
struct Collector(u8);

impl Protocol for Collector {
    type State = BTreeSet<u8>;
    type Message = u8;
    type Timer = Nothing;
    type Input = Nothing;
    type Event = ();
    fn start(&self, out: &mut Outbox<Self>) -> BTreeSet<u8> {
        if out.me() == NodeId(1) {
            (0..12).for_each(|value| out.send(NodeId(0), value));
        }
        BTreeSet::new()
    }
    fn on_message(&self, set: &mut BTreeSet<u8>, _: NodeId, value: u8, out: &mut Outbox<Self>) {
        if set.insert(value) && value >= self.0 {
            out.emit(());
        }
    }
}

#[test]
fn lazy_steps_are_given_up_if_closures_overflow_or_overlap() {
    for silent in [12, 8] {
        let scenario = Scenario::new("collector", Collector(silent), 2)
            .links(Links::Set)
            .invariant(anything());
        let [full, reduced] = [full(), reduced()].map(|options| scenario.explore_using(&options));
        reduced.assert_holds();
        assert!(reduced.covered.transitions < full.covered.transitions);
        let rules = &reduced.facts().reduction;
        assert!(matches!(rules, Some(Reduction::Applied { gave_up_lazy: true, .. })), "{rules:?}");
    }
}
