//! The known bugs.

splitbrain::internal::tables::bugs! {
    /// A known bug in the chain.
    pub enum Bug;

    table BUGS:
    /// The head acknowledges an update before any other server has it, and a crash loses it.
    AckNotTail violates "durability", explore "crash", simulate "storm",
        source "van Renesse & Schneider 2004, §3, by replying from the head instead of the tail";
    /// When its successor crashes, a server does not resend the updates that were not yet
    /// forwarded.
    NoResend violates "all-pass-on", explore "crash", simulate "storm-fail-stop",
        source "van Renesse & Schneider 2004, §3.1, by omitting the rule that Sent is forwarded";
    /// A joining server answers queries as the tail before it has received the history.
    EarlyTail violates "linearizability", explore "join", simulate "storm-join",
        source "van Renesse & Schneider 2004, §3.1, by not waiting for Hist";
    /// The old tail keeps acting as the tail under a stale layout after the new tail has taken
    /// over.
    StaleLayout violates "linearizability", explore "join", simulate "storm-join",
        source "van Renesse & Schneider 2004, §3.1; CorfuDB/CorfuDB#832, on layouts of old epochs";
    /// A server applies updates in arrival order, as if links were FIFO.
    NoSequence violates "update-propagation", explore "small", simulate "storm",
        source "happy-simulator 0.2.5, whose replicas diverge; van Renesse & Schneider 2004, §3, \
                which assumes reliable FIFO links";
    /// A server answers a query with its newest update, though that is dirty, and does not ask the
    /// tail.
    CraqDirtyRead violates "linearizability", explore "craq", simulate "storm-craq",
        source "Terrace & Freedman 2009, §2.3, by omitting the version query";
    /// A server keeps a single dirty flag for all updates, and any acknowledgement clears it.
    CraqDirtySet violates "linearizability", explore "craq", simulate "storm-craq",
        source "happy-simulator 0.2.5, whose dirty keys are a set; Terrace & Freedman 2009, §2.3, \
                by omitting the versions";
    /// An acknowledgement is lost with the server that should have forwarded it and is never
    /// resent, so its updates stay dirty forever.
    NoReclean violates "all-clean", explore "crash", simulate "storm-fail-stop",
        source "Terrace & Freedman 2009, §5.3, by forgetting that a server may fail before it \
                passes an acknowledgement on";
    /// A restarted server still acts as the tail and answers queries, although it was removed from
    /// the chain.
    KeepsOldChainAfterRestart violates "linearizability", explore "return", simulate "storm",
        source "van Renesse & Schneider 2004, §3: servers are fail-stop, and a stopped server \
                leaves the chain";
    /// A server's restart notice arrives late, when it is the tail again. The master removes it
    /// from the chain, but it keeps serving.
    NoLives violates "recovers", explore "joins", simulate "storm",
        source "van Renesse & Schneider 2004, §3, by letting servers that stopped recover; found \
                by simulation";
    /// A server marks an update clean when it forwards it instead of when it is acknowledged, so
    /// nobody resends it if the next server crashes.
    CleanWhenSent violates "clean-is-everywhere", explore "small", simulate "storm",
        source "van Renesse & Schneider 2004, §3.1, by removing an update from Sent when it is \
                sent";
}
