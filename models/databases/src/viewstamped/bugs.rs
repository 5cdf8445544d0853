//! The deliberate bugs. Two of them are in the paper itself.

splitbrain::internal::tables::bugs! {
    /// A deliberate bug of a replica.
    pub enum Bug;

    table BUGS:
    /// A replica that hears of a later view enters it, cuts its log back to what it knows to be
    /// committed, and asks for the rest. In the next view change its short log wins.
    TransferTruncates violates "acknowledged-survive", explore "transfer", simulate "storm",
        source "§5.2 as published; Vanlightly/vsr-tlaplus, state_transfer_violation_trace.txt";
    /// A replica that hears of a later view asks only for what follows the end of its own log, and
    /// executes an operation that the view change has dropped.
    TransferKeepsSuffix violates "agreement", explore "rivals", simulate "storm",
        source "§5.2, by which operations that are not committed may have been reordered";
    /// A replica answers before it has recovered: it takes part in a view change, and its empty log
    /// stands in for the one that it has lost.
    RecoveringTakesPart violates "acknowledged-survive", explore "recovery", simulate "storm",
        source "§4.3; UWSysLab/tapir#15";
    /// A replica keeps nothing on disk. It leaves a view, crashes, and recovers into the view that
    /// it has left.
    ViewForgotten violates "views-only-grow", explore "recovery", simulate "storm",
        source "§4.3 as published; Michael, Ports, Sharma & Szekeres 2017, §6; \
                tigerbeetle/tigerbeetle#426 stores the view";
    /// The primary looks for a request only among those that it has executed. If a client repeats a
    /// request before it is committed, it is executed twice.
    RetryAppended violates "linearizability", explore "normal", simulate "storm",
        source "§4.1, step 2, by leaving out requests that are still in progress";
    /// A replica that has left its view waits for the next one forever, though its messages were
    /// lost or the new primary has crashed.
    WaitsForNewPrimary violates "all-catch-up", explore "view-change", simulate "storm",
        source "§4.2, by which a view change that fails leads to another";
}
