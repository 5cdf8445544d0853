//! Raft by the rules of Figure 2 alone: the model to check your own Raft against.
//!
//! Ongaro and Ousterhout, *In Search of an Understandable Consensus Algorithm (Extended Version)*
//! (2014), Figure 2. [`raft`](crate::raft) explains why these rules are right.
//!
//! The figure says exactly how a server answers each call. But leaders differ in when they send
//! which entries: some send all that a follower lacks, some one at a time, and some send more
//! before they have an answer. Safety does not depend on that. So **a leader here may send any part
//! of its log to any follower, at any time**, with any commit index that it has reached. The input
//! `replicate` makes it do so. What the input leaves open, the leader chooses, and a search tries
//! every choice.
//!
//! A real Raft uses that input to declare what it has decided to send. Everything else follows from
//! the rules, so `splitbrain check-log` can check each line of its log. The tests from `splitbrain
//! gen-tests` apply to it too, whatever its own leader would send.
//!
//! A command is any text. With `noop`, a new leader appends the empty one (§8). The default
//! scenarios leave that out, because it is like any other command.
//!
//! In a log, a leader may also step down in its own term, as with CheckQuorum: on an election timeout
//! it becomes a follower, or at once a candidate of the next term. Exploration and simulation do not
//! take that step.
//!
//! The model is stricter than the figure in two ways. A delayed append never lowers a follower's
//! commit index. A server commits and applies an entry as soon as it can.
//!
//! Not modelled:
//! - `nextIndex` and heartbeat timers, which only decide what a leader sends. So the model does not
//!   check that a command is eventually committed.
//! - Sessions, membership changes, snapshots and PreVote: see `raft`, `raft_membership` and
//!   `raft_extensions`.
//! - Writing to disk as a separate step: a handler's change is durable when its messages are sent,
//!   and a crash keeps all of it or none.

mod bugs;
mod invariants;
mod scenarios;

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::internal::RuntimeHooks;
use splitbrain::play::{Label, StateView};
use splitbrain::{NodeId, Outbox, Protocol, Summary, Units, data};

use crate::parts::segments::Segments;
use crate::raft::{Index, Term};

pub use bugs::Bug;
pub use scenarios::RaftTextbookModel;

/// The protocol that each server runs.
#[data(Saved)]
pub struct RaftTextbook {
    /// Whether a new leader appends an entry with an empty command (§8).
    pub noop: bool,
    /// Whether the commit index is on disk, too.
    pub durable_commit: bool,
    /// The injected bug, if any.
    pub bug: Option<Bug>,
}

/// The state of a server (Figure 2, *State*).
#[data]
pub struct Server {
    /// The latest term that it has seen. Durable.
    pub term: Term,
    /// The candidate that it voted for in that term. Durable.
    pub voted_for: Option<NodeId>,
    /// Its entries. The first has the index 1. Durable.
    pub log: Segments<Entry>,
    /// The last entry that it knows to be committed, and has applied.
    pub commit: Index,
    /// The server's role.
    pub role: Role,
}

/// An entry of a log.
#[data(Saved)]
#[serde(deny_unknown_fields)]
pub struct Entry {
    /// The term of the leader that created it.
    pub term: Term,
    /// The client's command.
    pub command: String,
}

/// The server's role.
#[data]
pub enum Role {
    /// Responds to leaders and candidates.
    Follower,
    /// Requests votes to become leader.
    Candidate {
        /// The servers that voted for it, including itself.
        votes: BTreeSet<NodeId>,
    },
    /// Replicates its log to the followers.
    Leader {
        /// Each server's `matchIndex`. The leader's own stays 0.
        matched: Vec<Index>,
    },
}

/// The two RPCs and their responses. Each carries its sender's term.
#[data(Saved)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Message {
    /// The RequestVote call.
    RequestVote {
        /// The candidate's term.
        term: Term,
        /// The index of its last entry.
        last_index: Index,
        /// The term of its last entry.
        last_term: Term,
    },
    /// The result of RequestVote.
    Vote {
        /// The voter's term.
        term: Term,
        /// Whether the vote is granted.
        granted: bool,
    },
    /// The AppendEntries call.
    Append {
        /// The leader's term.
        term: Term,
        /// The index just before the entries.
        prev_index: Index,
        /// The term of that entry (`prevLogTerm`).
        prev_term: Term,
        /// The entries; none in a heartbeat.
        entries: Segments<Entry>,
        /// An index that the leader knows to be committed.
        commit: Index,
    },
    /// The result of AppendEntries, a success.
    Appended {
        /// The follower's term.
        term: Term,
        /// The request's `prev_index` plus its number of entries.
        matched: Index,
    },
    /// The result of AppendEntries, a failure.
    Rejected {
        /// The follower's term.
        term: Term,
    },
}

