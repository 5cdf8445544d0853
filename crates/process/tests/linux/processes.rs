//! Processes, signals, timers and the arguments of calls.

use std::process::{Command, Stdio};

use test_support::deadline::TimedChild;

use crate::{compare, in_host, simulate};

#[test]
fn bad_and_overlapping_pointers_behave_as_on_linux() {
    compare("pointers");
}

#[test]
fn groups_stops_and_waits_behave_as_on_linux() {
    compare("groups");
}

#[test]
fn queued_signals_and_timers_behave_as_on_linux() {
    compare("signals");
}

#[test]
fn a_signal_goes_to_the_thread_that_linux_chooses() {
    compare("signal_threads");
}

#[test]
fn priorities_limits_and_credentials_behave_as_on_linux() {
    compare("tasks");
}

#[test]
fn timeout_ends_its_command_and_that_commands_children() {
    let script = "(timeout 1 sh -c '(sleep 5; echo late) & sleep 5'; echo $?) | cat";
    let command = splitbrain_process::executable::Command::new("sh").args(["-c", script]);
    assert_eq!(simulate(command).unwrap(), ["124"]);
}

#[test]
fn a_host_reaches_no_real_process() {
    use std::os::unix::process::CommandExt;
    let mut cat = Command::new("cat").stdin(Stdio::piped()).process_group(0).spawn().unwrap();
    let lines = in_host("real_process", &[&cat.id().to_string()]).unwrap();
    // By chance, the host may have the same pid.
    assert!(
        lines == ["same pid"]
            || lines.len() == 10 && lines.iter().all(|line| line.ends_with("No such process")),
        "{lines:#?}"
    );
    assert!(cat.wait_in_time().unwrap().success());
}

#[test]
fn one_attempt_names_all_unsupported_calls_whatever_follows() {
    let folder = crate::compile("unsupported");
    for end in ["exit", "abort", "pause", "tick", "overflow"] {
        let command = splitbrain_process::executable::Command::new("./program").arg(end);
        let why = simulate(command.folder(folder.path())).unwrap_err();
        let list = "3 things that are not simulated: the system call `sysfs`, the `ioctl` request \
                    `SIOCGARP`, the system call `ustat`;";
        assert!(why.contains(list), "{end}: {why}");
    }
}

#[test]
fn every_new_descriptor_obeys_the_limit() {
    compare("descriptor_limit");
}

#[test]
fn dotnet_can_measure_the_speed_of_the_processor() {
    compare("calibration");
}

#[test]
fn a_woken_thread_can_run_first() {
    let folder = crate::compile("overtaking");
    for (seed, expected) in [(0, "in order"), (4, "overtaken")] {
        let command = crate::Command::new("./program").folder(folder.path());
        assert_eq!(crate::simulate_with_seed(command, seed).unwrap(), [expected]);
    }
}
