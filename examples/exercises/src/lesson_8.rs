//! Lesson 8: what must never happen?
//!
//! Anna and Ben have five coins each, and send each other some, by messages that overtake each other and may
//! arrive twice. Somebody has written this bank well, and somebody else has made mistakes in it. Here you do
//! not write the protocol but what is said of it: the search knows no more of what is right than you tell
//! it. What you say must hold of the good bank, and must break in each of the bad ones.
//!
//! The two functions in `impl Rules for Yours` are your part. The rest is there to be read.

use std::collections::BTreeSet;
use std::marker::PhantomData;

use splitbrain::catalog::BugInfo;
use splitbrain::engine::Data;
use splitbrain::{
    Faults, Goal, Invariant, NodeId, Nothing, Outbox, Protocol, Scenario, To, broken, data,
};

use crate::{Exercise, mistake};

/// Your answer.
#[data]
pub struct Yours;

impl Rules for Yours {
    /// Asked after every step. `anna` and `ben` are the coins on their accounts: is all well?
    fn always(anna: u8, ben: u8) -> bool {
        true
    }

    /// Asked only when no message is on its way: is all well?
    fn at_rest(anna: u8, ben: u8) -> bool {
        true
    }
}

// ---- The rest is given. ----

/// What must be true of a bank.
pub trait Rules: Data {
    fn always(anna: u8, ben: u8) -> bool;
    fn at_rest(anna: u8, ben: u8) -> bool;
}

#[data]
pub struct Account {
    coins: u8,
    /// The number of the last coin that it sent, and those of the coins that it received.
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
pub enum Mistake {
    BooksTwice,
    LosesLate,
    PaysLater,
}

const MISTAKES: &[BugInfo] = &[
    mistake("books-twice", "A coin that arrives twice is booked twice."),
    mistake("loses-late", "A coin that was overtaken by the next one is taken for a copy."),
    mistake("pays-later", "A coin leaves its account only when the other one has received it."),
];

/// Two accounts, and what somebody says of them.
#[data(Saved)]
pub struct Bank<R> {
    mistake: Option<Mistake>,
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
        if self.mistake != Some(Mistake::PaysLater) {
            account.coins -= 1;
        }
        out.broadcast(Message::Coin { number: account.sent });
    }

    fn on_message(&self, account: &mut Account, from: NodeId, m: Message, out: &mut Outbox<Self>) {
        match m {
            Message::Coin { number } => {
                let late = account.received.last().is_some_and(|&last| last > number);
                let is_new = account.received.insert(number);
                let books = match self.mistake {
                    Some(Mistake::BooksTwice) => true,
                    Some(Mistake::LosesLate) => is_new && !late,
                    Some(Mistake::PaysLater) | None => is_new,
                };
                account.coins += u8::from(books);
                if self.mistake == Some(Mistake::PaysLater) && is_new {
                    out.send(from, Message::Received);
                }
            }
            Message::Received => account.coins -= 1,
        }
    }
}

pub fn exercise<R: Rules>() -> Exercise<Bank<R>> {
    let asks = "What must be true of a bank, after every step and when it is at rest?";
    Exercise { name: "lesson_8", asks, mistakes: MISTAKES, scenario }
}

fn scenario<R: Rules>(mistake: Option<&str>) -> Scenario<Bank<R>> {
    let mistake = mistake.map(|name| match name {
        "books-twice" => Mistake::BooksTwice,
        "loses-late" => Mistake::LosesLate,
        _ => Mistake::PaysLater,
    });
    let (anna, ben) = (To::Node(NodeId(0)), To::Node(NodeId(1)));
    // A copy that arrives late is enough to show what copies do.
    let faults = match mistake {
        None | Some(Mistake::BooksTwice) => Faults { duplicates: 1, ..Faults::NONE },
        Some(Mistake::LosesLate | Mistake::PaysLater) => Faults::NONE,
    };
    Scenario::new("lesson_8", Bank { mistake, rules: PhantomData }, 2)
        .names(&["Anna", "Ben"])
        .client([(anna, SendCoin), (anna, SendCoin)])
        .client([(ben, SendCoin)])
        .faults(faults)
        .invariant(Invariant::nodes(
            "always",
            "After every step, `always` says that all is well.",
            |_, accounts| {
                let (anna, ben) = (accounts[0].state.coins, accounts[1].state.coins);
                match R::always(anna, ben) {
                    true => Ok(()),
                    false => broken(format!("it says no: Anna has {anna} coins, and Ben {ben}")),
                }
            },
        ))
        .invariant(Invariant::quiescent(
            "at-rest",
            "When no message is on its way, `at_rest` says that all is well.",
            |_, accounts| {
                let (anna, ben) = (accounts[0].state.coins, accounts[1].state.coins);
                match R::at_rest(anna, ben) {
                    true => Ok(()),
                    false => broken(format!("it says no: Anna has {anna} coins, and Ben {ben}")),
                }
            },
        ))
        .goal(Goal::nodes("sent", "Anna has sent a coin.", |_, accounts| {
            accounts[0].state.sent > 0
        }))
}
