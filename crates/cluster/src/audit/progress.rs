//! Decides whether a service has recovered after faults stop: a client's read and update succeed, no
//! client hangs, and each server that a client asks sends data back to it. A client that prints no
//! operations is judged by its packets.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::Span;

use super::keys::Keys;
use super::refusals::Refusals;
use super::step::{Process, Step};
use super::{Cause, Stall};
use crate::file::Progress;
use crate::nodes::Nodes;
use crate::operation::{Access, Operation, Type};
use crate::scenario::operation;

const STOPPED: &str = "although faults have stopped";
const REMEDY: &str = "if that is intended, set may_be_silent = true";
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
    /// When each client first and last asked each server once settled, or `None` after an answer.
    requests: BTreeMap<(usize, usize), Option<(Span, Span)>>,
    /// The time from which operations count, once faults have stopped.
    settled: Option<Span>,
    /// When a read and an update had both succeeded.
    recovered: Option<Span>,
    /// The time, once faults have stopped.
    pub now: Span,
    has_ever_succeeded: bool,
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
            requests: BTreeMap::new(),
            settled: None,
            recovered: None,
            now: Span::ZERO,
            has_ever_succeeded: false,
            last_failure: None,
            was_server_reached: false,
        }
    }

    /// Returns whether a client has printed an operation, or has got a reply that may stand for one.
    pub fn was_heard(&self, client: usize, accepts_replies: bool) -> bool {
        self.hosts[client].heard.is_some()
            || accepts_replies && self.hosts[client].answered.is_some()
    }

    /// Returns whether an operation has succeeded, or a reply stands for one because there are none.
    pub fn has_served(&self, accepts_replies: bool) -> bool {
        let has_reply = self.hosts.iter().any(|host| host.answered.is_some());
        self.has_ever_succeeded || accepts_replies && has_reply && !self.has_operations()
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

    fn running_clients(&self) -> impl Iterator<Item = usize> {
        (0..self.hosts.len())
            .filter(|host| self.cluster.is_client(*host) && self.hosts[*host].is_running)
    }

    fn is_settled(&self, time: Span) -> bool {
        self.settled.is_some_and(|settled| time >= settled)
    }

    /// Records a step, and returns whether the service has recovered.
    pub fn record(&mut self, step: &Step<'_>) -> bool {
        let (me, now) = (step.host, step.now);
        if let (None, Some(healed)) = (self.settled, step.healed) {
            let after_faults = healed + self.cluster.checks.settle.0;
            self.settled = Some(match self.settling {
                Settling::None => healed,
                // A written plan may outlast `duration`.
                Settling::Full => after_faults.max(self.cluster.settled()),
            });
        }
        self.hosts[me].is_running = step.status.process == Process::Running;
        for operation in step.events.iter().filter_map(operation) {
            self.record_operation(me, operation, now);
        }
        for (to, data) in &step.sends {
            self.record_packet(me, *to, !data.is_empty(), now);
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
            && !self.running_clients().any(is_untried)
            && !self.recovered.is_some_and(|recovered| self.keys.is_in_doubt(recovered))
            // Unlike keys, the kinds of operation are few enough to wait for each.
            && self.names.have_all_recovered()
            && self.find_stall(self.recovered, None).is_none()
    }

    fn record_operation(&mut self, client: usize, operation: &Operation, now: Span) {
        let settled = self.settled;
        let counts = |start| settled.is_some_and(|settled| start >= settled);
        let host = &mut self.hosts[client];
        host.heard = Some(now);
        let invocation = host.open.remove(&operation.process);
        host.has_completed |= invocation.as_ref().is_some_and(|(start, _)| counts(*start));
        if let Some((start, invocation)) = &invocation
            && !self.cluster.nodes[client].may_be_silent
            && self.cluster.checks.awaits_operations()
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
        if let Some(key) = invocation.key.as_ref().filter(|_| !is_conditional) {
            self.keys.record(key, access, start, is_ok);
        }
        if start.is_some() && checks_answers {
            self.refusals.record(invocation, end);
        }
    }

    /// Returns whether an operation that has worked is now always refused.
    pub fn keeps_refusing(&self) -> bool {
        self.last_failure.as_ref().is_some_and(|last| last.kind == Type::Fail)
            && (self.recovered.is_none() && self.names.is_in_doubt(self.now)
                || [&self.names, &self.keys]
                    .iter()
                    .any(|it| it.find_unavailable(Span::ZERO).is_some()))
    }

    /// Returns whether a key or a kind of operation keeps failing, but too slowly for a verdict yet.
    pub fn has_suspect(&self) -> bool {
        self.names.has_suspect(self.overdue()) || self.keys.has_suspect(self.overdue())
    }

    /// Returns the time that is half of `recovery` ago.
    fn overdue(&self) -> Span {
        Span::micros(
            self.now.as_micros().saturating_sub(self.cluster.checks.recovery.0.as_micros() / 2),
        )
    }

    /// Returns whether a read and an update of one client have succeeded or, if each client has
    /// only one kind of operation, of any clients.
    fn has_succeeded(&self) -> bool {
        let has_both = |accesses: &BTreeSet<Access>| accesses.len() == ACCESSES.len();
        if self.running_clients().any(|client| has_both(&self.hosts[client].used)) {
            self.hosts.iter().any(|host| has_both(&host.recovered))
        } else if self.cluster.checks.checks_answers() {
            has_both(&self.union(|host| &host.recovered))
        } else if self.cluster.checks.progress.is_none() {
            // The final check stands in for clients that have finished.
            let recovered = self.union(|host| &host.recovered);
            self.running_clients().all(|client| self.hosts[client].used.is_subset(&recovered))
        } else {
            // An application's operations need not include one that is called a read.
            self.union(|host| &host.recovered) == self.union(|host| &host.used)
        }
    }

    fn union(&self, accesses: fn(&Host) -> &BTreeSet<Access>) -> BTreeSet<Access> {
        self.hosts.iter().flat_map(accesses).copied().collect()
    }

    fn record_packet(&mut self, from: usize, to: usize, is_data: bool, now: Span) {
        let is_settled = self.is_settled(now);
        match [from, to].map(|host| self.cluster.is_client(host)) {
            [true, false] if is_settled => {
                let asked = self.requests.entry((from, to)).or_insert(Some((now, now)));
                *asked = asked.map(|(first, _)| (first, now));
            }
            [false, true] if is_data => {
                (self.was_server_reached, self.hosts[to].answered) = (true, Some(now));
                self.requests.extend(is_settled.then_some(((to, from), None)));
                if is_settled && !self.cluster.checks.checks_answers() && !self.has_operations() {
                    self.recovered.get_or_insert(now);
                }
            }
            [is_request, is_reply] => self.was_server_reached |= is_reply && !is_request,
        }
    }

    /// Returns what keeps the run from having shown progress. It considers only what began by the
    /// time `begun`. When time is up, it considers only servers that were still asked from `late` on.
    fn find_stall(&self, begun: Option<Span>, late: Option<Span>) -> Option<Stall> {
        let name = |host: usize| &self.cluster.nodes[host].name;
        if self.cluster.checks.progress == Some(Progress::Exit) {
            let client = name(self.running_clients().next()?);
            return Some((Cause::StillRuns, format!("{client} does not exit after faults stop")));
        }
        let is_due = |start: Span| begun.is_none_or(|begun| start <= begun);
        let must_speak = |host: &usize| !self.cluster.nodes[*host].may_be_silent;
        for client in self.running_clients().filter(must_speak) {
            let Host { open, heard, answered, .. } = &self.hosts[client];
            let what = match (open.values().find(|(start, _)| is_due(*start)), heard, answered) {
                (Some((at, open)), ..) => format!("its `{open:?}` at {at} never ends, {STOPPED}"),
                _ if heard.or(*answered).is_some_and(|time| self.is_settled(time)) => continue,
                (_, Some(time), _) => format!("it prints no operation after {time}; {REMEDY}"),
                (_, _, Some(time)) => format!("it gets no answer after {time}; {REMEDY}"),
                _ => format!("it prints no operation and gets no answer; {REMEDY}"),
            };
            return Some((Cause::Hangs, format!("{} hangs: {what}", name(client))));
        }
        // Refusals are judged only when time is up, because a later cas may match.
        if self.recovered.is_none() && !(late.is_some() && self.refusals.are_justified()) {
            return Some(self.lack_of_success());
        }
        self.requests.iter().find_map(|(&(client, server), asked)| {
            let (first, _) = asked.filter(|(first, last)| is_due(*first) && Some(*last) >= late)?;
            let has_left = self.cluster.nodes[server].may_exit && !self.hosts[server].is_running;
            let is_owed = !has_left && must_speak(&server) && must_speak(&client);
            let (client, server) = is_owed.then(|| (name(client), name(server)))?;
            let text =
                format!("{server} never answers {client}, which keeps asking from {first} on");
            Some((Cause::Unanswered, format!("{text}, {STOPPED}; {REMEDY}")))
        })
    }

    fn lack_of_success(&self) -> Stall {
        let settled = self.settled.unwrap_or(self.cluster.settled());
        let succeeded = self.union(|host| &host.recovered);
        let missing = match Vec::from_iter(&succeeded)[..] {
            _ if !self.has_ever_succeeded => "no operation ever succeeds".to_string(),
            [] => format!("no operation succeeds after {settled}"),
            [only] if succeeded == self.union(|host| &host.attempted) => {
                let advice = "to check progress, they must keep both reading and updating";
                let text = format!("clients try only {} after {settled}; {advice}", only.plural());
                return (Cause::Undecided, text);
            }
            [Access::Read] => format!("no update succeeds after {settled}"),
            [Access::Update] => format!("no read succeeds after {settled}"),
            _ => format!("no client can both read and update after {settled}"),
        };
        let last = self.last_failure.as_ref().map(|it| format!("; the last failure is `{it:?}`"));
        (Cause::NoSuccess, format!("{missing}, {STOPPED}{}", last.unwrap_or_default()))
    }

    /// Returns why the service has not recovered when the run's time is up, if it has not.
    pub fn stall(&self) -> Option<Stall> {
        // Only what has had half of `recovery` is overdue. A server that nobody has asked in the
        // second half may have recovered unnoticed.
        let settled = self.settled.unwrap_or(self.cluster.settled());
        let half = self.cluster.checks.recovery.0 / 2;
        self.find_stall(Some(self.overdue().max(settled + half)), Some(settled + half)).or_else(
            || {
                let what = if let Some((name, _, it)) = self.names.find_unavailable(settled + half)
                {
                    format!("`{name}` fails all {} times", it.failures)
                } else {
                    let (key, access, it) = self.keys.find_unavailable(settled + half)?;
                    format!("all {} {} of the key {key} fail", it.failures, access.plural())
                };
                let text = format!("{what} after {settled}, {STOPPED} and it worked before");
                Some((Cause::Unavailable, text))
            },
        )
    }
}
