//! Counterexamples and campaign files, in later processes.

use std::fs;
use std::io::Write;

use test_support::golden::pin;

use super::{Project, exit};

const FORGET: (&str, &str) = ("SERVER_BUG", "FORGET");

/// Returns a project with a counterexample, and the path of that in it.
fn violated(edits: &[(&str, &str)]) -> (Project, String) {
    let project = Project::new(edits);
    let saved = project.run(exit::VIOLATED)["saved"].as_str().unwrap().to_string();
    (project, saved)
}

/// Changes the program's file, but not its behaviour.
fn change_program(project: &Project) {
    let mut program = fs::File::options().append(true).open(project.path("register")).unwrap();
    program.write_all(b"changed").unwrap();
}

#[test]
fn a_counterexample_shrinks_and_replays_from_another_folder() {
    for bug in [FORGET, ("SERVER_BUG", "READ_ONLY")] {
        let (project, saved) = violated(&[bug]);
        let copy = Project::new(&[bug]);
        let cluster = format!("--cluster {}", copy.path("cluster.toml").display());
        let shrunk = project
            .expect(exit::HOLDS, &format!("shrink {saved} {cluster} --out short.json --tries 100"));
        if bug == FORGET {
            assert!(shrunk["counterexample"]["steps"].as_u64() < shrunk["before"].as_u64());
        }
        let report = project.expect(exit::VIOLATED, &format!("replay short.json {cluster}"));
        assert_eq!(report["replays"][0]["as_recorded"], true);
        project.expect(exit::HOLDS, &format!("explain short.json {cluster}"));
    }
}

#[test]
fn a_counterexample_never_chooses_what_is_executed() {
    let (project, saved) =
        violated(&[FORGET, ("[[nodes]]", "[[nodes]]\nfiles.script = 'original'")]);
    for command in ["replay", "shrink", "explain", "play"] {
        project.expect(exit::ERROR, &format!("{command} {saved}"));
        for (old, new) in [("./register", "/bin/true"), ("FORGET", "EXIT"), ("original", "edited")]
        {
            fs::copy(project.path(&saved), project.path("edited.json")).unwrap();
            project.edit("edited.json", old, new);
            project.expect(
                exit::INCONCLUSIVE,
                &format!("{command} edited.json --cluster cluster.toml"),
            );
        }
    }
}

#[test]
fn a_replay_names_what_has_changed() {
    let (project, saved) = violated(&[FORGET]);
    let replay = format!("replay {saved} --cluster cluster.toml");
    project.edit("cluster.toml", "[checks]", "[checks] # A comment changes nothing.");
    project.expect(exit::VIOLATED, &replay);
    project.edit("cluster.toml", "2s", "3s");
    pin(&project.expect(exit::INCONCLUSIVE, &replay)["replays"][0]["result"]["why"]);
    project.edit("cluster.toml", "3s", "2s");
    change_program(&project);
    pin(&project.expect(exit::INCONCLUSIVE, &replay)["replays"][0]["result"]["why"]);
}

#[test]
fn a_campaign_resumes_and_merges_only_with_the_same_files() {
    let project = Project::new(&[]);
    let run =
        |code, flags: &str| project.expect(code, &format!("run cluster.toml --runs 6 {flags}"));
    let whole = run(exit::HOLDS, "--threads 1");
    project.expect(exit::HOLDS, "run cluster.toml --runs 3 --campaign all.json");
    let first_shard = "--shard 1/2 --campaign 1.json";
    run(exit::HOLDS, first_shard);
    run(exit::HOLDS, "--shard 2/2 --campaign 2.json");
    let continuations = ["--campaign all.json", "--merge 1.json 2.json"];
    for flags in continuations {
        assert_eq!(run(exit::HOLDS, flags), whole);
    }
    let saved = || ["all.json", "1.json"].map(|name| fs::read(project.path(name)).unwrap());
    let before = saved();
    let assert_refused = || {
        let report = run(exit::INCONCLUSIVE, continuations[0]);
        assert_eq!(report["tally"], whole["tally"]);
        pin(&report["why"]);
        pin(&run(exit::ERROR, continuations[1])["error"]);
        pin(&run(exit::INCONCLUSIVE, first_shard)["stopped"]);
        assert_eq!(saved(), before);
    };
    project.edit("cluster.toml", "SERVER_BUG", "UNUSED");
    assert_refused();
    project.edit("cluster.toml", "UNUSED", "SERVER_BUG");
    change_program(&project);
    assert_refused();
}

#[test]
fn a_failed_campaign_of_another_executable_is_reported() {
    let project = Project::new(&[FORGET]);
    let run = "run cluster.toml --campaign all.json --no-shrink";
    let found = project.expect(exit::VIOLATED, run);
    change_program(&project);
    let report = project.expect(exit::VIOLATED, run);
    assert_eq!((&report["runs"], &report["invariant"]), (&found["runs"], &found["invariant"]));
    assert!(report["untested"].to_string().contains("register has changed"), "{report}");
}

#[test]
fn a_shard_reports_its_violation() {
    let project = Project::new(&[FORGET]);
    project.expect(exit::VIOLATED, "run cluster.toml --shard 1/1 --campaign 1.json");
    project.expect(exit::VIOLATED, "run cluster.toml --merge 1.json --no-shrink");
}

#[test]
fn the_page_shows_the_files_of_its_example() {
    let page = include_str!("../../../docs/clusters.md");
    assert!(page.contains(include_str!("../../../examples/clusters/retry/client.py")));
    assert!(page.contains(include_str!("../../../examples/clusters/retry/cluster.toml")));
}

#[test]
fn a_shrunk_trace_has_only_the_allowed_crashes() {
    for kinds in ["'kill'", "'kill', 'wipe'"] {
        let project = Project::new(&[("SERVER_BUG", "FORGET"), (r#""kill""#, kinds)]);
        let report = project.expect(exit::VIOLATED, "run cluster.toml");
        let saved = report["saved"].as_str().unwrap();
        let explained =
            project.expect(exit::HOLDS, &format!("explain {saved} --cluster cluster.toml"));
        let text = explained["told"].to_string();
        assert!(text.contains("wipe") || !text.contains("power failure"), "{text}");
    }
}
