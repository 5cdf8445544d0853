//! Run `cargo run --release -p splitbrain-workshop -- --help` for the list of commands.

use std::process::ExitCode;

fn main() -> ExitCode {
    splitbrain_workshop::run()
}
