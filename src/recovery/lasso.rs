//! Picks a short run that does not recover from the graph, and turns it into steps.

use std::collections::{BTreeMap, BTreeSet};

use crate::protocol::NodeId;
use crate::protocol::cuts::Cuts;
use crate::recovery::drift::Schedule;
use crate::recovery::fairness::{Cycles, LoopFairness};
use crate::recovery::graph::Graph;
use crate::recovery::interned::{Key, RecoveryAction, WorldStep};
use crate::recovery::loops::{LoopSummary, Recoverability, components_within};
use crate::recovery::random_loops::NEEDS_ZERO;
use crate::recovery::terms::PartId;
use crate::recovery::timing::TimerModel;
use crate::scenario::failure::{Loss, Unrecovering};
use crate::scenario::{Reason, Violation};
use crate::system::untyped::AnyStep;
use crate::util::graph::shortest_path;
use crate::util::lists::collect_by_insert;
use crate::util::words::pluralize;

/// How many states of each kind of loop are tried as the start of a loop, the nearest first.
const MAX_LOOP_STARTS: usize = 60;

const STARVES_TIMER: &str = "messages can flow forever while a timer stays set, and timers fire \
                             only when no message is in flight";
const STOPS_TIME: &str = "timers without a delay can fire forever, so that no time passes and \
                          another timer never fires";
const NO_BOUND: &str = "timers can fire any number of times while a node accepts a message only \
    intermittently, and defers it otherwise";

/// Where a [`FailingRun`] comes from.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum RunSource {
    #[default]
    Search,
    /// No search of this model has shown what it says about other schedules.
    File,
    /// A search has found it, because the run of a file does not apply.
    InPlaceOfFile,
}

/// A run that does not recover.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct FailingRun {
    /// The steps after faults stop.
    pub(crate) steps: Vec<AnyStep>,
    /// How many of the first steps drop messages that were in flight, on links that are not cut.
    pub(crate) dropped: usize,
    /// The links that stay cut.
    pub(crate) cuts: Cuts,
    /// The nodes that stay down, although the scenario has restarts.
    pub(crate) stay_down: Vec<NodeId>,
    /// See [`Unrecovering::had_drops`].
    pub(super) had_drops: bool,
    /// The index of the step from which the run repeats forever; `None` if the run ends.
    pub(crate) loop_start: Option<usize>,
    /// The number of further steps after which its states repeat too.
    pub(super) closes_after: usize,
    /// The number of steps after which no schedule recovers.
    pub(crate) unrecoverable_at: Option<usize>,
    /// Whether some other schedule is known to recover from the last state.
    pub(crate) can_recover: bool,
    /// Whether the predicate of `stabilizes` holds in some state of the loop.
    pub(crate) relapses: bool,
    /// Why the invariant does not hold in the last state.
    pub(crate) reason: Reason,
    pub(crate) source: RunSource,
    /// The run with drift that was found first. Earlier releases reported that one.
    pub(super) replaces: Option<Box<FailingRun>>,
}

impl FailingRun {
    /// Puts the steps that drop messages in flight before the others.
    pub(super) fn after_dropping(mut self, drops: Vec<AnyStep>) -> FailingRun {
        self.loop_start = self.loop_start.map(|loop_start| loop_start + drops.len());
        // What a cut loses is lost as soon as faults stop.
        self.unrecoverable_at =
            self.unrecoverable_at.map(|at| if at == 0 { self.dropped } else { at + drops.len() });
        self.steps.splice(..0, drops);
        self
    }

    /// Returns the failure of `invariant` that this run shows.
    pub(crate) fn failure(&self, invariant: &str) -> Violation {
        let ending = match self.loop_start {
            None => "a run ends".to_string(),
            Some(loop_start) => {
                let cycle = pluralize(self.steps.len() - loop_start, "step");
                let loops = if self.unrecoverable_at.is_some() { "loops" } else { "can loop" };
                let relapses = if self.relapses { ", and keeps losing the property" } else { "" };
                format!("a run {loops} forever ({cycle}){relapses}")
            }
        };
        self.failure_with(invariant, self.reason.clone(), ending)
    }

