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
//! - nodes that are down restart if the scenario has restarts, and otherwise never. If it allows
//!   both, each of its `restart_cases` has a search of its own;
//! - a link that stays cut loses every message. Each combination of cuts has a search of its own;
//! - no connection is reset, Byzantine nodes are silent, and a perfect failure detector keeps reporting;
//! - with TCP, a send to a node that stays down or cut off fails, after any delay;
//! - a timer fires only when no message can be delivered and no node has to restart;
//! - timers keep their declared delays, and the order that they have in the state in which faults stop.
//!
//! A run that ends or loops fairly among the states that have not recovered is a violation. If
//! there is none, the longest path gives the number of timeouts that recovery takes.
//!
//! Exact delays are costly, so a search first replaces the last rule with two others:
//!
//! - a timer does not fire before another that was set no later and is certainly due before it;
//! - a timer that stays set fires before more than [`RecoveryConfig::overtaken`](crate::RecoveryConfig::overtaken)
//!   timeouts of others have passed it.
//!
//! These both add runs and remove some. So the exact delays decide after a pass in which the count has
//! forced a timer, and after a failure that needs timers to *drift* from their delays.
//!
//! `responds` is the same check, with the obligations that have stayed open since faults stopped as
//! a part of the state. `stabilizes` continues past the states that have recovered, and fails if a
//! fair loop has any state that has not. It starts with the exact delays.
//!
//! - `interned` implements the rules, with `calls` for handlers, `timing` for timers, `reports` for
//!   the failure detector, `outages` for TCP, `responses` for obligations and `statuses` for the predicate;
//! - `origins` converts the states of the main search; `terms` and `obsolete` merge equivalent ones;
//! - `ticking` ends the runs of services whose timers have no effect;
//! - `search` decides which searches a verdict needs, and `drift` whether a run keeps the delays.
//!   `forced` has the states in which counts have mattered;
//! - `graph` is one search, `loops` finds its components, and `fairness` classifies their loops;
//! - `acyclic` is tried first, and proves the common case without storing edges;
//! - `lookahead` computes steps in batches, and `tables` has the hash tables;
//! - `lasso` extracts a run, and `growth` names what keeps an undecided one from looping;
//! - `random_loops` repeats a loop with random samples;
//! - `losses` adds the steps that lose messages to such a run;
//! - `sampling` replaces the search in simulation, and `clock` samples its delays. `extremes` keeps
//!   them at the ends of their ranges;
//! - `query` checks a single state, `from_state` does so under each combination of cuts, and `undecided`
//!   finds the run that leaves one undecided;
//! - `stored` checks the run of a file, which `followed` takes step by step.

mod acyclic;
pub(crate) mod calls;
mod clock;
mod drift;
mod extremes;
mod fairness;
mod followed;
mod forced;
mod from_state;
mod graph;
mod growth;
pub(crate) mod interned;
mod lasso;
mod lookahead;
mod loops;
mod losses;
mod obsolete;
mod origins;
mod outages;
mod query;
mod random_loops;
mod reports;
mod responses;
mod sampling;
mod search;
mod statuses;
pub(crate) mod stored;
mod tables;
pub(crate) mod terms;
mod ticking;
mod timing;
mod undecided;

use crate::recovery::acyclic::longest_recovery;
use crate::recovery::interned::{InternedParts, Key};
use crate::recovery::lasso::Analysis;
use crate::recovery::search::{Analysed, Pass, Search, Searched, obstacle};
use crate::recovery::statuses::RecoveryStatus;
use crate::recovery::timing::TimerModel;
use crate::util::errors::Stopped;

pub(crate) use from_state::{Undecided, sample_failure};
pub(crate) use lasso::{FailingRun, RunSource};
pub(crate) use lookahead::Batching;
pub(crate) use origins::Origin;
pub(crate) use query::Query;
pub(crate) use undecided::UndecidedTrace;

/// The state limit of a search that has a single origin.
const MAX_STATES: usize = 2_000_000;
/// The same once a sampled schedule has failed, so that the search could only find a shorter run.
pub(crate) const SHORTENING_STATES: usize = 1 << 17;
/// The graph may be infinite, so the search looks for a failing run after this many states, and
/// again each time it has doubled.
const FIRST_ANALYSIS: usize = 1 << 15;
/// The state limit of the search that follows a sampled schedule which was cut off.
const CUT_OFF_STATES: usize = 2 * FIRST_ANALYSIS;
/// The state limit of the search for an undecided run to show.
const UNDECIDED_STATES: usize = 8 * FIRST_ANALYSIS;
/// The state limit of those two searches if machines are identified by their events. No state then
/// repeats, and each branch replays a machine.
const HISTORY_STATES: usize = 1 << 10;
/// The state limit of the search which shows that a sampled schedule has no need of its drift.
const DRIFT_STATES: usize = 1 << 12;
/// The size of a search that costs about as much as the sampled schedules.
const FEW_STATES: usize = 1 << 10;

/// Whether every run recovers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum RecoveryResult {
    /// Every run does, within this many timeouts.
    Within(u32),
    /// Some run does not if faults stop in the state with the number `origin`. One fails soonest from
    /// `nearest`, however long the path to that is.
    Fails { origin: usize, nearest: usize },
    /// A run from the state of this number neither recovers nor is a counterexample.
    Undecided { origin: usize, reason: String },
    /// The search could not finish, for this reason.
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
pub(crate) type OriginVisitor<'s> = dyn FnMut((usize, u32), Origin<'_>) -> Result<(), Stopped> + 's;

