//! The main loop: expands each level batch by batch, in the order of the reference search.
//!
//! A batch is a range of states of one depth. It is split among [workers](super::team), and goes
//! through these phases:
//!
//! 1. Expand each state to the keys of its successors, [fill](super::fill) in the table entries
//!    that were missing, and repeat until none are.
//! 2. With symmetry reduction, make the keys canonical in the same way.
//! 3. Look up the keys, and [commit](super::merge) the new ones as the next states.
//!
//! Each phase runs in parallel. No id, and so no result, depends on the number of threads.

use std::io;
use std::ops::Range;

use crate::explore::Limits;
use crate::explore::findings::{Ended, Findings};
use crate::explore::packed::check::{CheckedParts, Tuples, goals_of_nodes};
use crate::explore::packed::expand::ExpansionCounts;
use crate::explore::packed::found_states::{EARLY, FoundStates, in_any_width};
use crate::explore::packed::key::{Layout, Word};
use crate::explore::packed::large::archive::Archive;
use crate::explore::packed::large::lockstep::misses_of_all;
use crate::explore::packed::large::window::OpenWindow;
use crate::explore::packed::parents::Parents;
use crate::explore::packed::step_check::StepCheck;
use crate::explore::packed::tables::Tables;
use crate::explore::packed::team::Worker;
use crate::explore::packed::trace::StepNumbers;
use crate::explore::packed::values::Values;
use crate::explore::packed::visited::Visited;
use crate::explore::peers::Peers;
use crate::explore::threads::Threads;
use crate::observer::{Observer, Progress};
use crate::parallel;
use crate::system::untyped::AnyScenario;
use crate::words::pluralize;

/// The number of states in a batch.
pub(super) const BATCH: usize = 1 << 14;

/// The most states that the index can number, leaving room for the successors of a batch.
pub(super) const MOST_IN_MEMORY: usize = u32::MAX as usize - 1000 * BATCH;

/// The smallest number of states or successors that is worth several threads.
const PARALLEL_FROM: usize = 64;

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
pub(super) struct BatchRoom<'p, W> {
    team: Vec<Worker<W>>,
    /// The number of states in memory at which a batch ends early.
    most: Option<usize>,
    /// The other processes, if they fill their tables together with this one.
    peers: Option<&'p dyn Peers>,
}

impl<'p, W: Word> BatchRoom<'p, W> {
    pub(super) fn new(most: Option<usize>, peers: Option<&'p dyn Peers>) -> BatchRoom<'p, W> {
        BatchRoom { team: Vec::new(), most, peers }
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
            states: FoundStates::first(&first),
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
        let mut room = BatchRoom::new(self.limits.states, None);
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
        room: &mut BatchRoom<'_, W>,
    ) -> Result<bool, Halt> {
        let fits = self.expand_batch(visited, values, end, room)?;
        if fits {
            self.commit_batch(visited, values, room)?;
        }
        Ok(fits)
    }

    /// Finds the successors of the states from `self.at` to `end`, in canonical form. Returns
    /// `false` if the ids have outgrown the layout.
    pub(super) fn expand_batch<W: Word>(
        &mut self,
        visited: &Visited<W>,
        values: &mut Values<'_>,
        end: usize,
        room: &mut BatchRoom<'_, W>,
    ) -> Result<bool, Halt> {
        let (layout, bottom) = (&visited.layout, self.is_bottom(self.depth));
        let threads = self.threads(visited);
        // Successors outside the state constraint are subtracted from the transitions, so all must
        // be kept.
        let keeps_duplicates = self.scenario.has_global_constraint();
        room.team.resize_with(parallel::parts(threads.count), || Worker::new(keeps_duplicates));
        let (first, states, parts) = (self.at, end - self.at, room.team.len());
        for (nth, worker) in room.team.iter_mut().enumerate() {
            worker.begin(first + nth * states / parts..first + (nth + 1) * states / parts);
        }
        let expand = |tables: &Tables, it: &mut Worker<W>| it.expand(tables, visited, bottom);
        let fits = self.until_complete("expand", layout, values, room, threads, &expand)?;
        if !fits || self.tables.forms.is_none() {
            return Ok(fits);
        }
        room.team.iter_mut().for_each(Worker::begin_renaming);
        self.until_complete("rename", layout, values, room, threads, &|tables, it| {
            it.rename(tables, layout)
        })
    }

    /// Stores and checks the new successors that [`expand_batch`](Self::expand_batch) has found.
    ///
    /// # Errors
    /// Fails if the assumed symmetry does not hold.
    pub(super) fn commit_batch<W: Word + std::hash::Hash>(
        &mut self,
        visited: &mut Visited<W>,
        values: &Values<'_>,
        room: &mut BatchRoom<'_, W>,
    ) -> Result<(), String> {
        let successors = room.team.iter().map(|it| it.candidates.keys.len()).sum();
        let threads = self.threads(visited).for_items(successors, PARALLEL_FROM);
        self.commit(visited, values, &mut room.team, room.most, threads)
    }

    /// Returns the number of threads that the search uses at its current size.
    fn threads<W: Word>(&self, visited: &Visited<W>) -> Threads {
        Threads::of(self.limits, visited.len().max(if self.on_disk { self.len() } else { 0 }))
    }

    /// Runs `work` on all workers and fills in the entries that they miss, until none is missing.
    /// Returns `false` if the ids have outgrown the layout.
    fn until_complete<W: Word>(
        &mut self,
        phase: &str,
        layout: &Layout,
        values: &mut Values<'_>,
        room: &mut BatchRoom<'_, W>,
        threads: Threads,
        work: &(dyn Fn(&Tables, &mut Worker<W>) + Sync),
    ) -> Result<bool, Halt> {
        loop {
            let (tables, team) = (&self.tables, &mut room.team);
            let unfinished = team.iter().map(Worker::unfinished).sum();
            let now = threads.for_items(unfinished, PARALLEL_FROM);
            parallel::for_each(phase, now, &mut *team, &|_, worker| work(tables, worker));
            let own: Vec<_> = team.iter().map(|worker| &worker.expander.misses).collect();
            let all = room.peers.map(|peers| misses_of_all(peers, values, tables, &own));
            let all = all.transpose()?;
            let lists = all.as_ref().map_or(own, |all| all.iter().collect());
            if lists.iter().all(|misses| misses.is_empty()) {
                return Ok(true);
            }
            values.fill(&mut self.tables, &lists, threads)?;
            if !layout.holds(values.counts()) {
                return Ok(false);
            }
        }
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
        Some(format!("state limit reached: {} allowed", pluralize(most, "state")))
    }

    pub(super) fn out_of_memory(&self) -> String {
        let why = self.limits.out_of_memory(usize::MAX);
        why.unwrap_or_else(|| "too many states for 32-bit state numbers".to_string())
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
