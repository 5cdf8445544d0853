//! Commits a batch: goes through its states in order, and checks and records their new successors.

use std::ops::Range;

use crate::explore::packed::candidates::{Candidates, Finder, Outsiders};
use crate::explore::packed::check::{CheckedState, is_quiet};
use crate::explore::packed::expand::ExpansionCounts;
use crate::explore::packed::key::Word;
use crate::explore::packed::level::{Core, ids_of};
use crate::explore::packed::sleep::Sleep;
use crate::explore::packed::team::Worker;
use crate::explore::packed::values::{Values, bound_of};
use crate::explore::packed::visited::Visited;
use crate::scenario::Within;
use crate::scenario::budget::Bound;
use crate::system::monitors::Shown;

/// A batch whose new states are stored, but not committed yet.
pub(super) struct Batch<'a> {
    /// The end of its range of states.
    pub(super) end: usize,
    /// The number of its first new state.
    pub(super) base: usize,
    /// The indices of the new states among all candidates.
    pub(super) fresh: &'a [u32],
    /// By candidate: whether it is outside the state constraint. Empty if none is.
    pub(super) outside: &'a [bool],
    /// The number of states at which it ends early.
    pub(super) most: Option<usize>,
}

/// A successor to check, with the state and the node that it came from.
struct Arrival<W> {
    from: usize,
    key: W,
    node: usize,
    /// Its number, or `None` if it is outside the state constraint.
    stored: Option<usize>,
}

