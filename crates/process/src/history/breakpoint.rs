//! Runs the steps of one node in a process that a debugger can attach to.

use std::cell::RefCell;

use splitbrain::NodeId;

use super::child::ChildProcess;
use super::snapshots::Snapshots;
use super::{History, Step};
use crate::wire::Reply;

pub(super) struct Breakpoint {
    node: NodeId,
    /// The number of requests that the node has got.
    requests: usize,
    /// The number of requests after which it stops.
    stop_after: usize,
    on_stop: Option<Box<dyn FnOnce(u32)>>,
    process: Option<(History, ChildProcess)>,
}

thread_local! {
    pub(super) static BREAKPOINT: RefCell<Option<Breakpoint>> = const { RefCell::new(None) };
}

/// Runs `replay`, and calls `on_stop` with the real id of `node`'s process when it is about to get
/// another request after the first `stop_after`. Returns the number of all its requests.
pub(crate) fn with_breakpoint(
    node: NodeId,
    stop_after: usize,
    on_stop: Box<dyn FnOnce(u32)>,
    replay: impl FnOnce(),
) -> usize {
    /// Removes the breakpoint, also if the replay unwinds.
    struct Guard;
    impl Drop for Guard {
        fn drop(&mut self) {
            BREAKPOINT.take();
        }
    }
    let _guard = Guard;
    let on_stop = Some(on_stop);
    BREAKPOINT.set(Some(Breakpoint { node, requests: 0, stop_after, on_stop, process: None }));
    replay();
    BREAKPOINT.take().map_or(0, |breakpoint| breakpoint.requests)
}

impl Breakpoint {
    /// Counts a request, and returns whether it is for the process that is debugged.
    pub fn intercepts(&mut self, node: NodeId) -> bool {
        self.requests += usize::from(node == self.node);
        node == self.node && self.requests > self.stop_after
    }

    pub fn run(&mut self, step: Step) -> Result<(History, Reply), String> {
        let mut process = match self.process.take() {
            Some((history, process)) if step.parent.as_ref() == Some(&history) => process,
            _ => Snapshots::default().restore(step.entry, step.parent.as_ref(), &mut |_| None)?,
        };
        if let Some(on_stop) = self.on_stop.take() {
            on_stop(process.allow_debugger()?);
        }
        let (history, reply) = process.run(step)?;
        self.process = Some((history.clone(), process));
        Ok((history, reply))
    }
}
