//! Decides in which states invariants and goals must be evaluated.
//!
//! An invariant depends on part of the state: one node, all nodes, the monitors, or the nodes with
//! some monitors or the messages in flight. A part that was checked once need not be checked again. A new state
//! therefore costs a few lookups. Only one with a new part is converted to a [`SearchState`] and
//! checked, by the same code as in every other engine.
//!
//! [`SearchState`]: crate::system::search_state::SearchState

use crate::explore::packed::key::{Layout, Word};
use crate::explore::packed::tables::{Pairs, Tables};
use crate::explore::packed::visited::Visited;
use crate::protocol::Protocol;
use crate::scenario::InvariantKind;
use crate::scenario::invariant::GoalCondition;
use crate::system::untyped::{AnyInvariant, AnyScenario};

/// The parts of states that were already checked.
#[derive(Debug)]
pub(super) struct CheckedParts {
    /// By node and local state.
    locals: Vec<Vec<bool>>,
    /// By the id of the monitors.
    monitors: Vec<bool>,
    /// By budget id, for the ids that record a panic.
    panics: Vec<bool>,
    /// Tuples of the local states of all nodes, each followed by the monitors that predicates read, if any do.
    tuples: Tuples,
    /// Tuples that were seen outside the state constraint, where goals are not evaluated.
    outside_constraint: Tuples,
    /// Tuples of quiescent states, each followed by which kind of node has messages waiting.
    quiescent: Tuples,
    /// Whether a step ever made the system quiescent. Tracked only if an invariant needs quiescent
    /// states.
    pub(super) became_quiescent: bool,
    /// Whether an invariant reads single nodes.
    checks_node: bool,
    /// Whether an invariant reads all nodes together.
    checks_nodes: bool,
    /// Whether one reads them together with its monitor.
    checks_monitors: bool,
    /// Whether an invariant applies to quiescent states.
    checks_quiescent: bool,
    /// Whether an invariant reads the whole global state.
    checks_world: bool,
    /// Whether invariants are checked after a panic too, as those of a transition system are.
    checks_panicked: bool,
}

/// A state to check, with the step that led to it.
pub(super) struct CheckedState<'a, W> {
    pub(super) layout: &'a Layout,
    pub(super) key: W,
    /// The previous state. `node` is the node that took the step.
    pub(super) before: W,
    pub(super) node: usize,
}

impl<W: Word> CheckedState<'_, W> {
    /// Returns the local state of a node in `key`.
    #[inline]
    fn local(&self, tables: &Tables, key: W, node: usize) -> u32 {
        tables.nodes[node].heads[key.field(self.layout.field(node)) as usize].local
    }

    /// Returns whether the step may have changed its node's local state. With symmetry reduction
    /// this is assumed, because the nodes may have been renamed.
    fn local_changed(&self, tables: &Tables, local: u32) -> bool {
        tables.symmetry.is_some() || self.local(tables, self.before, self.node) != local
    }

    /// Returns whether this quiescent state came from a non-quiescent one, and not through a crash.
    fn becomes_quiescent(&self, tables: &Tables) -> bool {
        let slot = self.key.field(self.layout.field(self.node)) as usize;
        tables.nodes[self.node].heads[slot].up && !is_quiescent(tables, self.layout, self.before)
    }

    /// Returns the local states of all nodes.
    fn locals(&self, tables: &Tables) -> impl Iterator<Item = u32> + Clone {
        (0..tables.nodes.len()).map(|node| self.local(tables, self.key, node))
    }

    /// Returns the id of the monitors that predicates read in `key`.
    fn predicate_monitors(&self, tables: &Tables, key: W) -> u32 {
        tables.predicate_monitors[key.field(self.layout.field(tables.nodes.len() + 1)) as usize]
    }

    /// Returns the local states of all nodes, followed by 2 if a node that is up defers a message, or
    /// else by 1 if one waits for a restart.
    fn quiescent_tuple(&self, tables: &Tables) -> impl Iterator<Item = u32> + Clone {
        let waiting = tables.nodes.iter().enumerate().map(|(node, table)| {
            let head = &table.heads[self.key.field(self.layout.field(node)) as usize];
            u32::from(head.defers) << u32::from(head.up)
        });
        self.locals(tables).chain([waiting.max().unwrap_or(0)])
    }
}

/// Returns whether a state is quiescent: no message can be delivered, and no handler has panicked.
pub(super) fn is_quiescent<W: Word>(tables: &Tables, layout: &Layout, key: W) -> bool {
    let nodes = tables.nodes.len();
    let mut per_node = tables.nodes.iter().enumerate();
    !tables.panicked[key.field(layout.field(nodes)) as usize]
        && per_node
            .all(|(index, table)| !table.heads[key.field(layout.field(index)) as usize].has_work)
}

