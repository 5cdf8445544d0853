//! A beam search over the whole log. In each round, every kept run explains one more step.
//!
//! While nothing has been discarded, the search is exhaustive, and a line that no run explains
//! refutes the log. If the log is too sparse for that, only the likeliest runs are kept. When those
//! get stuck, the search backtracks and retries with more runs and more unlogged steps.

use super::cuts::SearchCut;
use super::explanation::{DistinctRuns, Explanation, NodePhase};
use super::follower::{Follower, cost};
use super::line::Verb;
use crate::lists::SharedSort;
use crate::protocol::NodeId;

/// The beam width while the search is still exhaustive.
const ALL: usize = 64;

/// The number of unlogged steps tried for the earliest line before a later line is tried.
const FIRST_LINE_STEPS: u32 = 3;

/// A message with more JSON values than this slows the search down.
const LARGE: usize = 256;

/// The level of effort, which rises each time the search backtracks.
#[derive(Clone, Copy)]
struct Breadth(u32);

impl Breadth {
    fn scale(self) -> usize {
        1 << (2 * self.0.min(14))
    }

    /// How many runs are kept.
    fn runs(self) -> usize {
        2 * self.scale()
    }

    /// How many more unlogged steps are tried than a line needs.
    fn slack(self) -> u32 {
        (1 << self.0.min(14)) / 2
    }

    /// How many handlers one round may call.
    fn tries(self) -> u64 {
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
    Fits,
    /// No run gets further, and none was discarded.
    Exhausted,
    /// Runs were discarded, and the effort is spent.
    Uncertain,
    /// The observer stopped the search. Holds the reason, and whether the search was stuck at a
    /// line.
    Stopped(String, bool),
}

/// Checkpoints of earlier rounds, spaced exponentially by age.
struct EarlierRounds(Vec<(usize, Vec<Explanation>)>);

impl EarlierRounds {
    fn keep(&mut self, round: usize, runs: &[Explanation]) {
        self.0.retain(|(kept, _)| *kept == 0 || (round - kept) >> kept.trailing_zeros() < 4);
        self.0.push((round, runs.to_vec()));
    }

    /// Returns the last checkpoint up to `round`, and discards the later ones.
    fn back_to(&mut self, round: usize) -> (usize, Vec<Explanation>) {
        self.0.retain(|(kept, _)| *kept <= round);
        self.0.pop().expect("the first round is kept")
    }
}

pub(super) struct Beam<'a> {
    pub(super) follower: Follower<'a>,
    /// The maximum number of unlogged steps before a line, if known.
    bound: Option<u32>,
    breadth: Breadth,
    /// The runs that got furthest, and in which round.
    pub(super) furthest: (usize, Vec<Explanation>),
}

