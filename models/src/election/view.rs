//! What diagrams show of an election: who leads, and who still competes.

use splitbrain::NodeId;
use splitbrain::internal::digits;
use splitbrain::play::{Label, StateView};

use super::randomized::Stance;
use super::{Algorithm, Event, Message, State, bully, randomized, ring};

pub(super) fn state(algorithm: Algorithm, state: &State, view: &mut StateView) {
    match state {
        State::Bully(member) => bully(*member, view),
        State::Ring(member) => ring(algorithm, member, view),
        State::Randomized(member) => randomized(*member, view),
    }
}

fn bully(member: bully::Member, view: &mut StateView) {
    view.legend("Election goes to all nodes: higher ones answer, and lower ones halt and wait");
    match member {
        bully::Member::Normal { coordinator } if coordinator == view.me() => {
            view.leading_role("Coordinator");
        }
        bully::Member::Normal { coordinator } => {
            view.role("Normal");
            view.field("coordinator", coordinator);
        }
        bully::Member::Electing => view.role("Electing"),
        bully::Member::Waiting { stopped_by } => {
            view.role("Waiting");
            view.optional("halted_by", stopped_by);
        }
    }
}

fn ring(algorithm: Algorithm, member: &ring::Member, view: &mut StateView) {
    if let Algorithm::RingInOrder { order } = algorithm {
        let order = digits::decode(order.into()).into_iter().map(|digit| NodeId(digit - 1));
        view.legend(&format!("the order of the ring is {:?}", Vec::from_iter(order)));
    }
    view.legend("a candidate leads if its id travels the whole ring");

    match member.leader {
        Some(leader) if leader == view.me() => view.leading_role("Leader"),
        _ if member.participant => view.role("Participant"),
        Some(_) => view.role("Follower"),
        None => view.role("Idle"),
    }
    view.field("epoch", member.epoch.0);
    let me = view.me();
    view.optional("leader", member.leader.filter(|leader| *leader != me));
    view.optional("suspects", member.suspects.nodes());
}

fn randomized(member: randomized::Member, view: &mut StateView) {
    view.legend(
        "ids are random; a token is back at its sender after as many hops as there are nodes",
    );
    match member.stance {
        Stance::Asleep => view.role("Asleep"),
        Stance::Active { .. } => view.role("Active"),
        Stance::Passive => view.role("Passive"),
        Stance::Leader => view.leading_role("Leader"),
        Stance::Follower => view.role("Follower"),
    }
    view.field("epoch", member.epoch.0);
    if let Stance::Active { lot } = member.stance {
        view.field("round", lot.round);
        view.field("id", lot.id);
    }
}

pub(super) fn message(message: &Message) -> Option<Label> {
    match *message {
        Message::Randomized(randomized::Message::Token { epoch, lot, hop, unique }) => {
            let label = Label::new("Token").field("epoch", epoch.0).field("round", lot.round);
            Some(label.field("id", lot.id).field("hop", hop).field("unique", unique))
        }
        Message::Ring(ring::Message::Join(epoch)) => {
            Some(Label::new("Join").field("epoch", epoch.0))
        }
        Message::Bully(_) | Message::Ring(_) | Message::Randomized(_) => None,
    }
}

pub(super) fn event(event: &Event) -> Label {
    match *event {
        // The role shows it.
        Event::Leads(_) => Label::hidden(),
        Event::Passes { candidate, .. } => Label::new("Forwards").value(candidate),
        Event::Swallows { candidate, .. } => Label::new("Discards").value(candidate),
        Event::DrawsAgain(round) => Label::new("Tie").field("next_round", round),
    }
}
