//! Counts what happened by kind and by role, and lists what never did.

use std::collections::{BTreeMap, BTreeSet};

use indexmap::{IndexMap, IndexSet};
use rustc_hash::FxBuildHasher;

use crate::explore::coverage::{Arm, Category, KindCount, Unreached, debug_fields};
use crate::explore::packed::coverage::PartsByNode;
use crate::explore::packed::coverage::snapshot::{NodeSnapshot, TableSnapshot};
use crate::protocol::{ClientId, NodeId};
use crate::scenario::Faults;
use crate::util::lists::distinct;

/// An enum with more variants than this is not treated as a role.
const MAX_ROLES: usize = 8;

/// The counts of what happened.
pub(super) struct CallCounts {
    pub(super) variants: Vec<String>,
    pub(super) kinds: Vec<KindCount>,
    /// By node and local state: the index of its role, if it was analysed and has one.
    variant_of: Vec<Vec<Option<usize>>>,
    /// By note: the number of calls that produced it.
    notes: BTreeMap<u32, u64>,
    /// The ids of the inputs that were delivered.
    delivered_inputs: BTreeSet<usize>,
}

/// The counts of all kinds that may have happened, in order.
type PossibleKinds = IndexMap<(Category, String), KindCount, FxBuildHasher>;

impl CallCounts {
    /// Counts the cached handler calls.
    pub(super) fn new(snapshot: &TableSnapshot, parts: &PartsByNode) -> CallCounts {
        let (variants, variant_of) = variants(parts);
        let mut counts = CallCounts {
            variants,
            kinds: Vec::new(),
            variant_of,
            notes: BTreeMap::new(),
            delivered_inputs: BTreeSet::new(),
        };
        let mut known = counts.kinds_of(snapshot);
        for (index, node) in snapshot.nodes.iter().enumerate() {
            counts.count_calls(snapshot, NodeId::at(index), node, &mut known);
            counts.count_link_faults(snapshot, NodeId::at(index), node, &mut known);
        }
        counts.kinds = known.into_values().filter(|kind| kind.calls > 0).collect();
        counts
    }

    /// Returns zero counts for every kind that may have happened, ordered by category and then as
    /// the protocol's types are.
    fn kinds_of(&self, snapshot: &TableSnapshot) -> PossibleKinds {
        let faults = ["drop", "duplicate"].map(|name| (Category::Fault, name.to_string()));
        let events = snapshot.events.iter().map(|name| (Category::Event, name.clone()));
        let mut known = PossibleKinds::default();
        for (category, name) in snapshot.acts.iter().cloned().chain(faults).chain(events) {
            let nodes = Vec::new();
            let by_variant = vec![Arm::default(); self.variants.len()];
            let kind = KindCount {
                sort: category,
                name: name.clone(),
                calls: 0,
                idle: 0,
                nodes,
                by_variant,
            };
            known.entry((category, name)).or_insert(kind);
        }
        known
    }

    /// Counts the calls of one node's handlers.
    fn count_calls(
        &mut self,
        snapshot: &TableSnapshot,
        me: NodeId,
        node: &NodeSnapshot,
        known: &mut PossibleKinds,
    ) {
        let index = |kind: &(Category, String)| known.get_index_of(kind).expect("a kind");
        let kinds: Vec<usize> = node.causes.iter().map(index).collect();
        let kinds_of = |events: &Vec<String>| -> Vec<usize> {
            events.iter().map(|event| index(&(Category::Event, event.clone()))).collect()
        };
        let snapshot: Vec<Vec<usize>> = snapshot.observations.iter().map(kinds_of).collect();
        for call in &node.calls {
            self.count(known, kinds[call.cause as usize], me, call.local, call.idle);
            let observations =
                call.results.iter().map(|(observed, _)| &snapshot[*observed as usize]);
            for event in distinct(observations.flatten().copied()) {
                self.count(known, event, me, call.local, false);
            }
            let notes = distinct(call.results.iter().map(|(_, note)| *note));
            notes.into_iter().for_each(|note| *self.notes.entry(note).or_default() += 1);
            self.delivered_inputs.extend(call.input.map(|input| input as usize));
        }
    }

