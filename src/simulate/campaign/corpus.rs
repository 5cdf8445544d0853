//! A corpus: saved runs that a campaign repeats before it samples new ones.

use serde::{Serialize, Serializer};
use thiserror::Error;

use crate::protocol::Protocol;
use crate::scenario::Scenario;
use crate::simulate::RunKey;
use crate::simulate::plan::Plan;
use crate::simulate::plan::validate::PlanError;

/// The inputs that reproduce a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Entry {
    /// The campaign's seed.
    pub seed: u64,
    /// The run number. With the seed, it determines all random choices outside the plan.
    pub run: u64,
    /// Its plan.
    pub plan: Plan,
}

/// An error in parsing a corpus entry.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum EntryError {
    /// The first line does not identify the run.
    #[error("line 1: expected `# run 17 of seed 1`, which identifies the run")]
    NoRun,
    /// The plan is malformed, or invalid for the scenario.
    #[error("{0}")]
    Plan(PlanError),
}

impl Entry {
    pub(super) fn new(key: RunKey, plan: Plan) -> Entry {
        Entry { seed: key.seed, run: key.id.number(), plan }
    }

    pub(super) fn key(&self) -> RunKey {
        RunKey::decode(self.seed, self.run)
    }

    /// Returns the entry in TOML: a comment that identifies the run, and the plan as
    /// `simulate --plan` reads it.
    #[inline]
    pub fn to_toml(&self) -> String {
        let Entry { seed, run, plan } = self;
        format!("# run {run} of seed {seed}\n{}", plan.to_toml())
    }

    /// Parses an entry for a scenario. Text after a comma in the first line is ignored.
    ///
    /// # Errors
    ///
    /// The first line does not identify the run, or the plan is invalid for the scenario.
    pub fn from_toml_for<P: Protocol>(
        text: &str,
        scenario: &Scenario<P>,
    ) -> Result<Entry, EntryError> {
        let first = text.lines().next().unwrap_or_default();
        let numbers = || {
            let (run, rest) = first.strip_prefix("# run ")?.split_once(" of seed ")?;
            let seed = rest.split(',').next()?;
            Some((run.parse().ok()?, seed.trim_end().parse().ok()?))
        };
        let (run, seed) = numbers().ok_or(EntryError::NoRun)?;
        let plan = Plan::from_toml_for(text, scenario).map_err(EntryError::Plan)?;
        Ok(Entry { seed, run, plan })
    }
}

/// The settings of a campaign with a corpus. New runs are sampled as in any other campaign.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Guidance {
    /// Has no effect: every new run samples a fresh plan.
    #[doc(hidden)]
    pub blind: u32,
    /// The corpus of an earlier campaign. These runs are executed first and count towards the
    /// total. New runs are numbered after them.
    pub corpus: Vec<Entry>,
}

impl Default for Guidance {
    fn default() -> Guidance {
        Guidance { blind: 200_000, corpus: Vec::new() }
    }
}

/// Statistics of a campaign with a corpus.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub struct Guided {
    /// Runs with a fresh plan.
    pub blind: u64,
    /// Always 0.
    #[doc(hidden)]
    pub mutated: u64,
    /// Runs repeated from an earlier corpus.
    pub known: u64,
    /// Always 0.
    #[doc(hidden)]
    pub features: u64,
    /// One pair: the number of runs, and 0.
    #[doc(hidden)]
    pub grew: Vec<(u64, u64)>,
    /// The earlier corpus, the first failing run of each kind, and the last run, after which the
    /// next campaign continues. Serialized as a count.
    #[serde(serialize_with = "serialize_len")]
    pub corpus: Vec<Entry>,
}

impl Guidance {
    /// Returns the statistics after `runs` runs, of which `kept` join the corpus.
    pub(super) fn report(&self, runs: u64, kept: impl Iterator<Item = Entry>) -> Guided {
        let known = runs.min(self.corpus.len() as u64);
        let mut corpus = self.corpus.clone();
        for entry in kept {
            if !corpus.contains(&entry) {
                corpus.push(entry);
            }
        }
        Guided { blind: runs - known, known, grew: vec![(runs, 0)], corpus, ..Guided::default() }
    }
}

fn serialize_len<S: Serializer>(corpus: &[Entry], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_u64(corpus.len() as u64)
}
