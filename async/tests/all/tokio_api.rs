//! The replacements for tokio's macros and types behave like the originals.

use std::future::pending;

use splitbrain::{NodeId, Nothing, RawNode, To, data};
use splitbrain_async::tokio::select;
use splitbrain_async::{Async, Net, Service};

#[test]
fn a_select_takes_handlers_with_and_without_braces() {
    let picked = tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(async {
        let first = select! {
            one = async { 1 } => one + 1,
            never = pending::<u8>(), if false => never,
        };
        let second = select! {
            never = pending::<u8>(), if false => { never }
            two = async { 2 } => { two + 1 }
        };
        let none = select! {
            one = async { 1 }, if false => one,
            else => 0,
        };
        [first, second, none]
    });
    assert_eq!(picked, [2, 3, 0]);
}

#[test]
fn the_additions_of_tokio_1_55_work() {
    use splitbrain_async::tokio::time::{Duration, Instant, interval_at};

    // A whole `select!` with these branches would not compile with older versions.
    let branches = select! { @count
        #[cfg(not(test))] _ = a => {}
        _ = b => 1,
        #[cfg(test)] _ = c, if d => 2,
        else => 3
    };
    assert_eq!(branches, 2);

    let lock = std::sync::Arc::new(splitbrain_async::sync::RwLock::new(1));
    *lock.clone().blocking_write_owned() += 1;
    assert_eq!(*lock.blocking_read_owned(), 2);

    tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap().block_on(async {
        let (start, period) = (Instant::now(), Duration::from_secs(9));
        let mut interval = interval_at(start, period);
        assert_eq!(interval.deadline(), interval.tick().await);
        assert_eq!(interval.deadline(), start + period);
    });
}

#[test]
fn instants_before_the_start_of_the_clock_exist() {
    use splitbrain_async::tokio::time::{Duration, Instant};
    let now = Instant::now();
    assert_eq!(now - (now - Duration::from_secs(1)), Duration::from_secs(1));
}

/// Returns the times, in ms, of an interval's ticks when some of them are awaited late.
macro_rules! ticks {
    ($($tokio:ident)::+, $behavior:ident) => {{
        use $($tokio)::+::time::{Duration, Instant, MissedTickBehavior, interval, sleep};
        let (began, mut ticks) = (Instant::now(), Vec::new());
        let mut interval = interval(Duration::from_millis(10));
        interval.set_missed_tick_behavior(MissedTickBehavior::$behavior);
        for tick in 0..7 {
            // The first of them is late, the second is not: tokio allows 5 ms.
            let busy = [0, 0, 35, 0, 0, 13, 0][tick];
            if busy > 0 {
                sleep(Duration::from_millis(busy)).await;
            }
            let due = interval.tick().await;
            ticks.push([due, Instant::now()].map(|at| (at - began).as_millis() as u64));
        }
        ticks
    }};
}

#[data(Copy, Saved)]
struct Talks;

impl Service for Talks {
    type Message = Nothing;
    type Input = u8;
    type Event = u32;
    type Memory = ();

    async fn run(self, net: Net<Talks>, (): ()) {
        net.input().await;
        let (sender, mut receiver) = tokio::sync::mpsc::channel(1);
        for number in 0..1000 {
            sender.send(number).await.unwrap();
            assert_eq!(receiver.recv().await, Some(number));
        }
        net.emit(1000);
    }
}

#[tokio::test]
async fn a_check_can_run_inside_a_tokio_test() {
    // The test's task has a cooperative budget, which must not affect the check.
    Async::scenario("talks", Talks, 1).client([(To::Any, 1)]).explore().assert_holds();
}

#[data(Copy, Saved)]
struct Ticks;

impl Service for Ticks {
    type Message = Nothing;
    type Input = Nothing;
    type Event = Vec<Vec<[u64; 2]>>;
    type Memory = ();

    async fn run(self, net: Net<Ticks>, (): ()) {
        net.emit(vec![
            ticks!(splitbrain_async::tokio, Burst),
            ticks!(splitbrain_async::tokio, Delay),
            ticks!(splitbrain_async::tokio, Skip),
        ]);
    }
}

#[test]
fn an_interval_handles_missed_ticks_like_tokios() {
    let mut paused = tokio::runtime::Builder::new_current_thread();
    let paused = paused.enable_time().start_paused(true).build().unwrap();
    let real = paused
        .block_on(async { vec![ticks!(tokio, Burst), ticks!(tokio, Delay), ticks!(tokio, Skip)] });
    let mut node = RawNode::new(Async::new(Ticks), NodeId(0), 1);
    let mut effects = node.start();
    while effects.events.is_empty() {
        effects = node.on_timeout(effects.timers[0].0);
    }
    assert_eq!(effects.events, [real]);
}
