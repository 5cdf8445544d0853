//! A task panics when it responds to a caller that has given up. The process keeps running without
//! it.
//!
//! The heartbeats of a controller stopped this way:
//! <https://github.com/neondatabase/neon/pull/10902>. Here the check reports the panic itself.

use splitbrain::settings::{NO_PANIC, TimerBound};
use splitbrain::{Goal, NodeId, Nothing, Scenario, data};
use splitbrain_async::tokio::sync::{mpsc, oneshot};
use splitbrain_async::tokio::{
    self,
    time::{sleep, timeout},
};
use splitbrain_async::{Async, Net, Service};

use super::{assert_found, assert_holds, ms};

const CONTROLLER: NodeId = NodeId(0);
const KEEPER: NodeId = NodeId(1);

#[data(Copy, Saved)]
struct Heartbeats {
    fixed: bool,
}

#[data(Copy, Saved)]
enum Message {
    AreYouThere,
    IAm,
}

#[data(Copy)]
enum Event {
    Alive,
    Silent,
}

impl Service for Heartbeats {
    type Message = Message;
    type Input = Nothing;
    type Event = Event;
    type Memory = ();

    async fn run(self, net: Net<Heartbeats>, (): ()) {
        match net.me() {
            CONTROLLER => controller(self, net).await,
            _ => keeper(net).await,
        }
    }
}

async fn controller(config: Heartbeats, net: Net<Heartbeats>) {
    let (requests, request_rx) = mpsc::unbounded_channel();
    tokio::spawn(heartbeats(config, net.clone(), request_rx));
    loop {
        let (reply, response) = oneshot::channel();
        requests.send(reply).unwrap();
        match timeout(ms(100), response).await {
            Ok(_) => net.emit(Event::Alive),
            Err(_) => net.emit(Event::Silent),
        }
        sleep(ms(1_000)).await;
    }
}

async fn heartbeats(
    config: Heartbeats,
    net: Net<Heartbeats>,
    mut request_rx: mpsc::UnboundedReceiver<oneshot::Sender<()>>,
) {
    while let Some(reply) = request_rx.recv().await {
        net.send(KEEPER, Message::AreYouThere);
        net.recv().await;
        let sent = reply.send(());
        if !config.fixed {
            sent.unwrap();
        }
    }
}

async fn keeper(net: Net<Heartbeats>) {
    loop {
        let (controller, _) = net.recv().await;
        net.send(controller, Message::IAm);
    }
}

fn scenario(fixed: bool) -> Scenario<Async<Heartbeats>> {
    Async::scenario("heartbeats", Heartbeats { fixed }, 2)
        .names(&["controller", "keeper"])
        .timer("timeouts", |_| true, TimerBound::Times(3))
        .goal(Goal::event("alive", "The controller hears of the keeper.", |event| {
            *event == Event::Alive
        }))
}

#[test]
fn a_response_to_a_dropped_receiver_stops_the_heartbeats() {
    assert_found(&scenario(false), NO_PANIC, 3);
    assert_holds(&scenario(true));
}
