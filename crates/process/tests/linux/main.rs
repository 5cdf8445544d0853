//! Compares the simulated kernel with Linux. Each C program in this folder runs on both.

#![cfg(supported)]

mod files;
mod memory;
mod net;
mod processes;

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown};
use std::os::unix::process::CommandExt;
use std::path::Path;

use splitbrain::invariants::interrupt::Interrupt;
use splitbrain::{NodeId, data};
use splitbrain_process::executable::{Command, Failure, Streams};
use splitbrain_process::{Executable, Host, Output, Process, Program, Timer};
use tempfile::TempDir;
use test_support::deadline::TimedCommand;

/// The user and the group of a host.
const USER: u32 = 1000;
const MAX_STEPS: usize = 10_000;

/// Runs an executable from its first input on, and emits its lines and its failure.
#[data(Saved)]
struct Printer(Executable);

impl Program for Printer {
    type Input = ();
    type Event = String;

    fn run(self, host: Host<Self>) {
        host.blocking_input();
        let line = |line: &[u8]| {
            // The first hash map of a thread calls `getrandom`, which must not reach the guest's kernel.
            let _ = std::hash::RandomState::new();
            Some(String::from_utf8_lossy(line).into())
        };
        let failure = |failure: Failure| format!("the program {failure}");
        host.exec_with(&self.0, Streams::new().stdout(line).failure(failure))
    }
}

/// Compiles `name.c`, and returns a folder that has only the result, `program`.
fn compile(name: &str) -> TempDir {
    let folder = TempDir::new().unwrap();
    let source = format!("{}/tests/linux/{name}.c", env!("CARGO_MANIFEST_DIR"));
    let mut cc = std::process::Command::new("cc");
    let output = cc
        .args([&source, "-pthread", "-lrt", "-o", "program"])
        .current_dir(&folder)
        .output_in_time()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    fs::set_permissions(folder.path().join("program"), Permissions::from_mode(0o755)).unwrap();
    folder
}

fn on_linux(folder: &Path) -> Vec<String> {
    let mut command = std::process::Command::new("./program");
    if folder.metadata().unwrap().uid() == 0 {
        chown(folder, Some(USER), Some(USER)).unwrap();
        command.uid(USER).gid(USER);
    }
    // In a group of its own, it cannot signal the tests.
    let output = command.current_dir(folder).process_group(0).output_in_time().unwrap();
    assert!(output.status.success(), "on Linux: {output:?}");
    String::from_utf8_lossy(&output.stdout).lines().map(String::from).collect()
}

/// Returns the lines of a command in a host, or why the check is inconclusive.
fn simulate(command: Command) -> Result<Vec<String>, String> {
    simulate_with_seed(command, 0)
}

fn simulate_with_seed(command: Command, seed: u32) -> Result<Vec<String>, String> {
    let mut process = Process::new(Printer(command.resolve().unwrap()), &["a"]);
    process.crash_points(0).late_deliveries(0);
    Interrupt::when(|| None).run(|| {
        let mut node = test_support::schedules::start(process, NodeId(0), 1, seed);
        let mut effects = node.on_input(());
        let mut lines = Vec::new();
        for _ in 0..MAX_STEPS {
            for output in effects.events {
                match output {
                    Output::Event(line) => lines.push(line),
                    Output::Log(line) => eprintln!("{line}"),
                }
            }
            if !node.state().is_running() {
                return lines;
            }
            let syncs = effects.timers.iter().any(|(timer, _)| *timer == Timer::Fsync);
            effects = node.on_timeout(if syncs { Timer::Fsync } else { Timer::Wake });
        }
        panic!("no exit after {lines:#?}")
    })
}

/// Runs `name.c` in a host only.
fn in_host(name: &str, arguments: &[&str]) -> Result<Vec<String>, String> {
    simulate(Command::new("./program").args(arguments.to_vec()).folder(compile(name).path()))
}

/// Checks that `name.c` prints the same in a host as on Linux, under several schedules.
#[track_caller]
fn compare(name: &str) {
    let folder = compile(name);
    let run =
        |seed| (seed, simulate_with_seed(Command::new("./program").folder(folder.path()), seed));
    let runs = Vec::from_iter(test_support::schedules::seeds(6).map(run));
    let real = on_linux(folder.path());
    assert!(!real.is_empty(), "{name}.c prints nothing");
    for (seed, simulated) in runs {
        let simulated = simulated.unwrap_or_else(|why| panic!("{name}.c with seed {seed}: {why}"));
        let pairs =
            (0..real.len().max(simulated.len())).map(|line| (real.get(line), simulated.get(line)));
        let differences = pairs.filter(|(real, simulated)| real != simulated);
        let report = String::from_iter(
            differences.map(|(real, host)| format!("Linux: {real:?}\n host: {host:?}\n")),
        );
        assert!(report.is_empty(), "{name}.c differs with seed {seed}:\n{report}");
    }
}
