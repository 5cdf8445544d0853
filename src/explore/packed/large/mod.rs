//! Checkpoints, spilling to disk, and distributed search. These find the same states in the same
//! order as a search in memory.
//!
//! - [`archive`] stores the states on disk in [`block`]s, and [`encoding`] defines the bytes.
//! - [`checkpoint`] holds the rest of what is needed to resume. [`miss_log`] restores the tables,
//!   and [`identity`] ties a checkpoint to its search.
//! - [`window`] continues a search when memory is full.
//! - [`rounds`] gives each worker a window. [`lockstep`] keeps their tables equal, and [`owned`]
//!   partitions the states among them.

pub(super) mod archive;
mod block;
mod checkpoint;
mod encoding;
pub(crate) mod identity;
pub(super) mod lockstep;
pub(super) mod miss_log;
mod owned;
mod rounds;
pub(super) mod window;

use std::io;

use crate::explore::findings::Ended;
use crate::explore::packed::found_states::{FoundStates, in_any_width};
use crate::explore::packed::key::Word;
use crate::explore::packed::level::{BATCH, Core, Halt, MOST_IN_MEMORY};
use crate::explore::packed::parents::Parents;
use crate::explore::packed::trace::StepNumbers;
use crate::explore::packed::values::Values;
use crate::explore::packed::visited::Visited;
use crate::explore::{Exploration, Limits, packed_search, transition_search};
use crate::observer::{DiskUse, Observer};
use crate::protocol::Protocol;
use crate::system::untyped::AnyScenario;
use archive::Archive;
use encoding::read_keys;
use identity::Identity;

/// The bytes per state in memory for the index and for a window's own data, in addition to the key
/// and the sleep set.
const OVERHEAD: usize = 10;

