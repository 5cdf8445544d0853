//! Failures that are hard to shrink reach their shortest known length.

use splitbrain::counterexample::FoundBy;
use splitbrain::engine::{NoObserver, Observer, Progress};
use splitbrain::report::CounterexampleReport;
use splitbrain::shrink::{Effort, shrink};
use splitbrain::simulate::{Campaign, Plan, record};
use splitbrain::testing::SimulationOptions;
use splitbrain::{
    Act, ClientId, Invariant, NodeId, Nothing, Outbox, Protocol, Scenario, Step, Units, data,
};
use test_support::engine::{request, require};
use test_support::files::read_text;

/// Shrinks a run that `simulate --no-shrink` has saved, so that a change of the sampler cannot make
/// the case easier.
fn shrunk(model: &str, bug: &str) -> CounterexampleReport {
    let text = read_text(format!("{}/thorough/shrink/runs/{bug}.json", env!("CARGO_MANIFEST_DIR")));
    let catalog = crate::catalog();
    let report =
        catalog.model(model).unwrap().shrink(&text, bug, Effort::default(), &mut NoObserver);
    report.unwrap().counterexample
}

#[test]
fn a_failure_of_liveness_shrinks_past_a_node_that_may_not_stay_down() {
    assert_eq!(shrunk("flexible_paxos", "only-as-promised").steps, 2);
}

#[test]
fn the_request_of_another_client_fails_sooner() {
    assert_eq!(shrunk("chain", "no-resend").steps, 5);
}

#[test]
fn the_values_of_a_reason_may_change() {
    assert_eq!(shrunk("swim", "restart-incarnation-zero").steps, 2);
}

#[test]
fn a_diagram_leaves_out_losses_that_do_not_prevent_recovery() {
    let file = include_str!("runs/accept-sent-once.json");
    let diagram = crate::catalog().model("multi_paxos").unwrap().diagram(file, "");
    let text = diagram.unwrap().to_text();
    assert!(text.contains("4 lost messages not shown"), "{text}");
    // The leader and three of its six peers would be a quorum.
    assert_eq!(text.matches("lost: Accept").count(), 4, "{text}");
}

#[test]
fn a_campaign_shrinks_another_run_and_a_single_run_stays() {
    let catalog = crate::catalog();
    let model = catalog.model("lock").unwrap();
    let bug = model.bugs().iter().find(|bug| bug.name == "release-not-owner").unwrap();
    let failure = |first, runs| {
        let only = Some(bug.invariant.to_string());
        let campaign = Campaign { first, only, ..Campaign::new(runs, 2) };
        let request = request(bug.simulated.0, Some(bug.name));
        let report = model.simulate(&request, &campaign, Some(Effort::default()), &mut NoObserver);
        let failure = report.unwrap().failure.unwrap();
        (failure.run, failure.counterexample.unwrap())
    };
    let (first, best) = failure(0, 300);
    let (_, own) = failure(first, 1);
    assert_eq!(own.found_by, FoundBy::Simulate { seed: 2, run: first });
    assert!(best.steps < own.steps, "{} and {}", best.steps, own.steps);

    let FoundBy::Simulate { run, .. } = best.found_by else { panic!("it was simulated") };
    assert_eq!(failure(run, 1).1.file, best.file);
}

/// Gives shrinking this many threads.
struct Threads(usize);

impl Observer for Threads {
    fn look(&mut self, _: &Progress<'_>) -> Option<String> {
        None
    }

    fn threads(&self) -> usize {
        self.0
    }
}

#[test]
#[ignore = "slow"]
fn the_other_run_does_not_depend_on_the_threads() {
    let catalog = crate::catalog();
    // The first bug has enough other failures. The steps end the search for those of the second.
    for (model, bug) in [("lock", "release-not-owner"), ("raft", "commit-old-term")] {
        let model = catalog.model(model).unwrap();
        let bug = model.bugs().iter().find(|it| it.name == bug).unwrap();
        let campaign =
            Campaign { only: Some(bug.invariant.to_string()), ..Campaign::new(20_000, 2) };
        let request = request(bug.simulated.0, Some(bug.name));
        let [one, four] = [1, 4].map(|threads| {
            let effort = Some(Effort::default());
            let report = model.simulate(&request, &campaign, effort, &mut Threads(threads));
            serde_json::to_value(report.unwrap().failure.unwrap()).unwrap()
        });
        assert_eq!(one, four);
    }
}