impl<'a> Beam<'a> {
    pub(super) fn new(follower: Follower<'a>, bound: Option<u32>) -> Beam<'a> {
        Beam { follower, bound, breadth: Breadth(0), furthest: (0, Vec::new()) }
    }

    /// Returns whether nothing was discarded since the first round.
    fn is_complete(&self) -> bool {
        self.follower.cuts.is_exhaustive()
    }

    /// Searches until `effort` handler calls have brought no progress.
    pub(super) fn search(&mut self, effort: u64) -> Result<SearchEnd, String> {
        let (mut round, mut runs) = (0, vec![self.follower.beginning()?]);
        let (mut earlier, total) = (EarlierRounds(Vec::new()), self.follower.lines.total());
        let (mut explained, mut tries_then, mut stuck_at) = (0, self.follower.work(), 0);
        self.furthest = (0, runs.clone());
        loop {
            let best = runs.iter().map(Explanation::explained).max();
            if let Some(best) = best.filter(|it| (*it, round) > (explained, self.furthest.0)) {
                let furthest = runs.iter().filter(|run| run.explained() == best);
                self.furthest = (round, furthest.cloned().collect());
                let mut started = self.furthest.1[0].nodes.iter();
                if best == total && started.all(|node| node.phase != NodePhase::Unstarted) {
                    return Ok(SearchEnd::Fits);
                }
                if best > explained {
                    (explained, tries_then) = (best, self.follower.work());
                    self.follower.guesses.clear();
                }
            }
            self.follower.explained = explained;
            if let Some(why) = self.follower.stopped.clone() {
                return Ok(SearchEnd::Stopped(why, self.breadth.0 > 0 && explained <= stuck_at));
            }
            if runs.is_empty() && self.is_complete() {
                return Ok(SearchEnd::Exhausted);
            }
            // One more pass over the explained lines does not count as effort.
            let end = tries_then.saturating_add(effort).saturating_add(4 * explained as u64);
            let is_spent = self.follower.work() >= end || runs.is_empty() && self.breadth.0 == 14;
            if self.follower.cuts.cut_if(is_spent, SearchCut::Effort) {
                return Ok(SearchEnd::Uncertain);
            }
            if runs.is_empty() {
                (stuck_at, self.breadth) = (explained, Breadth(self.breadth.0 + 1));
                (round, runs) =
                    earlier.back_to(self.waits_since().saturating_sub(self.breadth.rounds()));
                if round == 0 {
                    self.follower.cuts.start_over();
                }
            } else if explained > stuck_at + 8 && !self.is_complete() && self.is_in_step() {
                self.breadth = Breadth(0);
            }
            earlier.keep(round, &runs);
            self.follower.cuts.set_deadline(end);
            let is_slow = std::mem::take(&mut self.follower.views.largest) > LARGE;
            if is_slow
                && self.breadth.0 == 0
                && self.bound.is_none()
                && self.follower.cuts.has_discarded()
            {
                runs.iter_mut().for_each(|run| self.catch_up(run));
            }
            runs = self.round(&runs, end);
            round += 1;
        }
    }

    /// Delivers overdue messages. Backtracking undoes this.
    fn catch_up(&mut self, run: &mut Explanation) {
        for me in self.follower.scenario.node_ids() {
            if let Some(next) = self.follower.caught_up(run, me) {
                *run = Explanation { cost: run.cost, ..next };
            }
        }
    }

    /// Returns the round since which the furthest run has postponed a line.
    fn waits_since(&self) -> usize {
        self.furthest.0.saturating_sub(self.furthest.1[0].lag as usize)
    }

    fn is_in_step(&self) -> bool {
        self.furthest.1[0].lag == 0
    }

    /// Advances each run by one step, within the work limit `end`.
    fn round(&mut self, runs: &[Explanation], end: u64) -> Vec<Explanation> {
        self.follower.cuts.set_window(4 << self.breadth.0);
        self.follower.repeats = if self.bound.is_some() { 0 } else { 4 * self.breadth.0 as usize };
        if !self.breadth.all_orders() {
            self.follower.cuts.fix_order();
        }
        let (mut found, mut enough) = (Vec::new(), u32::MAX);
        let usual_end = self.follower.work() + self.breadth.tries();
        for most in 0.. {
            let mut cut = false;
            for run in runs {
                cut |= self.successors(run, most, &mut found);
            }
            if !found.is_empty() {
                enough = enough.min(most + self.breadth.slack());
            }
            // Only unlogged steps are limited. Logged steps are always tried.
            self.follower.cuts.set_deadline(end.min(usual_end));
            if !cut
                || self.follower.is_spent()
                || self.follower.cuts.cut_if(most >= enough, SearchCut::UnloggedSteps)
            {
                break;
            }
        }
        self.likeliest(found)
    }

    /// Returns the nodes with unexplained lines, ordered by when their next line was written.
    pub(super) fn in_order(follower: &Follower<'_>, run: &Explanation) -> Vec<NodeId> {
        let mut nodes: Vec<NodeId> = follower.scenario.node_ids().collect();
        if let Some(first) = nodes.iter().find(|me| run.of(**me).phase == NodePhase::Unstarted) {
            return vec![*first];
        }
        let rank = |me: &NodeId| follower.lines.rank(*me, run.of(*me).at);
        nodes.retain(|me| rank(me).is_some());
        nodes.shared_sort_by_key(rank);
        nodes
    }

    /// Adds the runs that explain one more step. Returns whether more unlogged steps might give
    /// others.
    fn successors(&mut self, run: &Explanation, most: u32, found: &mut Vec<Explanation>) -> bool {
        let (all_orders, before) = (self.breadth.all_orders(), found.len());
        let (mut most, mut put_off, mut cut, mut stuck) = (most, false, false, false);
        for me in Beam::in_order(&self.follower, run) {
            let bounded = most.min(self.bound.unwrap_or(u32::MAX));
            let next = self.follower.advance(run, me, bounded);
            let (is_open, advances) = (
                self.follower.cuts.take_postponed() && Some(bounded) != self.bound,
                !next.is_empty(),
            );
            let (lag, more) =
                if put_off { (run.lag + 1, cost::UNUSUAL) } else { (0, u64::from(stuck)) };
            // Waiting for a message is normal, and costs nothing.
            let verb = self.follower.next_line(run, me).and_then(|line| line.verb);
            stuck |= !advances && verb != Some(Verb::Receive);
            found.extend(next.into_iter().map(|it| Explanation {
                lag,
                cost: it.cost + more,
                ..it
            }));
            cut |= is_open;
            if advances && !all_orders {
                break;
            }
            if (advances || is_open) && !put_off {
                let patience = if all_orders { 1 } else { FIRST_LINE_STEPS };
                if is_open && run.lag as usize >= 4 * self.breadth.rounds() || most < patience {
                    return true;
                }
                (most, put_off) = (most - patience, true);
            }
        }
        // Nodes without remaining lines have not been checked for unlogged steps yet.
        if found.len() == before {
            self.follower.probe(run, &[]);
            // Such a step explains no line. It only shows that the order of the lines matters.
            let _ = self.follower.cuts.take_postponed();
        }
        cut
    }

    /// Keeps the cheapest runs, preferring those whose node states differ.
    fn likeliest(&mut self, mut found: Vec<Explanation>) -> Vec<Explanation> {
        if found.len() < 2 {
            return found;
        }
        found.shared_sort_by_key(|run| run.cost);
        let mut distinct =
            DistinctRuns::new(&self.follower.scenario.protocol, self.follower.faults);
        let ranks: Vec<usize> = found.iter().filter_map(|run| distinct.insert(run, true)).collect();
        let mut runs: Vec<_> = distinct.into_runs().into_iter().zip(ranks).collect();
        runs.shared_sort_by_key(|(run, rank)| run.cost + cost::UNLOGGED * *rank as u64);
        let most = self.breadth.runs().max(if self.is_complete() { ALL } else { 0 });
        self.follower.cuts.keep(runs.into_iter().map(|(run, _)| run), most, SearchCut::Width)
    }
}
