//! Commits a batch: checks and records its new states, with the result of a search that goes state
//! by state.
//!
//! Each worker prepares the data of its new states, and lists what may need a check. Invariants are
//! then evaluated in parallel. Only a state in which they find something is examined again, in
//! order. If the search ends inside the batch, the rest is rolled back.

use std::ops::Range;

use splitbrain_invariants::interrupt::Interrupt;

use crate::explore::packed::candidates::{Candidates, SuccessorOrigin};
use crate::explore::packed::check::{CheckedState, is_quiet};
use crate::explore::packed::expand::ExpansionCounts;
use crate::explore::packed::key::Word;
use crate::explore::packed::level::{Core, ids_of};
use crate::explore::packed::misses::Misses;
use crate::explore::packed::parents::Parents;
use crate::explore::packed::sleep::Sleep;
use crate::explore::packed::team::Worker;
use crate::explore::packed::values::{Values, bound_of};
use crate::explore::packed::visited::Visited;
use crate::parallel;
use crate::scenario::ConstraintPredicate;
use crate::scenario::budget::Bound;
use crate::system::monitors::Observations;

/// The most successors outside the state constraint that are cached. Evicted ones are only checked
/// again.
const MOST_OUTSIDERS: usize = 1 << 20;

/// The smallest number of states whose invariants are worth several threads.
const PARALLEL_FROM: usize = 16;

/// What one worker adds to the search.
#[derive(Default)]
pub(super) struct NewStates {
    /// The indices of its new successors.
    fresh: Vec<u32>,
    /// The number of the first of them.
    first: usize,
    /// The number of them that are kept. It is lower if the search ends inside the batch.
    count: usize,
    sleep_sets: Vec<u8>,
    parents: Parents,
    /// With symmetry reduction: how many states each represents.
    stand_for: Vec<u8>,
    /// The number of transitions to states outside the state constraint.
    past_boundary: u64,
    /// What may need a check, in order, each with the state that was expanded.
    checks: Vec<(usize, BatchCheck)>,
}

/// Something to check about an expanded state.
#[derive(Clone, Copy)]
enum BatchCheck {
    /// The refinement mappings, on all its steps.
    Steps,
    /// The invariants and goals in the successor with this index. It has the number `stored`,
    /// unless it is outside the state constraint.
    Successor { index: u32, stored: Option<u32> },
    /// A handler was nondeterministic.
    Impure,
}

/// A check that is due.
struct DueCheck<W> {
    from: usize,
    check: BatchCheck,
    /// The successor, and the node that took the step.
    key: W,
    node: usize,
    /// Whether the successor may violate an invariant or reach a goal.
    may_matter: bool,
    /// Whether the step made the system quiescent.
    comes_to_rest: bool,
}

