//! The packed search agrees with the plain search on every scenario and bug in the catalog, and
//! discards a message only if it is proved obsolete.

use splitbrain::catalog::{AnyModel, Engine, Request};
use splitbrain::engine::NoObserver;
use splitbrain::explore::{
    Exploration, Fingerprint, Limits, ObsoleteMessages, SearchStats, explore,
};
use splitbrain::report::{ExploreReport, StopReason};
use splitbrain::{
    Faults, Goal, Invariant, NodeId, Observed, Outbox, Protocol, Scenario, Units, Verdict, data,
    violated,
};
use test_support::compare::threads::explore_on_any_threads;
use test_support::each::with_each;
use test_support::effort::{max_states, sample};
use test_support::engine::{explore_model, narrow_scenarios, request, require, run_search};
use test_support::golden::pin;
use test_support::skipped::Skipped;

fn report(model: &dyn AnyModel, request: &Request, limits: &Limits) -> ExploreReport {
    let report = explore_model(model, request, limits);
    ExploreReport { searched: SearchStats::default(), facts: Default::default(), ..report }
}

/// Returns what every search must agree on: the verdict, the trace lengths, and the depth of each
/// goal.
fn summary(report: &ExploreReport) -> String {
    let found = report.counterexamples.iter();
    let found: Vec<_> = found.map(|one| (&one.invariant, one.steps)).collect();
    format!("{} {found:?} {:?}", report.verdict.exit_code(), report.goals)
}

#[test]
fn both_searches_agree_on_every_scenario_with_and_without_obsolete_messages() {
    let skipped = Skipped::default();
    with_each(crate::catalog().models(), |model| {
        let explored = narrow_scenarios(model, Engine::Explore);
        let mut compared = 0;
        for info in explored {
            let request = Request { scenario: info.name.to_string(), ..Request::default() };
            let full =
                Limits { keep_obsolete: true, states: Some(max_states()), ..Limits::default() };
            let plain = Limits { reference: true, ..Limits::default() };
            let name = format!("{} {}", model.name(), info.name);
            let mut packed = report(model, &request, &full);
            if packed.states >= max_states() {
                skipped.add(name);
                continue;
            }
            // The limit also counts the states of the recovery search.
            if !packed.exhausted {
                packed = report(model, &request, &Limits { states: None, ..full });
            }
            assert_eq!(packed, report(model, &request, &plain), "{name}");
            let reduced = report(model, &request, &Limits::default());
            assert_eq!(summary(&reduced), summary(&packed), "{name}");
            assert!(reduced.states <= packed.states, "{name}");
            compared += 1;
        }
        assert!(compared > 0, "{} has one small enough to compare", model.name());
    });
    skipped.assert_listed("packed-scenarios", max_states());
}

#[test]
#[ignore = "slow"]
fn both_searches_find_every_bug_and_as_short_without_obsolete_messages() {
    let skipped = Skipped::default();
    with_each(crate::catalog().models(), |model| {
        for bug in sample(model.bugs()) {
            let request = request(bug.explored.0, Some(bug.name));
            let only = Limits { only: Some(bug.invariant.to_string()), ..Limits::default() };
            let full = Limits { keep_obsolete: true, states: Some(max_states()), ..only.clone() };
            let plain = Limits { reference: true, ..only.clone() };
            let packed = report(model, &request, &full);
            let found = |report: &ExploreReport| {
                let all = report.counterexamples.iter();
                all.filter(|one| one.invariant == bug.invariant).map(|one| one.steps).next()
            };
            // Other invariants may have been violated before the search stopped.
            let is_too_large = found(&packed).is_none() && !packed.exhausted;
            if is_too_large {
                skipped.add(format!("{} {}", model.name(), bug.name));
                continue;
            }
            assert_eq!(packed, report(model, &request, &plain), "{}", bug.name);
            let reduced = report(model, &request, &only);
            assert!(found(&packed).is_some(), "{}", bug.name);
            assert_eq!(found(&reduced), found(&packed), "{}", bug.name);
        }
    });
    skipped.assert_listed("packed-bugs", max_states());
}

/// Nodes keep the highest number received, and claim that some messages are obsolete.
#[data(Saved)]
struct Counter {
    claim: Claim,
}

#[data(Copy, Saved)]
enum Claim {
    /// Claims that numbers up to the highest are obsolete. The highest is durable.
    True,
    /// Also claims that some numbers above the highest are obsolete.
    TooMuch,
    /// Like `True`, but a restart forgets the highest number.
    NotOverRestarts,
}

