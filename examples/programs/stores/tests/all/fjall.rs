//! fjall, with its default workers. One of them spins while a compaction waits for the other.

use campaign::{assert_finds, assert_holds};
use fjall::{Database, Keyspace, KeyspaceCreateOptions, PersistMode};
use splitbrain::Units;

use crate::ledger::{Engine, FOLDER, Fallible, Ledger, Rows, Store};

/// Every third transaction fills the memtable, so that short runs have flushes and compactions.
const MEMTABLE_SIZE: u64 = 8000;

pub struct Fjall {
    database: Database,
    keyspace: Keyspace,
    mode: PersistMode,
}

pub fn open(syncs: bool, compacts: bool) -> Fallible<Fjall> {
    let database = Database::builder(FOLDER).open()?;
    let options = KeyspaceCreateOptions::default();
    let options = || if compacts { options.max_memtable_size(MEMTABLE_SIZE) } else { options };
    let keyspace = database.keyspace("ledger", options)?;
    let mode = if syncs { PersistMode::SyncAll } else { PersistMode::Buffer };
    Ok(Fjall { database, keyspace, mode })
}

impl Store for Fjall {
    fn commit(&mut self, rows: Rows) -> Fallible<()> {
        let mut batch = self.database.batch();
        rows.into_iter().for_each(|(key, value)| batch.insert(&self.keyspace, key, value));
        batch.commit()?;
        Ok(self.database.persist(self.mode)?)
    }

    fn rows(&mut self) -> Fallible<Rows> {
        let mut rows = Rows::new();
        for row in self.keyspace.iter() {
            let (key, value) = row.into_inner()?;
            rows.insert(String::from_utf8(key.to_vec())?, value.to_vec());
        }
        Ok(rows)
    }
}

fn fjall() -> Ledger {
    Ledger::new(Engine::Fjall { syncs: true, compacts: true })
}

#[test]
fn synced_commits_are_durable() {
    let mut scenario = fjall().durable();
    // This avoids the fault of the next test.
    scenario.protocol.lost_sectors(0);
    assert_holds(&scenario, 20);
}

#[test]
fn a_lost_sector_makes_the_journal_unreadable() {
    let mut scenario = Ledger::new(Engine::Fjall { syncs: true, compacts: false }).intact();
    // On a slow disk, most power failures interrupt a sync.
    scenario.protocol.disk_latency(200.ms());
    let config = scenario.simulation_config().clone().lasts(20.s(), 20.s());
    scenario = scenario.simulation(config);
    let expected = fjall::Error::JournalRecovery(fjall::JournalRecoveryError::ChecksumMismatch);
    assert_eq!(assert_finds(&scenario, "intact"), expected.to_string());
}

#[test]
fn a_power_failure_loses_a_buffered_commit() {
    let ledger = Ledger::new(Engine::Fjall { syncs: false, compacts: false });
    assert_finds(&ledger.durable(), "durable");
}

#[test]
fn a_kill_during_creation_leaves_a_folder_that_cannot_be_opened() {
    assert_finds(&fjall().unguarded().durable_under_kills(), "intact");
}

#[test]
fn runs_repeat_although_a_worker_spins() {
    let outcomes = || campaign::outcomes(&fjall().durable(), 5);
    assert_eq!(outcomes(), outcomes());
}
