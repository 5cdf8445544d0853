//! Decides whether a service has recovered after faults stop: a client's read and update succeed, no
//! client hangs, and each server that a client asks sends data back to it. A client that prints no
//! operations is judged by its packets.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::Span;
use splitbrain::engine::{AuditedStep, signed_reason};
use splitbrain::invariants::interrupt::abandon;
use splitbrain_process::Packet;

use super::keys::Keys;
use super::refusals::Refusals;
use crate::file::Progress;
use crate::nodes::{Nodes, Role};
use crate::operation::{Access, Operation, Type};
use crate::scenario::{Cluster, operation};

const ACCESSES: [Access; 2] = [Access::Read, Access::Update];

#[derive(Default)]
struct Host {
    is_running: bool,
    /// When it last printed an operation.
    heard: Option<Span>,
    /// When a server last sent data to it.
    answered: Option<Span>,
    /// Whether it has ended an operation that began after the cluster had settled.
    has_completed: bool,
    /// The open operation of each process, and its start.
    open: BTreeMap<String, (Span, Operation)>,
    /// The accesses that it has ever begun.
    used: BTreeSet<Access>,
    /// Those that began after the cluster had settled, and those of them that succeeded.
    attempted: BTreeSet<Access>,
    recovered: BTreeSet<Access>,
}

/// What a client and a server have exchanged since the cluster settled.
enum Exchange {
    /// The client has sent data or tried to connect, first and last at these times.
    Asked {
        first: Span,
        last: Span,
    },
    Answered,
}