impl Protocol for Counter {
    type State = u8;
    type Message = u8;
    type Timer = ();
    type Input = splitbrain::Nothing;
    type Event = u8;

    fn start(&self, out: &mut Outbox<Self>) -> u8 {
        if out.me() == NodeId(0) {
            (1..=3).for_each(|number| out.send(NodeId(1), number));
        }
        0
    }

    fn on_message(&self, highest: &mut u8, _: NodeId, number: u8, out: &mut Outbox<Self>) {
        if number > *highest {
            *highest = number;
            out.emit(number);
        }
    }

    fn ignores(&self, _: NodeId, highest: &u8, _: NodeId, number: &u8) -> bool {
        match self.claim {
            Claim::True | Claim::NotOverRestarts => number <= highest,
            Claim::TooMuch => *highest > 0 && *number <= highest + 1,
        }
    }

    fn restart(&self, crashed: &u8, _: &mut Outbox<Self>) -> u8 {
        if self.claim == Claim::NotOverRestarts { 0 } else { *crashed }
    }
}

fn counters(claim: Claim) -> Scenario<Counter> {
    Scenario::new("counters", Counter { claim }, 2)
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .invariant(Invariant::history(
            "three-once",
            "Three is emitted once.",
            false,
            |emitted, observed| match observed {
                Observed::Event { event: 3, .. } if *emitted => violated("three is emitted again"),
                Observed::Event { event: 3, .. } => {
                    *emitted = true;
                    Ok(())
                }
                _ => Ok(()),
            },
        ))
        .goal(Goal::seen("three", "Three is emitted.", |_, observed| {
            matches!(observed, Observed::Event { event: 3, .. })
        }))
}

#[test]
fn a_true_claim_makes_the_space_smaller_and_is_proved() {
    let scenario = counters(Claim::True);
    let full = Limits { keep_obsolete: true, ..Limits::default() };
    let full = run_search(&scenario, &full);
    let reduced = run_search(&scenario, &Limits::default());
    assert!(full.verdict.holds() && reduced.verdict.holds());
    assert!(reduced.states < full.states, "{} and {}", reduced.states, full.states);
    let ObsoleteMessages::Forgotten { letters: messages, checks } =
        reduced.searched.obsolete_messages
    else {
        panic!("{:?}", reduced.searched.obsolete_messages);
    };
    assert!(messages == 2 && checks > 10, "{messages} messages, {checks} checks");
    let ObsoleteMessages::Kept { why } = &full.searched.obsolete_messages else {
        panic!("{:?}", full.searched)
    };
    pin(why);
}

#[test]
fn a_false_claim_is_refuted_with_its_message_and_state() {
    for claim in [Claim::TooMuch, Claim::NotOverRestarts] {
        let explored = run_search(&counters(claim), &Limits::default());
        let ObsoleteMessages::Refuted { why } = &explored.searched.obsolete_messages else {
            panic!("{claim:?}: {}", explored.verdict);
        };
        pin(why);
        let full =
            run_search(&counters(claim), &Limits { keep_obsolete: true, ..Limits::default() });
        assert_eq!((explored.states, &explored.verdict), (full.states, &full.verdict));
    }
}

#[test]
fn obsolete_messages_are_kept_if_something_else_reads_them() {
    let quiescent = Invariant::quiescent("quiet", "Quiet nodes are quiet.", |_, _| Ok(()));
    for scenario in [
        counters(Claim::True).links(splitbrain::Links::Fifo),
        counters(Claim::True).constraint("few messages", |_, world| world.mail.len() < 9),
        counters(Claim::True).invariant(quiescent),
    ] {
        let explored = run_search(&scenario, &Limits::default());
        assert!(matches!(explored.searched.obsolete_messages, ObsoleteMessages::Kept { .. }));
        assert!(explored.verdict.holds(), "{}", explored.verdict);
    }
}

/// Nodes that count to three independently, optionally sending themselves each number.
#[data(Saved)]
struct Alone {
    sends: bool,
}

impl Protocol for Alone {
    type State = u8;
    type Message = ();
    type Timer = ();
    type Input = splitbrain::Nothing;
    type Event = splitbrain::Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u8 {
        out.set_timer((), 1.ms());
        0
    }

    fn on_message(&self, _: &mut u8, _: NodeId, (): (), _: &mut Outbox<Self>) {}

