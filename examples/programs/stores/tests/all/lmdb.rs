//! LMDB, through heed. It reads from a shared mapping, and with `WRITE_MAP` also writes to it.

use campaign::{assert_finds, assert_holds};
use heed::types::{Bytes, Str};
use heed::{Database, Env, EnvFlags, EnvOpenOptions};

use crate::ledger::{Engine, FOLDER, Fallible, Ledger, Rows, Store};

const MAP_SIZE: usize = 512 << 10;

pub struct Lmdb {
    env: Env,
    table: Database<Str, Bytes>,
}

pub fn open(flags: u32) -> Fallible<Lmdb> {
    let flags = EnvFlags::from_bits_retain(flags);
    // SAFETY: nothing else changes the files. Corrupting them with `NO_SYNC` is the purpose of a
    // test, and can crash only the node's own process.
    let env = unsafe { EnvOpenOptions::new().map_size(MAP_SIZE).flags(flags).open(FOLDER)? };
    let mut transaction = env.write_txn()?;
    let table = env.create_database(&mut transaction, None)?;
    transaction.commit()?;
    Ok(Lmdb { env, table })
}

impl Store for Lmdb {
    fn commit(&mut self, rows: Rows) -> Fallible<()> {
        let mut transaction = self.env.write_txn()?;
        for (key, value) in rows {
            self.table.put(&mut transaction, &key, &value)?;
        }
        Ok(transaction.commit()?)
    }

    fn rows(&mut self) -> Fallible<Rows> {
        let transaction = self.env.read_txn()?;
        let rows = self.table.iter(&transaction)?;
        rows.map(|row| Ok(row.map(|(key, value)| (key.into(), value.into()))?)).collect()
    }
}

fn lmdb(flags: EnvFlags) -> Ledger {
    Ledger::new(Engine::Lmdb { flags: flags.bits() })
}

#[test]
fn commits_are_durable() {
    for flags in [EnvFlags::empty(), EnvFlags::WRITE_MAP] {
        assert_holds(&lmdb(flags).durable(), 40);
    }
}

#[test]
fn no_meta_sync_is_intact_but_loses_commits() {
    assert_holds(&lmdb(EnvFlags::NO_META_SYNC).intact(), 40);
    assert_finds(&lmdb(EnvFlags::NO_META_SYNC).durable(), "durable");
}

#[test]
fn no_sync_is_corrupted_only_if_the_disk_reorders_writes() {
    let mut scenario = lmdb(EnvFlags::NO_SYNC).intact();
    assert_finds(&scenario, "intact");
    scenario.protocol.lost_sectors(0);
    assert_holds(&scenario, 40);
}

#[test]
fn a_power_failure_during_creation_leaves_a_file_that_cannot_be_opened() {
    assert_finds(&lmdb(EnvFlags::empty()).unguarded().intact(), "intact");
}
