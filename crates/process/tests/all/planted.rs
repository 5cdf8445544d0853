//! Planted bugs are found by both engines, shrunk, and replayed in a fresh process.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::time::Duration;

use splitbrain::settings::TimerBound;
use splitbrain::simulate::SimulationConfig;
use splitbrain::testing::{CheckOptions, assert_fixed, assert_fixed_with, assert_reproduces};
use splitbrain::{Faults, Invariant, NodeId, Nothing, Observed, Scenario, Units, data, violated};
use splitbrain_process::{Host, Output, Process, Program};
use test_support::deadline::TimedCommand;

#[data(Copy, Saved)]
enum Bug {
    NoFileSync,
    NoDirectorySync,
    WritesInPlace,
}

/// A server that hands out tickets, and keeps the last number in a file.
#[data(Copy, Saved)]
struct Tickets(Option<Bug>);

impl Tickets {
    fn store(self, number: u32) -> std::io::Result<()> {
        let path = if self.0 == Some(Bug::WritesInPlace) { "/last" } else { "/next" };
        let mut file = File::create(path)?;
        file.write_all(format!("{number:02}").as_bytes())?;
        if self.0 != Some(Bug::NoFileSync) {
            file.sync_all()?;
        }
        fs::rename(path, "/last")?;
        if self.0 != Some(Bug::NoDirectorySync) {
            File::open("/")?.sync_all()?;
        }
        Ok(())
    }
}

impl Program for Tickets {
    type Input = Nothing;
    type Event = u32;

    fn run(self, host: Host<Self>) {
        if host.name() == "server" {
            let mut last = fs::read_to_string("/last").map_or(0, |it| it.parse().unwrap_or(0));
            for stream in TcpListener::bind("0.0.0.0:80").unwrap().incoming() {
                last += 1;
                self.store(last).unwrap();
                println!("issued {last}");
                let _ = writeln!(stream.unwrap(), "{last}");
            }
        }
        loop {
            let mut line = String::new();
            if let Ok(stream) = TcpStream::connect("server:80") {
                stream.set_read_timeout(Some(Duration::from_secs(1))).unwrap();
                let _ = BufReader::new(stream).read_line(&mut line);
            }
            if let Some(number) = line.strip_suffix('\n') {
                host.emit(number.parse().unwrap());
            }
            std::thread::sleep(Duration::from_millis(200));
        }
    }
}

fn tickets(bug: Option<Bug>) -> Scenario<Process<Tickets>> {
    let durable = |highest: &mut u32, observed: &Observed<'_, Process<Tickets>>| {
        match observed {
            Observed::Event { event: Output::Event(number), .. } => *highest = *number.max(highest),
            Observed::Restart { state, .. } => {
                let text = String::from_utf8_lossy(state.file("/last").unwrap_or_default());
                if text.parse().unwrap_or(0) < *highest {
                    return violated("a ticket that was issued is forgotten");
                }
            }
            _ => {}
        }
        Ok(())
    };
    let mut scenario = Process::scenario("tickets", Tickets(bug), &["server", "client"])
        .timer("timeouts", |_| true, TimerBound::Times(1))
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .may_crash([NodeId(0)])
        .invariant(Invariant::history("kept", "Issued tickets survive a crash.", 0, durable))
        .simulation(SimulationConfig::default().lasts(3.s(), 100.ms()));
    scenario.protocol.late_deliveries(0);
    scenario
}

#[test]
fn the_correct_server_holds() {
    tickets(None).explore().assert_holds();
    tickets(None).simulate(crate::effort(100, 1000), 1).assert_holds();
}

#[test]
fn each_bug_is_found_shrunk_and_replayed_in_a_fresh_process() {
    let dir = tempfile::tempdir().unwrap();
    for (bug, shortest) in
        [(Bug::NoFileSync, 6), (Bug::NoDirectorySync, 6), (Bug::WritesInPlace, 9)]
    {
        let scenario = tickets(Some(bug));
        for (engine, checked) in
            [("search", scenario.explore()), ("run", scenario.simulate(2000, 1))]
        {
            let (file, text) = (checked.assert_violates("kept"), crate::rendered_steps(&checked));
            assert_eq!(file.length(), shortest, "{bug:?} by {engine}:\n{text}");
            assert!(text.contains(r#"log "issued 1""#) && text.contains(r#""1\n""#), "{text}");
            let expected = ["(choosing a power failure)", "(choosing to lose "];
            assert!(
                bug == Bug::WritesInPlace || expected.iter().all(|it| text.contains(it)),
                "{text}"
            );
            assert!(!text.contains("choosing ["), "{text}");
            file.save(&dir.path().join(format!("{bug:?}-{engine}.json"))).unwrap();
        }
    }
    let output =
        crate::child("planted::replays").env("FOLDER", dir.path()).output_in_time().unwrap();
    assert!(String::from_utf8_lossy(&output.stdout).contains("1 passed"), "{output:?}");
}

#[test]
#[ignore = "slow"]
fn a_fix_is_proved_in_a_small_scenario_and_a_large_one_gives_up_early() {
    let dir = tempfile::tempdir().unwrap();
    let checked = tickets(Some(Bug::NoFileSync)).explore();
    checked.assert_violates("kept").save(&dir.path().join("bug.json")).unwrap();
    assert_fixed(&dir, &[tickets(None)]);
    let large = tickets(None).faults(Faults { crashes: 9, restarts: 9, ..Faults::NONE });
    let check = || assert_fixed_with(&dir, &[large], CheckOptions::new().budget(0.01));
    let panic = std::panic::catch_unwind(std::panic::AssertUnwindSafe(check)).unwrap_err();
    let message = panic.downcast_ref::<String>().unwrap();
    assert!(message.contains("20000 states") && message.contains("accept_sample"), "{message}");
}

#[test]
#[ignore = "run by `each_bug_is_found_shrunk_and_replayed_in_a_fresh_process`"]
fn replays() {
    assert_reproduces(std::env::var_os("FOLDER").expect("FOLDER is set"), &[tickets(None)]);
}
