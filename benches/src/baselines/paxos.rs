//! The workload [`protocols::paxos`](crate::protocols::paxos), as Stateright 0.31 actors.
//!
//! There are two variants with the same states and transitions. [`model`] is optimised for speed.
//! [`idiomatic_model`] follows Stateright's examples, with hashed collections and a *sometimes*
//! property.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::hash::Hash;
use std::marker::PhantomData;

use stateright::Expectation;
use stateright::actor::register::RegisterMsg;
use stateright::actor::{Actor, Id, Out, majority, model_peers};
use stateright::util::{HashableHashMap, HashableHashSet};

use super::RegisterModel;

/// A ballot: its number and its leader.
type Ballot = (u32, Id);
/// A proposal: the request ID, the client and the value.
type Proposal = (u64, Id, char);
/// A proposal and the ballot it was accepted in.
type Accepted = (Ballot, Proposal);

/// A message between servers.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Message {
    /// Phase 1a.
    Prepare(Ballot),
    /// Phase 1b.
    Prepared(Ballot, Option<Accepted>),
    /// Phase 2a.
    Accept(Ballot, Proposal),
    /// Phase 2b.
    Accepted(Ballot),
    /// A majority has accepted.
    Decided(Ballot, Proposal),
}

/// A leader's record of the responses to its ballot, generic over the collection type.
pub trait Responses: Clone + Debug + Default + PartialEq + Hash + Send + Sync + 'static {
    /// Records a promise, with the sender's last accepted proposal.
    fn record_promise(&mut self, from: Id, last: Option<Accepted>);
    /// Returns the number of promises.
    fn promises(&self) -> usize;
    /// Returns the reported proposal with the highest ballot.
    fn newest(&self) -> Option<Accepted>;
    /// Records an acceptance.
    fn record_acceptance(&mut self, from: Id);
    /// Returns the number of acceptances.
    fn acceptances(&self) -> usize;
}

/// [`Responses`] in the standard ordered collections, which are fastest for such small states.
#[derive(Clone, Debug, Default, PartialEq, Hash)]
pub struct Ordered {
    prepared: BTreeMap<Id, Option<Accepted>>,
    accepted_by: BTreeSet<Id>,
}

/// [`Responses`] in Stateright's hashable collections.
#[derive(Clone, Debug, Default, PartialEq, Hash)]
pub struct Hashed {
    prepared: HashableHashMap<Id, Option<Accepted>>,
    accepted_by: HashableHashSet<Id>,
}

/// The two kinds of collection have the same methods, but no common trait.
macro_rules! impl_responses {
    ($name:ident) => {
        impl Responses for $name {
            fn record_promise(&mut self, from: Id, last: Option<Accepted>) {
                self.prepared.insert(from, last);
            }

            fn promises(&self) -> usize {
                self.prepared.len()
            }

            fn newest(&self) -> Option<Accepted> {
                self.prepared.values().max().copied().flatten()
            }

            fn record_acceptance(&mut self, from: Id) {
                self.accepted_by.insert(from);
            }

            fn acceptances(&self) -> usize {
                self.accepted_by.len()
            }
        }
    };
}

impl_responses!(Ordered);
impl_responses!(Hashed);

/// The state of a server.
#[derive(Clone, Debug, PartialEq, Hash)]
pub struct State<R> {
    ballot: Ballot,
    proposal: Option<Proposal>,
    responses: R,
    accepted: Option<Accepted>,
    decided: bool,
}

/// A server and its peers.
#[derive(Clone, Debug)]
pub struct Server<R> {
    peers: Vec<Id>,
    responses: PhantomData<R>,
}

impl<R: Responses> Server<R> {
    fn majority(&self) -> usize {
        majority(self.peers.len() + 1)
    }

    fn broadcast(&self, message: Message, out: &mut Out<Self>) {
        out.broadcast(&self.peers, &RegisterMsg::Internal(message));
    }

    fn on_promise(&self, id: Id, state: &mut State<R>, out: &mut Out<Self>) {
        if state.responses.promises() != self.majority() {
            return;
        }
        let proposal = match state.responses.newest() {
            Some((_, proposal)) => proposal,
            None => state.proposal.expect("a leader has a proposal"),
        };
        state.proposal = Some(proposal);
        state.accepted = Some((state.ballot, proposal));
        state.responses.record_acceptance(id);
        self.broadcast(Message::Accept(state.ballot, proposal), out);
    }

