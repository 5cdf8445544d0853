//! Cancellation: a branch of a `select!` receives a message and then processes it. If another
//! branch completes first, the future is dropped and the message is lost.
//!
//! A messenger could lose incoming messages this way:
//! <https://github.com/marmot-protocol/mdk/issues/712>.

use splitbrain::settings::TimerBound;
use splitbrain::{Invariant, NodeId, Nothing, Scenario, data, violated};
use splitbrain_async::tokio::{self, time::sleep};
use splitbrain_async::{Async, Net, Service};

use super::{assert_found, assert_holds, ms};

const SERVER: NodeId = NodeId(0);
const READER: NodeId = NodeId(1);

#[data(Copy, Saved)]
struct Messenger {
    fixed: bool,
}

#[data(Copy, Saved)]
enum Message {
    Payload,
    WhichKey,
    Key,
}

/// The reader has waited for a while, and is still there.
#[data(Copy)]
struct StillHere;

impl Service for Messenger {
    type Message = Message;
    type Input = Nothing;
    type Event = StillHere;
    /// Whether the message was read.
    type Memory = bool;

    async fn run(self, net: Net<Messenger>, _: bool) {
        match net.me() {
            SERVER => server(net).await,
            _ => reader(self, net).await,
        }
    }
}

async fn server(net: Net<Messenger>) {
    net.send(READER, Message::Payload);
    loop {
        if let (reader, Message::WhichKey) = net.recv().await {
            net.send(reader, Message::Key);
        }
    }
}

async fn reader(config: Messenger, net: Net<Messenger>) {
    loop {
        tokio::select! {
            () = read_next(&net), if !config.fixed => {}
            // Here only the receiving can be cancelled.
            (_, Message::Payload) = net.recv(), if config.fixed => read(&net).await,
            () = sleep(ms(100)) => net.emit(StillHere),
        }
    }
}

async fn read_next(net: &Net<Messenger>) {
    if let (_, Message::Payload) = net.recv().await {
        read(net).await;
    }
}

async fn read(net: &Net<Messenger>) {
    net.send(SERVER, Message::WhichKey);
    net.recv().await;
    net.save(true);
}

fn scenario(fixed: bool) -> Scenario<Async<Messenger>> {
    Async::scenario("messenger", Messenger { fixed }, 2)
        .names(&["server", "reader"])
        .timer("timeouts", |_| true, TimerBound::Times(2))
        .invariant(Invariant::quiescent(
            "messages-are-read",
            "Once no message is in flight, the message has been read.",
            |_, nodes| {
                if *nodes[1].state.disk() { Ok(()) } else { violated("the message was not read") }
            },
        ))
}

#[test]
fn a_cancelled_branch_loses_a_message() {
    assert_found(&scenario(false), "messages-are-read", 4);
    assert_holds(&scenario(true));
}
