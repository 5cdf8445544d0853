//! Every invariant of every model is seen to fail. `bugs.rs` covers those that a known bug names.

use std::collections::BTreeSet;

use splitbrain::catalog::Model;
use splitbrain::engine::{Embeds, SearchState};
use splitbrain::{Faults, NodeId, Outbox, Protocol, Scenario, data};
use splitbrain_models::election::{self, ElectionModel, Epoch, ring};
use splitbrain_models::flexible_paxos::FlexiblePaxosModel;
use splitbrain_models::multi_leader::{MultiLeaderModel, Resolution};
use splitbrain_models::multi_paxos;
use splitbrain_models::raft::{
    self, Index, Leader, RaftExtensionsModel, RaftMembershipModel, RaftModel, Role,
};
use splitbrain_models::raft_textbook::RaftTextbookModel;
use splitbrain_models::replicated_lock::{self, ReplicatedLockModel};
use splitbrain_models::swim::{Standing, SwimModel};
use test_support::catalog::typed::{Settings, only, scenario};
use test_support::engine::{explore_model, request, run_search};

use crate::catalog;

/// More states than any of these searches needs.
const MAX_STATES: usize = 200_000;

/// Known bugs that also violate an invariant other than their own: the model, the invariant, the
/// bug, the scenario and its parameters.
const ALSO_VIOLATED: &[(&str, &str, &str, &str, Settings<'_>)] = &[
    ("raft_membership", "adjacent-configurations", "multi-server-change", "joint", &[]),
    ("paxos", "learned-is-chosen", "quorum-too-small", "race", &[]),
    ("paxos", "learners-agree", "ignore-accepted", "race", &[]),
    ("paxos", "highest-ballot-wins", "ballot-collision", "wide-reliable", &[]),
    ("multi_paxos", "votes-counted", "gapped-cumulative-ack", "wide-votes", &[("commands", 2)]),
    ("multi_paxos", "linearizability", "ignore-promised-log", "takeover", &[]),
    ("flexible_paxos", "durability", "majority-recovery", "alone", &[]),
    ("flexible_paxos", "prefix-order", "majority-recovery", "alone", &[]),
    ("flexible_paxos", "linearizability", "majority-recovery", "alone", &[]),
    ("lock", "store-linearizable", "no-fencing", "reads", &[]),
    ("lock", "leases-agree", "clock-skew", "wide-retry", &[]),
    ("replicated_lock", "store-linearizable", "no-fencing", "reads", &[("servers", 1)]),
    ("crdt", "merge-laws", "merge-sum", "g-counter", &[]),
    ("crdt", "no-update-lost", "copy-replaced", "g-counter", &[("disk", 0)]),
    ("crdt_store", "no-update-lost", "store-replaced", "push", &[("disk", 0), ("keys", 1)]),
    ("crdt", "strong-list", "erase-orphans", "sequence", &[]),
    ("two_phase_commit", "transaction-decided", "waits-for-lost-votes", "crash", &[]),
    (
        "election",
        "stable-leader",
        "bully-only-answers",
        "bully-stable",
        &[("callers", 2), ("crashes", 0), ("restarts", 0)],
    ),
    (
        "two_phase_commit",
        "blocked-only-together",
        "waits-for-lost-votes",
        "wide",
        &[("restarts", 1)],
    ),
    ("chain", "whole-in-the-end", "no-resend", "return", &[]),
    ("chain", "repaired-in-the-end", "no-resend", "wide-repair", &[]),
    ("election", "highest-leads", "bully-false-timeout", "wide-bully", &[]),
    ("primary_backup", "can-fail-over", "split-brain", "wide", &[]),
    ("primary_backup", "all-answered", "split-brain", "wide", &[]),
];

/// A model's name and one of its invariants.
type Name = (String, String);

#[test]
fn every_declared_invariant_is_seen_to_fail() {
    let mut unseen = BTreeSet::new();
    for model in catalog().models() {
        for info in model.scenarios() {
            let system = model.describe(&request(info.name, None)).expect("it is listed");
            let names = system.invariants.into_iter().map(|(name, ..)| name);
            let unnamed = names.filter(|name| model.bugs().iter().all(|bug| bug.invariant != name));
            unseen.extend(unnamed.map(|name| (model.name().to_string(), name)));
        }
    }
    for name in [by_own_bugs(), by_borrowed_bugs(), by_frozen_nodes()].concat() {
        assert!(unseen.remove(&name), "{name:?} is covered twice");
    }
    assert!(unseen.is_empty(), "no test makes these fail: {unseen:?}");
}

/// Returns the invariants of [`ALSO_VIOLATED`] that do fail.
fn by_own_bugs() -> Vec<Name> {
    let catalog = catalog();
    let mut seen = Vec::new();
    for &(name, invariant, bug, scenario, settings) in ALSO_VIOLATED {
        let mut request = request(scenario, Some(bug));
        request.parameters.extend(settings.iter().map(|(name, value)| (name.to_string(), *value)));
        let model = catalog.model(name).expect("it is listed");
        let report = explore_model(model, &request, &only(invariant, MAX_STATES));
        if report.counterexamples.iter().any(|found| found.invariant == invariant) {
            seen.push((name.to_string(), invariant.to_string()));
        }
    }
    seen
}

/// Returns invariants that fail with a bug that is listed for another model of the same protocol,
/// or in a mode of the protocol for which they are not meant.
fn by_borrowed_bugs() -> Vec<Name> {
    let rivals = [("turns", 12), ("commands", 2), ("noop", 0)];
    let mut membership = scenario(&RaftMembershipModel, "deep", None, &rivals);
    membership.protocol.bug = Some(raft::Bug::MinorityQuorum);
    let mut extensions = scenario(&RaftExtensionsModel, "any-snapshot", None, &rivals);
    extensions.protocol.bug = Some(raft::Bug::MinorityQuorum);
    let mut two_leaders = scenario(&ReplicatedLockModel, "elections", None, &[("from", 0)]);
    two_leaders.protocol.raft.bug = Some(raft::Bug::MinorityQuorum);
    let mut any_leader = scenario(
        &ReplicatedLockModel,
        "elections",
        None,
        &[("from", 2), ("turns", 13), ("retries", 2)],
    );
    any_leader.protocol.raft.bug = Some(raft::Bug::NoElectionRestriction);
    let majorities = [("prepare", 2), ("accept", 2), ("turns", 0), ("commands", 0)];
    let mut flexible = scenario(&FlexiblePaxosModel, "alone", None, &majorities);
    flexible.protocol.bug = Some(multi_paxos::Bug::AdoptsForeignBallot);
    let mut siblings = scenario(&MultiLeaderModel, "wide", None, &[]);
    siblings.protocol.resolution = Resolution::Siblings;
    [
        failing(&membership, &["log-matching", "state-machine-safety", "linearizability"]),
        failing(&extensions, &["log-matching", "state-machine-safety"]),
        failing(&two_leaders, &["election-safety", "log-matching"]),
        failing(&any_leader, &["leader-completeness", "state-machine-safety"]),
        failing(&flexible, &["one-leader-per-ballot"]),
        failing(&siblings, &["one-version"]),
    ]
    .concat()
}

/// Returns invariants that fail on behaviour that no bug has: a leader removes entries, no
/// server ever starts an election, a ring holds too many or never ends one, or a member restarts as
/// an outsider.
fn by_frozen_nodes() -> Vec<Name> {
    let from = Index(1);
    let rafts = [
        frozen(&RaftModel, "election"),
        frozen(&RaftMembershipModel, "add"),
        frozen(&RaftExtensionsModel, "snapshot"),
    ];
    let mut seen = Vec::new();
    for mut raft in rafts {
        raft.protocol.event = Some(raft::Event::Truncated { from });
        assert!(failing(&raft, &["leader-append-only"]).is_empty(), "a follower may do so");
        raft.protocol.state.role = Role::Leader(Leader::new(1, Index(0)));
        seen.extend(failing(&raft, &["leader-append-only"]));
    }

    let mut lock = frozen(&ReplicatedLockModel, "retry");
    lock.protocol.event = Some(replicated_lock::Event::Raft(raft::Event::Truncated { from }));
    let replicated_lock::State::Server(server) = &mut lock.protocol.state else {
        unreachable!("the first node is a server");
    };
    server.raft.role = Role::Leader(Leader::new(1, Index(0)));
    seen.extend(failing(&lock, &["leader-append-only"]));

    seen.extend(failing(&frozen(&RaftTextbookModel, "election"), &["leader-in-the-end"]));
    seen.extend(failing(&frozen(&RaftModel, "stable"), &["stable-leader"]));
    seen.extend(failing(&frozen(&multi_paxos::MultiPaxosModel, "stable"), &["stable-leader"]));
    seen.extend(failing(&frozen(&RaftExtensionsModel, "wide-stable"), &["stable-leader"]));
    let ballots = frozen(&multi_paxos::MultiPaxosModel, "wide-ballots");
    seen.extend(failing(&ballots, &["can-take-over"]));

    let mut ring = frozen(&ElectionModel, "wide-ring");
    let member = ring::Member { epoch: Epoch(5), ..ring::Member::default() };
    ring.protocol.state = election::State::Ring(member);
    seen.extend(failing(&ring, &["only-called-elections"]));
    let stuck = ring::Member { participant: true, leader: Some(NodeId(0)), ..Default::default() };
    ring.protocol.state = election::State::Ring(stuck);
    seen.extend(failing(&ring, &["can-call-again"]));

    let mut swim = frozen(&SwimModel, "wide-churn");
    swim.faults = Faults { crashes: 1, restarts: 1, ..swim.faults };
    assert!(failing(&swim, &["membership-survives"]).is_empty(), "it restarts as a member");
    swim.protocol.restarted.standing = Standing::Outside;
    seen.extend(failing(&swim, &["membership-survives"]));
    seen
}

/// Returns those of `invariants` that the scenario violates.
fn failing<P: Protocol>(scenario: &Scenario<P>, invariants: &[&str]) -> Vec<Name> {
    let fails = |name: &&str| {
        let mut alone = scenario.clone();
        alone.invariants.retain(|invariant| invariant.name == *name);
        let explored = run_search(&alone, &only(name, MAX_STATES));
        explored.found.iter().any(|found| found.invariant == *name)
    };
    let names = invariants.iter().copied().filter(fails);
    names.map(|name| (scenario.model.clone(), name.to_string())).collect()
}

/// Returns a scenario with the invariants of a model's, and only its first node, frozen.
fn frozen<M: Model>(model: &M, name: &str) -> Scenario<Frozen<M::Protocol>> {
    let original = scenario(model, name, None, &[]);
    let state = SearchState::first(&original).world.nodes[0].state.clone();
    let protocol =
        Frozen { inner: original.protocol, restarted: state.clone(), state, event: None };
    let mut frozen = Scenario::new(name, protocol, 1);
    frozen.model = original.model;
    frozen.with_invariants(original.invariants.into_iter().map(|inner| inner.seen_through()))
}

/// A node of `P` that starts in `state`, emits `event`, and does nothing more.
#[data]
struct Frozen<P: Protocol> {
    inner: P,
    state: P::State,
    /// The state after a crash.
    restarted: P::State,
    event: Option<P::Event>,
}

impl<P: Protocol> Protocol for Frozen<P> {
    type State = P::State;
    type Message = ();
    type Timer = ();
    type Input = ();
    type Event = P::Event;

    fn start(&self, out: &mut Outbox<Self>) -> P::State {
        if let Some(event) = &self.event {
            out.emit(event.clone());
        }
        self.state.clone()
    }

    fn restart(&self, _: &P::State, _: &mut Outbox<Self>) -> P::State {
        self.restarted.clone()
    }

    fn on_message(&self, _: &mut P::State, _: NodeId, (): (), _: &mut Outbox<Self>) {}
}

impl<P: Protocol> Embeds<P> for Frozen<P> {
    fn inner(&self) -> &P {
        &self.inner
    }

    fn message_of(_: P::Message) {}

    fn timer_of(_: P::Timer) {}

    fn state_in(outer: &P::State) -> Option<&P::State> {
        Some(outer)
    }

    fn timer_in((): &()) -> Option<P::Timer> {
        None
    }

    fn event_in(outer: &P::Event) -> Option<&P::Event> {
        Some(outer)
    }
}
