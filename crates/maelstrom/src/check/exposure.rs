//! Decides whether a fault could have shown in a history: it must come between an acknowledged
//! update and a checked read of that update.

use std::collections::BTreeMap;

use splitbrain::{Span, data};

use crate::case::{Case, Workload};
use crate::history::{Operation, Origin};
use crate::nemesis::Nemesis;
use crate::rpc::{Function, MicroOp, Operand, Reply, Request};

/// What an operation updates or reads.
#[data]
enum Item {
    /// A set, a counter or the used ids, whose check covers all earlier updates.
    All,
    /// A key and its value.
    Entry(i64, i64),
    /// A log and a message in it.
    Message(String, i64),
}

/// Returns the requirement on a fault, as the words after its name.
pub(crate) fn requirement(workload: Workload) -> &'static str {
    match workload {
        Workload::Echo => "",
        Workload::UniqueIds => " between two generated ids",
        _ => " between an acknowledged update and a checked read of it",
    }
}

/// Returns whether a kind of fault, which has occurred in a run, meets the [`requirement`].
pub(crate) fn is_exposed(case: &Case, history: &[Operation], nemesis: Nemesis) -> bool {
    let comes_between = |update: Span, read: Span| {
        let faults = case.faults.iter().filter(|due| due.fault.nemesis() == nemesis);
        let mut earlier = faults.filter(|due| case.start + due.at <= read);
        match nemesis {
            Nemesis::Kill => earlier.any(|due| update <= case.start + due.at),
            Nemesis::Partition | Nemesis::Pause => {
                earlier.any(|due| update <= case.start + due.until)
            }
            // These last as long as there are requests.
            Nemesis::Loss | Nemesis::Duplicate | Nemesis::Clock => true,
        }
    };
    let mut acknowledged = BTreeMap::new();
    for operation in history {
        let (reads, updates) = accesses(operation);
        let read = operation.invoked.at;
        let oldest = reads.iter().filter_map(|item| acknowledged.get(item)).min();
        if oldest.is_some_and(|update| *update <= read && comes_between(*update, read)) {
            return true;
        }
        for item in updates {
            // Writing a value again would hide its loss.
            if item != Item::All || acknowledged.is_empty() {
                acknowledged.insert(item, operation.completed.at);
            }
        }
    }
    case.workload == Workload::Echo
}

/// Returns what an operation has read, and what it has updated.
fn accesses(operation: &Operation) -> (Vec<Item>, Vec<Item>) {
    let (mut reads, mut updates) = (Vec::new(), Vec::new());
    match (&operation.request, operation.reply()) {
        (_, None) | (Request::AddDelta { delta: 0 }, _) => {}
        (Request::Generate, _) => return (vec![Item::All], vec![Item::All]),
        (Request::Broadcast { .. } | Request::AddElement { .. } | Request::AddDelta { .. }, _) => {
            updates.push(Item::All);
        }
        // Earlier reads may be stale.
        (Request::Read, _) if operation.origin == Origin::Final => reads.push(Item::All),
        (&Request::ReadKey { key }, Some(&Reply::Register(Some(value)))) => {
            reads.push(Item::Entry(key, value));
        }
        (&Request::Write { key, value }, _) => updates.push(Item::Entry(key, value)),
        (&Request::Cas { key, from, to }, _) => {
            reads.push(Item::Entry(key, from));
            updates.push(Item::Entry(key, to));
        }
        (Request::Send { key, msg }, _) => updates.push(Item::Message(key.clone(), *msg)),
        (_, Some(Reply::Messages(logs))) => {
            for (key, log) in logs {
                reads.extend(log.iter().map(|(_, msg)| Item::Message(key.clone(), *msg)));
            }
        }
        (_, Some(Reply::Txn(txn))) => {
            for MicroOp(function, key, operand) in txn {
                let values = match operand {
                    Operand::Null => &[],
                    Operand::Integer(value) => std::slice::from_ref(value),
                    Operand::List(values) => values.as_slice(),
                };
                let items = if *function == Function::Read { &mut reads } else { &mut updates };
                items.extend(values.iter().map(|value| Item::Entry(*key, *value)));
            }
        }
        // No other reply would show a lost update.
        _ => {}
    }
    (reads, updates)
}
