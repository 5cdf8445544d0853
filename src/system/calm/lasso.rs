//! Picks a short run that does not recover from the graph, and turns it into steps.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::lists::inserted;
use crate::system::calm::fairness::{Cycles, LoopFairness};
use crate::system::calm::graph::Graph;
use crate::system::calm::loops::{LoopSummary, Prospect, components_within};
use crate::system::calm::numbered::{Key, RecoveryAction, WorldStep};
use crate::system::calm::terms::NumberedPart;
use crate::system::untyped::AnyStep;
use crate::words::many;

/// How many states of each kind of loop are tried as the start of a loop, the nearest first.
const TRIED: usize = 60;

/// The start of the violation reason if no message is lost when faults stop.
pub(crate) const WITHOUT_LOSS: &str = "after faults stop, ";

const STARVES_TIMER: &str = "messages can flow for ever while a timer stays set, and timers fire \
                             only when no message is in flight";
const NO_BOUND: &str = "timers can fire any number of times while a node accepts a message only \
    intermittently, and defers it otherwise";

/// A run that does not recover.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct LostRun {
    /// The steps after faults stop.
    pub(crate) steps: Vec<AnyStep>,
    /// How many of the first steps drop the messages that were in flight.
    pub(crate) dropped: usize,
    /// The index of the step from which the run repeats for ever; `None` if the run ends.
    pub(crate) again: Option<usize>,
    /// The number of steps after which no schedule recovers.
    pub(crate) hopeless: Option<usize>,
    /// Whether some other schedule is known to recover from the last state.
    pub(crate) has_way_out: bool,
    /// Why the invariant does not hold in the last state.
    pub(crate) wrong: String,
}

impl LostRun {
    /// Puts the steps that drop the messages in flight before the others.
    pub(super) fn after_dropping(mut self, drops: Vec<AnyStep>) -> LostRun {
        self.dropped = drops.len();
        self.again = self.again.map(|again| again + drops.len());
        self.hopeless = self.hopeless.map(|hopeless| hopeless + drops.len());
        self.steps.splice(..0, drops);
        self
    }
}

impl fmt::Display for LostRun {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.dropped {
            0 => f.write_str(WITHOUT_LOSS)?,
            lost => write!(f, "after faults stop with {} lost, ", many(lost, "message"))?,
        }
        let wrong = &self.wrong;
        let Some(again) = self.again else { return write!(f, "a run ends: {wrong}") };
        let round = many(self.steps.len() - again, "step");
        let loops = if self.hopeless.is_some() { "loops" } else { "can loop" };
        write!(f, "a run {loops} for ever ({round}): {wrong}")?;
        match self.has_way_out {
            true => f.write_str("; it could recover, but nothing forces it to"),
            false => Ok(()),
        }
    }
}

/// A path through the graph to an end, or once round a loop.
pub(super) struct Lasso {
    /// The number of the state of the main search in which faults stop.
    pub(super) start: usize,
    /// The states, each with the action taken there if it matters which.
    worlds: Vec<(u32, Option<(usize, RecoveryAction)>)>,
    again: Option<usize>,
    panicked: Option<String>,
}

/// The shortest paths from the origins of a graph, counting the steps before faults stop.
struct ShortestPaths {
    /// The reachable states by increasing length.
    order: Vec<u32>,
    /// By state: the length of its path, `u32::MAX` if it has none.
    length: Vec<u32>,
    /// By state: its predecessor; an origin is its own.
    before: Vec<u32>,
}

