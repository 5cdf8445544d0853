//! The part of a run that only programs have: holds, stalls, and their paced faults.

use rand::rand_core::Rng;

use crate::protocol::pacing::{Pacing, ThreadStall};
use crate::protocol::{Links, NodeId, Span};
use crate::simulate::RunKey;
use crate::simulate::counts::{Counts, raise};
use crate::simulate::plan::failover::Failover;
use crate::simulate::plan::nemesis::Nemesis;
use crate::simulate::plan::{Fault, Plan};
use crate::simulate::run::{PreparedScenario, Run};
use crate::system::untyped::AnyScenario;
use crate::system::untyped::numbered_cluster::{Cluster, RecordLevel};
use crate::util::random::{Purpose, stream};

/// Clients start with new random seeds after this many timed runs.
const RUNS_PER_CLIENT_START: u64 = 4;

pub(super) struct Programs<'a> {
    /// Set while a paced run samples its faults.
    pub(super) source: Option<FaultSource<'a>>,
    /// The extra time that the nodes get after their faults.
    backoff: Span,
    /// Whether the final check starts without waiting for that time.
    is_prompt: bool,
    holds: Vec<Hold>,
    /// The number of holds that have delayed data.
    held: u64,
    /// The `fingerprint_salt` of the profile.
    salt: u64,
    /// Whether a failover run has run out of steps before its outages were over.
    is_cut_off: bool,
    /// Whether the run may end as soon as operations succeed after its faults.
    pub(super) may_end_early: bool,
}

pub(super) enum FaultSource<'a> {
    Nemesis(Box<Nemesis<'a>>),
    Failover(Box<Failover<'a>>),
}

struct Hold {
    link: (NodeId, NodeId),
    /// `None` until data arrives.
    connection: Option<u64>,
    until: u64,
}

impl Programs<'_> {
    /// Returns `None` unless the nodes take part in pacing.
    pub(super) fn new(
        scenario: &AnyScenario,
        cluster: &mut dyn Cluster,
        RunKey { seed, id: run }: RunKey,
    ) -> Option<Self> {
        let profile = scenario.profile();
        profile.servers.as_ref()?;
        let starts = |period| stream(seed, period, Purpose::Starts).next_u32();
        *cluster.pacing() = Pacing {
            stalls: vec![None; scenario.nodes],
            server_starts: starts(0),
            client_starts: starts(run.timed() / RUNS_PER_CLIENT_START),
            ..Pacing::default()
        };
        Some(Programs {
            source: None,
            backoff: Span::ZERO,
            is_prompt: false,
            holds: Vec::new(),
            held: 0,
            salt: profile.fingerprint_salt,
            is_cut_off: false,
            may_end_early: false,
        })
    }

    /// Returns the least time for which the final check waits.
    pub(super) fn final_wait(&self) -> Span {
        if self.is_prompt { Span::ZERO } else { self.backoff }
    }
}

impl PreparedScenario<'_> {
    /// Repeats a run, but starts its final check without the extra time after long faults. Returns
    /// that time if the run then passes.
    pub(in crate::simulate) fn passes_without_wait(
        &self,
        plan: &Plan,
        key: RunKey,
        only: Option<&str>,
    ) -> Option<Span> {
        let mut cluster = self.clusters.create(key.streams(), only, RecordLevel::Nothing, None);
        let mut run = Run::new(self, &mut *cluster, plan, key, only);
        run.programs.as_mut()?.is_prompt = true;
        run.execute();
        let has_passed = run.outcome.violation.is_none() && run.progressed();
        has_passed.then_some(run.programs.as_ref()?.backoff)
    }
}

