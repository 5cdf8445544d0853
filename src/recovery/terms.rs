//! Merges states that differ only in the absolute values of their terms, so that a run whose terms
//! grow forever is recognised as a loop. Handler calls are repeated with higher terms to test that
//! this is sound, and a pass is confirmed without merging.

use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;

use crate::protocol::{Protocol, TermKind, Terms};
use crate::recovery::calls::RecoveryOutcome;
use crate::recovery::interned::{InFlightPayload, InternedParts, Key, RecoveryAction};
use crate::recovery::tables::PairMap;
use crate::util::lists::SharedSort;

/// The highest term at which the invariant is tried on a loop. It fits every integer type.
const MAX_TERM: u64 = 127;

/// The terms of nodes or of messages, by number; `None` for those that were not needed yet.
type KnownTerms = Vec<Option<Box<[(TermKind, u64)]>>>;

/// What is known about the terms of a protocol.
#[derive(Default)]
pub(crate) struct TermTables {
    node_terms: KnownTerms,
    message_terms: KnownTerms,
    changes: IndexSet<TermChange, FxBuildHasher>,
    /// By the code of a part and the id of a change: the same part with its terms changed.
    shifted: PairMap,
    /// The pairs in `shifted`, in the order of their first use.
    shifts: Vec<(PartId, u32)>,
    zero: ZeroTerm,
    /// The handler calls that depend on the absolute values of terms, such as one that starts again
    /// at term 1. No state may be merged from which one of them can be reached.
    absolute: IndexSet<(u32, RecoveryAction), FxBuildHasher>,
    merging: Merging,
    /// Whether the current search keeps the actual terms, even if it could merge.
    pub(super) keeps_actual: bool,
    /// Whether the obligations that some step closes may depend on its terms.
    are_in_responses: bool,
    /// Evidence that the protocol does more with terms than compare and increment them.
    refuted: Option<String>,
}

/// The terms of a part of a state were not needed yet.
struct UnknownTerms;

/// Whether states with higher terms are merged at all.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
enum Merging {
    #[default]
    On,
    /// Absolute values have turned out to matter: the search must start again.
    Invalidated,
    Off,
}

/// The meaning of a current term of 0. The search assumes "no term" until a handler increments 0.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
enum ZeroTerm {
    /// No term. Nothing depends on that yet.
    #[default]
    Absent,
    /// No term, and states were merged under that assumption.
    Assumed,
    /// The first term, although states were merged as if it were none: the search must start again.
    Invalidated,
    /// The first term.
    First,
    /// The first term, which has kept some state from being merged.
    Pinned,
}

impl TermTables {
    /// Whether states were merged that must be distinguished.
    pub(crate) fn merged_wrongly(&self) -> bool {
        !self.keeps_actual
            && (self.zero == ZeroTerm::Invalidated || self.merging == Merging::Invalidated)
    }

    /// Returns what a term of 0 means once a state that has one needs lowering, and whether that
    /// state is lowered.
    fn lowering_with_zero(&self) -> (ZeroTerm, bool) {
        match self.zero {
            ZeroTerm::Absent | ZeroTerm::Assumed => (ZeroTerm::Assumed, true),
            ZeroTerm::Invalidated => (ZeroTerm::Invalidated, false),
            ZeroTerm::First | ZeroTerm::Pinned => (ZeroTerm::Pinned, false),
        }
    }

    #[inline]
    fn cached(&self, part: PartId) -> Result<&[(TermKind, u64)], UnknownTerms> {
        let known = match part {
            PartId::Node(node) => self.node_terms.get(node as usize),
            PartId::Message(message) => self.message_terms.get(message as usize),
        };
        known.and_then(Option::as_deref).ok_or(UnknownTerms)
    }

    /// Whether a handler call depends on the absolute values of terms.
    #[inline]
    pub(super) fn is_absolute(&self, node: u32, action: RecoveryAction) -> bool {
        !self.absolute.is_empty() && self.absolute.contains(&(node, action))
    }

    /// Notes that a merged state leads to an absolute call.
    pub(super) fn stop_merging(&mut self) {
        // A misjudged term of 0 may be the only cause.
        if self.zero != ZeroTerm::Invalidated {
            self.merging = Merging::Invalidated;
        }
    }

