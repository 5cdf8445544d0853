//! Exploration, Stateright, random walks and simulation agree on small random protocols.
//!
//! For more cases, run
//! `PROPTEST_CASES=100000 cargo test --release --features thorough random_protocols`.

mod clocks;
mod embedding;
mod outlines;
mod refactoring;
mod rules;
mod simulation;
mod trackers;

use std::collections::BTreeMap;

use proptest::prelude::*;
use proptest::test_runner::TestCaseResult;
use splitbrain::InvariantKind;
use splitbrain::engine::{NoObserver, Replay, replay, replay_all, walk};
use splitbrain::explore::oracle;
use splitbrain::explore::{
    Exploration, Fingerprint, Limits, ObsoleteMessages, SearchStats, explore, reference,
};
use splitbrain::internal::is_within_constraints;
use splitbrain::report::Note;
use splitbrain::settings::{Bound, TimerBound};
use splitbrain::shrink::{Effort, shrink};
use splitbrain::simulate::{Campaign, FaultKinds};
use splitbrain::{Links, NodeId, Scenario, Step};
use test_support::effort;
use test_support::engine::edited;
use test_support::engine::{run_campaign, run_search};
use test_support::protocols::table::{Table, claims, make_symmetric, scenarios, with_sink};

/// Larger spaces take longer and add little.
const MAX_STATES: usize = 2_000;

/// Explores a scenario, unless its space is too large.
fn explored(scenario: &Scenario<Table>) -> Option<Exploration<Table>> {
    let limits = Limits { all_invariants: true, states: Some(MAX_STATES), ..Limits::default() };
    let explored = explore(scenario, &limits, &mut NoObserver).ok();
    explored.filter(|explored| explored.exhausted)
}

/// Stateright counts the same.
fn stateright_agrees(scenario: &Scenario<Table>, ours: &Exploration<Table>) -> TestCaseResult {
    let theirs = oracle::count(scenario.clone()).expect("a valid scenario");
    prop_assert_eq!(ours.states, theirs.states);
    prop_assert_eq!(ours.transitions, theirs.transitions as u64);
    // Our first trace to an invariant may end beyond the state constraint, where Stateright does
    // not check. So we find whatever it finds, and it finds whatever we find within the constraint.
    prop_assert!(theirs.holds || !ours.found.is_empty());
    let within = ours.found.iter().any(|found| within_constraint(scenario, &found.trace));
    prop_assert!(!theirs.holds || !within);
    Ok(())
}

/// Every trace replays to its violation.
fn traces_replay(scenario: &Scenario<Table>, ours: &Exploration<Table>) -> TestCaseResult {
    for found in &ours.found {
        let replayed = replay(scenario, &found.trace, Some(&found.invariant));
        let Replay::Breaks { steps, violation } = replayed else {
            return Err(TestCaseError::fail(format!("{replayed:?}")));
        };
        prop_assert_eq!(steps, found.trace.len());
        prop_assert_eq!(&violation.reason, &found.reason);
    }
    Ok(())
}

/// Random walks find no other violation, and no shorter trace.
fn no_walk_is_shorter(
    scenario: &Scenario<Table>,
    ours: &Exploration<Table>,
    seed: u64,
) -> TestCaseResult {
    for run in 0..20 {
        let steps = walk(scenario, (seed, run), 40);
        if let Replay::Breaks { steps, violation } = replay(scenario, &steps, None) {
            let found = ours.found.iter().find(|found| found.invariant == violation.invariant);
            prop_assert!(found.is_some_and(|found| found.trace.len() <= steps));
        }
    }
    Ok(())
}

/// Describes an exploration, without the details of how it searched.
fn summary(explored: Exploration<Table>) -> String {
    let evidence = splitbrain::Evidence::default();
    format!(
        "{:#?}",
        Exploration {
            searched: SearchStats::default(),
            facts: Default::default(),
            evidence,
            ..explored
        }
    )
}

/// Returns whether the verdict is a violation, or else states the odds of a fingerprint collision.
fn states_odds(explored: &Exploration<Table>) -> bool {
    let bits = explored.searched.fingerprint.expect("a search with fingerprints");
    let odds = Note::Fingerprints { states: explored.states, bits }.to_string();
    explored.evidence.violation.is_some() || explored.verdict.to_string().contains(&odds)
}

