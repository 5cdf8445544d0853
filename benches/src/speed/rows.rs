//! The simulator's workloads, and the code that times them.

use std::fmt::Write;

use splitbrain::simulate::{Fault, Latency, Outcome, Plan, TimedFault, Workload, run};
use splitbrain::{NodeId, Protocol, Scenario, Span};

use super::{gossip, rafts, toys};
use crate::measure::thread_time;

/// A workload.
pub struct Row {
    /// The name, such as `R1`.
    pub name: &'static str,
    /// A short description.
    pub about: &'static str,
    /// The unit that is counted: messages or runs.
    pub unit: &'static str,
    /// Runs the workload once with a seed, and returns the number of units.
    run: fn(u64) -> u64,
}

/// Every workload.
const ROWS: &[Row] = &[
    Row {
        name: "P1",
        about: "ping-pong over 1 ms",
        unit: "messages",
        run: |seed| {
            let plan = fault_free(Span::seconds(1_000), Latency::Constant(Span::millis(1)));
            messages(&toys::ping_pong(), &plan, seed)
        },
    },
    Row {
        name: "R1",
        about: "Raft, 5 servers, elections 1.5-3 s, 100 commands/s, 300 s",
        unit: "messages",
        run: |seed| {
            let timing = rafts::timing(Span::millis(1_500), Span::seconds(3), Span::millis(500));
            let plan = commands(Span::seconds(300), 10, Span::millis(100));
            messages(&rafts::cluster("r1", 5, timing), &plan, seed)
        },
    },
    Row {
        name: "R2",
        about: "Raft, 5 servers, elections 150-300 ms, no commands, 300 s",
        unit: "messages",
        run: |seed| {
            let timing = rafts::timing(Span::millis(150), Span::millis(300), Span::millis(50));
            let plan = fault_free(Span::seconds(300), LINKS);
            messages(&rafts::cluster("r2", 5, timing), &plan, seed)
        },
    },
    Row {
        name: "R3",
        about: "Raft, 5 servers, heartbeats 10 ms, 1,000 commands/s, 30 s",
        unit: "messages",
        run: |seed| {
            let timing = rafts::timing(Span::millis(150), Span::millis(300), Span::millis(10));
            let plan = commands(Span::seconds(30), 10, Span::millis(10));
            messages(&rafts::cluster("r3", 5, timing), &plan, seed)
        },
    },
    Row {
        name: "F1",
        about: "Raft, 3 servers, 100 ms links, partitions, a command every 50 ms, 60 s",
        unit: "runs",
        run: |seed| {
            let timing = rafts::timing(Span::millis(1_500), Span::seconds(3), Span::millis(500));
            let scenario = rafts::cluster("f1", 3, timing);
            let runs = 20;
            (0..runs).for_each(|run| {
                let plan = partitions(Span::seconds(60), seed * runs + run);
                messages(&scenario, &plan, run);
            });
            runs
        },
    },
    Row {
        name: "C1",
        about: "store, 10 replicas, 100 counters, gossip every 100-200 ms, 100 writes/s, 65 s",
        unit: "messages",
        run: |seed| {
            let plan = commands(Span::seconds(65), 10, Span::millis(100));
            messages(&gossip::counters(10, 100), &plan, seed)
        },
    },
    Row {
        name: "S2",
        about: "SWIM, 50 members, probes every 400-500 ms, 300 s",
        unit: "messages",
        run: |seed| messages(&gossip::members(50), &fault_free(Span::seconds(300), LINKS), seed),
    },
    Row {
        name: "W2",
        about: "a leader sends heartbeats to 4 followers every 50 ms, they respond, 300 s",
        unit: "messages",
        run: |seed| {
            let latency = Latency::Uniform { least: Span::millis(1), most: Span::millis(5) };
            messages(&toys::heartbeats(), &fault_free(Span::seconds(300), latency), seed)
        },
    },
];

/// The default link latency.
const LINKS: Latency = Latency::Constant(Span::micros(600));

/// Returns a plan without faults or clients.
fn fault_free(duration: Span, latency: Latency) -> Plan {
    Plan {
        latency,
        workload: Workload {
            clients: 0,
            think: Span::seconds(1),
            gives_up: 0,
            ..Workload::default()
        },
        ..Plan::fault_free(duration)
    }
}

/// Returns a plan with `clients` clients, which wait `think` on average between requests.
fn commands(duration: Span, clients: u8, think: Span) -> Plan {
    Plan {
        workload: Workload { clients, think, gives_up: 0, ..Workload::default() },
        ..fault_free(duration, LINKS)
    }
}

/// Returns a plan that isolates one of three servers for 2 s, every 1.5 s. `number` picks the
/// order.
fn partitions(duration: Span, number: u64) -> Plan {
    let interval = Span::millis(1_500);
    let outage = Span::seconds(2);
    let count = duration.as_micros() / interval.as_micros();
    let faults = (1..count).map(|k| TimedFault {
        at: interval * k,
        lasts: outage,
        fault: Fault::Isolate(NodeId(((number + k * k) % 3) as u8)),
    });
    let workload =
        Workload { clients: 3, think: Span::millis(150), gives_up: 0, ..Workload::default() };
    let latency = Latency::Constant(Span::millis(100));
    Plan { workload, faults: faults.collect(), ..fault_free(duration, latency) }
}

/// Simulates one run, and returns the number of messages delivered.
fn messages<P: Protocol>(scenario: &Scenario<P>, plan: &Plan, seed: u64) -> u64 {
    let Outcome { violation, tally, .. } = run(scenario, plan, seed);
    assert_eq!(violation, None, "{} holds", scenario.name);
    tally.delivered
}

/// The number of samples per workload.
const SAMPLES: usize = 5;
/// The minimum CPU seconds per sample. A short workload is repeated until it reaches this.
const MIN_SAMPLE_SECONDS: f64 = 0.25;

/// Measures the workloads whose names start with one of `prefixes`, or all if it is empty. Each figure
/// is the median of several samples, after one warm-up run.
pub fn table(prefixes: &[String]) -> String {
    let mut page = String::from("| workload | description | per second |\n|---|---|---|\n");
    for row in select(prefixes) {
        (row.run)(0);
        let mut speeds: Vec<f64> = (1..=SAMPLES)
            .map(|sample| {
                let before = thread_time();
                let mut done = 0;
                let mut elapsed = 0.0;
                for seed in (sample as u64..).step_by(SAMPLES) {
                    done += (row.run)(seed);
                    elapsed = thread_time() - before;
                    if elapsed >= MIN_SAMPLE_SECONDS {
                        break;
                    }
                }
                done as f64 / elapsed
            })
            .collect();
        speeds.sort_by(f64::total_cmp);
        let speed = speeds[speeds.len() / 2];
        let Row { name, about, unit, .. } = row;
        let _ = writeln!(page, "| {name} | {about} | {speed:.0} {unit} |");
    }
    page
}

/// Runs each selected workload once, so that every call executes the same instructions.
pub fn once(prefixes: &[String]) -> String {
    select(prefixes).map(|row| format!("{}: {} {}\n", row.name, (row.run)(0), row.unit)).collect()
}

fn select(prefixes: &[String]) -> impl Iterator<Item = &'static Row> {
    ROWS.iter().filter(|row| {
        prefixes.is_empty() || prefixes.iter().any(|prefix| row.name.starts_with(prefix))
    })
}
