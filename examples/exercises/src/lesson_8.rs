//! Lesson 8: writing invariants.
//!
//! Anna and Ben have five coins each, and send coins to each other. Messages can be reordered and
//! duplicated. The bank has one correct version and three buggy ones. This time you write the
//! invariants, which are all that the checker knows about correctness. They must hold for the
//! correct bank and catch each bug.
//!
//! Complete the two functions in `impl Rules for Yours`. You do not need to change the rest.

use std::collections::BTreeSet;
use std::marker::PhantomData;

use splitbrain::catalog::BugInfo;
use splitbrain::engine::Data;
use splitbrain::{
    Faults, Goal, Invariant, NodeId, Nothing, Outbox, Protocol, Scenario, To, data, violated,
};

use crate::{Exercise, bug};

/// Your answer.
#[data]
pub struct Yours;

impl Rules for Yours {
    /// Returns whether the balances `anna` and `ben` are valid. Checked after every step.
    fn always(anna: u8, ben: u8) -> bool {
        true
    }

    /// Returns whether the balances are valid. Checked only when no message is in flight.
    fn at_rest(anna: u8, ben: u8) -> bool {
        true
    }
}

// ---- The rest is given. ----

/// The invariants of a bank.
pub trait Rules: Data {
    fn always(anna: u8, ben: u8) -> bool;
    fn at_rest(anna: u8, ben: u8) -> bool;
}

#[data]
pub struct Account {
    coins: u8,
    /// The number of the last coin sent. `received` has the numbers of the coins received.
    sent: u8,
    received: BTreeSet<u8>,
}

#[data(Saved)]
pub enum Message {
    Coin { number: u8 },
    Received,
}

#[data(Saved)]
pub struct SendCoin;

#[data(Copy, Saved)]
pub enum Bug {
    BooksTwice,
    LosesLate,
    PaysLater,
}

const BUGS: &[BugInfo] = &[
    bug("books-twice", "A coin that arrives twice is credited twice."),
    bug("loses-late", "A coin that was overtaken by the next one is dropped as a duplicate."),
    bug("pays-later", "A coin leaves its account only when the other one has received it."),
];

/// The protocol: two accounts, checked against the invariants `R`.
#[data(Saved)]
pub struct Bank<R> {
    mistake: Option<Bug>,
    rules: PhantomData<R>,
}

impl<R: Rules> Protocol for Bank<R> {
    type State = Account;
    type Message = Message;
    type Timer = Nothing;
    type Input = SendCoin;
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> Account {
        Account { coins: 5, sent: 0, received: BTreeSet::new() }
    }

    fn on_input(&self, account: &mut Account, _: SendCoin, out: &mut Outbox<Self>) {
        account.sent += 1;
        if self.mistake != Some(Bug::PaysLater) {
            account.coins -= 1;
        }
        out.broadcast(Message::Coin { number: account.sent });
    }

    fn on_message(&self, account: &mut Account, from: NodeId, m: Message, out: &mut Outbox<Self>) {
        match m {
            Message::Coin { number } => {
                let late = account.received.last().is_some_and(|&last| last > number);
                let is_new = account.received.insert(number);
                let credits = match self.mistake {
                    Some(Bug::BooksTwice) => true,
                    Some(Bug::LosesLate) => is_new && !late,
                    Some(Bug::PaysLater) | None => is_new,
                };
                account.coins += u8::from(credits);
                if self.mistake == Some(Bug::PaysLater) && is_new {
                    out.send(from, Message::Received);
                }
            }
            Message::Received => account.coins -= 1,
        }
    }
}

pub fn exercise<R: Rules>() -> Exercise<Bank<R>> {
    let question =
        "What must be true of a bank, after every step and when no message is in flight?";
    Exercise { name: "lesson_8", asks: question, mistakes: BUGS, scenario }
}

fn scenario<R: Rules>(bug: Option<&str>) -> Scenario<Bank<R>> {
    let bug = bug.map(|name| match name {
        "books-twice" => Bug::BooksTwice,
        "loses-late" => Bug::LosesLate,
        _ => Bug::PaysLater,
    });
    let (anna, ben) = (To::Node(NodeId(0)), To::Node(NodeId(1)));
    // Only the correct bank and the bug about duplicates need a duplicated message.
    let faults = match bug {
        None | Some(Bug::BooksTwice) => Faults { duplicates: 1, ..Faults::NONE },
        Some(Bug::LosesLate | Bug::PaysLater) => Faults::NONE,
    };
    Scenario::new("lesson_8", Bank { mistake: bug, rules: PhantomData }, 2)
        .names(&["Anna", "Ben"])
        .client([(anna, SendCoin), (anna, SendCoin)])
        .client([(ben, SendCoin)])
        .faults(faults)
        .invariant(Invariant::nodes(
            "always",
            "After every step, `always` returns true.",
            |_, accounts| {
                let (anna, ben) = (accounts[0].state.coins, accounts[1].state.coins);
                match R::always(anna, ben) {
                    true => Ok(()),
                    false => violated(format!("it says no: Anna has {anna} coins, and Ben {ben}")),
                }
            },
        ))
        .invariant(Invariant::quiescent(
            "at-rest",
            "When no message is in flight, `at_rest` returns true.",
            |_, accounts| {
                let (anna, ben) = (accounts[0].state.coins, accounts[1].state.coins);
                match R::at_rest(anna, ben) {
                    true => Ok(()),
                    false => violated(format!("it says no: Anna has {anna} coins, and Ben {ben}")),
                }
            },
        ))
        .goal(Goal::nodes("sent", "Anna has sent a coin.", |_, accounts| {
            accounts[0].state.sent > 0
        }))
}

#[doc(hidden, no_inline)]
pub use crate::compat::lesson_8::*;
