//! The known bugs.

use splitbrain::catalog::BugInfo;
use splitbrain::data;

/// A known bug in an election.
#[data(Copy, Saved, Named)]
pub enum Bug {
    /// A timeout is treated as a crash although delays are unbounded.
    BullyFalseTimeout,
    /// A node accepts any `Coordinator` message.
    BullyStaleCoordinator,
    /// A node that receives `Answer` waits forever.
    BullyOkThenCrash,
    /// A leader answers an election call but does not announce itself again.
    BullyOnlyAnswers,
    /// A participant resends its id for every lower one that it receives.
    RingNoParticipant,
    /// A participant forwards lower ids instead of discarding them.
    RingPassesLower,
    /// A crashed node's id is forwarded past it.
    RingInitiatorCrash,
    /// A node recognizes its token by the id alone.
    RandNoRound,
}

/// The catalog entries of the bugs.
pub(super) const BUGS: &[BugInfo] = &[
    BugInfo {
        name: Bug::BullyFalseTimeout.name(),
        about: "A node declares others crashed after an arbitrary timeout while their answers may \
                be in flight, and leads alongside a live leader.",
        source: "Stoller, Leader Election in Distributed Systems with Crash Failures (1997): \
                 Garcia-Molina's algorithm is for synchronous systems",
        invariant: "one-leader-per-epoch",
        explored: ("bully-calls", &[]),
        simulated: ("storm-bully", &[]),
    },
    BugInfo {
        name: Bug::BullyStaleCoordinator.name(),
        about: "A node accepts any `Coordinator`, even a delayed one from a lower node after a \
                higher one has taken over.",
        source: "by not tracking which node last halted a node",
        invariant: "leaders-agree",
        explored: ("bully-return", &[]),
        // With one caller there are quiescent states, in which disagreement shows.
        simulated: ("storm-bully", &[("nodes", 3), ("callers", 1)]),
    },
    BugInfo {
        name: Bug::BullyOkThenCrash.name(),
        about: "A node that receives an answer waits forever, although the answering node may \
                crash before it becomes leader.",
        source: "the README of Djo/leader_election, by omitting the rule that a node waits for \
                 its new leader only until a timeout",
        invariant: "leader-known",
        explored: ("bully-crashes", &[]),
        simulated: ("storm-bully", &[]),
    },
    BugInfo {
        name: Bug::BullyOnlyAnswers.name(),
        about: "A leader answers an election call but does not announce itself again, so a \
                restarted node calls elections endlessly.",
        source: "Garcia-Molina 1982, by omitting the rule that a node which answers holds an \
                 election itself",
        invariant: "leader-in-the-end",
        explored: ("bully-calls", &[]),
        simulated: ("storm-bully", &[]),
    },
    BugInfo {
        name: Bug::RingNoParticipant.name(),
        about: "A node does not record that it is a participant, and resends its id for every \
                lower one, so an id circulates once per caller.",
        source: "Wikipedia, Chang and Roberts algorithm, by omitting the mark of participants",
        invariant: "passes-once",
        explored: ("ring", &[]),
        simulated: ("storm-ring", &[]),
    },
    BugInfo {
        name: Bug::RingPassesLower.name(),
        about: "A participant forwards lower ids instead of discarding them. They complete the \
                ring too, and their nodes lead alongside the highest.",
        source: "Chang & Roberts 1979, by omitting the selective extinction of messages",
        invariant: "one-leader-per-epoch",
        explored: ("ring-falling", &[]),
        simulated: ("storm-ring", &[]),
    },
    BugInfo {
        name: Bug::RingInitiatorCrash.name(),
        about: "The id of a crashed node keeps being forwarded past it, and circulates forever.",
        source: "Chang & Roberts 1979, by letting a node crash while its id is in flight",
        invariant: "passes-once",
        explored: ("ring-crash", &[]),
        simulated: ("storm-ring", &[]),
    },
    BugInfo {
        name: Bug::RandNoRound.name(),
        about: "A node recognizes its token by id alone, ignoring hop count and round, so two \
                nodes that chose the same id confuse their tokens.",
        source: "krzysztof-turowski/distributed-framework, async_itai_rodeh.go, by omitting round \
                 and hop",
        invariant: "one-leader-per-epoch",
        explored: ("randomized", &[]),
        simulated: ("storm-randomized", &[]),
    },
];
