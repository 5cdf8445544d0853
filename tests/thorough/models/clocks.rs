//! Logical clocks, including one deviation that looks like a bug but is equivalent.

mod state;

use splitbrain_models::clocks::ClocksModel;
use test_support::catalog::typed::{self, Settings};

/// The mutant vc-double-increment is equivalent: its vectors have larger entries but the same
/// order.
#[test]
fn a_vector_clock_that_counts_twice_is_no_bug() {
    let space = |increment: u64| {
        let scenario = typed::scenario(&ClocksModel, "vector", None, &[("increment", increment)]);
        typed::counts(&typed::assert_holds(&scenario, &typed::up_to(200_000)))
    };
    assert_eq!(space(1), (6_337, 14_492, 11));
    assert_eq!(space(5), space(1), "however much it counts");
    typed::assert_simulation_holds(&ClocksModel, "storm-vector", &[("increment", 2)], 10);
}

/// A hybrid clock stays near physical time without a guard if the physical clocks are close, and no
/// guard helps if they are not.
#[test]
fn hybrid_clocks_stay_within_the_skew_of_physical_time() {
    for skew in [1, 2] {
        let settings: Settings<'_> =
            &[("apart", skew), ("ahead", skew), ("sends", 1), ("ticks", 3)];
        let scenario = typed::scenario(&ClocksModel, "hybrid", None, settings);
        typed::assert_holds(&scenario, &typed::up_to(200_000));
    }
}
