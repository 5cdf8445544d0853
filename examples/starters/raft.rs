//! Raft, as in Figure 2 of *In Search of an Understandable Consensus Algorithm* (Ongaro and
//! Ousterhout, 2014). It replicates a register, and reads go through the log.
//!
//! Copy this file to `tests/`, run `cargo test`, and change the protocol.
//!
//! Not modelled: snapshots, membership changes, a new leader's empty entry, and clients that retry.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::invariants::RegisterOperation::{self, Read, Write};
use splitbrain::invariants::{LinearizableRequests, Register, RegisterOutput, Specification};
use splitbrain::play::StateView;
use splitbrain::properties::replicated_log::{self, ReplicatedLog};
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{Answered, SimulationConfig};
use splitbrain::testing::CheckOptions;
use splitbrain::*;

#[data(Saved)]
struct Raft;

#[data(Copy, Saved)]
struct Request {
    client: ClientId,
    number: u32,
    operation: RegisterOperation<u32>,
}

#[data(Copy, Saved)]
struct Entry {
    term: u64,
    request: Request,
}

#[data(Default)]
struct Server {
    // Persistent state.
    term: u64,
    voted_for: Option<NodeId>,
    log: Vec<Entry>, // The entry with index 1 is `log[0]`.
    // Volatile state.
    commit: usize, // Entries are applied at once, so this is also `lastApplied`.
    register: Register<u32>,
    role: Role,
}

#[data(Default)]
enum Role {
    #[default]
    Follower,
    Candidate(BTreeSet<NodeId>), // The votes.
    Leader(BTreeMap<NodeId, Progress>),
}

/// The leader's `nextIndex` and `matchIndex` for one follower.
#[data]
struct Progress {
    next: usize,
    matched: usize,
}

/// Each message is sent with its sender's term. A position in a log is `(term, index)`, so the
/// greater of two last positions is that of the more up-to-date log.
#[data(Saved)]
enum Message {
    RequestVote { last: (u64, usize) },
    Vote { granted: bool },
    Append { prev: (u64, usize), entries: Vec<Entry>, commit: usize },
    Appended { matched: usize },
    Rejected { prev_index: usize },
}

#[data(Saved)]
enum Timer {
    Election,
    Heartbeat,
}

#[data]
enum Event {
    Deposed,
    Replied(Request, RegisterOutput<u32>),
}

type Out = Outbox<Raft>;

impl Protocol for Raft {
    type State = Server;
    type Message = (u64, Message);
    type Timer = Timer;
    type Input = Request;
    type Event = Event;

    fn start(&self, out: &mut Out) -> Server {
        self.restart(&Server::default(), out)
    }

    fn restart(&self, crashed: &Server, out: &mut Out) -> Server {
        reset_election_timer(out);
        let Server { term, voted_for, log, .. } = crashed.clone();
        Server { term, voted_for, log, ..Server::default() }
    }

    fn accepts(&self, _: NodeId, server: &Server, _: &Request) -> bool {
        server.leads()
    }

    fn on_input(&self, server: &mut Server, request: Request, out: &mut Out) {
        server.log.push(Entry { term: server.term, request });
        server.replicate(out);
    }

    fn on_timeout(&self, server: &mut Server, timer: Timer, out: &mut Out) {
        match timer {
            Timer::Election => server.start_election(out),
            Timer::Heartbeat => server.replicate(out),
        }
    }

    fn on_message(&self, server: &mut Server, from: NodeId, msg: (u64, Message), out: &mut Out) {
        let (term, message) = msg;
        if term > server.term {
            (server.term, server.voted_for) = (term, None);
            server.become_follower(out);
        }
        let is_current = term == server.term;
        match message {
            Message::RequestVote { last } => {
                let granted = is_current && server.vote(from, last, out);
                out.send(from, (server.term, Message::Vote { granted }));
            }
            Message::Append { prev, entries, commit } if is_current => {
                let reply = server.append(prev, &entries, commit, out);
                out.send(from, (server.term, reply));
            }
            Message::Append { prev, .. } => {
                out.send(from, (server.term, Message::Rejected { prev_index: prev.1 }));
            }
            _ if !is_current => {} // A reply from an earlier term.
            Message::Vote { granted: true } => server.count_vote(from, out),
            Message::Vote { granted: false } => {} // Only its term matters.
            Message::Appended { matched } => server.on_appended(from, matched, out),
            Message::Rejected { prev_index } => server.on_rejected(from, prev_index, out),
        }
    }

