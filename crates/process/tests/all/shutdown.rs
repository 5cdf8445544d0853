//! `SIGTERM` finds bugs in the code that shuts a service down, which no crash runs.

use std::fs;
use std::time::Duration;

use splitbrain::simulate::SimulationConfig;
use splitbrain::{Faults, Nothing, Scenario, Units, Verdict, data};
use splitbrain_process::{Host, Process, Program};
use test_support::golden::pin_panic;
use tokio::signal::unix::{SignalKind, signal};

/// After a clean shutdown, the next process relies on a saved index.
#[data(Copy, Saved)]
enum Shutdown {
    DefaultAction,
    SavesThenMarks,
    MarksThenSaves,
}

impl Program for Shutdown {
    type Input = Nothing;
    type Event = Result<String, String>;

    #[tokio::main(flavor = "current_thread")]
    async fn run(self, host: Host<Self>) {
        if host.restarts() > 0 {
            let is_broken = fs::exists("/clean").unwrap() && !fs::exists("/index").unwrap();
            return host.emit(if is_broken { Err("no index".into()) } else { Ok("up".into()) });
        }
        let [first, second] = match self {
            Shutdown::DefaultAction => return std::future::pending().await,
            Shutdown::SavesThenMarks => ["/index", "/clean"],
            Shutdown::MarksThenSaves => ["/clean", "/index"],
        };
        signal(SignalKind::terminate()).unwrap().recv().await;
        fs::write(first, "").unwrap();
        tokio::time::sleep(Duration::from_millis(500)).await;
        fs::write(second, "").unwrap();
    }
}

fn scenario(shutdown: Shutdown) -> Scenario<Process<Shutdown>> {
    crate::scenario(shutdown, &["a"]).simulation(SimulationConfig::default().lasts(2.s(), 8.s()))
}

#[test]
fn a_shutdown_that_outlasts_the_grace_period_is_cut_off() {
    let crashes = Faults { crashes: 1, restarts: 1, ..Faults::NONE };
    scenario(Shutdown::MarksThenSaves).faults(crashes).explore().assert_holds();
    for (shutdown, grace_period, holds) in [
        (Shutdown::DefaultAction, 100.s(), true),
        (Shutdown::SavesThenMarks, 100.ms(), true),
        (Shutdown::MarksThenSaves, 5.s(), true),
        (Shutdown::MarksThenSaves, 100.ms(), false),
    ] {
        let mut scenario = scenario(shutdown);
        scenario.protocol.sigterm(&["a"], 2.s(), grace_period);
        for checked in [scenario.explore(), scenario.simulate(20, 1)] {
            if holds {
                checked.assert_holds();
            } else {
                checked.assert_violates("correct");
            }
        }
    }
}

#[test]
fn a_requested_fault_that_never_occurs_is_no_pass() {
    let vacuous = |goal: &str| Verdict::Vacuous { missing: vec![goal.to_string()] };
    let mut late = scenario(Shutdown::DefaultAction);
    // The program reports nothing before it restarts, so a monitor would make the check vacuous.
    late.goals.clear();
    late.invariants = vec![splitbrain::Invariant::node("plain", "It holds.", |_, _, _| Ok(()))];
    late.simulate(4, 1).assert_holds();
    let mut without_writes = late.clone();
    late.protocol.sigterm(&["a"], 1_000_000.s(), 1.s());
    assert_eq!(late.simulate(4, 1).verdict, vacuous("sigterm"));
    without_writes.protocol.disk_errors(1);
    assert_eq!(without_writes.simulate(4, 1).verdict, vacuous("disk-error"));
    assert_eq!(without_writes.explore().verdict, vacuous("disk-error"));
}

#[test]
fn bad_settings_are_refused() {
    for (hosts, until) in [(["b"], 1.s()), (["a"], 0.s())] {
        pin_panic(|| {
            drop(scenario(Shutdown::DefaultAction).protocol.sigterm(&hosts, until, 1.s()).clone())
        });
    }
}
