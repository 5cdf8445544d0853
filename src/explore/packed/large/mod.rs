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

use crate::explore::error::{ExploreError, InvalidOptions};
use crate::explore::findings::SearchEnd;
use crate::explore::packed::found_states::{FoundStates, in_any_width};
use crate::explore::packed::key::Word;
use crate::explore::packed::level::{BATCH_LEN, Core, Halt, MAX_IN_MEMORY, Measurement};
use crate::explore::packed::parents::Parents;
use crate::explore::packed::trace::PackedStep;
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
    reduce: bool,
    observer: &mut dyn Observer,
) -> Result<Exploration, ExploreError> {
    scenario.check_settings()?;
    let obstacles = [
        (limits.reference, "the reference search keeps whole states"),
        (limits.fingerprint.is_some(), "--fingerprint keeps only fingerprints"),
        (transition_search::supports(scenario, limits), "a transition system keeps whole states"),
        (
            scenario.protocol.runtime().learns().is_some(),
            "this protocol learns which states it can merge",
        ),
    ];
    if let Some((_, reason)) = obstacles.iter().find(|(applies, _)| *applies) {
        return Err(unsupported_error(reason));
    }
    let identity = Identity::new(scenario, limits, reduce).map_err(ExploreError::Checkpoint)?;
    if let Some(peers) = limits.peers.as_deref() {
        identity.check_peers(peers).map_err(ExploreError::Peers)?;
        if peers.me() > 0 {
            return rounds::run_follower(scenario, limits, peers, observer);
        }
    }
    let claimed = limits.checkpoint.as_deref().map(|dir| identity.claim(dir)).transpose();
    let explored = claimed.map_err(ExploreError::Checkpoint).and_then(|_lock| {
        let mut explored = packed_search(scenario, limits, reduce, observer)?;
        explored
            .searched
            .refused
            .take()
            .map_or(Ok(explored), |why| Err(ExploreError::Checkpoint(why)))
    });
    if let Some(peers) = limits.peers.as_deref() {
        rounds::broadcast_result(peers, &explored);
    }
    explored
}

/// Returns the error for a search that supports neither checkpoints nor other workers.
pub(super) fn unsupported_error(reason: &str) -> ExploreError {
    let need = "checkpoints and several machines need each state as one exact number";
    InvalidOptions(format!("{need}, but {reason}")).into()
}