/// Visits the states in which faults stop, by increasing depth.
pub(crate) type Origins<'o> = dyn Fn(&mut OriginVisitor<'_>) -> Result<(), Stopped> + 'o;

/// The check of all states of a main search. Its searches share their handler calls.
pub(crate) struct Recovery<'a> {
    parts: InternedParts<'a>,
    batching: Batching,
    /// Whether a pass relies on the merging of terms, because they grow forever.
    pub(crate) shifts_terms: bool,
    /// Whether overtake counts have ruled out runs, which may take more timeouts than the others.
    pub(crate) has_longer_runs: bool,
}

impl<'a> Recovery<'a> {
    pub(crate) fn new(query: Query<'a>, batching: Batching) -> Recovery<'a> {
        Recovery { parts: query.tables(), batching, shifts_terms: false, has_longer_runs: false }
    }

    /// Decides whether the system recovers from all origins, which stand for `main_states` states.
    pub(crate) fn check(
        &mut self,
        main_states: usize,
        origins: &Origins<'_>,
        limit: &mut RecoveryLimit<'_>,
    ) -> RecoveryResult {
        let Recovery { parts, batching, shifts_terms, has_longer_runs } = self;
        let (cases, model) = (parts.cases(), TimerModel::first(parts.rules));
        parts.origins.are_exhaustive = true;

        // Tests that force batches compare the graph with the fast path.
        let mut fast = None;
        if !batching.is_forced && !parts.rules.is_stability() {
            // The proofs of reductions cover every call in the tables, so a failed attempt leaves none.
            let mut tables = InternedParts::new(parts.scenario, parts.invariant, parts.cuts);
            tables.obsolete.are_flushed = parts.obsolete.are_flushed;
            tables.origins.are_exhaustive = true;
            match longest_recovery(&mut tables, model, cases, main_states, origins, limit) {
                Ok(Some(longest)) => (*parts, fast) = (tables, Some(longest)),
                Ok(None) => {}
                Err(Stopped(reason)) => return RecoveryResult::Unknown(reason),
            }
        }

        let mut search = Search { cases, origins, limit, batching: Some(*batching) };
        let searched = match fast {
            Some((timeouts, forced)) => {
                search.confirm_with_delays(Pass { parts, timeouts, forced, shifts_terms: false })
            }
            None => search.run(parts, model),
        };
        if let Ok(Searched::Passes(pass)) = &searched {
            (*shifts_terms, *has_longer_runs) = (pass.shifts_terms, !pass.forced.is_empty());
        }
        RecoveryResult::of(searched)
    }

    /// Like [`check`](Self::check), but only for the runs in which timers keep their delays.
    pub(crate) fn check_with_delays(
        &mut self,
        origins: &Origins<'_>,
        limit: &mut RecoveryLimit<'_>,
    ) -> RecoveryResult {
        let (cases, batching) = (self.parts.cases(), Some(self.batching));
        let searched =
            Search { cases, origins, limit, batching }.run(&mut self.parts, TimerModel::Exact);
        let result = RecoveryResult::of(searched);
        // An unfair loop leaves no bound on the timeouts.
        self.has_longer_runs = self.parts.has_deferred() || self.parts.may_starve();
        result
    }

    /// Returns the nodes, messages and handler calls of the searches.
    pub(crate) fn parts(&mut self) -> &mut InternedParts<'a> {
        &mut self.parts
    }

    /// Returns each tuple of nodes in which the invariant was evaluated, with the result.
    pub(crate) fn statuses(&self) -> impl Iterator<Item = (Key, RecoveryStatus)> {
        let reads_nodes = self.parts.responses.monitor.is_none();
        self.parts.statuses.iter().filter(move |_| reads_nodes)
    }

    /// Whether the invariant was false in any state.
    pub(crate) fn has_pending_state(&self) -> bool {
        self.parts.statuses.iter().any(|(_, status)| status != RecoveryStatus::Recovered)
    }

    /// Evaluates the invariant for the nodes with these ids.
    pub(crate) fn status(&self, nodes: &[u32]) -> RecoveryStatus {
        self.parts.status(nodes)
    }
}

impl RecoveryResult {
    fn of(searched: Result<Searched<'_, '_>, Stopped>) -> RecoveryResult {
        let Analysed { mut graph, analysis, undecided, .. } = match searched {
            Ok(Searched::Passes(pass)) => return RecoveryResult::Within(pass.timeouts),
            Ok(Searched::Objects(analysed)) => *analysed,
            Err(Stopped(reason)) => return RecoveryResult::Unknown(reason),
        };
        match (&analysis.lasso, undecided) {
            (Some(lasso), _) => {
                let origin = lasso.start;
                drop(analysis);
                graph.origins.iter_mut().for_each(|origin| origin.depth = 0);
                let nearest = Analysis::new(&mut graph).lasso.map_or(origin, |lasso| lasso.start);
                RecoveryResult::Fails { origin, nearest }
            }
            (None, Some((lasso, reason))) => {
                RecoveryResult::Undecided { origin: lasso.start, reason }
            }
            (None, None) => {
                let (reason, _) = obstacle(&graph, &analysis).expect("the search has objected");
                RecoveryResult::Unknown(reason)
            }
        }
    }
}
