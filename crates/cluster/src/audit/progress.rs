//! Decides whether a service has recovered after faults stop: a client's read and update succeed, no
//! client hangs, and each server that a client asks sends data back to it. A client that prints no
//! operations is judged by its packets.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::Span;

use super::activity::{Activity, Host};
use super::availability::{Availability, UNAVAILABLE};
use super::free_keys::FreeKeys;
use super::heuristics::refusals::Refusals;
use super::heuristics::requests::Requests;
use super::obligations::Obligations;
use super::step::Step;
use super::{Cause, Rules, Stall};
use crate::file::Progress;
use crate::nodes::Nodes;
use crate::operation::{Access, Type};

pub(super) const STOPPED: &str = "although faults have stopped";
pub(super) const REMEDY: &str = "if that is intended, set may_be_silent = true";

/// The number of grants after which a run no longer waits for clients to try the other keys.
const ENOUGH_GRANTS: i32 = 4;

fn has_both(accesses: &BTreeSet<Access>) -> bool {
    accesses.len() == 2
}

fn union(clients: &BTreeMap<usize, BTreeSet<Access>>) -> BTreeSet<Access> {
    clients.values().flatten().copied().collect()
}

/// The operations and requests that have begun since the cluster settled.
#[derive(Default)]
pub(super) struct Recovery {
    /// That time, once faults have stopped.
    pub settled: Option<Span>,
    attempted: BTreeMap<usize, BTreeSet<Access>>,
    /// The clients that have ended an operation, each with its successful accesses.
    succeeded: BTreeMap<usize, BTreeSet<Access>>,
    availability: Availability,
    refusals: Refusals,
    /// `None` in the runs that earlier releases have saved.
    free_keys: Option<FreeKeys>,
    /// The conditional updates of free keys, for which a refusal is a failure.
    grants: Availability,
    /// When `ENOUGH_GRANTS` of those had succeeded.
    granted: Option<Span>,
    /// `None` if operations are not awaited, and in the runs that earlier releases have saved.
    obligations: Option<Obligations>,
    requests: Requests,
    /// When a read and an update had both succeeded.
    recovered: Option<Span>,
}

impl Recovery {
    pub fn new(cluster: &Nodes, rules: Rules) -> Recovery {
        let has_obligations = rules.requires_declarations && cluster.checks.awaits_operations();
        let obligations = has_obligations.then(|| Obligations::new(cluster));
        let free_keys = rules.tracks_free_keys.then(FreeKeys::default);
        Recovery { obligations, free_keys, ..Recovery::default() }
    }

    pub fn unmet_obligation(&self, cluster: &Nodes, activity: &Activity) -> Option<Stall> {
        self.obligations.as_ref()?.stall(cluster, activity.have_clients_ended(cluster))
    }

    fn is_settled(&self, time: Span) -> bool {
        self.settled.is_some_and(|settled| time >= settled)
    }

