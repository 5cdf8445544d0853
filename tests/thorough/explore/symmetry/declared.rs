//! `Limits::symmetric` holds if symmetry is proved, is violated only if nodes behave differently, and
//! is inconclusive otherwise.

use std::collections::BTreeSet;

use splitbrain::data;
use splitbrain::engine::{Replay, replay};
use splitbrain::explore::{Exploration, Limits, Symmetry};
use splitbrain::settings::TimerBound;
use splitbrain::{
    Invariant, NodeId, Nodes, Omission, Outbox, Protocol, Scenario, To, Units, Verdict,
};
use test_support::effort;
use test_support::engine::{require, run_search};
use test_support::golden::pin;

/// Each node pings its peers and remembers who has answered.
#[data(Copy)]
enum Ping {
    /// One timer. A timeout picks the peer.
    Picks,
    /// One timeout picks a peer and only remembers it. The next one pings it.
    PicksAndWaits,
    /// A timer `Retry(peer)` for each peer.
    TimerPerPeer,
    /// Both: a timer for each peer, whose timeout picks any peer.
    TimerPerPeerAndPicks,
    /// As `TimerPerPeer`, but a timer holds the index of its peer.
    TimerPerIndex,
    /// As `Picks`, but a search tries only the first alternative.
    Samples,
    /// As `Picks`, but each node also remembers the lowest peer that answered, and never uses it.
    RemembersLowest,
    /// An input names the peer.
    AsAsked,
    /// As `Picks`, but nobody picks n2.
    NeverPicksLast,
    /// As `TimerPerPeer`, but n0 ignores the pings of n2.
    IgnoresOnePeer,
}

#[data(Copy)]
enum Timer {
    Any,
    Retry(NodeId),
    RetryIndex(u8),
}

#[data(Copy)]
enum Message {
    Ping,
    Pong,
}

#[data(Default)]
struct Pinger {
    answered: BTreeSet<NodeId>,
    remembered: Option<NodeId>,
}

impl Protocol for Ping {
    type State = Pinger;
    type Message = Message;
    type Timer = Timer;
    type Input = NodeId;
    type Event = ();

    fn start(&self, out: &mut Outbox<Self>) -> Pinger {
        for peer in out.peers() {
            let timer = match self {
                Ping::AsAsked => continue,
                Ping::TimerPerPeer | Ping::TimerPerPeerAndPicks | Ping::IgnoresOnePeer => {
                    Timer::Retry(peer)
                }
                Ping::TimerPerIndex => Timer::RetryIndex(peer.0),
                _ => Timer::Any,
            };
            out.set_timer(timer, 1.s());
        }
        Pinger::default()
    }

    fn on_input(&self, _: &mut Pinger, peer: NodeId, out: &mut Outbox<Self>) {
        out.send(peer, Message::Ping);
    }

    fn on_timeout(&self, node: &mut Pinger, timer: Timer, out: &mut Outbox<Self>) {
        out.set_timer(timer, 1.s());
        let mut peers: Vec<NodeId> = out.peers().collect();
        peers.retain(|peer| *self != Ping::NeverPicksLast || peer.0 != 2);
        let peer = match (self, timer) {
            (Ping::PicksAndWaits, _) => match node.remembered.take() {
                Some(peer) => peer,
                None => return node.remembered = Some(out.pick(&peers)),
            },
            (Ping::Samples, _) => peers[out.sample(2) as usize],
            (Ping::TimerPerPeerAndPicks, _) | (_, Timer::Any) => out.pick(&peers),
            (_, Timer::Retry(peer)) => peer,
            (_, Timer::RetryIndex(index)) => NodeId(index),
        };
        out.send(peer, Message::Ping);
    }

    fn on_message(&self, node: &mut Pinger, from: NodeId, m: Message, out: &mut Outbox<Self>) {
        match m {
            Message::Ping if *self == Ping::IgnoresOnePeer && (out.me().0, from.0) == (0, 2) => {}
            Message::Ping => out.send(from, Message::Pong),
            Message::Pong if *self == Ping::RemembersLowest => {
                node.remembered = Some(node.remembered.map_or(from, |lowest| lowest.min(from)));
            }
            Message::Pong => {
                node.answered.insert(from);
                out.cancel_timer(Timer::Retry(from));
            }
        }
    }
}

fn pings(ping: Ping, nodes: usize) -> Scenario<Ping> {
    Scenario::new("pings", ping, nodes).timer("pings", |_| true, TimerBound::Times(3))
}

fn declared<P: Protocol>(scenario: &Scenario<P>) -> Exploration<P> {
    let alike = scenario.node_ids().map(|node| node.to_string()).collect();
    run_search(scenario, &Limits { symmetric: alike, ..Limits::default() })
}

fn without_symmetry<P: Protocol>(scenario: &Scenario<P>) -> Exploration<P> {
    let limits = Limits { symmetry_from: Some(usize::MAX), ..Limits::default() };
    run_search(scenario, &limits)
}

const PROVABLE: [Ping; 4] =
    [Ping::Picks, Ping::PicksAndWaits, Ping::TimerPerPeer, Ping::TimerPerPeerAndPicks];

#[test]
fn picked_peers_and_timers_per_peer_are_proved_symmetric() {
    for (ping, nodes) in PROVABLE.into_iter().flat_map(|ping| [(ping, 3), (ping, 4)]) {
        let scenario = pings(ping, nodes);
        let reduced = declared(&scenario);
        let full = without_symmetry(&scenario);
        assert!(reduced.verdict.holds(), "{ping:?}, {nodes} nodes: {}", reduced.verdict);
        let counts = |explored: &Exploration<Ping>| {
            (explored.states, explored.transitions, explored.levels.clone())
        };
        assert_eq!(counts(&reduced), counts(&full), "{ping:?}, {nodes} nodes");
        let Symmetry::Found { states, .. } = reduced.searched.symmetry else { panic!("{ping:?}") };
        assert!(states * 4 < full.states, "{ping:?}: {states} of {}", full.states);
    }
}

