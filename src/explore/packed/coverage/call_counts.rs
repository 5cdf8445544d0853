//! Counts what happened by kind and by role, and lists what never did.

use std::collections::{BTreeMap, BTreeSet};

use indexmap::{IndexMap, IndexSet};
use rustc_hash::FxBuildHasher;

use crate::explore::coverage::{Arm, Category, KindCount, Unreached, reading};
use crate::explore::packed::coverage::PartsByNode;
use crate::explore::packed::coverage::snapshot::{NodeCoverageData, TableSnapshot};
use crate::lists::distinct;
use crate::protocol::{ClientId, NodeId};
use crate::scenario::budget::Faults;

/// An enum with more variants than this is not treated as a role.
const ROLES: usize = 8;

/// The counts of what happened.
pub(super) struct Happened {
    pub(super) variants: Vec<String>,
    pub(super) kinds: Vec<KindCount>,
    /// By node and local state: the index of its role, if it was analysed and has one.
    variant_of: Vec<Vec<Option<usize>>>,
    /// By note: the number of calls that produced it.
    notes: BTreeMap<u32, u64>,
    /// The ids of the inputs that were delivered.
    asked: BTreeSet<usize>,
}

/// The counts of all kinds that may have happened, in order.
type PossibleKinds = IndexMap<(Category, String), KindCount, FxBuildHasher>;

impl Happened {
    /// Counts the cached handler calls.
    pub(super) fn read(snapshot: &TableSnapshot, parts: &PartsByNode) -> Happened {
        let (variants, variant_of) = variants(parts);
        let mut happened = Happened {
            variants,
            kinds: Vec::new(),
            variant_of,
            notes: BTreeMap::new(),
            asked: BTreeSet::new(),
        };
        let mut known = happened.kinds_of(snapshot);
        for (at, place) in snapshot.places.iter().enumerate() {
            happened.calls_of(snapshot, NodeId::at(at), place, &mut known);
            happened.lost_and_duplicated(snapshot, NodeId::at(at), place, &mut known);
        }
        happened.kinds = known.into_values().filter(|kind| kind.calls > 0).collect();
        happened
    }

    /// Returns zero counts for every kind that may have happened, ordered by category and then as
    /// the protocol's types are.
    fn kinds_of(&self, snapshot: &TableSnapshot) -> PossibleKinds {
        let faults = ["drop", "duplicate"].map(|name| (Category::Fault, name.to_string()));
        let events = snapshot.events.iter().map(|name| (Category::Event, name.clone()));
        let mut known = PossibleKinds::default();
        for (sort, name) in snapshot.acts.iter().cloned().chain(faults).chain(events) {
            let (nodes, by_variant) = (Vec::new(), vec![Arm::default(); self.variants.len()]);
            let kind = KindCount { sort, name: name.clone(), calls: 0, idle: 0, nodes, by_variant };
            known.entry((sort, name)).or_insert(kind);
        }
        known
    }

    /// Counts the calls of one node's handlers.
    fn calls_of(
        &mut self,
        snapshot: &TableSnapshot,
        me: NodeId,
        place: &NodeCoverageData,
        known: &mut PossibleKinds,
    ) {
        let number = |kind: &(Category, String)| known.get_index_of(kind).expect("a kind");
        let kinds: Vec<usize> = place.causes.iter().map(number).collect();
        let kinds_of = |events: &Vec<String>| -> Vec<usize> {
            events.iter().map(|event| number(&(Category::Event, event.clone()))).collect()
        };
        let snapshot: Vec<Vec<usize>> = snapshot.observations.iter().map(kinds_of).collect();
        for call in &place.calls {
            self.count(known, kinds[call.what as usize], me, call.local, call.idle);
            let observations =
                call.answers.iter().map(|(observed, _)| &snapshot[*observed as usize]);
            for event in distinct(observations.flatten().copied()) {
                self.count(known, event, me, call.local, false);
            }
            let notes = distinct(call.answers.iter().map(|(_, note)| *note));
            notes.into_iter().for_each(|note| *self.notes.entry(note).or_default() += 1);
            self.asked.extend(call.input.map(|input| input as usize));
        }
    }

