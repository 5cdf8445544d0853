//! The released items of `splitbrain-cluster`.

use test_support::released;

released! {
    mod splitbrain_cluster: Assertion Cluster Error Event LogLine Nodes Operation collect_logs;
        enum Error: File Invalid;
        enum Event: Operation Malformed Failed Assertion;
        impl[] Cluster: changes_since changes_since_counterexample counterexample for_retry
            has_faults load load_without_faults model path record scenario warnings;
        impl[] Operation: to_json;
}

// The items that ab1a507a has added.
released! {
    mod splitbrain_cluster: Cluster;
        impl[] Cluster: path_advice;
}
