//! Declares the commands and their flags. `parse` adds the models' parameters and parses the
//! arguments.

mod campaign;
mod conformance;
mod help;
#[cfg(feature = "histories")]
mod histories;
mod large;
#[cfg(feature = "programs")]
pub(crate) mod maelstrom;
mod parse;
mod programs;
mod recheck;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, Parser, Subcommand, ValueEnum};
use splitbrain::catalog::Request;
use splitbrain::explore::Fingerprint;
use splitbrain::simulate::Preset;
use splitbrain::testing::WarningKind;

use crate::values;

pub(crate) use campaign::CampaignFlags;
pub(crate) use conformance::{CheckLog, GenTests};
#[cfg(feature = "histories")]
pub(crate) use histories::{CheckIsolation, Linearize};
pub(crate) use large::LargeSearchFlags;
#[cfg(feature = "programs")]
use maelstrom::Maelstrom;
#[cfg(feature = "completions")]
pub(crate) use parse::parameter_name;
pub(crate) use parse::{command, parse};
pub(crate) use programs::ProgramFlags;
#[cfg(feature = "programs")]
pub(crate) use programs::Run;
pub(crate) use recheck::RecheckFlags;

#[cfg(not(feature = "programs"))]
type Run = CompiledOut;
#[cfg(not(feature = "completions"))]
type Completions = CompiledOut;
#[cfg(not(feature = "histories"))]
type Linearize = CompiledOut;
#[cfg(not(feature = "histories"))]
type CheckIsolation = CompiledOut;
#[cfg(not(feature = "programs"))]
type Maelstrom = CompiledOut;

/// A model checker and simulator for distributed protocols.
#[derive(Parser, Debug)]
#[command(subcommand_required = true, arg_required_else_help = true, term_width = 100)]
struct CommandLine {
    #[command(flatten)]
    common: Common,
    #[command(subcommand)]
    command: Command,
}

/// The flags that every command takes.
#[derive(Args, Clone, Debug)]
pub struct Common {
    /// Print the result as one JSON document on standard output
    #[arg(long, global = true, help_heading = "Global options")]
    pub json: bool,
    /// Log what the checker is doing; -vv logs more (RUST_LOG works too)
    #[arg(short, long, global = true, help_heading = "Global options", action = clap::ArgAction::Count)]
    pub verbose: u8,
    /// Do not show progress
    #[arg(long, global = true, help_heading = "Global options")]
    pub no_progress: bool,
}

/// The commands.
#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// List the models, or the scenarios and known bugs of one
    List(List),
    /// Describe a model: its source, parameters, invariants, goals and bugs
    Show(Show),
    /// Explore and simulate all scenarios of a model, or find one of its known bugs
    Check(Check),
    /// Find every known bug by exploration and by simulation, and say how long each took
    Bugs(Bugs),
    /// Check every schedule of one scenario, breadth first
    Explore(Explore),
    /// Run one scenario many times with random schedules and faults
    Simulate(Simulate),
    /// Shorten a saved counterexample
    Shrink(Shrink),
    /// Check whether saved counterexamples still violate their invariants
    Replay(Replay),
    /// Draw a saved counterexample as a diagram
    Explain(Explain),
    /// Draw a shortest trace that reaches a goal
    Reach(Reach),
    /// Run a model in the browser and inject faults, or step through a trace
    Play(Play),
    /// Simulate a cluster of executables, such as etcd or your own service, under faults
    Run(Run),
    /// Run Maelstrom's workloads deterministically
    Maelstrom(Maelstrom),
    /// Check that a system's log conforms to its model (trace validation)
    CheckLog(CheckLog),
    /// Generate tests for a real system from its model
    GenTests(GenTests),
    /// Check a recorded history for linearizability
    Linearize(Linearize),
    /// Check recorded transactions against an isolation level
    CheckIsolation(CheckIsolation),
    /// Print a completion script for a shell
    Completions(Completions),
}

