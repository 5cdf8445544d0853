//! A beam search over the whole log. In each round, every kept run explains one more step.
//!
//! While nothing has been discarded, the search is exhaustive, and a line that no run explains
//! refutes the log. If the log is too sparse for that, only the likeliest runs are kept. When those
//! get stuck, the search backtracks and retries with more runs and more unlogged steps.

use super::checker::{LogChecker, cost};
use super::cuts::SearchCut;
use super::explanation::{DistinctRuns, Explanation, NodePhase};
use super::line::Verb;
use crate::protocol::NodeId;
use crate::util::lists::SharedSort;

/// The beam width while the search is still exhaustive.
const EXHAUSTIVE_WIDTH: usize = 64;

/// The number of unlogged steps tried for the earliest line before a later line is tried.
const FIRST_LINE_STEPS: u32 = 3;

/// A message with more JSON values than this slows the search down.
const LARGE_MESSAGE: usize = 256;

/// The level of effort, which rises each time the search backtracks.
#[derive(Clone, Copy)]
struct EffortLevel(u32);

impl EffortLevel {
    fn scale(self) -> usize {
        1 << (2 * self.0.min(14))
    }

    /// How many runs are kept.
    fn width(self) -> usize {
        2 * self.scale()
    }

    /// How many more unlogged steps are tried than a line needs.
    fn slack(self) -> u32 {
        (1 << self.0.min(14)) / 2
    }

    /// How many handlers one round may call.
    fn max_calls(self) -> u64 {
        5_000 * self.scale() as u64
    }

    /// How many rounds to backtrack. A line may be postponed for four times as many.
    fn rounds(self) -> usize {
        4 * self.scale()
    }

    /// Whether the nodes' lines are tried in every order.
    fn all_orders(self) -> bool {
        self.0 >= 2
    }
}

/// How a search ended.
pub(super) enum SearchEnd {
    /// The first run explains the whole log.
    Conforms,
    /// No run gets further, and none was discarded.
    Exhausted,
    /// Runs were discarded, and the effort is spent.
    Inconclusive,
    /// The observer stopped the search. Holds the reason, and whether the search was stuck at a
    /// line.
    Stopped(String, bool),
}

/// Checkpoints of earlier rounds, spaced exponentially by age.
struct Checkpoints(Vec<(usize, Vec<Explanation>)>);

impl Checkpoints {
    fn save(&mut self, round: usize, runs: &[Explanation]) {
        self.0.retain(|(kept, _)| *kept == 0 || (round - kept) >> kept.trailing_zeros() < 4);
        self.0.push((round, runs.to_vec()));
    }

    /// Returns the last checkpoint up to `round`, and discards the later ones.
    fn rewind_to(&mut self, round: usize) -> (usize, Vec<Explanation>) {
        self.0.retain(|(kept, _)| *kept <= round);
        self.0.pop().expect("the first round is kept")
    }
}

pub(super) struct Beam<'a> {
    pub(super) checker: LogChecker<'a>,
    /// The maximum number of unlogged steps before a line, if known.
    bound: Option<u32>,
    level: EffortLevel,
    /// The runs that got furthest, and in which round.
    pub(super) furthest: (usize, Vec<Explanation>),
}

