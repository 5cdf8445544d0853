//! The workloads on turmoil, over its UDP sockets.

#[path = "baselines.rs"]
mod baselines;
#[path = "tickets.rs"]
mod tickets;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use ::tokio;
use turmoil::Sim;
use turmoil::net::UdpSocket;

use crate::message::Message;
use crate::watcher::Watcher;
use crate::workload::{FOLLOWERS, PORT};
use crate::{RunResult, ShopConfig};

type Node = SocketAddr;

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

/// Creates a simulation in which messages take from 1 ms to `longest` ms.
fn simulation(seed: u64, longest: u64, fail_rate: f64) -> Sim<'static> {
    let sim = turmoil::Builder::new()
        .rng_seed(seed)
        .simulation_duration(Duration::from_secs(1_000_000))
        .min_message_latency(Duration::from_millis(1))
        .max_message_latency(Duration::from_millis(longest))
        .fail_rate(fail_rate)
        .build();
    // Its latencies are exponential, cut off at the longest. With this curve their mean is that of
    // a uniform distribution.
    sim.set_message_latency_curve(1.594);
    sim
}

/// Simulates one run of the shop.
pub fn run(ShopConfig { orders, rechecks }: ShopConfig, seed: u64) -> RunResult {
    // A link that fails also loses its messages in flight: at this rate 5 % of the messages.
    let mut sim = simulation(seed, 100, 0.028);
    let watcher = Watcher::default();
    let observer = watcher.clone();
    sim.host("shop", move || {
        let watcher = watcher.clone();
        async move {
            tickets::shop(Net::bind(watcher).await, node("backup"), rechecks).await;
            Ok(())
        }
    });
    let watcher = observer.clone();
    sim.host("backup", move || {
        let watcher = watcher.clone();
        async move {
            tickets::backup(Net::bind(watcher).await).await;
            Ok(())
        }
    });
    let watcher = observer.clone();
    sim.client("customer", async move {
        tickets::customer(Net::bind(watcher).await, node("shop"), orders).await;
        Ok(())
    });
    while !observer.sold_twice() && !sim.step().expect("no host fails") {}
    observer.result()
}

/// Adds a host that the simulation waits for.
fn client(sim: &mut Sim<'_>, name: &str, watcher: &Watcher, run: impl AsyncFnOnce(Net) + 'static) {
    let watcher = watcher.clone();
    sim.client(name, async move {
        run(Net::bind(watcher).await).await;
        Ok(())
    });
}

pub fn ping_pong(seed: u64) -> RunResult {
    let mut sim = simulation(seed, 1, 0.0);
    let watcher = Watcher::default();
    client(&mut sim, "ping", &watcher, async |net| baselines::ping(net, node("pong")).await);
    client(&mut sim, "pong", &watcher, baselines::pong);
    sim.run().expect("no host fails");
    watcher.result()
}

pub fn heartbeats(seed: u64) -> RunResult {
    let mut sim = simulation(seed, 5, 0.0);
    let watcher = Watcher::default();
    let leader = async |net| baselines::leader(net, FOLLOWERS.map(node)).await;
    client(&mut sim, "leader", &watcher, leader);
    for name in FOLLOWERS {
        client(&mut sim, name, &watcher, baselines::follower);
    }
    sim.run().expect("no host fails");
    watcher.result()
}
