//! Shrinking leaves local minima, and reports a spent budget.

use std::collections::BTreeMap;

use splitbrain::engine::NoObserver;
use splitbrain::report::FailureReport;
use splitbrain::settings::Clocks;
use splitbrain::shrink::{Effort, Origin, shrink};
use splitbrain::simulate::{Campaign, Plan, RunId, SimulationConfig, record};
use splitbrain::{Act, ClientId, Invariant, NodeId, Scenario, Step, To, Units};
use test_support::engine::{request, require};
use test_support::protocols::puppet::{Note, Order, Puppet};

const A: NodeId = NodeId(0);
const B: NodeId = NodeId(1);

/// Leaves out the exhaustive search, which would solve these small cases alone.
const NO_SEARCH: Effort = Effort { tries: 5_000, states: 1, runs: 0 };

fn raft_failure(bug: &str, campaign: &Campaign, effort: Effort) -> FailureReport {
    let catalog = splitbrain_models::catalog();
    let request = request("storm", Some(bug));
    let report =
        catalog.model("raft").unwrap().simulate(&request, campaign, Some(effort), &mut NoObserver);
    report.unwrap().failure.expect("a run fails")
}

#[test]
fn a_wasted_request_is_removed_with_its_messages() {
    let [one, two] = [1, 2].map(|threads| {
        let campaign =
            Campaign { threads, first: RunId::Paced(6, 3).number(), ..Campaign::new(1, 1) };
        raft_failure("commit-beyond-match", &campaign, NO_SEARCH)
    });
    assert_eq!(one, two);
    assert!(one.stages.contains(&("steps", 3, 15)), "{:?}", one.stages);
    assert_eq!(one.counterexample.unwrap().steps, 12);
}

#[test]
fn json_says_whether_the_budget_ran_out() {
    for (tries, minimality, ran_out) in [(1, "as_found", true), (5_000, "locally_minimal", false)] {
        let failure =
            raft_failure("double-vote", &Campaign::new(1, 1), Effort { tries, ..NO_SEARCH });
        let json = serde_json::to_value(failure).unwrap();
        assert_eq!(json["counterexample"]["minimality"], minimality);
        assert_eq!(json["shrink_budget_exhausted"], ran_out);
        assert_eq!(json["stages"][0][0], "found");
    }
}

fn order(node: NodeId, input: Order) -> Step<Puppet> {
    Step::new(node, Act::Input { client: ClientId(0), input })
}

#[test]
fn ticks_are_gathered_into_one_run() {
    let early = Invariant::<Puppet>::node("early", "The third reading is early.", |_, _, node| {
        require(node.state.notes.get(2) != Some(&Note::Read(3)), "late")
    });
    let clocks = Clocks { of: vec![A], until: 3, ..Clocks::none() };
    let scenario = Scenario::new("clock", Puppet, 1).clocks(clocks).invariant(early);
    let steps = vec![[Step::new(A, Act::Tick), order(A, Order::Read)]; 3].concat();
    let shrunk = shrink(&scenario, &steps, "early", None, NO_SEARCH, &mut NoObserver).unwrap();
    let ticks: Vec<bool> = shrunk.trace.iter().map(|step| step.act == Act::Tick).collect();
    assert_eq!(ticks, [false, false, true, true, true, false]);
}

#[test]
fn edits_move_a_request_only_to_a_node_that_its_client_may_use() {
    let few = Invariant::<Puppet>::node("few", "Nodes choose rarely.", |_, me, node| {
        require(node.state.notes.len() < if me == B { 1 } else { 14 }, "too often")
    });
    for (to, length) in [(To::Node(A), 14), (To::Any, 1)] {
        let script = vec![(to, Order::Choose(2)); 14];
        let scenario = Scenario::new("puppets", Puppet, 2).client(script).invariant(few.clone());
        let steps = vec![Step { choices: vec![0], ..order(A, Order::Choose(2)) }; 14];
        let effort = Effort { tries: 1_000, ..NO_SEARCH };
        let shrunk = shrink(&scenario, &steps, "few", None, effort, &mut NoObserver).unwrap();
        assert!(shrunk.stages.contains(&("edits", 2, length)), "{:?}", shrunk.stages);
    }
}

