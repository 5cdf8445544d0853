//! Hidden flags, and flags that have the name of a model's parameter.

use splitbrain::Scenario;
use splitbrain::catalog::{Catalog, Listed, ModelInfo, Parameter, ScenarioRequest};
use splitbrain::catalog::{Engine, ScenarioInfo};
use test_support::files::read_text;
use test_support::golden::pin;

use super::scenarios::example::{Counter, scenario};
use super::{run_cli, toy, toy_in};

#[test]
fn the_help_hides_what_only_maintainers_need() {
    for (command, hidden) in [
        ("", "bench"),
        ("list", "--markdown"),
        ("bugs", "--markdown"),
        ("bugs", "--hits"),
        ("explore", "--reference"),
    ] {
        let (code, help, _) = toy(&format!("{command} --help"));
        assert!(code == 0 && !help.contains(hidden), "{help}");
    }
}

/// A model whose parameters have the names of flags.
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
        parameters: &[parameter("details"), parameter("names")],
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
    let (code, out, err) = run("explore clashing --details 1 --explore-details");
    assert!(code == 0 && out.contains("details 1"), "{out}{err}");
    assert_ne!(out, run("explore clashing --details 1").1);
    pin(&run("check-log clashing none --check-log-names a").2);
}

#[test]
fn the_cost_of_each_bug_is_written_to_a_page() {
    let dir = tempfile::tempdir().expect("a folder");
    let (code, out, err) = toy_in(dir.path(), "bugs --hits DIR/hits.md --runs 500");
    assert_eq!(code, 0, "{out}{err}");
    let page = read_text(dir.path().join("hits.md"));
    assert!(page.contains("| toy | forgets-holder | 100 |"), "{page}");
}
