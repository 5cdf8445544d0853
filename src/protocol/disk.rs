//! A node's disk: an append-only list of records, of which a prefix is synced.

use crate::protocol::choices::Choice;
use crate::protocol::{Chooser, Data, Outbox, Protocol};

/// An append-only file, such as a write-ahead log, whose unsynced records a crash may lose.
///
/// Keep it in the node's state and access it through the [`Outbox`](crate::Outbox):
///
/// - [`persist`](crate::Outbox::persist) appends a record. A running node can read it at once.
/// - [`sync`](crate::Outbox::sync) makes all records durable, and
///   [`sync_to`](crate::Outbox::sync_to) a prefix of them.
/// - [`recover`](crate::Outbox::recover), called in [`restart`](crate::Protocol::restart), returns
///   what survived a crash: all synced records, any prefix of the others, and possibly a torn
///   record after those.
///
/// Exploration tries every outcome of a crash. Simulation picks one at random after a [power
/// failure](crate::simulate::Fault::PowerCut). If only the process dies, all records are still
/// there but may be unsynced, so recovery code must sync them before relying on them.
///
/// Synced records are never lost or torn, and writes reach the disk in order. Not modelled: disks
/// that ignore syncs, later corruption, and failing syncs.
#[doc(alias("WAL", "fsync"))]
#[derive(
    Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, serde::Serialize, serde::Deserialize,
)]
pub struct Disk<R> {
    records: Vec<Written<R>>,
    /// The number of synced records.
    synced: usize,
}

/// A record as read from a [`Disk`].
#[derive(
    Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, serde::Serialize, serde::Deserialize,
)]
pub enum Written<R> {
    /// A complete record.
    Whole(R),
    /// A partial record that fails its checksum, because a crash interrupted the write.
    Torn,
}

impl<R> Default for Disk<R> {
    fn default() -> Self {
        Disk { records: Vec::new(), synced: 0 }
    }
}

impl<R: Data> Disk<R> {
    /// Creates an empty disk.
    pub fn new() -> Disk<R> {
        Disk::default()
    }

    /// Returns all records, in the order written.
    pub fn records(&self) -> &[Written<R>] {
        &self.records
    }

    /// Returns the records before the first torn one. A reader that relies on lengths and checksums
    /// cannot get past that.
    pub fn readable(&self) -> impl Iterator<Item = &R> {
        self.records.iter().map_while(|written| match written {
            Written::Whole(record) => Some(record),
            Written::Torn => None,
        })
    }

    /// Returns the number of records.
    pub fn len(&self) -> usize {
        self.records.len()
    }

    /// Returns whether there are no records.
    pub fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    /// Returns the number of synced records.
    pub fn synced(&self) -> usize {
        self.synced
    }

    /// Keeps only the first `records` records, for example to remove a torn tail or to compact. The
    /// change is durable immediately, like an atomic rename.
    pub fn truncate(&mut self, records: usize) {
        self.records.truncate(records);
        self.synced = self.synced.min(records);
    }

    /// Discards the first `records` records, for example after a checkpoint. The change is durable
    /// immediately, like deleting a file.
    pub fn discard_prefix(&mut self, records: usize) {
        let records = records.min(self.records.len());
        self.records.drain(..records);
        self.synced = self.synced.saturating_sub(records);
    }

    /// Returns the index of the first torn record, if any.
    pub fn torn(&self) -> Option<usize> {
        self.records.iter().position(|written| matches!(written, Written::Torn))
    }

    pub(crate) fn write(&mut self, record: R) {
        self.records.push(Written::Whole(record));
    }

    pub(crate) fn sync_to(&mut self, records: usize) {
        self.synced = self.synced.max(records.min(self.records.len()));
    }

    /// Returns the number of possible outcomes of a crash.
    pub(crate) fn crash_outcomes(&self) -> u32 {
        let unsynced = self.records.len() - self.synced;
        u32::try_from(2 * unsynced + 1).expect("a disk with that many records unsynced")
    }

