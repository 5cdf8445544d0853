//! Examples of valid and invalid histories.

use test_support::golden::{pin, pin_panic};

use super::*;

/// A history that is written event by event. Each method extends a copy, so cases share prefixes.
#[derive(Clone)]
struct Case<S: Specification> {
    initial: S,
    history: HistoryOf<S>,
}

impl<S: Specification> Case<S> {
    fn new(initial: S) -> Self {
        Case { initial, history: History::new() }
    }

    fn invoke(&self, process: u64, operation: S::Operation) -> Self {
        let mut next = self.clone();
        next.history.invoke(process, operation);
        next
    }

    /// Completes the last operation of `process`. The output is `None` if it was not recorded.
    fn respond(&self, process: u64, output: impl Into<Option<S::Output>>) -> Self {
        let last = self.history.operations().iter().rposition(|op| op.process == process);
        let last = last.expect("an invocation");
        let mut next = self.clone();
        match output.into() {
            Some(output) => next.history.answer(last, output),
            None => next.history.end(last),
        }
        next
    }

    fn call(&self, process: u64, operation: S::Operation, output: S::Output) -> Self {
        self.invoke(process, operation).respond(process, output)
    }

    #[track_caller]
    fn assert_holds(&self) {
        assert_eq!(check_against_definition(&self.initial, &self.history), None);
    }

    #[track_caller]
    fn assert_fails_at(&self, operation: usize) {
        assert_eq!(check_against_definition(&self.initial, &self.history), Some(operation));
    }
}

#[test]
fn histories_of_registers() {
    use RegisterOperation::{Read, Write};
    use RegisterOutput::{Holds, Written};
    let empty = Case::new(Register::new(0));
    empty.assert_holds();
    empty.call(0, Read, Holds(0)).assert_holds();
    empty.call(0, Read, Holds(7)).assert_fails_at(0);

    // A pending write is visible, and concurrent writes have one order.
    let writing = empty.invoke(0, Write(1));
    writing.call(1, Read, Holds(1)).respond(0, Written).assert_holds();
    let ordered = writing.call(1, Write(2), Written).respond(0, Written).call(2, Read, Holds(1));
    ordered.call(2, Read, Holds(1)).assert_holds();
    ordered.call(2, Read, Holds(2)).assert_fails_at(3);

    // A write of unknown outcome takes effect at most once, at any time after its invocation.
    let overtaken = writing.call(1, Write(2), Written).call(1, Read, Holds(2));
    overtaken.call(1, Read, Holds(1)).assert_holds();
    let seen_twice = |case: &Case<Register<i32>>| {
        case.call(1, Read, Holds(1)).call(1, Write(2), Written).call(1, Read, Holds(1))
    };
    seen_twice(&writing).assert_fails_at(3);
    seen_twice(&writing.invoke(2, Write(1))).assert_holds();
    empty.call(1, Read, Holds(1)).invoke(0, Write(1)).assert_fails_at(0);

    // Without an output, a read constrains nothing, but a completed write has taken effect.
    empty.invoke(0, Read).assert_holds();
    writing.respond(0, Written).invoke(0, Read).respond(0, None).assert_holds();
    writing.respond(0, None).call(1, Read, Holds(0)).assert_fails_at(1);
}

/// H1 to H4 are from Herlihy and Wing (1990), Figure 1.
#[test]
fn histories_of_queues() {
    use QueueOperation::{Dequeue, Enqueue};
    use QueueOutput::{Dequeued, Empty, Enqueued};
    let pending = Case::new(Queue::default()).invoke(0, Enqueue('x'));
    let has_x = pending.respond(0, Enqueued);

    // H1: concurrent enqueues have either order.
    let h1 = pending.invoke(1, Enqueue('y')).respond(0, Enqueued).respond(1, Enqueued);
    let h1 = h1.invoke(1, Dequeue).invoke(0, Dequeue);
    h1.respond(1, Dequeued('x')).respond(0, Dequeued('y')).invoke(0, Enqueue('z')).assert_holds();
    // H2: the later value is dequeued first.
    let h2 = has_x.invoke(1, Enqueue('y')).invoke(0, Dequeue).respond(1, Enqueued);
    h2.respond(0, Dequeued('y')).assert_fails_at(2);
    // H3: a value is dequeued before its enqueue completes.
    pending.call(1, Dequeue, Dequeued('x')).respond(0, Enqueued).assert_holds();
    // H4: a value is dequeued twice.
    let h4 = pending.invoke(1, Dequeue).invoke(2, Dequeue).respond(0, Enqueued);
    h4.respond(1, Dequeued('x')).respond(2, Dequeued('x')).assert_fails_at(2);

    // Only a dequeue of unknown outcome explains a missing value.
    let unknown = has_x.call(0, Enqueue('y'), Enqueued).invoke(1, Dequeue);
    unknown.call(0, Dequeue, Dequeued('y')).call(0, Dequeue, Empty).assert_holds();
    has_x.call(0, Dequeue, Empty).assert_fails_at(1);
}

