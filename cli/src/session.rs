//! The context of a command: the catalog, the output streams, error reporting and exit codes.

use std::io::{ErrorKind, IsTerminal, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};

use serde_json::Value;
use splitbrain::catalog::{AnyModel, Catalog, Error, RequestError};
use splitbrain::counterexample::FileError;
use splitbrain::engine::Interrupt;
use splitbrain::internal::write_to_first_free;
use splitbrain::report::CounterexampleReport;
use splitbrain::{Evidence, Omission, Verdict};

use crate::arguments::{Common, SaveFlags};
use crate::files::with_slashes;
use crate::print::command::Opener;
use crate::print::numbers::add_string_copies;
use crate::print::{Page, Style, Tone};
use crate::programs::Programs;

/// Exit codes.
pub mod exit {
    /// The check holds, or the command succeeded.
    pub const HOLDS: u8 = 0;
    /// An invariant is violated.
    pub const VIOLATED: u8 = 1;
    /// The command line is invalid, or a file cannot be read, written or parsed.
    pub const ERROR: u8 = 2;
    /// No violation was found, but the check is incomplete or did not find the enabled bug.
    pub const INCONCLUSIVE: u8 = 3;
    /// No violation was found, but the check tested nothing of interest.
    pub const VACUOUS: u8 = 4;
    /// Every check holds, but there is a warning, and `--deny-warnings` was given.
    pub const DENIED_WARNING: u8 = 5;

    /// Returns the more severe code. The order is error, violated, inconclusive, vacuous, denied
    /// warning, holds.
    pub fn most_severe(a: u8, b: u8) -> u8 {
        let order = [HOLDS, DENIED_WARNING, VACUOUS, INCONCLUSIVE, VIOLATED, ERROR];
        let severity = |code: u8| order.iter().position(|known| *known == code);
        if severity(a) >= severity(b) { a } else { b }
    }
}

/// Returns the exit code of a verdict. A check that misses an enabled bug is inconclusive.
pub(crate) fn verdict_code(verdict: &Verdict, bug: Option<&str>) -> u8 {
    match (verdict.exit_code(), bug) {
        (exit::HOLDS, Some(_)) => exit::INCONCLUSIVE,
        (code, _) => code,
    }
}

/// An error message that says why a command failed and what to do about it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CliError(pub String);

impl CliError {
    /// Returns the error for a command or flag that this build omits.
    #[allow(dead_code, reason = "unused if every feature is enabled")]
    pub(crate) fn needs_feature(name: &str, feature: &str) -> CliError {
        CliError(format!(
            "this program was built without `{name}`; enable the feature `{feature}` of \
             splitbrain-cli (--features {feature})"
        ))
    }
}

impl From<Error> for CliError {
    fn from(error: Error) -> CliError {
        CliError(error.to_string())
    }
}

impl From<RequestError> for CliError {
    fn from(error: RequestError) -> CliError {
        CliError(error.to_string())
    }
}

impl From<FileError> for CliError {
    fn from(error: FileError) -> CliError {
        CliError(error.to_string())
    }
}

impl From<serde_json::Error> for CliError {
    fn from(error: serde_json::Error) -> CliError {
        CliError(format!("the report cannot be written as JSON: {error}; try without --json"))
    }
}

/// The context in which one command runs.
pub struct Session<'a> {
    pub(crate) program: &'static str,
    /// The flags that name the user's programs, as they follow a counterexample in a command.
    program_flags: &'static str,
    /// The user's programs, if a simulation has to record them.
    pub(crate) programs: Option<&'static dyn Programs>,
    /// The program's version.
    pub version: &'static str,
    /// The models.
    pub catalog: &'a Catalog,
    /// Whether to print JSON.
    pub json: bool,
    /// Whether to show progress.
    pub progress: bool,
    /// Whether to use colours.
    pub colour: bool,
    /// Whether standard output is a terminal. Only then may it show durations.
    pub(crate) terminal: bool,
    /// Whether to print full reports.
    pub(crate) details: bool,
    /// Whether reports draw their counterexamples.
    pub(crate) diagrams: bool,
    out: &'a mut dyn Write,
    err: &'a mut dyn Write,
    /// Whether standard output has been closed by its reader.
    pub(crate) closed: bool,
    /// The files saved so far.
    saved: Vec<PathBuf>,
    /// The errors of files that the user has asked for. They follow the verdict, and decide the exit code.
    write_errors: Vec<CliError>,
    /// The first error of any other file, which is only a warning.
    write_warning: Option<CliError>,
}

