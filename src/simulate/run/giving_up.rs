//! When a client that waits and never retries gives up a request. [`waiting`](crate::system::waiting) has the rule.

use crate::protocol::{ClientId, NodeId};
use crate::simulate::Tally;
use crate::simulate::run::Run;
use crate::system::untyped::numbered_cluster::ClusterEvent;
use crate::system::waiting::{Incident, Wait};

impl Run<'_> {
    /// Called before a node handles an event.
    #[inline(always)]
    pub(super) fn log_event(&mut self, me: NodeId, event: ClusterEvent) {
        let Some(log) = &mut self.clients.log else { return };
        let incident = match event {
            ClusterEvent::Input(client) => Some(Incident::Request(client)),
            ClusterEvent::Crash { .. } => Some(Incident::Crash),
            ClusterEvent::Restart { .. } | ClusterEvent::Wiped => Some(Incident::Restart),
            ClusterEvent::Timeout(timer) => {
                self.cluster.connection_fault(me, timer).and_then(Incident::of_connection)
            }
            ClusterEvent::Message { .. } => None,
        };
        if let Some(incident) = incident {
            log.observe(me, incident);
        }
    }

    /// Called after a handler, before its messages are scheduled.
    #[inline(always)]
    pub(super) fn log_sends(&mut self, me: NodeId) {
        if let Some(log) = &mut self.clients.log {
            self.output.sends.iter().for_each(|(to, _)| log.send(me, *to));
        }
    }

    pub(super) fn log_loss(&mut self, from: NodeId, to: NodeId) {
        if let Some(log) = &mut self.clients.log {
            log.observe(to, Incident::Loss(from));
        }
    }

    /// Returns whether the client gives up a request that was accepted at `since`. Otherwise one lost
    /// request would make the run miss its progress goal.
    pub(super) fn is_overdue(&self, client: ClientId, since: u64) -> bool {
        let timeout = match self.wait_of(client) {
            // Such a run has no recovery phase, for which the client could save its next request.
            Wait::Over if self.scenario.simulation.progress.is_none() => {
                return !self.scenario.runtime_kind().is_programs();
            }
            Wait::Over => self.deadline.length / 4,
            // Such a request is more likely just slow.
            Wait::UntilTimeout => self.recovery_time() / 2,
            Wait::Required => return false,
        };
        self.now > since.max(self.faults.end.as_micros()) + timeout.as_micros()
    }

    fn wait_of(&self, client: ClientId) -> Wait {
        if !self.plan.rules.gives_up_after_any_fault {
            return self.clients.log.as_ref().expect("the clients wait").wait(client);
        }
        match self.losses() {
            0 => Wait::Required,
            all if all > self.clients.cursors[usize::from(client.0)].losses => Wait::Over,
            _ => Wait::UntilTimeout,
        }
    }

    /// Returns the number of faults so far that are no delays.
    pub(super) fn losses(&self) -> u64 {
        let Tally { lost, cut, crashes, .. } = self.outcome.tally;
        lost + cut + crashes + u64::from(self.network.forgery_rate.is_some())
    }
}
