//! A server's state, messages, inputs, timers and events.

use splitbrain::{ClientId, NodeId, data};

use super::extensions::{Pending, Round, Rounds};
use super::log::{Base, Entry, Index, Log};
use super::members::Configuration;
use super::membership::Change;
use crate::parts::machine::{Applied, Request, Serial, StateMachine};
use crate::parts::segments::Segments;

/// A term, which has at most one leader (§5.1). Terms count from 1; 0 precedes the first.
#[data(Copy, Default, Saved)]
#[serde(transparent)]
pub struct Term(pub u32);

impl Term {
    /// Returns the term after this one.
    pub fn next(self) -> Term {
        Term(self.0 + 1)
    }
}

impl std::fmt::Display for Term {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.fmt(f)
    }
}

/// A leader's replication progress for one follower.
#[data(Copy, Default, Saved)]
pub struct Progress {
    /// The index of the next entry to send (`nextIndex`). It starts after the leader's last entry
    /// and decreases on rejection.
    pub next: Index,
    /// The highest index at which the two logs are known to match (`matchIndex`).
    pub matched: Index,
    /// Whether a heartbeat was sent while the follower lacked entries. If so, the next response
    /// without progress means that they were lost. They are resent once per heartbeat, so that
    /// duplicated responses cannot multiply messages.
    pub asked: bool,
}

/// A server's role, with the volatile state specific to it.
#[data(Saved)]
pub enum Role<C> {
    /// Responds to leaders and candidates.
    Follower,
    /// Requests votes to become leader.
    Candidate {
        /// The servers that voted for this candidate, including itself, sorted.
        votes: Vec<NodeId>,
    },
    /// Replicates its log to the followers.
    Leader(Leader<C>),
    /// Requests pre-votes before it starts an election (dissertation §9.6).
    PreCandidate {
        /// The servers that granted a pre-vote, including this one, sorted.
        votes: Vec<NodeId>,
    },
}

/// A leader's volatile state.
#[data(Saved)]
pub struct Leader<C> {
    /// The replication progress of each server. The leader's own entry never changes.
    pub followers: Vec<Progress>,
    /// The heartbeat rounds that confirm leadership; empty unless reads bypass the log.
    pub rounds: Rounds,
    /// The unanswered reads, in order of arrival.
    pub reads: Vec<Pending<C>>,
    /// The target of the leadership transfer in progress, if any.
    pub transfer: Option<NodeId>,
    /// Whether this leader has sent TimeoutNow in this term. If so, another server may become
    /// leader at any time, regardless of lease promises.
    pub resigned: bool,
    /// The servers that have responded since a majority last did, sorted. Empty unless the leader
    /// [checks its quorum](super::Options::check_quorum).
    pub answered: Vec<NodeId>,
}

impl<C> Leader<C> {
    /// Creates the state of a new leader whose log ends at `last`.
    pub fn new(servers: usize, last: Index) -> Leader<C> {
        let unknown = Progress { next: last.next(), matched: Index(0), asked: false };
        Leader {
            followers: vec![unknown; servers],
            rounds: Rounds::default(),
            reads: Vec::new(),
            transfer: None,
            resigned: false,
            answered: Vec::new(),
        }
    }
}

/// The state of one server (Figure 2, *State*).
#[data(Saved)]
#[serde(bound = "")]
pub struct State<S: StateMachine> {
    /// The latest term that the server has seen (`currentTerm`). Durable.
    pub term: Term,
    /// The candidate that it voted for in that term (`votedFor`). Durable.
    pub voted_for: Option<NodeId>,
    /// Its log. Durable.
    pub log: Log<S::Operation>,
    /// The configuration in effect: the latest in the log, committed or not (§6), and so as durable
    /// as the log.
    pub members: Configuration,
    /// The server's role. Volatile.
    pub role: Role<S::Operation>,
    /// Whether the server has recently heard from its leader. If so, it disregards candidates
    /// ([`loyal`](super::Options::loyal)) or rejects pre-votes
    /// ([`pre_vote`](super::Options::pre_vote)). Volatile.
    pub hears_leader: bool,
    /// The highest index known to be committed (`commitIndex`). Volatile.
    pub commit: Index,
    /// The state machine with all committed entries applied. Applying is instantaneous here, so
    /// `lastApplied` always equals the commit index. Volatile.
    pub applied: Applied<S>,
    /// The state machine as it was at the base of the log; none if the log has no base. Durable.
    pub snapshot: Option<Applied<S>>,
    /// With leases, the local tick before which the server neither starts an election nor votes.
    /// Volatile, so a restarted server waits as long as any promise can last.
    pub promise: u64,
}

