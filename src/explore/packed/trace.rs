//! Rebuilds a trace: follows parents back to an initial state, then finds the first step from each
//! state to the next.
//!
//! With fingerprints, the states on the path are not stored, so each is found again as the first
//! successor with the right fingerprint. A trace always consists of real steps and ends in the
//! requested state. If a fingerprint collision prevents that, there is no trace, and the search
//! reports it.

use serde::{Deserialize, Serialize};

use crate::explore::packed::candidates::Candidates;
use crate::explore::packed::expand::Expander;
use crate::explore::packed::key::{Layout, Word};
use crate::explore::packed::large::window::UntracedViolation;
use crate::explore::packed::level::Core;
use crate::explore::packed::misses::Misses;
use crate::explore::packed::reduced::eager::Saturator;
use crate::explore::packed::sleep::SleepSet;
use crate::explore::packed::symmetry::canonical::CanonicalState;
use crate::explore::packed::tables::{IMPURE, UNKNOWN};
use crate::explore::packed::values::Values;
use crate::explore::packed::visited::Visited;
use crate::scenario::Violation;

/// A step as ids.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct PackedStep {
    pub(super) node: usize,
    /// The node's slot before the step.
    pub(super) slot: u32,
    /// The action, as in [`Action::code`](super::tables::Action::code).
    pub(super) action: u32,
    /// The index of the action's outcome, or [`NO_OUTCOME`].
    pub(super) nth: u32,
    /// The renaming from the stored state to the state in the trace.
    pub(super) by: u16,
}

impl PackedStep {
    /// Returns the pseudo-step that selects the start with this index.
    pub(super) fn start(start: usize) -> PackedStep {
        PackedStep { node: start, slot: UNKNOWN, action: UNKNOWN, nth: NO_OUTCOME, by: 0 }
    }

    /// Returns the index of the start, if this is such a pseudo-step.
    pub(super) fn as_start(self) -> Option<usize> {
        (self.action == UNKNOWN).then_some(self.node)
    }
}

/// In place of an outcome: the step has no choices, so its handler takes the first alternatives.
pub(super) const NO_OUTCOME: u32 = u32::MAX;

