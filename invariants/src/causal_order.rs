//! Causal order: no member sees an effect before its cause.

use crate::table::Table;
use crate::{InvariantResult, Value, violated};
use std::fmt::Debug;

/// Checks that no member of a group sees an effect before its cause.
///
/// *Definition.* A message depends on every message that its sender had sent or delivered before. A
/// member may deliver a message only after all of its dependencies.
///
/// *Source.* Birman, Schiper and Stephenson, *Lightweight Causal and Atomic Group Multicast*
/// (1991), §2.3 (causal delivery). For replicated writes, causal memory: Ahamad et al., *Causal
/// Memory: Definitions, Implementation, and Programming* (1995).
///
/// *State.* The messages that each member has seen, and the dependencies of each message. A message
/// is dropped once every member has seen it. The order of deliveries is not recorded.
///
/// ```
/// use splitbrain_invariants::CausalOrder;
///
/// let mut group = CausalOrder::among(3);
/// group.send("alice", "Where is the key?");
/// group.deliver("bob", "Where is the key?")?;
/// group.send("bob", "Under the mat.");
/// let broken = group.deliver("carol", "Under the mat.").unwrap_err();
/// let reason = r#""carol" sees "Under the mat." before "Where is the key?", on which it depends"#;
/// assert_eq!(broken.reason(), reason);
/// # Ok::<(), splitbrain_invariants::InvariantError>(())
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct CausalOrder<N, M> {
    members: usize,
    /// The messages that each member has sent or delivered, sorted.
    seen: Table<N, Vec<M>>,
    /// The dependencies of each message, sorted.
    causes: Table<M, Vec<M>>,
}

impl<N, M> CausalOrder<N, M> {
    /// Creates a monitor for a group of `members` members.
    pub const fn among(members: usize) -> Self {
        CausalOrder { members, seen: Table::new(), causes: Table::new() }
    }
}

impl<N: Value, M: Value> CausalOrder<N, M> {
    /// Records that `member` sends `message`, and so has seen it. Each message may be sent only
    /// once.
    pub fn send(&mut self, member: N, message: M) {
        let causes = self.seen.get(&member).cloned().unwrap_or_default();
        self.causes.insert_new(message.clone(), causes);
        self.mark_seen(member, message);
    }

    /// Records that `message` is delivered to `member`. Repeated deliveries are allowed.
    ///
    /// # Errors
    ///
    /// Fails if the member has not seen a dependency: "n2 sees b before a, on which it depends".
    pub fn deliver(&mut self, member: N, message: M) -> InvariantResult {
        self.deliver_together(member, &[message])
    }

    /// Records that `messages` are delivered to `member` atomically, as in a state transfer.
    ///
    /// # Errors
    ///
    /// Fails if a dependency has not been seen by the member and is not among `messages`.
    pub fn deliver_together(&mut self, member: N, messages: &[M]) -> InvariantResult {
        let seen = self.seen.get(&member).map_or(&[][..], Vec::as_slice);
        let known = |cause: &M| seen.binary_search(cause).is_ok() || messages.contains(cause);
        for message in messages {
            // An unknown message was dropped because every member has seen it.
            let Some(causes) = self.causes.get(message) else { continue };
            if let Some(missing) = causes.iter().find(|cause| !known(cause)) {
                return violated(format!(
                    "{member:?} sees {message:?} before {missing:?}, on which it depends"
                ));
            }
        }
        for message in messages {
            if self.causes.get(message).is_some() {
                self.mark_seen(member.clone(), message.clone());
            }
        }
        Ok(())
    }

    /// Returns the messages that `member` has seen, except those that every member has seen.
    pub fn seen(&self, member: &N) -> &[M] {
        self.seen.get(member).map_or(&[], Vec::as_slice)
    }

    fn mark_seen(&mut self, member: N, message: M) {
        let first = vec![message.clone()];
        if let Some((_, seen, _)) = self.seen.insert_new(member, first)
            && let Err(index) = seen.binary_search(&message)
        {
            seen.insert(index, message.clone());
        }
        let has = |seen: &Vec<M>| seen.binary_search(&message).is_ok();
        if self.seen.iter().filter(|(_, seen)| has(seen)).count() < self.members {
            return;
        }
        self.causes.remove(&message);
        let forget = |messages: &mut Vec<M>| messages.retain(|other| *other != message);
        self.causes.for_each_value(forget);
        self.seen.for_each_value(forget);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A send or a delivery at a member.
    #[derive(Clone, Copy)]
    enum Step {
        Send(char, u8),
        Deliver(char, u8),
    }
    use Step::{Deliver, Send};
    use test_support::golden::pin;

    use crate::result::assert_case;

    fn run(steps: &[Step]) -> (CausalOrder<char, u8>, InvariantResult) {
        let mut monitor = CausalOrder::among(3);
        let result = steps.iter().try_for_each(|step| match *step {
            Send(member, message) => {
                monitor.send(member, message);
                Ok(())
            }
            Deliver(member, message) => monitor.deliver(member, message),
        });
        (monitor, result)
    }

    #[test]
    fn histories() {
        let table: &[(&str, &[Step], bool)] = &[
            (
                "concurrent messages may come in any order",
                &[Send('a', 1), Send('b', 2), Deliver('c', 2), Deliver('c', 1), Deliver('a', 2)],
                true,
            ),
            (
                "messages of one sender come in its order",
                &[Send('a', 1), Send('a', 2), Deliver('b', 2)],
                false,
            ),
            (
                "an answer comes after what it answers",
                &[Send('a', 1), Deliver('b', 1), Send('b', 2), Deliver('c', 2)],
                false,
            ),
            (
                "in the other order all is well",
                &[Send('a', 1), Deliver('b', 1), Send('b', 2), Deliver('c', 1), Deliver('c', 2)],
                true,
            ),
            (
                "dependence goes on over several members",
                &[
                    Send('a', 1),
                    Deliver('b', 1),
                    Send('b', 2),
                    Deliver('c', 1),
                    Deliver('c', 2),
                    Send('c', 3),
                    Deliver('a', 3),
                ],
                false,
            ),
            (
                "a copy changes nothing",
                &[Send('a', 1), Deliver('b', 1), Deliver('b', 1), Deliver('a', 1)],
                true,
            ),
        ];
        for (description, steps, holds) in table {
            assert_case(description, run(steps).1, *holds);
        }
    }

    #[test]
    fn batched_messages_may_depend_on_each_other() {
        let (mut monitor, _) = run(&[Send('a', 1), Deliver('b', 1), Send('b', 2), Send('b', 3)]);
        let error = monitor.deliver_together('c', &[2, 3]).expect_err("1 is missing");
        pin(&error.reason());
        assert_eq!(monitor.seen(&'c'), [0; 0], "nothing of it is taken for seen");
        assert!(monitor.deliver_together('c', &[3, 2, 1]).is_ok());
    }

    #[test]
    fn messages_seen_by_all_are_dropped() {
        let (monitor, result) =
            run(&[Send('a', 1), Deliver('b', 1), Send('b', 2), Deliver('c', 1), Send('c', 3)]);
        assert!(result.is_ok());
        assert_eq!(monitor.seen(&'a'), [0; 0]);
        assert_eq!(monitor.seen(&'b'), [2]);
        assert_eq!(monitor.causes.get(&2), Some(&Vec::new()));
        let (again, result) = run(&[
            Send('a', 1),
            Deliver('c', 1),
            Deliver('b', 1),
            Send('c', 3),
            Send('b', 2),
            Deliver('a', 1),
        ]);
        assert!(result.is_ok());
        assert_eq!(again, monitor, "whatever order it came in");
    }
}
