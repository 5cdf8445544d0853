//! Chooses bounds for a scenario whose search does not end, by climbing from zero.
//!
//! It first finds cheap counts of timeouts and faults that reach every goal: the *floor*. From there
//! it raises counts while the predicted search fits, to a few sets of bounds that complement each
//! other:
//!
//! - a *broad* set raises the lowest count, and another starts from each kind that is still at zero;
//! - a *deep* set raises only the kinds of the floor, and another only a timer that causes growth.
//!
//! It ends at a violation, and at an undecided run, because narrower bounds would hide that.

use std::collections::BTreeSet;

use crate::check::CheckRequest;
use crate::check::bounds::{ANY, BoundSpace, Counts, Kind};
use crate::check::jobs::Basis;
use crate::check::search::{Search, is_stop};
use crate::explore::Exploration;
use crate::observer::{LimitReached, Observer};
use crate::report::Assumption;
use crate::scenario::verdict::Omission;
use crate::util::vec_map::VecMap;

/// The counts that are tried.
const LADDER: [u16; 14] = [1, 2, 3, 4, 6, 8, 12, 16, 24, 32, 48, 64, 96, 128];
/// One search may take at most the budget divided by this.
const MIN_SEARCHES: u64 = 5;
/// Each search is charged at least the budget divided by this.
const MAX_SEARCHES: u64 = 1_000;
/// The factor by which each kind in use and each missing goal make a floor less attractive.
const PENALTY: f64 = 8.0;
/// The work for each state. The rest of a search's work does not grow with the bounds.
const STATE_WORK: u64 = 20;

/// The position of a kind of timeout or fault in [`Counts`].
type KindIndex = usize;

/// A search within some bounds.
pub(super) struct Probe {
    pub(super) counts: Counts,
    pub(super) search: Search,
}

impl Probe {
    pub(super) fn result(&self) -> &Exploration {
        self.search.result.as_ref().expect("a search that has had a turn")
    }

    fn has_ended(&self) -> bool {
        let is_stop = |omission: &Omission| is_stop(omission, &self.result().facts);
        self.search.has_ended && !self.result().evidence.omitted.iter().any(is_stop)
    }

    /// Returns whether the search has ended with an answer, and has reached every goal.
    pub(super) fn is_pass(&self) -> bool {
        self.has_ended() && !self.is_undecided() && self.result().missed_goals() == 0
    }

    /// Returns whether the search has ended without an answer, for a reason other than its faults.
    fn is_undecided(&self) -> bool {
        let is_open = |omission: &Omission| !matches!(omission, Omission::FaultNotInjected(_));
        self.has_ended() && self.result().evidence.omitted.iter().any(is_open)
    }
}

/// The bounds that a search has added to the scenario.
pub(super) struct AddedBounds {
    pub(super) bounds: Vec<Assumption>,
    /// The builder calls that add them, as Rust source.
    pub(super) calls: Vec<String>,
}

/// The searches of a climb.
pub(super) struct Climb {
    pub(super) space: BoundSpace,
    probes: Vec<Probe>,
    /// The chosen sets of bounds, as indices of `probes`. The broad one comes first.
    chosen: Vec<usize>,
    /// The cheapest counts that reach every goal, until a suggestion has been based on them.
    pub(super) floor: Option<Counts>,
    /// The search of safety alone that [`Climb::add_suggestion`] has added.
    pub(super) of_safety: Option<Probe>,
    /// The work of all its other searches.
    pub(super) work: u64,
}

impl Climb {
    /// Climbs for at most this `budget` of work.
    pub(super) fn run(
        space: BoundSpace,
        request: &CheckRequest,
        budget: u64,
        observer: &mut dyn Observer,
    ) -> Climb {
        let request = CheckRequest { engine: None, reduce: true, ..request.clone() };
        let climb = Climb {
            space,
            probes: Vec::new(),
            chosen: Vec::new(),
            floor: None,
            of_safety: None,
            work: 0,
        };
        let growth = VecMap::new();
        let mut ascent = Ascent { climb, request, observer, budget, growth };
        let sets = ascent.choose().unwrap_or_default();

        // A proof within wider bounds includes those within narrower ones.
        let is_widest =
            |set: &&Counts| !sets.iter().any(|other| other != *set && is_within(set, other));
        for set in sets.iter().filter(is_widest) {
            let index = ascent.position(set).filter(|index| !ascent.climb.chosen.contains(index));
            ascent.climb.chosen.extend(index);
        }
        ascent.climb
    }

    pub(super) fn violation(&self) -> Option<&Probe> {
        let last = self.of_safety.as_ref().or(self.probes.last());
        last.filter(|probe| probe.search.violation().is_some())
    }

    pub(super) fn undecided(&self) -> Option<&Probe> {
        self.probes.last().filter(|probe| probe.is_undecided())
    }

    /// Returns the searches within the chosen bounds. Each has ended and reached every goal. There are
    /// none after an undecided run, which they have merely avoided.
    pub(super) fn chosen(&self) -> impl Iterator<Item = &Probe> {
        let probes = self.chosen.iter().map(|index| &self.probes[*index]);
        probes.filter(|probe| self.undecided().is_none() && probe.result().missed_goals() == 0)
    }

