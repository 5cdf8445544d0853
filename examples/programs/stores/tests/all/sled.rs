//! sled, with its default configuration and its background threads.

use campaign::{assert_finds, assert_holds};
use sled::{Batch, Db};
use splitbrain::data;

use crate::ledger::{Engine, FOLDER, Fallible, Ledger, Rows, Store, sync};

/// What follows each batch.
#[data(Copy, Saved)]
pub enum Durability {
    Nothing,
    Flush,
    /// The application also calls `fsync` on sled's log.
    FlushAndSync,
}

pub struct Sled {
    database: Db,
    durability: Durability,
}

pub fn open(durability: Durability, removes_partial_snapshots: bool) -> Fallible<Sled> {
    for entry in std::fs::read_dir(FOLDER)? {
        let path = entry?.path();
        if removes_partial_snapshots && path.extension() == Some("generating".as_ref()) {
            std::fs::remove_file(path)?;
        }
    }
    let database = sled::open(FOLDER)?;
    database.flush()?;
    Ok(Sled { database, durability })
}

impl Store for Sled {
    fn commit(&mut self, rows: Rows) -> Fallible<()> {
        let mut batch = Batch::default();
        rows.into_iter().for_each(|(key, value)| batch.insert(&*key, value));
        self.database.apply_batch(batch)?;
        if self.durability != Durability::Nothing {
            self.database.flush()?;
        }
        if self.durability == Durability::FlushAndSync {
            sync(format!("{FOLDER}/db"))?;
        }
        Ok(())
    }

    fn rows(&mut self) -> Fallible<Rows> {
        let mut rows = Rows::new();
        for row in self.database.iter() {
            let (key, value) = row?;
            rows.insert(String::from_utf8(key.to_vec())?, value.to_vec());
        }
        Ok(rows)
    }
}

fn sled(durability: Durability) -> Ledger {
    Ledger::new(Engine::Sled { durability, removes_partial_snapshots: true })
}

#[test]
fn flushed_commits_survive_kills() {
    assert_holds(&sled(Durability::Flush).durable_under_kills(), 20);
}

#[test]
fn a_kill_loses_an_unflushed_commit() {
    assert_finds(&sled(Durability::Nothing).durable_under_kills(), "durable");
}

/// `flush` calls `sync_file_range`, which commits neither the file's length nor the disk's cache.
#[test]
fn a_power_failure_loses_a_flushed_commit() {
    assert_finds(&sled(Durability::Flush).durable(), "durable");
}

#[test]
fn synced_commits_are_durable() {
    assert_holds(&sled(Durability::FlushAndSync).durable(), 20);
}

/// sled writes a snapshot to `snap.*.generating`, but skips only `snap.*.in___motion` when it reads.
#[test]
fn a_kill_during_recovery_leaves_a_snapshot_that_cannot_be_read() {
    let engine = Engine::Sled { durability: Durability::Flush, removes_partial_snapshots: false };
    assert_finds(&Ledger::new(engine).durable_under_kills(), "intact");
}