    /// Returns a failure with the lasting faults of this run.
    pub(super) fn failure_with(
        &self,
        invariant: &str,
        reason: Reason,
        ending: String,
    ) -> Violation {
        Violation::because(invariant, reason).after(Unrecovering {
            cuts: self.cuts,
            loss: if self.dropped > 0 { Loss::Messages(self.dropped) } else { Loss::None },
            ending: Some(ending),
            had_drops: self.had_drops,
            outdated: None,
            could_recover: self.can_recover && self.loop_start.is_some(),
            replaces: self.replaces.as_ref().map(|run| run.failure(invariant)),
        })
    }
}

/// A path through the graph to an end, or once round a loop.
pub(super) struct Lasso {
    /// The number of the state of the main search in which faults stop.
    pub(super) start: usize,
    /// The states, each with the action taken there if it matters which.
    worlds: Vec<(u32, Option<(usize, RecoveryAction)>)>,
    loop_start: Option<usize>,
    panicked: Option<Reason>,
}

/// The shortest paths from the origins of a graph, counting the steps before faults stop.
struct ShortestPaths {
    /// The reachable states by increasing length.
    order: Vec<u32>,
    /// By state: the length of its path, `u32::MAX` if it has none.
    length: Vec<u32>,
    /// By state: its predecessor; an origin is its own.
    parent: Vec<u32>,
}

impl ShortestPaths {
    fn new(graph: &Graph<'_, '_>) -> ShortestPaths {
        let count = graph.worlds.len();
        let mut paths = ShortestPaths {
            order: Vec::new(),
            length: vec![u32::MAX; count],
            parent: vec![0; count],
        };
        let mut origins = graph.origins.iter().peekable();
        let mut next = 0;
        loop {
            let queued = paths.order.get(next).map(|&world| (world, paths.length[world as usize]));
            let is_due = |depth: u32| queued.is_none_or(|(_, length)| depth <= length);
            if let Some(origin) = origins.next_if(|origin| is_due(origin.depth)) {
                paths.reach(origin.world, origin.world, origin.depth);
            } else if let Some((world, length)) = queued {
                next += 1;
                for to in graph.edges(world).iter().filter_map(|edge| edge.to()) {
                    paths.reach(to, world, length + 1);
                }
            } else {
                return paths;
            }
        }
    }

    fn reach(&mut self, world: u32, parent: u32, length: u32) {
        if self.length[world as usize] == u32::MAX {
            self.length[world as usize] = length;
            self.parent[world as usize] = parent;
            self.order.push(world);
        }
    }

    /// Returns the path to a state, continued by a loop from there if `cycle` has one.
    fn lasso(
        &self,
        graph: &Graph<'_, '_>,
        last: u32,
        cycle: Vec<(u32, Option<(usize, RecoveryAction)>)>,
    ) -> Lasso {
        let mut worlds = Vec::new();
        let mut first = last;
        while self.parent[first as usize] != first {
            first = self.parent[first as usize];
            worlds.push((first, None));
        }
        worlds.reverse();
        let origin = graph.origins.iter().find(|origin| origin.world == first);
        let start = origin.expect("a path starts at an origin").state as usize;
        let loop_start = (!cycle.is_empty()).then_some(worlds.len());
        let panicked = graph.panics.get(&last).filter(|_| cycle.is_empty()).cloned();
        worlds.extend(cycle);
        worlds.push((last, None));
        Lasso { start, worlds, loop_start, panicked }
    }
}

/// What the expanded part of a graph shows.
pub(super) struct Analysis {
    pub(super) summary: LoopSummary,
    /// A short run that does not recover.
    pub(super) lasso: Option<Lasso>,
    /// Why a loop that is no counterexample still prevents a proof, and a state on it.
    pub(super) undecided: Option<(&'static str, u32)>,
}

impl Analysis {
    /// Like [`new`](Self::new). But if the loop of the shortest run does not repeat with random samples,
    /// only the loops without any samples count.
    pub(super) fn confirmed(graph: &mut Graph<'_, '_>) -> Analysis {
        if graph.zero_loop.is_none() {
            let analysis = Analysis::new(graph);
            let lasso = analysis.lasso.as_ref().filter(|_| graph.parts.has_samples);
            let Some((lasso, first)) = lasso.and_then(|it| Some((it, it.cycle().next()?))) else {
                return analysis;
            };
            let (_, schedule) =
                lasso.run(graph, &analysis.summary, graph.worlds.key(lasso.worlds[0].0));
            if !graph.parts.needs_fixed_samples(&schedule) {
                return analysis;
            }
            graph.zero_loop = Some(first);
        }

        let worlds = 0..graph.worlds.len() as u32;
        let samples =
            |world| graph.is_expanded(world) && graph.parts.may_sample(&graph.worlds.key(world));
        graph.is_sampling = worlds.map(samples).collect();
        Analysis::new(graph)
    }

