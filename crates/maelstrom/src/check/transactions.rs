//! Checks `txn-list-append` and `txn-rw-register`.

use std::collections::BTreeMap;
use std::fmt;

use splitbrain::invariants::{
    Access, Isolation, IsolationChecker, Serialization, Timing, Transaction, TransactionOutcome,
    interrupt,
};

use super::{Failure, Property, fail};
use crate::case::{Case, Workload};
use crate::consistency;
use crate::history::{Completion, Operation};
use crate::json::excerpt;
use crate::rpc::{Function, MicroOp, Operand, Reply, Request, to_json};

/// The limit of the search for an order of the writes.
const MAX_STEPS: u64 = 100_000_000;

/// Names a transaction by its index in the history.
struct Name(usize);

impl fmt::Debug for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "T{}", self.0 + 1)
    }
}

type Txn = Transaction<Name, i64, i64>;

/// Returns the reasons why some models are undecided.
pub(super) fn check(case: &Case, history: &[Operation]) -> Result<Vec<String>, Failure> {
    history.iter().try_for_each(|operation| check_own_writes(case, operation))?;
    check_write_cycles(case, history)?;
    let transactions = history.iter().enumerate();
    let transactions = Vec::from_iter(transactions.map(|(index, txn)| convert(case, index, txn)));
    let timings = Vec::from_iter(history.iter().map(|operation| Timing {
        session: Some((operation.client, operation.invoked.index)),
        begun: Some(operation.invoked.index),
        ended: Some(operation.completed.index),
    }));
    let mut undecided = Vec::new();
    for model in &case.consistency_models {
        let [necessary, sufficient] = consistency::levels(model).expect("the case is valid");
        let holds = |level| {
            matches!(serialize(&transactions, &timings, level), Serialization::Holds { .. })
        };
        match serialize(&transactions, &timings, necessary) {
            Serialization::Violated(anomaly) => {
                let reason = format!("not {model}: {anomaly}");
                return explain(case, history, Property::Isolation, reason, &anomaly.transactions);
            }
            Serialization::Open { .. } => undecided.push(format!(
                "{model} is undecided after {MAX_STEPS} steps; lower --max-writes-per-key"
            )),
            Serialization::Holds { .. } if necessary == sufficient || holds(sufficient) => {}
            Serialization::Holds { .. } => undecided.push(format!(
                "{model} has no checker of its own: the history satisfies {}, which is weaker, \
                 but was not shown to satisfy {}, which is stronger",
                necessary.words(),
                sufficient.words()
            )),
        }
    }
    Ok(undecided)
}

fn serialize(transactions: &[Txn], timings: &[Timing], level: Isolation) -> Serialization {
    let mut should_continue = |steps| {
        interrupt::poll();
        steps < Some(MAX_STEPS)
    };
    let checker = IsolationChecker::new(transactions, timings, &mut should_continue);
    match checker.expect("only the search stops").check(level, &mut should_continue) {
        Ok(result) => result.expect("only the search stops"),
        Err(error) => interrupt::abandon(format!("the history cannot be checked: {error}")),
    }
}

/// Returns the steps of a transaction, with the results of its reads if it committed.
fn steps(operation: &Operation) -> &[MicroOp] {
    match (&operation.request, operation.reply()) {
        (_, Some(Reply::Txn(txn))) | (Request::Txn { txn }, _) => txn,
        _ => &[],
    }
}

/// Returns whether a transaction has read a value from a key that it had not yet written.
pub(super) fn reads_from_another(operation: &Operation) -> bool {
    let txn = steps(operation);
    txn.iter().enumerate().any(|(index, MicroOp(function, key, value))| {
        let is_empty = *value == Operand::Null || *value == Operand::List(Vec::new());
        *function == Function::Read
            && !is_empty
            && txn[..index].iter().all(|MicroOp(_, other, _)| other != key)
    })
}

fn convert(case: &Case, index: usize, operation: &Operation) -> Txn {
    let access = |MicroOp(function, key, value): &MicroOp| match (function, value) {
        (Function::Write, Operand::Integer(value)) => Access::Write(*key, *value),
        (Function::Append, Operand::Integer(value)) => Access::Append(*key, *value),
        (Function::Read, Operand::Integer(value)) => Access::Read(*key, Some(*value)),
        (_, Operand::List(list)) => Access::ReadList(*key, list.clone()),
        _ if case.workload == Workload::TxnListAppend => Access::ReadList(*key, Vec::new()),
        _ => Access::Read(*key, None),
    };
    let fate = match operation.completion() {
        Completion::Ok => TransactionOutcome::Committed,
        Completion::Fail => TransactionOutcome::Aborted,
        Completion::Info => TransactionOutcome::Unknown,
    };
    Transaction { name: Name(index), fate, accesses: steps(operation).iter().map(access).collect() }
}

