//! The flags of `follow` and `cover`.

use std::path::PathBuf;

use clap::Args;
use splitbrain::conformance::Covering;

use super::{Ends, Saving};

#[derive(Args, Debug)]
pub(crate) struct Follow {
    /// The model
    pub(crate) model: String,
    /// The log, as JSON lines or a JSON array, in any number of files; - is standard input
    #[arg(required = true, value_name = "LOG")]
    pub(crate) logs: Vec<PathBuf>,
    /// The scenario; the first made for simulating if none is named
    #[arg(long)]
    pub(crate) scenario: Option<String>,
    /// Follow the model with this bug; a system has it if its log fits only so
    #[arg(long)]
    pub(crate) bug: Option<String>,
    /// What the log calls n0, n1 and so on: a,b,c
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub(crate) names: Vec<String>,
    /// What has a line each time, though the log may have none: all, send, send:KIND [default: each
    /// kind that has a line]
    #[arg(long, value_name = "WHAT", value_delimiter = ',')]
    pub(crate) always: Vec<String>,
    /// What may happen without a line, though the log has some: send, send:KIND; life lets nodes
    /// restart unlogged
    #[arg(long, value_name = "WHAT", value_delimiter = ',')]
    pub(crate) sometimes: Vec<String>,
    /// Fields not to compare: host, state.commit, vote.id; FIELD=VALUE skips the lines that have that value
    #[arg(long, value_name = "FIELDS", value_delimiter = ',')]
    pub(crate) ignore: Vec<String>,
    /// At most that many unlogged steps come before each line
    #[arg(long, value_name = "N")]
    pub(crate) unlogged: Option<u32>,
    /// Try at most that many steps without getting further [default: a million]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) effort: Option<u64>,
    #[command(flatten)]
    pub(crate) ends: Ends,
    #[command(flatten)]
    pub(crate) saving: Saving,
}

#[derive(Args, Debug)]
pub(crate) struct Cover {
    /// The model
    pub(crate) model: String,
    /// Where the tests go, as tests/001.json, and their runs, as runs/001.json
    #[arg(long, value_name = "DIR")]
    pub(crate) out: PathBuf,
    /// The scenarios [default: all made for exploring that have the first one's nodes and protocol]
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub(crate) scenario: Vec<String>,
    /// Visit at most N states of each scenario, and take at most N random steps to find late deliveries
    #[arg(long, value_name = "N", default_value_t = Covering::STATES as u64, value_parser = clap::value_parser!(u64).range(1..=1 << 32))]
    pub(crate) states: u64,
    #[command(flatten)]
    pub(crate) ends: Ends,
}