/// Inputs that only a leader accepts.
#[data(Saved)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Input {
    /// A client's command, to be appended to the log.
    Command(String),
    /// Sends an AppendEntries to one follower.
    Replicate(Part),
}

/// The contents of an AppendEntries. The leader chooses whatever is unspecified.
///
/// The handler panics if this exceeds what the leader has, so that such a log does not conform.
#[data(Copy, Default, Saved)]
#[serde(deny_unknown_fields)]
pub struct Part {
    /// The index just before the entries.
    pub prev_index: Option<u32>,
    /// The number of entries.
    pub entries: Option<u32>,
    /// The commit index.
    pub commit: Option<u32>,
}

/// The only timer.
#[data(Copy, Saved)]
#[serde(rename_all = "snake_case")]
pub enum Timer {
    /// The election timeout.
    Election,
}

/// The events that a server emits.
#[data]
pub enum Event {
    /// The server became leader.
    Elected {
        /// The term.
        term: Term,
    },
    /// The server applied a committed entry.
    Applied {
        /// The entry's index.
        index: Index,
        /// The entry's command.
        command: String,
    },
}

type Out = Outbox<RaftTextbook>;

impl Protocol for RaftTextbook {
    type State = Server;
    type Message = Message;
    type Timer = Timer;
    type Input = Input;
    type Event = Event;

    fn start(&self, out: &mut Out) -> Server {
        reset_election_timer(out);
        let term = Term(0);
        let commit = Index(0);
        Server { term, voted_for: None, log: Segments::new(), commit, role: Role::Follower }
    }

    /// Term, vote and log survive.
    fn restart(&self, crashed: &Server, out: &mut Out) -> Server {
        reset_election_timer(out);
        let forgets =
            crashed.voted_for.is_some() && out.triggers(self.bug, Bug::ForgotVote, Bug::name);
        let voted_for = crashed.voted_for.filter(|_| !forgets);
        let commit = if self.durable_commit { crashed.commit } else { Index(0) };
        Server { voted_for, commit, role: Role::Follower, ..crashed.clone() }
    }

    fn on_timeout(&self, server: &mut Server, _: Timer, out: &mut Out) {
        reset_election_timer(out);
        // A leader steps down, and may start the next election in the same step.
        if server.leads() && out.choose(2) == 0 {
            server.role = Role::Follower;
            return;
        }
        server.term = server.term.next();
        server.voted_for = Some(out.me());
        server.role = Role::Candidate { votes: BTreeSet::from([out.me()]) };
        let (last_term, last_index) = server.last_log();
        out.broadcast(Message::RequestVote { term: server.term, last_index, last_term });
    }

    fn runtime(&self) -> &dyn RuntimeHooks<Self> {
        self
    }

    fn accepts(&self, _: NodeId, server: &Server, _: &Input) -> bool {
        server.leads()
    }

    fn on_input(&self, server: &mut Server, input: Input, out: &mut Out) {
        match input {
            Input::Command(command) => server.log.push(Entry { term: server.term, command }),
            Input::Replicate(part) => server.replicate(part, out),
        }
    }

    fn on_message(&self, server: &mut Server, from: NodeId, message: Message, out: &mut Out) {
        let (Message::RequestVote { term, .. }
        | Message::Vote { term, .. }
        | Message::Append { term, .. }
        | Message::Appended { term, .. }
        | Message::Rejected { term }) = message;

        // Any message of a later term makes its receiver a follower of that term.
        if term > server.term {
            if server.leads() {
                reset_election_timer(out);
            }
            server.term = term;
            server.voted_for = None;
            server.role = Role::Follower;
        }

        let is_stale = term < server.term;
        let term = server.term;
        match message {
            Message::RequestVote { last_index, last_term, .. } => {
                let granted =
                    !is_stale && self.grant_vote(server, from, (last_term, last_index), out);
                out.send(from, Message::Vote { term, granted });
            }

            Message::Append { .. } if is_stale => out.send(from, Message::Rejected { term }),
            Message::Append { prev_index, prev_term, entries, commit, .. } => {
                reset_election_timer(out);
                server.role = Role::Follower;
                let answer = self.append(server, (prev_term, prev_index), &entries, commit, out);
                out.send(from, answer);
            }

            Message::Vote { granted: true, .. } if !is_stale => self.count_vote(server, from, out),
            Message::Appended { matched, .. } if !is_stale => {
                server.on_appended(from, matched, out)
            }
            // These responses are stale, or matter only for their term.
            Message::Vote { .. } | Message::Appended { .. } | Message::Rejected { .. } => {}
        }
    }

