//! Decides when a run checks liveness, and checks its `recovers` invariants.

use crate::protocol::cuts::Cuts;
use crate::protocol::{Links, NodeId};
use crate::recovery::{Origin, Query, SHORTENING_STATES, UndecidedTrace, sample_failure};
use crate::scenario::{InvariantKind, NodeBits, Violation};
use crate::simulate::plan::permanent_cuts;
use crate::simulate::plan::traits::RunTraits;
use crate::simulate::run::event_queue::{Delivery, SimEvent};
use crate::simulate::run::{PreparedScenario, Run};
use crate::simulate::{Plan, RunKey};
use crate::system::SearchState;
use crate::system::untyped::numbered_cluster::{LastChange, RecordLevel};
use crate::system::untyped::{AnyInvariant, AnyScenario};
use crate::util::random::{Purpose, below, stream};

/// How many combinations of cuts a run tries, besides the one without any.
const SAMPLED_CUTS: usize = 2;

/// Which invariants a run checks, and which checks are still due.
pub(super) struct RunChecks<'a> {
    /// If set, the only invariant that is checked.
    pub(super) only: Option<&'a str>,
    /// Whether the scenario has an [`Invariant::quiescent`](crate::Invariant::quiescent).
    pub(super) has_quiescent: bool,
    pub(super) recovery: RecoveryCheck,
    /// After faults stop: the `converges` invariants that have not been checked yet.
    pub(super) unconverged: Vec<&'a AnyInvariant>,
    /// Whether a timed run of one has reached its limit on steps.
    pub(super) is_cut_off: bool,
    /// Whether a search for recovery has ended without an answer.
    pub(super) has_undecided_search: bool,
    /// The state limit of the search for a short run that does not recover.
    recovery_states: usize,
    /// Whether an undecided recovery check ends the run as a violation would, so that it is recorded.
    ends_if_undecided: bool,
    /// The last tick within the state constraint, and the number of the one that ends the run.
    pub(super) last_tick: CheckedTick,
    pub(super) final_tick: Option<u64>,
}

/// A clock tick after which a run has checked its state.
#[derive(Clone, Copy, Default)]
pub(super) struct CheckedTick {
    /// Counts from 1.
    pub(super) number: u64,
    /// The number of other steps before it.
    pub(super) steps: u64,
}

impl<'a> RunChecks<'a> {
    pub(super) fn new(
        prepared: &PreparedScenario<'_>,
        traits: RunTraits,
        only: Option<&'a str>,
    ) -> Self {
        RunChecks {
            only,
            has_quiescent: prepared.scenario.has_invariant(InvariantKind::Quiescent),
            recovery: RecoveryCheck::new(prepared.scenario, only),
            unconverged: Vec::new(),
            is_cut_off: false,
            has_undecided_search: false,
            recovery_states: state_limit(prepared, traits),
            ends_if_undecided: false,
            last_tick: CheckedTick::default(),
            final_tick: None,
        }
    }
}

/// When a run checks recovery.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::simulate) enum RecoveryCheck {
    /// It has been checked, or there is nothing to check.
    Done,
    /// At the end of the fault phase.
    Due,
    /// It was due when a tick left the state constraint.
    BeforeLastTick,
    /// After the last step, whose successor is outside the state constraint.
    AtStepLimit,
}

impl RecoveryCheck {
    /// Returns the state at the start of a run that checks the invariant `only`, or all.
    pub(in crate::simulate) fn new(scenario: &AnyScenario, only: Option<&str>) -> RecoveryCheck {
        let mut checked =
            scenario.invariants.iter().filter(|invariant| only.is_none_or(|n| n == invariant.name));
        if checked.any(|invariant| {
            matches!(invariant.kind(), InvariantKind::Recovers | InvariantKind::Converges)
        }) {
            RecoveryCheck::Due
        } else {
            RecoveryCheck::Done
        }
    }
}

/// Returns how many states a run may search for a short counterexample, once a sampled
/// schedule has failed to recover. Beyond the limit, that schedule is the counterexample.
fn state_limit(prepared: &PreparedScenario<'_>, traits: RunTraits) -> usize {
    // A check keeps a failure at once. Its replay finds the short run.
    if traits.is_timed && prepared.allowance.is_none() { SHORTENING_STATES } else { 2_000 }
}

