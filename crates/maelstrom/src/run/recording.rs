//! Records the events of a run while the simulator executes it.

use std::ops::ControlFlow;

use splitbrain::NodeId;
use splitbrain::invariants::interrupt::abandon;
use splitbrain_process::executable::LogTail;

use crate::failure::Failure;
use crate::history::Operation;
use crate::json::excerpt;
use crate::message::Message;
use crate::protocol::Event;

/// The bytes that each line counts for in addition to its text.
const LINE_OVERHEAD: u64 = 100;
const MEBIBYTE: u64 = 1 << 20;

/// What happened in a run.
#[derive(Default)]
pub(crate) struct Journal {
    /// The messages and log lines.
    pub events: Vec<(NodeId, Event)>,
    pub history: Vec<Operation>,
    pub failure: Option<Failure>,
}

impl Journal {
    /// Returns the end of a node's log.
    pub(super) fn log_tail(&self, node: NodeId) -> LogTail {
        let mut tail = LogTail::default();
        for (_, event) in self.events.iter().filter(|(author, _)| *author == node) {
            if let Event::Log(at, line) = event {
                tail.push(*at, line);
            }
        }
        tail
    }
}

/// The event that has ended a run.
pub(super) enum Ending {
    /// The clients have finished, so the history is complete.
    Finished,
    /// The nodes were not initialized when the first request was due.
    SlowStart,
    /// `node` has reported a violation of the protocol.
    Failed { node: NodeId, failure: Failure },
}

/// A run in progress.
#[derive(Default)]
pub(super) struct Recording {
    pub journal: Journal,
    /// Stays `None` if a panic or the limit on steps ends the run.
    pub ending: Option<Ending>,
    /// The size of the messages and log lines, in bytes.
    output: u64,
}

impl Recording {
    /// Records an event, and breaks if the run must stop early. Abandons the test if the output
    /// continues beyond `max_output` MiB.
    pub fn record(&mut self, node: NodeId, event: &Event, max_output: u32) -> ControlFlow<()> {
        match event {
            Event::Sent(_, Message { body: text, .. }) | Event::Log(_, text) => {
                self.count_output(text, max_output);
                self.journal.events.push((node, event.clone()));
            }
            Event::Received(..) => self.journal.events.push((node, event.clone())),
            Event::Completed(operation) => self.journal.history.push(Operation::clone(operation)),
            Event::Failed(failure) => {
                self.ending = Some(Ending::Failed { node, failure: failure.clone() });
                return ControlFlow::Break(());
            }
            Event::SlowStart => {
                self.ending = Some(Ending::SlowStart);
                return ControlFlow::Break(());
            }
            // This is the progress goal, at which the simulator stops by itself.
            Event::Finished => self.ending = Some(Ending::Finished),
        }
        ControlFlow::Continue(())
    }

    fn count_output(&mut self, text: &str, limit: u32) {
        if self.output > u64::from(limit) * MEBIBYTE {
            abandon(format!(
                "the messages and logs of a run exceed {limit} MiB. Look for a message that \
                 is forwarded or answered forever, or raise --max-output. The last was {}",
                excerpt(text)
            ));
        }
        self.output += text.len() as u64 + LINE_OVERHEAD;
    }
}
