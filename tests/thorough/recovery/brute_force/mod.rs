//! Compares connections and cut links with a brute-force search, on random protocols.

mod case;
mod search;
mod table;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use case::{Budget, Case, Comparison, Property, Random, Transport, UNLIMITED};
use search::{Global, Graph, Mutation, Search, Views, direction, fingerprint};
use splitbrain::counterexample::Counterexample;
use splitbrain::engine::Replay;
use splitbrain::explore::ExploreOptions;
use splitbrain::testing::{Checked, SimulationOptions};
use splitbrain::{
    Connectivity, Invariant, InvariantResult, NodeId, Nodes, Obligations, Observed, RecoveryConfig,
    Saved, Scenario, Units, Verdict, violated,
};
use table::{Table, Trigger};

/// The number of protocols in each comparison, unless `PROPTEST_CASES` is set.
const CASES: u64 = 40;

fn is_accepted(table: &Table, nodes: &Nodes<Table>, cuts: u16, majority: u8) -> InvariantResult {
    let found = fingerprint(nodes.iter().map(|node| (node.up, &node.state.view)), cuts, majority);
    if table.accepted.contains(&found) { Ok(()) } else { violated(format!("it is {found:#x}")) }
}

fn when_cut(table: &Table, nodes: &Nodes<Table>, links: &Connectivity) -> InvariantResult {
    let (mut cuts, mut majority) = (0, 0);
    for from in 0..table.nodes {
        majority |= u8::from(links.is_in_majority(NodeId(from))) << from;
        for to in (0..table.nodes).filter(|to| links.cuts().is_cut(NodeId(from), NodeId(*to))) {
            cuts |= direction(from, to);
        }
    }
    is_accepted(table, nodes, cuts, majority)
}

fn track(open: &mut Obligations<u8>, observed: &Observed<'_, Table>) {
    match *observed {
        Observed::Input { input, .. } => open.open(*input),
        Observed::Event { event, .. } => open.close(event),
        Observed::Crash { .. } | Observed::Restart { .. } => {}
    }
}

fn property(case: &Case) -> Invariant<Table> {
    let (name, about, config) = ("live", "The property holds.", RecoveryConfig::default());
    let uncut = |table: &Table, nodes: &Nodes<Table>| is_accepted(table, nodes, 0, 0);
    let property = match case.property {
        Property::Recovers => Invariant::recovers(name, about, config, uncut),
        Property::Stabilizes => Invariant::stabilizes(name, about, config, 10.s(), uncut),
        Property::Responds => Invariant::responds(name, about, config, track),
    };
    match (case.cuts, case.adapts_to_cuts, case.property) {
        (0, ..) => property,
        (cuts, false, _) => property.despite_cuts(cuts),
        (cuts, true, Property::Responds) => property
            .despite_cuts(cuts)
            .excused_when_cut(|node: &u8, links| !links.is_in_majority(NodeId(*node))),
        (cuts, true, _) => property.despite_cuts(cuts).when_cut(when_cut),
    }
}

/// How often each outcome has occurred.
type Counts = BTreeMap<String, usize>;

fn count(counts: &mut Counts, outcome: impl Into<String>) {
    *counts.entry(outcome.into()).or_default() += 1;
}

fn explore<P: Saved>(scenario: &Scenario<P>) -> Checked<P> {
    scenario.explore_using(&ExploreOptions::new().reduce(false).threads(1).states(500_000))
}

fn simulate<P: Saved>(scenario: &Scenario<P>) -> Checked<P> {
    scenario.simulate_using(&SimulationOptions::new(4, 1).shrink_tries(20))
}

/// Returns the node states that the engine visits in a search, or in a simulation.
fn visited(case: &Case, simulates: bool) -> Result<BTreeSet<Views>, String> {
    let visited = Arc::new(Mutex::new(BTreeSet::new()));
    let shared = Arc::clone(&visited);
    let record = Invariant::<Table>::nodes_capturing("record", "Records.", move |_, nodes| {
        let views = nodes.iter().map(|node| (node.up, node.state.view.clone())).collect();
        shared.lock().unwrap().insert(views);
        Ok(())
    });
    let scenario = case.scenario().invariant(record).with_connections(case.budget.resets.into());
    let verdict = if simulates { simulate(&scenario) } else { explore(&scenario) }.verdict;
    match verdict {
        Verdict::Violated { .. } => Err(format!("{verdict:?}")),
        Verdict::Inconclusive { .. } if !simulates => Err(format!("{verdict:?}")),
        _ => Ok(visited.lock().unwrap().clone()),
    }
}

