//! The server and the client of mini-redis, as published. Each client writes increasing numbers to
//! a key of its own, and reads them back.

use std::time::Duration;

use mini_redis::{client, server};
use splitbrain::settings::TimerBound;
use splitbrain::simulate::SimulationConfig;
use splitbrain::{Faults, Goal, Invariant, Nothing, Observed, Scenario, Units, data, violated};
use splitbrain_process::{Host, Output, Process, Program};
use tokio::time::{sleep, timeout};

const TIMEOUT: Duration = Duration::from_secs(1);
const PAUSE: Duration = Duration::from_millis(300);

#[data(Copy, Saved)]
struct Redis {
    rounds: u32,
    /// A known bug: a client keeps a connection on which a call has timed out, so it takes the
    /// late response for that of its next call.
    keeps_connection: bool,
}

#[data(Saved)]
enum Event {
    Read { written: u32, read: Option<String> },
    Unexpected(String),
}

impl Program for Redis {
    type Input = Nothing;
    type Event = Event;

    #[tokio::main]
    async fn run(self, host: Host<Self>) {
        if host.name() == "redis" {
            let logs = tracing_subscriber::fmt().without_time().with_ansi(false);
            logs.with_max_level(tracing_subscriber::filter::LevelFilter::DEBUG).init();
            let listener = tokio::net::TcpListener::bind("0.0.0.0:6379").await.unwrap();
            return server::run(listener, tokio::signal::ctrl_c()).await.unwrap();
        }
        let (mut written, mut connections) = (0, 0);
        while written < self.rounds {
            let Ok(Ok(mut client)) = timeout(TIMEOUT, client::connect("redis:6379")).await else {
                sleep(PAUSE).await;
                continue;
            };
            // With a shared key, a write on an abandoned connection could overtake a later one.
            connections += 1;
            let key = format!("{}-{connections}", host.name());
            while written < self.rounds {
                written += 1;
                let round = async {
                    client.set(&key, written.to_string().into()).await?;
                    client.get(&key).await
                };
                match timeout(TIMEOUT, round).await {
                    Ok(Ok(read)) => {
                        let read = read.map(|it| String::from_utf8_lossy(&it).into_owned());
                        host.emit(Event::Read { written, read });
                        sleep(PAUSE).await;
                    }
                    Ok(Err(error)) if error.to_string().contains("unexpected frame") => {
                        host.emit(Event::Unexpected(error.to_string()));
                    }
                    Err(_) if self.keeps_connection => {}
                    Ok(Err(_)) | Err(_) => break,
                }
            }
        }
    }
}

fn own_writes((): &mut (), seen: &Observed<'_, Process<Redis>>) -> splitbrain::InvariantResult {
    let Observed::Event { event: Output::Event(event), .. } = seen else { return Ok(()) };
    match event {
        Event::Read { written, read } if *read == Some(written.to_string()) => Ok(()),
        Event::Read { written, read } => violated(format!("it wrote {written} and read {read:?}")),
        Event::Unexpected(error) => violated(error.clone()),
    }
}

fn has_read() -> Goal<Process<Redis>> {
    Goal::event("read", "A client reads.", |it| matches!(it, Output::Event(Event::Read { .. })))
}

fn scenario(redis: Redis, hosts: &[&'static str]) -> Scenario<Process<Redis>> {
    Process::scenario("redis", redis, hosts)
        .timer("timeouts", |_| true, TimerBound::Times(1))
        .simulation(SimulationConfig::default().lasts(5.s(), 30.s()).progress(has_read()))
        .invariant(Invariant::history("own-writes", "A client reads its writes.", (), own_writes))
        .goal(has_read())
}

#[test]
fn clients_read_their_writes_under_all_faults() {
    let redis = Redis { rounds: u32::MAX, keeps_connection: false };
    let scenario = scenario(redis, &["redis", "a", "b"])
        .faults(Faults { crashes: 1, restarts: 1, drops: 1, duplicates: 1, ..Faults::NONE })
        .may_crash([splitbrain::NodeId(0)]);
    campaign::simulate(&scenario, 100).assert_holds();
}

#[test]
fn a_client_reads_its_writes_in_every_schedule() {
    let checked = scenario(Redis { rounds: 2, keeps_connection: false }, &["redis", "a"]).explore();
    println!("{:?}", checked.covered);
    checked.assert_holds();
}

#[test]
fn both_engines_find_the_client_that_keeps_its_connection() {
    let scenario = scenario(Redis { rounds: u32::MAX, keeps_connection: true }, &["redis", "a"]);
    for checked in [scenario.explore(), scenario.simulate(200, 1)] {
        let length = checked.assert_violates("own-writes").length();
        let text = checked.render().unwrap().to_text();
        println!("{text}");
        assert!(text.contains("mini_redis::cmd::set"), "`tracing` output is missing:\n{text}");
        assert!(length <= 8 && text.contains(r#""+OK\r\n"#), "{text}");
    }
}