impl Run<'_> {
    pub(super) fn begin_hold(&mut self, link: (NodeId, NodeId), duration: Span) {
        let Some(programs) = &mut self.programs else { return };
        let until = (Span::micros(self.now) + duration).min(self.faults.end).as_micros();
        programs.holds.push(Hold { link, connection: None, until });
    }

    pub(super) fn begin_stall(&mut self, node: NodeId, call: u8, duration: Span) {
        if self.programs.is_some() {
            let until = (Span::micros(self.now) + duration).min(self.faults.end);
            self.cluster.pacing().stalls[node.index()] = Some(ThreadStall { call, until });
        }
    }

    /// Returns the time to which a hold delays a message that would arrive now.
    #[cold]
    pub(super) fn held_until(&mut self, link: (NodeId, NodeId), slot: u32) -> Option<u64> {
        let Programs { holds, held, .. } = self.programs.as_deref_mut()?;
        holds.retain(|hold| hold.until > self.now);
        let flow = self.cluster.flow(slot)?;
        // On a FIFO link, no connection may overtake another.
        let connection = Some(if self.scenario.links == Links::Fifo { 0 } else { flow.connection });
        let find = |wanted| holds.iter().position(|it| it.link == link && it.connection == wanted);
        let index = find(connection).or_else(|| find(None).filter(|_| flow.has_data))?;
        *held += u64::from(holds[index].connection.is_none());
        holds[index].connection = connection;
        Some(holds[index].until)
    }

    /// Returns the number of holds and stalls that have taken effect.
    pub(super) fn program_faults(&mut self) -> u64 {
        self.programs.as_ref().map_or(0, |programs| programs.held + self.cluster.pacing().stalled)
    }

    /// Returns the longest time for which one of the selected faults has lasted so far.
    fn longest_fault(&self, selects: impl Fn(&Fault) -> bool) -> Span {
        let end = self.faults.end.as_micros().min(self.now);
        let faults = self.faults.timed.iter().filter(|timed| selects(&timed.fault));
        let lengths =
            faults.map(|it| it.lasts.as_micros().min(end.saturating_sub(it.at.as_micros())));
        Span::micros(lengths.max().unwrap_or(0))
    }

    /// Extends the recovery phase when faults stop. A program that has tripled its delay after each
    /// failed attempt may now wait twice as long as its fault has lasted.
    #[cold]
    pub(super) fn allow_for_backoff(&mut self) {
        let backoff = self.longest_fault(|_| true) * 2;
        if let (Some(programs), Some(_)) =
            (&mut self.programs, self.scenario.profile().longest_fault)
        {
            programs.backoff = backoff;
            self.deadline.length = self.deadline.length + backoff;
        }
    }

    pub(super) fn salt_fingerprint(&mut self) {
        self.outcome.digest ^= self.programs.as_ref().map_or(0, |programs| programs.salt);
    }

    pub(super) fn count_for_programs(&mut self) -> Counts {
        let mut counts = Counts::default();
        for (name, is_reached) in self.cluster.declared_goals() {
            *counts.declared_goals.entry(name).or_default() += u64::from(is_reached);
        }
        let Some(programs) = &self.programs else { return counts };
        let has_passed = self.scenario.simulation.progress.is_some() && !self.is_over();
        let is_short = self.progressed() && self.cluster.has_ended_early();
        let servers = self.scenario.profile().servers.unwrap_or_default();
        let outage = self.longest_fault(|fault| {
            fault.is_crash() || matches!(fault, Fault::Pause(node) if servers.contains(node))
        });
        let partition = self.longest_fault(|fault| {
            fault.is_partition() && !fault.is_empty_partition(self.scenario.nodes)
        });
        raise(&mut counts.longest_outage_micros, outage.as_micros());
        raise(&mut counts.longest_partition_micros, partition.as_micros());
        counts.holds += programs.held;
        counts.stalls += self.cluster.pacing().stalled;
        let runs = if is_short { &mut counts.shortened_runs } else { &mut counts.full_runs };
        *runs += u64::from(has_passed);
        counts.cut_off_failovers += u64::from(programs.is_cut_off);
        counts
    }

    /// Shows the step that `me` has taken to the nemesis, and schedules its faults. As in any paced
    /// run, they begin a microsecond later, so that the recorded plan gives the same run.
    #[cold]
    pub(super) fn consult_nemesis(&mut self, me: NodeId) {
        let pacing = self.cluster.pacing();
        pacing.stalls_replies = self.traits.stalls_replies && self.in_fault_phase;
        let step = std::mem::take(&mut pacing.step);
        let at = Span::micros(self.now + 1);
        let Some(programs) = &mut self.programs else { return };
        let Some(source) = programs.source.as_mut().filter(|_| at < self.faults.end) else {
            return;
        };
        let known = self.faults.timed.len();
        let faults = self.faults.timed.to_mut();
        let shortened = match source {
            FaultSource::Nemesis(nemesis) => nemesis.after_step(me, at, &step, faults),
            // Most steps must be left for the recovery phase, which may be twice as long.
            FaultSource::Failover(failover)
                if failover.is_over(at) || self.outcome.tally.steps > self.limits.steps / 4 =>
            {
                programs.is_cut_off = !failover.is_over(at);
                return self.end_fault_phase(at);
            }
            FaultSource::Failover(failover) => failover.after_step(me, at, &step, faults),
        };
        shortened.into_iter().for_each(|index| self.schedule_end(index));
        (known..self.faults.timed.len()).for_each(|index| self.schedule_fault(index));
    }
}
