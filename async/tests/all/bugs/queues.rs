//! A cycle of bounded channels: one task waits for capacity in a full channel, and its receiver
//! waits for something that only the first task can send.
//!
//! In a blockchain, the network, consensus and state sync waited for each other:
//! <https://github.com/diem/diem/issues/1189>.

use splitbrain::{Goal, NodeId, Nothing, Scenario, data};
use splitbrain_async::tokio::sync::mpsc;
use splitbrain_async::{Async, Net, Service, tokio};

use super::{assert_found, assert_holds};

const PROPOSER: NodeId = NodeId(0);
const VALIDATOR: NodeId = NodeId(1);

#[data(Copy, Saved)]
struct Chain {
    fixed: bool,
}

#[data(Copy, Saved)]
enum Message {
    Block(u8),
    Need(u8),
    Part(u8),
}

impl Service for Chain {
    type Message = Message;
    type Input = Nothing;
    /// The number of a block that is committed.
    type Event = u8;
    type Memory = ();

    async fn run(self, net: Net<Chain>, (): ()) {
        match net.me() {
            PROPOSER => proposer(net).await,
            _ => validator(self, net).await,
        }
    }
}

async fn proposer(net: Net<Chain>) {
    for block in 1..=3 {
        net.send(VALIDATOR, Message::Block(block));
    }
    loop {
        if let (validator, Message::Need(block)) = net.recv().await {
            net.send(validator, Message::Part(block));
        }
    }
}

async fn validator(config: Chain, net: Net<Chain>) {
    let capacity = if config.fixed { 3 } else { 1 };
    let (blocks, block_rx) = mpsc::channel(capacity);
    let (parts, part_rx) = mpsc::channel(capacity);
    tokio::spawn(commit(net.clone(), block_rx, part_rx));
    loop {
        match net.recv().await {
            (_, Message::Block(block)) => blocks.send(block).await.unwrap(),
            (_, Message::Part(block)) => parts.send(block).await.unwrap(),
            (_, Message::Need(_)) => {}
        }
    }
}

async fn commit(net: Net<Chain>, mut blocks: mpsc::Receiver<u8>, mut parts: mpsc::Receiver<u8>) {
    while let Some(block) = blocks.recv().await {
        net.send(PROPOSER, Message::Need(block));
        parts.recv().await;
        net.emit(block);
    }
}

fn scenario(fixed: bool) -> Scenario<Async<Chain>> {
    Async::scenario("chain", Chain { fixed }, 2)
        .names(&["proposer", "validator"])
        .goal(Goal::event("committed", "The last block is committed.", |block| *block == 3))
}

#[test]
fn tasks_that_fill_each_others_channels_wait_forever() {
    assert_found(&scenario(false), "tasks-go-on", 3);
    assert_holds(&scenario(true));
}
