//! The main loop: expands each level batch by batch, in the order of the reference search.
//!
//! A batch is a range of states of one depth, and is processed in three phases:
//!
//! - expand each state to the keys of its successors;
//! - look up those keys, and store the new ones as the next states;
//! - check the new states in order.
//!
//! If the search ends inside a batch, the rest of the batch is rolled back, so that the results
//! match those of a state-by-state search. All three phases run in parallel. Filling the tables and
//! recording findings do not.

use std::io;
use std::ops::Range;

use crate::explore::Limits;
use crate::explore::findings::{Ended, Findings};
use crate::explore::packed::candidates::{Candidates, Every, Finder, Outsiders};
use crate::explore::packed::check::{CheckedParts, Tuples, goals_of_nodes};
use crate::explore::packed::expand::{ExpansionCounts, ExpansionResult, Successors};
use crate::explore::packed::found_states::{EARLY, FoundStates, in_any_width};
use crate::explore::packed::key::{Layout, Word};
use crate::explore::packed::large::archive::Archive;
use crate::explore::packed::large::window::OpenWindow;
use crate::explore::packed::merge::Batch;
use crate::explore::packed::parents::Parents;
use crate::explore::packed::sleep::Sleep;
use crate::explore::packed::step_check::StepCheck;
use crate::explore::packed::tables::{Miss, Tables};
use crate::explore::packed::team::{Worker, together};
use crate::explore::packed::trace::StepNumbers;
use crate::explore::packed::values::Values;
use crate::explore::packed::visited::Visited;
use crate::observer::{Observer, Progress};
use crate::scenario::budget::Bound;
use crate::system::untyped::AnyScenario;
use crate::words::many;

/// The number of states in a batch.
pub(super) const BATCH: usize = 1 << 14;

/// The most states that the index can number, leaving room for the successors of a batch.
pub(super) const MOST_IN_MEMORY: usize = u32::MAX as usize - 1000 * BATCH;

/// The smallest number of states that is worth several threads.
const APART: usize = 1 << 9;

/// The tables are measured again when the number of states has grown by one part in this many.
pub(super) const MEASURED_BY: usize = 8;

/// The part of the search that works on ids only: the states, their parents and the findings.
pub(super) struct Core<'a> {
    pub(super) scenario: &'a AnyScenario,
    pub(super) limits: &'a Limits,
    pub(super) tables: Tables,
    /// The states in memory: all of them, or those of the current window.
    pub(super) states: FoundStates,
    pub(super) parents: Parents,
    /// The initial states, each with the index of its start and its ids.
    pub(super) first: Vec<(usize, Vec<u32>)>,
    pub(super) checked_parts: CheckedParts,
    /// The check of the refinement mappings, if there are any.
    pub(super) step_check: Option<Box<StepCheck>>,
    /// The goals on the nodes that were not reached yet.
    pub(super) goals_open: Vec<usize>,
    pub(super) findings: Findings<StepNumbers>,
    /// By note: whether its goals were recorded.
    pub(super) noted: Vec<bool>,
    pub(super) counted: ExpansionCounts,
    /// The next state to expand. `depth` is the depth of its batch.
    pub(super) at: usize,
    pub(super) depth: u32,
    /// For each new state that is not counted yet: how many states it represents. Empty without
    /// symmetry reduction.
    pub(super) stand_for: Vec<u8>,
    /// Scratch space for the ids of one state.
    pub(super) ids: Vec<u32>,
    /// Whether there are enough states to need a narrow layout.
    late: bool,
    /// Why the trace of a violation could not be rebuilt, if that happened.
    pub(super) lost: Option<String>,
    /// The number of states when the tables were last measured, and their size in bytes.
    pub(super) measured: (usize, usize),
    /// The states on disk. `on_disk` is whether only the disk has all of them.
    pub(super) archive: Option<Archive>,
    pub(super) on_disk: bool,
    pub(super) window: Option<OpenWindow>,
    /// The value of `at` at the last checkpoint.
    pub(super) saved: usize,
}

/// Receives a state's number, depth and ids. An error ends the iteration.
type ShowIds<'s> = dyn FnMut((usize, u32), &[u32]) -> Result<(), String> + 's;

