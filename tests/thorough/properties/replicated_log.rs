//! The rules of a replicated log, on nodes that take whichever state a script dictates.

use splitbrain::adapters::{AsReplica, Replica, ReplicaEvent, log_invariants};
use splitbrain::properties::replicated_log::{self, ReplicatedLog};
use splitbrain::{Invariant, NodeId, Nothing, Outbox, Protocol, Scenario, To, data};
use test_support::engine::assert_verdict;

#[data(Saved)]
struct Scripted;

/// An entry is only its term.
#[data(Default, Saved)]
struct Server {
    term: u64,
    leads: bool,
    committed: usize,
    compacted: usize,
    log: Vec<u64>,
    /// Whether it emits no event, and has a commit index instead.
    is_silent: bool,
}

impl AsReplica for Server {
    fn replica(&self) -> Replica {
        let Server { term, leads, committed, log, .. } = self.clone();
        Replica { term, leads, committed, log }
    }
}

impl Protocol for Scripted {
    type State = Server;
    type Message = ();
    type Timer = Nothing;
    type Input = Server;
    type Event = ReplicaEvent;

    fn start(&self, _: &mut Outbox<Self>) -> Server {
        Server::default()
    }

    fn on_input(&self, server: &mut Server, next: Server, out: &mut Outbox<Self>) {
        if !next.is_silent {
            next.replica().emit_changes(&server.replica(), out);
        }
        *server = next;
    }

    fn on_message(&self, _: &mut Server, _: NodeId, (): (), _: &mut Outbox<Self>) {}
}

impl ReplicatedLog for Scripted {
    type Entry = u64;

    fn committed(event: &ReplicaEvent, _: &Server) -> Option<(usize, u64)> {
        let ReplicaEvent::Committed { place, entry } = *event else { return None };
        Some((place, entry))
    }

    fn leads(server: &Server) -> Option<u64> {
        server.leads.then_some(server.term)
    }

    fn log(server: &Server) -> Vec<(u64, &u64)> {
        server.log[server.compacted..].iter().map(|term| (*term, term)).collect()
    }

    fn commit_index(server: &Server) -> usize {
        if server.is_silent { server.committed } else { 0 }
    }

    fn compacted(server: &Server) -> usize {
        server.compacted
    }
}

fn follower(log: &[u64], committed: usize) -> Server {
    Server { committed, log: log.to_vec(), ..Server::default() }
}

fn leader(term: u64, log: &[u64], committed: usize) -> Server {
    Server { term, leads: true, ..follower(log, committed) }
}

fn compacted(compacted: usize, server: Server) -> Server {
    Server { compacted, ..server }
}

/// Returns a scenario in which n0 and then n1 take these states.
fn scenario(
    states: [Server; 2],
    invariants: impl IntoIterator<Item = Invariant<Scripted>>,
) -> Scenario<Scripted> {
    Scenario::new("scripted", Scripted, 2)
        .client([0, 1].map(|id| To::Node(NodeId(id))).into_iter().zip(states))
        .with_invariants(invariants)
}

#[test]
fn legal_histories_pass() {
    for states in [
        [leader(1, &[], 0), leader(2, &[], 0)],
        [leader(1, &[1, 1], 1), leader(2, &[1, 2], 2)],
        // The winner of an earlier term learns of it late.
        [leader(3, &[3], 1), leader(2, &[], 0)],
        // A follower's commit is of the highest term so far.
        [leader(2, &[], 0), follower(&[3], 1)],
        [follower(&[1, 1, 2], 2), follower(&[1, 1], 2)],
    ] {
        scenario(states.clone(), replicated_log::invariants()).explore().assert_holds();
        scenario(states, log_invariants()).explore().assert_holds();
    }
}

#[test]
fn each_rule_rejects_its_violation() {
    for (states, name, reason) in [
        (
            [leader(1, &[], 0), leader(1, &[], 0)],
            "election-safety",
            "term 1 has two leaders: n0, then n1",
        ),
        (
            [follower(&[1, 1, 4], 0), follower(&[1, 2, 4], 0)],
            "log-matching",
            "n0 and n1 have entry 3 of the same term, and differ at entry 2",
        ),
        (
            [leader(1, &[1], 1), leader(2, &[], 0)],
            "leader-completeness",
            "n1 leads term 2 without entry 1, which was committed in term 1",
        ),
        (
            [leader(2, &[2], 1), leader(3, &[1], 0)],
            "leader-completeness",
            "n1 leads term 3 without entry 1, which was committed in term 2",
        ),
    ] {
        let checked = scenario(states.clone(), replicated_log::invariants()).explore();
        assert_eq!(checked.assert_violates(name).reason, reason);

        // Saved files have this wording.
        let of_terms =
            "two logs have the same entry 3 and part at entry 2: [1, 1, 4] and [1, 2, 4]";
        let reason = if name == "log-matching" { of_terms } else { reason };
        let checked = scenario(states, log_invariants()).explore();
        assert_eq!(checked.assert_violates(name).reason, reason);
    }
}

