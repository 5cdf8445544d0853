//! The flags of `check-log` and `gen-tests`.

use std::path::PathBuf;

use clap::Args;
use splitbrain::conformance::Covering;

use super::{ResourceLimits, Saving};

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
    /// Enable this bug in the model; if the log conforms only then, the system has the bug
    #[arg(long)]
    pub(crate) bug: Option<String>,
    /// The log's names for the nodes n0, n1 and so on: a,b,c
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub(crate) names: Vec<String>,
    /// What is always logged, even if this log has no example of it: all, send, send:KIND [default:
    /// every kind that appears in the log]
    #[arg(long, alias = "always", value_name = "WHAT", value_delimiter = ',')]
    pub(crate) always_logged: Vec<String>,
    /// What may happen without being logged, even if this log has examples of it: send, send:KIND,
    /// life (restarts)
    #[arg(long, alias = "sometimes", value_name = "WHAT", value_delimiter = ',')]
    pub(crate) sometimes_logged: Vec<String>,
    /// Fields to skip when comparing: host, state.commit, vote.id; FIELD=VALUE skips the lines with
    /// that value
    #[arg(long, value_name = "FIELDS", value_delimiter = ',')]
    pub(crate) ignore: Vec<String>,
    /// Allow at most N unlogged steps before each line
    #[arg(long, value_name = "N")]
    pub(crate) unlogged: Option<u32>,
    /// Give up after trying N steps without matching another line [default: 1000000]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) effort: Option<u64>,
    #[command(flatten)]
    pub(crate) resources: ResourceLimits,
    #[command(flatten)]
    pub(crate) saving: Saving,
}

#[derive(Args, Debug)]
pub(crate) struct GenTests {
    /// The model
    pub(crate) model: String,
    /// Write the tests to DIR/tests and their traces to DIR/runs
    #[arg(long, value_name = "DIR")]
    pub(crate) out: PathBuf,
    /// The scenarios [default: all explored scenarios with the same nodes and protocol as the
    /// first]
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub(crate) scenario: Vec<String>,
    /// Visit at most N states of each scenario, and take at most N random steps to find late
    /// deliveries
    #[arg(long, value_name = "N", default_value_t = Covering::STATES as u64)]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=1 << 32))]
    pub(crate) states: u64,
    #[command(flatten)]
    pub(crate) resources: ResourceLimits,
}
