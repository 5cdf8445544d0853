//! Mutual exclusion: a resource has at most one holder at a time.

use crate::table::Table;
use crate::{InvariantResult, Value, violated};

/// Checks that each resource has at most one holder at a time.
///
/// *Definition.* Between a holder's entering a resource and its leaving it, no other holder enters;
/// and only the holder leaves.
///
/// *Source.* Dijkstra, *Solution of a Problem in Concurrent Programming Control* (1965); for
/// messages, Lamport, *Time, Clocks, and the Ordering of Events in a Distributed System* (1978),
/// condition I of the mutual exclusion problem.
///
/// Re-entering a held resource has no effect. When a holder crashes or its lease expires, call
/// [`release_all`](MutualExclusion::release_all).
///
/// *State.* The current holder of each held resource, sorted by resource. An event that violates
/// the condition is not recorded.
///
/// ```
/// use splitbrain_invariants::MutualExclusion;
///
/// let mut locks = MutualExclusion::new();
/// locks.enter("printer", "c0")?;
/// locks.leave("printer", "c0")?;
/// locks.enter("printer", "c1")?;
/// let broken = locks.enter("printer", "c2").unwrap_err();
/// assert_eq!(broken.reason(), r#""c2" enters "printer" while "c1" holds it"#);
/// # Ok::<(), splitbrain_invariants::InvariantError>(())
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct MutualExclusion<R, H> {
    held: Table<R, H>,
}

impl<R, H> Default for MutualExclusion<R, H> {
    fn default() -> Self {
        MutualExclusion::new()
    }
}

impl<R, H> MutualExclusion<R, H> {
    /// Creates a monitor in which every resource is free.
    pub const fn new() -> Self {
        MutualExclusion { held: Table::new() }
    }
}

impl<R: Value, H: Value> MutualExclusion<R, H> {
    /// Records that `holder` acquires `resource`.
    ///
    /// # Errors
    ///
    /// Fails if another holder has it: "c2 enters printer while c1 holds it". If the resource is
    /// `()`, the message is "c2 enters while c1 is inside".
    pub fn enter(&mut self, resource: R, holder: H) -> InvariantResult {
        match self.held.insert_new(resource, holder) {
            Some((_, current, holder)) if size_of::<R>() == 0 && *current != holder => {
                violated(format!("{holder:?} enters while {current:?} is inside"))
            }
            Some((resource, current, holder)) if *current != holder => {
                violated(format!("{holder:?} enters {resource:?} while {current:?} holds it"))
            }
            Some(_) | None => Ok(()),
        }
    }

    /// Records that `holder` releases `resource`.
    ///
    /// # Errors
    ///
    /// Fails if `holder` does not hold it: "c2 leaves printer, which c1 holds", or "…, which nobody
    /// holds".
    pub fn leave(&mut self, resource: R, holder: H) -> InvariantResult {
        match self.held.get(&resource) {
            Some(current) if *current == holder => {
                self.held.remove(&resource);
                Ok(())
            }
            Some(current) => {
                violated(format!("{holder:?} leaves {resource:?}, which {current:?} holds"))
            }
            None => violated(format!("{holder:?} leaves {resource:?}, which nobody holds")),
        }
    }

    /// Releases every resource that `holder` holds.
    pub fn release_all(&mut self, holder: &H) {
        self.held.retain(|_, current| current != holder);
    }

    /// Returns the current holder of `resource`.
    pub fn holder(&self, resource: &R) -> Option<&H> {
        self.held.get(resource)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Clone, Copy)]
    enum Event {
        Enter(char, u8),
        Leave(char, u8),
        ReleaseAll(u8),
    }
    use Event::{Enter, Leave, ReleaseAll};
    use test_support::golden::pin;

    use crate::result::assert_case;

    type Row<'a> = (&'a str, &'a [Event], bool);

    fn run(history: &[Event]) -> (MutualExclusion<char, u8>, InvariantResult) {
        let mut monitor = MutualExclusion::new();
        let result = history.iter().try_for_each(|event| match *event {
            Enter(resource, holder) => monitor.enter(resource, holder),
            Leave(resource, holder) => monitor.leave(resource, holder),
            ReleaseAll(holder) => {
                monitor.release_all(&holder);
                Ok(())
            }
        });
        (monitor, result)
    }

    #[test]
    fn histories() {
        let table: &[Row<'_>] = &[
            ("a free resource is entered", &[Enter('a', 0)], true),
            ("holders take turns", &[Enter('a', 0), Leave('a', 0), Enter('a', 1)], true),
            ("resources do not exclude each other", &[Enter('a', 0), Enter('b', 1)], true),
            ("entering again changes nothing", &[Enter('a', 0), Enter('a', 0)], true),
            ("who is gone holds nothing", &[Enter('a', 0), ReleaseAll(0), Enter('a', 1)], true),
            ("two inside are named", &[Enter('a', 0), Enter('a', 1)], false),
            (
                "another one's going frees nothing",
                &[Enter('a', 0), ReleaseAll(1), Enter('a', 1)],
                false,
            ),
            ("a stranger leaves nothing", &[Enter('a', 0), Leave('a', 1)], false),
            ("nobody leaves what is free", &[Leave('a', 1)], false),
        ];
        for (description, history, holds) in table {
            assert_case(description, run(history).1, *holds);
        }
    }

    #[test]
    fn a_single_resource_needs_no_name() {
        let mut monitor = MutualExclusion::new();
        assert!(monitor.enter((), 1).is_ok());
        let result = monitor.enter((), 2);
        pin(&result.unwrap_err().reason());
        assert_eq!(monitor.holder(&()), Some(&1));
    }

    #[test]
    fn only_current_holders_are_kept() {
        let (used, _) = run(&[Enter('a', 0), Enter('b', 1), Leave('a', 0), ReleaseAll(1)]);
        assert_eq!(used, MutualExclusion::default());
    }
}
