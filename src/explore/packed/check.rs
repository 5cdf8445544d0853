//! Decides in which states invariants and goals must be evaluated.
//!
//! An invariant depends on part of the state: one node, all nodes, the monitors, or the nodes and
//! the messages in flight. A part that was checked once need not be checked again. A new state
//! therefore costs a few lookups. Only one with a new part is converted to a [`SearchState`] and
//! checked, by the same code as in every other engine.
//!
//! [`SearchState`]: crate::system::search_state::SearchState

use crate::explore::packed::key::{Layout, Word};
use crate::explore::packed::tables::{Pairs, Tables};
use crate::explore::packed::visited::Visited;
use crate::scenario::invariant::{GoalCondition, InvariantKind};
use crate::system::untyped::AnyScenario;

/// The parts of states that were already checked.
#[derive(Debug)]
pub(super) struct CheckedParts {
    /// By node and local state.
    locals: Vec<Vec<bool>>,
    /// By the id of the monitors.
    watches: Vec<bool>,
    /// By budget id, for the ids that record a panic.
    panics: Vec<bool>,
    /// Tuples of the local states of all nodes.
    tuples: Tuples,
    /// Tuples that were seen outside the state constraint, where goals are not evaluated.
    past_boundary: Tuples,
    /// Tuples of quiescent states, each followed by whether any node deferred a message.
    quiet: Tuples,
    /// Whether a step ever made the system quiescent. Tracked only if an invariant needs quiescent
    /// states.
    pub(super) came_to_rest: bool,
    /// Whether an invariant reads single nodes.
    by_node: bool,
    /// Whether an invariant reads all nodes together.
    by_nodes: bool,
    /// Whether an invariant applies to quiescent states.
    by_quiet: bool,
    /// Whether an invariant reads the whole global state.
    by_world: bool,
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
        tables.places[node].heads[key.field(self.layout.field(node)) as usize].local
    }

    /// Returns whether the step may have changed its node's local state. With symmetry reduction
    /// this is assumed, because the nodes may have been renamed.
    fn has_moved(&self, tables: &Tables, local: u32) -> bool {
        tables.forms.is_some() || self.local(tables, self.before, self.node) != local
    }

    /// Returns whether this quiescent state came from a non-quiescent one, and not through a crash.
    fn comes_to_rest(&self, tables: &Tables) -> bool {
        let slot = self.key.field(self.layout.field(self.node)) as usize;
        tables.places[self.node].heads[slot].up && !is_quiet(tables, self.layout, self.before)
    }

    /// Returns the local states of all nodes.
    fn locals(&self, tables: &Tables) -> impl Iterator<Item = u32> + Clone {
        (0..tables.places.len()).map(|node| self.local(tables, self.key, node))
    }

    /// Returns the local states of all nodes, followed by whether any node defers a message.
    fn at_rest(&self, tables: &Tables) -> impl Iterator<Item = u32> + Clone {
        let defers = tables.places.iter().enumerate().any(|(node, place)| {
            place.heads[self.key.field(self.layout.field(node)) as usize].defers
        });
        self.locals(tables).chain([u32::from(defers)])
    }
}

/// Returns whether a state is quiescent: no message can be delivered, and no handler has panicked.
pub(super) fn is_quiet<W: Word>(tables: &Tables, layout: &Layout, key: W) -> bool {
    let nodes = tables.places.len();
    let mut places = tables.places.iter().enumerate();
    !tables.panicked[key.field(layout.field(nodes)) as usize]
        && places.all(|(at, place)| !place.heads[key.field(layout.field(at)) as usize].waiting)
}

impl CheckedParts {
    pub(super) fn new(scenario: &AnyScenario) -> CheckedParts {
        let settles = scenario.has_invariant(InvariantKind::Converges);
        CheckedParts {
            locals: vec![Vec::new(); scenario.nodes],
            watches: Vec::new(),
            panics: Vec::new(),
            tuples: Tuples::new(scenario.nodes),
            past_boundary: Tuples::new(scenario.nodes),
            quiet: Tuples::new(scenario.nodes + 1),
            came_to_rest: false,
            by_node: scenario.has_invariant(InvariantKind::Node),
            by_nodes: scenario.has_invariant(InvariantKind::Nodes)
                || settles && scenario.allows_implicit_loss(),
            by_quiet: scenario.has_invariant(InvariantKind::Quiescent)
                || settles && !scenario.allows_implicit_loss(),
            by_world: scenario.has_invariant(InvariantKind::World),
        }
    }

    /// Returns whether new states need any check.
    pub(super) fn looks(&self, tables: &Tables, goals_open: bool) -> bool {
        let by_state = self.by_node || self.by_nodes || self.by_quiet || self.by_world;
        by_state || goals_open || tables.alarmed
    }

