//! The effect of each kind of network, measured by what beacons receive and how late.

use splitbrain::simulate::{
    Fault, Latency, Link, Loss, Network, Plan, SpecialLink, TimedFault, Topology, run,
};
use splitbrain::{Links, NodeId, Scenario, Span, Units};
use test_support::protocols::beacon::{Beacon, beacons, fault_free};
use test_support::protocols::executed::{Executed, executed, receives_goal, with_faults};

const A: NodeId = NodeId(0);
const B: NodeId = NodeId(1);

fn link(millis: u64) -> Link {
    Link::with_latency(Latency::Constant(millis.ms()))
}

fn network(topology: Topology, link: Link) -> Network {
    Network { topology, link, special: Vec::new() }
}

fn with_network(network: Network, plan: Plan) -> Plan {
    Plan { network: Some(network), ..plan }
}

/// Returns the delay of the first forty numbers, which must all be equally late.
fn late(executed: &Executed, from: u8, to: u8) -> u32 {
    let late = executed.beats_late(NodeId(from), NodeId(to));
    let first = late.first().expect("something was heard").1;
    assert!(late.iter().take(40).all(|(_, late)| *late == first), "{from} to {to}: {late:?}");
    first
}

/// A link takes 12 ms and a beat 10 ms, so the delay in beats equals the number of links.
#[test]
fn messages_take_as_many_links_as_there_are_on_a_shortest_path() {
    for (topology, nodes, expected) in [
        (Topology::Mesh, 4, vec![(0, 1, 1), (0, 3, 1), (2, 1, 1)]),
        (Topology::Ring, 6, vec![(0, 1, 1), (0, 2, 2), (0, 3, 3), (0, 5, 1), (5, 1, 2)]),
        (Topology::Star(NodeId(2)), 5, vec![(2, 4, 1), (4, 2, 1), (0, 1, 2), (4, 3, 2)]),
        (Topology::Tree(2), 7, vec![(0, 2, 1), (3, 4, 2), (5, 0, 2), (3, 6, 4)]),
    ] {
        let plan = with_network(network(topology, link(12)), fault_free());
        let executed = executed(&beacons(nodes), &plan, 1);
        for (from, to, links) in expected {
            assert_eq!(late(&executed, from, to), links, "{plan}: {from} to {to}");
        }
        assert_eq!(executed.outcome.tally.cut + executed.outcome.tally.lost, 0);
    }
}

#[test]
fn racks_regions_and_special_links_have_latencies_of_their_own() {
    let (datacentre, between) = (Box::new(link(25)), Box::new(link(55)));
    let racks = Topology::Racks { nodes: 2, racks: 2, datacentre, between };
    let regions = Topology::Regions(vec![vec![0.ms(), 30.ms()], vec![50.ms(), 0.ms()]]);
    let mut slow_link = network(Topology::Mesh, link(1));
    slow_link.special.push(SpecialLink { from: A, to: B, link: link(45) });
    for (network, nodes, expected) in [
        (network(racks, link(1)), 5, vec![(0, 1, 0), (0, 3, 2), (3, 4, 5), (4, 0, 5)]),
        (network(regions, link(1)), 4, vec![(0, 2, 0), (0, 1, 3), (1, 0, 5), (3, 2, 5)]),
        (slow_link, 3, vec![(0, 1, 4), (1, 0, 0), (0, 2, 0)]),
    ] {
        let plan = with_network(network, fault_free());
        let executed = executed(&beacons(nodes), &plan, 1);
        for (from, to, beats) in expected {
            assert_eq!(late(&executed, from, to), beats, "{plan}: {from} to {to}");
        }
    }
}