fn reachable_views(case: &Case, mutation: Option<Mutation>) -> Option<BTreeSet<Views>> {
    Some(
        Search { case, mutation, cuts: 0, stays_down: false }
            .reachable()?
            .iter()
            .map(Global::views)
            .collect(),
    )
}

fn require_subset(some: &BTreeSet<Views>, all: &BTreeSet<Views>, who: &str) -> Result<(), String> {
    let size = |views: &&Views| views.iter().map(|(_, view)| view.log.len()).sum::<usize>();
    let extra = some.difference(all).min_by_key(size);
    extra.map_or(Ok(()), |views| Err(format!("only {who} reaches {views:?}")))
}

fn compare_states(case: &Case, mutation: Option<Mutation>, counts: &mut Counts) -> Option<Outcome> {
    let expected = reachable_views(case, mutation)?;
    let mut compare = || {
        let explored = visited(case, false)?;
        require_subset(&explored, &expected, "exploration")?;
        require_subset(&expected, &explored, "the brute-force search")?;
        *counts.entry("node states".into()).or_default() += expected.len();

        // A simulation has any number of resets and restarts. The logs show the latter.
        let mut case = case.clone();
        let budget = &mut case.budget;
        budget.resets = if budget.resets > 0 { UNLIMITED } else { 0 };
        budget.restarts = if budget.restarts > 0 { budget.crashes } else { 0 };
        budget.wipes = 0;
        let Some(expected) = reachable_views(&case, mutation) else { return Ok(()) };
        let mut simulated = visited(&case, true)?;
        simulated.retain(|views| {
            let logs = views.iter().flat_map(|(_, view)| &view.log);
            let restarts = logs.filter(|(trigger, _)| *trigger == Trigger::Restart).count();
            restarts + views.iter().filter(|(up, _)| !up).count() <= case.budget.crashes.into()
        });
        count(counts, "simulated");
        require_subset(&simulated, &expected, "simulation")
    };
    Some(compare())
}

/// A description of the disagreement, if there is one.
type Outcome = Result<(), String>;

/// Requires that a counterexample, if there is one, fails in the same way when read from its JSON.
fn require_replay<P: Saved>(checked: &Checked<P>, counts: &mut Counts, engine: &str) -> Outcome {
    let Some((scenario, found)) = &checked.counterexample else { return Ok(()) };
    let parsed = Counterexample::<P>::parse(&found.to_json(), "found.json").unwrap();
    count(counts, format!("replayed from {engine}"));
    match parsed.replay(scenario) {
        Replay::Breaks { steps, violation } if parsed.is_as_recorded(steps, &violation) => Ok(()),
        other => Err(format!("a counterexample from {engine} replays as {other:?}")),
    }
}

fn require_verdict<P: Saved>(
    case: &Case,
    scenario: &Scenario<P>,
    holds: bool,
    counts: &mut Counts,
) -> Outcome {
    let describe = |engine: &str, checked: &Checked<P>| {
        let trace = checked.diagram().map(|diagram| diagram.to_text()).unwrap_or_default();
        Err(format!("holds is {holds}, but {engine} gives {:?}\n{trace}", checked.verdict))
    };
    let explored = explore(scenario);
    match (&explored.verdict, holds) {
        (Verdict::Holds { .. }, true) => count(counts, format!("{:?} holds", case.property)),
        (Verdict::Vacuous { .. }, true) => count(counts, format!("{:?} is vacuous", case.property)),
        (Verdict::Violated { invariant, .. }, false) if invariant == "live" => {
            count(counts, format!("{:?} is violated", case.property));
        }
        _ => return describe("exploration", &explored),
    }
    require_replay(&explored, counts, "exploration")?;

    // A simulation exceeds the budget for everything but crashes without restarts.
    let Budget { restarts, resets, timeouts, .. } = case.budget;
    let is_within_budget = restarts == 0 && resets == 0 && timeouts == UNLIMITED;
    if holds && !is_within_budget {
        return Ok(());
    }
    let simulated = simulate(scenario);
    if holds && simulated.counterexample.is_some() {
        return describe("simulation", &simulated);
    }
    require_replay(&simulated, counts, "simulation")
}

