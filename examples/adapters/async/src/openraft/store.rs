//! openraft's storage traits: a log on the node's disk, and a state machine that emits each entry
//! that it applies.

use std::collections::BTreeMap;
use std::fmt::{self, Debug};
use std::io::Cursor;
use std::ops::RangeBounds;
use std::sync::{Arc, Mutex};

use openraft::storage::{LogFlushed, RaftLogStorage, RaftStateMachine};
use openraft::{
    EmptyNode, Entry, EntryPayload, LogId, LogState, Membership, RaftLogReader,
    RaftSnapshotBuilder, Snapshot, SnapshotMeta, StorageError, StoredMembership, Vote,
};
use splitbrain::adapters::Keyed;
use splitbrain_async::Net;

use super::{Cluster, Event, Types};

type Stored<T> = Result<T, StorageError<u64>>;

#[derive(Clone)]
pub struct Disk {
    pub vote: Option<Vote<u64>>,
    pub log: BTreeMap<u64, Entry<Types>>,
}

impl fmt::Debug for Disk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let vote = self.vote.map(|vote| vote.to_string());
        let log: Vec<String> = self.log.values().map(format_entry).collect();
        f.debug_struct("Disk").field("vote", &vote).field("log", &log).finish()
    }
}

/// Prints an entry's log id and value: `T1-N0-3: 7` is index 3, from n0 in term 1.
pub fn format_entry(entry: &Entry<Types>) -> String {
    match &entry.payload {
        EntryPayload::Normal(value) => format!("{}: {value}", entry.log_id),
        EntryPayload::Membership(_) | EntryPayload::Blank => entry.log_id.to_string(),
    }
}

impl Disk {
    /// The disk of a new node. It already holds openraft's first entry, the membership.
    pub fn new(members: impl Iterator<Item = u64>) -> Disk {
        let members = Membership::new(vec![members.collect()], None);
        let payload = EntryPayload::Membership(members);
        let first = Entry { log_id: LogId::default(), payload };
        Disk { vote: None, log: BTreeMap::from([(0, first)]) }
    }
}

#[derive(Clone)]
pub struct Log {
    disk: Arc<Mutex<Disk>>,
    net: Net<Cluster>,
}

impl Log {
    pub fn new(net: &Net<Cluster>, disk: Disk) -> Log {
        Log { disk: Arc::new(Mutex::new(disk)), net: net.clone() }
    }

    fn write(&self, change: impl FnOnce(&mut Disk)) {
        let disk = &mut *self.disk.lock().unwrap();
        change(disk);
        self.net.save(Some(Keyed::new(disk.clone())));
    }
}

impl RaftLogReader<Types> for Log {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + Send>(
        &mut self,
        range: R,
    ) -> Stored<Vec<Entry<Types>>> {
        Ok(self.disk.lock().unwrap().log.range(range).map(|(_, entry)| entry.clone()).collect())
    }
}

impl RaftLogStorage<Types> for Log {
    type LogReader = Log;

    async fn get_log_state(&mut self) -> Stored<LogState<Types>> {
        let last = self.disk.lock().unwrap().log.values().next_back().map(|entry| entry.log_id);
        Ok(LogState { last_purged_log_id: None, last_log_id: last })
    }

    async fn get_log_reader(&mut self) -> Log {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote<u64>) -> Stored<()> {
        self.write(|disk| disk.vote = Some(*vote));
        if vote.committed && vote.leader_id.node_id == u64::from(self.net.me().0) {
            self.net.emit(Event::Leads);
        }
        Ok(())
    }

    async fn read_vote(&mut self) -> Stored<Option<Vote<u64>>> {
        Ok(self.disk.lock().unwrap().vote)
    }

    async fn append<I>(&mut self, entries: I, flushed: LogFlushed<Types>) -> Stored<()>
    where
        I: IntoIterator<Item = Entry<Types>, IntoIter: Send> + Send,
    {
        let entries = entries.into_iter().map(|entry| (entry.log_id.index, entry));
        self.write(|disk| disk.log.extend(entries));
        flushed.log_io_completed(Ok(()));
        Ok(())
    }

    async fn truncate(&mut self, from: LogId<u64>) -> Stored<()> {
        self.write(|disk| drop(disk.log.split_off(&from.index)));
        Ok(())
    }

    async fn purge(&mut self, _: LogId<u64>) -> Stored<()> {
        unreachable!("there are no snapshots")
    }
}

/// The state machine emits each entry that it applies, and is empty after a crash.
pub struct Machine {
    net: Net<Cluster>,
    last: Option<LogId<u64>>,
    members: StoredMembership<u64, EmptyNode>,
}

impl Machine {
    pub fn new(net: &Net<Cluster>) -> Machine {
        Machine { net: net.clone(), last: None, members: StoredMembership::default() }
    }
}

impl RaftStateMachine<Types> for Machine {
    type SnapshotBuilder = NoSnapshots;

    async fn applied_state(
        &mut self,
    ) -> Stored<(Option<LogId<u64>>, StoredMembership<u64, EmptyNode>)> {
        Ok((self.last, self.members.clone()))
    }

    async fn apply<I>(&mut self, entries: I) -> Stored<Vec<()>>
    where
        I: IntoIterator<Item = Entry<Types>, IntoIter: Send> + Send,
    {
        let apply = |entry: Entry<Types>| {
            self.last = Some(entry.log_id);
            let (index, text) = (entry.log_id.index, format_entry(&entry));
            self.net.emit(Event::Applies { place: index, entry: text });
            if let EntryPayload::Membership(members) = entry.payload {
                self.members = StoredMembership::new(self.last, members);
            }
        };
        Ok(entries.into_iter().map(apply).collect())
    }

    async fn get_snapshot_builder(&mut self) -> NoSnapshots {
        NoSnapshots
    }

    async fn begin_receiving_snapshot(&mut self) -> Stored<Box<Cursor<Vec<u8>>>> {
        unreachable!("there are no snapshots")
    }

    async fn install_snapshot(
        &mut self,
        _: &SnapshotMeta<u64, EmptyNode>,
        _: Box<Cursor<Vec<u8>>>,
    ) -> Stored<()> {
        unreachable!("there are no snapshots")
    }

    async fn get_current_snapshot(&mut self) -> Stored<Option<Snapshot<Types>>> {
        Ok(None)
    }
}

pub struct NoSnapshots;

impl RaftSnapshotBuilder<Types> for NoSnapshots {
    async fn build_snapshot(&mut self) -> Stored<Snapshot<Types>> {
        unreachable!("there are no snapshots")
    }
}