    /// Returns whether a state has a part that was never checked.
    pub(super) fn may_need_check<W: Word>(
        &self,
        tables: &Tables,
        state: &CheckedState<'_, W>,
        goals_open: bool,
        is_outside: bool,
    ) -> bool {
        let tuples = if is_outside { &self.past_boundary } else { &self.tuples };
        let (node, nodes) = (state.node, tables.places.len());
        let ledger = state.key.field(state.layout.field(nodes)) as usize;
        if tables.panicked[ledger] {
            return !known(&self.panics, ledger);
        }
        let watches = state.key.field(state.layout.field(nodes + 1)) as usize;
        let local = state.local(tables, state.key, node);
        let moved = || state.has_moved(tables, local);
        self.by_world
            || self.by_node && !known(&self.locals[node], local as usize)
            || tables.broken[watches] && !known(&self.watches, watches)
            || (self.by_nodes || goals_open) && moved() && !tuples.contains(state.locals(tables))
            || self.by_quiet
                && is_quiet(tables, state.layout, state.key)
                && (!self.quiet.contains(state.at_rest(tables))
                    || !self.came_to_rest && state.comes_to_rest(tables))
    }

    /// Returns whether a state has a part that was never checked, and marks its parts as checked.
    pub(super) fn is_new<W: Word>(
        &mut self,
        tables: &Tables,
        state: &CheckedState<'_, W>,
        goals_open: bool,
        is_outside: bool,
    ) -> bool {
        let (node, nodes) = (state.node, tables.places.len());
        let ledger = state.key.field(state.layout.field(nodes)) as usize;
        if tables.panicked[ledger] {
            return first(&mut self.panics, ledger);
        }
        let watches = state.key.field(state.layout.field(nodes + 1)) as usize;
        let local = state.local(tables, state.key, node);
        let mut news = self.by_node && first(&mut self.locals[node], local as usize);
        news |= tables.broken[watches] && first(&mut self.watches, watches);
        if (self.by_nodes || goals_open) && state.has_moved(tables, local) {
            let tuples = if is_outside { &mut self.past_boundary } else { &mut self.tuples };
            news |= tuples.insert(state.locals(tables));
        }
        if self.by_quiet && is_quiet(tables, state.layout, state.key) {
            news |= self.quiet.insert(state.at_rest(tables));
        }
        news || self.by_world
    }

    /// Returns whether the step to a state would set [`came_to_rest`](Self::came_to_rest).
    pub(super) fn comes_to_rest<W: Word>(
        &self,
        tables: &Tables,
        state: &CheckedState<'_, W>,
    ) -> bool {
        self.by_quiet
            && !self.came_to_rest
            && is_quiet(tables, state.layout, state.key)
            && state.comes_to_rest(tables)
    }

    /// Frees the tuples. Any that recur are checked again.
    pub(super) fn forget_tuples(&mut self) {
        let nodes = self.locals.len();
        (self.tuples, self.past_boundary) = (Tuples::new(nodes), Tuples::new(nodes));
        self.quiet = Tuples::new(nodes + 1);
    }

    /// Returns the approximate size in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.tuples.bytes() + self.past_boundary.bytes() + self.quiet.bytes()
    }
}

/// A set of tuples of local states, packed like states.
#[derive(Debug)]
pub(super) struct Tuples {
    known: Visited<u128>,
    /// By node: the number of local states that its field can hold.
    counts: Vec<usize>,
    /// The tuples that are too wide to pack.
    wide: Pairs,
}

impl Tuples {
    pub(super) fn new(nodes: usize) -> Tuples {
        let counts = vec![1; nodes];
        let known = Visited::new(Layout::tight(&counts));
        Tuples { known, counts, wide: Pairs::default() }
    }

    /// Returns the key of a tuple, if its ids fit the layout.
    #[inline]
    fn key(&self, tuple: impl Iterator<Item = u32>) -> Option<u128> {
        let (mut key, mut node) = (0_u128, 0);
        for id in tuple {
            if id as usize >= self.counts[node] {
                return None;
            }
            key = key.flipped(self.known.layout.field(node), id);
            node += 1;
        }
        Some(key)
    }

    fn contains(&self, tuple: impl Iterator<Item = u32> + Clone) -> bool {
        match self.key(tuple.clone()) {
            Some(key) => self.known.contains(key),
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
            Some(key) => self.known.insert(key),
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
            let known = std::mem::replace(&mut self.known, Visited::new(Layout::tight(&[1])));
            self.known = known.repacked(layout, 1);
            self.counts = counts;
        }
    }

    fn bytes(&self) -> usize {
        self.known.bytes_with(0) + self.wide.bytes()
    }
}

/// Returns whether `number` is marked.
fn known(checked_parts: &[bool], number: usize) -> bool {
    checked_parts.get(number).is_some_and(|checked_parts| *checked_parts)
}

/// Marks `number`, and returns whether it was unmarked.
fn first(checked_parts: &mut Vec<bool>, number: usize) -> bool {
    if checked_parts.len() <= number {
        checked_parts.resize(number + 1, false);
    }
    !std::mem::replace(&mut checked_parts[number], true)
}

/// Returns the indices of the goals on the nodes.
pub(super) fn goals_of_nodes(scenario: &AnyScenario) -> Vec<usize> {
    let goals = scenario.goals.iter().enumerate();
    goals
        .filter(|(_, goal)| matches!(goal.condition, GoalCondition::Nodes(_)))
        .map(|(at, _)| at)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tuple_is_new_once_however_wide() {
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
