//! What survives a crash on ext4, XFS and btrfs, and how a trace marks what they rule out.

#![allow(clippy::disallowed_types, reason = "clocks are virtual in a node")]

use std::fs::{self, File, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::PermissionsExt;
use std::thread::sleep;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use splitbrain::simulate::{Fault, Plan, SimulationConfig, record};
use splitbrain::{Faults, NodeId, Nothing, Scenario, Units, data};
use splitbrain_process::{FileSystem, Host, Process, Program};

const MARK: &str = "ext4, XFS and btrfs cannot produce";

/// How the first process saves `/dir/data`, before it commits.
#[data(Copy, Saved)]
enum Save {
    Synced,
    SyncedThenRenamed,
    RenamedThenSynced {
        with_metadata: bool,
    },
    /// It waits for this many seconds.
    Aged(u64),
    /// It also sets a mode and a time, and syncs everything.
    WithAttributes,
}

impl Save {
    fn save(self) -> io::Result<()> {
        let mut commit = File::create("/commit")?;
        fs::create_dir("/dir")?;
        File::open("/")?.sync_all()?;
        let renames = matches!(self, Save::SyncedThenRenamed | Save::RenamedThenSynced { .. });
        let mut file = File::create(if renames { "/dir/new" } else { "/dir/data" })?;
        file.write_all(b"data")?;
        let rename = || fs::rename("/dir/new", "/dir/data");
        match self {
            Save::Synced => file.sync_data()?,
            Save::SyncedThenRenamed => file.sync_all().and(rename())?,
            Save::RenamedThenSynced { with_metadata: true } => rename().and(file.sync_all())?,
            Save::RenamedThenSynced { with_metadata: false } => rename().and(file.sync_data())?,
            Save::Aged(seconds) => sleep(Duration::from_secs(seconds)),
            Save::WithAttributes => {
                file.set_permissions(Permissions::from_mode(0o600))?;
                file.set_modified(UNIX_EPOCH)?;
                file.sync_all().and(File::open("/dir")?.sync_all())?;
                sleep(Duration::from_secs(1));
            }
        }
        commit.write_all(format!("{:?}", SystemTime::now()).as_bytes())?;
        commit.sync_all()
    }

    fn is_saved(self, commit: &str) -> io::Result<bool> {
        let data = fs::metadata("/dir/data")?;
        let has_attributes = data.permissions().mode() & 0o777 == 0o600
            && data.modified()? == UNIX_EPOCH
            && format!("{:?}", fs::metadata("/commit")?.modified()?) == commit;
        Ok(fs::read("/dir/data")? == b"data" && (self != Save::WithAttributes || has_attributes))
    }
}

impl Program for Save {
    type Input = Nothing;
    type Event = Result<String, String>;

    fn run(self, host: Host<Self>) {
        if host.restarts() == 0 {
            return self.save().unwrap();
        }
        let commit = fs::read_to_string("/commit").unwrap_or_default();
        if host.restarts() == 1 && commit.ends_with('}') {
            let is_saved = self.is_saved(&commit).unwrap_or(false);
            host.emit(if is_saved { Ok("saved".into()) } else { Err("lost".into()) });
        }
    }
}

fn scenario(save: Save, file_system: FileSystem) -> Scenario<Process<Save>> {
    let mut scenario = crate::scenario(save, &["store"])
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .simulation(SimulationConfig::default().lasts(35.s(), 1.s()));
    scenario.protocol.file_system(file_system);
    scenario
}

fn counterexample(save: Save, file_system: FileSystem) -> String {
    let checked = scenario(save, file_system).explore();
    checked.assert_violates("correct");
    crate::rendered_steps(&checked)
}

#[test]
fn a_loss_that_only_posix_allows_is_marked() {
    for save in [Save::Synced, Save::RenamedThenSynced { with_metadata: true }, Save::Aged(30)] {
        assert!(counterexample(save, FileSystem::Posix).contains(MARK), "{save:?}");
        scenario(save, FileSystem::Linux).explore().assert_holds();
    }
}

#[test]
fn a_loss_that_linux_allows_is_not_marked() {
    for save in
        [Save::SyncedThenRenamed, Save::RenamedThenSynced { with_metadata: false }, Save::Aged(29)]
    {
        for file_system in [FileSystem::Posix, FileSystem::Linux] {
            let steps = counterexample(save, file_system);
            assert!(!steps.contains(MARK), "{steps}");
        }
    }
}

#[test]
fn an_idle_node_writes_back() {
    let loses_data = |file_system, seconds: u64| {
        let scenario = scenario(Save::Aged(0), file_system);
        let plan = Plan::fault_free(35.s()).fault(seconds.s(), 1.s(), Fault::PowerCut(NodeId(0)));
        (0..10).any(|run| record(&scenario, &plan, (1, run), None).0.violation.is_some())
    };
    assert!(loses_data(FileSystem::Posix, 31));
    assert!(loses_data(FileSystem::Linux, 29));
    assert!(!loses_data(FileSystem::Linux, 31));
}

#[test]
fn modes_and_times_survive_a_crash() {
    let scenario = scenario(Save::WithAttributes, FileSystem::Posix);
    scenario.explore().assert_holds();
    crate::with_second_model(scenario).explore().assert_violates("correct");
}

#[test]
fn times_add_no_outcomes_to_a_crash() {
    let transitions = |scenario: Scenario<Process<Save>>| {
        let mut scenario = scenario.faults(Faults { crashes: 2, restarts: 2, ..Faults::NONE });
        scenario.invariants.clear();
        let checked = scenario.explore();
        checked.assert_holds();
        checked.covered.transitions
    };
    let scenario = scenario(Save::Aged(1), FileSystem::Posix);
    assert_eq!(transitions(scenario.clone()), transitions(crate::with_second_model(scenario)));
}