impl<S: StateMachine> State<S> {
    /// Returns whether the server is the leader of its term.
    pub fn leads(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    /// Returns the entries known to be committed.
    pub fn committed(&self) -> impl DoubleEndedIterator<Item = &Entry<S::Operation>> + Clone {
        self.log.up_to(self.commit)
    }
}

/// The RPCs and their responses (Figure 2). A response carries its sender's term.
#[data(Saved)]
#[serde(rename_all = "snake_case", deny_unknown_fields, bound = "")]
pub enum Message<S: StateMachine> {
    /// A candidate asks for a vote (the RequestVote call).
    RequestVote {
        /// The candidate's term.
        term: Term,
        /// The index of its last entry.
        last_index: Index,
        /// The term of its last entry.
        last_term: Term,
    },
    /// The result of RequestVote.
    Vote {
        /// The voter's term.
        term: Term,
        /// Whether the vote is granted.
        granted: bool,
    },
    /// A leader sends entries, or none as a heartbeat (the AppendEntries call).
    Append {
        /// The leader's term.
        term: Term,
        /// The index of the entry that precedes the new ones (`prevLogIndex`).
        prev_index: Index,
        /// The term of that entry (`prevLogTerm`).
        prev_term: Term,
        /// The entries.
        entries: Segments<Entry<S::Operation>>,
        /// The leader's commit index (`leaderCommit`).
        commit: Index,
    },
    /// The result of AppendEntries, a success.
    Appended {
        /// The follower's term.
        term: Term,
        /// The last index where its log agrees with the leader's.
        matched: Index,
    },
    /// The result of AppendEntries, a failure.
    Rejected {
        /// The follower's term.
        term: Term,
        /// The last index where its log might agree with the leader's.
        hint: Index,
    },
    /// A server asks who would vote for it (dissertation §9.6).
    RequestPreVote {
        /// Its term, which it has not raised.
        term: Term,
        /// The index of its last entry.
        last_index: Index,
        /// The term of its last entry.
        last_term: Term,
    },
    /// The result of RequestPreVote.
    PreVote {
        /// If granted, the term of the server that asked; else the voter's, which is later.
        term: Term,
        /// Whether the voter would vote for it.
        granted: bool,
    },
    /// A leader asks a server to start an election at once (dissertation §3.10).
    TimeoutNow {
        /// The leader's term.
        term: Term,
    },
    /// The RequestVote of a server that received TimeoutNow.
    RequestTransferVote {
        /// The candidate's term.
        term: Term,
        /// The index of its last entry.
        last_index: Index,
        /// The term of its last entry.
        last_term: Term,
    },
    /// A heartbeat whose responses identify its round, sent to confirm leadership (dissertation
    /// §6.4).
    Confirm {
        /// The leader's term.
        term: Term,
        /// The round of heartbeats; with leases, the leader's tick when it began.
        round: Round,
    },
    /// The result of Confirm: the follower knew of no later leader.
    Confirmed {
        /// The follower's term.
        term: Term,
        /// The round.
        round: Round,
    },
    /// A leader sends its snapshot in place of discarded entries (the InstallSnapshot RPC).
    InstallSnapshot {
        /// The leader's term.
        term: Term,
        /// The log prefix that the snapshot replaces.
        base: Base,
        /// The state machine at the end of that prefix.
        applied: Applied<S>,
    },
}

impl<S: StateMachine> Message<S> {
    /// Returns the term that the message carries.
    pub fn term(&self) -> Term {
        match self {
            Message::RequestVote { term, .. }
            | Message::Vote { term, .. }
            | Message::Append { term, .. }
            | Message::Appended { term, .. }
            | Message::Rejected { term, .. }
            | Message::RequestPreVote { term, .. }
            | Message::PreVote { term, .. }
            | Message::TimeoutNow { term }
            | Message::RequestTransferVote { term, .. }
            | Message::Confirm { term, .. }
            | Message::Confirmed { term, .. }
            | Message::InstallSnapshot { term, .. } => *term,
        }
    }
}

/// A request from a client or an operator.
#[data(Saved)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Input<C> {
    /// A client's command.
    Command(Request<C>),
    /// An operator's membership change (§6).
    Change(Request<Change>),
    /// A client's read-only command (§8).
    Read(Request<C>),
    /// An operator's request to transfer leadership to this server (dissertation §3.10).
    Transfer(NodeId),
}

