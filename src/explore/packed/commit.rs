//! Commits a batch: checks and records its new states, with the result of a search that goes state
//! by state.
//!
//! Each worker prepares the data of its new states, and lists what may need a check. Invariants are
//! then evaluated in parallel. Only a state in which they find something is examined again, in
//! order. If the search ends inside the batch, the rest is rolled back.

use std::ops::Range;

use splitbrain_invariants::interrupt::Interrupt;

use crate::explore::error::{Asymmetry, Fallback};
use crate::explore::packed::candidates::{Candidates, SuccessorOrigin};
use crate::explore::packed::check::{CheckedState, is_quiescent};
use crate::explore::packed::expand::ExpansionCounts;
use crate::explore::packed::key::Word;
use crate::explore::packed::level::{Core, ids_of};
use crate::explore::packed::misses::Misses;
use crate::explore::packed::parents::Parents;
use crate::explore::packed::sleep::SleepSet;
use crate::explore::packed::values::{Values, bound_from_id};
use crate::explore::packed::visited::Visited;
use crate::explore::packed::worker::Worker;
use crate::scenario::Bound;
use crate::system::Observations;
use crate::util::parallel;

/// The most successors outside the state constraint that are cached. Evicted ones are only checked
/// again.
const MAX_OUTSIDE_CACHE: usize = 1 << 20;

/// The smallest number of states whose invariants are worth several threads.
const PARALLEL_THRESHOLD: usize = 16;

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
    orbit_sizes: Vec<u8>,
    /// The number of transitions to states outside the state constraint.
    cut_transitions: u64,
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
struct PendingCheck<W> {
    from: usize,
    check: BatchCheck,
    /// The successor, and the node that took the step.
    key: W,
    node: usize,
    /// Whether the successor may violate an invariant or reach a goal.
    needs_check: bool,
    /// Whether the step made the system quiescent.
    becomes_quiescent: bool,
}

