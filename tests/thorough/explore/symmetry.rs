//! Symmetry reduction stores one of the states that differ only in node names, but counts them all,
//! so it gives the same result as a search without it. If names matter, the search detects that and
//! still gives the same result.

mod declared;

use splitbrain::catalog::{AnyModel, Engine, Request};
use splitbrain::engine::{NoObserver, Observer, Progress};
use splitbrain::explore::{Exploration, Limits, Symmetry, explore};
use splitbrain::report::ExploreReport;
use splitbrain::settings::TimerBound;
use splitbrain::{
    Goal, Invariant, Node, NodeId, Nodes, Nothing, Observed, Outbox, Protocol, RecoveryConfig,
    Scenario, Units, Verdict, data, violated,
};
use test_support::each::with_each;
use test_support::effort::{deep, sample};
use test_support::engine::{StateLimit, explore_model, is_wide, require, run_search};
use test_support::golden::{pin, pin_case};
use test_support::skipped::Skipped;

/// Larger scenarios are skipped.
fn max_states() -> usize {
    if deep() { 500_000 } else { 30_000 }
}

/// Enables symmetry reduction for searches of any size.
fn with_symmetry() -> Limits {
    Limits { symmetry_from: Some(0), ..Limits::default() }
}

/// Returns all counts of a report.
fn counts(report: &ExploreReport) -> String {
    let size = (report.states, report.transitions, &report.levels, report.quiet);
    let findings = (&report.cut, &report.goals, &report.marks, &report.untested, &report.recovers);
    format!("{} {size:?} {findings:?}", report.verdict.exit_code())
}

/// Searches with and without symmetry reduction, or returns why the scenario is skipped.
fn both_searches(
    model: &dyn AnyModel,
    request: &Request,
    full: bool,
) -> Result<[ExploreReport; 2], &'static str> {
    let if_exhausted =
        |report: ExploreReport| report.exhausted.then_some(report).ok_or("too large");
    let limits = Limits { keep_obsolete: full, ..with_symmetry() };
    let up_to =
        |states| model.explore(request, &limits, &mut StateLimit(states)).expect("it is listed");
    let limited = Limits { states: Some(max_states()), keep_obsolete: full, ..Limits::default() };
    let unreduced = || if_exhausted(explore_model(model, request, &limited));
    // Run first the search that reaches its limit sooner: the one without symmetry if the limit is
    // small.
    if !deep() {
        return unreduced().map(|unreduced| [up_to(usize::MAX), unreduced]);
    }
    match up_to(2).searched.symmetry {
        Symmetry::None { .. } => Err("no symmetry"),
        _ => Ok([if_exhausted(up_to(max_states()))?, unreduced()?]),
    }
}

#[test]
fn symmetry_reduction_counts_all_states_of_every_model() {
    let skipped = Skipped::default();
    let symmetric = std::sync::Mutex::new(Vec::new());
    let is_tried = |engine| engine == Engine::Explore || engine == Engine::ExploreDeep && deep();
    with_each(crate::catalog().models(), |model| {
        for info in
            model.scenarios().iter().filter(|info| is_tried(info.engine) && !is_wide(model, info))
        {
            for full in [false, true] {
                let request = Request { scenario: info.name.to_string(), ..Request::default() };
                let name = format!("{} {}, full: {full}", model.name(), info.name);
                let both = both_searches(model, &request, full);
                let size = both.as_ref().map(|[found, _]| (found.states, &found.searched.symmetry));
                eprintln!("{name}: {size:?}");
                let [found, unreduced] = match both {
                    Ok(both) => both,
                    Err(reason) => {
                        skipped.add(format!("{name}: {reason}"));
                        continue;
                    }
                };
                assert_eq!(
                    counts(&found),
                    counts(&unreduced),
                    "{name}: {:?}",
                    found.searched.symmetry
                );
                if let Symmetry::Found { states, .. } = found.searched.symmetry {
                    // Swapping clients that have finished their scripts in a prefix changes no
                    // state.
                    assert!(states <= unreduced.states, "{name}");
                    let gains = (states < unreduced.states).then_some(name);
                    symmetric.lock().expect("no panic").extend(gains);
                }
            }
        }
    });
    skipped.assert_listed("symmetry-scenarios", max_states());
    let symmetric = symmetric.into_inner().expect("no panic");
    eprintln!("{symmetric:?}");
    assert!(symmetric.len() > 10, "{symmetric:?}");
}

