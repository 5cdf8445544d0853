//! The checkers. Each takes the operations of a finished run, in the order of their completion.

mod counter;
pub(crate) mod exposure;
mod kafka;
mod register;
pub(crate) mod set;
#[cfg(test)]
mod tests;
mod transactions;

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::data;

use crate::case::{Case, MILLION, Workload};
use crate::failure::Failure;
use crate::history::{Operation, Origin};
use crate::json::Json;
use crate::nemesis::Nemesis;
use crate::rpc::{Outcome, Reply, Request};
use crate::statistics::Counts;

/// What a failed test violates.
#[data(Copy, Named)]
#[non_exhaustive]
pub enum Property {
    /// No node exits or crashes.
    NoCrash,
    /// Every line on stdout is a message to a known receiver.
    ValidMessages,
    /// Every node answers `init` and `topology`.
    Initialized,
    /// A reply names its request in `in_reply_to`.
    InReplyTo,
    /// A reply has exactly the fields of its type.
    ValidReplies,
    /// Without faults, some request of each type succeeds.
    Answered,
    /// As many operations succeed as `--availability` demands.
    Availability,
    /// Every node answers a read after faults have stopped.
    FinalReads,
    /// Every `echo` returns its payload.
    Echo,
    /// No id is generated twice.
    UniqueIds,
    /// A read returns only what clients have written.
    NoInventedValues,
    /// A set or a log has each value once.
    NoDuplicates,
    /// The final reads return every acknowledged value.
    NoLostValues,
    /// The final value of a counter is the sum of its changes.
    CounterSum,
    /// Each key is a linearizable register.
    Linearizable,
    /// An offset holds one message.
    UniqueOffsets,
    /// The offsets of a poll, and of a client's sends, increase.
    MonotonicOffsets,
    /// Neither a poll nor a committed offset passes over a message.
    NoSkippedMessages,
    /// A transaction sees its own writes, once it has made them.
    ReadOwnWrites,
    /// Transactions do not overwrite each other's registers in a cycle (G0).
    NoWriteCycle,
    /// Transactions satisfy `--consistency-models`.
    Isolation,
}

fn fail<T>(property: Property, reason: String, witnesses: &[&Operation]) -> Result<T, Failure> {
    Err(Failure::new(property, reason, witnesses))
}

/// Checks a history. Returns what could not be decided.
pub(crate) fn check(case: &Case, history: &[Operation]) -> Result<Vec<String>, Failure> {
    let mut undecided = Vec::new();
    match case.workload {
        Workload::Echo => check_echo(case, history)?,
        Workload::UniqueIds => check_ids(case, history)?,
        Workload::Broadcast | Workload::GSet => set::check(case, history)?,
        Workload::GCounter | Workload::PnCounter => counter::check(case, history)?,
        Workload::Kafka => undecided.extend(kafka::check(case, history)?),
        Workload::LinKv => undecided.extend(register::check(case, history)?),
        Workload::TxnListAppend | Workload::TxnRwRegister => {
            undecided = transactions::check(case, history)?;
        }
    }
    check_availability(case, history)?;
    check_answered(case, history)?;
    undecided.extend(silent_node(case, history));
    Ok(undecided)
}

/// Returns what must succeed at least once for a pass to mean something, and whether it did.
pub(crate) fn goals(case: &Case, history: &[Operation]) -> BTreeMap<String, bool> {
    let required: &[&str] = match case.workload {
        _ if case.is_shrunk => &[],
        Workload::Echo => &["echo"],
        Workload::UniqueIds => &["generate"],
        Workload::Broadcast => &["broadcast", "read"],
        Workload::GSet | Workload::GCounter | Workload::PnCounter => &["add", "read"],
        Workload::Kafka => &["send", "poll"],
        Workload::LinKv => &["write", "read"],
        Workload::TxnListAppend | Workload::TxnRwRegister => &[SHARED_READ],
    };
    let mut goals = BTreeMap::from_iter(required.iter().map(|name| (*name, false)));
    let mut restarts = BTreeMap::new();
    for kill in case.faults.iter().rev().filter(|due| due.fault.nemesis() == Nemesis::Kill) {
        restarts.extend(kill.fault.nodes.iter().map(|node| (*node, case.start + kill.until)));
    }
    for operation in history {
        let succeeds = operation.reply().is_some() || case.is_shrunk && is_answered(operation);
        *goals.entry(operation.request.name()).or_default() |= succeeds;
        if restarts.get(&operation.node).is_some_and(|at| *at < operation.invoked.at) {
            *goals.entry("request at a restarted node").or_default() |= is_answered(operation);
        }
        if transactions::reads_from_another(operation) {
            goals.insert(SHARED_READ, true);
        }
    }
    goals.into_iter().map(|(name, is_met)| (format!("a successful {name}"), is_met)).collect()
}

