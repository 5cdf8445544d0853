//! Each optional fault finds a bug that the others do not find, and the repaired program holds.

#![allow(clippy::disallowed_types, reason = "clocks are virtual in a node")]

use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::os::unix::fs::FileExt;
use std::thread::sleep;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use splitbrain::simulate::{FaultKinds, Plan, SimulationConfig, record};
use splitbrain::{Faults, Invariant, Nodes, Nothing, Scenario, Units, data, violated};
use splitbrain_process::{Host, Process, Program};
use test_support::golden::{pin, pin_panic};

const RECORD: &[u8] = b"record";
const SECOND: Duration = Duration::from_secs(1);
/// The wall clock at the start of a run.
const START: Duration = Duration::from_secs(1_704_067_200);

#[data(Copy, Saved)]
enum Bug {
    /// Repeats a failed `fsync` without writing again.
    RetriesSync,
    /// Appends a record again after a part of it has filled the disk.
    KeepsPartialRecord,
    IgnoresIoError,
    MeasuresWallTime,
    /// The successor waits for the duration of a lease, without a margin for drift.
    TightLease,
    /// A lease ends at a time of day, and the successor's margin covers only drift.
    WallClockLease,
    ExpectsFastSync,
}

#[data(Copy, Saved)]
struct Planted {
    bug: Bug,
    is_repaired: bool,
}

impl Planted {
    /// Runs the program, and returns whether its result is correct.
    fn execute(self, host: &Host<Self>) -> bool {
        let Planted { bug, is_repaired } = self;
        let is_intact = || fs::read("/log").unwrap() == RECORD;
        let start = Instant::now();
        match bug {
            Bug::RetriesSync if host.restarts() > 0 => !fs::exists("/done").unwrap() || is_intact(),
            Bug::RetriesSync => {
                let file = File::create("/log").unwrap();
                let write = || while file.write_all_at(RECORD, 0).is_err() {};
                write();
                while file.sync_all().is_err() {
                    if is_repaired {
                        write();
                    }
                }
                File::create("/done").is_ok() && is_intact()
            }
            Bug::KeepsPartialRecord | Bug::IgnoresIoError => {
                let mut file = File::options().create(true).append(true).open("/log").unwrap();
                while let Err(error) = file.write_all(RECORD) {
                    let is_full = error.kind() == ErrorKind::StorageFull;
                    match bug {
                        Bug::KeepsPartialRecord if !is_repaired => {}
                        Bug::IgnoresIoError if !is_repaired && !is_full => break,
                        _ => file.set_len(0).unwrap(),
                    }
                }
                is_intact()
            }
            Bug::MeasuresWallTime => {
                let wall = SystemTime::now();
                sleep(SECOND / 2);
                if is_repaired { start.elapsed() >= SECOND / 2 } else { wall.elapsed().is_ok() }
            }
            Bug::TightLease | Bug::WallClockLease => {
                let margin = match bug {
                    _ if host.name() == "holder" => Duration::ZERO,
                    _ if is_repaired => SECOND / 2,
                    Bug::TightLease => SECOND / 100,
                    _ => SECOND / 16,
                };
                let mut left = SECOND + margin;
                if bug == Bug::WallClockLease {
                    left = (UNIX_EPOCH + START + left).duration_since(SystemTime::now()).unwrap();
                }
                sleep(left);
                true
            }
            Bug::ExpectsFastSync => {
                File::open("/").unwrap().sync_all().is_ok() && start.elapsed() <= SECOND / 100
            }
        }
    }
}

impl Program for Planted {
    type Input = Nothing;
    type Event = Result<String, String>;

    fn run(self, host: Host<Self>) {
        host.emit(if self.execute(&host) { Ok("right".into()) } else { Err("wrong".into()) });
    }
}

type Setting = fn(&mut Process<Planted>) -> &mut Process<Planted>;

const DISK_ERRORS: Setting = |process| process.disk_errors(2);
const OFFSET: Setting = |process| process.clock_offset(100.ms());
const DRIFT: Setting = |process| process.clock_drift(20_000);
const JUMPS: Setting = |process| process.clock_jumps(1, 5.s());

fn planted(bug: Bug, is_repaired: bool, setting: Setting) -> Scenario<Process<Planted>> {
    let is_lease = matches!(bug, Bug::TightLease | Bug::WallClockLease);
    let hosts: &[_] = if is_lease { &["holder", "successor"] } else { &["a"] };
    let config = SimulationConfig::default().fault_kinds(FaultKinds::NONE).lasts(2.s(), 1.s());
    let mut scenario = crate::scenario(Planted { bug, is_repaired }, hosts).simulation(config);
    setting(&mut scenario.protocol);
    scenario
}

#[track_caller]
fn assert_search_needs(setting: Setting, bug: Bug, faults: Faults) {
    let others: Setting = match bug {
        // It writes no file, so a check with disk errors would be vacuous.
        Bug::MeasuresWallTime => |process| OFFSET(DRIFT(process)),
        _ => |process| JUMPS(OFFSET(DRIFT(process))),
    };
    planted(bug, false, others).faults(faults).explore().assert_holds();
    planted(bug, true, setting).faults(faults).explore().assert_holds();
    let checked = planted(bug, false, setting).faults(faults).explore();
    checked.assert_violates("correct");
    pin(&crate::rendered_steps(&checked));
}