#[test]
#[ignore = "slow"]
fn symmetry_reduction_finds_every_bug_with_an_equally_short_trace() {
    let skipped = Skipped::default();
    with_each(crate::catalog().models(), |model| {
        for bug in sample(model.bugs()) {
            let scenario = bug.explored.0.to_string();
            let name = Some(bug.name.to_string());
            let request = Request { scenario, bug: name, ..Request::default() };
            let only = Some(bug.invariant.to_string());
            let found = |limits: Limits| {
                let report =
                    explore_model(model, &request, &Limits { only: only.clone(), ..limits });
                let found = report.counterexamples.into_iter();
                let found = found.filter(|one| one.invariant == bug.invariant);
                found.map(|one| one.steps).next()
            };
            let unreduced = found(Limits { states: Some(max_states()), ..Limits::default() });
            if unreduced.is_some() {
                assert_eq!(found(with_symmetry()), unreduced, "{} {}", model.name(), bug.name);
            } else {
                skipped.add(format!("{} {}", model.name(), bug.name));
            }
        }
    });
    skipped.assert_listed("symmetry-bugs", max_states());
}

/// Bugs whose scenarios fix which server acts, each with a scenario in which any server may: model,
/// scenario, settings and bugs. The clusters have the same size, since a larger quorum takes more
/// steps.
type SymmetricCase =
    (&'static str, &'static str, &'static [(&'static str, u64)], &'static [&'static str]);
const SYMMETRIC_CASES: &[SymmetricCase] = &[
    ("raft", "any-rivals", &[], &["no-election-restriction", "truncate-on-any-append"]),
    ("raft", "any-rivals", &[("heartbeats", 1)], &["commit-beyond-match"]),
    (
        "raft",
        "any-rivals",
        &[("elections", 3)],
        &["stale-vote-count", "length-only", "match-is-last-index"],
    ),
    ("raft", "any-retry", &[("nodes", 2)], &["duplicate-apply"]),
    ("raft", "five", &[("nodes", 3)], &["ack-before-durable"]),
    ("raft_extensions", "any-read", &[], &["read-no-quorum", "readindex-no-noop"]),
    ("raft_extensions", "any-pre-vote", &[], &["pre-vote-clears-vote"]),
    ("raft_extensions", "any-check-quorum", &[], &["no-step-down"]),
    (
        "raft_extensions",
        "any-snapshot",
        &[],
        &["snapshot-truncates-suffix", "snapshot-mislabel", "purged-prev-deletes-all"],
    ),
    ("crdt", "any-amnesia", &[], &["id-reuse"]),
    ("crdt_store", "any-amnesia", &[], &["digest-outlives-data"]),
    ("paxos", "five-crash", &[("acceptors", 3)], &["amnesia"]),
    (
        "paxos",
        "five-crash",
        &[("acceptors", 3), ("proposers", 1), ("asks", 2)],
        &["ballot-forgotten"],
    ),
];

#[test]
#[ignore = "slow"]
fn bugs_have_equally_short_traces_if_any_server_may_act() {
    let catalog = crate::catalog();
    with_each(SYMMETRIC_CASES, |(model, scenario, settings, bugs)| {
        let model = catalog.model(model).expect("it is listed");
        for name in *bugs {
            let bug = model.bug(name).expect("it is listed");
            let limits = Limits { only: Some(bug.invariant.to_string()), ..with_symmetry() };
            let search = |scenario: &str, settings: &[(&str, u64)]| {
                let parameters =
                    settings.iter().map(|(name, value)| (name.to_string(), *value)).collect();
                let scenario = scenario.to_string();
                let bug = Some(name.to_string());
                explore_model(model, &Request { scenario, bug, parameters, depth: None }, &limits)
            };
            let symmetric = search(scenario, settings);
            let own = search(bug.explored.0, &[]);
            assert!(matches!(symmetric.searched.symmetry, Symmetry::Found { .. }), "{name}");
            let steps = |report: ExploreReport| report.counterexamples.first().expect(name).steps;
            assert_eq!(steps(symmetric), steps(own), "{name}");
        }
    });
}

