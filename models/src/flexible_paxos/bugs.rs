//! The known bugs of Flexible Paxos: a candidate that leads with too few promises.

use splitbrain::catalog::BugInfo;

use crate::multi_paxos::Bug;

/// The catalog entries of the bugs. They miscount phase 1 quorums; the configured quorums are
/// correct.
pub(super) const BUGS: &[BugInfo] = &[
    BugInfo {
        name: Bug::CountsTooSmall.name(),
        about: "Half of the acceptors form a quorum in both phases, but two halves of four need \
                not intersect.",
        source: "The paper's abstract: of an even number half may accept if a majority promises, \
                 by taking half for both",
        invariant: "agreement",
        explored: ("deep-counts", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::MajorityRecovery.name(),
        about: "Phase 2 uses less than a majority, but phase 1 still uses only a majority, as in \
                Paxos.",
        source: "The paper's abstract: quorums of phase 1 grow as those of phase 2 shrink",
        invariant: "agreement",
        explored: ("alone", &[("commands", 2), ("at", 12)]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::GridRowRow.name(),
        about: "Both phases use rows of the grid, but different rows never intersect.",
        source: "The paper's abstract: quorums of different phases must intersect, by using rows \
                 for both",
        invariant: "agreement",
        explored: ("deep-grid", &[]),
        simulated: ("storm-grid", &[]),
    },
    BugInfo {
        name: Bug::OnlyAsPromised.name(),
        about: "An acceptor accepts only in ballots that it has promised. With majorities the \
                promisers are enough, but in a grid they form a column, which contains no row.",
        source: "Lamport 2001, §2.2, by ignoring that the two phases may use different acceptors",
        invariant: "executed-in-the-end",
        explored: ("half-heard", &[]),
        simulated: ("storm-grid", &[("rows", 1)]),
    },
];
