//! Lesson 6: membership changes.
//!
//! The leader, n0, writes a new membership into its log, and each server uses the latest membership
//! that it knows. So for a while some servers still use the old one. If a majority of the old
//! members and a majority of the new members are disjoint, each can elect its own leader.
//!
//! Complete the function in `impl Changes for Yours`. You do not need to change the rest.

use std::collections::BTreeSet;
use std::marker::PhantomData;

use splitbrain::engine::Data;
use splitbrain::{Enabled, Invariant, NodeId, Scenario, Transitions, data, violated};

use crate::Exercise;

/// Your answer.
#[data]
pub struct Yours;

impl Changes for Yours {
    /// Returns whether the leader may replace the membership `now` with `next` in one step. `heard`
    /// is true if a majority of `now` already knows that `now` is the membership.
    fn may_follow(now: &Members, next: &Members, heard: bool) -> bool {
        true
    }
}

// ---- The rest is given. ----

pub type Members = BTreeSet<NodeId>;

/// The rule for membership changes.
pub trait Changes: Data {
    fn may_follow(now: &Members, next: &Members, heard: bool) -> bool;
}

#[data]
pub struct State {
    /// The initial membership, and the membership after each change.
    members: Vec<Members>,
    /// The number of changes that each server knows. The leader knows all of them.
    heard: [usize; SERVERS],
}

#[data(Saved)]
pub enum Action {
    /// The leader changes the membership.
    Change(Members),
    /// A server learns all changes so far.
    Hear(NodeId),
}

/// The model: a cluster that changes its membership by the rule `C`.
#[data(Saved)]
pub struct Cluster<C>(PhantomData<C>);

const SERVERS: usize = 5;
const CHANGES: usize = 2;

/// Converts a bit mask to a set of servers: `0b00011` is n0 and n1.
fn set(bits: usize) -> Members {
    (0..SERVERS).filter(|server| bits >> server & 1 == 1).map(NodeId::at).collect()
}

impl<C: Changes> Transitions for Cluster<C> {
    type State = State;
    type Action = Action;

    fn first(&self) -> Vec<State> {
        vec![State { members: vec![set(0b00111)], heard: [0; SERVERS] }]
    }

    fn next(&self, state: &State, enabled: &mut Enabled<'_, Self>) {
        let changes = state.members.len() - 1;
        let now = &state.members[changes];
        let heard = state.servers_knowing(changes).intersection(now).count() * 2 > now.len();
        // The leader stays a member.
        let others = (1..1 << SERVERS).step_by(2).map(set).filter(|next| next != now);
        for next in others.filter(|next| changes < CHANGES && C::may_follow(now, next, heard)) {
            enabled.add(Action::Change(next.clone()), |state| {
                state.members.push(next);
                state.heard[0] += 1;
            });
        }
        for server in (0..SERVERS).filter(|&server| state.heard[server] < changes) {
            enabled.add(Action::Hear(NodeId::at(server)), |state| state.heard[server] = changes);
        }
    }
}

impl State {
    /// Returns the servers that know exactly `changes` changes.
    fn servers_knowing(&self, changes: usize) -> Members {
        (0..SERVERS).filter(|&it| self.heard[it] == changes).map(NodeId::at).collect()
    }

    /// Returns whether `voters` can elect a leader: they are a majority of the latest membership
    /// that any of them knows.
    fn can_elect(&self, voters: &Members) -> bool {
        let latest = voters.iter().map(|voter| self.heard[voter.index()]).max();
        latest.is_some_and(|changes| {
            let members = &self.members[changes];
            voters.is_subset(members) && voters.len() * 2 > members.len()
        })
    }

    /// Returns two disjoint groups that can each elect a leader, if there are any.
    fn disjoint_quorums(&self) -> Option<(Members, Members)> {
        let groups = (1..1 << SERVERS).filter(|&group| self.can_elect(&set(group)));
        let groups: Vec<usize> = groups.collect();
        let mut pairs = groups.iter().flat_map(|one| groups.iter().map(move |other| (one, other)));
        let (one, other) = pairs.find(|(one, other)| *one & *other == 0)?;
        Some((set(*one), set(*other)))
    }
}

pub fn exercise<C: Changes>() -> Exercise<Cluster<C>> {
    let question = "Which membership changes are safe, and when?";
    Exercise { name: "lesson_6", asks: question, mistakes: &[], scenario }
}

fn scenario<C: Changes>(_: Option<&str>) -> Scenario<Cluster<C>> {
    Scenario::of("lesson_6", Cluster(PhantomData))
        .invariant(Invariant::node(
            "one-side",
            "No two groups of servers can each elect a leader.",
            |_, _, node| match node.state.disjoint_quorums() {
                Some((one, other)) => violated(format!("{one:?} can, and so can {other:?}")),
                None => Ok(()),
            },
        ))
        .sometimes("five", "Three members become five.", |_, state| {
            state.members.last().is_some_and(|members| members.len() == SERVERS)
        })
        .sometimes("two", "Three members become two.", |_, state| {
            state.members.last().is_some_and(|members| members.len() == 2)
        })
}
