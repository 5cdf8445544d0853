//! The command line: what it answers, prints and writes, and what the pages of the repository say of it. One
//! program, so that the models are linked once.

mod browser;
mod charts;
mod completions;
mod conformance;
mod databases;
#[cfg(all(target_os = "linux", target_env = "gnu"))]
mod disk;
#[path = "../../../tests/each.rs"]
mod each;
mod exit_codes;
mod faults;
#[path = "../../../tests/golden.rs"]
mod golden;
mod guided;
mod large;
mod linearize;
mod long;
#[path = "../../examples/toy/model.rs"]
mod model;
mod numbers;
mod packages;
mod pages;
mod play;
mod process;
mod prose;
mod readme;
mod saved;
mod serialize;
mod shards;
mod toy;

use std::path::Path;
use std::process::Command;

use splitbrain::catalog::Catalog;

/// The exit code of a command line, what it prints, and what it complains of.
type Answer = (u8, String, String);

/// Answers a command line of these models.
fn answer(name: &'static str, catalog: &Catalog, arguments: &str) -> Answer {
    let (mut out, mut err) = (Vec::new(), Vec::new());
    let words = [name].into_iter().chain(arguments.split_whitespace()).map(String::from);
    let code = splitbrain_cli::answer(name, "1.2.3", catalog, words, &mut out, &mut err);
    let text = |bytes| String::from_utf8(bytes).expect("text");
    (code, text(out), text(err))
}

/// Answers a command line in which `DIR` stands for a folder, and so does in the answer.
fn answer_in(folder: &Path, name: &'static str, catalog: &Catalog, arguments: &str) -> Answer {
    let folder = folder.display().to_string();
    let (code, out, err) = answer(name, catalog, &arguments.replace("DIR", &folder));
    (code, out.replace(&folder, "DIR"), err.replace(&folder, "DIR"))
}

/// Answers a command line of the toy.
fn toy(arguments: &str) -> Answer {
    answer("toy", &Catalog::new().with(model::LockModel), arguments)
}

/// The same, with `DIR` for a folder.
fn toy_in(folder: &Path, arguments: &str) -> Answer {
    answer_in(folder, "toy", &Catalog::new().with(model::LockModel), arguments)
}

/// Runs the program itself, in the repository: files are named as they lie there.
fn splitbrain(arguments: &str) -> Answer {
    let mut command = Command::new(env!("CARGO_BIN_EXE_splitbrain"));
    let repository = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    command.args(arguments.split_whitespace()).env_remove("RUST_LOG").current_dir(repository);
    let ran = command.output().expect("the program runs");
    let text = |bytes| String::from_utf8(bytes).expect("text");
    let code = ran.status.code().expect("it ends by itself");
    (code as u8, text(ran.stdout), text(ran.stderr))
}