    pub(super) fn searches(&self) -> impl Iterator<Item = &Search> {
        self.probes.iter().map(|probe| &probe.search)
    }

    /// Returns the search within these bounds, if there has been one.
    pub(super) fn tried(&self, counts: &Counts) -> Option<&Probe> {
        self.probes.iter().find(|probe| probe.counts == *counts)
    }

    /// Describes the added bounds of a search. What they leave out altogether comes first.
    pub(super) fn describe(&self, probe: &Probe) -> String {
        let (counts, cut) = (&probe.counts, &probe.result().cut);
        match (self.space.left_out(counts, cut), self.space.limited(counts, cut)) {
            (Some(left_out), Some(limited)) => format!("{left_out}, and {limited}"),
            (Some(bounds), None) | (None, Some(bounds)) => bounds,
            (None, None) => "bounds that the check chose".to_string(),
        }
    }

    /// Returns the bounds of a search that are not the scenario's own.
    pub(super) fn added(&self, probe: &Probe) -> AddedBounds {
        let (bounds, calls) =
            self.space.added(&probe.counts, &probe.result().cut).into_iter().unzip();
        AddedBounds { bounds, calls }
    }
}

fn is_within(small: &Counts, large: &Counts) -> bool {
    small.iter().zip(large).all(|(small, large)| small <= large)
}

/// A climb in progress.
struct Ascent<'a> {
    climb: Climb,
    request: CheckRequest,
    observer: &'a mut dyn Observer,
    budget: u64,
    /// The factor by which the states grew when a kind was raised from a count.
    growth: VecMap<(KindIndex, u16), f64>,
}

