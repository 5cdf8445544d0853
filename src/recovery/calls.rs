//! Calls a handler once for each pair of a local state and an action, and caches its outcomes.

use std::sync::Arc;

use crate::protocol::{Chooser, Occurrence, Shared};
use crate::recovery::interned::{InFlight, InFlightPayload, InternedParts, RecoveryAction};
use crate::recovery::timing::{TimerChange, TimerSource};
use crate::scenario::Reason;
use crate::system::untyped::{AnyNode, AnyProtocol, AnyState, AnyStep, Value};

/// The result of an action for one combination of the handler's choices.
#[derive(PartialEq)]
pub(crate) struct RecoveryOutcome {
    pub(crate) choices: Vec<u32>,
    pub(crate) node: u32,
    pub(crate) messages: Vec<u32>,
    /// For each timer that is set: its previous index, or `None` if the handler set it.
    pub(crate) kept: Vec<Option<u32>>,
    /// The id of its change to the timers, if there is one.
    pub(super) timers: Option<u32>,
    /// The id of what the monitor observes, if that may close obligations.
    pub(crate) response: Option<u32>,
    pub(crate) panicked: Option<Reason>,
    /// Whether the handler took a [sample](crate::Outbox::sample), so that it has other outcomes.
    pub(super) has_samples: bool,
}

impl RecoveryOutcome {
    /// Whether its only effect on the local state with this id, if any, is to send messages.
    pub(super) fn only_sends(&self, node: u32) -> bool {
        self.node == node
            && self.timers.is_none()
            && self.response.is_none()
            && self.panicked.is_none()
    }
}

