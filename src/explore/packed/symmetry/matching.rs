//! Guesses which timers and which choices correspond to each other when nodes are renamed.
//!
//! A timer `Retry(n1)` corresponds to `Retry(n2)`, and the first alternative of `out.pick(&peers)`
//! at one node may be the last at another. The guesses come from the node names in `Debug` output.
//! No verdict depends on them: [`proof`](super::proof) checks each, and a wrong one fails the
//! proof.

use std::fmt::Debug;

use crate::explore::packed::symmetry::group::Group;
use crate::explore::packed::values::{HandlerResult, Values};
use crate::protocol::NodeId;
use crate::system::untyped::{AnyNode, AnyScenario, Value};
use crate::util::lists::{SharedSort, distinct};

/// Returns the `Debug` output of a value with its nodes renamed. Entries in braces are sorted,
/// because renaming changes the order of sets and maps. Nodes beyond `permutation` keep their names.
pub(super) fn renamed_text(value: &dyn Debug, permutation: &[u8]) -> String {
    let is_word_char = |c: char| c.is_alphanumeric() || c == '_';
    // For each open bracket: the text up to it, and the entries after it.
    let mut open: Vec<(String, Vec<String>)> = Vec::new();
    let mut text = String::new();
    for piece in format!("{value:?}").split_inclusive(|c| !is_word_char(c)) {
        let word = piece.trim_end_matches(|c| !is_word_char(c));
        match NodeId::parse_exact(word).and_then(|node| permutation.get(node.index())) {
            Some(name) => text += &NodeId(*name).to_string(),
            None => text += word,
        }
        match (&piece[word.len()..], open.last_mut()) {
            (" ", _) => {}
            (delimiter @ ("(" | "[" | "{"), _) => {
                open.push((std::mem::take(&mut text) + delimiter, Vec::new()));
            }
            (",", Some((_, entries))) => entries.push(std::mem::take(&mut text)),
            (delimiter @ (")" | "]" | "}"), Some((before, entries))) => {
                entries.push(text);
                if delimiter == "}" {
                    entries.shared_sort();
                }
                text = format!("{before}{}{delimiter}", entries.join(","));
                open.pop();
            }
            (delimiter, _) => text += delimiter,
        }
    }
    open.into_iter().map(|(before, entries)| before + &entries.join(",")).collect::<String>()
        + &text
}

/// Returns whether the `Debug` output of a value names a node.
pub(super) fn mentions_node(value: &dyn Debug) -> bool {
    let text = format!("{value:?}");
    let mut words = text.split(|c: char| !c.is_alphanumeric() && c != '_');
    words.any(|word| NodeId::parse_exact(word).is_some())
}

/// Returns the position among the timers of `other` of what `timer` becomes under `permutation`.
pub(super) fn timer_image(timer: &Value, permutation: &[u8], other: &AnyNode) -> Option<usize> {
    let mut timers = other.timers.iter().map(|(timer, _)| timer);
    if !mentions_node(timer) {
        return timers.position(|other| other == timer);
    }
    let renamed = renamed_text(timer, permutation);
    timers.position(|other| renamed_text(other, &[]) == renamed)
}

/// Returns whether the timers of `one` correspond one to one to those of `other`, with the same
/// delays, bounds and timing assumptions.
pub(super) fn timers_match(
    scenario: &AnyScenario,
    one: &AnyNode,
    permutation: &[u8],
    other: &AnyNode,
) -> bool {
    let mut unmatched = vec![true; other.timers.len()];
    let matches = |(timer, delay): &(Value, _)| {
        let Some(index) = timer_image(timer, permutation, other) else { return false };
        let (image, image_delay) = &other.timers[index];
        std::mem::take(&mut unmatched[index])
            && delay == image_delay
            && scenario.timers.iter().all(|rule| rule.of.include(timer) == rule.of.include(image))
            && (0..scenario.timing_assumptions.len()).all(|rule| {
                scenario.is_held_back(rule, timer) == scenario.is_held_back(rule, image)
            })
    };
    one.timers.len() == other.timers.len() && one.timers.iter().all(matches)
}

