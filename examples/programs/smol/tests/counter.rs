//! A counter on smol's executor, timers and sockets. The server listens on `[::]`, and the client
//! reaches it over IPv4 and IPv6 in turn.

use std::io::{self, ErrorKind};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use smol::Timer;
use smol::net::{TcpListener, TcpStream};
use smol::prelude::*;
use splitbrain::settings::TimerBound;
use splitbrain::simulate::SimulationConfig;
use splitbrain::{Faults, Goal, Invariant, Nothing, Observed, Scenario, Units, data, violated};
use splitbrain_process::{Host, Output, Process, Program};

const ADDRESSES: [&str; 2] = ["server:7000", "[2001:db8::1]:7000"];
const TIMEOUT: Duration = Duration::from_secs(2);
const PAUSE: Duration = Duration::from_millis(200);

#[data(Copy, Saved)]
struct Counter {
    /// Whether the server recognises a request that the client repeats after a timeout.
    deduplicates: bool,
    requests: u32,
}

#[data(Saved)]
struct Counted {
    request: u32,
    count: u32,
}

#[derive(Default)]
struct State {
    last_request: u32,
    count: u32,
}

async fn read_number(stream: &mut TcpStream) -> io::Result<u32> {
    let mut bytes = [0; size_of::<u32>()];
    stream.read_exact(&mut bytes).await?;
    Ok(u32::from_be_bytes(bytes))
}

impl Counter {
    async fn serve(self) -> io::Result<()> {
        let listener = TcpListener::bind("[::]:7000").await?;
        let state = Arc::default();
        loop {
            let (stream, _) = listener.accept().await?;
            smol::spawn(self.answer(stream, Arc::clone(&state))).detach();
        }
    }

    async fn answer(self, mut stream: TcpStream, state: Arc<Mutex<State>>) -> io::Result<()> {
        let request = read_number(&mut stream).await?;
        let count = {
            let mut state = state.lock().unwrap();
            if !self.deduplicates || request > state.last_request {
                *state = State { last_request: request, count: state.count + 1 };
            }
            state.count
        };
        stream.write_all(&count.to_be_bytes()).await
    }
}

async fn increment(request: u32) -> u32 {
    loop {
        let call = async {
            let mut stream =
                TcpStream::connect(ADDRESSES[request as usize % ADDRESSES.len()]).await?;
            stream.write_all(&request.to_be_bytes()).await?;
            read_number(&mut stream).await
        };
        let timeout = async {
            Timer::after(TIMEOUT).await;
            Err(ErrorKind::TimedOut.into())
        };
        if let Ok(count) = call.or(timeout).await {
            return count;
        }
    }
}

impl Program for Counter {
    type Input = Nothing;
    type Event = Counted;

    fn run(self, host: Host<Self>) {
        smol::block_on(async {
            if host.name() == "server" {
                return self.serve().await.unwrap();
            }
            for request in 1..=self.requests {
                host.emit(Counted { request, count: increment(request).await });
                Timer::after(PAUSE).await;
            }
        });
    }
}

fn scenario(counter: Counter) -> Scenario<Process<Counter>> {
    let counted = || {
        Goal::event("counted", "A request returns.", |output| matches!(output, Output::Event(_)))
    };
    Process::scenario("counter", counter, &["server", "client"])
        .faults(Faults { drops: 1, ..Faults::NONE })
        .timer("timeouts", |_| true, TimerBound::Times(1))
        .simulation(SimulationConfig::default().lasts(8.s(), 30.s()).progress(counted()))
        .invariant(Invariant::history("exactly-once", "A request counts once.", (), |(), seen| {
            match seen {
                Observed::Event { event: Output::Event(Counted { request, count }), .. }
                    if count != request =>
                {
                    violated(format!("the count is {count} after request {request}"))
                }
                _ => Ok(()),
            }
        }))
        .goal(counted())
}

#[test]
fn requests_count_once_despite_faults() {
    campaign::simulate(&scenario(Counter { deduplicates: true, requests: u32::MAX }), 10)
        .assert_holds();
}

#[test]
fn without_deduplication_a_retry_counts_twice() {
    let check = |deduplicates| {
        let mut scenario = scenario(Counter { deduplicates, requests: 1 }).faults(Faults::NONE);
        scenario.protocol.late_deliveries(0);
        campaign::explore(&scenario)
    };
    check(true).assert_holds();
    check(false).assert_violates("exactly-once");
}
