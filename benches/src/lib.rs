//! Benchmarks of splitbrain. Users of the library do not need this crate.
//!
//! `bench` compares exploration with other model checkers, on workloads with published state
//! counts:
//!
//! - `protocols` has the workloads as splitbrain scenarios, and `baselines` for other checkers.
//!   `systems` has those with one global state, for both.
//! - `workloads` lists their sizes and known counts.
//! - `engines` runs one engine on one workload, and `measure` records its time and memory.
//!   `phases` records the time in which it runs in parallel.
//! - `rows` runs each measurement in its own process, and compares the counts.
//! - `bench` is the command, and `print` formats its table.
//!
//! Compare ratios within one table, because absolute figures vary with the machine.
//!
//! `speed` measures the simulator.

#![warn(missing_docs)]

pub mod baselines;
mod bench;
pub mod engines;
pub mod measure;
pub mod phases;
mod print;
pub mod protocols;
pub mod rows;
pub mod speed;
mod systems;
pub mod workloads;

use std::io::{self, Write};
use std::process::ExitCode;

use clap::{Parser, Subcommand};
use splitbrain_cli::inside::{Common, Session, exit};

/// Benchmark splitbrain.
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
    /// Compare exploration with other model checkers
    Bench(bench::Bench),
    /// Measure the simulator's throughput
    Speed {
        /// Run only workloads whose names start with this, such as R2 [default: all]
        #[arg(value_name = "WORK")]
        named: Vec<String>,
        /// Run each workload once without timing it, for tools that count instructions
        #[arg(long)]
        once: bool,
    },
}

/// Runs the command line of this process.
pub fn run() -> ExitCode {
    ExitCode::from(execute(&CommandLine::parse(), &mut io::stdout(), &mut io::stderr()))
}

/// Runs a command line and returns its exit code, which has the same meaning as for `splitbrain`.
pub fn execute(line: &CommandLine, out: &mut dyn Write, err: &mut dyn Write) -> u8 {
    let catalog = splitbrain_cli::inside::catalog();
    let version = env!("CARGO_PKG_VERSION");
    let mut session = Session::new("splitbrain", version, &catalog, &line.common, out, err);
    session.run(line.common.verbose, |session| match &line.command {
        Command::Bench(options) => bench::bench(session, options),
        Command::Speed { named, once } => {
            session.print(&if *once { speed::once(named) } else { speed::table(named) })?;
            Ok(exit::HOLDS)
        }
    })
}
