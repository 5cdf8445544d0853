//! A node's log, which `splitbrain check-log` validates against the model.

use std::fs::{File, OpenOptions};
use std::io::{self, Error, Write};
use std::path::PathBuf;

use splitbrain::conformance::{Response, Stimulus};
use splitbrain::engine::Occurrence;
use splitbrain::internal::explicit::Explicit;
use splitbrain::serde::Serialize;
use splitbrain::{Effects, NodeId, Protocol, RawNode};

/// Formats a step, given its node, stimulus, clock and effects.
type FormatFn<P> =
    fn(NodeId, &Occurrence<P>, u64, &RawNode<P>, &Effects<P>, bool) -> io::Result<String>;

#[derive(Debug)]
pub(crate) struct Log<P: Protocol> {
    path: PathBuf,
    file: File,
    /// Whether the node had never run when the log was opened.
    is_new: bool,
    format: FormatFn<P>,
}

impl<P: Protocol> Log<P> {
    /// Opens the log for appending.
    pub(crate) fn open(path: PathBuf) -> io::Result<Log<P>>
    where
        P: Protocol<Message: Serialize, Timer: Serialize, Input: Serialize>,
    {
        let opened = OpenOptions::new().create(true).append(true).open(&path);
        let opened = opened.and_then(|file| Ok((file.metadata()?.len(), file)));
        let (len, file) = opened.map_err(|error| write_error(&path, &error))?;
        Ok(Log { path, file, is_new: len == 0, format: lines })
    }

    /// Writes all lines of a step at once, so that a killed process leaves no partial step.
    pub(crate) fn write(
        &mut self,
        me: NodeId,
        clock: u64,
        occurrence: &Occurrence<P>,
        node: &RawNode<P>,
        effects: &Effects<P>,
    ) -> io::Result<()> {
        let lines = (self.format)(me, occurrence, clock, node, effects, self.is_new)?;
        let appended = self.file.metadata().and_then(|before| {
            // A full disk leaves part of a line, which the next process would continue.
            let written = self.file.write_all(lines.as_bytes());
            written.inspect_err(|_| drop(self.file.set_len(before.len())))
        });
        appended.map_err(|error| write_error(&self.path, &error))
    }
}

fn write_error(path: &std::path::Path, error: &Error) -> Error {
    Error::new(error.kind(), format!("the log {} cannot be written: {error}", path.display()))
}

fn lines<P: Protocol<Message: Serialize, Timer: Serialize, Input: Serialize>>(
    me: NodeId,
    occurrence: &Occurrence<P>,
    clock: u64,
    node: &RawNode<P>,
    effects: &Effects<P>,
    is_new: bool,
) -> io::Result<String> {
    let stimulus = match occurrence {
        Occurrence::Message { from, message } => {
            Stimulus::Receive { from: *from, message: serde_json::to_value(message)? }
        }
        Occurrence::Timeout(timer) => Stimulus::Timeout(serde_json::to_value(timer)?),
        Occurrence::Input(input) => Stimulus::Input(exact_json(input)?),
        Occurrence::Tick => Stimulus::Tick,
        Occurrence::Crash => Stimulus::Crash,
        Occurrence::Restart => Stimulus::Restart,
        Occurrence::Wiped if is_new => Stimulus::Start,
        Occurrence::Wiped => Stimulus::Wipe,
    };
    Ok(Response::of(node, effects).to_log(me, &stimulus, node.has_read_clock().then_some(clock)))
}

/// Returns JSON from which `check-log` reads the same input. Plain JSON loses a `Some` around a
/// `null`.
fn exact_json(input: &impl Serialize) -> serde_json::Result<serde_json::Value> {
    let plain = serde_json::to_value(input)?;
    let explicit = serde_json::to_value(Explicit(input))?;
    let may_lose = explicit != plain && explicit.to_string().contains("[null]");
    Ok(if may_lose { serde_json::json!({ "$explicit": explicit }) } else { plain })
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_an_input_that_plain_json_loses_is_explicit() {
        let json = |input| super::exact_json(&input).expect("JSON").to_string();
        assert_eq!(
            [None, Some(Some(1)), Some(None)].map(json),
            ["null", "1", r#"{"$explicit":[null]}"#]
        );
    }
}
