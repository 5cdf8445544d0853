//! Starts `bin/on-process.rs`, which runs the workloads on `splitbrain-process`.

use std::process::{Command, Stdio};

use crate::{RunResult, ShopConfig};

/// Builds the executable, which `cargo run` does not do.
pub fn build() {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["build", "--quiet", "--bin", "on-process"]).current_dir(env!("CARGO_MANIFEST_DIR"));
    cargo.args((!cfg!(debug_assertions)).then_some("--release"));
    assert!(cargo.status().expect("cargo starts").success(), "`on-process` does not build");
}

fn simulate(seed: u64, runs: u64, workload: &[&str]) -> RunResult {
    let path = std::env::current_exe().expect("this executable has a path");
    let mut command = Command::new(path.with_file_name("on-process"));
    command
        .args([seed, runs].map(|number| number.to_string()))
        .args(workload)
        .stderr(Stdio::inherit());
    let output = command.output().expect("`on-process` starts");
    assert!(output.status.success(), "`on-process` fails");
    let text = String::from_utf8_lossy(&output.stdout);
    let (delivered, sold_twice) = text.trim().split_once(' ').expect("it prints two words");
    RunResult { delivered: delivered.parse().expect("a number"), sold_twice: sold_twice == "true" }
}

/// Simulates the given number of runs of the shop, and stops early if a ticket is sold twice.
pub fn runs(ShopConfig { orders, rechecks }: ShopConfig, seed: u64, runs: u64) -> RunResult {
    simulate(seed, runs, &["shop", &orders.to_string(), &rechecks.to_string()])
}

pub fn ping_pong(seed: u64) -> RunResult {
    simulate(seed, 1, &["ping-pong"])
}

pub fn heartbeats(seed: u64) -> RunResult {
    simulate(seed, 1, &["heartbeats"])
}
