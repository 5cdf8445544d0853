//! A lost wake-up: a task reads a state, and only later starts to wait for a change. A change in
//! between does not wake it.
//!
//! Compaction in a storage server waited forever this way:
//! <https://github.com/neondatabase/neon/pull/11047>.

use std::sync::Arc;

use splitbrain::{Invariant, NodeId, Nothing, Scenario, data, violated};
use splitbrain_async::tokio::sync::{mpsc, watch};
use splitbrain_async::{Async, Net, Service, tokio};

use super::{assert_found, assert_holds};

const CONTROLLER: NodeId = NodeId(0);
const KEEPER: NodeId = NodeId(1);

#[data(Copy, Saved)]
struct Storage {
    fixed: bool,
}

#[data(Copy, Saved)]
enum Message {
    Activate,
    GetPlan,
    Plan,
}

impl Service for Storage {
    type Message = Message;
    type Input = Nothing;
    type Event = Nothing;
    /// Whether it compacts.
    type Memory = bool;

    async fn run(self, net: Net<Storage>, _: bool) {
        match net.me() {
            CONTROLLER => controller(net).await,
            _ => keeper(self, net).await,
        }
    }
}

async fn controller(net: Net<Storage>) {
    net.send(KEEPER, Message::Activate);
    loop {
        if let (keeper, Message::GetPlan) = net.recv().await {
            net.send(keeper, Message::Plan);
        }
    }
}

async fn keeper(config: Storage, net: Net<Storage>) {
    let active = Arc::new(watch::Sender::new(false));
    let (plan_tx, plan_rx) = mpsc::unbounded_channel();
    tokio::spawn(compact(config, net.clone(), active.clone(), plan_rx));
    loop {
        match net.recv().await {
            (_, Message::Activate) => {
                active.send_replace(true);
            }
            (_, Message::Plan) => plan_tx.send(()).unwrap(),
            (_, Message::GetPlan) => {}
        }
    }
}

async fn compact(
    config: Storage,
    net: Net<Storage>,
    active: Arc<watch::Sender<bool>>,
    mut plan_rx: mpsc::UnboundedReceiver<()>,
) {
    let too_early = !*active.borrow();
    net.send(CONTROLLER, Message::GetPlan);
    plan_rx.recv().await;
    if config.fixed {
        active.subscribe().wait_for(|is_active| *is_active).await.unwrap();
    } else if too_early {
        // This marks the current value as seen.
        active.subscribe().changed().await.unwrap();
    }
    net.save(true);
}

fn scenario(fixed: bool) -> Scenario<Async<Storage>> {
    Async::scenario("storage", Storage { fixed }, 2).names(&["controller", "keeper"]).invariant(
        Invariant::quiescent(
            "an-active-keeper-compacts",
            "Once no message is in flight, the keeper compacts.",
            |_, nodes| if *nodes[1].state.disk() { Ok(()) } else { violated("it has not begun") },
        ),
    )
}

#[test]
fn a_change_before_the_wait_is_missed() {
    assert_found(&scenario(false), "an-active-keeper-compacts", 3);
    assert_holds(&scenario(true));
}
