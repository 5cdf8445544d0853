//! Runs that make no progress: shrinking, saving, replaying and rendering them.

use std::path::Path;

use serde_json::json;
use splitbrain::counterexample::{Counterexample, FoundBy};
use splitbrain::engine::{NoObserver, Replay};
use splitbrain::explain::{Ending, RenderedStep, render_run};
use splitbrain::report::{ReplayOutcome, ReplayReport, SimulateReport};
use splitbrain::settings::Clocks;
use splitbrain::shrink::{EarlyStop, Effort, Minimality, Origin, shrink_run};
use splitbrain::simulate::{
    Campaign, ClockError, Fault, FaultKinds, Latency, Plan, Plans, Preset, Rerun, SimulationConfig,
    StallKind, plan_under, simulate,
};
use splitbrain::testing::{CheckOptions, assert_fixed, assert_fixed_with, assert_reproduces};
use splitbrain::{
    Goal, Invariant, Links, NodeId, Nothing, Observed, Outbox, Protocol, Scenario, Units, Verdict,
    Violation, data,
};
use test_support::engine::edited;
use test_support::engine::{run_campaign, simulate_runs, without_faults};
use test_support::golden::{line_with, panic_message, pin, pin_lines, pin_panic};

const A: NodeId = NodeId(0);
const B: NodeId = NodeId(1);

/// n0 calls the others every 100 ms while it is up, and they answer.
#[data(Saved)]
struct Caller {
    /// Whether it resumes calling after a restart. If not, a crash silences it forever.
    asks_again: bool,
    /// Whether it panics on an answer.
    panics: bool,
}

#[data(Copy, Saved)]
enum Call {
    Ask,
    Answer,
}

#[data(Copy, Saved)]
struct Asking;

#[data(Copy)]
struct Answered;

impl Protocol for Caller {
    /// The number of answers.
    type State = u32;
    type Message = Call;
    type Timer = Asking;
    type Input = Nothing;
    type Event = Answered;

    fn start(&self, out: &mut Outbox<Self>) -> u32 {
        out.set_timer(Asking, 100.ms());
        0
    }

    fn on_message(&self, answers: &mut u32, from: NodeId, call: Call, out: &mut Outbox<Self>) {
        match call {
            Call::Ask => out.send(from, Call::Answer),
            Call::Answer if self.panics => panic!("no answer is wanted"),
            Call::Answer => {
                *answers += 1;
                out.emit(Answered);
            }
        }
    }

    fn on_timeout(&self, _: &mut u32, Asking: Asking, out: &mut Outbox<Self>) {
        if out.me() == A {
            out.broadcast(Call::Ask);
            out.set_timer(Asking, 100.ms());
        }
    }

    fn restart(&self, crashed: &u32, out: &mut Outbox<Self>) -> u32 {
        if self.asks_again {
            out.set_timer(Asking, 100.ms());
        }
        *crashed
    }
}

fn callers(nodes: usize, retries: bool) -> Scenario<Caller> {
    let answered = Goal::seen("answered", "A call is answered.", |_, observed| {
        matches!(observed, Observed::Event { .. })
    });
    let mut scenario =
        Scenario::new("callers", Caller { asks_again: retries, panics: false }, nodes);
    scenario = scenario.shrinks_to(2);
    *scenario.simulation_config_mut() = SimulationConfig::default()
        .lasts(5.s(), 2.s())
        .fault_kinds(FaultKinds::ALL)
        .repeats(false)
        .progress(answered);
    scenario
}

/// Returns a plan with many faults, of which only the crash of n0 matters.
fn busy() -> Plan {
    let mut plan = Plan::fault_free(5.s())
        .fault(200.ms(), 300.ms(), Fault::Isolate(B))
        .fault(400.ms(), 900.ms(), Fault::Pause(NodeId(2)))
        .fault(1_500.ms(), 800.ms(), Fault::Crash(A))
        .fault(2_500.ms(), 100.ms(), Fault::Crash(B))
        .fault(3.s(), 900.ms(), Fault::OneWay { from: A, to: B });
    plan.loss = 50_000;
    plan.duplication = 50_000;
    plan.latency = Latency::Uniform { least: 1.ms(), most: 30.ms() };
    plan
}

