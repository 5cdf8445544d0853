//! What diagrams show of acceptors and proposers, in the terms of *Paxos Made Simple*.

use std::fmt::Debug;

use splitbrain::play::{Label, StateView};

use super::{Message, Paxos, Phase, Proposer, State, Value, Vote};
use crate::formatting::Text;
use crate::parts::ballot::Ballot;

pub(super) fn state(protocol: &Paxos, state: &State, view: &mut StateView) {
    view.legend(Ballot::LEGEND);
    protocol.phases.explain(view);
    match state {
        State::Acceptor(acceptor) => {
            view.role("Acceptor");
            view.field("promised", acceptor.promised.shown());
            view.pin("promised", acceptor.promised.shown());
            view.field("accepted", acceptor.accepted.map(proposal));
        }
        State::Proposer(proposer) => self::proposer(proposer, view),
    }
}

fn proposer(Proposer { ballot, own, phase }: &Proposer, view: &mut StateView) {
    view.role(match phase {
        Phase::Idle => "Idle",
        Phase::Preparing { .. } => "Preparing",
        Phase::Proposing { .. } => "Proposing",
        Phase::Refused { .. } => "Refused",
        Phase::Learned(_) => "Done",
    });
    view.optional("ballot", ballot.shown());
    view.optional("wants", (*own != Value::NOTHING).then_some(own));

    match phase {
        Phase::Idle => {}
        Phase::Preparing { promised, highest } => {
            view.optional("promises", promised);
            view.optional("highest", highest.map(proposal));
        }
        Phase::Proposing { value, accepted } => {
            view.field("proposes", value);
            view.optional("accepted_by", accepted);
        }
        Phase::Refused { by } => view.field("refused_for", by),
        Phase::Learned(value) => view.field("learned", value),
    }
}

fn proposal(Vote { ballot, value }: Vote) -> impl Debug {
    Text(format!("{value} in {ballot}"))
}

pub(super) fn message(message: &Message) -> Option<Label> {
    let Message::Promise { ballot, accepted } = message else { return None };
    Some(Label::new("Promise").field("ballot", ballot).field("accepted", accepted.map(proposal)))
}