impl InternedParts<'_> {
    #[inline]
    pub(super) fn cached_outcomes(
        &self,
        before: u32,
        action: RecoveryAction,
    ) -> Option<&Arc<[RecoveryOutcome]>> {
        Some(&self.calls[self.call_indices.get(before, action.code())? as usize].1)
    }

    /// Returns the outcomes of an action, calling the handler if they are not cached.
    pub(crate) fn outcomes(
        &mut self,
        before: u32,
        action: RecoveryAction,
    ) -> Arc<[RecoveryOutcome]> {
        if let Some(cached) = self.cached_outcomes(before, action) {
            return Arc::clone(cached);
        }
        let outcomes = self.call(before, action);
        self.cache(before, action, outcomes.into())
    }

    /// Stores and returns all outcomes of an action.
    pub(super) fn cache(
        &mut self,
        before: u32,
        action: RecoveryAction,
        outcomes: Arc<[RecoveryOutcome]>,
    ) -> Arc<[RecoveryOutcome]> {
        self.check_terms(before, action, &outcomes);
        self.call_indices.insert(before, action.code(), self.calls.len() as u32);
        self.calls.push(((before, action), Arc::clone(&outcomes)));
        outcomes
    }

    /// Repeats every cached call, and returns a step whose result differs.
    pub(crate) fn nondeterministic_step(&mut self) -> Option<AnyStep> {
        let mut calls = self.calls().into_iter();
        let (before, action) = calls.find(|&(before, action)| {
            *self.outcomes(before, action) != self.call(before, action)
        })?;
        self.step_of(before, action)
    }

    /// Calls the handler once for each combination of its choices.
    pub(super) fn call(&mut self, before: u32, action: RecoveryAction) -> Vec<RecoveryOutcome> {
        let mut outcomes = Vec::new();
        let mut next = Some(Vec::new());
        while let Some(script) = next {
            outcomes.push(self.call_with(before, action, Chooser::Script(script)));
            next = self.out.choices.next_script();
        }
        outcomes
    }

    /// Calls the handler once.
    pub(super) fn call_with(
        &mut self,
        before: u32,
        action: RecoveryAction,
        chooser: Chooser,
    ) -> RecoveryOutcome {
        let state = self.node_of(before).1.state.clone();
        self.call_on(state, (before, action), chooser).0
    }

    /// Calls the handler on a `state` that equals the stored one, and also returns the next state.
    pub(super) fn call_on(
        &mut self,
        state: AnyState,
        (before, action): (u32, RecoveryAction),
        chooser: Chooser,
    ) -> (RecoveryOutcome, AnyState) {
        let (me, node) = self.nodes[before as usize].clone();
        let mut next = AnyNode { state, timers: node.timers.clone(), ..*node };
        self.out.choices.chooser = chooser;
        let panicked = match self.occurrence(&node, action) {
            Some(occurrence) => self.usage.observe(|| {
                next.try_handle(&self.scenario.protocol, me, occurrence, &mut self.out).err()
            }),
            None => {
                self.out.reset(me, None);
                None
            }
        };
        let state = next.state.clone();
        let next = self.intern_node(me, &Shared::new(next));
        let set = |timer: &Value| {
            self.out.timers.iter().any(|(set, delay)| set == timer && delay.is_some())
        };
        let index = |timer: &Value| node.timers.iter().position(|(other, _)| other == timer);
        let timers = self.node_of(next).1.timers.iter().map(|(timer, _)| timer);
        let kept: Vec<Option<u32>> = timers
            .map(|timer| index(timer).filter(|_| !set(timer)).map(|index| index as u32))
            .collect();
        let sends = std::mem::take(&mut self.out.sends).into_iter();
        let messages = sends
            .map(|(to, message)| InFlight {
                to,
                payload: InFlightPayload::Message { from: me, message },
            })
            .map(|message| self.message_id(message))
            .collect();
        // The samples of a program include its faults.
        let has_samples = self.out.choices.recorded.iter().any(|choice| choice.of == 0)
            && !self.scenario.runtime_kind().is_programs();
        self.has_samples |= has_samples;
        let outcome = RecoveryOutcome {
            has_samples,
            choices: self.out.choices.taken(),
            node: next,
            messages,
            timers: self.timer_change(node.timers.len(), action, next, &kept),
            kept,
            response: panicked
                .is_none()
                .then(|| self.intern_response(before, action, next))
                .flatten(),
            panicked: panicked.map(|panic| Reason::of_step_panic(me, panic)),
        };
        (outcome, state)
    }

    /// Returns the id of what an action that leads to the local state `next` does to its node's
    /// `count` timers, unless it does nothing.
    fn timer_change(
        &mut self,
        count: usize,
        action: RecoveryAction,
        next: u32,
        kept: &[Option<u32>],
    ) -> Option<u32> {
        let fired = match action {
            RecoveryAction::Timeout(index) => Some(index),
            _ if kept.iter().copied().eq((0..count as u32).map(Some)) => return None,
            _ => None,
        };
        let (node, next) = self.node_of(next);
        let timers = next
            .timers
            .iter()
            .zip(kept)
            .map(|((_, delay), kept)| kept.map_or(TimerSource::Set(*delay), TimerSource::Kept));
        let change =
            TimerChange { node: *node, fired, timers: timers.collect(), order: Vec::new() };
        Some(self.timings.intern_change(change))
    }

    fn occurrence(
        &self,
        node: &AnyNode,
        action: RecoveryAction,
    ) -> Option<Occurrence<AnyProtocol>> {
        Some(match action {
            RecoveryAction::Lost(_) => return None,
            RecoveryAction::Timeout(index) => {
                Occurrence::Timeout(node.timers[index as usize].0.clone())
            }
            RecoveryAction::Restart => Occurrence::Restart,
            RecoveryAction::Linger(peer) => Occurrence::Timeout(self.linger_timer(peer)),
            RecoveryAction::LoseRest(peer) => Occurrence::Timeout(self.loss_timer(peer)),
            RecoveryAction::Deliver(message_id) => match self.messages[message_id as usize]
                .payload
                .clone()
            {
                InFlightPayload::Message { from, message } => Occurrence::Message { from, message },
                InFlightPayload::Report { input, .. } => Occurrence::Input(input),
            },
        })
    }
}
