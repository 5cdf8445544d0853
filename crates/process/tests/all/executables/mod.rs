//! Executables as nodes. The programs in `tests/nodes` are built by the tests.

mod discovery;
mod files;
mod isolation;
mod loader;
mod refusals;
mod repeats;
mod replay;

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use splitbrain::invariants::interrupt::Interrupt;
use splitbrain::{NodeId, RawNode, data};
use splitbrain_process::executable::{Command, Failure, Streams};
use splitbrain_process::{Executable, Host, Output, Process, Program, Timer};
use test_support::deadline::TimedCommand;

const NODES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/nodes");

/// Runs an executable from its first input on, and emits its lines and its failure.
#[data(Saved)]
struct Piped(Executable);

impl Program for Piped {
    type Input = String;
    type Event = Result<String, Failure>;

    fn run(self, host: Host<Self>) {
        host.blocking_input();
        let line = |line: &[u8]| Some(Ok(String::from_utf8_lossy(line).into()));
        host.exec_with(&self.0, Streams::new().stdin(String::into_bytes).stdout(line).failure(Err))
    }
}

/// Returns the outputs of a command up to its exit, or why the check is inconclusive.
fn run(command: Command, inputs: &[&str]) -> Result<Vec<Output<Result<String, Failure>>>, String> {
    run_within(60, command, inputs)
}

/// Like [`run`], with a limit on the CPU time of a step.
fn run_within(
    cpu_seconds: u32,
    command: Command,
    inputs: &[&str],
) -> Result<Vec<Output<Result<String, Failure>>>, String> {
    const MAX_WAKEUPS: usize = 100;
    let mut process = Process::new(Piped(command.resolve().unwrap()), &["a"]);
    process.cpu_seconds(cpu_seconds).crash_points(0).late_deliveries(0);
    Interrupt::when(|| None).run(|| {
        let mut node = RawNode::new(process, NodeId(0), 1);
        let mut outputs = Vec::new();
        for input in [""].iter().chain(inputs) {
            outputs.extend(node.on_input(input.to_string()).events);
        }
        for _ in 0..MAX_WAKEUPS {
            if !node.state().is_running() {
                return outputs;
            }
            outputs.extend(node.on_timeout(Timer::Wake).events);
        }
        panic!("no exit after {outputs:?}")
    })
}

/// Returns the lines of a command that has to succeed.
fn stdout(command: Command) -> Vec<String> {
    let outputs = run(command, &[]).unwrap();
    let lines = outputs.iter().filter_map(|output| match output {
        Output::Event(line) => Some(line.clone().unwrap_or_else(|_| panic!("{outputs:?}"))),
        Output::Log(_) => None,
    });
    lines.collect()
}

fn shell(script: &str) -> Command {
    Command::new("sh").args(["-c", script])
}

fn python(script: &str) -> Command {
    Command::new("python3").args(["-S", "-c", script])
}

/// Runs a shell command on the real machine, and returns its lines.
fn on_linux(folder: &Path, script: &str) -> Vec<String> {
    let mut command = std::process::Command::new("sh");
    let output =
        command.args(["-ec", script]).env("NODES", NODES).current_dir(folder).output_in_time();
    let output = output.unwrap();
    assert!(output.status.success(), "{script}: {output:?}");
    String::from_utf8(output.stdout).unwrap().lines().map(String::from).collect()
}

fn write_script(path: &Path, text: &str) {
    fs::write(path, text).unwrap();
    fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
}
