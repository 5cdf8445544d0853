//! The reports of a perfect failure detector after faults stop.
//!
//! A report on each node that is down starts in flight. While that node stays down, the report is
//! repeated at arbitrary intervals: it is possible whenever a timeout is, and a fair run does not put
//! it off forever.

use std::sync::Arc;

use crate::protocol::{ClientId, Mailbox};
use crate::recovery::interned::{
    InFlight, InFlightPayload, InternedParts, NodeAction, RecoveryAction,
};
use crate::system::untyped::AnyWorld;

impl InternedParts<'_> {
    /// Adds the reports on the nodes that are down to `messages`.
    pub(super) fn add_reports(&mut self, key: &[u32], messages: &mut Vec<u32>) {
        let scenario = self.scenario;
        if !scenario.has_guard_about() {
            return;
        }
        for &node in &key[..scenario.nodes] {
            if !self.node_of(node).1.up {
                messages.extend(self.reports_on(node));
            }
        }
    }

    /// Returns the reports on the local state with this id, which is down.
    fn reports_on(&mut self, node: u32) -> &[u32] {
        if !self.reports.contains_key(&node) {
            let scenario = self.scenario;
            let (subject, state) = self.node_of(node).clone();
            let mut reports = Vec::new();
            for (script, client) in scenario.scripts.iter().zip(0..) {
                for (to, input) in script
                    .inputs
                    .iter()
                    .filter(|(_, input)| scenario.is_report(input, subject, &state))
                {
                    for to in scenario.node_ids().filter(|me| to.admits(*me)) {
                        let payload = InFlightPayload::Report {
                            client: ClientId(client),
                            input: input.clone(),
                            subject,
                        };
                        reports.push(self.message_id(InFlight { to, payload }));
                    }
                }
            }
            self.reports.insert(node, reports);
        }
        &self.reports[&node]
    }

    /// Returns the global state for an input guard.
    pub(super) fn world(&self, key: &[u32]) -> AnyWorld {
        let mut mail = vec![Mailbox::default(); self.scenario.nodes];
        for &id in self.in_flight(key) {
            let InFlight { to, payload } = &self.messages[id as usize];
            if let InFlightPayload::Message { from, message } = payload {
                mail[to.index()].insert(self.scenario.links, *from, message.clone());
            }
        }
        AnyWorld { nodes: self.nodes(key), mail: mail.into_iter().map(Arc::new).collect() }
    }

    /// Adds the repeated reports that have an effect, in a state in which nothing is pending.
    pub(super) fn add_repeats(&mut self, key: &[u32], actions: &mut Vec<NodeAction>) {
        let mut reports = Vec::new();
        self.add_reports(key, &mut reports);
        for report in reports {
            let Some((to, action)) = self.repeat(key, report) else { continue };
            self.outcomes(key[to], action);
            if self.may_have_effect(key, (to, action)) && !actions.contains(&(to, action)) {
                self.has_repeats = true;
                actions.push((to, action));
            }
        }
    }

    /// Returns `false` if the tables show that [`add_repeats`](Self::add_repeats) adds nothing.
    pub(super) fn may_repeat(&self, key: &[u32]) -> bool {
        let matters = |report: &u32| {
            self.repeat(key, *report).is_some_and(|action| self.may_have_effect(key, action))
        };
        let mut down = key[..self.scenario.nodes].iter().filter(|node| !self.node_of(**node).1.up);
        !self.reports.is_empty()
            && down.any(|node| {
                self.reports.get(node).is_none_or(|reports| reports.iter().any(matters))
            })
    }

    /// Whether an enabled action repeats a report.
    pub(super) fn is_repeat(&self, key: &[u32], action: RecoveryAction) -> bool {
        self.has_repeats && action.message().is_some_and(|id| !self.in_flight(key).contains(&id))
    }

    /// Returns the action that delivers a report again, if its node accepts it.
    fn repeat(&self, key: &[u32], report: u32) -> Option<NodeAction> {
        let action = self.delivery_action(key, report, &mut Vec::new())?;
        (action.1 == RecoveryAction::Deliver(report)).then_some(action)
    }

    fn may_have_effect(&self, key: &[u32], (node, action): NodeAction) -> bool {
        let arrives = |message: &u32| self.node(key, self.receiver(*message).index()).up;
        self.cached_outcomes(key[node], action).is_none_or(|outcomes| {
            outcomes.iter().any(|outcome| {
                !outcome.only_sends(key[node])
                    || outcome.has_samples
                    || outcome.messages.iter().any(arrives)
            })
        })
    }
}
