//! Limits inside runs, monitors and shrinking. Interrupts fire after a number of checks, and the
//! work that they end is endless, so nothing here depends on the speed of the machine.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use splitbrain::engine::{Interrupt, Observer, Progress, Replay, replay};
use splitbrain::explore::ExploreOptions;
use splitbrain::explore::{Limits, explore};
use splitbrain::invariants::interrupt::poll;
use splitbrain::report::SimulateReport;
use splitbrain::shrink::{Effort, Minimality, shrink};
use splitbrain::simulate::{Campaign, CampaignState, SimulationConfig, simulate};
use splitbrain::testing::SimulationOptions;
use splitbrain::{
    Goal, Invariant, InvariantResult, NodeId, Nothing, Outbox, Protocol, Scenario, Span, Units,
    Verdict, data,
};
use test_support::engine::{require, run_campaign, simulate_runs, without_faults};
use test_support::golden::{first_clause, pin, pin_lines};

/// Each node counts its timeouts.
#[data(Saved)]
struct Counter;

impl Protocol for Counter {
    type State = u64;
    type Message = Nothing;
    type Timer = ();
    type Input = Nothing;
    type Event = u64;

    fn start(&self, out: &mut Outbox<Self>) -> u64 {
        out.set_timer((), 1.ms()..9.ms());
        0
    }

    fn on_message(&self, _: &mut u64, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn on_timeout(&self, count: &mut u64, (): (), out: &mut Outbox<Self>) {
        *count += 1;
        out.emit(*count);
        out.set_timer((), 1.ms()..9.ms());
    }
}

fn counters(duration: Span) -> Scenario<Counter> {
    let config = without_faults(duration, 1.s());
    Scenario::new("counters", Counter, 2)
        .simulation(SimulationConfig { steps: u64::MAX, ..config })
        .invariant(Invariant::node("any", "Anything goes.", |_, _, _| Ok(())))
}

/// One run takes hundreds of billions of steps.
fn endless_runs() -> Scenario<Counter> {
    counters(Span::seconds(4_000_000_000))
}

/// Its monitor never returns from its first call.
fn endless_monitor() -> Scenario<Counter> {
    counters(1.s()).invariant(Invariant::history(
        "stuck",
        "Never answers.",
        (),
        |(), _| -> InvariantResult {
            loop {
                poll();
            }
        },
    ))
}

fn failing() -> Scenario<Counter> {
    counters(2.s()).invariant(Invariant::node("small", "Counts stay small.", |_, _, node| {
        require(node.state < 40, "a count is too large")
    }))
}

/// Fires after a number of checks, and keeps the last campaign state.
struct Fuse {
    left: Arc<AtomicU64>,
    /// Whether only interrupts that have a grace period fire.
    only_graceful: bool,
    saved: Option<CampaignState>,
}

impl Fuse {
    fn after(checks: u64) -> Fuse {
        Fuse { left: Arc::new(AtomicU64::new(checks)), only_graceful: false, saved: None }
    }
}

impl Observer for Fuse {
    fn look(&mut self, _: &Progress<'_>) -> Option<String> {
        None
    }

    fn interrupt(&self, grace: Duration) -> Interrupt {
        let left = Arc::clone(&self.left);
        let armed = !self.only_graceful || !grace.is_zero();
        Interrupt::when(move || {
            let burn =
                || left.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |n| n.checked_sub(1));
            (armed && burn().is_err()).then(|| "the fuse blew".to_string())
        })
    }

    fn keep(&mut self, saved: &dyn Fn() -> CampaignState, _: bool) {
        self.saved = Some(saved());
    }
}

#[track_caller]
fn assert_stopped(verdict: &Verdict, reason: &str) {
    assert!(
        matches!(verdict, Verdict::Inconclusive { why: error, .. } if error.contains(reason)),
        "{verdict}"
    );
}

#[test]
fn an_endless_run_or_monitor_is_interrupted_and_not_counted() {
    let one = || Campaign::new(5, 1);
    let campaigns = [one(), Campaign { threads: 3, ..one() }, Campaign { twice: true, ..one() }];
    for scenario in [endless_runs(), endless_monitor()] {
        for campaign in &campaigns {
            let mut fuse = Fuse::after(50);
            let stopped = simulate(&scenario, campaign, &mut fuse).expect("a valid scenario");
            assert_stopped(&stopped.verdict, "the fuse blew");
            assert_eq!((stopped.runs, stopped.tally.steps), (0, 0));
            assert!(fuse.saved.is_none_or(|saved| saved.runs == 0));
        }
    }
}

#[test]
fn a_search_is_interrupted_inside_a_monitor() {
    for plain in [false, true] {
        let limits = Limits { reference: plain, ..Limits::default() };
        let stopped = explore(&endless_monitor(), &limits, &mut Fuse::after(50)).expect("valid");
        assert_stopped(&stopped.verdict, "the fuse blew");
        assert!(!stopped.exhausted && stopped.found.is_empty());
    }
}

