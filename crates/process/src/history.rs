//! The state of a process as plain data: every request that it got, with its reply.
//!
//! A process cannot be copied, but the engines return to earlier states. So each thread keeps a few
//! processes running, and continues any other history by repeating it in a new process, which must
//! reply as before.

use std::cell::RefCell;
use std::cmp::Ordering;
use std::fmt;
use std::hash::{BuildHasher, Hash, Hasher};
use std::io::{BufReader, PipeReader, PipeWriter, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use rustc_hash::FxBuildHasher;
use splitbrain::invariants::interrupt::{abandon, poll_now};

use crate::sys;
use crate::wire::{self, Entry, ExitReason, Reply, Request};

/// The number of processes that a thread keeps for states that it may return to.
const MAX_PROCESSES: usize = 48;
/// The number of steps that a thread remembers outside of simulations.
const CACHE_SIZE: usize = 1 << 16;
/// The capacity that every pipe has. Sending more before reading replies could deadlock.
const PIPE_CAPACITY: usize = 4096;

struct Step {
    parent: Option<History>,
    entry: Entry,
    request: Vec<u8>,
    reply: Vec<u8>,
    /// A hash of the requests so far. It only speeds up comparisons.
    hash: u64,
    /// Whether a second process has given the same reply.
    is_confirmed: AtomicBool,
}

impl Drop for Step {
    // Without recursion, because histories are long.
    fn drop(&mut self) {
        while let Some(mut parent) = self.parent.take().and_then(|it| Arc::into_inner(it.0)) {
            self.parent = parent.parent.take();
        }
    }
}

#[derive(Clone)]
pub(crate) struct History(Arc<Step>);

impl Ord for History {
    fn cmp(&self, other: &History) -> Ordering {
        let (mut this, mut other) = (&self.0, &other.0);
        while !Arc::ptr_eq(this, other) {
            let order = (this.hash, &this.request, &this.reply, this.parent.is_some()).cmp(&(
                other.hash,
                &other.request,
                &other.reply,
                other.parent.is_some(),
            ));
            match (order, &this.parent, &other.parent) {
                (Ordering::Equal, Some(left), Some(right)) => (this, other) = (&left.0, &right.0),
                _ => return order.then((this.entry as usize).cmp(&(other.entry as usize))),
            }
        }
        Ordering::Equal
    }
}

impl PartialOrd for History {
    fn partial_cmp(&self, other: &History) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for History {
    fn eq(&self, other: &History) -> bool {
        self.0.hash == other.0.hash && self.cmp(other).is_eq()
    }
}

impl Eq for History {}

impl Hash for History {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.0.hash.hash(hasher);
    }
}

impl fmt::Debug for History {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "History({:016x})", self.0.hash)
    }
}

/// The pipes of a process. It exits when they close.
struct ChildProcess {
    requests: PipeWriter,
    replies: BufReader<PipeReader>,
}

#[derive(Default)]
struct Pool {
    /// The processes and their histories, most recently used last.
    running: Vec<(History, ChildProcess)>,
    /// Recent steps, in the slot that their hash selects. Searches and the shrinker repeat many.
    cache: Vec<Option<History>>,
}

thread_local! {
    static POOL: RefCell<Pool> = RefCell::default();
}

/// Sends a request to the process whose history is `parent`, or to a new one that runs `entry`.
///
/// If `use_cache` is set, a step that two processes have agreed on is not run again.
pub(crate) fn step(
    entry: Entry,
    parent: Option<&History>,
    request: &Request,
    use_cache: bool,
) -> (History, Reply) {
    poll_now();
    let mut frame = Vec::with_capacity(64);
    wire::encode(request, &mut frame);
    let hash = FxBuildHasher.hash_one((parent.map(|it| it.0.hash), &frame));
    let (parent, is_confirmed) = (parent.cloned(), AtomicBool::new(false));
    let step = Step { parent, entry, request: frame, reply: Vec::new(), hash, is_confirmed };
    POOL.with_borrow_mut(|pool| pool.run_step(step, use_cache))
        .unwrap_or_else(|error| abandon(error))
}

