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
    /// How to read `"ok": false` in histories that have one record per operation, rather than
    /// separate records for its call and its return. Without this flag, it means "refused" for a
    /// cas, acquire or release, and "outcome unknown" for any other operation
    #[arg(long, value_name = "MEANING", value_enum)]
    pub(crate) ok_false: Option<OkFalse>,
    /// Read a `fail` record without an `error` field as a refusal (a cas saw another value, a lock
    /// was taken, a queue was empty), and check that the refusal was correct. By default, failed
    /// operations are ignored
    #[arg(long)]
    pub(crate) fail_is_refusal: bool,
    /// The names of the operations 0, 1, and so on, if the history numbers them: get,put,append
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub(crate) op_names: Vec<String>,
    /// Sort the records by their `index` field, or by `time` if they have none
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
    /// The history, as JSON, EDN or a Jepsen log; - is standard input. It holds transactions on
    /// lists or registers, in the format of Jepsen's checker Elle
    pub(crate) history: PathBuf,
    /// The isolation level to check
    #[arg(long = "as", value_name = "LEVEL", value_enum, ignore_case = true, default_value_t = Level::Serializable)]
    pub(crate) level: Level,
    /// The initial value of each register [default: nil]
    #[arg(long, value_name = "VALUE", allow_hyphen_values = true)]
    pub(crate) initial: Option<String>,
    /// If the reads do not reveal the order of the writes to a key, search for a valid order for at
    /// most N steps per isolation level. 0 disables the search [default: 10 million, plus 1,000 per
    /// transaction]
    #[arg(long, value_name = "N")]
    pub(crate) steps: Option<u64>,
    #[command(flatten)]
    pub(crate) resources: ResourceLimits,
}
