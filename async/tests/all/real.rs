//! Services on tokio and real sockets.

use std::future::pending;
use std::net::TcpListener;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::mpsc::channel;
use std::time::Duration;

use splitbrain::{NodeId, Nothing, data};
use splitbrain_async::tokio::{spawn, time::sleep};
use splitbrain_async::{Net, Real, Service, Serving, serve};
use splitbrain_drive::Driver;
use test_support::deadline::{DEADLINE, wait_until};
use tokio::time::timeout;

use crate::tickets::shop::{Event, Tickets};

/// Lets other tasks run until `condition` holds.
async fn until(condition: impl Fn() -> bool) {
    let poll = async {
        while !condition() {
            sleep(Duration::from_millis(1)).await;
        }
    };
    timeout(DEADLINE, poll).await.expect("the condition holds in time");
}

#[test]
fn a_service_that_was_checked_runs_on_sockets_and_disks() {
    let dir = tempfile::tempdir().unwrap();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    runtime.block_on(async {
        let listeners = [0; 3].map(|_| TcpListener::bind("127.0.0.1:0").unwrap());
        let nodes = listeners.each_ref().map(|listener| listener.local_addr().unwrap());
        let (emit, events) = channel();
        let mut serving = (0..).zip(listeners).map(|(me, listener)| {
            let tickets = Tickets { orders: 3, careful: true };
            let driver = Driver::new(Real(tickets), NodeId(me), listener, &nodes).unwrap();
            let driver = driver.file(dir.path().join(format!("{me}.json"))).unwrap();
            let emit = emit.clone();
            serve(driver, move |event| emit.send((me, event)).unwrap()).unwrap()
        });
        let (customer, others) = (serving.next().unwrap(), serving.collect::<Vec<_>>());
        // The customer returns when it has all its tickets.
        let ended = timeout(Duration::from_secs(30), customer.ended());
        ended.await.expect("three tickets").unwrap();
        drop(others);
        let mut bought: Vec<u8> = events
            .try_iter()
            .filter_map(|(_, event)| match event {
                Event::HasBought(order) => Some(order),
                Event::Sells(_) => None,
            })
            .collect();
        bought.sort_unstable();
        assert_eq!(bought, [0, 1, 2]);
    });
    let saved = std::fs::read_to_string(dir.path().join("1.json")).unwrap();
    assert!(saved.ends_with("[0,1,2]]"), "the shop's disk: {saved}");
}

/// Counts, both on its disk and in memory.
#[data(Copy, Saved)]
struct Counts;

static BACKGROUND_TICKS: AtomicU64 = AtomicU64::new(0);

impl Service for Counts {
    type Message = Nothing;
    type Input = Nothing;
    type Event = Nothing;
    type Memory = u64;

    async fn run(self, net: Net<Counts>, mut count: u64) {
        spawn(async {
            loop {
                BACKGROUND_TICKS.fetch_add(1, Relaxed);
                sleep(Duration::from_millis(1)).await;
            }
        });
        loop {
            count += 1;
            net.save(count);
            sleep(Duration::from_millis(1)).await;
        }
    }
}

fn count(dir: &Path) -> Serving<Counts> {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let nodes = [listener.local_addr().unwrap()];
    let driver = Driver::new(Real(Counts), NodeId(0), listener, &nodes).unwrap();
    serve(driver.file(dir.join("0.json")).unwrap(), |_| {}).unwrap()
}

#[tokio::test]
async fn the_tasks_of_a_service_end_with_it() {
    let dir = tempfile::tempdir().unwrap();
    let counter = count(dir.path());
    until(|| BACKGROUND_TICKS.load(Relaxed) >= 3).await;
    drop(counter);
    sleep(Duration::from_millis(50)).await;
    let before = BACKGROUND_TICKS.load(Relaxed);
    sleep(Duration::from_millis(50)).await;
    assert_eq!(BACKGROUND_TICKS.load(Relaxed), before);

    // A disk that cannot be written ends it, too.
    let counter = count(dir.path());
    let file = dir.path().join("0.json");
    wait_until("a folder has replaced the file", || {
        let _ = std::fs::remove_file(&file);
        std::fs::create_dir(&file).is_ok()
    });
    let ended = timeout(Duration::from_secs(30), counter.ended()).await;
    ended.expect("it ends").unwrap_err();
}

/// Holds two leases, and returns each when it is dropped.
#[data(Copy, Saved)]
struct Leases;

struct Lease(Net<Leases>);

static RETURNED: AtomicU64 = AtomicU64::new(0);

impl Drop for Lease {
    fn drop(&mut self) {
        self.0.emit("returned");
        RETURNED.fetch_add(1, Relaxed);
    }
}

impl Service for Leases {
    type Message = Nothing;
    type Input = Nothing;
    type Event = &'static str;
    type Memory = ();

    async fn run(self, net: Net<Leases>, (): ()) {
        let _leases = [Lease(net.clone()), Lease(net.clone())];
        net.emit("held");
        pending().await
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_destructors_emit_after_a_stop_is_discarded() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let nodes = [listener.local_addr().unwrap()];
    let driver = Driver::new(Real(Leases), NodeId(0), listener, &nodes).unwrap();
    let (emit, mut events) = tokio::sync::mpsc::unbounded_channel();
    let leases = serve(driver, move |event| emit.send(event).unwrap()).unwrap();
    assert_eq!(timeout(DEADLINE, events.recv()).await.expect("in time"), Some("held"));
    drop(leases);
    until(|| RETURNED.load(Relaxed) >= 2).await;
    assert_eq!(timeout(DEADLINE, events.recv()).await.expect("in time"), None);
}

#[test]
fn a_join_error_distinguishes_a_shutdown_from_a_panic() {
    let runtime = || tokio::runtime::Builder::new_current_thread().build().unwrap();
    let first = runtime();
    let task = {
        let _entered = first.enter();
        spawn(pending::<()>())
    };
    drop(first);
    assert!(runtime().block_on(task).unwrap_err().is_cancelled());

    let fails = async { spawn(async { std::panic::resume_unwind(Box::new(7_u8)) }).await };
    let error = runtime().block_on(fails).map(|(): ()| ()).unwrap_err();
    assert!(error.is_panic());
    assert_eq!(error.into_panic().downcast_ref(), Some(&7_u8));
}
