//! The scenarios that run unchanged with the affected releases and with the fixed ones.

#[path = "../chitchat/tests/cluster/mod.rs"]
pub mod cluster;
#[path = "../redb/tests/journal/mod.rs"]
pub mod journal;

use std::net::SocketAddr;

use chitchat::{ChitchatConfig, ChitchatId};

fn config(id: ChitchatId, seed: SocketAddr) -> ChitchatConfig {
    ChitchatConfig {
        listen_addr: id.gossip_advertise_addr,
        chitchat_id: id,
        cluster_id: "test".into(),
        gossip_interval: cluster::INTERVAL,
        seed_nodes: vec![seed.to_string()],
        failure_detector_config: Default::default(),
        marked_for_deletion_grace_period: cluster::GRACE_PERIOD,
        catchup_callback: None,
        extra_liveness_predicate: None,
    }
}
