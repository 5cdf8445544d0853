//! Declares the commands and their flags. `line` adds the models' parameters and parses the
//! arguments.

mod again;
mod bench;
mod conformance;
mod large;
mod line;
mod long;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Parser, Subcommand, ValueEnum};
use splitbrain::catalog::Request;
use splitbrain::explore::Fingerprint;
use splitbrain::simulate::Preset;
use splitbrain_histories::objects::Object;
use splitbrain_histories::record::OkFalse;
use splitbrain_histories::transactions::Level;

use crate::values;

pub(crate) use again::Again;
pub use bench::Bench;
pub(crate) use conformance::{Cover, Follow};
pub(crate) use large::Large;
pub(crate) use line::{command, parse};
pub(crate) use long::Long;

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
    #[arg(long, global = true, help_heading = "Everywhere")]
    pub json: bool,
    /// Log what the engines are doing; -vv logs more (RUST_LOG works too)
    #[arg(short, long, global = true, help_heading = "Everywhere", action = clap::ArgAction::Count)]
    pub verbose: u8,
    /// Do not show progress
    #[arg(long, global = true, help_heading = "Everywhere")]
    pub no_progress: bool,
}

/// The commands.
#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// List the models, their scenarios and their known bugs
    List(List),
    /// Describe a model: its source, parameters, invariants, goals and bugs
    Show(Show),
    /// Explore and simulate all scenarios of a model, or find one of its known bugs
    Check(Check),
    /// Find every known bug with both engines, and report the effort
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
    /// Step through a model or a counterexample in the browser
    Play(Play),
    /// Check that a system's log conforms to its model (trace validation)
    Follow(Follow),
    /// Generate tests for a real system from its model
    Cover(Cover),
    /// Check a recorded history for linearizability
    Linearize(Linearize),
    /// Check recorded transactions against an isolation level
    Serialize(Serialize),
    /// Benchmark exploration against other checkers
    Bench(Bench),
    /// Print a completion script for a shell
    Completions {
        /// The shell
        shell: clap_complete::Shell,
    },
}

#[derive(Args, Debug)]
pub(crate) struct Bugs {
    /// The model [default: all models]
    pub(crate) model: Option<String>,
    /// Simulate at most this many runs for each bug
    #[arg(long, default_value_t = 20_000, value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) runs: u64,
    /// The random seed
    #[arg(long, default_value_t = 1)]
    pub(crate) seed: u64,
    /// Save the shortest counterexample of each bug as DIR/MODEL-BUG.json
    #[arg(long, value_name = "DIR")]
    pub(crate) save: Option<PathBuf>,
    /// Write the table to PATH as Markdown
    #[arg(long, value_name = "PATH")]
    pub(crate) markdown: Option<PathBuf>,
    /// Measure each bug's failure rate instead, and write it to PATH: docs/hits.md
    #[arg(long, value_name = "PATH", conflicts_with_all = ["save", "markdown", "guidance"])]
    pub(crate) hits: Option<PathBuf>,
    /// Compare guided and unguided simulation on the hard bugs instead, and write the result to
    /// PATH
    #[arg(long, value_name = "PATH", conflicts_with_all = ["save", "markdown"])]
    pub(crate) guidance: Option<PathBuf>,
    /// The number of seeds for --guidance
    #[arg(long, default_value_t = 20, requires = "guidance", value_parser = clap::value_parser!(u64).range(2..=1_000))]
    pub(crate) seeds: u64,
}

