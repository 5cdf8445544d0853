//! A thread that another wakes or starts can run first.

use std::sync::Arc;
use std::time::Duration;

use splitbrain::{Nothing, data};
use splitbrain_process::{Host, Program};
use tokio::sync::{Mutex, broadcast, mpsc};
use tokio::time::sleep;

#[data(Copy, Saved)]
enum Race {
    /// A call is sent before it is registered.
    Registration,
    /// A task publishes before its creator has subscribed.
    Subscription,
}

async fn is_registered() -> bool {
    let table = Arc::new(Mutex::new(false));
    let (shared, (call, mut calls)) = (table.clone(), mpsc::channel(1));
    let reader = tokio::spawn(async move { calls.recv().await.is_some() && *shared.lock().await });
    sleep(Duration::from_millis(1)).await;
    call.send(()).await.unwrap();
    *table.lock().await = true;
    reader.await.unwrap()
}

async fn is_subscribed() -> bool {
    let topic = broadcast::Sender::new(1);
    let shared = topic.clone();
    sleep(Duration::from_millis(1)).await;
    let publisher = tokio::spawn(async move { shared.send(()).is_ok() });
    let _subscription = topic.subscribe();
    publisher.await.unwrap()
}

impl Program for Race {
    type Input = Nothing;
    type Event = Result<String, String>;

    #[tokio::main(worker_threads = 2)]
    async fn run(self, host: Host<Self>) {
        let is_in_time = match self {
            Race::Registration => is_registered().await,
            Race::Subscription => is_subscribed().await,
        };
        host.emit(if is_in_time { Ok("in time".into()) } else { Err("overtaken".into()) });
    }
}

#[test]
fn a_woken_thread_can_overtake_its_waker_from_the_sixth_model_on() {
    for race in [Race::Registration, Race::Subscription] {
        let scenario = || crate::scenario(race, &["server"]);
        let checked = scenario().simulate(100, 1);
        checked.assert_violates("correct");
        crate::with_model(scenario(), "v5").simulate(checked.covered.runs, 1).assert_holds();
    }
}
