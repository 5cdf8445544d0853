//! A journal in a redb database. Each transaction appends an entry to one table and counts it in
//! another. `known-bugs` runs this module with older releases.

use std::fs::{self, File};

use redb::{Database, ReadableTable, TableDefinition};
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{
    Faults, Goal, Invariant, InvariantResult, Observed, Scenario, To, Units, data, violated,
};
use splitbrain_process::{Host, Output, Process, Program};

const PATH: &str = "/tmp/journal.redb";
const ENTRIES: TableDefinition<u64, &[u8]> = TableDefinition::new("entries");
const COUNTS: TableDefinition<&str, u64> = TableDefinition::new("counts");

#[data(Copy, Saved)]
pub struct Journal {
    /// Whether the database is created under another name and then renamed.
    pub creates_atomically: bool,
}

#[data(Copy, Saved)]
pub struct Append {
    bytes: usize,
}

#[data(Copy, Saved)]
pub enum Event {
    /// The database is open. `intact` is the number of entries that have the expected contents.
    Opened {
        count: u64,
        entries: u64,
        intact: u64,
    },
    Committed {
        count: u64,
    },
}

impl Program for Journal {
    type Input = Append;
    type Event = Event;

    fn run(self, host: Host<Self>) {
        if self.creates_atomically && !fs::exists(PATH).unwrap() {
            let file = File::create("/tmp/new").unwrap();
            drop(Database::create("/tmp/new").unwrap());
            file.sync_all().unwrap();
            fs::rename("/tmp/new", PATH).unwrap();
        }
        let database = Database::create(PATH).unwrap();
        // redb leaves it to the application to make the file's name durable.
        File::open("/tmp").unwrap().sync_all().unwrap();
        let mut count = inspect(&database, &host);
        loop {
            let Append { bytes } = host.blocking_input();
            count += 1;
            let (transaction, entry) = (database.begin_write().unwrap(), vec![count as u8; bytes]);
            transaction.open_table(ENTRIES).unwrap().insert(count, &*entry).unwrap();
            transaction.open_table(COUNTS).unwrap().insert("entries", count).unwrap();
            transaction.commit().unwrap();
            host.emit(Event::Committed { count });
        }
    }
}

/// Emits [`Event::Opened`], and returns its count.
fn inspect(database: &Database, host: &Host<Journal>) -> u64 {
    // Unlike a read transaction, this can open a table that does not exist yet.
    let transaction = database.begin_write().unwrap();
    let (mut count, mut entries, mut intact) = (0, 0, 0);
    for row in transaction.open_table(COUNTS).unwrap().iter().unwrap() {
        count = row.unwrap().1.value();
    }
    for row in transaction.open_table(ENTRIES).unwrap().iter().unwrap() {
        let (key, entry) = row.unwrap();
        entries += 1;
        let expected = vec![entries as u8; entry.value().len()];
        intact += u64::from(key.value() == entries && entry.value() == expected);
    }
    transaction.abort().unwrap();
    host.emit(Event::Opened { count, entries, intact });
    count
}

type Store = Process<Journal>;

fn durable(known: &mut u64, seen: &Observed<'_, Store>) -> InvariantResult {
    let Observed::Event { event: Output::Event(event), .. } = seen else { return Ok(()) };
    let (Event::Opened { count, .. } | Event::Committed { count }) = *event;
    // A commit that the crash interrupted may have succeeded.
    if !(*known..=*known + 1).contains(&count) {
        return violated(format!("the journal had {known} entries, and now has {count}"));
    }
    *known = count;
    Ok(())
}

fn atomic((): &mut (), seen: &Observed<'_, Store>) -> InvariantResult {
    match seen {
        Observed::Event {
            event: Output::Event(Event::Opened { count, entries, intact }), ..
        } if entries != count || intact != count => {
            violated(format!("the count is {count}, and {intact} of {entries} entries are intact"))
        }
        _ => Ok(()),
    }
}

/// A search appends one entry and crashes once. A simulation appends entries of many sizes, and
/// crashes repeatedly.
pub fn scenario(journal: Journal) -> Scenario<Store> {
    let config = SimulationConfig::default()
        .fault_kinds(FaultKinds { crashes: true, power: true, waves: true, ..FaultKinds::NONE })
        .lasts(20.s(), 5.s())
        .clients(1, |_, _, k| (k < 40).then(|| (To::Any, Append { bytes: 10 << (k % 3 * 5) })));
    Process::scenario("journal", journal, &["store"])
        .client([(To::Any, Append { bytes: 10 })])
        // The store reads inputs only when it is idle, so earlier ones would only add states.
        .input_guard(|nodes, node, _| nodes[node.index()].timers.is_empty())
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .simulation(config)
        .invariant(Invariant::history("durable", "Commits survive crashes.", 0, durable))
        .invariant(Invariant::history("atomic", "Transactions are all or nothing.", (), atomic))
        .goal(Goal::event("recovered", "An entry is read after a crash.", |it| {
            matches!(it, Output::Event(Event::Opened { count: 1.., .. }))
        }))
}
