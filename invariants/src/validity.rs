//! Validity: only what was proposed is decided.

use crate::table::Table;
use crate::{InvariantResult, Value, violated};

/// Checks that only proposed values are decided.
///
/// *Definition.* Every decided value was proposed before.
///
/// *Source.* Lamport, *Paxos Made Simple* (2001), §2.1 ("only a value that has been proposed may be
/// chosen"); for replicated services, that nothing is applied which no client asked for.
///
/// *State.* The sorted set of proposed values. Decisions are not recorded.
///
/// ```
/// use splitbrain_invariants::Validity;
///
/// let mut values = Validity::new();
/// values.propose("blue");
/// values.decide(&"blue")?;
/// let broken = values.decide(&"green").unwrap_err();
/// assert_eq!(broken.reason(), r#""green" was decided, but only "blue" was proposed"#);
/// # Ok::<(), splitbrain_invariants::InvariantError>(())
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Validity<V> {
    proposed: Table<V, ()>,
}

impl<V> Default for Validity<V> {
    fn default() -> Self {
        Validity::new()
    }
}

impl<V> Validity<V> {
    /// Creates a monitor with no proposals.
    pub const fn new() -> Self {
        Validity { proposed: Table::new() }
    }

    /// Returns the proposed values, sorted.
    pub fn proposed(&self) -> impl DoubleEndedIterator<Item = &V> + ExactSizeIterator {
        self.proposed.keys()
    }
}

impl<V: Value> Validity<V> {
    /// Records a proposal. A value may be proposed more than once.
    pub fn propose(&mut self, value: V) {
        self.proposed.insert_new(value, ());
    }

    /// Checks that the decided `value` was proposed.
    ///
    /// # Errors
    ///
    /// Fails if it was not: "green was decided, but only blue was proposed".
    pub fn decide(&self, value: &V) -> InvariantResult {
        if self.proposed.get(value).is_some() {
            return Ok(());
        }
        let proposed: Vec<String> = self.proposed().map(|value| format!("{value:?}")).collect();
        match proposed.as_slice() {
            [] => violated(format!("{value:?} was decided, but nothing was proposed")),
            [one] => violated(format!("{value:?} was decided, but only {one} was proposed")),
            more => violated(format!(
                "{value:?} was decided, but only {} were proposed",
                more.join(", ")
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::result::assert_case;

    #[test]
    fn histories() {
        let table: &[(&str, &[u8], u8, bool)] = &[
            ("what one proposed is decided", &[1], 1, true),
            ("any of the proposals will do", &[3, 1, 2], 3, true),
            ("a proposal may come twice", &[1, 1], 1, true),
            ("nothing comes of nothing", &[], 1, false),
            ("another value is an invention", &[2], 1, false),
            ("the proposals are listed", &[3, 2], 1, false),
        ];
        for (description, proposed, decided, holds) in table {
            let mut monitor = Validity::new();
            proposed.iter().for_each(|&value| monitor.propose(value));
            assert_case(description, monitor.decide(decided), *holds);
        }
    }

    #[test]
    fn state_ignores_proposal_order() {
        let mut one = Validity::default();
        let mut other = Validity::default();
        [1, 2, 3].into_iter().for_each(|value| one.propose(value));
        [3, 1, 1, 2].into_iter().for_each(|value| other.propose(value));
        assert_eq!(one, other);
    }
}
