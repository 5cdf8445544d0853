//! Lesson 6: changing the members.
//!
//! A cluster decides by majority: but of whom, while its members change? The leader, n0, writes the new
//! members into its log, and each server goes by the newest members that it has heard of. So for a while
//! some go by the old ones. If a majority of the old and a majority of the new have no server in common,
//! each can elect a leader of its own.
//!
//! The function in `impl Changes for Yours` is your part. The rest is there to be read.

use std::collections::BTreeSet;
use std::marker::PhantomData;

use splitbrain::engine::Data;
use splitbrain::{Enabled, Invariant, NodeId, Scenario, Transitions, broken, data};

use crate::Exercise;

/// Your answer.
#[data]
pub struct Yours;

impl Changes for Yours {
    /// May the leader replace the members `now` by the members `next`, in one step? `heard` says whether a
    /// majority of `now` has heard already that they are the members.
    fn may_follow(now: &Members, next: &Members, heard: bool) -> bool {
        true
    }
}

// ---- The rest is given. ----

pub type Members = BTreeSet<NodeId>;

/// What makes a change safe.
pub trait Changes: Data {
    fn may_follow(now: &Members, next: &Members, heard: bool) -> bool;
}

#[data]
pub struct State {
    /// The members at first, and after each change.
    members: Vec<Members>,
    /// How many changes each server has heard of. The leader has heard of all.
    heard: [usize; SERVERS],
}

#[data(Saved)]
pub enum Action {
    /// The leader changes the members.
    Change(Members),
    /// A server hears of all changes so far.
    Hear(NodeId),
}

/// A cluster that changes its members by some rule.
#[data(Saved)]
pub struct Cluster<C>(PhantomData<C>);

const SERVERS: usize = 5;
const CHANGES: usize = 2;

/// A set of servers, from the digits of a number: 0b00011 is n0 and n1.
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
        let heard = state.going_by(changes).intersection(now).count() * 2 > now.len();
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
    /// The servers that have heard of exactly so many changes.
    fn going_by(&self, changes: usize) -> Members {
        (0..SERVERS).filter(|&it| self.heard[it] == changes).map(NodeId::at).collect()
    }

    /// Whether these can elect one of them: a majority of the members that it goes by votes for it, and
    /// none of them has heard of later ones.
    fn can_elect(&self, voters: &Members) -> bool {
        let latest = voters.iter().map(|voter| self.heard[voter.index()]).max();
        latest.is_some_and(|changes| {
            let members = &self.members[changes];
            voters.is_subset(members) && voters.len() * 2 > members.len()
        })
    }

    /// Two groups without a common server that can both elect a leader.
    fn apart(&self) -> Option<(Members, Members)> {
        let groups = (1..1 << SERVERS).filter(|&group| self.can_elect(&set(group)));
        let groups: Vec<usize> = groups.collect();
        let mut pairs = groups.iter().flat_map(|one| groups.iter().map(move |other| (one, other)));
        let (one, other) = pairs.find(|(one, other)| *one & *other == 0)?;
        Some((set(*one), set(*other)))
    }
}

pub fn exercise<C: Changes>() -> Exercise<Cluster<C>> {
    let asks = "Which members may follow which, and when?";
    Exercise { name: "lesson_6", asks, mistakes: &[], scenario }
}

fn scenario<C: Changes>(_: Option<&str>) -> Scenario<Cluster<C>> {
    Scenario::of("lesson_6", Cluster(PhantomData))
        .invariant(Invariant::node(
            "one-side",
            "No two groups of servers can each elect a leader.",
            |_, _, node| match node.state.apart() {
                Some((one, other)) => broken(format!("{one:?} can, and so can {other:?}")),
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
