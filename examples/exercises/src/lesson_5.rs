//! Lesson 5: many values.
//!
//! Three servers keep one log. Its leader appends entries and copies its log to the others; the next
//! leader does the same with its own. An entry is *committed* once the leader says so, and from then on
//! nobody may lose it. To keep this short there are no messages here: an election, or a log that is copied,
//! is one step.
//!
//! A log is written as the terms in which its entries were appended: `[1, 1, 3]`.
//!
//! The two functions in `impl Raft for Yours` are your part. The rest is there to be read.

use std::collections::BTreeSet;
use std::marker::PhantomData;

use splitbrain::engine::Data;
use splitbrain::{Enabled, Held, Invariant, NodeId, Scenario, Transitions, broken, data};

use crate::Exercise;

/// Your answer.
#[data]
pub struct Yours;

impl Raft for Yours {
    /// A candidate with this log asks a server with that log for its vote. Does it vote?
    fn votes(mine: &[u8], candidate: &[u8]) -> bool {
        true
    }

    /// The leader of `term` has this log. Of each entry it knows how many of the three servers hold it,
    /// itself included: `copies[0]` for `log[0]`, and so on. How many entries, from the first on, does it
    /// call committed?
    fn commits(log: &[u8], copies: &[usize], term: u8) -> usize {
        (0..log.len()).take_while(|&entry| copies[entry] >= 2).count()
    }
}

// ---- The rest is given. ----

/// What makes a log safe.
pub trait Raft: Data {
    fn votes(mine: &[u8], candidate: &[u8]) -> bool;
    fn commits(log: &[u8], copies: &[usize], term: u8) -> usize;
}

#[data]
pub struct State {
    servers: Vec<Server>,
    /// All that was ever committed: places in the log, and the terms of their entries.
    committed: BTreeSet<(usize, u8)>,
}

#[data(Default)]
pub struct Server {
    term: u8,
    leads: bool,
    log: Vec<u8>,
    /// As long as it leads: how much of its log the others hold.
    held: [usize; 3],
}

#[data(Saved)]
pub enum Action {
    /// A server is elected with the vote of another one.
    Elect { leader: NodeId, voter: NodeId },
    /// A leader takes a command of a client.
    Append { leader: NodeId },
    /// A leader copies its log to another server.
    Copy { leader: NodeId, to: NodeId },
    /// A leader commits what it may.
    Commit { leader: NodeId },
}

/// Servers that follow some rules.
#[data(Saved)]
pub struct Log<R>(PhantomData<R>);

/// After the fourth term nobody is elected any more.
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
            for (other, its) in state.servers.iter().enumerate().filter(|(at, _)| *at != leader) {
                if term <= TERMS && R::votes(&its.log, &it.log) {
                    enabled.add(Action::Elect { leader: me, voter: NodeId::at(other) }, |state| {
                        let log = it.log.clone();
                        state.servers[leader] = Server { term, leads: true, log, held: [0; 3] };
                        state.servers[other].follow(term);
                    });
                }
                // A server that knows of a later term takes nothing from this leader.
                if it.leads && its.term <= it.term && it.held[other] < it.log.len() {
                    enabled.add(Action::Copy { leader: me, to: NodeId::at(other) }, |state| {
                        state.servers[other].follow(it.term);
                        state.servers[other].log.clone_from(&it.log);
                        state.servers[leader].held[other] = it.log.len();
                    });
                }
            }
            // Two commands in the first term, so that logs with the same end differ in length. After that
            // one in each is enough.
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
    fn follow(&mut self, term: u8) {
        let log = std::mem::take(&mut self.log);
        *self = Server { term, log, ..Server::default() };
    }
}

impl State {
    fn term(&self) -> u8 {
        self.servers.iter().map(|server| server.term).max().expect("servers")
    }

    fn committed_by<R: Raft>(&self, leader: usize) -> BTreeSet<(usize, u8)> {
        let Server { term, log, held, .. } = &self.servers[leader];
        let copies = |entry: usize| 1 + held.iter().filter(|&&held| held > entry).count();
        let copies: Vec<usize> = (0..log.len()).map(copies).collect();
        log.iter().copied().enumerate().take(R::commits(log, &copies, *term)).collect()
    }

    /// The newest leader lacks nothing that was ever committed.
    fn is_complete(&self) -> Held {
        let term = self.term();
        let Some(leader) = self.servers.iter().position(|it| it.leads && it.term == term) else {
            return Ok(());
        };
        let log = &self.servers[leader].log;
        match self.committed.iter().find(|(place, term)| log.get(*place) != Some(term)) {
            Some((_, lost)) => broken(format!(
                "n{leader} leads term {term} without an entry of term {lost} that was committed"
            )),
            None => Ok(()),
        }
    }
}

pub fn exercise<R: Raft>() -> Exercise<Log<R>> {
    let asks = "For whom does a server vote, and when is an entry committed?";
    Exercise { name: "lesson_5", asks, mistakes: &[], scenario }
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
                state.committed.iter().any(|&(place, term)| {
                    state.committed.iter().any(|&(next, later)| next > place && later > term)
                })
            },
        )
}
