//! Names the fields that keep growing along a run, so that the run never repeats a state.

use std::collections::BTreeMap;

use crate::recovery::interned::{InFlightPayload, InternedParts, Key};
use crate::shape::Shape;

/// A run is divided into this many sections. A value grows if it reaches a new maximum in each.
const SECTIONS: usize = 4;
/// The most states that are examined in a section.
const MAX_EXAMINED: usize = 64;

/// The most fields that a reason names.
const MAX_NAMED: usize = 3;

impl InternedParts<'_> {
    /// Returns what grows along the states of a run, and advice to append to the reason.
    pub(super) fn explain_growth(&self, run: &[Key]) -> (Vec<String>, String) {
        let growing = self.growing(run);
        let named = growing[..growing.len().min(MAX_NAMED)].join(" and ");
        let keeps = if growing.len() == 1 { "keeps" } else { "keep" };
        let advice = match self.terms.advice() {
            terms if growing.is_empty() => terms.to_string(),
            "" => format!(
                "; {named} {keeps} growing, so no state repeats: cap what grows in the model, or \
                 declare it in Protocol::terms_in_state if nodes only compare and increment it"
            ),
            terms => format!("; {named} {keeps} growing{terms}"),
        };
        (growing, advice)
    }

    /// Describes what grows along the states of a run. A field that grows at several nodes is listed
    /// for the first.
    fn growing(&self, run: &[Key]) -> Vec<String> {
        // By field and node, where messages come after all nodes: the maximum in each section.
        let mut maxima: BTreeMap<(String, usize), [u128; SECTIONS]> = BTreeMap::new();
        let mut in_flight = [0; SECTIONS];
        let nodes = self.scenario.nodes;
        for (section, keys) in run.chunks(run.len().div_ceil(SECTIONS).max(1)).enumerate() {
            for key in keys.iter().rev().take(MAX_EXAMINED) {
                let mut record = |owner: usize, value: String| {
                    measure(&Shape::parse(&value), "", &mut |field, size| {
                        let maximum =
                            &mut maxima.entry((field.to_string(), owner)).or_default()[section];
                        *maximum = size.max(*maximum);
                    });
                };
                (0..nodes)
                    .for_each(|index| record(index, format!("{:?}", self.node(key, index).state)));
                for &id in self.in_flight(key).iter().rev().take(MAX_EXAMINED) {
                    if let InFlightPayload::Message { message, .. } =
                        &self.messages[id as usize].payload
                    {
                        record(nodes, format!("{message:?}"));
                    }
                }
                in_flight[section] = in_flight[section].max(self.in_flight(key).len() as u128);
            }
        }
        let grows = |maxima: &[u128; SECTIONS]| maxima.is_sorted_by(|one, next| one < next);
        let mut fields =
            Vec::from_iter(maxima.iter().filter(|entry| grows(entry.1)).map(|entry| entry.0));
        fields.dedup_by_key(|(field, _)| field.clone());
        // Messages mostly carry copies of what grows at a node.
        if fields.iter().any(|(_, owner)| *owner < nodes) {
            fields.retain(|(_, owner)| *owner < nodes);
        }
        let describe = |(field, owner): &(String, usize)| {
            let node =
                self.scenario.node_ids().nth(*owner).map(|node| self.scenario.node_name(node));
            match (field.trim_start_matches('.'), node) {
                ("", Some(node)) => format!("the state of {node}"),
                ("", None) => "a value in a message".to_string(),
                (field, Some(node)) => format!("`{field}` of {node}"),
                (field, None) => format!("`{field}` in a message"),
            }
        };
        let pile = grows(&in_flight).then(|| "the number of messages in flight".to_string());
        fields.into_iter().map(describe).chain(pile).collect()
    }
}

/// Calls `visit` with the path and the magnitude of each integer and each collection in a value.
fn measure(shape: &Shape, path: &str, visit: &mut dyn FnMut(&str, u128)) {
    match shape {
        Shape::Atom(text) if text.starts_with('"') => visit(path, text.len() as u128),
        Shape::Atom(text) => {
            // Ids and ballots often print with a prefix, as in `t3`.
            let mut numbers = text.split(|c: char| !c.is_ascii_digit()).flat_map(str::parse);
            numbers.next().into_iter().for_each(|number| visit(path, number));
        }
        Shape::Struct { fields, .. } => {
            fields
                .iter()
                .for_each(|(name, value)| measure(value, &format!("{path}.{name}"), visit));
        }
        Shape::Tuple { items, .. } if items.len() == 1 => measure(&items[0], path, visit),
        Shape::Tuple { items, .. } => {
            (0..)
                .zip(items)
                .for_each(|(index, item)| measure(item, &format!("{path}.{index}"), visit));
        }
        Shape::List(items) | Shape::Set(items) => {
            visit(path, items.len() as u128);
            items.iter().for_each(|item| measure(item, &format!("{path}[_]"), visit));
        }
        Shape::Map(entries) => {
            visit(path, entries.len() as u128);
            for part in entries.iter().flat_map(|(key, value)| [key, value]) {
                measure(part, &format!("{path}[_]"), visit);
            }
        }
    }
}
