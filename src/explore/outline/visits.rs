//! The runs that have reached each state, and how far along the outline they are.
//!
//! A waypoint counts at its first opportunity. That loses no run, because a run that is further
//! along can always do what the same run could do from an earlier stage.

use crate::explain::outline::as_shown;
use crate::explore::findings::Parent;
use crate::explore::outline::agenda::{Agenda, Rank, parts_of};
use crate::explore::outline::guided::Purpose;
use crate::explore::outline::walk::Route;
use crate::explore::reference::Successor;
use crate::scenario::Faults;
use crate::scenario::outline::{Waypoint, count_happening, faults_of};
use crate::system::SearchState;
use crate::system::untyped::{AnyProtocol, AnyScenario};

/// A state, as one run has reached it.
#[derive(Clone, Copy)]
pub(super) struct Visit {
    pub(super) state: u32,
    /// The previous visit of the run, in place of a state.
    pub(super) parent: Parent,
    /// The number of waypoints that the run has passed.
    pub(super) stage: usize,
    pub(super) depth: u32,
    /// The number of steps since the last of those waypoints.
    pub(super) gap: u32,
    /// The last step of the run.
    pub(super) route: Route,
    /// The previous visit of the same state.
    earlier: Option<u32>,
    /// Whether it is still to be expanded.
    is_open: bool,
}

/// The runs that have reached the states.
pub(super) struct Visits<'a> {
    pub(super) scenario: &'a AnyScenario,
    pub(super) waypoints: &'a [Waypoint<AnyProtocol>],
    pub(super) purpose: Purpose,
    pub(super) all: Vec<Visit>,
    /// The last visit of each state.
    latest: Vec<Option<u32>>,
    /// The least deep visit of the furthest stage.
    pub(super) furthest: Option<usize>,
    /// The visits with which runs have entered each stage.
    entries: Vec<Vec<u32>>,
    pub(super) agenda: Agenda,
}

impl<'a> Visits<'a> {
    pub(super) fn new(
        scenario: &'a AnyScenario,
        waypoints: &'a [Waypoint<AnyProtocol>],
        purpose: Purpose,
    ) -> Self {
        let (all, latest, agenda) = (Vec::new(), Vec::new(), Agenda::new(waypoints.len()));
        let entries = vec![Vec::new(); waypoints.len() + 1];
        Visits { scenario, waypoints, purpose, all, latest, furthest: None, entries, agenda }
    }

    /// Adds the run without steps that begins in the state with this index, and has passed `stage` waypoints.
    /// Returns whether it is needed.
    pub(super) fn add_start(&mut self, index: usize, state: &SearchState, stage: usize) -> bool {
        let start = Visit {
            state: index as u32,
            parent: Parent::NONE,
            stage,
            depth: 0,
            gap: 0,
            route: Route::default(),
            earlier: None,
            is_open: true,
        };
        let number = self.all.len();
        self.add(start, state, &[]) == number
    }

    /// Continues a visit with one step. `known` has the parts of its state. Returns the new visit, or
    /// the earlier one that makes it needless, or `None` if the search does not go on after that step.
    pub(super) fn add_step(
        &mut self,
        from: usize,
        known: &[u64],
        next: &Successor<'_>,
    ) -> Option<usize> {
        let Visit { stage, depth, gap, .. } = self.all[from];
        let nodes = (&self.scenario.protocol, &next.state.world.nodes[..]);
        let shown = &as_shown(self.scenario, next.before, next.step);
        let step = (shown, next.events);
        let is_sound = next.state.panicked.is_none();
        let passed =
            if is_sound { count_happening(&self.waypoints[stage..], step, nodes) } else { 0 };

        let (gap, known) = if passed == 0 { (gap + 1, known) } else { (0, &[][..]) };
        let new = Visit {
            state: next.index.map_or(u32::MAX, |index| index as u32),
            parent: Parent { state: from as u32, successor: next.number },
            stage: stage + passed,
            depth: depth + 1,
            gap,
            route: Route::of(shown),
            earlier: None,
            is_open: true,
        };
        if next.index.is_some() {
            return Some(self.add(new, next.state, known));
        }

        // A goal counts on such a step too. But the run ends there, so it cannot begin another search.
        if self.purpose == Purpose::Check && self.is_further(&new) {
            self.furthest = Some(self.all.len());
            self.all.push(Visit { is_open: false, ..new });
        }
        None
    }

