//! Coverage guidance: reruns the plans of runs that showed rare features, with other random
//! choices.
//!
//! An unguided campaign samples every plan afresh. A guided one derives most plans from earlier
//! runs, favouring rare features, because plans that cause rare behaviour also tend to expose bugs.
//!
//! - `look` abstracts values, and `signal` extracts a run's features.
//! - `corpus` keeps runs and picks the next to try, and `campaign` is the strategy.
//!
//! Features are hashes, but they only decide what is tried next. A failing run is repeated and
//! replayed like any other.

mod campaign;
mod corpus;
mod look;
mod signal;

use serde::{Serialize, Serializer};

pub(in crate::simulate) use campaign::simulate;
pub use corpus::{Entry, EntryError};

/// The settings of a coverage-guided campaign.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Guidance {
    /// How many runs in a million sample a fresh plan, as in an unguided campaign.
    pub blind: u32,
    /// The corpus of an earlier campaign. These runs are executed first and count towards the
    /// total.
    pub corpus: Vec<Entry>,
}

impl Default for Guidance {
    /// A fifth of the runs sample a fresh plan, and the corpus is empty.
    fn default() -> Guidance {
        Guidance { blind: 200_000, corpus: Vec::new() }
    }
}

/// Statistics of a guided campaign.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub struct Guided {
    /// Runs with a fresh plan.
    pub blind: u64,
    /// Runs with a plan derived from the corpus.
    pub mutated: u64,
    /// Runs repeated from an earlier corpus.
    pub known: u64,
    /// The number of distinct features seen.
    pub features: u64,
    /// Pairs of runs executed and features seen, at each power of two and at the end.
    pub grew: Vec<(u64, u64)>,
    /// The first run that showed each of the rarest features, in run order. Serialized as a count.
    #[serde(serialize_with = "how_many")]
    pub corpus: Vec<Entry>,
}

fn how_many<S: Serializer>(corpus: &[Entry], to: S) -> Result<S::Ok, S::Error> {
    to.serialize_u64(corpus.len() as u64)
}
