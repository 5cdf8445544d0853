//! Decides whether each node is healthy after the faults, and finds crash loops: restarts without
//! useful work between them.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use splitbrain::Span;
use splitbrain_process::Output;
use splitbrain_process::executable::LogTail;
use splitbrain_process::supervision::{Health, Restart};

use super::step::{Process, Status, Step};
use super::{Cause, Stall};
use crate::assertion::Outcome;
use crate::nodes::{Event, Node, Nodes};
use crate::operation::Type;
use crate::scenario::operation;

/// The number of exits in a row without work that make a crash loop.
pub(super) const LOOP_LENGTH: u32 = 3;
/// The time in which a process connects and logs in, which is no work.
const HANDSHAKE: Span = Span::millis(1_000);

/// What the latest process of a host has done.
#[derive(Default)]
struct Life {
    started: Option<Span>,
    first_message: Option<Span>,
    has_asserted: bool,
    /// Whether it has served a client, or sent something new after its handshake.
    has_worked: bool,
    log: LogTail,
}

#[derive(Default)]
struct Host {
    status: Status,
    was_healthy: bool,
    life: Life,
    /// The hashes of the messages with which its processes have begun.
    messages: BTreeSet<u64>,
    /// Whether it has restarted and not worked since.
    owes_work: bool,
    /// The uptimes of the processes in a row that have exited without work since faults stopped.
    uptimes: Vec<Span>,
    crash_loop: Option<Stall>,
    /// For a client that prints operations, the hosts that have answered since the last one ended.
    responders: Option<BTreeSet<usize>>,
}

impl Host {
    /// Returns whether it has exited without work, and has not stayed up for much longer since.
    fn may_be_looping(&self, now: Span) -> bool {
        let Some(longest) = self.uptimes.iter().max() else { return false };
        self.life.started.is_none_or(|start| now < start + HANDSHAKE.max(*longest) * 2)
    }

    fn record_activity(&mut self, step: &Step<'_>) {
        let life = &mut self.life;
        for (_, data) in step.sends.iter().filter(|(_, data)| !data.is_empty()) {
            let is_late = step.now >= *life.first_message.get_or_insert(step.now) + HANDSHAKE;
            let hash = || BuildHasherDefault::<DefaultHasher>::new().hash_one(data);
            life.has_worked = life.has_worked || self.messages.insert(hash()) && is_late;
        }
        for event in step.events {
            match event {
                Output::Log(line) => life.log.push(step.now, line),
                Output::Event(Event::Assertion(it)) => {
                    life.has_asserted |= it.outcome == Outcome::Holds
                }
                Output::Event(_) => {}
            }
        }
        if life.has_worked || step.status.process == Process::Ended {
            (self.owes_work, self.uptimes) = (false, Vec::new());
        }
    }

    fn record_exit(&mut self, cluster: &Nodes, step: &Step<'_>, has_clients: bool) {
        let (Step { now, status, .. }, life) = (step, &self.life);
        let Node { name, may_exit, .. } = &cluster.nodes[step.host];
        let uptime = Span::micros(now.as_micros() - life.started.unwrap_or(*now).as_micros());
        let was_active = life.first_message.is_some() || life.has_asserted;
        let is_recycled = status.failure.is_none() && (was_active || *may_exit);
        // Once the clients are stopped, a node may have nothing to do.
        self.owes_work =
            !(life.has_worked || is_recycled || !has_clients && uptime >= HANDSHAKE * 2);
        if !self.owes_work {
            return self.uptimes.clear();
        }
        self.uptimes.push(uptime);
        let (end, key) = if status.failure.is_some() {
            ("fail", "may_be_silent")
        } else {
            ("exit without any work", "may_exit")
        };
        let cause = life.log.cause(*now).map(|line| format!(" ({line})")).unwrap_or_default();
        let text = format!(
            "{name} is in a crash loop: {} starts in a row {end}{cause}, although faults have stopped; \
             if that is intended, set {key} = true",
            self.uptimes.len()
        );
        let names = Vec::from_iter(cluster.nodes.iter().map(|node| &node.name));
        let signature = (status.failure, life.log.signature(*now, &names));
        self.crash_loop = Some((Cause::CrashLoop(signature), text));
    }
}

