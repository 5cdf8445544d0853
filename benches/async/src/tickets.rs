//! A shop that sells tickets, with a backup and a customer. It is compiled for each simulator: the
//! module around it has the simulator's own `tokio`, its `Net`, and the `Node`s that messages go
//! to.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use super::{Net, Node, tokio};
use crate::message::Message;
use tokio::sync::{Mutex, oneshot};
use tokio::time::timeout;

pub async fn customer(net: Net, shop: Node, orders: u16) {
    let mut bought = BTreeSet::new();
    for order in 0..orders {
        while !bought.contains(&order) {
            net.send(shop, Message::Buy(order)).await;
            let response = timeout(Duration::from_millis(200), net.recv()).await;
            if let Ok((_, Message::Sold(ticket))) = response {
                bought.insert(ticket);
            }
        }
    }
}

/// The state that the shop's tasks share.
#[derive(Clone)]
struct Shop {
    /// Whether it checks again that the ticket is unsold after waiting for its backup.
    rechecks: bool,
    net: Net,
    backup: Node,
    sold: Arc<Mutex<BTreeSet<u16>>>,
    /// The tasks that wait for the backup, by ticket.
    waiting: Arc<Mutex<BTreeMap<u16, Vec<oneshot::Sender<()>>>>>,
}

pub async fn shop(net: Net, backup: Node, rechecks: bool) {
    let shop = Shop { rechecks, net, backup, sold: Arc::default(), waiting: Arc::default() };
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
    async fn serve(self, customer: Node, order: u16) {
        if !self.sold.lock().await.contains(&order) {
            self.copy(order).await;
            let mut sold = self.sold.lock().await;
            if !self.rechecks || !sold.contains(&order) {
                sold.insert(order);
                self.net.sells(order);
            }
        }
        self.net.send(customer, Message::Sold(order)).await;
    }

    /// Returns when the backup has the order.
    async fn copy(&self, order: u16) {
        loop {
            let (copied, has_copy) = oneshot::channel();
            self.waiting.lock().await.entry(order).or_default().push(copied);
            self.net.send(self.backup, Message::Copy(order)).await;
            if timeout(Duration::from_millis(100), has_copy).await.is_ok() {
                return;
            }
        }
    }
}

pub async fn backup(net: Net) {
    let mut copies = BTreeSet::new();
    loop {
        if let (shop, Message::Copy(order)) = net.recv().await {
            copies.insert(order);
            net.send(shop, Message::Copied(order)).await;
        }
    }
}
