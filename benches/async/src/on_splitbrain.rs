//! The service on splitbrain.

#[path = "tickets.rs"]
mod tickets;

use std::collections::BTreeSet;

use splitbrain::engine::NoObserver;
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{
    Campaign, FaultKinds, Latency, Plan, Plans, SimulationConfig, simulate,
};
use splitbrain::{Faults, Invariant, NodeId, Nothing, Observed, Scenario, Units, data, violated};
use splitbrain_async::{Async, Service, tokio};

use crate::message::Message;
use crate::{RunResult, ShopConfig};

type Node = NodeId;

const SHOP: NodeId = NodeId(1);
const BACKUP: NodeId = NodeId(2);

#[data(Copy, Saved)]
struct Tickets {
    orders: u16,
    rechecks: bool,
}

#[data(Copy)]
struct Sells(u16);

impl Service for Tickets {
    type Message = Message;
    type Input = Nothing;
    type Event = Sells;
    type Memory = ();

    async fn run(self, net: splitbrain_async::Net<Tickets>, (): ()) {
        match net.me() {
            SHOP => tickets::shop(Net(net), BACKUP, self.rechecks).await,
            BACKUP => tickets::backup(Net(net)).await,
            _ => tickets::customer(Net(net), SHOP, self.orders).await,
        }
    }
}

#[derive(Clone)]
struct Net(splitbrain_async::Net<Tickets>);

impl Net {
    async fn send(&self, to: Node, message: Message) {
        self.0.send(to, message);
    }

    async fn recv(&self) -> (Node, Message) {
        self.0.recv().await
    }

    fn sells(&self, ticket: u16) {
        self.0.emit(Sells(ticket));
    }
}

fn once(
    sold: &mut BTreeSet<u16>,
    observed: &Observed<'_, Async<Tickets>>,
) -> splitbrain::InvariantResult {
    match observed {
        Observed::Event { event: Sells(ticket), .. } if !sold.insert(*ticket) => {
            violated(format!("ticket {ticket} is sold again"))
        }
        _ => Ok(()),
    }
}

fn scenario(ShopConfig { orders, rechecks }: ShopConfig) -> Scenario<Async<Tickets>> {
    let lossy = FaultKinds { loss: true, ..FaultKinds::NONE };
    Async::scenario("tickets", Tickets { orders, rechecks }, 3)
        .simulation(SimulationConfig::default().fault_kinds(lossy).repeats(false))
        .invariant(Invariant::history(
            "sold-once",
            "No ticket is sold twice.",
            BTreeSet::new(),
            once,
        ))
}

/// Simulates one run.
pub fn run(config: ShopConfig, seed: u64) -> RunResult {
    runs(config, seed, 1)
}

/// Simulates the given number of runs, and stops early if a ticket is sold twice.
pub fn runs(config: ShopConfig, seed: u64, runs: u64) -> RunResult {
    let network = Plan {
        latency: Latency::Uniform { least: 1.ms(), most: 100.ms() },
        loss: 50_000,
        ..Plan::fault_free(1_000_000.s())
    };
    let campaign = Campaign { plans: Plans::Given(Box::new(network)), ..Campaign::new(runs, seed) };
    let simulation =
        simulate(&scenario(config), &campaign, &mut NoObserver).expect("the plan fits");
    RunResult { delivered: simulation.tally.delivered, sold_twice: simulation.failure.is_some() }
}

/// Simulates as a test does: with random network settings, and shrinking the first failure.
pub fn test(config: ShopConfig, seed: u64, runs: u64) -> bool {
    scenario(config).simulate(runs, seed).counterexample.is_some()
}

/// Searches every schedule with at most two timeouts and one lost message.
pub fn search(config: ShopConfig) -> bool {
    let scenario = scenario(config)
        .timer("timeouts", |_| true, TimerBound::Times(2))
        .faults(Faults { drops: 1, ..Faults::NONE });
    scenario.explore().counterexample.is_some()
}
