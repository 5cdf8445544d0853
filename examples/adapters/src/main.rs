//! Writes the rows of the table in README.md, as `examples/adapters/write` asks. With the feature `command-line`
//! it is splitbrain's command line for these crates.

use std::process::ExitCode;

#[cfg(feature = "command-line")]
fn main() -> ExitCode {
    splitbrain_cli::run_as("adapters", env!("CARGO_PKG_VERSION"), splitbrain_adapters::all())
}

#[cfg(not(feature = "command-line"))]
fn main() -> ExitCode {
    splitbrain_adapters::write_rows();
    ExitCode::SUCCESS
}
