//! The bounds of a search, the limits of the executor, and how both meet the rest of a scenario.

use std::future::pending;
use std::process::Command;

use futures::FutureExt;
use splitbrain::settings::{NO_PANIC, TimerBound};
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{Invariant, NodeId, Nothing, Scenario, Verdict, data, violated};
use splitbrain_async::tokio::sync::{mpsc, oneshot};
use splitbrain_async::tokio::task::{spawn, spawn_blocking, yield_now};
use splitbrain_async::tokio::time::{Duration, sleep, timeout};
use splitbrain_async::{Async, Net, Service};
use test_support::deadline::TimedCommand;
use test_support::golden::{line_with, pin, pin_lines, pin_masked};

#[data(Copy, Saved)]
enum Worker {
    /// Handles two messages, each with every kind of await that can pause, and saves its count.
    Pauses,
    /// Yields this many times after a message, and then saves.
    Yields(u32),
    YieldsForever,
    DeadlocksUnderAnEndlessTimeout,
    NeverAwaits,
    /// Yields forever while another task awaits a message.
    AlwaysWorks,
    SendsWithTimeout,
    /// Has a blocking function that never returns.
    NeverReturns,
    /// Polls a channel with a message once, and saves if it got the message.
    PollsOnce,
    /// Yields this many times while a sleep is pending, and then saves.
    YieldsBesideASleep(u32),
}

impl Service for Worker {
    type Message = ();
    type Input = Nothing;
    type Event = ();
    type Memory = u8;

    async fn run(self, net: Net<Worker>, _: u8) {
        match self {
            Worker::Pauses => {
                (0..2).for_each(|_| net.send(NodeId(0), ()));
                for count in 1..=2 {
                    net.recv().await;
                    yield_now().await;
                    sleep(Duration::ZERO).await;
                    spawn_blocking(|| ()).await.unwrap();
                    net.emit(());
                    net.save(count);
                    net.emit(());
                }
            }
            Worker::Yields(times) => {
                net.send(NodeId(0), ());
                net.recv().await;
                for _ in 0..times {
                    yield_now().await;
                }
                net.save(2);
            }
            Worker::YieldsForever => loop {
                yield_now().await;
            },
            Worker::DeadlocksUnderAnEndlessTimeout => {
                let (_sender, receiver) = oneshot::channel::<()>();
                let _ = timeout(Duration::MAX, receiver).await;
            }
            Worker::AlwaysWorks => {
                spawn(async move { net.recv().await });
                loop {
                    yield_now().await;
                }
            }
            Worker::SendsWithTimeout => {
                let (sender, _receiver) = mpsc::channel(1);
                let _ = sender.send_timeout((), Duration::from_secs(1)).await;
            }
            Worker::NeverReturns => {
                spawn_blocking(|| std::thread::sleep(Duration::MAX)).await.unwrap();
            }
            Worker::PollsOnce => {
                let (sender, mut receiver) = mpsc::unbounded_channel();
                net.send(NodeId(0), ());
                net.recv().await;
                sender.send(2).unwrap();
                net.save(receiver.recv().now_or_never().flatten().unwrap_or(0));
            }
            Worker::YieldsBesideASleep(times) => {
                let _sleep = sleep(Duration::from_secs(1));
                for _ in 0..times {
                    yield_now().await;
                }
                net.save(2);
            }
            Worker::NeverAwaits => {
                spawn(async { std::thread::sleep(Duration::MAX) });
                pending().await
            }
        }
    }
}

fn scenario(worker: Worker) -> Scenario<Async<Worker>> {
    Async::scenario("worker", worker, 1)
}

/// Adds the invariant that the worker has finished when the system is quiescent.
fn finishes(worker: Worker) -> Scenario<Async<Worker>> {
    scenario(worker).invariant(Invariant::quiescent("finishes", "It has finished.", |_, nodes| {
        if *nodes[0].state.disk() == 2 { Ok(()) } else { violated("it has not") }
    }))
}

#[test]
fn a_paused_node_is_not_quiescent() {
    let mut scenario = finishes(Worker::Pauses);
    scenario.simulate(200, 1).assert_holds();
    scenario.protocol.preemptions = 1;
    scenario.explore().assert_holds();
}

#[test]
fn a_simulation_that_never_checks_a_quiescent_invariant_is_vacuous() {
    let config = SimulationConfig::default().fault_kinds(FaultKinds::NONE).repeats(false);
    let verdict = finishes(Worker::AlwaysWorks).simulation(config).simulate(1, 1).verdict.clone();
    assert!(matches!(verdict, Verdict::Vacuous { .. }), "{verdict}");
}

#[test]
fn a_simulation_prints_its_assumptions() {
    pin_lines(&scenario(Worker::Pauses).simulation_bounds());
}

