//! Decides whether a register is right to refuse every update, as one that is written once is.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::operation::{Operation, Type};

/// The operations that began after the cluster had settled.
#[derive(Default)]
pub(super) struct Refusals {
    /// The last value that was read from each key.
    values: BTreeMap<Option<String>, Value>,
    /// The key and the expected value of each cas that was refused.
    refused: Vec<(Option<String>, Value)>,
    has_other_updates: bool,
}

impl Refusals {
    pub fn record(&mut self, invocation: &Operation, end: &Operation) {
        if self.has_other_updates {
            return;
        }
        for part in if end.kind == Type::Ok { end } else { invocation }.parts() {
            let found = part.found().filter(|_| part.has_answer()).cloned();
            match (part.is_update(), end.kind, found) {
                (false, Type::Ok, Some(value)) => drop(self.values.insert(part.key, value)),
                (true, Type::Fail, Some(expected)) => self.refused.push((part.key, expected)),
                (is_update, ..) => self.has_other_updates |= is_update,
            }
        }
    }

    /// Returns whether each update was a cas that expected another value than reads return.
    pub fn are_justified(&self) -> bool {
        let differs = |(key, expected): &(_, Value)| {
            self.values.get(key).is_some_and(|value| value != expected)
        };
        !self.has_other_updates && !self.refused.is_empty() && self.refused.iter().all(differs)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_cas_that_expects_another_value_is_rightly_refused() {
        for (kind, f, value, expected) in [
            ("fail", "cas", "[0, 2]", true),
            ("fail", "cas", "[1, 2]", false),
            ("info", "cas", "[0, 2]", false),
            ("fail", "write", "[0, 2]", false),
        ] {
            let mut refusals = Refusals::default();
            for (kind, f, value) in [(kind, f, value), ("ok", "read", "1")] {
                let line = format!(r#"{{"type": "{kind}", "f": "{f}", "value": {value}}}"#);
                let operation = Operation::parse("c1", line.as_bytes()).unwrap();
                refusals.record(&operation, &operation);
            }
            assert_eq!(refusals.are_justified(), expected, "{kind} {f} {value}");
        }
    }
}
