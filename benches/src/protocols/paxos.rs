//! Single-decree Paxos as a write-once register.
//!
//! The protocol is from Lamport's *Paxos Made Simple* (2001), §2.2. It has the same structure as
//! Stateright 0.31's example `paxos`, so that the counts match. A server that receives a put starts
//! its own ballot, promises and accepts locally without a message, and responds when a majority has
//! accepted. A server that has decided responds to gets and ignores everything else.
//!
//! With 3 servers, 2 clients give 16,668 states and 32,970 transitions (Stateright reports 32,971,
//! including the initial state). 3 clients give 1,194,428 and 2,420,476.
//!
//! Not modelled: retries. Each server starts at most one ballot.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::{NodeId, Scenario};

use super::cluster::{
    self, Cluster, Handling, History, RequestId, Response, Server, ServerOutbox, Value,
};

/// The servers of single-decree Paxos.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Paxos;

/// A ballot: its number, and the server that leads it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Ballot(u8, NodeId);

/// A proposed value, and the request that it came from.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Proposal {
    request: RequestId,
    client: NodeId,
    value: Value,
}

/// A proposal and the ballot it was accepted in.
type Accepted = (Ballot, Proposal);

/// A message between servers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Message {
    /// Phase 1a: requests a promise to reject lower ballots.
    Prepare(Ballot),
    /// Phase 1b: the promise, with the last accepted proposal.
    Prepared(Ballot, Option<Accepted>),
    /// Phase 2a: requests acceptance of a proposal.
    Accept(Ballot, Proposal),
    /// Phase 2b: the acceptance.
    Accepted(Ballot),
    /// Announces that a majority has accepted a proposal.
    Decided(Ballot, Proposal),
}

/// The state of a server.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct State {
    /// The highest ballot promised.
    ballot: Ballot,
    /// The server's proposal as a leader.
    proposal: Option<Proposal>,
    /// The promises received, each with its sender's last accepted proposal.
    prepared: BTreeMap<NodeId, Option<Accepted>>,
    /// The servers that accepted this server's proposal.
    accepted_by: BTreeSet<NodeId>,
    /// The last accepted proposal.
    accepted: Option<Accepted>,
    /// Whether the accepted proposal is known to be decided.
    decided: bool,
}

impl Server for Paxos {
    const NAME: &'static str = "paxos";
    type State = State;
    type Message = Message;

    fn start(&self, _me: NodeId) -> State {
        State {
            ballot: Ballot(0, NodeId(0)),
            proposal: None,
            prepared: BTreeMap::new(),
            accepted_by: BTreeSet::new(),
            accepted: None,
            decided: false,
        }
    }

    fn on_request(
        &self,
        state: &mut State,
        client: NodeId,
        request: cluster::Request,
        out: &mut ServerOutbox<'_, Self>,
    ) -> Handling {
        match request {
            cluster::Request::Get(id) if state.decided => {
                let (_, proposal) = state.accepted.expect("what is decided was accepted");
                out.respond(client, Response::GetOk(id, proposal.value));
            }
            cluster::Request::Put(request, value) if !state.decided && state.proposal.is_none() => {
                state.proposal = Some(Proposal { request, client, value });
                state.ballot = Ballot(state.ballot.0 + 1, out.me());
                state.prepared = BTreeMap::from([(out.me(), state.accepted)]);
                state.accepted_by.clear();
                out.broadcast(Message::Prepare(state.ballot));
            }
            cluster::Request::Get(_) | cluster::Request::Put(..) => return Handling::Ignored,
        }
        Handling::Handled
    }

    fn on_message(
        &self,
        state: &mut State,
        from: NodeId,
        message: Message,
        out: &mut ServerOutbox<'_, Self>,
    ) -> Handling {
        if state.decided {
            return Handling::Ignored;
        }
        match message {
            Message::Prepare(ballot) if state.ballot < ballot => {
                state.ballot = ballot;
                out.send(from, Message::Prepared(ballot, state.accepted));
            }
            Message::Prepared(ballot, accepted) if ballot == state.ballot => {
                state.on_promise(from, accepted, out);
            }
            Message::Accept(ballot, proposal) if state.ballot <= ballot => {
                state.ballot = ballot;
                state.accepted = Some((ballot, proposal));
                out.send(from, Message::Accepted(ballot));
            }
            Message::Accepted(ballot) if ballot == state.ballot => {
                state.on_acceptance(from, out);
            }
            Message::Decided(ballot, proposal) => {
                state.ballot = ballot;
                state.accepted = Some((ballot, proposal));
                state.decided = true;
            }
            // The message belongs to an obsolete ballot.
            Message::Prepare(_)
            | Message::Prepared(..)
            | Message::Accept(..)
            | Message::Accepted(_) => return Handling::Ignored,
        }
        Handling::Handled
    }
}

impl State {
    /// Handles a promise. With a majority, proposes the value accepted in the highest ballot, which
    /// may already be decided, or else the client's value.
    fn on_promise(
        &mut self,
        from: NodeId,
        accepted: Option<Accepted>,
        out: &mut ServerOutbox<'_, Paxos>,
    ) {
        self.prepared.insert(from, accepted);
        if self.prepared.len() != out.majority() {
            return;
        }
        let newest = self.prepared.values().max().copied().flatten();
        let own = self.proposal.expect("a leader has a proposal");
        let proposal = newest.map_or(own, |(_, proposal)| proposal);
        self.proposal = Some(proposal);
        self.accepted = Some((self.ballot, proposal));
        self.accepted_by.insert(out.me());
        out.broadcast(Message::Accept(self.ballot, proposal));
    }

    /// Handles an acceptance. With a majority, the proposal is decided.
    fn on_acceptance(&mut self, from: NodeId, out: &mut ServerOutbox<'_, Paxos>) {
        self.accepted_by.insert(from);
        if self.accepted_by.len() != out.majority() {
            return;
        }
        self.decided = true;
        let proposal = self.proposal.expect("a leader has a proposal");
        out.broadcast(Message::Decided(self.ballot, proposal));
        out.respond(proposal.client, Response::PutOk(proposal.request));
    }
}

/// Returns the scenario with three servers and `clients` clients.
pub fn scenario(clients: u8, history: History) -> Scenario<Cluster<Paxos>> {
    cluster::scenario(Paxos, clients, 3, history)
}
