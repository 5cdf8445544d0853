//! Bounded latency, shrinking long runs, and known violations.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream, UdpSocket};
use std::thread::sleep;
use std::time::Duration;

use splitbrain::engine::NoObserver;
use splitbrain::internal::RuntimeProfile;
use splitbrain::shrink::{Effort, Origin, shrink, shrink_run};
use splitbrain::simulate::{Fault, FaultKinds, Plan, SimulationConfig, StallKind, record, run};
use splitbrain::testing::SimulationOptions;
use splitbrain::{Invariant, NodeId, Nothing, Observed, Scenario, Units, Verdict, data, violated};
use splitbrain_process::{Host, Output, Process, Program};

const SERVER: NodeId = NodeId(0);
const INTERVAL: Duration = Duration::from_millis(100);
const MAX_LATENCY_MS: u64 = 5;

/// A server that answers each connection with its number of restarts, and what its client reports.
#[data(Copy, Saved)]
enum Reports {
    Restarts,
    SlowAnswers,
    /// Only progress, which ends at the first restart.
    Progress,
    /// One of two errors, or none, at random.
    RandomErrors,
}

impl Program for Reports {
    type Input = Nothing;
    type Event = Result<String, String>;

    #[allow(clippy::disallowed_types, reason = "in a node, `Instant` reads the virtual clock")]
    fn run(self, host: Host<Self>) {
        let mut byte = [0];
        if host.id() == SERVER {
            for stream in TcpListener::bind("0.0.0.0:80").unwrap().incoming() {
                let _ = stream.unwrap().write_all(&[host.restarts() as u8]);
            }
        } else if self == Reports::RandomErrors {
            std::fs::File::open("/dev/urandom").unwrap().read_exact(&mut byte).unwrap();
            return host.emit(match byte[0] % 4 {
                code @ 0..2 => Err(format!("error {code}")),
                _ => Ok(String::new()),
            });
        }
        loop {
            sleep(INTERVAL);
            let start = std::time::Instant::now();
            let _ = TcpStream::connect("server:80").and_then(|mut stream| stream.read(&mut byte));
            let is_slow = start.elapsed() > Duration::from_millis(2 * MAX_LATENCY_MS + 1);
            match (self, byte) {
                (Reports::SlowAnswers, _) if is_slow => host.emit(Err("slow".into())),
                (_, [0]) => host.emit(Ok(String::new())),
                (Reports::Restarts, _) => host.emit(Err("restarted".into())),
                _ => sleep(INTERVAL),
            }
        }
    }
}

fn scenario(reports: Reports, kinds: FaultKinds) -> Scenario<Process<Reports>> {
    crate::scenario(reports, &["server", "client"])
        .may_crash([SERVER])
        .simulation(SimulationConfig::default().lasts(2.s(), 2.s()).fault_kinds(kinds))
}

/// A run in which only one of many faults matters.
fn late_crash() -> Origin {
    let plan = Plan::fault_free(10.s())
        .flapping(1.s(), Fault::Isolate(SERVER), [100.ms(), 900.ms()], 6)
        .fault(8.s(), 10.ms(), Fault::Crash(SERVER));
    Origin { seed: 1, run: 0, plan }
}

#[test]
fn a_latency_bound_covers_spikes_slow_links_and_topologies() {
    let kinds = FaultKinds { slow: true, networks: true, ..FaultKinds::NONE };
    let mut scenario = scenario(Reports::SlowAnswers, kinds);
    scenario.protocol.crash_points(0);
    let options = SimulationOptions::new(20, 1).shrink_tries(0);
    let slow =
        Plan::fault_free(1.s()).fault(0.s(), 1.s(), Fault::SlowNode { node: SERVER, times: 50 });
    let unbounded = scenario.simulate_using(&options);
    unbounded.assert_violates("correct");
    assert!(run(&scenario, &slow, 1).violation.is_some());

    scenario.protocol.network_latency(MAX_LATENCY_MS.ms());
    let bounded = scenario.simulate_using(&options);
    bounded.assert_holds();
    assert_eq!(run(&scenario, &slow, 1).violation, None);
    assert_eq!(bounded.facts().bounds.len(), unbounded.facts().bounds.len() + 1);
}

#[test]
fn a_long_trace_shrinks_in_few_attempts_with_or_without_its_plan() {
    let scenario = scenario(Reports::Restarts, FaultKinds::ALL);
    let origin = late_crash();
    let (_, trace) = record(&scenario, &origin.plan, (origin.seed, origin.run), None);
    assert!(trace.len() > 500, "{} steps", trace.len());
    let effort = Effort { tries: 80, states: 1, runs: 0 };
    for origin in [Some(&origin), None] {
        let [first, second] = [(); 2].map(|()| {
            shrink(&scenario, &trace, "correct", origin, effort, &mut NoObserver).unwrap()
        });
        assert!(first.trace.len() <= 20, "{:?}", first.stages);
        assert_eq!(first.trace, second.trace);
        let resimulated = first.stages.iter().find(|(stage, ..)| *stage == "fault plan");
        assert_eq!(resimulated.is_some_and(|(.., steps)| *steps <= 100), origin.is_some());
    }
}

