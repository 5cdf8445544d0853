//! Decides which failures count as one bug.

use crate::protocol::panic_site::Site;
use crate::protocol::{NodeId, Protocol};
use crate::scenario::Scenario;
use crate::scenario::failure::Violation;
use crate::scenario::failure::format1::reworded;
use crate::util::scan::{is_literal, tokens};

/// Where a monitor of linearizability starts to list the possible answers.
const POSSIBLE_ANSWERS: &str = " is impossible in every order of the operations: ";

/// What the failures of one bug have in common: the property, the line that has panicked, and the
/// signature of a program or else the wording of the reason.
#[derive(Clone, Debug)]
pub(crate) struct Identity {
    invariant: String,
    site: Option<Site>,
    signature: Option<u64>,
    wording: String,
}

impl Identity {
    /// Returns whether both are of one bug. A site that is unknown may be any.
    pub(crate) fn matches(&self, other: &Identity) -> bool {
        let sites = self.site.as_ref().zip(other.site.as_ref());
        (&self.invariant, self.signature) == (&other.invariant, other.signature)
            && (self.signature.is_some() || self.wording == other.wording)
            && sites.is_none_or(|(own, other)| own == other)
    }
}

impl Violation {
    /// Returns the identity by which a campaign or a search keeps distinct failures. It ignores
    /// numbers, node names and bracketed text.
    pub(crate) fn identity<P: Protocol>(&self, scenario: &Scenario<P>) -> Identity {
        // Whether a run that does not recover starts by losing messages is incidental.
        let text = match self.unrecovering() {
            Some(run) => {
                let ending = run.ending.as_deref().unwrap_or_default();
                format!("{} {ending}: {}", run.could_recover, self.reason_in_last_state())
            }
            None => reworded(&self.reason),
        };
        self.identified_by(without_values(&text, &node_names(scenario)))
    }

    /// Returns the identity that shrinking keeps. It ignores more, because a shorter trace has
    /// shorter lists, other values and another ending.
    pub(crate) fn coarse_identity<P: Protocol>(&self, scenario: &Scenario<P>) -> Identity {
        // It may be from an old file.
        let text = reworded(&self.reason_in_last_state());
        let operation = text.split(POSSIBLE_ANSWERS).next().unwrap_or_default();
        let wording = without_values(&without_strings(operation), &node_names(scenario));

        let words = wording.split([' ', ',', ';', ':']).filter(|word| !is_value(word));
        let mut words = Vec::from_iter(words.map(without_number));
        words.dedup();
        self.identified_by(words.join(" "))
    }

    /// Returns whether its reason is `other`, apart from the numbers of source lines. An async service
    /// names its tasks and panics by those.
    pub(crate) fn reads_as(&self, other: &str) -> bool {
        fn parts(reason: &str) -> impl Iterator<Item = &str> {
            let mut parts = reason.split(".rs:");
            let first = parts.next();
            first
                .into_iter()
                .chain(parts.map(|it| it.trim_start_matches(|c: char| c.is_ascii_digit())))
        }
        parts(&self.reason).eq(parts(other))
    }

    fn identified_by(&self, wording: String) -> Identity {
        let (invariant, site) = (self.invariant.clone(), self.site().cloned());
        Identity { invariant, site, signature: self.signature(), wording }
    }
}

fn node_names<P: Protocol>(scenario: &Scenario<P>) -> Vec<String> {
    scenario.node_ids().map(|node| scenario.node_name(node)).collect()
}

/// Normalizes a text: numbers and node names become `#`, lists of them collapse to one, and
/// bracketed text is removed.
///
/// An invariant describes its failures only in free text, so this stands in for the format string
/// that produced the reason. A saved reason may have been reworded since, so a difference from one
/// does not show that the bugs differ.
fn without_values(reason: &str, names: &[String]) -> String {
    let is_separator = |ch: char| !ch.is_alphanumeric() && ch != '_';
    let is_node =
        |word: &str| NodeId::parse_exact(word).is_some() || names.iter().any(|name| name == word);

    let mut kind = String::new();
    let mut depth = 0_u32;
    for part in reason.split_inclusive(is_separator) {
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

/// Removes the quoted strings, except those that follow a colon, as the message of an error does.
fn without_strings(reason: &str) -> String {
    let mut text = String::new();
    for (_, token) in tokens(reason) {
        text += match token.strip_prefix('"') {
            Some(_) if is_literal(token) && !text.ends_with(": ") => "0",
            Some(quoted) => quoted.strip_suffix('"').unwrap_or(quoted),
            None => token,
        };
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
    use crate::scenario::failure::{Loss, Unrecovering};

    /// Returns a violation with this text. `LOST/ENDING/TEXT` is one after faults stop.
    fn violation(text: &str) -> Violation {
        let [lost, ending, text] = Vec::from_iter(text.split('/'))[..] else {
            return Violation::new("safe", text);
        };
        Violation::new("safe", text).after(Unrecovering {
            cuts: Default::default(),
            loss: lost.parse().map_or(Loss::None, Loss::Messages),
            ending: Some(ending.to_string()),
            could_recover: false,
            replaces: None,
            had_drops: false,
            outdated: None,
        })
    }

    #[test]
    fn kinds_ignore_numbers_and_names() {
        let scenario = scenario(2).names(&["alice", "bob"]);
        let kind = |reason: &str| violation(reason).identity(&scenario).wording;
        for (one, other, same) in [
            ("alice enters while bob is inside", "bob enters while alice is inside", true),
            ("/a run ends/a", "1/a run ends/a", true),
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

    #[test]
    fn only_the_wording_of_a_reason_decides_its_kind() {
        let scenario = scenario(3);
        let wording = |reason| violation(reason).coarse_identity(&scenario).wording;
        for (one, other, is_same) in [
            ("n0 knows n2 as suspect@1", "n1 knows n0 as alive@2", true),
            ("n0, n1 and n2 are missing 2 entries", "n1 is missing 1 entry", true),
            ("lost Put(1), Put(2)", "lost Put(7)", true),
            ("read Some(\"a\") from \"b c\"", "read None from \"d\"", true),
            ("/a run ends/no leader", "2/a run can loop forever (3 steps)/no leader", true),
            ("/a run ends/a", "/a run ends/b", false),
            ("n0 failed: StaleRead(1)", "n0 failed: LostWrite(1)", false),
            ("`Err` value: \"bad checksum\"", "`Err` value: \"overflow\"", false),
            ("n0 has a crc32_mismatch", "n0 has a u16_overflow", false),
            ("term 2 has two leaders", "term 2 has no leader", false),
        ] {
            let [left, right] = [one, other].map(wording);
            assert_eq!(left == right, is_same, "{left} / {right}");
        }
    }
}
