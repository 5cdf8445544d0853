//! Raft's invariants on single states and events.

use splitbrain::engine::Shared;
use splitbrain::{ClientId, Node, NodeId, Observed};
use splitbrain_models::parts::machine::{Add, Applied, Request, Serial, Total};
use splitbrain_models::raft::{
    Configuration, Entry, Event, Index, Leader, Log, Payload, Raft, Role, State, Stored, Term,
    can_commit, check_log_matching, only_followers_remove,
};

fn log(terms: &[(u32, u32)]) -> Log<Add> {
    let mut log = Log::new();
    for &(term, add) in terms {
        let command = Add { add };
        let request = Request { client: ClientId(0), serial: Serial(0), command };
        log.append(Entry { term: Term(term), payload: Payload::Command(request) });
    }
    log
}

fn state(log: Log<Add>, role: Role<Add>) -> State<Total> {
    let term = Term(2);
    let voted_for = None;
    let commit = Index(0);
    let members = Configuration::of([NodeId(0)]);
    let applied = Applied::new(Total(0));
    let snapshot = None;
    let hears_leader = false;
    let promise = 0;
    State { term, voted_for, log, members, role, hears_leader, commit, applied, snapshot, promise }
}

#[test]
fn entries_with_the_same_index_and_term_are_equal() {
    type Terms<'a> = &'a [(u32, u32)];
    let table: &[(&str, Terms<'_>, Terms<'_>, bool)] = &[
        ("a prefix matches", &[(1, 1)], &[(1, 1), (1, 2)], true),
        ("other terms, other entries", &[(1, 1), (2, 5)], &[(1, 1), (3, 7)], true),
        ("one term, one request", &[(1, 1)], &[(1, 2)], false),
        ("one term, one entry before", &[(1, 1), (3, 3)], &[(2, 1), (3, 3)], false),
    ];
    for (description, one, other, matches) in table {
        let mut stored = Stored::<Total>::new();
        let result = [one, other].into_iter().try_for_each(|terms| {
            (1..=terms.len() as u32).try_for_each(|index| {
                let event = Event::Stored { index: Index(index) };
                let state = state(log(terms), Role::Follower);
                let observed = Observed::Event { node: NodeId(0), event: &event, state: &state };
                check_log_matching(&mut stored, &observed)
            })
        });
        assert_eq!(result.is_ok(), *matches, "{description}: {result:?}");
    }
}

#[test]
fn a_leader_can_commit_if_a_majority_would_answer_it() {
    /// For each server: its term, whether it leads, and whether it is up.
    type Servers<'a> = &'a [(u32, bool, bool)];
    let table: &[(&str, Servers<'_>, bool)] = &[
        ("nobody leads", &[(1, false, true), (1, false, true), (1, false, true)], false),
        ("all follow", &[(1, true, true), (1, false, true), (1, false, true)], true),
        ("the others will hear", &[(2, true, true), (1, false, true), (0, false, true)], true),
        ("one other is enough", &[(1, true, true), (1, false, true), (2, false, true)], true),
        ("the others know better", &[(1, true, true), (2, false, true), (2, false, true)], false),
        ("one of them leads", &[(1, true, true), (2, true, true), (2, false, true)], true),
        ("the others are down", &[(1, true, true), (1, false, false), (1, false, false)], false),
        ("the leader is down", &[(1, true, false), (1, false, true), (1, false, true)], false),
    ];
    for (description, servers, expected) in table {
        let server = |&(term, leads, up): &(u32, bool, bool)| {
            let leader = || Role::Leader(Leader::new(servers.len(), Index(0)));
            let mut state = state(log(&[]), if leads { leader() } else { Role::Follower });
            state.term = Term(term);
            state.members = Configuration::of((0..servers.len()).map(NodeId::at));
            Shared::new(Node { state, timers: Vec::new(), up, clock: None })
        };
        let nodes: Vec<Shared<Node<Raft<Total>>>> = servers.iter().map(server).collect();
        assert_eq!(
            can_commit(&nodes).is_ok(),
            *expected,
            "{description}: {:?}",
            can_commit(&nodes)
        );
    }
}

#[test]
fn only_a_leader_that_removes_entries_breaks_append_only() {
    let leader = Role::Leader(Leader::new(1, Index(0)));
    for (role, violates) in [(Role::Follower, false), (leader, true)] {
        let state = state(log(&[]), role);
        let event = Event::Truncated { from: Index(1) };
        let observed = Observed::Event { node: NodeId(0), event: &event, state: &state };
        assert_eq!(only_followers_remove(&observed).is_err(), violates, "{:?}", state.role);
    }
}