/// Each node calls all others and follows the first that it hears, unless its flaw says otherwise.
#[data]
struct Calls(Flaw);

#[data(Copy)]
enum Flaw {
    None,
    /// Of two callers, the lower one is followed.
    LowestWins,
    /// The same, but only from the fourth call on.
    LowestWinsLate,
    /// Every node calls only n0.
    CallFirst,
    /// Only n0 defers calls until it has received a yes.
    FirstDefers,
    /// Every node also sends noise, and only n0 claims to ignore it.
    FirstIgnores,
    /// A node lists its callers in order of arrival, and follows the first. The first lists that a
    /// search sees look sorted, but names do not matter.
    ListLooksSorted,
    /// The same with a list that is sorted, so names matter.
    ListIsSorted,
}

#[data]
struct Follower {
    follows: Option<NodeId>,
    heard: u8,
    callers: Vec<NodeId>,
}

#[data(Copy)]
enum Message {
    Call,
    Yes,
    Noise,
}

impl Protocol for Calls {
    type State = Follower;
    type Message = Message;
    type Timer = ();
    type Input = Nothing;
    type Event = NodeId;

    fn start(&self, out: &mut Outbox<Self>) -> Follower {
        out.set_timer((), 1.s());
        Follower { follows: None, heard: 0, callers: Vec::new() }
    }

    fn on_message(
        &self,
        me: &mut Follower,
        from: NodeId,
        message: Message,
        out: &mut Outbox<Self>,
    ) {
        match message {
            Message::Call => {}
            Message::Yes => {
                me.heard = 0;
                return;
            }
            Message::Noise => return,
        }
        me.heard += 1;
        let lower = me.follows.is_none_or(|other| from < other);
        let follows = match self.0 {
            Flaw::ListLooksSorted | Flaw::ListIsSorted => {
                me.callers.push(from);
                if self.0 == Flaw::ListIsSorted {
                    me.callers.sort();
                }
                me.callers[0] == from
            }
            Flaw::LowestWins => lower,
            Flaw::LowestWinsLate => me.follows.is_none() || me.heard >= 4 && lower,
            Flaw::None | Flaw::CallFirst | Flaw::FirstDefers | Flaw::FirstIgnores => {
                me.follows.is_none()
            }
        };
        if follows {
            me.follows = Some(from);
            out.emit(from);
            out.send(from, Message::Yes);
        }
    }

    fn on_timeout(&self, _: &mut Follower, (): (), out: &mut Outbox<Self>) {
        out.set_timer((), 1.s());
        match self.0 {
            Flaw::CallFirst => out.send(NodeId(0), Message::Call),
            Flaw::FirstIgnores => {
                out.broadcast(Message::Call);
                out.broadcast(Message::Noise);
            }
            Flaw::None
            | Flaw::LowestWins
            | Flaw::LowestWinsLate
            | Flaw::FirstDefers
            | Flaw::ListLooksSorted
            | Flaw::ListIsSorted => {
                out.broadcast(Message::Call);
            }
        }
    }

    fn defers(&self, me: NodeId, state: &Follower, _: NodeId, message: &Message) -> bool {
        let waits = state.heard > 0 && *message == Message::Call;
        self.0 == Flaw::FirstDefers && me == NodeId(0) && waits
    }

    fn ignores(&self, me: NodeId, _: &Follower, _: NodeId, message: &Message) -> bool {
        self.0 == Flaw::FirstIgnores && me == NodeId(0) && *message == Message::Noise
    }
}

fn calls(flaw: Flaw) -> Scenario<Calls> {
    Scenario::new("calls", Calls(flaw), 3).timer("calls", |()| true, TimerBound::Times(4))
}