#[derive(Args, Debug)]
pub(crate) struct Bugs {
    /// The model [default: all models]
    pub(crate) model: Option<String>,
    /// Simulate at most this many runs for each bug
    #[arg(long, default_value_t = 20_000, value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) runs: u64,
    /// The random seed
    #[arg(long, default_value_t = 1, value_parser = values::seed)]
    pub(crate) seed: u64,
    /// Save the shortest counterexample of each bug as DIR/MODEL-BUG.json
    #[arg(long, value_name = "DIR")]
    pub(crate) save: Option<PathBuf>,
}

#[derive(Args, Debug)]
pub(crate) struct List {
    /// List the scenarios and known bugs of this model
    pub(crate) model: Option<String>,
}

#[derive(Args, Debug)]
pub(crate) struct Show {
    /// The model
    pub(crate) model: String,
    /// Describe this scenario, with its bounds
    #[arg(long)]
    pub(crate) scenario: Option<String>,
    /// Describe this bug
    #[arg(long)]
    pub(crate) bug: Option<String>,
}

/// The flags for saving counterexamples.
#[derive(Args, Clone, Debug)]
pub(crate) struct SaveFlags {
    /// Save counterexamples in DIR [default: found]
    #[arg(long, value_name = "DIR")]
    pub(crate) save: Option<PathBuf>,
    /// Do not save counterexamples
    #[arg(long, conflicts_with = "save")]
    pub(crate) no_save: bool,
}

impl SaveFlags {
    pub(crate) fn folder(&self) -> &Path {
        self.save.as_deref().unwrap_or(Path::new("found"))
    }
}

/// The limits on time and memory.
#[derive(Args, Clone, Debug, Default)]
pub(crate) struct ResourceLimits {
    /// The time limit for each check, such as 500ms, 60s, 5m or 2h
    #[arg(long, value_parser = values::duration)]
    pub(crate) time: Option<Duration>,
    /// The memory limit, such as 512M or 8G [default: three quarters of the available memory]
    #[arg(long, value_name = "SIZE", value_parser = values::bytes)]
    pub(crate) memory: Option<u64>,
}

#[derive(Args, Debug)]
pub(crate) struct Check {
    /// The model
    #[arg(required_unless_present = "all")]
    pub(crate) model: Option<String>,
    /// Check every model
    #[arg(long, conflicts_with_all = ["model", "bug"])]
    pub(crate) all: bool,
    /// Enable this bug, and find it in the scenarios known to expose it
    #[arg(long)]
    pub(crate) bug: Option<String>,
    /// Also explore the large scenarios, which takes minutes
    #[arg(long)]
    pub(crate) deep: bool,
    /// Reduce every exploration that qualifies, as `explore --reduce` does
    #[arg(long)]
    pub(crate) reduce: bool,
    /// The number of runs for each simulated scenario [default: 1000, or up to 10000 with --bug]
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) runs: Option<u64>,
    /// The random seed
    #[arg(long, default_value_t = 1, value_parser = values::seed)]
    pub(crate) seed: u64,
    /// The number of threads, which does not affect the result [default: all cores]
    #[arg(long, value_name = "T", value_parser = clap::value_parser!(u16).range(1..))]
    pub(crate) threads: Option<u16>,
    /// Print the full report of every check, instead of a summary
    #[arg(long)]
    pub(crate) details: bool,
    #[command(flatten)]
    pub(crate) warnings: WarningFlags,
    #[command(flatten)]
    pub(crate) resources: ResourceLimits,
    #[command(flatten)]
    pub(crate) saving: SaveFlags,
}

/// What a check that holds warns of.
#[derive(Args, Debug)]
pub(crate) struct WarningFlags {
    /// After a pass, look briefly just outside each scenario, and warn of what fails there
    #[arg(long, conflicts_with = "bug")]
    pub(crate) short_checks: bool,
    /// After a pass, warn of each timer and durable state that no property needs
    #[arg(long, conflicts_with = "bug")]
    pub(crate) knockouts: bool,
    /// Do not look for the warnings with these names
    #[arg(long, value_name = "WARNING", value_delimiter = ',')]
    pub(crate) allow: Vec<WarningKind>,
    /// Exit with code 5 if every check holds, but there is a warning
    #[arg(long, conflicts_with = "bug")]
    pub(crate) deny_warnings: bool,
}