impl<'a> Beam<'a> {
    pub(super) fn new(checker: LogChecker<'a>, bound: Option<u32>) -> Beam<'a> {
        Beam { checker, bound, level: EffortLevel(0), furthest: (0, Vec::new()) }
    }

    /// Returns whether nothing was discarded since the first round.
    fn is_complete(&self) -> bool {
        self.checker.cuts.is_exhaustive()
    }

    /// Searches until `effort` handler calls have brought no progress.
    pub(super) fn search(&mut self, effort: u64) -> Result<SearchEnd, String> {
        let mut round = 0;
        let mut runs = vec![self.checker.initial_run()?];
        let mut checkpoints = Checkpoints(Vec::new());
        let total = self.checker.lines.total();
        let mut explained = 0;
        let mut work_at_progress = self.checker.work();
        let mut stuck_at = 0;
        self.furthest = (0, runs.clone());
        loop {
            let best = runs.iter().map(Explanation::explained).max();
            if let Some(best) = best.filter(|best| (*best, round) > (explained, self.furthest.0)) {
                let furthest = runs.iter().filter(|run| run.explained() == best);
                self.furthest = (round, furthest.cloned().collect());
                let mut started = self.furthest.1[0].nodes.iter();
                if best == total && started.all(|node| node.phase != NodePhase::Unstarted) {
                    return Ok(SearchEnd::Conforms);
                }
                if best > explained {
                    explained = best;
                    work_at_progress = self.checker.work();
                    self.checker.guesses.clear();
                }
            }
            self.checker.explained = explained;
            if let Some(reason) = self.checker.stopped.clone() {
                return Ok(SearchEnd::Stopped(reason, self.level.0 > 0 && explained <= stuck_at));
            }
            if runs.is_empty() && self.is_complete() {
                return Ok(SearchEnd::Exhausted);
            }
            // One more pass over the explained lines does not count as effort.
            let deadline =
                work_at_progress.saturating_add(effort).saturating_add(4 * explained as u64);
            let is_exhausted =
                self.checker.work() >= deadline || runs.is_empty() && self.level.0 == 14;
            if self.checker.cuts.cut_if(is_exhausted, SearchCut::Effort) {
                return Ok(SearchEnd::Inconclusive);
            }
            if runs.is_empty() {
                stuck_at = explained;
                self.level = EffortLevel(self.level.0 + 1);
                (round, runs) = checkpoints
                    .rewind_to(self.postponed_since().saturating_sub(self.level.rounds()));
                if round == 0 {
                    self.checker.cuts.reset();
                }
            } else if explained > stuck_at + 8 && !self.is_complete() && self.is_caught_up() {
                self.level = EffortLevel(0);
            }
            checkpoints.save(round, &runs);
            self.checker.cuts.set_deadline(deadline);
            let is_slow = std::mem::take(&mut self.checker.views.largest) > LARGE_MESSAGE;
            if is_slow
                && self.level.0 == 0
                && self.bound.is_none()
                && self.checker.cuts.has_discarded()
            {
                runs.iter_mut().for_each(|run| self.catch_up(run));
            }
            runs = self.round(&runs, deadline);
            round += 1;
        }
    }

    /// Delivers overdue messages. Backtracking undoes this.
    fn catch_up(&mut self, run: &mut Explanation) {
        for me in self.checker.scenario.node_ids() {
            if let Some(next) = self.checker.deliver_overdue(run, me) {
                *run = Explanation { cost: run.cost, ..next };
            }
        }
    }

    /// Returns the round since which the furthest run has postponed a line.
    fn postponed_since(&self) -> usize {
        self.furthest.0.saturating_sub(self.furthest.1[0].lag as usize)
    }

    fn is_caught_up(&self) -> bool {
        self.furthest.1[0].lag == 0
    }

    /// Advances each run by one step, within the work limit `deadline`.
    fn round(&mut self, runs: &[Explanation], deadline: u64) -> Vec<Explanation> {
        self.checker.cuts.set_window(4 << self.level.0);
        self.checker.repeats = if self.bound.is_some() { 0 } else { 4 * self.level.0 as usize };
        if !self.level.all_orders() {
            self.checker.cuts.fix_order();
        }
        let mut found = Vec::new();
        let mut max_budget = u32::MAX;
        let round_deadline = self.checker.work() + self.level.max_calls();
        for budget in 0.. {
            let mut cut = false;
            for run in runs {
                cut |= self.successors(run, budget, &mut found);
            }
            if !found.is_empty() {
                max_budget = max_budget.min(budget + self.level.slack());
            }
            // Only unlogged steps are limited. Logged steps are always tried.
            self.checker.cuts.set_deadline(deadline.min(round_deadline));
            if !cut
                || self.checker.is_exhausted()
                || self.checker.cuts.cut_if(budget >= max_budget, SearchCut::UnloggedSteps)
            {
                break;
            }
        }
        self.prune(found)
    }

    /// Returns the nodes with unexplained lines, ordered by when their next line was written.
    pub(super) fn pending_nodes(checker: &LogChecker<'_>, run: &Explanation) -> Vec<NodeId> {
        let mut nodes: Vec<NodeId> = checker.scenario.node_ids().collect();
        if let Some(first) = nodes.iter().find(|me| run.cursor(**me).phase == NodePhase::Unstarted)
        {
            return vec![*first];
        }
        let rank = |me: &NodeId| checker.lines.rank(*me, run.cursor(*me).next_line);
        nodes.retain(|me| rank(me).is_some());
        nodes.shared_sort_by_key(rank);
        nodes
    }

    /// Adds the runs that explain one more step. Returns whether more unlogged steps might give
    /// others.
    fn successors(&mut self, run: &Explanation, budget: u32, found: &mut Vec<Explanation>) -> bool {
        let all_orders = self.level.all_orders();
        let before = found.len();
        let mut budget = budget;
        let mut postponed = false;
        let mut cut = false;
        let mut stuck = false;
        for me in Beam::pending_nodes(&self.checker, run) {
            let bounded = budget.min(self.bound.unwrap_or(u32::MAX));
            let next = self.checker.advance(run, me, bounded);
            let is_open = self.checker.cuts.take_postponed() && Some(bounded) != self.bound;
            let advances = !next.is_empty();
            let (lag, penalty) =
                if postponed { (run.lag + 1, cost::UNUSUAL) } else { (0, u64::from(stuck)) };
            // Waiting for a message is normal, and costs nothing.
            let verb = self.checker.next_line(run, me).and_then(|line| line.verb);
            stuck |= !advances && verb != Some(Verb::Receive);
            found.extend(next.into_iter().map(|successor| Explanation {
                lag,
                cost: successor.cost + penalty,
                ..successor
            }));
            cut |= is_open;
            if advances && !all_orders {
                break;
            }
            if (advances || is_open) && !postponed {
                let reserve = if all_orders { 1 } else { FIRST_LINE_STEPS };
                if is_open && run.lag as usize >= 4 * self.level.rounds() || budget < reserve {
                    return true;
                }
                budget -= reserve;
                postponed = true;
            }
        }
        // Nodes without remaining lines have not been checked for unlogged steps yet.
        if found.len() == before {
            self.checker.probe(run, &[]);
            // Such a step explains no line. It only shows that the order of the lines matters.
            let _ = self.checker.cuts.take_postponed();
        }
        cut
    }

    /// Keeps the cheapest runs, preferring those whose node states differ.
    fn prune(&mut self, mut found: Vec<Explanation>) -> Vec<Explanation> {
        if found.len() < 2 {
            return found;
        }
        found.shared_sort_by_key(|run| run.cost);
        let mut distinct = DistinctRuns::new(&self.checker.scenario.protocol, self.checker.faults);
        let ranks: Vec<usize> = found.iter().filter_map(|run| distinct.insert(run, true)).collect();
        let mut runs: Vec<_> = distinct.into_runs().into_iter().zip(ranks).collect();
        runs.shared_sort_by_key(|(run, rank)| run.cost + cost::UNLOGGED * *rank as u64);
        let width = self.level.width().max(if self.is_complete() { EXHAUSTIVE_WIDTH } else { 0 });
        self.checker.cuts.truncate(runs.into_iter().map(|(run, _)| run), width, SearchCut::Width)
    }
}
