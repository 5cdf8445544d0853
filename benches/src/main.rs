//! `cargo run --release -p splitbrain-workshop -- --help` says what there is.

use std::process::ExitCode;

fn main() -> ExitCode {
    splitbrain_workshop::run()
}
