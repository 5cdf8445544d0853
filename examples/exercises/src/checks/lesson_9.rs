//! The protocol and the checks of lesson 9.

use std::marker::PhantomData;

use splitbrain::catalog::BugInfo;
use splitbrain::engine::Data;
use splitbrain::{Enabled, Fairness, Mapping, Scenario, Transitions, data};

use crate::checks::Lesson;
use crate::{Exercise, bug};

/// A mapping from the states of the bank to those of the specification.
pub trait View: Data {
    fn balances(anna: u8, in_flight: u8, ben: u8) -> (u8, u8);
}

pub(crate) const COINS: u8 = 3;

/// The specification. Its state is the balances of Anna and Ben.
#[data]
struct AtomicTransfers;

#[data]
struct Transfer;

impl Transitions for AtomicTransfers {
    type State = (u8, u8);
    type Action = Transfer;

    fn first(&self) -> Vec<(u8, u8)> {
        vec![(COINS, 0)]
    }

    fn next(&self, &(anna, ben): &(u8, u8), enabled: &mut Enabled<'_, Self>) {
        if anna > 0 {
            enabled.add(Transfer, |balances| *balances = (anna - 1, ben + 1));
        }
    }

    fn fairness(&self) -> Vec<Fairness<'_, Self>> {
        vec![Fairness::weak("Transfer", |_, _| true)]
    }
}

#[data(Copy, Saved)]
pub enum Bug {
    CreditsTwice,
    NeverArrives,
}

const BUGS: &[BugInfo] = &[
    bug("credits-twice", "A coin that arrives is credited twice."),
    bug("never-arrives", "A coin may stay in flight forever."),
];

/// The implementation, checked under the mapping `V`.
#[data(Saved)]
pub struct Bank<V> {
    mistake: Option<Bug>,
    view: PhantomData<V>,
}

#[data]
pub struct Coins {
    anna: u8,
    in_flight: u8,
    ben: u8,
}

#[data(Saved)]
pub enum Action {
    Send,
    Receive,
}

impl<V: View> Transitions for Bank<V> {
    type State = Coins;
    type Action = Action;

    fn first(&self) -> Vec<Coins> {
        vec![Coins { anna: COINS, in_flight: 0, ben: 0 }]
    }

    fn next(&self, coins: &Coins, enabled: &mut Enabled<'_, Self>) {
        if coins.anna > 0 {
            enabled.add(Action::Send, |coins| {
                coins.anna -= 1;
                coins.in_flight += 1;
            });
        }
        if coins.in_flight > 0 {
            enabled.add(Action::Receive, |coins| {
                coins.in_flight -= 1;
                coins.ben += if self.mistake == Some(Bug::CreditsTwice) { 2 } else { 1 };
            });
        }
    }

    fn fairness(&self) -> Vec<Fairness<'_, Self>> {
        let mut fair = vec![Fairness::weak("Send", |_, action| *action == Action::Send)];
        if self.mistake != Some(Bug::NeverArrives) {
            fair.push(Fairness::weak("Receive", |_, action| *action == Action::Receive));
        }
        fair
    }
}

pub(super) const LESSON: Lesson = Lesson { misses: "Your mapping hides a bug", ..Lesson::PLAIN };

pub fn exercise<V: View>() -> Exercise<Bank<V>> {
    let question = "Whose is a coin that is in flight?";
    Exercise { name: "lesson_9", asks: question, mistakes: BUGS, scenario }
}

fn scenario<V: View>(bug: Option<&str>) -> Scenario<Bank<V>> {
    let bug = bug.map(|name| match name {
        "credits-twice" => Bug::CreditsTwice,
        _ => Bug::NeverArrives,
    });
    let mapping = Mapping::<Bank<V>, _>::state(|_, coins| {
        V::balances(coins.anna, coins.in_flight, coins.ben)
    });
    Scenario::of("lesson_9", Bank { mistake: bug, view: PhantomData }).refines(
        AtomicTransfers,
        mapping
            .named("always", "Each coin moves from Anna to Ben in one step, and eventually does."),
    )
}
