//! The start and the end of a guest, which is an executable in a node, and its standard streams.

use std::collections::VecDeque;
use std::io::Read;

use libc::*;

use super::descriptors::{Id, Object};
use super::fs::overlay::Overlay;
use super::threads::PID;
use super::{Kernel, Result, errno};
use crate::executable::launch::Launch;
use crate::executable::streams::Converters;
use crate::executable::{Failure, registry};
use crate::wire::{Effect, ExitReason, GuestExit};

const MAX_LINE_MEBIBYTES: usize = 16;
const KEPT_LOG_LINES: usize = 32;
/// More than the number of nodes, so that each start of each node has another pid.
const PIDS_PER_RESTART: usize = 256;

pub(crate) struct Guest {
    /// Its command, and that of its healthcheck.
    ids: Vec<registry::Id>,
    pub(super) converters: Converters,
    pub(super) overlay: Overlay,
    pub(super) stdin: VecDeque<u8>,
    /// The unfinished line of stdout.
    stdout: Vec<u8>,
    /// The last lines that earlier steps have logged.
    log: VecDeque<String>,
    /// Why the guest cannot go on, if its streams have been misused.
    pub(super) stream_error: Option<String>,
}

impl Kernel {
    pub fn has_guest(&self) -> bool {
        self.guest.is_some()
    }

    pub(super) fn guest(&mut self) -> &mut Guest {
        self.guest.as_mut().expect("the node runs an executable")
    }

    /// Ends the other threads of the linked program, and closes all but its standard streams.
    pub fn start_guest(&mut self, launch: &Launch, converters: Converters) {
        self.end_other_threads();
        for fd in self.open_descriptors().into_iter().filter(|fd| *fd > STDERR_FILENO) {
            let _ = self.close(fd);
        }
        for (is_connected, fd, object, mode) in [
            (converters.stdin.is_some(), STDIN_FILENO, Object::Stdin, O_RDONLY),
            (converters.stdout.is_some(), STDOUT_FILENO, Object::Stdout, O_WRONLY),
        ] {
            if is_connected {
                let _ = self.close(fd);
                self.table.open(object, mode);
            }
        }
        let pid = PID + self.me.index() + PIDS_PER_RESTART * self.restarts as usize;
        self.threads.renumber(pid);
        self.table.owner = pid;
        self.processes.all[0].id = pid;
        self.processes.all[0].group = pid;
        self.process().started = self.now;
        self.process().directory.clone_from(&launch.directory);
        let healthcheck = self.healthcheck.command.iter().map(|(launch, _)| launch.id);
        self.guest = Some(Box::new(Guest {
            ids: healthcheck.chain([launch.id]).collect(),
            converters,
            overlay: Overlay::new(launch, self.generated_files(), self.model),
            stdin: VecDeque::new(),
            stdout: Vec::new(),
            log: VecDeque::new(),
            stream_error: None,
        }));
        if self.model.has_volatile_files() {
            self.mount_volatile();
        }
        std::mem::take(&mut self.inputs).iter().for_each(|input| self.feed_stdin(input));
    }

    pub(super) fn feed_stdin(&mut self, input: &[u8]) {
        let guest = self.guest();
        let Some(encode) = &mut guest.converters.stdin else {
            guest.stream_error = Some("an input, but no `Streams::stdin` to receive it".into());
            return;
        };
        guest.stdin.extend(encode(input));
        let stdin = self.table.descriptions.iter().position(|description| {
            description.as_ref().is_some_and(|open| matches!(open.object, Object::Stdin))
        });
        if let Some(id) = stdin {
            self.wake(id, EPOLLIN);
        }
    }

    pub(super) fn read_stdin(&mut self, id: Id, buffer: &mut [u8]) -> Result {
        match self.guest().stdin.read(buffer) {
            Ok(length) if length > 0 || buffer.is_empty() => {
                self.refusals.note_message();
                Ok(length)
            }
            _ => self.or_block(id, (true, None), errno(EAGAIN)),
        }
    }

