//! A server in each language and a linked client give the same trace each time.

use std::io::Read;
use std::net::TcpStream;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use splitbrain::simulate::{SimulationConfig, plan_of, record};
use splitbrain::{Nothing, Units, data};
use splitbrain_process::executable::Command;
use splitbrain_process::{Executable, Host, Program};
use tempfile::tempdir;

use super::{NODES, on_linux};

#[data(Saved)]
struct Mixed(Executable);

impl Program for Mixed {
    type Input = Nothing;
    type Event = Result<String, String>;

    fn run(self, host: Host<Self>) {
        if host.name() == "server" {
            host.exec(&self.0);
        }
        let mut text = String::new();
        for _ in 0..2 {
            std::thread::sleep(Duration::from_millis(200));
            TcpStream::connect("server:7000").unwrap().read_to_string(&mut text).unwrap();
        }
        // A violation ends the run, and puts the answers into its outcome.
        host.emit(Err(text));
    }
}

/// Makes half of the repeats on one thread, and the others on two.
fn assert_repeats(command: &Command, repeats: u64, snapshots: u8) {
    let trace = |seed| {
        // Steps of different resolutions share no cache and no snapshot.
        let program = Mixed(command.clone().resolve().unwrap());
        let mut scenario = crate::scenario(program, &["server", "client"])
            .simulation(SimulationConfig::default().lasts(10.s(), 10.s()));
        scenario.protocol.snapshots(snapshots);
        let mut plan = plan_of(&scenario, 1, 0);
        plan.stormy = 60.s();
        plan.faults.clear();
        let (outcome, steps) = record(&scenario, &plan, (seed, 0), None);
        let violation = outcome.violation.unwrap_or_else(|| panic!("no answers: {steps:?}"));
        assert_eq!(violation.invariant, "correct", "{violation:?}");
        (violation.reason, steps)
    };
    let first = trace(1);
    assert_ne!(trace(2).0, first.0);
    for threads in [1, 2] {
        let started = AtomicU64::new(0);
        let repeat = || {
            while started.fetch_add(1, Relaxed) < repeats / 2 {
                assert_eq!(trace(1), first);
            }
        };
        std::thread::scope(|scope| (0..threads).for_each(|_| drop(scope.spawn(repeat))));
    }
}

#[test]
fn python_repeats_with_and_without_snapshots() {
    let command = Command::new("python3").args(["-S", "noisy.py"]).folder(NODES);
    assert_repeats(&command, crate::effort(4, 100), 0);
    assert_repeats(&command, 4, 2);
}

#[test]
#[ignore = "needs Go"]
fn go_repeats() {
    let folder = tempdir().unwrap();
    on_linux(folder.path(), r#"CGO_ENABLED=0 go build "$NODES/noisy.go""#);
    assert_repeats(&Command::new("./noisy").folder(folder.path()), 100, 0);
}

#[test]
#[ignore = "needs Go"]
fn a_spinning_thread_of_go_yields_at_the_same_point_each_time() {
    let folder = tempdir().unwrap();
    on_linux(folder.path(), r#"CGO_ENABLED=0 go build "$NODES/spinning.go""#);
    for snapshots in [0, 2] {
        assert_repeats(&Command::new("./spinning").folder(folder.path()), 6, snapshots);
    }
}

#[test]
#[ignore = "needs Node.js"]
fn node_js_repeats() {
    assert_repeats(&Command::new("node").arg("noisy.js").folder(NODES), 100, 0);
}

#[test]
#[ignore = "needs a JDK"]
fn java_repeats() {
    let folder = tempdir().unwrap();
    on_linux(folder.path(), r#"javac -d . "$NODES/Noisy.java""#);
    assert_repeats(&Command::new("java").arg("Noisy").folder(folder.path()), 100, 0);
}
