//! The same seed gives the same trace, although programs use everything that usually varies.

use std::time::Duration;

use splitbrain::simulate::{SimulationConfig, plan_of, record};
use splitbrain::{Faults, Nothing, Scenario, Units, data};
use splitbrain_process::{Host, Process, Program};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream, UdpSocket};

#[data(Saved)]
struct Noisy {
    workers: usize,
}

/// Text that depends on the clocks, on random numbers and on the order of threads.
#[allow(clippy::disallowed_types, reason = "it checks that these types are deterministic")]
async fn noise() -> String {
    let order: std::collections::HashSet<u8> = (0..5).collect();
    let branch = tokio::select! { () = async {} => 0, () = async {} => 1 };
    let (sender, receiver) = std::sync::mpsc::channel();
    let tasks = [0, 1].map(|number| {
        let sender = sender.clone();
        tokio::task::spawn_blocking(move || {
            std::thread::yield_now();
            sender.send(number).unwrap();
        })
    });
    for task in tasks {
        task.await.unwrap();
    }
    let (now, first) = (std::time::SystemTime::now(), receiver.recv().unwrap());
    format!("{order:?} {branch} {first} {now:?} {:p}", Box::new(0u8))
}

async fn run_peer(host: Host<Noisy>) {
    let (listener, udp) =
        (TcpListener::bind("0.0.0.0:1").await, UdpSocket::bind("0.0.0.0:1").await);
    let (listener, udp) = (listener.unwrap(), udp.unwrap());
    tokio::spawn(async move {
        loop {
            let (mut stream, _) = listener.accept().await.unwrap();
            tokio::spawn(async move { stream.write_all(noise().await.as_bytes()).await });
        }
    });
    let peer = (if host.name() == "a" { "b" } else { "a" }, 1);
    loop {
        let mut text = tokio::fs::read_to_string("/last").await.unwrap_or_default();
        udp.send_to(text.as_bytes(), peer).await.unwrap();
        text.clear();
        if let Ok(mut stream) = TcpStream::connect(peer).await
            && stream.read_to_string(&mut text).await.is_ok()
        {
            tokio::fs::write("/last", &text).await.unwrap();
            host.emit(Ok(text));
        }
        tokio::time::sleep(Duration::from_millis(700)).await;
    }
}

impl Program for Noisy {
    type Input = Nothing;
    type Event = Result<String, String>;

    fn run(self, host: Host<Self>) {
        let mut builder = match self.workers {
            1 => tokio::runtime::Builder::new_current_thread(),
            _ => tokio::runtime::Builder::new_multi_thread(),
        };
        let runtime = builder.worker_threads(self.workers).enable_all().build().unwrap();
        runtime.block_on(runtime.spawn(run_peer(host))).unwrap();
    }
}

fn noisy(workers: usize) -> Scenario<Process<Noisy>> {
    crate::scenario(Noisy { workers }, &["a", "b"])
        .faults(Faults { crashes: 1, restarts: 1, drops: 1, duplicates: 1, ..Faults::NONE })
        .simulation(SimulationConfig::default().lasts(3.s(), 100.ms()))
}

#[test]
fn runs_are_identical_on_one_thread_and_on_two() {
    for workers in [1, 2] {
        let (scenario, runs) = (noisy(workers), crate::effort(20, 1000));
        let trace = |run| {
            let (outcome, steps) = record(&scenario, &plan_of(&scenario, 1, run), (1, run), None);
            assert_eq!(outcome.violation, None);
            steps
        };
        let sequential: Vec<_> = (0..runs).map(trace).collect();
        std::thread::scope(|scope| {
            for first in [0, 1] {
                let (sequential, trace) = (&sequential, &trace);
                scope.spawn(move || {
                    for run in (first..runs).step_by(2) {
                        assert!(trace(run) == sequential[run as usize], "run {run} differs");
                    }
                });
            }
        });
        let all = format!("{sequential:?}");
        for expected in ["} 0 0 ", "} 0 1 ", "} 1 0 ", "Restart", "Drop"] {
            assert!(all.contains(expected), "no run has `{expected}`");
        }
    }
}

/// Fails on a datagram that differs in every execution.
#[data(Saved)]
struct Unrepeatable;

impl Program for Unrepeatable {
    type Input = Nothing;
    type Event = Result<String, String>;

    fn run(self, host: Host<Self>) {
        let socket = std::net::UdpSocket::bind("0.0.0.0:1").unwrap();
        if host.name() == "a" {
            socket.send_to(&crate::ffi::rdtsc().to_ne_bytes(), "b:1").unwrap();
        }
        socket.recv(&mut [0]).unwrap();
        host.emit(Err("received".into()));
    }
}

#[test]
fn a_failure_that_does_not_repeat_is_inconclusive() {
    let checked = crate::scenario(Unrepeatable, &["a", "b"]).simulate(5, 1);
    assert!(
        matches!(checked.verdict, splitbrain::Verdict::Inconclusive { .. }),
        "{}",
        checked.verdict
    );
}
