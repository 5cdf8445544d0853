//! Primary and backup: how long an update takes by mode, and what a failover may lose.
//! `cargo run --example failover`

mod common;

use common::{build, trace_to_goal};
use splitbrain::engine::NoObserver;
use splitbrain::explain::render;
use splitbrain::explore::{Limits, explore};
use splitbrain::simulate::{Latency, Plan, SimulationConfig, Workload, run};
use splitbrain::{Goal, Observed, Span, Units};
use splitbrain_models::primary_backup::{Event, PrimaryBackup, PrimaryBackupModel};

const LATENCY: &str = "\
LATENCY BY MODE

There are a primary and two backups. A message takes 2 ms plus an exponential delay with a mean
of 8 ms. Each row has 1,000 updates, measured from when the primary accepts them:

                        median     1 in 10 takes     1 in 100 takes";

const LATENCY_NOTES: &str = "\
A synchronous primary waits for the slower of two round trips, a semi-synchronous one for one of
them, an asynchronous one for none.
";

const LOST: &str = "\
WHAT ASYNCHRONOUS REPLICATION LOSES

This is a shortest trace in which an acknowledged update is lost. No node crashes and no message
is lost: the view service wrongly suspects n1, which is only slow.
";

const FENCED: &str = "\
WHAT FENCES AN OLD PRIMARY

A synchronous primary cannot lose updates that way, because its backup is in a newer view and
rejects them. Queries need the same protection. This is what happens if the primary answers them
without asking its backup:
";

fn main() -> Result<(), String> {
    println!("{LATENCY}");
    for (name, mode) in [("synchronous", 0), ("semi-synchronous", 1), ("asynchronous", 2)] {
        let mut latencies: Vec<u64> =
            (0..1_000).map(|seed| latency(mode, seed)).collect::<Result<_, _>>()?;
        latencies.sort_unstable();
        let [median, p90, p99] = [500, 900, 990].map(|index| millis(latencies[index]));
        println!("  {name:<18} {median:>8} ms {p90:>14} ms {p99:>15} ms");
    }
    println!("\n{LATENCY_NOTES}\n{LOST}");
    let asynchronous = build(&PrimaryBackupModel, "async", None, &[("backups", 1)])?;
    let trace = trace_to_goal(&asynchronous, "answered-and-lost")?;
    println!("{}\n{FENCED}", trace.to_text());
    let buggy = build(&PrimaryBackupModel, "failover", Some("old-primary-reads"), &[])?;
    let report = explore(&buggy, &Limits::default(), &mut NoObserver)?;
    let first = report.found.first().ok_or("the bug was not found")?;
    println!("{}", render(&buggy, &first.trace, Some("linearizability")).to_text());
    Ok(())
}

/// Returns the latency of an update in microseconds. The same seed gives the same run, which ends
/// at its goal, so it is run once to the request and once to the response.
fn latency(mode: u64, seed: u64) -> Result<u64, String> {
    let plan = Plan {
        latency: Latency::Exponential { least: 2.ms(), rest: 8.ms() },
        workload: Workload { clients: 1, think: 10.ms(), gives_up: 0, ..Workload::default() },
        ..Plan::fault_free(Span::ZERO)
    };
    let settings = [("mode", mode), ("backups", 2), ("updates", 1), ("queries", 0)];
    let mut fault_free = build(&PrimaryBackupModel, "small", None, &settings)?;
    let mut time_to = |goal: Goal<PrimaryBackup>| {
        *fault_free.simulation_config_mut() =
            SimulationConfig::default().lasts(Span::ZERO, 60.s()).progress(goal);
        run(&fault_free, &plan, seed).lasted.as_micros()
    };
    let requested = Goal::seen("asked", "An update is requested.", |_, observed| {
        matches!(observed, Observed::Input { .. })
    });
    let answered = Goal::event("answered", "An update is answered.", |event| {
        matches!(event, Event::Updated { .. })
    });
    Ok(time_to(answered) - time_to(requested))
}

/// Formats microseconds as milliseconds with one decimal, rounded down.
fn millis(micros: u64) -> String {
    format!("{}.{}", micros / 1_000, micros / 100 % 10)
}
