//! The simulated kernel, which lives inside a node's process. It is safe code on plain data;
//! `sys::calls` translates system calls into its methods.
//!
//! A step applies one [`Request`], runs threads until all of them wait, and ends with a [`Reply`].

pub(crate) mod addresses;
pub(crate) mod alarms;
mod ancillary;
mod calibration;
pub(crate) mod control;
mod datagrams;
pub(crate) mod descriptors;
pub(crate) mod fs;
mod groups;
mod guest;
mod healthcheck;
mod http2;
pub(crate) mod interfaces;
pub(crate) mod ipc;
pub(crate) mod locks;
pub(crate) mod names;
mod netlink;
pub(crate) mod options;
mod pipes;
mod poll;
mod ports;
pub(crate) mod processes;
mod refusals;
pub(crate) mod regions;
pub(crate) mod scheduling;
pub(crate) mod sigio;
pub(crate) mod signals;
pub(crate) mod sockets;
pub(crate) mod stalls;
mod tcp;
pub(crate) mod threads;
mod timers;
mod udp;
mod unix;
pub(crate) mod usage;
pub(crate) mod views;
pub(crate) mod waits;
pub(crate) mod watches;

use std::collections::VecDeque;

use splitbrain::NodeId;

use crate::executable::launch::Launch;
use crate::files::Change;
use crate::packet::Connection;
use crate::random::Random;
use crate::supervision::Task;
use crate::versions::Model;
use crate::wire::{
    Boot, DiskError, Effect, ExitReason, Reply, Request, Stimulus, WAKEUPS_PER_STEP,
};

/// The user and the group of every process.
pub(crate) const USER_ID: u32 = 1000;
/// The most log lines and events in one step.
const LINES_PER_STEP: usize = 50_000;
/// The most memory for the effects of one step, in MiB.
const MEBIBYTES_PER_STEP: usize = 128;

/// Why a system call has no result.
#[derive(Debug)]
pub(crate) enum Stop {
    Errno(i32),
    /// The thread waits, and then repeats the call.
    Blocked,
    /// The call is not simulated. Holds a noun phrase for the verdict.
    Unsupported(String),
}

pub(crate) type Result<T = usize> = std::result::Result<T, Stop>;

pub(crate) fn errno<T>(number: i32) -> Result<T> {
    Err(Stop::Errno(number))
}

pub(crate) fn unsupported<T>(feature: impl Into<String>) -> Result<T> {
    Err(Stop::Unsupported(feature.into()))
}

/// What a step still does when all threads wait.
enum Continuation {
    Nothing,
    /// Goes from deadline to deadline until there is an effect, but not past this time.
    UntilEffect(u64),
    /// Applies the stimulus just before the wake-up of this number.
    Late(u8, Stimulus),
}

pub(crate) struct Kernel {
    pub me: NodeId,
    pub names: Vec<String>,
    /// Microseconds since the start of the run.
    pub now: u64,
    /// How far the wall clock is ahead, in microseconds.
    pub clock_offset: i64,
    pub threads: threads::Threads,
    /// Returns the text of `/proc/self/maps` for an address space.
    pub memory_map: fn(usize) -> String,
    pub ipc: ipc::Ipc,
    pub processes: processes::Processes,
    /// The executables that the linked program may run.
    pub launches: Vec<Launch>,
    guest: Option<Box<guest::Guest>>,
    pub healthcheck: healthcheck::Healthcheck,
    event_writes: Option<fs::events::Writes>,
    pub model: Model,
    pub restarts: u32,
    pub task: Task,
    pub refusals: refusals::Refusals,
    has_tcp_timeouts: bool,
    /// The time from which the monotonic clock counts.
    powered_on: u64,
    incarnation: u64,
    seed: u32,
    /// The seed of the order of directory entries, which never changes.
    listing_seed: u32,
    stalls: stalls::Stalls,
    buffer: usize,
    /// What `getrandom` returns.
    entropy: Random,
    /// The kernel's own decisions in this step.
    decisions: Random,
    table: descriptors::Table,
    net: tcp::Network,
    fs: fs::FileSystem,
    inputs: VecDeque<Vec<u8>>,
    /// The unfinished line of stdout and stderr.
    line: Vec<u8>,
    effects: Vec<Effect>,
    /// Each [`Effect::Appended`] of the step, with the number of `effects` before it.
    appends: Vec<(usize, Effect)>,
    /// The number of log lines and events among the effects.
    output_lines: usize,
    /// The approximate size of the effects. TCP data is left out, because windows limit it.
    output_bytes: usize,
    continuation: Continuation,
    wakeups: u8,
}