    fn summarize(&self, server: &Server, summary: &mut Summary) {
        let role = match server.role {
            Role::Follower => "follower",
            Role::Candidate { .. } => "candidate",
            Role::Leader { .. } => "leader",
        };
        let (last_term, last_index) = server.last_log();
        summary.field("role", role);
        summary.field("term", server.term);
        summary.field("voted_for", server.voted_for);
        summary.field("last_index", last_index);
        summary.field("last_term", last_term);
        summary.field("commit", server.commit);
    }

    fn visualize(&self, server: &Server, view: &mut StateView) {
        view.field("voted_for", server.voted_for);
        let log = view.log("log").commit(server.commit.0.into());
        for (index, entry) in (1..).zip(server.log.iter()) {
            log.entry(index, entry.term, &entry.command);
        }
    }

    fn describe_state(&self, server: &Server, view: &mut StateView) {
        match &server.role {
            Role::Follower => view.role("Follower"),
            Role::Candidate { .. } => view.role("Candidate"),
            Role::Leader { .. } => view.leading_role("Leader"),
        }
        view.field("term", server.term);
        view.hint(
            "A leader here has no heartbeat timer, so its followers time out unless you let it \
             replicate. The model raft has heartbeats.",
        );
        self.visualize(server, view);
        match &server.role {
            // A candidate's own vote is in `voted_for`.
            Role::Candidate { votes } if votes.len() > 1 => view.field("votes", votes),
            Role::Leader { matched } => {
                let matched = (0..).map(NodeId).zip(matched.iter().map(|index| index.0));
                view.optional("match_index", BTreeMap::from_iter(matched.filter(|it| it.1 > 0)));
            }
            Role::Follower | Role::Candidate { .. } => {}
        }
    }

    fn describe_message(&self, message: &Message) -> Option<Label> {
        let Message::Append { term, prev_index, prev_term, entries, commit } = message else {
            return None;
        };
        let entries = Vec::from_iter(entries.iter().map(|entry| (entry.term, &entry.command)));
        let label = Label::new("Append").field("term", term).field("prev_index", prev_index);
        Some(
            label.field("prev_term", prev_term).field("entries", entries).field("commit", commit.0),
        )
    }

    fn describe_event(&self, event: &Event) -> Option<Label> {
        matches!(event, Event::Elected { .. }).then(Label::hidden)
    }

    fn describe_input(&self, input: &Input) -> Option<Label> {
        let Input::Replicate(part) = input else { return None };
        let label = match part {
            Part { prev_index: None, entries: None, commit: None } => Label::new("Replicate"),
            specified => Label::new("Replicate").value(specified),
        };
        Some(label.source("the leader itself"))
    }
}

impl RuntimeHooks<Self> for RaftTextbook {
    fn optional_timers(&self, server: &Server) -> Vec<Timer> {
        if server.leads() { vec![Timer::Election] } else { Vec::new() }
    }
}

fn reset_election_timer(out: &mut Out) {
    out.set_timer(Timer::Election, 600.ms()..1_200.ms());
}

impl RaftTextbook {
    /// Grants the vote if the server has not voted for another candidate and the candidate's log is
    /// up-to-date (*RequestVote*, 2).
    fn grant_vote(
        &self,
        server: &mut Server,
        candidate: NodeId,
        last_log: (Term, Index),
        out: &mut Out,
    ) -> bool {
        let granted = server.voted_for.is_none_or(|other| other == candidate)
            && (last_log >= server.last_log()
                || out.triggers(self.bug, Bug::NoElectionRestriction, Bug::name));
        if granted {
            server.voted_for = Some(candidate);
            reset_election_timer(out);
        }
        granted
    }

