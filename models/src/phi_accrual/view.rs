//! What diagrams show of the watcher: each node's suspicion level φ, and the history that gives it.

use splitbrain::NodeId;
use splitbrain::play::{Label, StateView};

use super::{Detection, Event, Input, State};

pub(super) fn state(protocol: &Detection, state: &State, view: &mut StateView) {
    let State::Watcher(watcher) = state else { return view.role("Watched") };
    view.role("Watcher");
    let threshold = protocol.settings.threshold;
    view.legend(&format!("a node is suspected while its level φ is at least {threshold}"));
    view.legend("φ is computed from the silence, and the intervals between recent heartbeats");
    let now = protocol.time_at(watcher, view.now());
    let peers = || watcher.peers.iter().zip((1..).map(NodeId));
    for (peer, node) in peers() {
        let (phi, _) = protocol.level(&peer.history, now);
        view.field(&format!("φ({node})"), format_args!("{phi}"));
    }
    view.field("threshold", format_args!("{threshold}"));
    let suspected = peers().filter(|(peer, _)| peer.suspected).map(|(_, node)| node);
    let suspected = Vec::from_iter(suspected);
    view.field("suspects", &suspected);
    if !suspected.is_empty() {
        view.pin("suspects", &suspected);
    }
    for (peer, node) in peers() {
        view.field(&format!("last_heard({node})"), peer.history.last);
        view.field(&format!("intervals({node})"), &peer.history.intervals);
        if peer.history.intervals.is_empty() {
            view.pin(&format!("intervals({node})"), &peer.history.intervals);
        }
    }
    if watcher.set_back > 0 {
        view.field("set_back", watcher.set_back);
        view.field("time", now);
    }
}

pub(super) fn input(Input::SetBack(ticks): &Input) -> Label {
    Label::new("SetBack").value(ticks).source("an operator")
}

pub(super) fn event(event: &Event) -> Label {
    match event {
        Event::Looked { of, phi, .. } => {
            Label::new("Checked").value(of).field("φ", format_args!("{phi}"))
        }
        Event::Heard { .. } | Event::Suspects(_) | Event::Trusts(_) => Label::hidden(),
    }
}
