//! Labels the states and steps of a transition system with all that liveness depends on.
//!
//! Labels are rows of bits. Both kinds of row begin with one bit for each fair action: whether it
//! is enabled in the state, or taken by the step. The bits of the [claims](Claim) follow.

use crate::protocol::{FairAction, StateExpander, StoredStates};
use crate::scenario::temporal::Claim;
use crate::scenario::{ClaimKind, Claims};
use crate::system::untyped::AnyScenario;

/// Returns a bit of a row.
#[inline]
pub(crate) fn has_bit(row: &[u8], bit: usize) -> bool {
    row[bit / 8] >> (bit % 8) & 1 == 1
}

#[inline]
fn add_bit(row: &mut [u8], bit: usize, value: bool) {
    row[bit / 8] |= u8::from(value) << (bit % 8);
}

/// A list of rows of equal width.
pub(crate) struct LabelRows {
    /// The bytes in a row.
    width: usize,
    bytes: Vec<u8>,
}

impl LabelRows {
    fn of_bits(bits: usize) -> LabelRows {
        LabelRows { width: bits.div_ceil(8), bytes: Vec::new() }
    }

    /// Returns an empty list for rows of the same width.
    pub(crate) fn empty(&self) -> LabelRows {
        LabelRows { width: self.width, bytes: Vec::new() }
    }

    #[inline]
    pub(crate) fn row(&self, index: usize) -> &[u8] {
        &self.bytes[index * self.width..][..self.width]
    }

    #[inline]
    pub(crate) fn push(&mut self, row: &[u8]) {
        self.bytes.extend_from_slice(row);
    }

    /// Appends all rows of `other`.
    pub(crate) fn append(&mut self, other: &LabelRows) {
        assert_eq!(self.width, other.width, "fairness conditions and properties never change");
        self.bytes.extend_from_slice(&other.bytes);
    }

    /// Overwrites the row `to` with the row `from`.
    pub(crate) fn copy_row(&mut self, from: usize, to: usize) {
        self.bytes.copy_within(from * self.width..(from + 1) * self.width, to * self.width);
    }

    pub(crate) fn truncate(&mut self, rows: usize) {
        self.bytes.truncate(rows * self.width);
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes.len()
    }

    fn reset(&mut self, rows: usize) {
        self.bytes.clear();
        self.bytes.resize(rows * self.width, 0);
    }
}

/// A claim, and where its labels are.
pub(crate) struct ClaimLabels {
    /// The name of its property.
    pub(crate) property: &'static str,
    pub(crate) claim: Claim,
    /// The bit of a state that is a request. The next bit marks a response.
    state_bit: usize,
    /// The bit of a step that is a response.
    step_bit: Option<usize>,
}

impl ClaimLabels {
    #[inline]
    pub(crate) fn requests(&self, state: &[u8]) -> bool {
        has_bit(state, self.state_bit)
    }

    #[inline]
    pub(crate) fn responds(&self, state: &[u8]) -> bool {
        has_bit(state, self.state_bit + 1)
    }

    #[inline]
    pub(crate) fn step_responds(&self, step: &[u8]) -> bool {
        self.step_bit.is_some_and(|bit| has_bit(step, bit))
    }

    /// Whether a request is pending before the initial state.
    pub(crate) fn starts_pending(&self) -> bool {
        self.claim.kind == ClaimKind::Eventually
    }

    /// Returns whether a request is pending in a state, given whether one was before.
    #[inline]
    pub(crate) fn is_pending(&self, was_pending: bool, state: &[u8]) -> bool {
        self.claim.kind.is_pending(was_pending, self.requests(state), self.responds(state))
    }
}

/// Labels one state and its steps at a time.
pub(crate) struct Labeller<'a> {
    pub(crate) fair: Vec<FairAction>,
    /// The claims of all properties, in order.
    pub(crate) claims: Vec<ClaimLabels>,
    /// The claims of each property, with the first bit that they have in a step, if any.
    properties: Vec<(Box<dyn Claims + 'a>, Option<usize>)>,
    /// One row: the state that was labelled last.
    pub(crate) state: LabelRows,
    /// Its steps, by successor. The row of a step that does not change the state is zero.
    pub(crate) steps: LabelRows,
}