const SHARED_READ: &str = "read of another transaction's write";

/// Returns whether an operation has succeeded, or has an error that reports the value of a key.
fn is_answered(operation: &Operation) -> bool {
    operation.reply().is_some() || register::observation(operation).is_some()
}

fn check_echo(case: &Case, history: &[Operation]) -> Result<(), Failure> {
    let has_outages = case.faults.iter().any(|due| due.fault.nemesis() != Nemesis::Partition);
    for operation in history {
        let is_right = match (&operation.request, operation.reply()) {
            (Request::Echo { echo }, Some(Reply::Value(value))) => *value == Json::string(echo),
            _ => has_outages && matches!(operation.outcome, Outcome::Timeout { .. }),
        };
        if !is_right {
            return fail(Property::Echo, operation.describe(case), &[operation]);
        }
    }
    Ok(())
}

fn check_ids(case: &Case, history: &[Operation]) -> Result<(), Failure> {
    let mut generated = BTreeMap::new();
    for second in history {
        if let Some(id) = second.reply()
            && let Some(first) = generated.insert(id, second)
        {
            let reason =
                format!("{}, and so did a later {}", first.describe(case), second.subject(case));
            return fail(Property::UniqueIds, reason, &[first, second]);
        }
    }
    Ok(())
}

fn check_availability(case: &Case, history: &[Operation]) -> Result<(), Failure> {
    let required = case.availability.unwrap_or(0);
    let counts = Counts::new(history);
    match history.iter().find(|operation| operation.reply().is_none()) {
        Some(first) if counts.ok * u64::from(MILLION) < counts.count * u64::from(required) => {
            let reason = format!(
                "{}; {} of {} operations succeeded, and {} % must",
                first.describe(case),
                counts.ok,
                counts.count,
                f64::from(required) * 100.0 / f64::from(MILLION)
            );
            fail(Property::Availability, reason, &[first])
        }
        _ => Ok(()),
    }
}

/// Finds a type of request that never succeeds without faults, or a node without a final read.
fn check_answered(case: &Case, history: &[Operation]) -> Result<(), Failure> {
    let answered = history.iter().filter(|operation| is_answered(operation));
    let types = BTreeSet::from_iter(answered.map(|operation| operation.request.name()));
    if !case.is_shrunk
        && case.faults.is_empty()
        && case.network.loss == 0
        && let Some(first) = history.iter().find(|one| !types.contains(one.request.name()))
    {
        let reason = format!("no `{}` succeeded: {}", first.request.name(), first.describe(case));
        return fail(Property::Answered, reason, &[first]);
    }
    let finals = || history.iter().filter(|operation| operation.origin == Origin::Final);
    let nodes =
        BTreeSet::from_iter(finals().filter(|read| is_answered(read)).map(|read| read.node));
    match finals().find(|read| !nodes.contains(&read.node)) {
        Some(read) => {
            let reason = format!("{}, although faults had stopped", read.describe(case));
            fail(Property::FinalReads, reason, &[read])
        }
        None => Ok(()),
    }
}

/// Describes a node that has stopped answering without any fault. The workloads allow that, but
/// nothing is known about the requests that it has left open.
fn silent_node(case: &Case, history: &[Operation]) -> Option<String> {
    const SILENT_REQUESTS: usize = 2;
    if !case.faults.is_empty() || case.network.loss > 0 || case.availability.is_some() {
        return None;
    }
    (0..case.nodes.len()).find_map(|node| {
        let own = history.iter().rev().filter(|operation| operation.node == node);
        let last = Vec::from_iter(own.take(SILENT_REQUESTS));
        let is_silent = last.iter().all(|one| matches!(one.outcome, Outcome::Timeout { .. }));
        let first = last.last().filter(|_| is_silent)?;
        Some(format!(
            "{} stopped answering without a fault: {}; if that is intended, give --availability",
            case.nodes[node],
            first.describe(case)
        ))
    })
}
