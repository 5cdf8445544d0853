//! Flags that have the name of a model's parameter.

use splitbrain::Scenario;
use splitbrain::catalog::{Catalog, Listed, ModelInfo, Parameter, ScenarioRequest};
use splitbrain::catalog::{Engine, ScenarioInfo};
use test_support::golden::pin;

use super::run_cli;
use super::scenarios::example::{Counter, scenario};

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