impl PreparedScenario<'_> {
    /// Repeats a run up to its first undecided check of recovery.
    pub(in crate::simulate) fn record_undecided(
        &self,
        plan: &Plan,
        key: RunKey,
        only: Option<&str>,
    ) -> Option<UndecidedTrace> {
        let mut cluster = self.clusters.create(key.streams(), only, RecordLevel::All, None);
        let mut run = Run::new(self, &mut *cluster, plan, key, only);
        run.checks.ends_if_undecided = true;
        run.execute();
        let invariant =
            self.scenario.find_invariant(&run.finish().0.outcome.violation?.invariant)?;
        invariant.recovery_rules()?;
        let trace = cluster.journal().steps;
        let (state, _) = SearchState::after_trace(self.scenario, &trace);
        let planned = permanent_cuts(plan.faults.iter(), self.scenario.nodes)?;
        let continuation = self.scenario.restart_cases().rev().find_map(|case| {
            let mut cuts = state.viable_cuts(&case, invariant);
            if !planned.is_empty() {
                cuts = vec![planned];
            }
            cuts.into_iter().find_map(|cuts| {
                Query { scenario: &case, invariant, cuts }.undecided_run(Origin::State(&state))
            })
        })?;
        let simulated = Some(key.streams());
        Some(UndecidedTrace {
            invariant: invariant.name,
            steps: trace,
            continuation,
            simulated,
            file: None,
        })
    }
}