    /// Returns the disk after a crash with outcome number `outcome`. Outcome 0 keeps everything. The
    /// next ones each lose one more record. The rest repeat those, with the first lost record torn.
    ///
    /// If anything is lost, the remainder was read back from the disk and so is synced. Otherwise
    /// only the process may have died, and unsynced records stay unsynced.
    pub(crate) fn after_crash(mut self, outcome: u32) -> (Disk<R>, LostWrites) {
        let unsynced = self.records.len() - self.synced;
        let outcome = outcome as usize;
        let lost = if outcome <= unsynced { outcome } else { outcome - unsynced };
        let torn = outcome > unsynced;
        self.records.truncate(self.records.len() - lost);
        if torn {
            self.records.push(Written::Torn);
        }
        if lost > 0 {
            self.synced = self.records.len();
        }
        (self, LostWrites { records: lost as u64, torn: u64::from(torn) })
    }
}

impl<P: Protocol> Outbox<P> {
    /// Returns whether the last crash was a [power failure](crate::simulate::Fault::PowerCut), as
    /// opposed to the death of the process. Call it in [`Protocol::restart`]. Exploration tries
    /// both.
    pub fn lost_power(&mut self) -> bool {
        if let Chooser::Script(_) = self.choices.chooser {
            return self.choose(2) == 1;
        }
        self.choices.recorded.push(Choice { taken: u32::from(!self.keeps_unsynced), of: 2 });
        !self.keeps_unsynced
    }
}

/// The writes that a crash lost.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct LostWrites {
    /// The number of unsynced records that were lost.
    pub(crate) records: u64,
    /// How many of those were torn.
    pub(crate) torn: u64,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn disk(synced: &[u8], unsynced: &[u8]) -> Disk<u8> {
        let mut disk = Disk::new();
        synced.iter().for_each(|record| disk.write(*record));
        disk.sync_to(synced.len());
        unsynced.iter().for_each(|record| disk.write(*record));
        disk
    }

    #[test]
    fn crash_keeps_synced_records_and_a_prefix_of_the_rest() {
        use Written::{Torn, Whole};
        let outcomes = |synced: &[u8], unsynced: &[u8]| -> Vec<Vec<Written<u8>>> {
            let disk = disk(synced, unsynced);
            (0..disk.crash_outcomes())
                .map(|outcome| disk.clone().after_crash(outcome).0.records)
                .collect()
        };
        assert_eq!(outcomes(&[1, 2], &[]), [[Whole(1), Whole(2)]], "nothing can be lost");
        assert_eq!(
            outcomes(&[1], &[2, 3]),
            [
                vec![Whole(1), Whole(2), Whole(3)],
                vec![Whole(1), Whole(2)],
                vec![Whole(1)],
                vec![Whole(1), Whole(2), Torn],
                vec![Whole(1), Torn],
            ]
        );
        let (after, lost) = disk(&[1], &[2, 3]).after_crash(4);
        assert_eq!((after.synced(), after.torn()), (2, Some(1)), "it was read from the disk");
        assert_eq!((lost.records, lost.torn), (2, 1));
        assert_eq!(after.readable().copied().collect::<Vec<_>>(), [1]);
        let (after, _) = disk(&[1], &[2, 3]).after_crash(0);
        assert_eq!((after.len(), after.synced()), (3, 1), "perhaps only the process died");
    }

    #[test]
    fn discard_prefix_removes_the_first_records() {
        let mut disk = disk(&[1, 2], &[3]);
        disk.discard_prefix(1);
        assert_eq!((disk.readable().copied().collect::<Vec<_>>(), disk.synced()), (vec![2, 3], 1));
        disk.discard_prefix(2);
        assert_eq!((disk.len(), disk.synced()), (0, 0));
        disk.discard_prefix(9);
        assert!(disk.is_empty(), "there is no more to let go");
    }

    #[test]
    fn sync_to_syncs_only_a_prefix() {
        let mut disk = disk(&[1], &[2, 3]);
        disk.sync_to(2);
        assert_eq!((disk.synced(), disk.crash_outcomes()), (2, 3));
        disk.sync_to(1);
        assert_eq!(disk.synced(), 2, "what is durable stays so");
        disk.sync_to(9);
        assert_eq!(disk.synced(), 3, "no more is synced than is written");
        disk.truncate(1);
        assert_eq!((disk.len(), disk.synced()), (1, 1));
    }
}
