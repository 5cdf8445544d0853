//! Lesson 5: many values.
//!
//! Three servers replicate a log. Each leader appends entries and copies its log to the others.
//! Once a leader has *committed* an entry, it must never be lost. To keep the model short, it has
//! no messages: an election is one step, and so is copying a log.
//!
//! A log is written as the terms in which its entries were appended: `[1, 1, 3]`.
//!
//! Complete the two functions in `impl Raft for Yours`. You do not need to change the rest.

use std::collections::BTreeSet;
use std::marker::PhantomData;

use splitbrain::engine::Data;
use splitbrain::{
    Enabled, Invariant, InvariantResult, NodeId, Scenario, Transitions, data, violated,
};

use crate::Exercise;

/// Your answer.
#[data]
pub struct Yours;

impl Raft for Yours {
    /// Returns whether a server with the log `mine` votes for a candidate with the log `candidate`.
    fn votes(mine: &[u8], candidate: &[u8]) -> bool {
        true
    }

    /// Returns how many entries the leader of `term` commits, counted from the start of `log`.
    /// `copies[i]` is the number of servers that have `log[i]`, including the leader.
    fn commits(log: &[u8], copies: &[usize], term: u8) -> usize {
        (0..log.len()).take_while(|&entry| copies[entry] >= 2).count()
    }
}

// ---- The rest is given. ----

/// The rules for voting and committing.
pub trait Raft: Data {
    fn votes(mine: &[u8], candidate: &[u8]) -> bool;
    fn commits(log: &[u8], copies: &[usize], term: u8) -> usize;
}

#[data]
pub struct State {
    servers: Vec<Server>,
    /// The position and term of every entry that was ever committed.
    committed: BTreeSet<(usize, u8)>,
}

#[data(Default)]
pub struct Server {
    term: u8,
    leads: bool,
    log: Vec<u8>,
    /// For a leader, how many of its entries each other server has.
    held: [usize; 3],
}

#[data(Saved)]
pub enum Action {
    /// A server is elected with the vote of one other server.
    Elect { leader: NodeId, voter: NodeId },
    /// A leader appends a client's command.
    Append { leader: NodeId },
    /// A leader copies its log to another server.
    Copy { leader: NodeId, to: NodeId },
    /// A leader commits the entries that its rule allows.
    Commit { leader: NodeId },
}

/// The model: servers that follow the rules `R`.
#[data(Saved)]
pub struct Log<R>(PhantomData<R>);

/// The last term in which a leader can be elected.
const TERMS: u8 = 4;

impl<R: Raft> Transitions for Log<R> {
    type State = State;
    type Action = Action;

    fn first(&self) -> Vec<State> {
        vec![State { servers: vec![Server::default(); 3], committed: BTreeSet::new() }]
    }

    fn next(&self, state: &State, enabled: &mut Enabled<'_, Self>) {
        let term = state.term() + 1;
        for (leader, it) in state.servers.iter().enumerate() {
            let me = NodeId::at(leader);
            for (other, peer) in
                state.servers.iter().enumerate().filter(|(index, _)| *index != leader)
            {
                if term <= TERMS && R::votes(&peer.log, &it.log) {
                    enabled.add(Action::Elect { leader: me, voter: NodeId::at(other) }, |state| {
                        let log = it.log.clone();
                        state.servers[leader] = Server { term, leads: true, log, held: [0; 3] };
                        state.servers[other].step_down(term);
                    });
                }
                // A server that knows a later term rejects this leader's entries.
                if it.leads && peer.term <= it.term && it.held[other] < it.log.len() {
                    enabled.add(Action::Copy { leader: me, to: NodeId::at(other) }, |state| {
                        state.servers[other].step_down(it.term);
                        state.servers[other].log.clone_from(&it.log);
                        state.servers[leader].held[other] = it.log.len();
                    });
                }
            }
            // Two commands in the first term let logs with the same last term differ in length. One
            // command is enough in each later term.
            let commands = if it.term == 1 { 2 } else { 1 };
            if it.leads && it.log.iter().filter(|&&term| term == it.term).count() < commands {
                enabled.add(Action::Append { leader: me }, |state| {
                    state.servers[leader].log.push(it.term);
                });
            }
            let committed = state.committed_by::<R>(leader);
            if it.leads && !committed.is_subset(&state.committed) {
                enabled
                    .add(Action::Commit { leader: me }, |state| state.committed.extend(committed));
            }
        }
    }
}

impl Server {
    fn step_down(&mut self, term: u8) {
        let log = std::mem::take(&mut self.log);
        *self = Server { term, log, ..Server::default() };
    }
}

impl State {
    fn term(&self) -> u8 {
        self.servers.iter().map(|server| server.term).max().expect("servers")
    }

    fn committed_by<R: Raft>(&self, leader: usize) -> BTreeSet<(usize, u8)> {
        let Server { term, log, held: matched, .. } = &self.servers[leader];
        let copies = |entry: usize| 1 + matched.iter().filter(|&&matched| matched > entry).count();
        let copies: Vec<usize> = (0..log.len()).map(copies).collect();
        log.iter().copied().enumerate().take(R::commits(log, &copies, *term)).collect()
    }

    /// Checks that the latest leader has every committed entry.
    fn is_complete(&self) -> InvariantResult {
        let term = self.term();
        let Some(leader) = self.servers.iter().position(|it| it.leads && it.term == term) else {
            return Ok(());
        };
        let log = &self.servers[leader].log;
        match self.committed.iter().find(|(index, term)| log.get(*index) != Some(term)) {
            Some((_, lost)) => violated(format!(
                "n{leader} leads term {term} without an entry of term {lost} that was committed"
            )),
            None => Ok(()),
        }
    }
}

pub fn exercise<R: Raft>() -> Exercise<Log<R>> {
    let question = "When does a server grant a vote, and when is an entry committed?";
    Exercise { name: "lesson_5", asks: question, mistakes: &[], scenario }
}

fn scenario<R: Raft>(_: Option<&str>) -> Scenario<Log<R>> {
    Scenario::of("lesson_5", Log(PhantomData))
        .invariant(Invariant::node(
            "kept",
            "A new leader has every entry that was committed.",
            |_, _, node| node.state.is_complete(),
        ))
        .sometimes("committed", "An entry is committed that one server lacks.", |_, state| {
            let lacks = |it: &Server| it.log.is_empty();
            !state.committed.is_empty() && state.servers.iter().any(lacks)
        })
        .sometimes(
            "old-entry",
            "An entry is committed by the leader of a later term.",
            |_, state| {
                state.committed.iter().any(|&(index, term)| {
                    state.committed.iter().any(|&(next, later)| next > index && later > term)
                })
            },
        )
}
