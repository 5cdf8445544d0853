//! Where the violations that a check has set aside have occurred.

use std::fmt;

use crate::check::climb::Climb;
use crate::check::sampling::Sampling;
use crate::check::state::CheckState;
use crate::scenario::Violation;
use crate::scenario::audit::KnownViolation;
use crate::util::words::pluralize;

/// The occurrences of one known violation.
pub(crate) struct Occurrences {
    name: &'static str,
    pub(crate) first: Option<Violation>,
    is_searched: bool,
    runs: usize,
}

impl CheckState {
    /// Returns the properties of which a known violation has occurred.
    pub(super) fn known_to_fail(&self) -> Vec<String> {
        self.known_occurrences().into_iter().filter_map(|it| Some(it.first?.invariant)).collect()
    }

    pub(super) fn known_occurrences(&self) -> Vec<Occurrences> {
        let searches = self.searches().chain(self.climb.iter().flat_map(Climb::searches));
        let searches = searches.chain(self.wider.iter().map(|wider| &wider.search));
        let results = Vec::from_iter(searches.filter_map(|search| search.result.as_ref()));

        let occurrences = |known: &KnownViolation| {
            let matches =
                |found: &&Violation| KnownViolation::find([known], &self.scenario, found).is_some();
            let searched = results.iter().flat_map(|it| &it.facts.known).find(matches);
            let runs =
                Vec::from_iter(self.sampling.iter().flat_map(Sampling::known).filter(matches));
            Occurrences {
                name: known.name(),
                first: searched.or(runs.first().copied()).cloned(),
                is_searched: searched.is_some(),
                runs: runs.len(),
            }
        };
        self.scenario.protocol.set_aside().iter().map(occurrences).collect()
    }
}

impl fmt::Display for Occurrences {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.first.is_none() {
            return write!(f, "{} did not occur", self.name);
        }
        let paths = if self.is_searched { "paths of the search and " } else { "" };
        let runs = pluralize(self.runs, "simulated run");
        write!(f, "{} ended {paths}{runs}; nothing after it was checked", self.name)
    }
}