fn origin(plan: Plan) -> Origin {
    Origin { seed: 1, run: 0, plan }
}

#[test]
fn shrinking_removes_irrelevant_faults_from_the_plan() {
    let scenario = callers(3, false);
    let effort = Effort::default();
    let shrunk = shrink_run(&scenario, &origin(busy()), "answered", effort, &mut NoObserver)
        .expect("it stalls");
    assert_eq!(shrunk.scenario.nodes, 2, "the third does nothing for it");
    let plan = &shrunk.run.plan;
    let [only] = &plan.faults[..] else { panic!("one fault is left: {plan}") };
    assert_eq!((&only.fault, only.at), (&Fault::Crash(A), 0.s()), "{plan}");
    assert!(only.lasts < 2.ms() && plan.stormy < 3.ms(), "{plan}");
    assert!(only.lasts >= 1.ms(), "nothing hangs on a hair: {plan}");
    plan.validate_for(&shrunk.scenario).expect("it can be given");
    assert_eq!((plan.loss, plan.duplication), (0, 0));
    assert_eq!(plan.latency, Latency::Constant(1.ms()));
    assert_eq!(shrunk.minimality, Minimality::LocallyMinimal);
    // The shrunk run fails as recorded each time that it is repeated.
    let Rerun { seed, run, plan, steps, later } = shrunk.run;
    assert_eq!(later, StallKind::Stuck);
    let (outcome, trace) =
        splitbrain::simulate::record(&shrunk.scenario, &plan, (seed, run), Some("answered"));
    assert_eq!(outcome.violation, Some(shrunk.violation));
    assert_eq!(trace.len() as u64, steps);
}

#[test]
fn a_stuck_run_does_not_shrink_to_a_slow_one() {
    // A four-second round trip is too slow, and a node that crashes before its first call never
    // calls.
    let scenario = callers(3, false);
    let slow = Plan { latency: Latency::Constant(2.s()), ..Plan::fault_free(1.s()) };
    let stuck = slow.clone().fault(50.ms(), 500.ms(), Fault::Crash(A));
    for (plan, faults, expected) in [(slow, 0, StallKind::Slow), (stuck, 1, StallKind::Stuck)] {
        let effort = Effort::default();
        let shrunk =
            shrink_run(&scenario, &origin(plan), "answered", effort, &mut NoObserver).unwrap();
        assert_eq!(shrunk.run.later, expected, "{}", shrunk.run.plan);
        assert_eq!(shrunk.run.plan.faults.len(), faults, "{}", shrunk.run.plan);
    }
}

#[test]
fn a_run_that_makes_progress_is_not_shrunk() {
    let effort = Effort::default();
    let scenario = callers(3, true);
    let error = shrink_run(&scenario, &origin(busy()), "answered", effort, &mut NoObserver);
    pin(&error.unwrap_err());
}

#[test]
fn shrinking_ends_when_its_effort_is_spent() {
    let scenario = callers(3, false);
    let effort = Effort { tries: 300, ..Effort::default() };
    let shrunk = shrink_run(&scenario, &origin(busy()), "answered", effort, &mut NoObserver)
        .expect("it stalls");
    assert!(shrunk.tries <= 6, "{}", shrunk.tries);
    assert_eq!(shrunk.minimality, Minimality::AsFound);
    assert_eq!(EarlyStop::of(&shrunk.stages), Some(EarlyStop::OutOfBudget));
    assert_eq!(shrunk.run.later, StallKind::Stuck);
    assert_eq!(shrunk.violation.invariant, "answered", "what is left fails all the same");
}

/// Returns the verdict and the file of a stalled run that a campaign found and shrank.
fn found(scenario: &Scenario<Caller>) -> (Verdict, String) {
    let campaign = Campaign::new(50, 1);
    let simulated = run_campaign(scenario, &campaign);
    let failure = simulated.failure.as_ref().expect("a run that stalls");
    assert!(failure.stalls && !failure.replays);
    let effort = Some(Effort::default());
    let report = SimulateReport::of(scenario, &campaign, &simulated, effort, &mut NoObserver);
    let failure = report.failure.expect("it is reported");
    let one = failure.counterexample.expect("it has a counterexample");
    assert_eq!((one.nodes, one.invariant.as_str()), (2, "answered"));
    pin(&one.plan.expect("its plan"));
    assert!(failure.stages.len() == 3 && failure.tries > 0);
    (report.verdict, one.file)
}

