//! Warns of what the user has asked for, and a simulation does not do.

use splitbrain::catalog::{AnyModel, Parameter, Request};
use splitbrain::simulate::IgnoredBound;

use crate::parameters::format_value;

/// Warns of each given parameter that does not limit simulated runs, and says what does.
pub(super) fn ignored_parameters(model: &dyn AnyModel, request: &Request) -> Vec<String> {
    let warning = |parameter: &Parameter| {
        let (name, value) = (parameter.name, *request.parameters.get(parameter.name)?);
        let instead = match ignored_bound(model, request, parameter, value)? {
            IgnoredBound::Faults => "choose their faults with `simulate --preset` or `--plan`",
            IgnoredBound::Time => "set their `duration` with `simulate --plan`",
            IgnoredBound::Inputs => "set their `workload` with `simulate --plan`",
            _ => "shape them with `simulate --plan`, or choose another scenario",
        };
        let value = format_value(model, name, value);
        Some(format!("--{name} {value} does not limit simulated runs; {instead}"))
    };
    model.parameters().iter().filter_map(warning).collect()
}

/// Finds out what a parameter sets, by building the scenario with other values.
fn ignored_bound(
    model: &dyn AnyModel,
    request: &Request,
    parameter: &Parameter,
    value: u64,
) -> Option<IgnoredBound> {
    let (given, _) = model.erased(request)?;
    let min = *parameter.range.start();
    // The next value comes first, because a limit is obeyed if a higher one allows other runs.
    let others = [value.saturating_add(1), value.saturating_sub(1), parameter.default, min];

    let mut found = None;
    for other in others.into_iter().filter(|other| *other != value) {
        if let Some((other, _)) = model.erased(&with_parameter(request, parameter.name, other)) {
            found = IgnoredBound::between(&given, &other);
            if found != Some(IgnoredBound::Other) {
                break;
            }
        }
    }
    found
}

fn with_parameter(request: &Request, name: &str, value: u64) -> Request {
    let mut changed = request.clone();
    changed.parameters.insert(name.to_string(), value);
    changed
}