#[derive(Args, Debug)]
pub(crate) struct Explore {
    /// The model
    pub(crate) model: String,
    /// The scenario [default: the first one meant for exploration]
    #[arg(long)]
    pub(crate) scenario: Option<String>,
    /// Enable this bug; the default scenario is then the one that exposes it
    #[arg(long)]
    pub(crate) bug: Option<String>,
    /// Explore schedules of at most this many steps
    #[arg(long)]
    pub(crate) depth: Option<u32>,
    /// Stop after storing N states
    #[arg(long, value_name = "N")]
    pub(crate) states: Option<usize>,
    #[command(flatten)]
    pub(crate) resources: ResourceLimits,
    /// Continue after a violation, to find a counterexample for every violated invariant
    #[arg(long, conflicts_with = "only")]
    pub(crate) all_invariants: bool,
    /// Stop only for this invariant, but report other violations too
    #[arg(long, value_name = "INVARIANT")]
    pub(crate) only: Option<String>,
    /// Find up to N different counterexamples for each violated invariant. Two count as
    /// different if they differ in the failure message or in their messages, timers or faults
    #[arg(long, value_name = "N")]
    pub(crate) distinct: Option<usize>,
    /// The number of threads, which does not affect the result [default: all cores]
    #[arg(long, value_name = "T", value_parser = clap::value_parser!(u16).range(1..))]
    pub(crate) threads: Option<u16>,
    /// Skip states that cannot change the verdict; often much faster
    #[arg(long, conflicts_with = "web")]
    pub(crate) reduce: bool,
    /// Run the full search, even if the model asks for --reduce
    #[arg(long, conflicts_with = "reduce")]
    pub(crate) no_reduce: bool,
    /// Keep messages in flight even when the model says that their receiver will always ignore
    /// them. By default they are discarded, to save states
    #[arg(long)]
    pub(crate) keep_obsolete: bool,
    /// Disable symmetry reduction, which merges states that differ only by a renaming of nodes
    #[arg(long)]
    pub(crate) no_symmetry: bool,
    /// Check that the protocol treats these nodes the same, such as n0,n1,n2. The verdict is
    /// violated if swapping their names changes a run, and inconclusive if symmetry can be neither
    /// proved nor refuted
    #[arg(
        long,
        value_name = "NODES",
        value_delimiter = ',',
        conflicts_with_all = ["no_symmetry", "states", "coverage", "fingerprint", "web"]
    )]
    pub(crate) symmetric: Vec<String>,
    /// Save memory by storing a hash of each state, of 64 or 128 bits. A hash collision can hide a
    /// state; the report gives the probability of that
    #[arg(long, value_name = "BITS", value_parser = values::fingerprint, conflicts_with = "web")]
    pub(crate) fingerprint: Option<Fingerprint>,
    /// Also report how often each handler ran, what never happened, the number of states at each
    /// depth, and what makes the state space large
    #[arg(long, conflicts_with = "web")]
    pub(crate) coverage: bool,
    /// Also print the goals, all parameters and the search's statistics
    #[arg(long)]
    pub(crate) details: bool,
    /// Browse the states in Stateright's Explorer instead of checking them. It is served at ADDR,
    /// such as 127.0.0.1:3000
    #[arg(long, value_name = "ADDR", conflicts_with = "json")]
    pub(crate) web: Option<SocketAddr>,
    #[command(flatten)]
    pub(crate) saving: SaveFlags,
    #[command(flatten)]
    pub(crate) large: LargeSearchFlags,
}

#[derive(Args, Debug)]
pub(crate) struct Simulate {
    /// The model
    pub(crate) model: String,
    /// The scenario [default: the first one meant for simulation]
    #[arg(long)]
    pub(crate) scenario: Option<String>,
    /// Enable this bug; the default scenario is then the one that exposes it
    #[arg(long)]
    pub(crate) bug: Option<String>,
    #[command(flatten)]
    pub(crate) flags: SimulationFlags,
}

