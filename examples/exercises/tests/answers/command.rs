//! The grader's command: its exit codes and seeds, and answers that do not end.

use std::process::Command;

use serde_json::Value as Json;

use crate::bug::Bug;
use crate::program::{Graded, empty_folder, grade, run};

/// Runs the students' program, whose answers are those that they start with.
fn exercises(arguments: &str) -> Graded {
    let mut command = Command::new(env!("CARGO_BIN_EXE_exercises"));
    run(command.args(arguments.split_whitespace()).env("SPLITBRAIN_FOUND", empty_folder(arguments)))
}

fn result_of(graded: &Graded, stage: &str) -> Json {
    let stages = graded.stages();
    stages.iter().find(|it| it["stage"] == stage).expect("the stage")["result"].clone()
}

#[test]
#[ignore = "slow"]
fn nothing_is_solved_at_first_and_the_status_exits_with_0() {
    let graded = exercises("--json");
    let rows: Vec<Json> = serde_json::from_str(&graded.text).expect("JSON");
    assert_eq!((graded.code, rows.len()), (0, 12));
    for row in rows {
        assert_eq!(row["solved"], false, "{row}");
        assert!(row["exercise"].is_string() && row["steps"].is_u64() && row["says"].is_string());
        let stages = row["stages"].as_array().expect("stages");
        assert!(stages.iter().all(|stage| stage["result"] != "skipped"), "{row}");
    }
}

#[test]
fn only_a_correct_answer_passes_every_stage_and_exits_with_0() {
    let outcome = |graded: Graded| {
        let has_passed = graded.stages().iter().all(|stage| stage["result"] == "passed");
        (graded.code, graded.json()["solved"].clone(), has_passed)
    };
    assert_eq!(outcome(grade("highest-token", None, "lesson_2 --json")), (0, true.into(), true));
    assert_eq!(outcome(exercises("lesson_2 --json")), (1, false.into(), false));
}

#[test]
fn an_answer_that_passes_only_some_stages_is_not_solved() {
    let graded = grade("three-tokens", None, "lesson_2 --json");
    assert_eq!(result_of(&graded, "exercise"), "passed");
    assert_eq!((graded.code, graded.json()["solved"].clone()), (1, false.into()));
}

#[test]
fn a_failed_lesson_exits_with_1_and_saves_its_page() {
    let graded = exercises("lesson_3 --json --fail-fast");
    assert_eq!((graded.code, result_of(&graded, "roles")), (1, "skipped".into()));
    let page = graded.stages()[0]["page"].as_str().expect("a page").to_string();
    assert!(std::fs::read_to_string(page).expect("a file").contains("id=\"recording\""));
}

#[test]
fn wrong_arguments_exit_with_2() {
    for arguments in ["lab_4", "--seed", "lab_1 --seed one", "--time-limit 0"] {
        assert_eq!(exercises(arguments).code, 2, "{arguments}");
    }
}

#[test]
fn the_seed_decides_the_runs() {
    let failure = |seed| {
        let arguments = format!("lab_1 --json --fail-fast --seed {seed}");
        let graded = grade("sessions", Some(Bug::RetriesOnce), &arguments);
        assert_eq!(graded.json()["seed"], seed);
        Vec::from_iter(graded.stages().iter().map(|stage| stage["details"].clone()))
    };
    assert_eq!(failure(7), failure(7));
    assert_ne!(failure(7), failure(8));
}

#[test]
#[ignore = "slow"]
fn a_hang_fails_only_its_own_stage() {
    let graded = grade("endless-rule", None, "lesson_8 --json --time-limit 3");
    assert_eq!((graded.code, result_of(&graded, "exercise")), (1, "passed".into()));
    assert_eq!(result_of(&graded, "all-coins"), "hung");
}

#[test]
#[ignore = "slow"]
fn a_handler_that_does_not_return_is_named() {
    let graded = grade("receipts", Some(Bug::Loops), "lab_1 --json --fail-fast");
    let hung = graded.stages().into_iter().find(|stage| stage["result"] == "hung");
    let details = hung.expect("a hung stage")["details"].to_string();
    assert!(graded.code == 1 && details.contains("`Request`"), "{details}");
}

#[test]
fn an_answer_that_exits_with_0_does_not_pass() {
    let graded = grade("receipts", Some(Bug::Exits), "lab_1 --json");
    assert_eq!((graded.code, result_of(&graded, "duplicates")), (1, "aborted".into()));
}

#[test]
#[ignore = "slow"]
fn a_flood_of_messages_does_not_pass() {
    let graded = grade("receipts", Some(Bug::Floods), "lab_1 --json --fail-fast --time-limit 2");
    let is_undecided = graded.stages().iter().any(|stage| stage["result"] == "undecided");
    assert!(graded.code == 1 && is_undecided, "{}", graded.text);
}

#[test]
#[ignore = "slow"]
fn a_correct_solution_does_not_pass_a_stage_that_is_cut_off() {
    let graded = grade("paxos", None, "lab_3 --json --fail-fast --time-limit 1");
    let is_undecided = graded.stages().iter().any(|stage| stage["result"] == "undecided");
    assert!(graded.code == 1 && is_undecided, "{}", graded.text);
}