impl CheckedParts {
    pub(super) fn new(scenario: &AnyScenario) -> CheckedParts {
        let checks_monitors = scenario.invariants.iter().any(AnyInvariant::checks_monitor);
        let width = scenario.nodes + usize::from(checks_monitors);
        CheckedParts {
            locals: vec![Vec::new(); scenario.nodes],
            monitors: Vec::new(),
            panics: Vec::new(),
            tuples: Tuples::new(width),
            outside_constraint: Tuples::new(width),
            quiescent: Tuples::new(scenario.nodes + 1),
            became_quiescent: false,
            checks_node: scenario.has_invariant(InvariantKind::Node),
            checks_nodes: scenario.has_invariant(InvariantKind::Nodes)
                || checks_monitors
                || scenario.any_convergence(|rules| rules.loses_all(scenario)),
            checks_monitors,
            checks_quiescent: scenario.quiescent_invariant().is_some(),
            checks_world: scenario.has_invariant(InvariantKind::World),
            checks_panicked: scenario.protocol.as_transitions().is_some(),
        }
    }

    /// Returns whether new states need any check.
    pub(super) fn has_checks(&self, tables: &Tables, open_goals: bool) -> bool {
        let by_state =
            self.checks_node || self.checks_nodes || self.checks_quiescent || self.checks_world;
        by_state || open_goals || tables.any_violation
    }

    /// Returns whether a state is checked even if all its parts are known. One outside the
    /// constraint is never expanded, so nothing else proves that its images defer the same messages.
    #[inline]
    fn checks_every_state(&self, tables: &Tables, is_outside: bool) -> bool {
        self.checks_world || is_outside && self.checks_quiescent && tables.symmetry.is_some()
    }

    /// Returns the entry of a state in `tuples`, unless it is certainly that of the previous state.
    /// `local` is the local state of the node that took the step.
    #[inline]
    fn changed_tuple<'t, 'l, W: Word>(
        &self,
        tables: &'t Tables,
        state: &'t CheckedState<'l, W>,
        local: u32,
    ) -> Option<impl Iterator<Item = u32> + Clone + use<'t, 'l, W>> {
        let monitors = self.checks_monitors.then(|| state.predicate_monitors(tables, state.key));
        let is_changed = state.local_changed(tables, local)
            || monitors.is_some_and(|id| id != state.predicate_monitors(tables, state.before));
        is_changed.then(|| state.locals(tables).chain(monitors))
    }

    /// Returns whether a state has a part that was never checked.
    pub(super) fn may_need_check<W: Word>(
        &self,
        tables: &Tables,
        state: &CheckedState<'_, W>,
        open_goals: bool,
        is_outside: bool,
    ) -> bool {
        let tuples = if is_outside { &self.outside_constraint } else { &self.tuples };
        let node = state.node;
        let nodes = tables.nodes.len();
        let usage = state.key.field(state.layout.field(nodes)) as usize;
        if tables.panicked[usage] {
            return !is_marked(&self.panics, usage) || self.checks_panicked;
        }
        let monitors = state.key.field(state.layout.field(nodes + 1)) as usize;
        let local = state.local(tables, state.key, node);
        self.checks_every_state(tables, is_outside)
            || self.checks_node && !is_marked(&self.locals[node], local as usize)
            || tables.violated[monitors] && !is_marked(&self.monitors, monitors)
            || (self.checks_nodes || open_goals)
                && self.changed_tuple(tables, state, local).is_some_and(|it| !tuples.contains(it))
            || self.checks_quiescent
                && is_quiescent(tables, state.layout, state.key)
                && (!self.quiescent.contains(state.quiescent_tuple(tables))
                    || !self.became_quiescent && state.becomes_quiescent(tables))
    }

    /// Returns whether a state has a part that was never checked, and marks its parts as checked.
    pub(super) fn is_new<W: Word>(
        &mut self,
        tables: &Tables,
        state: &CheckedState<'_, W>,
        open_goals: bool,
        is_outside: bool,
    ) -> bool {
        let node = state.node;
        let nodes = tables.nodes.len();
        let usage = state.key.field(state.layout.field(nodes)) as usize;
        if tables.panicked[usage] {
            return mark(&mut self.panics, usage) || self.checks_panicked;
        }
        let monitors = state.key.field(state.layout.field(nodes + 1)) as usize;
        let local = state.local(tables, state.key, node);
        let mut is_new = self.checks_node && mark(&mut self.locals[node], local as usize);
        is_new |= tables.violated[monitors] && mark(&mut self.monitors, monitors);
        if (self.checks_nodes || open_goals)
            && let Some(tuple) = self.changed_tuple(tables, state, local)
        {
            let tuples = if is_outside { &mut self.outside_constraint } else { &mut self.tuples };
            is_new |= tuples.insert(tuple);
        }
        if self.checks_quiescent && is_quiescent(tables, state.layout, state.key) {
            is_new |= self.quiescent.insert(state.quiescent_tuple(tables));
        }
        is_new || self.checks_every_state(tables, is_outside)
    }

