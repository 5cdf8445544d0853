//! The invariants and goals.

use splitbrain::invariants::{Access, Isolated, Isolation, Transaction, TransactionOutcome};
use splitbrain::{Goal, Invariant, InvariantResult, NodeId, Observed, RecoveryConfig, violated};

use super::{Client, Event, Key, Percolator, Phase, State, Timestamp};

/// Passes what a client knows of its transaction to the monitor.
fn observe(
    monitor: &mut Isolated<Timestamp, Key, Timestamp>,
    observed: &Observed<'_, Percolator>,
) -> InvariantResult {
    let Observed::Event { event, .. } = observed else { return Ok(()) };
    let (txn, fate) = match event {
        Event::Prewrites(txn) => (txn, TransactionOutcome::Unknown),
        Event::Committed(txn) => (txn, TransactionOutcome::Committed),
        Event::Aborted(txn) => (txn, TransactionOutcome::Aborted),
        Event::RollsForward(_) | Event::RollsBack(_) => return Ok(()),
    };
    let (rows, written) = txn.program.rows();
    let reads = rows.iter().zip(&txn.read).map(|(key, value)| Access::Read(*key, *value));
    let writes = rows[..written].iter().map(|key| Access::Write(*key, txn.start));
    monitor.record(Transaction { name: txn.start, fate, accesses: reads.chain(writes).collect() })
}

pub(super) fn read_committed() -> Invariant<Percolator> {
    Invariant::history(
        "read-committed",
        "A transaction that commits has read only what others have committed.",
        Isolated::new(Isolation::ReadCommitted),
        observe,
    )
}

/// What the paper promises (§2.2).
pub(super) fn snapshot_isolation() -> Invariant<Percolator> {
    Invariant::history(
        "snapshot-isolation",
        "Each transaction reads one snapshot, and of two that overlap and write the same row at \
         most one commits.",
        Isolated::new(Isolation::SnapshotIsolation),
        observe,
    )
}

/// What reads for update add.
pub(super) fn serializable() -> Invariant<Percolator> {
    Invariant::history(
        "serializable",
        "The transactions that commit seem to run one after the other.",
        Isolated::new(Isolation::Serializable),
        observe,
    )
}

/// No lock blocks a transaction forever.
pub(super) fn transactions_end() -> Invariant<Percolator> {
    Invariant::<Percolator>::recovers(
        "transactions-end",
        "Without further faults every client that is up comes to the end of its transaction.",
        RecoveryConfig::default(),
        |_, nodes| {
            for (index, node) in nodes.iter().enumerate().filter(|(_, node)| node.up) {
                if let State::Client(Client { work: Some(txn), .. }) = &node.state {
                    return violated(format!(
                        "{} does not finish {:?}",
                        NodeId::at(index),
                        txn.program
                    ));
                }
            }
            Ok(())
        },
    )
    .despite_loss()
}

/// The normal case.
pub(super) fn committed() -> Goal<Percolator> {
    Goal::event(
        "committed",
        "A transaction commits that has read the write of another.",
        |event| matches!(event, Event::Committed(work) if work.read.iter().any(Option::is_some)),
    )
}

/// The first to commit wins.
pub(super) fn aborted() -> Goal<Percolator> {
    Goal::event("aborted", "A transaction aborts.", |event| matches!(event, Event::Aborted(_)))
}

/// The primary had committed.
pub(super) fn rolled_forward() -> Goal<Percolator> {
    Goal::event("rolled-forward", "A reader commits the second lock of another client.", |event| {
        matches!(event, Event::RollsForward(_))
    })
}

/// The primary had not committed.
pub(super) fn rolled_back() -> Goal<Percolator> {
    Goal::event("rolled-back", "A reader rolls back the second lock of another client.", |event| {
        matches!(event, Event::RollsBack(_))
    })
}

/// The owner was only slow.
pub(super) fn presumed_dead() -> Goal<Percolator> {
    Goal::nodes(
        "taken-for-dead",
        "A client is about to commit, and its primary lock has been cleaned up.",
        |_, nodes| {
            nodes.iter().filter(|node| node.up).any(|node| match &node.state {
                State::Client(Client { phase: Phase::Committing, work: Some(txn), .. }) => {
                    let primary = &nodes[txn.program.rows().0[0].node().index()].state;
                    matches!(primary, State::Row(row) if row.rolled_back.contains(&txn.start))
                }
                State::Oracle(_) | State::Row(_) | State::Client(_) => false,
            })
        },
    )
}

/// What snapshot isolation allows, where each of two transactions reads both rows.
pub(super) fn write_skew() -> Goal<Percolator> {
    Goal::nodes(
        "write-skew",
        "Two transactions have each written a row, and neither has seen the other's write.",
        |_, nodes| {
            let first = |key: Key| match &nodes[key.node().index()].state {
                State::Row(row) => {
                    row.versions.first_key_value().map(|(commit, version)| (version.start, *commit))
                }
                State::Oracle(_) | State::Client(_) => None,
            };
            first(Key::X).zip(first(Key::Y)).is_some_and(|(x, y)| x != y && x.0 < y.1 && y.0 < x.1)
        },
    )
}
