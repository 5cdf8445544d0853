//! What shrinking preserves, what it removes, and what it claims about the result.

use proptest::strategy::ValueTree;
use splitbrain::catalog::Request;
use splitbrain::engine::{NoObserver, Replay, replay};
use splitbrain::shrink::{EarlyStop, Effort, Minimality, Origin, Shrunk, shrink};
use splitbrain::simulate::{
    Campaign, ClockError, Fault, Latency, Plan, PlanTree, TimedFault, record, run,
};
use splitbrain::{
    Act, ClientId, Faults, Invariant, NodeId, Observed, Scenario, Step, To, Units, violated,
};
use test_support::engine::edited;
use test_support::engine::{require, simulate_runs};
use test_support::golden::pin;
use test_support::protocols::beacon::{Beacon, Beat, beacons, fault_free};
use test_support::protocols::puppet::{Note, Order, Puppet};

const A: NodeId = NodeId(0);
const B: NodeId = NodeId(1);

const EFFORT: Effort = Effort { tries: 5_000, states: 5_000, runs: 20 };

fn input_step(node: NodeId, input: Order) -> Step<Puppet> {
    Step::new(node, Act::Input { client: ClientId(0), input })
}

fn deliver(message: u8) -> Step<Puppet> {
    Step::new(B, Act::Deliver { from: A, message })
}

fn puppets(nodes: usize, orders: &[(NodeId, Order)]) -> Scenario<Puppet> {
    let script = orders.iter().map(|(node, order)| (To::Node(*node), order.clone()));
    // Two ways to violate one invariant: a node receives 8 first, or 8 right after 7.
    Scenario::new("puppets", Puppet, nodes).client(script).invariant(Invariant::node(
        "unheard",
        "None hears an eight.",
        |_, me, node| {
            let received = node.state.notes.iter().filter_map(|note| match note {
                Note::Heard(_, number) => Some(*number),
                Note::Fired(_) | Note::Read(_) | Note::Chose(_) => None,
            });
            match &received.collect::<Vec<u8>>()[..] {
                [.., 7, 8] => violated(format!("{me} heard an eight after a seven")),
                [.., 8] => violated(format!("{me} heard an eight")),
                _ => Ok(()),
            }
        },
    ))
}

/// Returns a trace to the second violation, with irrelevant steps.
fn noisy() -> (Scenario<Puppet>, Vec<Step<Puppet>>) {
    let orders = [
        (A, Order::Keep(1)),
        (A, Order::Send(B, 7)),
        (B, Order::Set(1)),
        (A, Order::Send(B, 8)),
        (A, Order::Send(B, 3)),
        (B, Order::Keep(2)),
    ];
    let mut steps: Vec<_> =
        orders.iter().map(|(node, order)| input_step(*node, order.clone())).collect();
    steps.push(Step::new(B, Act::Timeout(1)));
    steps.extend([deliver(3), deliver(7), deliver(8)]);
    (puppets(2, &orders), steps)
}

fn shrunk(scenario: &Scenario<Puppet>, steps: &[Step<Puppet>], effort: Effort) -> Shrunk<Puppet> {
    shrink(scenario, steps, "unheard", None, effort, &mut NoObserver).expect("a trace that fails")
}

#[test]
fn shrinking_does_not_switch_to_a_shorter_failure_of_another_kind() {
    let (scenario, steps) = noisy();
    let shrunk = shrunk(&scenario, &steps, EFFORT);
    assert_eq!(shrunk.violation.reason, "n1 heard an eight after a seven");
    assert_eq!((shrunk.before, shrunk.trace.len()), (10, 4));
    let other = [input_step(A, Order::Send(B, 8)), deliver(8)];
    let replayed = replay(&scenario, &other, Some("unheard"));
    assert!(matches!(replayed, Replay::Breaks { steps: 2, .. }), "the shorter one is there");
}

#[test]
fn only_a_completed_search_proves_minimality() {
    let orders = [(A, Order::Send(B, 3)), (A, Order::Send(B, 8))];
    let scenario = puppets(2, &orders);
    let steps =
        vec![input_step(A, orders[0].1.clone()), input_step(A, orders[1].1.clone()), deliver(8)];
    for (states, proved) in [(5_000, true), (2, false)] {
        let shrunk = shrunk(&scenario, &steps, Effort { states, ..EFFORT });
        assert_eq!(shrunk.trace, [input_step(A, Order::Send(B, 8)), deliver(8)]);
        match shrunk.minimality {
            Minimality::Shortest { within } => {
                assert!(proved && within.iter().any(|bound| bound == "no faults"), "{within:?}");
            }
            other => assert_eq!((other, proved), (Minimality::LocallyMinimal, false)),
        }
    }
}

