//! Ends a run with its final check: stops the clients, and passes their history on.

use std::collections::BTreeMap;

use splitbrain::engine::{AuditedStep, signed_reason};
use splitbrain::{NodeId, Span};
use splitbrain_process::Timer;
use splitbrain_process::supervision::Control;

use crate::nodes::{Nodes, Role};
use crate::operation::{Operation, Type};
use crate::scenario::{Cluster, operation};

/// The name of the history in the root directory of the final check.
const HISTORY: &str = "history.jsonl";

pub(super) struct Ending {
    host: NodeId,
    roles: Vec<Role>,
    delay: Span,
    history: String,
    /// The open invocation of each process.
    open: BTreeMap<String, Operation>,
    pub has_begun: bool,
    pub has_finished: bool,
}

impl Ending {
    pub fn new(cluster: &Nodes) -> Option<Ending> {
        Some(Ending {
            host: cluster.final_host()?,
            roles: cluster.nodes.iter().map(|node| node.role).collect(),
            delay: cluster.time_to_settle(),
            history: String::new(),
            open: BTreeMap::new(),
            has_begun: false,
            has_finished: false,
        })
    }

    pub fn observe(&mut self, step: &AuditedStep<'_, Cluster>) {
        for operation in step.events.iter().filter_map(operation) {
            self.history += &operation.to_history_line();
            match operation.kind {
                Type::Invoke => self.open.insert(operation.process.clone(), operation.clone()),
                _ => self.open.remove(&operation.process),
            };
        }
        if step.me == self.host {
            let machine = &step.node.state;
            let will_start = step.node.timers.iter().any(|(timer, _)| *timer == Timer::Boot);
            self.has_finished = !(machine.is_stopped() || will_start || machine.is_running());
        }
    }

    /// Returns the input for each host.
    pub fn begin(&mut self) -> Vec<(NodeId, Control)> {
        self.has_begun = true;
        self.history.extend(self.open.values().map(|open| open.interrupted().to_history_line()));
        let inputs = self.roles.iter().map(|role| match role {
            Role::Server { .. } => Control::EndFaults,
            Role::Client => Control::Stop,
            Role::Tester => Control::Start {
                delay: self.delay,
                file: HISTORY.to_string(),
                text: std::mem::take(&mut self.history),
            },
        });
        (0..).map(NodeId::at).zip(inputs).collect()
    }

    pub fn stall(&self) -> Option<String> {
        let text =
            "the final check does not finish; if it needs more time, raise `recovery` in [checks]";
        (!self.has_finished).then(|| signed_reason(text, &"final check"))
    }
}
