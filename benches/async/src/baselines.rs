//! Two workloads that do little but send messages. Like the shop, they are compiled for each
//! simulator that runs them.

use std::time::Duration;

use super::{Net, Node, tokio};
use crate::message::Message;
use crate::workload::{FOLLOWERS, HEARTBEATS, PINGS};
use tokio::time::{interval, timeout};

/// Any message will do.
const REQUEST: Message = Message::Copy(0);
const REPLY: Message = Message::Copied(0);

pub async fn ping(net: Net, peer: Node) {
    for _ in 0..PINGS {
        net.send(peer, REQUEST).await;
        net.recv().await;
    }
}

pub async fn pong(net: Net) {
    for _ in 0..PINGS {
        let (peer, _) = net.recv().await;
        net.send(peer, REPLY).await;
    }
}

pub async fn leader(net: Net, followers: [Node; FOLLOWERS.len()]) {
    let sends = async {
        let mut timer = interval(Duration::from_millis(50));
        for _ in 0..HEARTBEATS {
            timer.tick().await;
            for follower in followers {
                net.send(follower, REQUEST).await;
            }
        }
    };
    let receives = async {
        for _ in 0..HEARTBEATS * FOLLOWERS.len() as u64 {
            net.recv().await;
        }
    };
    tokio::join!(sends, receives);
}

pub async fn follower(net: Net) {
    for _ in 0..HEARTBEATS {
        let heartbeat = timeout(Duration::from_millis(200), net.recv()).await;
        let (leader, _) = heartbeat.expect("the election timer never fires");
        net.send(leader, REPLY).await;
    }
}
