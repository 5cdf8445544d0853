//! The known bugs.

use splitbrain::catalog::BugInfo;
use splitbrain::data;

/// A known bug in the token ring.
#[data(Copy, Saved, Named)]
pub enum Bug {
    /// A node regenerates the token after a timeout.
    MakesNewToken,
    /// A node does not persist the number of its last token.
    ForgetsNumber,
    /// A node never retransmits the token.
    PassesOnce,
    /// A node that crashed while holding the token waits for it after its restart.
    DiesWithHolder,
}

/// The catalog entries of the bugs.
pub(super) const BUGS: &[BugInfo] = &[
    BugInfo {
        name: Bug::MakesNewToken.name(),
        about: "A node regenerates the token after a timeout, although the old token is only \
                delayed.",
        source: "AxonIQ/AxonFramework#4825, where a claim that appears to have expired is taken \
                 over",
        invariant: "mutual-exclusion",
        explored: ("ring", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::ForgetsNumber.name(),
        about: "A crash erases a node's last token number, so it accepts an old duplicate as the \
                token.",
        source: "Amir et al. 1995, by losing the sequence numbers that identify duplicates in a \
                 crash",
        invariant: "mutual-exclusion",
        explored: ("crash", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::PassesOnce.name(),
        about: "A node passes the token on once. If the message is lost, so is the token.",
        source: "Rahix/profirust#8",
        invariant: "everybody-gets-in",
        explored: ("ring", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::DiesWithHolder.name(),
        about: "A node crashes while it holds the token, restarts, and waits for it like all the \
                others.",
        source: "MIT 6.826 (1997), lecture 17: the ring must be watched for a token that is lost",
        invariant: "everybody-gets-in",
        explored: ("crash", &[]),
        simulated: ("storm", &[]),
    },
];
