//! Tests generated from a model of plain handlers check an async service.

use std::time::Duration;

use splitbrain::conformance::serde_json::json;
use splitbrain::conformance::{Handlers, Response, Stimulus, System, TestStep};
use splitbrain::settings::TimerBound;
use splitbrain::{Faults, NodeId, Nothing, Outbox, Protocol, Scenario, Units, data};
use splitbrain_async::tokio::time::timeout;
use splitbrain_async::{Async, Ends, Net, Service};
use test_support::golden::pin;

const SENDER: NodeId = NodeId(0);
const RECEIVER: NodeId = NodeId(1);

#[data(Copy, Saved)]
enum Message {
    Data { number: u8 },
    Ack { number: u8 },
}

/// The model: two numbers are sent, and each is retried until it is acknowledged.
#[data(Copy, Saved)]
struct Model;

impl Model {
    fn send(number: u8, out: &mut Outbox<Model>) {
        out.cancel_timer(());
        if number < 2 && out.me() == SENDER {
            out.send(RECEIVER, Message::Data { number });
            out.set_timer((), 100.ms());
        }
    }
}

impl Protocol for Model {
    type State = u8;
    type Message = Message;
    type Timer = ();
    type Input = Nothing;
    type Event = u8;

    fn start(&self, out: &mut Outbox<Self>) -> u8 {
        Model::send(0, out);
        0
    }
    fn on_timeout(&self, next: &mut u8, (): (), out: &mut Outbox<Self>) {
        Model::send(*next, out);
    }
    fn on_message(&self, next: &mut u8, from: NodeId, message: Message, out: &mut Outbox<Self>) {
        match message {
            Message::Data { number } => out.send(from, Message::Ack { number }),
            Message::Ack { number } if number == *next => {
                out.emit(number);
                *next += 1;
                Model::send(*next, out);
            }
            // It was acknowledged before.
            Message::Ack { .. } => {}
        }
    }
}

/// The service. If `careless`, it accepts any acknowledgement.
#[data(Copy, Saved)]
struct Sender {
    careless: bool,
}

impl Service for Sender {
    type Message = Message;
    type Input = Nothing;
    type Event = u8;
    type Memory = ();

    async fn run(self, net: Net<Sender>, (): ()) {
        for number in (0..2).filter(|_| net.me() == SENDER) {
            let acknowledged = async || {
                while net.recv().await.1 != (Message::Ack { number }) && !self.careless {}
            };
            net.send(RECEIVER, Message::Data { number });
            while timeout(Duration::from_millis(100), acknowledged()).await.is_err() {
                net.send(RECEIVER, Message::Data { number });
            }
            net.emit(number);
        }
        loop {
            if let (from, Message::Data { number }) = net.recv().await {
                net.send(from, Message::Ack { number });
            }
        }
    }
}

/// Adapts the service to the model's tests. Its only sleep stands for the model's timer.
fn system(careless: bool) -> impl System {
    let mut nodes = Handlers::new(Async::new(Sender { careless }), 2);
    let mut sleep_timer = json!(Ends(0));
    move |step: &TestStep| {
        let mut step = step.clone();
        if let Stimulus::Timeout(timer) = &mut step.feed {
            timer.clone_from(&sleep_timer);
        }
        let Response { sends, events, timers, .. } = nodes.step(&step)?;
        if let Some(running) = timers.iter().flatten().next() {
            sleep_timer = running.clone();
        }
        Ok(Response { sends, events, ..Response::default() })
    }
}

#[test]
fn generated_tests_fail_only_the_buggy_service() {
    let model =
        Scenario::new("retries", Model, 2).timer("retries", |()| true, TimerBound::Times(2));
    let suite = model.faults(Faults { duplicates: 1, ..Faults::NONE }).generate_tests().suite;
    suite.assert_passes(|_| system(false));

    let failures = suite.replay(|_| system(true));
    pin(&failures.first().expect("a test fails"));
}
