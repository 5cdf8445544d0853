//! Runs a request on one scenario, from the engines to the warnings.

use crate::check::finish::CheckReport;
use crate::check::report::EngineReport;
use crate::check::request::Preset;
use crate::check::{CheckError, CheckRequest, Warnings, check_scenario};
use crate::explore::add_counterexamples;
use crate::observer::Observer;
use crate::simulate::campaign::{Extras, simulate};
use crate::system::untyped::AnyScenario;

/// Returns the finished report of a request. `timer_type` is the full name of the protocol's type of
/// timers, for suggested bounds.
pub(crate) fn run(
    scenario: &AnyScenario,
    timer_type: &'static str,
    request: &CheckRequest,
    observer: &mut dyn Observer,
) -> Result<CheckReport, CheckError> {
    scenario.check_wipes().map_err(CheckError::refused)?;
    run_unchecked(scenario, timer_type, request, observer)
}

/// Like [`run`], for the scenario of a stored file, whose faults are never refused.
pub(super) fn run_unchecked(
    scenario: &AnyScenario,
    timer_type: &'static str,
    request: &CheckRequest,
    observer: &mut dyn Observer,
) -> Result<CheckReport, CheckError> {
    let found = find(scenario, timer_type, request, observer)?;
    let pass = found.pass();
    let mut report = found.finish(request, observer);
    report.may_have_knockouts = pass.may_have_knockouts();

    if report.passes() && request.warnings.short_checks && request.engine.is_none() {
        let warnings = match &request.preset {
            None => pass.warnings(timer_type, request, observer),
            Some(Preset::Search(_)) => Warnings::default(),
            Some(Preset::Simulation { campaign, .. }) => {
                let protocol = scenario.protocol.setting_aside(&request.known);
                let scenario = AnyScenario { protocol, ..scenario.clone() };
                Warnings::of_simulation(&scenario, campaign, observer)
            }
        };
        report.add_warnings(warnings);
    }
    Ok(report)
}

/// Runs the engines. That of a preset gets the observer itself, which may save checkpoints and campaigns.
fn find(
    scenario: &AnyScenario,
    timer_type: &'static str,
    request: &CheckRequest,
    observer: &mut dyn Observer,
) -> Result<EngineReport, CheckError> {
    match &request.preset {
        None => check_scenario(scenario.clone(), timer_type, request.clone(), observer),
        Some(Preset::Search(options)) => {
            let mut explored = options.explore(scenario, observer).map_err(CheckError::refused)?;
            if options.limits().distinct > 1 && request.renders_all {
                add_counterexamples(scenario, &mut explored, options.limits(), observer)
                    .map_err(CheckError::refused)?;
            }
            Ok(EngineReport::of_search(scenario, explored))
        }
        Some(Preset::Simulation { campaign, sampler, extras }) => {
            let extras = Extras { known: &request.known, ..*extras };
            let simulated = simulate(scenario, campaign, *sampler, extras, observer)
                .map_err(CheckError::refused)?;
            Ok(EngineReport::of_simulation(scenario, campaign, simulated))
        }
    }
}
