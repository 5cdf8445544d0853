//! Repeats a node's healthcheck until it succeeds. As with `docker exec`, it is a process beside the
//! node's own, with the same files and sockets, and with its own environment and output.

use libc::SIGKILL;

use super::processes::Process;
use super::signals::{SignalInfo, Target};
use super::threads::Registers;
use super::{Kernel, Result};
use crate::executable::Failure;
use crate::executable::launch::Launch;
use crate::supervision::PROBE_INTERVAL;
use crate::wire::Probe;

/// The number of bytes of an attempt's output that are kept.
const KEPT_OUTPUT: usize = 8 << 10;

/// Prepares the next thread to load the command of its process.
type NewThread = fn(&mut Kernel) -> Result<Registers>;

#[derive(Default)]
pub(crate) struct Healthcheck {
    pub command: Option<(Launch, NewThread)>,
    /// When it was requested.
    since: u64,
    timeout: u64,
    attempt: Option<Attempt>,
    /// The attempt that has ended in this step.
    pub(super) ended: Option<Probe>,
}

#[derive(Default)]
struct Attempt {
    /// Its first process.
    id: usize,
    has_timed_out: bool,
    output: Vec<u8>,
    /// What it has written to the file for events, and has yet to be decoded.
    events: Vec<u8>,
}

impl Healthcheck {
    pub(super) fn new(timeout: u64) -> Healthcheck {
        Healthcheck { timeout, ..Healthcheck::default() }
    }

    pub(super) fn print(&mut self, bytes: &[u8]) {
        if let Some(Attempt { output, .. }) = &mut self.attempt {
            output.extend(bytes);
            output.drain(..output.len().saturating_sub(KEPT_OUTPUT));
        }
    }
}

impl Kernel {
    pub fn check_health(&mut self) {
        if self.threads.next_probe.is_none() {
            self.healthcheck.since = self.now;
            self.schedule_probe();
        }
    }

    /// Decodes only whole lines, because the node's own processes write to the same file.
    pub(super) fn write_probe_events(&mut self, bytes: &[u8]) {
        let Some(Attempt { events, .. }) = &mut self.healthcheck.attempt else { return };
        events.extend(bytes);
        if self.model.keeps_events_of_probes() && events.ends_with(b"\n") {
            let lines = std::mem::take(events);
            self.decode_events(&lines);
        }
    }

    fn schedule_probe(&mut self) {
        let pause = PROBE_INTERVAL.as_micros().max((self.now - self.healthcheck.since) / 4);
        self.threads.next_probe = Some(self.now + pause);
    }

    /// Starts an attempt that is due, or kills one whose time is up.
    pub(super) fn advance_healthcheck(&mut self) {
        if self.threads.next_probe.take_if(|due| *due <= self.now).is_none() {
            return;
        }
        if let Some(attempt) = &mut self.healthcheck.attempt {
            attempt.has_timed_out = true;
            return self.kill_healthcheck();
        }
        let Some((launch, new_thread)) = &self.healthcheck.command else { return };
        let directory = launch.directory.clone();
        let registers = new_thread(self).expect("there is real memory for a stack");
        let id = self.threads.spawn_first(registers);
        let process = Process {
            session: id,
            space: self.processes.new_space(),
            started: self.now,
            directory,
            is_healthcheck: true,
            ..Process::new(id)
        };
        self.processes.all.push(process);
        self.table.open_standard_streams(id);
        self.healthcheck.attempt = Some(Attempt { id, ..Attempt::default() });
        self.threads.next_probe = Some(self.now + self.healthcheck.timeout);
    }

    fn kill_healthcheck(&mut self) {
        let processes = self.processes.all.iter().filter(|process| process.is_healthcheck);
        for id in Vec::from_iter(processes.map(|process| process.id)) {
            self.send_signal(Target::Process(id), SignalInfo::from_kernel(SIGKILL));
        }
    }

    /// Ends the attempt, if the process `id` that has exited was its first.
    pub(super) fn end_probe(&mut self, id: usize, failure: Option<Failure>) {
        let Some(attempt) = self.healthcheck.attempt.take_if(|it| it.id == id) else { return };
        self.kill_healthcheck();
        if failure.is_some() {
            self.schedule_probe();
        } else {
            self.threads.next_probe = None;
        }
        if failure.is_none() || self.model.keeps_events_of_probes() {
            self.decode_events(&attempt.events);
        }
        let output = String::from_utf8_lossy(&attempt.output).into();
        self.healthcheck.ended =
            Some(Probe { failure, has_timed_out: attempt.has_timed_out, output });
    }
}
