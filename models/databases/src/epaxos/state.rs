//! What a replica remembers of each instance, and what replicas say to each other.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain::{NodeId, data};
use splitbrain_models::parts::ballot::Ballot;
use splitbrain_models::parts::counted::Request;
use splitbrain_models::parts::machine::{Applied, Total};
use splitbrain_models::parts::version_vector::VersionVector;

/// A place for one command. Each replica numbers its own, from 1.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Instance {
    /// The command leader: whom the client has asked.
    pub leader: NodeId,
    /// Which of its instances this is.
    pub number: u32,
}

/// `n1.2`: the second instance of n1.
impl fmt::Display for Instance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.leader, self.number)
    }
}

/// As it is written, because instances are everywhere in states and messages.
impl fmt::Debug for Instance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// What a client asks of the counter.
#[data(Copy, Saved)]
pub enum Command {
    /// Add one, and tell me the total.
    Update(Request),
    /// Tell me the total.
    Query(Request),
}

/// What replicas agree on in an instance.
#[data(Default, Saved)]
pub struct Proposal {
    /// The dependencies: of each leader, all instances up to that number.
    pub deps: VersionVector,
    /// The command. None is a no-op, which fills an instance whose command is lost.
    pub command: Option<Command>,
}

/// What a replica remembers.
#[data]
pub struct Replica {
    /// The instances that it knows of: with each, all earlier ones of the same leader.
    pub log: BTreeMap<Instance, Record>,
    /// The counter, and what each client was answered last.
    pub applied: Applied<Total>,
}

/// How far an instance is at a replica.
#[data]
pub enum Record {
    /// The replica does not know the outcome.
    Open(Open),
    /// It does, and waits for dependencies.
    Committed(Proposal),
    /// It has executed the command.
    Executed(Proposal),
}

/// An instance that is not committed. It has two ballots: the promised one, and that of the vote.
#[data(Default)]
pub struct Open {
    /// The replica votes in no lower ballot.
    pub promised: Ballot,
    /// Its latest vote.
    pub vote: Option<Vote>,
    /// The answers that it collects, if the promised ballot is its own.
    pub round: Option<Round>,
}

/// What a replica has pre-accepted or accepted.
#[data(Saved)]
pub struct Vote {
    /// In which ballot.
    pub ballot: Ballot,
    /// Which of the two.
    pub stage: Stage,
    /// What.
    pub proposal: Proposal,
}

/// What a vote is worth.
#[data(Copy, Saved)]
pub enum Stage {
    /// Pre-accepted in the leader's first ballot, just as proposed. It counts for the fast path.
    Unchanged,
    /// Pre-accepted with more dependencies, or in a later ballot.
    PreAccepted,
    /// Accepted, as in Paxos.
    Accepted,
}

/// The answers to what a replica has asked in its ballot.
#[data]
pub enum Round {
    /// To `Prepare`, with its own.
    Preparing(BTreeMap<NodeId, Option<Vote>>),
    /// To `PreAccept`.
    PreAccepting(BTreeMap<NodeId, VersionVector>),
    /// To `Accept`.
    Accepting(BTreeSet<NodeId>),
}

/// What replicas say to each other.
#[data(Saved)]
#[expect(missing_docs, reason = "the types of the fields say what they are")]
pub enum Message {
    /// Add the interfering commands that you know of.
    PreAccept { instance: Instance, ballot: Ballot, proposal: Proposal },
    /// These are the dependencies, with mine.
    PreAcceptOk { instance: Instance, ballot: Ballot, deps: VersionVector },
    /// Accept this as it is.
    Accept { instance: Instance, ballot: Ballot, proposal: Proposal },
    /// I have.
    AcceptOk { instance: Instance, ballot: Ballot },
    /// This is the outcome.
    Commit { instance: Instance, proposal: Proposal },
    /// I take the instance over. Vote in no lower ballot.
    Prepare { instance: Instance, ballot: Ballot },
    /// I will not, and this was my last vote.
    PrepareOk { instance: Instance, ballot: Ballot, vote: Option<Vote> },
}

/// The timer of an instance that is not committed: the replica takes it over.
#[data(Copy, Saved)]
pub struct Recover(pub Instance);

/// What a replica tells the outside.
#[data]
pub enum Event {
    /// It knows the outcome of an instance.
    Committed(Instance, Proposal, Path),
    /// It has executed the command of an instance, and the counter has that total.
    Executed(Instance, u32),
    /// It answers a command with the total.
    Replied(Command, u32),
}

/// How a replica has come to know an outcome.
#[data(Copy)]
pub enum Path {
    /// As the leader, after one round trip.
    Fast,
    /// As the leader, after two.
    Slow,
    /// It has taken the instance over.
    Recovery,
    /// Another replica has told it.
    Told,
}

impl Command {
    /// Who asks, and under which number.
    pub fn request(self) -> Request {
        let (Command::Update(request) | Command::Query(request)) = self;
        request
    }

    /// Whether the order of the two matters (§4.1). It does unless both only read.
    pub fn interferes(self, other: Command) -> bool {
        !matches!((self, other), (Command::Query(_), Command::Query(_)))
    }
}

impl Instance {
    /// Whether it is one of these dependencies.
    pub fn is_among(self, deps: &VersionVector) -> bool {
        self.number <= deps.get(self.leader)
    }
}

impl Record {
    /// The outcome, or else what the replica has voted for.
    pub fn proposal(&self) -> Option<&Proposal> {
        match self {
            Record::Open(open) => open.vote.as_ref().map(|vote| &vote.proposal),
            Record::Committed(proposal) | Record::Executed(proposal) => Some(proposal),
        }
    }

    /// Whether nothing is left to do.
    pub fn is_executed(&self) -> bool {
        matches!(self, Record::Executed(_))
    }
}

impl Message {
    /// The instance that it speaks of.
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