impl<'a> Session<'a> {
    /// Creates a session for the program `program`.
    pub fn new(
        program: &'static str,
        version: &'static str,
        catalog: &'a Catalog,
        common: &Common,
        out: &'a mut dyn Write,
        err: &'a mut dyn Write,
    ) -> Session<'a> {
        let env_is =
            |name: &str, value: &str| std::env::var_os(name).is_some_and(|actual| actual == value);
        let plain = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty())
            || env_is("CLICOLOR", "0")
            || env_is("TERM", "dumb");
        let terminal = std::io::stdout().is_terminal();
        let colour = terminal && !plain && !common.json;
        let progress = !common.json && !common.no_progress;
        Session {
            program,
            program_flags: "",
            programs: None,
            version,
            catalog,
            json: common.json,
            progress,
            colour,
            terminal,
            details: false,
            diagrams: true,
            out,
            err,
            closed: false,
            saved: Vec::new(),
            write_errors: Vec::new(),
            write_warning: None,
        }
    }

    /// Adds `--flag path` to the printed commands that open a counterexample.
    #[allow(dead_code, reason = "only the feature `programs` has such flags")]
    pub(crate) fn name_programs(&mut self, flag: &str, path: &Path) {
        let path = splitbrain::internal::shell::path(&path.display().to_string()).to_string();
        self.program_flags = format!(" --{flag} {path}").leak();
    }

    /// Returns whether the command works on the user's executables.
    pub(crate) fn runs_programs(&self) -> bool {
        !self.program_flags.is_empty()
    }

    /// Returns the builder of commands that open a counterexample.
    pub(crate) fn opener(&self) -> Opener {
        Opener { name: self.program, flags: self.program_flags }
    }

    /// Returns how to print the reports of `model`.
    pub(crate) fn style<'m>(&self, model: &'m dyn AnyModel) -> Style<'m> {
        Style {
            program: self.opener(),
            details: self.details,
            diagram: self.diagrams,
            width: self.width(),
            model,
        }
    }

    /// Returns the width of the output: `COLUMNS`, or else that of the terminal.
    pub(crate) fn width(&self) -> usize {
        let columns = std::env::var("COLUMNS").ok().and_then(|text| text.parse().ok());
        #[cfg(feature = "wrap-help")]
        let columns = columns.or_else(|| {
            let (width, _) = terminal_size::terminal_size().filter(|_| self.terminal)?;
            Some(width.0.into())
        });
        columns.unwrap_or(crate::print::WIDTH)
    }

    /// Runs `work`, prints its error or panic if there is one, and returns the exit code.
    pub fn run(
        &mut self,
        verbose: u8,
        work: impl FnOnce(&mut Session<'a>) -> Result<u8, CliError>,
    ) -> u8 {
        let work = || {
            let result = Interrupt::default().run(|| work(self));
            result.unwrap_or_else(|reason| {
                let (text, value) = self.abandoned("", reason);
                if self.json {
                    self.print_json(&value)?
                } else {
                    self.print(&text)?
                }
                Ok(exit::INCONCLUSIVE)
            })
        };
        let result = log_to_stderr(verbose).and_then(|()| catch_panic(work));
        if let Some(CliError(warning)) = self.write_warning.take() {
            self.eprintln(&format!("warning: {warning}"));
        }
        let errors = std::mem::take(&mut self.write_errors);
        errors.iter().for_each(|CliError(error)| self.eprintln(&format!("error: {error}")));
        match result {
            Ok(code) if errors.is_empty() => code,
            Ok(_) => exit::ERROR,
            Err(error) => {
                self.print_error(&error);
                exit::ERROR
            }
        }
    }

    /// Returns the report, as text and as JSON, of work that could not be carried out faithfully.
    pub(crate) fn abandoned(&self, prefix: &str, reason: String) -> (String, Value) {
        let mut page = Page::new(self.colour);
        page.headline(Tone::Unsure, &format!("? {prefix}inconclusive"));
        page.row("why", &reason);
        let omitted = vec![Omission::Stopped(reason)];
        let verdict = Evidence { omitted, ..Evidence::default() }.verdict();
        (page.finish(), serde_json::json!({ "result": verdict, "exit_code": verdict.exit_code() }))
    }

    /// Writes `text` to standard output. A closed pipe is not an error.
    pub fn print(&mut self, text: &str) -> Result<(), CliError> {
        let written = self.out.write_all(text.as_bytes()).and_then(|()| self.out.flush());
        match written {
            Ok(()) => Ok(()),
            Err(error) if error.kind() == ErrorKind::BrokenPipe => {
                self.closed = true;
                Ok(())
            }
            Err(error) => Err(CliError(format!("cannot write to standard output: {error}"))),
        }
    }

    /// Prints the command's result as a JSON object, with the error of a file that is not written.
    pub fn print_json(&mut self, value: &Value) -> Result<(), CliError> {
        let mut value = value.clone();
        if let Some(CliError(error)) = self.write_errors.first() {
            value["error"] = error.as_str().into();
            value["exit_code"] = exit::ERROR.into();
        }
        add_string_copies(&mut value);
        self.print(&format!("{}\n", serde_json::to_string_pretty(&value)?))
    }

    /// Prints an error, also as JSON if that was requested.
    fn print_error(&mut self, error: &CliError) {
        if self.json {
            let value = serde_json::json!({ "error": error.0, "exit_code": exit::ERROR });
            // If this fails, the message below still goes to standard error.
            let _ = self.print_json(&value);
        }
        self.eprintln(&format!("error: {}", error.0));
    }

    /// Writes a line to standard error, ignoring write errors.
    pub fn eprintln(&mut self, text: &str) {
        let _ = writeln!(self.err, "{text}");
    }

    /// Takes the result of writing a file that the user has asked for. After an error, the command
    /// goes on to print its verdict, and then exits with 2.
    pub(crate) fn written<T>(&mut self, result: Result<T, impl Into<CliError>>) -> Option<T> {
        result.map_err(|error| self.write_errors.push(error.into())).ok()
    }

    /// Like [`written`](Self::written), for a file in the folder of `--save`. If the user has not
    /// named that folder, an error is only a warning.
    pub(crate) fn written_in<T>(
        &mut self,
        named_folder: &Option<PathBuf>,
        result: Result<T, impl Into<CliError>>,
    ) -> Option<T> {
        match named_folder {
            Some(_) => self.written(result),
            None => result.map_err(|error| _ = self.write_warning.get_or_insert(error.into())).ok(),
        }
    }

    /// Saves a counterexample unless `--no-save` was given, and returns its path.
    pub(crate) fn save(
        &mut self,
        flags: &SaveFlags,
        name: &str,
        counterexample: &CounterexampleReport,
    ) -> Option<String> {
        if flags.no_save {
            return None;
        }
        let text = self.written_in(&flags.save, file_text(counterexample))?;
        self.save_unique(flags, name, text)
    }

    /// Saves `text` as `name`, or under the next free number if that file holds something else, and
    /// returns the path. No file is replaced: it does not record every setting that led to it.
    pub(crate) fn save_unique(
        &mut self,
        flags: &SaveFlags,
        name: &str,
        text: &str,
    ) -> Option<String> {
        let names = (1_u64..).map(|number| match number {
            1 => format!("{name}.json"),
            _ => format!("{name}-{number}.json"),
        });
        let paths = names.map(|name| flags.folder().join(name));
        let path = write_to_first_free(paths.filter(|path| !self.saved.contains(path)), text);
        let path = self.written_in(&flags.save, path)?;
        let display = with_slashes(&path);
        self.saved.push(path);
        Some(display)
    }
}