/// The names of a server's timers.
#[data(Copy, Saved)]
#[serde(rename_all = "snake_case")]
pub enum Timer {
    /// The election timeout. For a leader that [checks its quorum](super::Options::check_quorum),
    /// it means that no majority has responded in that time.
    Election,
    /// A leader's interval for sending heartbeats and resending what may be lost.
    Heartbeat,
    /// With `loyal`, the minimum election timeout since a follower last heard from its leader.
    Hearing,
    /// The timeout of a leadership transfer.
    Transfer,
}

/// The events that a server emits.
#[data]
pub enum Event<S: StateMachine> {
    /// The server became leader.
    Elected {
        /// The term.
        term: Term,
    },
    /// The server appended an entry, from a client or from its leader.
    Stored {
        /// The entry's index.
        index: Index,
    },
    /// The server removed entries that conflict with the leader's.
    Truncated {
        /// The index of the first one removed.
        from: Index,
    },
    /// The server applied a committed entry to its state machine.
    Applied {
        /// The entry's index.
        index: Index,
        /// The entry.
        entry: Entry<S::Operation>,
    },
    /// The leader answered a client.
    Replied {
        /// The client.
        client: ClientId,
        /// The serial number of the request.
        serial: Serial,
        /// The response.
        output: S::Output,
    },
    /// The server truncated a configuration entry and restored the previous configuration.
    RolledBack,
    /// The leader accepted an operator's membership change.
    ChangeTaken {
        /// The client.
        client: ClientId,
        /// The serial number of the change.
        serial: Serial,
    },
    /// The leader retired after it committed a configuration that excludes it.
    Retired {
        /// The term.
        term: Term,
    },
    /// The leader stepped down because no majority responded in time.
    SteppedDown {
        /// The term.
        term: Term,
    },
    /// The leader answered a read from its state, bypassing the log.
    Read {
        /// The client.
        client: ClientId,
        /// The serial number of the request.
        serial: Serial,
        /// The response.
        output: S::Output,
        /// What the read last waited for.
        after: Wait,
    },
    /// The server replaced applied entries with a snapshot.
    Compacted,
    /// The server installed its leader's snapshot.
    Installed {
        /// Whether it kept entries that follow the snapshot.
        suffix: bool,
    },
}

impl<S: StateMachine> Event<S> {
    /// Returns the client and serial number of the request that this event answers, if any.
    pub fn answers(&self) -> Option<(ClientId, u32)> {
        match self {
            Event::Replied { client, serial, .. }
            | Event::Read { client, serial, .. }
            | Event::ChangeTaken { client, serial } => Some((*client, serial.0)),
            Event::Elected { .. }
            | Event::Stored { .. }
            | Event::Truncated { .. }
            | Event::Applied { .. }
            | Event::RolledBack
            | Event::Retired { .. }
            | Event::SteppedDown { .. }
            | Event::Compacted
            | Event::Installed { .. } => None,
        }
    }
}

/// The last condition that a read waited for.
#[data(Copy)]
pub enum Wait {
    /// Nothing: it was answered at once.
    Nothing,
    /// A majority's confirmation of leadership.
    Confirmation,
    /// The commitment of the first entry of the leader's term.
    Commitment,
}
