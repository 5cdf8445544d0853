//! The known bugs.

use splitbrain::catalog::BugInfo;
use splitbrain::data;

/// A known bug in the chain.
#[data(Copy, Saved, Named)]
pub enum Bug {
    /// The head answers an update itself.
    AckNotTail,
    /// A server does not resend its dirty updates to a new successor.
    NoResend,
    /// A joining server acts as the tail before it has received the history.
    EarlyTail,
    /// The old tail keeps acting as the tail until it learns of the new one.
    StaleLayout,
    /// A server applies updates in arrival order.
    NoSequence,
    /// A server answers queries from dirty updates.
    CraqDirtyRead,
    /// Any acknowledgement marks all of a server's updates clean.
    CraqDirtySet,
    /// A server does not acknowledge resent updates that it already has.
    NoReclean,
    /// A restarted server keeps using its old layout.
    KeepsOldChainAfterRestart,
    /// The incarnations of a server are not distinguished.
    NoLives,
    /// A server marks an update clean as soon as it has forwarded it.
    CleanWhenSent,
}

/// The catalog entries of the bugs.
pub(super) const BUGS: &[BugInfo] = &[
    BugInfo {
        name: "ack-not-tail",
        about: "The head acknowledges an update before any other server has it, and a crash loses \
                it.",
        source: "van Renesse & Schneider 2004, §3, by replying from the head instead of the tail",
        invariant: "durability",
        explored: ("crash", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: "no-resend",
        about: "When its successor crashes, a server does not resend the updates that were not yet \
                forwarded.",
        source: "van Renesse & Schneider 2004, §3.1, by omitting the rule that Sent is forwarded",
        invariant: "all-pass-on",
        explored: ("crash", &[]),
        simulated: ("storm-fail-stop", &[]),
    },
    BugInfo {
        name: "early-tail",
        about: "A joining server answers queries as the tail before it has received the history.",
        source: "van Renesse & Schneider 2004, §3.1, by not waiting for Hist",
        invariant: "linearizability",
        explored: ("join", &[]),
        simulated: ("storm-join", &[]),
    },
    BugInfo {
        name: "stale-layout",
        about: "The old tail keeps acting as the tail under a stale layout after the new tail has \
                taken over.",
        source: "van Renesse & Schneider 2004, §3.1; CorfuDB/CorfuDB#832, on layouts of old epochs",
        invariant: "linearizability",
        explored: ("join", &[]),
        simulated: ("storm-join", &[]),
    },
    BugInfo {
        name: "no-sequence",
        about: "A server applies updates in arrival order, as if links were FIFO.",
        source: "happy-simulator 0.2.5, whose replicas diverge; van Renesse & Schneider 2004, §3, \
                 which assumes reliable FIFO links",
        invariant: "update-propagation",
        explored: ("small", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: "craq-dirty-read",
        about: "A server answers a query with its newest update, though that is dirty, and does \
                not ask the tail.",
        source: "Terrace & Freedman 2009, §2.3, by omitting the version query",
        invariant: "linearizability",
        explored: ("craq", &[]),
        simulated: ("storm-craq", &[]),
    },
    BugInfo {
        name: "craq-dirty-set",
        about: "A server keeps a single dirty flag for all updates, and any acknowledgement clears \
                it.",
        source: "happy-simulator 0.2.5, whose dirty keys are a set; Terrace & Freedman 2009, §2.3, \
                 by omitting the versions",
        invariant: "linearizability",
        explored: ("craq", &[]),
        simulated: ("storm-craq", &[]),
    },
    BugInfo {
        name: "no-reclean",
        about: "An acknowledgement is lost with the server that should have forwarded it and is \
                never resent, so its updates stay dirty forever.",
        source: "Terrace & Freedman 2009, §5.3, by forgetting that a server may fail before it \
                 passes an acknowledgement on",
        invariant: "all-clean",
        explored: ("crash", &[]),
        simulated: ("storm-fail-stop", &[]),
    },
    BugInfo {
        name: "keeps-old-chain-after-restart",
        about: "A restarted server still acts as the tail and answers queries, although it was \
                removed from the chain.",
        source: "van Renesse & Schneider 2004, §3: servers are fail-stop, and a stopped server \
                 leaves the chain",
        invariant: "linearizability",
        explored: ("return", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: "no-lives",
        about: "A server's restart notice arrives late, when it is the tail again. The master \
                removes it from the chain, but it keeps serving.",
        source: "van Renesse & Schneider 2004, §3, by letting servers that stopped recover; found \
                 by simulation",
        invariant: "recovers",
        explored: ("joins", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: "clean-when-sent",
        about: "A server marks an update clean when it forwards it instead of when it is \
                acknowledged, so nobody resends it if the next server crashes.",
        source: "van Renesse & Schneider 2004, §3.1, by removing an update from Sent when it is \
                 sent",
        invariant: "clean-is-everywhere",
        explored: ("small", &[]),
        simulated: ("storm", &[]),
    },
];
