//! Parses and formats the values of a model's parameters, which are numbers or lists.

use splitbrain::catalog::{AnyModel, Parameter};
use splitbrain::internal::{ListParameter, digits};

/// Returns the notation of the parameter `name`, if it is a list.
pub(crate) fn as_list(model: &dyn AnyModel, name: &str) -> Option<&'static ListParameter> {
    model.list_parameters().iter().find(|list| list.name == name)
}

/// Formats a value as the command line accepts it.
pub(crate) fn format_value(model: &dyn AnyModel, name: &str, value: u64) -> String {
    as_list(model, name).map_or(value.to_string(), |list| list.format(value))
}

/// Formats the settings of a scenario: `turns n0,n1, commands 2`.
pub fn format_settings(model: &dyn AnyModel, settings: &[(&str, u64)]) -> String {
    let format = |&(name, value)| format_setting(model, name, value);
    Vec::from_iter(settings.iter().map(format)).join(", ")
}

pub(crate) fn format_setting(model: &dyn AnyModel, name: &str, value: u64) -> String {
    format!("{name} {}", format_value(model, name, value))
}

/// Like [`format_setting`], but adds the description of a switch, whose name and value say little.
pub(crate) fn explain_setting(model: &dyn AnyModel, name: &str, value: u64) -> String {
    let setting = format_setting(model, name, value);
    let is_switch = |parameter: &&Parameter| parameter.name == name && parameter.range == (0..=1);
    let Some(switch) = model.parameters().iter().find(is_switch) else { return setting };

    let about = about(model, switch);
    let sentence = about.split(". ").next().unwrap_or(about).trim_end_matches('.');
    let meaning = match sentence.strip_prefix("1: ") {
        // A case such as `0: it does not` cannot stand alone, but the first can.
        Some(cases) if value == 1 => cases.split("; 0: ").next().unwrap_or(cases),
        _ => sentence,
    };
    format!("{setting} ({meaning})")
}

/// Returns the description of a parameter.
pub(crate) fn about(model: &dyn AnyModel, parameter: &Parameter) -> &'static str {
    as_list(model, parameter.name).map_or(parameter.about, |list| list.about)
}

/// Describes a parameter with its allowed values and its default.
pub(crate) fn describe(model: &dyn AnyModel, parameter: &Parameter) -> String {
    let default = format_value(model, parameter.name, parameter.default);
    format!("{} ({}; default {default})", about(model, parameter), allowed(model, parameter))
}

fn allowed(model: &dyn AnyModel, parameter: &Parameter) -> String {
    let (min, max) = (*parameter.range.start(), *parameter.range.end());
    let Some(list) = as_list(model, parameter.name) else { return format!("{min} to {max}") };
    match [min, max].map(|value| digits::decode(value).len()) {
        [_, 1] => format!("{} to {}", list.format(1), list.format(max)),
        [min, max] => format!("a list of {min} to {max} items, such as {}", list.format(12)),
    }
}

/// Parses a value that is not a number.
pub(crate) fn parse_list(model: &dyn AnyModel, name: &str, text: &str) -> Result<u64, String> {
    let parameter = model.parameters().iter().find(|parameter| parameter.name == name);
    let parameter =
        parameter.ok_or_else(|| format!("`{}` has no parameter `{name}`", model.name()))?;
    let value = as_list(model, name).and_then(|list| list.parse(text));
    value.filter(|value| parameter.range.contains(value)).ok_or_else(|| {
        format!("invalid value `{text}` for --{name}: expected {}", allowed(model, parameter))
    })
}
