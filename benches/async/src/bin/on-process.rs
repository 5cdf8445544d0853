//! The workloads on `splitbrain-process`, over tokio's own UDP sockets.
//!
//! This is a separate executable because madsim replaces some of the same functions of libc. The
//! benchmark runs it once for each measurement. It prints the number of delivered messages, and
//! whether a ticket was sold twice.

#[path = "../baselines.rs"]
mod baselines;
#[path = "../message.rs"]
mod message;
#[path = "../tickets.rs"]
mod tickets;
#[path = "../workload.rs"]
mod workload;

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;

use ::tokio;
use splitbrain::engine::NoObserver;
use splitbrain::simulate::{Campaign, Latency, Plan, Plans, SimulationConfig, simulate};
use splitbrain::{Invariant, NodeId, Nothing, Observed, Units, data, violated};
use splitbrain_process::{Host, Output, Process, Program};
use tokio::net::UdpSocket;

use crate::message::Message;
use crate::workload::{FOLLOWERS, PORT};

type Node = SocketAddr;

#[data(Copy, Saved)]
enum Workload {
    Shop { orders: u16, rechecks: bool },
    PingPong,
    Heartbeats,
}

impl Program for Workload {
    type Input = Nothing;
    /// A ticket that is sold.
    type Event = u16;

    // turmoil gives each host the same kind of runtime.
    #[tokio::main(flavor = "current_thread")]
    async fn run(self, host: Host<Self>) {
        let socket = UdpSocket::bind(("0.0.0.0", PORT)).await.expect("the port is free");
        let net = Net { socket: Arc::new(socket), host: host.clone() };
        let node = |name: &str| {
            let index =
                host.names().iter().position(|known| known == name).expect("the host is known");
            Node::from((host.address(NodeId::at(index)), PORT))
        };
        match (self, host.name()) {
            (Workload::Shop { orders, .. }, "customer") => {
                tickets::customer(net, node("shop"), orders).await;
            }
            (Workload::Shop { rechecks, .. }, "shop") => {
                tickets::shop(net, node("backup"), rechecks).await;
            }
            (Workload::Shop { .. }, _) => tickets::backup(net).await,
            (Workload::PingPong, "ping") => baselines::ping(net, node("pong")).await,
            (Workload::PingPong, _) => baselines::pong(net).await,
            (Workload::Heartbeats, "leader") => baselines::leader(net, FOLLOWERS.map(node)).await,
            (Workload::Heartbeats, _) => baselines::follower(net).await,
        }
    }
}

#[derive(Clone)]
struct Net {
    socket: Arc<UdpSocket>,
    host: Host<Workload>,
}

impl Net {
    async fn send(&self, to: Node, message: Message) {
        self.socket.send_to(&message.to_bytes(), to).await.expect("the host is known");
    }

    async fn recv(&self) -> (Node, Message) {
        let mut bytes = [0; Message::LENGTH];
        let (_, from) = self.socket.recv_from(&mut bytes).await.expect("the socket is open");
        (from, Message::from_bytes(bytes))
    }

    fn sells(&self, ticket: u16) {
        self.host.emit(ticket);
    }
}

fn once(
    sold: &mut BTreeSet<u16>,
    observed: &Observed<'_, Process<Workload>>,
) -> splitbrain::InvariantResult {
    match observed {
        Observed::Event { event: Output::Event(ticket), .. } if !sold.insert(*ticket) => {
            violated(format!("ticket {ticket} is sold again"))
        }
        _ => Ok(()),
    }
}

fn main() {
    const USAGE: &str =
        "usage: on-process SEED RUNS (ping-pong | heartbeats | shop ORDERS CAREFUL)";
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let [seed, runs, workload @ ..] = &arguments[..] else { panic!("{USAGE}") };
    let uniform = |max: u64| Latency::Uniform { least: 1.ms(), most: max.ms() };
    let (workload, hosts, latency, loss) = match workload {
        ["shop", orders, rechecks] => {
            let orders = orders.parse().expect(USAGE);
            let rechecks = rechecks.parse().expect(USAGE);
            let hosts = vec!["customer", "shop", "backup"];
            (Workload::Shop { orders, rechecks }, hosts, uniform(100), 50_000)
        }
        ["ping-pong"] => (Workload::PingPong, vec!["ping", "pong"], Latency::Constant(1.ms()), 0),
        ["heartbeats"] => {
            (Workload::Heartbeats, [&["leader"], &FOLLOWERS[..]].concat(), uniform(5), 0)
        }
        _ => panic!("{USAGE}"),
    };
    let invariant =
        Invariant::history("sold-once", "No ticket is sold twice.", BTreeSet::new(), once);
    let scenario = Process::scenario("bench", workload, &hosts)
        .simulation(SimulationConfig::default().repeats(false))
        .invariant(invariant);
    let plans = Plans::Given(Box::new(Plan { latency, loss, ..Plan::fault_free(1_000_000.s()) }));
    let runs = runs.parse().expect(USAGE);
    let seed = seed.parse().expect(USAGE);
    let campaign = Campaign { plans, ..Campaign::new(runs, seed) };
    let simulation = simulate(&scenario, &campaign, &mut NoObserver).expect("the plan fits");
    assert_eq!(simulation.cut_short, 0, "every run finishes");
    let sold_twice = match &simulation.failure {
        Some(failure) => {
            assert_eq!(failure.violation.invariant, "sold-once", "{:?}", failure.violation);
            true
        }
        None => {
            assert_eq!(simulation.runs, runs, "{:?}", simulation.evidence);
            false
        }
    };
    println!("{} {sold_twice}", simulation.tally.delivered);
}