impl Core<'_> {
    /// Records the violation for a nondeterministic handler that ran in state `index`.
    pub(super) fn record_impurity<W: Word>(
        &mut self,
        visited: &Visited<W>,
        values: &Values<'_>,
        index: usize,
    ) {
        let is_impure = |_, [node, action, nth]: [u32; 3]| {
            let table = &self.tables.nodes[node as usize];
            let extra = table.outcomes_of(&table.actions[action as usize])[nth as usize].extra;
            self.tables.extras[extra as usize].flags & IMPURE != 0
        };
        let Some((_, step)) = self.find_step(&visited.layout, visited.keys.get(index), &is_impure)
        else {
            return;
        };
        let violation = values.impurity(step);
        if self.findings.is_new(&violation) {
            self.record_trace(visited, violation, index, PackedStep { nth: NO_OUTCOME, ..step });
        }
    }

    /// Records a violation in `key`, a successor of the state `from`.
    pub(super) fn record_violation<W: Word>(
        &mut self,
        visited: &Visited<W>,
        violation: Violation,
        from: usize,
        key: W,
    ) {
        let is_target = |next, _| {
            self.canonicalize(&visited.layout, next).is_some_and(|canonical| canonical.0 == key)
        };
        match self.find_step(&visited.layout, visited.keys.get(from), &is_target) {
            Some((_, step)) => self.record_trace(visited, violation, from, step),
            None => self.record_untraceable(violation),
        }
    }

    /// Records a violation that `step` causes in the state `from`. In a window, the trace is
    /// rebuilt later.
    fn record_trace<W: Word>(
        &mut self,
        visited: &Visited<W>,
        violation: Violation,
        from: usize,
        step: PackedStep,
    ) {
        if let Some(window) = &mut self.window {
            let from = window.states.start + from;
            window.untraced.push(UntracedViolation { violation: violation.clone(), from, step });
            return self.findings.found.push((violation, Vec::new()));
        }
        match self.path_and_renaming(visited, from) {
            Some((mut trace, renaming)) => {
                trace.push(PackedStep { by: renaming, ..step });
                self.findings.found.push((violation, trace));
            }
            None => self.record_untraceable(violation),
        }
    }

    /// Records that a violation was found, but its trace cannot be rebuilt.
    fn record_untraceable(&mut self, violation: Violation) {
        let (invariant, reason) = (&violation.invariant, &violation.reason);
        self.trace_error.get_or_insert(format!(
            "`{invariant}` is violated ({reason}), but two states have the same fingerprint, and \
             the trace cannot be rebuilt; use wider fingerprints, or none"
        ));
    }

    /// Returns the steps from the start of the search to a state. With fingerprints, the state must
    /// be unexpanded and the result may be `None`. With exact keys it always succeeds.
    pub(super) fn path_to<W: Word>(
        &self,
        visited: &Visited<W>,
        state: usize,
    ) -> Option<Vec<PackedStep>> {
        self.path_and_renaming(visited, state).map(|(steps, _)| steps)
    }

    /// Returns the canonical form of a state, and the renaming that produces it.
    fn canonicalize<W: Word>(&self, layout: &Layout, key: W) -> Option<(W, u16)> {
        let Some(symmetry) = &self.tables.symmetry else { return Some((key, 0)) };
        let CanonicalState { key, renaming, .. } =
            symmetry.canonical_form(layout, key, &mut Misses::default())?;
        Some((key, renaming))
    }

    /// Like [`path_to`](Self::path_to), but also returns the renaming from the stored state to the
    /// state that the steps lead to.
    fn path_and_renaming<W: Word>(
        &self,
        visited: &Visited<W>,
        state: usize,
    ) -> Option<(Vec<PackedStep>, u16)> {
        let path = self.parents.path_to(state);
        let is_next = |nth: usize, key| visited.matches(path[nth + 1], key);
        let (steps, composed, last) =
            self.path_through(&visited.layout, path[0], path.len() - 1, &is_next)?;
        (visited.keys.get(state) == last).then_some((steps, composed))
    }

    /// Finds `length` steps from the initial state `first`, such that `is_next` accepts the target
    /// of each. Returns the steps, the final renaming and the last state.
    pub(super) fn path_through<W: Word>(
        &self,
        layout: &Layout,
        first: usize,
        length: usize,
        is_next: &dyn Fn(usize, W) -> bool,
    ) -> Option<(Vec<PackedStep>, u16, W)> {
        let mut composed = 0;
        let (start, ids) = &self.initial[first];
        let mut steps = vec![PackedStep::start(*start)];
        let mut state = layout.pack(ids);
        for nth in 0..length {
            let is_next =
                |key, _| self.canonicalize(layout, key).is_some_and(|(key, _)| is_next(nth, key));
            let (key, step) = self.find_step(layout, state, &is_next)?;
            steps.push(PackedStep { by: composed, ..step });
            let (stored, renaming) = self.canonicalize(layout, key)?;
            state = stored;
            if let Some(symmetry) = &self.tables.symmetry {
                composed = symmetry.group.product(composed, symmetry.group.inverse(renaming));
            }
        }
        Some((steps, composed, state))
    }

    /// Returns the first step from a state that `wanted` accepts, with its target.
    fn find_step<W: Word>(
        &self,
        layout: &Layout,
        from: W,
        wanted: &dyn Fn(W, [u32; 3]) -> bool,
    ) -> Option<(W, PackedStep)> {
        // This also tries steps that were asleep. Their missing table entries can be skipped,
        // because they lead to states that were already known.
        let mut successors = Candidates::with_steps();
        let state = (from, SleepSet::none());
        Expander::default().expand(&self.tables, layout, state, false, &mut successors);
        let Candidates { keys, steps, holes, .. } = successors;
        for (index, (mut key, step @ [node, action, nth])) in
            (0..).zip(keys.into_iter().zip(steps?))
        {
            if holes.iter().any(|(hole, _)| *hole == index) {
                continue;
            }
            if self.tables.rules.any() {
                let misses = &mut Misses::default();
                let saturated =
                    Saturator::default().saturate(&self.tables, layout, from, key, misses);
                key = saturated.unwrap_or(key);
            }
            if wanted(key, step) {
                let node = node as usize;
                let action = self.tables.nodes[node].actions[action as usize].code;
                let slot = from.field(layout.field(node));
                return Some((key, PackedStep { node, slot, action, nth, by: 0 }));
            }
        }
        None
    }
}
