//! Lesson 4: one value.
//!
//! There are three proposers, each with its own value, and three *acceptors*. A value is *chosen*
//! when two acceptors accept it in one ballot, and at most one value may ever be chosen. Each
//! proposer runs one ballot, in two phases. First it asks the acceptors to *promise* to accept no
//! lower ballot, and to report what they have accepted so far. With two promises, it proposes a
//! value.
//!
//! Complete the two functions in `impl Paxos for Yours`. You do not need to change the rest.

use std::collections::{BTreeMap, BTreeSet};
use std::marker::PhantomData;

use splitbrain::engine::Data;
use splitbrain::{
    Goal, Invariant, InvariantResult, Links, NodeId, Nodes, Nothing, Observed, Outbox, Protocol,
    Scenario, To, data, violated,
};

use crate::Exercise;

/// Your answer.
#[data]
pub struct Yours;

impl Paxos for Yours {
    /// Returns whether an acceptor accepts a proposal in `ballot`. It has promised to accept no
    /// ballot below `promised`.
    fn accepts(promised: u8, ballot: u8) -> bool {
        true
    }

    /// Returns the value to propose once two acceptors have promised. `accepted` has the proposals
    /// that they reported: none, one or two. `own` is the proposer's own value.
    fn proposes(own: Value, accepted: &[Proposal]) -> Value {
        own
    }
}

// ---- The rest is given. ----

/// The rules for accepting and proposing.
pub trait Paxos: Data {
    fn accepts(promised: u8, ballot: u8) -> bool;
    fn proposes(own: Value, accepted: &[Proposal]) -> Value;
}

#[data(Copy, Saved)]
pub enum Value {
    Red,
    Green,
    Blue,
}

#[data(Copy, Saved)]
pub struct Proposal {
    pub ballot: u8,
    pub value: Value,
}

#[data]
pub enum State {
    Acceptor {
        promised: u8,
        accepted: Option<Proposal>,
    },
    Proposer {
        /// The responses to its first phase.
        promises: BTreeMap<NodeId, Option<Proposal>>,
        proposed: Option<Proposal>,
    },
}

#[data(Saved)]
pub enum Message {
    Prepare { ballot: u8 },
    Promise { accepted: Option<Proposal> },
    Propose(Proposal),
}

/// The input that starts a proposer's ballot.
#[data(Saved)]
pub struct Begin;

/// The event that an acceptor accepts a proposal.
#[data]
pub struct Accepted(Proposal);

/// The protocol: acceptors and proposers that follow the rules `P`.
#[data(Saved)]
pub struct Cluster<P>(PhantomData<P>);

const ACCEPTORS: [NodeId; 3] = [NodeId(0), NodeId(1), NodeId(2)];

/// Returns a proposer's ballot and its own value.
fn own(proposer: NodeId) -> Proposal {
    let ballot = proposer.0 - 2;
    Proposal { ballot, value: [Value::Red, Value::Green, Value::Blue][usize::from(ballot) - 1] }
}

