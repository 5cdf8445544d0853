//! The splitbrain command line, as a library. [`run_scenarios`] gives your own protocol the
//! commands `check`, `explore`, `simulate`, `play`, `replay`, `explain` and `shrink`:
//!
//! ```no_run
//! # use splitbrain::{Saved, Scenario};
//! # fn example<P: Saved>(no_faults: fn() -> Scenario<P>, one_crash: fn() -> Scenario<P>)
//! # -> std::process::ExitCode {
//! splitbrain_cli::run_scenarios("counter", [no_faults(), one_crash()])
//! # }
//! ```
//!
//! For several protocols, parameters or named bugs, pass a [`Catalog`] to [`run_as`].
//!
//! Depend on this crate with `default-features = false` to build only what those commands need.
//! The README lists the features.
//!
//! Redirected standard output depends only on the command. Rates and progress go to standard error.
//!
#![doc = include_str!("details.md")]
#![warn(missing_docs)]
// `println!` panics if the reader has closed the pipe.
#![warn(clippy::print_stderr, clippy::print_stdout)]

mod announced;
mod arguments;
mod campaign_file;
mod commands;
mod files;
mod parameters;
mod play;
mod print;
mod programs;
mod progress;
mod session;
mod shard;
mod values;

use std::ffi::OsString;
use std::io::{self, Write};
use std::process::ExitCode;

use splitbrain::Scenario;
use splitbrain::catalog::{Catalog, Scenarios};
use splitbrain::engine::Saved;

use session::Session;

/// What the repository's programs, benchmarks and tests share.
#[doc(hidden)]
pub mod inside {
    pub use crate::arguments::Common;
    pub use crate::parameters::format_settings;
    pub use crate::print::catalog::summary;
    pub use crate::print::{Page, Tone, count};
    pub use crate::progress::Stopwatch;
    pub use crate::session::{CliError, Session, exit};

    /// Returns [`splitbrain_models::catalog`]. Each caller of that function compiles the models' cold
    /// code, whereas the callers of this one share a copy.
    #[cfg(feature = "models")]
    pub fn catalog() -> splitbrain::catalog::Catalog {
        splitbrain_models::catalog()
    }
}

/// Runs a command line for these scenarios, on the arguments of this process.
///
/// `name` is the name of both the program and its only model: `counter check counter`. That
/// command explores every scenario, and simulates those without a temporal property. Other commands
/// select one with `--scenario`.
/// If a scenario is too large to explore, choose its engine with [`Scenarios`] and call [`run_as`].
///
/// # Panics
/// If two scenarios have the same name.
#[track_caller]
pub fn run_scenarios<P: Saved>(
    name: &'static str,
    scenarios: impl IntoIterator<Item = Scenario<P>>,
) -> ExitCode {
    let model = scenarios.into_iter().fold(Scenarios::new(name), Scenarios::check);
    let version = concat!("(splitbrain ", env!("CARGO_PKG_VERSION"), ")");
    run_as(name, version, Catalog::new().with(model))
}

/// Runs the `splitbrain` command line on the arguments of this process.
///
/// The exit codes are 0 for holds, 1 for violated, 2 for an invalid command or file, 3 for
/// inconclusive and 4 for vacuous.
///
/// # Panics
/// If a model's parameter has the name of a flag.
pub fn run(catalog: Catalog) -> ExitCode {
    run_as("splitbrain", env!("CARGO_PKG_VERSION"), catalog)
}

/// Like [`run`], for a program with its own name and version.
///
/// # Panics
/// If a model's parameter has the name of a flag.
pub fn run_as(name: &'static str, version: &'static str, catalog: Catalog) -> ExitCode {
    let (mut out, mut err) = (io::stdout(), io::stderr());
    ExitCode::from(run_with_args(name, version, &catalog, std::env::args_os(), &mut out, &mut err))
}

/// Runs one command and returns its exit code. The first argument is the program's name.
///
/// Reports go to `out` and errors to `err`. Progress goes to the process's own streams.
///
/// # Panics
/// If a model's parameter has the name of a flag.
pub fn run_with_args(
    name: &'static str,
    version: &'static str,
    catalog: &Catalog,
    arguments: impl IntoIterator<Item = impl Into<OsString>>,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> u8 {
    let arguments: Vec<OsString> = arguments.into_iter().map(Into::into).collect();
    let command = arguments::command(name, version, catalog);
    let invocation = match arguments::parse(command, &arguments, catalog) {
        Ok(invocation) => invocation,
        Err(error) => return error.print(out, err),
    };
    let mut session = Session::new(name, version, catalog, &invocation.common, out, err);
    invocation.warnings.iter().for_each(|warning| session.eprintln(warning));
    session.run(invocation.common.verbose, |session| commands::dispatch(session, &invocation))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `cargo test -p splitbrain-cli --no-default-features --lib` takes the other branch.
    #[test]
    fn only_a_command_that_is_compiled_out_names_its_feature() {
        for (line, feature, enabled) in [
            ("linearize none.edn --as register", "histories", cfg!(feature = "histories")),
            ("serialize --help", "histories", cfg!(feature = "histories")),
            ("completions bash", "completions", cfg!(feature = "completions")),
        ] {
            let (mut out, mut err) = (Vec::new(), Vec::new());
            let args = ["toy"].into_iter().chain(line.split(' '));
            let code = run_with_args("toy", "1", &Catalog::new(), args, &mut out, &mut err);
            let err = String::from_utf8_lossy(&err);
            assert_eq!(err.contains(&format!("`{feature}`")), !enabled, "{line}: {err}");
            assert!(enabled || code == 2, "{line}");
        }
    }
}
