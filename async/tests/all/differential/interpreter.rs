//! Runs a generated program. It asserts what tokio's documentation guarantees.

use std::future::pending;
use std::sync::Arc;

use tokio::sync::mpsc;
use tokio::task::{JoinSet, yield_now};
use tokio::time::{Duration, Instant, sleep, sleep_until, timeout};

use super::locks::Mutex;
use super::tokio;
use crate::differential::BoxFuture;
use crate::differential::generated::{Log, Op};

/// What the tasks of a program share.
struct Shared {
    start: Instant,
    sum: Mutex<u8>,
    sender: mpsc::Sender<u8>,
    receiver: Mutex<mpsc::Receiver<u8>>,
    log: Log,
}

fn ms(millis: u8) -> Duration {
    Duration::from_millis(millis.into())
}

pub async fn run(program: Vec<Op>, log: Log) {
    let (sender, receiver) = mpsc::channel(1);
    let start = Instant::now();
    let sum = Mutex::new(0);
    let receiver = Mutex::new(receiver);
    task(1, program, Arc::new(Shared { start, sum, sender, receiver, log })).await;
}

/// Runs operations, logs the result of each, and joins the tasks that they spawn.
fn task(id: u8, ops: Vec<Op>, shared: Arc<Shared>) -> BoxFuture<()> {
    Box::pin(async move {
        let mut children = JoinSet::new();
        for (index, op) in (0..).zip(ops) {
            if let Op::Spawn(ops) = op {
                children.spawn(task(id * 5 + index, ops, shared.clone()));
            } else if !shared.log.push(id, apply(id, op, &shared).await) {
                pending::<()>().await;
            }
        }
        children.join_all().await;
    })
}

async fn apply(id: u8, op: Op, shared: &Arc<Shared>) -> u8 {
    let recv = || async { shared.receiver.lock().await.recv().await.unwrap() };
    match op {
        Op::Sleep(millis) => sleep(ms(millis)).await,
        Op::TimedSleep(millis) => {
            let start = Instant::now();
            sleep(ms(millis)).await;
            assert!(start.elapsed() >= ms(millis), "a sleep ended early");
        }
        Op::SleepUntil(millis) => {
            sleep_until(shared.start + ms(millis)).await;
            assert!(shared.start.elapsed() >= ms(millis), "a sleep ended before its deadline");
        }
        Op::ShortSleep(millis) => {
            let short = async {
                let _start = Instant::now();
                sleep(ms(millis)).await;
            };
            timeout(ms(millis + 2), short).await.expect("the shorter sleep ends first");
        }
        Op::Yield => yield_now().await,
        Op::Add => {
            let before = *shared.sum.lock().await;
            *shared.sum.lock().await = before + 1;
            return before;
        }
        Op::Hold(millis) => {
            let sum = shared.sum.lock().await;
            sleep(ms(millis)).await;
            return *sum;
        }
        Op::Send(millis) => {
            return timeout(ms(millis), shared.sender.send(id)).await.is_ok().into();
        }
        Op::Select(millis) => {
            return tokio::select! { from = recv() => from, () = sleep(ms(millis)) => 0 };
        }
        Op::Biased(millis) => {
            return tokio::select! { biased; () = sleep(ms(millis)) => 0, from = recv() => from };
        }
        Op::Timeout(millis, op) => {
            return timeout(ms(millis), boxed(id, *op, shared.clone())).await.unwrap_or(u8::MAX);
        }
        Op::Spawn(_) => unreachable!("`task` spawns"),
    }
    0
}

fn boxed(id: u8, op: Op, shared: Arc<Shared>) -> BoxFuture<u8> {
    Box::pin(async move { apply(id, op, &shared).await })
}