/// The names of all nodes.
fn all_three() -> Vec<String> {
    ["n0", "n1", "n2"].map(str::to_string).to_vec()
}

/// Reduces the number of calls.
fn fewer_calls(mut scenario: Scenario<Calls>) -> Scenario<Calls> {
    scenario.timers[0].firing = TimerBound::Times(2);
    scenario
}

/// Asserts that symmetry reduction does not change the result, and returns the reduced search.
fn explore_and_compare(name: &str, scenario: &Scenario<Calls>) -> Exploration<Calls> {
    let explored = |limits| run_search(scenario, &limits);
    let unreduced = explored(Limits { symmetry_from: Some(usize::MAX), ..Limits::default() });
    let found = explored(with_symmetry());
    let report = |explored: &Exploration<Calls>| {
        let found = explored.found.iter();
        let found = found.map(|found| (found.invariant.clone(), found.trace.len()));
        (explored.verdict.exit_code(), found.collect::<Vec<_>>(), explored.goals.clone())
    };
    assert_eq!(report(&found), report(&unreduced), "{name}");
    if unreduced.found.is_empty() {
        let counts = |explored: &Exploration<Calls>| {
            (explored.states, explored.transitions, explored.levels.clone())
        };
        assert_eq!(counts(&found), counts(&unreduced), "{name}");
    }
    found
}