    fn on_timeout(&self, number: &mut u8, (): (), out: &mut Outbox<Self>) {
        *number += 1;
        if *number < 3 {
            out.set_timer((), 1.ms());
        }
        if self.sends {
            out.send(out.me(), ());
        }
    }
}

/// Describes an exploration, without the details of how it searched.
fn describe(explored: &Exploration<Alone>) -> String {
    let (searched, evidence, facts) = Default::default();
    format!("{:#?}", Exploration { searched, evidence, facts, ..explored.clone() })
}

#[test]
fn a_start_outside_a_node_constraint_is_left_only_by_a_step_that_enters_it() {
    let scenario = Scenario::new("outside", Alone { sends: false }, 3)
        .node_constraint("n0 has counted", |_, me, node| me != NodeId(0) || node.state > 0);
    let explored = explore_on_any_threads(&scenario, &Limits::default());
    // The start, and the states in which n0 has counted.
    assert_eq!((explored.states, explored.transitions), (1 + 3 * 4 * 4, 1 + 32 + 2 * 36));
}

/// Nodes that count independently. One must not reach two once another has counted.
fn many(nodes: usize, sends: bool) -> Scenario<Alone> {
    Scenario::new("many", Alone { sends }, nodes).invariant(Invariant::nodes(
        "slow",
        "No node counts to two once another has counted.",
        |_, nodes| {
            let counted = nodes.iter().filter(|node| node.state > 0).count();
            if counted > 1 && nodes.iter().any(|node| node.state == 2) {
                violated("one has")
            } else {
                Ok(())
            }
        },
    ))
}

#[test]
fn a_wide_state_gets_a_wide_key_and_the_same_result() {
    for (nodes, sends, states, bits) in [
        (40, false, 6_000, 65..=128),
        (80, false, 6_000, 129..=256),
        (80, true, 6_000, 129..=256),
        (240, false, 3_000, 257..=512),
    ] {
        let limits = Limits { states: Some(states), all_invariants: true, ..Limits::default() };
        let explored = explore_on_any_threads(&many(nodes, sends), &limits);
        assert_eq!(explored.searched.fallback, None, "{nodes} nodes");
        let key_bits = explored.searched.key_bits;
        assert!(bits.contains(&key_bits), "{nodes} nodes: {key_bits} bits");
        let plain = Limits { reference: true, ..limits };
        let plain = run_search(&many(nodes, sends), &plain);
        assert_eq!(describe(&explored), describe(&plain), "{nodes} nodes");
    }
}

/// Nodes that each choose a number: ten local states each, which take four bits.
#[data(Saved)]
struct Drawing;

impl Protocol for Drawing {
    type State = usize;
    type Message = ();
    type Timer = ();
    type Input = splitbrain::Nothing;
    type Event = splitbrain::Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> usize {
        out.set_timer((), 1.ms());
        0
    }

    fn on_message(&self, _: &mut usize, _: NodeId, (): (), _: &mut Outbox<Self>) {}

    fn on_timeout(&self, number: &mut usize, (): (), out: &mut Outbox<Self>) {
        *number = 1 + out.choose(9) as usize;
    }
}

#[test]
fn a_state_too_wide_for_any_key_falls_back_to_the_plain_search_and_reports_it() {
    let scenario = Scenario::new("many", Drawing, 255);
    let limits = Limits { states: Some(4_000), ..Limits::default() };
    let explored = run_search(&scenario, &limits);
    pin(&explored.searched.fallback.clone().expect("the plain search stood in"));
    let plain = Limits { reference: true, ..limits };
    let plain = run_search(&scenario, &plain);
    assert_eq!((explored.states, &explored.verdict), (plain.states, &plain.verdict));
}

#[test]
fn fingerprints_find_what_exact_keys_find_and_report_the_odds() {
    let limits = Limits { states: Some(6_000), all_invariants: true, ..Limits::default() };
    let exact = run_search(&many(80, false), &limits);
    for fingerprint in [Fingerprint::BITS_64, Fingerprint::BITS_128] {
        let limits = Limits { fingerprint: Some(fingerprint), ..limits.clone() };
        let hashed = run_search(&many(80, false), &limits);
        assert_eq!(hashed.searched.fingerprint, Some(fingerprint.bits()));
        assert_eq!(describe(&hashed), describe(&exact));
        let alone = Scenario::new("many", Alone { sends: false }, 80);
        let hashed = run_search(&alone, &limits);
        pin(&hashed.verdict);
    }
}