impl Core<'_> {
    /// Searches to the end: from a checkpoint, in memory, on disk, or with other workers.
    pub(super) fn run_to_end(
        &mut self,
        values: &mut Values<'_>,
        observer: &mut dyn Observer,
    ) -> Result<SearchEnd, Halt> {
        if let Some(reason) = self.resume(values, observer)? {
            return Ok(SearchEnd::Stopped(reason, self.cursor));
        }
        let ended = if let Some(peers) = self.limits.peers.as_deref() {
            self.move_to_disk()?;
            self.run_leader(values, peers, observer)?
        } else if !self.on_disk
            && let Some(ended) = self.run_in_memory(values, observer)?
        {
            ended
        } else if self.limits.spill.is_none() {
            SearchEnd::Stopped(self.out_of_memory(), self.cursor)
        } else {
            observer.stored(DiskUse::Spilled, self.len());
            self.move_to_disk()?;
            self.run_on_disk(values, observer)?
        };
        if self.limits.checkpoint.is_some() {
            let saved = self.store_all().and_then(|()| self.save(values, observer));
            // A finished search does not need its checkpoint, so a failure to write it is ignored.
            if let SearchEnd::Stopped(..) = ended {
                saved?;
            }
        }
        Ok(ended)
    }

    /// Discards a window that could not be closed.
    pub(super) fn discard_window(&mut self) {
        self.take_untraced();
        self.cursor = self.window.take().map_or(self.cursor, |window| window.states.start);
    }

    pub(super) fn archive(&self) -> &Archive {
        self.archive.as_ref().expect("an archive")
    }

    fn store_all(&mut self) -> io::Result<()> {
        if self.on_disk {
            return Ok(());
        }
        let states = std::mem::replace(&mut self.states, FoundStates::placeholder());
        let stored = in_any_width!(&states, visited => self.store(visited));
        self.states = states;
        stored
    }

    /// Moves all states to the archive, and frees their memory.
    fn move_to_disk(&mut self) -> io::Result<()> {
        if self.archive.is_none() {
            let dir = self.limits.spill.clone().unwrap_or_else(std::env::temp_dir);
            self.archive = Some(Archive::temporary(&dir)?);
        }
        self.store_all()?;
        self.on_disk = true;
        self.free_memory();
        Ok(())
    }

    fn free_memory(&mut self) {
        self.states.clear();
        self.parents = Parents::default();
        self.measured = Measurement::default();
        if self.limits.bytes.is_some_and(|max| self.checked_parts.bytes() > max / 8) {
            self.checked_parts.clear_tuples();
        }
    }

    /// Returns the bytes available for states if the tables take `tables` bytes. A third is
    /// reserved for repacking keys and closing windows.
    fn available_bytes(&self, tables: usize) -> usize {
        self.limits.bytes.map_or(usize::MAX, |max| max.saturating_sub(tables) / 3 * 2)
    }

    /// Returns the number of states that fit in memory, or 0 if that is too few to make progress.
    fn state_capacity(&self, values: &Values<'_>) -> usize {
        let available = self.available_bytes(self.bytes() + values.bytes());
        let capacity = available
            / (in_any_width!(&self.states, visited => visited.bytes_per_state()) + OVERHEAD);
        let too_few =
            capacity < BATCH_LEN || self.limits.bytes.is_some_and(|max| available < max / 16);
        self.limits.in_memory.unwrap_or(if too_few { 0 } else { capacity.min(MAX_IN_MEMORY) })
    }

    /// Returns whether the states in memory must spill to disk.
    pub(super) fn is_full<W: Word>(&mut self, visited: &Visited<W>, values: &Values<'_>) -> bool {
        let (states, tables) = self.projected_bytes(visited, values);
        states > self.available_bytes(tables)
            || visited.id_count() >= self.limits.in_memory.unwrap_or(MAX_IN_MEMORY)
    }

    /// Returns up to a block of keys, starting at state `index`, from memory or from disk.
    pub(super) fn keys_from<W: Word>(
        &self,
        visited: &Visited<W>,
        index: usize,
    ) -> io::Result<Vec<W>> {
        if !self.on_disk {
            let states = index..visited.len().min(index + block::BLOCK_LEN);
            return Ok(states.map(|index| visited.keys.get(index)).collect());
        }
        let (first, block) =
            self.archive().blocks(index..index + 1, false).next().expect("a state")?;
        Ok(read_keys(&block.keys, &visited.layout).split_off(index - first))
    }

    /// Returns the steps to a state of the archive, and the final renaming.
    pub(super) fn path_on_disk(&self, state: usize) -> io::Result<(Vec<PackedStep>, u16)> {
        fn rebuild_path<W: Word>(
            core: &Core<'_>,
            Visited { layout, .. }: &Visited<W>,
            mut index: usize,
        ) -> io::Result<(Vec<PackedStep>, u16)> {
            let mut keys: Vec<W> = Vec::new();
            while index >= core.initial.len() {
                let (first, block) =
                    core.archive().blocks(index..index + 1, false).next().expect("a state")?;
                keys.push(read_keys(&block.keys, layout)[index - first]);
                index = block.parents().nth(index - first).expect("a parent");
            }
            keys.reverse();
            let path = core.path_through(layout, index, keys.len(), &|nth, key| keys[nth] == key);
            let damaged = "its file of states is damaged: a state does not follow from its parent";
            let (steps, renaming, _) = path.ok_or_else(|| io::Error::other(damaged))?;
            Ok((steps, renaming))
        }
        in_any_width!(&self.states, visited => rebuild_path(self, visited, state))
    }
}
