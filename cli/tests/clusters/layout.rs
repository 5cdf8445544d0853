//! Programs beside the folder of a cluster file, and their text in traces.

use std::fs;
use std::process::Command;

use test_support::deadline::TimedCommand;

use super::{Project, exit};

const FORGET: (&str, &str) = ("SERVER_BUG", "FORGET");

/// Returns a project with its cluster file in `tests`, and its program in `sibling`.
fn spread(sibling: &str, setting: &str) -> Project {
    let command = format!("{setting}\ncommand = \"env ../{sibling}/register");
    let project = Project::new(&[FORGET, ("command = \"./register", &command)]);
    for (folder, file) in [("tests", "cluster.toml"), (sibling, "register")] {
        fs::create_dir(project.path(folder)).unwrap();
        fs::rename(project.path(file), project.path(folder).join(file)).unwrap();
    }
    project
}

#[test]
fn a_program_beside_the_folder_runs_and_replays_from_a_copy() {
    let run = "run tests/cluster.toml --runs 100 --threads 1 --no-shrink";
    for (sibling, setting) in
        [("lib", ""), ("bin", "readable = ['..']"), ("out", "readable = ['../out']")]
    {
        let project = spread(sibling, setting);
        let found = project.expect(exit::VIOLATED, run);
        assert_eq!(found["invariant"], "linearizable");
        let copy = spread(sibling, setting);
        fs::copy(project.path(found["saved"].as_str().unwrap()), copy.path("saved.json")).unwrap();
        drop(project);
        let report = copy.expect(exit::VIOLATED, "replay saved.json --cluster tests/cluster.toml");
        assert_eq!(report["replays"][0]["as_recorded"], true);
    }
    let project = spread("out", "");
    let report = project.expect(exit::INCONCLUSIVE, run);
    assert!(report.to_string().contains(project.path("out/register").to_str().unwrap()));
}

#[test]
fn no_view_of_a_trace_renames_a_word_of_a_log() {
    let server =
        ("./register serve {address}", "sh -c 'echo peer n0; exec ./register serve {address}'");
    let client = (
        "./register request n1",
        "sh -c 'sleep 0.01; echo peer n0 >&2; exec ./register request n1'",
    );
    let project = Project::new(&[FORGET, server, client]);
    let found = project.run(exit::VIOLATED);
    for view in ["text", "mermaid", "shiviz", "html"] {
        let line = format!(
            "explain {} --cluster cluster.toml --format {view}",
            found["saved"].as_str().unwrap()
        );
        let mut command = Command::new(env!("CARGO_BIN_EXE_splitbrain"));
        let output =
            command.args(line.split_whitespace()).current_dir(&project.0).output_in_time().unwrap();
        let text = String::from_utf8_lossy(&output.stdout);
        assert!(text.contains("peer n0") && !text.contains("peer c1"), "{view}: {output:?}");
    }
}
