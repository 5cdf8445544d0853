//! Counts what happened by kind and by role, and lists what never did.

use std::collections::{BTreeMap, BTreeSet};

use indexmap::IndexMap;
use rustc_hash::FxBuildHasher;

use crate::explore::coverage::{Arm, Category, KindCount, Unreached, debug_fields};
use crate::explore::packed::coverage::PartsByNode;
use crate::explore::packed::coverage::roles::Roles;
use crate::explore::packed::coverage::snapshot::{Fault, NodeSnapshot, TableSnapshot};
use crate::protocol::{ClientId, NodeId};
use crate::scenario::Faults;
use crate::util::lists::distinct;

/// The counts of what happened.
pub(super) struct CallCounts {
    pub(super) roles: Roles,
    /// The kinds of action and event that happened at least once.
    pub(super) kinds: Vec<KindCount>,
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
        let mut counts = CallCounts {
            roles: Roles::infer(parts),
            kinds: Vec::new(),
            notes: BTreeMap::new(),
            delivered_inputs: BTreeSet::new(),
        };

        let mut known = counts.possible_kinds(snapshot);
        for (index, node) in snapshot.nodes.iter().enumerate() {
            counts.count_calls(snapshot, NodeId::at(index), node, &mut known);
            counts.count_link_faults(snapshot, NodeId::at(index), node, &mut known);
        }
        counts.kinds = known.into_values().filter(|kind| kind.calls > 0).collect();
        counts
    }

    /// Returns zero counts for every kind that may have happened, ordered by category and then as
    /// the protocol's types are.
    fn possible_kinds(&self, snapshot: &TableSnapshot) -> PossibleKinds {
        // These call no handler, so they are not among the actions.
        let faults = [Fault::Drop, Fault::Duplicate].map(Fault::kind);
        let events = snapshot.events.iter().map(|name| (Category::Event, name.clone()));

        let mut known = PossibleKinds::default();
        for (category, name) in snapshot.acts.iter().cloned().chain(faults).chain(events) {
            let kind = KindCount {
                sort: category,
                name: name.clone(),
                calls: 0,
                idle: 0,
                nodes: Vec::new(),
                by_variant: vec![Arm::default(); self.roles.names.len()],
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
        // There are many more calls than kinds, so each name is looked up only once.
        let index = |kind: &(Category, String)| known.get_index_of(kind).expect("a possible kind");
        let kind_by_cause: Vec<usize> = node.causes.iter().map(index).collect();
        let kinds_of = |events: &Vec<String>| -> Vec<usize> {
            events.iter().map(|event| index(&(Category::Event, event.clone()))).collect()
        };
        let kinds_by_observation: Vec<_> = snapshot.observations.iter().map(kinds_of).collect();

        for call in &node.calls {
            let role = self.roles.of(me, call.local);
            let cause = &mut known[kind_by_cause[call.cause as usize]];
            count(cause, me, role);
            if call.idle {
                count_idle(cause, role);
            }

            // A call with choices has several results, but counts once for each event and note.
            let events = call
                .results
                .iter()
                .flat_map(|(observed, _)| &kinds_by_observation[*observed as usize]);
            for event in distinct(events.copied()) {
                count(&mut known[event], me, role);
            }
            for note in distinct(call.results.iter().map(|(_, note)| *note)) {
                *self.notes.entry(note).or_default() += 1;
            }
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

        for fault in [Fault::Drop, Fault::Duplicate] {
            let kind = &mut known[&fault.kind()];
            for (local, _) in node.faults.iter().filter(|(_, happened)| *happened == fault) {
                count(kind, me, self.roles.of(me, *local));
            }
        }
    }

    /// Returns the number of calls that reached each goal, or `None` for a goal on states.
    pub(super) fn goals(&self, snapshot: &TableSnapshot) -> Vec<(String, Option<u64>)> {
        let calls = |goal: usize| {
            let of_note = |(note, calls): (&u32, &u64)| {
                snapshot.notes[*note as usize].contains(&goal).then_some(*calls)
            };
            self.notes.iter().filter_map(of_note).sum()
        };
        let goals = snapshot.goals.iter().enumerate();
        goals
            .map(|(index, (name, is_observed))| {
                ((*name).to_string(), is_observed.then(|| calls(index)))
            })
            .collect()
    }

    /// Returns what the scenario allows but never happened. `goals` has the depth of each goal
    /// that was reached.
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
            if !self.has_happened(Category::Message, &kind) {
                add(Category::Message, kind, "sent, and never delivered");
            }
        }

        for kind in &snapshot.timers {
            if !self.has_happened(Category::Timer, kind) {
                add(Category::Timer, kind.clone(), "set, and never fired");
            }
        }
        for (rule, _) in snapshot.rules.iter().filter(|(_, set)| !set) {
            add(Category::Timer, rule.clone(), "has a rule, and was never set");
        }

        self.unsent_inputs(snapshot, &mut add);

        for fault in Fault::ALL {
            if is_allowed(fault, snapshot) && !self.has_happened(Category::Fault, fault.name()) {
                add(Category::Fault, fault.name().to_string(), "allowed, and never happened");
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
        let sent = snapshot.usages.first().map(|(usage, _)| usage.scripts.clone());
        let sent = sent.unwrap_or_default();

        // Inputs are numbered across all scripts.
        let mut id = 0;
        for (script, client) in snapshot.scripts.iter().zip(0..) {
            let before = sent.get(usize::from(client)).copied().unwrap_or(0);
            for (at, input) in script.iter().enumerate() {
                if at >= usize::from(before) && !self.delivered_inputs.contains(&id) {
                    let name = format!("{input} of {}", ClientId(client));
                    add(Category::Input, name, "never sent by its client");
                }
                id += 1;
            }
        }
    }

    fn has_happened(&self, category: Category, name: &str) -> bool {
        self.kinds.iter().any(|kind| kind.sort == category && kind.name == name)
    }
}

/// Counts one occurrence of a kind. Nodes are counted one after another.
fn count(kind: &mut KindCount, node: NodeId, role: Option<usize>) {
    kind.calls += 1;
    if kind.nodes.last() != Some(&node) {
        kind.nodes.push(node);
    }
    if let Some(role) = role {
        kind.by_variant[role].calls += 1;
    }
}

/// Records that a counted call had no effect.
fn count_idle(kind: &mut KindCount, role: Option<usize>) {
    kind.idle += 1;
    if let Some(role) = role {
        kind.by_variant[role].idle += 1;
    }
}

/// Returns whether the scenario allows a fault as a step of its own.
fn is_allowed(fault: Fault, snapshot: &TableSnapshot) -> bool {
    let Faults { crashes, restarts, wipes, drops, duplicates } = snapshot.faults;
    match fault {
        Fault::Tick => snapshot.clocks,
        Fault::Crash => crashes > 0,
        Fault::Restart => restarts > 0,
        Fault::Wiped => wipes > 0,
        // A link that is a set loses and duplicates messages without a step.
        Fault::Drop => drops > 0 && !snapshot.set_links,
        Fault::Duplicate => duplicates > 0 && !snapshot.set_links,
    }
}