/// Work on keys of one width. It returns `None` if the keys must be repacked, and then keeps
/// nothing of its last batch.
type InOneWidth<'w, 'a, T> =
    dyn FnMut(&mut Core<'a>, &mut FoundStates, &mut Values<'_>) -> Result<Option<T>, Halt> + 'w;

/// Why a search cannot continue.
pub(super) enum Halt {
    /// No key is wide enough, or the assumed symmetry does not hold.
    AnotherSearch(String),
    /// The disk or another worker has failed.
    Failed(io::Error),
    /// The checkpoint does not match this search.
    Refused(String),
}

impl From<String> for Halt {
    fn from(why: String) -> Halt {
        Halt::AnotherSearch(why)
    }
}

impl From<io::Error> for Halt {
    fn from(error: io::Error) -> Halt {
        Halt::Failed(error)
    }
}

/// Buffers that are reused from batch to batch.
pub(super) struct BatchRoom<W> {
    pub(super) team: Vec<Worker<W>>,
    outsiders: Outsiders<W>,
    fresh: Vec<u32>,
    /// The number of states in memory at which a batch ends early.
    most: Option<usize>,
}

impl<W: Word> BatchRoom<W> {
    pub(super) fn new(limits: &Limits, most: Option<usize>) -> BatchRoom<W> {
        let team = (0..limits.threads.max(1)).map(|_| Worker::new()).collect();
        BatchRoom { team, outsiders: Outsiders::default(), fresh: Vec::new(), most }
    }
}

/// Statistics about the stored states.
pub(super) struct Stored {
    pub(super) key_bits: u32,
    pub(super) fingerprint_bits: Option<u32>,
    pub(super) bytes: usize,
}

