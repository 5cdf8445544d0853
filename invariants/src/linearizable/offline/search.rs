//! The offline search: depth first over the responses, within limits that grow at a dead end.
//!
//! A dead end is usually caused by a choice a few responses earlier, but a plain search would first
//! try every combination of the operations of unknown outcome. So the stages limit how far it
//! backtracks, and how many of those operations it uses. The last stage has no limits, so the stages
//! change neither the verdict nor the reported operation.

use super::frame::{Step, Stepper};
use super::interner::Values;
use super::path::{Entered, Path};
use super::plan::Plan;
use super::refutation::Refutation;
use super::visited::{Accounting, Visited};

/// The result of a search.
pub(super) enum SearchResult {
    Order(Vec<usize>),
    Impossible {
        /// The number of the first operation that no order explains.
        operation: usize,
        /// The order that explains the most.
        placed: Vec<usize>,
        /// The states in which it could have taken effect, with its output in each.
        candidates: Vec<(u32, u32)>,
    },
    /// The number of the furthest operation whose response was reached.
    GaveUp(usize),
}

/// How a search proceeds.
#[derive(Clone, Copy)]
pub(super) enum Method {
    /// It tries everything at a dead end before it backtracks.
    Exhaustive,
    /// It does so for `patience` configurations, plus a few per response, and then in stages.
    Staged { patience: u64 },
}

/// The number of responses over which the first attempt can backtrack. Forgetting older ones saves
/// most of the memory. Unit tests use few, so that short histories reach the limit.
const WINDOW: usize = if cfg!(test) { 2 } else { 4_096 };

/// The number of responses over which the first stage can backtrack, for each concurrent operation.
const DEPTH_PER_PROCESS: usize = if cfg!(test) { 1 } else { 3 };

/// What one descent may try.
#[derive(Clone, Copy)]
struct Limits {
    accounting: Accounting,
    /// It can backtrack over at least this many responses from the furthest.
    depth: usize,
    /// It may use this many more operations of unknown outcome than the best order does.
    unknown: u32,
    /// It ends after this many configurations, plus a few per response.
    patience: u64,
}

impl Limits {
    const NONE: Limits = Limits {
        accounting: Accounting::Exact,
        depth: usize::MAX,
        unknown: u32::MAX,
        patience: u64::MAX,
    };

    fn first_stage(plan: &Plan) -> Limits {
        let depth = DEPTH_PER_PROCESS * plan.concurrency();
        Limits { accounting: Accounting::Fewest, depth, unknown: 0, ..Limits::NONE }
    }

    fn doubled(self) -> Limits {
        if self.unknown == 0 {
            return Limits { unknown: 1, ..self };
        }
        Limits {
            depth: self.depth.saturating_mul(2),
            unknown: self.unknown.saturating_mul(2),
            ..self
        }
    }
}

/// Why a descent has ended.
enum Descent {
    /// The path explains every response.
    Complete,
    /// No order explains the furthest response.
    Refuted,
    /// Nothing within the limits explains it.
    Limited,
    /// The caller has stopped the search.
    Stopped,
}

/// The search on one history.
pub(super) struct Search<'a> {
    stepper: Stepper<'a>,
    path: Path,
    /// The number of configurations visited when the furthest response was reached.
    reached_after: u64,
    /// States in which the operation of the furthest response has been tried.
    situations: Vec<u32>,
}

impl<'a> Search<'a> {
    pub(super) fn new(values: &'a mut dyn Values, plan: Plan) -> Self {
        let stepper = Stepper::new(values, plan);
        Search { stepper, path: Path::new(), reached_after: 0, situations: Vec::new() }
    }

    /// Returns the number of configurations visited.
    pub(super) fn states(&self) -> u64 {
        self.stepper.states
    }

    pub(super) fn run(
        &mut self,
        method: Method,
        should_continue: &mut dyn FnMut(u64) -> bool,
    ) -> SearchResult {
        if self.stepper.plan.responses.is_empty() {
            return SearchResult::Order(Vec::new());
        }

        let patience = match method {
            Method::Exhaustive => u64::MAX,
            Method::Staged { patience } => patience,
        };
        let first = Limits { depth: WINDOW, patience, ..Limits::NONE };
        let descent = match (self.descend(0, first, first, should_continue), method) {
            (Descent::Limited, Method::Exhaustive) => self.repeat_in_full(should_continue),
            (Descent::Limited, Method::Staged { .. }) => self.in_stages(should_continue),
            (descent, _) => descent,
        };

        let placed = std::mem::take(&mut self.path.order);
        let responding = self.stepper.plan.responding(self.path.furthest());
        match descent {
            Descent::Complete => SearchResult::Order(placed),
            Descent::Refuted => {
                let effects = &mut self.stepper.effects;
                let output = |&state| (state, effects.get(responding.operation, state).output);
                let candidates = self.situations.iter().map(output).collect();
                SearchResult::Impossible { operation: responding.number, placed, candidates }
            }
            Descent::Limited | Descent::Stopped => SearchResult::GaveUp(responding.number),
        }
    }

    /// Searches again without forgetting. The configurations that it repeats are counted once.
    fn repeat_in_full(&mut self, should_continue: &mut dyn FnMut(u64) -> bool) -> Descent {
        let visited = std::mem::take(&mut self.stepper.states);
        let should_continue = &mut |states: u64| should_continue(states.max(visited));
        let descent = self.descend(0, Limits::NONE, Limits::NONE, should_continue);
        self.stepper.states = self.stepper.states.max(visited);
        descent
    }

