//! Queues.

use splitbrain_invariants::{
    Keyed, Queue, QueueOperation, QueueOutput, UnorderedQueue, UnorderedQueueOperation,
    UnorderedQueueOutput,
};

use super::{Asked, Atom, Atoms, Kind, accepted, ended_wrong, needed};
use crate::Misread;
use crate::calls::{Call, End};
use crate::datum::Datum;
use crate::function::Function;
use crate::objects::{Object, unknown};

/// Queues: first in, first out.
pub(in crate::objects) struct Queues;

impl Kind for Queues {
    type Spec = Keyed<Atom, Queue<Atom>>;

    fn initial(&self, _key: Atom) -> Self::Spec {
        Keyed::new(Queue::default())
    }

    fn asked(
        &mut self,
        call: &Call,
        key: Atom,
        atoms: &mut Atoms,
    ) -> Result<Asked<Self::Spec>, Misread> {
        if call.function == Function::Dequeue {
            let operation = (key, QueueOperation::Dequeue);
            let is_last = call.turn.is_some_and(|turn| turn.is_last);
            let text = if is_last { "end of drain" } else { "dequeue" };
            return Ok(Asked { operation, text: text.to_string() });
        }
        if call.function != Function::Enqueue {
            return Err(unknown(Object::Queue, call));
        }
        let value = needed(call, "the one to enqueue")?;
        let operation = (key, QueueOperation::Enqueue(atoms.atom(value)));
        Ok(Asked { operation, text: format!("enqueue {value}") })
    }

    fn answered(
        &mut self,
        call: &Call,
        value: Option<&Datum>,
        atoms: &mut Atoms,
    ) -> Result<Option<QueueOutput<Atom>>, Misread> {
        if call.function == Function::Enqueue {
            accepted(call, value)?;
            return Ok(Some(QueueOutput::Enqueued));
        }
        match value {
            Some(Datum::Nil) => Ok(Some(QueueOutput::Empty)),
            Some(value) => Ok(Some(QueueOutput::Dequeued(atoms.atom(value)))),
            None => ended_wrong(
                call,
                "the dequeue is ok and has no value; write what came out, nil if it was empty"
                    .to_string(),
            ),
        }
    }

    fn state(&self, state: &Self::Spec, key: Atom, atoms: &Atoms) -> String {
        some_of(state.object(&key).waiting(), atoms)
    }

    fn answer(&self, output: &QueueOutput<Atom>, atoms: &Atoms) -> String {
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

    fn asked(
        &mut self,
        call: &Call,
        key: Atom,
        atoms: &mut Atoms,
    ) -> Result<Asked<Self::Spec>, Misread> {
        let Asked { operation: (_, operation), text } = Queues.asked(call, key, atoms)?;
        let operation = match (operation, &call.end) {
            (QueueOperation::Enqueue(value), _) => UnorderedQueueOperation::Enqueue(value),
            (QueueOperation::Dequeue, End::Ok(Some(Datum::Nil))) => {
                UnorderedQueueOperation::FindEmpty
            }
            (QueueOperation::Dequeue, End::Ok(Some(value))) => {
                UnorderedQueueOperation::Dequeue(atoms.atom(value))
            }
            (QueueOperation::Dequeue, _) => UnorderedQueueOperation::DequeueAny,
        };
        Ok(Asked { operation: (key, operation), text })
    }

    fn answered(
        &mut self,
        call: &Call,
        value: Option<&Datum>,
        atoms: &mut Atoms,
    ) -> Result<Option<UnorderedQueueOutput<Atom>>, Misread> {
        let answer = Queues.answered(call, value, atoms)?;
        Ok(answer.map(|answer| match answer {
            QueueOutput::Enqueued => UnorderedQueueOutput::Enqueued,
            QueueOutput::Dequeued(value) => UnorderedQueueOutput::Dequeued(value),
            QueueOutput::Empty => UnorderedQueueOutput::Empty,
        }))
    }

    fn state(&self, state: &Self::Spec, key: Atom, atoms: &Atoms) -> String {
        some_of(state.object(&key).waiting().iter(), atoms)
    }

    fn answer(&self, output: &UnorderedQueueOutput<Atom>, atoms: &Atoms) -> String {
        match output {
            UnorderedQueueOutput::Enqueued => "enqueued".to_string(),
            UnorderedQueueOutput::Dequeued(value) => atoms.value(*value).to_string(),
            UnorderedQueueOutput::Others => "another one".to_string(),
            UnorderedQueueOutput::Empty => "nil".to_string(),
        }
    }
}

/// Formats the first few elements of a queue.
fn some_of<'a>(waiting: impl ExactSizeIterator<Item = &'a Atom>, atoms: &Atoms) -> String {
    const SHOWN: usize = 5;
    let more = waiting.len().saturating_sub(SHOWN);
    let first: Vec<String> =
        waiting.take(SHOWN).map(|atom| atoms.value(*atom).to_string()).collect();
    match (first.is_empty(), more) {
        (true, _) => "empty".to_string(),
        (false, 0) => format!("[{}]", first.join(" ")),
        (false, more) => format!("[{} and {more} more]", first.join(" ")),
    }
}
