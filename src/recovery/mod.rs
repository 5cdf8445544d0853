//! The check of `recovers`: after faults stop, **every** schedule must reach a state in which
//! the invariant holds.
//!
//! Faults may stop in any reachable state. From then on no node crashes and no message is
//! duplicated, and:
//!
//! - the messages in flight are delivered. Where the scenario allows it, a second case loses all of
//!   them;
//! - a message to a node that is down is delivered after the restart or, where the scenario allows
//!   it, lost;
//! - nodes that are down restart if the scenario has restarts, and otherwise never;
//! - Byzantine nodes are silent;
//! - a timer fires only when no message can be delivered and no node has to restart;
//! - a timer does not fire before another that was set no later and is certainly due before it;
//! - a timer that stays set fires before more than [`RecoveryConfig::overtaken`](crate::RecoveryConfig::overtaken)
//!   timeouts of others have passed it.
//!
//! A run that ends or loops fairly among the states that have not recovered is a violation. If
//! there is none, the longest path gives the number of timeouts that recovery takes.
//!
//! - `interned` implements the rules; `terms` and `obsolete` merge equivalent states;
//! - `graph` is the search, `loops` finds its components, and `fairness` classifies their loops;
//! - `lookahead` computes the steps of a large search in parallel;
//! - `lasso` extracts a counterexample, and `sampling` replaces the search in simulation.

mod fairness;
mod graph;
pub(crate) mod interned;
mod lasso;
mod lookahead;
mod loops;
mod obsolete;
mod sampling;
pub(crate) mod terms;

use splitbrain_invariants::InvariantResult;

use crate::protocol::{Act, Links, Step};
use crate::recovery::graph::{CutOff, Graph, RecoveryStatus};
use crate::recovery::interned::{InFlightFate, InternedParts};
use crate::recovery::lasso::Analysis;
use crate::recovery::loops::Recoverability;
use crate::recovery::sampling::{Sample, sample};
use crate::scenario::{NodesFn, RecoveryRules, Scope, Violation};
use crate::system::SearchState;
use crate::system::untyped::{AnyProtocol, AnyScenario, AnyStep, AnyWorld};
use crate::words::pluralize;

pub(crate) use lasso::FailingRun;
pub(crate) use lookahead::Batching;

/// The state limit of a search that has a single origin.
pub(crate) const MAX_STATES: usize = 2_000_000;
/// The graph may be infinite, so the search looks for a failing run after this many states, and
/// again each time it has doubled.
const FIRST_ANALYSIS: usize = 1 << 15;

/// Whether every run recovers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum RecoveryResult {
    /// Every run does, within this many timeouts.
    Within(u32),
    /// Some run does not if faults stop in the state of this number.
    Fails(usize),
    /// The search could not decide, for this reason.
    Unknown(String),
}

/// The size of a recovery search.
#[derive(Clone, Copy)]
pub(crate) struct RecoverySize {
    pub(crate) states: usize,
    pub(crate) bytes: usize,
}

/// Called periodically. Returns a reason to end the search.
pub(crate) type RecoveryLimit<'l> = dyn FnMut(RecoverySize) -> Option<String> + 'l;

/// Receives a state in which faults stop, with its number and its depth.
pub(crate) type OriginVisitor<'s> = dyn FnMut((usize, u32), &AnyWorld) -> Result<(), String> + 's;

/// Visits the states in which faults stop, by increasing depth.
pub(crate) type Origins<'o> =
    dyn Fn(InFlightFate, &mut OriginVisitor<'_>) -> Result<(), String> + 'o;

/// The search for runs that do not recover.
pub(crate) struct Recovery<'a> {
    graph: Graph<'a>,
}