/// Compares the verdicts for a predicate that barely holds, and for one that accepts one
/// fingerprint less.
fn compare_verdicts(
    case: &Case,
    mutation: Option<Mutation>,
    random: &mut Random,
    counts: &mut Counts,
) -> Option<Outcome> {
    let recoveries = Search { case, mutation, cuts: 0, stays_down: false }.recoveries()?;
    let violations = |recoveries: &[(Search, Graph)], accepted: &BTreeSet<u64>| {
        let mut found = BTreeSet::new();
        for (search, graph) in recoveries {
            let states = search.violations(graph, accepted).into_iter();
            found.extend(states.map(|id| search.fingerprint(&graph.states[id])));
        }
        found
    };
    let mut predicates = vec![BTreeSet::new()];
    if case.property != Property::Responds {
        let enough = violations(&recoveries, &BTreeSet::new());
        let mut fewer = enough.clone();
        fewer.remove(enough.iter().nth(random.below(enough.len()))?);
        predicates = vec![enough, fewer];
    } else if !violations(&recoveries[..1], &predicates[0]).is_empty() && random.percent(85) {
        // Most random protocols fail to respond even without a cut.
        return None;
    }
    Some(predicates.into_iter().try_for_each(|accepted| {
        let found = violations(&recoveries, &accepted);
        let case = Case { table: Table { accepted, ..case.table.clone() }, ..case.clone() };
        let scenario = case.scenario().invariant(property(&case));
        if case.transport == Transport::Connections {
            let scenario = scenario.with_connections(case.budget.resets.into());
            require_verdict(&case, &scenario, found.is_empty(), counts)
        } else {
            require_verdict(&case, &scenario, found.is_empty(), counts)
        }
        .map_err(|error| format!("{error}\nviolating fingerprints: {found:x?}"))
    }))
}

/// Compares the first protocol from `seed` that is not skipped.
fn compare(
    comparison: Comparison,
    seed: u64,
    mutation: Option<Mutation>,
    counts: &mut Counts,
) -> Outcome {
    let mut random = Random::new(seed);
    loop {
        let case = Case::random(&mut random, comparison);
        let outcome = match comparison {
            Comparison::States => compare_states(&case, mutation, counts),
            _ => compare_verdicts(&case, mutation, &mut random, counts),
        };
        if let Some(outcome) = outcome {
            let case = Case { table: Table { rules: Vec::new(), ..case.table }, ..case };
            return outcome.map_err(|error| format!("seed {seed}: {error}\n{case:?}"));
        }
        count(counts, "skipped");
    }
}

fn assert_agreement(comparison: Comparison) {
    let cases = std::env::var("PROPTEST_CASES").map_or(CASES, |cases| cases.parse().unwrap());
    let mut counts = Counts::new();
    let errors: Vec<String> =
        (0..cases).filter_map(|seed| compare(comparison, seed, None, &mut counts).err()).collect();
    println!("{cases} protocols: {counts:?}");
    if let Some(shortest) = errors.iter().min_by_key(|error| error.len()) {
        panic!("{} of {cases} protocols disagree, such as {shortest}", errors.len());
    }
}

#[test]
fn connections_reach_the_same_states() {
    assert_agreement(Comparison::States);
}

#[test]
fn connections_give_the_same_liveness_verdicts() {
    assert_agreement(Comparison::Liveness);
}

#[test]
#[ignore = "slow"]
fn cuts_give_the_same_verdicts() {
    assert_agreement(Comparison::Cuts);
}

#[test]
#[ignore = "slow"]
fn each_wrong_rule_is_detected() {
    for (comparison, mutation) in [
        (Comparison::States, Mutation::NoSuffixIsLost),
        (Comparison::States, Mutation::UnusedEndIsNotified),
        (Comparison::States, Mutation::CrashResetsEveryAttempt),
        (Comparison::States, Mutation::SendOnReconnects),
        (Comparison::Liveness, Mutation::CrashIsAlwaysNoticed),
        (Comparison::Liveness, Mutation::HalfOpenSendIsNotNoticed),
        (Comparison::Liveness, Mutation::SuffixIsLostAfterFaults),
        (Comparison::States, Mutation::CrashSparesLaterAttempts),
        (Comparison::States, Mutation::EmptyConnectionEndsHalfOpen),
        (Comparison::Cuts, Mutation::CutsAreSymmetric),
        (Comparison::Cuts, Mutation::CutSparesMessagesInFlight),
        (Comparison::Cuts, Mutation::CutDeliversNotices),
        (Comparison::Cuts, Mutation::CutsNeedNoMajority),
    ] {
        let agrees =
            |seed, mutation| compare(comparison, seed, mutation, &mut Counts::new()).is_ok();
        let seed = (0..2_000).find(|&seed| !agrees(seed, Some(mutation)) && agrees(seed, None));
        println!("{mutation:?} is detected by seed {seed:?}");
        assert!(seed.is_some(), "{mutation:?} is not detected");
    }
}
