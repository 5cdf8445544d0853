//! Update protocols with the kinds of vulnerability in "All File Systems Are Not Created Equal"
//! (Pillai et al., OSDI 2014) are violated, and their repaired forms hold.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;

use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{Faults, Nothing, Scenario, Units, data};
use splitbrain_process::{Host, Process, Program};

const SECTOR: usize = 512;
const OLD: u8 = b'o';
const NEW: u8 = b'n';
/// `/data` starts with this many `OLD` bytes.
const LENGTH: usize = 3 * SECTOR;
const WORD: usize = 8;

#[data(Copy, Saved)]
enum Update {
    /// Overwrites a record, and then a pointer to it.
    RecordThenPointer,
    /// Appends a record, and then overwrites a header that has the length of the file.
    AppendThenHeader,
    /// Appends a record, and trusts it if the file is long enough.
    UncheckedAppend,
    /// Writes three sectors at once, and trusts them if both ends are new.
    Markers,
    /// Overwrites a word that spans two sectors. The repair aligns it.
    Word,
    /// Writes two copies of a record and then a pointer, so it takes two lost sectors.
    TwoCopies,
    RenameBeforeSync,
    /// Writes a record, and then a pointer in another file.
    TwoFiles,
    /// Syncs a new file but not its directory, and then commits.
    UnsyncedName,
    /// Stores a record and a pointer through a mapping, with `MS_ASYNC` in between.
    Mapped,
}

#[data(Copy, Saved)]
struct Store {
    update: Update,
    is_repaired: bool,
}

impl Store {
    fn word_offset(self) -> usize {
        if self.is_repaired { SECTOR } else { SECTOR - WORD / 2 }
    }

    fn write(self) -> io::Result<()> {
        let data =
            File::options().read(true).write(true).create(true).truncate(true).open("/initial")?;
        let root = File::open("/")?;
        data.write_all_at(&[OLD; LENGTH], 0)?;
        data.sync_all()?;
        fs::rename("/initial", "/data")?;
        root.sync_all()?;
        let write = |offset: usize, length| data.write_all_at(&vec![NEW; length], offset as u64);
        let barrier = |file: &File| if self.is_repaired { file.sync_all() } else { Ok(()) };
        let commit = |file| barrier(file).and_then(|()| write(0, 1));
        match self.update {
            Update::RecordThenPointer => write(SECTOR, WORD).and(commit(&data))?,
            Update::AppendThenHeader => write(LENGTH, WORD).and(commit(&data))?,
            Update::UncheckedAppend => write(LENGTH, WORD)?,
            Update::Markers if self.is_repaired => write(1, LENGTH - 1).and(commit(&data))?,
            Update::Markers => write(0, LENGTH)?,
            Update::Word => write(self.word_offset(), WORD)?,
            Update::TwoCopies => write(SECTOR, 2 * SECTOR).and(commit(&data))?,
            Update::RenameBeforeSync => {
                fs::write("/other", [NEW; LENGTH])?;
                barrier(&File::open("/other")?)?;
                fs::rename("/other", "/data")?;
            }
            Update::TwoFiles => {
                write(0, WORD).and(barrier(&data))?;
                fs::write("/other", [NEW])?;
            }
            Update::Mapped => {
                let mapping = crate::ffi::Mapping::new(&data, 0..LENGTH)?;
                mapping.store(SECTOR, NEW);
                mapping.sync(self.is_repaired)?;
                mapping.store(0, NEW);
            }
            Update::UnsyncedName => File::create("/other")?.sync_all().and(commit(&root))?,
        }
        // A slow commit gives random crashes time to come.
        std::thread::sleep(std::time::Duration::from_secs(1));
        data.sync_all()
    }

    fn is_consistent(self, data: &[u8]) -> bool {
        let is_committed = data.first() == Some(&NEW);
        match self.update {
            Update::RecordThenPointer | Update::Mapped => !is_committed || data[SECTOR] == NEW,
            Update::AppendThenHeader => !is_committed || data.len() == LENGTH + WORD,
            Update::UncheckedAppend => data.get(LENGTH..LENGTH + WORD).is_none_or(|record| {
                let is_rejected = self.is_repaired && record[0] != NEW;
                is_rejected || record == [NEW; WORD]
            }),
            Update::Markers => !is_committed || data[LENGTH - 1] == OLD || data == [NEW; LENGTH],
            Update::Word => {
                let word = &data[self.word_offset()..][..WORD];
                word == [OLD; WORD] || word == [NEW; WORD]
            }
            Update::TwoCopies => !is_committed || data[SECTOR..].contains(&NEW),
            Update::RenameBeforeSync => data == [OLD; LENGTH] || data == [NEW; LENGTH],
            Update::TwoFiles => is_committed || fs::read("/other").unwrap_or_default() != [NEW],
            Update::UnsyncedName => !is_committed || fs::exists("/other").unwrap(),
        }
    }
}

impl Program for Store {
    type Input = Nothing;
    type Event = Result<String, String>;

    fn run(self, host: Host<Self>) {
        match fs::read("/data") {
            Ok(data) if self.is_consistent(&data) => host.emit(Ok("recovered".into())),
            Ok(_) => host.emit(Err("inconsistent".into())),
            Err(_) => self.write().unwrap(),
        }
    }
}

fn store(update: Update, is_repaired: bool) -> Scenario<Process<Store>> {
    let kinds = FaultKinds { power: true, ..FaultKinds::NONE };
    crate::scenario(Store { update, is_repaired }, &["store"])
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .simulation(SimulationConfig::default().fault_kinds(kinds).lasts(1.s(), 100.ms()))
}

#[track_caller]
fn assert_needs_repair(update: Update) {
    store(update, false).explore().assert_violates("correct");
    store(update, true).explore().assert_holds();
    store(update, true).simulate(crate::effort(10, 100), 1).assert_holds();
}

#[test]
fn a_pointer_can_survive_without_its_record() {
    assert_needs_repair(Update::RecordThenPointer);
}

#[test]
fn an_overwrite_can_survive_without_an_earlier_append() {
    assert_needs_repair(Update::AppendThenHeader);
}

#[test]
fn a_file_can_grow_without_its_data() {
    assert_needs_repair(Update::UncheckedAppend);
}

#[test]
fn the_ends_of_a_write_can_survive_without_its_middle() {
    assert_needs_repair(Update::Markers);
}

#[test]
fn a_write_is_atomic_only_within_a_sector() {
    assert_needs_repair(Update::Word);
}

#[test]
fn files_and_directories_reach_the_disk_independently() {
    assert_needs_repair(Update::RenameBeforeSync);
    assert_needs_repair(Update::TwoFiles);
    assert_needs_repair(Update::UnsyncedName);
}

#[test]
fn stores_to_a_mapping_need_msync() {
    assert_needs_repair(Update::Mapped);
}

#[test]
fn with_one_byte_sectors_an_aligned_word_tears() {
    let mut scenario = store(Update::Word, true);
    scenario.protocol.sector_size(1);
    scenario.explore().assert_violates("correct");
}

#[test]
fn a_search_loses_a_bounded_number_of_sectors_and_a_simulation_any() {
    let mut scenario = store(Update::TwoCopies, false);
    scenario.explore().assert_holds();
    scenario.simulate(5000, 1).assert_violates("correct");
    scenario.protocol.lost_sectors(2);
    let checked = scenario.explore();
    checked.assert_violates("correct");
    test_support::golden::pin(&crate::rendered_steps(&checked));

    let mut ordered = store(Update::RecordThenPointer, false);
    ordered.protocol.lost_sectors(0);
    ordered.explore().assert_holds();
}
