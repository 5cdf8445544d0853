//! The command line of splitbrain, with the specifications of the gallery as its models.

use std::process::ExitCode;

fn main() -> ExitCode {
    splitbrain_cli::run_as("gallery", env!("CARGO_PKG_VERSION"), splitbrain_gallery::catalog())
}
