//! Decides whether a run has had a fault after successful work, and a check after that fault. With a
//! history check, the work is an update and the check is a read that could have shown its loss.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use splitbrain_histories::objects::Object;

use super::step::{Process, Status, Step};
use crate::assertion::Outcome;
use crate::nodes::Nodes;
use crate::operation::{Access, Operation, Part, Type};
use crate::scenario::{assertion, operation};

/// A point in a run, as the numbers of faults before it.
#[derive(Clone, Copy, Default)]
struct Moment {
    faults: u64,
    crashes: u64,
}

/// What has come between some work and its check.
#[derive(Clone, Copy, Default)]
pub(super) struct Tested {
    pub fault: bool,
    pub crash: bool,
}

#[derive(Clone, Default)]
struct Host {
    status: Status,
    /// The number of its crash, until it sends data to a client again.
    crash: Option<u64>,
    /// Whether a client has asked it before faults stopped, and whether it has ever sent data.
    was_asked: bool,
    has_sent: bool,
    /// The kinds of operation whose last attempt by this client has failed.
    failing: BTreeSet<String>,
}

#[derive(Default)]
pub(super) struct Coverage {
    has_history_check: bool,
    object: Option<Object>,
    hosts: Vec<Host>,
    now: Moment,
    /// The number of restarts and disk errors, which the run's own count lacks.
    host_faults: u64,
    /// The number of the latest crash whose host has since sent data to a client.
    restarted: u64,
    /// What counts as work without a history check: updates if any are tried, or else reads, or else
    /// mere replies.
    work: Option<Access>,
    /// When the oldest update of each key that is still visible was acknowledged. Without a history
    /// check, the only entry is the first work.
    updates: BTreeMap<Option<String>, Moment>,
    /// The value of that update, if it replaces that of a register.
    values: BTreeMap<Option<String>, Option<Value>>,
    /// The start of each process's open operation, and what it has asked for.
    open: BTreeMap<String, (Moment, Vec<Part>)>,
    /// The number of elements that a queue may have taken before faults stopped, and still holds.
    backlog: usize,
    /// Whether a server has started to work only after the faults, or a client has given up.
    has_gap: bool,
    /// Without a history check, whether each kind of update that was tried during the faults has
    /// succeeded during them.
    tried: BTreeMap<String, bool>,
    tested: Tested,
    pub has_read_update: bool,
}

impl Coverage {
    pub fn new(Nodes { nodes, checks, .. }: &Nodes) -> Coverage {
        let (has_history_check, hosts) =
            (checks.checks_answers(), vec![Host::default(); nodes.len()]);
        Coverage { has_history_check, object: checks.object(), hosts, ..Coverage::default() }
    }

    pub fn is_drained(&self) -> bool {
        self.backlog == 0
    }

    pub fn tested(&self) -> Tested {
        let counts = self.is_drained() && !self.has_gap && self.tried.values().all(|works| *works);
        if counts { self.tested } else { Tested::default() }
    }

    /// Returns whether each server that clients ask has answered since its last crash.
    pub fn are_servers_back(&self) -> bool {
        self.hosts.iter().all(|host| !host.was_asked || host.crash.is_none())
    }

    pub fn record(&mut self, cluster: &Nodes, step: &Step<'_>) {
        let answers =
            step.sends.iter().any(|(to, data)| cluster.is_client(*to) && !data.is_empty());
        self.count_faults(step, answers, cluster.faults.has_crashes());
        let is_client = cluster.is_client(step.host);
        let must_speak = !cluster.nodes[step.host].may_be_silent;
        for (to, data) in &step.sends {
            self.hosts[*to].was_asked |= is_client && step.healed.is_none();
            let host = &mut self.hosts[step.host];
            let is_first = !data.is_empty() && !std::mem::replace(&mut host.has_sent, true);
            let is_needed = host.was_asked || host.crash.is_some() && must_speak;
            self.has_gap |= is_first && is_needed && step.healed.is_some();
        }
        if answers && self.work.is_none() && !self.has_history_check {
            self.updates.entry(None).or_insert(self.now);
            self.record_check();
        }
        if step.events.iter().filter_map(assertion).any(|it| it.outcome != Outcome::Declared) {
            self.record_check();
        }
        for operation in step.events.iter().filter_map(operation) {
            if operation.kind != Type::Invoke && must_speak {
                self.record_outcome(step, operation);
            }
            if self.has_history_check {
                self.record_history(operation, step.healed.is_none());
                continue;
            }
            let access = operation.accesses().last().copied();
            if operation.kind == Type::Invoke && access > self.work {
                (self.work, self.tested, self.updates) =
                    (access, Tested::default(), BTreeMap::new());
            } else if operation.kind == Type::Ok {
                // The SDKs report only the first evaluation of an assertion, so this stands for one.
                self.record_check();
                if access >= self.work {
                    self.updates.entry(None).or_insert(self.now);
                }
            }
        }
        // Unless the file expects clients to exit, nothing else notices one that gives up.
        self.has_gap |= cluster.checks.progress.is_none()
            && step.status.process == Process::Ended
            && !self.hosts[step.host].failing.is_empty();
    }

