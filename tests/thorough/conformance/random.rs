//! Compares `check_log` with `World` on random protocols. It never refutes the log of a run, it
//! reports a violation only if that run has it, and the run that it finds writes the log and
//! satisfies the invariants.

use std::cell::Cell;

use proptest::prelude::*;
use proptest::sample::{Index, subsequence};
use proptest::test_runner::{TestCaseResult, TestRunner};
use serde_json::Value;
use splitbrain::conformance::{Handlers, Log, LogReport, generate_tests, log_of};
use splitbrain::counterexample::Counterexample;
use splitbrain::engine::{Replay, replay, walk};
use splitbrain::{Scenario, Step, Verdict};
use test_support::effort;
use test_support::protocols::table::{Table, scenarios};

use super::{by_node, lines_of, reduced, text_of};

const ALL: [&str; 7] = ["receive", "timeout", "input", "send", "event", "state", "clock"];

/// A random run of a random protocol.
#[derive(Debug)]
struct RandomRun {
    scenario: Scenario<Table>,
    run: Vec<Step<Table>>,
    log: String,
}

/// Walks of up to `steps` steps. Timers have no budget in long ones, so that they last.
fn walks(steps: impl Strategy<Value = usize>) -> impl Strategy<Value = RandomRun> {
    let sample = (scenarios(), any::<u64>(), steps).prop_map(|(mut scenario, seed, steps)| {
        if steps > SHORT {
            scenario.timers.clear();
        }
        let run = walk(&scenario, (seed, 0), steps);
        RandomRun { log: log_of(&scenario, &run).expect("a run"), scenario, run }
    });
    sample.prop_filter("a step after the starts", |sample| {
        sample.log.contains(r#""timeout""#) || sample.log.contains(r#""input""#)
    })
}

const SHORT: usize = 14;
const LONG: usize = 200;

fn any_walks() -> impl Strategy<Value = RandomRun> {
    walks(prop_oneof![5 => Just(SHORT), 1 => Just(LONG)])
}

/// Removes the lines of messages that are never received and whose sender crashes right after them.
fn with_crash_losses(mut lines: Vec<Value>) -> Vec<Value> {
    for index in (0..lines.len()).rev() {
        let (line, later) = (&lines[index], &lines[index + 1..]);
        let Some(message) = line.get("send") else { continue };
        let is_received = later.iter().any(|other| {
            (&other["node"], &other["from"], &other["receive"])
                == (&line["to"], &line["node"], message)
        });
        let mut own = later.iter().filter(|other| other["node"] == line["node"]);
        let next = own.find(|other| other.get("send").or(other.get("event")).is_none());
        if !is_received && next.is_none_or(|other| other.get("life").is_some()) {
            lines.remove(index);
        }
    }
    lines
}

/// Returns a configuration with `full` cases if `TEST_SIZE` is `deep`, and otherwise a fifth of them.
fn config(full: u32) -> ProptestConfig {
    let cases = effort::cases(if effort::deep() { full } else { full / 5 });
    let defaults = ProptestConfig::default();
    ProptestConfig {
        cases,
        max_global_rejects: cases * 100,
        max_local_rejects: cases * 100,
        failure_persistence: None,
        ..defaults
    }
}

fn checked(scenario: &Scenario<Table>, lines: &[Value]) -> LogReport {
    scenario.check_log(&Log::new("log", text_of(lines)).effort(5_000))
}

/// The walk explains its log, so the log must not be refuted, and any reported violation must occur
/// in the walk.
fn assert_sound(sample: &RandomRun, checked: &LogReport) -> TestCaseResult {
    let Verdict::Violated { invariant, .. } = &checked.verdict else { return Ok(()) };
    let replayed = replay(&sample.scenario, &sample.run, Some(invariant));
    prop_assert!(matches!(replayed, Replay::Breaks { .. }), "{checked}\n{}", sample.log);
    Ok(())
}

/// Checks that the run replays on `World` and that each node writes these lines in it. A line with
/// only a state is not a step, and a crash may undo a step.
fn assert_run_writes(
    scenario: &Scenario<Table>,
    checked: &LogReport,
    lines: &[Value],
    kept: &[&str],
) -> TestCaseResult {
    let is_excused = |note: &String| {
        note.contains("undone")
            || note.contains("an assumption")
                && (note.contains("slowest")
                    || note.contains("held back")
                    || note.contains("offered"))
    };
    if checked.notes.iter().any(is_excused) {
        return Ok(());
    }
    prop_assert!(checked.notes.iter().all(|note| note.contains("lacks lines")), "{checked}");
    let run = Counterexample::<Table>::parse(&checked.run, "run").expect("a file").steps;
    prop_assert_eq!(replay(scenario, &run, None), Replay::RanToEnd, "{}", checked);
    let mut written = reduced(&log_of(scenario, &run).expect("a run"), kept);
    let is_step = |line: &&Value| ALL[..5].iter().any(|verb| line.get(verb).is_some());
    for line in lines.iter().filter(is_step) {
        let index = written.iter().position(|own| own == line);
        // A node skips an input that it does not accept.
        prop_assert!(
            index.is_some() || line.get("input").is_some(),
            "{line} is not written\n{checked}"
        );
        index.map(|index| written.remove(index));
    }
    Ok(())
}

/// Changes one message, timer, input or event of a log.
fn change(lines: &mut [Value], index: Index) -> TestCaseResult {
    let mut values: Vec<&mut Value> = lines
        .iter_mut()
        .flat_map(|line| line.as_object_mut().expect("an object"))
        .filter(|(name, _)| ALL[..5].contains(&name.as_str()))
        .map(|(_, value)| value)
        .collect();
    prop_assume!(!values.is_empty());
    let value = index.get_mut(&mut values);
    **value = Value::from((value.as_u64().expect("a number") + 1) % 3);
    Ok(())
}

/// Validates a complete log and, if it conforms, checks the run that was found.
fn check_full_log(sample: &RandomRun, lines: &[Value]) -> Result<LogReport, TestCaseError> {
    let log = Log::new("log", text_of(lines)).always("all").effort(20_000);
    let checked = sample.scenario.check_log(&log);
    if checked.verdict.holds() {
        assert_run_writes(&sample.scenario, &checked, lines, &ALL)?;
    }
    Ok(checked)
}

/// Asserts that nine in ten random cases are decided, and that they end with each of the exit codes
/// `expected`.
fn assert_decided<T: std::fmt::Debug>(
    cases: impl Strategy<Value = T>,
    expected: &[u8],
    check: impl Fn(T) -> Result<LogReport, TestCaseError>,
) {
    let by_code: [Cell<u32>; 5] = Default::default();
    let counted = TestRunner::new(config(300)).run(&cases, |case| {
        let checked = check(case)?;
        // A log that both a violating and a harmless run explain cannot be decided.
        let is_open = checked.to_string().contains("another run explains the log and does not");
        let count = &by_code[usize::from(checked.verdict.exit_code())];
        count.set(count.get() + u32::from(!is_open));
        Ok(())
    });
    counted.unwrap_or_else(|failure| panic!("{failure}"));
    let by_code = by_code.map(Cell::into_inner);
    println!("logs by exit code: {by_code:?}");
    assert!(10 * (by_code[0] + by_code[1]) >= 9 * by_code.iter().sum::<u32>(), "{by_code:?}");
    assert!(expected.iter().all(|code| by_code[usize::from(*code)] > 0), "{by_code:?}");
}

fn complete_logs_are_decided(walks: impl Strategy<Value = RandomRun>) {
    assert_decided((walks, any::<bool>()), &[0, 1], |(mut sample, grouped)| {
        let lines = if grouped { by_node(lines_of(&sample.log)) } else { lines_of(&sample.log) };
        let checked = check_full_log(&sample, &lines)?;
        prop_assert_eq!(checked.explained, lines.len(), "{}\n{}", checked, sample.log);
        assert_sound(&sample, &checked)?;
        if checked.verdict.exit_code() != 3 {
            return Ok(checked);
        }
        // Even a complete log does not say when a message was lost, which two of the invariants can
        // see.
        sample
            .scenario
            .invariants
            .retain(|invariant| !["world", "quiet"].contains(&invariant.name));
        let checked = check_full_log(&sample, &lines)?;
        assert_sound(&sample, &checked)?;
        Ok(checked)
    });
}

#[test]
fn the_complete_log_of_a_run_conforms_in_any_order() {
    complete_logs_are_decided(walks(Just(SHORT)));
}

#[test]
fn the_complete_log_of_a_long_run_conforms_in_any_order() {
    let is_long = |sample: &RandomRun| sample.run.len() >= LONG;
    complete_logs_are_decided(walks(Just(LONG)).prop_filter("a walk that lasts", is_long));
}

#[test]
fn a_changed_complete_log_is_decided() {
    let refuted = Cell::new(0);
    assert_decided((any_walks(), any::<Index>()), &[1], |(sample, index)| {
        let mut lines = lines_of(&sample.log);
        change(&mut lines, index)?;
        let checked = check_full_log(&sample, &lines)?;
        let has_no_run = matches!(&checked.verdict, splitbrain::Verdict::Violated { invariant, .. } if invariant == LogReport::NO_RUN);
        refuted.set(refuted.get() + u32::from(has_no_run));
        Ok(checked)
    });
    assert!(2 * refuted.get() > config(300).cases, "{refuted:?}");
}

proptest! {
    #![proptest_config(config(600))]

    #[test]
    fn a_partial_log_is_never_refuted(
        walked in any_walks(), kept in subsequence(&ALL[..], 1..7), apart: bool,
    ) {
        let lines = reduced(&walked.log, &kept);
        let lines = if apart { by_node(lines) } else { lines };
        let report = checked(&walked.scenario, &lines);
        assert_sound(&walked, &report)?;
        if report.verdict.holds() {
            assert_run_writes(&walked.scenario, &report, &lines, &kept)?;
        }
    }

    #[test]
    fn lines_that_name_no_value_are_never_refuted(
        walked in any_walks(), apart: bool, dies: bool, peers: bool,
    ) {
        let lines = lines_of(&walked.log);
        let lines = if dies { with_crash_losses(lines) } else { lines };
        let mut lines = if apart { by_node(lines) } else { lines };
        for line in &mut lines {
            let fields = line.as_object_mut().expect("an object");
            fields.retain(|name, _| peers || !["from", "to"].contains(&name.as_str()));
            for verb in ["receive", "timeout", "send"] {
                line.get_mut(verb).into_iter().for_each(|value| *value = Value::Bool(true));
            }
        }
        let report = checked(&walked.scenario, &lines);
        // A message that never left its node is in no mailbox, unlike in the walk.
        let reads_messages = matches!(
            &report.verdict,
            Verdict::Violated { invariant, .. } if invariant == "world" || invariant == "quiet"
        );
        if !(dies && reads_messages) {
            assert_sound(&walked, &report)?;
        }
    }

    #[test]
    fn a_changed_log_conforms_only_to_a_run_that_writes_it(
        walked in any_walks(), kept in subsequence(&ALL[..], 3..=7), index: Index,
    ) {
        let mut lines = reduced(&walked.log, &kept);
        change(&mut lines, index)?;
        let report = checked(&walked.scenario, &lines);
        if report.verdict.holds() {
            assert_run_writes(&walked.scenario, &report, &lines, &kept)?;
        }
    }
}

proptest! {
    #![proptest_config(config(60))]

    #[test]
    fn a_protocol_passes_the_tests_generated_from_it(scenario in scenarios()) {
        let generated = generate_tests(std::slice::from_ref(&scenario), 200, &mut |_, _| None);
        let suite = generated.expect("a valid scenario").suite;
        prop_assume!(!suite.tests.is_empty());
        // A random protocol need not reach its goals, which `assert_passes` would require.
        let divergences = suite.replay(|test| Handlers::new(scenario.protocol.clone(), test.nodes));
        prop_assert_eq!(divergences, []);
    }
}