impl<'a> Labeller<'a> {
    /// Creates a labeller for the liveness properties with these names. The caller catches panics.
    pub(crate) fn new(
        scenario: &'a AnyScenario,
        names: &[&str],
        expander: &mut dyn StateExpander,
    ) -> Labeller<'a> {
        let fair = expander.load_fairness();
        let mut state_bits = fair.len();
        let mut step_bits = fair.len();
        let mut claims = Vec::new();
        let mut properties = Vec::new();
        for invariant in
            scenario.invariants.iter().filter(|invariant| names.contains(&invariant.name))
        {
            let Some(own) = invariant.claims(&scenario.protocol) else { continue };
            let list = own.list();
            let reads_steps = list.iter().any(|claim| claim.kind.reads_steps());
            properties.push((own, reads_steps.then_some(step_bits)));
            for claim in list {
                let state_bit = state_bits;
                let step_bit = reads_steps.then_some(step_bits);
                claims.push(ClaimLabels { property: invariant.name, claim, state_bit, step_bit });
                state_bits += 2;
                step_bits += usize::from(reads_steps);
            }
        }
        let state = LabelRows::of_bits(state_bits);
        let steps = LabelRows::of_bits(step_bits);
        Labeller { fair, claims, properties, state, steps }
    }

    /// Labels the state that `expander` has just expanded. The caller catches panics.
    ///
    /// A fair action is enabled even if its steps leave the bounds of a search. Otherwise a bound
    /// would make it fair to stutter there.
    pub(crate) fn label(
        &mut self,
        expander: &mut dyn StateExpander,
        stored: &StoredStates,
        successors: usize,
    ) {
        self.state.reset(1);
        self.steps.reset(successors);
        let state = &mut self.state.bytes[..];
        let width = self.steps.width;
        let mut bit = self.fair.len();
        for (claims, _) in &mut self.properties {
            claims.label_state(expander.expanded(), &mut |requests, responds| {
                add_bit(state, bit, requests);
                add_bit(state, bit + 1, responds);
                bit += 2;
            });
        }
        for successor in 0..successors {
            if !expander.changes_state(stored, successor) {
                continue;
            }
            let step = &mut self.steps.bytes[successor * width..][..width];
            expander.fair_actions_of(successor, &mut |fair| {
                add_bit(state, fair, true);
                add_bit(step, fair, true);
            });
            for (claims, first) in &mut self.properties {
                if let Some(first) = *first {
                    let next = expander.successor(successor);
                    claims.label_step(next, &mut |claim| add_bit(step, first + claim, true));
                }
            }
        }
    }

    /// Returns the labels of a loop without states.
    pub(crate) fn empty_loop(&self) -> LoopLabels {
        let state = self.state.width;
        let step = self.steps.width;
        LoopLabels { in_any: vec![0; state], in_all: vec![!0; state], taken: vec![0; step] }
    }
}

/// The combined labels of the states and steps of a loop.
#[derive(Clone)]
pub(crate) struct LoopLabels {
    /// The labels that some state has.
    pub(crate) in_any: Vec<u8>,
    /// The labels that all states have.
    in_all: Vec<u8>,
    /// The labels that some step has.
    pub(crate) taken: Vec<u8>,
}

impl LoopLabels {
    pub(crate) fn clear(&mut self) {
        self.in_any.fill(0);
        self.in_all.fill(!0);
        self.taken.fill(0);
    }

    #[inline]
    pub(crate) fn add_state(&mut self, row: &[u8]) {
        for (index, byte) in row.iter().enumerate() {
            self.in_any[index] |= byte;
            self.in_all[index] &= byte;
        }
    }

    #[inline]
    pub(crate) fn add_step(&mut self, row: &[u8]) {
        for (taken, byte) in self.taken.iter_mut().zip(row) {
            *taken |= byte;
        }
    }

    /// Replaces `neglected` with the indices of the fair actions to which the loop is unfair.
    pub(crate) fn list_neglected(&self, fair: &[FairAction], neglected: &mut Vec<usize>) {
        neglected.clear();
        for (index, action) in fair.iter().enumerate() {
            let enabled = if action.is_strong { &self.in_any } else { &self.in_all };
            if has_bit(enabled, index) && !has_bit(&self.taken, index) {
                neglected.push(index);
            }
        }
    }
}