impl<'a> Core<'a> {
    /// Creates a search from its initial states.
    pub(super) fn new(
        scenario: &'a AnyScenario,
        limits: &'a Limits,
        tables: Tables,
        findings: Findings<StepNumbers>,
        first: Vec<(usize, Vec<u32>)>,
    ) -> Core<'a> {
        Core {
            scenario,
            limits,
            tables,
            states: FoundStates::first(&first, limits),
            parents: Parents::of_search(first.len()),
            first,
            checked_parts: CheckedParts::new(scenario),
            step_check: StepCheck::of(scenario),
            goals_open: goals_of_nodes(scenario),
            findings,
            noted: Vec::new(),
            counted: ExpansionCounts::default(),
            at: 0,
            ids: Vec::new(),
            late: false,
            lost: None,
            measured: (0, 0),
            depth: 0,
            stand_for: Vec::new(),
            archive: None,
            on_disk: false,
            window: None,
            saved: 0,
        }
    }

    /// Prepares the layout for expansion, and records the goals that the initial states reach.
    pub(super) fn begin(&mut self, values: &Values<'_>, reached: &[usize]) {
        if self.tables.forms.is_some() {
            self.findings.unreduced.push(self.first.len());
        }
        // If no key is wide enough, expanding the first state reports it.
        self.make_room(values, self.len()).unwrap_or_default();
        self.reach(reached, 0);
    }

    /// Repacks the keys to fit all current ids, in a search of `states` states.
    pub(super) fn make_room(&mut self, values: &Values<'_>, states: usize) -> Result<(), String> {
        match self.states.make_room(values.counts(), states, self.limits) {
            true => Ok(()),
            false => Err(format!("a state takes more than {} bits", FoundStates::WIDEST)),
        }
    }

    /// Searches until the waypoint `to`, or to the end. Returns `None` if the search must continue
    /// on disk.
    pub(super) fn run_in_memory(
        &mut self,
        values: &mut Values<'_>,
        observer: &mut dyn Observer,
        to: Option<usize>,
    ) -> Result<Option<Ended>, Halt> {
        self.in_widths(values, None, &mut |core, states, values| {
            in_any_width!(states, visited => core.run_in(visited, values, observer, to))
        })
    }

    /// Runs `work`, repacking the keys whenever it asks for that. `archived` is the total number of
    /// states if not all are in memory.
    pub(super) fn in_widths<T>(
        &mut self,
        values: &mut Values<'_>,
        archived: Option<usize>,
        work: &mut InOneWidth<'_, 'a, T>,
    ) -> Result<T, Halt> {
        loop {
            let mut states = std::mem::replace(&mut self.states, FoundStates::none());
            let went = work(self, &mut states, values);
            self.states = states;
            match went? {
                Some(done) => return Ok(done),
                None => self.make_room(values, archived.unwrap_or(self.states.len()))?,
            }
        }
    }

    /// Returns the steps from the start of the search to a state, if they can be rebuilt.
    pub(super) fn trace_to(&self, state: usize) -> Option<Vec<StepNumbers>> {
        if self.on_disk {
            return Some(self.path_on_disk(state).expect("the states that were just read").0);
        }
        in_any_width!(&self.states, visited => self.path_to(visited, state))
    }

    /// Returns the number of stored states.
    pub(super) fn len(&self) -> usize {
        if self.on_disk { self.archive().len() } else { self.states.len() }
    }

    /// Returns the number of states, including those that symmetry reduction left out.
    pub(super) fn all_states(&self) -> usize {
        match &self.findings.unreduced[..] {
            [] => self.len(),
            all => all.iter().sum(),
        }
    }

    /// Visits the ids of the first state for each distinct tuple of local states or, if
    /// `with_messages` is set, of slots.
    pub(super) fn each_world(
        &self,
        with_messages: bool,
        show: &mut ShowIds<'_>,
    ) -> Result<(), String> {
        in_any_width!(&self.states, visited => {
            if visited.fingerprint_bits().is_some() {
                return Err("only fingerprints of the states are kept".to_string());
            }
            let (nodes, layout) = (self.scenario.nodes, &visited.layout);
            let mut known = Tuples::new(nodes);
            let mut keys = Vec::new().into_iter();
            for at in 0..self.len() {
                if keys.len() == 0 {
                    keys = self.keys_from(visited, at).map_err(|it| it.to_string())?.into_iter();
                }
                let key = keys.next().expect("a block has states");
                let parts = (0..nodes).map(|node| {
                    let slot = key.field(layout.field(node));
                    let heads = &self.tables.places[node].heads;
                    if with_messages { slot } else { heads[slot as usize].local }
                });
                let panicked = self.tables.panicked[key.field(layout.field(nodes)) as usize];
                if !panicked && known.insert(parts) {
                    show((at, self.findings.depth_of(at)), &ids_of(visited, key))?;
                }
            }
            Ok(())
        })
    }

    /// Returns statistics about the stored states.
    pub(super) fn stored(&self) -> Stored {
        in_any_width!(&self.states, visited => Stored {
            key_bits: visited.layout.bits(),
            fingerprint_bits: visited.fingerprint_bits(),
            bytes: visited.bytes_with(0),
        })
    }

    /// Adds the counters to the findings after the search has ended.
    pub(super) fn close(&mut self, values: &mut Values<'_>) -> Result<(), String> {
        self.flush_counters(values);
        let waiting = self.at..self.len();
        let states = std::mem::replace(&mut self.states, FoundStates::none());
        let quiet = in_any_width!(&states, visited => self.quiet_among(visited, values, waiting));
        self.states = states;
        self.findings.quiet += quiet?;
        Ok(())
    }
}