#[test]
fn two_entries_cannot_be_committed_at_one_index() {
    for (invariants, reason) in [
        (replicated_log::invariants(), "n1 commits 2 at index 1, where 1 was committed"),
        (log_invariants(), "place 1 has two committed entries: 1, then 2"),
    ] {
        let checked = scenario([follower(&[1], 1), follower(&[2], 1)], invariants).explore();
        assert_eq!(checked.assert_violates("state-machine-safety").reason, reason);
    }
}

#[test]
fn a_snapshot_stands_for_its_entries_and_no_others() {
    let check = |states| scenario(states, replicated_log::invariants()).explore();

    check([leader(1, &[1, 1], 2), compacted(1, leader(2, &[1, 1, 2], 0))]).assert_holds();

    // Followers without commits exercise only `log-matching`.
    for states in [
        [follower(&[1], 0), compacted(2, follower(&[1, 2, 3], 0))],
        [compacted(1, follower(&[1, 2, 3], 0)), follower(&[1, 2, 3], 0)],
    ] {
        let [_, log_matching, ..] = replicated_log::invariants();
        scenario(states, [log_matching]).explore().assert_holds();
    }

    check([leader(1, &[1, 1], 2), compacted(1, leader(2, &[1], 0))])
        .assert_violates("leader-completeness");
    let checked = check([follower(&[1, 1, 4], 0), compacted(1, follower(&[1, 2, 4], 0))]);
    assert_eq!(
        checked.assert_violates("log-matching").reason,
        "n0 and n1 have entry 3 of the same term, and differ at entry 2"
    );
}

#[test]
fn entries_of_one_index_and_term_must_have_the_same_content() {
    // Here the log holds contents, and every entry is of term 1.
    let check = |one, other| {
        let log_matching = replicated_log::log_matching::<Scripted, u64>(|server| {
            server.log.iter().map(|content| (1, content)).collect()
        });
        scenario([follower(&[one], 0), follower(&[other], 0)], [log_matching]).explore()
    };
    check(7, 7).assert_holds();
    check(7, 8).assert_violates("log-matching");
}

#[test]
fn two_leaders_of_one_term_need_no_event() {
    let silent = Server { is_silent: true, ..leader(1, &[], 0) };
    scenario([silent.clone(), silent], replicated_log::invariants())
        .check()
        .assert_violates("election-safety");
}

#[test]
fn a_log_without_a_leader_or_a_commit_is_vacuous_beside_any_other_monitor() {
    let other = Invariant::history("other", "It holds.", (), |(), _| Ok(()));
    let check =
        |states| scenario(states, replicated_log::invariants()).invariant(other.clone()).explore();

    assert_verdict(&check([follower(&[1], 0), follower(&[1], 0)]).verdict, "vacuous");
    check([leader(1, &[1], 0), follower(&[1], 0)]).assert_holds();
    check([follower(&[1], 1), follower(&[1], 0)]).assert_holds();
}

#[test]
fn a_leader_may_commit_and_compact_an_entry_in_one_step() {
    let silent = |server| Server { is_silent: true, ..server };
    let script = [
        (0, silent(leader(1, &[1], 0))),
        (0, silent(compacted(1, leader(1, &[1], 1)))),
        (1, silent(leader(2, &[], 0))),
    ];
    Scenario::new("scripted", Scripted, 2)
        .client(script.map(|(node, server)| (To::Node(NodeId(node)), server)))
        .with_invariants(replicated_log::invariants())
        .explore()
        .assert_violates("leader-completeness");
}

#[test]
fn a_leader_must_keep_its_snapshot() {
    let states = [compacted(1, leader(1, &[1], 1)), leader(1, &[], 0)];
    let checked = Scenario::new("scripted", Scripted, 1)
        .client(states.map(|server| (To::Any, server)))
        .with_invariants(replicated_log::invariants())
        .explore();
    let reason = "n0 leads term 1, and removes its snapshot";
    assert_eq!(checked.assert_violates("leader-append-only").reason, reason);
}
