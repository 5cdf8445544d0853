//! Groups failures by kind, so that a campaign keeps distinct ones.

use serde::{Deserialize, Serialize};

use crate::protocol::NodeId;
use crate::scenario::Violation;
use crate::scenario::reason_format::{split_signature, without_recovery_prefix};
use crate::system::untyped::AnyScenario;
use crate::util::exact;

/// The first failing run of its kind.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DistinctFailure {
    /// The run number.
    #[serde(with = "exact")]
    pub run: u64,
    /// The violated invariant.
    pub invariant: String,
    /// Why it does not hold.
    pub reason: String,
    /// The number of failing runs of this kind, including this one.
    pub alike: u64,
}

impl DistinctFailure {
    /// Returns the violation.
    pub(in crate::simulate) fn violation(&self) -> Violation {
        Violation { invariant: self.invariant.clone(), reason: self.reason.clone() }
    }
}

/// The kinds of failure that a campaign has seen, up to a limit.
///
/// Two failures are of one kind if they violate the same invariant and their reasons differ only in
/// numbers, node names and bracketed text. Failures of programs have a signature instead.
pub(in crate::simulate) struct FailureKinds<'a> {
    scenario: &'a AnyScenario,
    max: usize,
    /// The invariant of each, and the kind of its reason.
    known: Vec<(String, String)>,
    pub(in crate::simulate) failures: Vec<DistinctFailure>,
}

impl FailureKinds<'_> {
    /// Creates an empty set that keeps at most `max` kinds.
    pub(in crate::simulate) fn new(scenario: &AnyScenario, max: usize) -> FailureKinds<'_> {
        FailureKinds { scenario, max: max.max(1), known: Vec::new(), failures: Vec::new() }
    }

    /// Restores the kinds of a saved campaign.
    pub(in crate::simulate) fn resume(&mut self, failures: &[DistinctFailure]) {
        for failure in failures {
            self.known.push(self.kind(&failure.violation()));
            self.failures.push(failure.clone());
        }
    }

    /// Records `count` failing runs of one kind, of which `run` is the first. Returns whether it
    /// was kept as a new kind.
    pub(in crate::simulate) fn record(
        &mut self,
        run: u64,
        violation: &Violation,
        count: u64,
    ) -> bool {
        let kind = self.kind(violation);
        match self.known.iter().position(|known| *known == kind) {
            Some(known) => {
                self.failures[known].alike += count;
                false
            }
            None if self.failures.len() < self.max => {
                let Violation { invariant, reason } = violation.clone();
                self.known.push(kind);
                self.failures.push(DistinctFailure { run, invariant, reason, alike: count });
                true
            }
            None => false,
        }
    }

    fn kind(&self, violation: &Violation) -> (String, String) {
        (violation.invariant.clone(), kind_of(&violation.reason, self.scenario))
    }
}

/// Normalizes a reason: numbers and node names become `#`, lists of them collapse to one, and
/// bracketed text is removed.
///
/// An invariant describes its failures only in free text, so this stands in for the format string
/// that produced the reason. Compare only reasons of the running build, never a saved one.
pub(crate) fn kind_of(reason: &str, scenario: &AnyScenario) -> String {
    if let Some((_, signature)) = split_signature(reason) {
        return signature.to_string();
    }
    let is_separator = |ch: char| !ch.is_alphanumeric() && ch != '_';
    let names: Vec<String> = scenario.node_ids().map(|node| scenario.node_name(node)).collect();
    let is_node =
        |word: &str| NodeId::parse_exact(word).is_some() || names.iter().any(|name| name == word);
    let mut kind = String::new();
    let mut depth = 0_u32;
    // Whether a run that does not recover starts by losing messages is incidental.
    for part in without_recovery_prefix(reason).split_inclusive(is_separator) {
        let word = part.trim_end_matches(is_separator);
        if depth == 0 {
            let word = if !word.is_empty() && is_node(word) { "#" } else { word };
            for ch in word.chars().map(|ch| if ch.is_ascii_digit() { '#' } else { ch }) {
                if ch != '#' || !kind.ends_with('#') {
                    kind.push(ch);
                }
            }
        }
        match &part[word.len()..] {
            "[" | "(" | "{" => depth += 1,
            "]" | ")" | "}" => depth = depth.saturating_sub(1),
            separator if depth == 0 => kind += separator,
            _ => {}
        }
    }
    while kind.contains("#, #") {
        kind = kind.replace("#, #", "#");
    }
    kind
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explain::toy::scenario;

    #[test]
    fn kinds_ignore_numbers_and_names() {
        let scenario = scenario(2).names(&["alice", "bob"]);
        let kind = |reason: &str| kind_of(reason, &scenario.erased());
        for (one, other, same) in [
            ("alice enters while bob is inside", "bob enters while alice is inside", true),
            (
                "after faults stop, a run ends",
                "after faults stop with 1 message lost, a run ends",
                true,
            ),
            ("n1 leads term 12", "n20 leads term 3", true),
            ("slot 3 has x7 and x12", "slot 14 has x8 and x9", true),
            ("lost [1, 2, 3] at n0", "lost [4] at n2", true),
            ("lost [Put(a)]", "lost []", true),
            ("n0, n1 and n2 lead", "n1 and n2 lead", true),
            ("term 2 has two leaders: n0, then n2", "term 13 has two leaders: n4, then n1", true),
            ("term 2 has two leaders: n0, then n2", "term 2 has no leader", false),
            ("lost [1, 2, 3] at n0", "kept [1, 2, 3] at n0", false),
            ("alice is late", "alicia is late", false),
            ("nobody is late", "n1 is late", false),
            ("a: 1; b: 2", "a: 1", false),
        ] {
            assert_eq!(kind(one) == kind(other), same, "{one} / {other}: {}", kind(one));
        }
    }
}
