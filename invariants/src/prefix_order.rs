//! Prefix order: of two replicas' histories, one is a prefix of the other.

use crate::{InvariantResult, violated};
use std::fmt::Debug;

/// Returns whether `short` is a prefix of `long`. A history is a prefix of itself.
///
/// ```
/// use splitbrain_invariants::is_prefix;
///
/// assert!(is_prefix(&["a"], &["a", "b"]));
/// assert!(!is_prefix(&["b"], &["a", "b"]));
/// ```
pub fn is_prefix<T: PartialEq>(short: &[T], long: &[T]) -> bool {
    long.starts_with(short)
}

/// Returns the length of the longest common prefix of two histories.
///
/// ```
/// use splitbrain_invariants::common_prefix;
///
/// assert_eq!(common_prefix(&["a", "b", "c"], &["a", "b", "x"]), 2);
/// ```
pub fn common_prefix<T: PartialEq>(one: &[T], other: &[T]) -> usize {
    one.iter().zip(other).take_while(|(a, b)| a == b).count()
}

/// Checks that each replica's history in a chain is a prefix of its predecessor's.
///
/// *Definition.* `histories[i + 1]` is a prefix of `histories[i]` for every `i`. The head comes
/// first.
///
/// *Source.* van Renesse and Schneider, *Chain Replication for Supporting High Throughput and
/// Availability* (2004), §3 (the Update Propagation Invariant).
///
/// ```
/// use splitbrain_invariants::prefix_order;
///
/// prefix_order(&[&[1, 2, 3], &[1, 2], &[]])?;
/// let broken = prefix_order(&[&[1], &[1, 2]]).unwrap_err();
/// assert_eq!(broken.reason(), "history 1 has 2 at position 1, where history 0 before it ends");
/// # Ok::<(), splitbrain_invariants::InvariantError>(())
/// ```
///
/// # Errors
///
/// Reports the first history that is not a prefix of its predecessor, and the position where they
/// diverge. Histories and positions count from 0.
pub fn prefix_order<T: PartialEq + Debug>(histories: &[&[T]]) -> InvariantResult {
    for (index, pair) in histories.windows(2).enumerate() {
        let (before, after) = (pair[0], pair[1]);
        if is_prefix(after, before) {
            continue;
        }
        let position = common_prefix(before, after);
        let next = index + 1;
        let entry = &after[position];
        return match before.get(position) {
            Some(other) => violated(format!(
                "history {next} has {entry:?} at position {position}, where history {index} before it \
                 has {other:?}"
            )),
            None => violated(format!(
                "history {next} has {entry:?} at position {position}, where history {index} before it \
                 ends"
            )),
        };
    }
    Ok(())
}

/// Checks that, of any two histories, one is a prefix of the other.
///
/// *Definition.* For all i and j, `histories[i]` is a prefix of `histories[j]` or the reverse.
///
/// *Source.* Total order of delivery, as in atomic broadcast (Hadzilacos and Toueg, *A Modular
/// Approach to Fault-Tolerant Broadcasts and Related Problems* (1994)); what replicas of a
/// log have *committed* is compatible, while logs as a whole need not be.
///
/// It suffices to compare every history with the longest: prefixes of one history are prefixes of
/// each other.
///
/// ```
/// use splitbrain_invariants::compatible;
///
/// compatible(&[&['a'], &['a', 'b'], &[]])?;
/// let broken = compatible(&[&['a', 'b'], &['a', 'c']]).unwrap_err();
/// assert_eq!(broken.reason(), "histories 0 and 1 part at position 1: 'b' and 'c'");
/// # Ok::<(), splitbrain_invariants::InvariantError>(())
/// ```
///
/// # Errors
///
/// Reports the first history that diverges from the longest, and the position.
pub fn compatible<T: PartialEq + Debug>(histories: &[&[T]]) -> InvariantResult {
    let longest = (0..histories.len()).max_by_key(|&index| histories[index].len());
    let Some(longest) = longest else { return Ok(()) };
    for index in 0..histories.len() {
        let (low, high) = (index.min(longest), index.max(longest));
        let position = common_prefix(histories[low], histories[high]);
        if let (Some(one), Some(other)) =
            (histories[low].get(position), histories[high].get(position))
        {
            return violated(format!(
                "histories {low} and {high} part at position {position}: {one:?} and {other:?}"
            ));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::result::assert_case;

    type Row<'a> = (&'a str, &'a [&'a [char]], bool);

    #[test]
    fn chains() {
        let table: &[Row<'_>] = &[
            ("no replicas are in order", &[], true),
            ("one replica is in order", &[&['a']], true),
            ("equal histories are in order", &[&['a', 'b'], &['a', 'b']], true),
            ("a history shortens towards the tail", &[&['a', 'b'], &['a'], &[]], true),
            ("the tail runs ahead", &[&['a', 'b'], &['a'], &['a', 'b']], false),
            ("neighbours have different entries", &[&['a', 'b'], &['a', 'c']], false),
        ];
        for (description, histories, holds) in table {
            assert_case(description, prefix_order(histories), *holds);
        }
    }

    #[test]
    fn logs() {
        let table: &[Row<'_>] = &[
            ("no logs are compatible", &[], true),
            ("lengths come in any order", &[&['a'], &['a', 'b'], &[], &['a', 'b']], true),
            ("logs part at an entry", &[&['a', 'b'], &['c'], &['a']], false),
            (
                "two short logs part, and one of them from the longest",
                &[&['x'], &['a'], &['a', 'b']],
                false,
            ),
        ];
        for (description, histories, holds) in table {
            assert_case(description, compatible(histories), *holds);
        }
    }

    #[test]
    fn compatible_matches_pairwise_check() {
        let logs: &[&[char]] = &[&[], &['a'], &['b'], &['a', 'b'], &['b', 'a'], &['a', 'b', 'a']];
        for one in logs {
            for two in logs {
                for three in logs {
                    let all = [*one, *two, *three];
                    let pairwise =
                        all.iter().all(|p| all.iter().all(|q| is_prefix(p, q) || is_prefix(q, p)));
                    assert_eq!(compatible(&all).is_ok(), pairwise, "{all:?}");
                }
            }
        }
    }
}
