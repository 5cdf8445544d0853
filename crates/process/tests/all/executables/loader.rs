//! Programs run as on Linux, and their streams and ends reach the test.

use splitbrain::{Goal, To, Units};
use splitbrain_process::Output::{Event, Log};
use splitbrain_process::Process;
use splitbrain_process::executable::{Command, Failure};
use tempfile::tempdir;
use test_support::golden::pin;

use super::{Piped, on_linux, python, run, run_within, shell, stdout};

#[test]
fn processes_signals_and_memory_behave_as_on_linux() {
    for flags in ["-pie", "-no-pie", "-static"] {
        let folder = tempdir().unwrap();
        let script = format!(r#"cc -pthread {flags} "$NODES/calls.c"; ./a.out"#);
        let expected = on_linux(folder.path(), &script);
        assert_eq!(stdout(Command::new("./a.out").folder(folder.path())), expected, "{flags}");
    }
}

#[test]
fn only_a_newline_or_the_exit_ends_a_line_of_stdout() {
    let script = "printf 'got '; echo waiting >&2; read word; echo $word; printf last; exit 3";
    let line = |text: &str| Event(Ok(text.to_string()));
    assert_eq!(
        run(shell(script), &["o", "ne\n"]).unwrap(),
        [Log("waiting".into()), line("got one"), line("last"), Event(Err(Failure::Code(3)))]
    );
}

#[test]
fn output_is_bounded() {
    assert_eq!(stdout(python("print('x' * 2**24)"))[0].len(), 16 << 20);
    for command in [python("print('x' * (2**24 + 1))"), shell("yes"), shell("yes >&2")] {
        pin(&run(command, &[]).unwrap_err());
    }
}

#[test]
fn a_fault_is_a_failure() {
    let outputs = run(python("import ctypes; ctypes.string_at(8)"), &[]).unwrap();
    assert_eq!(outputs, [Event(Err(Failure::Signal(libc::SIGSEGV)))]);
}

#[test]
fn what_is_not_simulated_is_inconclusive() {
    pin(&run_within(2, shell("while :; do :; done"), &[]).unwrap_err());
    for script in ["sleep 9 &", "no-such-program 2>/dev/null", "ulimit -v 100000"] {
        pin(&run(shell(script), &[]).unwrap_err());
    }
}

#[test]
fn sigterm_interrupts_a_call_and_runs_the_handler() {
    let command = shell("trap 'echo stopping; exit 143' TERM; read never");
    let mut scenario = Process::scenario("stop", Piped(command.resolve().unwrap()), &["a"])
        .client([(To::Any, String::new())])
        .goal(Goal::event("handled", "The handler runs.", |output| matches!(output, Event(Ok(_)))));
    scenario.protocol.sigterm(&["a"], 1.s(), 1.s());
    scenario.explore().assert_holds();
}
