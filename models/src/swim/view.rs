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
    view.legend("n1 alive@2: the node believes that n1 is alive in its incarnation 2");
    view.field("incarnation", state.incarnation);

    for (node, member) in (0..).map(NodeId).zip(&state.members) {
        let Some(member) = member else { continue };
        view.field(&node.to_string(), member.record);
        view.optional(&format!("{node}_periods_left"), member.suspicion);
        if member.suspicion > 0 {
            view.legend("periods_left: until a suspect is declared dead");
        }
    }

    let probe = |phase| (state.probe.phase == phase).then_some(state.probe.target);
    view.optional("probing", probe(Phase::Direct));
    view.optional("probing_indirectly", probe(Phase::Indirect));
}

pub(super) fn message(Message { purpose, rumors }: &Message) -> Label {
    let label = match *purpose {
        Purpose::Ping { asker } => Label::new("Ping").field("prober", asker),
        Purpose::Ack { target, asker } => {
            Label::new("Ack").field("target", target).field("prober", asker)
        }
        Purpose::PingRequest { target } => Label::new("PingRequest").value(target),
        Purpose::Join => Label::new("Join"),
        Purpose::Welcome => Label::new("Welcome"),
        Purpose::Tell => Label::new("Tell"),
    };
    if rumors.is_empty() { label } else { label.field("gossip", rumors) }
}

pub(super) fn event(event: &Event) -> Option<Label> {
    // The state shows the news.
    matches!(event, Event::News(..)).then(Label::hidden)
}