    /// Records a step, and returns whether the service has recovered.
    pub fn record(&mut self, cluster: &Nodes, activity: &Activity, step: &Step<'_>) -> bool {
        let (me, now, is_settled) = (step.host, step.now, self.is_settled(step.now));
        let checks_answers = cluster.checks.checks_answers();
        for (operation, invocation) in &activity.operations {
            let Some((start, invocation)) = invocation else {
                let accesses = operation.accesses().into_iter().filter(|_| is_settled);
                self.attempted.entry(me).or_default().extend(accesses);
                continue;
            };
            let start = Some(start.time).filter(|start| self.is_settled(*start));
            if let Some(obligations) = &mut self.obligations {
                obligations.record(cluster, me, [invocation, operation], start.is_some());
            }
            let is_free =
                self.free_keys.as_mut().is_some_and(|keys| keys.record(invocation, operation));
            let may_fail = cluster.checks.may_fail.contains(&invocation.f);
            if !cluster.nodes[me].may_be_silent && !may_fail && cluster.checks.awaits_operations() {
                let is_wrong = start.is_some()
                    && checks_answers
                    && self.refusals.record(invocation, operation);
                self.availability.record(invocation, start, operation.works() && !is_wrong);
                if is_free {
                    // A crash may have leaked a lock before its first grant was reported.
                    if start.is_some() {
                        self.grants.expect(invocation);
                    }
                    self.grants.record(invocation, start, operation.kind == Type::Ok);
                    self.granted =
                        self.granted.or((self.grants.successes() >= ENOUGH_GRANTS).then_some(now));
                }
            }
            let succeeded = start.map(|_| self.succeeded.entry(me).or_default());
            let is_ok = operation.kind == Type::Ok;
            if let Some(succeeded) = succeeded.filter(|_| is_ok || may_fail) {
                // A transaction may list its reads only when it ends.
                let mut accesses = [invocation.accesses(), operation.accesses()].concat();
                // What may fail does not stand for the client's other operations.
                accesses.retain(|access| is_ok || !activity.hosts[me].required.contains(access));
                succeeded.extend(accesses);
                self.recovered = self.recovered.or(self.suffices(cluster, activity).then_some(now));
            }
        }
        if is_settled && self.requests.record(cluster, step) {
            let suffices = !checks_answers && !activity.has_operations();
            self.recovered = self.recovered.or(suffices.then_some(now));
        }
        // What starts after the recovery does not delay the end of the run, once each client has
        // shown that it can still complete an operation.
        let prints = |id: &usize| activity.hosts[*id].heard.is_some();
        let is_done = |id| self.succeeded.contains_key(&id) || cluster.nodes[id].may_be_silent;
        self.settled.is_some()
            && activity.running_clients(cluster).filter(prints).all(is_done)
            && self.obligations.as_ref().is_none_or(Obligations::are_met)
            // Unlike keys, the kinds of operation are few enough to wait for each.
            && self.availability.pending_kinds().next().is_none()
            && self.find_stall(cluster, activity, self.recovered, None).is_none()
            && !self.recovered.is_some_and(|recovered| self.availability.is_in_doubt(recovered))
            && !self.awaits_grants(now)
    }

    /// Returns whether a free key has yet to be granted again. Clients may never return to a key, so
    /// it counts only if they try it before a few grants of others.
    fn awaits_grants(&self, now: Span) -> bool {
        self.grants.is_in_doubt(self.granted.unwrap_or(now))
            || self.granted.is_none() && self.grants.has_untried()
    }

    /// Returns whether an operation that has worked is now always refused.
    pub fn keeps_refusing(&self, activity: &Activity) -> bool {
        activity.last_failure.as_ref().is_some_and(|last| last.kind == Type::Fail)
            && (self.recovered.is_none()
                && self.availability.pending_kinds().any(|(_, was_tried)| was_tried)
                || self.find_unavailable(Span::ZERO, UNAVAILABLE).is_some())
    }

    /// Describes a kind of operation or a key that [keeps failing](Availability::find_failing).
    pub fn find_failing(&self, asked: Span, chance: f64) -> Option<String> {
        self.find_unavailable(asked, chance).or_else(|| self.find_refused(asked, chance))
    }

    fn find_refused(&self, asked: Span, chance: f64) -> Option<String> {
        let what = self.grants.find_failing(asked, chance)?;
        Some(format!("{what} after {}, {STOPPED} and the history shows no conflict", self.settled?))
    }

    fn find_unavailable(&self, asked: Span, chance: f64) -> Option<String> {
        let what = self.availability.find_failing(asked, chance)?;
        Some(format!("{what} after {}, {STOPPED} and it worked before", self.settled?))
    }

    /// Describes a client's process that has stopped after a failure, and whose work no other does.
    pub fn find_stopped(&self, cluster: &Nodes, activity: &Activity) -> Option<String> {
        let mut failures =
            activity.running_clients(cluster).flat_map(|id| &activity.hosts[id].failed);
        let is_abandoned = |f| self.availability.pending_kinds().any(|it| it == (f, false));
        let (process, f) = failures.find(|(_, f)| is_abandoned(f))?;
        Some(format!(
            "{process} may hang: it prints nothing after a failed `{f}`, and no client tries that \
             again; {REMEDY}"
        ))
    }

    /// Returns whether a read and an update of one client have succeeded or, if each client has
    /// only one kind of operation, of any clients.
    fn suffices(&self, cluster: &Nodes, activity: &Activity) -> bool {
        let all = union(&self.succeeded);
        if activity.running_clients(cluster).any(|client| has_both(&activity.hosts[client].used)) {
            self.succeeded.values().any(has_both)
        } else if cluster.checks.checks_answers() {
            has_both(&all)
        } else {
            // An application's operations need not include one that is called a read, and a final
            // check stands in for clients that have finished.
            let is_exempt = |id| cluster.checks.progress.is_none() && !activity.is_running(id);
            activity
                .hosts
                .iter()
                .enumerate()
                .all(|(id, it)| is_exempt(id) || it.used.is_subset(&all))
        }
    }