    /// Counts the messages that were lost or duplicated at one node.
    fn count_link_faults(
        &self,
        snapshot: &TableSnapshot,
        me: NodeId,
        node: &NodeSnapshot,
        known: &mut PossibleKinds,
    ) {
        let Faults { drops, duplicates, .. } = snapshot.faults;
        if drops == 0 && duplicates == 0 {
            return;
        }
        let kind = |name: &str| known.get_index_of(&(Category::Fault, name.to_string()));
        let drop = kind("drop").expect("a kind");
        let duplicate = kind("duplicate").expect("a kind");
        for &(local, lost) in &node.faults {
            self.count(known, if lost { drop } else { duplicate }, me, local, false);
        }
    }

    fn count(&self, known: &mut PossibleKinds, kind: usize, me: NodeId, local: u32, idle: bool) {
        let kind = &mut known[kind];
        kind.calls += 1;
        kind.idle += u64::from(idle);
        if kind.nodes.last() != Some(&me) {
            kind.nodes.push(me);
        }
        let variants = &self.variant_of[me.index()];
        if let Some(variant) = variants.get(local as usize).copied().flatten() {
            kind.by_variant[variant].calls += 1;
            kind.by_variant[variant].idle += u64::from(idle);
        }
    }

    /// Returns the number of calls that reached each goal.
    pub(super) fn goals(&self, snapshot: &TableSnapshot) -> Vec<(String, Option<u64>)> {
        let calls = |goal: usize| {
            let of_note = |(note, calls): (&u32, &u64)| {
                snapshot.notes[*note as usize].contains(&goal).then_some(*calls)
            };
            self.notes.iter().filter_map(of_note).sum()
        };
        let goals = snapshot.goals.iter().enumerate();
        goals
            .map(|(index, (name, seen))| ((*name).to_string(), seen.then(|| calls(index))))
            .collect()
    }

