//! The service on madsim, over its UDP sockets.

#[path = "tickets.rs"]
mod tickets;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use madsim::runtime::Runtime;
use madsim_tokio as tokio;
use madsim_tokio::net::UdpSocket;

use crate::message::Message;
use crate::watcher::Watcher;
use crate::{RunResult, ShopConfig};

type Node = SocketAddr;

#[derive(Clone)]
struct Net {
    socket: Arc<UdpSocket>,
    watcher: Watcher,
}

impl Net {
    async fn bind(me: Node, watcher: Watcher) -> Net {
        let socket = UdpSocket::bind(me).await.expect("the port is free");
        Net { socket: Arc::new(socket), watcher }
    }

    async fn send(&self, to: Node, message: Message) {
        self.socket.send_to(to, &message.to_bytes()).await.expect("the node is known");
    }

    async fn recv(&self) -> (Node, Message) {
        let mut bytes = [0; Message::LENGTH];
        let (_, from) = self.socket.recv_from(&mut bytes).await.expect("the socket is open");
        self.watcher.receives();
        (from, Message::from_bytes(bytes))
    }

    fn sells(&self, ticket: u16) {
        self.watcher.sells(ticket);
    }
}

/// Simulates one run.
pub fn run(ShopConfig { orders, rechecks }: ShopConfig, seed: u64) -> RunResult {
    let mut config = madsim::Config::default();
    config.net.packet_loss_rate = 0.05;
    config.net.send_latency = Duration::from_millis(1)..Duration::from_millis(100);
    let runtime = Runtime::with_seed_and_config(seed, config);
    let [customer, shop, backup] = [1, 2, 3].map(|last| Node::from(([10, 0, 0, last], 700)));
    let create_node =
        |name: &str, address: Node| runtime.create_node().name(name).ip(address.ip()).build();
    let watcher = Watcher::default();
    let observer = watcher.clone();
    runtime.block_on(async {
        let net = Net::bind(shop, watcher.clone());
        create_node("shop", shop)
            .spawn(async move { tickets::shop(net.await, backup, rechecks).await });
        let net = Net::bind(backup, watcher.clone());
        create_node("backup", backup).spawn(async move { tickets::backup(net.await).await });
        let net = Net::bind(customer, watcher.clone());
        let customer_task = create_node("customer", customer)
            .spawn(async move { tickets::customer(net.await, shop, orders).await });
        tokio::select! {
            bought = customer_task => bought.expect("the customer does not fail"),
            () = watcher.alarm() => {}
        }
    });
    observer.result()
}