    pub(super) fn new(graph: &mut Graph<'_, '_>) -> Analysis {
        let mut summary = LoopSummary::new(graph);
        let mut livelocks = Vec::new();
        let mut undecided = graph.zero_loop.map(|world| (NEEDS_ZERO, world));
        let may_starve = graph.parts.may_starve();
        let mut components = summary.looping_components(graph.parts.has_deferred() || may_starve);
        if graph.parts.terms.merged_wrongly() {
            // The steps of a state no longer match its edges, and the search must start again.
            components.clear();
        }
        while let Some(members) = components.pop() {
            let cycles = Cycles::new(graph, &members);
            if cycles.can_deliver_deferred() || may_starve {
                summary.clear_timed_loop(members[0]);
            } else if summary.is_on_timed_loop(members[0]) {
                continue;
            }
            if let Some(rest) = cycles.without_withheld() {
                let lacks_bound =
                    cycles.is_timed() && graph.parts.timings.model() == TimerModel::Counted;
                undecided = undecided.or(lacks_bound.then_some((NO_BOUND, members[0])));
                components.extend(components_within(graph, &rest));
                continue;
            }
            match cycles.fairness() {
                LoopFairness::Unfair => {}
                LoopFairness::StarvesTimer => {
                    let reason = if cycles.is_timed() { STOPS_TIME } else { STARVES_TIMER };
                    undecided = Some((reason, members[0]));
                }
                LoopFairness::Livelock if members.iter().all(|world| graph.holds_in(*world)) => {}
                LoopFairness::Livelock => livelocks.push(members),
            }
        }
        let fails = |world: u32| {
            graph.is_end(world) || summary.is_on_timed_loop(world) && !graph.holds_in(world)
        };
        let has_run = !livelocks.is_empty() || (0..graph.worlds.len() as u32).any(fails);
        let lasso = has_run.then(|| shortest(graph, &summary, &livelocks));
        Analysis { summary, lasso, undecided }
    }
}

/// Returns the failing run with the fewest steps, counting those before faults stop and one round
/// of its loop. A panic comes before all others.
fn shortest(graph: &mut Graph<'_, '_>, summary: &LoopSummary, livelocks: &[Vec<u32>]) -> Lasso {
    let paths = ShortestPaths::new(graph);
    // A loop is shown from a state in which the predicate is false.
    let failing =
        Vec::from_iter(paths.order.iter().copied().filter(|world| !graph.holds_in(*world)));
    let order = || failing.iter().copied();
    let length = |world: u32| paths.length[world as usize] as usize;
    if let Some(&world) = paths.order.iter().find(|world| graph.panics.contains_key(world)) {
        return paths.lasso(graph, world, Vec::new());
    }
    let end = order().find(|world| graph.is_end(*world));
    let mut best = end.map(|end| (length(end), end, Vec::new()));
    let best_len = |best: &Option<(usize, u32, _)>| best.as_ref().map_or(usize::MAX, |best| best.0);
    for first in order().filter(|world| summary.is_on_timed_loop(*world)).take(MAX_LOOP_STARTS) {
        if length(first) + 1 < best_len(&best)
            && let Some(cycle) = summary.timed_loop(graph, first)
            && length(first) + cycle.len() < best_len(&best)
        {
            let total = length(first) + cycle.len();
            best = Some((total, first, cycle.into_iter().map(|world| (world, None)).collect()));
        }
    }
    let members = |index: usize| livelocks[index].iter().map(move |world| (*world, index));
    let component: BTreeMap<u32, usize> = collect_by_insert((0..livelocks.len()).flat_map(members));
    let mut seen = BTreeSet::new();
    let nearest =
        order().filter(|world| component.get(world).is_some_and(|index| seen.insert(*index)));
    for first in nearest.take(MAX_LOOP_STARTS) {
        let members = &livelocks[component[&first]];
        if length(first) + 1 < best_len(&best) {
            let cycle = Cycles::new(graph, members).fair_loop(first);
            let total = length(first) + cycle.len();
            if total < best_len(&best) {
                let cycle = cycle.into_iter().map(|(world, action)| (world, Some(action)));
                best = Some((total, first, cycle.collect()));
            }
        }
    }
    let (_, last, cycle) = best.expect("the graph has an end or a fair loop");
    paths.lasso(graph, last, cycle)
}

impl Lasso {
    /// Returns a shortest path to a state, and then round a shortest loop if the state is on one.
    pub(super) fn through(graph: &Graph<'_, '_>, world: u32) -> Option<Lasso> {
        let paths = ShortestPaths::new(graph);
        let edges = |from: usize| {
            let targets = graph.edges(from as u32).iter().filter_map(|edge| edge.to());
            targets.map(move |to| ((from as u32, None), to as usize))
        };
        let cycle = shortest_path(world as usize, edges, |_, to| to == world as usize);
        (paths.length[world as usize] != u32::MAX)
            .then(|| paths.lasso(graph, world, cycle.unwrap_or_default()))
    }

