//! A Raft with snapshots, which reports its commits only by events.

use splitbrain::properties::replicated_log::{self, ReplicatedLog};
use splitbrain::*;

use super::*;

#[data(Copy, Saved)]
enum Mode {
    /// With snapshots, and a new leader's empty entry.
    Correct,
    /// A follower with an empty log accepts entries of an old term.
    AcceptsOldTerm,
    /// A leader discards its log, and takes no snapshot.
    DiscardsLog,
}

#[data(Saved)]
struct Raft(Mode);

type Entry = (u64, u8);

#[data(Default)]
struct Server {
    term: u64,
    leads: bool,
    all: Vec<Entry>,
    compacted: usize,
    commit: usize,
}

#[data(Saved)]
enum Message {
    Ask(u64, (u64, usize)),
    Vote(u64),
    Append(u64, Vec<Entry>),
    Has(u64, usize),
}

#[data(Saved)]
enum Input {
    Stand(u64),
    Write(u8),
    Compact,
}

#[data]
enum Event {
    Committed(usize, Entry),
}

impl Server {
    fn last(&self) -> (u64, usize) {
        (self.all.last().map_or(0, |entry| entry.0), self.all.len())
    }
}

impl Protocol for Raft {
    type State = Server;
    type Message = Message;
    type Timer = Nothing;
    type Input = Input;
    type Event = Event;

    fn start(&self, _: &mut Outbox<Self>) -> Server {
        Server::default()
    }

    fn accepts(&self, _: NodeId, server: &Server, input: &Input) -> bool {
        if let Input::Stand(term) = input { *term > server.term } else { server.leads }
    }

    fn on_input(&self, server: &mut Server, input: Input, out: &mut Outbox<Self>) {
        match input {
            Input::Stand(term) => {
                (server.term, server.leads) = (term, false);
                out.broadcast(Message::Ask(term, server.last()));
            }
            Input::Write(value) => {
                server.all.push((server.term, value));
                out.broadcast(Message::Append(server.term, server.all.clone()));
            }
            Input::Compact if self.0 == Mode::DiscardsLog => {
                (server.all, server.commit) = (Vec::new(), 0)
            }
            Input::Compact => server.compacted = server.commit,
        }
    }

    fn on_message(
        &self,
        server: &mut Server,
        from: NodeId,
        message: Message,
        out: &mut Outbox<Self>,
    ) {
        let is_lax = self.0 == Mode::AcceptsOldTerm && !server.leads && server.all.is_empty();
        match message {
            Message::Ask(term, last) if term > server.term => {
                (server.term, server.leads) = (term, false);
                if last >= server.last() {
                    out.send(from, Message::Vote(term));
                }
            }
            Message::Vote(term) if term == server.term && !server.leads => {
                server.leads = true;
                if self.0 == Mode::Correct {
                    self.on_input(server, Input::Write(0), out);
                }
            }
            Message::Append(term, log) if term >= server.term || is_lax => {
                if term > server.term {
                    (server.term, server.leads) = (term, false);
                }
                out.send(from, Message::Has(term, log.len()));
                if !server.all.starts_with(&log) {
                    server.all = log;
                }
            }
            Message::Has(term, count) if term == server.term && server.leads => {
                while server.commit < count.min(server.all.len()) {
                    server.commit += 1;
                    out.emit(Event::Committed(server.commit, server.all[server.commit - 1]));
                }
            }
            _ => {}
        }
    }
}

impl ReplicatedLog for Raft {
    type Entry = Entry;
    fn committed(event: &Event, _: &Server) -> Option<(usize, Entry)> {
        let Event::Committed(index, entry) = *event;
        Some((index, entry))
    }
    fn leads(server: &Server) -> Option<u64> {
        server.leads.then_some(server.term)
    }
    fn log(server: &Server) -> Vec<(u64, &Entry)> {
        server.all[server.compacted..].iter().map(|entry| (entry.0, entry)).collect()
    }
    fn compacted(server: &Server) -> usize {
        server.compacted
    }
}

fn raft(mode: Mode) -> Scenario<Raft> {
    Scenario::new("raft", Raft(mode), 3).with_invariants(replicated_log::invariants()).goal(
        Goal::event("committed", "An entry is committed.", |event| {
            matches!(event, Event::Committed(..))
        }),
    )
}

fn two_leaders(mode: Mode) -> Scenario<Raft> {
    raft(mode)
        .client([(To::Node(N0), Input::Stand(1)), (To::Node(N0), Input::Write(7))])
        .client([(To::Node(N1), Input::Stand(2))])
}

/// n0 wins term 1, and then n1 wins term 2. Both have the vote of n2.
fn both_elected() -> Vec<Step<Raft>> {
    let election = |node: NodeId, term: u64| {
        [
            Step::new(node, Act::Input { client: ClientId(node.0), input: Input::Stand(term) }),
            Step::new(N2, Act::Deliver { from: node, message: Message::Ask(term, (0, 0)) }),
            Step::new(node, Act::Deliver { from: N2, message: Message::Vote(term) }),
        ]
    };
    [election(N0, 1), election(N1, 2)].concat()
}

fn compacting(mode: Mode) -> Scenario<Raft> {
    raft(mode).client([
        (To::Node(N0), Input::Stand(1)),
        (To::Node(N0), Input::Write(7)),
        (To::Node(N1), Input::Stand(2)),
        (To::Node(N1), Input::Compact),
    ])
}

#[test]
fn snapshots_and_an_empty_entry_hold() {
    compacting(Mode::Correct)
        .goal(Goal::node("compacted", "A log is compacted.", |node| node.state.compacted > 0))
        .check()
        .assert_holds();
}

#[test]
fn a_commit_before_the_election_is_found() {
    two_leaders(Mode::AcceptsOldTerm).check().assert_violates("leader-completeness");
}

#[test]
fn a_commit_after_the_election_is_found() {
    let scenario = two_leaders(Mode::AcceptsOldTerm).after("two elections", both_elected());
    scenario.check().assert_violates("leader-completeness");
}

#[test]
fn a_leader_that_discards_a_committed_entry_is_found() {
    compacting(Mode::DiscardsLog).check().assert_violates("leader-append-only");
}
