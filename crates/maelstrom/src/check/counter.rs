//! Checks `g-counter` and `pn-counter`.

use super::{Failure, Property, fail};
use crate::case::Case;
use crate::history::{Completion, Operation, Origin};
use crate::json::excerpt;
use crate::rpc::{Reply, Request};

const MAX_LISTED_ADDS: usize = 30;

/// The least and the greatest of a range of integers.
type Range = [i64; 2];

pub(super) fn check(case: &Case, history: &[Operation]) -> Result<(), Failure> {
    let mut adds = Vec::from_iter(history.iter().filter_map(|add| match add.request {
        Request::AddDelta { delta } if add.completion() != Completion::Fail => Some((add, delta)),
        _ => None,
    }));
    adds.sort_by_key(|(add, _)| add.invoked);
    let sums = final_sums(&adds);
    let total = describe_total(&adds);
    let witnesses = |read| Vec::from_iter(adds.iter().map(|(add, _)| *add).chain([read]));
    let mut first_final = None;
    let mut adds = adds.iter().peekable();
    let mut least = 0;
    let mut greatest = 0;
    for read in history {
        let Some(Reply::Integer(value)) = read.reply() else { continue };
        while let Some((_, delta)) = adds.next_if(|(add, _)| add.invoked < read.completed) {
            least += delta.min(&0);
            greatest += delta.max(&0);
        }
        let (property, allowed, source) = if read.origin == Origin::Final {
            (Property::CounterSum, &sums[..], total.as_str())
        } else {
            (Property::NoInventedValues, &[[least, greatest]][..], "the adds so far allow only")
        };
        if !allowed.iter().any(|[low, high]| (low..=high).contains(&value)) {
            let reason = format!("{}, but {source} {}", read.describe(case), describe(allowed));
            return fail(property, reason, &witnesses(read));
        }
        if read.origin == Origin::Final {
            let first = *first_final.get_or_insert(read);
            if first.outcome != read.outcome {
                let reason = format!("{}, but {}", read.describe(case), first.describe(case));
                return fail(property, reason, &[witnesses(read), vec![first]].concat());
            }
        }
    }
    Ok(())
}

/// Returns the sums of all acknowledged adds and any subset of the others.
fn final_sums(adds: &[(&Operation, i64)]) -> Vec<Range> {
    let (acknowledged, unknown): (Vec<_>, Vec<_>) =
        adds.iter().partition(|(add, _)| add.reply().is_some());
    let sum = acknowledged.iter().map(|(_, delta): &(&Operation, i64)| delta).sum();
    let mut sums: Vec<Range> = vec![[sum, sum]];
    for (_, delta) in unknown {
        sums.extend(sums.clone().iter().map(|[low, high]| [low + delta, high + delta]));
        sums.sort_unstable();
        sums.dedup_by(|[low, high], [_, end]| {
            let touches = *low <= *end + 1;
            if touches {
                *end = *end.max(high);
            }
            touches
        });
    }
    sums
}

/// Introduces the sum of the adds, with their amounts if there are few. A trace may not show all.
fn describe_total(adds: &[(&Operation, i64)]) -> String {
    if !(2..=MAX_LISTED_ADDS).contains(&adds.len()) {
        return "the adds sum to".to_string();
    }
    let amounts = adds.iter().map(|(add, delta)| match add.reply() {
        Some(_) => delta.to_string(),
        None => format!("perhaps {delta}"),
    });
    format!("the adds ({}) sum to", Vec::from_iter(amounts).join(", "))
}

fn describe(ranges: &[Range]) -> String {
    let describe = |[low, high]: &Range| {
        if low == high { low.to_string() } else { format!("between {low} and {high}") }
    };
    excerpt(&Vec::from_iter(ranges.iter().map(describe)).join(" or "))
}
