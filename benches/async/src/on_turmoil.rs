//! The service on turmoil, over its UDP sockets.

#[path = "tickets.rs"]
mod tickets;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use ::tokio;
use turmoil::net::UdpSocket;

use crate::message::Message;
use crate::watcher::Watcher;
use crate::{Seen, Work};

type Node = SocketAddr;

const PORT: u16 = 700;

#[derive(Clone)]
struct Net {
    socket: Arc<UdpSocket>,
    watcher: Watcher,
}

impl Net {
    async fn bind(watcher: Watcher) -> Net {
        let socket = UdpSocket::bind(("0.0.0.0", PORT)).await.expect("the port is free");
        Net { socket: Arc::new(socket), watcher }
    }

    async fn send(&self, to: Node, message: Message) {
        self.socket.send_to(&message.to_bytes(), to).await.expect("the host is known");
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

fn node(name: &str) -> Node {
    (turmoil::lookup(name), PORT).into()
}

/// Simulates one run.
pub fn run(Work { orders, careful }: Work, seed: u64) -> Seen {
    let mut sim = turmoil::Builder::new()
        .rng_seed(seed)
        .simulation_duration(Duration::from_secs(1_000_000))
        .min_message_latency(Duration::from_millis(1))
        .max_message_latency(Duration::from_millis(100))
        // A link that fails also loses its messages in flight: at this rate 5 % of the messages.
        .fail_rate(0.028)
        .build();
    // Its latencies are exponential, cut off at the longest. With this curve their mean is that of
    // a uniform distribution.
    sim.set_message_latency_curve(1.594);
    let watcher = Watcher::default();
    let seen = watcher.clone();
    sim.host("shop", move || {
        let watcher = watcher.clone();
        async move {
            tickets::shop(Net::bind(watcher).await, node("backup"), careful).await;
            Ok(())
        }
    });
    let watcher = seen.clone();
    sim.host("backup", move || {
        let watcher = watcher.clone();
        async move {
            tickets::backup(Net::bind(watcher).await).await;
            Ok(())
        }
    });
    let watcher = seen.clone();
    sim.client("customer", async move {
        tickets::customer(Net::bind(watcher).await, node("shop"), orders).await;
        Ok(())
    });
    while !seen.sold_twice() && !sim.step().expect("no host fails") {}
    seen.seen()
}