impl Core<'_> {
    /// Finds the successors of a worker that are outside the state constraint.
    pub(super) fn find_outsiders<W: Word + std::hash::Hash>(
        &self,
        visited: &Visited<W>,
        values: &Values<'_>,
        worker: &mut Worker<W>,
    ) {
        let Worker { candidates, outside, outsiders, .. } = worker;
        let Some(boundary) = &self.scenario.boundary else { return };
        if let ConstraintPredicate::Nodes(_) = boundary.within {
            if worker.expander.outsiders {
                for (key, origin) in candidates.keys.iter().zip(&candidates.origins) {
                    let node = usize::from(origin.node);
                    let slot = key.field(visited.layout.field(node)) as usize;
                    let ledger = key.field(visited.layout.field(self.scenario.nodes)) as usize;
                    let is_outside = self.tables.places[node].heads[slot].outside;
                    outside.push(is_outside && !self.tables.panicked[ledger]);
                }
            }
            return;
        }
        let mut lies_outside = |key: W| -> Result<bool, String> {
            if outsiders.contains(&key) {
                return Ok(true);
            }
            // A matching fingerprint does not prove that this state was stored.
            if visited.fingerprint_bits().is_none() && visited.contains(key) {
                return Ok(false);
            }
            let ids = ids_of(visited, key);
            // An initial state is stored even outside the constraint, but the window may not
            // contain it.
            if self.window.is_some() && self.first.iter().any(|(_, first)| *first == ids) {
                return Ok(false);
            }
            let is_outside = values.is_outside(&ids)?;
            if is_outside {
                if outsiders.len() * parallel::parts(self.limits.threads) >= MOST_OUTSIDERS {
                    outsiders.clear();
                }
                outsiders.insert(key);
            }
            Ok(is_outside)
        };
        let found = candidates.keys.iter().try_for_each(|&key| {
            outside.push(lies_outside(key)?);
            Ok(())
        });
        worker.asymmetry = found.err();
    }

    /// Stores and checks the new successors of a batch. It ends early once there are `most` states.
    ///
    /// # Errors
    /// Fails if the assumed symmetry does not hold.
    pub(super) fn commit<W: Word + std::hash::Hash>(
        &mut self,
        visited: &mut Visited<W>,
        values: &Values<'_>,
        team: &mut [Worker<W>],
        most: Option<usize>,
        threads: usize,
    ) -> Result<(), String> {
        if self.scenario.boundary.is_some() {
            parallel::for_each("constraint", threads, &mut *team, &|_, it| {
                self.find_outsiders(visited, values, it)
            });
            team.iter_mut().find_map(|worker| worker.asymmetry.take()).map_or(Ok(()), Err)?;
        }
        let (base, end) = (visited.len(), team.last().expect("a worker").states.end);
        let lists: Vec<_> =
            team.iter().map(|it| (&it.candidates.keys[..], &it.outside[..])).collect();
        let (mut first, mut stop) = (base, end);
        for (fresh, worker) in visited.admit(&lists, threads).into_iter().zip(&mut *team) {
            if let Some(most) = most
                && let Some(&last) = fresh.get(most.saturating_sub(first + 1))
            {
                let state = worker.spans.partition_point(|span| span.1 <= last);
                stop = stop.min(worker.states.start + state + 1);
            }
            worker.new.first = first;
            first += fresh.len();
            worker.new.fresh = fresh;
        }
        parallel::for_each("new states", threads, &mut *team, &|_, worker| {
            self.prepare(visited, worker, stop)
        });
        let checked = self.check_batch(visited, values, team, stop, threads)?;
        if checked < stop {
            team.iter_mut().for_each(|worker| self.prepare(visited, worker, checked));
        }
        let (mut counted, mut stored, mut past_boundary) = (ExpansionCounts::default(), base, 0);
        for Worker { new, expander, acts, .. } in &mut *team {
            visited.asleep.append(std::mem::take(&mut new.sleep_sets));
            self.parents.append(&new.parents);
            self.stand_for.extend_from_slice(&new.stand_for);
            stored += new.count;
            past_boundary += new.past_boundary;
            counted.add(&expander.take_counts());
            self.findings.cut.extend(acts.then_some(Bound::Depth));
        }
        if checked < end {
            visited.keys.truncate(stored);
            counted = self.recount(visited, &mut team[0], checked);
        }
        self.counted.add(&counted);
        self.findings.cut.extend((past_boundary > 0).then_some(Bound::Boundary));
        if self.scenario.has_global_constraint() {
            self.counted.transitions -= past_boundary;
        }
        self.note_goals(values, &counted, self.depth + 1);
        self.at = checked;
        visited.go_to(checked);
        Ok(())
    }

    /// Prepares what a worker adds to the search, for its states before `stop`.
    fn prepare<W: Word>(&self, visited: &Visited<W>, worker: &mut Worker<W>, stop: usize) {
        let Worker { states, candidates, spans, impure, outside, new, .. } = worker;
        let (tables, layout) = (&self.tables, &visited.layout);
        new.sleep_sets.clear();
        new.parents.clear();
        new.stand_for.clear();
        new.checks.clear();
        (new.count, new.past_boundary) = (0, 0);
        // States at the depth bound are never expanded.
        let awaited = self.limits.fingerprint.is_some() || !self.is_bottom(self.depth + 1);
        let checks_steps = self.step_check.is_some() && !self.is_bottom(self.depth);
        // Sleep sets are unsound with a constraint on global states, because the other order of two
        // steps may leave the constraint. A refinement mapping must see both orders.
        let sleeps = !self.scenario.has_global_constraint() && self.step_check.is_none();
        if awaited {
            let bytes = new.fresh.len() * visited.asleep.bytes_of_a_state();
            new.sleep_sets.reserve_exact(bytes + size_of::<W>());
        }
        let goals_open = !self.goals_open.is_empty();
        let looks = self.checked_parts.looks(tables, goals_open);
        let may_need_check = |at: usize, index: u32, is_outside: bool| {
            let (key, before) = (candidates.keys[index as usize], visited.keys.get(at));
            let node = candidates.origins[index as usize].node.into();
            let state = CheckedState { layout, key, before, node };
            self.checked_parts.may_need_check(tables, &state, goals_open, is_outside)
        };
        for at in states.start..states.end.min(stop) {
            let ((mut next, end), before) = (spans[at - states.start], new.count);
            if checks_steps {
                new.checks.push((at, BatchCheck::Steps));
            }
            loop {
                let index = new.fresh.get(new.count).map_or(end, |&fresh| fresh.min(end));
                if !outside.is_empty() {
                    for index in (next..index).filter(|&index| outside[index as usize]) {
                        // The state was counted during expansion, so this lookup succeeds.
                        let here = visited.keys.get(at);
                        let many = tables.stands_for(layout, here, &mut Misses::default());
                        new.past_boundary += many.unwrap_or(1);
                        if may_need_check(at, index, true) {
                            new.checks.push((at, BatchCheck::Successor { index, stored: None }));
                        }
                    }
                }
                if index == end {
                    break;
                }
                let SuccessorOrigin { mut sleep, stands_for, by, .. } =
                    candidates.origins[index as usize];
                if let Some(forms) = &tables.forms {
                    sleep = forms.renamed_sleep(layout, &sleep, by);
                    new.stand_for.push(stands_for);
                }
                if awaited {
                    let sleep = if sleeps { sleep } else { Sleep::none() };
                    visited.asleep.encode(&sleep, &mut new.sleep_sets);
                }
                if looks && may_need_check(at, index, false) {
                    let stored = Some((new.first + new.count) as u32);
                    new.checks.push((at, BatchCheck::Successor { index, stored }));
                }
                new.count += 1;
                next = index + 1;
            }
            new.parents.push((new.count - before) as u32);
            if !impure.is_empty() && impure.contains(&at) {
                new.checks.push((at, BatchCheck::Impure));
            }
        }
    }

    /// Runs the checks of the states before `stop`. Returns the first state that is not committed,
    /// which is before `stop` if the requested violations were found.
    fn check_batch<W: Word>(
        &mut self,
        visited: &Visited<W>,
        values: &Values<'_>,
        team: &[Worker<W>],
        mut stop: usize,
        threads: usize,
    ) -> Result<usize, String> {
        let mut due = self.due_checks(visited, team);
        if threads > 1 && (due.len() >= PARALLEL_FROM || self.limits.force_parallel) {
            let matters = parallel::map("invariants", threads, due.len(), &|nth| {
                let DueCheck { check, key, node, may_matter, .. } = due[nth];
                let BatchCheck::Successor { stored, .. } = check else { return false };
                may_matter && self.matters(values, &ids_of(visited, key), node, stored.is_some())
            });
            due.iter_mut().zip(matters).for_each(|(due, matters)| due.may_matter = matters);
        }
        for DueCheck { from, check, key, node, may_matter, comes_to_rest } in due {
            if from >= stop {
                break;
            }
            match check {
                BatchCheck::Steps => self.check_steps(visited, values, from)?,
                BatchCheck::Impure => self.blame(visited, values, from),
                BatchCheck::Successor { stored, .. } => {
                    if comes_to_rest && !self.checked_parts.came_to_rest {
                        match (&mut self.window, stored) {
                            (Some(window), Some(number)) => window.at_rest.push(number as usize),
                            _ => self.checked_parts.came_to_rest = true,
                        }
                    }
                    if may_matter {
                        self.check_successor(visited, values, (from, key), node, stored.is_some())?;
                    }
                }
            }
            if self.findings.done(self.limits) {
                stop = from + 1;
            }
        }
        Ok(stop)
    }

    /// Returns the workers' checks, except those of successors whose parts were all checked before.
    fn due_checks<W: Word>(
        &mut self,
        visited: &Visited<W>,
        team: &[Worker<W>],
    ) -> Vec<DueCheck<W>> {
        let (mut due, goals_open) = (Vec::new(), !self.goals_open.is_empty());
        for Worker { candidates, new, .. } in team {
            for &(from, check) in &new.checks {
                let (mut key, mut node) = (W::default(), 0);
                let (mut may_matter, mut comes_to_rest) = (true, false);
                if let BatchCheck::Successor { index, stored } = check {
                    key = candidates.keys[index as usize];
                    node = candidates.origins[index as usize].node.into();
                    let (layout, before) = (&visited.layout, visited.keys.get(from));
                    let state = CheckedState { layout, key, before, node };
                    let parts = &mut self.checked_parts;
                    may_matter = parts.is_new(&self.tables, &state, goals_open, stored.is_none());
                    comes_to_rest = parts.comes_to_rest(&self.tables, &state);
                }
                if may_matter || comes_to_rest {
                    due.push(DueCheck { from, check, key, node, may_matter, comes_to_rest });
                }
            }
        }
        due
    }

    /// Returns the goals to evaluate in a state. One outside the state constraint reaches none.
    fn goals_in(&self, is_stored: bool) -> &[usize] {
        if is_stored { &self.goals_open } else { &[] }
    }

    /// Returns whether checking a state would record anything, or fail.
    fn matters(&self, values: &Values<'_>, ids: &[u32], node: usize, is_stored: bool) -> bool {
        // An invariant may abandon the search, but only in a state that the search gets to.
        let seen = Interrupt::default().run(|| values.look(ids, node, self.goals_in(is_stored)));
        let Ok(Ok((violations, reached))) = seen else { return true };
        !reached.is_empty() || violations.iter().any(|it| self.findings.is_new(it))
    }

    /// Checks `key`, which a step of `node` leads to from the state `from`.
    fn check_successor<W: Word>(
        &mut self,
        visited: &Visited<W>,
        values: &Values<'_>,
        (from, key): (usize, W),
        node: usize,
        is_stored: bool,
    ) -> Result<(), String> {
        visited.layout.unpack(key, &mut self.ids);
        let (violations, reached) = values.look(&self.ids, node, self.goals_in(is_stored))?;
        for violation in violations {
            if self.findings.is_new(&violation) {
                self.find(visited, violation, (from, key));
            }
        }
        self.reach(&reached, self.depth + 1);
        Ok(())
    }

    /// Returns the counters of the batch's states before `end`.
    fn recount<W: Word>(
        &self,
        visited: &Visited<W>,
        worker: &mut Worker<W>,
        end: usize,
    ) -> ExpansionCounts {
        worker.candidates = Candidates::new();
        worker.begin(self.at..end);
        worker.expand(&self.tables, visited, self.is_bottom(self.depth));
        worker.expander.take_counts()
    }

    /// Counts new states of the next level. `unreduced` includes those that symmetry reduction left
    /// out.
    pub(super) fn count_states(&mut self, new: Range<usize>, unreduced: usize) {
        if !new.is_empty() && self.findings.levels.len() as u32 <= self.depth + 1 {
            self.findings.levels.push(new.start);
            if self.tables.forms.is_some() {
                self.findings.unreduced.push(0);
            }
        }
        if let Some(level) = self.findings.unreduced.last_mut() {
            *level += unreduced;
        }
    }

    /// Counts the quiescent states in a range.
    pub(super) fn quiet_among<W: Word>(
        &mut self,
        visited: &Visited<W>,
        values: &mut Values<'_>,
        states: Range<usize>,
    ) -> Result<u64, String> {
        let (mut quiet, mut at) = (0, states.start);
        // Only a search that ended early has such states. Its verdict stands even if the disk
        // fails.
        while at < states.end
            && let Ok(keys) = self.keys_from(visited, at)
        {
            at += keys.len();
            for key in keys {
                if is_quiet(&self.tables, &visited.layout, key) {
                    quiet += self.stands_for(&visited.layout, values, key)?;
                }
            }
        }
        Ok(quiet)
    }

    /// Records goals as reached at `depth`.
    pub(super) fn reach(&mut self, reached: &[usize], depth: u32) {
        for &goal in reached {
            self.findings.goals[goal].1.get_or_insert(depth);
        }
        self.goals_open.retain(|goal| !reached.contains(goal));
    }

    /// Records the goals that observations have reached.
    fn note_goals(&mut self, values: &Values<'_>, counted: &ExpansionCounts, depth: u32) {
        self.noted.resize(values.notes.len(), false);
        for (note, _) in counted.notes.iter().enumerate().filter(|(_, count)| **count > 0) {
            if !std::mem::replace(&mut self.noted[note], true) {
                let goals = values.notes[note as u32].0.clone();
                self.findings.note(depth, &Observations { goals, ..Observations::default() });
            }
        }
    }

    /// Moves the counters into the findings.
    pub(super) fn flush_counters(&mut self, values: &Values<'_>) {
        self.findings.transitions += self.counted.transitions;
        self.findings.quiet += self.counted.quiet;
        // A cached handler call may belong to a step that no budget allows, so skip notes that
        // never occurred.
        let happened = self.counted.notes.iter().enumerate().filter(|(_, count)| **count > 0);
        for (note, &count) in happened {
            for mark in &values.notes[note as u32].1 {
                *self.findings.marks.entry(mark).or_default() += count;
            }
        }
        let words = self.counted.cut.iter().enumerate();
        let bits = words.flat_map(|(word, bits)| {
            (0..64).filter(move |bit| bits >> bit & 1 == 1).map(move |bit| word * 64 + bit)
        });
        self.findings.cut.extend(bits.map(bound_of));
        self.counted.clear();
    }
}