impl<'a> Recovery<'a> {
    pub(crate) fn new(
        scenario: &'a AnyScenario,
        rules: RecoveryRules,
        predicate: &'a NodesFn<AnyProtocol, InvariantResult>,
    ) -> Recovery<'a> {
        Recovery { graph: Graph::new(scenario, rules, predicate) }
    }

    /// Lets a large search expand its states in batches, on several threads.
    pub(crate) fn in_batches(mut self, batching: Batching) -> Recovery<'a> {
        self.graph.batching = Some(batching);
        self
    }

    /// Returns the cases to check. The one without messages comes first, because it is much
    /// smaller.
    fn cases(&self) -> &'static [InFlightFate] {
        if self.graph.parts.rules.may_lose_all(self.graph.parts.scenario) {
            &[InFlightFate::Lost, InFlightFate::Delivered]
        } else {
            &[InFlightFate::Delivered]
        }
    }

    /// Decides whether the system recovers from all origins.
    pub(crate) fn check(
        &mut self,
        origins: &Origins<'_>,
        limit: &mut RecoveryLimit<'_>,
    ) -> RecoveryResult {
        let config = self.graph.parts.rules.config;
        let reason = match self.search(self.cases(), origins, limit) {
            Err(reason) => reason,
            Ok((_, Analysis { lasso: Some(lasso), .. })) => {
                return RecoveryResult::Fails(lasso.start);
            }
            Ok((_, Analysis { undecided: Some(reason), .. })) => {
                return RecoveryResult::Unknown(reason.to_string());
            }
            Ok((_, analysis)) => match self.graph.cut_off {
                None => return RecoveryResult::Within(analysis.summary.timeouts()),
                Some(CutOff::Timeouts) => {
                    let max = pluralize(config.timeouts, "timeout");
                    format!("a run has not recovered after {max} (RecoveryConfig::timeouts)")
                }
                Some(CutOff::Steps) => {
                    let max = pluralize(config.steps(), "step");
                    format!(
                        "a run has not recovered after {max} (100 times RecoveryConfig::timeouts)"
                    )
                }
            },
        };
        let advice = if self.graph.expanded > 0 { self.graph.parts.terms.advice() } else { "" };
        RecoveryResult::Unknown(reason + advice)
    }

    /// After the answer [`Fails`](RecoveryResult::Fails), returns the origin from which a run fails
    /// soonest, however long the path to it is.
    pub(crate) fn nearest_origin(&mut self) -> Option<usize> {
        self.graph.origins.iter_mut().for_each(|origin| origin.depth = 0);
        Analysis::new(&mut self.graph).lasso.map(|lasso| lasso.start)
    }

    /// Searches the cases in order until a run fails. Returns the last case and its analysis.
    ///
    /// # Errors
    /// Returns the reason why the search ended without an answer.
    fn search(
        &mut self,
        cases: &[InFlightFate],
        origins: &Origins<'_>,
        limit: &mut RecoveryLimit<'_>,
    ) -> Result<(InFlightFate, Analysis), String> {
        let mut next = 0;
        loop {
            let analysis = self.search_case(cases[next], origins, limit)?;
            if self.graph.parts.terms.take_invalidated() {
                self.graph.clear();
                next = 0;
            } else if analysis.lasso.is_some() || next + 1 == cases.len() {
                return Ok((cases[next], analysis));
            } else {
                next += 1;
            }
        }
    }

    fn search_case(
        &mut self,
        fate: InFlightFate,
        origins: &Origins<'_>,
        limit: &mut RecoveryLimit<'_>,
    ) -> Result<Analysis, String> {
        let graph = &mut self.graph;
        // No failing run passes through the states of earlier cases.
        graph.origins.clear();
        let mut visited = 0_usize;
        origins(fate, &mut |(state, depth), world| {
            visited += 1;
            graph.add_origin(state, depth, world, fate);
            visited.is_multiple_of(4_096).then(|| limit(graph.size())).flatten().map_or(Ok(()), Err)
        })?;
        loop {
            graph.expand(graph.expanded.max(FIRST_ANALYSIS), limit)?;
            let analysis = Analysis::new(graph);
            let mut cycle = analysis.lasso.iter().flat_map(|lasso| lasso.cycle());
            if cycle.any(|world| graph.recovers_with_higher_terms(world)) {
                graph.parts.terms.invariant_differs();
            }
            drop(cycle);
            let terms = &graph.parts.terms;
            if let Some(reason) = terms.refuted.as_ref().filter(|_| !terms.merged_wrongly()) {
                return Err(format!(
                    "the protocol does more with terms than compare and increment them: {reason}"
                ));
            }
            if analysis.lasso.is_some() || graph.is_complete() || terms.merged_wrongly() {
                return Ok(analysis);
            }
        }
    }

    /// Searches from one state.
    fn search_from(
        &mut self,
        cases: &[InFlightFate],
        world: &AnyWorld,
        max: usize,
    ) -> Result<(InFlightFate, Analysis), String> {
        let limit = &mut |size: RecoverySize| (size.states > max).then(String::new);
        self.search(cases, &|_, visit| visit((0, 0), world), limit)
    }

    /// Returns a short run that does not recover if faults stop in this state. Where there are too
    /// many states to try all runs, it may be a sampled one.
    pub(crate) fn failing_run(&mut self, world: &AnyWorld) -> Option<FailingRun> {
        self.failing_run_within(world, MAX_STATES)
    }

    fn failing_run_within(&mut self, world: &AnyWorld, max: usize) -> Option<FailingRun> {
        let mut found = self.search_from(self.cases(), world, max).ok();
        if matches!(found, Some((_, Analysis { lasso: None, .. }))) && !self.flushed_soundly() {
            found = self.search_from(self.cases(), world, max).ok();
        }
        let Some((fate, Analysis { summary, lasso: Some(lasso), .. })) = found else {
            let is_decided = found.is_some() && self.graph.cut_off.is_none();
            return if is_decided { None } else { self.sample(world).ok().flatten() };
        };
        let first = self.graph.parts.initial_key(world, fate);
        Some(lasso.run(&mut self.graph, &summary, first).after_dropping(self.drops(world, fate)))
    }

    /// Samples schedules from a state, and returns one that does not recover.
    ///
    /// # Errors
    /// Fails if no schedule is a counterexample, but one was cut off.
    fn sample(&mut self, world: &AnyWorld) -> Result<Option<FailingRun>, Undecided> {
        let mut result = Ok(None);
        for &fate in self.cases() {
            let first = self.graph.parts.initial_key(world, fate);
            match sample(&mut self.graph, &first) {
                Sample::Recovers => {}
                Sample::CutOff => result = Err(Undecided),
                Sample::Fails(run) => return Ok(Some(run.after_dropping(self.drops(world, fate)))),
            }
        }
        result
    }

    /// Like [`Self::failing_run`], but searches only if a sampled schedule does not recover. If one
    /// fails, the search for a shorter one ends after about `max` states.
    ///
    /// # Errors
    /// Fails if a sampled schedule was cut off and the search was inconclusive.
    pub(crate) fn sample_failure(
        &mut self,
        world: &AnyWorld,
        max: usize,
    ) -> Result<Option<FailingRun>, Undecided> {
        let sampled = self.sample(world);
        // The result must be the one that a replay finds, which starts with empty tables.
        self.graph = self.graph.empty_like();
        match sampled {
            Ok(None) => Ok(None),
            Ok(Some(_)) => self.failing_run_within(world, max).map(Some).ok_or(Undecided),
            Err(_) => match self.search_from(self.cases(), world, FIRST_ANALYSIS * 2) {
                Ok((_, Analysis { lasso: Some(_), .. })) => {
                    self.graph = self.graph.empty_like();
                    Ok(self.failing_run(world))
                }
                Ok((_, Analysis { undecided: None, .. })) if self.graph.cut_off.is_none() => {
                    Ok(None)
                }
                Ok(_) | Err(_) => Err(Undecided),
            },
        }
    }

    /// Returns the steps that lose the messages in flight, if `fate` loses them. On set links,
    /// these are the messages whose delivery would have an effect.
    fn drops(&mut self, world: &AnyWorld, fate: InFlightFate) -> Vec<AnyStep> {
        if fate == InFlightFate::Delivered {
            return Vec::new();
        }
        let parts = &mut self.graph.parts;
        let scenario = parts.scenario;
        let delivered = parts.initial_key(world, InFlightFate::Delivered);
        let mut drops = Vec::new();
        for (to, mailbox) in scenario.node_ids().zip(&world.mail) {
            for envelope in mailbox.envelopes() {
                let number = parts.intern_message(to, envelope);
                let will_restart = !world.nodes[to.index()].up && scenario.faults.restarts > 0;
                let is_on_set = scenario.links == Links::Set;
                if parts.in_flight(&delivered).contains(&number) || is_on_set && will_restart {
                    let from = envelope.from;
                    let message = envelope.message.clone();
                    drops.push(Step::new(to, Act::Drop { from, message }));
                }
            }
        }
        drops
    }

    /// Proves that the messages which were delivered at once could have had no effect later. If
    /// that fails, returns false and prepares a search that delivers them in every order.
    pub(crate) fn flushed_soundly(&mut self) -> bool {
        let parts = &mut self.graph.parts;
        let flushed: Vec<u32> = parts.flushed().into_iter().map(|(_, message)| message).collect();
        let is_sound = flushed.is_empty() || parts.verify_obsolete(&flushed).is_ok();
        if !is_sound {
            self.graph = self.graph.empty_like();
            self.graph.parts.obsolete.are_flushed = false;
        }
        is_sound
    }

    /// Returns the nodes, messages and handler calls of the search.
    pub(crate) fn parts(&mut self) -> &mut InternedParts<'a> {
        &mut self.graph.parts
    }

    /// Returns each tuple of nodes in which the invariant was evaluated, with the result.
    pub(crate) fn statuses(&self) -> impl Iterator<Item = (&[u32], RecoveryStatus)> {
        self.graph.statuses.iter().map(|(nodes, status)| (&**nodes, *status))
    }

    /// Evaluates the invariant for the nodes with these ids.
    pub(crate) fn status(&self, nodes: &[u32]) -> RecoveryStatus {
        self.graph.status(nodes)
    }
}