/// Each node of a ring sends numbered heartbeats to the next.
#[data(Saved)]
struct Heartbeats;

#[data(Default)]
struct Counts {
    sent: u32,
    heard: u32,
    asked: bool,
}

impl Protocol for Heartbeats {
    type State = Counts;
    type Message = u32;
    type Timer = ();
    type Input = bool;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Counts {
        out.set_timer((), 1.s());
        Counts::default()
    }

    fn on_input(&self, counts: &mut Counts, asks: bool, _: &mut Outbox<Self>) {
        counts.asked |= asks;
    }

    fn on_message(&self, counts: &mut Counts, _: NodeId, number: u32, _: &mut Outbox<Self>) {
        counts.heard = number;
    }

    fn on_timeout(&self, counts: &mut Counts, (): (), out: &mut Outbox<Self>) {
        counts.sent += 1;
        if out.cluster() > 1 {
            out.send(NodeId::at((out.me().index() + 1) % out.cluster()), counts.sent);
        }
        out.set_timer((), 1.s());
    }
}

#[test]
fn a_counter_that_overflows_keeps_only_its_own_steps() {
    let fits = Invariant::<Heartbeats>::node("fits", "Numbers have ten bits.", |_, _, node| {
        require(node.state.heard < 1_024, "overflow")
    });
    let scenario = Scenario::new("ring", Heartbeats, 3).invariant(fits);
    let (_, steps) = record(&scenario, &Plan::fault_free(1_100.s()), (1, 0), None);
    assert!(steps.len() > 6_000);
    let effort = Effort { tries: 100, ..Effort::default() };
    let shrunk = shrink(&scenario, &steps, "fits", None, effort, &mut NoObserver).unwrap();
    assert_eq!(shrunk.trace.len(), 1_025);
}

#[test]
fn a_long_trace_with_few_alternatives_is_searched_instead_of_edited() {
    let fits = Invariant::<Heartbeats>::node("fits", "Numbers have eight bits.", |_, _, node| {
        require(node.state.sent < 256, "overflow")
    });
    let scenario = Scenario::new("alone", Heartbeats, 1).invariant(fits);
    let steps = vec![Step::new(NodeId(0), Act::Timeout(())); 256];
    let shrunk =
        shrink(&scenario, &steps, "fits", None, Effort::default(), &mut NoObserver).unwrap();
    assert_eq!((shrunk.trace.len(), shrunk.minimality.in_words()), (256, "shortest"));
    assert!(shrunk.tries < 1_024, "{} tries in {:?}", shrunk.tries, shrunk.stages);
}

#[test]
fn a_long_trace_loses_its_needless_inputs() {
    let fits = Invariant::<Heartbeats>::node("fits", "Numbers have seven bits.", |_, _, node| {
        require(node.state.sent < 128 || !node.state.asked, "overflow")
    });
    let scenario = Scenario::new("alone", Heartbeats, 1).invariant(fits);
    let input = |input| Step::new(NodeId(0), Act::Input { client: ClientId(0), input });
    for inputs in [3, 200] {
        let timeouts = vec![Step::new(NodeId(0), Act::Timeout(())); 128];
        let steps = [vec![input(false); inputs], vec![input(true)], timeouts].concat();
        let shrunk = shrink(&scenario, &steps, "fits", None, Effort::default(), &mut NoObserver);
        assert_eq!(shrunk.unwrap().trace.len(), 129, "{inputs} inputs");
    }
}

#[test]
fn shrinking_stops_short_of_a_known_violation() {
    let few = Invariant::<Heartbeats>::node("few", "Few are sent.", |_, _, node| {
        require(node.state.sent < 5, format!("too many, with {} heard", node.state.heard))
    });
    let options = SimulationOptions::new(5, 1).known_violation("few", "with 0 heard");
    let checked = Scenario::new("ring", Heartbeats, 3).invariant(few).simulate_using(&options);
    let found = checked.assert_violates("few");
    assert_eq!((found.steps.len(), &found.reason[..]), (7, "too many, with 1 heard"));
}