#[test]
fn a_stalled_run_keeps_only_its_cause() {
    let mut scenario = scenario(Reports::Progress, FaultKinds::ALL);
    scenario.simulation_config_mut().progress = Some(crate::progress());
    let effort = Effort { tries: 8, ..Effort::default() };
    let shrunk = shrink_run(&scenario, &late_crash(), "progress", effort, &mut NoObserver).unwrap();
    let faults = Vec::from_iter(shrunk.run.plan.faults.iter().map(|timed| &timed.fault));
    assert_eq!(faults, [&Fault::Crash(SERVER)]);
    assert_eq!(shrunk.run.later, StallKind::Stuck);
    assert!(shrunk.tries <= effort.tries && shrunk.run.plan.stormy < 5.s());
}

#[test]
fn a_known_violation_hides_neither_itself_nor_a_similar_one() {
    let scenario = scenario(Reports::RandomErrors, FaultKinds::NONE);
    let known =
        |text| SimulationOptions::new(20, 1).shrink_tries(0).known_violation("correct", text);
    for (text, other) in [("error 0", "error 1"), ("error 1", "error 0")] {
        let checked = scenario.simulate_using(&known(text).shrink_tries(50));
        assert_eq!(checked.assert_violates("correct").reason, other);
    }
    let checked = scenario.simulate_using(&known("error"));
    checked.assert_holds_except_known();
    assert!(matches!(checked.verdict, Verdict::Violated { .. }));
    assert_eq!(checked.covered.runs, 20);
}

#[test]
#[should_panic = "inconclusive"]
fn a_known_violation_that_ends_every_run_is_no_pass() {
    let mut scenario = scenario(Reports::Progress, FaultKinds::NONE);
    scenario.simulation_config_mut().progress =
        Some(splitbrain::Goal::event("never", "Nothing.", |_| false));
    let options = SimulationOptions::new(2, 1).known_violation("never", "");
    scenario.simulate_using(&options).assert_holds_except_known();
}

#[test]
fn a_known_violation_does_not_hide_another_in_the_same_step() {
    let scenario = scenario(Reports::RandomErrors, FaultKinds::NONE).invariant(Invariant::history(
        "second",
        "No errors.",
        (),
        |(), observed| match observed {
            Observed::Event { event: Output::Event(Err(_)), .. } => violated("an error"),
            _ => Ok(()),
        },
    ));
    let options = SimulationOptions::new(20, 1).known_violation("correct", "");
    scenario.simulate_using(&options).assert_violates("second");
}

/// One node sends a datagram after a second. The other reports its time unless it is punctual.
#[data(Saved)]
struct Deadline;

impl Program for Deadline {
    type Input = Nothing;
    type Event = Result<String, String>;

    #[allow(clippy::disallowed_types, reason = "in a node, `Instant` reads the virtual clock")]
    fn run(self, host: Host<Self>) {
        let socket = UdpSocket::bind("0.0.0.0:1").unwrap();
        let start = std::time::Instant::now();
        if host.name() == "a" {
            sleep(Duration::from_secs(1));
            socket.send_to(b"!", "b:1").unwrap();
        }
        socket.recv(&mut [0]).unwrap();
        if let millis @ (..1000 | 1050..) = start.elapsed().as_millis() {
            host.emit(Err(millis.to_string()));
        }
    }
}

#[test]
fn shrinking_does_not_deliver_a_late_message_before_it_was_sent() {
    let checked = crate::scenario(Deadline, &["a", "b"]).simulate(50, 1);
    assert!(checked.assert_violates("correct").reason.parse::<u64>().unwrap() >= 1050);
}

#[test]
fn a_failover_run_without_the_steps_for_an_outage_is_inconclusive() {
    /// Pings its peer. Its only paced runs are failover runs.
    #[data(Saved)]
    struct Pings;

    impl Program for Pings {
        type Input = Nothing;
        type Event = Result<String, String>;

        fn run(self, host: Host<Self>) {
            let socket = UdpSocket::bind("0.0.0.0:80").unwrap();
            loop {
                sleep(INTERVAL);
                let _ = socket.send_to(&[0], ["client:80", "server:80"][host.id().index()]);
                host.emit(Ok(String::new()));
            }
        }

        fn tune(profile: &mut RuntimeProfile) {
            (profile.paced_runs, profile.longest_fault) = (Some(0), Some(20.s()));
        }
    }

    let kinds = FaultKinds { pauses: true, ..FaultKinds::NONE };
    let config = SimulationConfig::default().lasts(1.s(), 1.s()).fault_kinds(kinds);
    let mut scenario = crate::scenario(Pings, &["server", "client"]).simulation(config);
    let options = SimulationOptions::new(1, 1);
    scenario.simulate_using(&options).assert_holds();
    scenario.simulation_config_mut().steps = 400;
    let verdict = scenario.simulate_using(&options).verdict.to_string();
    assert!(verdict.contains("1 failover run had too many steps"), "{verdict}");
}