#[test]
fn a_counterexample_with_renamed_choices_and_timers_replays() {
    let no_cycle = |_: &Ping, nodes: &Nodes<Ping>| {
        let next = |node: NodeId| nodes[node.index()].state.answered.iter().copied();
        let cycle = |one: NodeId| next(one).flat_map(next).flat_map(next).any(|last| last == one);
        require(!(0..nodes.len()).map(NodeId::at).any(cycle), "three form a cycle")
    };
    for ping in [Ping::Picks, Ping::TimerPerPeer, Ping::TimerPerPeerAndPicks] {
        let scenario =
            pings(ping, 4).invariant(Invariant::nodes("no-cycle", "No cycle.", no_cycle));
        let reduced = declared(&scenario);
        let full = without_symmetry(&scenario);
        assert!(matches!(reduced.searched.symmetry, Symmetry::Found { .. }), "{ping:?}");
        let trace = &reduced.found[0].trace;
        assert_eq!(trace.len(), full.found[0].trace.len(), "{ping:?}");
        let replayed = replay(&scenario, trace, Some("no-cycle"));
        assert!(matches!(replayed, Replay::Breaks { .. }), "{ping:?}: {trace:?}");
    }
}

#[test]
fn symmetric_nodes_without_a_proof_are_inconclusive() {
    let of_n0 = |timer: &Timer| *timer == Timer::Retry(NodeId(0));
    for scenario in [
        pings(Ping::TimerPerIndex, 3),
        pings(Ping::Samples, 3),
        pings(Ping::RemembersLowest, 3),
        // The workload, a bound and a timing assumption that single out n0.
        pings(Ping::AsAsked, 3).client([(To::Any, NodeId(0))]),
        pings(Ping::TimerPerPeer, 3).timer("pings of n0", of_n0, TimerBound::Times(1)),
        pings(Ping::TimerPerPeer, 3).timers_wait_for("Pings of n0 wait.", of_n0, |_, _| true),
    ] {
        let explored = declared(&scenario);
        let ping = scenario.protocol;
        assert_eq!(explored.verdict.exit_code(), 3, "{ping:?}: {}", explored.verdict);
        assert!(matches!(explored.evidence.omitted[..], [Omission::Symmetry(_)]), "{ping:?}");
        assert_eq!(explored.states, without_symmetry(&scenario).states, "{ping:?}");
    }
}

#[test]
fn nodes_that_behave_differently_are_a_violation_with_a_run_that_shows_it() {
    for ping in [Ping::NeverPicksLast, Ping::IgnoresOnePeer] {
        let verdict = declared(&pings(ping, 3)).verdict;
        let Verdict::Violated { invariant, reason } = verdict else {
            panic!("{ping:?}: {verdict}")
        };
        assert_eq!(invariant, "interchangeable");
        pin(&reason);
    }
}

/// A random protocol whose behaviour is a function of the seed and of nothing that depends on node
/// names.
#[data(Copy)]
struct RandomSymmetric(u64);

impl RandomSymmetric {
    fn react(self, node: &mut Pinger, cause: u64, peer: NodeId, out: &mut Outbox<Self>) {
        let known = node.answered.contains(&peer);
        let same = node.remembered == Some(peer);
        let case = cause * 4 + u64::from(known) * 2 + u64::from(same);
        let mut bits = (self.0 * 16 + case + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        bits = (bits ^ bits >> 29).wrapping_mul(0xbf58_476d_1ce4_e5b9) >> 32;
        let peers: Vec<NodeId> = out.peers().collect();
        for action in [bits % 6, bits / 6 % 6] {
            let peer = if (bits / 36 + action).is_multiple_of(3) { out.pick(&peers) } else { peer };
            match action {
                0 => drop(node.answered.insert(peer)),
                1 => node.remembered = Some(peer),
                2 => out.set_timer(peer, 1.s()),
                3 => out.cancel_timer(peer),
                // Messages count down, so that every run ends.
                _ if cause > 0 => out.send(peer, cause - 1),
                _ => out.emit(peer),
            }
        }
    }
}

impl Protocol for RandomSymmetric {
    type State = Pinger;
    type Message = u64;
    type Timer = NodeId;
    type Input = ();
    type Event = NodeId;

    fn start(&self, out: &mut Outbox<Self>) -> Pinger {
        out.peers().for_each(|peer| out.set_timer(peer, 1.s()));
        Pinger::default()
    }

    fn on_message(&self, node: &mut Pinger, from: NodeId, hops: u64, out: &mut Outbox<Self>) {
        self.react(node, hops, from, out);
    }

    fn on_timeout(&self, node: &mut Pinger, peer: NodeId, out: &mut Outbox<Self>) {
        self.react(node, 2, peer, out);
    }
}

#[test]
fn random_symmetric_protocols_are_proved_symmetric_with_the_same_counts() {
    for seed in 0..u64::from(effort::cases(120)) {
        let scenario = Scenario::new("random", RandomSymmetric(seed), 3);
        let scenario = scenario.timer("timeouts", |_| true, TimerBound::Times(2));
        let reduced = declared(&scenario);
        let full = without_symmetry(&scenario);
        assert!(reduced.verdict.holds(), "seed {seed}: {}", reduced.verdict);
        let counts =
            |explored: Exploration<_>| (explored.states, explored.transitions, explored.levels);
        assert_eq!(counts(reduced), counts(full), "seed {seed}");
    }
}