    /// A client waits for each reply, or gives up. It never sends a request twice.
    fn awaited_answers(&self) -> Option<Answered<Raft>> {
        Some(
            |event| {
                if let Event::Replied(to, _) = event { Some((to.client, to.number)) } else { None }
            },
        )
    }

    /// Lets a check of liveness find elections that repeat forever. Visit every term that you add.
    fn terms_in_state(&self, server: &mut Server, terms: &mut Terms<'_>) {
        terms.current(&mut server.term);
        server.log.iter_mut().for_each(|entry| terms.recorded(&mut entry.term));
    }

    fn terms_in_message(&self, (term, message): &mut (u64, Message), terms: &mut Terms<'_>) {
        terms.current(term);
        match message {
            Message::RequestVote { last } => terms.recorded(&mut last.0),
            Message::Append { prev, entries, .. } => {
                terms.recorded(&mut prev.0);
                entries.iter_mut().for_each(|entry| terms.recorded(&mut entry.term));
            }
            Message::Vote { .. } | Message::Appended { .. } | Message::Rejected { .. } => {}
        }
    }

    fn describe_state(&self, server: &Server, view: &mut StateView) {
        match server.role {
            Role::Follower => view.role("follower"),
            Role::Candidate(_) => view.role("candidate"),
            Role::Leader(_) => view.leading_role("leader"),
        }
        view.field("term", server.term);
        view.optional("voted for", server.voted_for);
        let log = view.log("log").commit(server.commit as u64);
        for (index, entry) in (1..).zip(&server.log) {
            log.entry(index, entry.term, entry.request.operation);
        }
    }
}

fn reset_election_timer(out: &mut Out) {
    out.set_timer(Timer::Election, 150.ms()..300.ms());
}