/// Returns the text of a counterexample's file, or the reason why it cannot be saved.
pub(crate) fn file_text(counterexample: &CounterexampleReport) -> Result<&str, CliError> {
    match counterexample.file.as_str() {
        "" => Err(CliError(counterexample.hint.clone().unwrap_or_default())),
        text => Ok(text),
    }
}

/// Writes a line to the process's standard error, for code without a session. Ignores write errors.
pub(crate) fn to_stderr(text: &str) {
    let _ = writeln!(std::io::stderr(), "{text}");
}

#[cfg(not(feature = "logging"))]
fn log_to_stderr(verbose: u8) -> Result<(), CliError> {
    if verbose == 0 { Ok(()) } else { Err(CliError::needs_feature("--verbose", "logging")) }
}

/// Logs to standard error if `--verbose` or RUST_LOG asks for it.
#[cfg(feature = "logging")]
fn log_to_stderr(verbose: u8) -> Result<(), CliError> {
    use tracing_subscriber::filter::{LevelFilter, Targets};
    use tracing_subscriber::layer::SubscriberExt;
    use tracing_subscriber::util::SubscriberInitExt;

    let targets = match (std::env::var("RUST_LOG"), verbose) {
        (Err(_), 0) => return Ok(()),
        (Ok(filter), 0) => filter.parse::<Targets>().map_err(|error| {
            CliError(format!(
                "RUST_LOG is `{filter}`, which is not a valid filter ({error}); write a level or \
                 target=level, such as splitbrain=debug"
            ))
        })?,
        (_, 1) => Targets::new().with_default(LevelFilter::DEBUG),
        (_, _) => Targets::new().with_default(LevelFilter::TRACE),
    };
    let layer = tracing_subscriber::fmt::layer().without_time().with_writer(std::io::stderr);
    // Otherwise it would report on standard error that standard error cannot be written.
    let layer = layer.log_internal_errors(false);
    // The caller may have installed a subscriber already, which then stays in place.
    let _ = tracing_subscriber::registry().with(layer).with(targets).try_init();
    Ok(())
}

