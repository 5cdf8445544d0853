//! The files of a test: its case, history and logs.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use splitbrain::internal::input::FileKind;
use splitbrain::internal::text::shortened;
use splitbrain::internal::{escape_controls, read, write_whole};

use crate::case::Case;
use crate::message::Message;
use crate::options::Logging;
use crate::protocol::Event;
use crate::run::Run;
use crate::{Error, history};

const FORMAT: &str = "splitbrain-maelstrom-test";
const VERSION: u32 = 1;

/// The contents of files, by their relative paths.
pub(crate) type Files = BTreeMap<String, String>;

/// A saved case. It names no program, so a file cannot choose what is executed.
#[derive(Serialize, Deserialize)]
struct SavedCase<C> {
    format: String,
    version: u32,
    case: C,
}

pub(crate) fn to_json(case: &Case) -> String {
    let saved = SavedCase { format: FORMAT.to_string(), version: VERSION, case };
    serde_json::to_string_pretty(&saved).expect("maps have strings as keys") + "\n"
}

/// Returns whether `text` has the format that [`replay`](crate::replay) reads.
pub fn is_counterexample(text: &str) -> bool {
    serde_json::from_str::<SavedCase<IgnoredAny>>(text).is_ok_and(|saved| saved.format == FORMAT)
}

pub(crate) fn load(path: &Path) -> Result<Case, Error> {
    let invalid = |why: String| Error::InvalidFile { path: path.to_path_buf(), why };
    let saved: SavedCase<Case> = serde_json::from_str(&read(path, FileKind::Run)?)
        .map_err(|error| invalid(shortened(&error.to_string())))?;
    if saved.format != FORMAT || saved.version != VERSION {
        return Err(invalid(format!("expected version {VERSION} of the format `{FORMAT}`")));
    }
    saved.case.validate().map_err(invalid)?;
    Ok(saved.case)
}

/// Returns the history and the logs of a run, under Maelstrom's names.
pub(crate) fn files(run: &Run) -> Files {
    let mut logs = vec![String::new(); run.case.nodes.len()];
    for (node, event) in &run.journal.events {
        if let Event::Log(_, line) = event {
            logs[node.index()].extend([line, "\n"]);
        }
    }
    let paths = run.case.nodes.iter().map(|node| format!("node-logs/{node}.log"));
    let history = history::to_edn(&run.case, &run.journal.history, run.lasted);
    paths.zip(logs).chain([("history.edn".to_string(), history)]).collect()
}

/// Returns the lines that the `--log` flags ask for.
pub(crate) fn log(run: &Run, logging: Logging) -> String {
    let case = &run.case;
    let show = |at, verb, Message { src, dest, body }: &Message| {
        format!("{at} {verb} {} → {} {body}", case.name(*src), case.name(*dest))
    };
    let lines = run.journal.events.iter().filter_map(|(node, event)| match event {
        Event::Sent(at, message) if logging.log_net_send => Some(show(at, "send", message)),
        Event::Received(at, message) if logging.log_net_recv => Some(show(at, "recv", message)),
        Event::Log(at, line) if logging.log_stderr => {
            Some(format!("{at} {} {line}", case.nodes[node.index()]))
        }
        _ => None,
    });
    lines.map(|line| escape_controls(&line) + "\n").collect()
}

/// Writes the files to the first numbered folder in `parent` that does not exist.
pub(crate) fn write(parent: &Path, files: &Files) -> Result<PathBuf, Error> {
    let failed = |source| Error::Folder { path: parent.to_path_buf(), source };
    std::fs::create_dir_all(parent).map_err(failed)?;
    let mut number = 0_u64;
    let folder = loop {
        number += 1;
        let folder = parent.join(number.to_string());
        match std::fs::create_dir(&folder) {
            Ok(()) => break folder,
            Err(error) if error.kind() == std::io::ErrorKind::AlreadyExists => {}
            Err(error) => return Err(failed(error)),
        }
    };
    files.iter().try_for_each(|(name, text)| write_whole(&folder.join(name), text))?;
    Ok(folder)
}
