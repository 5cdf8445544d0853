//! The known bugs.

use splitbrain::catalog::BugInfo;
use splitbrain::data;

/// A known bug in SWIM.
#[data(Copy, Saved, Named)]
pub enum Bug {
    /// A later death of an already dead member is ignored.
    DeadIncarnationHole,
    /// The last update to arrive wins, whatever its incarnation.
    NoIncarnation,
    /// An Alive of the same incarnation clears a suspicion.
    AliveGeSuspect,
    /// A member that is suspected does not raise its incarnation.
    NoSelfRefute,
    /// The incarnation does not survive a restart.
    RestartIncarnationZero,
    /// A suspicion timer applies to the member instead of one incarnation.
    TimerNotPerIncarnation,
    /// A member that fails one probe is declared dead.
    NoSuspicion,
    /// There are no indirect probes.
    NoIndirect,
    /// Members do not relay ping-reqs.
    RelayMissing,
    /// A suspicion revives a member that is dead or has left.
    SuspectReadds,
    /// Dead members are never probed again.
    DeadForgotten,
}

/// The catalog entries of the bugs.
pub(super) const BUGS: &[BugInfo] = &[
    BugInfo {
        name: Bug::DeadIncarnationHole.name(),
        about: "A Confirm for a member that is already dead is ignored, so its incarnation is not \
                recorded, and an old Alive revives the member despite the later death.",
        source: "al8n/memberlist#197, inherited from hashicorp/memberlist",
        invariant: "death-undone-by-next",
        explored: ("buried", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::NoIncarnation.name(),
        about: "Membership updates have no incarnation order, so the last one to arrive wins.",
        source: "Das, Gupta & Motivala 2002, §4.2, by omitting incarnations",
        invariant: "records-rise",
        explored: ("small", &[("nodes", 2), ("turns", 2111)]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::AliveGeSuspect.name(),
        about: "An Alive sent before a suspicion clears it, although such a message from a crashed \
                member may always still be in flight.",
        source: "Das, Gupta & Motivala 2002, §4.2: alive overrides suspect of lower incarnations",
        invariant: "records-rise",
        explored: ("small", &[("nodes", 2), ("turns", 2111)]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::NoSelfRefute.name(),
        about: "A member does not refute a suspicion, so it is declared dead although it answers \
                pings.",
        source: "Das, Gupta & Motivala 2002, §4.2, by omitting it",
        invariant: "no-false-death",
        explored: ("patient", &[]),
        simulated: ("storm-lossy", &[]),
    },
    BugInfo {
        name: Bug::RestartIncarnationZero.name(),
        about: "A restarted member begins at incarnation 0, so old updates about it override its \
                new ones.",
        source: "habitat-sh/habitat#5581, hashicorp/memberlist#345",
        invariant: "own-incarnation",
        explored: ("rejoined", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::TimerNotPerIncarnation.name(),
        about: "A suspicion timer keeps running after a refutation, and declares the refuting \
                incarnation dead.",
        source: "daos-stack/daos#18635",
        invariant: "no-false-death",
        explored: ("patient", &[]),
        simulated: ("storm-lossy", &[]),
    },
    BugInfo {
        name: Bug::NoSuspicion.name(),
        about: "A member that does not answer a single probe is declared dead.",
        source: "Das, Gupta & Motivala 2002, §4.2, by omitting it",
        invariant: "no-false-death",
        explored: ("patient", &[]),
        simulated: ("storm-lossy", &[]),
    },
    BugInfo {
        name: Bug::NoIndirect.name(),
        about: "There are no indirect probes, so a broken link between two members makes each \
                declare the other dead.",
        source: "Das, Gupta & Motivala 2002, §3.1, by omitting ping-req",
        invariant: "no-false-death",
        explored: ("broken-link", &[("turns", 11_111_111)]),
        simulated: ("storm-cut", &[]),
    },
    BugInfo {
        name: Bug::RelayMissing.name(),
        about: "Members ignore ping-reqs.",
        source: "happy-simulator 0.2.5, whose indirect probes nobody relays; Das, Gupta & Motivala \
                 2002, §3.1",
        invariant: "no-false-death",
        explored: ("broken-link", &[("turns", 11_111_111)]),
        simulated: ("storm-cut", &[]),
    },
    BugInfo {
        name: Bug::SuspectReadds.name(),
        about: "A delayed suspicion revives a member that is known to be gone.",
        source: "atomix/atomix#962",
        invariant: "records-rise",
        explored: ("small", &[("turns", 11111)]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::DeadForgotten.name(),
        about: "Dead members are never probed again, so after a partition each side considers the \
                other dead forever.",
        source: "Das, Gupta & Motivala 2002, where Confirm overrides every other message; Serf's \
                 reconnect",
        invariant: "views-converge",
        explored: ("small", &[("nodes", 2), ("turns", 11_112_222)]),
        simulated: ("storm", &[]),
    },
];
