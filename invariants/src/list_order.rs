//! List order: all observed versions of a list agree with one order of its elements.

use crate::{InvariantResult, Value, violated};

/// Checks that all observed lists agree with one total order of the elements.
///
/// *Definition.* There is a total order such that every observed list has its elements in that
/// order, each once. Lists may contain different elements, and an element may disappear and
/// reappear. Elements are identified by value, so each value may be inserted only once.
///
/// *Source.* The list order of the strong list specification: Attiya et al., *Specification and
/// Complexity of Collaborative Text Editing* (2016), as quoted by Kleppmann et al., *Interleaving
/// Anomalies in Collaborative Text Editors* (2019).
///
/// *State.* The transitive closure of the observed order. Nothing is dropped, because a deleted
/// element still orders its former neighbours.
///
/// ```
/// use splitbrain_invariants::ListOrder;
///
/// let mut order = ListOrder::new();
/// order.show(&['a', 'x'])?;
/// order.show(&['x', 'b'])?;
/// let broken = order.show(&['b', 'a']).unwrap_err();
/// assert_eq!(broken.reason(), "'b' stands before 'a', and by what was shown 'a' before 'b'");
/// # Ok::<(), splitbrain_invariants::InvariantError>(())
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ListOrder<T> {
    /// The pairs (earlier, later), sorted and transitively closed.
    pairs: Vec<(T, T)>,
}

impl<T> Default for ListOrder<T> {
    fn default() -> Self {
        ListOrder::new()
    }
}

impl<T> ListOrder<T> {
    /// Creates a monitor that has seen no lists.
    pub const fn new() -> Self {
        ListOrder { pairs: Vec::new() }
    }
}

impl<T: Value> ListOrder<T> {
    /// Records an observed list.
    ///
    /// # Errors
    ///
    /// Fails if the list repeats an element or contradicts the order of earlier lists: "'b' stands
    /// before 'a', and by what was shown 'a' before 'b'".
    pub fn show(&mut self, list: &[T]) -> InvariantResult {
        let pairs = || {
            let after = |at: usize| list[at + 1..].iter().map(move |later| (&list[at], later));
            (0..list.len()).flat_map(after)
        };
        for (one, other) in pairs() {
            if one == other {
                return violated(format!("{one:?} is shown twice"));
            }
            if self.is_before(other, one) {
                return violated(format!(
                    "{one:?} stands before {other:?}, and by what was shown {other:?} before \
                     {one:?}"
                ));
            }
        }
        // Maintain the transitive closure.
        for (one, other) in pairs() {
            if self.is_before(one, other) {
                continue;
            }
            let known = self.pairs.iter();
            let before = known.clone().filter(|(_, after)| after == one).map(|(first, _)| first);
            let after = known.filter(|(first, _)| first == other).map(|(_, after)| after);
            let after: Vec<&T> = after.chain([other]).collect();
            let implied = before
                .chain([one])
                .flat_map(|first| after.iter().map(move |last| (first.clone(), (*last).clone())));
            let implied: Vec<(T, T)> = implied.collect();
            self.pairs.extend(implied);
            self.pairs.sort_unstable();
            self.pairs.dedup();
        }
        Ok(())
    }

    /// Returns whether the observed lists order `one` before `other`.
    fn is_before(&self, one: &T, other: &T) -> bool {
        self.pairs.binary_search_by(|(first, last)| (first, last).cmp(&(one, other))).is_ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::result::assert_case;

    fn run(lists: &[&str]) -> (ListOrder<char>, InvariantResult) {
        let mut order = ListOrder::new();
        let result = lists.iter().try_for_each(|list| {
            let list: Vec<char> = list.chars().collect();
            order.show(&list)
        });
        (order, result)
    }

    #[test]
    fn histories() {
        let table: &[(&str, &[&str], bool)] = &[
            ("nothing is shown", &["", ""], true),
            ("lists have different elements", &["ac", "bc", "ab", "abc"], true),
            ("an element goes and comes back", &["abc", "ac", "abc"], true),
            ("two words are mixed, everywhere in the same way", &["ac", "bd", "abcd"], true),
            ("an element is there twice", &["aba"], false),
            ("two replicas show two elements in different orders", &["ab", "ba"], false),
            ("an element that is gone ordered two others", &["ax", "xb", "ba"], false),
            ("three lists agree in pairs, and not all together", &["ab", "bc", "ca"], false),
        ];
        for (description, lists, holds) in table {
            assert_case(description, run(lists).1, *holds);
        }
    }

    #[test]
    fn state_is_the_transitive_closure() {
        assert_eq!(run(&["abcd"]).0, run(&["cd", "ab", "bc"]).0);
        assert_ne!(run(&["abcd"]).0, run(&["abc", "abd"]).0, "the last two may be swapped");
    }

    /// Compares the monitor with a brute-force search over all orders.
    #[test]
    fn agrees_with_brute_force() {
        let orders = ["abc", "acb", "bac", "bca", "cab", "cba"];
        let lists = ["ab", "ba", "ac", "ca", "bc", "cb", "abc", "cba", "bca"];
        let agrees = |order: &str, list: &str| {
            let positions: Vec<_> = list.chars().map(|one| order.find(one)).collect();
            positions.is_sorted()
        };
        for one in lists {
            for two in lists {
                for three in lists {
                    let all = [one, two, three];
                    let expected =
                        orders.iter().any(|order| all.iter().all(|list| agrees(order, list)));
                    assert_eq!(run(&all).1.is_ok(), expected, "{all:?}");
                }
            }
        }
    }
}