    /// A candidate leads once a majority has voted for it.
    fn count_vote(&self, server: &mut Server, voter: NodeId, out: &mut Out) {
        let Role::Candidate { votes } = &mut server.role else { return };
        votes.insert(voter);
        if 2 * votes.len() > out.cluster() {
            server.role = Role::Leader { matched: vec![Index(0); out.cluster()] };
            out.cancel_timer(Timer::Election);
            out.emit(Event::Elected { term: server.term });
            if self.noop {
                server.log.push(Entry { term: server.term, command: String::new() });
            }
        }
    }

    /// Handles a leader's entries, and returns the response (*AppendEntries*, 2 to 5).
    fn append(
        &self,
        server: &mut Server,
        (prev_term, prev_index): (Term, Index),
        entries: &Segments<Entry>,
        commit: Index,
        out: &mut Out,
    ) -> Message {
        let own = server.term_at(prev_index);
        if !own.is_some_and(|own| {
            own == prev_term || out.triggers(self.bug, Bug::NoPrevCheck, Bug::name)
        }) {
            return Message::Rejected { term: server.term };
        }
        let before = prev_index.0 as usize;
        let matching = server.log.agreeing(before, entries, |own, sent| own.term == sent.term);
        if matching < entries.len() {
            server.log.truncate(before + matching);
            entries.range(matching, entries.len()).for_each(|entry| server.log.push(entry.clone()));
        }
        let matched = Index((before + entries.len()) as u32);
        let (_, last) = server.last_log();
        let commits_too_far =
            matched < commit.min(last) && out.triggers(self.bug, Bug::CommitBeyondMatch, Bug::name);
        server.commit_up_to(commit.min(if commits_too_far { last } else { matched }), out);
        Message::Appended { term: server.term, matched }
    }
}

impl Server {
    /// Returns whether the server is the leader of its term.
    pub fn leads(&self) -> bool {
        matches!(self.role, Role::Leader { .. })
    }

    /// Returns the entry at `index`, if there is one.
    pub fn entry(&self, index: Index) -> Option<&Entry> {
        self.log.get((index.0 as usize).checked_sub(1)?)
    }

    /// Returns the term of that entry. Every log has the index 0, with the term 0.
    fn term_at(&self, index: Index) -> Option<Term> {
        if index == Index(0) { Some(Term(0)) } else { self.entry(index).map(|entry| entry.term) }
    }

    /// Returns the term and the index of its last entry.
    fn last_log(&self) -> (Term, Index) {
        (self.log.last().map_or(Term(0), |entry| entry.term), Index(self.log.len() as u32))
    }

    /// Sends a part of the log to a follower.
    fn replicate(&self, part: Part, out: &mut Out) {
        let peers: Vec<NodeId> = out.peers().collect();
        let to = peers[out.choose(peers.len() as u32) as usize];
        let mut up_to = |max: u32, field: &str, given: Option<u32>| {
            let value = given.unwrap_or_else(|| out.choose(max + 1));
            assert!(value <= max, "{field} is {value}, but this leader may send {max} at most");
            value
        };
        let prev_index = Index(up_to(self.log.len() as u32, "prev_index", part.prev_index));
        let mut entries = self.log.skip(prev_index.0 as usize);
        entries.truncate(up_to(entries.len() as u32, "entries", part.entries) as usize);
        let commit = Index(up_to(self.commit.0, "commit", part.commit));
        let prev_term = self.term_at(prev_index).expect("an index within the log");
        out.send(to, Message::Append { term: self.term, prev_index, prev_term, entries, commit });
    }

    /// Updates a follower's match index. An entry of the leader's own term is committed once a
    /// majority has it (*Rules for Servers*, *Leaders*).
    fn on_appended(&mut self, follower: NodeId, index: Index, out: &mut Out) {
        let (_, last) = self.last_log();
        let Role::Leader { matched } = &mut self.role else { return };
        matched[follower.index()] = matched[follower.index()].max(index);
        let mut indexes = matched.clone();
        indexes[out.me().index()] = last;
        indexes.sort();
        let quorum_index = indexes[(indexes.len() - 1) / 2];
        if self.term_at(quorum_index) == Some(self.term) {
            self.commit_up_to(quorum_index, out);
        }
    }

    fn commit_up_to(&mut self, index: Index, out: &mut Out) {
        while self.commit < index {
            self.commit = self.commit.next();
            let command = self.entry(self.commit).expect("a committed entry").command.clone();
            out.emit(Event::Applied { index: self.commit, command });
        }
    }
}