impl Kernel {
    pub fn new(boot: Boot, now: u64) -> Kernel {
        let identity = [boot.seed.into(), boot.me.0.into(), boot.incarnation];
        Kernel {
            me: boot.me,
            names: boot.names,
            now,
            clock_offset: 0,
            threads: threads::Threads::new(boot.model),
            memory_map: |_| String::new(),
            ipc: ipc::Ipc::default(),
            processes: processes::Processes::new(),
            launches: boot.launches,
            guest: None,
            healthcheck: healthcheck::Healthcheck::new(boot.probe_timeout),
            event_writes: None,
            model: boot.model,
            restarts: boot.restarts,
            task: boot.task,
            refusals: Default::default(),
            has_tcp_timeouts: boot.has_tcp_timeouts,
            powered_on: boot.powered_on,
            incarnation: boot.incarnation,
            seed: boot.seed,
            listing_seed: boot.seed,
            stalls: stalls::Stalls::default(),
            buffer: boot.buffer as usize,
            entropy: Random::from_seeds(identity),
            decisions: Random::from_seeds([boot.seed.into(), now, 0]),
            table: descriptors::Table::new(),
            net: tcp::Network::default(),
            fs: fs::FileSystem::new(boot.files),
            inputs: VecDeque::new(),
            line: Vec::new(),
            effects: Vec::new(),
            appends: Vec::new(),
            output_lines: 0,
            output_bytes: 0,
            continuation: Continuation::Nothing,
            wakeups: 0,
        }
    }

    pub fn plan_write_error(&mut self, error: Option<(u32, DiskError)>) {
        self.fs.errors.planned = error;
    }

    pub fn begin_step(&mut self, request: Request) {
        let Request { at, late, stimulus, write_error, seed, clock_offset, stall } = request;
        self.stalls.planned = stall.or(self.stalls.planned);
        self.clock_offset = clock_offset;
        if let Some(seed) = seed {
            self.seed = seed;
            self.entropy = Random::from_seeds([self.entropy.next(), seed.into(), 0]);
        }
        self.plan_write_error(write_error);
        self.now = self.now.max(at);
        // Seeded by the time, so that removing a step from a trace does not change the others.
        self.decisions = Random::from_seeds([self.seed.into(), at, 0]);
        self.threads.begin_step();
        (self.wakeups, self.output_lines, self.output_bytes) = (0, 0, 0);
        match late {
            0 => self.apply(stimulus),
            _ => self.continuation = Continuation::Late(late, stimulus),
        }
    }

    fn apply(&mut self, stimulus: Stimulus) {
        match stimulus {
            Stimulus::Boot(_) => unreachable!("a process boots once"),
            Stimulus::Segments(from, connection, segments) => {
                segments.into_iter().for_each(|it| self.receive_segment(from, connection, it));
            }
            Stimulus::Unacknowledged(connections) => {
                connections.into_iter().for_each(|connection| self.time_out(connection))
            }
            Stimulus::Datagram(from, datagram) => self.receive_datagram(from, datagram),
            Stimulus::Unreachable(from, error) => self.receive_unreachable(from, error),
            Stimulus::Input(input) if self.has_guest() => self.feed_stdin(&input),
            Stimulus::Input(input) => self.inputs.push_back(input),
            Stimulus::Synced(index) => self.fs.finish_sync(index),
            Stimulus::SyncFailed(index) => self.fs.fail_sync(index),
            Stimulus::Timer if self.threads.deadline().is_some_and(|at| at > self.now) => {
                self.continuation = Continuation::UntilEffect(u64::MAX);
            }
            Stimulus::TimersUntil(end) => {
                return self.continuation = Continuation::UntilEffect(end);
            }
            Stimulus::Timer => return,
            Stimulus::Terminate => return self.terminate(),
            Stimulus::CheckHealth => return self.check_health(),
        }
        self.threads.notify();
    }

    /// Continues a step in which all threads wait. Returns `false` if it is over.
    pub fn continue_step(&mut self) -> bool {
        let continuation = std::mem::replace(&mut self.continuation, Continuation::Nothing);
        let may_skip = self.effects.is_empty() && self.wakeups < WAKEUPS_PER_STEP;
        match (continuation, self.threads.deadline()) {
            (Continuation::Late(late, stimulus), Some(at)) if self.wakeups + 1 < late => {
                (self.now, self.continuation) = (at, Continuation::Late(late, stimulus));
            }
            (Continuation::Late(_, stimulus), deadline) => {
                self.now = self.now.max(deadline.unwrap_or(0).saturating_sub(1000));
                self.apply(stimulus);
            }
            (Continuation::UntilEffect(end), Some(at)) if may_skip && at <= end => {
                (self.now, self.continuation) = (at, Continuation::UntilEffect(end));
            }
            (Continuation::UntilEffect(_) | Continuation::Nothing, _) => return false,
        }
        self.wakeups += 1;
        true
    }

    fn finish_log_line(&mut self) {
        if !self.line.is_empty() {
            self.log(b"\n");
        }
    }

