//! Code that a check cannot run, such as real clocks, randomness and threads, is reported.

#![expect(clippy::disallowed_types, reason = "these services are nondeterministic on purpose")]

use std::collections::{HashMap, HashSet};
use std::hash::{BuildHasher, RandomState};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use futures::future::ready;
use futures::stream::FuturesUnordered;
use splitbrain::report::CounterexampleReport;
use splitbrain::settings::{DETERMINISTIC, NO_PANIC};
use splitbrain::{NodeId, Nothing, Verdict, data};
use splitbrain_async::tokio::sync::watch;
use splitbrain_async::{Async, Net, Service};
use test_support::golden::pin;
use tokio_stream::StreamExt;

#[data(Copy, Saved)]
enum Uses {
    Nothing,
    HashMapLookups,
    SeveralWatchers,
    WatchSender,
    WatchChannel,
    HashMapOrder,
    RandomNumber,
    RealClock,
    RealSelect,
    RealSleep,
    RealSpawn,
    Thread,
    Global,
    LongerSleep,
    RealSpawnBlocking,
    DetachedRealSpawn,
    BlockingLock,
    FuturesSelect,
    FuturesSelectBiased,
    Stream,
    StreamTimeout,
}

static COUNTER: AtomicU64 = AtomicU64::new(0);

impl Service for Uses {
    type Message = u64;
    type Input = Nothing;
    type Event = u64;
    type Memory = ();

    async fn run(self, net: Net<Uses>, (): ()) {
        let other = NodeId(1 - net.me().0);
        let (changed, receiver) = tokio::sync::watch::channel(0);
        if self == Uses::SeveralWatchers {
            for k in 0..4 {
                let (mut receiver, net) = (receiver.clone(), net.clone());
                splitbrain_async::tokio::spawn(async move {
                    while receiver.changed().await.is_ok() {
                        net.emit(k);
                    }
                });
            }
        }
        net.send(other, 0);
        loop {
            let (from, count) = net.recv().await;
            let value = match self {
                Uses::Nothing => 0,
                Uses::HashMapLookups => HashMap::from([(1, 2), (3, 4)])[&3],
                Uses::SeveralWatchers => changed.send(count).map_or(0, |()| 0),
                Uses::WatchSender => wake_order(watch::Sender::new(false)).await,
                Uses::WatchChannel => wake_order(watch::channel(false).0).await,
                Uses::HashMapOrder => {
                    HashSet::<u64>::from_iter(0..16).into_iter().fold(0, |order, n| order << 4 | n)
                }
                Uses::RandomNumber => RandomState::new().hash_one(1),
                Uses::RealClock => std::time::Instant::now().elapsed().as_nanos() as u64,
                // Two executions must not agree by chance.
                Uses::RealSelect => {
                    let mut picks = 0;
                    for _ in 0..64 {
                        picks =
                            picks << 1 | tokio::select! { n = ready(0) => n, n = ready(1) => n };
                    }
                    picks
                }
                Uses::RealSleep => {
                    tokio::time::sleep(Duration::from_millis(1)).await;
                    0
                }
                Uses::RealSpawn => tokio::spawn(async { 1 }).await.unwrap(),
                Uses::RealSpawnBlocking => tokio::task::spawn_blocking(|| 1).await.unwrap(),
                Uses::DetachedRealSpawn => u64::from(tokio::spawn(async {}).is_finished()),
                Uses::BlockingLock => *tokio::sync::Mutex::new(1).blocking_lock(),
                Uses::FuturesSelect => {
                    let mut picks = 0;
                    for _ in 0..64 {
                        picks =
                            picks << 1 | futures::select! { n = ready(0) => n, n = ready(1) => n };
                    }
                    picks
                }
                Uses::FuturesSelectBiased => {
                    futures::select_biased! { n = ready(0) => n, n = ready(1) => n }
                }
                Uses::Stream => tokio_stream::iter([1, 2]).fold(0, |sum, n| sum + n).await,
                Uses::StreamTimeout => {
                    let stream = tokio_stream::pending::<()>().timeout(Duration::from_millis(5));
                    Box::pin(stream).next().await.map_or(0, |_| 1)
                }
                Uses::Thread => {
                    let (done, result_rx) = tokio::sync::oneshot::channel();
                    std::thread::spawn(move || {
                        // The task is waiting by the time that it answers.
                        std::thread::sleep(Duration::from_millis(20));
                        done.send(1)
                    });
                    result_rx.await.unwrap()
                }
                Uses::LongerSleep => {
                    // The length of the sleep depends on the real clock.
                    let nanos =
                        std::time::SystemTime::UNIX_EPOCH.elapsed().unwrap().as_nanos() as u64;
                    splitbrain_async::tokio::time::sleep(Duration::from_micros(1 + nanos % 999))
                        .await;
                    0
                }
                Uses::Global => COUNTER.fetch_add(1, Relaxed) % 100,
            };
            net.emit(value);
            if count < 4 {
                net.send(from, count + 1);
            }
        }
    }
}

