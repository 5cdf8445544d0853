//! Recognises a logged value whose type differs from the model's. That is a format problem, not a
//! violation.

use serde_json::Value as Json;

use super::fields::{NodeNames, WHOLE_VALUE, innermost, kind, normalize, scalar, split_wrapper};
use crate::protocol::NodeId;

/// How the type of a logged value differs from the model's. Each text says what was expected.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum TypeMismatch {
    Always(&'static str),
    /// The log has `null`, which is a value of an `Option`.
    UnlessOptional(&'static str),
    /// The model has a name or a text, and the log has neither. A text may hold any JSON value.
    IfVariant,
}

impl TypeMismatch {
    /// Compares the types of two values that do not match.
    pub(super) fn detect(logged: &Json, model: &Json, names: &NodeNames) -> Option<TypeMismatch> {
        let word = scalar(logged).map(|text| normalize(&text));
        let is = |text: &str| word.as_deref() == Some(text);
        let expected = |description| {
            if is("none") {
                Some(TypeMismatch::UnlessOptional(description))
            } else {
                Some(TypeMismatch::Always(description))
            }
        };
        match (logged, model) {
            (_, Json::Bool(_)) if !is("true") && !is("false") => expected("true or false"),
            (Json::Number(_), Json::Number(_)) => None,
            (_, Json::Number(_)) => expected("a number"),
            (Json::Null | Json::Bool(_) | Json::String(_), Json::Array(_)) => {
                expected("a list or its length")
            }
            (_, Json::Null) if *logged == -1 || *logged == "" => expected("null for no value"),
            (_, Json::String(name)) if NodeId::parse_exact(name).is_some() => {
                // A word such as `nobody` may be another value of the field.
                let text = scalar(logged)?;
                let is_word = !text.is_empty() && text.chars().all(char::is_alphabetic);
                let is_other = is_word && !logged.is_boolean() || names.node(&text).is_some();
                (!is_other).then_some(TypeMismatch::Always("a node (see --names)"))
            }
            (Json::Object(_), Json::String(name)) => {
                let is_same = split_wrapper(logged)
                    .is_some_and(|(wrapper, _)| normalize(wrapper) == normalize(name));
                is_same.then_some(TypeMismatch::Always("the name without fields"))
            }
            (Json::Number(_) | Json::Bool(_) | Json::Array(_), Json::String(_)) => {
                Some(TypeMismatch::IfVariant)
            }
            (Json::Object(_), _) => None,
            _ => {
                let fields = innermost(model).as_object().filter(|fields| fields.len() > 1)?;
                // Another name may be another variant, unless it is the value of one of these
                // fields.
                let is_variant = logged.as_str().is_some_and(|name| !name.is_empty())
                    && !fields.values().any(|value| is(&normalize(kind(value))));
                (!is_variant).then(|| expected("an object with fields"))?
            }
        }
    }

    /// Returns what was expected, if the field's type rules out the logged value. `printed` is the
    /// `Debug` output of the model's values, which shows more of their types than JSON does.
    pub(super) fn expected(self, field: &str, printed: &str) -> Option<&'static str> {
        let label = format!(" {}: ", field.rsplit('.').next().unwrap_or(field));
        let values: Vec<&str> = printed.split(&label).skip(1).collect();
        let all =
            |holds: fn(&str) -> bool| !values.is_empty() && values.iter().all(|value| holds(value));
        match self {
            TypeMismatch::Always(description) => Some(description),
            TypeMismatch::UnlessOptional(description) => {
                let is_whole = ["state", WHOLE_VALUE].contains(&field);
                (is_whole || all(|value| !is_option(value))).then_some(description)
            }
            TypeMismatch::IfVariant => all(is_variant).then_some("the name of a variant"),
        }
    }
}

fn is_option(printed: &str) -> bool {
    printed.starts_with("Some(") || printed.starts_with("None")
}

/// Returns whether `printed` starts with a name that is not a wrapper, such as `Command("text")`.
fn is_variant(printed: &str) -> bool {
    printed.starts_with(char::is_uppercase)
        && !is_option(printed)
        && !printed.trim_start_matches(char::is_alphanumeric).starts_with('(')
}
