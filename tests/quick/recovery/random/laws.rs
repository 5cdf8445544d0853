//! Laws that relate the verdicts of two checks, and so need no oracle. `README.md` states
//! them with their exceptions.
//!
//! For other cases, run `FIRST_CASE=1000 PROPTEST_CASES=5000 cargo test laws -- --nocapture`.
//! With `PROPTEST_CASES=1`, that prints the case.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex};

use splitbrain::counterexample::Counterexample;
use splitbrain::engine::{Replay, replay, walk};
use splitbrain::explore::{ExploreOptions, Limits};
use splitbrain::play::Play;
use splitbrain::settings::TimerBound;
use splitbrain::simulate::Sampler;
use splitbrain::testing::{CheckOptions, Checked, SimulationOptions, assert_fixed_with};
use splitbrain::{
    Act, ClientId, Faults, Invariant, Links, NodeId, Nodes, Scenario, Step, Verdict, Waypoint,
};
use test_support::effort;
use test_support::engine::{require, run_search};
use test_support::live::disturb;
use test_support::random::Rng;

use super::features::{Jitter, Network, PROPERTY, Ring, System, VIEWS};
use super::tables::Property;

/// The most states of a search that tunes a case, and of one that checks a law.
const TUNING_STATES: usize = 2_000;
const MAX_STATES: usize = 20_000;

