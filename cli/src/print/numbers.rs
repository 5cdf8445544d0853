//! Large integers in JSON output.

use serde_json::Value;
use splitbrain::internal::exact::ROUNDED_FROM;

/// Adds a string copy of each integer that JavaScript and jq would round: `seed_text` next to
/// `seed`.
pub(crate) fn add_string_copies(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(add_string_copies),
        Value::Object(fields) => {
            fields.values_mut().for_each(add_string_copies);
            let rounded = fields.iter().filter(|(_, value)| is_rounded(value));
            let texts: Vec<(String, Value)> = rounded
                .map(|(name, value)| (format!("{name}_text"), value.to_string().into()))
                .collect();
            fields.extend(texts);
        }
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

fn is_rounded(value: &Value) -> bool {
    let size = value.as_u64().or_else(|| value.as_i64().map(i64::unsigned_abs));
    size.is_some_and(|size| size >= ROUNDED_FROM)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::add_string_copies;

    #[test]
    fn only_numbers_that_floats_round_are_repeated_as_text() {
        let largest = (1_u64 << 53) - 1;
        let mut value =
            json!({ "seed": largest, "runs": [{ "run": largest + 1, "low": i64::MIN }] });
        add_string_copies(&mut value);
        let run = json!({
            "run": 9_007_199_254_740_992_u64, "run_text": "9007199254740992",
            "low": i64::MIN, "low_text": "-9223372036854775808",
        });
        assert_eq!(value, json!({ "seed": largest, "runs": [run] }));
    }
}
