//! The kind of failure that every candidate must show, so that shrinking does not drift to another
//! bug.

use crate::scenario::audit::KnownViolation;
use crate::scenario::reason_format::{
    split_signature, without_possible_answers, without_run_ending,
};
use crate::scenario::{DETERMINISTIC, Violation};
use crate::simulate::campaign::kinds::kind_of;
use crate::system::untyped::AnyScenario;
use crate::util::shape::split_at_quotes;

/// An invariant, and a reason without its values.
#[derive(Clone)]
pub(crate) struct FailureKind {
    pub(super) invariant: String,
    wording: String,
    /// The known violations of the scenario and of the options, and whether this is one of them.
    known: Vec<KnownViolation>,
    is_known: bool,
}

impl FailureKind {
    /// Returns the kind of `violation`. `known` adds to the scenario's known violations.
    pub(crate) fn of(
        scenario: &AnyScenario,
        violation: &Violation,
        known: &[KnownViolation],
    ) -> FailureKind {
        let known = [scenario.known_violations(), known].concat();
        FailureKind {
            invariant: violation.invariant.clone(),
            wording: wording_of(scenario, &violation.reason),
            is_known: KnownViolation::find(&known, scenario, violation).is_some(),
            known,
        }
    }

    pub(crate) fn includes(&self, scenario: &AnyScenario, found: &Violation) -> bool {
        // A nondeterministic handler gives a different reason each time.
        found.invariant == self.invariant
            && (self.invariant == DETERMINISTIC
                || wording_of(scenario, &found.reason) == self.wording)
            && KnownViolation::find(&self.known, scenario, found).is_some() == self.is_known
    }
}

/// Returns the words of a reason that are not values. This is coarser than the kinds of a campaign,
/// because a shorter trace has shorter lists and other values.
fn wording_of(scenario: &AnyScenario, reason: &str) -> String {
    if let Some((_, signature)) = split_signature(reason) {
        return signature.to_string();
    }
    let reason = without_possible_answers(without_run_ending(reason));
    let kind = kind_of(&without_strings(reason), scenario);
    let words = kind.split([' ', ',', ';', ':']).filter(|word| !is_value(word));
    let mut words = Vec::from_iter(words.map(without_number));
    words.dedup();
    words.join(" ")
}

/// Removes the quoted strings, except those that follow a colon, as the message of an error does.
fn without_strings(reason: &str) -> String {
    let mut text = String::new();
    for (index, part) in split_at_quotes(reason).enumerate() {
        text += if index % 2 == 0 || text.ends_with(": ") { part } else { "0" };
    }
    text
}

/// Returns whether a word is a value, or joins values. Its numbers and nodes have become `#`. A name
/// such as `StaleRead` or `crc32_mismatch` is no value, since an error type has one for each bug.
fn is_value(word: &str) -> bool {
    let is_name = word.starts_with(char::is_alphabetic)
        && word.matches(char::is_alphabetic).count() > 2
        && word.chars().all(|ch| ch.is_alphabetic() || "#_-".contains(ch));
    word.contains('#') && !is_name || ["", "and", "None", "Some", "true", "false"].contains(&word)
}

/// Returns the same text for the singular and the plural of a word.
fn without_number(word: &str) -> &str {
    match word {
        "is" | "are" => "is",
        "was" | "were" => "was",
        "has" | "have" => "has",
        _ => word.trim_end_matches('s').trim_end_matches('e').trim_end_matches(['i', 'y']),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explain::toy::scenario;

    #[test]
    fn only_the_wording_of_a_reason_decides_its_kind() {
        let typed = scenario(3);
        let scenario = typed.erased();
        for (one, other, is_same) in [
            ("n0 knows n2 as suspect@1", "n1 knows n0 as alive@2", true),
            ("n0, n1 and n2 are missing 2 entries", "n1 is missing 1 entry", true),
            ("lost Put(1), Put(2)", "lost Put(7)", true),
            ("read Some(\"a\") from \"b c\"", "read None from \"d\"", true),
            (
                "after faults stop, a run ends: no leader",
                "after faults stop with 2 messages lost, a run can loop forever (3 steps): no leader",
                true,
            ),
            ("after faults stop, a run ends: a", "after faults stop, a run ends: b", false),
            ("n0 failed: StaleRead(1)", "n0 failed: LostWrite(1)", false),
            ("`Err` value: \"bad checksum\"", "`Err` value: \"overflow\"", false),
            ("n0 has a crc32_mismatch", "n0 has a u16_overflow", false),
            ("term 2 has two leaders", "term 2 has no leader", false),
        ] {
            let [left, right] = [one, other].map(|reason| wording_of(&scenario, reason));
            assert_eq!(left == right, is_same, "{left} / {right}");
        }
    }
}