/// Fails with `reason`, followed by what each of the transactions `involved` did.
fn explain<T>(
    case: &Case,
    history: &[Operation],
    property: Property,
    mut reason: String,
    involved: &[usize],
) -> Result<T, Failure> {
    for index in involved {
        let txn = excerpt(&to_json(&steps(&history[*index])));
        reason += &format!(". {:?} is {txn} at {}", Name(*index), case.nodes[history[*index].node]);
    }
    fail(property, reason, &Vec::from_iter(involved.iter().map(|index| &history[*index])))
}

/// Both workloads execute the steps of a transaction in order, whatever the consistency model. So
/// a read returns neither a later write of its transaction, nor a version that it has replaced.
fn check_own_writes(case: &Case, operation: &Operation) -> Result<(), Failure> {
    let Some(Reply::Txn(txn)) = operation.reply() else { return Ok(()) };
    for (index, MicroOp(function, key, value)) in txn.iter().enumerate() {
        let is_seen = |MicroOp(later, other, written): &MicroOp| {
            let is_same = match (value, written) {
                (Operand::List(list), Operand::Integer(written)) => list.contains(written),
                _ => value == written,
            };
            *later != Function::Read && other == key && is_same
        };
        if *function == Function::Read && txn[index..].iter().any(is_seen) {
            let reason = format!(
                "{}, which reads what it writes to key {key} only later",
                operation.describe(case)
            );
            return fail(Property::ReadOwnWrites, reason, &[operation]);
        }
        let mut earlier = txn[..index].iter().rev().filter(|MicroOp(_, other, _)| other == key);
        let write = earlier.find(|MicroOp(function, ..)| *function != Function::Read);
        let (Function::Read, Some(MicroOp(_, _, Operand::Integer(own)))) = (function, write) else {
            continue;
        };
        let is_older = match value {
            Operand::Null => true,
            Operand::List(list) => !list.contains(own),
            Operand::Integer(read) => read != own && earlier.any(|MicroOp(.., old)| old == value),
        };
        if is_older {
            let reason =
                format!("{}, which misses its own {own} in key {key}", operation.describe(case));
            return fail(Property::ReadOwnWrites, reason, &[operation]);
        }
    }
    Ok(())
}

/// Finds a cycle in the order of the writes to registers. That order is visible where a
/// transaction reads another's value before or after it writes the same key.
fn check_write_cycles(case: &Case, history: &[Operation]) -> Result<(), Failure> {
    let committed = || history.iter().enumerate().filter(|(_, txn)| txn.reply().is_some());
    let with_function = |txn, wanted: Function| {
        let steps = steps(txn).iter().enumerate();
        steps.filter(move |(_, MicroOp(function, ..))| *function == wanted)
    };
    let mut writers = BTreeMap::new();
    for (index, txn) in committed() {
        let writes = with_function(txn, Function::Write);
        writers.extend(writes.map(|(_, MicroOp(_, key, value))| ((key, value), index)));
    }
    let mut overwrites = BTreeMap::new();
    for (index, txn) in committed() {
        for (read_at, MicroOp(_, key, value)) in with_function(txn, Function::Read) {
            let Some(&other) = writers.get(&(key, value)).filter(|other| **other != index) else {
                continue;
            };
            for (written_at, MicroOp(_, written, _)) in with_function(txn, Function::Write) {
                let edge = if read_at < written_at { [other, index] } else { [index, other] };
                overwrites.extend((written == key).then_some((edge, key)));
            }
        }
    }
    let Some(cycle) = find_cycle(history.len(), overwrites.keys()) else { return Ok(()) };
    let edges = cycle.iter().zip(cycle.iter().cycle().skip(1)).map(|(&from, &to)| {
        format!("{:?} overwrote {:?} in key {}", Name(to), Name(from), overwrites[&[from, to]])
    });
    let reason = format!("write cycle (G0): {}", Vec::from_iter(edges).join(", and "));
    explain(case, history, Property::NoWriteCycle, reason, &cycle)
}

/// Lets the isolation checker find a short cycle: each edge becomes a list to which its two ends
/// append, and which a further transaction reads.
fn find_cycle<'a>(count: usize, edges: impl Iterator<Item = &'a [usize; 2]>) -> Option<Vec<usize>> {
    let fate = TransactionOutcome::Committed;
    let empty = |index| Transaction { name: Name(index), fate, accesses: Vec::new() };
    let mut transactions: Vec<Txn> = (0..=count).map(empty).collect();
    for (key, [from, to]) in (0..).zip(edges) {
        transactions[*from].accesses.push(Access::Append(key, 0));
        transactions[*to].accesses.push(Access::Append(key, 1));
        transactions[count].accesses.push(Access::ReadList(key, vec![0, 1]));
    }
    match serialize(&transactions, &[], Isolation::ReadUncommitted) {
        Serialization::Violated(anomaly) => Some(anomaly.transactions),
        Serialization::Holds { .. } | Serialization::Open { .. } => None,
    }
}
