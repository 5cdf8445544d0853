//! A durability workload for any embedded store. Transaction `n` overwrites one of a few keys and a
//! counter, so the counter determines what the whole store must contain.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::time::Duration;

use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{
    Faults, Goal, Invariant, InvariantResult, Nothing, Observed, Scenario, Units, data, violated,
};
use splitbrain_process::{Host, Output, Process, Program};

use crate::{fjall, lmdb, sled, sqlite};

/// The folder of the store.
pub const FOLDER: &str = "db";
/// The file that exists once the store has been created and synced.
const MARKER: &str = "created";
const COUNTER: &str = "count";
const KEYS: u64 = 5;
/// Values lie within a sector, within a page, and across pages.
const VALUE_SIZES: [u64; 3] = [10, 700, 9000];
/// Scrambles the bytes of a value, so that a store cannot compress it.
const MULTIPLIER: u64 = 0x9e37_79b9_7f4a_7c15;
const PAUSE: Duration = Duration::from_millis(100);

pub type Rows = BTreeMap<String, Vec<u8>>;
pub type Fallible<T> = Result<T, Box<dyn std::error::Error>>;

pub trait Store {
    /// Writes the rows atomically.
    fn commit(&mut self, rows: Rows) -> Fallible<()>;
    fn rows(&mut self) -> Fallible<Rows>;
}

#[data(Saved)]
pub enum Engine {
    Fjall { syncs: bool, compacts: bool },
    Lmdb { flags: u32 },
    Sled { durability: sled::Durability, removes_partial_snapshots: bool },
    Sqlite { pragmas: String },
}

#[data(Saved)]
pub struct Ledger {
    pub engine: Engine,
    /// Whether a new store is synced, and one whose creation was interrupted is removed.
    pub guards_creation: bool,
    /// The number of transactions after each start.
    pub commits: usize,
}

#[data(Saved)]
pub enum Event {
    Opened(u64),
    Committed(u64),
    Damaged(String),
}

fn transaction(number: u64) -> Rows {
    let size = VALUE_SIZES[number as usize % VALUE_SIZES.len()];
    let value = (number..number + size)
        .map(|index| (index * index).wrapping_mul(MULTIPLIER).to_be_bytes()[0]);
    let key = format!("k{}", number % KEYS);
    [(COUNTER.into(), number.to_le_bytes().into()), (key, value.collect())].into()
}

pub fn sync(path: impl AsRef<std::path::Path>) -> std::io::Result<()> {
    File::open(path)?.sync_all()
}

impl Ledger {
    pub fn new(engine: Engine) -> Ledger {
        Ledger { engine, guards_creation: true, commits: usize::MAX }
    }

    pub fn unguarded(self) -> Ledger {
        Ledger { guards_creation: false, ..self }
    }

    fn open(&self) -> Fallible<Box<dyn Store>> {
        let creates = self.guards_creation && !fs::exists(MARKER)?;
        if creates && fs::exists(FOLDER)? {
            fs::remove_dir_all(FOLDER)?;
        }
        fs::create_dir_all(FOLDER)?;
        let store: Box<dyn Store> = match &self.engine {
            Engine::Fjall { syncs, compacts } => Box::new(fjall::open(*syncs, *compacts)?),
            Engine::Lmdb { flags } => Box::new(lmdb::open(*flags)?),
            Engine::Sled { durability, removes_partial_snapshots } => {
                Box::new(sled::open(*durability, *removes_partial_snapshots)?)
            }
            Engine::Sqlite { pragmas } => Box::new(sqlite::open(pragmas)?),
        };
        if creates {
            fs::read_dir(FOLDER)?.try_for_each(|entry| sync(entry?.path()))?;
            sync(FOLDER)?;
            File::create(MARKER)?;
        }
        if self.guards_creation {
            // A kill may have come between the marker's creation and this sync.
            sync(".")?;
        }
        Ok(store)
    }

    /// Opens the store, verifies it, and commits transactions. The store is never closed.
    fn execute(&self, emit: impl Fn(Event)) -> Fallible<()> {
        let store = Box::leak(self.open()?);
        let rows = store.rows()?;
        let count = match rows.get(COUNTER) {
            Some(bytes) => u64::from_le_bytes(bytes[..].try_into()?),
            None => 0,
        };
        if rows != (count.saturating_sub(KEYS) + 1..=count).flat_map(transaction).collect() {
            return Err(format!("the rows are not those after transaction {count}").into());
        }
        emit(Event::Opened(count));
        for number in (count + 1..).take(self.commits) {
            store.commit(transaction(number))?;
            emit(Event::Committed(number));
            std::thread::sleep(PAUSE);
        }
        Ok(())
    }

    /// Requires that the store opens with a prefix of the transactions, and goes on committing.
    pub fn intact(self) -> Scenario<Process<Ledger>> {
        let kinds = FaultKinds { crashes: true, power: true, waves: true, ..FaultKinds::NONE };
        let committed = Goal::event("committed", "A transaction commits.", |output| {
            matches!(output, Output::Event(Event::Committed(_)))
        });
        let recovered = Goal::event("recovered", "A commit is read after a crash.", |output| {
            matches!(output, Output::Event(Event::Opened(1..)))
        });
        let config = SimulationConfig::default().fault_kinds(kinds).lasts(2.s(), 10.s());
        let mut scenario = Process::scenario("ledger", self, &["store"])
            .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
            .simulation(config.progress(committed))
            .invariant(Invariant::history("intact", "The store is consistent.", (), intact))
            .goal(recovered);
        // fjall's creation syncs over 30 times, and must end well before the faults do.
        scenario.protocol.disk_latency(20.ms());
        scenario
    }

    /// Also requires that the prefix has every acknowledged transaction.
    pub fn durable(self) -> Scenario<Process<Ledger>> {
        self.intact().invariant(Invariant::history("durable", "Commits survive.", 0, durable))
    }

    /// Like [`Ledger::durable`], but without power failures.
    pub fn durable_under_kills(self) -> Scenario<Process<Ledger>> {
        let mut scenario = self.durable();
        scenario.simulation_config_mut().kinds =
            Some(FaultKinds { power: false, ..scenario.simulated_faults() });
        scenario
    }
}

impl Program for Ledger {
    type Input = Nothing;
    type Event = Event;

    fn run(self, host: Host<Self>) {
        if let Err(error) = self.execute(|event| host.emit(event)) {
            host.emit(Event::Damaged(error.to_string()));
        }
    }
}

fn intact((): &mut (), seen: &Observed<'_, Process<Ledger>>) -> InvariantResult {
    match seen {
        Observed::Event { event: Output::Event(Event::Damaged(why)), .. } => violated(why.clone()),
        _ => Ok(()),
    }
}

fn durable(acknowledged: &mut u64, seen: &Observed<'_, Process<Ledger>>) -> InvariantResult {
    let Observed::Event { event: Output::Event(event), .. } = seen else { return Ok(()) };
    match *event {
        Event::Committed(number) => *acknowledged = number,
        Event::Opened(count) if count < *acknowledged => {
            return violated(format!("commit {acknowledged} is lost; the store has {count}"));
        }
        Event::Opened(_) | Event::Damaged(_) => {}
    }
    Ok(())
}

/// Runs the [`Ledger`] whose JSON is in `LEDGER` on the real kernel, in the current folder.
#[test]
#[ignore = "for confirming a fault under strace"]
fn on_linux() {
    let json = std::env::var("LEDGER").expect("LEDGER is set");
    let ledger: Ledger = serde_json::from_str(&json).unwrap();
    ledger.execute(|event| println!("{event:?}")).unwrap();
}