/// The flags that `simulate` and `run` share.
#[derive(Args, Clone, Debug)]
pub(crate) struct SimulationFlags {
    /// The number of runs, without the paced and tail runs that follow them
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) runs: u64,
    #[command(flatten)]
    pub(crate) long: CampaignFlags,
    /// Start at run number K, such as 17, 17.2 or 19.t2
    #[arg(long, value_name = "K", default_value_t = 0, value_parser = values::run)]
    pub(crate) first_run: u64,
    /// The random seed
    #[arg(long, default_value_t = 1, value_parser = values::seed)]
    pub(crate) seed: u64,
    /// The number of threads, which does not affect the result [default: all cores]
    #[arg(long, value_name = "T", value_parser = clap::value_parser!(u16).range(1..))]
    pub(crate) threads: Option<u16>,
    /// Choose the mix of faults: calm, flaky, partitions, crashes, clocks, storm or jepsen. Only
    /// faults that the scenario allows are injected
    #[arg(long, value_name = "NAME", value_parser = values::preset, conflicts_with = "plan")]
    pub(crate) preset: Option<Preset>,
    /// Use the fault plan (which faults happen, and when) in this TOML file for every run. Anything
    /// that it does not specify is still random
    #[arg(long, value_name = "FILE")]
    pub(crate) plan: Option<String>,
    /// Print the fault plan of the first run as TOML, instead of checking it
    #[arg(long)]
    pub(crate) print_plan: bool,
    /// Do not stop at the first failed run: count all failed runs, and report up to 5 different
    /// failures
    #[arg(long)]
    pub(crate) keep_going: bool,
    /// Execute every run twice, and report a violation if the two executions differ
    #[arg(long)]
    pub(crate) check_determinism: bool,
    /// Also print the goals, all parameters, latency, availability, and a hash of all runs for
    /// comparing two simulations
    #[arg(long)]
    pub(crate) details: bool,
    /// Do not shrink the failed run
    #[arg(long)]
    pub(crate) no_shrink: bool,
    /// Make at most N attempts to shrink it
    #[arg(long, value_name = "N", conflicts_with = "no_shrink")]
    pub(crate) shrink_tries: Option<u64>,
    #[command(flatten)]
    pub(crate) resources: ResourceLimits,
    /// Check only this invariant
    #[arg(long, value_name = "INVARIANT")]
    pub(crate) only: Option<String>,
    #[command(flatten)]
    pub(crate) saving: SaveFlags,
}

#[derive(Args, Debug)]
pub(crate) struct Shrink {
    /// The counterexample
    pub(crate) file: PathBuf,
    #[command(flatten)]
    pub(crate) programs: ProgramFlags,
    /// Write the result to PATH, which may be FILE itself [default: next to FILE, as .shrunk.json]
    #[arg(long, value_name = "PATH")]
    pub(crate) out: Option<PathBuf>,
    /// Try at most N shorter traces. For a liveness failure from simulation, try at most N/100,
    /// because each needs a whole run
    #[arg(long, value_name = "N")]
    pub(crate) tries: Option<u64>,
    /// Search at most N states for a shorter trace
    #[arg(long, value_name = "N")]
    pub(crate) states: Option<usize>,
    #[command(flatten)]
    pub(crate) resources: ResourceLimits,
}

#[derive(Args, Debug)]
pub(crate) struct Replay {
    /// The counterexamples, or folders of them
    #[arg(required = true, value_name = "FILE")]
    pub(crate) files: Vec<PathBuf>,
    #[command(flatten)]
    pub(crate) programs: ProgramFlags,
    /// Disable the file's bug, to check that the violation goes away
    #[arg(long)]
    pub(crate) without_bug: bool,
    #[command(flatten)]
    pub(crate) again: RecheckFlags,
}

#[derive(Args, Debug)]
pub(crate) struct Explain {
    /// The counterexample
    pub(crate) file: PathBuf,
    #[command(flatten)]
    pub(crate) programs: ProgramFlags,
    /// The output format
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(crate) format: Format,
    /// Write to PATH instead of standard output
    #[arg(long, value_name = "PATH")]
    pub(crate) out: Option<PathBuf>,
}

