//! SQLite, whose guarantees are known for each journal mode and level of `synchronous`.

use campaign::{assert_finds, assert_holds};
use rusqlite::Connection;

use crate::ledger::{Engine, FOLDER, Fallible, Ledger, Rows, Store};

/// In the first mode, the index of the WAL is a shared mapping.
const LOCKING_MODES: [&str; 2] = ["NORMAL", "EXCLUSIVE"];

pub fn open(pragmas: &str) -> Fallible<Connection> {
    let connection = Connection::open(format!("{FOLDER}/ledger"))?;
    for pragma in pragmas.split(' ') {
        connection.execute_batch(&format!("PRAGMA {pragma}"))?;
    }
    connection.execute_batch("CREATE TABLE IF NOT EXISTS kv (k TEXT PRIMARY KEY, v)")?;
    Ok(connection)
}

impl Store for Connection {
    fn commit(&mut self, rows: Rows) -> Fallible<()> {
        let transaction = self.transaction()?;
        for row in rows {
            transaction.execute("INSERT OR REPLACE INTO kv VALUES (?, ?)", row)?;
        }
        Ok(transaction.commit()?)
    }

    fn rows(&mut self) -> Fallible<Rows> {
        let check: String = self.query_row("PRAGMA integrity_check", [], |row| row.get(0))?;
        if check != "ok" {
            return Err(check.into());
        }
        let mut select = self.prepare("SELECT k, v FROM kv")?;
        let rows = select.query_map([], |row| Ok((row.get(0)?, row.get(1)?)))?;
        Ok(rows.collect::<Result<_, _>>()?)
    }
}

fn sqlite(pragmas: &str) -> Ledger {
    Ledger::new(Engine::Sqlite { pragmas: pragmas.into() })
}

/// Returns a ledger for each locking mode, with frequent checkpoints.
fn wal(level: &str) -> [Ledger; 2] {
    let pragmas = format!("journal_mode=WAL synchronous={level} wal_autocheckpoint=8");
    LOCKING_MODES.map(|mode| sqlite(&format!("locking_mode={mode} {pragmas}")))
}

#[test]
fn delete_extra_is_durable() {
    assert_holds(&sqlite("journal_mode=DELETE synchronous=EXTRA").durable(), 40);
}

#[test]
fn truncate_full_is_durable() {
    assert_holds(&sqlite("journal_mode=TRUNCATE synchronous=FULL").durable(), 40);
}

/// Unlike EXTRA, FULL does not sync the directory after it has removed the journal.
#[test]
fn delete_full_is_intact_but_loses_commits() {
    let ledger = sqlite("journal_mode=DELETE synchronous=FULL");
    assert_holds(&ledger.clone().intact(), 40);
    assert_finds(&ledger.durable(), "durable");
}

#[test]
fn delete_off_is_corrupted_only_by_power_failures() {
    let ledger = sqlite("journal_mode=DELETE synchronous=OFF");
    assert_holds(&ledger.clone().durable_under_kills(), 40);
    assert_finds(&ledger.intact(), "intact");
}

#[test]
fn without_a_journal_a_kill_corrupts() {
    assert_finds(&sqlite("journal_mode=OFF synchronous=OFF").durable_under_kills(), "intact");
}

#[test]
fn wal_full_is_durable() {
    for ledger in wal("FULL") {
        assert_holds(&ledger.durable(), 40);
    }
}

#[test]
fn wal_normal_is_intact_but_loses_commits() {
    for ledger in wal("NORMAL") {
        assert_holds(&ledger.clone().intact(), 40);
        assert_finds(&ledger.durable(), "durable");
    }
}

#[test]
fn wal_off_is_corrupted() {
    for ledger in wal("OFF") {
        assert_finds(&ledger.intact(), "intact");
    }
}

/// SQLite removes the journal of an empty database without syncing the database, whose truncation
/// a killed process may have left unsynced.
#[test]
fn three_crashes_during_creation_leave_a_malformed_database() {
    assert_finds(&sqlite("journal_mode=DELETE synchronous=EXTRA").unguarded().intact(), "intact");
}

#[test]
fn a_commit_to_the_wal_survives_a_crash_at_every_point() {
    for ledger in wal("FULL") {
        campaign::explore(&Ledger { commits: 1, ..ledger }.durable()).assert_holds();
    }
}

#[test]
fn a_commit_with_a_rollback_journal_survives_a_crash_at_every_point() {
    for pragmas in
        ["journal_mode=DELETE synchronous=EXTRA", "journal_mode=TRUNCATE synchronous=FULL"]
    {
        campaign::explore(&Ledger { commits: 1, ..sqlite(pragmas) }.durable()).assert_holds();
    }
}
