//! Records what a guest is [refused](crate::refusal), and what it does afterwards.

use libc::{AT_FDCWD, AT_SYMLINK_NOFOLLOW, S_IFREG};

use super::Kernel;
use crate::executable::launch::is_kernel_path;
use crate::refusal::{Refusal, Refused, Runtime};
use crate::wire::Effect;

/// The number of refusals that are remembered. Paths are forgotten first.
const MAX_RECORDS: usize = 256;
/// How long earlier models remember a path, in microseconds.
const RECENT_MICROS: u64 = 1_000_000;

#[derive(Clone, Copy, Default)]
struct Counters {
    calls: u64,
    inputs: u64,
    messages: u64,
    lookups: u64,
}

struct Record {
    what: Refused,
    runtime: Runtime,
    time: u64,
    counters: Counters,
}

#[derive(Default)]
pub(crate) struct Refusals {
    /// The latest is last.
    records: Vec<Record>,
    counters: Counters,
    /// Whether a handler is reporting a crash, which nothing that it does can have caused.
    is_crashing: bool,
    /// The refusals that a message has followed in this step.
    pub(super) survived: Vec<Refused>,
}

impl Refusals {
    pub fn count_call(&mut self) {
        self.counters.calls += u64::from(!self.is_crashing);
    }

    /// Notes that the program has read something that could make it fail.
    pub(super) fn note_input(&mut self) {
        self.counters.inputs += 1;
    }

    /// Notes that it has read from a peer or from stdin.
    pub(super) fn note_message(&mut self) {
        let new = self
            .records
            .iter()
            .rev()
            .take_while(|record| record.counters.messages == self.counters.messages);
        // Later paths are mostly the program's own files, of which there can be any number.
        let new = new.filter(|record| {
            record.counters.messages == 0 || !matches!(record.what, Refused::Path(_))
        });
        self.survived.extend(new.map(|record| record.what.clone()));
        self.counters.messages += 1;
        self.is_crashing = false;
        self.note_input();
    }

    pub(super) fn note_name_lookup(&mut self) {
        self.counters.lookups += 1;
    }
}

impl Kernel {
    fn runtime(&mut self) -> Runtime {
        let process = self.process();
        match process.program.rsplit('/').next() {
            _ if process.is_go => Runtime::Go,
            Some("java") => Runtime::Jvm,
            Some("node" | "nodejs") => Runtime::Node,
            _ => Runtime::Other,
        }
    }

    pub(super) fn note_crash_signal(&mut self) {
        // The other runtimes handle faults as a matter of course.
        self.refusals.is_crashing |= self.runtime() == Runtime::Other;
    }

    pub fn note_refusal(&mut self, what: Refused) {
        // What a healthcheck is refused does not explain a failure of the node.
        if self.process().is_healthcheck {
            return;
        }
        let runtime = self.runtime();
        let Refusals { records, counters, is_crashing: false, .. } = &mut self.refusals else {
            return;
        };
        records.retain(|record| record.what != what);
        if records.len() == MAX_RECORDS {
            let path = records.iter().position(|record| matches!(record.what, Refused::Path(_)));
            records.remove(path.unwrap_or(0));
        }
        records.push(Record { what, runtime, time: self.now, counters: *counters });
    }

    pub(super) fn is_starting(&self) -> bool {
        self.restarts == 0 && self.refusals.counters.messages == 0
    }

    /// Returns whether a refused path exists now. A real file that was sought beside the folder
    /// does not count, although it may be visible at its real path.
    fn has_appeared(&mut self, path: &str) -> bool {
        self.status((AT_FDCWD, path), AT_SYMLINK_NOFOLLOW)
            .is_ok_and(|status| status.kind != S_IFREG || !self.guest().overlay.is_listed(path))
    }

    /// Returns the refusals, except for paths that the program has created since.
    pub(super) fn take_refusals(&mut self) -> Vec<Refusal> {
        let mut records = std::mem::take(&mut self.refusals.records);
        records.retain(|record| {
            let Refused::Path(path) = &record.what else { return self.model.records_refusals() };
            let is_recent = self.now - record.time <= RECENT_MICROS && !is_kernel_path(path);
            let names_it =
                |effect: &Effect| matches!(effect, Effect::Log(line) if line.contains(path));
            (self.model.records_refusals() || is_recent || self.effects.iter().any(names_it))
                && !self.has_appeared(path)
        });
        let Counters { calls, inputs, lookups, .. } = self.refusals.counters;
        let refusals =
            records.into_iter().map(|Record { what, runtime, time, counters }| Refusal {
                what,
                runtime,
                calls_since: calls - counters.calls,
                micros_since: self.now - time,
                has_read_since: inputs > counters.inputs,
                has_resolved_since: lookups > counters.lookups,
            });
        refusals.collect()
    }
}
