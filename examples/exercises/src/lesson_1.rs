//! Lesson 1: two generals.
//!
//! Alice and Bob can capture a town together, but a general who attacks alone is defeated. They
//! communicate by messengers, and the enemy catches at most one.
//!
//! Complete the two functions in `impl Plan for Yours`. You do not need to change the rest.

use std::marker::PhantomData;

use splitbrain::engine::Data;
use splitbrain::{
    Faults, Goal, Invariant, Links, NodeId, Outbox, Protocol, Scenario, To, data, violated,
};

use crate::Exercise;

/// Your answer.
#[data]
pub struct Yours;

impl Plan for Yours {
    /// Called when Alice decides that they should attack. Set `alice.attacks` if she attacks, and
    /// return the number of messengers that she sends to Bob.
    fn decides(alice: &mut General) -> usize {
        alice.attacks = true;
        1
    }

    /// Called when a messenger reaches Alice or Bob (see `general.name`). Set `general.attacks` if
    /// this general attacks, and return the number of messengers to send back.
    fn hears(general: &mut General) -> usize {
        general.attacks = true;
        0
    }
}

// ---- The rest is given. ----

/// The behaviour of the generals.
pub trait Plan: Data {
    fn decides(alice: &mut General) -> usize;
    fn hears(general: &mut General) -> usize;
}

#[data]
pub struct General {
    pub name: Name,
    pub attacks: bool,
    /// The number of messengers that have reached this general.
    pub heard: usize,
}

#[data(Copy)]
pub enum Name {
    Alice,
    Bob,
}

#[data(Saved)]
pub struct Messenger;

#[data(Saved)]
pub struct Decide;

/// The protocol: two generals who follow the plan `P`.
#[data(Saved)]
pub struct Generals<P>(PhantomData<P>);

const ALICE: NodeId = NodeId(0);
const BOB: NodeId = NodeId(1);

impl<P: Plan> Protocol for Generals<P> {
    type State = General;
    type Message = Messenger;
    type Timer = splitbrain::Nothing;
    type Input = Decide;
    type Event = splitbrain::Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> General {
        let name = if out.me() == ALICE { Name::Alice } else { Name::Bob };
        General { name, attacks: false, heard: 0 }
    }

    fn on_input(&self, alice: &mut General, _: Decide, out: &mut Outbox<Self>) {
        for _ in 0..P::decides(alice) {
            out.send(BOB, Messenger);
        }
    }

    fn on_message(
        &self,
        general: &mut General,
        from: NodeId,
        _: Messenger,
        out: &mut Outbox<Self>,
    ) {
        general.heard += 1;
        for _ in 0..P::hears(general) {
            out.send(from, Messenger);
        }
    }
}

pub fn exercise<P: Plan>() -> Exercise<Generals<P>> {
    let question = "How do two generals agree to attack, if one messenger may be caught?";
    Exercise { name: "lesson_1", asks: question, mistakes: &[], scenario }
}

fn scenario<P: Plan>(_: Option<&str>) -> Scenario<Generals<P>> {
    Scenario::new("lesson_1", Generals(PhantomData), 2)
        .names(&["Alice", "Bob"])
        .links(Links::Fifo)
        .client([(To::Node(ALICE), Decide)])
        .faults(Faults { drops: 1, ..Faults::NONE })
        .invariant(Invariant::quiescent(
            "together",
            "When no messenger is in transit, both attack or neither does.",
            |_, generals| match (generals[0].state.attacks, generals[1].state.attacks) {
                (true, false) => violated("Alice attacks alone"),
                (false, true) => violated("Bob attacks alone"),
                _ => Ok(()),
            },
        ))
        .goal(Goal::nodes("both-attack", "Both attack.", |_, generals| {
            generals.iter().all(|general| general.state.attacks)
        }))
}
