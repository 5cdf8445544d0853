//! What splitbrain is built with, and nobody needs who uses it.
//!
//! `bench` measures exploration side by side with others, on works that others publish counts of:
//!
//! - `work` holds the works as scenarios of this project, `rivals` the same for other checkers;
//! - `works` lists them, in which sizes, and what they are known to count;
//! - `engines` runs one of them with one engine, `measure` says what that took;
//! - `rows` runs each in a process of its own, and holds the counts of all to each other;
//! - `bench` is the command, `print` its table.
//!
//! Ratios within one table are what counts: absolute figures drift with the machine.
//!
//! `speed` measures the simulator, and `goldens` writes every golden and generated page anew.

#![warn(missing_docs)]

mod bench;
pub mod engines;
mod goldens;
pub mod measure;
mod print;
pub mod rivals;
pub mod rows;
pub mod speed;
pub mod work;
pub mod works;

use std::io::{self, Write};
use std::process::ExitCode;

use clap::{Parser, Subcommand};
use splitbrain_cli::inside::{Bench, Common, Session, exit};

/// Measure splitbrain, and write its goldens and generated pages anew.
#[derive(Parser, Debug)]
#[command(name = "splitbrain-workshop", term_width = 100)]
pub struct CommandLine {
    #[command(flatten)]
    common: Common,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// Measure exploration side by side with other checkers
    Bench(Bench),
    /// Measure how fast the simulator is
    Speed {
        /// The works whose names begin so: R2; all of them if none is named
        #[arg(value_name = "WORK")]
        named: Vec<String>,
        /// Do each work once and measure no time, for a tool that counts instructions
        #[arg(long)]
        once: bool,
    },
    /// Write every golden and generated page anew
    Goldens {
        /// Only these
        #[arg(value_name = "NAME", value_parser = goldens::names())]
        names: Vec<String>,
    },
}

/// Answers the arguments of this process.
pub fn run() -> ExitCode {
    ExitCode::from(answer(&CommandLine::parse(), &mut io::stdout(), &mut io::stderr()))
}

/// Answers a command line and returns its exit code, which means what it means for `splitbrain`.
pub fn answer(line: &CommandLine, out: &mut dyn Write, err: &mut dyn Write) -> u8 {
    let catalog = splitbrain_models::catalog();
    let version = env!("CARGO_PKG_VERSION");
    let mut session = Session::new("splitbrain", version, &catalog, &line.common, out, err);
    session.carry_out(line.common.verbose, |session| match &line.command {
        Command::Bench(asked) => bench::bench(session, asked),
        Command::Speed { named, once } => {
            session.say(&if *once { speed::once(named) } else { speed::table(named, 5) })?;
            Ok(exit::HOLDS)
        }
        Command::Goldens { names } => goldens::write(session, names),
    })
}