/// A cut from 95 to 305 ms drops beats 10 to 30, as it does without a topology.
#[test]
fn a_cut_on_its_route_drops_a_message_but_a_crashed_node_does_not() {
    let five = |topology| network(topology, link(1));
    let cut = vec![(10, 30)];
    for (topology, fault, expected) in [
        // n2 is reached by n1.
        (Topology::Ring, Fault::Isolate(B), vec![(0, 2, &cut), (2, 0, &cut), (0, 1, &cut)]),
        (Topology::Ring, Fault::OneWay { from: A, to: B }, vec![(0, 1, &cut), (0, 2, &cut)]),
        (Topology::Ring, Fault::OneWay { from: A, to: NodeId(2) }, vec![(0, 2, &cut)]),
        (Topology::Star(B), Fault::Isolate(B), vec![(0, 2, &cut), (3, 4, &cut), (1, 4, &cut)]),
        (Topology::Tree(2), Fault::Split(vec![A]), vec![(3, 2, &cut), (0, 1, &cut), (5, 3, &cut)]),
    ] {
        let plan = with_network(five(topology), with_faults(&[(95, 210, fault)]));
        let executed = executed(&beacons(6), &plan, 1);
        for (from, to, gap) in expected {
            assert_eq!(&executed.missing(NodeId(from), NodeId(to)), gap, "{plan}: {from} to {to}");
        }
        assert_eq!(executed.outcome.tally.lost, 0);
    }
    for (topology, fault, intact) in [
        (Topology::Ring, Fault::Isolate(B), (0, 4)),
        (Topology::Ring, Fault::OneWay { from: A, to: B }, (2, 0)),
        (Topology::Ring, Fault::OneWay { from: A, to: NodeId(2) }, (0, 1)),
        (Topology::Star(B), Fault::Isolate(A), (3, 4)),
        (Topology::Tree(2), Fault::Split(vec![A]), (3, 4)),
        // The network routes messages even through a node that is down.
        (Topology::Ring, Fault::Crash(B), (0, 2)),
        (Topology::Ring, Fault::Pause(B), (0, 2)),
    ] {
        let plan = with_network(five(topology), with_faults(&[(95, 210, fault)]));
        let executed = executed(&beacons(6), &plan, 1);
        assert_eq!(executed.missing(NodeId(intact.0), NodeId(intact.1)), [], "{plan}");
    }
}

#[test]
fn a_link_with_low_bandwidth_queues_what_it_cannot_carry() {
    // The link carries 50 messages a second and gets 100, so each is 10 ms later than the one
    // before.
    let narrow = Link { per_second: 50, ..link(1) };
    let run_with =
        |link| executed(&beacons(2), &with_network(network(Topology::Mesh, link), fault_free()), 1);
    let executed = run_with(narrow);
    let expected: Vec<(u32, u32)> = (1..=40).map(|number| (number, number + 1)).collect();
    assert_eq!(executed.beats_late(A, B)[..40], expected);
    assert_eq!(executed.missing(A, B).len(), 1, "the last ones are still in the queue");
    let wide = run_with(Link { per_second: 500, ..link(1) });
    assert_eq!((late(&wide, 0, 1), wide.missing(A, B)), (0, vec![]));
}

fn long_running() -> Scenario<Beacon> {
    let mut scenario = beacons(2);
    scenario.protocol.beats = 2_000;
    scenario
}

#[test]
fn bursts_lose_many_in_a_row_and_independent_loss_one_by_one() {
    let bursty = Loss::Bursty { begins: 20_000, ends: 200_000, within: 1_000_000, between: 0 };
    for (loss, lost_in_a_row) in [(bursty, 4.0..7.0), (Loss::Independent(91_000), 1.0..1.3)] {
        let lossy = network(Topology::Mesh, Link { loss, ..link(1) });
        let plan = with_network(lossy, Plan { stormy: 21.s(), ..fault_free() });
        let executed = executed(&long_running(), &plan, 1);
        let gaps = executed.missing(A, B);
        let lost: u32 = gaps.iter().map(|(first, last)| last - first + 1).sum();
        assert!((120..250).contains(&lost), "one in eleven of 2000 on average, not {lost}");
        let in_a_row = f64::from(lost) / gaps.len() as f64;
        assert!(lost_in_a_row.contains(&in_a_row), "{in_a_row} in a row: {gaps:?}");
        assert!(executed.outcome.tally.lost >= u64::from(lost) && executed.outcome.tally.cut == 0);
    }
}

