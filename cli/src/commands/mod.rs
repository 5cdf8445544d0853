//! The commands, one file each.

mod advice;
mod bugs;
mod check;
mod completions;
mod cover;
mod explain;
mod explore;
mod follow;
mod guided;
mod linearize;
mod list;
mod measured;
mod pages;
mod play;
mod reach;
mod replay;
mod serialize;
mod shards;
mod show;
mod shrink;
mod simulate;

use serde_json::Value;

use crate::arguments::{Asked, Command};
use crate::files::try_what_is_written;
use crate::print::Page;
use crate::session::{Problem, Session};
use crate::workshop;

/// Runs a command and returns its exit code.
pub(crate) fn perform(session: &mut Session<'_>, asked: &Asked) -> Result<u8, Problem> {
    try_what_is_written(&asked.command)?;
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
        Command::Follow(follow) => follow::follow(session, asked, follow),
        Command::Cover(cover) => cover::cover(session, asked, cover),
        Command::Linearize(asked) => linearize::linearize(session, asked),
        Command::Serialize(asked) => serialize::serialize(session, asked),
        Command::Bench(_) => workshop::run(&asked.typed, !session.progress),
        Command::Completions { shell } => completions::completions(session, *shell),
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
