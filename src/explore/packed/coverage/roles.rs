//! Infers the roles of nodes, such as leader and follower, from the parts of their local states.
//!
//! A role consists of the variant of the state, if there are several, and of the variant of its
//! first field that is a small enum and varies.

use std::collections::BTreeSet;

use indexmap::{IndexMap, IndexSet};
use rustc_hash::FxBuildHasher;

use crate::explore::coverage::debug_fields;
use crate::explore::packed::coverage::PartsByNode;
use crate::protocol::NodeId;

/// An enum with more variants than this is not treated as a role.
const MAX_ROLES: usize = 8;

/// The name and the text of each part of a local state.
type Parts = [(String, String)];

/// A map that keeps its names in the order in which they first appeared.
type ByName<'a, T> = IndexMap<&'a str, T, FxBuildHasher>;

/// The roles that the nodes had in a search.
pub(super) struct Roles {
    pub(super) names: Vec<String>,
    /// By node and analysed local state: the index of its role, if it has one.
    by_node: Vec<Vec<Option<usize>>>,
}

impl Roles {
    pub(super) fn infer(parts: &PartsByNode) -> Roles {
        let fields = role_fields(parts);
        let mut names: IndexSet<String, FxBuildHasher> = IndexSet::default();
        let mut by_node = Vec::new();
        for locals in parts {
            let roles = locals.iter().map(|local| {
                let (index, _) = names.insert_full(role_name(local, &fields)?);
                Some(index)
            });
            by_node.push(roles.collect());
        }
        Roles { names: names.into_iter().collect(), by_node }
    }

    /// Returns the index of the role of a local state, if it was analysed and has one.
    pub(super) fn of(&self, node: NodeId, local: u32) -> Option<usize> {
        *self.by_node[node.index()].get(local as usize)?
    }
}

/// The values that a field has had.
enum FieldValues {
    /// Only these variants of an enum of the protocol.
    Variants(BTreeSet<String>),
    Other,
}

impl FieldValues {
    fn add(&mut self, text: &str) {
        let FieldValues::Variants(seen) = self else { return };
        if let Some(variant) = debug_fields::variant(text) {
            seen.insert(variant);
        } else {
            *self = FieldValues::Other;
        }
    }

    fn is_role(&self) -> bool {
        matches!(self, FieldValues::Variants(seen) if (2..=MAX_ROLES).contains(&seen.len()))
    }
}

/// Returns, by variant of the state, the field that holds its role, if any does.
fn role_fields(parts: &PartsByNode) -> ByName<'_, Option<&str>> {
    let mut by_variant: ByName<'_, ByName<'_, FieldValues>> = ByName::default();
    for local in parts.iter().flatten() {
        let fields = by_variant.entry(state_variant(local)).or_default();
        for (name, text) in local.iter().filter(|(name, _)| name != debug_fields::VARIANT) {
            fields.entry(name).or_insert(FieldValues::Variants(BTreeSet::new())).add(text);
        }
    }

    let chosen = by_variant.iter().map(|(variant, fields)| {
        (*variant, fields.iter().find_map(|(name, values)| values.is_role().then_some(*name)))
    });
    chosen.collect()
}

/// Returns the role of a local state, given the [`role_fields`].
fn role_name(local: &Parts, fields: &ByName<'_, Option<&str>>) -> Option<String> {
    let variant = state_variant(local);
    let role = fields[variant].and_then(|field| debug_fields::variant(part(local, field)?));
    // A variant that all states share distinguishes nothing.
    if fields.len() == 1 {
        return role;
    }
    match role {
        Some(role) => Some(format!("{variant} {role}")),
        None => (!variant.is_empty()).then(|| variant.to_string()),
    }
}

/// Returns the name of the state's variant, which is empty if it has none.
fn state_variant(local: &Parts) -> &str {
    part(local, debug_fields::VARIANT).unwrap_or_default()
}

fn part<'a>(local: &'a Parts, name: &str) -> Option<&'a str> {
    local.iter().find_map(|(other, text)| (other == name).then_some(text.as_str()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::util::shape::Shape;

    /// Returns the roles of a node with these local states, and the role of each.
    fn roles_of(locals: &[&str]) -> (Vec<String>, Vec<Option<usize>>) {
        let parts =
            locals.iter().map(|text| debug_fields::parts(&Shape::parse_simplified(text))).collect();
        let Roles { names, mut by_node } = Roles::infer(&vec![parts]);
        (names, by_node.remove(0))
    }

    #[test]
    fn role_is_the_state_variant_or_first_enum_field() {
        for (locals, expected) in [
            (vec!["Even(0)", "Odd(1)"], vec!["Even", "Odd"]),
            (
                vec!["Server { held: [] }", "Client(Waiting)", "Client(Inside)"],
                vec!["Server", "Client Waiting", "Client Inside"],
            ),
            (
                vec![
                    "S { term: 1, role: Free, log: Short }",
                    "S { term: 1, role: Busy(2), log: Long }",
                ],
                vec!["Free", "Busy"],
            ),
            (vec!["S { at: A { phase: One } }", "S { at: A { phase: Two } }"], vec!["One", "Two"]),
            // None of these is an enum of the protocol, or it never varies.
            (vec!["S { held: None }", "S { held: Some(1) }"], vec![]),
            (vec!["S { held: Free }", "S { held: Free }"], vec![]),
            (vec!["S { held: Free }", "S { held: [] }"], vec![]),
            (vec!["S { term: Term(1) }", "S { term: Term(2) }"], vec![]),
            (vec!["1", "2"], vec![]),
            (vec![], vec![]),
        ] {
            assert_eq!(roles_of(&locals).0, expected, "{locals:?}");
        }
    }

    #[test]
    fn large_enum_is_not_a_role() {
        let states: Vec<String> = (0..9).map(|index| format!("S {{ at: At{index} }}")).collect();
        let states: Vec<&str> = states.iter().map(String::as_str).collect();
        assert_eq!(roles_of(&states), (vec![], vec![None; 9]));
        assert_eq!(roles_of(&states[..8]).0.len(), 8);
    }
}
