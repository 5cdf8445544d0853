//! What differs between systems and test runners: limits, terminals and shells.

use std::process::Command;

use splitbrain::internal::memory;
use splitbrain::testing::{self};
use splitbrain::{Invariant, NodeId, Nothing, Outbox, Protocol, Scenario, Verdict, data, violated};
use test_support::child::{in_child, in_limited_child};
use test_support::deadline::TimedCommand;
use test_support::files::{read_text, with_extension};
use test_support::golden::{line_with, panic_message};

/// A draft that needs too much memory.
#[data(Copy, Saved, Named)]
enum Growing {
    /// Each node appends the log that it receives to its own, and returns the result.
    Echo,
    #[cfg(false)]
    Disabled,
    /// One node keeps the order in which it has heard from the others, in entries of 4 KiB.
    #[cfg(test)]
    Journal,
}

impl Protocol for Growing {
    type State = Vec<u8>;
    type Message = Vec<u8>;
    type Timer = Nothing;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Vec<u8> {
        let me = out.me().index() as u8;
        let messages = if *self == Growing::Echo { 1 } else { 6 };
        if me > 0 {
            (0..messages).for_each(|number| out.send(NodeId(0), vec![10 * me + number]));
        }
        Vec::new()
    }

    fn on_message(
        &self,
        log: &mut Vec<u8>,
        from: NodeId,
        entries: Vec<u8>,
        out: &mut Outbox<Self>,
    ) {
        if *self == Growing::Echo {
            log.extend_from_slice(&entries);
            out.send(from, log.clone());
        } else {
            log.extend_from_slice(&entries.repeat(4_096));
        }
    }
}

/// Returns a scenario whose logs may have `MAX` bytes. All its texts have control characters.
fn scenario<const MAX: usize>(draft: Growing) -> Scenario<Growing> {
    let short = Invariant::<Growing>::node("short\x07", "No log is \x1b[5mlong.", |_, _, node| {
        if node.state.len() > MAX { violated("\x1b[2Jtoo\rlong") } else { Ok(()) }
    });
    let nodes = if draft == Growing::Echo { 2 } else { 3 };
    Scenario::new("a \x1b[1mlog", draft, nodes).invariant(short)
}

#[test]
fn a_disabled_variant_has_no_name() {
    assert_eq!(Growing::ALL.map(Growing::name), ["echo", "journal"]);
    assert_eq!(Growing::named("disabled"), None);
}

#[test]
fn the_processes_of_nextest_share_the_memory_and_the_cores() {
    let limits = |is_nextest: bool, processes| {
        let work = || panic!("\nlimits {} {}", memory::allowed().unwrap(), memory::cores());
        let variables = [("NEXTEST_TEST_THREADS", processes), ("NEXTEST", "1")];
        let variables = &variables[..if is_nextest { 2 } else { 1 }];
        let (_, printed) = in_limited_child("-c 0", variables, work)?;
        let numbers = line_with(&printed, "limits ").split(' ').skip(1);
        Some(Vec::from_iter(numbers.map(|number| number.parse::<u64>().unwrap())))
    };
    let (Some(alone), Some(shared)) = (limits(true, "1"), limits(true, "1024")) else { return };
    // Each limit includes what its process already uses.
    assert!(
        shared[0] < alone[0] / 1_024 + (100 << 20) && shared[0] < alone[0],
        "{alone:?} {shared:?}"
    );
    assert_eq!(shared[1], 1);

    // An older nextest does not give the number, and by default starts a process for each core.
    assert_eq!(limits(true, "").unwrap()[1], 1);

    // Outside nextest, the variable is only a setting that the user has exported.
    let exported = limits(false, "1024").unwrap();
    assert!(exported[0] > alone[0] / 4 && exported[1] == alone[1], "{alone:?} {exported:?}");
}

#[test]
#[ignore = "slow"]
fn a_draft_that_keeps_growing_ends_at_the_default_memory_limit() {
    // The share of this many processes is about 200 MiB.
    let processes = (memory::allowed().unwrap() >> 20).div_ceil(200).to_string();
    let work = || {
        for draft in Growing::ALL {
            let verdict = scenario::<{ usize::MAX }>(draft).check().verdict;
            assert!(matches!(verdict, Verdict::Inconclusive { .. }), "{draft:?}: {verdict}");
            line_with(&verdict.to_string(), "out of memory");
        }
    };
    let variables = [("NEXTEST", "1"), ("NEXTEST_TEST_THREADS", &*processes)];
    let Some((code, printed)) = in_limited_child("-c 0", &variables, work) else { return };
    assert_eq!(code, Some(0), "{printed}");
}

/// Runs a command line in the default shell of this system.
fn run_in_shell(line: &str) {
    let mut shell = Command::new(if cfg!(windows) { "cmd" } else { "sh" });
    #[cfg(windows)]
    std::os::windows::process::CommandExt::raw_arg(shell.arg("/C"), line);
    #[cfg(not(windows))]
    shell.args(["-c", line]);
    assert!(shell.status_in_time().unwrap().success(), "{line}");
}

#[test]
fn a_failure_has_no_control_characters_and_its_command_keeps_it() {
    let package = tempfile::Builder::new().prefix("My Models").tempdir().unwrap();
    let found = package.path().join("found");
    let work = || {
        let scenario = scenario::<1>(Growing::Echo);
        let message = panic_message(|| scenario.explore().assert_holds());
        let listing =
            read_text(&with_extension(std::env::var("SPLITBRAIN_FOUND").unwrap(), "txt")[0]);
        for text in [&message, &listing] {
            assert!(text.chars().all(|ch| ch == '\n' || !ch.is_control()), "{text:?}");
            line_with(text, r"\u{1b}[2Jtoo");
        }

        run_in_shell(line_with(&message, "keep it:").trim_start_matches("keep it:").trim());
        let package = std::env::var("CARGO_MANIFEST_DIR").unwrap();
        testing::assert_reproduces(package + "/counterexamples", &[scenario]);
    };
    let variables = [
        ("CARGO_MANIFEST_DIR", package.path().to_str().unwrap()),
        ("SPLITBRAIN_FOUND", found.to_str().unwrap()),
    ];
    let Some((code, printed)) = in_child(&variables, work) else { return };
    assert_eq!(code, Some(0), "{printed}");
}
