//! Finds the operations that conflict in a violation, for its report.
//!
//! A monitor forgets its history, so that equal futures give equal states. It keeps a log only while
//! a counterexample is replayed under [`recording`].

use std::cell::Cell;
use std::cmp::Ordering;
use std::hash::{Hash, Hasher};

use super::{Linearizable, Specification};
use crate::{InvariantError, Value};

/// The most operations of which the needless ones are removed. That takes quadratic time.
const MAX_OPERATIONS: usize = 200;

thread_local! {
    /// The number of the step that is being recorded.
    static STEP: Cell<Option<usize>> = const { Cell::new(None) };
    static FOUND: Cell<Vec<ConflictingOperation>> = const { Cell::new(Vec::new()) };
}

/// An operation of a history that is not linearizable. Values are formatted with `Debug`.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ConflictingOperation {
    /// The client that invoked it.
    pub client: String,
    /// The operation.
    pub operation: String,
    /// The step of its invocation.
    pub invoked: usize,
    /// The step of its response and the output, if it has one.
    pub response: Option<(usize, String)>,
}

/// Runs `work`, which takes the step with this number. If a monitor fails in it, returns the
/// operations that conflict. The earlier steps must have been recorded too.
pub fn recording(step: usize, work: &mut dyn FnMut()) -> Vec<ConflictingOperation> {
    FOUND.take();
    with_step(Some(step), work);
    FOUND.take()
}

fn with_step(step: Option<usize>, work: &mut dyn FnMut()) {
    /// An interrupt may unwind out of the work.
    struct Restore(Option<usize>);
    impl Drop for Restore {
        fn drop(&mut self) {
            STEP.set(self.0);
        }
    }
    let _restore = Restore(STEP.replace(step));
    work();
}

/// Returns the step that is being recorded, if any.
pub(super) fn current_step() -> Option<usize> {
    STEP.get()
}

#[derive(Clone)]
pub(super) enum Call<S: Specification> {
    Invoke(S::Operation),
    Respond(S::Output),
    Abandon,
}

#[derive(Clone)]
struct Entry<S: Specification, C> {
    /// The index of the entry that invoked its operation, if that was recorded.
    invocation: Option<usize>,
    step: usize,
    client: C,
    call: Call<S>,
}

#[derive(Clone)]
struct Calls<S: Specification, C> {
    before: Linearizable<S, C>,
    entries: Vec<Entry<S, C>>,
}

/// The recorded calls of a monitor. Comparisons ignore them.
#[derive(Clone)]
pub(super) struct Log<S: Specification, C>(Option<Box<Calls<S, C>>>);

impl<S: Specification, C> Log<S, C> {
    pub(super) const EMPTY: Self = Log(None);
}

impl<S: Specification, C: Value> Linearizable<S, C> {
    /// Records a call that is about to take effect.
    #[cold]
    pub(super) fn record(&mut self, step: usize, client: &C, call: Call<S>) {
        let calls = self.log.0.take();
        let mut calls =
            calls.unwrap_or_else(|| Box::new(Calls { before: self.clone(), entries: Vec::new() }));
        let previous = calls.entries.iter().rfind(|entry| entry.client == *client);
        let invocation = match call {
            Call::Invoke(_) => Some(calls.entries.len()),
            Call::Respond(_) | Call::Abandon => previous.and_then(|entry| entry.invocation),
        };
        calls.entries.push(Entry { invocation, step, client: client.clone(), call });
        self.log.0 = Some(calls);
    }

    /// Passes the conflict to [`recording`], after the last recorded call has failed.
    #[cold]
    pub(super) fn report_conflict(&mut self) {
        let Some(calls) = &mut self.log.0 else { return };
        with_step(None, &mut || FOUND.set(calls.conflict()));
        calls.entries.pop();
    }
}

