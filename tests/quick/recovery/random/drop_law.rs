//! The law that `check` misses nothing by leaving out drops. `README.md` states it.
//!
//! For more cases, run `PROPTEST_CASES=5000 cargo test drop_law -- --nocapture`.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use splitbrain::explore::{ExploreOptions, Limits};
use splitbrain::testing::{CheckOptions, Checked};
use splitbrain::{Invariant, Links, Nodes, Scenario};
use test_support::effort;
use test_support::engine::require;
use test_support::random::Rng;

use super::features::{Ring, System};

/// The most states of the search with drops.
const MAX_STATES: usize = 5_000;

fn view(nodes: &Nodes<Ring>) -> String {
    format!("{:?}", Vec::from_iter(nodes.iter().map(|node| (&node.state, node.up))))
}

/// Returns a random scenario with drops and without invariants.
fn scenario(number: u32, random: &mut Rng) -> Scenario<Ring> {
    let system = System::<Ring>::new(number, random).changed(|system| {
        if system.links == Links::Set {
            (system.links, system.prefix) = (Links::Unordered, Vec::new());
        }
        system.faults.drops = 1 + u16::from(number.is_multiple_of(3));
        if system.ring.has_waiting_client {
            system.requests = 2;
        }
    });

    let mut scenario = system.scenario();
    scenario.invariants.clear();
    // A depth bound also rules out the reduced search.
    if number % 2 == 1 { scenario.depth(random.pick(&[3, 5, 100])) } else { scenario }
}

/// Returns the result of a search, and the combinations of node states that it has met.
fn record(
    scenario: &Scenario<Ring>,
    search: impl Fn(&Scenario<Ring>) -> Checked<Ring>,
) -> (Checked<Ring>, BTreeSet<String>) {
    let seen = Arc::new(Mutex::new(BTreeSet::new()));
    let recorded = Arc::clone(&seen);
    let record = Invariant::nodes_capturing("seen", "It is.", move |_, nodes| {
        recorded.lock().unwrap().insert(view(nodes));
        Ok(())
    });
    let checked = search(&scenario.clone().invariant(record));
    let views = seen.lock().unwrap().clone();
    (checked, views)
}

#[test]
fn a_check_meets_every_state_of_a_search_with_drops() {
    let limits = Limits { states: Some(MAX_STATES), ..Limits::default() };
    let explore_options = ExploreOptions::from(limits).no_symmetry();
    let check_options = CheckOptions::new().no_simulation().no_warnings().threads(1);
    let explore = |scenario: &Scenario<Ring>| scenario.explore_using(&explore_options);
    let check = |scenario: &Scenario<Ring>| scenario.check_using(&check_options);

    let (mut smaller, mut equal) = (0, 0);
    for number in 0..effort::cases(effort::by_size(30, 200, 1_000)) {
        let random = &mut Rng::split_mix(number.into());
        let scenario = scenario(number, random);
        let (explored, expected) = record(&scenario, explore);
        if !explored.verdict.holds() {
            continue;
        }

        let (checked, seen) = record(&scenario, check);
        assert_eq!(expected.difference(&seen).next(), None, "case {number}");
        smaller += u32::from(checked.covered.states < explored.covered.states);
        equal += u32::from(checked.covered.states == explored.covered.states);

        // Both searches need as many steps to reach any of them.
        let target = expected.iter().nth(random.below(expected.len())).unwrap().clone();
        if scenario.depth.is_some() && scenario.prefix.is_none() {
            let avoids = Invariant::nodes_capturing("avoids", "It does.", move |_, nodes| {
                require(view(nodes) != target, "it is reached")
            });
            let buggy = scenario.invariant(avoids);
            let steps = |checked: Checked<Ring>| checked.assert_violates("avoids").steps.len();
            assert_eq!(steps(check(&buggy)), steps(explore(&buggy)), "case {number}");
        }
    }
    println!("{smaller} searches are smaller, and {equal} keep their drops");
    assert!(smaller > 0 && equal > 0);
}