/// Returns, for each of `keys`, the position of an equal one among `others`, using each once. Equal
/// keys keep their order.
fn pair_equal<K: Ord>(keys: &[K], others: &[K]) -> Option<Vec<u32>> {
    let order = |keys: &[K]| {
        let mut order: Vec<usize> = (0..keys.len()).collect();
        order.shared_sort_by_key(|index| &keys[*index]);
        order
    };
    let mut positions = vec![0; keys.len()];
    for (one, other) in order(keys).into_iter().zip(order(others)) {
        if keys[one] != others[other] {
            return None;
        }
        positions[one] = other as u32;
    }
    Some(positions)
}

impl Values<'_> {
    /// Pairs the results of one handler call with those of the same call under each renaming.
    ///
    /// `calls` has, by renaming, the node and the index of its first result. Each has `count`
    /// results. Returns, by renaming, the position of the partner of each result of the first call.
    /// Results are paired by their text, or else by the receivers of their messages, or else in
    /// order.
    pub(super) fn pair_results(
        &self,
        group: &Group,
        calls: &[(usize, u32)],
        count: u32,
    ) -> Vec<Vec<u32>> {
        let inverse = |renaming: usize| &group.renaming(group.inverse(renaming as u16)).nodes;
        let results = |renaming: usize| {
            let (index, first) = calls[renaming];
            self.calls[index].results[first as usize..][..count as usize].iter()
        };
        let sent_to = |renaming| {
            results(renaming).map(|result| receivers(result, inverse(renaming))).collect::<Vec<_>>()
        };
        let texts = |renaming: usize| -> Vec<String> {
            results(renaming)
                .map(|result| self.result_text(calls[renaming].0, result, inverse(renaming)))
                .collect()
        };
        let own_receivers = sent_to(0);
        // Formatting is slow, and needless if the receivers alone decide.
        let all_differ = distinct(&own_receivers).len() == own_receivers.len();
        let own_texts = (!all_differ).then(|| texts(0));
        let pair = |renaming: usize| {
            (own_texts.as_ref().filter(|_| renaming > 0))
                .and_then(|own| pair_equal(own, &texts(renaming)))
                .or_else(|| pair_equal(&own_receivers, &sent_to(renaming)))
                .unwrap_or_else(|| (0..count).collect())
        };
        (0..calls.len()).map(pair).collect()
    }

    /// Describes the state, timers, messages and events of a result, with its nodes renamed.
    fn result_text(&self, index: usize, result: &HandlerResult, permutation: &[u8]) -> String {
        let node = self.nodes[index].local(result.local);
        let mut parts: Vec<String> =
            node.timers.iter().map(|timer| renamed_text(timer, permutation)).collect();
        for &(to, id) in &result.sent {
            let message = &self.nodes[to as usize].envelope(id).message;
            parts.push(renamed_text(&(NodeId::at(to as usize), message), permutation));
        }
        parts.shared_sort();
        let events = &self.observations[result.observed].events;
        renamed_text(&(&node.state, events), permutation) + &parts.join(";")
    }
}

/// Returns the renamed receivers of a result's messages, sorted.
fn receivers(result: &HandlerResult, permutation: &[u8]) -> Vec<u8> {
    let mut receivers: Vec<u8> =
        result.sent.iter().map(|(to, _)| permutation[*to as usize]).collect();
    receivers.shared_sort();
    receivers
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn a_renamed_value_has_the_text_of_its_image() {
        let value = |one: u8, other: u8| {
            let map = BTreeMap::from([(NodeId(one), (1, 2)), (NodeId(other), (3, 4))]);
            (map, [NodeId(one), NodeId(other)], "n10 {n0x")
        };
        assert_eq!(renamed_text(&value(0, 1), &[1, 0]), renamed_text(&value(1, 0), &[]));
        assert_ne!(renamed_text(&value(0, 1), &[1, 0]), renamed_text(&value(0, 1), &[]));
    }
}