impl Core<'_> {
    /// Finds the successors of a worker that are outside the state constraint.
    pub(super) fn mark_outside<W: Word + std::hash::Hash>(
        &self,
        visited: &Visited<W>,
        values: &Values<'_>,
        worker: &mut Worker<W>,
    ) {
        let Worker { candidates, outside, outside_cache, .. } = worker;
        if !self.scenario.has_global_constraint() {
            if worker.expander.emitted_outside {
                for (key, origin) in candidates.keys.iter().zip(&candidates.origins) {
                    let node = usize::from(origin.node);
                    let slot = key.field(visited.layout.field(node)) as usize;
                    let usage = key.field(visited.layout.field(self.scenario.nodes)) as usize;
                    let is_outside = self.tables.nodes[node].heads[slot].outside;
                    outside.push(is_outside && !self.tables.panicked[usage]);
                }
            }
            return;
        }
        let mut check_outside = |key: W| -> Result<bool, Asymmetry> {
            if outside_cache.contains(&key) {
                return Ok(true);
            }
            // A matching fingerprint does not prove that this state was stored.
            if visited.fingerprint_bits().is_none() && visited.contains(key) {
                return Ok(false);
            }
            let ids = ids_of(visited, key);
            // An initial state is stored even outside the constraint, but the window may not
            // contain it.
            if self.window.is_some() && self.initial.iter().any(|(_, first)| *first == ids) {
                return Ok(false);
            }
            let is_outside = values.is_outside(&ids)?;
            if is_outside {
                if outside_cache.len() * parallel::parts(self.limits.threads) >= MAX_OUTSIDE_CACHE {
                    outside_cache.clear();
                }
                outside_cache.insert(key);
            }
            Ok(is_outside)
        };
        let found = candidates.keys.iter().try_for_each(|&key| {
            outside.push(check_outside(key)?);
            Ok(())
        });
        worker.asymmetry = found.err();
    }

    /// Stores and checks the new successors of a batch. It ends early once there are `max_states` states.
    ///
    /// # Errors
    /// Fails if the assumed symmetry does not hold.
    pub(super) fn commit<W: Word + std::hash::Hash>(
        &mut self,
        visited: &mut Visited<W>,
        values: &Values<'_>,
        workers: &mut [Worker<W>],
        max_states: Option<usize>,
        threads: usize,
    ) -> Result<(), Fallback> {
        if self.scenario.has_constraint() {
            parallel::for_each("constraint", threads, &mut *workers, &|_, worker| {
                self.mark_outside(visited, values, worker)
            });
            workers.iter_mut().find_map(|worker| worker.asymmetry.take()).map_or(Ok(()), Err)?;
        }
        let base = visited.len();
        let end = workers.last().expect("a worker").states.end;
        let lists: Vec<_> = workers
            .iter()
            .map(|worker| (&worker.candidates.keys[..], &worker.outside[..]))
            .collect();
        let mut first = base;
        let mut stop = end;
        for (fresh, worker) in visited.insert_batch(&lists, threads).into_iter().zip(&mut *workers)
        {
            if let Some(max_states) = max_states
                && let Some(&last) = fresh.get(max_states.saturating_sub(first + 1))
            {
                let state = worker.spans.partition_point(|span| span.1 <= last);
                stop = stop.min(worker.states.start + state + 1);
            }
            worker.new.first = first;
            first += fresh.len();
            worker.new.fresh = fresh;
        }
        parallel::for_each("new states", threads, &mut *workers, &|_, worker| {
            self.prepare(visited, worker, stop)
        });
        let checked = self.check_batch(visited, values, workers, stop, threads)?;
        if checked < stop {
            workers.iter_mut().for_each(|worker| self.prepare(visited, worker, checked));
        }
        let mut counts = ExpansionCounts::default();
        let mut stored = base;
        let mut cut_transitions = 0;
        for Worker { new, expander, has_enabled_step, .. } in &mut *workers {
            visited.sleep_sets.append(std::mem::take(&mut new.sleep_sets));
            self.parents.append(&new.parents);
            self.orbit_sizes.extend_from_slice(&new.orbit_sizes);
            stored += new.count;
            cut_transitions += new.cut_transitions;
            counts.add(&expander.take_counts());
            self.findings.cut.extend(has_enabled_step.then_some(Bound::Depth));
        }
        if checked < end {
            visited.keys.truncate(stored);
            counts = self.recount(visited, &mut workers[0], checked);
        }
        self.counts.add(&counts);
        self.findings.cut.extend((cut_transitions > 0).then_some(Bound::Constraint));
        if self.scenario.has_global_constraint() {
            self.counts.transitions -= cut_transitions;
        }
        self.record_goals(values, &counts, self.depth + 1);
        self.cursor = checked;
        visited.advance_to(checked);
        Ok(())
    }

    /// Prepares what a worker adds to the search, for its states before `stop`.
    fn prepare<W: Word>(&self, visited: &Visited<W>, worker: &mut Worker<W>, stop: usize) {
        let Worker { states, candidates, spans, impure, outside, new, .. } = worker;
        let tables = &self.tables;
        let layout = &visited.layout;
        new.sleep_sets.clear();
        new.parents.clear();
        new.orbit_sizes.clear();
        new.checks.clear();
        new.count = 0;
        new.cut_transitions = 0;
        // States at the depth bound are never expanded.
        let keeps_sleep_sets =
            self.limits.fingerprint.is_some() || !self.is_max_depth(self.depth + 1);
        let checks_steps = self.step_check.is_some() && !self.is_max_depth(self.depth);
        // Sleep sets are unsound with a constraint on global states, because the other order of two
        // steps may leave the constraint. A refinement mapping must see both orders.
        let uses_sleep_sets = !self.scenario.has_global_constraint()
            && self.step_check.is_none()
            && !tables.rules.any();
        if keeps_sleep_sets {
            let bytes = new.fresh.len() * visited.sleep_sets.bytes_per_state();
            new.sleep_sets.reserve_exact(bytes + size_of::<W>());
        }
        let open_goals = !self.open_goals.is_empty();
        let has_checks = self.checked_parts.has_checks(tables, open_goals);
        let may_need_check = |parent: usize, index: u32, is_outside: bool| {
            let key = candidates.keys[index as usize];
            let before = visited.keys.get(parent);
            let node = candidates.origins[index as usize].node.into();
            let state = CheckedState { layout, key, before, node };
            self.checked_parts.may_need_check(tables, &state, open_goals, is_outside)
        };
        for parent in states.start..states.end.min(stop) {
            let (mut next, end) = spans[parent - states.start];
            let before = new.count;
            if checks_steps {
                new.checks.push((parent, BatchCheck::Steps));
            }
            loop {
                let index = new.fresh.get(new.count).map_or(end, |&fresh| fresh.min(end));
                if !outside.is_empty() {
                    for index in (next..index).filter(|&index| outside[index as usize]) {
                        // The state was counted during expansion, so this lookup succeeds.
                        let parent_key = visited.keys.get(parent);
                        let weight = tables.orbit_size(layout, parent_key, &mut Misses::default());
                        new.cut_transitions += weight.unwrap_or(1);
                        if may_need_check(parent, index, true) {
                            new.checks
                                .push((parent, BatchCheck::Successor { index, stored: None }));
                        }
                    }
                }
                if index == end {
                    break;
                }
                let SuccessorOrigin { mut sleep, orbit_size, renaming, .. } =
                    candidates.origins[index as usize];
                if let Some(symmetry) = &tables.symmetry {
                    sleep = symmetry.renamed_sleep(layout, &sleep, renaming);
                    new.orbit_sizes.push(orbit_size);
                }
                if keeps_sleep_sets {
                    let sleep = if uses_sleep_sets { sleep } else { SleepSet::none() };
                    visited.sleep_sets.encode(&sleep, &mut new.sleep_sets);
                }
                if has_checks && may_need_check(parent, index, false) {
                    let stored = Some((new.first + new.count) as u32);
                    new.checks.push((parent, BatchCheck::Successor { index, stored }));
                }
                new.count += 1;
                next = index + 1;
            }
            new.parents.push((new.count - before) as u32);
            if !impure.is_empty() && impure.contains(&parent) {
                new.checks.push((parent, BatchCheck::Impure));
            }
        }
    }

    /// Runs the checks of the states before `stop`. Returns the first state that is not committed,
    /// which is before `stop` if the requested violations were found.
    fn check_batch<W: Word>(
        &mut self,
        visited: &Visited<W>,
        values: &Values<'_>,
        workers: &[Worker<W>],
        mut stop: usize,
        threads: usize,
    ) -> Result<usize, Fallback> {
        let mut pending = self.pending_checks(visited, workers);
        self.work.checks += pending.len() as u64;
        if threads > 1 && (pending.len() >= PARALLEL_THRESHOLD || self.limits.force_parallel) {
            let has_finding = parallel::map("invariants", threads, pending.len(), &|nth| {
                let PendingCheck { check, key, node, needs_check, .. } = pending[nth];
                let BatchCheck::Successor { stored, .. } = check else { return false };
                needs_check
                    && self.has_finding(values, &ids_of(visited, key), node, stored.is_some())
            });
            pending
                .iter_mut()
                .zip(has_finding)
                .for_each(|(pending, has_finding)| pending.needs_check = has_finding);
        }
        for PendingCheck { from, check, key, node, needs_check, becomes_quiescent } in pending {
            if from >= stop {
                break;
            }
            match check {
                BatchCheck::Steps => self.check_steps(visited, values, from)?,
                BatchCheck::Impure => self.record_impurity(visited, values, from),
                BatchCheck::Successor { stored, .. } => {
                    if becomes_quiescent && !self.checked_parts.became_quiescent {
                        match (&mut self.window, stored) {
                            (Some(window), Some(id)) => window.quiescent.push(id as usize),
                            _ => self.checked_parts.became_quiescent = true,
                        }
                    }
                    if needs_check {
                        self.check_successor(visited, values, from, key, node, stored.is_some())?;
                    }
                }
            }
            if self.findings.is_done(self.limits) {
                stop = from + 1;
            }
        }
        Ok(stop)
    }

    /// Returns the workers' checks, except those of successors whose parts were all checked before.
    fn pending_checks<W: Word>(
        &mut self,
        visited: &Visited<W>,
        workers: &[Worker<W>],
    ) -> Vec<PendingCheck<W>> {
        let mut pending = Vec::new();
        let open_goals = !self.open_goals.is_empty();
        for Worker { candidates, new, .. } in workers {
            for &(from, check) in &new.checks {
                let mut key = W::default();
                let mut node = 0;
                let mut needs_check = true;
                let mut becomes_quiescent = false;
                if let BatchCheck::Successor { index, stored } = check {
                    key = candidates.keys[index as usize];
                    node = candidates.origins[index as usize].node.into();
                    let layout = &visited.layout;
                    let before = visited.keys.get(from);
                    let state = CheckedState { layout, key, before, node };
                    let parts = &mut self.checked_parts;
                    needs_check = parts.is_new(&self.tables, &state, open_goals, stored.is_none());
                    becomes_quiescent = parts.becomes_quiescent(&self.tables, &state);
                }
                if needs_check || becomes_quiescent {
                    pending.push(PendingCheck {
                        from,
                        check,
                        key,
                        node,
                        needs_check,
                        becomes_quiescent,
                    });
                }
            }
        }
        pending
    }

    /// Returns the goals to evaluate in a state. One outside the state constraint reaches none.
    fn goals_in(&self, is_stored: bool) -> &[usize] {
        if is_stored { &self.open_goals } else { &[] }
    }

    /// Returns whether checking a state would record anything, or fail.
    fn has_finding(&self, values: &Values<'_>, ids: &[u32], node: usize, is_stored: bool) -> bool {
        // An invariant may abandon the search, but only in a state that the search gets to.
        let goals = self.goals_in(is_stored);
        let result =
            Interrupt::default().run(|| values.check_state(&self.tables, ids, node, goals));
        let Ok(Ok((violations, reached))) = result else { return true };
        !reached.is_empty() || violations.iter().any(|violation| self.findings.is_new(violation))
    }

    /// Checks `key`, which a step of `node` leads to from the state `from`.
    fn check_successor<W: Word>(
        &mut self,
        visited: &Visited<W>,
        values: &Values<'_>,
        from: usize,
        key: W,
        node: usize,
        is_stored: bool,
    ) -> Result<(), Fallback> {
        visited.layout.unpack(key, &mut self.ids);
        let (violations, reached) =
            values.check_state(&self.tables, &self.ids, node, self.goals_in(is_stored))?;
        for violation in violations {
            if self.findings.is_new(&violation) {
                self.record_violation(visited, violation, from, key);
            }
        }
        self.mark_reached(&reached, self.depth + 1);
        Ok(())
    }

    /// Returns the counters of the batch's states before `end`.
    fn recount<W: Word>(
        &self,
        visited: &Visited<W>,
        worker: &mut Worker<W>,
        end: usize,
    ) -> ExpansionCounts {
        worker.candidates = Candidates::default();
        worker.begin(self.cursor..end);
        worker.expand(&self.tables, visited, self.is_max_depth(self.depth));
        worker.expander.take_counts()
    }

    /// Counts new states of the next level. `unreduced` includes those that symmetry reduction left
    /// out.
    pub(super) fn count_states(&mut self, new: Range<usize>, unreduced: usize) {
        if !new.is_empty() && self.findings.levels.len() as u32 <= self.depth + 1 {
            self.findings.levels.push(new.start);
            if self.tables.symmetry.is_some() {
                self.findings.unreduced.push(0);
            }
        }
        if let Some(level) = self.findings.unreduced.last_mut() {
            *level += unreduced;
        }
    }

    /// Counts the quiescent states in a range.
    pub(super) fn count_quiescent<W: Word>(
        &mut self,
        visited: &Visited<W>,
        values: &mut Values<'_>,
        states: Range<usize>,
    ) -> Result<u64, Fallback> {
        let mut quiescent = 0;
        let mut cursor = states.start;
        // Only a search that ended early has such states. Its verdict stands even if the disk
        // fails.
        while cursor < states.end
            && let Ok(keys) = self.keys_from(visited, cursor)
        {
            cursor += keys.len();
            for key in keys {
                if is_quiescent(&self.tables, &visited.layout, key) {
                    quiescent += self.orbit_size(&visited.layout, values, key)?;
                }
            }
        }
        Ok(quiescent)
    }

    /// Records goals as reached at `depth`.
    pub(super) fn mark_reached(&mut self, reached: &[usize], depth: u32) {
        for &goal in reached {
            self.findings.goals[goal].1.get_or_insert(depth);
        }
        self.open_goals.retain(|goal| !reached.contains(goal));
    }

    /// Records the goals that observations have reached.
    fn record_goals(&mut self, values: &Values<'_>, counts: &ExpansionCounts, depth: u32) {
        self.noted.resize(values.notes.len(), false);
        for (note, _) in counts.notes.iter().enumerate().filter(|(_, count)| **count > 0) {
            if !std::mem::replace(&mut self.noted[note], true) {
                let goals = values.notes[note as u32].0.clone();
                self.findings.record(depth, &Observations { goals, ..Observations::default() });
            }
        }
    }

    /// Moves the counters into the findings.
    pub(super) fn flush_counters(&mut self, values: &Values<'_>) {
        self.findings.transitions += self.counts.transitions;
        self.findings.quiescent += self.counts.quiet;
        // A cached handler call may belong to a step that no budget allows, so skip notes that
        // never occurred.
        let occurred = self.counts.notes.iter().enumerate().filter(|(_, count)| **count > 0);
        for (note, &count) in occurred {
            for mark in &values.notes[note as u32].1 {
                *self.findings.marks.entry(mark).or_default() += count;
            }
        }
        let words = self.counts.cut.iter().enumerate();
        let bits = words.flat_map(|(word, bits)| {
            (0..64).filter(move |bit| bits >> bit & 1 == 1).map(move |bit| word * 64 + bit)
        });
        self.findings.cut.extend(bits.map(bound_from_id));
        self.counts.clear();
    }
}
