//! The released items of `splitbrain-maelstrom`.

use test_support::released;

released! {
    mod splitbrain_maelstrom: COUNTEREXAMPLE Counterexample Counts Error NodeOptions Options
        Property Quantiles Report RunProgress STORE Statistics is_counterexample play replay test;
        enum Error: Options Executable File InvalidFile Folder Abandoned;
        enum Property: NoCrash ValidMessages Initialized InReplyTo ValidReplies Answered
            Availability FinalReads Echo UniqueIds NoInventedValues NoDuplicates NoLostValues
            CounterSum Linearizable UniqueOffsets MonotonicOffsets NoSkippedMessages ReadOwnWrites
            NoWriteCycle Isolation;
        impl[] NodeOptions: parse progress to_shell;
        impl[] Options: node parse;
        impl[] Property: ALL name named;
        impl[] Report: print save;
        impl[] RunProgress: requests;
}
