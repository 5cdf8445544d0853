//! The check of `recovers`: after faults stop, **every** schedule must reach a state in which
//! the invariant holds.
//!
//! Faults may stop in any reachable state. From then on no node crashes and no message is
//! duplicated, and:
//!
//! - the messages in flight are delivered. Where the scenario allows it, a second case loses all of
//!   them. On set links, a third loses all but those that can circulate forever;
//! - a message to a node that is down is delivered after the restart or, where the scenario allows
//!   it, lost;
//! - nodes that are down restart if the scenario has restarts, and otherwise never;
//! - a link that stays cut loses every message. Each combination of cuts has a search of its own;
//! - no connection is reset, Byzantine nodes are silent, and a perfect failure detector keeps reporting;
//! - with TCP, a send to a node that stays down or cut off fails, after any delay;
//! - a timer fires only when no message can be delivered and no node has to restart;
//! - a timer does not fire before another that was set no later and is certainly due before it;
//! - a timer that stays set fires before more than [`RecoveryConfig::overtaken`](crate::RecoveryConfig::overtaken)
//!   timeouts of others have passed it.
//!
//! A run that ends or loops fairly among the states that have not recovered is a violation. If
//! there is none, the longest path gives the number of timeouts that recovery takes. The last rule
//! can make a timer fire early, so a pass that has used it must also hold with the exact delays.
//!
//! `responds` is the same check, with the obligations that have stayed open since faults stopped as
//! a part of the state. `stabilizes` continues past the states that have recovered, and fails if a
//! fair loop has any state that has not. It replaces the last two rules with the exact delays.
//!
//! - `interned` implements the rules, with `calls` for handlers, `timing` for timers, `reports` for
//!   the failure detector, `outages` for TCP and `responses` for obligations;
//! - `origins` converts the states of the main search; `terms` and `obsolete` merge equivalent ones;
//! - `ticking` ends the runs of services whose timers have no effect;
//! - `search` decides which searches a verdict needs;
//! - `graph` is one search, `loops` finds its components, and `fairness` classifies their loops;
//! - `acyclic` is tried first, and proves the common case without storing edges;
//! - `lookahead` computes steps in batches, and `tables` has the hash tables;
//! - `lasso` extracts a run, and `growth` names what keeps an undecided one from looping;
//! - `sampling` replaces the search in simulation, and `clock` samples its delays;
//! - `from_state` checks a single state under each combination of cuts.

mod acyclic;
pub(crate) mod calls;
mod clock;
mod fairness;
mod from_state;
mod graph;
mod growth;
pub(crate) mod interned;
mod lasso;
mod lookahead;
mod loops;
mod obsolete;
mod origins;
mod outages;
mod reports;
mod responses;
mod sampling;
mod search;
mod tables;
pub(crate) mod terms;
mod ticking;
mod timing;

use crate::protocol::cuts::Cuts;
use crate::protocol::{Act, Links, Step};
use crate::recovery::graph::{Graph, RecoveryStatus};
use crate::recovery::interned::{InFlightFate, InternedParts, Key};
use crate::recovery::lasso::{Analysis, Lasso};
use crate::recovery::sampling::{HandlerSamples, Sample, sample};
use crate::recovery::timing::TimerModel;
use crate::system::SearchState;
use crate::system::untyped::{AnyInvariant, AnyScenario, AnyStep, AnyWorld};

pub(crate) use from_state::{Undecided, sample_failure};
pub(crate) use lasso::FailingRun;
pub(crate) use lookahead::Batching;
pub(crate) use origins::Origin;

/// The state limit of a search that has a single origin.
const MAX_STATES: usize = 2_000_000;
/// The same once a sampled schedule has failed, so that the search could only find a shorter run.
pub(crate) const SHORTENING_STATES: usize = 1 << 17;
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
    /// A run from the state of this number neither recovers nor is a counterexample.
    Undecided { origin: usize, reason: String },
    /// The search could not finish, for this reason.
    Unknown(String),
}

