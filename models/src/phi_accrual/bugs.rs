//! The known bugs.

splitbrain::internal::tables::bugs! {
    /// A known bug in the detector.
    pub enum Bug;

    table BUGS:
    /// Perfectly regular heartbeats have a deviation of 0, so the slightest delay gives infinite
    /// suspicion.
    ZeroDeviation violates "accurate-at-once", explore "small", simulate "storm",
        source "akka/akka-core#550, which adds min-std-deviation";
    /// Without an interval sample there is no suspicion, so a node that crashes after its first
    /// heartbeat is trusted forever.
    FirstHeartbeatIgnored violates "complete-in-time", explore "small", simulate "storm",
        source "akka/akka-core#526, which guesses from the first heartbeat";
    /// 1 − F is computed to six digits, so a long silence leads to the logarithm of 0.
    Underflow violates "finite", explore "small" { ticks: 11 }, simulate "storm",
        source "akka/akka-core#1835, on lost precision";
    /// After the wall clock is set back, the time since the last heartbeat is negative and wraps to
    /// a huge unsigned value.
    ClockBack violates "accurate-at-once", explore "set-back", simulate "storm",
        source "a derivation";
    /// The interval across an outage is recorded as a sample, and hides the next outage while it is
    /// in the window.
    OutageInWindow violates "complete-in-time",
        explore "small" { window: 1, ticks: 12 }, simulate "storm" { window: 4 },
        source "Cassandra's ArrivalWindow ignores intervals beyond fd_max_interval_ms; Akka takes \
                no sample while the node is suspected";
    /// Each query records the silence so far as an interval, so the longer a node is silent, the
    /// more normal that seems.
    SilenceSampled violates "rises-in-silence", explore "small", simulate "storm",
        source "a derivation";
    /// A suspected node stays suspected, although a late heartbeat has lowered its level again.
    NeverTrustsAgain violates "view-comes-true", explore "small", simulate "storm",
        source "a derivation";
}
