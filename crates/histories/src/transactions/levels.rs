//! Checks a history at one level, and places it in the partial order of all levels.

use std::collections::BTreeMap;

use splitbrain_invariants::{Anomaly, Isolation, IsolationChecker, Serialization};

use super::Transactions;
use crate::ParseError;

/// The result at one level.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Finding {
    /// The history satisfies the level.
    Holds,
    /// The history violates the level.
    Violated(Anomaly),
    /// The search for an order of the writes was stopped. Holds the number of keys whose order is
    /// open.
    Open(usize),
    /// The check was stopped before that search.
    Stopped,
    /// The history lacks the sessions or the times that the level considers. Holds the reason.
    Unchecked(String),
}

/// The results at the levels that were checked. They imply the results at the other levels.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Findings {
    level: Isolation,
    checked: BTreeMap<Isolation, Finding>,
}

impl Findings {
    /// Returns the level that was requested.
    pub fn level(&self) -> Isolation {
        self.level
    }

    /// Returns the result at `level`, which may follow from the result at another level.
    ///
    /// A reported anomaly comes from the weakest violated level. Serializable, snapshot isolation
    /// and read committed are preferred over the other levels.
    pub fn at(&self, level: Isolation) -> &Finding {
        use Isolation::{ReadAtomic, ReadUncommitted, RepeatableRead};
        let violated = self.checked.iter().filter(|(other, result)| {
            matches!(result, Finding::Violated(_)) && level.implies(**other)
        });
        let is_secondary = |other| {
            other != level && matches!(other, ReadUncommitted | ReadAtomic | RepeatableRead)
        };
        let violated = violated.min_by_key(|(other, _)| (is_secondary(**other), **other));
        let mut stronger = self.checked.iter().filter(|(other, _)| other.implies(level));
        let implied = violated.or_else(|| stronger.find(|(_, result)| **result == Finding::Holds));
        implied.map(|(_, result)| result).or(self.checked.get(&level)).unwrap_or(&Finding::Stopped)
    }

    /// Follows [`Isolation::weaker`] from the requested level down to the first level that holds.
    pub fn weaker(&self) -> impl Iterator<Item = Isolation> {
        let next =
            |level: &Isolation| level.weaker().filter(|_| *self.at(*level) != Finding::Holds);
        std::iter::successors(Some(self.level), next).skip(1)
    }

    /// Returns the levels that hold and that no other level that holds implies, strongest first.
    pub fn strongest(&self) -> Vec<Isolation> {
        let holding =
            || Isolation::ALL.iter().rev().filter(|level| *self.at(**level) == Finding::Holds);
        let is_implied =
            |level: &Isolation| holding().any(|other| other != level && other.implies(*level));
        holding().filter(|level| !is_implied(level)).copied().collect()
    }

    /// Returns the levels that are not known to hold or to be violated, strongest first.
    pub fn undecided(&self) -> Vec<Isolation> {
        Isolation::ALL.iter().rev().filter(|level| !self.is_decided(**level)).copied().collect()
    }

    fn is_decided(&self, level: Isolation) -> bool {
        matches!(self.at(level), Finding::Holds | Finding::Violated(_))
    }
}

impl Transactions {
    /// Checks `level`, and then the other levels whose results do not follow.
    ///
    /// `should_continue` is that of [`IsolationChecker`]. The steps count from 0 at each level.
    ///
    /// # Errors
    /// The history does not show whose write a read saw.
    pub fn check(
        &self,
        level: Isolation,
        should_continue: &mut dyn FnMut(Option<u64>) -> bool,
    ) -> Result<Findings, ParseError> {
        let mut findings = Findings { level, checked: BTreeMap::new() };
        let Some(checker) =
            IsolationChecker::new(&self.transactions, &self.timings, should_continue)
        else {
            return Ok(findings);
        };
        let others = Isolation::ALL.iter().rev().copied().filter(|other| *other != level);
        let (weaker, rest): (Vec<_>, Vec<_>) = others.partition(|other| level.implies(*other));
        for next in [level].into_iter().chain(weaker).chain(rest) {
            if findings.is_decided(next) {
                continue;
            }
            let result =
                checker.check(next, should_continue).map_err(|error| self.to_error(&error))?;
            let Some(result) = result else { break };
            let result = match self.confirm(next, result, should_continue)? {
                None => break,
                Some((_, Some(reason))) => Finding::Unchecked(reason),
                Some((Serialization::Violated(anomaly), _)) => Finding::Violated(anomaly),
                Some((Serialization::Open { keys }, _)) => Finding::Open(keys),
                Some((Serialization::Holds { .. }, _)) => Finding::Holds,
            };
            findings.checked.insert(next, result);
        }
        Ok(findings)
    }
}
