//! Small programs on which executors may differ. Each returns what it observed.

use std::future::{pending, poll_fn, ready};
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::SeqCst};
use std::sync::{Arc, Mutex};

use futures::FutureExt;
use tokio::sync::{Notify, mpsc, oneshot};
use tokio::task::{JoinSet, spawn_blocking, yield_now};
use tokio::time::{Duration, Instant, interval, sleep, sleep_until, timeout};

use super::{locks, tokio};
use crate::differential::{BoxFuture, Inbox};

fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

#[derive(Clone, Default)]
struct Log(Arc<Mutex<Vec<&'static str>>>);

impl Log {
    fn push(&self, entry: &'static str) {
        self.0.lock().unwrap().push(entry);
    }

    fn all(&self) -> String {
        self.0.lock().unwrap().join(" ")
    }
}

fn in_time<T, E>(result: Result<T, E>) -> String {
    if result.is_ok() { "in time" } else { "elapsed" }.to_string()
}

async fn short_sleep_after_idling(inbox: Inbox) -> String {
    inbox.recv().await;
    let work = async {
        let _start = Instant::now();
        sleep(ms(10)).await;
    };
    in_time(timeout(ms(100), work).await)
}

/// A tick at 300 ms starts a sleep of 10 ms, and a message starts one of 100 ms.
async fn timer_order(inbox: Inbox) -> String {
    let (log, shared) = clone_pair(Log::default());
    let ticks = tokio::spawn(async move {
        sleep(ms(300)).await;
        shared.push("tick");
        sleep(ms(10)).await;
        shared.push("short");
    });
    inbox.recv().await;
    log.push("message");
    sleep(ms(100)).await;
    log.push("long");
    ticks.await.unwrap();
    log.all()
}

/// Looks for a message after each of three sleeps, and never waits for one.
async fn peeks(inbox: Inbox) -> String {
    for _ in 0..3 {
        sleep(ms(200)).await;
        tokio::select! {
            biased;
            () = inbox.recv() => return "received".to_string(),
            () = ready(()) => {}
        }
    }
    "nothing".to_string()
}

/// Each sleep takes up to a millisecond longer than it asks for.
async fn chain_of_sleeps(_: Inbox) -> String {
    let chain = async {
        for _ in 0..20 {
            sleep(Duration::from_micros(100)).await;
        }
    };
    in_time(timeout(ms(15), chain).await)
}

async fn deadline_just_passed(_: Inbox) -> String {
    sleep(ms(3)).await;
    let expired = sleep_until(Instant::now() - Duration::from_micros(1));
    tokio::select! {
        biased;
        () = expired => "ready".to_string(),
        () = ready(()) => "pending".to_string(),
    }
}

async fn unpolled_sleep(_: Inbox) -> String {
    let unpolled = sleep(ms(1));
    let mut reset = Box::pin(sleep(ms(1)));
    reset.as_mut().reset(Instant::now() + ms(2));
    sleep(ms(5)).await;
    format!("{} {}", unpolled.is_elapsed(), reset.is_elapsed())
}

fn clone_pair<T: Clone>(value: T) -> (T, T) {
    (value.clone(), value)
}

/// Handles two requests: checks that the ticket is unsold, awaits, and sells it.
async fn shop<F: Future + Send + 'static>(inbox: Inbox, wait: fn() -> F) -> String {
    let sold = Arc::new(AtomicU32::new(0));
    let mut sellers = JoinSet::new();
    for _ in 0..2 {
        inbox.recv().await;
        let sold = sold.clone();
        sellers.spawn(async move {
            if sold.load(SeqCst) == 0 {
                wait().await;
                sold.fetch_add(1, SeqCst);
            }
        });
    }
    sellers.join_all().await;
    format!("sold {}", sold.load(SeqCst))
}

async fn blocking_race(inbox: Inbox) -> String {
    shop(inbox, || spawn_blocking(super::block)).await
}

async fn yield_race(inbox: Inbox) -> String {
    shop(inbox, yield_now).await
}

async fn empty_sleep_race(inbox: Inbox) -> String {
    shop(inbox, || sleep(Duration::ZERO)).await
}

async fn blocking_timeout(_: Inbox) -> String {
    in_time(timeout(ms(5), spawn_blocking(super::block)).await)
}

/// Aborts a blocking function after it has started.
async fn abort_blocking(_: Inbox) -> String {
    let (started, has_started) = oneshot::channel();
    let task = spawn_blocking(move || {
        started.send(()).unwrap();
        super::block();
    });
    has_started.await.unwrap();
    task.abort();
    format!("{:?}", task.await.map_err(|error| error.is_cancelled()))
}