/// Returns whether any of a few runs without the engine's faults has a violation.
fn is_violated_in_a_run(scenario: &Scenario<Process<Planted>>) -> bool {
    let plan = Plan::fault_free(2.s());
    (0..20).any(|run| record(scenario, &plan, (1, run), None).0.violation.is_some())
}

#[test]
fn a_second_fsync_does_not_save_the_data_of_a_failed_one() {
    let faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };
    assert_search_needs(|process| process.disk_errors(1), Bug::RetriesSync, faults);
}

/// Continues after a failed `fsync` or `msync`, with another byte of the same sector.
#[data(Saved)]
struct Rewrite {
    is_mapped: bool,
}

impl Program for Rewrite {
    type Input = Nothing;
    type Event = Result<String, String>;

    fn run(self, host: Host<Self>) {
        if host.restarts() > 0 {
            assert_ne!(fs::read("/log").unwrap_or_default(), b"\0b");
            return host.emit(Ok("intact".into()));
        }
        let file = File::create_new("/log").unwrap();
        for (offset, byte) in [(0, b"a"), (1, b"b")] {
            while file.write_all_at(byte, offset).is_err() {}
            let _ = if self.is_mapped {
                crate::ffi::Mapping::new(&file, 0..1).unwrap().sync(true)
            } else {
                file.sync_all()
            };
        }
    }
}

#[test]
fn recovering_from_a_failed_sync_is_no_violation() {
    let [written, mapped] = [false, true].map(|is_mapped| {
        let mut scenario = crate::scenario(Rewrite { is_mapped }, &["a"]);
        scenario.protocol.disk_errors(1);
        scenario.faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE }).explore()
    });
    written.assert_holds();
    assert!(matches!(mapped.verdict, splitbrain::Verdict::Inconclusive { .. }));
}

#[test]
fn a_write_can_fail_at_once_or_halfway() {
    assert_search_needs(DISK_ERRORS, Bug::IgnoresIoError, Faults::NONE);
    assert_search_needs(DISK_ERRORS, Bug::KeepsPartialRecord, Faults::NONE);
    planted(Bug::KeepsPartialRecord, false, DISK_ERRORS)
        .simulate(2000, 1)
        .assert_violates("correct");
}

#[test]
fn a_trace_shows_a_fault_at_the_first_start() {
    let checked = planted(Bug::IgnoresIoError, false, |process| process.disk_errors(1)).explore();
    let trace = checked.render().expect("a counterexample");
    assert!(trace.steps[0].choices().is_some_and(|choices| choices.contains("EIO")));
}

#[test]
fn only_the_wall_clock_jumps() {
    assert_search_needs(JUMPS, Bug::MeasuresWallTime, Faults::NONE);
    planted(Bug::MeasuresWallTime, false, JUMPS).simulate(2000, 1).assert_violates("correct");
}

#[test]
fn offset_and_drift_break_a_lease_without_a_margin() {
    let exclusive = |_: &Process<Planted>, nodes: &Nodes<Process<Planted>>| {
        let overlaps = nodes[0].state.is_running() && !nodes[1].state.is_running();
        if overlaps { violated("the successor is early") } else { Ok(()) }
    };
    let overlaps = |bug, is_repaired, setting| {
        let invariant = Invariant::nodes("exclusive", "Leases do not overlap.", exclusive);
        is_violated_in_a_run(&planted(bug, is_repaired, setting).invariant(invariant))
    };
    let cases: [(Bug, Setting, Setting); 2] = [
        (Bug::TightLease, DRIFT, |process| DISK_ERRORS(OFFSET(JUMPS(process)))),
        // Jumps are left out, because one at the first start is an offset.
        (Bug::WallClockLease, OFFSET, |process| DISK_ERRORS(DRIFT(process))),
    ];
    for (bug, setting, others) in cases {
        assert!(overlaps(bug, false, setting), "{bug:?}");
        assert!(!overlaps(bug, true, setting), "{bug:?}");
        assert!(!overlaps(bug, false, others), "{bug:?}");
    }
}

#[test]
fn disk_latency_bounds_fsync() {
    let is_slow =
        |setting: Setting| is_violated_in_a_run(&planted(Bug::ExpectsFastSync, false, setting));
    assert!(is_slow(|process| process));
    assert!(!is_slow(|process| process.disk_latency(10.ms())));
}

#[test]
fn bad_settings_are_refused() {
    let settings: [Setting; 5] = [
        |process| process.sector_size(0),
        |process| process.disk_latency(0.ms()),
        |process| process.clock_offset(400_000_000.s()),
        |process| process.clock_drift(500_001),
        |process| process.clock_jumps(2, 200_000_000.s()),
    ];
    for setting in settings {
        pin_panic(|| planted(Bug::TightLease, true, setting));
    }
}