impl<S: Specification, C: Value> Calls<S, C> {
    /// Returns the operations without which the history would not fail for the same reason.
    fn conflict(&self) -> Vec<ConflictingOperation> {
        let mut operations = self.operations();
        let mut removed = Vec::new();
        let error = self.last_error(&removed, None);
        let mut is_changed = operations.len() <= MAX_OPERATIONS;
        while std::mem::take(&mut is_changed) {
            operations.retain(|&(index, _)| {
                // A stale read also fails without the write that it returns. But it would pass if
                // that write were still in progress.
                let has_needless_response = self.last_error(&removed, Some(index)).is_some();
                removed.push(index);
                let is_needless = has_needless_response && self.last_error(&removed, None) == error;
                if !is_needless {
                    removed.pop();
                }
                is_changed |= is_needless;
                !is_needless
            });
        }
        operations.into_iter().map(|(_, operation)| operation).collect()
    }

    /// Describes each operation, with the index of its invocation.
    fn operations(&self) -> Vec<(usize, ConflictingOperation)> {
        let mut operations: Vec<(usize, ConflictingOperation)> = Vec::new();
        for Entry { invocation, step, client, call } in &self.entries {
            let Some(index) = *invocation else { continue };
            match call {
                Call::Invoke(operation) => {
                    let (client, operation) = (format!("{client:?}"), format!("{operation:?}"));
                    let (invoked, response) = (*step, None);
                    let described = ConflictingOperation { client, operation, invoked, response };
                    operations.push((index, described));
                }
                Call::Respond(output) => {
                    let own = operations.partition_point(|(other, _)| *other < index);
                    operations[own].1.response = Some((*step, format!("{output:?}")));
                }
                Call::Abandon => {}
            }
        }
        operations
    }

    /// Repeats the calls without the `removed` operations, and without the response to `unanswered`.
    /// Returns the error of the last call, unless an earlier one fails.
    fn last_error(&self, removed: &[usize], unanswered: Option<usize>) -> Option<InvariantError> {
        let mut monitor = self.before.clone();
        for (number, Entry { invocation, client, call, .. }) in (1..).zip(&self.entries) {
            match call {
                _ if invocation.is_some_and(|index| removed.contains(&index)) => {}
                Call::Invoke(operation) => monitor.invoke(client.clone(), operation.clone()),
                Call::Respond(output) if unanswered.is_none() || *invocation != unanswered => {
                    if let Err(error) = monitor.respond(client.clone(), output.clone()) {
                        return (number == self.entries.len()).then_some(error);
                    }
                }
                Call::Respond(_) | Call::Abandon => monitor.abandon(client),
            }
        }
        None
    }
}

impl<S: Specification, C> PartialEq for Log<S, C> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl<S: Specification, C> Eq for Log<S, C> {}

impl<S: Specification, C> PartialOrd for Log<S, C> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<S: Specification, C> Ord for Log<S, C> {
    fn cmp(&self, _: &Self) -> Ordering {
        Ordering::Equal
    }
}

impl<S: Specification, C> Hash for Log<S, C> {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Register;
    use crate::RegisterOperation::{Read, Write};
    use crate::RegisterOutput::{Holds, Written};

    #[test]
    fn a_stale_read_conflicts_with_two_writes() {
        let history = [
            (Write(5), Written),
            (Read, Holds(5)),
            (Write(1), Written),
            (Read, Holds(1)),
            (Write(2), Written),
            (Read, Holds(1)),
        ];
        let mut monitor = Linearizable::new(Register::new(0));
        let (mut unrecorded, mut found) = (monitor.clone(), Vec::new());
        for (step, (operation, output)) in history.into_iter().enumerate() {
            let call = |monitor: &mut Linearizable<_, _>| {
                monitor.invoke("a", operation);
                assert_eq!(monitor.respond("a", output).is_ok(), step < 5);
            };
            found = recording(step, &mut || call(&mut monitor));
            call(&mut unrecorded);
        }
        assert_eq!(Vec::from_iter(found.iter().map(|it| it.invoked)), [2, 4, 5]);
        assert_eq!(monitor, unrecorded);
    }
}
