//! Samples the faults of a failover run: a few outages, one at a time, that outlast real timeouts.
//!
//! The timeouts of a program are unknown, and often much longer than the fault phase of other runs.
//! So an outage hits the server that has just acknowledged an update, and lasts until updates succeed
//! without that server. All times here are fractions of the longest fault.

use std::collections::BTreeMap;

use rand_chacha::ChaCha8Rng;

use crate::protocol::pacing::StepSummary;
use crate::protocol::{NodeId, Span};
use crate::simulate::RunKey;
use crate::simulate::plan::row::PacedFaults;
use crate::simulate::plan::sampled::SampledRun;
use crate::simulate::plan::strategy::{PlanStrategy, pick, whole_millis};
use crate::simulate::plan::table::FAILOVER;
use crate::simulate::plan::{Fault, Plan, TimedFault, nemesis};
use crate::system::untyped::AnyScenario;
use crate::util::random::{Purpose, below, between};

const MAX_OUTAGES: usize = 4;

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    /// The server is cut off, acknowledges updates that no other server gets, and crashes.
    CutThenCrash,
    /// The server is cut off from other servers, but not from clients.
    Cut,
    /// The server and some of the clients are cut off from all other hosts.
    Split,
    Pause,
    Crash,
    /// A client that may hold a lease is paused.
    PauseClient,
}

/// The first outages of consecutive failover runs. Later ones are sampled from the same list.
const ROTATION: [Kind; 7] = {
    use Kind::*;
    [CutThenCrash, Split, Pause, CutThenCrash, Cut, PauseClient, Crash]
};

enum State {
    /// The next outage may begin from this time on.
    Resting(Span),
    Active(Outage),
}

struct Outage {
    target: NodeId,
    start: Span,
    end: Span,
    /// The index of its first fault. All later faults belong to it too.
    first_fault: usize,
    /// The number of updates that the target may acknowledge before it crashes, if it will.
    crashes_after: Option<u64>,
    /// Whether it ends soon after an update has succeeded without the target.
    awaits_reaction: bool,
}

/// The source of a failover run's faults.
pub(in crate::simulate) struct Failover<'a> {
    strategy: &'a PlanStrategy,
    stream: ChaCha8Rng,
    servers: Vec<NodeId>,
    longest: Span,
    /// The outages that are left, with the next one last.
    kinds: Vec<Kind>,
    /// The time after which only a first outage begins.
    horizon: Span,
    /// The server that has last sent data to each client.
    responders: BTreeMap<NodeId, NodeId>,
    state: State,
}

/// Returns whether the scenario asks for failover runs, and allows one of their faults.
pub(super) fn applies(scenario: &AnyScenario, strategy: &PlanStrategy) -> bool {
    let kinds = strategy.kinds;
    nemesis::applies(scenario, strategy)
        && strategy.longest_fault.is_some()
        && (kinds.partitions || kinds.pauses || !strategy.crash_choices().is_empty())
}

pub(super) fn sample(run: SampledRun<'_>) -> (Plan, PacedFaults<'_>) {
    let servers = run.prepared.scenario.profile().servers.expect("the kind applies");
    let (plan, failover) = run.strategy().sample_failover(servers, run.key);
    (plan, PacedFaults::Failover(Box::new(failover)))
}

impl PlanStrategy {
    /// Samples a plan without faults, and the source of its faults.
    fn sample_failover(&self, servers: Vec<NodeId>, key: RunKey) -> (Plan, Failover<'_>) {
        let longest = self.longest_fault.expect("the scenario has failover runs");
        let mut stream = key.stream(Purpose::Plan);
        let (plan, _) = self.sample_conditions(&mut stream, None);
        let (cuts, crashes) =
            (self.kinds.partitions && servers.len() > 1, !self.crash_choices().is_empty());
        let allowed = Vec::from_iter(ROTATION.into_iter().filter(|kind| match kind {
            Kind::CutThenCrash => cuts && crashes,
            Kind::Cut => cuts,
            Kind::Split => self.kinds.partitions,
            Kind::Pause | Kind::PauseClient => self.kinds.pauses,
            Kind::Crash => crashes,
        }));
        let mut kinds = Vec::from_iter((1..MAX_OUTAGES).map(|_| pick(&mut stream, &allowed)));
        kinds.push(allowed[(key.id.timed() / FAILOVER.period) as usize % allowed.len()]);
        let failover = Failover {
            strategy: self,
            servers,
            longest,
            kinds,
            // Some runs have time for a second outage after one of the full length.
            horizon: pick(&mut stream, &[longest / 3, longest / 2, longest * 3 / 2]),
            responders: BTreeMap::new(),
            state: State::Resting(sample_span(&mut stream, longest / 60, longest / 12)),
            stream,
        };
        (Plan { stormy: longest * 3, loss: 0, ..plan }, failover)
    }
}

