//! What a process finds around it: arguments, ids, mounts, the monotonic clock and its allocator.

use std::fs::{self, File};
use std::hint::black_box;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::Barrier;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::thread::{scope, sleep, spawn};
use std::time::Duration;

use rustix::fs::{Mode, OFlags};
use splitbrain::{Faults, Goal, Nothing, Scenario, Verdict, data};
use splitbrain_process::{Host, Output, Process, Program};
use test_support::golden::{first_clause, pin};

use crate::ffi;

#[data(Copy, Saved)]
enum Case {
    LikeLinux,
    Fixed,
    Upgrade,
    Arguments(usize),
    StoredUptime,
    AllocatorReadsClock,
    AllocatorMakesCall,
}

/// Asserts what holds both in a node and on the real kernel.
fn assert_like_linux(root: &Path) {
    const ROUND_UP: i32 = 0x800;
    fs::create_dir(root.join("removed")).unwrap();
    let directory = File::open(root.join("removed")).unwrap();
    fs::remove_dir(root.join("removed")).unwrap();
    let created = rustix::fs::openat(&directory, "file", OFlags::CREATE, Mode::RUSR);
    assert_eq!(created.unwrap_err(), rustix::io::Errno::NOENT);

    assert_eq!(rustix::fs::statfs(root.join("removed")).err(), Some(rustix::io::Errno::NOENT));
    let disk = rustix::fs::fstatfs(File::open(root).unwrap()).unwrap();
    assert!(disk.f_bsize > 0 && disk.f_namelen > 0 && disk.f_bavail <= disk.f_blocks);

    let info = ffi::system_info();
    assert!(info.uptime > 0 && info.mem_unit == 1 && (1..info.totalram).contains(&info.freeram));

    let barrier = Barrier::new(2);
    scope(|scope| {
        for mode in [ROUND_UP, 0] {
            let barrier = &barrier;
            scope.spawn(move || {
                assert_eq!(ffi::replace_rounding_mode(mode), 0);
                barrier.wait();
                assert_eq!(ffi::replace_rounding_mode(0), mode);
            });
        }
    });
}

fn read_clock_without_reentry() {
    static IS_ALLOCATING: AtomicBool = AtomicBool::new(false);
    if IS_ALLOCATING.swap(true, SeqCst) {
        std::process::abort();
    }
    ffi::monotonic_time();
    IS_ALLOCATING.store(false, SeqCst);
}

impl Program for Case {
    type Input = Nothing;
    type Event = Result<String, String>;

    fn run(self, host: Host<Self>) {
        const MAX_REAL_PID: i32 = 1 << 22;
        match self {
            Case::LikeLinux => assert_like_linux(Path::new("/tmp")),
            Case::Fixed => {
                assert!(spawn(ffi::thread_id).join().unwrap() > MAX_REAL_PID);
                File::create("/tmp/a").unwrap().metadata().unwrap().created().unwrap();
                for result in [fs::hard_link("/tmp/a", "/a"), fs::rename("/tmp/a", "/a")] {
                    assert_eq!(result.unwrap_err().kind(), ErrorKind::CrossesDevices);
                }
            }
            Case::Upgrade => host.emit(Ok(Vec::from_iter(std::env::args().skip(1)).join(" "))),
            Case::Arguments(count) => assert_eq!(std::env::args().count(), 1 + count),
            Case::StoredUptime => {
                let now = || ffi::monotonic_time().as_secs().to_be_bytes();
                if fs::read("/time").is_ok_and(|stored| stored[..] > now()[..]) {
                    host.emit(Err("the clock went back".into()));
                }
                sleep(Duration::from_secs(1));
                fs::write("/time", now()).unwrap();
            }
            Case::AllocatorReadsClock => {
                ffi::ALLOCATION_HOOK.set(read_clock_without_reentry).unwrap();
                spawn(|| black_box(Box::new(0)));
                (0..110_000).for_each(|number| drop(black_box(Box::new(number))));
            }
            Case::AllocatorMakesCall => ffi::ALLOCATION_HOOK.set(|| _ = ffi::thread_id()).unwrap(),
        }
        host.emit(Ok("done".into()));
    }

    fn arguments(&self, host: &Host<Self>) -> Vec<String> {
        match self {
            Case::Upgrade => vec![host.name().into(), format!("--version={}", host.restarts())],
            Case::Arguments(count) => vec![String::new(); *count],
            _ => Vec::new(),
        }
    }
}

const ONE_CRASH: Faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };

fn case(case: Case) -> Scenario<Process<Case>> {
    crate::scenario(case, &["a"])
}

#[track_caller]
fn pin_inconclusive(program: Case) {
    let verdict = case(program).explore().verdict;
    let Verdict::Inconclusive { why, .. } = verdict else { panic!("{verdict}") };
    pin(&first_clause(&why));
}

#[test]
fn removed_directories_statistics_and_rounding_modes_are_as_on_linux() {
    assert_like_linux(tempfile::tempdir().unwrap().path());
    case(Case::LikeLinux).explore().assert_holds();
}

#[test]
fn thread_ids_birth_times_and_mounts_do_not_depend_on_the_machine() {
    case(Case::Fixed).explore().assert_holds();
}

#[test]
fn arguments_can_change_with_a_restart() {
    let upgraded = Goal::event("upgraded", "The new version runs.", |output| {
        *output == Output::Event(Ok("a --version=1".into()))
    });
    case(Case::Upgrade).faults(ONE_CRASH).goal(upgraded).explore().assert_holds();
    case(Case::Arguments(0)).explore().assert_holds();
    case(Case::Arguments(256)).explore().assert_holds();
    pin_inconclusive(Case::Arguments(257));
}

#[test]
fn a_power_failure_restarts_the_monotonic_clock() {
    let checked = case(Case::StoredUptime).faults(ONE_CRASH).explore();
    checked.assert_violates("correct");
    pin(&crate::rendered_steps(&checked));
}

#[test]
fn the_kernel_does_not_reenter_an_allocator() {
    case(Case::AllocatorReadsClock).explore().assert_holds();
    pin_inconclusive(Case::AllocatorMakesCall);
}