    /// Returns what the scenario allows but never happened.
    pub(super) fn unreached(
        &self,
        snapshot: &TableSnapshot,
        goals: &[(&'static str, Option<u32>)],
    ) -> Vec<Unreached> {
        let mut unreached = Vec::new();
        let mut add = |category: Category, name: String, reason: &str| {
            unreached.push(Unreached { sort: category, name, why: reason.to_string() });
        };
        let envelopes = snapshot.nodes.iter().flat_map(|node| &node.envelopes);
        for kind in envelopes.map(|(_, text)| debug_fields::kind(text)) {
            if !self.has(Category::Message, &kind) {
                add(Category::Message, kind, "sent, and never delivered");
            }
        }
        for kind in &snapshot.timers {
            if !self.has(Category::Timer, kind) {
                add(Category::Timer, kind.clone(), "set, and never fired");
            }
        }
        for (rule, _) in snapshot.rules.iter().filter(|(_, set)| !set) {
            add(Category::Timer, rule.clone(), "has a rule, and was never set");
        }
        self.unsent_inputs(snapshot, &mut add);
        let Faults { crashes, restarts, wipes, drops, duplicates } = snapshot.faults;
        for (name, possible) in [
            ("tick", snapshot.clocks),
            ("crash", crashes > 0),
            ("restart", restarts > 0),
            ("wiped", wipes > 0),
            ("drop", drops > 0 && !snapshot.set_links),
            ("duplicate", duplicates > 0 && !snapshot.set_links),
        ] {
            if possible && !self.has(Category::Fault, name) {
                add(Category::Fault, name.to_string(), "allowed, and never happened");
            }
        }
        for (goal, _) in goals.iter().filter(|(_, depth)| depth.is_none()) {
            add(Category::Goal, (*goal).to_string(), "never reached");
        }
        distinct(unreached)
    }

    /// Reports the inputs that were delivered neither in this search nor before it began.
    fn unsent_inputs(
        &self,
        snapshot: &TableSnapshot,
        add: &mut impl FnMut(Category, String, &str),
    ) {
        // The first entry is the budget usage at the start of the search.
        let sent = snapshot.usages.first().map(|(usage, _)| usage.lanes.clone());
        let sent = sent.unwrap_or_default();
        let mut index = 0;
        for (script, client) in snapshot.scripts.iter().zip(0..) {
            let before = sent.get(usize::from(client)).copied().unwrap_or(0);
            for (at, input) in script.iter().enumerate() {
                if at >= usize::from(before) && !self.delivered_inputs.contains(&index) {
                    let name = format!("{input} of {}", ClientId(client));
                    add(Category::Input, name, "never sent by its client");
                }
                index += 1;
            }
        }
    }

    fn has(&self, category: Category, name: &str) -> bool {
        self.kinds.iter().any(|kind| kind.sort == category && kind.name == name)
    }
}

/// For the local states of one variant: the variants of each part, or `None` if the part has other
/// values too.
type Roles<'a> = IndexMap<&'a str, Option<BTreeSet<String>>, FxBuildHasher>;

/// Returns the roles of nodes and, by node, the role of each local state.
fn variants(parts: &PartsByNode) -> (Vec<String>, Vec<Vec<Option<usize>>>) {
    let state_variant = |local: &'_ [(String, String)]| {
        let found = local.iter().find(|(name, _)| name == debug_fields::VARIANT);
        found.map_or_else(String::new, |(_, variant)| variant.clone())
    };
    // The candidates for a role, by variant of the state.
    let mut roles: IndexMap<String, Roles<'_>, FxBuildHasher> = IndexMap::default();
    for local in parts.iter().flatten() {
        let candidates = roles.entry(state_variant(local)).or_default();
        for (name, text) in local.iter().filter(|(name, _)| name != debug_fields::VARIANT) {
            let seen = candidates.entry(name).or_insert_with(|| Some(BTreeSet::new()));
            match (debug_fields::variant(text), seen.as_mut()) {
                (Some(variant), Some(seen)) => {
                    seen.insert(variant);
                }
                (None, _) => *seen = None,
                (Some(_), None) => {}
            }
        }
    }
    let has_variants = roles.len() > 1;
    let is_role = |(name, seen): (&&str, &Option<BTreeSet<String>>)| {
        let variants = seen.as_ref().map_or(0, BTreeSet::len);
        (2..=MAX_ROLES).contains(&variants).then(|| (*name).to_string())
    };
    let fields: Vec<Option<String>> =
        roles.values().map(|seen| seen.iter().find_map(is_role)).collect();
    let mut names: IndexSet<String, FxBuildHasher> = IndexSet::default();
    let mut role_of = |local: &Vec<(String, String)>| {
        let state_variant = state_variant(local);
        let field =
            fields[roles.get_index_of(&state_variant).expect("every variant was listed")].as_ref();
        let role = field.and_then(|field| local.iter().find(|(name, _)| name == field));
        let role = role.and_then(|(_, text)| debug_fields::variant(text));
        let name = match (has_variants, role) {
            (true, Some(role)) => format!("{state_variant} {role}"),
            (true, None) => state_variant,
            (false, Some(role)) => role,
            (false, None) => return None,
        };
        (!name.is_empty()).then(|| names.insert_full(name).0)
    };
    let variant_of = parts.iter().map(|locals| locals.iter().map(&mut role_of).collect()).collect();
    (names.into_iter().collect(), variant_of)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::util::shape::Shape;

    /// Returns the roles of a node with these local states, and the role of each.
    fn roles_of(locals: &[&str]) -> (Vec<String>, Vec<Option<usize>>) {
        let parts =
            locals.iter().map(|text| debug_fields::parts(&Shape::parse_simplified(text))).collect();
        let (names, mut variant_of) = variants(&vec![parts]);
        (names, variant_of.remove(0))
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
