//! Prints the rows of the results table in README.md, for `examples/adapters/write`. With the
//! feature `command-line`, runs splitbrain's command line on the adapters instead.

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
