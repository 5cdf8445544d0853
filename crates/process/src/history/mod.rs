//! The state of a process as plain data: every request that it got, with its reply.
//!
//! The engines return to earlier states. So each thread keeps a few processes running, and continues
//! any other history by repeating it in a copy of a snapshot or in a new process, which must reply
//! as before.

mod breakpoint;
mod child;
mod pool;
mod snapshots;

use std::cmp::Ordering;
use std::fmt;
use std::hash::{BuildHasher, Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use rustc_hash::FxBuildHasher;
use splitbrain::NodeId;
use splitbrain::invariants::interrupt::{abandon, poll_now};

use crate::wire::{self, Effect, Entry, Reply, Request, Stimulus};
use breakpoint::BREAKPOINT;
pub(crate) use breakpoint::with_breakpoint;
use pool::POOL;

/// The node that takes a step.
#[derive(Clone, Copy)]
pub(crate) struct Caller {
    pub me: NodeId,
    pub entry: Entry,
    /// Whether the step is part of a simulation or a setup, and not of a search or a replay.
    pub is_simulated: bool,
    /// Whether first starts are kept as snapshots.
    pub forks_starts: bool,
}

struct Step {
    parent: Option<History>,
    entry: Entry,
    request: Vec<u8>,
    reply: Vec<u8>,
    /// A hash of the requests so far. It only speeds up comparisons.
    hash: u64,
    /// Whether a second process has given the same reply.
    is_confirmed: AtomicBool,
    /// Whether it starts a process, and that costs more than a snapshot.
    is_slow_start: bool,
    /// Whether other simulated runs begin with the same slow start.
    is_shared_start: bool,
    /// Whether it is the last step of a setup, from which all traces continue.
    ends_setup: AtomicBool,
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

/// Sends a request to the process whose history is `parent`, or to a new one.
pub(crate) fn step(
    parent: Option<&History>,
    request: &Request,
    caller: Caller,
) -> (History, Reply) {
    BREAKPOINT.with_borrow_mut(|breakpoint| {
        if let Some(breakpoint) = breakpoint
            && breakpoint.intercepts(caller.me)
        {
            let step = Step::new(parent, request, caller);
            return breakpoint.run(step).unwrap_or_else(|error| abandon(error));
        }
        probe(parent, request, caller)
    })
}

/// Like [`step`], for finding out what a request would do. A debugger does not see it.
pub(crate) fn probe(
    parent: Option<&History>,
    request: &Request,
    caller: Caller,
) -> (History, Reply) {
    poll_now();
    let step = Step::new(parent, request, caller);
    let is_simulated = caller.is_simulated;
    POOL.with_borrow_mut(|pool| if is_simulated { pool.simulate(step) } else { pool.replay(step) })
        .unwrap_or_else(|error| abandon(error))
}

/// Keeps the process that a setup has left, for the runs of all threads to copy.
pub(crate) fn share(history: &History) {
    history.0.ends_setup.store(true, Relaxed);
    POOL.with_borrow_mut(|pool| pool.share(history));
}

impl Step {
    fn new(parent: Option<&History>, request: &Request, caller: Caller) -> Step {
        let mut frame = Vec::with_capacity(64);
        wire::encode(request, &mut frame);
        let is_slow_start = parent.is_none() && caller.forks_starts;
        Step {
            hash: FxBuildHasher.hash_one((parent.map(|parent| parent.0.hash), &frame)),
            parent: parent.cloned(),
            entry: caller.entry,
            request: frame,
            reply: Vec::new(),
            is_confirmed: false.into(),
            is_slow_start,
            is_shared_start: matches!(&request.stimulus, Stimulus::Boot(boot) if boot.is_shared),
            ends_setup: false.into(),
        }
    }

    /// Returns whether both send the same request after the same history.
    fn repeats(&self, other: &Step) -> bool {
        self.hash == other.hash
            && self.entry as usize == other.entry as usize
            && self.request == other.request
            && self.parent == other.parent
    }

    /// Checks the reply that another process gave to the same requests.
    fn confirm(&self, reply: &[u8]) -> Result<(), String> {
        if reply != self.reply {
            let [first, second]: [Reply; 2] = [&self.reply, reply].map(wire::decode);
            let pairs = first.effects.iter().zip(&second.effects);
            let common = pairs.take_while(|(one, other)| one == other).count();
            let [first, second] = [first, second].map(|reply| match reply.effects.get(common) {
                Some(Effect::Event(json)) => format!("{:?}", String::from_utf8_lossy(json)),
                Some(effect) => format!("{effect:?}"),
                None => format!("{:?}", Reply { effects: Vec::new(), reads: None, ..reply }),
            });
            return Err(format!(
                "a node is not deterministic: it may use `rdtsc`, `rdrand` or the vDSO directly. \
                 After the same history it first did {first:.200}, and then {second:.200}"
            ));
        }
        self.is_confirmed.store(true, Relaxed);
        Ok(())
    }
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
                let step = Step {
                    parent,
                    entry,
                    request,
                    reply,
                    hash: 7,
                    is_confirmed,
                    is_slow_start: false,
                    is_shared_start: false,
                    ends_setup: false.into(),
                };
                Some(History(Arc::new(step)))
            })
        };
        assert_eq!(history([1, 2]), history([1, 2]));
        assert_ne!(history([1, 2]), history([3, 2]));
    }
}
