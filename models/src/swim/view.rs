//! What diagrams show of a member: its status of each other node, and its probe.

use splitbrain::NodeId;
use splitbrain::play::{Label, StateView};

use super::{Event, Message, Phase, Purpose, Standing, State};

pub(super) fn state(state: &State, view: &mut StateView) {
    view.role(match state.standing {
        Standing::Outside => "Outside",
        Standing::Joining => "Joining",
        Standing::Inside => "Member",
    });
    view.field("incarnation", state.incarnation);

    for (node, member) in (0..).map(NodeId).zip(&state.members) {
        let Some(member) = member else { continue };
        view.field(&node.to_string(), member.record);
        view.optional(&format!("{node}_suspicion"), member.suspicion);
    }

    let probe = |phase| (state.probe.phase == phase).then_some(state.probe.target);
    view.optional("pings", probe(Phase::Direct));
    view.optional("pings_indirectly", probe(Phase::Indirect));
}

pub(super) fn message(Message { purpose, rumors }: &Message) -> Label {
    let label = match *purpose {
        Purpose::Ping { asker } => Label::new("Ping").field("asked_by", asker),
        Purpose::Ack { target, asker } => {
            Label::new("Ack").field("of", target).field("asked_by", asker)
        }
        Purpose::PingRequest { target } => Label::new("PingRequest").value(target),
        Purpose::Join => Label::new("Join"),
        Purpose::Welcome => Label::new("Welcome"),
        Purpose::Tell => Label::new("Tell"),
    };
    if rumors.is_empty() { label } else { label.field("news", rumors) }
}

pub(super) fn event(event: &Event) -> Option<Label> {
    // The state shows the news.
    matches!(event, Event::News(..)).then(Label::hidden)
}