impl Run<'_> {
    /// Checks recovery at the end of the fault phase. `converges` may have to wait for quiescence.
    pub(super) fn begin_recovery(&mut self) {
        self.checks.unconverged = self.convergence_invariants();
        if !self.checks.unconverged.is_empty() {
            self.check_invariants(LastChange::Anything);
        } else if self.scenario.has_invariant(InvariantKind::Recovers)
            || self.scenario.has_invariant(InvariantKind::Converges)
        {
            self.outcome.asked_to_settle += 1;
            self.check_invariants(LastChange::Anything);
        }
        self.check_recovery(|_| true);
        if self.checks.recovery == RecoveryCheck::Due {
            self.checks.recovery = RecoveryCheck::Done;
        }
    }

    /// Checks recovery as if faults stopped in the current state, which is the last of the run.
    pub(super) fn check_recovery_now(&mut self) {
        // The check assumes that no node restarts unless the budget has restarts.
        if self.scenario.faults.restarts == 0 && !self.may_stay_down() {
            for node in self.scenario.node_ids() {
                let would_restart = !self.nodes[node.index()].up && !self.faults.stays_down(node);
                if would_restart && self.outcome.violation.is_none() {
                    self.restart(node);
                }
            }
        }
        self.outcome.asked_to_settle += 1;
        self.check_recovery(|_| true);
        let unchecked = self.check_convergence(self.convergence_invariants());
        self.outcome.recovery_undecided |= !unchecked.is_empty();
    }

    /// Checks the obligations that are open at the end of a run. Clients may have opened them after
    /// faults stopped, while the run waited for its progress goal.
    pub(super) fn check_responses_at_end(&mut self) {
        if self.scenario.simulation.progress.is_some() && !self.is_over() {
            self.check_recovery(|invariant| invariant.has_monitor());
        }
    }

    /// Called before a restart. If the nodes that are down may stay down, the system must also
    /// recover without it.
    pub(super) fn check_crash_stop(&mut self) {
        // If some sampled crashes are permanent, other runs check that.
        let is_sampled = self.scenario.faults.restarts > 0 && !self.scenario.has_explicit_kinds();
        if self.may_stay_down() && !is_sampled {
            self.check_recovery(|_| true);
            self.check_convergence(self.convergence_invariants());
        }
    }

    /// Returns the cuts under which this run checks an invariant: those that its plan makes permanent,
    /// or else a sample of those that the invariant asks for.
    fn sample_cuts(&mut self, scenario: &AnyScenario, invariant: &AnyInvariant) -> Vec<Cuts> {
        // A node that has crashed permanently does not restart.
        let is_lost = |node| self.faults.stays_down(node);
        let contradicts_plan = scenario.restarts_down_nodes()
            && self.may_stay_down()
            && scenario.node_ids().any(is_lost);
        if contradicts_plan || !scenario.is_case_for(self.down_nodes()) {
            return Vec::new();
        }
        let is_viable = |cuts: &Cuts| scenario.is_viable(*cuts, |node| self.nodes[node.index()].up);
        let planned = permanent_cuts(self.faults.ongoing(), scenario.nodes);
        if planned != Some(Cuts::default()) {
            // A plan that leaves no majority is reported as such. During the fault phase, a node that
            // is down may still restart.
            let planned = planned.filter(|cuts| scenario.is_viable(*cuts, |_| true));
            let viable = planned.filter(is_viable);
            self.outcome.recovery_undecided |= viable != planned && !self.in_fault_phase;
            return Vec::from_iter(viable);
        }
        let mut cases = scenario.cuts_of(invariant);
        cases.retain(is_viable);
        // The run's own stream must not depend on which invariants are checked.
        let mut rng = None;
        while cases.len() > 1 + SAMPLED_CUTS {
            let rng = rng.get_or_insert_with(|| stream(self.outcome.digest, 0, Purpose::Run));
            cases.swap_remove(1 + below(rng, cases.len() as u64 - 1) as usize);
        }
        cases
    }

    /// Whether the scenario allows the nodes that are down to stay down.
    fn may_stay_down(&self) -> bool {
        self.scenario.down_limit().admits(self.down_nodes())
    }

    pub(super) fn down_nodes(&self) -> NodeBits {
        NodeBits::down(self.nodes.iter().map(|node| node.up))
    }

    /// Checks the `recovers` invariants that are due, as if faults stopped now.
    fn check_recovery(&mut self, is_due: fn(&AnyInvariant) -> bool) {
        let (scenario, only) = (self.scenario, self.checks.only);
        let mut world = None;
        for invariant in scenario.invariants.iter().filter(|invariant| {
            invariant.kind() == InvariantKind::Recovers
                && is_due(invariant)
                && only.is_none_or(|only| only == invariant.name)
        }) {
            if self.outcome.violation.is_some() {
                return;
            }

            let world = world.get_or_insert_with(|| self.cluster.world(&self.in_flight()));
            let monitor =
                scenario.monitor_index(invariant.name).map(|index| self.cluster.monitor(index));
            let (origin, max) =
                (Origin::World(world, monitor.as_ref()), self.checks.recovery_states);
            let cuts = &mut |case: &AnyScenario| self.sample_cuts(case, invariant);
            let failure = sample_failure(scenario, invariant, cuts, origin, max);

            self.outcome.recovery_undecided |= failure.is_err();
            self.checks.has_undecided_search |= failure.is_err();
            self.outcome.violation = match failure {
                Ok(run) => run.map(|run| run.failure(invariant.name)),
                Err(_) if self.checks.ends_if_undecided => {
                    Some(Violation::new(invariant.name, "it is undecided".to_string()))
                }
                Err(_) => None,
            };
        }
    }

    /// Returns receiver, sender and slot of each message in flight, in the order of arrival.
    pub(super) fn in_flight(&self) -> Vec<(NodeId, NodeId, u32)> {
        // A replay on set links cannot know which messages were in flight: they are all lost, or
        // all kept.
        if self.scenario.links == Links::Set {
            return Vec::new();
        }
        let deferred = self.network.deferred.envelopes().iter().copied();
        let held = self.held_segments().into_iter();
        let held = held.map(|(to, from, slot)| (to, from, (Delivery::Arrives, slot)));
        let waiting = self.nodes.iter().flat_map(|node| &node.suspended).map(|(_, event)| *event);
        let arriving = waiting.chain(self.queue.all()).filter_map(|event| match event {
            SimEvent::Arrive { to, from, delivery, slot } => Some((to, from, (delivery, slot))),
            _ => None,
        });
        // The links whose next message is a copy that no step has made yet.
        let mut in_flight = Vec::new();
        let mut pending_copies = Vec::new();
        for (to, from, (delivery, slot)) in deferred.chain(held).chain(arriving) {
            if let Some(at) = pending_copies.iter().position(|link| *link == (to, from)) {
                pending_copies.swap_remove(at);
                continue;
            }
            if delivery == Delivery::Duplicated {
                pending_copies.push((to, from));
            }
            in_flight.push((to, from, slot));
        }
        in_flight
    }
}

/// Returns whether a run checks anything once faults have stopped.
pub(crate) fn checks_liveness(scenario: &AnyScenario) -> bool {
    scenario.simulation.progress.is_some()
        || RecoveryCheck::new(scenario, None) == RecoveryCheck::Due
}
