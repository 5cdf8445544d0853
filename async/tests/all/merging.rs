//! Merging of histories.

use splitbrain::engine::NoObserver;
use splitbrain::explore::{Limits, explore};
use splitbrain::settings::NO_PANIC;
use splitbrain::{Invariant, NodeId, Nothing, data};
use splitbrain_async::{Async, Net, Service};

use crate::tickets::shop::{self, Tickets};

#[test]
fn merged_histories_give_the_same_verdict_with_fewer_states() {
    for (orders, careful, factor) in [(1, true, 1), (2, true, 5), (1, false, 1)] {
        let scenario = shop::scenario(Tickets { orders, careful });
        let mut merged = scenario.clone();
        merged.protocol.merge();
        let (unmerged, merged) = (scenario.explore(), merged.explore());
        assert!(unmerged.covered.states > factor * merged.covered.states, "{:?}", merged.covered);
        for checked in [unmerged, merged] {
            if careful {
                checked.assert_holds();
            } else {
                assert_eq!(checked.assert_violates("sold-once").steps.len(), 5);
            }
        }
    }
}

#[test]
#[ignore = "slow"]
fn coverage_reports_local_states_that_differ_only_in_history() {
    let limits = Limits { coverage: true, ..Limits::default() };
    let scenario = shop::scenario(Tickets { orders: 2, careful: true });
    let explored = explore(&scenario, &limits, &mut NoObserver).expect("a sound scenario");
    let shop = &explored.coverage.expect("it was asked for").nodes[1].locals;
    assert!(shop.look_alike(), "{} look like {}", shop.looked_at, shop.different);
}

/// The nodes exchange messages, and each ends or panics after its ninth.
#[data(Copy, Saved)]
enum Counter {
    Ends,
    Panics,
}

impl Service for Counter {
    type Message = ();
    type Input = Nothing;
    type Event = ();
    type Memory = ();

    async fn run(self, net: Net<Counter>, (): ()) {
        let other = NodeId(1 - net.me().0);
        if net.me() == NodeId(0) {
            net.send(other, ());
        }
        for _ in 0..9 {
            net.recv().await;
            net.send(other, ());
        }
        assert!(self == Counter::Ends, "enough");
        net.emit(());
    }
}

#[test]
fn merging_distinguishes_nodes_by_a_hidden_counter() {
    for (counter, invariant) in [(Counter::Ends, "running"), (Counter::Panics, NO_PANIC)] {
        let mut scenario = Async::scenario("counter", counter, 2).invariant(Invariant::node(
            "running",
            "No node ends.",
            |_, _, node| {
                if node.state.has_ended() {
                    splitbrain::violated("it has ended".to_string())
                } else {
                    Ok(())
                }
            },
        ));
        scenario.protocol.merge();
        scenario.explore().assert_violates(invariant);
    }
}
