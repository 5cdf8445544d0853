//! The corpus of a guided campaign, and the choice of the next entry to try.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rand::rand_core::Rng;
use thiserror::Error;

use crate::lists::SharedSort;
use crate::protocol::Protocol;
use crate::random::below;
use crate::scenario::Scenario;
use crate::simulate::plan::Plan;
use crate::simulate::plan::validate::PlanError;

/// A corpus entry: a run that showed a rare feature.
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

/// A feature is rare while at most one in this many runs has shown it.
const RARE: u64 = 10;

/// The number of runs kept for a rare feature. With only one or two, success would depend on
/// whether those happened to have good plans.
const EXAMPLES: usize = 16;

/// The maximum number of examples over all features. At the limit, none is added until a feature
/// stops being rare. The first run of each feature is kept in addition, which the size of the
/// feature hash bounds.
const MOST: usize = 1 << 14;

/// The maximum number of entries that are reported and saved.
const REPORTED: usize = 256;

/// The features seen so far, with example runs.
#[derive(Default)]
pub(in crate::simulate) struct Corpus {
    /// The number of runs recorded.
    runs: u64,
    features: BTreeMap<u32, Feature>,
    /// The total number of examples.
    examples: usize,
}

/// The statistics of one feature.
#[derive(Default)]
struct Feature {
    /// How many runs have shown it.
    shown: u64,
    /// How often it was picked to derive a plan.
    tried: u64,
    /// The first run that showed it.
    first: Option<Arc<Entry>>,
    /// The first runs that showed it, while it is rare.
    examples: Vec<Arc<Entry>>,
}

impl Feature {
    /// Returns the sampling weight, which falls as the feature is shown or tried more often.
    fn weight(&self, runs: u64) -> u64 {
        match is_rare(self.shown, runs) && !self.examples.is_empty() {
            true => (1 << 20) / (self.shown + self.tried),
            false => 0,
        }
    }
}

/// Returns whether `shown` of `runs` is rare. In the first `RARE` runs, a feature shown once is.
fn is_rare(shown: u64, runs: u64) -> bool {
    shown.saturating_mul(RARE) <= runs.max(RARE)
}

impl Corpus {
    /// Returns the number of distinct features.
    pub(in crate::simulate) fn features(&self) -> u64 {
        self.features.len() as u64
    }

    /// Records a run's features, and keeps the run as an example of the rare ones.
    pub(in crate::simulate) fn note(&mut self, entry: impl FnOnce() -> Entry, features: &[u32]) {
        self.runs += 1;
        let entry = std::cell::LazyCell::new(|| Arc::new(entry()));
        for feature in features {
            let feature = self.features.entry(*feature).or_default();
            feature.shown += 1;
            feature.first.get_or_insert_with(|| Arc::clone(&entry));
            if !is_rare(feature.shown, self.runs) {
                self.examples -= feature.examples.len();
                feature.examples = Vec::new();
            } else if feature.examples.len() < EXAMPLES && self.examples < MOST {
                self.examples += 1;
                feature.examples.push(Arc::clone(&entry));
            }
        }
    }

    /// Returns the features with a positive weight, and their weights.
    pub(in crate::simulate) fn weights(&self) -> Vec<(u32, u64)> {
        let weight = |(name, feature): (&u32, &Feature)| (*name, feature.weight(self.runs));
        self.features.iter().map(weight).filter(|(_, weight)| *weight > 0).collect()
    }

    /// Samples a feature by weight, then one of its examples. Returns `None` if there is none.
    pub(in crate::simulate) fn pick(
        &mut self,
        stream: &mut impl Rng,
        weights: &[(u32, u64)],
    ) -> Option<Arc<Entry>> {
        let all: u64 = weights.iter().map(|(_, weight)| weight).sum();
        if all == 0 {
            return None;
        }
        let mut ticket = below(stream, all);
        let (name, _) = weights.iter().find(|(_, weight)| {
            let here = ticket < *weight;
            ticket = ticket.saturating_sub(*weight);
            here
        })?;
        let feature = self.features.get_mut(name)?;
        feature.tried += 1;
        let example = below(stream, feature.examples.len() as u64) as usize;
        feature.examples.get(example).cloned()
    }

    /// Returns the first run of each of the rarest features, sorted by seed and number. Ties go to
    /// later runs, because a resumed campaign starts after the last entry.
    pub(in crate::simulate) fn entries(&self) -> Vec<Entry> {
        let first = |feature: &Feature| Some((feature.shown, Arc::clone(feature.first.as_ref()?)));
        let mut firsts: Vec<(u64, Arc<Entry>)> = self.features.values().filter_map(first).collect();
        firsts.shared_sort_by_key(|(shown, entry)| (*shown, Reverse((entry.seed, entry.run))));
        let mut reported = BTreeSet::new();
        firsts.retain(|(_, entry)| {
            reported.len() < REPORTED && reported.insert((entry.seed, entry.run))
        });
        firsts.shared_sort_by_key(|(_, entry)| (entry.seed, entry.run));
        firsts.into_iter().map(|(_, entry)| Entry::clone(&entry)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::time::Units;
    use crate::random::{Purpose, stream};

    fn entry(run: u64) -> Entry {
        Entry { seed: 1, run, plan: Plan::calm(1.s()) }
    }

    #[test]
    fn a_run_is_kept_for_what_is_rare_until_it_is_no_longer() {
        let mut corpus = Corpus::default();
        for run in 0..100 {
            let features: &[u32] = if run == 60 { &[1, 2] } else { &[1] };
            corpus.note(|| entry(run), features);
        }
        assert_eq!(corpus.features(), 2);
        assert_eq!(corpus.entries(), [entry(0), entry(60)], "the first of each");
        assert_eq!(corpus.weights(), [(2, 1 << 20)], "all show the one, and one shows the other");
        for run in 100..120 {
            corpus.note(|| entry(run), &[2]);
        }
        assert_eq!((corpus.examples, corpus.weights()), (0, vec![]), "one in six is not rare");
    }

    #[test]
    fn the_rarer_is_tried_more_often_and_less_often_once_it_was() {
        let mut corpus = Corpus::default();
        for run in 0..1_000 {
            let features: &[u32] = match (run, run % 100) {
                (10, _) => &[8],
                (_, 5) => &[7],
                _ => &[],
            };
            corpus.note(|| entry(run), features);
        }
        let [often, once] = [(7, (1 << 20) / 10), (8, 1 << 20)];
        assert_eq!(corpus.weights(), [often, once]);
        let draws = &mut stream(1, 1, Purpose::Guide);
        let weights = corpus.weights();
        let picked: Vec<u64> = (0..1_000)
            .map(|_| corpus.pick(draws, &weights).expect("something is kept").run)
            .collect();
        let rarest = picked.iter().filter(|run| **run == 10).count();
        assert!((880..940).contains(&rarest), "ten in eleven, not {rarest}");
        assert!(picked.iter().any(|run| run % 100 == 5));
        let later: Vec<u64> = corpus.weights().iter().map(|(_, weight)| *weight).collect();
        assert!(later[1] < 2_000 && later[0] > later[1], "it was tried enough: {later:?}");
    }
}