/// Explores a scenario with checkpoints, or as one of several workers.
pub(crate) fn explore(
    scenario: &AnyScenario,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Exploration, String> {
    scenario.validate()?;
    let obstacles = [
        (limits.plain, "the reference search (--reference) keeps whole states"),
        (limits.fingerprint.is_some(), "--fingerprint keeps only fingerprints"),
        (transition_search::suits(scenario, limits), "a transition system keeps whole states"),
        (scenario.protocol.learns().is_some(), "this protocol learns which states it can merge"),
    ];
    if let Some((_, why)) = obstacles.iter().find(|(is_so, _)| *is_so) {
        return Err(needs_keys(why));
    }
    let identity = Identity::of(scenario, limits)?;
    if let Some(peers) = limits.peers.as_deref() {
        identity.agree(peers)?;
        if peers.me() > 0 {
            return rounds::follow(scenario, limits, peers, observer);
        }
    }
    let claimed = limits.checkpoint.as_deref().map(|folder| identity.claim(folder)).transpose();
    let explored = claimed.and_then(|_lock| {
        let mut explored = packed_search(scenario, limits, observer)?;
        explored.searched.refused.take().map_or(Ok(explored), Err)
    });
    if let Some(peers) = limits.peers.as_deref() {
        rounds::dismiss(peers, &explored);
    }
    explored
}

/// Returns the error for a search that supports neither checkpoints nor other workers.
pub(super) fn needs_keys(why: &str) -> String {
    format!("checkpoints and several machines need each state as one exact number, but {why}")
}

impl Core<'_> {
    /// Searches to the end: from a checkpoint, in memory, on disk, or with other workers.
    pub(super) fn run_to_the_end(
        &mut self,
        values: &mut Values<'_>,
        observer: &mut dyn Observer,
    ) -> Result<Ended, Halt> {
        if let Some(why) = self.resume(values, observer)? {
            return Ok(Ended::Stopped(why, self.at));
        }
        let ended = if let Some(peers) = self.limits.peers.as_deref() {
            self.move_to_disk()?;
            self.lead(values, peers, observer)?
        } else if !self.on_disk
            && let Some(ended) = self.run_in_memory(values, observer, None)?
        {
            ended
        } else if self.limits.spill.is_none() {
            Ended::Stopped(self.out_of_memory(), self.at)
        } else {
            observer.stored(DiskUse::Spilled, self.len());
            self.move_to_disk()?;
            self.run_on_disk(values, observer)?
        };
        if self.limits.checkpoint.is_some() {
            let saved = self.store_all().and_then(|()| self.save(values, observer));
            // A finished search does not need its checkpoint, so a failure to write it is ignored.
            if let Ended::Stopped(..) = ended {
                saved?;
            }
        }
        Ok(ended)
    }

    /// Discards a window that could not be closed.
    pub(super) fn give_up_window(&mut self) {
        self.take_untraced();
        self.at = self.window.take().map_or(self.at, |window| window.states.start);
    }

    pub(super) fn archive(&self) -> &Archive {
        self.archive.as_ref().expect("an archive")
    }

    fn store_all(&mut self) -> io::Result<()> {
        if self.on_disk {
            return Ok(());
        }
        let states = std::mem::replace(&mut self.states, FoundStates::none());
        let stored = in_any_width!(&states, visited => self.store(visited));
        self.states = states;
        stored
    }

    /// Moves all states to the archive, and frees their memory.
    fn move_to_disk(&mut self) -> io::Result<()> {
        if self.archive.is_none() {
            let folder = self.limits.spill.clone().unwrap_or_else(std::env::temp_dir);
            self.archive = Some(Archive::temporary(&folder)?);
        }
        self.store_all()?;
        self.on_disk = true;
        self.free_memory();
        Ok(())
    }

    fn free_memory(&mut self) {
        self.states.clear();
        (self.parents, self.measured) = (Parents::default(), (0, 0));
        if self.limits.bytes.is_some_and(|most| self.checked_parts.bytes() > most / 8) {
            self.checked_parts.forget_tuples();
        }
    }

    /// Returns the bytes available for states if the tables take `tables` bytes. A third is
    /// reserved for repacking keys and closing windows.
    fn room(&self, tables: usize) -> usize {
        self.limits.bytes.map_or(usize::MAX, |most| most.saturating_sub(tables) / 3 * 2)
    }

    /// Returns the number of states that fit in memory, or 0 if that is too few to make progress.
    fn states_that_fit(&self, values: &Values<'_>) -> usize {
        let room = self.room(self.bytes() + values.bytes());
        let fit = room / (in_any_width!(&self.states, it => it.bytes_of_a_state()) + OVERHEAD);
        let too_few = fit < BATCH || self.limits.bytes.is_some_and(|most| room < most / 16);
        self.limits.in_memory.unwrap_or(if too_few { 0 } else { fit.min(MOST_IN_MEMORY) })
    }

    /// Returns whether the states in memory must spill to disk.
    pub(super) fn is_full<W: Word>(&mut self, visited: &Visited<W>, values: &Values<'_>) -> bool {
        let (states, tables) = self.bytes_soon(visited, values);
        states > self.room(tables)
            || visited.numbers() >= self.limits.in_memory.unwrap_or(MOST_IN_MEMORY)
    }

    /// Returns up to a block of keys, starting at state `at`, from memory or from disk.
    pub(super) fn keys_from<W: Word>(&self, visited: &Visited<W>, at: usize) -> io::Result<Vec<W>> {
        if !self.on_disk {
            let states = at..visited.len().min(at + block::BLOCK);
            return Ok(states.map(|at| visited.keys.get(at)).collect());
        }
        let (first, block) = self.archive().blocks(at..at + 1, false).next().expect("a state")?;
        Ok(read_keys(&block.keys, &visited.layout).split_off(at - first))
    }

    /// Returns the steps to a state of the archive, and the final renaming.
    pub(super) fn path_on_disk(&self, state: usize) -> io::Result<(Vec<StepNumbers>, u16)> {
        fn way<W: Word>(
            core: &Core<'_>,
            Visited { layout, .. }: &Visited<W>,
            mut at: usize,
        ) -> io::Result<(Vec<StepNumbers>, u16)> {
            let mut keys: Vec<W> = Vec::new();
            while at >= core.first.len() {
                let (first, block) =
                    core.archive().blocks(at..at + 1, false).next().expect("a state")?;
                keys.push(read_keys(&block.keys, layout)[at - first]);
                at = block.parents().nth(at - first).expect("a parent");
            }
            keys.reverse();
            let way = core.path_through(layout, at, keys.len(), &|nth, key| keys[nth] == key);
            let damaged = "its file of states is damaged: a state does not follow from its parent";
            let (steps, by, _) = way.ok_or_else(|| io::Error::other(damaged))?;
            Ok((steps, by))
        }
        in_any_width!(&self.states, visited => way(self, visited, state))
    }
}
