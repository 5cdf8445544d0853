//! What would slip through: real clocks, chance, threads. Each is found.

#![expect(clippy::disallowed_types, reason = "they do what they must not")]

use std::collections::{HashMap, HashSet};
use std::hash::{BuildHasher, RandomState};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use splitbrain::settings::{DETERMINISTIC, NO_PANIC};
use splitbrain::{NodeId, Nothing, Verdict, data};
use splitbrain_async::{Async, Net, Service};

#[data(Copy, Saved)]
enum Slips {
    Nothing,
    HashMapLookups,
    SeveralWatchers,
    HashMapOrder,
    RandomNumber,
    RealClock,
    RealSelect,
    RealSleep,
    RealSpawn,
    Thread,
    Global,
    LongerSleep,
}

static COUNTS: AtomicU64 = AtomicU64::new(0);

impl Service for Slips {
    type Message = u64;
    type Input = Nothing;
    type Event = u64;
    type Memory = ();

    async fn run(self, net: Net<Slips>, (): ()) {
        let other = NodeId(1 - net.me().0);
        let (changed, seen) = tokio::sync::watch::channel(0);
        if self == Slips::SeveralWatchers {
            for k in 0..4 {
                let (mut seen, net) = (seen.clone(), net.clone());
                splitbrain_async::tokio::spawn(async move {
                    while seen.changed().await.is_ok() {
                        net.emit(k);
                    }
                });
            }
        }
        net.send(other, 0);
        loop {
            let (from, count) = net.recv().await;
            let says = match self {
                Slips::Nothing => 0,
                Slips::HashMapLookups => HashMap::from([(1, 2), (3, 4)])[&3],
                Slips::SeveralWatchers => changed.send(count).map_or(0, |()| 0),
                Slips::HashMapOrder => {
                    HashSet::from([1, 2, 3, 4, 5, 6, 7]).into_iter().next().unwrap()
                }
                Slips::RandomNumber => RandomState::new().hash_one(1) % 100,
                Slips::RealClock => std::time::Instant::now().elapsed().as_nanos() as u64,
                Slips::RealSelect => tokio::select! { () = async {} => 1, () = async {} => 2 },
                Slips::RealSleep => {
                    tokio::time::sleep(Duration::from_millis(1)).await;
                    0
                }
                Slips::RealSpawn => tokio::spawn(async { 1 }).await.unwrap(),
                Slips::Thread => {
                    let (done, answer) = tokio::sync::oneshot::channel();
                    std::thread::spawn(move || {
                        // It answers when the task waits, and never before.
                        std::thread::sleep(Duration::from_millis(20));
                        done.send(1)
                    });
                    answer.await.unwrap()
                }
                Slips::LongerSleep => {
                    // What a real clock says of how long it has to sleep.
                    let nanos =
                        std::time::SystemTime::UNIX_EPOCH.elapsed().unwrap().as_nanos() as u64;
                    splitbrain_async::tokio::time::sleep(Duration::from_micros(1 + nanos % 999))
                        .await;
                    0
                }
                Slips::Global => COUNTS.fetch_add(1, Relaxed) % 100,
            };
            net.emit(says);
            if count < 4 {
                net.send(from, count + 1);
            }
        }
    }
}

#[test]
fn what_cannot_happen_again_is_found() {
    use Slips::*;
    for (slip, found) in [
        (Nothing, None),
        (HashMapLookups, None),
        (SeveralWatchers, None),
        (HashMapOrder, Some(DETERMINISTIC)),
        (RandomNumber, Some(DETERMINISTIC)),
        (RealClock, Some(DETERMINISTIC)),
        (RealSelect, Some(DETERMINISTIC)),
        (RealSleep, Some(NO_PANIC)),
        (RealSpawn, Some(NO_PANIC)),
        // The task waits for nobody in its node.
        (Thread, Some("tasks-go-on")),
        (Global, Some(DETERMINISTIC)),
        (LongerSleep, Some(DETERMINISTIC)),
    ] {
        let scenario = Async::scenario("slips", slip, 2);
        let mut merged = scenario.clone();
        merged.protocol.merge();
        for scenario in [scenario, merged] {
            let broken = match scenario.explore().verdict {
                Verdict::Violated { invariant, .. } => Some(invariant),
                verdict => verdict.holds().then_some(None).expect("a verdict"),
            };
            assert_eq!(broken.as_deref(), found, "{slip:?}, {:?}", scenario.protocol);
        }
    }
}

#[test]
fn the_real_runtime_is_found_inside_a_tokio_test_too() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    for slip in [Slips::Nothing, Slips::RealSleep, Slips::RealSpawn] {
        let scenario = Async::scenario("slips", slip, 2);
        let check = || [scenario.explore().verdict, scenario.simulate(3, 1).verdict];
        let outside = check();
        assert_eq!(outside[0].holds(), slip == Slips::Nothing);
        assert_eq!(runtime.block_on(async { check() }), outside);
    }
}