#[derive(Args, Debug)]
pub(crate) struct List {
    /// Write a Markdown index to PATH (docs/models.md), and a page and a diagram for each model to
    /// the directory of the same name
    #[arg(long, value_name = "PATH")]
    pub(crate) markdown: Option<PathBuf>,
    /// Also recount the states of the large scenarios, instead of keeping the existing figures
    #[arg(long, requires = "markdown")]
    pub(crate) deep: bool,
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
pub(crate) struct Saving {
    /// Save counterexamples in DIR
    #[arg(long, value_name = "DIR", default_value = "found")]
    pub(crate) save: String,
    /// Do not save counterexamples
    #[arg(long, conflicts_with = "save")]
    pub(crate) no_save: bool,
}

/// The limits on time and memory.
#[derive(Args, Clone, Debug, Default)]
pub(crate) struct Ends {
    /// Stop each check after this long: 500ms, 60s, 5m, 2h
    #[arg(long, value_parser = values::span)]
    pub(crate) time: Option<Duration>,
    /// The memory limit: 512M, 8G [default: three quarters of the available memory]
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
    /// The number of runs for each simulated scenario [default: 1000, or up to 10000 with --bug]
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) runs: Option<u64>,
    /// The random seed
    #[arg(long, default_value_t = 1)]
    pub(crate) seed: u64,
    #[command(flatten)]
    pub(crate) ends: Ends,
    #[command(flatten)]
    pub(crate) saving: Saving,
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
    pub(crate) ends: Ends,
    /// Continue after a violation, to find a counterexample for every violated invariant
    #[arg(long, conflicts_with = "only")]
    pub(crate) all_invariants: bool,
    /// Check only this invariant
    #[arg(long, value_name = "INVARIANT")]
    pub(crate) only: Option<String>,
    /// Find up to N counterexamples for each violated invariant that differ in their reason,
    /// messages, timers or faults
    #[arg(long, value_name = "N")]
    pub(crate) ways: Option<usize>,
    /// The number of threads, which does not affect the result [default: 1]
    #[arg(long, value_name = "T", value_parser = clap::value_parser!(u16).range(1..))]
    pub(crate) threads: Option<u16>,
    /// Keep messages that the model declares obsolete, instead of discarding them
    #[arg(long)]
    pub(crate) full: bool,
    /// Disable symmetry reduction
    #[arg(long)]
    pub(crate) by_name: bool,
    /// Check that these nodes are symmetric: n0,n1,n2. Violated if a run shows that they differ, inconclusive if there
    /// is no proof
    #[arg(
        long,
        value_name = "NODES",
        value_delimiter = ',',
        conflicts_with_all = ["by_name", "states", "reference", "coverage", "fingerprint", "web"]
    )]
    pub(crate) alike: Vec<String>,
    /// Use the slow reference search, against which the default search is tested
    #[arg(long)]
    pub(crate) reference: bool,
    /// Store 64-bit or 128-bit fingerprints if exact states are larger. This saves memory, and the
    /// report gives the probability of a missed state
    #[arg(long, value_name = "BITS", value_parser = values::fingerprint, conflicts_with = "web")]
    pub(crate) fingerprint: Option<Fingerprint>,
    /// Also report coverage: handler calls, what never happened, states by depth, and what makes
    /// the state space large
    #[arg(long, conflicts_with_all = ["reference", "web"])]
    pub(crate) coverage: bool,
    /// Serve Stateright's Explorer at ADDR instead: 127.0.0.1:3000
    #[arg(long, value_name = "ADDR", conflicts_with = "json")]
    pub(crate) web: Option<SocketAddr>,
    #[command(flatten)]
    pub(crate) saving: Saving,
    #[command(flatten)]
    pub(crate) large: Large,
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
    /// The number of runs
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) runs: u64,
    #[command(flatten)]
    pub(crate) long: Long,
    /// Start at run number K
    #[arg(long, value_name = "K", default_value_t = 0)]
    pub(crate) first_run: u64,
    /// The random seed
    #[arg(long, default_value_t = 1)]
    pub(crate) seed: u64,
    /// The number of threads, which does not affect the result [default: all cores]
    #[arg(long, value_name = "T", value_parser = clap::value_parser!(u16).range(1..))]
    pub(crate) threads: Option<u16>,
    /// Sample fault plans from a preset, within what the scenario allows: calm, flaky, partitions,
    /// crashes, clocks, storm, jepsen
    #[arg(long, value_name = "NAME", value_parser = values::preset, conflicts_with = "plan")]
    pub(crate) preset: Option<Preset>,
    /// Use the fault plan in this TOML file for every run; anything it leaves open is still random
    #[arg(long, value_name = "FILE")]
    pub(crate) plan: Option<String>,
    /// Print the fault plan of the first run as TOML, without running it
    #[arg(long)]
    pub(crate) print_plan: bool,
    /// Mutate the plans of earlier runs that showed rare behaviour; a fifth of the runs stays
    /// unguided
    #[arg(long, conflicts_with_all = ["campaign", "plan"])]
    pub(crate) guided: bool,
    /// Load the corpus of --guided from DIR, and save new entries there
    #[arg(long, value_name = "DIR", requires = "guided", conflicts_with = "no_save")]
    pub(crate) corpus: Option<PathBuf>,
    /// Continue after a failure, and count the failed runs
    #[arg(long)]
    pub(crate) keep_going: bool,
    /// Repeat every run, and report a violation if the two differ
    #[arg(long)]
    pub(crate) twice: bool,
    /// Do not shrink the failed run
    #[arg(long)]
    pub(crate) no_shrink: bool,
    #[command(flatten)]
    pub(crate) ends: Ends,
    /// Check only this invariant
    #[arg(long, value_name = "INVARIANT")]
    pub(crate) only: Option<String>,
    #[command(flatten)]
    pub(crate) saving: Saving,
}