    /// Returns whether states were merged wrongly. If so, the caller must discard them.
    pub(super) fn take_invalidated(&mut self) -> bool {
        let was_wrong = self.merged_wrongly();
        if self.zero == ZeroTerm::Invalidated {
            self.zero = ZeroTerm::First;
        }
        if self.merging == Merging::Invalidated {
            self.merging = Merging::Off;
        }
        was_wrong
    }

    /// Notes that 0 is a term like any other.
    fn zero_is_first(&mut self) {
        self.zero = match self.zero {
            ZeroTerm::Absent => ZeroTerm::First,
            ZeroTerm::Assumed => ZeroTerm::Invalidated,
            known => known,
        };
    }

    /// Notes that the invariant distinguishes two states that were merged.
    pub(super) fn invariant_differs(&mut self) {
        if matches!(self.zero, ZeroTerm::Assumed | ZeroTerm::Invalidated) {
            return self.zero_is_first();
        }
        self.refute("the invariant depends on their absolute values".into());
    }

    fn refute(&mut self, reason: String) {
        self.refuted.get_or_insert(reason);
        if self.merging == Merging::On {
            self.merging = Merging::Invalidated;
        }
    }

    /// Returns what may have kept the search from recognising a loop, to be appended to a reason.
    pub(super) fn advice(&self) -> Option<String> {
        if let Some(reason) = &self.refuted {
            return Some(format!(
                "states with higher terms were not merged, because the protocol does more with \
                 terms than compare and increment them: {reason}"
            ));
        }
        let advice = match self.zero {
            _ if self.merging == Merging::Off && self.are_in_responses => {
                "states with higher terms were not merged, because a key of an obligation or a \
                 condition of Obligations::close_if may depend on a term"
            }
            _ if self.merging == Merging::Off => {
                "states with higher terms were not merged, because a handler creates a term that \
                 is not derived from a current one"
            }
            ZeroTerm::Pinned => {
                "a current term of 0 kept states with higher terms from being merged, because a \
                 handler increments 0: where 0 means none, do not pass it to Terms::current"
            }
            _ => return None,
        };
        Some(advice.to_string())
    }

    /// Returns every node and message that was needed with other terms.
    pub(crate) fn changes(&self) -> Vec<(PartId, u32)> {
        self.shifts.clone()
    }
}

/// A renumbering of the terms other than 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum TermChange {
    /// Renumbers the listed terms 1, 2, and so on, and shifts the terms from the first field upward
    /// to follow them directly.
    Down(u64, Vec<u64>),
    /// Adds one to this term and all higher ones.
    Up(u64),
    /// Adds this amount to every term.
    Add(u64),
}

impl TermChange {
    fn apply(&self, term: u64) -> u64 {
        match self {
            TermChange::Down(first, below) if term >= *first => {
                term - first + below.len() as u64 + 1
            }
            TermChange::Down(_, below) => below.partition_point(|other| *other <= term) as u64,
            TermChange::Up(first) => term + u64::from(term >= *first),
            TermChange::Add(amount) => term + amount,
        }
    }
}

/// The id of a local state or a message.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum PartId {
    Node(u32),
    Message(u32),
}