impl Pool {
    fn run_step(&mut self, mut step: Step, use_cache: bool) -> Result<(History, Reply), String> {
        let slot = step.hash as usize % CACHE_SIZE;
        if use_cache {
            self.cache.resize(CACHE_SIZE, None);
        }
        let cached = self.cache.get(slot).filter(|_| use_cache).cloned().flatten();
        let cached = cached.filter(|History(it)| {
            let is_same_program = it.entry as usize == step.entry as usize;
            is_same_program && it.request == step.request && it.parent == step.parent
        });
        if let Some(cached) = cached.as_ref().filter(|it| it.0.is_confirmed.load(Relaxed)) {
            return Ok((cached.clone(), wire::decode(&cached.0.reply)));
        }
        let mut process = self.process_after(step.entry, step.parent.as_ref())?;
        process.send(&step.request)?;
        process.receive(&mut step.reply)?;
        let reply: Reply = wire::decode(&step.reply);
        // Repeating a step that never ends would only cost the time limit again.
        *step.is_confirmed.get_mut() =
            matches!(reply.end, Some(ExitReason::Spun(_) | ExitReason::BusyWait { .. }));
        let history = match cached {
            Some(cached) => cached.0.confirm(&step.reply).map(|()| cached.clone())?,
            None => History(Arc::new(step)),
        };
        if use_cache {
            self.cache[slot] = Some(history.clone());
        }
        if reply.end.is_none() {
            self.running.push((history.clone(), process));
        }
        Ok((history, reply))
    }

    fn process_after(
        &mut self,
        entry: Entry,
        target: Option<&History>,
    ) -> Result<ChildProcess, String> {
        if let Some(index) = self.running.iter().rposition(|(history, _)| Some(history) == target) {
            return Ok(self.running.remove(index).1);
        }
        // A history that only the pool holds belongs to a crashed node or a finished run.
        self.running.retain(|(history, _)| Arc::strong_count(&history.0) > 1);
        if !self.cache.is_empty() {
            self.running.drain(..self.running.len().saturating_sub(MAX_PROCESSES));
        }
        let (requests, replies) =
            sys::spawn(entry).map_err(|error| format!("cannot start a node: {error}"))?;
        let mut process = ChildProcess { requests, replies: BufReader::new(replies) };
        let steps = std::iter::successors(target, |history| history.0.parent.as_ref());
        let mut steps: Vec<&Step> = steps.map(|history| &*history.0).collect();
        steps.reverse();
        process.replay(&steps)?;
        Ok(process)
    }
}

impl ChildProcess {
    fn send(&mut self, frames: &[u8]) -> Result<(), String> {
        self.requests.write_all(frames).map_err(process_died)
    }

    fn receive(&mut self, frame: &mut Vec<u8>) -> Result<(), String> {
        wire::read_frame(&mut self.replies, frame).map_err(process_died)
    }

    /// Repeats steps, many for each context switch.
    fn replay(&mut self, mut steps: &[&Step]) -> Result<(), String> {
        let mut bytes = Vec::new();
        while !steps.is_empty() {
            bytes.clear();
            let mut count = 0;
            while let Some(step) = steps.get(count)
                && (count == 0 || bytes.len() + step.request.len() <= PIPE_CAPACITY)
            {
                bytes.extend(&step.request);
                count += 1;
            }
            self.send(&bytes)?;
            for step in &steps[..count] {
                self.receive(&mut bytes)?;
                step.confirm(&bytes)?;
            }
            steps = &steps[count..];
        }
        Ok(())
    }
}

impl Step {
    /// Checks the reply that another process gave to the same requests.
    fn confirm(&self, reply: &[u8]) -> Result<(), String> {
        if reply != self.reply {
            let [first, second]: [Reply; 2] = [&self.reply, reply].map(wire::decode);
            return Err(format!(
                "a node is not deterministic: it may use `rdtsc`, `rdrand` or the vDSO directly. \
                 After the same history it first did {first:?}, and then {second:?}"
            ));
        }
        self.is_confirmed.store(true, Relaxed);
        Ok(())
    }
}

fn process_died(error: std::io::Error) -> String {
    format!("the process of a node ended unexpectedly, perhaps for lack of memory: {error}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn histories_with_equal_hashes_are_compared_in_full() {
        fn entry(_: &[u8], _: splitbrain::NodeId, _: &[String]) {}
        let entry: Entry = entry;
        let history = |requests: [u8; 2]| {
            requests.into_iter().fold(None, |parent, request| {
                let request = vec![request];
                let reply = Vec::new();
                let is_confirmed = false.into();
                let step = Step { parent, entry, request, reply, hash: 7, is_confirmed };
                Some(History(Arc::new(step)))
            })
        };
        assert_eq!(history([1, 2]), history([1, 2]));
        assert_ne!(history([1, 2]), history([3, 2]));
    }
}
