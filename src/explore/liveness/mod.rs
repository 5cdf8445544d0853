//! Checks the liveness properties of a transition system under its fairness conditions.
//!
//! The search records a labelled graph as it goes. Afterwards each claim is checked on its own: it
//! is violated if a request reaches a fair component without a response.
//!
//! - `state_graph` stores the graph.
//! - `components` finds the fair components.
//! - `shortest_lasso` builds the counterexample.
//! - `separate_search` checks the properties if other invariants need the fast search.

mod components;
pub(super) mod separate_search;
mod shortest_lasso;
pub(super) mod state_graph;

use crate::explore::Limits;
use crate::explore::liveness::components::FairComponents;
use crate::explore::liveness::shortest_lasso::{GraphLasso, LassoSearch};
use crate::explore::liveness::state_graph::StateGraph;
use crate::explore::transition_search::why_not_used;
use crate::protocol::node::try_user_code;
use crate::protocol::{Panic, StateExpander, StoredStates};
use crate::scenario::ClaimKind;
use crate::scenario::verdict::Omission;
use crate::system::behaviour::LabelledTrace;
use crate::system::untyped::{AnyScenario, AnyStep};
use crate::system::{ClaimLabels, Labeller};
use crate::util::errors::Stopped;

/// Asks whether the check may go on. The error is the reason to stop.
pub(super) type Poll<'a> = dyn FnMut() -> Result<(), Stopped> + 'a;

/// The most fairness conditions that a verdict names. Of more, it names half as many.
const MAX_LISTED: usize = 12;

/// The graph of a search, and the properties to check on it.
pub(super) struct LivenessCheck<'a> {
    labeller: Labeller<'a>,
    graph: StateGraph,
    /// The steps before the search, if there are any.
    prefix: Option<LabelledTrace<'a>>,
}

/// How much of the state space a graph covers.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum GraphExtent {
    Whole,
    /// A state constraint or a depth limit excluded a step or an initial state.
    Bounded,
    /// The search stopped early.
    Partial,
}

/// The result for one property.
pub(super) enum LivenessResult {
    /// It holds. The note names the formulas that hold only because their left side never does.
    Holds(Option<String>),
    /// The first state of a lasso, and each step as its index among the steps of its state. The loop
    /// begins after `prefix` steps.
    Violated { start: usize, steps: Vec<usize>, prefix: usize },
    /// What was never reached.
    Vacuous(String),
    /// Why there is no answer.
    Unknown(String),
}

