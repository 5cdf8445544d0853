//! Expands drains into dequeues.
//!
//! A drain is not atomic. It dequeues its values in order, and ends with a dequeue that finds the
//! queue empty. Other operations may take effect in between.

use std::collections::BTreeMap;
use std::ops::Range;

use super::{Call, Calls, Completion};
use crate::ParseError;
use crate::datum::Datum;
use crate::function::Function;

/// The position of a dequeue within a drain.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct DrainStep {
    /// Identifies the drain.
    pub(crate) drain: usize,
    /// How many dequeues of the drain must take effect before this one.
    pub(crate) after: usize,
    /// Whether this is the dequeue that finds the queue empty.
    pub(crate) is_last: bool,
}

/// Returns the dequeues of a drain. If its outcome is unknown, it may have taken up to `max_values`
/// values.
pub(crate) fn dequeues(
    call: &Call,
    drain: usize,
    max_values: usize,
) -> Result<Vec<Call>, ParseError> {
    let error = |message: String| Err(call.response_error(message));
    let dequeue =
        Call { function: Function::Dequeue, outcome: Completion::Unknown, ..call.clone() };
    let (values, are_ordered) = match &call.outcome {
        Completion::Fail | Completion::Refused => {
            return Ok(vec![Call { outcome: Completion::Fail, ..dequeue }]);
        }
        Completion::Unknown => {
            let more = (1..max_values).map(|_| Call { unchecked: None, ..dequeue.clone() });
            return Ok(std::iter::once(dequeue.clone()).chain(more).collect());
        }
        Completion::Ok(Some(Datum::Nil)) => (&[][..], true),
        Completion::Ok(Some(Datum::List(values))) => (&values[..], true),
        Completion::Ok(Some(Datum::Set(values))) => (&values[..], false),
        Completion::Ok(other) => {
            let found = other.as_ref().map_or("no value".to_string(), Datum::to_string);
            return error(format!(
                "a drain must return a list of the dequeued values; found {found}"
            ));
        }
    };
    if values.contains(&Datum::Nil) {
        return error("a drain returned nil among its values, and nil means empty".to_string());
    }
    let to_call = |(index, value): (usize, &Datum)| {
        let is_last = index == values.len();
        let step =
            DrainStep { drain, after: if are_ordered || is_last { index } else { 0 }, is_last };
        Call {
            outcome: Completion::Ok(Some(value.clone())),
            drain_step: Some(step),
            ..dequeue.clone()
        }
    };
    Ok(values.iter().chain([&Datum::Nil]).enumerate().map(to_call).collect())
}

impl Calls {
    /// Replaces each drain with its dequeues.
    pub(crate) fn expand_drains(self) -> Result<Calls, ParseError> {
        // By key: how many values the first drain of unknown outcome may have taken. It may take
        // them at any later time, so later drains of unknown outcome add nothing.
        let mut enqueued: BTreeMap<&Option<Datum>, usize> = BTreeMap::new();
        for call in self.calls.iter().filter(|call| call.function == Function::Enqueue) {
            *enqueued.entry(&call.key).or_default() += 1;
        }
        let mut numbers: BTreeMap<usize, Range<usize>> = BTreeMap::new();
        let mut calls = Calls { calls: Vec::new(), events: Vec::new(), ..self };
        for (index, &event) in self.events.iter().enumerate() {
            if let Some(numbers) = numbers.get(&event) {
                calls.events.extend(numbers.clone());
                continue;
            }
            let first = calls.calls.len();
            let call = &self.calls[event];
            if call.function == Function::Drain {
                let max_values =
                    (call.outcome == Completion::Unknown).then(|| enqueued.remove(&call.key));
                calls.calls.extend(dequeues(call, event, max_values.flatten().unwrap_or(0))?);
            } else {
                calls.calls.push(call.clone());
            }
            let added = first..calls.calls.len();
            // If nothing else starts or ends during a drain, its dequeues need not be open
            // together, which keeps the search linear.
            if matches!(call.outcome, Completion::Ok(Some(Datum::List(_))))
                && self.events.get(index + 1) == Some(&event)
            {
                calls.events.extend(added.flat_map(|number| [number, number]));
                numbers.insert(event, 0..0);
            } else {
                calls.events.extend(added.clone());
                numbers.insert(event, added);
            }
        }
        Ok(calls)
    }
}
