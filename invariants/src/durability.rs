//! Durability: acknowledged data is never lost.

use crate::table::Table;
use crate::{InvariantResult, Value, violated};

/// Checks that acknowledged data is never lost.
///
/// *Definition.* At every moment after an item is acknowledged, it is stored where the system
/// promised to keep it. The model defines that place with a predicate: for example a majority of
/// the logs, the leader's state, or any replica.
///
/// *Source.* Gray, *The Transaction Concept: Virtues and Limitations* (1981); for logs, leader
/// completeness (Ongaro and Ousterhout, *In Search of an Understandable Consensus Algorithm*
/// (2014), §5.4); Kingsbury's *Jepsen* checks sets this way ("lost" elements).
///
/// *State.* The sorted set of acknowledged items.
///
/// ```
/// use splitbrain_invariants::Durability;
///
/// let mut writes = Durability::new();
/// writes.acknowledge("x=1");
/// writes.acknowledge("y=2");
/// let log = ["x=1"];
/// let broken = writes.survives(|write| log.contains(write)).unwrap_err();
/// assert_eq!(broken.reason(), r#""y=2" was acknowledged and is gone"#);
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Durability<T> {
    acknowledged: Table<T, ()>,
}

impl<T> Default for Durability<T> {
    fn default() -> Self {
        Durability::new()
    }
}

impl<T> Durability<T> {
    /// Creates a monitor with no acknowledged items.
    pub const fn new() -> Self {
        Durability { acknowledged: Table::new() }
    }

    /// Returns the acknowledged items, sorted.
    pub fn acknowledged(&self) -> impl DoubleEndedIterator<Item = &T> + ExactSizeIterator {
        self.acknowledged.keys()
    }
}

impl<T: Value> Durability<T> {
    /// Records that `item` was acknowledged as durable.
    pub fn acknowledge(&mut self, item: T) {
        self.acknowledged.insert_new(item, ());
    }

    /// Stops requiring `item` to survive, because it was deleted or overwritten on purpose.
    pub fn release(&mut self, item: &T) {
        self.acknowledged.remove(item);
    }

    /// Checks that `is_stored` is true of every acknowledged item.
    ///
    /// # Errors
    ///
    /// Fails if an item is lost: "x=1 was acknowledged and is gone", or "x=1, y=2 were … and are
    /// gone".
    pub fn survives(&self, is_stored: impl Fn(&T) -> bool) -> InvariantResult {
        if self.acknowledged().all(&is_stored) {
            return Ok(());
        }
        let lost: Vec<String> =
            self.acknowledged().filter(|item| !is_stored(item)).map(|t| format!("{t:?}")).collect();
        let (was, is) = if lost.len() == 1 { ("was", "is") } else { ("were", "are") };
        violated(format!("{} {was} acknowledged and {is} gone", lost.join(", ")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::result::assert_case;

    type Row<'a> = (&'a str, &'a [u8], &'a [u8], bool);

    #[test]
    fn histories() {
        let table: &[Row<'_>] = &[
            ("nothing promised is nothing lost", &[], &[], true),
            ("what is kept survives", &[2, 1], &[1, 2], true),
            ("more may be kept than was promised", &[1], &[1, 2, 3], true),
            ("one loss is named", &[1, 2], &[1], false),
            ("all losses are named", &[3, 1, 2], &[2], false),
        ];
        for (description, acknowledged, kept, holds) in table {
            let mut monitor = Durability::new();
            acknowledged.iter().for_each(|&item| monitor.acknowledge(item));
            let result = monitor.survives(|item| kept.contains(item));
            assert_case(description, result, *holds);
        }
    }

    #[test]
    fn state_ignores_order_repetition_and_released_items() {
        let mut one = Durability::new();
        let mut other = Durability::default();
        [1, 2].into_iter().for_each(|item| one.acknowledge(item));
        [3, 2, 1, 2].into_iter().for_each(|item| other.acknowledge(item));
        assert_ne!(one, other);
        other.release(&3);
        assert_eq!(one, other);
        assert_eq!(other.acknowledged().collect::<Vec<_>>(), [&1, &2]);
    }
}
