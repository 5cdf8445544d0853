//! Linearizability for clients that retry.

use std::fmt::{self, Debug};

use super::{Linearizable, Specification};
use crate::table::Table;
use crate::{InvariantResult, Value, violated};

/// Checks [linearizability](Linearizable) of numbered requests. All attempts at a request are one
/// operation, which takes effect at most once.
///
/// A request is identified by its client and its number. It starts with its first
/// [`invoke`](Self::invoke) and ends with its first [`respond`](Self::respond). Later responses to
/// it are ignored, as a client would ignore them.
///
/// A client waits only for its request with the highest number. It has abandoned any earlier one
/// that is unanswered: that may still take effect once, and a late response to it is ignored. To
/// check requests that are outstanding at the same time, give each its own client.
///
/// ```
/// use splitbrain_invariants::{Counter, CounterOperation::Increment, LinearizableRequests};
///
/// let mut counter = LinearizableRequests::new(Counter::default());
/// counter.invoke("c0", 0, Increment)?;
/// counter.invoke("c0", 0, Increment)?; // a retry
/// let broken = counter.respond("c0", 0, 2).unwrap_err(); // it was applied twice
/// assert_eq!(
///     broken.reason(),
///     r#""c0", request 0: Increment → 2 is impossible in every order of the operations: it can only return 1"#
/// );
/// # Ok::<(), splitbrain_invariants::InvariantError>(())
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct LinearizableRequests<S: Specification, C = u32> {
    /// Every request that was invoked.
    invoked: Table<RequestId<C>, S::Operation>,
    /// The highest number of each client.
    latest: Table<C, u32>,
    history: Linearizable<S, RequestId<C>>,
}

/// A client and the number of one of its requests.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct RequestId<C>(C, u32);

impl<C: Debug> Debug for RequestId<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}, request {}", self.0, self.1)
    }
}

impl<S: Specification + Default, C: Value> Default for LinearizableRequests<S, C> {
    fn default() -> Self {
        LinearizableRequests::new(S::default())
    }
}

impl<S: Specification, C: Value> LinearizableRequests<S, C> {
    /// Creates a monitor for an object that starts as `initial`.
    pub fn new(initial: S) -> Self {
        let history = Linearizable::new(initial);
        LinearizableRequests { invoked: Table::new(), latest: Table::new(), history }
    }

    /// Records an attempt at a request: the first one, or a retry.
    ///
    /// # Errors
    /// The client has already used `number` for a different operation.
    pub fn invoke(&mut self, client: C, number: u32, operation: S::Operation) -> InvariantResult {
        let id = RequestId(client.clone(), number);
        if let Some((_, first, retry)) = self.invoked.insert_new(id.clone(), operation.clone()) {
            return if *first == retry {
                Ok(())
            } else {
                violated(format!(
                    "{id:?}: the number was used for {first:?}, and now for {retry:?}; give each \
                     new request a higher number"
                ))
            };
        }
        self.history.invoke(id, operation);
        if let Some((client, latest, number)) = self.latest.insert_new(client, number) {
            self.history.abandon(&RequestId(client.clone(), number.min(*latest)));
            *latest = number.max(*latest);
        }
        Ok(())
    }

    /// Records a response to a request.
    ///
    /// # Errors
    /// The request was never invoked, or no order of the operations explains `output`.
    pub fn respond(&mut self, client: C, number: u32, output: S::Output) -> InvariantResult {
        let id = RequestId(client, number);
        match self.invoked.get(&id) {
            Some(_) => self.history.respond(id, output),
            None => {
                violated(format!("{id:?}: the response is {output:?}, but it was never invoked"))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use test_support::golden::pin;

    use super::*;
    use crate::Counter;
    use crate::CounterOperation::{Increment, Read};

    fn counter() -> LinearizableRequests<Counter> {
        LinearizableRequests::default()
    }

    #[test]
    fn retry_after_response_is_not_a_new_operation() -> InvariantResult {
        let mut counter = counter();
        counter.invoke(0, 0, Increment)?;
        counter.respond(0, 0, 1)?;
        counter.invoke(0, 0, Increment)?;
        counter.respond(0, 0, 2)?;
        counter.invoke(1, 0, Read)?;
        assert!(counter.respond(1, 0, 2).is_err());
        counter.respond(1, 0, 1)
    }

    #[test]
    fn abandoned_request_takes_effect_at_most_once() -> InvariantResult {
        for attempts in [[0, 1, 0], [1, 0, 0], [0, 0, 1]] {
            let mut counter = counter();
            for number in attempts {
                counter.invoke(0, number, [Increment, Read][number as usize])?;
            }
            // A late response does not answer the later request.
            counter.respond(0, 0, 7)?;
            assert!(counter.respond(0, 1, 2).is_err(), "{attempts:?}");
            counter.clone().respond(0, 1, 0)?;
            counter.respond(0, 1, 1)?;
        }
        Ok(())
    }

    #[test]
    fn wrong_request_numbers_are_reported() -> InvariantResult {
        let mut counter = counter();
        counter.invoke(0, 0, Increment)?;
        let reused = counter.invoke(0, 0, Read).unwrap_err();
        pin(&reused.reason());
        let unknown = counter.respond(0, 1, 1).unwrap_err();
        pin(&unknown.reason());
        Ok(())
    }
}
