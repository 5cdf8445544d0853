//! chitchat, as published, over its own UDP transport.

mod cluster;

use std::net::SocketAddr;

use chitchat::{ChitchatConfig, ChitchatId, ProtocolVersion};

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
        protocol_version: ProtocolVersion::V0,
    }
}

#[test]
fn members_agree_and_converge_despite_faults() {
    campaign::simulate(&cluster::random_edits(), 30).assert_holds();
}

#[test]
fn a_deletion_is_safe_in_every_schedule() {
    campaign::explore(&cluster::one_deletion()).assert_holds();
}