#[test]
fn nodes_that_take_no_part_are_left_out() {
    let (scenario, steps) = noisy();
    for (min_nodes, nodes) in [(2, 2), (4, 4), (5, 5)] {
        let larger = edited(scenario.clone(), |it| it.nodes = 5).shrinks_to(min_nodes);
        let shrunk = shrunk(&larger, &steps, EFFORT);
        assert_eq!(shrunk.scenario.nodes, nodes, "it goes no lower than {min_nodes}");
    }
}

#[test]
fn remaining_nodes_are_renumbered() {
    let four = edited(once(), |it| it.nodes = 4);
    let beat = |node| Step::new(node, Act::Timeout(Beat));
    let [c, d] = [NodeId(2), NodeId(3)];
    let number = |act: fn(NodeId, u32) -> Act<Beacon>| Step::new(d, act(NodeId(2), 1));
    let receive = || number(|from, message| Act::Deliver { from, message });
    let twice = number(|from, message| Act::Duplicate { from, message });
    let steps = [beat(A), beat(c), beat(B), twice, receive(), receive()];
    let shrunk = shrink(&four, &steps, "once", None, EFFORT, &mut NoObserver);
    let shrunk = shrunk.expect("a trace that fails");
    assert_eq!((shrunk.scenario.nodes, shrunk.trace.len()), (2, 4));
    assert_eq!(shrunk.violation.reason, "n1 heard 1 twice");
}

#[test]
fn a_trace_without_a_violation_is_refused() {
    let (scenario, steps) = noisy();
    for (trace, invariant) in
        [(&steps[..9], "unheard"), (&steps[..], "another"), (&steps[9..], "unheard")]
    {
        let refused = shrink(&scenario, trace, invariant, None, EFFORT, &mut NoObserver);
        pin(&refused.map(|_| ()).unwrap_err());
    }
}

#[test]
fn steps_after_the_failure_are_removed() {
    let (scenario, mut steps) = noisy();
    steps.extend([Step::new(A, Act::Crash), Step::new(B, Act::Crash)]);
    let shrunk = shrunk(&scenario, &steps, Effort { tries: 0, ..EFFORT });
    assert!(shrunk.trace.len() <= 10, "{:?}", shrunk.trace);
    let replayed = replay(&shrunk.scenario, &shrunk.trace, Some("unheard"));
    assert!(matches!(replayed, Replay::Breaks { .. }), "{replayed:?}");
}

#[test]
fn a_trace_of_more_steps_than_a_budget_can_count_is_shrunk_like_any_other() {
    let (scenario, steps) = noisy();
    let scenario = scenario.faults(Faults { drops: Faults::ANY, ..Faults::NONE });
    let idle = [
        input_step(A, Order::Keep(1)),
        input_step(A, Order::Set(1)),
        input_step(A, Order::Send(B, 1)),
        Step::new(B, Act::Drop { from: A, message: 1 }),
    ];
    let long: Vec<_> = idle.iter().cycle().take(4 * 66_000).cloned().chain(steps).collect();
    let effort = Effort { tries: 1, states: 10, runs: 0 };
    let shrunk = shrunk(&scenario, &long, effort);
    assert_eq!(shrunk.minimality, Minimality::AsFound);
    assert_eq!(EarlyStop::of(&shrunk.stages), Some(EarlyStop::OutOfBudget));
    assert_eq!(shrunk.violation.reason, "n1 heard an eight after a seven");
}

fn noisy_plan() -> Plan {
    let at = |at: u64, fault| TimedFault { at: at.ms(), lasts: 200.ms(), fault };
    Plan {
        latency: Latency::Uniform { least: 0.ms(), most: 9.ms() },
        loss: 100_000,
        duplication: 100_000,
        clocks: vec![ClockError { node: A, offset: 1_000, drift: 0 }],
        faults: vec![
            at(95, Fault::Pause(A)),
            at(195, Fault::Isolate(B)),
            at(295, Fault::Crash(A)),
            at(395, Fault::Split(vec![A])),
        ],
        ..fault_free()
    }
}

#[test]
fn a_plan_loses_every_fault_that_the_failure_does_not_need() {
    let scenario = beacons(2);
    let fails = |plan: &Plan| run(&scenario, plan, 1).tally.cut >= 3;
    assert!(fails(&noisy_plan()));
    let mut tree = PlanTree::new(noisy_plan());
    let mut more = tree.simplify();
    while more {
        more = if fails(&tree.current()) { tree.simplify() } else { tree.complicate() };
    }
    let plan = tree.current();
    assert!(fails(&plan), "what is left still fails: {plan}");
    let simplified = Plan { faults: plan.faults.clone(), ..fault_free() };
    assert_eq!(plan, simplified, "loss, duplication, clocks and latency are calm");
    assert_eq!(plan.faults.len(), 1, "one partition does: {plan}");
    assert!(plan.faults[0].lasts < 200.ms(), "and a shorter one: {plan}");
}