/// Neither sampling nor a bounded search showed whether the system recovers.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Undecided;

impl SearchState {
    /// Returns the run that violates the named invariant if faults stop here.
    pub(crate) fn recovery_violation(
        &self,
        scenario: &AnyScenario,
        name: Option<&str>,
    ) -> Option<(Violation, FailingRun)> {
        let run = self.recovery(scenario, name?)?.failing_run(&self.world)?;
        Some((Violation { invariant: name?.to_string(), reason: run.to_string() }, run))
    }

    /// Returns the violation if a few sampled schedules show that there is one.
    ///
    /// # Errors
    /// Fails if a sampled schedule was cut off and a small search was inconclusive.
    pub(crate) fn sample_failure(
        &self,
        scenario: &AnyScenario,
        name: Option<&str>,
    ) -> Result<Option<Violation>, Undecided> {
        let Some(name) = name else { return Ok(None) };
        let Some(mut recovery) = self.recovery(scenario, name) else { return Ok(None) };
        let run = recovery.sample_failure(&self.world, MAX_STATES)?;
        Ok(run.map(|run| Violation { invariant: name.to_string(), reason: run.to_string() }))
    }

    /// Whether no schedule recovers if faults stop here and the messages in flight are delivered.
    pub(crate) fn is_unrecoverable(&self, scenario: &AnyScenario, name: &str) -> bool {
        let Some(mut recovery) = self.recovery(scenario, name) else { return false };
        let result =
            recovery.search_from(&[InFlightFate::Delivered], &self.world, FIRST_ANALYSIS * 2);
        result.is_ok_and(|(_, analysis)| {
            analysis.lasso.is_some()
                && analysis.summary.recoverability(0) == Recoverability::Unrecoverable
        })
    }

    /// Returns a search for the named invariant, if that is about recovery.
    fn recovery<'s>(&self, scenario: &'s AnyScenario, name: &str) -> Option<Recovery<'s>> {
        let invariant = scenario.find_invariant(name).filter(|_| self.panicked.is_none())?;
        match &invariant.scope {
            Scope::Recovers(rules, predicate) => {
                Some(Recovery::new(scenario, *rules, &**predicate))
            }
            _ => None,
        }
    }
}
