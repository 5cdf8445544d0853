//! A timeout stops waiting for a task, but does not abort it.
//!
//! An agent host reported that a tool call had timed out, while the call kept running:
//! <https://github.com/octos-org/octos/issues/1508>.

use splitbrain::settings::TimerBound;
use splitbrain::{Goal, Invariant, NodeId, Observed, Scenario, To, data, violated};
use splitbrain_async::tokio::{self, time::timeout};
use splitbrain_async::{Async, Net, Service};

use super::{assert_found, assert_holds, ms};

const GATEWAY: NodeId = NodeId(0);
const CHECKER: NodeId = NodeId(1);

#[data(Copy, Saved)]
struct Settings {
    fixed: bool,
}

#[data(Copy, Saved)]
enum Message {
    Check(u8),
    Fine(u8),
}

#[data(Copy)]
enum Event {
    Applied(u8),
    GaveUp(u8),
}

impl Service for Settings {
    type Message = Message;
    /// A version of the settings.
    type Input = u8;
    type Event = Event;
    type Memory = ();

    async fn run(self, net: Net<Settings>, (): ()) {
        match net.me() {
            GATEWAY => gateway(self, net).await,
            _ => checker(net).await,
        }
    }
}

async fn gateway(config: Settings, net: Net<Settings>) {
    loop {
        let version = net.input().await;
        let mut work = tokio::spawn(apply(net.clone(), version));
        if timeout(ms(100), &mut work).await.is_err() {
            if config.fixed {
                work.abort();
            }
            net.emit(Event::GaveUp(version));
        }
    }
}

async fn apply(net: Net<Settings>, version: u8) {
    net.send(CHECKER, Message::Check(version));
    while net.recv().await.1 != Message::Fine(version) {}
    net.emit(Event::Applied(version));
}

async fn checker(net: Net<Settings>) {
    loop {
        if let (gateway, Message::Check(version)) = net.recv().await {
            net.send(gateway, Message::Fine(version));
        }
    }
}

fn scenario(fixed: bool) -> Scenario<Async<Settings>> {
    let mut scenario = Async::scenario("settings", Settings { fixed }, 2)
        .names(&["gateway", "checker"])
        .client([(To::Node(GATEWAY), 1), (To::Node(GATEWAY), 2)])
        .timer("timeouts", |_| true, TimerBound::Times(2))
        .invariant(Invariant::history(
            "given-up-is-given-up",
            "The gateway does not apply a version after giving up on it.",
            Vec::new(),
            |given_up: &mut Vec<u8>, observed: &Observed<'_, Async<Settings>>| {
                match observed {
                    Observed::Event { event: Event::GaveUp(version), .. } => {
                        given_up.push(*version);
                    }
                    Observed::Event { event: Event::Applied(version), .. }
                        if given_up.contains(version) =>
                    {
                        return violated(format!("version {version} is applied after all"));
                    }
                    _ => {}
                }
                Ok(())
            },
        ))
        .goal(Goal::event("applied", "A version is applied.", |event| {
            matches!(event, Event::Applied(_))
        }));
    let config = scenario.simulation_config().clone().repeats(false);
    scenario = scenario.simulation(config);
    scenario
}

#[test]
fn a_task_keeps_running_after_its_timeout() {
    assert_found(&scenario(false), "given-up-is-given-up", 4);
    assert_holds(&scenario(true));
}
