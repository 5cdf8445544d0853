//! A failure is inconclusive if the simulator may have caused it, and only then.

use libc::{SIGABRT, SIGSEGV};
use splitbrain::invariants::interrupt::Interrupt;
use splitbrain::{NodeId, RawNode};
use splitbrain_process::executable::{Command, Failure};
use splitbrain_process::{Output, Process, Timer};
use tempfile::{TempDir, tempdir};
use test_support::golden::pin;

use super::{Piped, on_linux, python, run};

/// The program `fails.c`, beside a file that it cannot see.
struct Fails(TempDir);

impl Fails {
    fn new() -> Fails {
        let root = tempdir().unwrap();
        on_linux(root.path(), r#"touch hidden; mkdir app; cc "$NODES/fails.c" -o app/fails"#);
        Fails(root)
    }

    fn command(&self, actions: &str) -> Command {
        let hidden = self.0.path().join("hidden");
        let actions =
            actions.split(' ').map(|action| action.replace("hidden", hidden.to_str().unwrap()));
        Command::new("./fails").args(actions).folder(self.0.path().join("app"))
    }

    fn run(&self, actions: &str) -> Result<Option<Failure>, String> {
        run(self.command(actions), &["xx"]).map(failure)
    }

    /// Gives `input` to the first process, kills it, and returns the end of the second.
    fn restart(&self, actions: &str, input: &str) -> Result<Option<Failure>, String> {
        let process = Process::new(Piped(self.command(actions).resolve().unwrap()), &["a"]);
        Interrupt::when(|| None).run(|| {
            let mut node = RawNode::new(process, NodeId(0), 1);
            node.on_input(String::new());
            node.on_input(input.into());
            node.restart();
            node.on_timeout(Timer::Boot);
            failure(node.on_input(String::new()).events)
        })
    }
}

fn failure(outputs: Vec<Output<Result<String, Failure>>>) -> Option<Failure> {
    outputs.into_iter().find_map(|output| match output {
        Output::Event(event) => event.err(),
        Output::Log(_) => None,
    })
}

#[test]
fn a_failure_at_the_start_or_right_after_a_refusal_is_inconclusive() {
    let fails = Fails::new();
    for actions in [
        "reserve complain work sleep",
        "hint abort",
        "netlink work",
        "/proc/zoneinfo abort",
        "read aio complain",
        "read prctl setuid complain",
        "read pkey complain",
        "read fork aio fault",
    ] {
        pin(&fails.run(actions).expect_err(actions));
    }
    assert!(fails.run("read hidden").unwrap_err().contains("hidden, which this machine has"));
    pin(&fails.restart("restart load aio", "x").unwrap_err());
}

#[test]
fn a_harmless_probe_does_not_hide_a_failure() {
    let fails = Fails::new();
    let exit = Ok(Some(Failure::Code(1)));
    for actions in [
        "hidden aio netlink complain read",
        "aio read aio",
        "read aio sleep",
        "read aio work",
        "resolve pkey /sys/fs/cgroup/cpu.max /proc/1/stat /proc/no-such-file",
        "commit",
        "setuid",
    ] {
        assert_eq!(fails.run(actions), exit, "{actions}");
    }
    assert_eq!(fails.run("read handle abort"), Ok(Some(Failure::Signal(SIGABRT))));
    assert_eq!(fails.restart("hidden aio restart load", ""), exit);
    assert_eq!(fails.restart("hidden aio restart", "x"), exit);
    assert_eq!(
        run(python("import shutil, ssl; shutil.copy2(ssl.__file__, '/a'); assert False"), &[])
            .map(failure),
        exit
    );
}

#[test]
fn the_crash_of_a_child_is_a_failure_unless_another_process_caused_it() {
    let fails = Fails::new();
    assert_eq!(fails.run("fork fault"), Ok(Some(Failure::ChildSignal(SIGSEGV))));
    assert_eq!(fails.run("fork fork abort"), Ok(Some(Failure::ChildSignal(SIGABRT))));
    assert_eq!(fails.run("fork"), Ok(None));
    assert_eq!(fails.run("idle-child abort-child"), Ok(None));
}