/// The second `blocking_send` has to wait for the receiver.
async fn blocking_send(_: Inbox) -> String {
    let (queue, mut receiver) = mpsc::channel(1);
    spawn_blocking(move || (0..2).for_each(|n| queue.blocking_send(n).unwrap()));
    format!("{:?}", (receiver.recv().await, receiver.recv().await))
}

/// A blocking worker adds up jobs that arrive in later steps, under a lock that a task holds.
async fn blocking_worker(inbox: Inbox) -> String {
    let (sum, shared) = clone_pair(Arc::new(locks::Mutex::new(0)));
    let (jobs, mut receiver) = mpsc::unbounded_channel();
    let mut guard = sum.lock().await;
    let worker = spawn_blocking(move || {
        while let Some(job) = receiver.blocking_recv() {
            *shared.blocking_lock() += job;
        }
    });
    jobs.send(1).unwrap();
    inbox.recv().await;
    jobs.send(2).unwrap();
    *guard = 10;
    drop((guard, jobs));
    worker.await.unwrap();
    format!("sum {}", sum.lock().await)
}

/// Polls a sleep once, long after its deadline.
async fn polled_once(inbox: Inbox) -> String {
    let mut expired = Box::pin(sleep(ms(1)));
    inbox.recv().await;
    (&mut expired).await;
    expired.as_mut().reset(Instant::now() - ms(5));
    expired.now_or_never().map_or("pending", |()| "ready").to_string()
}

/// Two tasks read under a lock, release it, and write under the lock.
async fn add(times: u32) -> String {
    let sum = Arc::new(locks::Mutex::new(0));
    let adders = [sum.clone(), sum.clone()].map(|sum| async move {
        for _ in 0..times {
            let before = *sum.lock().await;
            *sum.lock().await = before + 1;
        }
    });
    JoinSet::from_iter(adders).join_all().await;
    if *sum.lock().await == 2 * times { "none lost" } else { "lost" }.to_string()
}

async fn lock_race(_: Inbox) -> String {
    add(1).await
}

async fn long_lock_race(_: Inbox) -> String {
    add(200).await
}

/// Wakes a task, and then takes a free lock, which that task tries to take too.
async fn wake_then_lock(
    take: impl Future,
    is_free: impl FnOnce() -> bool + Send + 'static,
) -> String {
    let (wake, woken) = oneshot::channel();
    let other = tokio::spawn(woken.map(|_| is_free()));
    sleep(ms(1)).await;
    wake.send(()).unwrap();
    let _guard = take.await;
    if other.await.unwrap() { "overtaken" } else { "first" }.to_string()
}

async fn free_mutex(_: Inbox) -> String {
    let (lock, other) = clone_pair(Arc::new(locks::Mutex::new(())));
    wake_then_lock(lock.lock_owned(), move || other.try_lock_owned().is_ok()).await
}

async fn free_rw_lock(_: Inbox) -> String {
    let (lock, other) = clone_pair(Arc::new(locks::RwLock::new(())));
    wake_then_lock(lock.write(), move || other.try_read().is_ok()).await
}

async fn free_semaphore(_: Inbox) -> String {
    let (permits, other) = clone_pair(Arc::new(locks::Semaphore::new(2)));
    wake_then_lock(permits.acquire_many(2), move || other.try_acquire().is_ok()).await
}

async fn batch(inbox: Inbox) -> String {
    let (queue, mut receiver) = mpsc::unbounded_channel();
    tokio::spawn(async move {
        for _ in 0..2 {
            inbox.recv().await;
            let _ = queue.send(());
        }
    });
    format!("batch of {}", receiver.recv_many(&mut Vec::new(), 8).await)
}

/// Looks for a message that arrived while nothing awaited one.
async fn queued_message(inbox: Inbox) -> String {
    sleep(ms(500)).await;
    tokio::select! { biased; () = inbox.recv() => "one", () = ready(()) => "none" }.to_string()
}

/// Awaits in a loop until a timer has fired.
async fn spin<F: Future>(wait: impl Fn() -> F) -> String {
    let (done, set) = clone_pair(Arc::new(AtomicBool::new(false)));
    tokio::spawn(async move {
        sleep(ms(2)).await;
        set.store(true, SeqCst);
    });
    while !done.load(SeqCst) {
        wait().await;
    }
    "done".to_string()
}

async fn yield_spin(_: Inbox) -> String {
    spin(yield_now).await
}

async fn empty_sleep_spin(_: Inbox) -> String {
    spin(|| sleep(Duration::ZERO)).await
}

/// The future under the timeout is always ready to go on.
async fn busy_timeout(_: Inbox) -> String {
    let lock = locks::Mutex::new(());
    let busy = async {
        loop {
            drop(lock.lock().await);
        }
    };
    in_time(timeout(ms(2), busy).await)
}