/// Beacons of which none should hear a number twice.
fn once() -> Scenario<Beacon> {
    beacons(2).invariant(Invariant::history(
        "once",
        "No number is heard twice at one node.",
        Vec::new(),
        |received: &mut Vec<(NodeId, u32)>, observed| {
            let Observed::Event { node, event, .. } = observed else { return Ok(()) };
            let number = event.0;
            if received.contains(&(*node, number)) {
                return violated(format!("{node} heard {number} twice"));
            }
            received.push((*node, number));
            Ok(())
        },
    ))
}

#[test]
fn the_plan_is_shrunk_before_the_steps() {
    let scenario = once();
    let plan = Plan { duplication: 20_000, loss: 300_000, ..fault_free() };
    let (outcome, steps) = record(&scenario, &plan, (1, 0), None);
    assert!(outcome.violation.is_some(), "something arrives twice");
    let origin = Origin { seed: 1, run: 0, plan };
    let shrunk = shrink(&scenario, &steps, "once", Some(&origin), EFFORT, &mut NoObserver);
    let shrunk = shrunk.expect("a trace that fails");
    let stages: Vec<&str> = shrunk.stages.iter().map(|(name, ..)| *name).collect();
    assert_eq!(stages[..4], ["found", "scenario", "fault plan", "steps"]);
    assert!(shrunk.stages.is_sorted_by(|one, next| one.2 >= next.2), "{:?}", shrunk.stages);
    // One beat, its duplication, and two deliveries.
    assert_eq!(shrunk.trace.len(), 4);
    assert!(matches!(shrunk.minimality, Minimality::Shortest { .. }));
}

#[test]
fn a_failing_campaign_can_be_shrunk_from_the_run_it_names() {
    let scenario = once().faults(Faults { duplicates: 1, ..Faults::NONE });
    let simulated = simulate_runs(&scenario, 40);
    let failure = simulated.failure.expect("some run doubles a message");
    let origin = Origin::sampled(&scenario, failure.seed, failure.run);
    assert_eq!(origin.plan, failure.plan, "a run's plan can be sampled again");
    let shrunk = shrink(&scenario, &failure.trace, "once", Some(&origin), EFFORT, &mut NoObserver);
    assert_eq!(shrunk.expect("a trace that fails").trace.len(), 4);
}

#[test]
fn a_double_vote_among_five_nodes_shrinks_to_three() {
    let catalog = splitbrain_models::catalog();
    let raft = catalog.model("raft").expect("it is in the catalog");
    let bug = Some("double-vote".to_string());
    let request = Request { scenario: "storm-5".to_string(), bug, ..Request::default() };
    let effort = Effort { tries: 20_000, states: 20_000, runs: 200 };
    let campaign = Campaign { threads: 2, ..Campaign::new(2_000, 1) };
    let report = raft.simulate(&request, &campaign, Some(effort), &mut NoObserver);
    let failure = report.expect("it is listed").failure.expect("it is caught");
    let found = failure.counterexample.expect("it replays");
    assert_eq!((&found.invariant[..], found.nodes), ("election-safety", 3));
    assert_eq!(found.steps, 6, "as short as exploration's");
    let agrees = found.file.contains(r#""nodes": 3,"#) && found.file.contains(r#""nodes":3"#);
    assert!(agrees, "the file says three, too: {}", found.file);
}

/// Node 1 takes requests and passes them on, and node 0 must not see a third. Node 0 would count
/// its own too.
#[splitbrain::data(Saved)]
struct Relay;

impl splitbrain::Protocol for Relay {
    type State = u8;
    type Message = ();
    type Timer = splitbrain::Nothing;
    type Input = u32;
    type Event = splitbrain::Nothing;

    fn start(&self, _: &mut splitbrain::Outbox<Self>) -> u8 {
        0
    }

    fn on_input(&self, seen: &mut u8, _: u32, out: &mut splitbrain::Outbox<Self>) {
        match out.me().0 {
            0 => *seen += 1,
            _ => out.send(splitbrain::NodeId(0), ()),
        }
    }

    fn on_message(
        &self,
        seen: &mut u8,
        _: splitbrain::NodeId,
        (): (),
        _: &mut splitbrain::Outbox<Self>,
    ) {
        *seen += 1;
    }
}

#[test]
fn a_shrunk_trace_sends_requests_only_where_clients_do() {
    use splitbrain::{Act, Invariant, NodeId, Scenario, To};
    let requests = splitbrain::simulate::SimulationConfig::default()
        .clients(1, |_, _, number| Some((To::Node(NodeId(1)), number)));
    let few = Invariant::<Relay>::node("few", "At most two.", |_, _, node| {
        require(node.state <= 2, "three")
    });
    let mut scenario = Scenario::new("relay", Relay, 3).simulation(requests).invariant(few);
    scenario = scenario.shrinks_to(1);
    let checked = scenario.simulate(20, 1);
    let steps = &checked.assert_violates("few").steps;
    let inputs = steps.iter().filter(|step| matches!(step.act, Act::Input { .. }));
    assert_eq!(inputs.map(|step| step.node).collect::<Vec<_>>(), [NodeId(1); 3], "{steps:?}");
}