    pub(super) fn write_stdout(&mut self, bytes: &[u8]) {
        for part in bytes.split_inclusive(|byte| *byte == b'\n') {
            let text = part.strip_suffix(b"\n").unwrap_or(part);
            let guest = self.guest();
            if guest.stdout.len() + text.len() > MAX_LINE_MEBIBYTES << 20 {
                guest.stream_error =
                    Some(format!("a line of more than {MAX_LINE_MEBIBYTES} MiB on stdout"));
                return;
            }
            guest.stdout.extend(text);
            if text.len() < part.len() {
                self.finish_stdout_line();
            }
            if self.exceeded_limit().is_some() {
                return;
            }
        }
    }

    fn finish_stdout_line(&mut self) {
        let guest = self.guest();
        let line = std::mem::take(&mut guest.stdout);
        match guest.converters.stdout.as_mut().and_then(|decode| decode(&line)) {
            Some(event) => self.report(Effect::Event(event)),
            None => {
                self.output_bytes += line.len();
                self.report(Effect::Log(String::from_utf8_lossy(&line).trim_end().into()));
            }
        }
    }

    pub(super) fn event_file(&self) -> Option<&'static str> {
        Some(self.guest.as_ref()?.converters.file.as_ref()?.path)
    }

    /// Returns the result of `FIONREAD`.
    pub fn unread(&mut self, fd: i32) -> Result {
        match &self.table.get(self.table.id(fd)?).object {
            Object::Socket(socket) if socket.is_listening() && self.model.checks_arguments() => {
                errno(EINVAL)
            }
            Object::Socket(socket) => Ok(socket.unread()),
            Object::Pipe(inode) => Ok(self.table.pipes.unread(*inode)),
            Object::Inotify(inotify) => Ok(inotify.unread()),
            Object::Stdin => Ok(self.guest().stdin.len()),
            Object::File(_) | Object::Lower(_) => {
                let size = self.status((fd, ""), AT_EMPTY_PATH)?.size;
                Ok(size.saturating_sub(self.seek(fd, 0, SEEK_CUR)?))
            }
            _ => errno(ENOTTY),
        }
    }

    /// Reports the last output of the first process, and returns why the node ends.
    pub fn end_guest(&mut self, failure: Option<Failure>) -> ExitReason {
        if !self.guest().stdout.is_empty() {
            self.finish_stdout_line();
        }
        self.finish_log_line();
        if failure.is_none()
            && self.model.reports_success()
            && let Some(event) = self.guest().converters.success.take()
        {
            self.report(Effect::Event(event));
        }
        let Some(failure) = failure.filter(|failure| !self.is_shutdown(*failure)) else {
            let has_others = self.processes.all[1..].iter().any(|it| !it.is_healthcheck);
            let is_daemon = has_others && !self.processes.was_terminated;
            return if is_daemon {
                ExitReason::Guest(GuestExit::Daemon)
            } else {
                ExitReason::Exited
            };
        };
        let convert = self.guest().converters.failure.take();
        let is_event = convert.is_some();
        if let Some(convert) = convert {
            self.report(Effect::Event(convert(failure)));
        }
        ExitReason::Guest(GuestExit::Failed {
            failure,
            is_event,
            refusals: self.take_refusals(),
            is_starting: self.is_starting(),
            earlier_log: std::mem::take(&mut self.guest().log).into(),
        })
    }
}

impl Guest {
    /// Completes the reason for an exit, and returns what the step has looked for.
    pub(super) fn finish_step(
        &mut self,
        effects: &[Effect],
        end: &mut Option<ExitReason>,
    ) -> Option<(Vec<registry::Id>, registry::Lookups)> {
        if let Some(error) = self.stream_error.take() {
            *end = Some(ExitReason::Guest(GuestExit::Stream(error)));
        } else if let Some(ExitReason::Unsupported { what, .. }) = end {
            *end = Some(ExitReason::Guest(GuestExit::Unsupported(vec![std::mem::take(what)])));
        }
        self.log.extend(effects.iter().filter_map(Effect::log_line).map(String::from));
        self.log.drain(..self.log.len().saturating_sub(KEPT_LOG_LINES));
        let reads = self.overlay.finish_step();
        (reads != registry::Lookups::default()).then(|| (self.ids.clone(), reads))
    }
}
