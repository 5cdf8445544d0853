//! Queues.

use splitbrain_invariants::{
    Keyed, Queue, QueueOperation, QueueOutput, UnorderedQueue, UnorderedQueueOperation,
    UnorderedQueueOutput,
};

use super::{Atom, Atoms, Kind, Output, Parsed, Request, check_not_refused, required_value};
use crate::calls::{Call, Completion};
use crate::datum::Datum;
use crate::function::Function;
use crate::objects::{Object, unknown_operation};

/// Queues: first in, first out.
pub(in crate::objects) struct Queues;

impl Kind for Queues {
    type Spec = Keyed<Atom, Queue<Atom>>;

    fn initial(&self, _key: Atom) -> Self::Spec {
        Keyed::new(Queue::default())
    }

    fn parse_request(&self, call: &Call, key: Atom, atoms: &mut Atoms) -> Parsed<Request<Self>> {
        if call.function == Function::Dequeue {
            let operation = (key, QueueOperation::Dequeue);
            let is_last = call.drain_step.is_some_and(|step| step.is_last);
            let text = if is_last { "end of drain" } else { "dequeue" };
            return Ok(Request { operation, text: text.to_string() });
        }
        if call.function != Function::Enqueue {
            return Err(unknown_operation(Object::Queue, call));
        }
        let value = required_value(call, "the one to enqueue")?;
        let operation = (key, QueueOperation::Enqueue(atoms.intern(value)));
        Ok(Request { operation, text: format!("enqueue {value}") })
    }

    fn parse_response(&self, call: &Call, atoms: &mut Atoms) -> Parsed<Option<Output<Self>>> {
        if call.function == Function::Enqueue {
            check_not_refused(call)?;
            return Ok(Some(QueueOutput::Enqueued));
        }
        match call.response() {
            Some(Datum::Nil) => Ok(Some(QueueOutput::Empty)),
            Some(value) => Ok(Some(QueueOutput::Dequeued(atoms.intern(value)))),
            None => Err(call.response_error(
                "the dequeue is ok and has no value; write what came out, nil if it was empty",
            )),
        }
    }

    fn format_state(&self, state: &Self::Spec, key: Atom, atoms: &Atoms) -> String {
        format_prefix(state.object(&key).waiting(), atoms)
    }

    fn format_output(&self, output: &QueueOutput<Atom>, atoms: &Atoms) -> String {
        match output {
            QueueOutput::Enqueued => "enqueued".to_string(),
            QueueOutput::Dequeued(value) => atoms.value(*value).to_string(),
            QueueOutput::Empty => "nil".to_string(),
        }
    }
}

/// Queues without an order.
pub(in crate::objects) struct UnorderedQueues;

impl Kind for UnorderedQueues {
    type Spec = Keyed<Atom, UnorderedQueue<Atom>>;

    fn initial(&self, _key: Atom) -> Self::Spec {
        Keyed::new(UnorderedQueue::default())
    }

    fn parse_request(&self, call: &Call, key: Atom, atoms: &mut Atoms) -> Parsed<Request<Self>> {
        let Request { operation: (_, operation), text } = Queues.parse_request(call, key, atoms)?;
        let operation = match (operation, &call.outcome) {
            (QueueOperation::Enqueue(value), _) => UnorderedQueueOperation::Enqueue(value),
            (QueueOperation::Dequeue, Completion::Ok(Some(Datum::Nil))) => {
                UnorderedQueueOperation::FindEmpty
            }
            (QueueOperation::Dequeue, Completion::Ok(Some(value))) => {
                UnorderedQueueOperation::Dequeue(atoms.intern(value))
            }
            (QueueOperation::Dequeue, _) => UnorderedQueueOperation::DequeueAny,
        };
        Ok(Request::new((key, operation), text))
    }

    fn parse_response(&self, call: &Call, atoms: &mut Atoms) -> Parsed<Option<Output<Self>>> {
        let answer = Queues.parse_response(call, atoms)?;
        Ok(answer.map(|answer| match answer {
            QueueOutput::Enqueued => UnorderedQueueOutput::Enqueued,
            QueueOutput::Dequeued(value) => UnorderedQueueOutput::Dequeued(value),
            QueueOutput::Empty => UnorderedQueueOutput::Empty,
        }))
    }

    fn format_state(&self, state: &Self::Spec, key: Atom, atoms: &Atoms) -> String {
        format_prefix(state.object(&key).waiting().iter(), atoms)
    }

    fn format_output(&self, output: &UnorderedQueueOutput<Atom>, atoms: &Atoms) -> String {
        match output {
            UnorderedQueueOutput::Enqueued => "enqueued".to_string(),
            UnorderedQueueOutput::Dequeued(value) => atoms.value(*value).to_string(),
            UnorderedQueueOutput::Others => "another one".to_string(),
            UnorderedQueueOutput::Empty => "nil".to_string(),
        }
    }
}

/// Formats the first few elements of a queue.
fn format_prefix<'a>(waiting: impl ExactSizeIterator<Item = &'a Atom>, atoms: &Atoms) -> String {
    const MAX_SHOWN: usize = 5;
    let more = waiting.len().saturating_sub(MAX_SHOWN);
    let first: Vec<String> =
        waiting.take(MAX_SHOWN).map(|atom| atoms.value(*atom).to_string()).collect();
    match (first.is_empty(), more) {
        (true, _) => "empty".to_string(),
        (false, 0) => format!("[{}]", first.join(" ")),
        (false, more) => format!("[{} and {more} more]", first.join(" ")),
    }
}
