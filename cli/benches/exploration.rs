//! `cargo bench -p splitbrain-cli [-- WORK… --short …]`: the same table as `splitbrain bench`.

use std::process::ExitCode;

fn main() -> ExitCode {
    splitbrain_cli::benchmarks::benchmark("bench", |_| true)
}
