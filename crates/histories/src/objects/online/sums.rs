//! The adds of unknown outcome that explain the reads of a counter: disjoint subsets with given sums.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::rc::Rc;

use splitbrain_invariants::{Keyed, Sum, SumOperation};

use super::NoOrder;
use super::deferred::{Batch, Batches, Context, Goal, Mismatch};
use crate::objects::kinds::Atom;

/// The limit on the adds in all subsets, which bounds the depth of the recursion.
const MAX_CHOSEN: usize = 2_000;

/// Finds adds whose sum is the surplus of a read. Earlier batches are chosen again if necessary.
pub(super) fn counter(
    mismatch: &Mismatch<'_, Keyed<Atom, Sum>>,
    context: &mut Context,
) -> Result<Vec<Batches>, NoOrder> {
    let amounts = Vec::from_iter(mismatch.unknown.iter().map(|(_, update)| match update {
        SumOperation::Add(amount) => *amount,
        SumOperation::Read => 0,
    }));
    // Sums that wrap around are left to the general search.
    if amounts.iter().map(|amount| i128::from(*amount).abs()).sum::<i128>() >= 1 << 62 {
        return Err(NoOrder::GaveUp);
    }
    let total = mismatch.state.object(&mismatch.operation.0).total();
    let goal = Goal { sum: mismatch.answer.wrapping_sub(total), available: amounts.len() };
    let Some(members) = subset(&amounts, goal, context)? else { return Ok(Vec::new()) };
    let goals =
        Vec::from_iter(mismatch.batches.iter().filter_map(|batch| batch.goal).chain([goal]));
    let combined = Goal { sum: goals.iter().map(|goal| goal.sum).sum(), ..goal };
    if subset(&amounts, combined, context)?.is_none() {
        return Ok(Vec::new());
    }
    let free = mismatch.free();
    if members.iter().all(|member| free[*member]) {
        return Ok(vec![mismatch.extended(members, Some(goal))]);
    }
    if let Some(subsets) = Packing::solve(&amounts, free, &[goal], context)? {
        return Ok(vec![mismatch.extended(subsets.concat(), Some(goal))]);
    }
    let subsets = Packing::solve(&amounts, vec![true; amounts.len()], &goals, context)?;
    let batch = |(members, goal)| Rc::new(Batch { members, goal: Some(goal) });
    Ok(Vec::from_iter(subsets.map(|all| all.into_iter().zip(goals).map(batch).collect())))
}

fn subset(
    amounts: &[i64],
    goal: Goal,
    context: &mut Context,
) -> Result<Option<Vec<usize>>, NoOrder> {
    if !context.subsets.contains_key(&goal) {
        let subsets = Packing::solve(amounts, vec![true; amounts.len()], &[goal], context)?;
        context.subsets.insert(goal, subsets.map(|subsets| subsets.concat()));
    }
    Ok(context.subsets[&goal].clone())
}

/// A backtracking search for a subset for each goal.
struct Packing<'a> {
    amounts: &'a [i64],
    free: Vec<bool>,
    goals: &'a [Goal],
    /// The indices of the goals that have no subset yet. The last is next.
    remaining: Vec<usize>,
    subsets: Vec<Vec<usize>>,
    chosen: usize,
    context: &'a mut Context,
}

/// The adds from which the subset for one goal is chosen.
struct Candidates {
    goal: usize,
    /// The largest first. Among equal ones the latest is first, because fewer goals can use it.
    adds: Vec<usize>,
    /// The least and the greatest sum of each suffix of `adds`.
    bounds: Vec<(i64, i64)>,
    /// By sum, the start of the longest suffix that is known to have no such subset.
    unreachable: BTreeMap<i64, usize>,
    /// The number of subsets that have met the goal.
    found: u64,
}

impl Packing<'_> {
    fn solve(
        amounts: &[i64],
        free: Vec<bool>,
        goals: &[Goal],
        context: &mut Context,
    ) -> Result<Option<Vec<Vec<usize>>>, NoOrder> {
        let mut remaining = Vec::from_iter(0..goals.len());
        // Small sums have the fewest subsets.
        remaining.sort_by_key(|goal| Reverse(goals[*goal].sum.unsigned_abs()));
        let subsets = vec![Vec::new(); goals.len()];
        let mut packing = Packing { amounts, free, goals, remaining, subsets, chosen: 0, context };
        Ok(packing.meet_remaining()?.then_some(packing.subsets))
    }

    fn meet_remaining(&mut self) -> Result<bool, NoOrder> {
        let Some(goal) = self.remaining.pop() else { return Ok(true) };
        let Goal { sum, available } = self.goals[goal];
        self.context.spend(available as u64)?;
        let mut adds = Vec::from_iter((0..available).filter(|add| self.free[*add]));
        adds.sort_by_key(|&add| {
            let amount = self.amounts[add];
            Reverse((amount == sum, amount.abs(), amount, add))
        });
        let mut bounds = vec![(0, 0); adds.len() + 1];
        for (index, amount) in adds.iter().map(|add| self.amounts[*add]).enumerate().rev() {
            let (least, greatest) = bounds[index + 1];
            bounds[index] = (least + amount.min(0), greatest + amount.max(0));
        }
        let mut candidates =
            Candidates { goal, adds, bounds, unreachable: BTreeMap::new(), found: 0 };
        let is_met = self.choose(&mut candidates, 0, sum)?;
        self.remaining.push(goal);
        Ok(is_met)
    }

    /// Chooses candidates from index `from` on that add up to `sum`, and meets the remaining goals.
    fn choose(
        &mut self,
        candidates: &mut Candidates,
        from: usize,
        sum: i64,
    ) -> Result<bool, NoOrder> {
        if sum == 0 {
            candidates.found += 1;
            return self.meet_remaining();
        } else if sum < candidates.bounds[from].0 || sum > candidates.bounds[from].1 {
            return Ok(false);
        } else if self.chosen == MAX_CHOSEN {
            return Err(NoOrder::GaveUp);
        }
        let found = candidates.found;
        let until = candidates.unreachable.get(&sum).copied().unwrap_or(candidates.adds.len());
        for index in from..until {
            self.context.spend(1)?;
            let add = candidates.adds[index];
            if index > from && self.amounts[add] == self.amounts[candidates.adds[index - 1]] {
                continue;
            }
            self.free[add] = false;
            self.chosen += 1;
            if self.choose(candidates, index + 1, sum - self.amounts[add])? {
                self.subsets[candidates.goal].push(add);
                return Ok(true);
            }
            self.chosen -= 1;
            self.free[add] = true;
        }
        if candidates.found == found && from < until {
            candidates.unreachable.insert(sum, from);
        }
        Ok(false)
    }
}
