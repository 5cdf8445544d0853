//! Solutions that do more than use their arguments: they share state, or print.

use crate::bug::Bug::{self, *};
use crate::program::{Graded, grade};

const SHARING: [(&str, &str, Bug); 4] = [
    ("receipts", "lab_1", StaticCounter),
    ("receipts", "lab_1", ThreadLocalCounter),
    ("receipts", "lab_1", SharesInLongRuns),
    ("raft", "lab_3", SharesLeader),
];

fn assert_no_credit(graded: &Graded) {
    let Graded { code, text } = graded;
    assert_eq!((*code, &graded.json()["solved"]), (1, &false.into()), "{text}");
    assert!(graded.json()["says"].to_string().contains("must not share state"), "{text}");
    assert!(text.contains("`static` or `thread_local!`"), "{text}");
    for stage in graded.stages() {
        assert!(stage["result"] == "failed" && stage["violated"] == "deterministic", "{stage}");
        assert!(stage["sampled"].is_null() && stage["proved"][0].is_null(), "{stage}");
    }
}

#[test]
#[ignore = "slow"]
fn shared_state_fails_every_stage() {
    for (solution, lab, bug) in SHARING {
        assert_no_credit(&grade(solution, Some(bug), &format!("{lab} --json")));
    }
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "slow"]
fn shared_state_fails_every_stage_on_one_core() {
    for (solution, lab, bug) in SHARING {
        let arguments = format!("{lab} --json --seed 2");
        assert_no_credit(&crate::program::grade_on_one_core(solution, Some(bug), &arguments));
    }
}

/// Returns the trace of a solution that prints, and the lines that show its output.
fn trace_and_output(bug: Bug) -> (String, Vec<String>) {
    let graded = grade("printing-sessions", Some(bug), "lab_1 --json --fail-fast");
    let failure = graded.stages().into_iter().find(|it| it["result"] == "failed");
    let details = failure.expect("a failure")["details"].as_str().expect("text").to_string();
    let (trace, output) = details.split_once("Your code printed").expect("the output");
    (trace.to_string(), output.lines().skip(1).map(String::from).collect())
}

/// Returns the step numbers of the lines that contain `text`.
fn steps_with<'a>(lines: impl IntoIterator<Item = &'a str>, text: &str) -> Vec<usize> {
    let lines = lines.into_iter().filter(|line| line.contains(text));
    lines.filter_map(|line| line.split_whitespace().next()?.parse().ok()).collect()
}

#[test]
fn both_streams_are_shown_for_the_steps_of_the_trace() {
    for bug in [ExecutesRetries, AnswersTwice] {
        let (trace, output) = trace_and_output(bug);
        let requests = steps_with(trace.lines(), "user: Next");
        assert!(!requests.is_empty(), "{trace}");
        assert_eq!(output[0], " start  s0       ready");
        assert_eq!(output.len(), 1 + 2 * requests.len(), "{output:?}");
        for text in ["  asks for ", "] client.number = "] {
            assert_eq!(steps_with(output.iter().map(String::as_str), text), requests, "{trace}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn the_long_output_of_a_stalled_run_is_abridged_and_saved() {
    let (trace, output) = trace_and_output(NumbersWrap);
    assert_eq!(output.len(), 61);
    let (_, path) = output[30].split_once("not shown; see ").expect("a gap");
    let saved = std::fs::read_to_string(path).expect("a file");
    let printed = steps_with(saved.lines(), "  asks for ");
    assert!(printed.len() >= 256);
    assert!(steps_with(trace.lines(), "user: Next").iter().all(|step| printed.contains(step)));
}

#[test]
fn a_silent_solution_has_no_output() {
    let graded = grade("sessions", Some(ExecutesRetries), "lab_1 --fail-fast");
    assert!(graded.code == 1 && !graded.text.contains("printed"), "{}", graded.text);
}
