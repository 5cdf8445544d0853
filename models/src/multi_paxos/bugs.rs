//! The known bugs of Multi-Paxos and of Flexible Paxos: each a small departure, with its source.

splitbrain::internal::tables::bugs! {
    /// A known bug to inject. [`MultiPaxos`](super::MultiPaxos) branches on it at the one point
    /// where it departs from the protocol, and marks the step if that changes the behavior.
    pub enum Bug;

    table BUGS:
    /// A replica executes a chosen slot although it does not know the earlier ones.
    ExecuteGap violates "prefix-order", explore "slots", simulate "storm",
        source "PMS §3: commands after a gap cannot be executed yet";
    /// A new leader fills every slot that it has not accepted itself with a no-op, ignoring the
    /// values reported in promises.
    NoopOverwrites violates "agreement", explore "takeover", simulate "storm",
        source "PMS §3, on gaps, by ignoring the values that promises report";
    /// A former leader skips phase 1 when it leads again, and misses what was chosen meanwhile.
    StaleLeaderBallot violates "agreement", explore "three-ballots", simulate "storm",
        source "PMS §3: phase 1 covers all slots, but must be repeated in each ballot";
    /// An acceptor that lacks earlier slots stores an accepted value in its next free slot, but
    /// acknowledges the requested one.
    AppendAtLast violates "agreement", explore "slots", simulate "storm",
        source "seen in happy-simulator 0.2.5";
    /// A new leader ignores the accepted values reported in promises, and proposes its own commands
    /// for slots that are already chosen.
    IgnorePromisedLog violates "agreement",
        explore "takeover" { commands: 2, at: [1, 2] }, simulate "storm",
        source "PMS §2.2, phase 2a, by forgetting it; seen in happy-simulator 0.2.5";
    /// An acceptor acknowledges all slots up to the one that it accepts, including those that it
    /// has not received.
    GappedCumulativeAck violates "durability", explore "slots", simulate "storm",
        source "oxia-db/oxia#1239";
    /// A candidate adopts a higher ballot instead of giving up, and a late promise for its old
    /// ballot completes the quorum.
    AdoptsForeignBallot violates "one-leader-per-ballot", explore "election", simulate "storm",
        source "PMS §2.5, disjoint sets of numbers; seen in happy-simulator 0.2.5";
    /// A leader sends each accept request only once. If it is lost, the slot is never chosen and
    /// later slots are never executed.
    AcceptSentOnce violates "executed-in-the-end",
        explore "catch-up", simulate "storm" { nodes: 2 },
        source "haraldng/omnipaxos#56";

    // These miscount phase 1 quorums; the configured quorums are correct.
    table FLEXIBLE_PAXOS:
    /// Half of the acceptors form a quorum in both phases, but two halves of four need not
    /// intersect.
    CountsTooSmall violates "agreement", explore "deep-counts", simulate "storm",
        source "The paper's abstract: of an even number half may accept if a majority promises, by \
                taking half for both";
    /// Phase 2 uses less than a majority, but phase 1 still uses only a majority, as in Paxos.
    MajorityRecovery violates "agreement",
        explore "alone" { commands: 2, at: [1, 2] }, simulate "storm",
        source "The paper's abstract: quorums of phase 1 grow as those of phase 2 shrink";
    /// Both phases use rows of the grid, but different rows never intersect.
    GridRowRow violates "agreement", explore "deep-grid", simulate "storm-grid",
        source "The paper's abstract: quorums of different phases must intersect, by using rows \
                for both";
    /// An acceptor accepts only in ballots that it has promised. With majorities the promisers are
    /// enough, but in a grid they form a column, which contains no row.
    OnlyAsPromised violates "executed-in-the-end",
        explore "half-heard", simulate "storm-grid" { rows: 1 },
        source "Lamport 2001, §2.2, by ignoring that the two phases may use different acceptors";
}

impl Bug {
    /// The bugs of Multi-Paxos.
    pub const OF_MULTI_PAXOS: [Bug; BUGS.len()] = *Bug::ALL.first_chunk().unwrap();

    /// The bugs of Flexible Paxos.
    pub const OF_FLEXIBLE_PAXOS: [Bug; FLEXIBLE_PAXOS.len()] = *Bug::ALL.last_chunk().unwrap();
}
