//! The flags of `linearize` and `check-isolation`.

use std::path::PathBuf;

use clap::Args;
use splitbrain_histories::objects::Object;
use splitbrain_histories::record::OkFalse;
use splitbrain_histories::transactions::Level;

use super::ResourceLimits;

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
    pub(crate) resources: ResourceLimits,
}

#[derive(Args, Debug)]
pub(crate) struct CheckIsolation {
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
    pub(crate) resources: ResourceLimits,
}