impl Failover<'_> {
    /// Returns whether the fault phase should end.
    pub(in crate::simulate) fn is_over(&self, at: Span) -> bool {
        let horizon = if self.kinds.len() == MAX_OUTAGES { self.longest } else { self.horizon };
        matches!(self.state, State::Resting(_)) && (self.kinds.is_empty() || at > horizon)
    }

    /// Appends the faults, usually none, that begin at `at` after a step of `node`. Returns the
    /// indices of the earlier faults that now end sooner.
    pub(in crate::simulate) fn after_step(
        &mut self,
        node: NodeId,
        at: Span,
        step: &StepSummary,
        faults: &mut Vec<TimedFault>,
    ) -> Vec<usize> {
        if self.servers.contains(&node) {
            let clients = step.sends.iter().filter(|(to, _)| !self.servers.contains(to));
            self.responders.extend(clients.map(|(client, _)| (*client, node)));
        }
        let responder = self.responders.get(&node).copied();
        let (stream, longest) = (&mut self.stream, self.longest);
        let outage = match &mut self.state {
            State::Active(outage) => outage,
            &mut State::Resting(from) => {
                // Some clients print no updates, or none that succeed.
                let is_overdue = at > from + longest / 3 && step.shape.is_some();
                let is_due = match self.kinds.last() {
                    Some(Kind::PauseClient) => !step.sends.is_empty() && below(stream, 3) == 0,
                    _ => step.has_updated || is_overdue,
                };
                if let Some(server) = responder.filter(|_| is_due && at >= from)
                    && !self.is_over(at)
                {
                    self.state = State::Active(self.begin((node, server), at, faults));
                }
                return Vec::new();
            }
        };
        let involves_target = node == outage.target || responder == Some(outage.target);
        if at > outage.end {
            self.state = State::Resting(at + sample_span(stream, Span::ZERO, longest / 12));
        } else if let Some(updates) = &mut outage.crashes_after {
            *updates -= u64::from(step.has_updated && involves_target);
            if (*updates == 0 || at > outage.start + longest / 15) && at < outage.end {
                outage.crashes_after = None;
                let fault = self.strategy.sample_crash(stream)(outage.target);
                faults.push(TimedFault { at, lasts: outage.end.saturating_sub(at), fault });
            }
        } else if outage.awaits_reaction
            && step.has_updated
            && !involves_target
            && at > outage.start + longest / 60
        {
            outage.awaits_reaction = false;
            // Clients need time to see the new leader, and the old one if it still answers.
            outage.end = outage.end.min(at + sample_span(stream, longest / 60, longest / 10));
            for timed in &mut faults[outage.first_fault..] {
                timed.lasts = outage.end.saturating_sub(timed.at);
            }
            return (outage.first_fault..faults.len()).collect();
        }
        Vec::new()
    }

    /// Begins the next outage, after a step of a client that `server` has last answered.
    fn begin(
        &mut self,
        (client, server): (NodeId, NodeId),
        at: Span,
        faults: &mut Vec<TimedFault>,
    ) -> Outage {
        let Failover { strategy, stream, servers, longest, .. } = self;
        let kind = self.kinds.pop().expect("the fault phase is not over");
        let is_crash = matches!(kind, Kind::Crash | Kind::CutThenCrash);
        let eligible = if is_crash { &strategy.may_crash } else { &*servers };
        // The server that answers may be a proxy, and a replica or a coordinator can fail too.
        let is_aimed = eligible.contains(&server) && below(stream, 4) > 0;
        let target = match kind {
            Kind::PauseClient => client,
            _ if is_aimed => server,
            _ => pick(stream, eligible),
        };
        let sampled = match kind {
            Kind::Cut | Kind::CutThenCrash => {
                let mut others = Vec::from_iter(servers.iter().copied().filter(|it| *it != target));
                // A leader may keep its coordinator while it loses a replica, or the reverse.
                if below(stream, 3) == 0 {
                    others = vec![pick(stream, &others)];
                }
                let cut = |other| Fault::Circle { nodes: vec![target, other], reach: 0 };
                others.into_iter().map(cut).collect()
            }
            Kind::Split => {
                let others = self.responders.keys().copied().filter(|other| *other != client);
                let clients = others.filter(|_| below(stream, 3) > 0);
                vec![Fault::Split([target].into_iter().chain(clients).collect())]
            }
            Kind::Pause | Kind::PauseClient => vec![Fault::Pause(target)],
            Kind::Crash => vec![strategy.sample_crash(stream)(target)],
        };
        let first_fault = faults.len();
        faults.extend(sampled.into_iter().map(|fault| TimedFault { at, lasts: *longest, fault }));
        Outage {
            target,
            start: at,
            end: at + *longest,
            first_fault,
            crashes_after: (kind == Kind::CutThenCrash).then(|| between(stream, 1, 2)),
            // Updates that go on, as in another shard, do not show that the outage was noticed.
            awaits_reaction: is_aimed && below(stream, 6) > 0,
        }
    }
}

fn sample_span(stream: &mut ChaCha8Rng, min: Span, max: Span) -> Span {
    whole_millis(between(stream, min.as_micros(), max.as_micros()))
}