    fn is_further(&self, new: &Visit) -> bool {
        let old = self.furthest.map(|old| &self.all[old]);
        old.is_none_or(|old| (new.stage, old.depth) > (old.stage, new.depth))
    }

    /// Returns the visits of a run, from its last to its first.
    pub(super) fn back_from(&self, visit: usize) -> impl Iterator<Item = &Visit> {
        std::iter::successors(self.all.get(visit), |it| self.all.get(it.parent.state as usize))
    }

    /// Returns the visits with which runs have entered the furthest stage.
    pub(super) fn furthest_entries(&self) -> &[u32] {
        self.entries.iter().rfind(|entries| !entries.is_empty()).map_or(&[], Vec::as_slice)
    }

    /// Returns the number of states at each depth, by the shortest of the runs that have reached them.
    pub(super) fn levels(&self) -> Vec<usize> {
        let mut levels = Vec::new();
        for state in 0..self.latest.len() {
            let Some(depth) = self.of(state).map(|visit| self.all[visit].depth as usize).min()
            else {
                continue;
            };
            levels.resize(levels.len().max(depth + 1), 0);
            levels[depth] += 1;
        }
        levels
    }

    /// Returns the visits of a state.
    fn of(&self, state: usize) -> impl Iterator<Item = usize> {
        let earlier = |visit: &u32| self.all[*visit as usize].earlier;
        std::iter::successors(self.latest[state], earlier).map(|visit| visit as usize)
    }

    /// Whether all that can follow `other` can also follow `one`, which visits the same state.
    fn covers(&self, one: &Visit, other: &Visit) -> bool {
        match self.scenario.depth {
            None => one.stage >= other.stage,
            Some(_) => one.stage == other.stage && one.gap <= other.gap,
        }
    }

    /// Queues a visit, unless an earlier one makes it needless. `known` has the parts of its
    /// predecessor, if that is in the same stage.
    fn add(&mut self, mut new: Visit, state: &SearchState, known: &[u64]) -> usize {
        let index = new.state as usize;
        self.latest.resize(self.latest.len().max(index + 1), None);

        // A shorter run replaces one that still waits, so that its successors get their turn sooner.
        let is_shorter =
            |old: &Visit| old.is_open && new.depth < old.depth && self.covers(&new, old);
        let is_enough = |old: &Visit| self.covers(old, &new) && !is_shorter(old);
        if let Some(old) = self.of(index).find(|old| is_enough(&self.all[*old])) {
            return old;
        }
        for old in Vec::from_iter(self.of(index)) {
            self.all[old].is_open &= !self.covers(&new, &self.all[old]);
        }

        let number = self.all.len();
        new.earlier = self.latest[index].replace(number as u32);
        if self.is_further(&new) {
            self.furthest = Some(number);
        }
        if new.gap == 0 {
            self.entries[new.stage].push(number as u32);
        }
        self.all.push(new);

        let rank = if self.purpose == Purpose::ShortestRun || self.lacks_budget(new.stage, state) {
            Rank::Other
        } else {
            self.agenda.rank(new.stage, new.depth, &parts_of(state), known)
        };
        self.agenda.push(new.stage, rank, new.depth, number as u32);
        number
    }

    /// Whether the run has spent crashes or restarts that the rest of the outline needs.
    fn lacks_budget(&self, stage: usize, state: &SearchState) -> bool {
        let Faults { crashes, restarts, .. } = faults_of(&self.waypoints[stage..]);
        let (spent, allowed) = (state.budget_usage.faults, self.scenario.faults);
        let lacks = |needed: u16, spent: u16, allowed: u16| {
            spent > 0 && spent.saturating_add(needed) > allowed
        };
        lacks(crashes, spent.crashes, allowed.crashes)
            || lacks(restarts, spent.restarts, allowed.restarts)
    }

    /// Closes and returns the next visit to expand.
    pub(super) fn next(&mut self) -> Option<usize> {
        loop {
            let number = self.agenda.pop()? as usize;
            if std::mem::take(&mut self.all[number].is_open) {
                return Some(number);
            }
        }
    }
}