    /// Counts the messages that were lost or duplicated at one node.
    fn lost_and_duplicated(
        &self,
        snapshot: &TableSnapshot,
        me: NodeId,
        place: &NodeCoverageData,
        known: &mut PossibleKinds,
    ) {
        let Faults { drops, duplicates, .. } = snapshot.faults;
        if drops == 0 && duplicates == 0 {
            return;
        }
        let kind = |name: &str| known.get_index_of(&(Category::Fault, name.to_string()));
        let (drop, double) = (kind("drop").expect("a kind"), kind("duplicate").expect("a kind"));
        for &(local, lost) in &place.faults {
            self.count(known, if lost { drop } else { double }, me, local, false);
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
        goals.map(|(at, (name, seen))| ((*name).to_string(), seen.then(|| calls(at)))).collect()
    }

    /// Returns what the scenario allows but never happened.
    pub(super) fn never(
        &self,
        snapshot: &TableSnapshot,
        goals: &[(&'static str, Option<u32>)],
    ) -> Vec<Unreached> {
        let mut never = Vec::new();
        let mut add = |sort: Category, name: String, why: &str| {
            never.push(Unreached { sort, name, why: why.to_string() });
        };
        let letters = snapshot.places.iter().flat_map(|place| &place.letters);
        for kind in letters.map(|(_, text)| reading::kind(text)) {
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
        self.inputs_never(snapshot, &mut add);
        let Faults { crashes, restarts, wipes, drops, duplicates } = snapshot.faults;
        for (name, possible) in [
            ("tick", snapshot.clocks),
            ("crash", crashes > 0),
            ("restart", restarts > 0),
            ("wiped", wipes > 0),
            ("drop", drops > 0 && !snapshot.set),
            ("duplicate", duplicates > 0 && !snapshot.set),
        ] {
            if possible && !self.has(Category::Fault, name) {
                add(Category::Fault, name.to_string(), "allowed, and never happened");
            }
        }
        for (goal, _) in goals.iter().filter(|(_, depth)| depth.is_none()) {
            add(Category::Goal, (*goal).to_string(), "never reached");
        }
        distinct(never)
    }

    /// Reports the inputs that were delivered neither in this search nor before it began.
    fn inputs_never(&self, snapshot: &TableSnapshot, add: &mut impl FnMut(Category, String, &str)) {
        // The first entry is the budget usage at the start of the search.
        let given = snapshot.ledgers.first().map(|(ledger, _)| ledger.lanes.clone());
        let given = given.unwrap_or_default();
        let mut number = 0;
        for (lane, client) in snapshot.lanes.iter().zip(0..) {
            let before = given.get(usize::from(client)).copied().unwrap_or(0);
            for (at, input) in lane.iter().enumerate() {
                if at >= usize::from(before) && !self.asked.contains(&number) {
                    let name = format!("{input} of {}", ClientId(client));
                    add(Category::Input, name, "never sent by its client");
                }
                number += 1;
            }
        }
    }

    fn has(&self, sort: Category, name: &str) -> bool {
        self.kinds.iter().any(|kind| kind.sort == sort && kind.name == name)
    }
}

/// For the local states of one variant: the variants of each part, or `None` if the part has other
/// values too.
type Roles<'a> = IndexMap<&'a str, Option<BTreeSet<String>>, FxBuildHasher>;

/// Returns the roles of nodes and, by node, the role of each local state.
fn variants(parts: &PartsByNode) -> (Vec<String>, Vec<Vec<Option<usize>>>) {
    let own = |local: &'_ [(String, String)]| {
        let found = local.iter().find(|(name, _)| name == reading::VARIANT);
        found.map_or_else(String::new, |(_, variant)| variant.clone())
    };
    // The candidates for a role, by variant of the state.
    let mut roles: IndexMap<String, Roles<'_>, FxBuildHasher> = IndexMap::default();
    for local in parts.iter().flatten() {
        let of_own = roles.entry(own(local)).or_default();
        for (name, text) in local.iter().filter(|(name, _)| name != reading::VARIANT) {
            let seen = of_own.entry(name).or_insert_with(|| Some(BTreeSet::new()));
            match (reading::variant(text), seen.as_mut()) {
                (Some(variant), Some(seen)) => {
                    seen.insert(variant);
                }
                (None, _) => *seen = None,
                (Some(_), None) => {}
            }
        }
    }
    let many = roles.len() > 1;
    let is_role = |(name, seen): (&&str, &Option<BTreeSet<String>>)| {
        let variants = seen.as_ref().map_or(0, BTreeSet::len);
        (2..=ROLES).contains(&variants).then(|| (*name).to_string())
    };
    let fields: Vec<Option<String>> =
        roles.values().map(|seen| seen.iter().find_map(is_role)).collect();
    let mut names: IndexSet<String, FxBuildHasher> = IndexSet::default();
    let mut of_local = |local: &Vec<(String, String)>| {
        let own = own(local);
        let field = fields[roles.get_index_of(&own).expect("every variant was listed")].as_ref();
        let role = field.and_then(|field| local.iter().find(|(name, _)| name == field));
        let role = role.and_then(|(_, text)| reading::variant(text));
        let name = match (many, role) {
            (true, Some(role)) => format!("{own} {role}"),
            (true, None) => own,
            (false, Some(role)) => role,
            (false, None) => return None,
        };
        (!name.is_empty()).then(|| names.insert_full(name).0)
    };
    let variant_of =
        parts.iter().map(|locals| locals.iter().map(&mut of_local).collect()).collect();
    (names.into_iter().collect(), variant_of)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shape::Shape;

    /// Returns the roles of a node with these local states, and the role of each.
    fn of(locals: &[&str]) -> (Vec<String>, Vec<Option<usize>>) {
        let parts =
            locals.iter().map(|text| reading::parts(&Shape::parse_simplified(text))).collect();
        let (names, mut variant_of) = variants(&vec![parts]);
        (names, variant_of.remove(0))
    }

    #[test]
    fn a_node_is_what_its_enum_or_its_first_field_of_an_enum_says() {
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
            assert_eq!(of(&locals).0, expected, "{locals:?}");
        }
    }

    #[test]
    fn an_enum_of_very_many_variants_is_no_role() {
        let states: Vec<String> = (0..9).map(|at| format!("S {{ at: At{at} }}")).collect();
        let states: Vec<&str> = states.iter().map(String::as_str).collect();
        assert_eq!(of(&states), (vec![], vec![None; 9]));
        assert_eq!(of(&states[..8]).0.len(), 8);
    }
}
