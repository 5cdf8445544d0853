//! A lock service that refuses one free lock while another works.

use std::process::Command;

use test_support::deadline::TimedCommand;

use crate::{Project, exit};

fn locks(variable: &str) -> Project {
    let unchecked = ("linearizable = \"register\"\ninitial = \"0\"", "");
    let project = Project::new(&[unchecked, ("SERVER_BUG", variable)]);
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/clusters/locks.c");
    let compiled =
        Command::new("cc").args([source, "-o"]).arg(project.path("register")).status_in_time();
    assert!(compiled.unwrap().success());
    project
}

#[test]
fn a_free_lock_that_stays_refused_is_inconclusive() {
    locks("CORRECT").run(exit::HOLDS);
    let report = locks("STUCK").run(exit::INCONCLUSIVE);
    assert!(report["why"].as_str().unwrap().contains("of the key 1 fail"), "{report}");
}

#[test]
fn an_inconclusive_run_is_named_and_counted_but_not_saved() {
    let project = locks("STUCK");
    let campaign = "run cluster.toml --runs 2 --threads 1 --campaign campaign.json";
    let report = project.expect(exit::INCONCLUSIVE, campaign);
    assert!(report["tally"]["steps"].as_u64() > Some(0), "{report}");
    assert!(report["tally"]["crashes"].as_u64() > Some(0), "{report}");
    assert_eq!(project.expect(exit::INCONCLUSIVE, campaign)["tally"], report["tally"]);

    let text = report.to_string();
    let (before, _) = text.split_once(" of seed 1 is inconclusive").expect(&text);
    let run = before.rsplit(' ').next().unwrap();
    let rerun = format!("run cluster.toml --runs 1 --threads 1 --first-run {run}");
    assert_eq!(project.expect(exit::INCONCLUSIVE, &rerun)["why"], report["why"]);
}
