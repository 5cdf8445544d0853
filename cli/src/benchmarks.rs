//! Runs `bench`, which lives in the repository's `benches` package. Cargo builds that package on
//! demand, in the checkout that this program was built from.

use std::ffi::{OsStr, OsString};
use std::path::Path;
use std::process::{Command, ExitCode};

use crate::session::{CliError, exit, to_stderr};

/// Returns the Cargo that started this process, or else `cargo`.
pub fn cargo() -> OsString {
    std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into())
}

/// Runs the benchmark program with these arguments, and returns its exit code.
pub(crate) fn run(args: &[impl AsRef<OsStr>], quiet: bool) -> Result<u8, CliError> {
    run_in(&Path::new(env!("CARGO_MANIFEST_DIR")).with_file_name("benches"), args, quiet)
}

fn run_in(package: &Path, args: &[impl AsRef<OsStr>], quiet: bool) -> Result<u8, CliError> {
    let manifest = package.join("Cargo.toml");
    if !manifest.is_file() {
        return Err(CliError(format!(
            "`bench` is built from splitbrain's repository, and {} is not there; clone the \
             repository, and run `cargo run --release -- bench` in it",
            manifest.display()
        )));
    }
    let mut command = Command::new(cargo());
    command.args(["run", "--release", "--manifest-path"]).arg(manifest);
    // The first build takes minutes, so let Cargo show its progress.
    command.args(quiet.then_some("--quiet")).arg("--").args(args);
    let status = command.status().map_err(|error| {
        CliError(format!(
            "`bench` is built by cargo, which cannot be started ({error}); install Rust from \
             https://rustup.rs"
        ))
    })?;
    let code = status.code().and_then(|code| u8::try_from(code).ok());
    code.filter(|code| *code <= exit::VACUOUS).ok_or_else(|| {
        CliError(format!(
            "`bench` was not built, or did not finish ({status}); the lines above say why"
        ))
    })
}

/// The `main` of this package's benchmarks. Runs `command` of the benchmark program, with those
/// arguments of `cargo bench` that `takes` accepts.
pub fn benchmark(command: &str, takes: impl Fn(&str) -> bool) -> ExitCode {
    let (flags, args): (Vec<String>, Vec<String>) =
        std::env::args().skip(1).partition(|word| word == "--bench");
    // `cargo test --all-targets` only checks that the benchmark starts.
    if flags.is_empty() {
        return ExitCode::SUCCESS;
    }
    let args: Vec<String> = std::iter::once(command.to_string())
        .chain(args.into_iter().filter(|word| takes(word)))
        .collect();
    ExitCode::from(run(&args, false).unwrap_or_else(|error| {
        to_stderr(&format!("error: {}", error.0));
        exit::ERROR
    }))
}

#[cfg(test)]
mod tests {
    use test_support::golden::pin;

    use super::*;

    #[test]
    fn a_missing_checkout_is_explained() {
        let Err(CliError(message)) = run_in(Path::new("no/benches"), &["bench"], true) else {
            panic!("there is nothing to run");
        };
        pin(&message);
    }
}
