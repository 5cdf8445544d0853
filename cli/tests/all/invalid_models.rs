//! Errors in a model's catalog entry.

use test_support::golden::{pin, pin_panic};

use super::model::{Lock, LockModel};
use splitbrain::Scenario;
use splitbrain::catalog::{Catalog, Model, Parameter, ScenarioRequest};

use super::toy_variant::ToyVariant;

/// Reads a parameter that the model has not declared.
fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Lock>, String> {
    request.get("users");
    LockModel.build(request)
}

/// Returns the exit code and standard error of a command.
fn run(parameters: &'static [Parameter], arguments: &[&str]) -> (u8, String) {
    let catalog = Catalog::new().with(ToyVariant { name: "faulty", parameters, build });
    let (code, _, err) = super::run_cli("faulty", &catalog, &arguments.join(" "));
    (code, err)
}

#[test]
fn a_panic_while_building_a_scenario_is_an_error() {
    for arguments in [["explore", "faulty"], ["check", "faulty"], ["show", "faulty"]] {
        let (code, stderr) = run(&[], &arguments);
        assert_eq!(code, 2, "{stderr}");
        pin(&stderr);
    }
}

#[test]
fn parameter_that_clashes_with_a_flag_panics() {
    const CLASHING: [&[Parameter]; 4] = [
        &[Parameter { name: "depth", about: "Depth.", default: 0, range: 0..=1 }],
        &[Parameter { name: "seed", about: "Seed.", default: 0, range: 0..=1 }],
        &[Parameter { name: "json", about: "JSON.", default: 0, range: 0..=1 }],
        &[Parameter { name: "help", about: "Help.", default: 0, range: 0..=1 }],
    ];
    for parameters in CLASHING {
        pin_panic(|| run(parameters, &["list"]));
    }
}