/// Tests each law on plain links and on connections, which have the rules of TCP in the even cases.
macro_rules! laws {
    ($($law:ident),* $(,)?) => {
        mod links {
            $(#[test] fn $law() { super::$law::<super::Ring>() })*
        }
        mod connections {
            use splitbrain::connections::WithConnections;
            $(
                #[test]
                #[ignore = "slow"]
                fn $law() { super::$law::<WithConnections<super::Ring>>() }
            )*
        }
    };
}

laws!(
    irrelevant_changes_keep_the_verdict,
    hints_keep_the_verdict,
    wider_bounds_keep_a_violation,
    a_combined_check_is_no_more_hopeful_than_its_parts,
    counterexamples_reproduce_and_accuse_only_the_bug,
    a_live_run_replays_and_depends_only_on_its_actions,
    a_simulated_run_within_the_bounds_violates_no_proof,
);

fn a_live_run_replays_and_depends_only_on_its_actions<N: Network>() {
    let cases = effort::cases(effort::by_size(8, 50, 150));
    let mut steps = 0;
    for number in 0..cases {
        let random = &mut Rng::split_mix(number.into());
        let scenario = System::<N>::new(number, random).scenario();
        let [mut run, mut again] =
            [(); 2].map(|()| Play::new(&scenario, &[]).live("").expect("a model"));
        let (end, actions) = disturb(&mut run, 150, random);
        assert_eq!(run.violation(end), None, "case {number}");
        let trace = run.trace::<N>(end);
        assert_eq!(replay(&scenario, &trace, Some("true")), Replay::RanToEnd, "case {number}");

        // How far the simulator has worked ahead makes no difference.
        for (at, action) in &actions {
            again.advance(at + random.pick(&[0, 0, 300]));
            again.act(*at, action).expect("the same run");
        }
        assert_eq!(again.trace::<N>(end), trace, "case {number}");
        steps += end;
    }
    assert!(steps > 50 * cases as usize, "only {steps} steps");
}

fn irrelevant_changes_keep_the_verdict<N: Network>() {
    with_each_pair::<N>(&[], |pair, random, laws| {
        for (system, before) in pair.both() {
            let mut keeps = |name, change: &dyn Fn(&mut System<N>)| {
                laws.keeps_verdict(name, before, &explore(&system.changed(change)));
            };
            let period = random.pick(&[50, 100, 300, 2_000]);
            keeps("a node that only ticks", &|system| system.ring.ticker = Some(period));
            let limit = random.pick(&[2, u32::MAX]);
            keeps("a counter", &|system| system.ring.counter_limit = limit);
            keeps("a true invariant", &|system| system.has_true_invariant = true);
            if system.prefix.is_empty() {
                keeps("renamed nodes", &|system| system.ring.first = 1);
                keeps("the subject of requests", &|system| system.request_subject = 1);
            }
        }
    });
}

fn hints_keep_the_verdict<N: Network>() {
    with_each_pair::<N>(&[8_420_092, 9_536_372], |pair, random, laws| {
        for (system, before) in pair.both() {
            let terms = system.changed(|system| system.ring.declares_terms = true);
            laws.keeps_verdict("declared terms", before, &explore(&terms));
            let ignores = system.changed(|system| system.ring.declares_obsolete = true);
            laws.keeps_verdict("ignores", before, &explore(&ignores));
            if system.prefix.is_empty() {
                let steps = walk(&system.scenario(), (1, 0), 2).into_iter().map(|step| {
                    Waypoint::act(&step.to_string(), step.node, move |act| *act == step.act)
                });
                let outlined = system.scenario().outline(steps.collect());
                laws.keeps_verdict("an outline", before, &outlined.explore_using(&limits().into()));
            }
            let all = terms.changed(|system| system.ring.declares_obsolete = true);
            let scenario = random.pick(&[system, &all]).scenario();
            for (name, options) in [
                ("symmetry", ExploreOptions::from(Limits { symmetry_from: Some(0), ..limits() })),
                ("reductions", ExploreOptions::from(limits()).reduce(true)),
                ("the reference search", ExploreOptions::from(limits()).reference()),
                ("threads", Limits { threads: 2, force_parallel: true, ..limits() }.into()),
            ] {
                laws.keeps_verdict(name, before, &scenario.explore_using(&options));
            }
        }
    });
}

fn wider_bounds_keep_a_violation<N: Network>() {
    with_each_pair::<N>(&[9_534_129], |Pair { buggy, violated, .. }, _, laws| {
        let mut keeps = |name, change: fn(&mut System<N>)| {
            laws.keeps_verdict(name, violated, &explore(&buggy.changed(change)));
        };
        keeps("more timeouts", |system| system.timeouts += 1);
        keeps("a node that stays down", |system| system.stays_down = system.stays_down.or(Some(1)));
        if buggy.may_cut() {
            keeps("more cuts", |system| system.cuts += 1);
        }
        if N::HAS_CONNECTIONS {
            return keeps("more resets", |system| system.resets += 1);
        }
        keeps("despite_loss", |system| system.despite_loss = true);
        if buggy.links != Links::Set {
            keeps("more drops", |system| system.faults.drops += 1);
        }
        // The exceptions: when faults stop, set links deliver only three subsets of the old messages.
        // A state constraint can hide the others, and the two assumptions forbid the loss. An endless
        // exchange that keeps changing a node may need another subset too. It is not exempted here.
        let is_exempt = buggy.has_constraint || buggy.lost_only_when_down || buggy.timers_wait;
        if buggy.links == Links::Unordered && buggy.prefix.is_empty() && !is_exempt {
            keeps("set links", |system| {
                (system.links, system.faults.drops, system.faults.duplicates) = (Links::Set, 0, 0);
            });
        }
    });
}

fn a_combined_check_is_no_more_hopeful_than_its_parts<N: Network>() {
    const RUNS: u64 = 3;
    with_each_pair::<N>(&[], |pair, random, laws| {
        // The counter keeps a run that fails beyond the bounds from looping.
        let limit = random.pick(&[0, u32::MAX, u32::MAX]);
        let scenario = pair.correct.changed(|system| system.ring.counter_limit = limit).scenario();
        if !pair.correct.prefix.is_empty() {
            return;
        }
        let runs = SimulationOptions::new(RUNS, 1).shrink_tries(0);
        if !matches!(scenario.simulate_using(&runs).verdict, Verdict::Inconclusive { .. }) {
            return laws.record("the simulation is decided", true, &"");
        }
        let checked = scenario.check_using(&CheckOptions::new().budget(0.2).threads(1));
        // A run that the budget of the check has ended does not count.
        let accepts = catch_unwind(AssertUnwindSafe(|| checked.assert_no_violation())).is_ok();
        let is_hopeful = accepts && checked.covered.runs >= RUNS;
        laws.record("check", !is_hopeful, &checked.verdict);
        if let Some((_, file)) = pair.buggy.scenario().simulate_using(&runs).counterexample {
            let folder = tempfile::tempdir().unwrap();
            file.save(&folder.path().join("bug.json")).unwrap();
            let recheck = CheckOptions::new().budget(0.01).states(20_000);
            let assert = || assert_fixed_with(folder.path(), &[scenario], recheck);
            laws.record(
                "assert_fixed",
                catch_unwind(AssertUnwindSafe(assert)).is_err(),
                &"it passes",
            );
        }
    });
}

/// `accusations` tests the second half of this law for simulations. They exceed the bounds within
/// which a random protocol is known to be correct.
fn counterexamples_reproduce_and_accuse_only_the_bug<N: Network>() {
    with_each_pair::<N>(&[6_640_503], |pair, random, laws| {
        let file = pair.violated.assert_violates(PROPERTY);
        // The exception: shrinking shortens a prefix, without which the protocol need not be correct.
        if file.steps.starts_with(&pair.correct.prefix) {
            let replay = file.replay(&pair.correct.scenario());
            laws.record(
                "a search accuses only the bug",
                replay == Replay::RanToEnd,
                &format_args!("{replay:?} after {:?}", file.steps),
            );
        }
        laws.reproduces("a search reproduces", &pair.violated);
        let period = [50, 100, 300, 2_000][laws.case as usize % 4];
        let ticking = pair.buggy.changed(|system| system.ring.ticker = Some(period));
        laws.reproduces("a search with a ticker reproduces", &explore(&ticking));
        let jitter =
            pair.buggy.ring.jitter.map(|_| random.pick(&[Jitter::Chosen, Jitter::Sampled]));
        let scenario = pair.buggy.changed(|system| {
            system.ring.jitter = jitter;
            system.ring.declares_terms = true;
            system.prefix.clear();
        });
        let scenario = scenario.scenario();
        let kinds = scenario.simulated_faults();
        let tail = (kinds.pauses || kinds.slow).then_some(Sampler::Tail);
        for sampler in [Sampler::Timed, Sampler::Paced].into_iter().chain(tail) {
            let options = SimulationOptions::new(3, 1).sampler(sampler).shrink_tries(300);
            laws.reproduces("a simulation reproduces", &scenario.simulate_using(&options));
        }
    });
}

/// Besides liveness, the search proves the strongest invariant on the nodes: that they are in one of the
/// combinations of states that it has seen.
fn a_simulated_run_within_the_bounds_violates_no_proof<N: Network>() {
    const SEEN: &str = "seen";
    let view = |nodes: &Nodes<N>| {
        Vec::from_iter(nodes.iter().map(|node| (format!("{:?}", node.state), node.up)))
    };
    with_each_pair::<N>(&[], |pair, random, laws| {
        let system = pair.correct.changed(|system| {
            system.prefix.clear();
            if system.ring.has_waiting_client {
                system.requests = 2;
            }
        });
        let seen = Arc::new(Mutex::new(BTreeSet::new()));
        let recorded = Arc::clone(&seen);
        let record = Invariant::nodes_capturing(SEEN, "It is.", move |_, nodes| {
            recorded.lock().unwrap().insert(view(nodes));
            Ok(())
        });
        let options = ExploreOptions::from(limits()).no_symmetry();
        if !system.scenario().invariant(record).explore_using(&options).verdict.holds() {
            return;
        }

        let is_seen = Invariant::nodes_capturing(SEEN, "It is.", move |_, nodes| {
            require(seen.lock().unwrap().contains(&view(nodes)), "the search has not seen it")
        });
        let safety = system.scenario().invariant(is_seen);
        for scenario in [&safety; 12].into_iter().chain([&system.scenario(); 4]) {
            let run = SimulationOptions::new(2, random.below_u64(1 << 32)).shrink_tries(0);
            let found = scenario.simulate_using(&run.threads(1)).counterexample;
            if let Some((_, Counterexample { steps, invariant, .. })) = found {
                let details = format_args!("`{invariant}` is violated after {steps:?}");
                laws.record(
                    "a violation exceeds a bound",
                    exceeds(scenario, system.named_node(), &steps),
                    &details,
                );
            }
        }
    });
}

/// Returns whether a simulated trace exceeds a bound of the search. It counts by itself, because the search
/// would take any step that it misses for a bound.
fn exceeds<N: Network>(scenario: &Scenario<N>, named: Option<NodeId>, steps: &[Step<N>]) -> bool {
    let count = |is: &dyn Fn(&Act<N>) -> bool| steps.iter().filter(|step| is(&step.act)).count();
    let Faults { crashes, restarts, drops, duplicates, .. } = scenario.faults;
    let of_links = |max| if scenario.links == Links::Set { Faults::ANY } else { max };
    let is_added = |step: &Step<N>| step.act == Act::Crash && Some(step.node) == named;
    let faults = [
        (count(&|act| *act == Act::Crash), crashes + u16::from(steps.iter().any(is_added))),
        (count(&|act| *act == Act::Restart), restarts),
        (count(&|act| matches!(act, Act::Drop { .. })), of_links(drops)),
        (count(&|act| matches!(act, Act::Duplicate { .. })), of_links(duplicates)),
    ];
    let timers = scenario.timers.iter().map(|rule| {
        let TimerBound::Times(max) = rule.firing else { unreachable!("all timers are bounded") };
        (count(&|act| matches!(act, Act::Timeout(timer) if rule.of.include(timer))), max)
    });
    faults.into_iter().chain(timers).any(|(count, max)| count > max.into())
        || scenario.protocol.awaited_answers().is_some() && may_time_out(steps)
}

/// The exception: a waiting client times out after a fault that has not hit its request. A crash of the
/// node that has accepted it always does.
fn may_time_out<N: Network>(steps: &[Step<N>]) -> bool {
    let is_request = |step: &Step<N>| matches!(step.act, Act::Input { client: ClientId(0), .. });
    let parts = Vec::from_iter(steps.split(is_request));
    let [before, open, _] = parts[..] else { return false };
    let acceptor = steps[before.len()].node;

    let is_hit = open.iter().any(|step| step.act == Act::Crash && step.node == acceptor);
    let is_fault = |step: &Step<N>| match step.act {
        Act::Crash | Act::Drop { .. } => true,
        Act::Timeout(_) => N::HAS_CONNECTIONS,
        _ => false,
    };
    !is_hit && before.iter().chain(open).any(is_fault)
}

fn limits() -> Limits {
    Limits { states: Some(MAX_STATES), ..Limits::default() }
}

fn explore<N: Network>(system: &System<N>) -> Checked<N> {
    system.scenario().explore_using(&limits().into())
}

/// Two systems that differ in one good view: one only just holds, and the other only just fails.
struct Pair<N: Network> {
    correct: System<N>,
    holds: Checked<N>,
    buggy: System<N>,
    violated: Checked<N>,
}

impl<N: Network> Pair<N> {
    /// Removes good views in a random order, as long as the property holds.
    fn new(number: u32, random: &mut Rng) -> Option<Self> {
        let limits = Limits { states: Some(TUNING_STATES), ..Limits::default() };
        let verdict = |system: &System<N>| run_search(&system.scenario(), &limits).verdict;
        let mut correct = System::<N>::new(number, random);
        verdict(&correct).holds().then_some(())?;
        let roles = correct.ring.roles();
        let count = if correct.property == Property::Responds {
            9 * roles
        } else {
            VIEWS >> (6 - 2 * roles)
        };
        let mut views = Vec::from_iter(0..count);
        let mut needed = Vec::new();
        while !views.is_empty() {
            let view = views.swap_remove(random.below(views.len()));
            let weaker = correct.changed(|system| system.ring.good &= !(1 << view));
            match verdict(&weaker) {
                Verdict::Holds { .. } => correct = weaker,
                Verdict::Violated { .. } => needed.push(view),
                Verdict::Inconclusive { .. } | Verdict::Vacuous { .. } => {}
            }
        }
        let view = needed.pop()?;
        let buggy = correct.changed(|system| system.ring.good &= !(1 << view));
        let (holds, violated) = (explore(&correct), explore(&buggy));
        assert!(!violated.verdict.holds(), "case {number} holds with fewer good views");
        violated.counterexample.is_some().then_some(Pair { correct, holds, buggy, violated })
    }

    fn both(&self) -> [(&System<N>, &Checked<N>); 2] {
        [(&self.correct, &self.holds), (&self.buggy, &self.violated)]
    }
}

/// The results of one test.
#[derive(Default)]
struct Laws {
    case: u32,
    checks: BTreeMap<&'static str, usize>,
    /// The comparisons in which the second verdict is inconclusive or vacuous.
    undecided: usize,
    failures: Vec<String>,
}

impl Laws {
    fn record(&mut self, law: &'static str, holds: bool, details: &dyn std::fmt::Display) {
        *self.checks.entry(law).or_default() += 1;
        self.failures.extend((!holds).then(|| format!("case {}, {law}: {details}", self.case)));
    }

    fn keeps_verdict<N: Network>(
        &mut self,
        change: &'static str,
        before: &Checked<N>,
        after: &Checked<N>,
    ) {
        let (before, after) = (&before.verdict, &after.verdict);
        let is_decided = matches!(after, Verdict::Holds { .. } | Verdict::Violated { .. });
        self.undecided += usize::from(!is_decided);
        let details = format_args!("{before}\n  became {after}");
        self.record(change, !is_decided || before.holds() == after.holds(), &details);
    }

    fn reproduces<N: Network>(&mut self, law: &'static str, checked: &Checked<N>) {
        let Verdict::Violated { reason, .. } = &checked.verdict else { return };
        let Some((scenario, file)) = &checked.counterexample else {
            return self.record(law, false, &format_args!("no counterexample for {reason}"));
        };
        let file = Counterexample::<N>::parse(&file.to_json(), "a file").unwrap();
        let replay = file.replay(scenario);
        let is_same = match &replay {
            Replay::Breaks { steps, violation } => file.is_as_recorded(*steps, violation),
            _ => false,
        };
        self.record(law, is_same, &format_args!("{}\n  became {replay:?}", file.reason));

        // The steps after faults stop must be possible too. Rendering ends at one that is not.
        let trace = file.render(scenario);
        let is_whole = trace.remarks.iter().all(|(step, _)| *step <= trace.steps.len());
        self.record(law, is_whole, &format_args!("only {} steps replay", trace.steps.len()));

        if file.kind().is_some() {
            self.record("the file stores its run", file.continuation.is_some(), &file.reason);
            self.rejects_edited_runs(&file, scenario);
        }
    }

    /// If a replay rejects the stored run, a search finds the original one, which is not as recorded.
    fn rejects_edited_runs<N: Network>(
        &mut self,
        file: &Counterexample<N>,
        scenario: &Scenario<N>,
    ) {
        let Some(run) = &file.continuation else { return };
        let searched = Counterexample { continuation: None, ..file.clone() }.replay(scenario);
        self.record(
            "a search agrees with the stored run",
            searched == file.replay(scenario),
            &file.reason,
        );
        let mut rejects = |law, steps: Vec<Step<N>>, loop_start| {
            let mut edited = file.clone();
            let run = edited.continuation.as_mut().unwrap();
            (run.steps, run.loop_start) = (steps, loop_start);
            let replay = edited.replay(scenario);
            let is_recorded = matches!(&replay, Replay::Breaks { steps, violation } if edited.is_as_recorded(*steps, violation));
            self.record(law, replay == searched && !is_recorded, &format_args!("{replay:?}"));
        };

        let Some(start) = run.loop_start else {
            let Some((_, shorter)) = run.steps.split_last() else { return };
            // The last step may lose a message to a cut, which follows from the step before it.
            if !matches!(run.steps[shorter.len()].act, Act::Drop { .. }) {
                rejects("a run that has not ended", shorter.to_vec(), None);
            }
            return rejects("a loop that does not close", run.steps.clone(), Some(shorter.len()));
        };
        rejects("a run that has not ended", run.steps.clone(), None);

        // A node that only sets its own timer again can be left out, but not fairly.
        let (prefix, cycle) = run.steps.split_at(start);
        for node in (0..scenario.nodes as u8).map(NodeId) {
            let (own, others): (Vec<_>, Vec<_>) =
                cycle.iter().cloned().partition(|it| it.node == node);
            let is_heard = |step: &Step<N>| matches!(step.act, Act::Deliver { from, .. } | Act::Drop { from, .. } if from == node);
            let only_ticks = own.iter().all(|step| matches!(step.act, Act::Timeout(_)));
            if only_ticks && !own.is_empty() && !others.is_empty() && !others.iter().any(is_heard) {
                rejects("an unfair loop", [prefix, &others].concat(), Some(start));
            }
        }
    }
}

/// Checks a range of cases, and the `regressions`, which have failed before.
fn with_each_pair<N: Network>(regressions: &[u32], check: impl Fn(&Pair<N>, &mut Rng, &mut Laws)) {
    let first = std::env::var("FIRST_CASE").map_or(0, |first| first.parse().expect("a number"));
    let count = effort::cases(effort::by_size(12, 50, 75));
    let mut laws = Laws::default();
    let regressions = regressions.iter().copied().filter(|_| count > 1);
    for case in (first..first + count).chain(regressions) {
        laws.case = case;
        // The tables use the seeds below 2^32.
        let random = &mut Rng::xorshift(u64::from(case) + (1 << 32));
        if let Some(pair) = Pair::<N>::new(case, random) {
            check(&pair, random, &mut laws);
            if count == 1 {
                println!("{:?}\nis correct with {:#b}", pair.buggy, pair.correct.ring.good);
            }
        }
    }
    let Laws { checks, undecided, failures, .. } = laws;
    println!("{checks:?}; {undecided} undecided");
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    assert!(4 * undecided < checks.values().sum(), "the laws hold only because checks give up");
}
