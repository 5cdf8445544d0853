//! Shows new bugs of published crates without splitbrain. Each test asserts the wrong behaviour.

use std::time::Duration;

use splitbrain_adapters::viewstamped::plain::Cluster;
use splitbrain_adapters::viewstamped::server::{Payload, Server};

fn deliver(cluster: &mut Cluster, link: (usize, usize), is_wanted: fn(&Payload) -> bool) {
    let mut in_flight = cluster.in_flight.iter();
    let index = in_flight.position(|(from, to, it)| (*from, *to) == link && is_wanted(it));
    cluster.deliver(index.expect("such a message is in flight"));
}

fn request_during_a_view_change() -> Cluster {
    let mut cluster = Cluster::default();
    cluster.call(0, |server| server.request(1));
    cluster.call(1, Server::idle);
    cluster.call(1, |server| server.request(2));
    cluster
}

#[test]
fn viewstamped_replicas_commit_different_requests() {
    let cluster = &mut request_during_a_view_change();
    deliver(cluster, (0, 2), |it| matches!(it, Payload::Prepare(_)));
    deliver(cluster, (2, 0), |it| matches!(it, Payload::PrepareOk(_)));
    for link in [(1, 0), (0, 1)] {
        deliver(cluster, link, |it| matches!(it, Payload::StartViewChange(_)));
    }
    for link in [(0, 1), (1, 1)] {
        deliver(cluster, link, |it| matches!(it, Payload::DoViewChange(_)));
    }
    assert_eq!([0, 1].map(|me| cluster.servers[me].applied()), [[1], [2]]);
}

/// It needs overflow checks.
#[test]
#[cfg(debug_assertions)]
#[should_panic(expected = "overflow")]
fn viewstamped_overflows_when_it_truncates_a_log_without_commits() {
    deliver(&mut request_during_a_view_change(), (1, 0), |it| matches!(it, Payload::Prepare(_)));
}

#[test]
#[should_panic(expected = "unwrap_err")]
fn cola_panics_at_a_duplicate_of_a_backlogged_deletion() {
    let mut writer = cola::Replica::new(1, 2);
    let mut reader = writer.fork(2);
    let _delayed = writer.inserted(1, 1);
    let deletion = writer.deleted(0..2);
    for _ in 0..2 {
        assert_eq!(reader.integrate_deletion(&deletion), []);
    }
}

#[test]
fn cola_needs_two_passes_for_the_insertions_that_are_ready() {
    let mut first = cola::Replica::new(2, 0);
    let (mut second, mut reader) = (first.fork(1), first.fork(3));
    let (a, b) = (first.inserted(0, 1), first.inserted(1, 1));
    assert_eq!([&a, &b].map(|it| second.integrate_insertion(it)), [Some(0), Some(1)]);
    let c = second.inserted(2, 1);

    assert_eq!([c, b, a].map(|it| reader.integrate_insertion(&it)), [None, None, Some(0)]);
    assert_eq!([(); 2].map(|()| reader.backlogged_insertions().count()), [1, 1]);
}

#[test]
fn renet_disconnects_a_peer_that_has_read_every_message() {
    let channel = u8::from(renet::DefaultChannel::ReliableUnordered);
    let [mut sender, mut receiver] = [(); 2].map(|()| renet::RenetClient::new(Default::default()));
    let mut rounds = 0;
    while receiver.disconnect_reason().is_none() && rounds < 200 {
        rounds += 1;
        sender.send_message(channel, vec![0; 8]);
        let _lost = sender.get_packets_to_send();
        sender.send_message(channel, vec![0; 48_000]);

        // Nothing is acknowledged in between, so all is sent twice. One repeated slice is lost.
        for lost in [0, 1] {
            for packet in sender.get_packets_to_send().iter().skip(lost) {
                receiver.process_packet(packet);
            }
            while receiver.receive_message(channel).is_some() {}
            sender.update(Duration::from_millis(300));
            receiver.update(Duration::from_millis(300));
        }
        receiver.get_packets_to_send().iter().for_each(|packet| sender.process_packet(packet));
    }
    assert_eq!(rounds, 110);
}

#[test]
fn equal_dson_arrays_have_different_first_elements() {
    use dson::crdts::mvreg::MvRegValue;
    use dson::transaction::ArrayTransaction;
    use dson::{CausalDotStore, Identifier, OrArray};

    let differ = || {
        let mut stores = [(); 2].map(|()| CausalDotStore::<OrArray>::default());
        let deltas = [0, 1].map(|me: u8| {
            let store = &mut stores[usize::from(me)];
            let mut transaction = ArrayTransaction::new(store, Identifier::new(me, 0));
            transaction.insert_register(0, MvRegValue::U64(me.into()));
            transaction.commit().0
        });
        for (store, delta) in stores.iter_mut().rev().zip(deltas) {
            store.join_or_replace_with(delta.store, &delta.context);
        }
        assert_eq!(stores[0], stores[1]);
        stores[0].store.get(0) != stores[1].store.get(0)
    };
    // The order of a hash map decides, so they differ in about half of the attempts.
    assert!((0..100).any(|_| differ()));
}

#[test]
fn a_crdts_map_restores_an_overwritten_value() {
    use crdts::{CmRDT, CvRDT, MVReg, Map};
    type Registers = Map<u8, MVReg<u8, u8>, u8>;

    let write = |map: &mut Registers, me, value| {
        let context = map.read_ctx().derive_add_ctx(me);
        map.apply(map.update(0, context, |register, context| register.write(value, context)));
        map.clone()
    };
    let mut removed = write(&mut Map::new(), 0, 0);
    removed.apply(removed.rm(0, removed.get(&0).derive_rm_ctx()));

    let mut writer = removed.clone();
    let [older, newer] = [1, 2].map(|value| write(&mut writer, 1, value));
    removed.merge(newer);
    removed.merge(older);
    let values = |map: &Registers| map.get(&0).val.expect("the key").read().val.len();
    assert_eq!((values(&writer), values(&removed)), (1, 2));
}
