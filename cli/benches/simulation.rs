//! `cargo bench -p splitbrain-cli --bench simulation [-- R2]`: how fast the simulator is.

use std::process::ExitCode;

fn main() -> ExitCode {
    splitbrain_cli::benchmarks::benchmark("speed", |word| !word.starts_with('-'))
}
