//! Runs the example programs, and checks their output.
//!
//! `cargo test` builds them first. `cargo test --test quick` does not.

use std::path::{Path, PathBuf};
use std::process::Command;

use test_support::deadline::TimedCommand;
use test_support::files::with_extension;
use test_support::golden::{golden, pin_case};

use super::REPOSITORY;

/// Returns the path of an example's binary, which is next to the folder of this test's binary.
fn program(name: &str) -> PathBuf {
    let test = std::env::current_exe().expect("this test");
    let profile = test.ancestors().nth(2).expect("target/PROFILE/deps/THIS");
    profile.join("examples").join(name).with_extension(std::env::consts::EXE_EXTENSION)
}

/// Runs an example, which must succeed, and returns its output.
fn output_of(name: &str) -> String {
    let output = Command::new(program(name)).output_in_time().unwrap_or_else(|error| {
        panic!("{name} was not built: `cargo test` builds examples ({error})")
    });
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{name} fails: {errors}");
    String::from_utf8(output.stdout).expect("text")
}

#[test]
fn model_examples_print_their_golden_output() {
    let sources = with_extension(Path::new(REPOSITORY).join("models/examples"), "rs");
    assert!(!sources.is_empty(), "there are examples");
    for source in sources {
        let name = source.file_stem().expect("a name").to_string_lossy();
        golden(&format!("models/examples/{name}.txt"), &output_of(&name));
    }
}

/// These cover transition systems and recovery in the quick suite. Their modules check the details.
#[test]
fn protocol_examples_print_their_verdicts() {
    for name in ["die_hard", "one_value", "unfair_lock"] {
        pin_case(name, &output_of(name));
    }
}