#[test]
fn links_duplicate_and_reorder_messages_unless_they_are_fifo() {
    let latency = Latency::Uniform { least: 0.ms(), most: 60.ms() };
    for topology in [Topology::Mesh, Topology::Ring] {
        for fifo in [false, true] {
            let link = Link { duplication: 200_000, fifo, ..Link::with_latency(latency.clone()) };
            let plan = with_network(network(topology.clone(), link), fault_free());
            for links in [Links::Unordered, Links::Set, Links::Fifo] {
                let executed = executed(&beacons(4).links(links), &plan, 1);
                let received = executed.received(NodeId(2), A);
                let duplicated = executed.outcome.tally.duplicated;
                let in_order = fifo || links == Links::Fifo;
                assert_eq!(received.is_sorted(), in_order, "{plan}, {links:?}: {received:?}");
                assert_eq!(duplicated == 0, fifo, "{plan}, {links:?}: {duplicated} doubled");
                assert_eq!(executed.missing(A, NodeId(2)), [], "what arrives twice arrives");
            }
        }
    }
}

#[test]
fn a_run_on_each_network_is_the_same_whether_it_is_recorded_or_not() {
    let faults = [(95, 210, Fault::Pause(B)), (395, 50, Fault::Isolate(A))];
    for name in Network::PRESETS {
        let network = Network::preset(name).expect("it is listed");
        let plan = with_network(network, with_faults(&faults));
        for links in [Links::Unordered, Links::Set, Links::Fifo] {
            let scenario = beacons(5).links(links);
            let recorded = executed(&scenario, &plan, 5).outcome;
            assert_eq!(run(&scenario, &plan, 5), recorded, "{name}");
            assert_ne!(run(&scenario, &plan, 6).digest, recorded.digest, "{name}");
        }
    }
}

#[test]
fn a_network_that_loses_everything_loses_nothing_after_faults_stop() {
    let lossy = Link { loss: Loss::Independent(1_000_000), ..link(1) };
    let mut scenario = beacons(2);
    let config =
        scenario.simulation_config().clone().lasts(500.ms(), 400.ms()).progress(receives_goal());
    scenario = scenario.simulation(config);
    let plan =
        with_network(network(Topology::Mesh, lossy), Plan { stormy: 500.ms(), ..fault_free() });
    let executed = executed(&scenario, &plan, 1);
    assert_eq!(executed.outcome.violation, None);
    assert_eq!(executed.missing(A, B)[0], (1, 49));
    assert!(executed.outcome.lasted < 520.ms(), "the first beat after it is heard");
}

#[test]
fn slow_faults_slow_each_link_of_a_route() {
    let slow_node = Fault::SlowNode { node: NodeId(2), times: 16 };
    let slow_link = |from, to| Fault::SlowLink { from: NodeId(from), to: NodeId(to), times: 16 };
    for (fault, expected) in [
        (slow_node, vec![(0, 1, 0), (1, 2, 1), (1, 3, 3), (0, 4, 0), (0, 3, 3)]),
        (slow_link(1, 2), vec![(0, 1, 0), (1, 2, 1), (0, 2, 1), (2, 1, 0), (1, 3, 1)]),
        // The two nodes have no direct link, so every link between them is slow for their messages.
        (slow_link(0, 3), vec![(0, 3, 4), (0, 1, 0), (0, 2, 0), (1, 3, 0), (3, 0, 0)]),
    ] {
        let faults = vec![TimedFault { at: Span::ZERO, lasts: 2.s(), fault }];
        let plan = with_network(network(Topology::Ring, link(1)), Plan { faults, ..fault_free() });
        let executed = executed(&beacons(6), &plan, 1);
        for (from, to, beats) in expected {
            assert_eq!(late(&executed, from, to), beats, "{plan}: {from} to {to}");
        }
    }
}
