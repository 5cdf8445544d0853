//! A retried request is applied twice, because its response was late or lost.
//!
//! In a Raft-based database, one `Add(1)` added 2 this way:
//! <https://github.com/fluree/db/pull/1839>.

use splitbrain::settings::TimerBound;
use splitbrain::{Goal, Invariant, NodeId, Nothing, Observed, Scenario, data, violated};
use splitbrain_async::tokio::time::timeout;
use splitbrain_async::{Async, Net, Service};

use super::{assert_found, assert_holds, ms};

const BANK: NodeId = NodeId(1);

#[data(Copy, Saved)]
struct Savings {
    fixed: bool,
}

#[data(Copy, Saved)]
enum Message {
    /// A coin, by its number.
    PayIn(u8),
    PaidIn(u8),
}

/// The bank's balance after a coin.
#[data(Copy)]
struct Balance {
    coin: u8,
    balance: u8,
}

#[data(Copy, Default)]
struct Account {
    balance: u8,
    last: u8,
}

impl Service for Savings {
    type Message = Message;
    type Input = Nothing;
    type Event = Balance;
    type Memory = Account;

    async fn run(self, net: Net<Savings>, account: Account) {
        match net.me() {
            BANK => bank(self, net, account).await,
            _ => saver(net).await,
        }
    }
}

async fn saver(net: Net<Savings>) {
    for coin in 1..=2 {
        loop {
            net.send(BANK, Message::PayIn(coin));
            let paid_in = async { while net.recv().await.1 != Message::PaidIn(coin) {} };
            if timeout(ms(200), paid_in).await.is_ok() {
                break;
            }
        }
    }
}

async fn bank(config: Savings, net: Net<Savings>, mut account: Account) {
    loop {
        if let (saver, Message::PayIn(coin)) = net.recv().await {
            if coin > account.last || !config.fixed {
                account = Account { balance: account.balance + 1, last: coin };
                net.save(account);
                net.emit(Balance { coin, balance: account.balance });
            }
            net.send(saver, Message::PaidIn(coin));
        }
    }
}

fn scenario(fixed: bool) -> Scenario<Async<Savings>> {
    Async::scenario("savings", Savings { fixed }, 2)
        .names(&["saver", "bank"])
        .timer("timeouts", |_| true, TimerBound::Times(2))
        .invariant(Invariant::history(
            "no-coin-from-nothing",
            "After the k-th coin the bank has at most k.",
            (),
            |(), observed: &Observed<'_, Async<Savings>>| match observed {
                Observed::Event { event: Balance { coin, balance }, .. } if balance > coin => {
                    violated(format!("after coin {coin} it has {balance}"))
                }
                _ => Ok(()),
            },
        ))
        .goal(Goal::event("all-paid-in", "Both coins are paid in.", |paid: &Balance| {
            paid.coin == 2
        }))
}

#[test]
fn a_payment_that_is_sent_again_counts_twice() {
    assert_found(&scenario(false), "no-coin-from-nothing", 3);
    assert_holds(&scenario(true));
}
