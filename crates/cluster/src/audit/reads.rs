//! Finds the reads that could have shown a lost update.

use std::collections::BTreeMap;

use serde_json::Value;
use splitbrain::engine::AuditedStep;
use splitbrain_histories::objects::Object;

use crate::nodes::{Nodes, Role};
use crate::operation::{Part, Type};
use crate::scenario::{Cluster, operation};

/// A point in a run, as the numbers of faults before it.
#[derive(Clone, Copy, Default)]
struct Moment {
    faults: u64,
    crashes: u64,
}

#[derive(Default)]
struct Host {
    /// The number of its crash, until it sends data to a client again.
    crash: Option<u64>,
    is_down: bool,
    is_client: bool,
    restarts: u32,
    disk_errors: u8,
}

#[derive(Default)]
pub(super) struct Reads {
    /// Whether an update stays visible after later ones, as in a counter.
    accumulates: bool,
    /// Whether a read returns the value of one write.
    is_register: bool,
    /// Whether only the removal of an element reads the update that added it.
    is_queue: bool,
    /// Whether a graceful restart counts as a crash, because no other is requested.
    counts_restarts: bool,
    hosts: Vec<Host>,
    /// The number of restarts and disk errors, which the run's own count lacks.
    host_faults: u64,
    crashes: u64,
    /// The number of the latest crash whose host has since sent data to a client.
    restarted: u64,
    /// When the oldest update of each key that is still visible was acknowledged.
    updates: BTreeMap<Option<String>, Moment>,
    /// The value of that update, if it replaces that of a register.
    values: BTreeMap<Option<String>, Option<Value>>,
    /// The start of each process's open operation, and what it has asked for.
    open: BTreeMap<String, (Moment, Vec<Part>)>,
    pub after_update: bool,
    pub after_fault: bool,
    pub after_crash: bool,
}

impl Reads {
    pub fn new(cluster: &Nodes) -> Reads {
        let object = cluster.checks.object();
        Reads {
            accumulates: matches!(object, Some(Object::Counter | Object::Set | Object::Bank)),
            is_register: matches!(object, None | Some(Object::Register | Object::KeyValue)),
            is_queue: cluster.checks.is_queue(),
            counts_restarts: !cluster.faults.has_crashes(),
            hosts: cluster
                .nodes
                .iter()
                .map(|node| Host { is_client: node.role == Role::Client, ..Host::default() })
                .collect(),
            ..Reads::default()
        }
    }

    pub fn observe(&mut self, step: &AuditedStep<'_, Cluster>) {
        if self.after_crash && self.after_fault {
            return;
        }
        self.count_faults(step);
        let now = Moment { faults: step.run.faults + self.host_faults, crashes: self.crashes };
        for operation in step.events.iter().filter_map(operation) {
            if operation.kind == Type::Invoke {
                self.open.insert(operation.process.clone(), (now, operation.parts()));
            } else if let Some((start, asked)) = self.open.remove(&operation.process)
                && operation.kind == Type::Ok
            {
                let mut parts = operation.parts();
                if self.is_queue {
                    let with_values = if operation.has_answer() { &parts } else { &asked };
                    parts = with_values.iter().flat_map(Part::by_element).collect();
                }
                self.complete(&parts, start, now);
                for part in asked.iter().filter(|part| part.is_update() && self.is_register) {
                    self.values.insert(part.key.clone(), part.written().cloned());
                }
            }
        }
    }

    fn count_faults(&mut self, step: &AuditedStep<'_, Cluster>) {
        let answers = step
            .sends
            .iter()
            .any(|(to, packet)| self.hosts[to.index()].is_client && !packet.payload().is_empty());
        let (host, machine) = (&mut self.hosts[step.me.index()], &step.node.state);
        let has_restarted = machine.restarts() > host.restarts;
        if !host.is_down && (!step.node.up || has_restarted && self.counts_restarts) {
            self.crashes += 1;
            host.crash = Some(self.crashes);
        }
        if let Some(crash) = host.crash.take_if(|_| answers && machine.is_running()) {
            self.restarted = self.restarted.max(crash);
        }
        self.host_faults += u64::from(has_restarted || machine.disk_errors() > host.disk_errors);
        host.is_down = !step.node.up;
        (host.restarts, host.disk_errors) = (machine.restarts(), machine.disk_errors());
    }

    /// Records a successful operation that lasted from `start` to `now`.
    fn complete(&mut self, parts: &[Part], start: Moment, now: Moment) {
        for part in parts.iter().filter(|part| part.has_answer()) {
            let Some(update) = self.updates.get(&part.key) else { continue };
            self.after_update = true;
            // A write that has timed out may have replaced the update, and hidden its loss.
            let written = self.values.get(&part.key).and_then(Option::as_ref);
            if written.zip(part.found()).is_some_and(|(written, read)| written != read) {
                continue;
            }
            self.after_fault |= now.faults > update.faults;
            // The answer to a read that began before a crash may have been sent before it, too.
            self.after_crash |= start.crashes.max(self.restarted) > update.crashes;
        }
        for part in parts.iter().filter(|part| part.is_update()) {
            let update = self.updates.entry(part.key.clone()).or_insert(now);
            if !self.accumulates && !part.appends() {
                *update = now;
            }
        }
    }
}