/// A run that the search or a sample gave up on.
#[derive(Clone, Debug)]
pub(crate) struct UnfinishedRun {
    pub(crate) run: FailingRun,
    /// Descriptions of the fields that keep growing.
    pub(crate) growing: Vec<String>,
    /// What may make the check conclusive, to be appended to the reason.
    pub(crate) advice: String,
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
pub(crate) type OriginVisitor<'s> = dyn FnMut((usize, u32), Origin<'_>) -> Result<(), String> + 's;

/// Visits the states in which faults stop, by increasing depth.
pub(crate) type Origins<'o> = dyn Fn(&mut OriginVisitor<'_>) -> Result<(), String> + 'o;

/// The search for runs that do not recover.
pub(crate) struct Recovery<'a> {
    graph: Graph<'a>,
    /// The first run of the last search that prevents a proof, and why it does.
    undecided: Option<(Lasso, String)>,
    /// Whether a pass relies on the merging of terms, because they grow forever.
    pub(crate) shifts_terms: bool,
    /// Whether overtake counts have ruled out runs, which may take more timeouts than the others.
    pub(crate) has_longer_runs: bool,
}

impl<'a> Recovery<'a> {
    pub(crate) fn new(
        scenario: &'a AnyScenario,
        invariant: &'a AnyInvariant,
        cuts: Cuts,
    ) -> Recovery<'a> {
        Recovery {
            graph: Graph::new(scenario, invariant, cuts),
            undecided: None,
            shifts_terms: false,
            has_longer_runs: false,
        }
    }

    /// Lets a large search expand its states in batches, on several threads.
    pub(crate) fn in_batches(mut self, batching: Batching) -> Recovery<'a> {
        self.graph.batching = Some(batching);
        self
    }

    /// Returns the cases to check. The one without messages comes first, because it is much
    /// smaller.
    fn cases(&self) -> &'static [InFlightFate] {
        let InternedParts { rules, scenario, .. } = self.graph.parts;
        if !rules.may_lose_all(scenario) {
            &[InFlightFate::Delivered]
        } else if scenario.links == Links::Set {
            &[InFlightFate::Lost, InFlightFate::Delivered, InFlightFate::Circulating]
        } else {
            &[InFlightFate::Lost, InFlightFate::Delivered]
        }
    }

    /// Returns a run from a state that leaves the check undecided. Where there are too many states
    /// to try all runs, it is a sampled one.
    pub(crate) fn undecided_run(&mut self, origin: Origin<'_>) -> Option<UnfinishedRun> {
        for &fate in self.cases() {
            if self.graph.parts.origins.is_redundant(fate) {
                continue;
            }
            let searched = self.search_from(&[fate], origin, FIRST_ANALYSIS * 8);
            let first = self.graph.parts.initial_key(origin, fate);
            let (run, keys) = match (searched, self.undecided.take()) {
                (Ok((_, analysis)), Some((lasso, _))) => {
                    (lasso.run(&mut self.graph, &analysis.summary, first), lasso.keys(&self.graph))
                }
                _ => {
                    self.graph = self.graph.empty_like();
                    let (Sample::CutOff(run, keys), _) = self.sample(&[fate], origin) else {
                        continue;
                    };
                    let normal = |key: Key| self.graph.parts.normal(&key).unwrap_or(key);
                    (run, keys.into_iter().map(normal).collect())
                }
            };
            let (growing, advice) = match run.loop_start {
                Some(_) => Default::default(),
                None => self.graph.parts.explain_growth(&keys),
            };
            return Some(UnfinishedRun {
                run: self.with_drops(run, origin, fate),
                growing,
                advice,
            });
        }
        None
    }

    /// After the answer [`Fails`](RecoveryResult::Fails), returns the origin from which a run fails
    /// soonest, however long the path to it is.
    pub(crate) fn nearest_origin(&mut self) -> Option<usize> {
        self.graph.origins.iter_mut().for_each(|origin| origin.depth = 0);
        Analysis::new(&mut self.graph).lasso.map(|lasso| lasso.start)
    }

    /// Searches from one state.
    fn search_from(
        &mut self,
        cases: &[InFlightFate],
        origin: Origin<'_>,
        max: usize,
    ) -> Result<(InFlightFate, Analysis), String> {
        let limit = &mut |size: RecoverySize| (size.states > max).then(String::new);
        loop {
            let (fate, analysis) = self.search(cases, &|visit| visit((0, 0), origin), limit)?;
            if analysis.lasso.is_some() || self.flushed_soundly() {
                return Ok((fate, analysis));
            }
        }
    }

    /// Returns a short run that does not recover if faults stop in this state. Where there are too
    /// many states to try all runs, it may be a sampled one.
    fn failing_run(&mut self, origin: Origin<'_>) -> Option<FailingRun> {
        self.failing_run_within(origin, SHORTENING_STATES).unwrap_or_else(|Undecided| {
            self.graph = self.graph.empty_like();
            self.failing_run_within(origin, MAX_STATES).ok()?
        })
    }

    /// The error means that the search has not ended, and no sampled schedule fails.
    fn failing_run_within(
        &mut self,
        origin: Origin<'_>,
        max: usize,
    ) -> Result<Option<FailingRun>, Undecided> {
        let found = self.search_from(self.cases(), origin, max).ok();
        let Some((fate, Analysis { summary, lasso: Some(lasso), .. })) = found else {
            let is_decided = found.is_some() && self.graph.cut_off.is_none();
            let mut sampled = if is_decided { None } else { self.sampled_failure(origin) };
            if sampled.is_none() && (!is_decided || self.graph.parts.has_samples) {
                // The schedules depend on the ids in the tables. These are those of a simulation.
                self.graph = self.graph.empty_like();
                sampled = self.sampled_failure(origin);
            }
            return if sampled.is_some() || found.is_some() { Ok(sampled) } else { Err(Undecided) };
        };
        let first = self.graph.parts.initial_key(origin, fate);
        let run = lasso.run(&mut self.graph, &summary, first);
        Ok(Some(self.with_drops(run, origin, fate)))
    }

    /// Samples schedules from a state, and returns the most serious result. If overtake counts or
    /// the samples of handlers matter in them, more follow, with exact delays and random samples.
    fn sample(&mut self, cases: &[InFlightFate], origin: Origin<'_>) -> (Sample, HandlerSamples) {
        let mut result = (Sample::Recovers, HandlerSamples::Zero);
        let first_model = TimerModel::first(self.graph.parts.rules);
        for (model, samples) in
            [(first_model, HandlerSamples::Zero), (TimerModel::Exact, HandlerSamples::Random)]
        {
            self.graph.restart(model);
            for &fate in cases {
                let first = self.graph.parts.initial_key(origin, fate);
                if self.graph.parts.origins.is_redundant(fate) {
                    continue;
                }
                match sample(&mut self.graph, &first, samples) {
                    Sample::Recovers => {}
                    cut_off @ Sample::CutOff(..) => result = (cut_off, samples),
                    Sample::Fails(run) => {
                        return (Sample::Fails(self.with_drops(run, origin, fate)), samples);
                    }
                }
            }
            // After a schedule that was cut off, a search tries the delays.
            let needs_delays = self.graph.forced.len() > 0 && matches!(result.0, Sample::Recovers);
            if !needs_delays && !self.graph.parts.has_samples {
                break;
            }
        }
        result
    }

    /// Returns whether a schedule fails only once it has exact delays and random samples.
    fn fails_with_samples(&mut self, origin: Origin<'_>) -> bool {
        matches!(self.sample(self.cases(), origin), (Sample::Fails(_), HandlerSamples::Random))
    }

    fn sampled_failure(&mut self, origin: Origin<'_>) -> Option<FailingRun> {
        match self.sample(self.cases(), origin).0 {
            Sample::Fails(run) => Some(run),
            Sample::Recovers | Sample::CutOff(..) => None,
        }
    }

    /// Like [`Self::failing_run`], but searches only if a sampled schedule does not recover. If one
    /// fails, the search for a shorter one ends after about `max` states.
    ///
    /// # Errors
    /// Fails if a sampled schedule was cut off and the search was inconclusive.
    fn sample_failure(
        &mut self,
        origin: Origin<'_>,
        max: usize,
    ) -> Result<Option<FailingRun>, Undecided> {
        let (sampled, samples) = self.sample(self.cases(), origin);
        let is_beyond_search = samples == HandlerSamples::Random && self.graph.parts.has_samples;
        // The result must be the one that a replay finds, which starts with empty tables.
        if !matches!(sampled, Sample::Recovers) {
            self.graph = self.graph.empty_like();
        }
        match sampled {
            Sample::Recovers => Ok(None),
            Sample::Fails(_) => self.failing_run_within(origin, max)?.map(Some).ok_or(Undecided),
            Sample::CutOff(..) => {
                match self.search_from(self.cases(), origin, FIRST_ANALYSIS * 2) {
                    Ok((_, Analysis { lasso: Some(_), .. })) => {
                        self.graph = self.graph.empty_like();
                        self.failing_run(origin).map(Some).ok_or(Undecided)
                    }
                    Ok((_, analysis)) if self.passes(&analysis) && !is_beyond_search => Ok(None),
                    Ok(_) | Err(_) => Err(Undecided),
                }
            }
        }
    }

    /// Adds the steps that lose messages to a run.
    fn with_drops(
        &mut self,
        run: FailingRun,
        origin: Origin<'_>,
        fate: InFlightFate,
    ) -> FailingRun {
        let world = match origin {
            Origin::World(world, _) | Origin::State(SearchState { world, .. }) => world,
            Origin::Packed { unpack, .. } => &unpack().world,
            Origin::Interned(_) => unreachable!("only proofs start from such a state"),
        };
        let mut drops = self.drops(world, fate);
        let InternedParts { scenario, cuts, .. } = self.graph.parts;
        let run = FailingRun { dropped: drops.len(), cuts, ..run };
        drops.extend(self.losses_to_cuts(world));
        run.after_dropping(drops).unblocked(scenario, world)
    }

    /// Returns the steps that lose the messages in flight on the links that are cut. A set link keeps
    /// all that were ever sent, so it has no such steps.
    fn losses_to_cuts(&self, world: &AnyWorld) -> Vec<AnyStep> {
        let InternedParts { scenario, cuts, .. } = self.graph.parts;
        let mut drops = Vec::new();
        for (to, mailbox) in scenario.node_ids().zip(&world.mail) {
            let is_live = scenario.faults.restarts > 0 || world.nodes[to].up;
            for (from, message) in mailbox.messages().filter(|(from, _)| cuts.is_cut(*from, to)) {
                let drop = Step::new(to, Act::Drop { from, message: message.clone() });
                drops.extend((is_live && scenario.links != Links::Set).then_some(drop));
            }
        }
        drops
    }

    /// Returns the steps that lose the messages in flight, if `fate` loses them. On set links,
    /// these are the messages whose delivery would have an effect.
    fn drops(&mut self, world: &AnyWorld, fate: InFlightFate) -> Vec<AnyStep> {
        if fate == InFlightFate::Delivered {
            return Vec::new();
        }
        let parts = &mut self.graph.parts;
        let scenario = parts.scenario;
        let delivered = parts.initial_key(Origin::World(world, None), InFlightFate::Delivered);
        let kept = parts.initial_key(Origin::World(world, None), fate);
        let mut drops = Vec::new();
        for (to, mailbox) in scenario.node_ids().zip(&world.mail) {
            for envelope in mailbox.envelopes() {
                let number = parts.intern_message(to, envelope);
                let will_restart = !world.nodes[to.index()].up && scenario.faults.restarts > 0;
                let is_on_set = scenario.links == Links::Set;
                let is_in = |key| parts.in_flight(key).contains(&number);
                if (is_in(&delivered) || is_on_set && will_restart) && !is_in(&kept) {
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
    pub(crate) fn statuses(&self) -> impl Iterator<Item = (Key, RecoveryStatus)> {
        let reads_nodes = self.graph.parts.responses.monitor.is_none();
        let results = (0..).zip(&self.graph.results).filter(move |_| reads_nodes);
        results.map(|(number, (status, _))| (self.graph.inputs.key(number), *status))
    }

    /// Whether the invariant was false in any state.
    pub(crate) fn has_pending_state(&self) -> bool {
        self.graph.results.iter().any(|(status, _)| *status != RecoveryStatus::Recovered)
    }

    /// Evaluates the invariant for the nodes with these ids.
    pub(crate) fn status(&self, nodes: &[u32]) -> RecoveryStatus {
        self.graph.status(nodes)
    }
}
