//! The known bugs of Multi-Paxos and of Flexible Paxos: each a small departure, with its source.

use splitbrain::catalog::BugInfo;
use splitbrain::data;

/// A known bug to inject. [`MultiPaxos`](super::MultiPaxos) branches on it at the one point where
/// it departs from the protocol, and marks the step if that changes the behavior.
#[data(Copy, Saved, Named)]
pub enum Bug {
    /// A replica executes what it learns, though it does not know what comes before.
    ExecuteGap,
    /// A new leader treats every slot that it has not accepted itself as a gap.
    NoopOverwrites,
    /// A leader that has led before skips phase 1.
    StaleLeaderBallot,
    /// An acceptor stores what lies beyond the end of its log at its end.
    AppendAtLast,
    /// A new leader does not check what is in the promises.
    IgnorePromisedLog,
    /// An acceptor's acknowledgement of a slot covers all earlier slots.
    GappedCumulativeAck,
    /// A candidate goes on under the ballot that it was preempted by.
    AdoptsForeignBallot,
    /// A leader does not ask again for what was not accepted.
    AcceptSentOnce,
    /// Half of the acceptors promise, though only half accept.
    CountsTooSmall,
    /// A majority promises, though less than a majority accepts.
    MajorityRecovery,
    /// A row of the grid promises, though a row accepts.
    GridRowRow,
    /// An acceptor takes no part in a ballot that it was not asked to promise.
    OnlyAsPromised,
}

impl Bug {
    /// Those of Multi-Paxos.
    pub const OF_MULTI_PAXOS: [Bug; 8] = [
        Bug::ExecuteGap,
        Bug::NoopOverwrites,
        Bug::StaleLeaderBallot,
        Bug::AppendAtLast,
        Bug::IgnorePromisedLog,
        Bug::GappedCumulativeAck,
        Bug::AdoptsForeignBallot,
        Bug::AcceptSentOnce,
    ];

    /// Those of quorums that need not intersect.
    pub const OF_FLEXIBLE_PAXOS: [Bug; 4] =
        [Bug::CountsTooSmall, Bug::MajorityRecovery, Bug::GridRowRow, Bug::OnlyAsPromised];
}

/// The catalog entries of the bugs of Multi-Paxos.
pub(super) const BUGS: &[BugInfo] = &[
    BugInfo {
        name: Bug::ExecuteGap.name(),
        about: "A replica executes a chosen slot although it does not know the earlier ones.",
        source: "PMS §3: commands after a gap cannot be executed yet",
        invariant: "prefix-order",
        explored: ("slots", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::NoopOverwrites.name(),
        about: "A new leader fills every slot that it has not accepted itself with a no-op, \
                whatever the promises say was accepted there.",
        source: "PMS §3, on gaps, by ignoring the values that promises report",
        invariant: "agreement",
        explored: ("takeover", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::StaleLeaderBallot.name(),
        about: "A former leader skips phase 1 when it leads again, and misses what was chosen \
                meanwhile.",
        source: "PMS §3: phase 1 covers all slots, but must be repeated in each ballot",
        invariant: "agreement",
        explored: ("three-ballots", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::AppendAtLast.name(),
        about: "An acceptor that lacks earlier slots stores what it accepts after its last one, \
                and acknowledges the slot it was asked for.",
        source: "seen in happy-simulator 0.2.5",
        invariant: "agreement",
        explored: ("slots", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::IgnorePromisedLog.name(),
        about: "A new leader ignores the accepted values reported in promises, and proposes its \
                own commands for slots that are already chosen.",
        source: "PMS §2.2, phase 2a, by forgetting it; seen in happy-simulator 0.2.5",
        invariant: "agreement",
        explored: ("takeover", &[("commands", 2), ("at", 12)]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::GappedCumulativeAck.name(),
        about: "An acceptor acknowledges all slots up to the one it accepts, those that it has \
                not received included.",
        source: "oxia-db/oxia#1239",
        invariant: "durability",
        explored: ("slots", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::AdoptsForeignBallot.name(),
        about: "A candidate adopts a higher ballot instead of giving up, and a late promise for \
                its old ballot completes the quorum.",
        source: "PMS §2.5, disjoint sets of numbers; seen in happy-simulator 0.2.5",
        invariant: "one-leader-per-ballot",
        explored: ("election", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::AcceptSentOnce.name(),
        about: "A leader sends each accept request only once. If it is lost, the slot is never \
                chosen and later slots are never executed.",
        source: "haraldng/omnipaxos#56",
        invariant: "executed-in-the-end",
        explored: ("catch-up", &[]),
        simulated: ("storm", &[("nodes", 2)]),
    },
];
