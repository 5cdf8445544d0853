//! The released items of `splitbrain-invariants`.

use test_support::released;

released! {
    mod splitbrain_invariants: Access Agreement Anomaly Append Bank BankOperation BankOutput Broken
        CasRegister CasRegisterOperation CasRegisterOutput CausalOrder Counter CounterOperation
        Dependency Document DocumentOperation DocumentOutput Durability Fate FencedLock
        FencedLockOutput HappenedBefore Held History IS_OPTIMISED InvalidHistory InvariantError
        InvariantResult Isolated Isolation IsolationChecker KeyValue KeyValueOperation
        KeyValueOutput Keyed LeaderCompleteness Linearizable LinearizableRequests Linearization
        ListOrder Lock LockOperation LockOutput Monotonic Mutex MutexOperation MutualExclusion
        OperationRef Origins Outcome Part Phenomenon Placement Product Queue QueueOperation
        QueueOutput Recorded Register RegisterOperation RegisterOutput Serialization Set
        SetOperation SetOutput Specification Sum SumOperation Timing Told Transaction
        TransactionOutcome Unfit UnorderedQueue UnorderedQueueOperation UnorderedQueueOutput
        Unplaceable Validity Value VersionedRegister VersionedRegisterOperation
        VersionedRegisterOutput broken common_prefix compatible interrupt is_prefix linearize
        linearize_parts linearize_together prefix_order serialize violated;
        enum Access: Read Write ReadList Append;
        enum BankOperation: Read Transfer;
        enum BankOutput: Balances Transferred;
        enum CasRegisterOperation: Read Write CompareAndSet;
        enum CasRegisterOutput: Holds Written Differs;
        enum CounterOperation: Increment Read;
        enum DocumentOperation: Read Write Append Delete CompareAndSwap;
        enum DocumentOutput: Holds Done Differs;
        enum FencedLockOutput: Granted Refused Released NotHeld;
        enum Isolation: ReadUncommitted ReadCommitted ReadAtomic RepeatableRead SnapshotIsolation
            StrongSessionSnapshotIsolation StrongSnapshotIsolation Serializable
            StrongSessionSerializable StrictSerializable;
        enum KeyValueOperation: Get Put CompareAndSwap;
        enum KeyValueOutput: Found Written Swapped Differs;
        enum LockOperation: Acquire Release;
        enum LockOutput: Granted Refused Released NotHeld;
        enum MutexOperation: Acquire Release;
        enum Outcome: Answered Ended Unknown NeverHappened;
        enum Phenomenon: GarbageRead DuplicateAppend TornAppends IncompatibleOrder Internal G0 G1a
            G1b G1c NonRepeatableRead LostUpdate GSingle GNonadjacent G2Item NoOrder FutureRead
            FracturedRead G0Process G1cProcess GSingleProcess GNonadjacentProcess G2ItemProcess
            G0Realtime G1cRealtime GSingleRealtime GNonadjacentRealtime G2ItemRealtime;
        enum Placement: Found Impossible GaveUp;
        enum QueueOperation: Enqueue Dequeue;
        enum QueueOutput: Enqueued Dequeued Empty;
        enum RegisterOperation: Read Write;
        enum RegisterOutput: Holds Written;
        enum Serialization: Holds Violated Open;
        enum SetOperation: Add Remove Read;
        enum SetOutput: Done Members;
        enum SumOperation: Add Read;
        enum TransactionOutcome: Committed Aborted Unknown;
        enum UnorderedQueueOperation: Enqueue Dequeue DequeueAny FindEmpty;
        enum UnorderedQueueOutput: Enqueued Dequeued Others Empty;
        enum VersionedRegisterOperation: Read Write CompareAndSwap;
        enum VersionedRegisterOutput: Holds Written Differs;
        impl[K, V] Agreement<K, V>: iter new;
        impl[K: Value, V: Value] Agreement<K, V>: agree get;
        impl[X: Append] X: append behind;
        impl[A: Value] Bank<A>: balances;
        impl[V] CasRegister<V>: new;
        impl[N, M] CausalOrder<N, M>: among;
        impl[N: Value, M: Value] CausalOrder<N, M>: deliver deliver_together seen send;
        impl[V] Document<V>: new value;
        impl[T] Durability<T>: acknowledged new;
        impl[T: Value] Durability<T>: acknowledge release;
        impl[P, E, T] HappenedBefore<P, E, T>: among;
        impl[P: Value, E: Value, T: Value] HappenedBefore<P, E, T>: before happens timestamps_before
            unique;
        impl[O, R] History<O, R>: answer end events invoke never_happened new operations;
        impl[] InvariantError: reason;
        impl[N: Value, K: Value, V: Value] Isolated<N, K, V>: new record tell;
        impl[] Isolation: ALL implies orders_real_time orders_sessions weaker words;
        impl['a, N: std::fmt::Debug + 'a] IsolationChecker<'a, N>: check;
        impl[K, V] KeyValue<K, V>: new;
        impl[K, V] KeyValueOperation<K, V>: key;
        impl[K: Value, S: Specification] Keyed<K, S>: new object;
        impl[I, E, T] LeaderCompleteness<I, E, T>: new;
        impl[I: Value + std::fmt::Display, E: Value, T: Value + std::fmt::Display]
            LeaderCompleteness<I, E, T>: commit;
        impl[S: Specification, C: Value] Linearizable<S, C>: abandon configurations invoke new
            respond waits;
        impl[S: Specification, C: Value] LinearizableRequests<S, C>: invoke new respond;
        impl[T] ListOrder<T>: new;
        impl[T: Value] ListOrder<T>: show;
        impl[K, V] Monotonic<K, V>: new;
        impl[K: Value, V: Value] Monotonic<K, V>: forget last observe observe_strictly;
        impl[] Mutex: is_held;
        impl[R, H] MutualExclusion<R, H>: new;
        impl[R: Value, H: Value] MutualExclusion<R, H>: enter holder leave release_all;
        impl[R] Outcome<R>: ended output;
        impl[] Phenomenon: name words;
        impl[X: Product] X: key;
        impl[V] Queue<V>: waiting;
        impl[O, R] Recorded<O, R>: ended;
        impl[V] Register<V>: new;
        impl[V] Set<V>: members;
        impl[X: Specification] X: apply observes origins reads_only related;
        impl[] Sum: new total;
        impl[V] UnorderedQueue<V>: waiting;
        impl[V] Validity<V>: new proposed;
        impl[V: Value] Validity<V>: decide propose;
        impl[V] VersionedRegister<V>: new value version;
    mod splitbrain_invariants::interrupt: Interrupt abandon is_interrupt poll poll_now;
        impl[] Interrupt: current reason;
}

// The items that 4fd592d5 has added.
released! {
    mod splitbrain_invariants::conflict: ConflictingOperation recording;
        struct ConflictingOperation: client operation invoked response;
}
