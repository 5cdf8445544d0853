//! Every example runs, and prints what is written beside it.
//!
//! `cargo test` builds them all, and then runs this.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::REPOSITORY;
use super::golden::golden;

/// Returns the source files of the examples.
fn sources() -> Vec<PathBuf> {
    let folder = Path::new(REPOSITORY).join("models/examples");
    let entries = std::fs::read_dir(&folder).expect("models/examples");
    let paths = entries.map(|entry| entry.expect("a file").path());
    let mut sources: Vec<PathBuf> =
        paths.filter(|path| path.extension().is_some_and(|kind| kind == "rs")).collect();
    sources.sort();
    sources
}

/// Returns the path of an example's binary, which is next to the folder of this test's binary.
fn program(name: &str) -> PathBuf {
    let test = std::env::current_exe().expect("this test");
    let profile = test.ancestors().nth(2).expect("target/PROFILE/deps/THIS");
    profile.join("examples").join(name).with_extension(std::env::consts::EXE_EXTENSION)
}

#[test]
fn examples_print_what_is_written_beside_them() {
    let sources = sources();
    assert!(!sources.is_empty(), "there are examples");
    for source in sources {
        let name = source.file_stem().expect("a name").to_string_lossy().into_owned();
        let output = Command::new(program(&name)).output().unwrap_or_else(|error| {
            panic!("{name} was not built: `cargo test` builds examples ({error})")
        });
        let errors = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{name} fails: {errors}");
        let printed = String::from_utf8(output.stdout).expect("text");
        golden(&format!("models/examples/{name}.txt"), &printed);
    }
}
