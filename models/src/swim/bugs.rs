//! The known bugs.

splitbrain::internal::tables::bugs! {
    /// A known bug in SWIM.
    pub enum Bug;

    table BUGS:
    /// A Confirm for a member that is already dead is ignored, so its incarnation is not recorded,
    /// and an old Alive revives the member despite the later death.
    DeadIncarnationHole violates "death-undone-by-next", explore "buried", simulate "storm",
        source "al8n/memberlist#197, inherited from hashicorp/memberlist";
    /// Membership updates have no incarnation order, so the last one to arrive wins.
    NoIncarnation violates "records-rise",
        explore "small" { nodes: 2, turns: [2, 1, 1, 1] }, simulate "storm",
        source "Das, Gupta & Motivala 2002, §4.2, by omitting incarnations";
    /// An Alive sent before a suspicion clears it, although such a message from a crashed member
    /// may always still be in flight.
    AliveGeSuspect violates "records-rise",
        explore "small" { nodes: 2, turns: [2, 1, 1, 1] }, simulate "storm",
        source "Das, Gupta & Motivala 2002, §4.2: alive overrides suspect of lower incarnations";
    /// A member does not refute a suspicion, so it is declared dead although it answers pings.
    NoSelfRefute violates "no-false-death", explore "patient", simulate "storm-lossy",
        source "Das, Gupta & Motivala 2002, §4.2, by omitting it";
    /// A restarted member begins at incarnation 0, so old updates about it override its new ones.
    RestartIncarnationZero violates "own-incarnation", explore "rejoined", simulate "storm",
        source "habitat-sh/habitat#5581, hashicorp/memberlist#345";
    /// A suspicion timer keeps running after a refutation, and declares the refuting incarnation
    /// dead.
    TimerNotPerIncarnation violates "no-false-death", explore "patient", simulate "storm-lossy",
        source "daos-stack/daos#18635";
    /// A member that does not answer a single probe is declared dead.
    NoSuspicion violates "no-false-death", explore "patient", simulate "storm-lossy",
        source "Das, Gupta & Motivala 2002, §4.2, by omitting it";
    /// There are no indirect probes, so a broken link between two members makes each declare the
    /// other dead.
    NoIndirect violates "no-false-death",
        explore "broken-link" { turns: [1, 1, 1, 1, 1, 1, 1, 1] }, simulate "storm-cut",
        source "Das, Gupta & Motivala 2002, §3.1, by omitting ping-req";
    /// Members ignore ping-reqs.
    RelayMissing violates "no-false-death",
        explore "broken-link" { turns: [1, 1, 1, 1, 1, 1, 1, 1] }, simulate "storm-cut",
        source "happy-simulator 0.2.5, whose indirect probes nobody relays; Das, Gupta & Motivala \
                2002, §3.1";
    /// A delayed suspicion revives a member that is known to be gone.
    SuspectReadds violates "records-rise",
        explore "small" { turns: [1, 1, 1, 1, 1] }, simulate "storm",
        source "atomix/atomix#962";
    /// Dead members are never probed again, so after a partition each side considers the other dead
    /// forever.
    DeadForgotten violates "views-converge",
        explore "small" { nodes: 2, turns: [1, 1, 1, 1, 2, 2, 2, 2] }, simulate "storm",
        source "Das, Gupta & Motivala 2002, where Confirm overrides every other message; Serf's \
                reconnect";
}
