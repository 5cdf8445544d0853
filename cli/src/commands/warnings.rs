//! Warns of what the user has asked for, and a simulation does not do.

use splitbrain::Faults;
use splitbrain::catalog::{AnyModel, Parameter, Request};
use splitbrain::internal::IgnoredBound;
use splitbrain::report::{Facts, Note};
use splitbrain::simulate::ClampedClock;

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
        let effect = other_effect(model, request, name, value).map(|it| format!("{it}, but "));
        let effect = effect.unwrap_or_default();
        let value = format_value(model, name, value);
        Some(format!("--{name} {value} {effect}does not limit simulated runs; {instead}"))
    };
    model.parameters().iter().filter_map(warning).collect()
}

/// Says what a budget of faults means to a simulation, although it is no limit there.
fn other_effect(
    model: &dyn AnyModel,
    request: &Request,
    name: &str,
    value: u64,
) -> Option<&'static str> {
    let (given, _) = model.erased(request)?;
    let (other, _) = model.erased(&with_parameter(request, name, u64::from(value == 0)))?;
    let stay_down = |faults: Faults| faults.crashes.saturating_sub(faults.restarts);
    if stay_down(given.faults) != stay_down(other.faults) {
        Some("decides whether nodes may stay down after faults stop")
    } else if given.faults != other.faults && IgnoredBound::between(&given, &other).is_none() {
        Some("enables a fault")
    } else {
        None
    }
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

/// Removes the clamped clocks from the notes, and returns them.
pub(super) fn take_clamped_clocks(facts: &mut Facts) -> Vec<ClampedClock> {
    let mut clocks = Vec::new();
    for note in std::mem::take(&mut facts.notes) {
        match note {
            Note::ClampedClock(clock) => clocks.push(clock),
            other => facts.notes.push(other),
        }
    }
    clocks
}

/// Warns of a clamped clock, and names the flag that lifts the bound if the model has one.
pub(super) fn clamped_clock(
    model: &dyn AnyModel,
    request: &Request,
    clock: &ClampedClock,
) -> String {
    let advice = |&Parameter { name, .. }: &Parameter| {
        let (given, _) = model.erased(request)?;
        let current = given.parameters.get(name)?;
        // A parameter that also widens the protocol's margin lifts no assumption.
        let allows = |value: &u64| {
            model.erased(&with_parameter(request, name, *value)).is_some_and(|(wider, _)| {
                wider.clocks.apart >= clock.needed_skew && wider.protocol == given.protocol
            })
        };
        let values = [current.saturating_add(clock.needed_skew - clock.skew), clock.needed_skew];
        let value = values.into_iter().find(allows)?;
        Some(format!("to lift that assumption, pass --{name} {value}"))
    };
    let advice = model.parameters().iter().find_map(advice);
    format!("{clock}; {}", advice.unwrap_or_else(|| clock.advice()))
}

fn with_parameter(request: &Request, name: &str, value: u64) -> Request {
    let mut changed = request.clone();
    changed.parameters.insert(name.to_string(), value);
    changed
}