#[test]
fn a_stalled_run_is_saved_and_replays_by_simulation() {
    let scenario = callers(3, false);
    let (verdict, text) = found(&scenario);
    let Verdict::Violated { invariant, reason } = verdict else { panic!("{verdict}") };
    assert_eq!(invariant, "answered");
    pin(&reason);
    let file = Counterexample::<Caller>::parse(&text, "file").expect("a valid file");
    assert_eq!(file.to_json(), text, "it is saved as it was");
    assert!(file.steps.is_empty() && file.length() > 0);
    assert!(matches!(file.found_by, FoundBy::Simulate { seed: 1, .. }));
    let restored = file.restore(scenario.clone());
    let Replay::Breaks { steps, violation } = file.replay(&restored) else { panic!("it breaks") };
    assert!(file.is_as_recorded(steps, &violation));
    let report = ReplayReport::of(&file, &restored);
    assert!(matches!(report.outcome, ReplayOutcome::Breaks { as_recorded: true, .. }));
    // With the fix, it makes progress.
    let fixed = file.restore(callers(3, true));
    let fixed = edited(fixed, |it| it.protocol = Caller { asks_again: true, panics: false });
    assert_eq!(file.replay(&fixed), Replay::RanToEnd);
    let folder = tempfile::tempdir().expect("a folder");
    std::fs::write(folder.path().join("stalls.json"), &text).expect("a file");
    assert_reproduces(folder.path(), &[scenario]);
    // No search can prove that a run makes progress in time.
    let effort = CheckOptions::new().budget(0.05);
    pin_panic(|| assert_fixed_with(folder.path(), &[callers(3, true)], &effort));
    assert_fixed_with(folder.path(), &[callers(3, true)], effort.accept_sample());
}

#[test]
fn a_run_that_still_stalls_is_not_fixed() {
    let scenario = callers(3, false);
    let folder = tempfile::tempdir().expect("a folder");
    std::fs::write(folder.path().join("stalls.json"), found(&scenario).1).expect("a file");
    pin_panic(|| assert_fixed(folder.path(), &[scenario]));
}

#[test]
fn a_check_in_a_test_reports_a_stalled_run() {
    let scenario = callers(3, false);
    let checked = scenario.simulate(50, 1);
    let file = checked.assert_violates("answered");
    assert!(file.run.is_some());
    let rendered = checked.render().expect("a story");
    assert!(matches!(rendered.ending, Ending::Stalls { .. }));
}

/// Returns the error from replaying the files in `folder`.
fn refused(folder: &Path) -> String {
    panic_message(|| assert_reproduces(folder, &[callers(3, false)]))
}

#[test]
fn bad_files_are_refused() {
    let text = found(&callers(3, false)).1;
    let good: serde_json::Value = serde_json::from_str(&text).expect("JSON");
    let folder = tempfile::tempdir().expect("a folder");
    let step = json!([{"node": "n0", "act": "crash"}]);
    let table = [
        ("/steps", step.clone()),
        ("/run/plan/faults/0/fault", json!({"crash": "n9"})),
        ("/run/plan/faults/0/fault", json!({"explode": "n0"})),
        ("/run/seed", json!(-1)),
        ("/run", json!({"seed": 1})),
        ("/run/plan/stormy", json!("18446744073709s")),
        ("/invariant", json!("no-panic")),
    ];
    for (pointer, value) in table {
        let mut bad = good.clone();
        *bad.pointer_mut(pointer).expect("a place in the file") = value;
        let path = folder.path().join("bad.json");
        std::fs::write(&path, bad.to_string()).expect("a file");
        pin(&refused(folder.path()));
    }
    // A list of steps cannot show that a progress goal was missed.
    let mut bad = good.clone();
    bad.as_object_mut().expect("an object").remove("run");
    bad["steps"] = step;
    std::fs::write(folder.path().join("bad.json"), bad.to_string()).expect("a file");
    pin(&refused(folder.path()));
}

