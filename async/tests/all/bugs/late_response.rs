//! A late response to a request that timed out is mistaken for the response to the next request.
//!
//! An SNMP client reused the id of a request that had timed out, so the late response matched:
//! <https://github.com/roboplc/snmp2/issues/35>.

use splitbrain::settings::TimerBound;
use splitbrain::{Goal, Invariant, NodeId, Nothing, Observed, Scenario, data, violated};
use splitbrain_async::tokio::time::timeout;
use splitbrain_async::{Async, Net, Service};

use super::{assert_found, assert_holds, ms};

const CUSTOMER: NodeId = NodeId(0);
const SHOP: NodeId = NodeId(1);

#[data(Copy, Saved)]
struct Prices {
    fixed: bool,
}

#[data(Copy, Saved)]
enum Message {
    HowMuch { item: u8 },
    Costs { item: u8, price: u8 },
}

/// What the customer believes.
#[data(Copy)]
struct Costs {
    item: u8,
    price: u8,
}

fn price_of(item: u8) -> u8 {
    10 * item
}

impl Service for Prices {
    type Message = Message;
    type Input = Nothing;
    type Event = Costs;
    type Memory = ();

    async fn run(self, net: Net<Prices>, (): ()) {
        match net.me() {
            CUSTOMER => customer(self, net).await,
            _ => shop(net).await,
        }
    }
}

async fn customer(config: Prices, net: Net<Prices>) {
    for item in 1..=3 {
        net.send(SHOP, Message::HowMuch { item });
        let response = async {
            loop {
                if let (_, Message::Costs { item: priced, price }) = net.recv().await
                    && (priced == item || !config.fixed)
                {
                    return price;
                }
            }
        };
        if let Ok(price) = timeout(ms(100), response).await {
            net.emit(Costs { item, price });
        }
    }
}

async fn shop(net: Net<Prices>) {
    loop {
        if let (customer, Message::HowMuch { item }) = net.recv().await {
            net.send(customer, Message::Costs { item, price: price_of(item) });
        }
    }
}

fn scenario(fixed: bool) -> Scenario<Async<Prices>> {
    Async::scenario("prices", Prices { fixed }, 2)
        .names(&["customer", "shop"])
        .timer("timeouts", |_| true, TimerBound::Times(2))
        .invariant(Invariant::history(
            "prices-are-right",
            "The customer gets the price of the item that it asked for.",
            (),
            |(), observed: &Observed<'_, Async<Prices>>| match observed {
                Observed::Event { event: Costs { item, price }, .. }
                    if *price != price_of(*item) =>
                {
                    violated(format!("item {item} costs {}, not {price}", price_of(*item)))
                }
                _ => Ok(()),
            },
        ))
        .goal(Goal::event("last-price", "The customer hears the last price.", |costs: &Costs| {
            costs.item == 3
        }))
}

#[test]
fn a_late_response_is_matched_to_the_next_request() {
    assert_found(&scenario(false), "prices-are-right", 3);
    assert_holds(&scenario(true));
}
