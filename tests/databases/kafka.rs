//! Kafka's replication: committed records are never lost, and each earlier truncation rule fails.

use splitbrain_databases::kafka::{Bug, Epoch, KafkaModel, Log};
use test_support::catalog::typed;
use test_support::effort::thorough;

/// The state limit, which includes the states of the recovery search.
const MAX_STATES: usize = 2_000_000;

/// The scenarios fix their leaders. Up to renaming the followers, these are all sequences of three.
#[test]
fn kafka_holds_for_any_sequence_of_leaders() {
    let orders = [111, 112, 121, 122, 123, 211, 212, 213, 221, 222, 223, 231, 232, 233];
    for leaders in orders {
        let scenario = typed::scenario(&KafkaModel, "stale", None, &[("leaders", leaders)]);
        typed::assert_holds(&scenario, &typed::up_to(MAX_STATES));
    }
}

/// The model's page compares these lengths with those of the specification.
#[test]
fn each_earlier_truncation_rule_breaks_the_strong_isr_in_the_listed_number_of_steps() {
    let table = [
        (Bug::TruncatesToHighWatermark, "failover", 5),
        (Bug::EndOffsetAlone, "flip", 10),
        (Bug::UnfencedTruncation, "three", 9),
        (Bug::UnfencedFetch, "stale", 13),
    ];
    let limits = typed::only("strong-isr", MAX_STATES);
    for (bug, name, steps) in table {
        let found = typed::shortest(&KafkaModel, name, bug.name(), &[], &limits);
        assert_eq!(found, Some(steps), "{bug:?}");
    }
}

#[test]
fn a_log_says_where_an_epoch_ends() {
    let log = Log([2, 2, 4].map(Epoch).into());
    // The requested epoch, its end offset, and the epoch of the record before that offset.
    for (requested, end, found) in [(1, 0, 0), (2, 2, 2), (3, 2, 2), (4, 3, 4), (5, 3, 4)] {
        assert_eq!((log.end_of(Epoch(requested)), log.epoch_before(end)), (end, Epoch(found)));
    }
    assert_eq!(log.epoch_before(4), Epoch(0), "there is no record at offset 3");
}

/// The rarest bugs take a few thousand runs to show.
#[test]
fn kafka_holds_in_many_simulated_runs() {
    let runs = if thorough() { 4_000 } else { 400 };
    let found = typed::assert_simulation_holds(&KafkaModel, "storm", &[("recovery", 0)], runs);
    assert_eq!(typed::unreached(&found), [""; 0]);
}