#[test]
fn the_rendered_trace_shows_the_last_steps_and_the_final_state() {
    // n0 is silent, and n1 stays down.
    let mut scenario = callers(3, false);
    let config = scenario.simulation_config().clone().lasts(5.s(), 60.s());
    scenario = scenario.simulation(config);
    let plan = Plan::fault_free(5.s()).fault(3.s(), 1.s(), Fault::Crash(A));
    let run = Rerun { seed: 1, run: 0, plan, steps: 0, later: StallKind::Stuck };
    let rendered = render_run(&scenario, &run, "answered");
    let Ending::Stalls { later, plan, before, nodes, invariant, sentence: description, reason } =
        &rendered.ending
    else {
        panic!("it stalls: {:?}", rendered.ending)
    };
    assert_eq!(*later, StallKind::Stuck);
    pin_lines(&plan[..]);
    assert_eq!((invariant.as_str(), description.as_str()), ("answered", "A call is answered."));
    pin(&reason);
    assert_eq!(rendered.steps.len(), 24);
    assert_eq!(before.iter().map(|(_, count)| count).sum::<usize>(), rendered.left_out);
    let first = format!("{:>3}  ", rendered.left_out + 1);
    assert!(rendered.steps_in_words()[0].starts_with(&first), "{:?}", rendered.steps_in_words());
    let kinds: Vec<&str> = before.iter().map(|(kind, _)| kind.as_str()).collect();
    assert_eq!(kinds[..2], ["deliver Ask", "deliver Answer"]);
    pin(&nodes[0]);
    let last: Vec<&str> = rendered.steps.iter().rev().map(|step| step.label.as_str()).collect();
    assert_eq!(last[..2], ["restart", "crash"]);
    // An answer that was already in flight at the first rendered step has no sending step.
    let first = &rendered.steps[0];
    assert_eq!((first.number, first.sent_at), (1, None), "{first:?}");
    assert!(rendered.steps.iter().any(|step| step.sent_at.is_some()));
    let headline = line_with(&rendered.to_text(), " 24").to_string();
    pin(&headline);
    for text in [rendered.to_text(), rendered.to_svg()] {
        assert!(text.contains(headline.rsplit("; ").next().expect("a clause")), "{text}");
        assert!(text.contains(nodes[0].split_once(": ").expect("a status").0), "{text}");
        assert!(text.contains(later.in_words()), "{text}");
    }
    pin(later.in_words());
}

#[test]
fn a_stalled_run_shows_its_last_progress_and_its_faults_long_before_its_end() {
    // n0 falls silent after its crash, and the crashes of n1 fill the last steps.
    let scenario = callers(2, false);
    for crash in [1_050.ms(), 50.ms()] {
        let mut plan = Plan::fault_free(5.s()).fault(crash, 100.ms(), Fault::Crash(A));
        for index in 0..20 {
            plan = plan.fault(2.s() + 100.ms() * index, 50.ms(), Fault::Crash(B));
        }
        let run = Rerun { seed: 1, run: 0, plan, steps: 0, later: StallKind::Stuck };
        let violation = Violation::new("answered", String::new());
        let found_by = FoundBy::Hand;
        let file = Counterexample::of_run(&scenario, run, violation, found_by, Minimality::AsFound);
        let rendered = file.render(&scenario);
        assert!(rendered.steps.iter().all(|step| step.node == 1));
        pin_lines(&Vec::from_iter(rendered.remarks.into_iter().map(|(_, remark)| remark)));
        let text = file.diagram(&scenario).to_text();
        assert!(text.contains("−[Asking]"), "{text}");
        assert_eq!(text.contains("9→10"), crash > 1.s(), "the tenth answer is the last: {text}");
        pin(text.split("\n\n").next().expect("the steps"));
    }
}

#[test]
fn a_node_that_is_down_at_the_first_rendered_step_is_shown_as_down() {
    let scenario = callers(3, false);
    let plan = Plan::fault_free(5.s()).fault(100.ms(), 4_900.ms(), Fault::Crash(B)).fault(
        4_800.ms(),
        50.ms(),
        Fault::Crash(A),
    );
    let run = Rerun { seed: 1, run: 0, plan, steps: 0, later: StallKind::Stuck };
    let rendered = render_run(&scenario, &run, "answered");
    assert_eq!(rendered.down, [1], "{:?}", rendered.ending);
    assert!(rendered.to_text().contains('┊'));
}