#[derive(Args, Debug)]
pub(crate) struct Reach {
    /// The model
    pub(crate) model: String,
    /// The goal; `show MODEL` lists them
    pub(crate) goal: String,
    /// The scenario [default: the first one that is meant for exploration and has the goal]
    #[arg(long)]
    pub(crate) scenario: Option<String>,
    /// The output format [default: compact, or text with --out or --json]
    #[arg(long, value_enum)]
    pub(crate) format: Option<Format>,
    /// Write to PATH instead of standard output
    #[arg(long, value_name = "PATH")]
    pub(crate) out: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) resources: ResourceLimits,
}

#[derive(Args, Debug)]
pub(crate) struct Play {
    /// The model, or a saved counterexample
    #[arg(value_name = "MODEL|FILE")]
    pub(crate) subject: String,
    #[command(flatten)]
    pub(crate) programs: ProgramFlags,
    /// The scenario [default: the first one meant for exploration, or that of `simulate`]
    #[arg(long)]
    pub(crate) scenario: Option<String>,
    /// Enable this bug; the default scenario is then the one that exposes it
    #[arg(long)]
    pub(crate) bug: Option<String>,
    /// Open the run that `simulate` makes with the fault plan in this TOML file
    #[arg(long, value_name = "FILE")]
    pub(crate) plan: Option<String>,
    /// Open the run that `simulate` makes with this mix of faults
    #[arg(long, value_name = "NAME", value_parser = values::preset, conflicts_with = "plan")]
    pub(crate) preset: Option<Preset>,
    /// Open a simulated run of this seed [default: 1]
    #[arg(long, value_parser = values::seed)]
    pub(crate) seed: Option<u64>,
    /// Open the simulated run number K, such as 17, 17.2 or 19.t2 [default: 0]
    #[arg(long, value_name = "K", value_parser = values::run)]
    pub(crate) first_run: Option<u64>,
    /// Disable the bug of a saved counterexample, and show where the protocol departs from it
    #[arg(long)]
    pub(crate) without_bug: bool,
    /// The local port to listen on; 0 picks a free one
    #[arg(long, value_name = "N", default_value_t = 0)]
    pub(crate) port: u16,
    /// Print the address without opening a browser
    #[arg(long)]
    pub(crate) no_open: bool,
}

#[cfg(feature = "completions")]
#[derive(Args, Debug)]
pub(crate) struct Completions {
    /// The shell
    pub(crate) shell: clap_complete::Shell,
}

/// Accepts any arguments of a command that is compiled out, so that it can name its feature.
#[allow(dead_code, reason = "unused if every feature is enabled")]
#[derive(Args, Debug)]
#[command(hide = true, disable_help_flag = true)]
pub(crate) struct CompiledOut {
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    _arguments: Vec<OsString>,
}

/// The output formats of a trace.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum Format {
    /// A text diagram, followed by the list of steps
    Text,
    /// The short text diagram that checks print
    Compact,
    /// An SVG diagram
    Svg,
    /// A page for stepping through the trace
    Html,
    /// A Mermaid sequence diagram, for READMEs and issues
    Mermaid,
    /// The states in the Informal Trace Format, for TLA+ and Quint tools
    Itf,
    /// A log with vector clocks, for ShiViz
    Shiviz,
    /// The log that a real system would write, for `check-log`
    Log,
}

impl Format {
    /// Returns the format's name on the command line and in JSON.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Format::Text => "text",
            Format::Compact => "compact",
            Format::Svg => "svg",
            Format::Html => "html",
            Format::Mermaid => "mermaid",
            Format::Itf => "itf",
            Format::Shiviz => "shiviz",
            Format::Log => "log",
        }
    }
}

/// A parsed command line.
#[derive(Debug)]
pub(crate) struct Invocation {
    pub(crate) common: Common,
    pub(crate) command: Command,
    /// The model parameters that were given.
    pub(crate) parameters: BTreeMap<String, u64>,
    /// Remarks on values that are valid, but may not be what was meant.
    pub(crate) warnings: Vec<String>,
}

impl Invocation {
    /// Returns a request for a scenario with the given parameters.
    pub(crate) fn request(&self, scenario: &str, bug: Option<&str>) -> Request {
        Request {
            scenario: scenario.to_string(),
            bug: bug.map(str::to_string),
            parameters: self.parameters.clone(),
            depth: None,
        }
    }
}