#[test]
fn an_interrupted_campaign_resumes_to_the_same_result() {
    let scenario = counters(1.s());
    let whole = run_campaign(&scenario, &Campaign::new(40, 7));
    for threads in [1, 3] {
        let mut campaign = Campaign { threads, ..Campaign::new(40, 7) };
        let mut interruptions = 0;
        // The first interrupts fire while the resumed campaign is still repeating its first run.
        let resumed = (0..).find_map(|round| {
            let mut fuse = Fuse::after(if round % 2 == 0 { 90 } else { 1 });
            let part = simulate(&scenario, &campaign, &mut fuse).expect("valid");
            if part.verdict.holds() {
                return Some(part);
            }
            assert_stopped(&part.verdict, "the fuse blew");
            let prefix = run_campaign(&scenario, &Campaign::new(part.runs, 7));
            assert_eq!(part.digest, prefix.digest, "after {} runs", part.runs);
            campaign.from = fuse.saved.map(Box::new).or(campaign.from.take());
            interruptions += 1;
            None
        });
        let resumed = resumed.expect("the range is endless");
        assert!(interruptions > 2, "{interruptions}");
        assert_eq!((resumed.runs, resumed.digest, resumed.tally), (40, whole.digest, whole.tally));
    }
}

#[test]
fn interrupted_shrinking_leaves_a_trace_that_still_fails() {
    let scenario = failing();
    let found = simulate_runs(&scenario, 1);
    let trace = found.failure.expect("it counts to 40").trace;
    let mut lengths = Vec::new();
    for checks in [20, 60, 200, 600] {
        let fuse = &mut Fuse::after(checks);
        let shrunk = shrink(&scenario, &trace, "small", None, Effort::default(), fuse);
        let shrunk = shrunk.expect("the trace fails");
        assert_eq!(shrunk.minimality, Minimality::AsFound, "after {checks} checks");
        let replayed = replay(&shrunk.scenario, &shrunk.trace, Some("small"));
        assert!(matches!(replayed, Replay::Breaks { steps, .. } if steps == shrunk.trace.len()));
        lengths.push(shrunk.trace.len());
    }
    assert!(lengths[3] < trace.len(), "what was gained is kept: {lengths:?}");
}

#[test]
fn a_failure_is_reported_even_if_there_is_no_time_to_record_it() {
    let fuse = &mut Fuse { only_graceful: true, ..Fuse::after(0) };
    let found = simulate(&failing(), &Campaign::new(3, 1), fuse).expect("valid");
    assert!(matches!(&found.verdict, Verdict::Violated { invariant, .. } if invariant == "small"));
    assert!(found.failure.is_some_and(|failure| failure.run == 0 && failure.trace.is_empty()));
    pin_lines(&found.untested);
}

#[test]
fn a_counterexample_is_saved_even_if_there_is_no_time_to_render_it() {
    let never = Goal::nodes("never", "It never happens.", |_, _| false);
    let stalling = counters(1.s());
    let config = stalling.simulation_config().clone().progress(never);
    let stalling = stalling.simulation(config);
    for scenario in [failing(), stalling] {
        let campaign = Campaign::new(1, 1);
        let found = run_campaign(&scenario, &campaign);
        let effort = Some(Effort::default());
        let fuse = &mut Fuse::after(0);
        let report = SimulateReport::of(&scenario, &campaign, &found, effort, fuse);
        let one = report.failure.and_then(|failure| failure.counterexample).expect("a file");
        pin(&one.hint.expect("a hint"));
        assert!(one.trace.to_svg().starts_with("<svg") && !one.trace.to_text().is_empty());
        let folder = tempfile::tempdir().expect("a folder");
        std::fs::write(folder.path().join("one.json"), one.file).expect("a file");
        splitbrain::testing::assert_reproduces(folder.path(), &[scenario]);
    }
}

#[test]
fn checks_in_tests_take_a_time_limit() {
    let limit = Duration::from_millis(20);
    for scenario in [endless_runs(), endless_monitor()] {
        pin(&first_clause(
            &scenario.simulate_using(&SimulationOptions::new(3, 1).time(limit)).verdict,
        ));
        pin(&first_clause(
            &scenario.explore_using(&ExploreOptions::new().reduce(false).time(limit)).verdict,
        ));
    }
    let ample = Duration::from_secs(86_400);
    counters(1.s()).simulate_using(&SimulationOptions::new(3, 1).time(ample)).assert_holds();
    counters(1.s())
        .depth(5)
        .explore_using(&ExploreOptions::new().reduce(false).time(ample))
        .assert_holds();
}
