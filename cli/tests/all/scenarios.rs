//! The command line for a plain list of scenarios.

#[path = "../../examples/scenarios.rs"]
#[expect(dead_code, reason = "its `main` reads the arguments of the process")]
pub(super) mod example;

use splitbrain::Faults;
use splitbrain::catalog::{Catalog, Request, Scenarios};
use test_support::golden::{pin, pin_panic};

use super::{run_cli_in, suggested};
use example::scenario;

fn catalog() -> Catalog {
    let duplicates = scenario("duplicates").faults(Faults { duplicates: 1, ..Faults::NONE });
    Catalog::new().with(Scenarios::new("counter").check(scenario("reliable")).check(duplicates))
}

#[test]
fn every_command_works_and_so_do_the_commands_that_it_prints() {
    let dir = tempfile::tempdir().expect("a folder");
    let catalog = catalog();
    let run = |line: &str, expected: u8| {
        let (code, out, err) = run_cli_in(dir.path(), "counter", &catalog, line);
        assert_eq!(code, expected, "{line}: {out}{err}");
        out
    };
    for line in ["list counter", "show counter", "explore counter", "simulate counter --runs 20"] {
        assert!(run(line, 0).contains("reliable"), "{line}");
    }
    let out = run("check counter --save DIR", 1);
    pin(&out);
    let [replays, reruns] = ["replay", "simulate"].map(|name| suggested(&out, "counter", name));
    assert_eq!((replays.len(), reruns.len()), (2, 1), "{out}");
    run(&format!("{} --no-save", reruns[0]), 1);
    for replay in replays {
        pin(&run(replay, 1));
        let file = replay.trim_start_matches("replay ");
        assert!(run(&format!("explain {file}"), 0).contains("counted 3 times"));
        assert!(run(&format!("explain {file} --format html"), 0).contains("id=\"recording\""));
        run(&format!("shrink {file} --out DIR/short.json"), 0);
        run("replay DIR/short.json", 1);
    }
    let request = Request { scenario: "duplicates".to_string(), ..Request::default() };
    let play = catalog.model("counter").expect("the model").play(&request).expect("a scenario");
    assert!(!play.look("").menu.next.is_empty());
}

#[test]
fn a_file_saved_by_a_test_replays() {
    let dir = tempfile::tempdir().expect("a folder");
    let result = scenario("duplicates").faults(Faults { duplicates: 1, ..Faults::NONE }).explore();
    let path = dir.path().join("found.json");
    result.assert_violates("at-most-once").save(&path).expect("a file");
    let (code, out, err) = run_cli_in(dir.path(), "counter", &catalog(), "replay DIR/found.json");
    assert_eq!(code, 1, "{out}{err}");
    pin(&out);
}

#[test]
fn each_scenario_is_checked_by_its_own_engine() {
    let model = Scenarios::new("counter").explore(scenario("a")).simulate(scenario("b"));
    let catalog = Catalog::new().with(model.explore_deep(scenario("c")));
    let (code, out, _) = super::run_cli("counter", &catalog, "check counter --runs 5");
    assert_eq!(code, 0, "{out}");
    pin(&out);
}

#[test]
fn two_scenarios_cannot_share_a_name() {
    pin_panic(|| Scenarios::new("counter").explore(scenario("a")).simulate(scenario("a")));
}