impl InternedParts<'_> {
    /// Returns the representative of all states that differ from this one only in the absolute
    /// values of their terms, or `None` if this state is the representative.
    pub(super) fn normal(&mut self, key: &[u32]) -> Option<Key> {
        let down = self.lowering(key)?;
        let mut normal = Key::with_capacity(key.len());
        let messages = self.in_flight(key);
        normal.extend_from_slice(&key[..key.len() - messages.len()]);
        for node in &mut normal[..self.scenario.nodes] {
            *node = self.shifted(PartId::Node(*node), down);
        }
        for &message in messages {
            let message = self.shifted(PartId::Message(message), down);
            self.enqueue(&mut normal, &[message]);
        }
        Some(normal)
    }

    /// Returns the local states of a state, and then its messages.
    fn parts_of<'k>(&self, key: &'k [u32]) -> impl Iterator<Item = PartId> + Clone + use<'k> {
        let nodes = key[..self.scenario.nodes].iter().map(|&node| PartId::Node(node));
        nodes.chain(self.in_flight(key).iter().map(|&message| PartId::Message(message)))
    }

    /// Returns the change that takes a state to its [`normal`](Self::normal) form, if it needs one.
    pub(super) fn lowering(&mut self, key: &[u32]) -> Option<u32> {
        let (down, has_zero) = loop {
            match self.gap(key) {
                Ok(gap) => break gap?,
                Err(UnknownTerms) => self.parts_of(key).for_each(|part| _ = self.terms_in(part)),
            }
        };
        let mut is_lowered = true;
        if has_zero {
            (self.terms.zero, is_lowered) = self.terms.lowering_with_zero();
        }
        is_lowered.then(|| self.terms.changes.insert_full(down).0 as u32)
    }

    /// If a state has unused terms below its current ones, returns the change that removes them,
    /// and whether the state has a current term of 0.
    fn gap(&self, key: &[u32]) -> Result<Option<(TermChange, bool)>, UnknownTerms> {
        if self.terms.merging != Merging::On || self.terms.keeps_actual {
            return Ok(None);
        }
        let parts = self.parts_of(key);
        let mut min = u64::MAX;
        let mut has_zero = false;
        for part in parts.clone() {
            for &(kind, term) in self.terms.cached(part)? {
                match (kind, term) {
                    (TermKind::Current, 0) => has_zero = true,
                    (TermKind::Current, 1) => return Ok(None),
                    (TermKind::Current, _) => min = min.min(term),
                    (TermKind::Recorded, _) => {}
                }
            }
        }
        if min == u64::MAX {
            return Ok(None);
        }
        let mut below = Vec::new();
        for part in parts {
            let terms = self.terms.cached(part)?.iter().map(|(_, term)| *term);
            below.extend(terms.filter(|term| *term > 0 && *term < min));
        }
        below.shared_sort();
        below.dedup();
        let has_gap = min != below.len() as u64 + 1;
        Ok(has_gap.then_some((TermChange::Down(min, below), has_zero)))
    }

    /// Checks that a handler gives the same result, with higher terms, when it is called with
    /// higher terms. Tries each threshold above which terms may be higher in a state that this one
    /// represents.
    pub(super) fn check_terms(
        &mut self,
        before: u32,
        action: RecoveryAction,
        outcomes: &[RecoveryOutcome],
    ) {
        if let RecoveryAction::Lost(_) = action {
            return;
        }
        let message = action.message().map(PartId::Message);
        let mut terms = self.terms_in(PartId::Node(before)).to_vec();
        terms.extend(message.iter().flat_map(|&message| self.terms_in(message).to_vec()));
        let has_zero = terms.contains(&(TermKind::Current, 0));
        terms.retain(|(_, term)| *term > 0);
        let kind = terms.iter().filter(|(kind, _)| *kind == TermKind::Current);
        let min = kind.map(|(_, term)| *term).min();
        let mut from: Vec<u64> = terms.into_iter().map(|(_, term)| term).collect();
        let max = from.iter().copied().max().unwrap_or(0);
        from.retain(|term| min.is_none_or(|min| *term <= min));
        from.shared_sort();
        from.dedup();
        if self.creates_term(outcomes, min, &from)
            || min.is_none()
                && !from
                    .iter()
                    .all(|term| self.commutes(before, action, outcomes, TermChange::Up(*term)))
        {
            self.terms.absolute.insert((before, action));
        }
        if self.responds_to_high_terms(before, action, outcomes, max) {
            self.terms.absolute.insert((before, action));
            self.terms.are_in_responses = true;
        }
        if has_zero && matches!(self.terms.zero, ZeroTerm::Absent | ZeroTerm::Assumed) {
            // A handler that makes 1 from 0 does so however high the other terms are.
            let mut thresholds = [1].iter().chain(from.iter().filter(|first| **first > 1));
            if thresholds
                .all(|first| self.commutes(before, action, outcomes, TermChange::Up(*first)))
            {
                return;
            }
            self.terms.zero_is_first();
        }
        for first in from.into_iter().filter(|_| min.is_some()) {
            if self.terms.refuted.is_none()
                && !self.commutes(before, action, outcomes, TermChange::Up(first))
            {
                self.handler_differs(before, action);
            }
        }
    }

    fn handler_differs(&mut self, before: u32, action: RecoveryAction) {
        let state = &self.node_of(before).1.state;
        let step = self.step_of(before, action).expect("a handler was called for it");
        self.terms.refute(format!("`{step}` behaves differently in {state:?} with higher terms"));
    }

    /// Checks the handlers that are enabled in a state with as many higher terms as a run has
    /// timeouts, and with the highest. The messages that their steps flush must stay obsolete.
    pub(super) fn check_distant_terms(&mut self, key: &[u32]) {
        let parts = self.parts_of(key);
        let highest = |part| self.terms_in(part).iter().map(|(_, term)| *term).max();
        let max = MAX_TERM.saturating_sub(1 + parts.filter_map(highest).max().unwrap_or(0));
        let amounts = (2..max).take(self.rules.config.timeouts.into()).chain([max]);
        for (node, action) in self.actions(key) {
            let outcomes = self.outcomes(key[node], action);
            let was_absolute = self.terms.is_absolute(key[node], action);
            let commutes =
                |amount| self.commutes(key[node], action, &outcomes, TermChange::Add(amount));
            if !amounts.clone().all(commutes) {
                return self.handler_differs(key[node], action);
            }
            if !was_absolute && self.terms.is_absolute(key[node], action) {
                return self.terms.stop_merging();
            }
            for outcome in &*outcomes {
                let (step, next) = self.take(key, (node, action), outcome);
                for message in step.flushed {
                    let to = next[self.receiver(message).index()];
                    let mut amounts = amounts.clone().chain([1]);
                    if !amounts.all(|amount| self.can_flush_raised(to, message, amount)) {
                        return self.handler_differs(to, RecoveryAction::Deliver(message));
                    }
                }
            }
        }
    }

    /// Whether a message can be flushed once `amount` is added to its terms and to those of its node.
    fn can_flush_raised(&mut self, node: u32, message: u32, amount: u64) -> bool {
        let raise = &mut |_, term| if term == 0 { 0 } else { term + amount };
        let node = self.map_terms(PartId::Node(node), raise);
        let message = self.map_terms(PartId::Message(message), raise);
        self.can_flush(node, message)
    }

    /// Whether a call closes other obligations once its highest term, `max`, is raised to the limit.
    /// A monitor may compare a term with a constant.
    fn responds_to_high_terms(
        &mut self,
        before: u32,
        action: RecoveryAction,
        outcomes: &[RecoveryOutcome],
        max: u64,
    ) -> bool {
        if self.responses.monitor.is_none() || !(1..MAX_TERM).contains(&max) {
            return false;
        }
        // The handler must still be able to increment it.
        let raise = &mut |_, term| if term == 0 { 0 } else { term + MAX_TERM - 1 - max };
        let node = self.map_terms(PartId::Node(before), raise);
        let message = action.message().map(|id| self.map_terms(PartId::Message(id), raise));
        let repeated = self.call(node, action.with_message(|_| message.expect("it is about one")));
        let mut pairs = outcomes.iter().zip(&repeated);
        pairs.any(|(one, other)| !self.responses.are_equivalent(one.response, other.response))
    }

    /// Whether a handler returns a term below `min`, the lowest current one that it was given. It
    /// may only keep a record of such a term if that is in `given`.
    fn creates_term(
        &mut self,
        outcomes: &[RecoveryOutcome],
        min: Option<u64>,
        given: &[u64],
    ) -> bool {
        let is_fresh = |&(kind, term): &(TermKind, u64)| {
            term > 0
                && min.is_none_or(|min| term < min)
                && (kind == TermKind::Current || !given.contains(&term))
        };
        outcomes.iter().any(|outcome| {
            let messages = outcome.messages.iter().map(|&message| PartId::Message(message));
            let mut parts = messages.chain([PartId::Node(outcome.node)]);
            parts.any(|part| self.terms_in(part).iter().any(is_fresh))
        })
    }

    /// Raises the terms of these nodes by one, unless they have none or one has reached
    /// [`MAX_TERM`].
    pub(super) fn raise(&mut self, nodes: &mut [u32]) -> bool {
        let highest =
            |node: &u32| self.terms_in(PartId::Node(*node)).iter().map(|entry| entry.1).max();
        let highest = nodes.iter().filter_map(highest).max();
        let can_raise = highest.is_some_and(|highest| (1..MAX_TERM).contains(&highest));
        for node in nodes.iter_mut().filter(|_| can_raise) {
            *node = self.map_terms(PartId::Node(*node), &mut |_, term| term + u64::from(term > 0));
        }
        can_raise
    }

    fn terms_in(&mut self, part: PartId) -> &[(TermKind, u64)] {
        let (known, number) = self.known_terms(part);
        if !matches!(known.get(number), Some(Some(_))) {
            let terms = self.terms_of(part);
            let (known, number) = self.known_terms(part);
            known.resize(known.len().max(number + 1), None);
            known[number] = Some(terms);
        }
        let (known, number) = self.known_terms(part);
        known[number].as_deref().expect("terms that are known")
    }

    fn known_terms(&mut self, part: PartId) -> (&mut KnownTerms, usize) {
        match part {
            PartId::Node(node) => (&mut self.terms.node_terms, node as usize),
            PartId::Message(message) => (&mut self.terms.message_terms, message as usize),
        }
    }

    fn terms_of(&mut self, part: PartId) -> Box<[(TermKind, u64)]> {
        // A node that never restarts does not increment its terms.
        let is_up = match part {
            PartId::Node(node) => {
                self.nodes[node as usize].1.up || self.scenario.restarts_down_nodes()
            }
            PartId::Message(_) => true,
        };
        let mut terms = Vec::new();
        self.map_terms(part, &mut |kind, term| {
            terms.push((if is_up { kind } else { TermKind::Recorded }, term));
            term
        });
        terms.into()
    }

    /// Returns the id of a local state or a message after its terms are renumbered.
    pub(crate) fn shifted(&mut self, part: PartId, change: u32) -> u32 {
        let code = match part {
            PartId::Node(node) => 2 * node,
            PartId::Message(message) => 2 * message + 1,
        };
        if let Some(known) = self.terms.shifted.get(code, change) {
            return known;
        }
        let renumbering = self.terms.changes[change as usize].clone();
        let shifted = self
            .map_terms(part, &mut |_, term| if term == 0 { 0 } else { renumbering.apply(term) });
        self.terms.shifts.push((part, change));
        self.terms.shifted.insert(code, change, shifted)
    }

    /// Maps the terms of a local state or a message through `f`, and returns the id of the
    /// result.
    fn map_terms(&mut self, part: PartId, f: &mut dyn FnMut(TermKind, u64) -> u64) -> u32 {
        let protocol = &self.scenario.protocol;
        match part {
            PartId::Node(number) => {
                let (me, mut node) = self.nodes[number as usize].clone();
                protocol.terms_in_state(&mut node.make_mut().state, &mut Terms(f));
                self.node_id(me, node)
            }
            PartId::Message(number) => {
                let mut message_id = self.messages[number as usize].clone();
                if let InFlightPayload::Message { message, .. } = &mut message_id.payload {
                    protocol.terms_in_message(message, &mut Terms(f));
                }
                self.message_id(message_id)
            }
        }
    }

    /// Whether renumbering the terms before a handler call has the same result as renumbering them
    /// afterwards.
    fn commutes(
        &mut self,
        before: u32,
        action: RecoveryAction,
        outcomes: &[RecoveryOutcome],
        change: TermChange,
    ) -> bool {
        let change = self.terms.changes.insert_full(change).0 as u32;
        let node = self.shifted(PartId::Node(before), change);
        let message =
            action.message().map(|message| self.shifted(PartId::Message(message), change));
        let repeated = self.call(node, action.with_message(|_| message.expect("it is about one")));
        let mut commutes = repeated.len() == outcomes.len();
        for (one, repeated) in outcomes.iter().zip(&repeated) {
            let messages =
                one.messages.iter().map(|&message| self.shifted(PartId::Message(message), change));
            let messages: Vec<u32> = messages.collect();
            let node = self.shifted(PartId::Node(one.node), change);
            // The keys of obligations are never renumbered, so a response must not depend on terms.
            if !self.responses.are_equivalent(one.response, repeated.response) {
                self.terms.absolute.insert((before, action));
                self.terms.are_in_responses = true;
            }
            commutes &= (&one.choices, &one.kept) == (&repeated.choices, &repeated.kept)
                && one.panicked.is_some() == repeated.panicked.is_some()
                && (node, &messages) == (repeated.node, &repeated.messages);
        }
        commutes
    }
}
