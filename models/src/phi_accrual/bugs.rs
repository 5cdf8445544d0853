//! The known bugs.

use splitbrain::catalog::BugInfo;
use splitbrain::data;

/// A known bug in the detector.
#[data(Copy, Saved, Named)]
pub enum Bug {
    /// The deviation may be 0.
    ZeroDeviation,
    /// There is no interval estimate before the first sample.
    FirstHeartbeatIgnored,
    /// The tail probability is computed to only six digits.
    Underflow,
    /// Clock readings are subtracted without checking whether the clock was set back.
    ClockBack,
    /// An outage is sampled like any other interval.
    OutageInWindow,
    /// Each query records the silence so far as an interval.
    SilenceSampled,
    /// A suspected node is never trusted again.
    NeverTrustsAgain,
}

/// The catalog entries of the bugs.
pub(super) const BUGS: &[BugInfo] = &[
    BugInfo {
        name: Bug::ZeroDeviation.name(),
        about: "Perfectly regular heartbeats have a deviation of 0, so the slightest delay gives \
                infinite suspicion.",
        source: "akka/akka-core#550, which adds min-std-deviation",
        invariant: "accurate-at-once",
        explored: ("small", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::FirstHeartbeatIgnored.name(),
        about: "Without an interval sample there is no suspicion, so a node that crashes after its \
                first heartbeat is trusted forever.",
        source: "akka/akka-core#526, which guesses from the first heartbeat",
        invariant: "complete-in-time",
        explored: ("small", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::Underflow.name(),
        about: "1 − F is computed to six digits, so a long silence leads to the logarithm of 0.",
        source: "akka/akka-core#1835, on lost precision",
        invariant: "finite",
        explored: ("small", &[("ticks", 11)]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::ClockBack.name(),
        about: "After the wall clock is set back, the time since the last heartbeat is negative \
                and wraps to a huge unsigned value.",
        source: "a derivation",
        invariant: "accurate-at-once",
        explored: ("set-back", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::OutageInWindow.name(),
        about: "The interval across an outage is recorded as a sample, and hides the next outage \
                while it is in the window.",
        source: "Cassandra's ArrivalWindow ignores intervals beyond fd_max_interval_ms; Akka \
                 takes no sample while the node is suspected",
        invariant: "complete-in-time",
        explored: ("small", &[("window", 1), ("ticks", 12)]),
        simulated: ("storm", &[("window", 4)]),
    },
    BugInfo {
        name: Bug::SilenceSampled.name(),
        about: "Each query records the silence so far as an interval, so the longer a node is \
                silent, the more normal that seems.",
        source: "a derivation",
        invariant: "rises-in-silence",
        explored: ("small", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::NeverTrustsAgain.name(),
        about: "A suspected node stays suspected, although a late heartbeat has lowered its level \
                again.",
        source: "a derivation",
        invariant: "view-comes-true",
        explored: ("small", &[]),
        simulated: ("storm", &[]),
    },
];