impl<P: Paxos> Protocol for Cluster<P> {
    type State = State;
    type Message = Message;
    type Timer = Nothing;
    type Input = Begin;
    type Event = Accepted;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        match ACCEPTORS.contains(&out.me()) {
            true => State::Acceptor { promised: 0, accepted: None },
            false => State::Proposer { promises: BTreeMap::new(), proposed: None },
        }
    }

    fn on_input(&self, _: &mut State, _: Begin, out: &mut Outbox<Self>) {
        let Proposal { ballot, .. } = own(out.me());
        ACCEPTORS.into_iter().for_each(|acceptor| out.send(acceptor, Message::Prepare { ballot }));
    }

    fn on_message(&self, state: &mut State, from: NodeId, m: Message, out: &mut Outbox<Self>) {
        match (state, m) {
            (State::Acceptor { promised, accepted }, Message::Prepare { ballot }) => {
                if ballot > *promised {
                    *promised = ballot;
                    out.send(from, Message::Promise { accepted: *accepted });
                }
            }
            (State::Acceptor { promised, accepted }, Message::Propose(proposal)) => {
                if P::accepts(*promised, proposal.ballot) && *accepted != Some(proposal) {
                    *promised = proposal.ballot.max(*promised);
                    *accepted = Some(proposal);
                    out.emit(Accepted(proposal));
                }
            }
            (State::Proposer { promises, proposed }, Message::Promise { accepted }) => {
                if proposed.is_some() {
                    return; // Two promises were enough.
                }
                promises.insert(from, accepted);
                if promises.len() == 2 {
                    let own = own(out.me());
                    let accepted: Vec<Proposal> = promises.values().flatten().copied().collect();
                    let proposal = Proposal { value: P::proposes(own.value, &accepted), ..own };
                    *proposed = Some(proposal);
                    ACCEPTORS.into_iter().for_each(|it| out.send(it, Message::Propose(proposal)));
                }
            }
            (state, message) => unreachable!("{message:?} is not sent to {state:?}"),
        }
    }

    /// Discards obsolete messages, which makes the search faster.
    fn ignores(&self, _: NodeId, state: &State, _: NodeId, message: &Message) -> bool {
        match (state, message) {
            (State::Acceptor { promised, .. }, Message::Prepare { ballot }) => ballot <= promised,
            (State::Proposer { proposed, .. }, Message::Promise { .. }) => proposed.is_some(),
            _ => false,
        }
    }
}

/// Records each acceptance, and checks that at most one value is chosen.
fn one_value<P: Paxos>(
    votes: &mut BTreeSet<(Proposal, NodeId)>,
    observed: &Observed<'_, Cluster<P>>,
) -> InvariantResult {
    let Observed::Event { node, event: Accepted(proposal), .. } = observed else { return Ok(()) };
    votes.insert((*proposal, *node));
    let is_chosen = |it: &Proposal| votes.iter().filter(|(other, _)| other == it).count() >= 2;
    let chosen: BTreeSet<Value> =
        votes.iter().map(|(it, _)| it).filter(|it| is_chosen(it)).map(|it| it.value).collect();
    match chosen.len() {
        0 | 1 => Ok(()),
        _ => violated(format!("these are chosen: {chosen:?}")),
    }
}

/// Returns whether two acceptors hold the same proposal for `value`.
fn is_chosen<P: Paxos>(nodes: &Nodes<Cluster<P>>, value: Value) -> bool {
    let proposals = nodes.iter().filter_map(|node| match &node.state {
        State::Acceptor { accepted, .. } => *accepted,
        State::Proposer { .. } => None,
    });
    let ballots: Vec<u8> = proposals.filter(|it| it.value == value).map(|it| it.ballot).collect();
    ballots.iter().collect::<BTreeSet<_>>().len() < ballots.len()
}

pub fn exercise<P: Paxos>() -> Exercise<Cluster<P>> {
    let question = "What does an acceptor accept, and which value does a proposer propose?";
    Exercise { name: "lesson_4", asks: question, mistakes: &[], scenario }
}

fn scenario<P: Paxos>(_: Option<&str>) -> Scenario<Cluster<P>> {
    Scenario::new("lesson_4", Cluster(PhantomData), 6)
        .names(&["a1", "a2", "a3", "red", "green", "blue"])
        .links(Links::Set)
        .client([3, 4, 5].map(|proposer| (To::Node(NodeId(proposer)), Begin)))
        .invariant(Invariant::history(
            "one-value",
            "At most one value is ever chosen.",
            BTreeSet::new(),
            one_value,
        ))
        .goal(Goal::nodes("red", "Red is chosen.", |_, nodes| is_chosen(nodes, Value::Red)))
        .goal(Goal::nodes("blue", "Blue is chosen.", |_, nodes| is_chosen(nodes, Value::Blue)))
        .goal(Goal::event(
            "adopted",
            "A proposer proposes another proposer's value.",
            |it: &Accepted| it.0.ballot == 3 && it.0.value == Value::Red,
        ))
}
