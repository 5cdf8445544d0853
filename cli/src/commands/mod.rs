//! The commands, one file each.

mod advice;
mod bugs;
mod check;
#[cfg(feature = "histories")]
mod check_isolation;
mod check_log;
#[cfg(feature = "completions")]
mod completions;
mod corpus;
mod explain;
mod explore;
mod gen_tests;
#[cfg(feature = "dev-tools")]
mod hits;
#[cfg(feature = "histories")]
mod linearize;
mod list;
#[cfg(feature = "dev-tools")]
mod pages;
mod play;
mod reach;
mod replay;
mod shards;
mod show;
mod shrink;
mod simulate;

use serde_json::Value;

use crate::arguments::{Check, Command, Explore, Invocation, Simulate};
use crate::files::check_outputs;
use crate::print::Page;
use crate::session::{Problem, Session};

/// Runs a command and returns its exit code.
pub(crate) fn perform(session: &mut Session<'_>, asked: &Invocation) -> Result<u8, Problem> {
    check_outputs(&asked.command)?;
    session.details = matches!(
        asked.command,
        Command::Check(Check { details: true, .. })
            | Command::Explore(Explore { details: true, .. })
            | Command::Simulate(Simulate { details: true, .. })
    );
    match &asked.command {
        Command::List(list) => list::list(session, list),
        Command::Show(show) => show::show(session, show),
        Command::Check(check) => check::check(session, asked, check),
        Command::Bugs(bugs) => bugs::bugs(session, bugs),
        Command::Explore(explore) => explore::explore(session, asked, explore),
        Command::Simulate(simulate) => simulate::simulate(session, asked, simulate),
        Command::Shrink(shrink) => shrink::shrink(session, shrink),
        Command::Replay(replay) => replay::replay(session, replay),
        Command::Explain(explain) => explain::explain(session, explain),
        Command::Reach(reach) => reach::reach(session, asked, reach),
        Command::Play(play) => play::play(session, asked, play),
        Command::CheckLog(flags) => check_log::check_log(session, asked, flags),
        Command::GenTests(flags) => gen_tests::gen_tests(session, asked, flags),
        #[cfg(feature = "histories")]
        Command::Linearize(flags) => linearize::linearize(session, flags),
        #[cfg(not(feature = "histories"))]
        Command::Linearize(_) => Err(Problem::needs_feature("linearize", "histories")),
        #[cfg(feature = "histories")]
        Command::CheckIsolation(flags) => check_isolation::check_isolation(session, flags),
        #[cfg(not(feature = "histories"))]
        Command::CheckIsolation(_) => Err(Problem::needs_feature("check-isolation", "histories")),
        #[cfg(feature = "dev-tools")]
        Command::Bench(_) => crate::benchmarks::run(&asked.typed, !session.progress),
        #[cfg(not(feature = "dev-tools"))]
        Command::Bench(_) => Err(Problem::needs_feature("bench", "dev-tools")),
        #[cfg(feature = "completions")]
        Command::Completions(flags) => completions::completions(session, flags.shell),
        #[cfg(not(feature = "completions"))]
        Command::Completions(_) => Err(Problem::needs_feature("completions", "completions")),
    }
}

/// The result of one check: as text, as JSON, and as an exit code.
struct Answer {
    page: Page,
    value: Value,
    code: u8,
    /// A write error, which is printed as a warning after the report and does not affect the exit
    /// code.
    unsaved: Option<Problem>,
}

impl Answer {
    /// Prints the result as the command's only output.
    fn print(self, session: &mut Session<'_>) -> Result<u8, Problem> {
        match session.json {
            true => session.say_json(&self.value)?,
            false => session.say(&self.page.done())?,
        }
        if let Some(problem) = self.unsaved {
            session.remark(&format!("warning: {}", problem.0));
        }
        Ok(self.code)
    }
}

/// Returns the file name of a counterexample, without an extension.
fn file_name(model: &str, what: &str, invariant: &str) -> String {
    format!("{model}-{what}-{invariant}").replace(['/', '\\', ' '], "-")
}
