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
        let mismatch = |description| Some(TypeMismatch::for_value(logged, description));
        match (logged, model) {
            (_, Json::Bool(_))
                if !normalizes_to(logged, "true") && !normalizes_to(logged, "false") =>
            {
                mismatch("true or false")
            }
            (Json::Number(_), Json::Number(_)) => None,
            (_, Json::Number(_)) => mismatch("a number"),
            (Json::Null | Json::Bool(_) | Json::String(_), Json::Array(_)) => {
                mismatch("a list or its length")
            }
            (_, Json::Null) if *logged == -1 || *logged == "" => mismatch("null for no value"),
            (_, Json::String(name)) if NodeId::parse_exact(name).is_some() => {
                TypeMismatch::detect_node(logged, names)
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
            _ => TypeMismatch::detect_object(logged, model),
        }
    }

    /// Handles a model value that is a node.
    fn detect_node(logged: &Json, names: &NodeNames) -> Option<TypeMismatch> {
        let text = scalar(logged)?;
        // A word such as `nobody` may be another value of the field.
        let is_word = !text.is_empty() && text.chars().all(char::is_alphabetic);
        let may_be_valid = (is_word && !logged.is_boolean()) || names.node(&text).is_some();
        (!may_be_valid).then_some(TypeMismatch::Always("a node (see --names)"))
    }

    /// Handles a model value with several fields, where the logged value is not an object.
    fn detect_object(logged: &Json, model: &Json) -> Option<TypeMismatch> {
        let fields = innermost(model).as_object().filter(|fields| fields.len() > 1)?;
        // Another name may be another variant, unless it is the value of one of these fields.
        let may_name_variant = logged.as_str().is_some_and(|name| !name.is_empty())
            && !fields.values().any(|value| normalizes_to(logged, &normalize(kind(value))));
        if may_name_variant {
            return None;
        }
        Some(TypeMismatch::for_value(logged, "an object with fields"))
    }

    /// Returns the mismatch for a logged value that is not what `description` says.
    fn for_value(logged: &Json, description: &'static str) -> TypeMismatch {
        if normalizes_to(logged, "none") {
            TypeMismatch::UnlessOptional(description)
        } else {
            TypeMismatch::Always(description)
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

fn normalizes_to(logged: &Json, word: &str) -> bool {
    scalar(logged).is_some_and(|text| normalize(&text) == word)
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
