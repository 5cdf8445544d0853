//! tonic's server and client, as published. The client sends concurrent calls over one `Channel`,
//! which has to reconnect by itself, and watches a server stream.

use std::time::Duration;

use splitbrain::settings::TimerBound;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{
    Goal, Invariant, InvariantResult, NodeId, Nothing, Observed, Scenario, Units, data, violated,
};
use splitbrain_process::{Host, Output, Process, Program};
use tokio::time::sleep;
use tonic::transport::{Channel, Endpoint, Server};
use tonic_health::ServingStatus::{NotServing, Serving};
use tonic_health::pb::{HealthCheckRequest, health_client::HealthClient};

const SECOND: Duration = Duration::from_secs(1);
/// The services that the client asks about, and the right answers.
const SERVICES: [(&str, &str); 3] = [("up", "Serving"), ("down", "NotServing"), ("x", "NotFound")];

#[data(Copy, Saved)]
enum Health {
    /// The client makes one call.
    CheckOnce,
    /// The client asks about all services at once, again and again.
    Check,
    /// The client watches a status that changes every second.
    Watch { keepalive: bool },
}

#[data(Saved)]
struct Answer {
    service: String,
    status: String,
}

impl Program for Health {
    type Input = Nothing;
    type Event = Answer;

    #[tokio::main]
    async fn run(self, host: Host<Self>) {
        if host.name() == "server" {
            return serve(self).await;
        }
        let mut endpoint = Endpoint::from_static("http://server:80");
        if self != Health::CheckOnce {
            endpoint = endpoint.connect_timeout(2 * SECOND).timeout(2 * SECOND);
        }
        if self == (Health::Watch { keepalive: true }) {
            endpoint = endpoint.http2_keep_alive_interval(SECOND).keep_alive_timeout(2 * SECOND);
        }
        let client = HealthClient::new(endpoint.connect_lazy());
        let check = |service| check(client.clone(), service, &host);
        loop {
            match self {
                Health::CheckOnce => return check("up").await,
                Health::Check => _ = tokio::join!(check("up"), check("down"), check("x")),
                Health::Watch { .. } => _ = watch(client.clone(), &host).await,
            }
            sleep(SECOND / 2).await;
        }
    }
}

async fn serve(health: Health) {
    let (reporter, service) = tonic_health::server::health_reporter();
    reporter.set_service_status("up", Serving).await;
    reporter.set_service_status("down", NotServing).await;
    if let Health::Watch { .. } = health {
        tokio::spawn(async move {
            for status in [Serving, NotServing].into_iter().cycle() {
                reporter.set_service_status("flapping", status).await;
                sleep(SECOND).await;
            }
        });
    }
    Server::builder().add_service(service).serve(([0, 0, 0, 0], 80).into()).await.unwrap();
}

async fn check(mut client: HealthClient<Channel>, service: &str, host: &Host<Health>) {
    let status = match client.check(HealthCheckRequest { service: service.into() }).await {
        Ok(response) => format!("{:?}", response.get_ref().status()),
        Err(error) if error.code() == tonic::Code::NotFound => "NotFound".into(),
        Err(_) => return,
    };
    host.emit(Answer { service: service.into(), status });
}

async fn watch(mut client: HealthClient<Channel>, host: &Host<Health>) -> tonic::Result<()> {
    let request = HealthCheckRequest { service: "flapping".into() };
    let mut stream = client.watch(request).await?.into_inner();
    while let Some(update) = stream.message().await? {
        host.emit(Answer { service: "flapping".into(), status: format!("{:?}", update.status()) });
    }
    Ok(())
}

fn right_answer((): &mut (), seen: &Observed<'_, Process<Health>>) -> InvariantResult {
    let Observed::Event { event: Output::Event(answer), .. } = seen else { return Ok(()) };
    match (&*answer.service, &*answer.status) {
        ("flapping", "Serving" | "NotServing") => Ok(()),
        pair if SERVICES.contains(&pair) => Ok(()),
        (service, status) => violated(format!("`{service}` is reported as {status}")),
    }
}

fn scenario(health: Health) -> Scenario<Process<Health>> {
    let answered = || {
        Goal::event("answered", "The client gets an answer.", |it| matches!(it, Output::Event(_)))
    };
    let kinds = FaultKinds { power: true, ..FaultKinds::ALL };
    let description = "Each call gets the status of the service that it names.";
    Process::scenario("health", health, &["server", "client"])
        .may_crash([NodeId(0)])
        .timer("timeouts", |_| true, TimerBound::Times(1))
        .simulation(
            SimulationConfig::default()
                .fault_kinds(kinds)
                .lasts(8.s(), 60.s())
                .progress(answered()),
        )
        .invariant(Invariant::history("right-answer", description, (), right_answer))
        .goal(answered())
}

#[test]
fn concurrent_calls_get_their_own_answers_and_the_channel_recovers() {
    campaign::simulate(&scenario(Health::Check), 30).assert_holds();
}

#[test]
fn one_call_is_answered_correctly_in_every_schedule() {
    campaign::explore(&scenario(Health::CheckOnce)).assert_holds();
}

#[test]
fn traces_show_the_grpc_method() {
    let silent = Invariant::history("silent", "Nothing is emitted.", (), |(), seen| match seen {
        Observed::Event { .. } => violated("the client has its answer"),
        _ => Ok(()),
    });
    let checked = campaign::explore(&scenario(Health::CheckOnce).invariant(silent));
    let text = checked.render().unwrap().to_text();
    assert!(text.contains("/grpc.health.v1.Health/Check"), "{text}");
}

#[test]
fn a_stream_with_keepalive_recovers() {
    campaign::simulate(&scenario(Health::Watch { keepalive: true }), 30).assert_holds();
}

/// A client that only reads never learns that its connection is half-open.
#[test]
fn a_stream_without_keepalive_hangs_after_a_power_failure() {
    let checked = campaign::simulate(&scenario(Health::Watch { keepalive: false }), 100);
    checked.assert_violates("answered");
}