/// Returns whether a trace ends within the state constraint. Our search checks states beyond it,
/// but Stateright does not.
fn within_constraint(scenario: &Scenario<Table>, trace: &[Step<Table>]) -> bool {
    let state = replay_all(scenario, trace).expect("a trace that was found");
    state.panicked.is_some() || is_within_constraints(scenario, &state.world)
}

fn config() -> ProptestConfig {
    let defaults = ProptestConfig::default();
    let cases = effort::cases(if effort::deep() { 100 } else { 40 });
    let max_global_rejects = cases * 100;
    ProptestConfig { cases, max_global_rejects, failure_persistence: None, ..defaults }
}

fn thread_counts() -> impl Strategy<Value = usize> {
    proptest::sample::select(&[1, 2, 3, 8][..])
}

proptest! {
    #![proptest_config(config())]

    #[test]
    fn exploration_agrees_with_stateright_and_with_random_walks(
        scenario in scenarios(),
        seed: u64,
    ) {
        let ours = explored(&scenario);
        prop_assume!(ours.is_some());
        let ours = ours.expect("its space is small");
        stateright_agrees(&scenario, &ours)?;
        traces_replay(&scenario, &ours)?;
        no_walk_is_shorter(&scenario, &ours, seed)?;
    }

    #[test]
    fn the_packed_search_is_the_plain_search(
        scenario in scenarios(),
        all_invariants: bool,
        states in prop_oneof![Just(None), (1..3_000_usize).prop_map(Some)],
        depth in prop_oneof![3 => Just(None), 1 => (0..12_u32).prop_map(Some)],
        bounded in 0..3,
        threads in thread_counts(),
        detector in 0..5,
        any_number: bool,
        at_least_bits in prop_oneof![3 => Just(0), 1 => Just(128), 1 => Just(256), 1 => Just(512)],
        print in prop_oneof![2 => Just(None), 1 => Just(Some(Fingerprint::BITS_64))],
    ) {
        let mut scenario = edited(scenario, |it| it.depth = depth);
        if bounded > 0 {
            scenario = scenario.without_constraint();
        }
        if bounded == 2 {
            scenario = scenario
                .node_constraint("no node but n0 is in state 2", |_, me, node| {
                    me == NodeId(0) || node.state != 2
                });
        }
        match detector {
            0 => {
                scenario = scenario.input_guard(|nodes, _, input| {
                    nodes.iter().any(|node| !node.up || node.state > *input)
                });
            }
            1 => {
                scenario = scenario.input_guard_about(
                    |input| NodeId(*input),
                    |input, node| !node.up || node.state == (*input + 1) % 3,
                );
            }
            2 => {
                scenario = scenario.global_input_guard(|world, me, input| {
                    let mut mailbox = world.mail.iter().flat_map(|mailbox| mailbox.envelopes());
                    world.nodes[me.index()].state == 0 || mailbox.any(|sent| sent.message == *input)
                });
            }
            _ => {}
        }
        if any_number {
            // Timer 0 may fire any number of times, and some counted timers never stop.
            scenario.timers[0].firing = TimerBound::Any;
        }
        let states = states.or(Some(MAX_STATES));
        let parallel = Limits { threads, force_parallel: true, ..Limits::default() };
        let exact_limits = Limits { all_invariants, states, at_least_bits, ..parallel };
        let packed = run_search(&scenario, &exact_limits);
        let plain = reference::explore(&scenario, &exact_limits, &mut NoObserver).expect("it does");
        prop_assert_eq!(&packed.searched.fallback, &None);
        let (exact, untested) = (plain.evidence.clone(), plain.untested.clone());
        let plain = summary(plain);
        prop_assert_eq!(summary(packed), plain.clone());
        let (spill, in_memory) = (Some(std::env::temp_dir()), Some(200));
        let on_disk = Limits { spill, in_memory, ..exact_limits.clone() };
        let on_disk = run_search(&scenario, &on_disk);
        prop_assert_eq!(summary(on_disk), plain.clone());
        if print.is_some() && at_least_bits > 0 {
            let hashed = Limits { fingerprint: print, ..exact_limits };
            let hashed = run_search(&scenario, &hashed);
            prop_assert_eq!(hashed.searched.fingerprint, Some(64));
            prop_assert!(states_odds(&hashed), "{}", hashed.verdict);
            prop_assert_eq!(&hashed.evidence.violation, &exact.violation);
            prop_assert_eq!(&hashed.evidence.omitted, &exact.omitted);
            // Without its states, a search also counts a request or a fault that a bound has excluded.
            let is_bounded = hashed.cut.contains(&Bound::Depth) || hashed.cut.contains(&Bound::Constraint);
            prop_assert!(is_bounded || hashed.evidence.unreached.len() == exact.unreached.len());
            let untested = if is_bounded { untested } else { hashed.untested.clone() };
            let hashed = summary(Exploration { verdict: exact.verdict(), untested, ..hashed });
            prop_assert_eq!(hashed, plain);
        }
    }

    #[test]
    fn the_result_is_the_same_on_disk_after_kills_and_with_several_workers(
        scenario in scenarios(),
        (all_invariants, symmetric, bounded, offered) in any::<(bool, bool, bool, bool)>(),
        strays in prop_oneof![3 => Just(None), 1 => (0..27_usize).prop_map(Some)],
        depth in 3..12_u32,
        at_least_bits in prop_oneof![3 => Just(0), 1 => Just(128), 1 => Just(256)],
    ) {
        let mut scenario = scenario.depth(depth);
        if !bounded {
            scenario = scenario.without_constraint();
        }
        if offered {
            scenario = scenario.input_guard(|nodes, _, input| {
                nodes.iter().any(|node| !node.up || node.state > *input)
            });
        }
        if symmetric {
            scenario.protocol = make_symmetric(scenario.protocol, scenario.nodes, strays);
            scenario.timers[1].firing = TimerBound::Times(1);
        }
        let whole = explored(&scenario);
        prop_assume!(whole.is_some());
        let states = whole.expect("its space is small").states;
        // With a threshold of 1, it uses symmetry at once, and finds violations again without it.
        let symmetry_from = Some(if symmetric { 1 } else { usize::MAX });
        let limits = Limits { all_invariants, symmetry_from, at_least_bits, ..Limits::default() };
        test_support::compare::modes::assert_same_in_every_mode("random", states, &limits, &|limits, observer| {
            summary(explore(&scenario, limits, observer).expect("a valid scenario"))
        });
    }

    #[test]
    fn very_narrow_fingerprints_lose_states_but_stay_sound(
        scenario in scenarios(),
        bits in 1..16_u32,
        threads in thread_counts(),
    ) {
        let exact_limits = Limits { all_invariants: true, states: Some(MAX_STATES), ..Limits::default() };
        let fingerprint = Some(Fingerprint::narrow(bits));
        let hashed = Limits { fingerprint, threads, force_parallel: true, ..exact_limits.clone() };
        let exact = run_search(&scenario, &exact_limits);
        let hashed = run_search(&scenario, &hashed);
        prop_assert!(hashed.states <= exact.states || !exact.exhausted);
        // All initial states are kept, whatever their fingerprints.
        prop_assert!(hashed.states <= exact.levels[0] + (1 << bits));
        prop_assert!(states_odds(&hashed), "{}", hashed.verdict);
        for found in &hashed.found {
            let replayed = replay(&scenario, &found.trace, Some(&found.invariant));
            prop_assert!(matches!(replayed, Replay::Breaks { .. }), "{:?}", replayed);
        }
    }

    #[test]
    fn discarding_obsolete_messages_finds_the_same_violations_with_equally_short_traces(
        scenario in scenarios(),
        (in_sink, ignored) in any::<bool>().prop_flat_map(|in_sink| (Just(in_sink), claims(in_sink))),
        set: bool,
    ) {
        let mut scenario = scenario;
        if in_sink {
            scenario.protocol = with_sink(scenario.protocol);
        }
        scenario.protocol.ignored = ignored;
        // A check that reads messages in flight would keep them all.
        scenario = scenario.without_constraint();
        scenario = scenario.without_timing_assumptions();
        scenario.links = if set { Links::Set } else { Links::Unordered };
        scenario.invariants.retain(|invariant| ![InvariantKind::World, InvariantKind::Quiescent].contains(&invariant.kind()));
        scenario.depth = Some(9);
        let limits = Limits { all_invariants: true, states: Some(10_000), ..Limits::default() };
        let full_limits = Limits { keep_obsolete: true, ..limits.clone() };
        let full = run_search(&scenario, &full_limits);
        prop_assume!(full.exhausted);
        let reduced = run_search(&scenario, &limits);
        if matches!(reduced.searched.obsolete_messages, ObsoleteMessages::Refuted { .. }) {
            prop_assert_eq!((reduced.states, &reduced.verdict), (full.states, &full.verdict));
        } else {
            let found = |explored: &Exploration<Table>| -> BTreeMap<String, usize> {
                let found = explored.found.iter();
                found.map(|one| (one.invariant.clone(), one.trace.len())).collect()
            };
            prop_assert_eq!(found(&reduced), found(&full));
            prop_assert_eq!(&reduced.goals, &full.goals);
            prop_assert!(reduced.states <= full.states);
            for one in &reduced.found {
                let replayed = replay(&scenario, &one.trace, Some(&one.invariant));
                prop_assert!(matches!(replayed, Replay::Breaks { .. }), "{:?}", replayed);
            }
        }
    }

    #[test]
    fn symmetry_reduction_gives_the_same_counts_and_violations(
        scenario in scenarios(),
        strays in prop_oneof![3 => Just(None), 1 => (0..27_usize).prop_map(Some)],
        turns: bool,
        threads in thread_counts(),
        full: bool,
    ) {
        let mut scenario = scenario;
        scenario.protocol = make_symmetric(scenario.protocol, scenario.nodes, strays);
        scenario.depth = Some(8);
        if !turns {
            scenario.timers[1].firing = TimerBound::Times(1);
        }
        let parallel = Limits { threads, force_parallel: true, ..Limits::default() };
        let limits = Limits { all_invariants: true, keep_obsolete: full, ..parallel };
        let limited = Limits { states: Some(20_000), ..limits.clone() };
        let unreduced = run_search(&scenario, &limited);
        prop_assume!(unreduced.exhausted);
        let all = Limits { symmetry_from: Some(0), ..limits };
        let found = run_search(&scenario, &all);
        traces_replay(&scenario, &found)?;
        let reported = |explored: &Exploration<Table>| {
            let found = explored.found.iter().map(|one| (one.invariant.clone(), one.trace.len()));
            let found: BTreeMap<String, usize> = found.collect();
            let counted =
                (explored.states, explored.transitions, explored.levels.clone(), explored.quiet);
            (found, counted, explored.cut.clone(), explored.goals.clone(), explored.marks.clone())
        };
        prop_assert_eq!(reported(&found), reported(&unreduced), "{:?}", found.searched.symmetry);
    }

    #[test]
    fn simulated_runs_replay_on_world_and_shrink_to_the_same_failure(
        scenario in scenarios(),
        seed: u64,
    ) {
        let mut scenario = scenario;
        scenario.simulation_config_mut().kinds.get_or_insert(FaultKinds::ALL).wipes = true;
        let simulated = run_campaign(&scenario, &Campaign::new(20, seed));
        if let Some(failure) = simulated.failure {
            prop_assert!(failure.replays, "{:?}", failure.violation);
            let effort = Effort { tries: 300, states: 300, runs: 0 };
            let sought = &failure.violation.invariant;
            let shrunk =
                shrink(&scenario, &failure.trace, sought, None, effort, &mut NoObserver)
                    .expect("a trace that fails");
            prop_assert!(shrunk.trace.len() <= failure.trace.len());
            let replayed = replay(&shrunk.scenario, &shrunk.trace, Some(sought));
            let violates = matches!(&replayed, Replay::Breaks { steps, .. } if *steps == shrunk.trace.len());
            prop_assert!(violates, "{:?}", replayed);
        }
    }
}