/// Returns the order in which the receivers within one task are woken.
async fn wake_order(sender: watch::Sender<bool>) -> u64 {
    let waits = FuturesUnordered::from_iter((0..16).map(|n| {
        let mut receiver = sender.subscribe();
        async move { receiver.wait_for(|it| *it).await.map_or(0, |_| n) }
    }));
    splitbrain_async::tokio::spawn(async move { sender.send(true) });
    waits.fold(0, |order, n| order << 4 | n).await
}

#[test]
fn the_report_on_an_unseeded_watch_names_the_remedy() {
    let scenario = Async::scenario("unsupported", Uses::WatchSender, 2);
    let checked = scenario.explore();
    let report = CounterexampleReport::of(&scenario, checked.assert_violates(DETERMINISTIC));
    pin(&report.hint.expect("a hint"));
    Async::scenario("unsupported", Uses::WatchChannel, 2).explore().assert_holds();
}

#[test]
fn nondeterminism_and_the_real_runtime_are_reported() {
    use Uses::*;
    for (uses, expected) in [
        (Nothing, None),
        (HashMapLookups, None),
        (SeveralWatchers, None),
        (HashMapOrder, Some(DETERMINISTIC)),
        (RandomNumber, Some(DETERMINISTIC)),
        (RealClock, Some(DETERMINISTIC)),
        (RealSelect, Some(DETERMINISTIC)),
        (RealSleep, Some(NO_PANIC)),
        (RealSpawn, Some(NO_PANIC)),
        (FuturesSelect, Some(DETERMINISTIC)),
        (FuturesSelectBiased, None),
        (Stream, None),
        // Nothing in its node can wake the task.
        (Thread, Some("tasks-go-on")),
        (Global, Some(DETERMINISTIC)),
        (LongerSleep, Some(DETERMINISTIC)),
    ] {
        let scenario = Async::scenario("unsupported", uses, 2);
        let mut merged = scenario.clone();
        merged.protocol.merge();
        for scenario in [scenario, merged] {
            let violated = match scenario.explore().verdict {
                Verdict::Violated { invariant, .. } => Some(invariant),
                verdict => verdict.holds().then_some(None).expect("a verdict"),
            };
            assert_eq!(violated.as_deref(), expected, "{uses:?}, {:?}", scenario.protocol);
        }
    }
}

#[test]
fn a_call_that_needs_the_real_runtime_or_blocks_a_task_is_reported_with_its_line() {
    let no_runtime = "there is no reactor running";
    for (uses, file, message) in [
        (Uses::RealSleep, "unsupported.rs", no_runtime),
        (Uses::RealSpawn, "unsupported.rs", no_runtime),
        (Uses::DetachedRealSpawn, "unsupported.rs", no_runtime),
        (Uses::RealSpawnBlocking, "unsupported.rs", no_runtime),
        (Uses::StreamTimeout, "timeout.rs", no_runtime),
        (Uses::BlockingLock, "unsupported.rs", "Cannot block the current thread"),
    ] {
        let scenario = Async::scenario("unsupported", uses, 2);
        for checked in [scenario.explore(), scenario.simulate(3, 1)] {
            let reason = &checked.assert_violates(NO_PANIC).reason;
            assert!(reason.contains(file) && reason.contains(message), "{uses:?}: {reason}");
            pin(reason);
        }
    }
}

#[test]
fn the_real_runtime_is_found_inside_a_tokio_test_too() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    for uses in [Uses::Nothing, Uses::RealSleep, Uses::RealSpawn, Uses::BlockingLock] {
        let scenario = Async::scenario("unsupported", uses, 2);
        let check = || [scenario.explore().verdict, scenario.simulate(3, 1).verdict];
        let outside = check();
        assert_eq!(outside[0].holds(), uses == Uses::Nothing);
        assert_eq!(runtime.block_on(async { check() }), outside);
    }
}