#[test]
fn clocks_and_links_are_removed_with_their_nodes() {
    let mut scenario = callers(3, false);
    scenario.clocks = Clocks { of: [A, B, NodeId(2)].into(), until: 0, apart: 1, tick: 250.ms() };
    let mut plan = busy();
    plan.clocks = vec![ClockError { node: NodeId(2), offset: 1_000, drift: 0 }];
    let effort = Effort::default();
    let shrunk = shrink_run(&scenario, &origin(plan), "answered", effort, &mut NoObserver)
        .expect("it stalls");
    assert_eq!((shrunk.scenario.nodes, shrunk.run.plan.clocks.len()), (2, 0));
    shrunk.run.plan.validate_for(&shrunk.scenario).expect("it fits");
    // Random plans with a crash that silences n0 shrink to valid plans.
    let mut stalled = 0;
    for run in 0..20 {
        let sampled = plan_under(&scenario, &Plans::Preset(Preset::Storm), 1, run).expect("a plan");
        let plan = sampled.clone().fault(sampled.stormy / 2, 1.s(), Fault::Crash(A));
        // With high latency, answers arrive after the faults stop.
        let shrunk = shrink_run(&scenario, &origin(plan), "answered", effort, &mut NoObserver);
        let Ok(shrunk) = shrunk else { continue };
        shrunk.run.plan.validate_for(&shrunk.scenario).expect("it fits");
        assert_eq!(shrunk.run.plan.faults.len(), 1, "{}", shrunk.run.plan);
        stalled += 1;
    }
    assert!(stalled >= 10, "{stalled}");
}

#[test]
fn a_run_that_ends_differently_is_neither_fixed_nor_reproduced() {
    let scenario = callers(2, false);
    let plan = Plan::fault_free(5.s()).fault(3.s(), 1.s(), Fault::Crash(A));
    let run = Rerun { seed: 1, run: 0, plan, steps: 0, later: StallKind::Unknown };
    let reason = "not within 2s after the storm: A call is answered.".to_string();
    let violation = Violation::new("answered", reason);
    let found_by = FoundBy::Hand;
    let minimality = Minimality::AsFound;
    let file = Counterexample::of_run(&scenario, run, violation, found_by, minimality);
    let mut panics = scenario.clone();
    panics.protocol.panics = true;
    let Replay::WentAnotherWay(detour) = file.replay(&panics) else { panic!("it panics") };
    pin(&detour.why);
    assert!(
        matches!(file.render(&panics).ending, Ending::Breaks { invariant, .. } if invariant == "no-panic")
    );
    let folder = tempfile::tempdir().expect("a folder");
    std::fs::write(folder.path().join("stalls.json"), file.to_json()).expect("a file");
    pin_panic(|| assert_fixed(&folder, &[panics]));
    // The same goes for a run that takes too many steps.
    let mut long = callers(2, true);
    long.simulation_config_mut().steps = 10;
    let Replay::WentAnotherWay(detour) = file.replay(&long) else { panic!("it is cut short") };
    pin(&detour.why);
    // With the fix, the rendered trace continues until an answer arrives.
    let rendered = file.render(&callers(2, true));
    assert_eq!(rendered.ending, Ending::RanToEnd);
    assert!(rendered.steps.len() <= 24 && rendered.left_out > 0);
}

#[test]
fn losses_and_faults_are_listed_before_ordinary_steps() {
    let scenario = callers(2, false);
    let plan = Plan { loss: 100_000, ..Plan::fault_free(20.s()) };
    let plan = plan.fault(1.s(), 100.ms(), Fault::Crash(B)).fault(19.s(), 1.s(), Fault::Crash(A));
    let run = Rerun { seed: 1, run: 0, plan, steps: 0, later: StallKind::Stuck };
    let Ending::Stalls { before, .. } = render_run(&scenario, &run, "answered").ending else {
        panic!("it stalls")
    };
    let kinds: Vec<&str> = before.iter().map(|(kind, _)| kind.as_str()).collect();
    let usual = kinds.iter().position(|kind| kind.starts_with("deliver")).expect("deliveries");
    let faults = &kinds[..usual];
    for kind in ["crash", "restart", "drop Ask"] {
        assert!(faults.contains(&kind), "{kinds:?}");
    }
    assert!(!kinds[usual..].iter().any(|kind| kind.starts_with("drop")), "{kinds:?}");
}

