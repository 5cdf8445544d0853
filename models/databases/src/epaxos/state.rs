//! The state, messages and events.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain::{NodeId, data};
use splitbrain_models::parts::ballot::Ballot;
use splitbrain_models::parts::counted::Request;
use splitbrain_models::parts::machine::{Applied, Total};
use splitbrain_models::parts::version_vector::VersionVector;

/// A slot for one command. Each replica numbers its own instances from 1.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Instance {
    /// The command leader: the replica that received the command.
    pub leader: NodeId,
    /// The number among that leader's instances.
    pub number: u32,
}

/// `n1.2`: the second instance of n1.
impl fmt::Display for Instance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.leader, self.number)
    }
}

/// Uses the short form, because instances appear throughout states and messages.
impl fmt::Debug for Instance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// A client's command to the counter.
#[data(Copy, Saved)]
pub enum Command {
    /// Adds one and returns the total.
    Update(Request),
    /// Returns the total.
    Query(Request),
}

/// What replicas agree on in an instance.
#[data(Default, Saved)]
pub struct Proposal {
    /// The dependencies: for each leader, all instances up to the given number.
    pub deps: VersionVector,
    /// The command. None is a no-op, which fills an instance whose command is lost.
    pub command: Option<Command>,
}

/// The state of a replica.
#[data]
pub struct Replica {
    /// The known instances. Each leader's instances have no gaps.
    pub log: BTreeMap<Instance, Record>,
    /// The counter, and the last reply to each client.
    pub applied: Applied<Total>,
}

/// The status of an instance at a replica.
#[data]
pub enum Record {
    /// The replica does not know the outcome.
    Open(Open),
    /// The instance is committed and waits for its dependencies.
    Committed(Proposal),
    /// The command has been executed.
    Executed(Proposal),
}

/// An instance that is not committed. It has two ballots: the promised one, and that of the vote.
#[data(Default)]
pub struct Open {
    /// The replica votes in no lower ballot.
    pub promised: Ballot,
    /// Its latest vote.
    pub vote: Option<Vote>,
    /// The replies collected so far, if the promised ballot is its own.
    pub round: Option<Round>,
}

/// What a replica has pre-accepted or accepted.
#[data(Saved)]
pub struct Vote {
    /// The ballot of the vote.
    pub ballot: Ballot,
    /// Whether the proposal was pre-accepted or accepted.
    pub stage: Stage,
    /// The proposal.
    pub proposal: Proposal,
}

/// The kind of a vote.
#[data(Copy, Saved)]
pub enum Stage {
    /// Pre-accepted in the leader's first ballot, just as proposed. It counts for the fast path.
    Unchanged,
    /// Pre-accepted with more dependencies, or in a later ballot.
    PreAccepted,
    /// Accepted, as in Paxos.
    Accepted,
}

/// The replies that a replica has collected in its own ballot.
#[data]
pub enum Round {
    /// Replies to `Prepare`, including its own.
    Preparing(BTreeMap<NodeId, Option<Vote>>),
    /// Replies to `PreAccept`.
    PreAccepting(BTreeMap<NodeId, VersionVector>),
    /// Replies to `Accept`.
    Accepting(BTreeSet<NodeId>),
}

/// A message between replicas.
#[data(Saved)]
#[expect(missing_docs, reason = "the types of the fields say what they are")]
pub enum Message {
    /// Asks a replica to add the interfering commands that it knows of.
    PreAccept { instance: Instance, ballot: Ballot, proposal: Proposal },
    /// Returns the extended dependencies.
    PreAcceptOk { instance: Instance, ballot: Ballot, deps: VersionVector },
    /// Asks a replica to accept the proposal unchanged.
    Accept { instance: Instance, ballot: Ballot, proposal: Proposal },
    /// Acknowledges an `Accept`.
    AcceptOk { instance: Instance, ballot: Ballot },
    /// Announces the outcome.
    Commit { instance: Instance, proposal: Proposal },
    /// Takes over the instance with a higher ballot.
    Prepare { instance: Instance, ballot: Ballot },
    /// Promises the ballot and reports the last vote.
    PrepareOk { instance: Instance, ballot: Ballot, vote: Option<Vote> },
}

/// The timer after which a replica takes over an uncommitted instance.
#[data(Copy, Saved)]
pub struct Recover(pub Instance);

/// An event that a replica emits.
#[data]
pub enum Event {
    /// The replica learned the outcome of an instance.
    Committed(Instance, Proposal, Path),
    /// The replica executed an instance, leaving this total.
    Executed(Instance, u32),
    /// The replica replied to a command with this total.
    Replied(Command, u32),
}

/// How a replica learned an outcome.
#[data(Copy)]
pub enum Path {
    /// As the leader, after one round trip.
    Fast,
    /// As the leader, after two round trips.
    Slow,
    /// By taking the instance over.
    Recovery,
    /// From another replica's `Commit`.
    Told,
}

impl Command {
    /// Returns the client and the serial number.
    pub fn request(self) -> Request {
        let (Command::Update(request) | Command::Query(request)) = self;
        request
    }

    /// Returns whether the order of two commands matters (§4.1). It does unless both are reads.
    pub fn interferes(self, other: Command) -> bool {
        !matches!((self, other), (Command::Query(_), Command::Query(_)))
    }
}

impl Instance {
    /// Returns whether the instance is in `deps`.
    pub fn is_among(self, deps: &VersionVector) -> bool {
        self.number <= deps.get(self.leader)
    }
}

impl Record {
    /// Returns the committed proposal, or else the one that the replica voted for.
    pub fn proposal(&self) -> Option<&Proposal> {
        match self {
            Record::Open(open) => open.vote.as_ref().map(|vote| &vote.proposal),
            Record::Committed(proposal) | Record::Executed(proposal) => Some(proposal),
        }
    }

    /// Returns whether the instance has been executed.
    pub fn is_executed(&self) -> bool {
        matches!(self, Record::Executed(_))
    }
}

impl Message {
    /// Returns the instance that the message concerns.
    pub fn instance(&self) -> Instance {
        match self {
            Message::PreAccept { instance, .. }
            | Message::PreAcceptOk { instance, .. }
            | Message::Accept { instance, .. }
            | Message::AcceptOk { instance, .. }
            | Message::Commit { instance, .. }
            | Message::Prepare { instance, .. }
            | Message::PrepareOk { instance, .. } => *instance,
        }
    }
}