    fn on_acceptance(&self, state: &mut State<R>, out: &mut Out<Self>) {
        if state.responses.acceptances() != self.majority() {
            return;
        }
        state.decided = true;
        let proposal = state.proposal.expect("a leader has a proposal");
        self.broadcast(Message::Decided(state.ballot, proposal), out);
        let (request, client, _) = proposal;
        out.send(client, RegisterMsg::PutOk(request));
    }
}

impl<R: Responses> Actor for Server<R> {
    type Msg = RegisterMsg<u64, char, Message>;
    type State = State<R>;
    type Timer = ();
    type Random = ();
    type Storage = ();

    fn on_start(&self, _: Id, _: &Option<()>, _: &mut Out<Self>) -> State<R> {
        State {
            ballot: (0, Id::from(0)),
            proposal: None,
            responses: R::default(),
            accepted: None,
            decided: false,
        }
    }

    fn on_msg(
        &self,
        id: Id,
        state: &mut Cow<'_, State<R>>,
        from: Id,
        message: Self::Msg,
        out: &mut Out<Self>,
    ) {
        if state.decided {
            if let (RegisterMsg::Get(request), Some((_, (.., value)))) = (message, state.accepted) {
                out.send(from, RegisterMsg::GetOk(request, value));
            }
            return;
        }
        match message {
            RegisterMsg::Put(request, value) if state.proposal.is_none() => {
                let state = state.to_mut();
                state.proposal = Some((request, from, value));
                state.ballot = (state.ballot.0 + 1, id);
                state.responses = R::default();
                state.responses.record_promise(id, state.accepted);
                self.broadcast(Message::Prepare(state.ballot), out);
            }
            RegisterMsg::Internal(Message::Prepare(ballot)) if state.ballot < ballot => {
                state.to_mut().ballot = ballot;
                let promise = Message::Prepared(ballot, state.accepted);
                out.send(from, RegisterMsg::Internal(promise));
            }
            RegisterMsg::Internal(Message::Prepared(ballot, last)) if state.ballot == ballot => {
                let state = state.to_mut();
                state.responses.record_promise(from, last);
                self.on_promise(id, state, out);
            }
            RegisterMsg::Internal(Message::Accept(ballot, proposal)) if state.ballot <= ballot => {
                let state = state.to_mut();
                state.ballot = ballot;
                state.accepted = Some((ballot, proposal));
                out.send(from, RegisterMsg::Internal(Message::Accepted(ballot)));
            }
            RegisterMsg::Internal(Message::Accepted(ballot)) if state.ballot == ballot => {
                let state = state.to_mut();
                state.responses.record_acceptance(from);
                self.on_acceptance(state, out);
            }
            RegisterMsg::Internal(Message::Decided(ballot, proposal)) => {
                let state = state.to_mut();
                state.ballot = ballot;
                state.accepted = Some((ballot, proposal));
                state.decided = true;
            }
            // In Stateright, a delivery that changes and sends nothing is not a step.
            RegisterMsg::Internal(_)
            | RegisterMsg::Put(..)
            | RegisterMsg::Get(_)
            | RegisterMsg::PutOk(_)
            | RegisterMsg::GetOk(..) => {}
        }
    }
}

/// Returns the optimised model, with three servers and `clients` clients.
pub fn model(clients: u8) -> RegisterModel<Server<Ordered>> {
    register_model(clients)
}

/// Returns the model in the style of Stateright's book and examples: with its hashable collections,
/// and a *sometimes* property that guards against a vacuous pass.
pub fn idiomatic_model(clients: u8) -> RegisterModel<Server<Hashed>> {
    register_model(clients).property(Expectation::Sometimes, "value read", |_, state| {
        let is_value = |message: &RegisterMsg<u64, char, Message>| {
            matches!(message, RegisterMsg::GetOk(_, value) if *value != char::default())
        };
        state.network.iter_deliverable().any(|envelope| is_value(envelope.msg))
    })
}

fn register_model<R: Responses>(clients: u8) -> RegisterModel<Server<R>> {
    let servers =
        (0..3).map(|index| Server { peers: model_peers(index, 3), responses: PhantomData });
    super::register_model(servers, usize::from(clients))
}
