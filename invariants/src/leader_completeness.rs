//! Leader completeness: a leader has every previously committed entry.

use std::fmt::Display;

use crate::{Agreement, InvariantResult, Value, violated};

/// Checks that a leader has every entry that was committed under an earlier leader.
///
/// *Definition.* An entry committed at some index in some term is at that index in the log of every
/// leader of a later term.
///
/// *Source.* Ongaro and Ousterhout, *In Search of an Understandable Consensus Algorithm* (2014),
/// Figure 3 and §5.4.
///
/// *State.* For each index, the first entry committed there and the term of that commit.
///
/// ```
/// use splitbrain_invariants::LeaderCompleteness;
///
/// let mut committed = LeaderCompleteness::new();
/// committed.commit(&1, &"x=1", &2); // index 1, in term 2
/// let log = ["y=2"];
/// committed.lead("n0", &2, |index, entry| log.get(index - 1) == Some(entry))?; // no later term
/// let result = committed.lead("n0", &3, |index, entry| log.get(index - 1) == Some(entry));
/// assert_eq!(
///     result.unwrap_err().reason(),
///     "n0 leads term 3 without entry 1, which was committed in term 2"
/// );
/// # Ok::<(), splitbrain_invariants::InvariantError>(())
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct LeaderCompleteness<I, E, T> {
    committed: Agreement<I, (E, T)>,
}

impl<I, E, T> Default for LeaderCompleteness<I, E, T> {
    fn default() -> Self {
        LeaderCompleteness::new()
    }
}

impl<I, E, T> LeaderCompleteness<I, E, T> {
    /// Creates a monitor with no committed entries.
    pub const fn new() -> Self {
        LeaderCompleteness { committed: Agreement::new() }
    }
}

impl<I: Value + Display, E: Value, T: Value + Display> LeaderCompleteness<I, E, T> {
    /// Records that the leader of `term` committed `entry` at index `index`. Later commits at the
    /// same index are ignored; use [`Agreement`] to check that they match.
    pub fn commit(&mut self, index: &I, entry: &E, term: &T) {
        if self.committed.get(index).is_none() {
            let _ = self.committed.agree(index.clone(), (entry.clone(), term.clone()));
        }
    }

    /// Checks the log of `leader`, which leads `term`. `has` returns whether its log contains an
    /// entry at an index.
    ///
    /// # Errors
    ///
    /// Fails if an entry committed in an earlier term is missing: "n0 leads term 3 without entry 1,
    /// which was committed in term 2".
    pub fn lead(
        &self,
        leader: impl Display,
        term: &T,
        has: impl Fn(&I, &E) -> bool,
    ) -> InvariantResult {
        let mut committed = self.committed.iter();
        match committed
            .find(|(index, (entry, commit_term))| commit_term < term && !has(index, entry))
        {
            Some((index, (_, commit_term))) => violated(format!(
                "{leader} leads term {term} without entry {index}, which was committed in term {commit_term}"
            )),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_later_leaders_need_committed_entries() {
        let mut monitor = LeaderCompleteness::new();
        monitor.commit(&1, &'a', &2);
        monitor.commit(&1, &'b', &3);
        monitor.commit(&2, &'c', &3);
        for (description, log, term, holds) in [
            ("a late winner of an old term", "", 2, true),
            ("it has what is older than its term", "a", 3, true),
            ("it has all", "ac", 4, true),
            ("the second entry is missing", "a", 4, false),
            ("the entry committed first counts", "bc", 4, false),
        ] {
            let has = |index: &usize, entry: &char| log.chars().nth(index - 1) == Some(*entry);
            assert_eq!(monitor.lead("n0", &term, has).is_ok(), holds, "{description}");
        }
    }
}
