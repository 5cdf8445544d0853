//! The deliberate bugs.

use splitbrain::catalog::BugInfo;
use splitbrain::data;

/// A deliberate bug of a replica.
#[data(Copy, Saved, Named)]
pub enum Bug {
    /// A replica reports its vote under the ballot that it has last promised.
    OneBallot,
    /// Recovery treats a vote with added dependencies as a fast-path vote.
    AnyPreAccept,
    /// A replica forgets in a crash what it has pre-accepted.
    PreAcceptForgotten,
    /// Within a dependency cycle, a replica executes last the command that it committed last.
    CycleAsCommitted,
    /// A replica answers a read from its own counter.
    LocalReads,
    /// A replica never recovers a dependency for which it has received no message.
    WaitsForUnseen,
}

/// The bugs as the catalog lists them.
pub(super) const BUGS: &[BugInfo] = &[
    BugInfo {
        name: Bug::OneBallot.name(),
        about: "A replica keeps one ballot for an instance, and each promise overwrites it. An old vote \
                then passes for the latest, and a recovery replaces what is committed.",
        source: "Figure 3 as published; Sutra 2019; otrack/on-epaxos-correctness, CounterExample.tla",
        invariant: "consistency",
        explored: ("ballots", &[]),
        simulated: ("storm-busy", &[]),
    },
    BugInfo {
        name: Bug::AnyPreAccept.name(),
        about: "A recovery goes on with any f equal votes of the first ballot, even if they have added \
                dependencies. The leader has committed without these, on another replica's answer.",
        source: "Figure 3, line 32, if `PreAccept` goes to all three replicas; Figure 2 sends it \
                 to one fast quorum",
        invariant: "consistency",
        explored: ("recovery", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::PreAcceptForgotten.name(),
        about: "A replica answers `PreAccept` before its vote is on disk. After a crash it helps a \
                second command on the fast path, and neither depends on the other.",
        source: "efficient/epaxos#28",
        invariant: "interference-ordered",
        explored: ("crash", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::CycleAsCommitted.name(),
        about: "Of commands that depend on each other, a replica executes last the one that it \
                committed last. Another replica commits them in another order.",
        source: "§4.3.3, which breaks ties of sequence numbers by \"arbitrary criteria\"; \
                 efficient/epaxos#11",
        invariant: "execution-consistency",
        explored: ("conflict", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::LocalReads.name(),
        about: "A replica answers a read from its own counter, and misses an update that another \
                replica has answered.",
        source: "§4.1, by which a read is a command that interferes with updates",
        invariant: "linearizability",
        explored: ("reads", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::WaitsForUnseen.name(),
        about: "A replica waits for a dependency of which no message has reached it, and never takes \
                that instance over.",
        source: "§4.3.2, step 1; efficient/epaxos#26",
        invariant: "all-executed",
        explored: ("conflict", &[]),
        simulated: ("storm", &[]),
    },
];
