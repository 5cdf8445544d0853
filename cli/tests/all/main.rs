//! The tests of the command line, in one program so that the models are linked once.

mod agreement;
mod assumptions;
mod browser;
mod campaigns;
mod charts;
mod completions;
mod conformance;
mod databases;
#[cfg(all(target_os = "linux", target_env = "gnu"))]
mod disk;
mod docs;
mod exit_codes;
mod flags;
mod http;
mod invalid_models;
mod isolation;
mod large;
mod linearize;
mod live;
mod long_runs;
#[path = "../../examples/toy/model.rs"]
mod model;
mod numbers;
mod paced;
mod packages;
mod page_requests;
mod parameters;
mod pictures;
mod play;
mod process;
mod readers;
mod recorded;
mod ruled_out;
mod saved;
mod scenarios;
mod shards;
mod summaries;
mod toy;
mod toy_variant;
mod turns;
mod typed_input;
mod undecided;
mod units;
mod views;
mod warnings;

use std::path::Path;
use std::process::{Command, Output, Stdio};

use splitbrain::catalog::Catalog;
use test_support::deadline::TimedCommand;

const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

/// The exit code, standard output and standard error of a command.
type CommandOutput = (u8, String, String);

/// Runs a command on `catalog`, in this process.
fn run_cli(name: &'static str, catalog: &Catalog, arguments: &str) -> CommandOutput {
    let (mut out, mut err) = (Vec::new(), Vec::new());
    let args = [name].into_iter().chain(arguments.split_whitespace()).map(String::from);
    let code = splitbrain_cli::run_with_args(name, "1.2.3", catalog, args, &mut out, &mut err);
    let text = |bytes| String::from_utf8(bytes).expect("text");
    (code, without_colours(&text(out)), text(err))
}

/// Removes the colours that a report has if the tests run in a terminal.
fn without_colours(text: &str) -> String {
    let mut parts = text.split("\x1b[");
    let first = parts.next().unwrap_or_default().to_string();
    parts.fold(first, |plain, part| plain + part.split_once('m').expect("a colour").1)
}

/// Runs a command. `DIR` stands for `dir`, in both the arguments and the output.
fn run_cli_in(dir: &Path, name: &'static str, catalog: &Catalog, arguments: &str) -> CommandOutput {
    let dir = test_support::files::with_slashes(dir);
    let (code, out, err) = run_cli(name, catalog, &arguments.replace("DIR", &dir));
    (code, out.replace(&dir, "DIR"), err.replace(&dir, "DIR"))
}

/// Runs a command on the toy model.
fn toy(arguments: &str) -> CommandOutput {
    run_cli("toy", &Catalog::new().with(model::LockModel), arguments)
}

/// The same, with `DIR` for a folder.
fn toy_in(dir: &Path, arguments: &str) -> CommandOutput {
    run_cli_in(dir, "toy", &Catalog::new().with(model::LockModel), arguments)
}

/// Removes the one line by which a merged campaign differs from an uninterrupted one.
fn as_uninterrupted(output: CommandOutput) -> CommandOutput {
    let (code, out, err) = output;
    (code, out, err.replace(include_str!("../goldens/merged-note.txt"), ""))
}

/// Runs a command on the bundled models, with `DIR` for a folder.
fn splitbrain_in(dir: &Path, arguments: &str) -> CommandOutput {
    run_cli_in(dir, "splitbrain", &splitbrain_cli::inside::catalog(), arguments)
}

/// Runs a command that needs no model, with `DIR` for a folder.
fn without_models(dir: &Path, arguments: &str) -> CommandOutput {
    run_cli_in(dir, "splitbrain", &Catalog::new(), arguments)
}

/// Prepares to run the binary in the repository's root, with its output captured.
fn binary(arguments: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_splitbrain"));
    command.args(arguments.split_whitespace()).env_remove("RUST_LOG").current_dir(REPOSITORY);
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

/// Decodes the output of a process that has exited by itself.
fn decode(output: std::io::Result<Output>) -> CommandOutput {
    let output = output.expect("the program runs");
    let text = |bytes| String::from_utf8(bytes).expect("text");
    let code = output.status.code().expect("it ends by itself");
    (code as u8, text(output.stdout), text(output.stderr))
}

/// Runs the binary in the repository's root.
fn splitbrain(arguments: &str) -> CommandOutput {
    decode(binary(arguments).output_in_time())
}

/// Runs a shell script in `dir`. `$0` is the binary.
#[cfg(unix)]
fn run_script(dir: &Path, script: &str) -> CommandOutput {
    let arguments = ["-c", script, env!("CARGO_BIN_EXE_splitbrain")];
    decode(
        Command::new("sh").args(arguments).env_remove("RUST_LOG").current_dir(dir).output_in_time(),
    )
}

#[track_caller]
fn parse_json(text: &str) -> serde_json::Value {
    serde_json::from_str(text).expect(text)
}

/// Returns the arguments of each `program subcommand` that a report suggests, subcommand included.
fn suggested<'a>(report: &'a str, program: &str, subcommand: &str) -> Vec<&'a str> {
    let rows = report.lines().filter_map(|line| line.split_once(&format!("  {program} ")));
    rows.map(|(_, command)| command).filter(|command| command.starts_with(subcommand)).collect()
}

/// Pins and returns the line by which a search of `raft` reports that it resumes. Progress lines,
/// which have a rate, may precede it.
#[track_caller]
fn pin_resumed(stderr: &str) -> &str {
    let line = stderr
        .lines()
        .find(|line| line.starts_with("raft ") && !line.contains("/s"))
        .expect(stderr);
    test_support::golden::pin_masked(line);
    line
}
