//! The known bugs of Multi-Paxos and of Flexible Paxos: each a small departure, with its source.

use splitbrain::catalog::BugInfo;
use splitbrain::data;

/// A known bug to inject. [`MultiPaxos`](super::MultiPaxos) branches on it at the one point where
/// it departs from the protocol, and marks the step if that changes the behavior.
#[data(Copy, Saved, Named)]
pub enum Bug {
    /// A replica executes a chosen slot before the earlier ones.
    ExecuteGap,
    /// A new leader treats every slot that it has not accepted itself as a gap.
    NoopOverwrites,
    /// A leader that has led before skips phase 1.
    StaleLeaderBallot,
    /// An acceptor appends an entry that lies beyond the end of its log.
    AppendAtLast,
    /// A new leader ignores the values reported in promises.
    IgnorePromisedLog,
    /// An acceptor's acknowledgement of a slot covers all earlier slots.
    GappedCumulativeAck,
    /// A candidate adopts the ballot that preempted it.
    AdoptsForeignBallot,
    /// A leader never resends an accept request.
    AcceptSentOnce,
    /// Half of the acceptors form a quorum in both phases.
    CountsTooSmall,
    /// Phase 1 uses a majority, although phase 2 uses less.
    MajorityRecovery,
    /// Both phases use rows of the grid.
    GridRowRow,
    /// An acceptor ignores ballots that it was not asked to promise.
    OnlyAsPromised,
}

impl Bug {
    /// The bugs of Multi-Paxos.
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

    /// The bugs of Flexible Paxos.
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
                ignoring the values reported in promises.",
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
        about: "An acceptor that lacks earlier slots stores an accepted value in its next free \
                slot, but acknowledges the requested one.",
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
        about: "An acceptor acknowledges all slots up to the one that it accepts, including those \
                that it has not received.",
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