impl Core<'_> {
    /// Returns whether each successor is outside the state constraint. The result may be empty if
    /// none is.
    ///
    /// # Errors
    /// Fails if the constraint is not symmetric.
    pub(super) fn outside<W: Word + std::hash::Hash>(
        &self,
        visited: &Visited<W>,
        values: &Values<'_>,
        team: &[Worker<W>],
        outsiders: &mut Outsiders<W>,
    ) -> Result<Vec<bool>, String> {
        let Some(boundary) = &self.scenario.boundary else {
            return Ok(Vec::new());
        };
        let keys = team.iter().flat_map(|worker| &worker.candidates.keys);
        if let Within::Nodes(_) = boundary.within {
            if !team.iter().any(|worker| worker.expander.outsiders) {
                return Ok(Vec::new());
            }
            let via = team.iter().flat_map(|worker| &worker.candidates.via);
            let outside = |(key, &node): (&W, &u8)| {
                let slot = key.field(visited.layout.field(usize::from(node)));
                let panicked = key.field(visited.layout.field(self.scenario.nodes));
                let panicked = self.tables.panicked[panicked as usize];
                self.tables.places[usize::from(node)].heads[slot as usize].outside && !panicked
            };
            return Ok(keys.zip(via).map(outside).collect());
        }
        let mut lies_outside = |&key: &W| {
            if outsiders.known.contains(&key) {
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
            let outside = values.is_outside(&ids)?;
            if outside {
                outsiders.note(key);
            }
            Ok(outside)
        };
        keys.map(&mut lies_outside).collect()
    }

    /// Commits a batch state by state, and checks the new successors in order.
    pub(super) fn commit<W: Word>(
        &mut self,
        visited: &mut Visited<W>,
        values: &Values<'_>,
        team: &mut [Worker<W>],
        batch: &Batch<'_>,
    ) -> Result<(), String> {
        let depth = self.depth;
        let first = self.at;
        // States at the depth bound are never expanded.
        let awaited = self.limits.fingerprint.is_some() || !self.is_bottom(depth + 1);
        let (mut at, mut stored, mut past_boundary) = (first, 0, 0);
        let mut begin = 0;
        let mut ended = false;
        let checks_steps = self.step_check.is_some() && !self.is_bottom(depth);
        'batch: for worker in team.iter() {
            let Worker { candidates, news, stand_for, .. } = worker;
            let mut news = news.iter().map(|&new| new as usize).peekable();
            let mut from = begin;
            for &until in &candidates.ends {
                let until = begin + until;
                let before = stored;
                if checks_steps {
                    self.check_steps(visited, values, at)?;
                }
                let arrival = |place: usize, stored: Option<usize>| Arrival {
                    from: at,
                    key: candidates.keys[place - begin],
                    node: usize::from(candidates.via[place - begin]),
                    stored,
                };
                if batch.outside.is_empty() {
                    while batch.fresh.get(stored).is_some_and(|new| (*new as usize) < until) {
                        let place = batch.fresh[stored] as usize;
                        if awaited {
                            self.falls_asleep(visited, candidates, place - begin);
                        }
                        if let Some(&many) = stand_for.get(place - begin) {
                            self.stand_for.push(many);
                        }
                        if news.next_if_eq(&stored).is_some() {
                            let arrival = arrival(place, Some(batch.base + stored));
                            self.check_successor(visited, values, &arrival)?;
                        }
                        stored += 1;
                    }
                } else {
                    // The state was counted during expansion, so this lookup succeeds.
                    let many = self.tables.stands_for(&visited.layout, visited.keys.get(at));
                    for place in from..until {
                        if batch.outside[place] {
                            past_boundary += many.unwrap_or(1);
                            self.findings.cut.insert(Bound::Boundary);
                            self.check_successor(visited, values, &arrival(place, None))?;
                        } else if batch.fresh.get(stored) == Some(&(place as u32)) {
                            if awaited {
                                self.falls_asleep(visited, candidates, place - begin);
                            }
                            if let Some(&many) = stand_for.get(place - begin) {
                                self.stand_for.push(many);
                            }
                            let arrival = arrival(place, Some(batch.base + stored));
                            self.check_successor(visited, values, &arrival)?;
                            stored += 1;
                        }
                    }
                }
                from = until;
                self.parents.push((stored - before) as u32);
                if !candidates.impure.is_empty() && candidates.impure.contains(&at) {
                    self.blame(visited, values, at);
                }
                at += 1;
                let states = batch.base + stored;
                let full = batch.most.is_some_and(|most| states >= most);
                if (full || self.findings.done(self.limits)) && at < batch.end {
                    ended = true;
                    break 'batch;
                }
            }
            begin += candidates.keys.len();
        }
        if ended {
            // Roll back the rest of the batch.
            visited.keys.truncate(batch.base + stored);
            self.recount(visited, team, first, at);
        }
        let mut counted = ExpansionCounts::default();
        team.iter().for_each(|worker| counted.add(&worker.expander.counted));
        self.counted.add(&counted);
        if self.scenario.has_world_boundary() {
            self.counted.transitions -= past_boundary;
        }
        self.note_goals(values, &counted, depth + 1);
        self.at = at;
        visited.go_to(at);
        Ok(())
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

    /// Stores the sleep set of a new state.
    fn falls_asleep<W: Word>(
        &self,
        visited: &mut Visited<W>,
        candidates: &Candidates<W>,
        at: usize,
    ) {
        // Sleep sets are unsound with a constraint on global states, because the other order of two
        // steps may leave the constraint. A refinement mapping must see both orders.
        match self.scenario.has_world_boundary() || self.step_check.is_some() {
            true => visited.asleep.push(&Sleep::none()),
            false => visited.asleep.push(&candidates.sleep[at]),
        }
    }

    /// Recomputes the counters for the states from `first` to `end`.
    fn recount<W: Word>(
        &mut self,
        visited: &Visited<W>,
        team: &mut [Worker<W>],
        first: usize,
        end: usize,
    ) {
        team.iter_mut().for_each(|worker| worker.expander.counted.clear());
        let expander = &mut team[0].expander;
        let bottom = self.is_bottom(self.depth);
        for at in first..end {
            let sleep = if bottom { Sleep::none() } else { visited.asleep.of(at) };
            let here = (visited.keys.get(at), sleep);
            expander.expand(&self.tables, &visited.layout, here, bottom, &mut Finder::idle());
        }
    }

    /// Checks a successor that is new or outside the state constraint.
    fn check_successor<W: Word>(
        &mut self,
        visited: &Visited<W>,
        values: &Values<'_>,
        arrival: &Arrival<W>,
    ) -> Result<(), String> {
        let &Arrival { from, key, node, stored } = arrival;
        let layout = &visited.layout;
        let state = CheckedState { layout, key, before: visited.keys.get(from), node };
        let goals_open = !self.goals_open.is_empty();
        let came_to_rest = self.checked_parts.came_to_rest;
        let is_new = self.checked_parts.is_new(&self.tables, &state, goals_open, stored.is_none());
        if self.checked_parts.came_to_rest != came_to_rest
            && let (Some(window), Some(number)) = (&mut self.window, stored)
        {
            self.checked_parts.came_to_rest = false;
            window.at_rest.push(number);
        }
        if !is_new {
            return Ok(());
        }
        // A state outside the constraint reaches no goal.
        let goals = if stored.is_some() { &self.goals_open[..] } else { &[] };
        layout.unpack(key, &mut self.ids);
        let (violations, reached) = values.look(&self.ids, node, goals)?;
        for violation in violations {
            if self.findings.is_new(&violation) {
                self.find(visited, violation, (from, key));
            }
        }
        if stored.is_some() {
            self.reach(&reached, self.depth + 1);
        }
        Ok(())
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
                self.findings.note(depth, &Shown { goals, ..Shown::default() });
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
