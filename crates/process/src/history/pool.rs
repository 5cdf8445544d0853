//! The processes of one thread, and the cheapest way to a process with a given history.

use std::cell::RefCell;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::child::ChildProcess;
use super::{History, Step};
use crate::wire::{self, Entry, ExitReason, Reply};

/// The number of processes that a thread keeps for states that it may return to.
const MAX_PROCESSES: usize = 48;
/// The number of snapshots of each thread, and of shared starts.
const MAX_SNAPSHOTS: usize = 128;
/// Repeating fewer steps than this is cheaper than taking a snapshot.
const SNAPSHOT_DISTANCE: usize = 64;
/// The number of steps that a thread remembers outside of simulations.
const CACHE_SIZE: usize = 1 << 16;

/// Processes and their histories, most recently used last.
type Processes = Vec<(History, ChildProcess)>;

#[derive(Default)]
pub(super) struct Pool {
    running: Processes,
    /// Processes that replays and searches copy.
    snapshots: Processes,
    /// Recent steps, in the slot that their hash selects. Searches and the shrinker repeat many.
    cache: Vec<Option<History>>,
}

thread_local! {
    pub(super) static POOL: RefCell<Pool> = RefCell::default();
}

/// Returns the processes that have only started, which the simulated runs of all threads copy.
/// Replays do not, so a violation has to repeat in processes that started independently.
fn starts() -> MutexGuard<'static, Processes> {
    static STARTS: Mutex<Processes> = Mutex::new(Vec::new());
    STARTS.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Pool {
    /// Takes a step of a simulated run.
    pub fn simulate(&mut self, step: Step) -> Result<(History, Reply), String> {
        let is_shared = step.is_shared_start;
        if is_shared
            && let Some((start, _)) = starts().iter().find(|(start, _)| start.0.repeats(&step))
        {
            return Ok((start.clone(), wire::decode(&start.0.reply)));
        }
        let mut process = match self.take_running(step.parent.as_ref()) {
            Some(process) => process,
            None if step.parent.is_none() => ChildProcess::spawn(step.entry)?,
            None => restore(&mut starts(), step.entry, step.parent.as_ref())?,
        };
        let (history, reply) = process.run(step)?;
        match reply.end {
            None if is_shared => keep(&mut starts(), &history, process),
            None => self.running.push((history.clone(), process)),
            Some(_) => {}
        }
        Ok((history, reply))
    }

    pub fn share(&mut self, history: &History) {
        if let Some(process) = self.take_running(Some(history)) {
            keep(&mut starts(), history, process);
        }
    }

    /// Takes a step of a replay or a search, unless two processes have already agreed on it.
    pub fn replay(&mut self, step: Step) -> Result<(History, Reply), String> {
        let slot = step.hash as usize % CACHE_SIZE;
        self.cache.resize(CACHE_SIZE, None);
        let cached = self.cache[slot].clone().filter(|cached| cached.0.repeats(&step));
        if let Some(cached) = cached.as_ref().filter(|cached| cached.0.is_confirmed.load(Relaxed)) {
            return Ok((cached.clone(), wire::decode(&cached.0.reply)));
        }
        let mut process = match self.take_running(step.parent.as_ref()) {
            Some(process) => process,
            None => restore(&mut self.snapshots, step.entry, step.parent.as_ref())?,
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
        if reply.end.is_none() {
            self.running.push((history.clone(), process));
        }
        Ok((history, reply))
    }

    /// Removes the process with this history. If there is none, it makes room for a new one.
    fn take_running(&mut self, target: Option<&History>) -> Option<ChildProcess> {
        if let Some(index) = self.running.iter().rposition(|(history, _)| Some(history) == target) {
            return Some(self.running.remove(index).1);
        }
        // A history that only the pool holds belongs to a crashed node or a finished run.
        self.running.retain(|(history, _)| Arc::strong_count(&history.0) > 1);
        if !self.cache.is_empty() {
            self.running.drain(..self.running.len().saturating_sub(MAX_PROCESSES));
        }
        None
    }
}

fn keep(snapshots: &mut Processes, history: &History, process: ChildProcess) {
    if snapshots.len() == MAX_SNAPSHOTS {
        snapshots.remove(0);
    }
    snapshots.push((history.clone(), process));
}

/// Returns a new process with the history `target`. It is a copy of the nearest snapshot that has
/// repeated the remaining steps.
///
/// It leaves a snapshot after half of these steps, after half of the rest, and so on. So the next
/// target is near one, whether it is earlier or later.
pub(super) fn restore(
    snapshots: &mut Processes,
    entry: Entry,
    target: Option<&History>,
) -> Result<ChildProcess, String> {
    let mut missing = Vec::new();
    let copy =
        std::iter::successors(target, |history| history.0.parent.as_ref()).find_map(|history| {
            copy_snapshot(snapshots, history).or_else(|| {
                missing.push(history);
                None
            })
        });
    let mut process = copy.map_or_else(|| ChildProcess::spawn(entry), Ok)?;
    missing.reverse();
    let mut rest = &missing[..];
    while let Some(count) = steps_to_snapshot(rest) {
        process.replay(&rest[..count])?;
        if let Some(copy) = process.fork() {
            keep(snapshots, rest[count - 1], copy);
        }
        rest = &rest[count..];
    }
    process.replay(rest)?;
    Ok(process)
}

/// Returns after how many of these steps the next snapshot is taken, if one is.
fn steps_to_snapshot(steps: &[&History]) -> Option<usize> {
    match steps.iter().position(|step| step.0.ends_setup.load(Relaxed)) {
        Some(last) => Some(last + 1),
        None if steps.first()?.0.is_slow_start => Some(1),
        None => (steps.len() >= SNAPSHOT_DISTANCE).then(|| SNAPSHOT_DISTANCE.max(steps.len() / 2)),
    }
}

fn copy_snapshot(snapshots: &mut Processes, target: &History) -> Option<ChildProcess> {
    let index = snapshots.iter().position(|(history, _)| history == target)?;
    snapshots[index..].rotate_left(1);
    snapshots.last_mut()?.1.fork()
}
