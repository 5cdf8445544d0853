//! The released items of `splitbrain-async`.

use test_support::released;

released! {
    mod splitbrain_async: Alike Async Ends MergeTable Net Process Real Service Serving its random
        select serve tokio;
        impl[S: Service] Async<S>: merge new scenario;
        impl[S: Service] Net<S>: broadcast emit input me nodes peers recv save send;
        impl[S: Service] Process<S>: disk has_ended is_stuck waits;
        impl[X: Service] X: after_crash run;
        impl[S: Service] Serving<S>: ended input;
    mod splitbrain_async::tokio: first_of join pin select spawn starts_of sync task task_local time
        try_join;
    mod splitbrain_async::tokio::task: AbortHandle JoinError JoinHandle JoinSet spawn spawn_blocking
        yield_now;
        impl[] AbortHandle: abort is_finished;
        impl[] JoinError: into_panic is_cancelled is_panic try_into_panic;
        impl[T] JoinHandle<T>: abort abort_handle is_finished;
        impl[T] JoinSet<T>: is_empty len new;
        impl[T: Send + 'static] JoinSet<T>: abort_all detach_all join_all join_next poll_join_next
            shutdown try_join_next;
    mod splitbrain_async::tokio::time: Duration Instant Interval MissedTickBehavior Sleep Timeout
        error interval interval_at sleep sleep_until timeout timeout_at;
        impl[] Instant: checked_add checked_duration_since checked_sub duration_since elapsed
            from_std into_std now saturating_duration_since;
        impl[] Interval: missed_tick_behavior period poll_tick reset reset_after reset_at
            reset_immediately set_missed_tick_behavior tick;
        impl[] Sleep: deadline is_elapsed reset;
        impl[F] Timeout<F>: get_ref;
        impl[F: Unpin] Timeout<F>: get_mut into_inner;
    mod splitbrain_async::tokio::time::error: Elapsed;
}

// The items that 4fd592d5 has added.
released! {
    mod splitbrain_async::sync: Mutex RwLock Semaphore;
    mod splitbrain_async::tokio::sync::watch: channel;
}

// The items that ab1a507a has added.
released! {
    mod splitbrain_async::sync: RwLock;
        impl[T] RwLock<T>: blocking_read_owned blocking_write_owned;
    mod splitbrain_async::tokio::time: Interval;
        impl[] Interval: deadline;
}