#[test]
fn a_lock_is_granted_again_only_after_a_release() {
    use LockOperation::{Acquire, Release};
    use LockOutput::{Granted, Released};
    let held = Case::new(Lock::default()).call(0, Acquire(0), Granted);
    held.invoke(1, Acquire(1)).call(0, Release(0), Released).respond(1, Granted).assert_holds();
    held.call(1, Acquire(1), Granted).assert_fails_at(1);
    held.invoke(0, Release(0)).call(1, Acquire(1), Granted).assert_holds();
}

#[test]
fn a_pending_addition_is_optional_until_it_is_read() {
    use SumOperation::{Add, Read};
    let adding = Case::new(Sum::new(10)).invoke(0, Add(1));
    adding.invoke(1, Add(5)).call(2, Read, 15).respond(0, None).respond(1, None).assert_holds();
    adding.call(2, Read, 11).call(2, Read, 10).assert_fails_at(2);
}

#[test]
fn an_unordered_queue_returns_each_value_once() {
    use UnorderedQueueOperation::{Dequeue, DequeueAny, Enqueue, FindEmpty};
    use UnorderedQueueOutput::{Dequeued, Empty, Enqueued};
    let has_x = Case::new(UnorderedQueue::default()).call(0, Enqueue('x'), Enqueued);
    let has_both = has_x.call(0, Enqueue('y'), Enqueued);
    let take =
        |case: &Case<UnorderedQueue<char>>, value| case.call(0, Dequeue(value), Dequeued(value));
    take(&has_both, 'y').assert_holds();
    take(&take(&has_x, 'x'), 'x').assert_fails_at(2);

    // The dequeue of unknown outcome must have taken y.
    let drained = take(&has_both.invoke(1, DequeueAny), 'x').call(0, FindEmpty, Empty);
    drained.assert_holds();
    take(&drained, 'y').assert_fails_at(5);
}

#[test]
fn an_append_is_visible_once_until_it_is_deleted() {
    use DocumentOperation::{Append, Delete, Read};
    use DocumentOutput::{Done, Holds};
    let holds = |text: &str| Holds(Some(text.to_string()));
    let pending = Case::new(Document::default()).invoke(0, Append("a".to_string()));
    let concurrent = pending.invoke(1, Append("b".to_string())).respond(0, Done).respond(1, Done);
    concurrent.call(0, Read, holds("ba")).assert_holds();
    pending.respond(0, Done).call(0, Read, holds("aa")).assert_fails_at(1);
    pending.respond(0, Done).call(0, Delete, Done).call(0, Read, holds("a")).assert_fails_at(2);
}

#[test]
fn invalid_orders_are_rejected() {
    use RegisterOperation::{Read, Write};
    use RegisterOutput::{Holds, Written};
    let mut history = History::new();
    let write = history.invoke(0, Write(1));
    let failed = history.invoke(1, Write(9));
    history.never_happened(failed);
    let unknown = history.invoke(2, Write(2));
    history.answer(write, Written);
    let read = history.invoke(0, Read);
    history.answer(read, Holds(2));
    let initial = Register::new(0);
    for (order, holds) in [
        (vec![write, unknown, read], true),
        (vec![write, read], false),
        (vec![unknown, read, write], false),
        (vec![unknown, read], false),
        (vec![write, write], false),
        (vec![failed], false),
    ] {
        let result = history.is_explained_by(&initial, &order);
        assert_eq!(result.is_ok(), holds, "{order:?}");
        if let Err(error) = result {
            pin(&error);
        }
    }
}

#[test]
fn stopped_search_reports_progress() {
    use RegisterOperation::{Read, Write};
    use RegisterOutput::{Holds, Written};
    let mut history = History::new();
    for value in 0..10 {
        let write = history.invoke(0, Write(value));
        history.answer(write, Written);
        let read = history.invoke(1, Read);
        history.answer(read, Holds(value));
    }
    let found = linearize(&Register::new(0), &history, &mut |states| states < 6);
    assert_eq!(found.states, 6);
    assert_eq!(found.placement, Placement::GaveUp { reached: 5 });
}

#[test]
fn an_operation_ends_once() {
    let mut history = History::new();
    let read = history.invoke(0, RegisterOperation::<u8>::Read);
    history.answer(read, RegisterOutput::Holds(1));
    pin_panic(|| history.end(read));
}
