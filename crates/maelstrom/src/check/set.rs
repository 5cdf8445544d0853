//! Checks `broadcast` and `g-set`, and measures how long elements take to become stable.

use std::collections::BTreeMap;

use splitbrain::Span;

use super::{Failure, Property, fail};
use crate::case::Case;
use crate::history::{Completion, Moment, Operation, Origin};
use crate::rpc::{Reply, Request};

struct Element<'a> {
    add: &'a Operation,
    /// The first completed operation that shows the element: its `add`, or a read.
    known: Option<&'a Operation>,
    /// The latest invocation of a read that has the element.
    last_present: Option<Moment>,
    /// The latest invocation of a read that lacks it.
    last_absent: Option<Moment>,
}

/// Returns each successful read with its values, sorted.
fn reads(history: &[Operation]) -> impl Iterator<Item = (&Operation, Vec<i64>)> {
    history.iter().filter_map(|read| {
        let Reply::Elements(mut values) = read.reply()?.clone() else { return None };
        values.sort_unstable();
        Some((read, values))
    })
}

fn elements(history: &[Operation]) -> BTreeMap<i64, Element<'_>> {
    let mut elements = BTreeMap::new();
    for add in history {
        if let Request::Broadcast { message: value } | Request::AddElement { element: value } =
            add.request
        {
            let known = add.reply().map(|_| add);
            elements.insert(value, Element { add, known, last_present: None, last_absent: None });
        }
    }
    for (read, values) in reads(history) {
        let mut values = values.iter().peekable();
        for (value, element) in &mut elements {
            while values.next_if(|next| *next < value).is_some() {}
            if values.peek() == Some(&value) {
                element.last_present = element.last_present.max(Some(read.invoked));
                if element.known.is_none_or(|known| read.completed < known.completed) {
                    element.known = Some(read);
                }
            } else {
                element.last_absent = element.last_absent.max(Some(read.invoked));
            }
        }
    }
    elements
}

pub(super) fn check(case: &Case, history: &[Operation]) -> Result<(), Failure> {
    let elements = elements(history);
    for (read, values) in reads(history) {
        let wrong = |property, detail: String, others: &[&Operation]| {
            fail(
                property,
                format!("{}, {detail}", read.describe(case)),
                &[&[read], others].concat(),
            )
        };
        let mut remaining = elements.iter();
        let mut previous = None;
        for value in &values {
            if previous.replace(value) == Some(value) {
                let detail = format!("which has {value} more than once");
                return wrong(Property::NoDuplicates, detail, &[elements[value].add]);
            }
            let add = remaining.find(|(added, _)| *added == value).map(|(_, element)| element.add);
            let Some(add) = add.filter(|add| add.invoked < read.completed) else {
                let detail = format!("but no client had sent {value}");
                return wrong(Property::NoInventedValues, detail, &[]);
            };
            if add.completion() == Completion::Fail {
                let detail = format!("although {}", add.describe(case));
                return wrong(Property::NoInventedValues, detail, &[add]);
            }
        }
        if read.origin != Origin::Final {
            continue;
        }
        for (value, Element { add, known, .. }) in &elements {
            if let Some(known) = known
                && values.binary_search(value).is_err()
            {
                let detail = format!("which lacks {value}, although {}", known.describe(case));
                return wrong(Property::NoLostValues, detail, &[add, known]);
            }
        }
    }
    Ok(())
}

/// Returns, for each element that the last read has, the time from when it was known to exist to
/// the invocation of the last read that lacks it. This is Jepsen's stable latency.
pub(crate) fn stable_latencies(history: &[Operation]) -> Vec<Span> {
    let elements = elements(history).into_values();
    let stable = elements.filter(|element| element.last_absent < element.last_present);
    let latency = |element: Element<'_>| {
        Some(element.last_absent?.at.saturating_sub(element.known?.completed.at))
    };
    stable.map(|element| latency(element).unwrap_or_default()).collect()
}