impl Core<'_> {
    fn run_in<W: Word + std::hash::Hash>(
        &mut self,
        visited: &mut Visited<W>,
        values: &mut Values<'_>,
        observer: &mut dyn Observer,
        to: Option<usize>,
    ) -> Result<Option<Option<Ended>>, Halt> {
        let ends = |ended| Ok(Some(Some(ended)));
        let mut room = BatchRoom::new(self.limits, self.limits.states);
        let spills =
            self.limits.spill.is_some() && self.limits.fingerprint.is_none() && to.is_none();
        while self.at < visited.len() {
            if *self.findings.levels.last().expect("a level") == self.at && self.at > 0 {
                let depth = self.findings.levels.len() - 1;
                tracing::debug!(depth, states = self.at, "a level is complete");
            }
            if self.findings.done(self.limits) {
                return ends(Ended::Found);
            }
            self.depth = self.findings.depth_of(self.at);
            let mut end = self.level_end(self.at, visited.len()).min(self.at + BATCH);
            if let Some(waypoint) = to {
                let there =
                    |at: &usize| values.is_at(waypoint, &ids_of(visited, visited.keys.get(*at)));
                let there = (self.at..end).find(there);
                match there {
                    Some(at) if at == self.at && self.path_to(visited, at).is_none() => {
                        let sentence = self.scenario.waypoints[waypoint].sentence;
                        let why = format!(
                            "the path to `{sentence}` cannot be rebuilt, because two states have \
                             the same fingerprint; use wider fingerprints, or none"
                        );
                        return ends(Ended::Stopped(why, at));
                    }
                    Some(at) if at == self.at => return ends(Ended::Waypoint(at)),
                    there => end = there.unwrap_or(end),
                }
            }
            if spills && self.is_full(visited, values) {
                return Ok(Some(None));
            }
            if let Some(why) = self.limit(visited, values, observer) {
                return ends(Ended::Stopped(why, self.at));
            }
            if self.checkpoint_is_due(values, observer) {
                self.store(visited)?;
                self.save(values, observer)?;
            }
            let late = !std::mem::replace(&mut self.late, visited.len() >= EARLY) && self.late;
            let before = visited.len();
            if late || !self.take_batch(visited, values, end, &mut room)? {
                return Ok(None);
            }
            let unreduced = self.stand_for.drain(..).map(usize::from).sum();
            self.count_states(before..visited.len(), unreduced);
        }
        ends(match self.lost.take() {
            _ if self.findings.done(self.limits) => Ended::Found,
            Some(why) => Ended::Stopped(why, self.at),
            None => Ended::Exhausted,
        })
    }

    /// Expands the states from `self.at` to `end`, and stores their new successors. Returns `false`
    /// if the ids have outgrown the layout.
    pub(super) fn take_batch<W: Word + std::hash::Hash>(
        &mut self,
        visited: &mut Visited<W>,
        values: &mut Values<'_>,
        end: usize,
        room: &mut BatchRoom<W>,
    ) -> Result<bool, String> {
        let (team, renames) = (&mut room.team, self.tables.forms.is_some());
        let fits = self.expand(visited, values, end, team)?
            && (!renames || self.rename(&visited.layout, values, team)?);
        if fits {
            self.admit_batch(visited, values, end, room)?;
        }
        Ok(fits)
    }

    /// Stores and checks the new successors of a batch.
    pub(super) fn admit_batch<W: Word + std::hash::Hash>(
        &mut self,
        visited: &mut Visited<W>,
        values: &Values<'_>,
        end: usize,
        room: &mut BatchRoom<W>,
    ) -> Result<(), String> {
        let BatchRoom { team, outsiders, fresh, most } = room;
        let outside = self.outside(visited, values, team, outsiders)?;
        let base = visited.len();
        let is_outside = |at: usize| outside.get(at).is_some_and(|outside| *outside);
        let lists: Vec<_> = team.iter().map(|worker| &worker.candidates).collect();
        visited.admit(&lists, &is_outside, fresh);
        self.look(visited, team, fresh);
        let batch = Batch { end, base, fresh, outside: &outside, most: *most };
        self.commit(visited, values, team, &batch)
    }

    /// Returns the end of the level that contains `state`, in a search of `states` states.
    pub(super) fn level_end(&self, state: usize, states: usize) -> usize {
        let next = self.findings.depth_of(state) as usize + 1;
        self.findings.levels.get(next).copied().unwrap_or(states)
    }

    /// Returns the reason to end the search, if a limit is reached.
    fn limit<W: Word>(
        &mut self,
        visited: &Visited<W>,
        values: &Values<'_>,
        observer: &mut dyn Observer,
    ) -> Option<String> {
        let states = visited.len();
        if let Some(why) = self.lost.clone().or_else(|| self.out_of_room(states)) {
            return Some(why);
        }
        if visited.numbers() >= MOST_IN_MEMORY {
            return Some("too many states for 32-bit state numbers".to_string());
        }
        if let Some(most) = self.limits.bytes
            && let (keys, tables) = self.bytes_soon(visited, values)
            && keys + tables > most
        {
            return Some(self.out_of_memory());
        }
        self.show(observer, self.at..states)
    }

    /// Returns the reason to end the search, if `states` has reached the state limit.
    pub(super) fn out_of_room(&self, states: usize) -> Option<String> {
        let most = self.limits.states.filter(|most| states >= *most)?;
        Some(format!("state limit reached: {} allowed", many(most, "state")))
    }

    pub(super) fn out_of_memory(&self) -> String {
        match self.limits.bytes {
            Some(most) => format!("out of memory: the search may take {} MiB", most >> 20),
            None => "too many states for 32-bit state numbers".to_string(),
        }
    }

    /// Reports progress, with `waiting` as the frontier. Returns the observer's reason to end the
    /// search, if any.
    pub(super) fn show(
        &self,
        observer: &mut dyn Observer,
        waiting: Range<usize>,
    ) -> Option<String> {
        observer.look(&Progress::Exploring {
            states: waiting.end,
            transitions: self.findings.transitions + self.counted.transitions,
            depth: self.depth,
            frontier: waiting.len(),
            levels: &self.findings.levels,
            deepest: self.scenario.depth,
        })
    }

    /// Returns the sizes of the states and of the tables in bytes after the next few batches. It
    /// looks ahead because the index grows in large steps.
    pub(super) fn bytes_soon<W: Word>(
        &mut self,
        visited: &Visited<W>,
        values: &Values<'_>,
    ) -> (usize, usize) {
        // Measuring the tables is slow, so it is repeated only after the search has grown.
        let (states, _) = self.measured;
        if visited.len() >= states + states / MEASURED_BY {
            self.measured = (visited.len(), self.bytes() + values.bytes());
        }
        let (_, tables) = self.measured;
        (visited.bytes_with(8 * BATCH), tables + tables / MEASURED_BY)
    }

    /// Returns whether `depth` is at the depth bound, where states are only checked for enabled
    /// steps.
    pub(super) fn is_bottom(&self, depth: u32) -> bool {
        self.scenario.depth.is_some_and(|most| depth >= most)
    }

    /// Expands the states from `self.at` to `end`. Returns `false` if the ids have outgrown the
    /// layout.
    fn expand<W: Word>(
        &mut self,
        visited: &Visited<W>,
        values: &mut Values<'_>,
        end: usize,
        team: &mut [Worker<W>],
    ) -> Result<bool, String> {
        team.iter_mut().for_each(Worker::clear);
        let states = end - self.at;
        let bottom = self.is_bottom(self.depth);
        if bottom || states < APART || team.len() == 1 {
            return self.expand_alone(visited, values, end, bottom, &mut team[0]);
        }
        self.expand_as_far_as_known(visited, end, team);
        self.expand_left_over(visited, values, end, team)
    }

    /// Expands, in parallel, the states up to `end` for which no table entry is missing.
    pub(super) fn expand_as_far_as_known<W: Word>(
        &self,
        visited: &Visited<W>,
        end: usize,
        team: &mut [Worker<W>],
    ) {
        let share = (end - self.at).div_ceil(team.len());
        let part = |number: usize| {
            let first = (self.at + number * share).min(end);
            first..(first + share).min(end)
        };
        // Successors outside the state constraint are subtracted from the transitions, so all must
        // be kept.
        let every = self.scenario.has_world_boundary();
        let tables = &self.tables;
        together(true, team.iter_mut(), |number, worker| {
            worker.expand(tables, visited, part(number), every);
        });
    }

    /// Expands the states for which table entries were missing. Returns `false` if the ids have
    /// outgrown the layout.
    pub(super) fn expand_left_over<W: Word>(
        &mut self,
        visited: &Visited<W>,
        values: &mut Values<'_>,
        end: usize,
        team: &mut [Worker<W>],
    ) -> Result<bool, String> {
        let share = (end - self.at).div_ceil(team.len());
        let mut late = Candidates::none();
        for (number, worker) in team.iter_mut().enumerate() {
            if worker.left_over.is_empty() {
                continue;
            }
            late.clear();
            for at in std::mem::take(&mut worker.left_over) {
                if !self.expand_one(visited, values, at, false, worker, &mut Every(&mut late))? {
                    return Ok(false);
                }
                late.ends.push(late.keys.len());
                worker.left_over.push(at);
            }
            worker.join((self.at + number * share).min(end), &late);
        }
        Ok(true)
    }

    /// Expands the states from `self.at` to `end` on one thread.
    pub(super) fn expand_alone<W: Word>(
        &mut self,
        visited: &Visited<W>,
        values: &mut Values<'_>,
        end: usize,
        bottom: bool,
        worker: &mut Worker<W>,
    ) -> Result<bool, String> {
        let every = self.scenario.has_world_boundary();
        let mut candidates = std::mem::replace(&mut worker.candidates, Candidates::none());
        let mut fits = true;
        for at in self.at..end {
            fits = if bottom {
                self.expand_one(visited, values, at, true, worker, &mut Finder::idle())?
            } else if every {
                self.expand_one(visited, values, at, false, worker, &mut Every(&mut candidates))?
            } else {
                self.expand_one(visited, values, at, false, worker, &mut candidates)?
            };
            if !fits {
                break;
            }
            candidates.ends.push(candidates.keys.len());
        }
        candidates.impure.append(&mut worker.candidates.impure);
        worker.candidates = candidates;
        Ok(fits)
    }

    /// Expands one state, filling in missing table entries.
    fn expand_one<W: Word, S: Successors<W>>(
        &mut self,
        visited: &Visited<W>,
        values: &mut Values<'_>,
        at: usize,
        bottom: bool,
        worker: &mut Worker<W>,
        successors: &mut S,
    ) -> Result<bool, String> {
        let sleep = if bottom { Sleep::none() } else { visited.asleep.of(at) };
        let here = (visited.keys.get(at), sleep);
        let layout = &visited.layout;
        let expander = &mut worker.expander;
        let mut came = expander.expand(&self.tables, layout, here, bottom, successors);
        loop {
            match came {
                ExpansionResult::Whole { acts, impure } => {
                    if bottom && acts {
                        self.findings.cut.insert(Bound::Depth);
                    }
                    worker.candidates.impure.extend(impure.then_some(at));
                    return Ok(true);
                }
                ExpansionResult::Short => self.learn(layout, values, here.0, &expander.misses)?,
            }
            if !layout.holds(values.counts()) {
                return Ok(false);
            }
            came = expander.resume(&self.tables, layout, here, bottom, successors);
        }
    }

    /// Finds, in parallel, the new states of a batch that need a check.
    fn look<W: Word>(&self, visited: &Visited<W>, team: &mut [Worker<W>], fresh: &[u32]) {
        let goals_open = !self.goals_open.is_empty();
        if !self.checked_parts.looks(&self.tables, goals_open) {
            return;
        }
        let known = (&self.tables, &visited.layout, &self.checked_parts);
        let (mut state, mut place, mut number) = (self.at, 0, 0);
        let mut parts = Vec::new();
        for worker in team {
            let end = place + worker.candidates.keys.len();
            let end_number = fresh.partition_point(|&fresh| (fresh as usize) < end);
            let states = worker.candidates.ends.len();
            parts.push((worker, state, place, number..end_number));
            (state, place, number) = (state + states, end, end_number);
        }
        let apart = fresh.len() >= APART;
        together(apart, parts.into_iter(), |_, (worker, state, place, numbers)| {
            let first = numbers.start;
            worker.look(known, (state, visited), (place, first), &fresh[numbers], goals_open);
        });
    }

    /// Fills in the table entries that were missing for a state.
    pub(super) fn learn<W: Word>(
        &mut self,
        layout: &Layout,
        values: &mut Values<'_>,
        key: W,
        misses: &[Miss],
    ) -> Result<(), String> {
        layout.unpack(key, &mut self.ids);
        let slots = &self.ids[..self.scenario.nodes];
        for &miss in misses {
            values.fill(&mut self.tables, miss, slots)?;
        }
        Ok(())
    }

    /// Returns the approximate size in bytes, excluding the states and the values.
    pub(super) fn bytes(&self) -> usize {
        let archive = self.archive.as_ref().map_or(0, Archive::bytes);
        self.tables.bytes() + self.parents.bytes() + self.checked_parts.bytes() + archive
    }
}

/// Returns the ids of a key.
pub(super) fn ids_of<W: Word>(visited: &Visited<W>, key: W) -> Vec<u32> {
    let mut ids = Vec::new();
    visited.layout.unpack(key, &mut ids);
    ids
}
