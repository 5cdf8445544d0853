//! The deliberate bugs.

use splitbrain::catalog::BugInfo;
use splitbrain::data;

/// A deliberate bug of a site.
#[data(Copy, Saved, Named)]
pub enum Bug {
    /// After a timeout, a coordinator proceeds with the sites that have replied.
    NoQuorum,
    /// The first coordinator treats a missing vote as a yes.
    SilenceIsConsent,
    /// A site that restarts in doubt never asks for the outcome.
    WaitsToBeTold,
}

/// The bugs as the catalog lists them.
pub(super) const BUGS: &[BugInfo] = &[
    BugInfo {
        name: Bug::NoQuorum.name(),
        about: "A coordinator assumes that silent sites have crashed, and ends the transaction \
                without them. The side of a partition that has a pre-commit commits, and the other \
                aborts.",
        source: "Skeen 1981, whose rule of termination assumes that the network never fails",
        invariant: "agreement",
        explored: ("partition", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::SilenceIsConsent.name(),
        about: "A coordinator that has waited too long pre-commits if nobody has said no. A \
                majority acknowledges that, though one participant has not voted.",
        source: "Bernstein, Hadzilacos & Goodman 1987, condition AC3, by leaving out votes that \
                 are missing",
        invariant: "all-said-yes",
        explored: ("partition", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::WaitsToBeTold.name(),
        about: "A site comes back in doubt, and asks nobody. The others have decided while it was \
                down, and say nothing more.",
        source: "Bernstein, Hadzilacos & Goodman 1987, condition AC5, by leaving out that a site \
                 in doubt asks when it recovers",
        invariant: "outcome-known",
        explored: ("crash", &[]),
        simulated: ("storm", &[]),
    },
];
