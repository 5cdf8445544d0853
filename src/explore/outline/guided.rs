//! The search of an outline: the steps and checks of the reference search, in the order of an
//! [agenda](super::agenda), and beside them those of [walks](super::walk).

use std::collections::BTreeMap;

use crate::explain::outline::{as_shown, count_at_beginning};
use crate::explore::Limits;
use crate::explore::findings::{Parent, Search, SearchEnd};
use crate::explore::outline::agenda::parts_of;
use crate::explore::outline::liveness::SampledRecovery;
use crate::explore::outline::run::Run;
use crate::explore::outline::visits::Visits;
use crate::explore::outline::walk::Walk;
use crate::explore::reference::{ReferenceSearch, weights};
use crate::observer::{Observer, Progress};
use crate::scenario::InvalidScenario;
use crate::scenario::facts::StopReason;
use crate::scenario::outline::{Waypoint, may_begin_with_event};
use crate::system::Start;
use crate::system::untyped::{AnyOutbox, AnyProtocol, AnyScenario, AnyStep};

/// The visits after which walks begin. A smaller search ends soon anyway.
const WALKS_AFTER: usize = 200;
/// Walks take one in this many steps. More of them reach the waypoints sooner, but miss what happens beside those.
const WALK_PERIOD: u64 = 4;
/// The work between two calls of the observer.
const REPORT_INTERVAL: u64 = 20_000;
/// The work of ranking a visit.
const VISIT_WORK: u64 = 20;

/// What a search is for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// It checks the properties in all states.
    Check,
    /// It ends with the first run that follows the waypoints.
    AnyRun,
    /// The same, but breadth first.
    ShortestRun,
}

pub(super) struct GuidedSearch<'a> {
    limits: &'a Limits,
    prefix: &'a [AnyStep],
    /// The states and the findings.
    pub(super) store: ReferenceSearch<'a>,
    pub(super) visits: Visits<'a>,
    pub(super) recovery: SampledRecovery,
    /// By initial state and stage: the choices that get that far, if those that `store` has do not.
    other_starts: BTreeMap<(usize, usize), Vec<AnyStep>>,
}

impl<'a> GuidedSearch<'a> {
    /// Creates a search for `waypoints` that begins in the state after `prefix`.
    pub(super) fn begin(
        scenario: &'a AnyScenario,
        limits: &'a Limits,
        (prefix, waypoints): (&'a [AnyStep], &'a [Waypoint<AnyProtocol>]),
        purpose: Purpose,
    ) -> Result<Self, InvalidScenario> {
        let store = ReferenceSearch::begin(scenario, limits, prefix)?;
        let mut visits = Visits::new(scenario, waypoints, purpose);
        for index in 0..store.states() {
            let (state, steps) = (store.state(index), [prefix, &store.trace_to(index)].concat());
            visits.add_start(index, state, count_at_beginning(scenario, waypoints, &steps, state));
        }

        let (recovery, other_starts) = Default::default();
        let mut search = GuidedSearch { limits, prefix, store, visits, recovery, other_starts };
        if prefix.is_empty() && may_begin_with_event(waypoints) {
            search.add_other_starts();
        }
        Ok(search)
    }

    /// Adds the initial choices that lead to the same state as others, but emit other events.
    fn add_other_starts(&mut self) {
        let GuidedSearch { store, visits, other_starts, .. } = self;
        let Visits { scenario, waypoints, .. } = *visits;
        let indices =
            BTreeMap::from_iter((0..store.states()).map(|index| (store.state(index), index)));

        Start::for_each(scenario, &mut |Start { steps, state, .. }| {
            let Some(&index) = indices.get(&state) else { return };
            let stage = count_at_beginning(scenario, waypoints, &steps, &state);
            if visits.add_start(index, &state, stage) {
                other_starts.insert((index, stage), steps);
            }
        });
    }

    pub(super) fn run(
        &mut self,
        observer: &mut dyn Observer,
    ) -> Result<SearchEnd, InvalidScenario> {
        let Visits { scenario, purpose, .. } = self.visits;
        let mut out = scenario.outbox();
        let (mut reported, mut walked) = (None, 0);
        loop {
            if self.store.findings.is_done(self.limits)
                || self.recovery.is_done(self.limits)
                || purpose != Purpose::Check && self.has_followed()
            {
                return Ok(SearchEnd::Found);
            }
            let Some(number) = self.visits.next() else { return Ok(SearchEnd::Exhausted) };
            let visit = self.visits.all[number];
            if let Some(reason) = self.check_limits(visit.depth, &mut reported, observer) {
                // No depth is complete.
                return Ok(SearchEnd::Stopped(reason, 0));
            }

            let index = visit.state as usize;
            if purpose == Purpose::Check && self.recovery.is_due(scenario, self.searched_work()) {
                let mut recovery = std::mem::take(&mut self.recovery);
                let path = || self.run_to(number).steps;
                let origin = (self.store.state(index), self.prefix.len());
                recovery.sample(scenario, self.limits, origin, &path, observer)?;
                self.recovery = recovery;
            }

            let acts = self.acts(number);
            self.expand(number, (&acts, 0..acts.len()), &mut out);

            let steps = self.store.findings.transitions;
            let may_walk = purpose != Purpose::ShortestRun && self.visits.all.len() > WALKS_AFTER;
            if may_walk && walked * WALK_PERIOD < steps {
                self.walk(number, &mut out);
                walked += self.store.findings.transitions - steps;
            }
        }
    }

