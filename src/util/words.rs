//! Pluralisation.

use std::fmt::Display;

/// Formats a count with its noun: `1 step`, `2 steps`.
pub(crate) fn pluralize(number: impl Display, noun: &str) -> String {
    let number = number.to_string();
    let s = if number == "1" { "" } else { "s" };
    format!("{number} {noun}{s}")
}

/// Formats each item.
pub(crate) fn to_strings(items: &[impl ToString]) -> Vec<String> {
    items.iter().map(ToString::to_string).collect()
}
