//! Finds the reads that could have shown a lost update.

use std::collections::BTreeMap;

use splitbrain::engine::AuditedStep;
use splitbrain_histories::objects::Object;

use crate::file::variant;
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
    /// The start of each process's open operation.
    open: BTreeMap<String, Moment>,
    pub after_update: bool,
    pub after_fault: bool,
    pub after_crash: bool,
}

impl Reads {
    pub fn new(cluster: &Nodes) -> Reads {
        let object = cluster.checks.linearizable.as_ref().map(|name| variant("", name));
        Reads {
            accumulates: matches!(object, Some(Ok(Object::Counter | Object::Set | Object::Bank))),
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
                self.open.insert(operation.process.clone(), now);
            } else if let Some(start) = self.open.remove(&operation.process)
                && operation.kind == Type::Ok
            {
                self.complete(&operation.parts(), start, now);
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
