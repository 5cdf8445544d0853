//! The flags of `check-log` and `gen-tests`.

use std::path::PathBuf;

use clap::Args;
use splitbrain::conformance::GeneratedTests;

use super::{ResourceLimits, SaveFlags};

#[derive(Args, Debug)]
pub(crate) struct CheckLog {
    /// The model
    pub(crate) model: String,
    /// The log files, as JSON lines or a JSON array; - is standard input
    #[arg(required = true, value_name = "LOG")]
    pub(crate) logs: Vec<PathBuf>,
    /// The scenario [default: the first one meant for simulation]
    #[arg(long)]
    pub(crate) scenario: Option<String>,
    /// Enable this bug in the model. A log that conforms with the bug, but not without it, shows
    /// that the system has the bug
    #[arg(long)]
    pub(crate) bug: Option<String>,
    /// The names that the log uses for the nodes n0, n1 and so on, such as a,b,c
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub(crate) names: Vec<String>,
    /// The kinds of events that the system always logs, so that a missing line means that the event
    /// did not happen. Examples: `all`, `receive,timeout`, or `send:vote` for sending a Vote
    /// message; see docs/conformance.md [default: every kind that appears in the log]
    #[arg(long, value_name = "WHAT", value_delimiter = ',')]
    pub(crate) always_logged: Vec<String>,
    /// The kinds of events that the system does not always log. Examples: `send`, `send:vote`, or
    /// `life` for node crashes and restarts
    #[arg(long, value_name = "WHAT", value_delimiter = ',')]
    pub(crate) sometimes_logged: Vec<String>,
    /// Do not compare these fields of the log with the model, for example `host,state.commit`. An
    /// entry of the form FIELD=VALUE instead skips every line in which FIELD has that value
    #[arg(long, value_name = "FIELDS", value_delimiter = ',')]
    pub(crate) ignore: Vec<String>,
    /// Allow at most N unlogged steps of the model between two lines of the log
    #[arg(long, value_name = "N")]
    pub(crate) unlogged: Option<u32>,
    /// Give up after trying N steps of the model without matching another line of the log [default:
    /// 1000000]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) effort: Option<u64>,
    #[command(flatten)]
    pub(crate) resources: ResourceLimits,
    #[command(flatten)]
    pub(crate) saving: SaveFlags,
}

#[derive(Args, Debug)]
pub(crate) struct GenTests {
    /// The model
    pub(crate) model: String,
    /// Write the tests to DIR/tests and their traces to DIR/runs
    #[arg(long, value_name = "DIR")]
    pub(crate) out: PathBuf,
    /// The scenarios to generate tests from [default: the first one meant for exploration, and the
    /// others that have the same nodes and protocol settings]
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub(crate) scenario: Vec<String>,
    /// Explore at most N states of each scenario. A random search of at most N steps then adds
    /// tests with long-delayed messages
    #[arg(long, value_name = "N", default_value_t = GeneratedTests::STATES as u64)]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=1 << 32))]
    pub(crate) states: u64,
    #[command(flatten)]
    pub(crate) resources: ResourceLimits,
}