impl<'a> LivenessCheck<'a> {
    /// Prepares to check the named properties in a search that begins after `prefix_steps`.
    pub(super) fn new(
        scenario: &'a AnyScenario,
        names: &[&str],
        prefix_steps: &[AnyStep],
        expander: &mut dyn StateExpander,
    ) -> Result<LivenessCheck<'a>, Panic> {
        let labeller = try_user_code(|| Labeller::new(scenario, names, expander))?;
        let prefix = match prefix_steps {
            [] => None,
            _ => Some(LabelledTrace::of(scenario, prefix_steps, names)?.ok_or_else(|| {
                let message = "the prefix is not a path of the system".to_string();
                Panic { message, goal: None, site: None }
            })?),
        };
        Ok(LivenessCheck { graph: StateGraph::new(&labeller), labeller, prefix })
    }

    /// Labels the state that `expander` has just expanded, before any successor is stored.
    pub(super) fn begin_state(
        &mut self,
        expander: &mut dyn StateExpander,
        stored: &StoredStates,
        successors: usize,
    ) -> Result<(), Panic> {
        try_user_code(|| self.labeller.label(expander, stored, successors))
    }

    /// Records that a successor of that state is another state, with the number `target`.
    #[inline]
    pub(super) fn add_step(&mut self, successor: usize, target: usize) {
        self.graph.add_step(target, self.labeller.steps.row(successor));
    }

    pub(super) fn end_state(&mut self) {
        self.graph.add_state(self.labeller.state.row(0));
    }

    /// Adds the states that another thread has expanded.
    pub(super) fn append(&mut self, part: &StateGraph) {
        self.graph.append(part);
    }

    /// Returns the peak memory of the graph and its check.
    pub(super) fn bytes(&self) -> usize {
        self.graph.peak_bytes()
    }

    /// Checks a property. The first `starts` states are those in which the search began.
    ///
    /// # Errors
    /// Returns the reason that `poll` gives to stop.
    pub(super) fn check(
        &self,
        name: &str,
        starts: usize,
        extent: GraphExtent,
        poll: &mut Poll<'_>,
    ) -> Result<LivenessResult, Stopped> {
        let graph = &self.graph;
        let labeller = &self.labeller;
        let claims = || labeller.claims.iter().filter(|claim| claim.property == name);
        let mut best = None::<GraphLasso>;
        let mut cut_off = None;
        for claim in claims() {
            poll()?;
            let was_pending = match &self.prefix {
                Some(prefix) => prefix.pending_since(claim).is_some(),
                None => claim.starts_pending(),
            };
            let pending = if was_pending { starts } else { 0 };
            let components = &FairComponents::find(graph, labeller, Some(claim), pending, poll)?;
            if components.has_fair {
                let search = LassoSearch { graph, labeller, claim, components };
                let lasso = search.shortest(starts, was_pending);
                let size = |lasso: &GraphLasso| (lasso.prefix, lasso.steps.len());
                best = best.filter(|best| size(best) <= size(&lasso)).or(Some(lasso));
            } else if components.has_dead_end {
                // Without bounds, a component that no step leaves is fair.
                cut_off = cut_off.or(Some(claim));
            }
        }
        if let Some(GraphLasso { start, mut steps, prefix }) = best {
            let mut state = start;
            for step in &mut steps {
                let target = graph.target(*step);
                *step -= graph.steps(state).start;
                state = target;
            }
            return Ok(LivenessResult::Violated { start, steps, prefix });
        }
        Ok(if extent == GraphExtent::Partial {
            LivenessResult::Unknown("the search stopped early".to_string())
        } else if extent == GraphExtent::Bounded
            && !FairComponents::find(graph, labeller, None, 0, poll)?.has_fair
        {
            LivenessResult::Vacuous(format!("a fair behaviour within the bounds, for `{name}`"))
        } else if let Some(claim) = cut_off {
            LivenessResult::Unknown(format!(
                "the state constraint or the depth limit cuts off a behaviour that has not yet \
                 satisfied it{}, and cannot within these bounds",
                parameters(claim)
            ))
        } else if claims().next().is_none() {
            LivenessResult::Vacuous(format!("any formula of `{name}`, because it has none"))
        } else {
            let idle: Vec<_> = claims().filter(|claim| self.is_never_requested(claim)).collect();
            if idle.len() == claims().count() {
                LivenessResult::Vacuous(format!("the left side of `{name}`"))
            } else {
                LivenessResult::Holds(idle.first().map(|first| {
                    let first = parameters(first);
                    let all = claims().count();
                    let count = format!("{} of {all} formulas", idle.len());
                    format!("the left side of `{name}` never holds{first} ({count})")
                }))
            }
        })
    }

    fn is_never_requested(&self, claim: &ClaimLabels) -> bool {
        claim.claim.kind == ClaimKind::LeadsTo
            && !self.prefix.as_ref().is_some_and(|prefix| prefix.has_request(claim))
            && !(0..self.graph.states()).any(|state| claim.requests(self.graph.state(state)))
    }

    /// Describes the assumptions under which the named properties hold.
    pub(super) fn covered(&self, names: &[&str], extent: GraphExtent) -> String {
        let fair = &self.labeller.fair;
        let shown = if fair.len() > MAX_LISTED { MAX_LISTED / 2 } else { fair.len() };
        let mut named: Vec<String> = fair.iter().take(shown).map(ToString::to_string).collect();
        named.extend((fair.len() > shown).then(|| format!("and {} more", fair.len() - shown)));
        let fairness = match fair.len() {
            0 => "without fairness".to_string(),
            _ => format!("under {}", named.join(", ")),
        };
        let bounds = match extent {
            GraphExtent::Whole => "",
            _ => ", only for the behaviours that never leave the bounds (some do)",
        };
        format!("`{}` {fairness}{bounds}", names.join("`, `"))
    }
}

fn parameters(claim: &ClaimLabels) -> String {
    match claim.claim.label.as_str() {
        "" => String::new(),
        label => format!(" for {label}"),
    }
}

/// What a search has to say about its liveness properties, apart from violations.
#[derive(Default)]
pub(super) struct LivenessFindings {
    /// The properties that hold, are violated, or are listed below.
    pub(super) answered: Vec<&'static str>,
    /// The properties without an answer, each with the reason.
    pub(super) unknown: Vec<(&'static str, String)>,
    pub(super) unreached: Vec<String>,
    /// The end of the verdict's description of what was covered.
    pub(super) covered: Option<String>,
}

impl LivenessFindings {
    /// Returns an omission for each liveness property that an exhaustive search has not decided.
    pub(super) fn omissions(&self, scenario: &AnyScenario, limits: &Limits) -> Vec<Omission> {
        let mut skipped = scenario.temporal_names(limits.only.as_deref());
        skipped.retain(|name| !self.answered.contains(name));

        let unknown = self.unknown.iter().map(|(name, reason)| Omission::liveness(name, reason));
        let skip = |name| Omission::liveness(name, &why_not_used(scenario, limits));
        unknown.chain(skipped.into_iter().map(skip)).collect()
    }
}
