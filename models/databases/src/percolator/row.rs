//! A row: its versions and its lock. Each request is one atomic change of it.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::data;

use super::{Bug, Key, Message, Out, Percolator, Timestamp};

/// What a server keeps of a row.
#[data(Default)]
pub struct Row {
    /// The transaction that is about to commit here.
    pub lock: Option<Lock>,
    /// What has been committed, by commit timestamp: the paper's column `write`.
    pub versions: BTreeMap<Timestamp, Version>,
    /// The transactions that must not lock it any more.
    pub rolled_back: BTreeSet<Timestamp>,
}

/// The lock of a transaction on a row.
#[data(Copy, Saved)]
pub struct Lock {
    /// The start timestamp of its owner.
    pub start: Timestamp,
    /// The row that decides whether the transaction commits.
    pub primary: Key,
    /// Whether it writes this row, or has only read it.
    pub writes: bool,
}

/// A lock that was committed.
#[data(Copy)]
pub struct Version {
    /// The start timestamp of its writer.
    pub start: Timestamp,
    /// Whether it changed the value, which then is `start`.
    pub writes: bool,
}

impl Percolator {
    /// Handles a request and returns the response. Requests are idempotent.
    pub(super) fn serve(&self, row: &mut Row, request: Message, out: &mut Out) -> Option<Message> {
        match request {
            Message::Get { start } => Some(match row.lock.filter(|lock| lock.start < start) {
                Some(lock) if lock.writes && out.triggers(self.bug, Bug::DirtyRead, Bug::name) => {
                    Message::Value { start, value: Some(lock.start) }
                }
                Some(lock) => Message::Locked { start, lock },
                None => Message::Value { start, value: row.value_at(start) },
            }),
            Message::Prewrite(lock) => Some(self.prewrite(row, lock, out)),
            Message::Commit { start, commit } => {
                row.resolve(start, Some(commit));
                if row.commit_of(start).is_none()
                    && out.triggers(self.bug, Bug::CleanedUpAlive, Bug::name)
                {
                    row.versions.insert(commit, Version { start, writes: true });
                }
                Some(Message::Outcome { start, commit: row.commit_of(start) })
            }
            Message::CleanUp { start } => {
                row.resolve(start, None);
                Some(Message::Outcome { start, commit: row.commit_of(start) })
            }
            Message::Resolve { start, commit } => {
                row.resolve(start, commit);
                None
            }
            _ => unreachable!("rows are sent requests for rows alone"),
        }
    }

    fn prewrite(&self, row: &mut Row, lock: Lock, out: &mut Out) -> Message {
        let start = lock.start;
        if !lock.writes
            && row.value_at(start).is_none()
            && out.triggers(self.bug, Bug::WriteSkew, Bug::name)
        {
            return Message::Prewritten { start };
        }
        match row.lock {
            Some(existing) if existing == lock => return Message::Prewritten { start },
            Some(_) => return Message::Conflict { start, locked: true },
            None => {}
        }
        let has_newer_write = row.versions.range(start..).next().is_some()
            && (lock.writes || !out.triggers(self.bug, Bug::ReadOnlyAnomaly, Bug::name));
        let is_rolled_back = row.rolled_back.contains(&start)
            && !out.triggers(self.bug, Bug::ForgetsRollback, Bug::name);
        if has_newer_write || is_rolled_back {
            return Message::Conflict { start, locked: false };
        }
        row.lock = Some(lock);
        Message::Prewritten { start }
    }
}

impl Row {
    /// Returns the value visible to a transaction that started at `start`.
    fn value_at(&self, start: Timestamp) -> Option<Timestamp> {
        let mut earlier = self.versions.range(..start).map(|(_, version)| version);
        earlier.rfind(|version| version.writes).map(|version| version.start)
    }

    /// Returns the commit timestamp of a transaction in this row, if any.
    fn commit_of(&self, start: Timestamp) -> Option<Timestamp> {
        self.versions
            .range(start..)
            .find(|(_, version)| version.start == start)
            .map(|(commit, _)| *commit)
    }

    /// Commits the lock of a transaction or rolls it back, if it is there.
    fn resolve(&mut self, start: Timestamp, commit: Option<Timestamp>) {
        let Some(Lock { writes, .. }) = self.lock.take_if(|lock| lock.start == start) else {
            return;
        };
        match commit {
            Some(commit) => drop(self.versions.insert(commit, Version { start, writes })),
            None => drop(self.rolled_back.insert(start)),
        }
    }
}
