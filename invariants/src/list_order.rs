//! List order: all observed versions of a list agree with one order of its elements.

use crate::{Held, Value, broken};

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
/// # Ok::<(), splitbrain_invariants::Broken>(())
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
    pub fn show(&mut self, list: &[T]) -> Held {
        let pairs = || {
            let behind = |at: usize| list[at + 1..].iter().map(move |later| (&list[at], later));
            (0..list.len()).flat_map(behind)
        };
        for (one, other) in pairs() {
            if one == other {
                return broken(format!("{one:?} is shown twice"));
            }
            if self.is_before(other, one) {
                return broken(format!(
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
            let before = known.clone().filter(|(_, behind)| behind == one).map(|(first, _)| first);
            let behind = known.filter(|(first, _)| first == other).map(|(_, behind)| behind);
            let behind: Vec<&T> = behind.chain([other]).collect();
            let follows = before
                .chain([one])
                .flat_map(|first| behind.iter().map(move |last| (first.clone(), (*last).clone())));
            let follows: Vec<(T, T)> = follows.collect();
            self.pairs.extend(follows);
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

    fn shown(lists: &[&str]) -> (ListOrder<char>, Held) {
        let mut order = ListOrder::new();
        let held = lists.iter().try_for_each(|list| {
            let list: Vec<char> = list.chars().collect();
            order.show(&list)
        });
        (order, held)
    }

    #[test]
    fn histories() {
        let table: &[(&str, &[&str], Option<&str>)] = &[
            ("nothing is shown", &["", ""], None),
            ("lists have different elements", &["ac", "bc", "ab", "abc"], None),
            ("an element goes and comes back", &["abc", "ac", "abc"], None),
            ("two words are mixed, everywhere in the same way", &["ac", "bd", "abcd"], None),
            ("an element is there twice", &["aba"], Some("'a' is shown twice")),
            (
                "two replicas show two elements in different orders",
                &["ab", "ba"],
                Some("'b' stands before 'a', and by what was shown 'a' before 'b'"),
            ),
            (
                "an element that is gone ordered two others",
                &["ax", "xb", "ba"],
                Some("'b' stands before 'a', and by what was shown 'a' before 'b'"),
            ),
            (
                "three lists agree in pairs, and not all together",
                &["ab", "bc", "ca"],
                Some("'c' stands before 'a', and by what was shown 'a' before 'c'"),
            ),
        ];
        for (sentence, lists, expected) in table {
            let (_, held) = shown(lists);
            assert_eq!(held.as_ref().err().map(|b| b.reason()), *expected, "{sentence}");
        }
    }

    #[test]
    fn what_follows_is_known_however_it_was_shown() {
        assert_eq!(shown(&["abcd"]).0, shown(&["cd", "ab", "bc"]).0);
        assert_ne!(shown(&["abcd"]).0, shown(&["abc", "abd"]).0, "the last two may be swapped");
    }

    /// Compares the monitor with a brute-force search over all orders.
    #[test]
    fn it_holds_where_there_is_such_an_order() {
        let orders = ["abc", "acb", "bac", "bca", "cab", "cba"];
        let lists = ["ab", "ba", "ac", "ca", "bc", "cb", "abc", "cba", "bca"];
        let agrees = |order: &str, list: &str| {
            let places: Vec<_> = list.chars().map(|one| order.find(one)).collect();
            places.is_sorted()
        };
        for one in lists {
            for two in lists {
                for three in lists {
                    let all = [one, two, three];
                    let is = orders.iter().any(|order| all.iter().all(|list| agrees(order, list)));
                    assert_eq!(shown(&all).1.is_ok(), is, "{all:?}");
                }
            }
        }
    }
}