/// Why a run has not shown progress. Hosts are indices.
enum Stall<'a> {
    StillRuns(usize),
    NoSuccess,
    Hangs { client: usize, since: Span, operation: &'a Operation },
    Silent(usize),
    Failing { name: &'a str, failures: i32 },
    Unavailable { key: &'a str, access: Access, failures: i32 },
    Unanswered { client: usize, server: usize, since: Span },
}

/// From when operations count as progress.
#[derive(Clone, Copy)]
pub(super) enum Settling {
    /// As soon as faults stop.
    None,
    /// `settle` after `duration`. Counting from an earlier end of the faults would hide bugs that
    /// take a while to appear.
    Full,
}

pub(super) struct Recovery {
    settling: Settling,
    cluster: Nodes,
    hosts: Vec<Host>,
    keys: Keys,
    /// The same for the names of operations.
    names: Keys,
    refusals: Refusals,
    /// By client and server.
    exchanges: BTreeMap<(usize, usize), Exchange>,
    /// The time from which operations count, once faults have stopped.
    settled: Option<Span>,
    /// When a read and an update had both succeeded.
    recovered: Option<Span>,
    /// The time, once faults have stopped.
    pub now: Span,
    pub has_ever_succeeded: bool,
    last_failure: Option<Operation>,
    pub was_server_reached: bool,
}

impl Recovery {
    pub fn new(cluster: &Nodes, settling: Settling) -> Recovery {
        Recovery {
            settling,
            cluster: cluster.clone(),
            hosts: cluster.nodes.iter().map(|_| Host::default()).collect(),
            keys: Keys::default(),
            names: Keys::default(),
            refusals: Refusals::default(),
            exchanges: BTreeMap::new(),
            settled: None,
            recovered: None,
            now: Span::ZERO,
            has_ever_succeeded: false,
            last_failure: None,
            was_server_reached: false,
        }
    }

    pub fn was_heard(&self, client: usize) -> bool {
        self.hosts[client].heard.is_some()
    }

    pub fn was_answered(&self, client: usize) -> bool {
        self.hosts[client].answered.is_some()
    }

    /// Returns whether a client has got an answer, and none prints operations.
    pub fn serves_without_operations(&self) -> bool {
        !self.has_operations() && self.hosts.iter().any(|host| host.answered.is_some())
    }

    fn has_operations(&self) -> bool {
        self.hosts.iter().any(|host| host.heard.is_some())
    }

    pub fn has_running_client(&self) -> bool {
        self.running_clients().next().is_some()
    }

    pub fn is_every_host_running(&self) -> bool {
        self.hosts.iter().all(|host| host.is_running)
    }

    fn is_client(&self, host: usize) -> bool {
        self.cluster.nodes[host].role == Role::Client
    }

    fn running_clients(&self) -> impl Iterator<Item = usize> {
        (0..self.hosts.len()).filter(|host| self.is_client(*host) && self.hosts[*host].is_running)
    }

    fn is_settled(&self, time: Span) -> bool {
        self.settled.is_some_and(|settled| time >= settled)
    }

    /// Observes a step, and returns whether the service has recovered.
    pub fn observe(&mut self, step: &AuditedStep<'_, Cluster>) -> bool {
        let (me, now) = (step.me.index(), step.run.now);
        if let (None, Some(healed)) = (self.settled, step.run.healed) {
            let after_faults = healed + self.cluster.checks.settle.0;
            self.settled = Some(match self.settling {
                Settling::None => healed,
                // A written plan may outlast `duration`.
                Settling::Full => after_faults.max(self.cluster.settled()),
            });
        }
        self.hosts[me].is_running = step.node.state.is_running();
        for operation in step.events.iter().filter_map(operation) {
            self.observe_operation(me, operation, now);
        }
        for (to, packet) in step.sends {
            self.observe_packet(me, to.index(), packet, now);
        }
        // What starts after the recovery does not delay the end of the run, once each client has
        // shown that it can still complete an operation.
        let is_untried = |client: usize| {
            let host = &self.hosts[client];
            !(host.has_completed
                || host.heard.is_none()
                || self.cluster.nodes[client].may_be_silent)
        };
        self.settled.is_some()
            && self.find_stall(self.recovered, Span::ZERO).is_none()
            && !self.running_clients().any(is_untried)
            && !self.recovered.is_some_and(|recovered| self.keys.is_in_doubt(recovered))
            // Unlike keys, the kinds of operation are few enough to wait for each.
            && self.names.have_all_recovered()
    }

    fn observe_operation(&mut self, client: usize, operation: &Operation, now: Span) {
        let settled = self.settled;
        let counts = |start| settled.is_some_and(|settled| start >= settled);
        let host = &mut self.hosts[client];
        host.heard = Some(now);
        let invocation = host.open.remove(&operation.process);
        host.has_completed |= invocation.as_ref().is_some_and(|(start, _)| counts(*start));
        if let Some((start, invocation)) = &invocation
            && !self.cluster.nodes[client].may_be_silent
            && self.cluster.checks.progress == Some(Progress::Operations)
        {
            self.record_outcome(invocation, Some(*start).filter(|start| counts(*start)), operation);
        }
        let host = &mut self.hosts[client];
        match (operation.kind, invocation) {
            (Type::Invoke, _) => {
                let accesses = operation.accesses();
                host.used.extend(&accesses);
                host.attempted.extend(accesses.iter().filter(|_| counts(now)));
                host.open.insert(operation.process.clone(), (now, operation.clone()));
            }
            (Type::Ok, invocation) => {
                (self.has_ever_succeeded, self.was_server_reached) = (true, true);
                if let Some((_, invocation)) = invocation.filter(|(start, _)| counts(*start)) {
                    // A transaction may list its reads only when it ends.
                    host.recovered.extend([invocation.accesses(), operation.accesses()].concat());
                    self.recovered = self.recovered.or(self.has_succeeded().then_some(now));
                }
            }
            (Type::Fail | Type::Info, _) => self.last_failure = Some(operation.clone()),
        }
    }

    /// Records the `end` of an operation, which has a `start` if it began after the cluster settled.
    fn record_outcome(&mut self, invocation: &Operation, start: Option<Span>, end: &Operation) {
        let (accesses, checks_answers) =
            (invocation.accesses(), self.cluster.checks.checks_answers());
        let (Some(&access), is_ok) = (accesses.last(), end.kind == Type::Ok) else { return };
        // An operation that both reads and updates, such as a cas, may be refused forever.
        let is_conditional = accesses == ACCESSES;
        let is_refusal = end.kind == Type::Fail && (is_conditional || checks_answers);
        self.names.record(&invocation.f, access, start, is_ok || is_refusal);
        if let Some(key) = invocation.key.as_ref().filter(|_| checks_answers && !is_conditional) {
            self.keys.record(key, access, start, is_ok);
        }
        if start.is_some() && checks_answers {
            self.refusals.record(invocation, end);
        }
    }

    /// Returns whether an operation that has worked is now always refused.
    pub fn keeps_refusing(&self) -> bool {
        self.last_failure.as_ref().is_some_and(|last| last.kind == Type::Fail)
            && self.names.is_in_doubt(self.now)
            && (self.recovered.is_none() || self.names.find_unavailable(Span::ZERO).is_some())
    }

    /// Returns whether a read and an update of one client have succeeded or, if each client has
    /// only one kind of operation, of any clients.
    fn has_succeeded(&self) -> bool {
        let has_both = |accesses: &BTreeSet<Access>| accesses.len() == ACCESSES.len();
        if self.running_clients().any(|client| has_both(&self.hosts[client].used)) {
            self.hosts.iter().any(|host| has_both(&host.recovered))
        } else if self.cluster.checks.checks_answers() {
            has_both(&self.union(|host| &host.recovered))
        } else {
            // An application's operations need not include one that is called a read.
            self.union(|host| &host.recovered) == self.union(|host| &host.used)
        }
    }

    fn union(&self, accesses: fn(&Host) -> &BTreeSet<Access>) -> BTreeSet<Access> {
        self.hosts.iter().flat_map(accesses).copied().collect()
    }

    fn observe_packet(&mut self, from: usize, to: usize, packet: &Packet<Nodes>, now: Span) {
        if self.is_client(from) == self.is_client(to) {
            return;
        }
        let is_data = !packet.payload().is_empty();
        self.was_server_reached |= self.is_client(to) && (is_data || packet.is_accept());
        if is_data && self.is_client(to) {
            self.hosts[to].answered = Some(now);
        }
        if !self.is_settled(now) {
            return;
        }
        if self.is_client(from) {
            let new = Exchange::Asked { first: now, last: now };
            if (is_data || packet.is_connect())
                && let Exchange::Asked { last, .. } =
                    self.exchanges.entry((from, to)).or_insert(new)
            {
                *last = now;
            }
        } else if is_data {
            self.exchanges.insert((to, from), Exchange::Answered);
            if !self.cluster.checks.checks_answers() && !self.has_operations() {
                self.recovered.get_or_insert(now);
            }
        }
    }

    /// Returns what keeps the run from having shown progress. It considers only operations and
    /// requests that began by the time `begun`, and servers that were last asked from `asked` on.
    fn find_stall(&self, begun: Option<Span>, asked: Span) -> Option<Stall<'_>> {
        if self.cluster.checks.progress == Some(Progress::Exit) {
            return self.running_clients().next().map(Stall::StillRuns);
        }
        let is_due = |start: Span| begun.is_none_or(|begun| start <= begun);
        let must_speak = |host: &usize| !self.cluster.nodes[*host].may_be_silent;
        for client in self.running_clients().filter(must_speak) {
            let host = &self.hosts[client];
            if let Some((since, operation)) = host.open.values().find(|(start, _)| is_due(*start)) {
                return Some(Stall::Hangs { client, since: *since, operation });
            } else if !host.heard.or(host.answered).is_some_and(|time| self.is_settled(time)) {
                return Some(Stall::Silent(client));
            }
        }
        // Refusals are judged only when time is up, because a later cas may match.
        let is_time_up = asked > Span::ZERO;
        if self.recovered.is_none() && !(is_time_up && self.refusals.are_justified()) {
            return Some(Stall::NoSuccess);
        }
        self.exchanges.iter().find_map(|(&(client, server), exchange)| {
            let Exchange::Asked { first, last } = *exchange else { return None };
            let has_left = self.cluster.nodes[server].may_exit && !self.hosts[server].is_running;
            let is_owed = is_due(first) && last >= asked && !has_left;
            (is_owed && must_speak(&server) && must_speak(&client)).then_some(Stall::Unanswered {
                client,
                server,
                since: first,
            })
        })
    }

    /// Returns why the service has not recovered when the run's time is up, if it has not.
    pub fn stall(&self) -> Option<String> {
        // Only what has had half of `recovery` is overdue. A server that nobody has asked in the
        // second half may have recovered unnoticed.
        let settled = self.settled.unwrap_or(self.cluster.settled());
        let half = self.cluster.checks.recovery.0 / 2;
        let overdue = Span::micros(self.now.as_micros().saturating_sub(half.as_micros()));
        let stall =
            self.find_stall(Some(overdue.max(settled + half)), settled + half).or_else(|| {
                if let Some((name, _, attempts)) = self.names.find_unavailable(settled + half) {
                    return Some(Stall::Failing { name, failures: attempts.failures });
                }
                let (key, access, attempts) = self.keys.find_unavailable(settled + half)?;
                Some(Stall::Unavailable { key, access, failures: attempts.failures })
            })?;
        let succeeded = self.union(|host| &host.recovered);
        if matches!(stall, Stall::NoSuccess)
            && succeeded.len() == 1
            && succeeded == self.union(|host| &host.attempted)
        {
            let kind = succeeded.first()?.plural();
            abandon(format!(
                "clients try only {kind} after {settled}; to check progress, they must keep both reading and updating"
            ));
        }
        let signature = match stall {
            Stall::StillRuns(_) => "still runs",
            Stall::NoSuccess => "no success",
            Stall::Hangs { .. } | Stall::Silent(_) => "hangs",
            Stall::Unanswered { .. } => "unanswered",
            Stall::Failing { .. } | Stall::Unavailable { .. } => "unavailable",
        };
        Some(signed_reason(&self.describe(&stall, settled), &signature))
    }

    fn describe(&self, stall: &Stall<'_>, settled: Span) -> String {
        let name = |host: usize| &self.cluster.nodes[host].name;
        let remedy = "if that is intended, set may_be_silent = true";
        match *stall {
            Stall::StillRuns(client) => format!("{} does not exit after faults stop", name(client)),
            Stall::NoSuccess => {
                let succeeded = self.union(|host| &host.recovered);
                let missing = match ACCESSES.map(|access| succeeded.contains(&access)) {
                    _ if !self.has_ever_succeeded => "no operation ever succeeds".to_string(),
                    [false, false] => format!("no operation succeeds after {settled}"),
                    [true, false] => format!("no update succeeds after {settled}"),
                    [false, true] => format!("no read succeeds after {settled}"),
                    [true, true] => format!("no client can both read and update after {settled}"),
                };
                let last = self
                    .last_failure
                    .as_ref()
                    .map(|last| format!("; the last failure is `{last:?}`"));
                format!("{missing}, although faults have stopped{}", last.unwrap_or_default())
            }
            Stall::Hangs { client, since, operation } => format!(
                "{} hangs: its `{operation:?}` at {since} never ends, although faults have stopped",
                name(client)
            ),
            Stall::Failing { name, failures } => format!(
                "`{name}` fails all {failures} times after {settled}, although faults have stopped and it worked before"
            ),
            Stall::Unavailable { key, access, failures } => format!(
                "all {failures} {} of the key {key} fail after {settled}, although faults have stopped and it worked before",
                access.plural()
            ),
            Stall::Silent(client) => {
                let what = match self.hosts[client] {
                    Host { heard: Some(time), .. } => format!("prints no operation after {time}"),
                    Host { answered: Some(time), .. } => format!("gets no answer after {time}"),
                    _ => "prints no operation and gets no answer".to_string(),
                };
                format!("{} hangs: it {what}; {remedy}", name(client))
            }
            Stall::Unanswered { client, server, since } => format!(
                "{} never answers {}, which keeps asking from {since} on, although faults have \
                 stopped; {remedy}",
                name(server),
                name(client)
            ),
        }
    }
}
