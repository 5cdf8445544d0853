//! The deliberate bugs. Two of them are in the paper itself.

use splitbrain::catalog::BugInfo;
use splitbrain::data;

/// A deliberate bug of a replica.
#[data(Copy, Saved, Named)]
pub enum Bug {
    /// A replica that learns of a later view truncates its log before it has the new one.
    TransferTruncates,
    /// A replica that learns of a later view asks only for the entries after its own log.
    TransferKeepsSuffix,
    /// A recovering replica takes part in a view change.
    RecoveringTakesPart,
    /// A replica forgets in a crash which views it has left.
    ViewForgotten,
    /// The primary appends a request that is in its log already.
    RetryAppended,
    /// A view change has no timeout.
    WaitsForNewPrimary,
}

/// The bugs as the catalog lists them.
pub(super) const BUGS: &[BugInfo] = &[
    BugInfo {
        name: Bug::TransferTruncates.name(),
        about: "A replica that hears of a later view enters it, cuts its log back to what it knows to \
                be committed, and asks for the rest. In the next view change its short log wins.",
        source: "§5.2 as published; Vanlightly/vsr-tlaplus, state_transfer_violation_trace.txt",
        invariant: "acknowledged-survive",
        explored: ("transfer", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::TransferKeepsSuffix.name(),
        about: "A replica that hears of a later view asks only for what follows the end of its own \
                log, and executes an operation that the view change has dropped.",
        source: "§5.2, by which operations that are not committed may have been reordered",
        invariant: "agreement",
        explored: ("rivals", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::RecoveringTakesPart.name(),
        about: "A replica answers before it has recovered: it takes part in a view change, and its \
                empty log stands in for the one that it has lost.",
        source: "§4.3; UWSysLab/tapir#15",
        invariant: "acknowledged-survive",
        explored: ("recovery", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::ViewForgotten.name(),
        about: "A replica keeps nothing on disk. It leaves a view, crashes, and recovers into the view \
                that it has left.",
        source: "§4.3 as published; Michael, Ports, Sharma & Szekeres 2017, §6; \
                 tigerbeetle/tigerbeetle#426 stores the view",
        invariant: "views-only-grow",
        explored: ("recovery", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::RetryAppended.name(),
        about: "The primary looks for a request only among those that it has executed. If a client \
                repeats a request before it is committed, it is executed twice.",
        source: "§4.1, step 2, by leaving out requests that are still in progress",
        invariant: "linearizability",
        explored: ("normal", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::WaitsForNewPrimary.name(),
        about: "A replica that has left its view waits for the next one for ever, though its messages \
                were lost or the new primary has crashed.",
        source: "§4.2, by which a view change that fails leads to another",
        invariant: "all-catch-up",
        explored: ("view-change", &[]),
        simulated: ("storm", &[]),
    },
];