impl Server {
    fn leads(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    /// Returns the position of the entry at `index`. Index 0 is before the first entry.
    fn position(&self, index: usize) -> (u64, usize) {
        (self.log[..index].last().map_or(0, |entry| entry.term), index)
    }

    fn last(&self) -> (u64, usize) {
        self.position(self.log.len())
    }

    fn become_follower(&mut self, out: &mut Out) {
        if self.leads() {
            out.emit(Event::Deposed);
            out.cancel_timer(Timer::Heartbeat);
            reset_election_timer(out);
        }
        self.role = Role::Follower;
    }

    // Leader election (§5.2, §5.4.1).

    fn start_election(&mut self, out: &mut Out) {
        self.term += 1;
        self.voted_for = Some(out.me());
        self.role = Role::Candidate(BTreeSet::from([out.me()]));
        reset_election_timer(out);
        out.broadcast((self.term, Message::RequestVote { last: self.last() }));
    }

    fn vote(&mut self, candidate: NodeId, last: (u64, usize), out: &mut Out) -> bool {
        let granted = self.voted_for.is_none_or(|id| id == candidate) && last >= self.last();
        if granted {
            self.voted_for = Some(candidate);
            reset_election_timer(out);
        }
        granted
    }

    fn count_vote(&mut self, voter: NodeId, out: &mut Out) {
        let Role::Candidate(votes) = &mut self.role else { return };
        votes.insert(voter);
        if votes.len() > out.nodes().count() / 2 {
            let progress = Progress { next: self.log.len() + 1, matched: 0 };
            self.role = Role::Leader(out.peers().map(|id| (id, progress.clone())).collect());
            out.cancel_timer(Timer::Election);
            self.replicate(out);
        }
    }

    // Log replication (§5.3, §5.4.2).

    fn replicate(&self, out: &mut Out) {
        for follower in out.peers() {
            self.send_append(follower, out);
        }
        out.set_timer(Timer::Heartbeat, 100.ms());
    }

    fn send_append(&self, follower: NodeId, out: &mut Out) {
        let Role::Leader(followers) = &self.role else { unreachable!("only a leader replicates") };
        let Progress { next, matched } = followers[&follower];
        // Until the leader knows where the two logs match, it probes without entries.
        let entries = if next == matched + 1 { self.log[matched..].to_vec() } else { Vec::new() };
        let prev = self.position(next - 1);
        out.send(follower, (self.term, Message::Append { prev, entries, commit: self.commit }));
    }

    fn append(
        &mut self,
        prev: (u64, usize),
        new: &[Entry],
        commit: usize,
        out: &mut Out,
    ) -> Message {
        self.become_follower(out);
        reset_election_timer(out);
        let (_, prev_index) = prev;
        if prev_index > self.log.len() || self.position(prev_index) != prev {
            return Message::Rejected { prev_index };
        }
        for (at, entry) in (prev_index..).zip(new) {
            // Only a conflict removes entries, because this message may be an old one.
            if self.log.get(at).is_none_or(|old| old.term != entry.term) {
                self.log.truncate(at);
                self.log.push(*entry);
            }
        }
        let matched = prev_index + new.len();
        self.commit_up_to(commit.min(matched), out);
        Message::Appended { matched }
    }

    fn on_appended(&mut self, follower: NodeId, matched: usize, out: &mut Out) {
        let Role::Leader(followers) = &mut self.role else { return };
        let progress = followers.get_mut(&follower).expect("every peer is a follower");
        progress.matched = progress.matched.max(matched);
        progress.next = progress.matched + 1;

        let mut indexes: Vec<usize> = followers.values().map(|it| it.matched).collect();
        indexes.push(self.log.len());
        indexes.sort();
        let (term, on_majority) = self.position(indexes[(indexes.len() - 1) / 2]);
        // Figure 8: an entry of an earlier term can be overwritten even if a majority has it.
        if term == self.term {
            self.commit_up_to(on_majority, out);
        }
    }

    fn on_rejected(&mut self, follower: NodeId, prev_index: usize, out: &mut Out) {
        let Role::Leader(followers) = &mut self.role else { return };
        let progress = followers.get_mut(&follower).expect("every peer is a follower");
        // Otherwise it answers an earlier message.
        if prev_index == progress.next - 1 && prev_index > progress.matched {
            progress.next -= 1;
            self.send_append(follower, out);
        }
    }

    fn commit_up_to(&mut self, index: usize, out: &mut Out) {
        while self.commit < index {
            let entry = self.log[self.commit];
            self.commit += 1;
            let output = self.register.apply(&entry.request.operation);
            // A leader replies to the requests that it has accepted in this term.
            if self.leads() && entry.term == self.term {
                out.emit(Event::Replied(entry.request, output));
            }
        }
    }
}

// Properties.

/// Where the ready-made rules of Figure 3 find what they need.
impl ReplicatedLog for Raft {
    type Entry = Entry;

