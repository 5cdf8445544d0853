//! The statistics of a run, as Maelstrom defines them.

use std::collections::BTreeSet;

use serde::Serialize;

use crate::check::set;
use crate::history::{Completion, Operation, Origin};
use crate::protocol::Event;
use crate::run::Run;

const MICROS_PER_MILLI: u64 = 1_000;

/// The statistics of one run.
#[derive(Clone, PartialEq, Debug, Serialize)]
#[non_exhaustive]
pub struct Statistics {
    /// The seed that repeats the run.
    #[serde(with = "splitbrain::internal::exact")]
    pub seed: u64,
    /// The virtual time of the run, with recovery and final reads.
    pub virtual_ms: u64,
    /// The operations of the clients, including final reads.
    pub operations: Counts,
    /// The fraction of operations that succeeded.
    pub availability: f64,
    /// The messages that were sent, divided by the operations.
    pub msgs_per_op: f64,
    /// The same without messages from and to clients.
    pub server_msgs_per_op: f64,
    /// For `broadcast` and `g-set`: how long after its acknowledgement a read last missed a value.
    pub stable_latencies_ms: Option<Quantiles>,
}

/// Numbers of operations.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Counts {
    /// All operations.
    pub count: u64,
    /// Those that succeeded.
    pub ok: u64,
    /// Those that had no effect.
    pub fail: u64,
    /// Those of unknown outcome.
    pub info: u64,
}

/// Points of a distribution.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the names are those of the quantiles")]
pub struct Quantiles {
    pub min: u64,
    pub median: u64,
    pub p95: u64,
    pub p99: u64,
    pub max: u64,
}

impl Counts {
    pub(crate) fn new(history: &[Operation]) -> Counts {
        let mut counts = Counts::default();
        let mut retrying = BTreeSet::new();
        for operation in history {
            // Maelstrom does not retry a final read, so it fails at most once.
            let is_retried = operation.origin == Origin::Final && operation.reply().is_none();
            if is_retried && !retrying.insert(operation.client) {
                continue;
            }
            match operation.completion() {
                Completion::Ok => counts.ok += 1,
                Completion::Fail => counts.fail += 1,
                Completion::Info => counts.info += 1,
            }
            // The outcome of a commit replaces that of its poll.
            counts.ok -= u64::from(operation.origin == Origin::Commit);
        }
        Counts { count: counts.ok + counts.fail + counts.info, ..counts }
    }
}

impl Quantiles {
    fn new(mut values: Vec<u64>) -> Option<Quantiles> {
        values.sort_unstable();
        let max = *values.last()?;
        let at = |percent: usize| values[values.len() * percent / 100];
        Some(Quantiles { min: at(0), median: at(50), p95: at(95), p99: at(99), max })
    }
}

impl Statistics {
    pub(crate) fn new(run: &Run) -> Statistics {
        let operations = Counts::new(&run.journal.history);
        let per_operation = |count: usize| count as f64 / operations.count.max(1) as f64;
        let sent = run.journal.events.iter().filter_map(|(_, event)| match event {
            Event::Sent(_, message) => Some(message),
            _ => None,
        });
        let latencies = set::stable_latencies(&run.journal.history).into_iter();
        let latencies = latencies.map(|latency| latency.as_micros() / MICROS_PER_MILLI);
        Statistics {
            seed: run.case.seed,
            virtual_ms: run.lasted.as_micros() / MICROS_PER_MILLI,
            operations,
            availability: per_operation(operations.ok as usize),
            msgs_per_op: per_operation(sent.clone().count()),
            server_msgs_per_op: per_operation(sent.filter(|sent| !sent.involves_client()).count()),
            stable_latencies_ms: Quantiles::new(latencies.collect()),
        }
    }
}
