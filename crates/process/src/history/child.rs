//! One process of a node, as the harness sees it.

use std::io::{self, BufReader, PipeReader, PipeWriter, Write};
use std::sync::{Arc, Weak};

use super::{History, Step};
use crate::sys::{self, Control};
use crate::wire::{self, Entry, Reply};

/// The capacity that every pipe has. Sending more before reading replies could deadlock.
const PIPE_CAPACITY: usize = 4096;

/// Identifies a state that a process has saved, and that its copies can return to.
pub(super) struct Checkpoint;

/// The process exits when its pipes close.
pub(super) struct ChildProcess {
    requests: PipeWriter,
    replies: BufReader<PipeReader>,
    control: Control,
    checkpoint: Weak<Checkpoint>,
}

impl ChildProcess {
    fn new((requests, replies, control): (PipeWriter, PipeReader, Control)) -> ChildProcess {
        ChildProcess {
            requests,
            replies: BufReader::new(replies),
            control,
            checkpoint: Weak::new(),
        }
    }

    pub fn spawn(entry: Entry) -> Result<ChildProcess, String> {
        sys::spawn(entry).map(Self::new).map_err(|error| format!("cannot start a node: {error}"))
    }

    /// Returns an independent copy, if the process can make one.
    pub fn fork(&mut self) -> Option<ChildProcess> {
        let copy = self.control.fork(&mut self.requests).ok().map(Self::new);
        copy.map(|copy| ChildProcess { checkpoint: self.checkpoint.clone(), ..copy })
    }

    /// Saves the present state, if the process can.
    pub fn save_checkpoint(&mut self) -> Option<Arc<Checkpoint>> {
        let saved = self.control.save_checkpoint(&mut self.requests).then(|| Arc::new(Checkpoint));
        self.checkpoint = saved.as_ref().map_or_else(Weak::new, Arc::downgrade);
        saved
    }

    pub fn has_checkpoint(&self, checkpoint: &Arc<Checkpoint>) -> bool {
        self.checkpoint.as_ptr() == Arc::as_ptr(checkpoint)
    }

    /// Returns whether it has the checkpoint of a snapshot that still exists.
    pub fn is_reusable(&self) -> bool {
        self.checkpoint.strong_count() > 0
    }

    /// Returns the process at its checkpoint, if it can get there.
    pub fn rewind(mut self) -> Option<ChildProcess> {
        (self.is_reusable() && self.control.rewind(&mut self.requests)).then_some(self)
    }

    /// Lets a debugger attach, and returns the real id of the process.
    pub fn allow_debugger(&mut self) -> Result<u32, String> {
        self.control.allow_debugger(&mut self.requests).map_err(process_died)
    }

    /// Sends the request of `step`, and adds the reply to it.
    pub fn run(&mut self, mut step: Step) -> Result<(History, Reply), String> {
        self.requests.write_all(&step.request).map_err(process_died)?;
        self.read_reply(&mut step.reply)?;
        let reply = wire::decode(&step.reply);
        Ok((History(Arc::new(step)), reply))
    }

    fn read_reply(&mut self, frame: &mut Vec<u8>) -> Result<(), String> {
        if self.replies.buffer().is_empty() {
            self.control.await_reply(self.replies.get_ref());
        }
        wire::read_frame(&mut self.replies, frame).map_err(process_died)
    }

    /// Repeats the last step of each history, many for each context switch.
    pub fn replay(&mut self, mut steps: &[&History]) -> Result<(), String> {
        let mut bytes = Vec::new();
        while !steps.is_empty() {
            bytes.clear();
            let mut count = 0;
            while let Some(History(step)) = steps.get(count)
                && (count == 0 || bytes.len() + step.request.len() <= PIPE_CAPACITY)
            {
                bytes.extend(&step.request);
                count += 1;
            }
            self.requests.write_all(&bytes).map_err(process_died)?;
            for History(step) in &steps[..count] {
                self.read_reply(&mut bytes)?;
                step.confirm(&bytes)?;
            }
            steps = &steps[count..];
        }
        Ok(())
    }
}

fn process_died(error: io::Error) -> String {
    format!("the process of a node ended unexpectedly, perhaps for lack of memory: {error}")
}