impl Ascent<'_> {
    /// Returns the broad and the deep sets of bounds, or `None` if there is no floor.
    fn choose(&mut self) -> Option<Vec<Counts>> {
        let floor = self.floor()?;
        self.climb.floor = Some(floor.clone());
        let all = Vec::from_iter(0..floor.len());
        let (needed, unused): (Vec<_>, Vec<_>) =
            self.raisable(&floor).iter().rev().partition(|kind| floor[**kind] > 0);

        // Each unused kind is tried once before any set spends the budget.
        let raised = unused.iter().filter_map(|&kind| Some((kind, self.raise(&floor, kind)?)));
        let raised = Vec::from_iter(raised);

        // Each broad set may take half of the remaining work.
        let mut chosen = vec![self.widen(floor.clone(), all.clone(), 2)];
        for (kind, counts) in raised {
            if chosen.iter().all(|set| set[kind] == 0) {
                chosen.push(self.widen(counts, all.clone(), 2));
            }
        }

        // The deep sets share the rest.
        let growing = self.climb.space.growing.clone();
        let alone = Vec::from_iter(growing.into_iter().filter(|kind| needed != [*kind]));
        chosen.push(self.widen(floor.clone(), needed, if alone.is_empty() { 1 } else { 2 }));
        for (index, kind) in alone.iter().enumerate() {
            chosen.push(self.widen(floor.clone(), vec![*kind], (alone.len() - index) as u64));
        }
        Some(chosen)
    }

    /// Returns the cheapest counts that reach every goal. It tries the smallest predicted search first.
    fn floor(&mut self) -> Option<Counts> {
        let kinds = self.climb.space.kinds.iter();
        let mut counts = Vec::from_iter(kinds.map(|kind| u16::from(*kind == Kind::Depth)));
        self.search(&counts, self.budget)?;

        let (mut open, mut expanded) = (Vec::new(), BTreeSet::new());
        while self.result(&counts).missed_goals() > 0 {
            if expanded.insert(counts.clone()) {
                open.extend(self.raisable(&counts).into_iter().map(|kind| (counts.clone(), kind)));
            }
            let cost = |index: &usize| {
                let (from, kind) = &open[*index];
                self.cost_of_raising(from, *kind)
            };
            let cheapest = (0..open.len()).rev().min_by(|a, b| cost(a).total_cmp(&cost(b)))?;
            let (from, kind) = open.remove(cheapest);
            counts = self.raise(&from, kind).unwrap_or(counts);
        }
        Some(counts)
    }

    /// Ranks a candidate for the floor. Few states, few kinds and few missing goals come first.
    fn cost_of_raising(&self, counts: &Counts, kind: KindIndex) -> f64 {
        let result = self.result(counts);
        let kinds = (0..counts.len()).filter(|&other| counts[other] > 0 || other == kind);
        let penalty = PENALTY.powi((kinds.count() + result.missed_goals()) as i32);
        result.states as f64 * self.growth(counts, kind) * penalty
    }

    /// Returns the predicted work of the search in which `kind` is raised.
    fn predicted_work(&self, counts: &Counts, kind: KindIndex) -> f64 {
        let work = self.probe(counts).search.work;
        let growing = work.min(self.result(counts).states as u64 * STATE_WORK);
        work as f64 + growing as f64 * (self.growth(counts, kind) - 1.0)
    }

    /// Raises the lowest of these counts, the cheapest first, while the search is predicted to fit
    /// in one of this many `parts` of the remaining work.
    fn widen(&mut self, mut counts: Counts, mut kinds: Vec<KindIndex>, parts: u64) -> Counts {
        let budget = self.budget;
        let until = self.climb.work + budget.saturating_sub(self.climb.work) / parts;
        loop {
            let room = until.saturating_sub(self.climb.work).min(budget / MIN_SEARCHES) as f64;
            let fits = |kind: &KindIndex| {
                kinds.contains(kind) && self.predicted_work(&counts, *kind) <= room
            };
            let order =
                |kind: &KindIndex| (counts[*kind], (self.growth(&counts, *kind) * 100.0) as u64);
            let Some(kind) = self.raisable(&counts).into_iter().filter(fits).min_by_key(order)
            else {
                return counts;
            };

            // A kind that leads to no new behaviour is not raised again.
            let next = self.raise(&counts, kind).unwrap_or(counts.clone());
            if !self.adds_calls(&counts, &next) {
                kinds.retain(|other| *other != kind);
            }
            counts = next;
        }
    }

    /// Raises one count, and returns the counts if their search ends.
    fn raise(&mut self, counts: &Counts, kind: KindIndex) -> Option<Counts> {
        let mut next = counts.clone();
        let higher = LADDER.into_iter().find(|count| *count > counts[kind])?;
        next[kind] = higher.min(self.climb.space.max(kind));
        self.search(&next, self.budget)?;

        let factor = self.result(&next).states as f64 / self.result(counts).states as f64;
        self.growth.insert((kind, counts[kind]), factor);

        // A timer that adds no calls may need no bound, and counting it multiplies the states.
        let is_timer = matches!(self.climb.space.kinds[kind], Kind::Timers(_));
        if is_timer && counts[kind] > 0 && !self.adds_calls(counts, &next) {
            let mut unbounded = next.clone();
            unbounded[kind] = ANY;
            if self.search(&unbounded, self.probe(&next).search.work + 1).is_some() {
                return Some(unbounded);
            }
        }
        Some(next)
    }

    /// Searches within these bounds for at most `work`, unless they have been tried. Returns the
    /// search if it has ended.
    fn search(&mut self, counts: &Counts, work: u64) -> Option<&Probe> {
        if self.position(counts).is_none() {
            if !self.may_search(counts) {
                return None;
            }

            let scenario = self.climb.space.bounded(counts);
            let (mut search, _) = Search::all(&scenario, &self.request, Basis::AllEngines);
            let work = work.min(self.budget / MIN_SEARCHES).min(self.budget - self.climb.work);
            search.run_once(self.observer, work).ok()?;

            self.climb.work += search.work.max(self.budget.div_ceil(MAX_SEARCHES));
            self.climb.probes.push(Probe { counts: counts.clone(), search });
        }
        Some(self.probe(counts)).filter(|probe| probe.has_ended())
    }

    /// Returns `false` if the climb is over, or narrower bounds than `counts` were already too
    /// wide.
    fn may_search(&self, counts: &Counts) -> bool {
        let rules_out = |probe: &Probe| {
            probe.search.violation().is_some()
                || probe.is_undecided()
                || (!probe.has_ended() && is_within(&probe.counts, counts))
        };
        // Memory is free again once the search that has used it up is stopped.
        matches!(self.observer.reached_limit(), None | Some((LimitReached::Memory(_), _)))
            && self.climb.work < self.budget
            && !self.climb.probes.iter().any(rules_out)
    }

    fn position(&self, counts: &Counts) -> Option<usize> {
        self.climb.probes.iter().position(|probe| probe.counts == *counts)
    }

    fn probe(&self, counts: &Counts) -> &Probe {
        self.climb.tried(counts).expect("bounds that were tried")
    }

    fn result(&self, counts: &Counts) -> &Exploration {
        self.probe(counts).result()
    }

    /// Returns whether the wider bounds lead to new calls of handlers. Some searches count only states.
    fn adds_calls(&self, counts: &Counts, wider: &Counts) -> bool {
        let calls = |counts| match self.result(counts) {
            result if result.searched.packed => result.searched.handler_calls,
            result => result.states as u64,
        };
        calls(wider) != calls(counts)
    }

    /// Predicts the factor by which raising `kind` multiplies the states, from the nearest
    /// measurement.
    fn growth(&self, counts: &Counts, kind: KindIndex) -> f64 {
        let range = (kind, 0)..=(kind, counts[kind]);
        let earlier = self.growth.iter().filter(|(key, _)| range.contains(*key)).last();
        earlier.map_or(1.0, |(_, factor)| *factor)
    }

    fn raisable(&self, counts: &Counts) -> Vec<KindIndex> {
        let cut = &self.result(counts).cut;
        (0..counts.len()).filter(|kind| self.climb.space.can_raise(counts, *kind, cut)).collect()
    }
}
