//! The known bugs.

splitbrain::internal::tables::bugs! {
    /// A known bug in a participant or the coordinator.
    pub enum Bug;

    table BUGS:
    /// A participant that voted yes aborts unilaterally after a timeout, while the others commit.
    AbortsInDoubt violates "agreement", explore "votes", simulate "storm",
        source "MySQL 5.7 Reference Manual, Restrictions on XA Transactions: before 5.7.7 a \
                prepared transaction was rolled back when its client disconnected";
    /// A participant votes yes without logging its vote. After a crash it finds no vote in its log,
    /// and aborts.
    YesUnlogged violates "agreement", explore "crash", simulate "storm",
        source "MartinKalema/horizontal-scaling-convex#101";
    /// The coordinator sends commit before it has logged the decision. After a crash it finds no
    /// decision and aborts what others have committed.
    ToldBeforeLogged violates "final-decision", explore "crash", simulate "storm",
        source "greenplum-db/gpdb#12199, where a recovery misses the coordinator's record";
    /// After a timeout, the coordinator commits if nobody has voted no.
    SilenceIsConsent violates "all-said-yes", explore "votes", simulate "storm",
        source "Bernstein, Hadzilacos & Goodman 1987, condition AC3, by ignoring missing votes";
    /// A coordinator that crashed before it had decided waits for votes that were sent long ago.
    /// Participants in doubt ask it forever.
    WaitsForLostVotes violates "outcome-known", explore "crash", simulate "storm",
        source "MartinKalema/horizontal-scaling-convex#158";
}