#[test]
fn asymmetry_is_detected() {
    let plain = calls(Flaw::None);
    let found = explore_and_compare("all alike", &plain);
    let Symmetry::Found { interchangeable: nodes, states } = &found.searched.symmetry else {
        panic!("{:?}", found.searched.symmetry)
    };
    assert_eq!(*nodes, [["n0", "n1", "n2"]]);
    let declared = Limits { symmetric: all_three(), ..Limits::default() };
    assert!(run_search(&plain, &declared).verdict.holds());
    let unchecked = Limits { reference: true, ..declared };
    let unchecked = run_search(&plain, &unchecked).verdict;
    assert_eq!(unchecked.exit_code(), 3, "{unchecked}");
    for names in [&["n0", "n7"][..], &["n1"]] {
        let declared = names.iter().map(|name| name.to_string()).collect();
        let refused =
            explore(&plain, &Limits { symmetric: declared, ..Limits::default() }, &mut NoObserver);
        pin(&refused.expect_err("it is invalid"));
    }
    assert!(states * 5 < found.states, "{states} of {}", found.states);

    let listed =
        explore_and_compare("a list only looks sorted", &fewer_calls(calls(Flaw::ListLooksSorted)));
    let symmetry = listed.searched.symmetry;
    assert!(
        matches!(symmetry, Symmetry::Found { interchangeable, .. } if interchangeable == *nodes)
    );

    let in_order = |_: &Calls, nodes: &Nodes<Calls>| {
        require(
            nodes.iter().filter_map(|node| node.state.follows).is_sorted(),
            "a higher node follows a lower one",
        )
    };
    let in_order = Invariant::nodes("in-order", "Higher nodes follow higher ones.", in_order);
    let follows_lower = Goal::seen(
        "follows-lower",
        "A node follows a lower one.",
        |_, seen: &Observed<'_, Calls>| matches!(seen, Observed::Event { node, event, .. } if event.0 < node.0),
    );
    let watches_n2 =
        Invariant::history("n2-leads", "n2 follows nobody.", (), |(), seen| match seen {
            Observed::Event { node: NodeId(2), .. } => violated("n2 follows"),
            _ => Ok(()),
        });
    let names_n2 = Invariant::nodes("not-n2", "n1 never follows n2.", |_, nodes: &Nodes<Calls>| {
        match nodes[1].state.follows {
            Some(NodeId(2)) if nodes[0].state.heard == 2 => violated("n1 follows n2"),
            _ => Ok(()),
        }
    });
    let prefers_low =
        Invariant::history("lowest", "It remembers the lowest.", None, |lowest, seen| {
            if let Observed::Event { node, .. } = seen {
                *lowest = Some(lowest.map_or(*node, |other: NodeId| other.min(*node)));
            }
            Ok(())
        });
    let names_n0 =
        Goal::event("n0-is-followed", "Somebody follows n0.", |leader| *leader == NodeId(0));
    let few_calls = |_: &Calls, me: NodeId, node: &Node<Calls>| me.0 > 0 || node.state.heard < 2;
    let n0_follows = |_: &Calls, nodes: &Nodes<Calls>| match nodes[0].state.follows {
        None => violated("n0 follows nobody"),
        Some(_) => Ok(()),
    };
    let recovers = Invariant::recovers(
        "n0-follows",
        "n0 comes to follow.",
        RecoveryConfig::default(),
        n0_follows,
    );
    for (name, scenario, nodes_differ) in [
        ("lowest wins", calls(Flaw::LowestWins), true),
        ("lowest wins late", calls(Flaw::LowestWinsLate), true),
        ("everybody calls n0", calls(Flaw::CallFirst), true),
        ("only n0 defers", calls(Flaw::FirstDefers), true),
        ("only n0 ignores", fewer_calls(calls(Flaw::FirstIgnores)), false),
        ("an invariant names n2", plain.clone().invariant(names_n2), false),
        ("a monitor prefers low names", plain.clone().invariant(prefers_low), false),
        ("a sorted list decides", fewer_calls(calls(Flaw::ListIsSorted)), true),
        ("an invariant orders nodes", fewer_calls(plain.clone()).invariant(in_order), false),
        ("a monitor names n2", fewer_calls(plain.clone()).invariant(watches_n2), false),
        ("a goal orders nodes", fewer_calls(plain.clone()).goal(follows_lower), false),
        ("a goal names n0", plain.clone().goal(names_n0), false),
        (
            "a constraint names n0",
            fewer_calls(plain.clone()).node_constraint("n0 hears little", few_calls),
            false,
        ),
        ("recovery names n0", fewer_calls(plain).invariant(recovers), false),
    ] {
        let explored = explore_and_compare(name, &scenario);
        let limits = Limits { symmetric: all_three(), ..Limits::default() };
        let declared = run_search(&scenario, &limits);
        // Unless the nodes differ, the scenario or `ignores` names a node.
        match declared.verdict {
            Verdict::Violated { invariant, reason } if invariant == "interchangeable" => {
                assert!(nodes_differ, "{name}: {reason}");
                pin_case(name, &reason);
            }
            Verdict::Inconclusive { why: reason, .. } => {
                assert!(!nodes_differ, "{name}: {reason}");
                pin_case(name, &reason);
            }
            other => assert!(!explored.found.is_empty(), "{name}: {other}"),
        }
        match explored.searched.symmetry {
            Symmetry::None { why } => pin_case(name, &why),
            // Two of the three may still be symmetric.
            Symmetry::Found { interchangeable: nodes, .. } => {
                assert_eq!(nodes[0].len(), 2, "{name}: {nodes:?}")
            }
            Symmetry::Unsought => panic!("{name}: it was to be looked for"),
        }
    }
}

/// Ends the second search that it observes.
#[derive(Default)]
struct StopsSecondSearch {
    started: usize,
}

impl Observer for StopsSecondSearch {
    fn look(&mut self, progress: &Progress<'_>) -> Option<String> {
        self.started += usize::from(matches!(progress, Progress::Exploring { states: 1, .. }));
        (self.started > 1).then(|| "out of time".to_string())
    }
}

#[test]
fn a_violation_found_with_symmetry_is_kept_if_there_is_no_time_to_search_without_it() {
    let all_follow = |_: &Calls, nodes: &Nodes<Calls>| {
        if nodes.iter().all(|node| node.state.follows.is_some()) {
            violated("nobody is left")
        } else {
            Ok(())
        }
    };
    let scenario =
        calls(Flaw::None).invariant(Invariant::nodes("one-is-left", "One is left.", all_follow));
    let limits = Limits { symmetry_from: Some(1), ..Limits::default() };
    let mut observer = StopsSecondSearch::default();
    let found = explore(&scenario, &limits, &mut observer).expect("a valid scenario");
    assert_eq!((observer.started, found.found.len()), (2, 1), "{}", found.verdict);
}