    /// Returns its states in normal form.
    pub(super) fn keys(&self, graph: &Graph<'_, '_>) -> Vec<Key> {
        self.worlds.iter().map(|(world, _)| graph.worlds.key(*world)).collect()
    }

    /// Returns the states of its loop.
    fn cycle(&self) -> impl Iterator<Item = u32> {
        self.worlds[self.loop_start.unwrap_or(self.worlds.len())..].iter().map(|(world, _)| *world)
    }

    /// Returns its states that may stand for ones with higher terms.
    pub(super) fn merged_keys(&self, graph: &Graph<'_, '_>) -> Vec<Key> {
        let merged = self.worlds.iter().position(|(world, _)| graph.is_merged[*world as usize]);
        let Some(first) = merged else { return Vec::new() };
        self.keys(graph).split_off(first.min(self.loop_start.unwrap_or(first)))
    }

    /// Returns its steps from `state`, the state in which it starts, with the actual terms.
    pub(super) fn run(
        &self,
        graph: &mut Graph<'_, '_>,
        summary: &LoopSummary,
        mut state: Key,
    ) -> (FailingRun, Schedule) {
        let Graph { parts, worlds, .. } = &mut *graph;
        let flushed = parts.flush(&mut state, |_, _| true);
        let mut steps: Vec<AnyStep> = parts.deliveries(&flushed).collect();
        let mut schedule = Schedule::default();
        let mut loop_start = None;
        let mut unrecoverable_at = None;
        let mut can_recover = false;
        for (index, &(world, wanted)) in self.worlds.iter().enumerate() {
            if summary.recoverability(world) == Recoverability::Unrecoverable {
                unrecoverable_at.get_or_insert(if index == 0 { 0 } else { steps.len() });
            }
            can_recover = summary.recoverability(world) == Recoverability::Recoverable;
            if self.loop_start == Some(index) {
                loop_start = Some(steps.len());
                schedule.repeat_from(schedule.len());
            }
            let next = self.worlds.get(index + 1).map(|&(next, _)| worlds.key(next));
            let lowering = parts.lowering(&state);
            let mut successors = Vec::new();
            parts.steps(&state, |step, successor| successors.push((step, successor)));
            let is_next_step = |(step, successor): &(WorldStep, Key)| {
                let Some(next) = &next else {
                    return self.panicked.is_some() && step.panicked.is_some();
                };
                let action = match (step.action.message(), lowering) {
                    (Some(message), Some(change)) => {
                        let lowered = parts.shifted(PartId::Message(message), change);
                        step.action.with_message(|_| lowered)
                    }
                    _ => step.action,
                };
                step.panicked.is_none()
                    && wanted.is_none_or(|wanted| wanted == (step.node, action))
                    && parts.normal(successor).as_ref().unwrap_or(successor) == next
            };
            if let Some((step, successor)) = successors.into_iter().find(is_next_step) {
                steps.extend(parts.steps_of(&step));
                schedule.push(std::mem::replace(&mut state, successor), &step);
            }
        }
        let relapses = self.cycle().any(|world| graph.holds_in(world));
        // The end of the loop may repeat the steps just before it.
        let mut closes_after = 0;
        while let Some(first) = loop_start
            && !relapses
            && first > 0
            && steps[first - 1] == steps[steps.len() - 1]
        {
            steps.pop();
            loop_start = Some(first - 1);
            closes_after += 1;
        }
        let reason = self.panicked.clone().unwrap_or_else(|| graph.parts.reason(&state));
        let run = FailingRun {
            steps,
            loop_start,
            closes_after,
            unrecoverable_at,
            can_recover,
            relapses,
            reason,
            ..FailingRun::default()
        };
        (run, schedule)
    }
}
