//! The protocol and the checks of lesson 8.

use std::collections::BTreeSet;
use std::marker::PhantomData;

use splitbrain::catalog::BugInfo;
use splitbrain::engine::Data;
use splitbrain::{
    Faults, Goal, Invariant, NodeId, Nothing, Outbox, Protocol, Scenario, To, data, violated,
};

use crate::checks::{EXERCISE, Lesson, stage};
use crate::{Exercise, bug};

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
    bug("books-twice-for-anna", "A coin that reaches Anna twice is credited twice."),
    bug("loses-late-for-anna", "A coin for Anna that was overtaken is dropped as a duplicate."),
    bug("ben-pays-later", "A coin leaves Ben's account only when Anna has received it."),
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

const ALL_COINS: &str = "all-coins";

pub(super) const LESSON: Lesson = Lesson {
    stages: &[EXERCISE, stage(ALL_COINS, "In the correct bank, both send all their coins.")],
    ..Lesson::PLAIN
};

pub fn exercise<R: Rules>() -> Exercise<Bank<R>> {
    let question =
        "What must be true of a bank, after every step and when no message is in flight?";
    Exercise { name: "lesson_8", asks: question, mistakes: BUGS, scenario }
}

fn scenario<R: Rules>(name: Option<&str>) -> Scenario<Bank<R>> {
    // The bug, and the numbers of coins that Anna and Ben send.
    let (bug, from_anna, from_ben) = match name {
        None => (None, 2, 1),
        Some(ALL_COINS) => (None, 5, 5),
        Some("books-twice") => (Some(Bug::BooksTwice), 2, 1),
        Some("loses-late") => (Some(Bug::LosesLate), 2, 1),
        Some("books-twice-for-anna") => (Some(Bug::BooksTwice), 0, 2),
        Some("loses-late-for-anna") => (Some(Bug::LosesLate), 0, 2),
        Some("ben-pays-later") => (Some(Bug::PaysLater), 0, 2),
        Some(_) => (Some(Bug::PaysLater), 2, 1),
    };
    let (anna, ben) = (To::Node(NodeId(0)), To::Node(NodeId(1)));
    // Only the correct bank and the bug about duplicates need a duplicated message.
    let faults = match bug {
        _ if name == Some(ALL_COINS) => Faults::NONE,
        None | Some(Bug::BooksTwice) => Faults { duplicates: 1, ..Faults::NONE },
        Some(Bug::LosesLate | Bug::PaysLater) => Faults::NONE,
    };
    Scenario::new("lesson_8", Bank { mistake: bug, rules: PhantomData }, 2)
        .names(&["Anna", "Ben"])
        .client(vec![(anna, SendCoin); from_anna])
        .client(vec![(ben, SendCoin); from_ben])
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
        .goal(Goal::nodes("sent", "Ben has sent a coin.", |_, accounts| accounts[1].state.sent > 0))
}