    fn leads(server: &Server) -> Option<u64> {
        server.leads().then_some(server.term)
    }
    fn log(server: &Server) -> Vec<(u64, &Entry)> {
        server.log.iter().map(|entry| (entry.term, entry)).collect()
    }
    fn commit_index(server: &Server) -> usize {
        server.commit
    }
}

/// Finds an unsafe commit at once, and not only after the election that loses the entry.
fn durable(_: &Raft, nodes: &Nodes<Raft>) -> InvariantResult {
    let servers = || nodes.iter().map(|node| &node.state);
    let committed = servers().map(|it| &it.log[..it.commit]).max_by_key(|it| it.len()).unwrap();
    for (id, server) in servers().enumerate().filter(|(_, it)| !it.log.starts_with(committed)) {
        if servers().filter(|voter| server.last() >= voter.last()).count() > nodes.len() / 2 {
            return violated(format!("n{id} could be elected without entry {}", committed.len()));
        }
    }
    Ok(())
}

/// Finds a wrong `matchIndex` at once, and not only when a commit depends on it.
fn tracked(_: &Raft, nodes: &Nodes<Raft>) -> InvariantResult {
    for leader in nodes.iter().map(|node| &node.state) {
        let Role::Leader(followers) = &leader.role else { continue };
        for (&id, &Progress { matched, .. }) in followers {
            let Server { term, log, .. } = &nodes[id].state;
            let stores = *term == leader.term && log.starts_with(&leader.log[..matched]);
            if matched > 0 && *term <= leader.term && !stores {
                return violated(format!("{id} has not accepted entry {matched} in this term"));
            }
        }
    }
    Ok(())
}

type History = LinearizableRequests<Register<u32>, ClientId>;

fn linearizable(history: &mut History, observed: &Observed<'_, Raft>) -> InvariantResult {
    match *observed {
        Observed::Input { input, .. } => {
            history.invoke(input.client, input.number, input.operation)
        }
        Observed::Event { event: &Event::Replied(to, output), .. } => {
            history.respond(to.client, to.number, output)
        }
        _ => Ok(()), // Clients see nothing else.
    }
}

fn answered(open: &mut Obligations<(NodeId, Request)>, observed: &Observed<'_, Raft>) {
    match *observed {
        Observed::Input { node, input, .. } => open.open((node, *input)),
        Observed::Event { node, event: &Event::Replied(to, _), .. } => open.close(&(node, to)),
        Observed::Event { node, event: Event::Deposed, .. } | Observed::Crash { node, .. } => {
            open.close_if(|(leader, _)| *leader == node);
        }
        Observed::Restart { .. } => {}
    }
}

fn stable(_: &Raft, nodes: &Nodes<Raft>) -> InvariantResult {
    let running = || nodes.iter().filter(|node| node.up).map(|node| &node.state);
    let Some(leader) = running().find(|it| it.leads()) else { return violated("nobody leads") };
    let follows = |it: &Server| {
        let has_log = it.log.starts_with(&leader.log) && it.commit >= leader.commit;
        has_log && it.term == leader.term && (it.leads() || it.role == Role::Follower)
    };
    if running().all(follows) { Ok(()) } else { violated("a server does not follow the leader") }
}

fn cluster(name: &str, servers: u16) -> Scenario<Raft> {
    let config = RecoveryConfig::default();
    Scenario::new(name, Raft, servers.into())
        .with_invariants(replicated_log::invariants())
        .invariant(Invariant::nodes("durable", "Electable servers have every commit.", durable))
        .invariant(Invariant::nodes("tracked", "Followers have what the leader counts.", tracked))
        .invariant(Invariant::history(
            "linearizable",
            "Clients see one register.",
            History::default(),
            linearizable,
        ))
        .invariant(Invariant::responds("answered", "A lasting leader replies.", config, answered))
        .invariant(Invariant::stabilizes("stable", "All follow one leader.", config, 1.s(), stable))
        .goal(Goal::event("replied", "A client gets a reply.", |event| {
            matches!(event, Event::Replied(..))
        }))
}

/// Clients alternate between reads and writes of distinct values.
fn request(_: &Raft, client: ClientId, number: u32) -> Option<(To, Request)> {
    let id = u32::from(client.0);
    let operation = if (id + number) % 2 == 1 { Read } else { Write(100 * id + number + 1) };
    (number < 6).then_some((To::Any, Request { client, number, operation }))
}

/// Ordered links keep the search small. The sampled scenarios also reorder messages.
#[test]
fn three_servers_are_proved() {
    cluster("raft-small", 3)
        .links(Links::Fifo)
        .client(request(&Raft, ClientId(0), 0))
        .timer("elections", |timer| *timer == Timer::Election, TimerBound::Times(2))
        .timer("heartbeats", |timer| *timer == Timer::Heartbeat, TimerBound::Times(0))
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .check_using(&CheckOptions::new().no_simulation().deny_warnings())
        .assert_holds();
}

/// A simulation exceeds these numbers of faults, and adds partitions and pauses. A minority of the
/// servers may stay down.
fn sampled(servers: u16) -> Scenario<Raft> {
    let crashes = 1 + (servers - 1) / 2;
    cluster("raft-large", servers)
        .faults(Faults { crashes, restarts: 1, drops: 1, duplicates: 1, ..Faults::NONE })
        .simulation(SimulationConfig::default().lasts(3.s(), 1.s()).clients(3, request))
        .goal(Goal::event("read", "A read sees a write.", |event| {
            matches!(event, Event::Replied(_, RegisterOutput::Holds(1..)))
        }))
}

#[test]
fn three_servers_are_sampled() {
    sampled(3).simulate(500, 1).assert_holds();
}

/// Some bugs need two reads, a write and two elections. Run this before you rely on a change.
#[test]
#[ignore = "slow"]
fn three_servers_are_sampled_at_length() {
    sampled(3).simulate(10_000, 2).assert_holds();
}

/// An even size also tests how majorities are rounded.
#[test]
fn four_servers_are_sampled() {
    sampled(4).simulate(150, 1).assert_holds();
}