#[test]
fn a_change_that_only_shifts_the_random_numbers_is_no_fix() {
    // Half of all messages are lost and there is only one call, so some runs get an answer.
    let scenario = callers(2, false);
    let plan =
        Plan { loss: 500_000, latency: Latency::Constant(150.ms()), ..Plan::fault_free(150.ms()) };
    let plan = plan.fault(110.ms(), 10.ms(), Fault::Crash(A));
    let fails = |run| {
        let result = splitbrain::simulate::record(&scenario, &plan, (1, run), Some("answered"));
        result.0.violation
    };
    let lucky = (0..100).find(|run| fails(*run).is_none()).expect("an answer");
    let unlucky = (0..100).find(|run| fails(*run).is_some()).expect("no answer");
    let violation = fails(unlucky).expect("a violation");
    let run = Rerun { seed: 1, run: lucky, plan: plan.clone(), steps: 0, later: StallKind::Stuck };
    let found_by = FoundBy::Hand;
    let minimality = Minimality::AsFound;
    let file = Counterexample::of_run(&scenario, run, violation, found_by, minimality);
    assert_eq!(file.replay(&scenario), Replay::RanToEnd, "its own draws are lucky");
    let folder = tempfile::tempdir().expect("a folder");
    std::fs::write(folder.path().join("stalls.json"), file.to_json()).expect("a file");
    let message = panic_message(|| assert_fixed(&folder, &[callers(2, false)]));
    assert!(message.contains(&format!(" {unlucky}:")), "{message}");
    pin(&message);
}

#[test]
fn nodes_that_are_correctly_idle_have_reached_the_goal() {
    let mut scenario = callers(2, true);
    let (stays, never) = ("stays", "never");
    for (name, holds) in [(stays, true), (never, false)] {
        let goal = if holds {
            Goal::nodes(stays, "All is well.", |_, _| true)
        } else {
            Goal::nodes(never, "Nothing is well.", |_, _| false)
        };
        *scenario.simulation_config_mut() = without_faults(1.s(), 1.s()).progress(goal);
        scenario.may_crash = Some(Vec::new());
        let result = simulate_runs(&scenario, 3);
        let violated =
            matches!(&result.verdict, Verdict::Violated { invariant, .. } if invariant == name);
        assert_eq!(violated, !holds, "{}", result.verdict);
    }
}

#[test]
fn on_set_links_a_rendered_message_comes_from_the_step_that_sent_it() {
    let scenario = callers(2, false).links(Links::Set);
    let plan = Plan::fault_free(5.s()).fault(3.s(), 1.s(), Fault::Crash(A));
    let run = Rerun { seed: 1, run: 0, plan, steps: 0, later: StallKind::Stuck };
    let rendered = render_run(&scenario, &run, "answered");
    assert!(matches!(rendered.ending, Ending::Stalls { .. }));
    let is_request = |step: &&RenderedStep| step.label.starts_with("deliver Ask");
    let sent: Vec<_> = rendered.steps.iter().filter(is_request).map(|step| step.sent_at).collect();
    assert!(sent.len() > 3 && sent[1..].iter().all(Option::is_some), "{sent:?}");
}

#[test]
fn a_progress_goal_has_its_own_name_and_timeout() {
    let same = callers(2, true).invariant(Invariant::node("answered", "", |_, _, _| Ok(())));
    let mut no_timeout = callers(2, true);
    let config = no_timeout.simulation_config().clone().lasts(1.s(), 0.s());
    no_timeout = no_timeout.simulation(config);
    for scenario in [same, no_timeout] {
        pin(&simulate(&scenario, &Campaign::new(1, 1), &mut NoObserver).unwrap_err());
    }
}
