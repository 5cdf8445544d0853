//! Counterexamples that the first version of the executor saved, in `tests/counterexamples`.

use std::future::pending;
use std::path::PathBuf;

use splitbrain::counterexample::Counterexample;
use splitbrain::engine::Replay;
use splitbrain::simulate::SimulationConfig;
use splitbrain::testing::{assert_fixed, assert_reproduces};
use splitbrain::{Goal, Invariant, Nothing, Observed, Scenario, To, data, violated};
use splitbrain_async::tokio::task::{JoinSet, spawn_blocking, yield_now};
use splitbrain_async::tokio::time::{Duration, Instant, sleep, sleep_until, timeout};
use splitbrain_async::tokio::{select, sync::Mutex};
use splitbrain_async::{Async, Net, Service};
use test_support::golden::{pin, pin_panic};

use crate::crashes::{self, AckOrder};
use crate::tickets::shop::{self, Tickets};

#[data(Copy, Saved)]
enum Program {
    /// Fails in one order of tasks and `select!` branches, with every kind of await in between.
    Schedules,
    /// Fails if a timeout of 100 ms elapses before a sleep of 10 ms.
    ShortSleep,
    /// Fails if a timeout of `Duration::MAX` elapses.
    EndlessTimeout,
    /// Stops answering if a `select!` takes its second branch.
    Stalls,
}

impl Service for Program {
    type Message = Nothing;
    type Input = ();
    /// Whether it succeeded.
    type Event = bool;
    type Memory = ();

    async fn run(self, net: Net<Program>, (): ()) {
        let ms = Duration::from_millis;
        loop {
            net.input().await;
            net.emit(match self {
                Program::Schedules => {
                    let mut tasks = JoinSet::new();
                    for number in 0..3 {
                        tasks.spawn(async move {
                            yield_now().await;
                            sleep(Duration::ZERO).await;
                            *Mutex::new(spawn_blocking(move || number).await.unwrap()).lock().await
                        });
                    }
                    let order = tasks.join_all().await;
                    sleep(ms(5)).await;
                    select! {
                        () = sleep_until(Instant::now()) => true,
                        () = async {} => order != [1, 0, 2],
                    }
                }
                Program::ShortSleep => {
                    let work = async {
                        let _start = Instant::now();
                        sleep(ms(10)).await;
                    };
                    timeout(ms(100), work).await.is_ok()
                }
                Program::EndlessTimeout => timeout(Duration::MAX, net.input()).await.is_ok(),
                Program::Stalls => {
                    sleep(ms(5)).await;
                    select! { () = async {} => true, () = async {} => pending().await }
                }
            });
        }
    }
}

fn scenario(program: Program) -> Scenario<Async<Program>> {
    let succeeds = |(): &mut (), observed: &Observed<'_, Async<Program>>| match observed {
        Observed::Event { event: false, .. } => violated("it failed"),
        _ => Ok(()),
    };
    let scenario = Async::scenario("program", program, 1)
        .client([(To::Any, ())])
        .invariant(Invariant::history("succeeds", "The program succeeds.", (), succeeds));
    let answers = Goal::event("answers", "An input is answered.", |_| true);
    match program {
        Program::Stalls => scenario.simulation(SimulationConfig::default().progress(answers)),
        _ => scenario,
    }
}

fn fixture_dir(name: &str) -> PathBuf {
    [env!("CARGO_MANIFEST_DIR"), "tests", "counterexamples", name].iter().collect()
}

#[test]
fn old_counterexamples_still_replay() {
    let shop = |careful| shop::scenario(Tickets { orders: 1, careful });
    assert_reproduces(fixture_dir("tickets"), &[shop(false)]);
    assert_fixed(fixture_dir("tickets"), &[shop(true)]);
    assert_reproduces(fixture_dir("crashes"), &[crashes::scenario(AckOrder::Before)]);
    assert_fixed(fixture_dir("crashes"), &[crashes::scenario(AckOrder::After)]);
    assert_reproduces(fixture_dir("programs"), &[scenario(Program::Stalls)]);
}

#[test]
fn an_old_counterexample_that_needs_other_orders_is_not_fixed() {
    let temp_dir = tempfile::tempdir().unwrap();
    let name = "schedules-explored.json";
    std::fs::copy(fixture_dir("programs").join(name), temp_dir.path().join(name)).unwrap();
    pin_panic(|| assert_fixed(temp_dir.path(), &[scenario(Program::Schedules)]));
}

#[test]
fn an_old_counterexample_that_tokio_cannot_produce_says_so() {
    for (name, program) in [
        ("short-sleep.json", Program::ShortSleep),
        ("endless-timeout.json", Program::EndlessTimeout),
    ] {
        let file = Counterexample::load(&fixture_dir("impossible").join(name)).unwrap();
        let replayed = file.replay(&file.restore(scenario(program)));
        let Replay::WentAnotherWay(divergence) = replayed else { panic!("{name}: {replayed:?}") };
        pin(&divergence.why);
    }
}

#[test]
fn a_new_counterexample_replays_and_an_unknown_scheduler_is_refused() {
    let schedules = scenario(Program::Schedules);
    let text = schedules.simulate(200, 1).assert_violates("succeeds").to_json();
    let file = Counterexample::parse(&text, "new").unwrap();
    assert!(matches!(file.replay(&file.restore(schedules)), Replay::Breaks { .. }));

    let newer = text.replace("\"v2\"", "\"v3\"");
    let error = Counterexample::<Async<Program>>::parse(&newer, "later").unwrap_err().to_string();
    assert!(error.contains("unknown variant `v3`"), "{error}");
}
