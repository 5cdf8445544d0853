//! The tests of the command line, in one program so that the models are linked once.
//! `THOROUGH=1` adds the expensive cases.

mod browser;
mod campaigns;
mod charts;
mod completions;
mod conformance;
mod databases;
#[cfg(all(target_os = "linux", target_env = "gnu"))]
mod disk;
mod docs;
#[path = "../../../tests/each.rs"]
mod each;
mod exit_codes;
#[path = "../../../tests/golden.rs"]
mod golden;
mod guided;
mod invalid_models;
mod isolation;
mod large;
mod linearize;
mod long_runs;
#[path = "../../examples/toy/model.rs"]
mod model;
mod numbers;
mod old_names;
mod paced;
mod packages;
mod pages;
mod play;
mod process;
mod recorded;
mod saved;
mod scenarios;
mod shards;
mod summaries;
mod toy;
mod units;

use std::path::Path;
use std::process::Command;

use splitbrain::catalog::Catalog;

/// Returns whether to run the expensive cases too.
fn thorough() -> bool {
    ["THOROUGH", "DEEP"].iter().any(|name| std::env::var_os(name).is_some())
}

/// The exit code, standard output and standard error of a command.
type CommandOutput = (u8, String, String);

/// Runs a command on `catalog`, in this process.
fn run_cli(name: &'static str, catalog: &Catalog, arguments: &str) -> CommandOutput {
    let (mut out, mut err) = (Vec::new(), Vec::new());
    let args = [name].into_iter().chain(arguments.split_whitespace()).map(String::from);
    let code = splitbrain_cli::run_with_args(name, "1.2.3", catalog, args, &mut out, &mut err);
    let text = |bytes| String::from_utf8(bytes).expect("text");
    (code, text(out), text(err))
}

/// Runs a command. `DIR` stands for `dir`, in both the arguments and the output.
fn run_cli_in(dir: &Path, name: &'static str, catalog: &Catalog, arguments: &str) -> CommandOutput {
    let dir = dir.display().to_string();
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

/// Removes the one line by which a resumed or merged campaign differs from an uninterrupted one.
fn as_uninterrupted((code, out, err): CommandOutput) -> CommandOutput {
    (code, out, err.replace(include_str!("../goldens/resumed-note.txt"), ""))
}

/// Runs the binary in the repository's root.
fn splitbrain(arguments: &str) -> CommandOutput {
    let mut command = Command::new(env!("CARGO_BIN_EXE_splitbrain"));
    let repository = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    command.args(arguments.split_whitespace()).env_remove("RUST_LOG").current_dir(repository);
    let output = command.output().expect("the program runs");
    let text = |bytes| String::from_utf8(bytes).expect("text");
    let code = output.status.code().expect("it ends by itself");
    (code as u8, text(output.stdout), text(output.stderr))
}
