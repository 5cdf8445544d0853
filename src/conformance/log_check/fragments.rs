//! Lines that a crash has cut off. The next record may follow without a line break.
//!
//! A node logs before it acts, so such a line has had no effect. That holds only if the node did
//! crash there, which its next line must show.

use serde_json::Value as Json;

use super::line::{LineReader, LogLine};
use super::log_records::LogRecord;
use crate::protocol::NodeId;

/// The number of places, from the end of a line, at which another record is looked for.
const MAX_SPLITS: usize = 1_024;
const NODE_KEY: &str = r#""node":"#;

/// Returns whether `text` is the start of a JSON value.
pub(super) fn is_truncated(text: &str) -> bool {
    let ends_early = |text: &str| text.parse::<Json>().is_err_and(|error| error.is_eof());
    // A number that ends in its sign or its point is invalid.
    ends_early(text) || ends_early(&format!("{text}0"))
}

/// Splits a record that lacks its end, or only its line break, from a whole one that follows it.
pub(super) fn split<'a>(record: &LogRecord<'a>, reader: &LineReader) -> Option<[LogRecord<'a>; 2]> {
    let text = record.text;
    let is_whole = |text: &str| text.parse::<Json>().is_ok();
    let mut starts = text.rmatch_indices('{').map(|(at, _)| at).take(MAX_SPLITS);
    let (first, second) = text.split_at(starts.find(|at| is_whole(&text[*at..]))?);
    if !first.starts_with('{') || !is_truncated(first) && !is_whole(first) {
        return None;
    }

    // Where a value is due, the second part may be that value.
    if is_truncated(text) {
        let line = reader.read(second).ok()?.ok()?;
        if first.ends_with(r#""fields":"#) && !line.is_restart() {
            return None;
        }
    }
    let offset = record.offset + first.len() as u64;
    Some([
        LogRecord { text: first, time: record.time.clone(), is_unterminated: false, ..*record },
        LogRecord { text: second, time: record.time.clone(), offset, ..*record },
    ])
}

/// Returns whether `second`, the end of `record`, may be a value in it rather than another record.
pub(super) fn is_ambiguous(
    record: &LogRecord<'_>,
    second: &LogRecord<'_>,
    reader: &LineReader,
) -> bool {
    is_truncated(record.text)
        && !matches!(reader.read(second.text), Ok(Ok(line)) if line.is_restart())
}

/// The fragments of one file that no crash explains yet.
#[derive(Default)]
pub(super) struct Fragments(Vec<Fragment>);

struct Fragment {
    line: u32,
    /// The nodes that may have written it, and have written nothing since.
    writers: Vec<NodeId>,
}

impl Fragments {
    /// Adds a fragment. If it names no node, it is from one of those that have `started`.
    pub(super) fn add(
        &mut self,
        record: &LogRecord<'_>,
        reader: &LineReader,
        started: Vec<NodeId>,
    ) {
        let writers = match named_node(record.text, reader) {
            Some(node) => vec![node],
            None if started.is_empty() => (0..reader.nodes).map(NodeId::at).collect(),
            None => started,
        };
        self.0.push(Fragment { line: record.line, writers });
    }

    /// Takes the next line of the file `name` into account.
    pub(super) fn explain(&mut self, line: &LogLine, name: &str) -> Result<(), String> {
        if line.is_lifecycle() {
            self.0.retain(|fragment| !fragment.writers.contains(&line.node));
        }
        for fragment in &mut self.0 {
            fragment.writers.retain(|node| *node != line.node);
            if fragment.writers.is_empty() {
                return Err(unexplained(name, fragment.line));
            }
        }
        Ok(())
    }

    /// Fails if a fragment remains at the end of the file `name`.
    pub(super) fn finish(&self, name: &str) -> Result<(), String> {
        self.0.first().map_or(Ok(()), |fragment| Err(unexplained(name, fragment.line)))
    }
}

/// Returns the node that a fragment names, if that name is complete and the only one.
fn named_node(text: &str, reader: &LineReader) -> Option<NodeId> {
    let (_, rest) = text.split_once(NODE_KEY).filter(|(_, rest)| !rest.contains(NODE_KEY))?;
    let name = match rest.split_once([',', '}']) {
        Some((name, _)) => name.parse().ok()?,
        // A number at the end may lack digits.
        None => rest.parse().ok().filter(Json::is_string)?,
    };
    reader.node(&name).ok()
}

fn unexplained(name: &str, number: u32) -> String {
    format!(
        "{name}, line {number}: it is cut off, and no restart of its node follows; write each object \
         whole on one line, or remove the incomplete one"
    )
}