    pub fn finish_step(&mut self, mut end: Option<ExitReason>) -> Reply {
        if end.is_some() {
            self.uncork_all();
        }
        self.finish_log_line();
        let reads =
            self.guest.as_mut().and_then(|guest| guest.finish_step(&self.effects, &mut end));
        self.insert_appends();
        let deadline = self.threads.deadline().filter(|_| end.is_none());
        let (effects, resets) = (self.take_effects(), self.resets_on_exit());
        let failed_write = self.fs.errors.failed_write.take();
        Reply {
            effects,
            now: self.now,
            deadline,
            wakeups: self.wakeups,
            resets,
            connecting: self.connecting(),
            user_timeouts: self.user_timeouts(),
            timed_out: std::mem::take(&mut self.net.timed_out),
            survived: std::mem::take(&mut self.refusals.survived),
            failed_write,
            stalled: self.stalls.begun.take(),
            reads,
            probe: self.healthcheck.ended.take(),
            flushes_events: self.flushes_events(end.is_some()),
            end,
        }
    }

    /// Records that a write has added `length` bytes to an earlier segment of this step.
    fn note_append(&mut self, connection: Connection, length: usize) {
        self.appends.push((self.effects.len(), Effect::Appended(connection, length)));
    }

    /// Merges `appends` into the effects. Until now, they would have slowed the search for a
    /// connection's last segment.
    fn insert_appends(&mut self) {
        if !self.appends.is_empty() {
            self.appends.extend(self.effects.drain(..).enumerate());
            self.appends.sort_by_key(|(index, _)| *index);
            self.effects.extend(self.appends.drain(..).map(|(_, effect)| effect));
        }
    }

    pub fn report(&mut self, effect: Effect) {
        let payload = match &effect {
            Effect::Changes(changes) if self.are_volatile(changes) => return,
            Effect::Event(json) => json.len(),
            Effect::Datagram(_, datagram) => datagram.bytes.0.len(),
            Effect::Changes(changes) | Effect::Stores(changes) => {
                changes.iter().map(Change::bytes_written).sum()
            }
            // `log` has counted the bytes of a line.
            _ => 0,
        };
        self.output_bytes += size_of::<Effect>() + payload;
        self.output_lines += usize::from(matches!(effect, Effect::Log(_) | Effect::Event(_)));
        self.effects.push(effect);
    }

    fn exceeded_limit(&self) -> Option<String> {
        if self.output_lines > LINES_PER_STEP {
            Some(format!("a step with more than {LINES_PER_STEP} log lines and events"))
        } else if self.output_bytes > MEBIBYTES_PER_STEP << 20 {
            Some(format!("a step with more than {MEBIBYTES_PER_STEP} MiB of output"))
        } else {
            self.guest.as_ref()?.stream_error.clone()
        }
    }

    /// Discards the effects of the step if they exceed a limit, and returns which, for the verdict.
    pub fn discard_excess_output(&mut self) -> Option<String> {
        let limit = self.exceeded_limit()?;
        self.effects.clear();
        self.appends.clear();
        self.line.clear();
        if let Some(guest) = &mut self.guest {
            guest.stream_error = Some(limit.clone());
        }
        Some(limit)
    }

    pub fn next_input(&mut self) -> Result<Vec<u8>> {
        if let Some(input) = self.inputs.pop_front() {
            return Ok(input);
        }
        self.wait_for_io().or_else(|_| self.interrupt_call()).and(errno(libc::EINTR))
    }

    pub fn fill_random(&mut self, bytes: &mut [u8]) -> usize {
        for chunk in bytes.chunks_mut(8) {
            chunk.copy_from_slice(&self.entropy.next().to_le_bytes()[..chunk.len()]);
        }
        bytes.len()
    }

    fn log(&mut self, bytes: &[u8]) {
        self.output_bytes += bytes.len();
        for part in bytes.split_inclusive(|byte| *byte == b'\n') {
            if self.exceeded_limit().is_some() {
                return;
            }
            self.line.extend(part);
            if part.ends_with(b"\n") {
                let line = String::from_utf8_lossy(&self.line).trim_end().to_string();
                self.report(Effect::Log(line));
                self.line.clear();
            }
        }
    }

    /// Returns the place of a name in a directory listing. As on ext4, it is a seeded hash.
    fn rank(&self, name: &str) -> u64 {
        name.bytes().fold(0, |rank, byte| {
            Random::from_seeds([self.listing_seed.into(), rank, byte.into()]).next()
        })
    }

    /// Returns where to split `length` bytes, if at all. A quarter of the seeds split, so that most
    /// counterexamples have whole messages.
    fn split_point(&mut self, length: usize) -> Option<usize> {
        let splits = self.seed % 4 == 3 && length > 1 && self.decisions.below(3) == 0;
        splits.then(|| 1 + self.decisions.below(length - 1))
    }
}
