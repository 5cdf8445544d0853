//! The known bugs.

splitbrain::internal::tables::bugs! {
    /// A known bug in an election.
    pub enum Bug;

    table BUGS:
    /// A node declares others crashed after an arbitrary timeout while their answers may be in
    /// flight, and leads alongside a live leader.
    BullyFalseTimeout violates "one-leader-per-epoch",
        explore "bully-calls", simulate "storm-bully",
        source "Stoller, Leader Election in Distributed Systems with Crash Failures (1997): \
                Garcia-Molina's algorithm is for synchronous systems";
    // With one caller there are quiescent states, in which disagreement shows.
    /// A node accepts any `Coordinator`, even a delayed one from a lower node after a higher one
    /// has taken over.
    BullyStaleCoordinator violates "leaders-agree",
        explore "bully-return", simulate "storm-bully" { nodes: 3, callers: 1 },
        source "by not tracking which node last halted a node";
    /// A node that receives an answer waits forever, although the answering node may crash before
    /// it becomes leader.
    BullyOkThenCrash violates "leader-known", explore "bully-crashes", simulate "storm-bully",
        source "the README of Djo/leader_election, by omitting the rule that a node waits for its \
                new leader only until a timeout";
    /// A leader answers an election call but does not announce itself again, so a restarted node
    /// calls elections endlessly.
    BullyOnlyAnswers violates "leader-in-the-end", explore "bully-calls", simulate "storm-bully",
        source "Garcia-Molina 1982, by omitting the rule that a node which answers holds an \
                election itself";
    /// A node does not record that it is a participant, and resends its id for every lower one, so
    /// an id circulates once per caller.
    RingNoParticipant violates "passes-once", explore "ring", simulate "storm-ring",
        source "Wikipedia, Chang and Roberts algorithm, by omitting the mark of participants";
    /// A participant forwards lower ids instead of discarding them. They complete the ring too, and
    /// their nodes lead alongside the highest.
    RingPassesLower violates "one-leader-per-epoch", explore "ring-falling", simulate "storm-ring",
        source "Chang & Roberts 1979, by omitting the selective extinction of messages";
    /// The id of a crashed node keeps being forwarded past it, and circulates forever.
    RingInitiatorCrash violates "passes-once", explore "ring-crash", simulate "storm-ring",
        source "Chang & Roberts 1979, by letting a node crash while its id is in flight";
    /// A node recognizes its token by id alone, ignoring hop count and round, so two nodes that
    /// chose the same id confuse their tokens.
    RandNoRound violates "one-leader-per-epoch", explore "randomized", simulate "storm-randomized",
        source "krzysztof-turowski/distributed-framework, async_itai_rodeh.go, by omitting round \
                and hop";
}