/// A and B can run, and A wakes C.
async fn overtaking(inbox: Inbox) -> String {
    let log = Log::default();
    let [(to_a, a), (to_b, b), (to_c, c)] = [(); 3].map(|()| oneshot::channel());
    let mut tasks = JoinSet::new();
    for (name, woken, wakes) in [("A", a, Some(to_c)), ("B", b, None), ("C", c, None)] {
        let log = log.clone();
        tasks.spawn(async move {
            woken.await.unwrap();
            log.push(name);
            wakes.into_iter().for_each(|next| next.send(()).unwrap());
        });
    }
    inbox.recv().await;
    to_b.send(()).unwrap();
    to_a.send(()).unwrap();
    tasks.join_all().await;
    log.all()
}

async fn select_is_fair(_: Inbox) -> String {
    let (_, mut closed) = mpsc::channel::<()>(1);
    let stop = Notify::new();
    stop.notify_one();
    loop {
        tokio::select! { _ = closed.recv() => {}, () = stop.notified() => break }
    }
    "stopped".to_string()
}

async fn select_evaluates_in_order(_: Inbox) -> String {
    let log = Log::default();
    let record = |entry| {
        log.push(entry);
        true
    };
    tokio::select! {
        _ = ready(record("a")), if record("if-a") => log.push("A"),
        _ = ready(record("b")), if record("if-b") => log.push("B"),
    }
    log.all()
}

async fn same_deadline(_: Inbox) -> String {
    in_time(timeout(ms(20), async { sleep(ms(20)).await }).await)
}

/// The sleep is created before the timeout, so its deadline is not later.
async fn same_deadline_sleep_first(_: Inbox) -> String {
    in_time(timeout(ms(20), sleep(ms(20))).await)
}

async fn endless_timeouts(inbox: Inbox) -> String {
    let inner = timeout(Duration::from_secs(u64::MAX), inbox.recv());
    in_time(timeout(Duration::MAX, inner).await.and_then(|inner| inner))
}

async fn endless_interval(inbox: Inbox) -> String {
    let mut ticks = interval(Duration::MAX);
    ticks.tick().await;
    tokio::select! { _ = ticks.tick() => "tick", () = inbox.recv() => "message" }.to_string()
}

/// Asks a sleep for its deadline some steps after it started, at a time that was never read.
async fn deadline(inbox: Inbox) -> String {
    inbox.recv().await;
    let mut long = Box::pin(sleep(ms(100)));
    sleep(ms(30)).await;
    let left = long.deadline() - Instant::now();
    assert!(ms(60) < left && left <= ms(70), "{left:?}");
    let later = Instant::from_std(long.deadline().into_std() + ms(50));
    long.as_mut().reset(later);
    assert_eq!(long.deadline(), later);
    long.await;
    format!("{}", Instant::now() >= later)
}

async fn other_methods(_: Inbox) -> String {
    let mut ticks = interval(ms(1_000));
    let start = Instant::now();
    ticks.reset_after(ms(40));
    let due = poll_fn(|context| ticks.poll_tick(context)).await - start;

    let mut set = JoinSet::new();
    set.spawn(pending::<u8>());
    let is_running = set.try_join_next().is_none();
    set.abort_all();
    let error = set.join_next().await.unwrap().unwrap_err();
    let (done, is_done) = oneshot::channel();
    set.spawn(async { done.send(()).map_or(0, |()| 1) });
    set.detach_all();
    is_done.await.unwrap();
    let task = set.spawn_blocking(|| 7);
    let output = set.join_next().await.unwrap().unwrap();
    assert!(task.is_finished());

    let inner = timeout(ms(1), ready(8)).into_inner().await;
    let is_cancelled = error.is_cancelled() && error.try_into_panic().is_err();
    format!("{due:?} {is_running} {is_cancelled} {output} {inner} {}", set.len())
}

pub fn by_name(name: &str, inbox: Inbox) -> BoxFuture<String> {
    macro_rules! one_of {
        ($($program:ident)*) => {
            match name {
                $(stringify!($program) => Box::pin($program(inbox)),)*
                _ => panic!("no program {name}"),
            }
        };
    }
    one_of!(
        short_sleep_after_idling timer_order blocking_race yield_race empty_sleep_race
        blocking_timeout abort_blocking lock_race long_lock_race batch queued_message yield_spin
        empty_sleep_spin busy_timeout overtaking select_is_fair select_evaluates_in_order
        same_deadline same_deadline_sleep_first endless_timeouts endless_interval deadline
        other_methods peeks chain_of_sleeps deadline_just_passed unpolled_sleep blocking_send
        blocking_worker polled_once free_mutex free_rw_lock free_semaphore
    )
}
