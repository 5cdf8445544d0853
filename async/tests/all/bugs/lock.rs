//! A lock is held across an `.await`. Its holder waits for a response, and the task that would
//! deliver the response waits for the lock.
//!
//! The client of a service registry held the guard of a map during a remote call, and could hang:
//! <https://github.com/nacos-group/nacos-sdk-rust/issues/309>.

use std::sync::Arc;

use splitbrain::{Goal, NodeId, Scenario, To, data};
use splitbrain_async::tokio::sync::{Mutex, mpsc};
use splitbrain_async::{Async, Net, Service, tokio};

use super::{assert_found, assert_holds};

#[data(Copy, Saved)]
struct Replicas {
    fixed: bool,
}

#[data(Copy, Saved)]
enum Message {
    HowNew,
    SoNew(u8),
}

/// A client asks a replica to catch up with the other.
#[data(Copy, Saved)]
struct CatchUp;

impl Service for Replicas {
    type Message = Message;
    type Input = CatchUp;
    /// The version after catching up.
    type Event = u8;
    type Memory = ();

    async fn run(self, net: Net<Replicas>, (): ()) {
        let version = Arc::new(Mutex::new(net.me().0));
        let (response_tx, responses) = mpsc::unbounded_channel();
        tokio::spawn(catch_up(self, net.clone(), version.clone(), responses));
        loop {
            match net.recv().await {
                (other, Message::HowNew) => net.send(other, Message::SoNew(*version.lock().await)),
                (_, Message::SoNew(version)) => response_tx.send(version).unwrap(),
            }
        }
    }
}

async fn catch_up(
    config: Replicas,
    net: Net<Replicas>,
    version: Arc<Mutex<u8>>,
    mut responses: mpsc::UnboundedReceiver<u8>,
) {
    loop {
        let CatchUp = net.input().await;
        let request = async {
            net.broadcast(Message::HowNew);
            responses.recv().await.unwrap()
        };
        let (theirs, mut ours) = if config.fixed {
            (request.await, version.lock().await)
        } else {
            // The task that brings the answer may be waiting for this lock.
            let ours = version.lock().await;
            (request.await, ours)
        };
        *ours = theirs.max(*ours);
        net.emit(*ours);
    }
}

fn scenario(fixed: bool) -> Scenario<Async<Replicas>> {
    let script = |node| [(To::Node(NodeId(node)), CatchUp)];
    Async::scenario("replicas", Replicas { fixed }, 2)
        .client(script(0))
        .client(script(1))
        .goal(Goal::event("caught-up", "A replica has caught up.", |version| *version == 1))
}

#[test]
fn two_replicas_that_ask_each_other_wait_forever() {
    assert_found(&scenario(false), "tasks-go-on", 3);
    assert_holds(&scenario(true));
}
