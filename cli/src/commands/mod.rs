//! The commands, one file each.

mod bugs;
mod campaign_report;
mod check;
#[cfg(feature = "histories")]
mod check_isolation;
mod check_log;
#[cfg(feature = "completions")]
mod completions;
mod explain;
mod explore;
mod gen_tests;
#[cfg(feature = "histories")]
mod history_file;
#[cfg(feature = "histories")]
mod linearize;
mod list;
#[cfg(feature = "programs")]
mod maelstrom;
mod play;
mod reach;
mod replay;
#[cfg(feature = "programs")]
pub(crate) mod run;
mod shards;
mod short_check;
mod show;
mod shrink;
mod simulate;
mod undecided;
mod warnings;

use serde_json::Value;
use splitbrain::catalog::{AnyModel, Request};
use splitbrain::internal::fitting_name;

use crate::arguments::{Check, Command, Explore, Invocation};
use crate::files::check_outputs;
use crate::print::Page;
use crate::session::{CliError, Session};

/// Runs a command and returns its exit code.
pub(crate) fn dispatch(session: &mut Session<'_>, invocation: &Invocation) -> Result<u8, CliError> {
    check_outputs(&invocation.command)?;
    session.details = matches!(
        invocation.command,
        Command::Check(Check { details: true, .. })
            | Command::Explore(Explore { details: true, .. })
    );
    match &invocation.command {
        Command::List(list) => list::list(session, list),
        Command::Show(show) => show::show(session, show),
        Command::Check(check) => check::check(session, invocation, check),
        Command::Bugs(bugs) => bugs::bugs(session, bugs),
        Command::Explore(explore) => explore::explore(session, invocation, explore),
        Command::Simulate(simulate) => simulate::simulate(session, invocation, simulate),
        #[cfg(feature = "programs")]
        Command::Run(flags) => run::run(session, flags),
        #[cfg(not(feature = "programs"))]
        Command::Run(_) => Err(CliError::needs_feature("run", "programs")),
        Command::Shrink(shrink) => shrink::shrink(session, shrink),
        Command::Replay(replay) => replay::replay(session, replay),
        Command::Explain(explain) => explain::explain(session, explain),
        Command::Reach(reach) => reach::reach(session, invocation, reach),
        Command::Play(play) => play::play(session, invocation, play),
        #[cfg(feature = "programs")]
        Command::Maelstrom(flags) => maelstrom::maelstrom(session, flags),
        #[cfg(not(feature = "programs"))]
        Command::Maelstrom(_) => Err(CliError::needs_feature("maelstrom", "programs")),
        Command::CheckLog(flags) => check_log::check_log(session, invocation, flags),
        Command::GenTests(flags) => gen_tests::gen_tests(session, invocation, flags),
        #[cfg(feature = "histories")]
        Command::Linearize(flags) => linearize::linearize(session, flags),
        #[cfg(not(feature = "histories"))]
        Command::Linearize(_) => Err(CliError::needs_feature("linearize", "histories")),
        #[cfg(feature = "histories")]
        Command::CheckIsolation(flags) => check_isolation::check_isolation(session, flags),
        #[cfg(not(feature = "histories"))]
        Command::CheckIsolation(_) => Err(CliError::needs_feature("check-isolation", "histories")),
        #[cfg(feature = "completions")]
        Command::Completions(flags) => completions::completions(session, flags.shell),
        #[cfg(not(feature = "completions"))]
        Command::Completions(_) => Err(CliError::needs_feature("completions", "completions")),
    }
}

/// The result of one check: as text, as JSON, and as an exit code.
struct CheckOutput {
    page: Page,
    value: Value,
    code: u8,
}

impl CheckOutput {
    /// Prints the result as the command's only output.
    fn print(self, session: &mut Session<'_>) -> Result<u8, CliError> {
        if session.json {
            session.print_json(&self.value)?
        } else {
            session.print(&self.page.finish())?
        }
        Ok(self.code)
    }
}

/// Returns the name under which the progress of a scenario is shown.
fn title(model: &dyn AnyModel, request: &Request) -> String {
    format!("{} {}", model.name(), request.scenario)
}

/// Returns the file name of a counterexample, without an extension.
fn file_name(model: &str, label: &str, invariant: &str) -> String {
    fitting_name(format!("{model}-{label}-{invariant}").replace(['/', '\\', ' '], "-"))
}