#[test]
fn a_run_with_many_requests_is_repeated_with_slower_clients() {
    let clients =
        SimulationConfig::default().clients(1, |_, _, _| Some((To::Node(A), Order::Read)));
    let early = Invariant::<Puppet>::node("early", "Readings are early.", |_, _, node| {
        require(!matches!(node.state.notes.last(), Some(Note::Read(1..))), "late")
    });
    let clocks = Clocks { of: vec![A], until: 3, ..Clocks::none() };
    let scenario =
        Scenario::new("clock", Puppet, 1).clocks(clocks).simulation(clients).invariant(early);
    let mut plan = Plan::fault_free(5.s());
    plan.workload.clients = 1;
    plan.workload.think = 5.ms();
    let (_, steps) = record(&scenario, &plan, (1, 0), None);
    let origin = Origin { seed: 1, run: 0, plan };
    let shrunk = shrink(&scenario, &steps, "early", Some(&origin), NO_SEARCH, &mut NoObserver);
    let stages = shrunk.unwrap().stages;
    assert!(matches!(stages[..], [(_, _, 150..), _, ("fault plan", _, ..20), ..]), "{stages:?}");
}

#[test]
fn only_a_search_of_the_scenario_claims_its_bounds() {
    let empty = Invariant::<Puppet>::node("empty", "Nothing is kept.", |_, _, node| {
        require(node.state.kept != 2, "kept")
    });
    let script = [1, 2].map(|number| (To::Node(A), Order::Keep(number)));
    let scenario = Scenario::new("puppet", Puppet, 1).client(script).invariant(empty);
    let checked = scenario.explore();
    let found = checked.assert_violates("empty");
    let bounds = Vec::from_iter(scenario.exploration_bounds().iter().map(ToString::to_string));
    assert_eq!(found.minimality.describe(&bounds), "the shortest within the scenario's bounds");
    let shrunk = shrink(&scenario, &found.steps, "empty", None, Effort::default(), &mut NoObserver);
    assert_eq!(shrunk.unwrap().minimality.describe(&bounds), "a bounded search found none shorter");
}

/// Prints the lengths that benches/README.md describes.
#[test]
#[ignore = "slow"]
fn nine_of_ten_seeds_end_near_the_shortest_trace() {
    for bug in splitbrain_models::catalog().model("raft").unwrap().bugs() {
        let mut lengths: BTreeMap<String, Vec<usize>> = BTreeMap::new();
        for seed in 11..=20 {
            let failure = raft_failure(bug.name, &Campaign::new(10_000, seed), Effort::default());
            let found = failure.counterexample.unwrap();
            lengths.entry(found.invariant).or_default().push(found.steps);
        }
        println!("{}: {lengths:?}", bug.name);
        let outliers = lengths.values().map(|lengths| {
            let shortest = lengths.iter().min().unwrap();
            lengths.iter().filter(|length| 4 * **length > 5 * shortest).count()
        });
        assert!(outliers.sum::<usize>() <= 1, "{}: {lengths:?}", bug.name);
    }
}

/// The run also fails earlier, in a state with a node down that may not stay down.
#[test]
fn a_failure_of_liveness_shrinks_past_a_crash() {
    let (first, only) = (RunId::Paced(1, 2).number(), Some("executed-in-the-end".to_string()));
    let campaign = Campaign { first, only, ..Campaign::new(1, 202) };
    let catalog = splitbrain_models::catalog();
    let model = catalog.model("flexible_paxos").unwrap();
    let bug = model.bugs().iter().find(|bug| bug.name == "only-as-promised").unwrap();
    let request = request(bug.simulated.0, Some(bug.name));
    let report = model.simulate(&request, &campaign, Some(NO_SEARCH), &mut NoObserver);
    assert_eq!(report.unwrap().failure.unwrap().counterexample.unwrap().steps, 2);
}