    fn acts(&mut self, visit: usize) -> Vec<AnyStep> {
        let visit = self.visits.all[visit];
        let is_at_limit = self.visits.scenario.depth.is_some_and(|max| visit.gap >= max);
        self.store.acts(visit.state as usize, is_at_limit)
    }

    /// Takes some steps of a visit, and returns the visits to which they lead.
    fn expand(
        &mut self,
        from: usize,
        steps: (&[AnyStep], std::ops::Range<usize>),
        out: &mut AnyOutbox,
    ) -> Vec<usize> {
        let visit = self.visits.all[from];
        let index = visit.state as usize;
        let (known, mut reached) = (parts_of(self.store.state(index)), Vec::new());
        self.store.expand((index, visit.depth), steps, out, &mut |next| {
            reached.extend(self.visits.add_step(from, &known, &next));
        });
        reached
    }

    fn walk(&mut self, mut from: usize, out: &mut AnyOutbox) {
        let mut walk = Walk::new(&self.visits, from);
        while !self.store.findings.is_done(self.limits) {
            let acts = self.acts(from);
            let next = self.visits.waypoints.get(self.visits.all[from].stage);
            let state = self.store.state(self.visits.all[from].state as usize);
            let shown = acts.iter().map(|act| as_shown(self.visits.scenario, state, act));
            let Some(chosen) = walk.choose(&Vec::from_iter(shown), next) else { return };
            let outcomes = self.expand(from, (&acts, chosen..chosen + 1), out);
            from = walk.pick(&outcomes).unwrap_or(from);
        }
    }

    /// Whether a run has passed all waypoints.
    pub(super) fn has_followed(&self) -> bool {
        let Visits { all, furthest, waypoints, .. } = &self.visits;
        furthest.is_some_and(|visit| all[visit].stage == waypoints.len())
    }

    /// Returns the run that has passed most waypoints, up to the last of them.
    pub(super) fn furthest_run(&self) -> Run {
        match self.visits.furthest {
            Some(visit) => self.run_to(visit),
            None => Run { steps: self.prefix.to_vec(), ends: Vec::new(), start: self.prefix.len() },
        }
    }

    fn run_to(&self, visit: usize) -> Run {
        let mut path = Vec::from_iter(self.visits.back_from(visit));
        path.reverse();

        let first = path[0].state as usize;
        let mut steps = match self.other_starts.get(&(first, path[0].stage)) {
            Some(choices) => choices.clone(),
            None => [self.prefix, &self.store.trace_to(first)].concat(),
        };
        let start = steps.len();
        let mut ends = vec![start; path[0].stage];
        for (from, to) in path.iter().zip(&path[1..]) {
            steps.push(self.store.step(Parent { state: from.state, ..to.parent }));
            ends.resize(to.stage, steps.len());
        }
        Run { steps, ends, start }
    }

    fn searched_work(&self) -> u64 {
        self.store.findings.transitions * weights(self.visits.scenario).transition
            + self.visits.all.len() as u64 * VISIT_WORK
    }

    /// Returns the reason to stop, if a limit is reached. The observer knows of the `reported` work.
    fn check_limits(
        &self,
        depth: u32,
        reported: &mut Option<u64>,
        observer: &mut dyn Observer,
    ) -> Option<StopReason> {
        let Visits { all, agenda, .. } = &self.visits;
        let states = self.store.states();
        let bytes = self.store.bytes() + size_of_val(&all[..]) + agenda.bytes();
        if let Some(reason) = self.limits.out_of_states(states).or(self.limits.out_of_memory(bytes))
        {
            return Some(reason);
        }
        // Leaves room for the successors of one state.
        if all.len() >= u32::MAX as usize / 2 {
            return Some(StopReason::TooManyStates);
        }

        let work = self.searched_work() + self.recovery.work;
        if reported.is_some_and(|reported| work < reported + REPORT_INTERVAL) {
            return None;
        }
        observer.worked(work - reported.replace(work).unwrap_or(0), bytes);
        let progress = Progress::Exploring {
            states,
            transitions: self.store.findings.transitions,
            depth,
            frontier: agenda.len(),
            levels: &[0],
            deepest: None,
        };
        observer.look(&progress).map(StopReason::Other)
    }
}
