//! Renamed commands and flags keep working under their old names, which the help does not show.

use splitbrain::Scenario;
use splitbrain::catalog::{Catalog, Listed, ModelInfo, Parameter, ScenarioRequest};
use splitbrain::catalog::{Engine, ScenarioInfo};
use test_support::golden::pin;

use super::scenarios::example::{Counter, scenario};
use super::{run_cli, toy, toy_in};

#[test]
fn an_old_name_gives_the_same_answer_and_is_hidden() {
    let dir = tempfile::tempdir().expect("a folder");
    let run = |line: &str| toy_in(dir.path(), line);
    assert_eq!(run("gen-tests toy --scenario small --states 50 --out DIR").0, 0);
    assert_eq!(run("explain DIR/runs/001.json --format log --out DIR/log").0, 0);
    let history = include_str!("../histories/read-only.edn");
    std::fs::write(dir.path().join("history"), history).expect("a file");
    for (line, old, new) in [
        ("@ toy DIR/log --no-save", "follow", "check-log"),
        ("@ DIR/history", "serialize", "check-isolation"),
        ("@ toy --scenario small --states 50 --out DIR", "cover", "gen-tests"),
        ("explore toy @", "--by-name", "--no-symmetry"),
        ("explore toy @ alice,bob --no-save", "--alike", "--symmetric"),
        ("explore toy --bug always-grants --no-save @ 2", "--ways", "--distinct"),
        ("explore toy @", "--full", "--keep-obsolete"),
        ("simulate toy --runs 5 @", "--twice", "--check-determinism"),
        ("simulate toy @ 1m", "--virtual", "--virtual-time"),
        ("check-log toy DIR/log --no-save @ all", "--always", "--always-logged"),
        ("check-log toy DIR/log --no-save @ send", "--sometimes", "--sometimes-logged"),
    ] {
        let expected = run(&line.replace('@', new));
        assert_ne!(expected.0, 2, "{new}: {}", expected.2);
        assert_eq!(run(&line.replace('@', old)), expected, "{old}");
        let command = line.split(' ').next().filter(|word| *word != "@").unwrap_or_default();
        let (_, help, _) = toy(&format!("{command} --help"));
        let shows = |name: &str| help.split_whitespace().any(|word| word == name);
        assert!(shows(new) && !shows(old), "{old}: {help}");
    }
}

#[test]
fn the_help_hides_what_only_maintainers_need() {
    for (command, hidden) in [
        ("", "bench"),
        ("list", "--markdown"),
        ("bugs", "--markdown"),
        ("bugs", "--hits"),
        ("bugs", "--guidance"),
        ("explore", "--reference"),
    ] {
        let (code, help, _) = toy(&format!("{command} --help"));
        assert!(code == 0 && !help.contains(hidden), "{help}");
    }
}

/// A model whose parameters have the names of new and former flags.
struct Clashing;

const fn parameter(name: &'static str) -> Parameter {
    Parameter { name, about: "Unused.", default: 0, range: 0..=1 }
}

fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Counter>, String> {
    Ok(scenario(request.scenario))
}

impl Listed for Clashing {
    type Protocol = Counter;
    const INFO: ModelInfo<Counter> = ModelInfo {
        name: "clashing",
        parameters: &[parameter("details"), parameter("by-name"), parameter("names")],
        scenarios: &[ScenarioInfo {
            name: "one",
            about: "",
            engine: Engine::Explore,
            settings: &[],
        }],
        ..ModelInfo::new(build)
    };
}

#[test]
fn a_parameter_keeps_its_name_and_the_flag_gets_a_prefix() {
    let run = |line: &str| run_cli("toy", &Catalog::new().with(Clashing), line);
    let (code, out, err) =
        run("explore clashing --details 1 --by-name 1 --explore-details --explore-by-name");
    assert!(code == 0 && out.contains("by-name 1, details 1"), "{out}{err}");
    assert_ne!(out, run("explore clashing --details 1 --by-name 1 --explore-by-name").1);
    assert_eq!(run("explore clashing --no-symmetry").0, 0);
    for line in
        ["follow clashing none --follow-names a", "check-log clashing none --check-log-names a"]
    {
        pin(&run(line).2);
    }
}