    /// Doubles the limits at a dead end until the search passes it or refutes it.
    ///
    /// Most dead ends come from a wrong choice a few responses earlier. Without limits, the search
    /// would first try every combination of the operations of unknown outcome.
    fn in_stages(&mut self, should_continue: &mut dyn FnMut(u64) -> bool) -> Descent {
        let first = Limits::first_stage(&self.stepper.plan);
        let mut limits = first;
        let mut refutation = Refutation::new(&self.stepper.plan, self.path.furthest());
        let mut last_attempt = 0;
        loop {
            let dead_end = self.path.furthest();
            let from = dead_end.saturating_sub(limits.depth);
            let unknown = self.stepper.plan.unknown_before(dead_end);
            if from == 0 && unknown == 0 {
                limits = Limits::NONE;
            }
            match self.descend(from, limits, first, should_continue) {
                Descent::Limited => {}
                descent => return descent,
            }

            if self.path.furthest() > dead_end {
                // The descent has already tried the first stage at the new dead end.
                limits = first.doubled();
                refutation = Refutation::new(&self.stepper.plan, self.path.furthest());
                continue;
            }

            // A refutation reads the whole prefix, at about an eighth of a state per operation.
            if self.stepper.states - last_attempt >= self.path.order.len() as u64 / 8 {
                // The dead end may have a valid order, so this must not cost more than the stages.
                let budget = self.stepper.states - self.reached_after;
                match refutation.resume(&mut self.stepper, &self.path, budget, should_continue) {
                    Some(true) => return Descent::Refuted,
                    Some(false) => last_attempt = self.stepper.states,
                    None => return Descent::Stopped,
                }
            }
            if from == 0 && self.max_unknown(limits) >= unknown {
                limits = Limits::NONE;
            }
            limits = limits.doubled();
        }
    }

    fn max_unknown(&self, limits: Limits) -> u32 {
        self.path.before(self.path.furthest()).used.total().saturating_add(limits.unknown)
    }

    fn set_limits(&mut self, limits: Limits) {
        self.stepper.accounting = limits.accounting;
        self.stepper.max_unknown = self.max_unknown(limits);
    }

    /// Searches from the path's configuration at the response `from`. The limits `onward` apply
    /// once it has passed the furthest response.
    fn descend(
        &mut self,
        from: usize,
        mut limits: Limits,
        onward: Limits,
        should_continue: &mut dyn FnMut(u64) -> bool,
    ) -> Descent {
        self.set_limits(limits);
        self.stepper.seen = Visited::default();
        let start = self.path.restart_at(from);
        let root = self.stepper.enter(from, std::slice::from_ref(&start));
        let mut frames: Vec<Entered> = vec![(start, root.expect("nothing was visited"))];
        let mut has_forgotten = from > 0;
        if self.path.furthest() == 0 {
            // Reads may take effect before the first response.
            self.path.update(&self.stepper, &frames);
        }

        while let Some((_, frame)) = frames.last_mut() {
            let next = frame.response + 1;
            self.path.may_change_at(frame.response);
            match self.stepper.step(frame) {
                Step::Continue => {}
                Step::Exhausted => drop(frames.pop()),
                Step::Explained(_) if next == self.stepper.plan.responses.len() => {
                    self.path.update(&self.stepper, &frames);
                    return Descent::Complete;
                }
                Step::Explained(configuration) => {
                    let frame = self.stepper.enter(next, std::slice::from_ref(&configuration));
                    frames.extend(frame.map(|frame| (configuration, frame)));
                    if next > self.path.furthest() {
                        limits = onward;
                        has_forgotten |= self.advance(&mut frames, limits);
                    }
                }
            }
            if !should_continue(self.stepper.states) {
                return Descent::Stopped;
            }
            if self.stepper.states.saturating_sub(4 * self.path.furthest() as u64) > limits.patience
            {
                return Descent::Limited;
            }
        }

        let is_complete = limits.accounting == Accounting::Exact && !has_forgotten;
        self.note_situations(is_complete);
        if is_complete { Descent::Refuted } else { Descent::Limited }
    }

    /// Records that the last of `frames` is the furthest so far. Returns whether it has forgotten
    /// frames that are too old to backtrack to.
    fn advance(&mut self, frames: &mut Vec<Entered>, limits: Limits) -> bool {
        self.path.update(&self.stepper, frames);
        self.reached_after = self.stepper.states;
        self.situations.clear();
        self.set_limits(limits);

        let is_too_deep = frames.len() > limits.depth.saturating_mul(2);
        if is_too_deep {
            frames.drain(..frames.len() - limits.depth - 1);
            self.stepper.seen.forget_before(frames[0].1.response);
        }
        is_too_deep
    }

    /// Keeps the states at the furthest response. Of several limited descents, the first gives the
    /// best examples, because it assumes the fewest operations of unknown outcome.
    fn note_situations(&mut self, is_complete: bool) {
        let furthest = self.path.furthest();
        if is_complete || self.situations.is_empty() {
            self.situations = self.stepper.seen.states(furthest);
        }
        if self.situations.is_empty() {
            self.situations.push(self.path.before(furthest).state);
        }
    }
}