pub(super) struct Hosts(Vec<Host>);

impl Hosts {
    pub fn new(cluster: &Nodes) -> Hosts {
        Hosts(cluster.nodes.iter().map(|_| Host::default()).collect())
    }

    /// An answer to a client is work, unless the client reports that its operation has failed.
    fn record_answers(&mut self, cluster: &Nodes, step: &Step<'_>) {
        for (to, _) in
            step.sends.iter().filter(|(to, data)| cluster.is_client(*to) && !data.is_empty())
        {
            match &mut self.0[*to].responders {
                Some(responders) => responders.extend([step.host]),
                None => self.0[step.host].life.has_worked = true,
            }
        }
        for operation in step.events.iter().filter_map(operation) {
            let responders = self.0[step.host].responders.get_or_insert_default();
            match operation.kind {
                Type::Invoke => {}
                Type::Fail | Type::Info => responders.clear(),
                Type::Ok => {
                    for responder in std::mem::take(responders) {
                        let host = &mut self.0[responder];
                        // The process that answered may have exited since.
                        host.life.has_worked |= host.life.first_message.is_some();
                        host.owes_work &= host.status.process == Process::Crashed;
                        host.uptimes.clear();
                    }
                }
            }
        }
    }

    pub fn record(&mut self, cluster: &Nodes, step: &Step<'_>, has_clients: bool) {
        self.record_answers(cluster, step);
        let (host, node, new) = (&mut self.0[step.host], &cluster.nodes[step.host], &step.status);
        let old = std::mem::replace(&mut host.status, new.clone());
        host.was_healthy |= new.health == Health::Healthy;
        if node.lifecycle.restart == Restart::No || node.may_be_silent {
            return;
        }
        host.record_activity(step);
        let has_exited = new.restarts > old.restarts && old.process != Process::Crashed;
        if has_exited && step.healed.is_some() {
            host.record_exit(cluster, step, has_clients);
        } else {
            host.owes_work |= has_exited || new.process == Process::Crashed;
        }
        if new.process == Process::Running {
            host.life.started.get_or_insert(step.now);
        } else {
            host.life = Life::default();
        }
    }

    pub fn have_clients_ended(&self, cluster: &Nodes) -> bool {
        let mut hosts = self.0.iter().enumerate();
        hosts.all(|(id, host)| !cluster.is_client(id) || host.status.process == Process::Ended)
    }

    /// Returns whether a restarted node has yet to work, so that it may be in a slow crash loop.
    pub fn await_work(&self) -> bool {
        self.0.iter().any(|host| host.owes_work)
    }

    pub fn may_be_looping(&self, now: Span) -> bool {
        self.0.iter().any(|host| host.may_be_looping(now))
    }

    pub fn crash_loop(&self, now: Span) -> Option<Stall> {
        let mut hosts = self.0.iter().filter(|host| host.uptimes.len() >= LOOP_LENGTH as usize);
        hosts.find(|host| host.may_be_looping(now))?.crash_loop.clone()
    }

    /// Returns the nodes that have a healthcheck, and have not exited for good.
    fn checked<'a>(&'a self, cluster: &'a Nodes) -> impl Iterator<Item = (&'a Node, &'a Host)> {
        cluster.nodes.iter().zip(&self.0).filter(|(node, host)| {
            node.lifecycle.healthcheck.is_some() && host.status.process != Process::Ended
        })
    }

    pub fn are_healthy(&self, cluster: &Nodes) -> bool {
        self.checked(cluster).all(|(_, host)| host.status.health == Health::Healthy)
    }

    pub fn unhealthy(&self, cluster: &Nodes) -> Option<Stall> {
        let (Node { name, .. }, host) =
            self.checked(cluster).find(|(_, host)| !host.was_healthy)?;
        let mut text = format!("{name} does not become healthy, although faults have stopped");
        if let Health::Pending(Some(probe)) = &host.status.health {
            text += &format!("; its last healthcheck {probe}");
        }
        Some((Cause::Unhealthy, text))
    }
}
