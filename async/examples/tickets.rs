//! A shop sells tickets, and copies each sale to a backup. A customer retries after a timeout.
//! `cargo run -p splitbrain-async --example tickets` shows how the shop sells a ticket twice if it
//! does not check again after waiting for the backup.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use splitbrain::settings::TimerBound;
use splitbrain::{Faults, Goal, Invariant, NodeId, Nothing, Observed, Scenario, data, violated};
use splitbrain_async::tokio::sync::{Mutex, oneshot};
use splitbrain_async::tokio::{self, time::timeout};
use splitbrain_async::{Async, Net, Service};

const SHOP: NodeId = NodeId(1);
const BACKUP: NodeId = NodeId(2);

#[data(Copy, Saved)]
pub struct Tickets {
    /// The number of tickets that the customer buys.
    pub orders: u8,
    /// Whether the shop checks again that the ticket is unsold after waiting for its backup.
    pub careful: bool,
}

#[data(Copy, Saved)]
pub enum Message {
    Buy(u8),
    Sold(u8),
    Copy(u8),
    Copied(u8),
}

#[data(Copy)]
pub enum Event {
    Sells(u8),
    HasBought(u8),
}

impl Service for Tickets {
    type Message = Message;
    type Input = Nothing;
    type Event = Event;
    /// The tickets that are sold, or bought.
    type Memory = BTreeSet<u8>;

    async fn run(self, net: Net<Tickets>, tickets: BTreeSet<u8>) {
        match net.me() {
            SHOP => shop(self, net, tickets).await,
            BACKUP => backup(net, tickets).await,
            _ => customer(self, net, tickets).await,
        }
    }
}

async fn customer(this: Tickets, net: Net<Tickets>, mut bought: BTreeSet<u8>) {
    for order in 0..this.orders {
        while !bought.contains(&order) {
            net.send(SHOP, Message::Buy(order));
            let answer = timeout(Duration::from_millis(200), net.recv()).await;
            if let Ok((_, Message::Sold(ticket))) = answer {
                bought.insert(ticket);
                net.save(bought.clone());
                net.emit(Event::HasBought(ticket));
            }
        }
    }
}

/// The state that the shop's tasks share.
#[derive(Clone)]
struct Shop {
    careful: bool,
    net: Net<Tickets>,
    sold: Arc<Mutex<BTreeSet<u8>>>,
    /// The tasks that wait for the backup, by ticket.
    waiting: Arc<Mutex<BTreeMap<u8, Vec<oneshot::Sender<()>>>>>,
}

async fn shop(this: Tickets, net: Net<Tickets>, sold: BTreeSet<u8>) {
    let (sold, waiting) = (Arc::new(Mutex::new(sold)), Arc::default());
    let shop = Shop { careful: this.careful, net, sold, waiting };
    loop {
        match shop.net.recv().await {
            (customer, Message::Buy(order)) => {
                tokio::spawn(shop.clone().serve(customer, order));
            }
            (_, Message::Copied(order)) => {
                for seller in shop.waiting.lock().await.remove(&order).unwrap_or_default() {
                    let _ = seller.send(());
                }
            }
            _ => {}
        }
    }
}

impl Shop {
    async fn serve(self, customer: NodeId, order: u8) {
        if !self.sold.lock().await.contains(&order) {
            self.copy(order).await;
            let mut sold = self.sold.lock().await;
            if !self.careful || !sold.contains(&order) {
                sold.insert(order);
                self.net.save(sold.clone());
                self.net.emit(Event::Sells(order));
            }
        }
        self.net.send(customer, Message::Sold(order));
    }

    /// Returns when the backup has the order.
    async fn copy(&self, order: u8) {
        loop {
            let (copied, has_copy) = oneshot::channel();
            self.waiting.lock().await.entry(order).or_default().push(copied);
            self.net.send(BACKUP, Message::Copy(order));
            if timeout(Duration::from_millis(100), has_copy).await.is_ok() {
                return;
            }
        }
    }
}

async fn backup(net: Net<Tickets>, mut copies: BTreeSet<u8>) {
    loop {
        if let (shop, Message::Copy(order)) = net.recv().await {
            copies.insert(order);
            net.save(copies.clone());
            net.send(shop, Message::Copied(order));
        }
    }
}

pub fn scenario(tickets: Tickets) -> Scenario<Async<Tickets>> {
    Async::scenario("tickets", tickets, 3)
        .names(&["customer", "shop", "backup"])
        .timer("timeouts", |_| true, TimerBound::Times(2))
        .faults(Faults { crashes: 1, restarts: 1, drops: 1, ..Faults::NONE })
        .may_crash([SHOP])
        .invariant(Invariant::history(
            "sold-once",
            "No ticket is sold twice.",
            BTreeSet::new(),
            sold_once,
        ))
        .goal(Goal::event("bought", "The customer gets a ticket.", |event| {
            matches!(event, Event::HasBought(_))
        }))
}

fn sold_once(
    sold: &mut BTreeSet<u8>,
    seen: &Observed<'_, Async<Tickets>>,
) -> splitbrain::InvariantResult {
    match seen {
        Observed::Event { event: Event::Sells(ticket), .. } if !sold.insert(*ticket) => {
            violated(format!("ticket {ticket} is sold again"))
        }
        _ => Ok(()),
    }
}

pub fn main() {
    scenario(Tickets { orders: 1, careful: true }).explore().assert_holds();
    scenario(Tickets { orders: 100, careful: true }).simulate(200, 1).assert_holds();
    scenario(Tickets { orders: 1, careful: false }).explore().assert_holds();
}
