//! Checks of one replica's history of updates, with reasons that name the replica.

use std::fmt::Display;

use crate::{Durability, InvariantResult, common_prefix, violated};

/// Checks that the history of `replica` is a prefix of that of `source`, from which it gets its
/// updates.
///
/// ```
/// use splitbrain_invariants::check_prefix;
///
/// check_prefix(("backup", &['a']), ("primary", &['a', 'b']))?;
/// let error = check_prefix(("backup", &['a']), ("primary", &[])).unwrap_err();
/// assert_eq!(error.reason(), "backup has a at position 0, where primary has nothing");
/// # Ok::<(), splitbrain_invariants::InvariantError>(())
/// ```
///
/// # Errors
///
/// Reports the first update that `source` does not have at the same position, counted from 0.
pub fn check_prefix<R: Display, T: PartialEq + Display>(
    (replica, history): (R, &[T]),
    (source, original): (R, &[T]),
) -> InvariantResult {
    let position = common_prefix(history, original);
    let Some(update) = history.get(position) else { return Ok(()) };
    let expected = original.get(position).map_or("nothing".to_string(), T::to_string);
    violated(format!(
        "{replica} has {update} at position {position}, where {source} has {expected}"
    ))
}

/// Checks that the history of `replica` has every acknowledged update.
///
/// ```
/// use splitbrain_invariants::{Durability, check_durable};
///
/// let mut acknowledged = Durability::new();
/// acknowledged.acknowledge('b');
/// check_durable(&acknowledged, "backup", &['a', 'b'])?;
/// let error = check_durable(&acknowledged, "backup", &['a']).unwrap_err();
/// assert_eq!(error.reason(), "backup lacks b, which was acknowledged");
/// # Ok::<(), splitbrain_invariants::InvariantError>(())
/// ```
///
/// # Errors
///
/// Reports the least update that is missing.
pub fn check_durable<T: PartialEq + Display>(
    acknowledged: &Durability<T>,
    replica: impl Display,
    history: &[T],
) -> InvariantResult {
    // Updates are often applied in nearly ascending order, so each search starts at the last match.
    let mut from = 0;
    let mut is_lost = |update: &&T| {
        let (earlier, later) = history.split_at(from);
        let position = later.iter().position(|own| own == *update).map(|at| from + at);
        let position = position.or_else(|| earlier.iter().rposition(|own| own == *update));
        from = position.unwrap_or(0);
        position.is_none()
    };
    match acknowledged.acknowledged().find(&mut is_lost) {
        Some(lost) => violated(format!("{replica} lacks {lost}, which was acknowledged")),
        None => Ok(()),
    }
}
