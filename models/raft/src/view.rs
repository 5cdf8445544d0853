//! What diagrams show of a server: the state of Figure 2, and that of the extensions in use.

use std::collections::BTreeMap;
use std::fmt::{self, Debug};

use splitbrain::NodeId;
use splitbrain::play::{Label, StateView};

use crate::parts::Text;
use crate::parts::machine::StateMachine;
use crate::{Configuration, Event, Input, Leader, Message, Payload, Raft, Reads, Role, State};

impl<S: StateMachine> Raft<S> {
    /// Describes a server by its role, term, vote and log. A protocol that embeds Raft can add its
    /// own fields to these.
    pub fn describe_log(&self, state: &State<S>, view: &mut StateView) {
        match state.role {
            Role::Follower => view.role("Follower"),
            Role::PreCandidate { .. } => view.role("PreCandidate"),
            Role::Candidate { .. } => view.role("Candidate"),
            Role::Leader(_) => view.leading_role("Leader"),
        }
        view.field("term", state.term);
        self.describe_durable(state, view);
    }

    /// Describes the vote, the configuration if it can change, and the log.
    pub(crate) fn describe_durable(&self, state: &State<S>, view: &mut StateView) {
        view.field("voted_for", state.voted_for);
        let can_change = self.options.members.is_some() || state.log.last_change().is_some();
        if can_change {
            let in_log = state.log.last_change().map(|(_, members)| &members.voters);
            view.optional("voters_in_log", in_log.filter(|it| **it != state.members.voters));
            view.field("voters", &state.members.voters);
            view.optional("new_voters", &state.members.next);
            view.optional("learners", &state.members.learners);
        }
        let base = u64::from(state.log.base().index.0);
        let log = view.log("log").snapshot(base).commit(state.commit.0.into());
        if can_change {
            log.with_values();
        }
        for (index, entry) in (base + 1..).zip(state.log.entries().iter()) {
            log.entry(index, entry.term, Brief(&entry.payload));
        }
    }

    /// Describes the volatile state of the server's role, and that of the extensions.
    pub(crate) fn describe_details(&self, state: &State<S>, view: &mut StateView) {
        match &state.role {
            // A candidate's own vote is in `voted_for`.
            Role::Candidate { votes } | Role::PreCandidate { votes } if votes.len() > 1 => {
                view.field("votes", votes);
            }
            Role::Leader(leader) => self.describe_leader(leader, view),
            Role::Follower | Role::Candidate { .. } | Role::PreCandidate { .. } => {}
        }
        view.optional("hears_leader", state.hears_leader);
        view.optional("promised_until", state.promise);

        if view.is_about("linearizability") {
            view.field("machine", &state.applied.machine);
        }
        if view.is_about("snapshot-matching") {
            view.optional("snapshot_term", state.log.base().term.0);
            view.optional("snapshot_state", state.snapshot.as_ref().map(|it| Text(it.to_string())));
        }
    }

    fn describe_leader(&self, leader: &Leader<S::Operation>, view: &mut StateView) {
        let matched = (0..).map(NodeId).zip(leader.followers.iter().map(|it| it.matched.0));
        view.optional("match_index", BTreeMap::from_iter(matched.filter(|(_, index)| *index > 0)));

        view.optional("reads", Vec::from_iter(leader.reads.iter().map(|it| it.request.brief())));
        let confirmed = leader.rounds.confirmed.map(|round| round.0);
        match self.options.reads {
            Reads::Log | Reads::Index => view.optional("confirmed_round", confirmed),
            Reads::Lease { .. } => view.optional("lease_from", confirmed),
        }
        view.optional("transfer", leader.transfer);
        view.optional("resigned", leader.resigned);
        view.optional("answered", &leader.answered);
    }
}

/// A payload that is formatted only if it is shown. Most entries of a long log are not.
struct Brief<'a, C>(&'a Payload<C>);

impl<C: Debug> Debug for Brief<'_, C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Payload::Command(request) => write!(f, "{:?}", request.brief()),
            Payload::Noop => f.write_str("Noop"),
            Payload::Members(members) => {
                let Configuration { voters, next, learners } = &**members;
                match next {
                    Some(next) => write!(f, "JointConfig(old {voters:?}, new {next:?}")?,
                    None => write!(f, "Config({voters:?}")?,
                }
                if !learners.is_empty() {
                    write!(f, ", learners {learners:?}")?;
                }
                f.write_str(")")
            }
        }
    }
}

pub(crate) fn message<S: StateMachine>(message: &Message<S>) -> Option<Label> {
    let label = |name| Label::new(name).field("term", message.term());
    Some(match message {
        Message::Append { prev_index, prev_term, entries, commit, .. } => {
            let entries = entries.iter().map(|entry| (entry.term, Brief(&entry.payload)));
            label("Append")
                .field("prev_index", prev_index)
                .field("prev_term", prev_term)
                .field("entries", Vec::from_iter(entries))
                .field("commit", commit.0)
        }
        Message::Appended { matched, .. } => label("Appended").field("matched", matched.0),
        Message::Rejected { hint, .. } => label("Rejected").field("hint", hint.0),
        Message::InstallSnapshot { base, applied, .. } => label("InstallSnapshot")
            .field("last_index", base.index)
            .field("last_term", base.term)
            .field("machine", &applied.machine),
        _ => return None,
    })
}

pub(crate) fn input<C: Debug>(input: &Input<C>) -> Label {
    match input {
        Input::Command(request) => Label::new("Command").value(request.brief()),
        Input::Read(request) => Label::new("Query").value(request.brief()),
        Input::Change(request) => {
            Label::new("Change").value(&request.command).source("an operator")
        }
        Input::Transfer(target) => Label::new("Transfer").value(target).source("an operator"),
    }
}

pub(crate) fn event<S: StateMachine>(event: &Event<S>) -> Option<Label> {
    match event {
        Event::Replied { client, serial, output } | Event::Read { client, serial, output, .. } => {
            let label = Label::new("Reply").value(format_args!("{client}#{}", serial.0));
            Some(label.field("output", output))
        }
        // These say why the state has changed.
        Event::RolledBack => Some(Label::new("ConfigEntryRemoved")),
        Event::Retired { .. } | Event::SteppedDown { .. } => None,
        // The role or the log shows these.
        Event::Elected { .. }
        | Event::Stored { .. }
        | Event::Truncated { .. }
        | Event::Applied { .. }
        | Event::ChangeTaken { .. }
        | Event::Compacted
        | Event::Installed { .. } => Some(Label::hidden()),
    }
}
