//! The released items of `splitbrain-histories`.

use test_support::released;

released! {
    mod splitbrain_histories: Datum MAX_DEPTH Misread ParseError Place Position calls has_answer
        is_acquire is_read is_release is_write objects record transactions value;
        enum Datum: Nil Bool Int Number Text Name List Set Map Tagged;
        impl[] ParseError: message position;
    mod splitbrain_histories::calls: Calls;
        impl[] Calls: of;
    mod splitbrain_histories::objects: Answers Checked HistoryReport HistoryVerdict Looked Object
        Operation Options PossibleState Situation Told check check_calls check_owned
        describe_valid_answers has_keys_before_versions look;
        enum HistoryVerdict: Holds Violated Inconclusive Vacuous;
        enum Object: Register KeyValue VersionedRegister Lock Mutex Counter Queue UnorderedQueue Set
            Bank;
        impl[] Object: alike alternative name of words;
    #[cfg(feature = "online")]
    mod splitbrain_histories::online: Checker Rejection;
        enum Rejection: Invalid Undecided NotLinearizable NotIsolated;
        impl[] Checker: isolation linearizable push;
    mod splitbrain_histories::record: OkFalse Process Records Unchecked;
        enum OkFalse: Unknown Failed Missing Unused;
        enum Process: Number Name;
        enum Unchecked: Error OkFalse Failed Nil NoEnd Undefined;
        impl[] Records: errors in_order notes read read_transactions read_transactions_while sort
            unanswered;
    mod splitbrain_histories::transactions: Finding Findings Level Listing Transactions;
        enum Finding: Holds Violated Open Stopped Unchecked;
        enum Level: Serializable SnapshotIsolation ReadCommitted StrictSerializable
            StrongSessionSerializable StrongSnapshotIsolation StrongSessionSnapshotIsolation
            RepeatableRead ReadAtomic ReadUncommitted;
        impl[] Findings: at level strongest undecided weaker;
        impl[] Transactions: check check_level judge keys listings notes of of_while operations
            reads;
}
