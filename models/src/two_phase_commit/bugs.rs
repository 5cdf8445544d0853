//! The known bugs.

use splitbrain::catalog::BugInfo;
use splitbrain::data;

/// A known bug in a participant or the coordinator.
#[data(Copy, Saved, Named)]
pub enum Bug {
    /// A participant in doubt that has timed out aborts.
    AbortsInDoubt,
    /// A participant votes yes without logging its vote.
    YesUnlogged,
    /// The coordinator sends its decision before it logs it.
    ToldBeforeLogged,
    /// The coordinator counts a missing vote as yes.
    SilenceIsConsent,
    /// A restarted coordinator without a logged decision keeps waiting for votes.
    WaitsForLostVotes,
}

/// The catalog entries of the bugs.
pub(super) const BUGS: &[BugInfo] = &[
    BugInfo {
        name: Bug::AbortsInDoubt.name(),
        about: "A participant that voted yes aborts unilaterally after a timeout, while the others \
                commit.",
        source: "MySQL 5.7 Reference Manual, Restrictions on XA Transactions: before 5.7.7 a prepared \
                 transaction was rolled back when its client disconnected",
        invariant: "agreement",
        explored: ("votes", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::YesUnlogged.name(),
        about: "A participant votes yes without logging its vote. After a crash it finds no vote \
                in its log, and aborts.",
        source: "MartinKalema/horizontal-scaling-convex#101",
        invariant: "agreement",
        explored: ("crash", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::ToldBeforeLogged.name(),
        about: "The coordinator sends commit before it has logged the decision. After a crash it \
                finds no decision and aborts what others have committed.",
        source: "greenplum-db/gpdb#12199, where a recovery misses the coordinator's record",
        invariant: "final-decision",
        explored: ("crash", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::SilenceIsConsent.name(),
        about: "After a timeout, the coordinator commits if nobody has voted no.",
        source: "Bernstein, Hadzilacos & Goodman 1987, condition AC3, by ignoring missing votes",
        invariant: "all-said-yes",
        explored: ("votes", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::WaitsForLostVotes.name(),
        about: "A coordinator that crashed before it had decided waits for votes that were sent \
                long ago. Participants in doubt ask it forever.",
        source: "MartinKalema/horizontal-scaling-convex#158",
        invariant: "outcome-known",
        explored: ("crash", &[]),
        simulated: ("storm", &[]),
    },
];