#[derive(Args, Debug)]
pub(crate) struct Shrink {
    /// The counterexample
    pub(crate) file: PathBuf,
    /// Write the result to PATH, which may be FILE itself [default: next to FILE, as .shrunk.json]
    #[arg(long, value_name = "PATH")]
    pub(crate) out: Option<PathBuf>,
    /// Replay at most N candidate traces, or repeat a stalled run at most N/100 times
    #[arg(long, value_name = "N")]
    pub(crate) tries: Option<u64>,
    /// Search at most N states for a shorter trace
    #[arg(long, value_name = "N")]
    pub(crate) states: Option<usize>,
    #[command(flatten)]
    pub(crate) ends: Ends,
}

#[derive(Args, Debug)]
pub(crate) struct Replay {
    /// The counterexamples
    #[arg(required = true, value_name = "FILE")]
    pub(crate) files: Vec<PathBuf>,
    /// Disable the file's bug, to check that the violation goes away
    #[arg(long)]
    pub(crate) without_bug: bool,
    #[command(flatten)]
    pub(crate) again: Again,
}

#[derive(Args, Debug)]
pub(crate) struct Explain {
    /// The counterexample
    pub(crate) file: PathBuf,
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
    /// The scenario [default: the first explored one that has the goal]
    #[arg(long)]
    pub(crate) scenario: Option<String>,
    /// The output format
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(crate) format: Format,
    /// Write to PATH instead of standard output
    #[arg(long, value_name = "PATH")]
    pub(crate) out: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) ends: Ends,
}

#[derive(Args, Debug)]
pub(crate) struct Play {
    /// The model, or a saved counterexample
    #[arg(value_name = "MODEL|FILE")]
    pub(crate) subject: String,
    /// The scenario [default: the first one meant for exploration]
    #[arg(long)]
    pub(crate) scenario: Option<String>,
    /// Enable this bug; the default scenario is then the one that exposes it
    #[arg(long)]
    pub(crate) bug: Option<String>,
    /// The local port to listen on; 0 picks a free one
    #[arg(long, value_name = "N", default_value_t = 0)]
    pub(crate) port: u16,
    /// Print the address without opening a browser
    #[arg(long)]
    pub(crate) no_open: bool,
}

#[derive(Args, Debug)]
pub(crate) struct Linearize {
    /// The history, as JSON or in Jepsen's EDN or log format; - is standard input
    pub(crate) history: PathBuf,
    /// The object to check against [default: inferred from the operations]
    #[arg(long = "as", value_name = "OBJECT", value_enum)]
    pub(crate) object: Option<Object>,
    /// The initial value of a register, of each key or of a counter [default: nil, or 0 for a counter]
    #[arg(long, value_name = "VALUE", allow_hyphen_values = true)]
    pub(crate) initial: Option<String>,
    /// Ignore reads of nil, as Knossos does; by default nil means that there was no value
    #[arg(long)]
    pub(crate) nil_is_unknown: bool,
    /// What `"ok": false` means in a record that holds a whole operation [default: a cas, acquire
    /// or release was refused; any other operation has an unknown outcome]
    #[arg(long, value_name = "MEANING", value_enum)]
    pub(crate) ok_false: Option<OkFalse>,
    /// Treat a cas, acquire, release or dequeue that failed without an error as refused, and check
    /// that the refusal was correct
    #[arg(long)]
    pub(crate) fail_is_refusal: bool,
    /// Sort the events by `index`, or else by `time`
    #[arg(long)]
    pub(crate) sort: bool,
    /// Stop after visiting N states
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) states: Option<u64>,
    #[command(flatten)]
    pub(crate) ends: Ends,
}

#[derive(Args, Debug)]
pub(crate) struct Serialize {
    /// The history: list or register transactions in Elle's format, as JSON, EDN or a log; - is
    /// standard input
    pub(crate) history: PathBuf,
    /// The isolation level to check
    #[arg(long = "as", value_name = "LEVEL", value_enum, default_value_t = Level::Serializable)]
    pub(crate) level: Level,
    /// The initial value of each register [default: nil]
    #[arg(long, value_name = "VALUE", allow_hyphen_values = true)]
    pub(crate) initial: Option<String>,
    /// Search at most N steps for a write order at each level; 0 checks only the dependencies that
    /// the reads show [default: 10 million, plus 1,000 per transaction]
    #[arg(long, value_name = "N")]
    pub(crate) steps: Option<u64>,
    #[command(flatten)]
    pub(crate) ends: Ends,
}

/// The output formats of a trace.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum Format {
    /// A text diagram, followed by the list of steps
    Text,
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
pub(crate) struct Asked {
    pub(crate) common: Common,
    pub(crate) command: Command,
    /// The original arguments, without the program's name.
    pub(crate) typed: Vec<OsString>,
    /// The model parameters that were given.
    pub(crate) parameters: BTreeMap<String, u64>,
}

impl Asked {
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
