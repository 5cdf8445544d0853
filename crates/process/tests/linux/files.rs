//! Files and descriptors.

use std::fs;
use std::path::Path;

use splitbrain::{Faults, Goal, Nothing, data};
use splitbrain_process::executable::Command;
use splitbrain_process::{Executable, Host, Process, Program};
use tempfile::tempdir;
use test_support::deadline::TimedCommand;

use crate::{compare, compile, simulate};

#[test]
fn pipes_and_transfers() {
    compare("pipes");
}

#[test]
fn contents_attributes_and_names() {
    compare("paths");
}

#[test]
fn locks_between_processes() {
    compare("locks");
}

#[test]
fn inotify() {
    compare("inotify");
}

#[test]
fn proc_and_dev() {
    compare("proc");
}

fn shell(script: &str) -> Command {
    Command::new("sh").args(["-c", script])
}

fn real_shell(folder: &Path, script: &str) -> Vec<String> {
    let output =
        std::process::Command::new("sh").args(["-c", script]).current_dir(folder).output_in_time();
    String::from_utf8(output.unwrap().stdout).unwrap().lines().map(String::from).collect()
}

#[test]
fn real_paths_are_removed_and_renamed_only_in_the_host() {
    let folder = tempdir().unwrap();
    real_shell(folder.path(), "mkdir -p a/b c/d e; echo 1 >a/b/f; echo 2 >g; echo 3 >c/d/h");
    let state = || real_shell(folder.path(), "find . -printf '%p %C@\n'");
    let before = state();
    let script = "exec 3<g; rm g; cat <&3; rmdir a || mv -T c a || echo full; mv -T a e; mkdir a
        rm -r c; mkfifo c; cat e/b/f; find . -printf '%p %y\n' | LC_ALL=C sort";
    let simulated = simulate(shell(script).folder(folder.path())).unwrap();
    assert_eq!(state(), before);
    assert_eq!(simulated, real_shell(folder.path(), script));
}

#[test]
fn locks_attributes_fifos_and_processes_of_the_test_are_not_reached() {
    let folder = tempdir().unwrap();
    real_shell(folder.path(), "echo old >file; mkfifo fifo");
    let file = fs::File::open(folder.path().join("file")).unwrap();
    file.lock().unwrap();
    let state = || real_shell(folder.path(), "find . -printf '%p %C@\n'; cat file");
    let before = state();
    let script = "import fcntl, os
fd = os.open('file', os.O_RDONLY)
fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
os.setxattr(fd, 'user.a', b'1')
os.copy_file_range(fd, os.open(f'/proc/self/fd/{fd}', os.O_WRONLY), 1, 0, 1)
os.mkfifo('fifo')
print(os.read(fd, 3), [int(id) - os.getpid() for id in os.listdir('/proc') if id.isdigit()])";
    let command = Command::new("python3").args(["-S", "-c", script]).folder(folder.path());
    assert_eq!(simulate(command).unwrap(), ["b'ood' [0]"]);
    assert_eq!(state(), before);
}

/// The programs of the first start and of the second.
#[data(Saved)]
struct Restarted([Executable; 2]);

impl Program for Restarted {
    type Input = Nothing;
    type Event = Nothing;

    fn run(self, host: Host<Self>) {
        let program = &self.0[host.restarts() as usize];
        host.exec(program)
    }
}

#[test]
fn a_change_survives_a_power_failure_only_after_the_right_sync() {
    let folder = compile("durability");
    real_shell(folder.path(), "echo a >a; echo b >b; echo n >commit");
    let explore = |change, sync| {
        let check = Command::new("./program").arg(change).folder(folder.path());
        let programs = [check.clone().arg(sync), check].map(|command| command.resolve().unwrap());
        Process::scenario(&format!("{change}, {sync}"), Restarted(programs), &["a"])
            .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
            .goal(Goal::event("checked", "The second start finds the commit.", |_| true))
            .explore()
    };
    for (change, enough, too_little) in [
        ("write", "flag", "range"),
        ("direct", "syncfs", "other"),
        ("punch", "fdatasync", "empty"),
        ("xattr", "fsync", "fdatasync"),
        ("remove", "sync", "fsync"),
        ("exchange", "directory", "fsync"),
    ] {
        explore(change, enough).assert_holds();
        explore(change, too_little).assert_violates("no-panic");
    }
}
