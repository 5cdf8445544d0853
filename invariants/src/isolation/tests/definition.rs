//! The levels defined by the states that a store passes through, without dependencies or cycles.

use super::super::Isolation::{self, *};
use super::super::{Access, Timing, TransactionOutcome};
use super::{Store, Txn};

/// Returns the key and the value that an access writes.
fn written(access: &Access<char, u32>) -> Option<(char, u32)> {
    match access {
        Access::Write(key, value) | Access::Append(key, value) => Some((*key, *value)),
        Access::Read(..) | Access::ReadList(..) => None,
    }
}

/// Returns the key and the values that an access reads.
fn read(access: &Access<char, u32>) -> Option<(char, &[u32])> {
    match access {
        Access::Read(key, value) => Some((*key, value.as_slice())),
        Access::ReadList(key, list) => Some((*key, list)),
        Access::Write(..) | Access::Append(..) => None,
    }
}

/// Returns the store after `accesses`.
pub(super) fn apply(store: &Store, accesses: &[Access<char, u32>]) -> Store {
    let mut store = store.clone();
    for (key, value) in accesses.iter().filter_map(written) {
        store.entry(key).or_default().push(value);
    }
    store
}

fn values(state: &Store, key: char) -> &[u32] {
    state.get(&key).map_or(&[], Vec::as_slice)
}

pub(super) struct Definition<'a> {
    pub(super) history: &'a [Txn],
    pub(super) timings: &'a [Timing],
    pub(super) level: Isolation,
}