impl ShortestPaths {
    fn of(graph: &Graph<'_>) -> ShortestPaths {
        let count = graph.worlds.len();
        let mut paths = ShortestPaths {
            order: Vec::new(),
            length: vec![u32::MAX; count],
            before: vec![0; count],
        };
        let (mut origins, mut next) = (graph.origins.iter().peekable(), 0);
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

    fn reach(&mut self, world: u32, before: u32, length: u32) {
        if self.length[world as usize] == u32::MAX {
            (self.length[world as usize], self.before[world as usize]) = (length, before);
            self.order.push(world);
        }
    }

    /// Returns the path to a state, continued by a loop from there if `round` has one.
    fn lasso(
        &self,
        graph: &Graph<'_>,
        last: u32,
        round: Vec<(u32, Option<(usize, RecoveryAction)>)>,
    ) -> Lasso {
        let (mut worlds, mut first) = (Vec::new(), last);
        while self.before[first as usize] != first {
            first = self.before[first as usize];
            worlds.push((first, None));
        }
        worlds.reverse();
        let origin = graph.origins.iter().find(|origin| origin.world == first);
        let start = origin.expect("a path starts at an origin").state as usize;
        let again = (!round.is_empty()).then_some(worlds.len());
        let panicked = graph.panics.get(&last).filter(|_| round.is_empty()).cloned();
        worlds.extend(round);
        worlds.push((last, None));
        Lasso { start, worlds, again, panicked }
    }
}

/// What the expanded part of a graph shows.
pub(super) struct Analysis {
    pub(super) summary: LoopSummary,
    /// A short run that does not recover.
    pub(super) lasso: Option<Lasso>,
    /// Why a loop that is no counterexample still prevents a proof.
    pub(super) undecided: Option<&'static str>,
}

impl Analysis {
    pub(super) fn of(graph: &mut Graph<'_>) -> Analysis {
        let mut summary = LoopSummary::of(graph);
        let (mut livelocks, mut undecided) = (Vec::new(), None);
        let mut components = summary.looping_components(graph.parts.has_deferred());
        while let Some(members) = components.pop() {
            let cycles = Cycles::of(graph, &members);
            if cycles.offers_deferred() {
                summary.distrust_timed_loops(members[0]);
            } else if summary.is_on_timed_loop(members[0]) {
                continue;
            }
            if let Some(rest) = cycles.without_withheld() {
                undecided = undecided.or(cycles.is_timed().then_some(NO_BOUND));
                components.extend(components_within(graph, &rest));
                continue;
            }
            match cycles.fairness() {
                LoopFairness::Unfair => {}
                LoopFairness::StarvesTimer => undecided = Some(STARVES_TIMER),
                LoopFairness::Livelock => livelocks.push(members),
            }
        }
        let fails = |world: u32| graph.is_end(world) || summary.is_on_timed_loop(world);
        let has_run = !livelocks.is_empty() || (0..graph.worlds.len() as u32).any(fails);
        let lasso = has_run.then(|| shortest(graph, &summary, &livelocks));
        Analysis { summary, lasso, undecided }
    }
}

/// Returns the failing run with the fewest steps, counting those before faults stop and one round
/// of its loop. A panic comes before all others.
fn shortest(graph: &mut Graph<'_>, summary: &LoopSummary, livelocks: &[Vec<u32>]) -> Lasso {
    let paths = ShortestPaths::of(graph);
    let order = || paths.order.iter().copied();
    let length = |world: u32| paths.length[world as usize] as usize;
    if let Some(world) = order().find(|world| graph.panics.contains_key(world)) {
        return paths.lasso(graph, world, Vec::new());
    }
    let end = order().find(|world| graph.is_end(*world));
    let mut best = end.map(|end| (length(end), end, Vec::new()));
    let most = |best: &Option<(usize, u32, _)>| best.as_ref().map_or(usize::MAX, |best| best.0);
    for first in order().filter(|world| summary.is_on_timed_loop(*world)).take(TRIED) {
        if length(first) + 1 < most(&best)
            && let Some(round) = summary.timed_loop(graph, first)
            && length(first) + round.len() < most(&best)
        {
            let total = length(first) + round.len();
            best = Some((total, first, round.into_iter().map(|world| (world, None)).collect()));
        }
    }
    let members = |at: usize| livelocks[at].iter().map(move |world| (*world, at));
    let component: BTreeMap<u32, usize> = inserted((0..livelocks.len()).flat_map(members));
    let mut seen = BTreeSet::new();
    let nearest = order().filter(|world| component.get(world).is_some_and(|at| seen.insert(*at)));
    for first in nearest.take(TRIED) {
        let members = &livelocks[component[&first]];
        if length(first) + 1 < most(&best) {
            let round = Cycles::of(graph, members).fair_loop(first);
            let total = length(first) + round.len();
            if total < most(&best) {
                let round = round.into_iter().map(|(world, action)| (world, Some(action)));
                best = Some((total, first, round.collect()));
            }
        }
    }
    let (_, last, round) = best.expect("the graph has an end or a fair loop");
    paths.lasso(graph, last, round)
}

impl Lasso {
    /// Returns the states of its loop.
    pub(super) fn round(&self) -> impl Iterator<Item = u32> {
        self.worlds[self.again.unwrap_or(self.worlds.len())..].iter().map(|(world, _)| *world)
    }

    /// Returns its steps from `here`, the state in which it starts, with the actual terms.
    pub(super) fn run(
        &self,
        graph: &mut Graph<'_>,
        summary: &LoopSummary,
        mut here: Key,
    ) -> LostRun {
        let Graph { parts, worlds, .. } = &mut *graph;
        let flushed = parts.flush(&mut here, |_, _| true);
        let mut steps: Vec<AnyStep> = parts.deliveries(&flushed).collect();
        let (mut again, mut hopeless, mut has_way_out) = (None, None, false);
        for (at, &(world, wanted)) in self.worlds.iter().enumerate() {
            if summary.prospect(world) == Prospect::Hopeless {
                hopeless.get_or_insert(if at == 0 { 0 } else { steps.len() });
            }
            has_way_out = summary.prospect(world) == Prospect::Open;
            if self.again == Some(at) {
                again = Some(steps.len());
            }
            let next = self.worlds.get(at + 1).map(|&(next, _)| &*worlds[next as usize]);
            let lowering = parts.lowering(&here);
            let mut successors = Vec::new();
            parts.steps(&here, |taken, there| successors.push((taken, there)));
            let leads_on = |(taken, there): &(WorldStep, Key)| {
                let Some(next) = next else {
                    return self.panicked.is_some() && taken.panicked.is_some();
                };
                let action = match (taken.action.letter(), &lowering) {
                    (Some(letter), Some(by)) => {
                        let lowered = parts.moved(NumberedPart::Letter(letter), by);
                        taken.action.with_letter(|_| lowered)
                    }
                    _ => taken.action,
                };
                taken.panicked.is_none()
                    && wanted.is_none_or(|wanted| wanted == (taken.node, action))
                    && parts.normal(there).as_ref().unwrap_or(there) == next
            };
            if let Some((taken, there)) = successors.into_iter().find(leads_on) {
                steps.extend(parts.steps_of(&taken));
                here = there;
            }
        }
        // The end of the loop may repeat the steps just before it.
        while let Some(first) = again
            && first > 0
            && steps[first - 1] == steps[steps.len() - 1]
        {
            steps.pop();
            again = Some(first - 1);
        }
        let wrong = self.panicked.clone();
        let wrong = wrong.or_else(|| graph.wrong(&here).err().map(|wrong| wrong.to_string()));
        let wrong = wrong.unwrap_or_default();
        LostRun { steps, dropped: 0, again, hopeless, has_way_out, wrong }
    }
}