    /// Returns what keeps the run from having shown progress. It considers only what began by the
    /// time `begun`. When time is up, it considers only servers that were still asked from `late` on.
    fn find_stall(
        &self,
        cluster: &Nodes,
        activity: &Activity,
        begun: Option<Span>,
        late: Option<Span>,
    ) -> Option<Stall> {
        let name = |host: usize| &cluster.nodes[host].name;
        if cluster.checks.progress == Some(Progress::Exit) {
            let client = name(activity.running_clients(cluster).next()?);
            return Some((Cause::StillRuns, format!("{client} does not exit after faults stop")));
        }
        let is_due = |start: Span| begun.is_none_or(|begun| start <= begun);
        let must_speak = |host: &usize| !cluster.nodes[*host].may_be_silent;
        for client in activity.running_clients(cluster).filter(must_speak) {
            let Host { open, heard, answered, .. } = &activity.hosts[client];
            let mut open = open.values().map(|(start, operation)| (start.time, operation));
            let what = match (open.find(|(start, _)| is_due(*start)), heard, answered) {
                (Some((at, open)), ..) => format!("its `{open:?}` at {at} never ends, {STOPPED}"),
                _ if heard.or(*answered).is_some_and(|time| self.is_settled(time)) => continue,
                (_, Some(time), _) => format!("it prints no operation after {time}; {REMEDY}"),
                (_, _, Some(time)) => format!("it gets no answer after {time}; {REMEDY}"),
                _ => format!("it prints no operation and gets no answer; {REMEDY}"),
            };
            return Some((Cause::Hangs, format!("{} hangs: {what}", name(client))));
        }
        // These are judged only when time is up, because a client may yet try something else.
        let are_roles_split =
            has_both(&union(&self.succeeded)) && !self.attempted.values().any(has_both);
        let is_excused = are_roles_split || self.refusals.are_justified == Some(true);
        if self.recovered.is_none() && !(late.is_some() && is_excused) {
            return Some(self.lack_of_success(activity, self.settled.unwrap_or(cluster.settled())));
        }
        let is_overdue = |first, last| is_due(first) && Some(last) >= late;
        self.requests.find_unanswered(cluster, activity, is_overdue)
    }

    fn lack_of_success(&self, activity: &Activity, settled: Span) -> Stall {
        let succeeded = union(&self.succeeded);
        let missing = match Vec::from_iter(&succeeded)[..] {
            _ if !activity.has_succeeded => "no operation ever succeeds".to_string(),
            [] => format!("no operation succeeds after {settled}"),
            [only] if succeeded == union(&self.attempted) => {
                let advice = "to check progress, they must keep both reading and updating";
                let text = format!("clients try only {} after {settled}; {advice}", only.plural());
                return (Cause::Undecided, text);
            }
            [Access::Read] => format!("no update succeeds after {settled}"),
            [Access::Update] => format!("no read succeeds after {settled}"),
            _ => format!("no client can both read and update after {settled}"),
        };
        let last =
            activity.last_failure.as_ref().map(|it| format!("; the last failure is `{it:?}`"));
        (Cause::NoSuccess, format!("{missing}, {STOPPED}{}", last.unwrap_or_default()))
    }

    /// Returns when half of `recovery` is over. What nobody asks for later may recover unnoticed.
    pub fn late(&self, cluster: &Nodes) -> Span {
        self.settled.unwrap_or(cluster.settled()) + cluster.checks.recovery.0 / 2
    }

    /// Returns why the service has not recovered when the run's time is up, if it has not.
    pub fn stall(&self, cluster: &Nodes, activity: &Activity) -> Option<Stall> {
        let late = self.late(cluster);
        // Only what has had half of `recovery` is overdue.
        let begun = activity.now.time.saturating_sub(cluster.checks.recovery.0 / 2).max(late);
        self.find_stall(cluster, activity, Some(begun), Some(late))
            .or_else(|| Some((Cause::Unavailable, self.find_unavailable(late, UNAVAILABLE)?)))
            .or_else(|| {
                // Something that the history does not show may hold the key.
                let advice = "; if that is intended, list the operation in `may_fail` in [checks]";
                Some((Cause::Undecided, self.find_refused(late, UNAVAILABLE)? + advice))
            })
    }
}