impl Definition<'_> {
    /// Tries every order of commits. A transaction of unknown outcome may be left out.
    pub(super) fn holds(&self) -> bool {
        self.can_extend(&mut Vec::new(), &mut vec![Store::new()])
    }

    fn can_extend(&self, order: &mut Vec<usize>, states: &mut Vec<Store>) -> bool {
        self.is_complete(order, &states[order.len()])
            || (0..self.history.len()).any(|next| {
                if !self.may_commit(next, order, states) {
                    return false;
                }
                states.push(apply(&states[order.len()], &self.history[next].accesses));
                order.push(next);
                let is_valid = self.can_extend(order, states);
                order.pop();
                states.pop();
                is_valid
            })
    }

    /// Returns whether the level allows this order of commits.
    pub(super) fn allows(&self, order: &[usize]) -> bool {
        let mut states = vec![Store::new()];
        for (index, &next) in order.iter().enumerate() {
            if !self.may_commit(next, &order[..index], &states) {
                return false;
            }
            states.push(apply(&states[index], &self.history[next].accesses));
        }
        self.is_complete(order, &states[order.len()])
    }

    fn is_complete(&self, order: &[usize], last: &Store) -> bool {
        let is_committed =
            |index: &usize| self.history[*index].fate == TransactionOutcome::Committed;
        (0..self.history.len()).filter(is_committed).all(|index| order.contains(&index))
            && (self.level != ReadUncommitted || self.explains_dirty_reads(last))
    }

    /// Returns whether the level requires `later` to see `earlier`.
    pub(super) fn precedes(&self, earlier: usize, later: usize) -> bool {
        let in_real_time = matches!(self.level, StrongSnapshotIsolation | StrictSerializable);
        let in_sessions =
            matches!(self.level, StrongSessionSnapshotIsolation | StrongSessionSerializable);
        if !in_real_time && !in_sessions
            || self.history[earlier].fate != TransactionOutcome::Committed
        {
            return false;
        }
        let (one, other) = (self.timings[earlier], self.timings[later]);
        one.session.zip(other.session).is_some_and(|(one, other)| one.0 == other.0 && one < other)
            || in_real_time && one.ended.zip(other.begun).is_some_and(|(end, begin)| end < begin)
    }

    /// Returns whether `next` may commit after `order`, which led through `states`.
    fn may_commit(&self, next: usize, order: &[usize], states: &[Store]) -> bool {
        let txn = &self.history[next];
        let now = order.len();
        let before: Vec<usize> =
            (0..self.history.len()).filter(|other| self.precedes(*other, next)).collect();
        if txn.fate == TransactionOutcome::Aborted
            || order.contains(&next)
            || !before.iter().all(|other| order.contains(other))
        {
            return false;
        }
        let oldest =
            order.iter().rposition(|other| before.contains(other)).map_or(0, |index| index + 1);
        let is_read = |index: &usize| {
            txn.fate == TransactionOutcome::Committed && read(&txn.accesses[*index]).is_some()
        };
        let reads: Vec<usize> = (0..txn.accesses.len()).filter(is_read).collect();
        // Whether a read sees a state and the writes among the first `own` accesses of its
        // transaction.
        let sees = |index: usize, state: usize, own: usize| {
            let (key, seen) = read(&txn.accesses[index]).expect("a read");
            let own = &txn.accesses[..own];
            let visible = apply(&states[state], own).remove(&key).unwrap_or_default();
            match txn.accesses[index] {
                Access::Read(..) => visible.last() == seen.last(),
                // A transaction appends to the list as it is at the commit.
                _ if own.iter().filter_map(written).any(|write| write.0 == key) => {
                    visible == seen && values(&states[state], key) == values(&states[now], key)
                }
                _ => visible == seen,
            }
        };
        let sees_some_own =
            |index: usize, state: usize| (0..=index).any(|own| sees(index, state, own));
        let sees_all = |state: usize| reads.iter().all(|index| sees(*index, state, *index));
        match self.level {
            ReadUncommitted => txn.fate == TransactionOutcome::Committed,
            ReadCommitted => {
                reads.iter().all(|index| (0..=now).any(|time| sees_some_own(*index, time)))
            }
            RepeatableRead => reads.iter().all(|index| sees_some_own(*index, now)),
            ReadAtomic => {
                // Some set of earlier transactions is visible. Each key is read as the last visible
                // transaction that wrote it left it.
                (0..1_usize << now).any(|visible| {
                    reads.iter().all(|&index| {
                        let (key, _) = read(&txn.accesses[index]).expect("a read");
                        let wrote = |time: usize| {
                            values(&states[time], key) != values(&states[time + 1], key)
                        };
                        let last = (0..now).rfind(|time| visible >> time & 1 == 1 && wrote(*time));
                        sees(index, last.map_or(0, |time| time + 1), index)
                    })
                })
            }
            SnapshotIsolation | StrongSessionSnapshotIsolation | StrongSnapshotIsolation => {
                (oldest..=now).rev().any(|state| {
                    let mut keys = txn.accesses.iter().filter_map(written).map(|(key, _)| key);
                    keys.all(|key| values(&states[state], key) == values(&states[now], key))
                        && sees_all(state)
                })
            }
            Serializable | StrongSessionSerializable | StrictSerializable => sees_all(now),
        }
    }

    /// Every value that is read was written, and occurs once. Each list in `last` begins with every
    /// sequence of committed appends that some read begins with and no read contradicts.
    fn explains_dirty_reads(&self, last: &Store) -> bool {
        let all = || self.history.iter().flat_map(|txn| &txn.accesses);
        let committed = self.history.iter().filter(|txn| txn.fate == TransactionOutcome::Committed);
        let mut lists: Vec<(char, Vec<u32>)> = Vec::new();
        for access in committed.flat_map(|txn| &txn.accesses) {
            let Some((key, seen)) = read(access) else { continue };
            for (index, value) in seen.iter().enumerate() {
                if seen[..index].contains(value)
                    || !all().any(|access| written(access) == Some((key, *value)))
                {
                    return false;
                }
            }
            if matches!(access, Access::ReadList(..)) {
                let kept = seen.iter().filter(|value| values(last, key).contains(value));
                lists.push((key, kept.copied().collect()));
            }
        }
        lists.iter().all(|(key, list)| {
            (0..=list.len()).map(|length| &list[..length]).all(|prefix| {
                let mut others = lists.iter().filter(|other| other.0 == *key).map(|other| &other.1);
                values(last, *key).starts_with(prefix)
                    || others.any(|other| !other.starts_with(prefix) && !prefix.starts_with(other))
            })
        })
    }
}
