//! Blocking functions that fail, deadlock, or outlive their node.

use std::future::pending;
use std::sync::Mutex;
use std::sync::mpsc::Sender;

use splitbrain::settings::NO_PANIC;
use splitbrain::{Goal, Invariant, NodeId, Nothing, Observed, RawNode, data};
use splitbrain_async::tokio::sync::{mpsc, oneshot};
use splitbrain_async::tokio::task::{spawn_blocking, yield_now};
use splitbrain_async::{Async, Net, Service};
use test_support::deadline::DEADLINE;
use test_support::golden::pin;

#[data(Copy, Saved)]
enum Function {
    Panics,
    Deadlocks,
    /// Waits on a channel, and reports to [`ENDED`] when that is closed.
    Outlives,
    /// Is woken by a task that then looks for the function's next message.
    IsWoken,
}

static ENDED: Mutex<Option<Sender<()>>> = Mutex::new(None);
const PANIC_LINE: u32 = line!() + 3;

fn fail() {
    panic!("no luck");
}

impl Service for Function {
    type Message = Nothing;
    type Input = Nothing;
    type Event = bool;
    type Memory = ();

    async fn run(self, net: Net<Function>, (): ()) {
        let (_sender, receiver) = oneshot::channel::<()>();
        match self {
            Function::Panics => spawn_blocking(fail).await.unwrap(),
            Function::Deadlocks => drop(spawn_blocking(|| receiver.blocking_recv()).await),
            Function::Outlives => {
                spawn_blocking(|| {
                    receiver.blocking_recv().unwrap_err();
                    ENDED.lock().unwrap().take().unwrap().send(()).unwrap();
                });
            }
            Function::IsWoken => {
                let (queue, mut queued) = mpsc::channel(1);
                spawn_blocking(move || (0..2).try_for_each(|n| queue.blocking_send(n)));
                queued.recv().await;
                // A thread that ran freely would have time to send.
                std::thread::sleep(std::time::Duration::from_millis(20));
                net.emit(queued.try_recv().is_ok());
                yield_now().await;
                net.emit(queued.try_recv().is_ok());
            }
        }
        pending().await
    }
}

#[test]
fn a_panic_in_a_blocking_function_is_reported_with_its_line() {
    let explored = Async::scenario("blocking", Function::Panics, 1).explore();
    let reason = &explored.assert_violates(NO_PANIC).reason;
    assert!(reason.contains(&format!("blocking.rs:{PANIC_LINE}:")), "{reason}");
    pin(reason);
}

#[test]
fn a_blocking_function_that_waits_forever_is_a_deadlock() {
    let scenario = Async::scenario("blocking", Function::Deadlocks, 1);
    pin(&scenario.explore().verdict);
    pin(&scenario.simulate(5, 1).verdict);
}

#[test]
fn a_parked_function_ends_when_its_node_is_dropped() {
    let (ended, has_ended) = std::sync::mpsc::channel();
    *ENDED.lock().unwrap() = Some(ended);
    let node = RawNode::new(Async::new(Function::Outlives), NodeId(0), 1);
    assert!(has_ended.try_recv().is_err());
    drop(node);
    has_ended.recv_timeout(DEADLINE).unwrap();
}

#[test]
fn a_woken_function_does_not_run_in_parallel_with_a_task() {
    let mut scenario = Async::scenario("blocking", Function::IsWoken, 1);
    scenario.protocol.delays = 0;
    let expected: &[bool] = &[false, true];
    let check = |expected: &mut &[bool], observed: &Observed<'_, Async<Function>>| {
        if let Observed::Event { event, .. } = observed {
            assert_eq!(expected.split_off_first(), Some(&**event));
        }
        Ok(())
    };
    scenario
        .invariant(Invariant::history("turns", "They take turns.", expected, check))
        .goal(Goal::event("sent", "The second message arrives.", |sent| *sent))
        .explore()
        .assert_holds();
}