    /// Returns whether the step to a state would set [`became_quiescent`](Self::became_quiescent).
    pub(super) fn becomes_quiescent<W: Word>(
        &self,
        tables: &Tables,
        state: &CheckedState<'_, W>,
    ) -> bool {
        self.checks_quiescent
            && !self.became_quiescent
            && is_quiescent(tables, state.layout, state.key)
            && state.becomes_quiescent(tables)
    }

    /// Frees the tuples. Any that recur are checked again.
    pub(super) fn clear_tuples(&mut self) {
        let nodes = self.locals.len();
        let width = nodes + usize::from(self.checks_monitors);
        self.tuples = Tuples::new(width);
        self.outside_constraint = Tuples::new(width);
        self.quiescent = Tuples::new(nodes + 1);
    }

    /// Returns the approximate size in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.tuples.bytes() + self.outside_constraint.bytes() + self.quiescent.bytes()
    }
}

/// A set of tuples of local states, packed like states.
#[derive(Debug)]
pub(super) struct Tuples {
    packed: Visited<u128>,
    /// By node: the number of local states that its field can hold.
    counts: Vec<usize>,
    /// The tuples that are too wide to pack.
    wide: Pairs,
}

impl Tuples {
    pub(super) fn new(nodes: usize) -> Tuples {
        let counts = vec![1; nodes];
        let packed = Visited::new(Layout::tight(&counts));
        Tuples { packed, counts, wide: Pairs::default() }
    }

    /// Returns the key of a tuple, if its ids fit the layout.
    #[inline]
    fn key(&self, tuple: impl Iterator<Item = u32>) -> Option<u128> {
        let mut key = 0_u128;
        for (node, id) in tuple.enumerate() {
            if id as usize >= self.counts[node] {
                return None;
            }
            key = key.xor_field(self.packed.layout.field(node), id);
        }
        Some(key)
    }

    fn contains(&self, tuple: impl Iterator<Item = u32> + Clone) -> bool {
        match self.key(tuple.clone()) {
            Some(key) => self.packed.contains(key),
            None => self.wide.find(tuple).is_some(),
        }
    }

    /// Inserts a tuple, and returns whether it was new.
    pub(super) fn insert(&mut self, tuple: impl Iterator<Item = u32> + Clone) -> bool {
        let mut key = self.key(tuple.clone());
        if key.is_none() {
            self.widen(tuple.clone());
            key = self.key(tuple.clone());
        }
        match key {
            Some(key) => self.packed.insert(key),
            None => self.wide.intern(tuple).1,
        }
    }

    /// Widens the layout for the ids of a tuple, if the result fits in a key.
    fn widen(&mut self, tuple: impl Iterator<Item = u32>) {
        if !self.wide.is_empty() {
            // A tuple that was stored as wide must stay so, or it would not be found again.
            return;
        }
        let counts: Vec<usize> = tuple
            .zip(&self.counts)
            .map(|(id, &count)| if (id as usize) < count { count } else { 2 * (id as usize + 1) })
            .collect();
        let layout = Layout::tight(&counts);
        if layout.bits() <= u128::BITS {
            let packed = std::mem::replace(&mut self.packed, Visited::new(Layout::tight(&[1])));
            self.packed = packed.repacked(layout, 1);
            self.counts = counts;
        }
    }

    fn bytes(&self) -> usize {
        self.packed.bytes_with(0) + self.wide.bytes()
    }
}

/// Returns whether `id` is marked.
fn is_marked(marks: &[bool], id: usize) -> bool {
    marks.get(id).is_some_and(|marks| *marks)
}

/// Marks `id`, and returns whether it was unmarked.
fn mark(marks: &mut Vec<bool>, id: usize) -> bool {
    if marks.len() <= id {
        marks.resize(id + 1, false);
    }
    !std::mem::replace(&mut marks[id], true)
}

/// Returns the indices of the goals on the nodes.
pub(super) fn node_goals(scenario: &AnyScenario) -> Vec<usize> {
    let goals = scenario.goals.iter().enumerate();
    goals
        .filter(|(_, goal)| matches!(goal.condition, GoalCondition::Nodes(_)))
        .map(|(index, _)| index)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tuples_of_any_width_are_deduplicated() {
        for nodes in [1, 2, 3, 9, 40] {
            let mut tuples = Tuples::new(nodes);
            let tuple = |seed: u32| (0..nodes as u32).map(move |node| seed * (node + 1) % 50_021);
            for seed in 0..3_000 {
                assert!(!tuples.contains(tuple(seed)), "{nodes} nodes, {seed}");
                assert!(tuples.insert(tuple(seed)), "{nodes} nodes, {seed}");
                assert!(!tuples.insert(tuple(seed)), "{nodes} nodes, {seed}");
            }
            assert!((0..3_000).all(|seed| tuples.contains(tuple(seed))), "{nodes} nodes");
        }
    }
}
