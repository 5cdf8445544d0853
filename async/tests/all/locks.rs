//! tokio's own locks, their wrappers, and what a check says about each.

use std::sync::Arc;

use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use splitbrain::testing::Checked;
use splitbrain::{NodeId, Nothing, Scenario, To, Verdict, data};
use splitbrain_async::tokio::{spawn, task::yield_now};
use splitbrain_async::{Async, Net, Service, sync};
use tokio::sync::{Mutex, RwLock, Semaphore, mpsc};
use tokio::task::coop::{consume_budget, has_budget_remaining};

const ADVICE: &str = "`splitbrain_async::sync::{Mutex, RwLock, Semaphore}`";

#[data(Copy, Saved)]
enum Uses {
    Mutex,
    RwLock,
    Semaphore,
    MutexInFuturesUnordered,
    LostUpdate,
    ContendedWrapper,
    Channel,
    Watch,
}

impl Service for Uses {
    type Message = Nothing;
    type Input = ();
    type Event = Nothing;
    type Memory = ();

    async fn run(self, net: Net<Uses>, (): ()) {
        net.input().await;
        match self {
            Uses::Mutex => drop(Mutex::new(mpsc::channel::<()>(1)).lock().await),
            Uses::RwLock => drop(RwLock::new(()).read().await),
            Uses::Semaphore => drop(Arc::new(Semaphore::new(1)).acquire_owned().await),
            Uses::MutexInFuturesUnordered => {
                drop(FuturesUnordered::from_iter([Mutex::new(()).lock()]).next().await);
            }
            Uses::LostUpdate => {
                let sum = Arc::new(Mutex::new(0));
                let add = |sum: Arc<Mutex<u8>>| async move {
                    let before = *sum.lock().await;
                    *sum.lock().await = before + 1;
                };
                let other = spawn(add(sum.clone()));
                add(sum.clone()).await;
                other.await.unwrap();
                assert_eq!(*sum.lock().await, 2);
            }
            Uses::ContendedWrapper => {
                let lock = Arc::new(sync::Mutex::new(()));
                let guard = lock.lock().await;
                let waiter = spawn(lock.clone().lock_owned());
                yield_now().await;
                drop(guard);
                waiter.await.unwrap();
            }
            Uses::Channel => {
                let (sender, mut receiver) = mpsc::channel(1);
                sender.send(()).await.unwrap();
                receiver.recv().await;
            }
            Uses::Watch => drop(splitbrain_async::tokio::sync::watch::channel(())),
        }
    }
}

fn scenario(uses: Uses, preemptions: u32) -> Scenario<Async<Uses>> {
    let mut scenario = Async::scenario("locks", uses, 1).client([(To::Node(NodeId(0)), ())]);
    scenario.protocol.preemptions = preemptions;
    scenario
}

fn bounds(checked: &Checked<Async<Uses>>) -> String {
    checked.assert_holds();
    checked.facts().bounds.iter().map(|bound| format!("{bound}\n")).collect()
}

/// Returns whether tokio takes a lock without a budget, as it does since 1.54.
fn locks_first() -> bool {
    tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(async {
        while has_budget_remaining() {
            consume_budget().await;
        }
        let mutex = Mutex::new(());
        let mut lock = Box::pin(mutex.lock());
        lock.as_mut().now_or_never().is_none() && mutex.try_lock().is_err()
    })
}

/// An alias or a wrapper would make these names ambiguous.
#[test]
#[allow(unused_imports, reason = "either glob alone provides the names")]
fn the_released_names_are_tokios_own_types() {
    use splitbrain_async::tokio::sync::*;
    use tokio::sync::*;

    let _: Arc<tokio::sync::Mutex<()>> = Arc::new(Mutex::new(()));
    let _: Arc<tokio::sync::RwLock<()>> = Arc::new(RwLock::new(()));
    let _: Arc<splitbrain_async::tokio::sync::Semaphore> = Arc::new(Semaphore::new(1));
}

#[test]
fn a_requested_preemption_before_tokios_own_lock_is_inconclusive() {
    for uses in [Uses::Mutex, Uses::RwLock, Uses::Semaphore, Uses::MutexInFuturesUnordered] {
        let verdict = scenario(uses, 1).explore().verdict;
        assert_eq!(matches!(verdict, Verdict::Inconclusive { .. }), locks_first(), "{uses:?}");
        assert_eq!(verdict.to_string().contains(ADVICE), locks_first(), "{verdict}");
    }
}

#[test]
fn a_violation_is_still_found_with_tokios_own_lock() {
    scenario(Uses::LostUpdate, 1).explore().assert_violates("no-panic");
}

#[test]
fn other_services_and_settings_keep_their_proofs() {
    let original = scenario(Uses::Mutex, 2);
    let _ = original.explore();

    let changes: [fn(&mut Async<Uses>); 4] = [
        |protocol| protocol.service = Uses::ContendedWrapper,
        |protocol| protocol.service = Uses::Channel,
        |protocol| protocol.preemptions = 0,
        |protocol| protocol.preempt_ready_awaits = false,
    ];
    for change in changes {
        let mut changed = original.clone();
        change(&mut changed.protocol);
        changed.explore().assert_holds();
    }
}

#[test]
fn a_pass_names_the_wrappers_only_if_it_met_tokios_own_lock() {
    for uses in [Uses::Mutex, Uses::ContendedWrapper, Uses::Channel] {
        let has_advice = uses == Uses::Mutex && locks_first();
        let simulated = bounds(&scenario(uses, 0).simulate(200, 1));
        assert_eq!(simulated.contains(ADVICE), has_advice, "{simulated}");

        let checked = scenario(uses, 0).check();
        checked.assert_holds();
        let notes = String::from_iter(checked.facts().notes.iter().map(ToString::to_string));
        assert_eq!(notes.contains(ADVICE), has_advice, "{notes}");
        assert!(!notes.contains("did not end"), "{notes}");
    }
}

#[test]
fn the_bounds_name_the_real_select_if_a_node_uses_watch() {
    for uses in [Uses::Watch, Uses::Channel] {
        let bounds = bounds(&scenario(uses, 0).explore());
        assert_eq!(bounds.contains("the real `tokio::select!`"), uses == Uses::Watch, "{bounds}");
    }
}