#[test]
fn narrow_fingerprints_lose_states_and_report_it() {
    let scenario = Scenario::new("few", Alone { sends: false }, 5);
    let exact = run_search(&scenario, &Limits::default());
    assert_eq!(exact.states, 4_usize.pow(5));
    for bits in [8, 40] {
        let limits = Limits { fingerprint: Some(Fingerprint::narrow(bits)), ..Limits::default() };
        let hashed = run_search(&scenario, &limits);
        assert_eq!(hashed.states < exact.states, bits == 8, "{} states", hashed.states);
        let Verdict::Holds { covered } = &hashed.verdict else {
            panic!("{}", hashed.verdict);
        };
        pin(&covered);
    }
}

#[test]
fn keys_no_wider_than_fingerprints_stay_exact_and_the_plain_search_uses_none() {
    let scenario = Scenario::new("few", Alone { sends: false }, 5);
    let limits = Limits { fingerprint: Some(Fingerprint::BITS_64), ..Limits::default() };
    let explored = run_search(&scenario, &limits);
    assert_eq!(explored.searched.fingerprint, None);
    pin(&explored.verdict);
    let plain = Limits { reference: true, ..limits };
    pin(&explore(&scenario, &plain, &mut NoObserver).expect_err("both at once"));
}

/// Searches stop at `max_states()`.
#[test]
#[ignore = "slow"]
fn fingerprints_and_wide_keys_give_the_same_result_on_every_scenario() {
    with_each(crate::catalog().models(), |model| {
        let explored = narrow_scenarios(model, Engine::Explore);
        for info in explored {
            let request = Request { scenario: info.name.to_string(), ..Request::default() };
            let name = format!("{} {}", model.name(), info.name);
            let narrow = Limits { states: Some(max_states()), ..Limits::default() };
            let exact = explore_model(model, &request, &narrow);
            let checks_stability = exact.facts().recovery.iter().any(|(_, bound)| {
                matches!(bound, splitbrain::report::RecoveryBound::Stable { .. })
            });
            let exact = ExploreReport {
                searched: SearchStats::default(),
                facts: Default::default(),
                ..exact
            };
            let wide = Limits { at_least_bits: 256, ..narrow };
            assert_eq!(report(model, &request, &wide), exact, "{name}");
            let hashed = Limits { fingerprint: Some(Fingerprint::BITS_64), ..wide };
            let hashed = report(model, &request, &hashed);
            // Recovery can only be checked with exact states.
            if !exact.recovers.is_empty() || checks_stability {
                assert_eq!((hashed.verdict.exit_code(), &hashed.goals), (3, &exact.goals));
            } else {
                assert_eq!(summary(&hashed), summary(&exact), "{name}");
            }
            assert_eq!(
                (hashed.states, hashed.transitions, &hashed.counterexamples),
                (exact.states, exact.transitions, &exact.counterexamples),
                "{name}"
            );
        }
    });
}

#[test]
fn a_single_node_is_checked_again_once_it_is_quiescent() {
    let scenario = Scenario::new("alone", Alone { sends: true }, 1).invariant(
        Invariant::quiescent("two", "No quiet node has counted to two.", |_, nodes| {
            require(nodes[0].state != 2, "it has")
        }),
    );
    let packed = run_search(&scenario, &Limits::default());
    let plain = Limits { reference: true, ..Limits::default() };
    let plain = run_search(&scenario, &plain);
    assert!(matches!(plain.verdict, Verdict::Violated { .. }), "{}", plain.verdict);
    assert_eq!((packed.states, &packed.verdict), (plain.states, &plain.verdict));
}

#[test]
fn a_search_ends_at_its_memory_limit() {
    let scenario = Scenario::new("some", Alone { sends: true }, 8);
    let limits = Limits { bytes: Some(8 << 20), ..Limits::default() };
    let explored = run_search(&scenario, &limits);
    let Verdict::Inconclusive { why: error, .. } = &explored.verdict else {
        panic!("{}", explored.verdict);
    };
    let stop = StopReason::MemoryLimit(8 << 20);
    assert!(error.starts_with(&format!("{stop}; ")), "{error}");
    assert_eq!(explored.facts.stop, Some(stop));
    assert!(explored.facts.growth_hint.is_some(), "{error}");
    assert!(explored.searched.bytes <= 8 << 20, "{} bytes", explored.searched.bytes);
    assert!(explored.completed.is_some_and(|depth| depth > 2), "{:?}", explored.completed);
}
