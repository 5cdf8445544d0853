//! The processes of one thread, and the cheapest way to a process with a given history.

use std::cell::RefCell;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};

use super::child::{Checkpoint, ChildProcess};
use super::snapshots::Snapshots;
use super::{History, Step};
use crate::wire::{self, ExitReason, Reply};

/// The number of processes that a thread keeps for states that it may return to.
const MAX_PROCESSES: usize = 48;
/// A replay rewinds the oldest copy of a snapshot when this many are running.
const MAX_COPIES: usize = 3;
/// The number of processes that a thread keeps only to rewind them.
const MAX_SPARES: usize = 32;
/// The number of steps that a thread remembers outside of simulations.
const CACHE_SIZE: usize = 1 << 16;

/// Processes and their histories, most recently used last.
type Processes = Vec<(History, ChildProcess)>;

#[derive(Default)]
pub(super) struct Pool {
    running: Processes,
    /// Processes that replays and searches copy.
    snapshots: Snapshots,
    /// Processes whose histories are no longer needed, most recently used last.
    spares: Vec<ChildProcess>,
    /// Recent steps, in the slot that their hash selects. Searches and the shrinker repeat many.
    cache: Vec<Option<History>>,
}

thread_local! {
    pub(super) static POOL: RefCell<Pool> = RefCell::default();
}

/// Returns the processes that have only started, which the simulated runs of all threads copy.
/// Replays do not, so a violation has to repeat in processes that started independently.
fn starts() -> MutexGuard<'static, Snapshots> {
    static STARTS: LazyLock<Mutex<Snapshots>> = LazyLock::new(Mutex::default);
    STARTS.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Pool {
    /// Takes a step of a simulated run.
    pub fn simulate(&mut self, step: Step) -> Result<(History, Reply), String> {
        let is_shared = step.is_shared_start;
        if is_shared && let Some(start) = starts().after(&step) {
            return Ok((start.clone(), wire::decode(&start.0.reply)));
        }
        let mut process = match self.take_running(step.parent.as_ref()) {
            Some(process) => process,
            None if step.parent.is_none() => ChildProcess::spawn(step.entry)?,
            None => starts().restore(step.entry, step.parent.as_ref(), &mut |checkpoint| {
                take_spare(&mut self.spares, checkpoint)
            })?,
        };
        let (history, reply) = process.run(step)?;
        match reply.end {
            None if is_shared => starts().keep(&history, process),
            None => self.running.push((history.clone(), process)),
            Some(_) => {}
        }
        Ok((history, reply))
    }

    pub fn share(&mut self, history: &History) {
        if let Some(process) = self.take_running(Some(history)) {
            starts().keep(history, process);
        }
    }

    /// Takes a step of a replay or a search, unless two processes have already agreed on it.
    pub fn replay(&mut self, step: Step) -> Result<(History, Reply), String> {
        let slot = step.hash as usize % CACHE_SIZE;
        self.cache.resize(CACHE_SIZE, None);
        let cached = self.cache[slot].clone().filter(|cached| cached.0.repeats(&step));
        let cached =
            cached.or_else(|| step.is_slow_start.then(|| self.snapshots.after(&step))?.cloned());
        if let Some(cached) = cached.as_ref().filter(|cached| cached.0.is_confirmed.load(Relaxed)) {
            return Ok((cached.clone(), wire::decode(&cached.0.reply)));
        }
        let mut process = match self.take_running(step.parent.as_ref()) {
            Some(process) => process,
            None => {
                self.snapshots.restore(step.entry, step.parent.as_ref(), &mut |checkpoint| {
                    take_spare(&mut self.spares, checkpoint)
                        .or_else(|| take_oldest_copy(&mut self.running, checkpoint))
                })?
            }
        };
        let (mut history, reply) = process.run(step)?;
        if let Some(cached) = cached {
            cached.0.confirm(&history.0.reply)?;
            history = cached;
        }
        // Repeating a step that never ends would only cost the time limit again.
        if matches!(reply.end, Some(ExitReason::Spun(_) | ExitReason::BusyWait { .. })) {
            history.0.is_confirmed.store(true, Relaxed);
        }
        self.cache[slot] = Some(history.clone());
        match reply.end {
            // A start that was needed twice will be needed again.
            None if history.0.is_slow_start && history.0.is_confirmed.load(Relaxed) => {
                self.snapshots.keep(&history, process)
            }
            None => self.running.push((history.clone(), process)),
            Some(_) => {}
        }
        Ok((history, reply))
    }

    /// Removes the process with this history. If there is none, it makes room for a new one.
    fn take_running(&mut self, target: Option<&History>) -> Option<ChildProcess> {
        if let Some(index) = self.running.iter().rposition(|(history, _)| Some(history) == target) {
            return Some(self.running.remove(index).1);
        }
        // A history that only the pool holds belongs to a crashed node or a finished run.
        let unused = self.running.extract_if(.., |(history, _)| Arc::strong_count(&history.0) == 1);
        self.spares.extend(unused.map(|(_, process)| process));
        if !self.cache.is_empty() {
            let oldest = self.running.drain(..self.running.len().saturating_sub(MAX_PROCESSES));
            self.spares.extend(oldest.map(|(_, process)| process));
        }
        self.spares.retain(ChildProcess::is_reusable);
        self.spares.drain(..self.spares.len().saturating_sub(MAX_SPARES));
        None
    }
}

fn take_spare(
    spares: &mut Vec<ChildProcess>,
    checkpoint: &Arc<Checkpoint>,
) -> Option<ChildProcess> {
    let index = spares.iter().rposition(|process| process.has_checkpoint(checkpoint))?;
    Some(spares.remove(index))
}

/// The cache holds the histories of replays, so only their age shows that they are finished.
fn take_oldest_copy(running: &mut Processes, checkpoint: &Arc<Checkpoint>) -> Option<ChildProcess> {
    let mut copies =
        (0..running.len()).filter(|index| running[*index].1.has_checkpoint(checkpoint));
    let oldest = copies.next()?;
    (1 + copies.count() >= MAX_COPIES).then(|| running.remove(oldest).1)
}