    fn record_outcome(&mut self, step: &Step<'_>, end: &Operation) {
        let works = end.kind == Type::Ok || end.is_refused_condition();
        let failing = &mut self.hosts[step.host].failing;
        failing.remove(&end.f);
        failing.extend((!works).then(|| end.f.clone()));
        if !self.has_history_check
            && step.healed.is_none()
            && end.accesses().contains(&Access::Update)
        {
            *self.tried.entry(end.f.clone()).or_default() |= works;
        }
    }

    /// Records a check that covers all work so far.
    pub fn record_check(&mut self) {
        if let Some(work) = self.updates.get(&None).filter(|_| !self.has_history_check) {
            self.tested.fault |= self.now.faults > work.faults;
            self.tested.crash |= self.now.crashes > work.crashes;
        }
    }

    /// A graceful restart counts as a crash only if no other is requested.
    fn count_faults(&mut self, step: &Step<'_>, answers: bool, has_crashes: bool) {
        let (Host { status: old, crash, .. }, new) = (&mut self.hosts[step.host], &step.status);
        let has_restarted = new.restarts > old.restarts;
        let has_crashed = new.process == Process::Crashed || has_restarted && !has_crashes;
        if has_crashed && old.process != Process::Crashed {
            self.now.crashes += 1;
            *crash = Some(self.now.crashes);
        }
        if let Some(crash) = crash.take_if(|_| answers && new.process == Process::Running) {
            self.restarted = self.restarted.max(crash);
        }
        self.host_faults += u64::from(has_restarted || new.disk_errors > old.disk_errors);
        self.now.faults = step.faults + self.host_faults;
        *old = new.clone();
    }

    fn record_history(&mut self, operation: &Operation, has_faults: bool) {
        let is_queue = matches!(self.object, Some(Object::Queue | Object::UnorderedQueue));
        let mut parts = operation.parts();
        if operation.kind == Type::Invoke {
            self.backlog += usize::from(is_queue && has_faults && !operation.has_answer());
            self.open.insert(operation.process.clone(), (self.now, parts));
            return;
        }
        let open = self.open.remove(&operation.process);
        let Some((start, asked)) = open.filter(|_| operation.kind == Type::Ok) else { return };
        // Only the removal of an element reads the update that added it.
        if is_queue && operation.has_answer() {
            let is_empty = operation.empties_queue() && operation.key.is_none();
            self.backlog = if is_empty { 0 } else { self.backlog.saturating_sub(1) };
            parts = parts.iter().flat_map(Part::by_element).collect();
        } else if is_queue {
            parts = asked.iter().flat_map(Part::by_element).collect();
        }
        for part in parts.iter().filter(|part| part.has_answer()) {
            let Some(update) = self.updates.get(&part.key) else { continue };
            self.has_read_update = true;
            // A write that has timed out may have replaced the update, and hidden its loss.
            let written = self.values.get(&part.key).and_then(Option::as_ref);
            if written.zip(part.found()).is_none_or(|(written, read)| written == read) {
                self.tested.fault |= self.now.faults > update.faults;
                // The answer to a read that began before a crash may have been sent before it, too.
                self.tested.crash |= start.crashes.max(self.restarted) > update.crashes;
            }
        }
        let accumulates = matches!(self.object, Some(Object::Counter | Object::Set | Object::Bank));
        for part in parts.iter().filter(|part| part.is_update()) {
            let update = self.updates.entry(part.key.clone()).or_insert(self.now);
            if !accumulates && !part.appends() {
                *update = self.now;
            }
        }
        let is_register = matches!(self.object, None | Some(Object::Register | Object::KeyValue));
        for part in asked.iter().filter(|part| part.is_update() && is_register) {
            self.values.insert(part.key.clone(), part.written().cloned());
        }
    }
}
