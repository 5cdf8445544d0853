//! Finds the likely cause of a violation in the values that the response has or lacks.

use std::collections::{BTreeMap, BTreeSet};

use super::{HistoryReport, Object};
use crate::calls::{Call, Calls, Completion};
use crate::datum::Datum;
use crate::function::Function;

/// The number of values that are described.
const MAX_SHOWN: usize = 3;

/// Describes the elements that a read of a set lost, and the values that no operation stored.
/// `operation` has the wrong answer, and `own` lists the operations on its key.
pub(super) fn likely_cause(
    calls: &Calls,
    report: &HistoryReport,
    operation: usize,
    own: &[usize],
    has_file: bool,
) -> Option<String> {
    let describe = |Call { f, process, invoked_at, .. }: &Call| {
        if has_file {
            format!("the {f} of process {process} in line {}", invoked_at.line)
        } else {
            format!("the {f} of {process}")
        }
    };
    let call = &calls.calls[operation];
    let times = &report.operations[operation];
    let Completion::Ok(Some(answer)) = &call.outcome else { return None };
    let earlier = own.iter().filter(|index| Some(report.operations[**index].from) < times.to);
    let earlier = earlier.map(|index| (&calls.calls[*index], report.operations[*index].to));
    let is_set = report.object == Object::Set;
    let has_elements =
        is_set || earlier.clone().any(|(other, _)| other.function == Function::Append);
    let returned: BTreeSet<&Datum> = match answer {
        _ if !call.function.is_fetch() || report.object == Object::Counter => return None,
        Datum::List(values) | Datum::Set(values) if has_elements => values.iter().collect(),
        value => [value].into(),
    };
    let mut stored = BTreeSet::new();
    let mut removed = BTreeSet::new();
    let mut failed = BTreeMap::new();
    let mut added = BTreeMap::new();
    for (other, ended) in earlier {
        let value = match other.function {
            Function::Write | Function::Append | Function::Add | Function::Enqueue => &other.value,
            Function::Cas => other.value.pair().map_or(&other.value, |(_, new)| new),
            Function::Remove | Function::Delete if other.outcome != Completion::Fail => {
                removed.insert(&other.value);
                continue;
            }
            _ => continue,
        };
        if matches!(other.outcome, Completion::Fail | Completion::Refused) {
            failed.insert(value, other);
        } else {
            stored.insert(value);
        }
        if is_set
            && other.function == Function::Add
            && ended.is_some_and(|index| index < times.from)
        {
            added.insert(value, other);
        }
    }
    let lost = added
        .iter()
        .filter(|(element, _)| !returned.contains(*element) && !removed.contains(*element));
    let lost = lost
        .map(|(value, add)| format!("{value} is missing, although {} completed", describe(add)));
    let unexplained = returned.iter().filter(|value| !stored.contains(*value));
    let unexplained = unexplained.filter_map(|value| match failed.get(value) {
        Some(write) => Some(format!(
            "{value} comes only from {}, which failed (if it may have taken effect, as after a \
             timeout, record it as `info`)",
            describe(write)
        )),
        None => is_set.then(|| format!("{value} had not been added")),
    });
    let mut all = lost.chain(unexplained);
    let mut shown: Vec<String> = all.by_ref().take(MAX_SHOWN).collect();
    shown.extend(Some(all.count()).filter(|more| *more > 0).map(|more| format!("{more} more")));
    (!shown.is_empty()).then(|| shown.join("; "))
}
