//! Lets the full search take turns with a reduced one that may never end.
//!
//! Both get the same amount of work, so together they cost about twice as much as the faster one.
//! The full search has its own thread only so that it can pause. The two never run at the same
//! time, and the result is the same in every run.

use std::panic::resume_unwind;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::{Builder, Scope, ScopedJoinHandle};

use splitbrain_invariants::interrupt::{Interrupt, abandon};

use crate::explore::{Exploration, Limits, packed};
use crate::observer::{DiskUse, Observer, Progress};
use crate::system::untyped::AnyScenario;

/// The work that the reduced search does before the first turn of the full one.
const HEAD_START: i64 = 50_000;

/// The stack of a main thread, since handlers may recurse.
const STACK_BYTES: usize = 8 << 20;

const TAKEN_OVER: &str = "another search takes over";

/// What the full search sends when it pauses.
struct Pause {
    work: u64,
    bytes: usize,
    states: usize,
    transitions: u64,
    depth: u32,
    frontier: usize,
    levels: Vec<usize>,
}

/// The observer of the full search.
struct Pausing {
    work: u64,
    bytes: usize,
    pauses: Sender<Pause>,
    /// Delivers the reason to stop, or `None` to continue.
    answers: Receiver<Option<String>>,
    wants_growth_hint: bool,
}

impl Observer for Pausing {
    fn look(&mut self, progress: &Progress<'_>) -> Option<String> {
        let Progress::Exploring { states, transitions, depth, frontier, levels, .. } = *progress
        else {
            return None;
        };
        let work = std::mem::take(&mut self.work);
        let pause = Pause {
            work,
            bytes: self.bytes,
            states,
            transitions,
            depth,
            frontier,
            levels: levels.to_vec(),
        };
        let answer = self.pauses.send(pause).ok().and_then(|()| self.answers.recv().ok());
        self.wants_growth_hint &= answer.is_some();
        answer.unwrap_or_else(|| Some(TAKEN_OVER.to_string()))
    }

    fn worked(&mut self, units: u64, bytes: usize) {
        self.work += units;
        self.bytes = bytes;
    }

    fn wants_growth_hint(&self) -> bool {
        self.wants_growth_hint
    }
}

/// The observer of the reduced search, which stops it once the full search has an answer.
pub(super) struct Race<'a> {
    observer: &'a mut dyn Observer,
    /// How much more work the reduced search has done.
    lead: i64,
    /// The size of the full search, and the size from which it waits for the reduced one to end.
    full_bytes: usize,
    max_full_bytes: usize,
    pauses: Receiver<Pause>,
    answers: Sender<Option<String>>,
    /// The thread of the full search, until it ends. Its error is the reason for an interrupt.
    thread: Option<ScopedJoinHandle<'a, Result<Option<Exploration>, String>>>,
    full: Option<Exploration>,
}

impl<'a> Race<'a> {
    /// Prepares the full search of a scenario. The error says why it has no thread.
    pub(super) fn new(
        scope: &'a Scope<'a, '_>,
        scenario: &'a AnyScenario,
        limits: Limits,
        observer: &'a mut dyn Observer,
    ) -> Result<Race<'a>, String> {
        let (pause_sender, pauses) = channel();
        let (answers, answer_receiver) = channel();
        let max_full_bytes = limits.bytes.map_or(usize::MAX, |bytes| bytes / 3);
        let interrupt = Interrupt::current();
        let wants_growth_hint = observer.wants_growth_hint();
        let search = move || {
            let mut pausing = Pausing {
                work: 0,
                bytes: 0,
                pauses: pause_sender,
                answers: answer_receiver,
                wants_growth_hint,
            };
            if pausing.answers.recv() != Ok(None) {
                return Ok(None);
            }
            interrupt.run(|| packed::explore(scenario, &limits, &mut pausing).ok())
        };
        let thread = Builder::new().stack_size(STACK_BYTES).spawn_scoped(scope, search);
        let thread = thread.map_err(|error| format!("no thread could be started: {error}"))?;
        Ok(Race {
            observer,
            lead: -HEAD_START,
            full_bytes: 0,
            max_full_bytes,
            pauses,
            answers,
            thread: Some(thread),
            full: None,
        })
    }

    /// Runs the full search to its next pause. Returns `None` if it has ended.
    fn resume(&mut self, stop: Option<String>) -> Option<Pause> {
        let pause = self.answers.send(stop).ok().and_then(|()| self.pauses.recv().ok());
        match &pause {
            Some(pause) => {
                self.full_bytes = pause.bytes;
                self.observer.worked(pause.work, pause.bytes);
            }
            None => {
                let result =
                    self.thread.take()?.join().unwrap_or_else(|panic| resume_unwind(panic));
                self.full = result.unwrap_or_else(|reason| abandon(reason));
            }
        }
        pause
    }

    /// Returns whether the full search has ended by itself, and not at a limit.
    pub(super) fn full_has_won(&self) -> bool {
        self.full.as_ref().is_some_and(|full| full.completed.is_none())
    }

    /// Runs the full search alone, and returns its result.
    pub(super) fn finish_full(mut self) -> Option<Exploration> {
        let mut stop = None;
        while let Some(Pause { states, transitions, depth, frontier, ref levels, .. }) =
            self.resume(stop)
        {
            let deepest = None;
            let progress =
                Progress::Exploring { states, transitions, depth, frontier, levels, deepest };
            stop = self.observer.look(&progress);
        }
        self.full
    }

    /// Stops the full search, and returns what it has found, if it had a turn.
    pub(super) fn stop_full(mut self) -> Option<Exploration> {
        // Disconnecting stops it at every later pause.
        self.answers = channel().0;
        self.resume(None);
        self.full
    }
}

impl Observer for Race<'_> {
    fn look(&mut self, progress: &Progress<'_>) -> Option<String> {
        let mut stop = self.observer.look(progress);
        while stop.is_none()
            && self.lead > 0
            && self.full_bytes < self.max_full_bytes
            && let Some(pause) = self.resume(None)
        {
            self.lead -= pause.work as i64;
            stop = self.observer.look(progress);
        }
        stop.or_else(|| self.full_has_won().then(|| TAKEN_OVER.to_string()))
    }

    fn worked(&mut self, units: u64, bytes: usize) {
        self.lead += units as i64;
        self.observer.worked(units, bytes);
    }

    fn wants_growth_hint(&self) -> bool {
        !self.full_has_won() && self.observer.wants_growth_hint()
    }

    fn wants_checkpoint(&mut self, level_ended: bool) -> bool {
        self.observer.wants_checkpoint(level_ended)
    }

    fn stored(&mut self, disk_use: DiskUse, states: usize) {
        self.observer.stored(disk_use, states);
    }
}
