//! tarpc's server and client, as published, with JSON over TCP. Concurrent calls share a connection
//! and complete out of order.

#![expect(clippy::disallowed_types, reason = "in a node, `Instant` is virtual")]

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use futures::StreamExt;
use futures::future::join_all;
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{
    Goal, Invariant, InvariantResult, NodeId, Nothing, Observed, Scenario, Units, data, violated,
};
use splitbrain_process::{Host, Output, Process, Program};
use tarpc::client::RpcError;
use tarpc::context::{self, Context};
use tarpc::serde_transport::tcp;
use tarpc::server::{BaseChannel, Channel};
use tarpc::tokio_serde::formats::Json;
use tokio::time::{sleep, timeout};

const SECOND: Duration = Duration::from_secs(1);

#[tarpc::service]
trait Echo {
    /// Returns `id` after `delay`.
    async fn echo(id: u32, delay: Duration) -> u32;
}

#[derive(Clone)]
struct Server(Host<Calls>);

impl Echo for Server {
    async fn echo(self, _: Context, id: u32, delay: Duration) -> u32 {
        sleep(delay).await;
        self.0.emit(Event::Executed(id));
        id
    }
}

#[data(Saved)]
struct Calls {
    rounds: u32,
    /// For each call of a round, how many milliseconds the server takes. The deadline is 1 second.
    delays: Vec<u64>,
}

#[data(Copy, Saved)]
enum Event {
    Executed(u32),
    Returned { id: u32, result: u32 },
    Expired(u32),
}

impl Program for Calls {
    type Input = Nothing;
    type Event = Event;

    #[tokio::main(flavor = "current_thread")]
    async fn run(self, host: Host<Self>) {
        if host.name() == "server" {
            let mut listener = tcp::listen("0.0.0.0:80", Json::default).await.unwrap();
            while let Some(accepted) = listener.next().await {
                let Ok(transport) = accepted else { continue };
                let channel = BaseChannel::with_defaults(transport);
                let calls = channel.execute(Server(host.clone()).serve());
                tokio::spawn(calls.for_each(|call| async { drop(tokio::spawn(call)) }));
            }
            return;
        }
        let (mut rounds, mut ids) = (0, 0..);
        while rounds < self.rounds {
            let Ok(Ok(transport)) = timeout(SECOND, tcp::connect("server:80", Json::default)).await
            else {
                sleep(SECOND).await;
                continue;
            };
            let client = EchoClient::new(Default::default(), transport).spawn();
            let mut is_connected = true;
            while is_connected && rounds < self.rounds {
                rounds += 1;
                let calls = self.delays.iter().zip(&mut ids);
                let calls = calls.map(|(delay, id)| call(&client, id, *delay, &host));
                is_connected = !join_all(calls).await.contains(&false);
            }
        }
    }
}

/// Makes one call, and returns whether the connection is still usable.
async fn call(client: &EchoClient, id: u32, delay: u64, host: &Host<Calls>) -> bool {
    let mut context = context::current();
    context.deadline = Instant::now() + SECOND;
    match client.echo(context, id, Duration::from_millis(delay)).await {
        Ok(result) => host.emit(Event::Returned { id, result }),
        Err(RpcError::DeadlineExceeded) => host.emit(Event::Expired(id)),
        Err(_) => return false,
    }
    true
}

fn at_most_once(
    executed: &mut BTreeSet<u32>,
    seen: &Observed<'_, Process<Calls>>,
) -> InvariantResult {
    let Observed::Event { event: Output::Event(event), .. } = seen else { return Ok(()) };
    match *event {
        Event::Executed(id) if !executed.insert(id) => violated(format!("call {id} ran twice")),
        Event::Returned { id, result } if result != id || !executed.contains(&id) => {
            violated(format!("call {id} returned {result}; the server has run {executed:?}"))
        }
        _ => Ok(()),
    }
}

fn scenario(calls: Calls) -> Scenario<Process<Calls>> {
    let returned = || {
        Goal::event("returned", "A call returns.", |it| {
            matches!(it, Output::Event(Event::Returned { .. }))
        })
    };
    let kinds = FaultKinds { power: true, ..FaultKinds::ALL };
    let description = "A call runs at most once, and returns only its own result.";
    Process::scenario("calls", calls, &["server", "client"])
        .may_crash([NodeId(0)])
        .timer("timeouts", |_| true, TimerBound::Times(2))
        .simulation(
            SimulationConfig::default()
                .fault_kinds(kinds)
                .lasts(8.s(), 60.s())
                .progress(returned()),
        )
        .invariant(Invariant::history("at-most-once", description, BTreeSet::new(), at_most_once))
        .goal(returned())
        .goal(Goal::event("expired", "A call misses its deadline.", |it| {
            matches!(it, Output::Event(Event::Expired(_)))
        }))
}

#[test]
fn calls_run_at_most_once_despite_faults() {
    let calls = Calls { rounds: u32::MAX, delays: vec![1500, 900, 100, 0] };
    campaign::simulate(&scenario(calls), 50).assert_holds();
}

#[test]
fn two_calls_get_their_own_results_in_every_schedule() {
    let mut scenario = scenario(Calls { rounds: 1, delays: vec![50, 0] });
    scenario.protocol.late_deliveries(0);
    campaign::explore(&scenario).assert_holds();
}