#[test]
fn send_timeout_is_reported_because_it_needs_the_real_runtime() {
    let explored = scenario(Worker::SendsWithTimeout).explore();
    assert!(explored.assert_violates(NO_PANIC).reason.contains("there is no reactor running"));
}

#[test]
fn limits_on_timeouts_do_not_apply_to_pauses() {
    let states = |scenario: Scenario<_>| scenario.explore().covered.states;
    let all = states(scenario(Worker::Pauses));
    assert_eq!(
        states(scenario(Worker::Pauses).timer("timeouts", |_| true, TimerBound::Times(0))),
        all
    );
    assert_eq!(states(scenario(Worker::Pauses).timers_wait_for("it", |_| true, |_, _| true)), all);
}

#[test]
fn each_bound_enlarges_the_search_and_is_printed() {
    let mut previous = 0;
    for (delays, preemptions) in [(0, 0), (1, 0), (2, 0), (2, 1)] {
        let mut scenario = scenario(Worker::Pauses);
        scenario.protocol.delays = delays;
        scenario.protocol.preemptions = preemptions;
        let explored = scenario.explore();
        explored.assert_holds();
        assert!(
            std::mem::replace(&mut previous, explored.covered.states) < explored.covered.states
        );
        pin_lines(&scenario.exploration_bounds());
    }
}

#[test]
fn a_long_loop_of_yields_ends() {
    let mut explored = finishes(Worker::Yields(5_000));
    explored.protocol.delays = 0;
    explored.explore().assert_holds();
    finishes(Worker::Yields(30_000)).simulate(2, 1).assert_holds();
}

#[test]
fn a_loop_that_a_search_cuts_off_is_not_quiescent() {
    let explore = |worker| {
        let mut scenario = finishes(worker);
        scenario.protocol.delays = 0;
        scenario.explore().verdict.clone()
    };
    // It continues when the sleep ends, and is checked once it has finished.
    let verdict = explore(Worker::YieldsBesideASleep(15_000));
    assert!(verdict.holds(), "{verdict}");
    for worker in [Worker::Yields(15_000), Worker::AlwaysWorks] {
        let verdict = explore(worker);
        assert!(matches!(verdict, Verdict::Vacuous { .. }), "{worker:?}: {verdict}");
    }
}

#[test]
fn code_that_polls_a_channel_once_needs_preemption_at_ready_awaits_turned_off() {
    let mut scenario = finishes(Worker::PollsOnce);
    scenario.protocol.preemptions = 1;
    pin(&scenario.explore().render().expect("a violation").steps_in_words().concat());

    scenario.protocol.preempt_ready_awaits = false;
    scenario.explore().assert_holds();
    scenario.simulate(200, 1).assert_holds();
    pin_lines(&scenario.simulation_bounds());
}

#[test]
fn a_loop_that_no_event_can_end_is_reported() {
    let mut scenario = scenario(Worker::YieldsForever);
    scenario.protocol.delays = 0;
    let explored = scenario.explore();
    pin(&explored.assert_violates(NO_PANIC).reason);
}

#[test]
fn an_endless_timeout_does_not_hide_a_deadlock() {
    scenario(Worker::DeadlocksUnderAnEndlessTimeout).explore().assert_violates("tasks-go-on");
}

#[test]
#[ignore = "it exits the program; the watchdog's test runs it"]
fn never_awaits() {
    // The other tests of `cargo test -- --ignored` must survive it.
    std::env::var_os("SPLITBRAIN_POLL_SECONDS").expect("the watchdog's test sets the limit");
    scenario(Worker::NeverAwaits).explore().assert_holds();
}

#[test]
#[ignore = "it takes as long as the watchdog's limit; the watchdog's test runs it"]
fn never_returns() {
    let mut scenario = scenario(Worker::NeverReturns);
    scenario.protocol.delays = 0;
    let explored = scenario.explore();
    pin(&explored.assert_violates(NO_PANIC).reason);
}

#[test]
fn a_blocking_function_that_never_returns_fails_only_its_check() {
    let mut test = Command::new(std::env::current_exe().unwrap());
    test.args(["--ignored", "--exact", "bounds::never_returns"]);
    let output = test.env("SPLITBRAIN_POLL_SECONDS", "1").output_in_time().unwrap();
    let printed = String::from_utf8(output.stdout).unwrap();
    assert!(output.status.success() && printed.contains("1 passed"), "{printed}");
}

#[test]
fn the_watchdog_names_the_task_although_the_output_is_captured() {
    for (seconds, name) in [("1", " bounds.rs:"), ("soon", "SPLITBRAIN_POLL_SECONDS")] {
        let mut test = Command::new(std::env::current_exe().unwrap());
        test.args(["--ignored", "--exact", "bounds::never_awaits"]);
        let output = test.env("SPLITBRAIN_POLL_SECONDS", seconds).output_in_time().unwrap();
        let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(101), "{printed}");
        pin_masked(line_with(&printed, name));
    }
}