/// Turns a panic into an error. Panics in handlers do not get here: the engines report them.
fn catch_panic(work: impl FnOnce() -> Result<u8, CliError>) -> Result<u8, CliError> {
    let previous_hook = std::panic::take_hook();
    std::panic::set_hook(Box::new(|info| tracing::error!("{info}")));
    let result = catch_unwind(AssertUnwindSafe(work));
    std::panic::set_hook(previous_hook);
    result.unwrap_or_else(|panic| {
        let reason = panic.downcast_ref::<String>().map(String::as_str);
        let reason =
            reason.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("no reason");
        Err(CliError(format!(
            "the program or the model panicked: {reason}; this is a bug in one of them, and \
             `--verbose` shows where"
        )))
    })
}

#[cfg(test)]
mod tests {
    use super::exit::most_severe;

    #[test]
    fn violated_outweighs_inconclusive_outweighs_vacuous_outweighs_holds() {
        for (a, b, expected) in
            [(0, 0, 0), (0, 4, 4), (4, 3, 3), (3, 1, 1), (1, 2, 2), (1, 4, 1), (0, 1, 1)]
        {
            assert_eq!(most_severe(a, b), expected, "{a} and {b}");
            assert_eq!(most_severe(b, a), expected, "{b} and {a}");
        }
    }
}
