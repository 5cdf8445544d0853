//! The commands that this process has resolved, which are the only ones that nodes can run.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};

use serde::Serialize;
use splitbrain::data;

use super::launch::Launch;
use super::{Executable, discovery};

pub(crate) type Id = usize;

/// What the nodes of a command have looked for on the real machine.
#[data(Saved)]
#[derive(Default)]
pub(crate) struct Lookups {
    /// The files that they have opened, by their paths in a node.
    pub files: BTreeSet<String>,
    /// The names that they have not found in `/usr/bin`.
    pub missing_programs: BTreeSet<String>,
}

struct Resolved {
    launch: Launch,
    lookups: Lookups,
}

thread_local! {
    /// Collects executables while [`executables`] serializes a program.
    static FOUND: RefCell<Option<Vec<Executable>>> = const { RefCell::new(None) };
}

fn registry() -> MutexGuard<'static, Vec<Resolved>> {
    static REGISTRY: Mutex<Vec<Resolved>> = Mutex::new(Vec::new());
    REGISTRY.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(super) fn register(launch: Launch) -> Id {
    let mut registry = registry();
    let id = registry.len();
    registry.push(Resolved { launch: Launch { id, ..launch }, lookups: Lookups::default() });
    id
}

pub(crate) fn note_reads(id: Id, new: Lookups) {
    let lookups = &mut registry()[id].lookups;
    lookups.files.extend(new.files);
    lookups.missing_programs.extend(new.missing_programs);
}

pub(super) fn reads(id: Id) -> BTreeSet<String> {
    registry()[id].lookups.files.clone()
}

pub(super) fn missed_programs(id: Id) -> Vec<PathBuf> {
    let Resolved { launch, lookups } = &registry()[id];
    let names = lookups.missing_programs.iter();
    names.filter_map(|name| discovery::only_in_callers_path(launch, name)).collect()
}

pub(super) fn note_serialized(executable: &Executable) {
    FOUND.with_borrow_mut(|found| {
        if let Some(found) = found {
            found.push(executable.clone());
        }
    });
}

/// Returns the executables among the fields of a program.
pub(crate) fn executables(program: &impl Serialize) -> Vec<Executable> {
    FOUND.set(Some(Vec::new()));
    // The start of a node reports a program that cannot be serialized.
    let _ = serde_json::to_writer(std::io::sink(), program);
    FOUND.take().unwrap_or_default()
}

/// Returns how to run each executable. A deserialized one takes the latest equal command.
pub(crate) fn launches(executables: &[Executable]) -> Result<Vec<Launch>, String> {
    let mut launches: Vec<Launch> = Vec::new();
    for Executable { line, id } in executables {
        let registry = registry();
        let latest = || registry.iter().rposition(|resolved| resolved.launch.line == *line);
        let Some(id) = id.0.or_else(latest) else {
            return Err(format!(
                "the saved command {:?} with the arguments {:?} equals none that the test \
                 declares, and a file cannot choose what is executed",
                line.program, line.args
            ));
        };
        let launch = &registry[id].launch;
        match launches.iter().find(|other| other.line == *line) {
            None => launches.push(launch.clone()),
            Some(other) if other.mounts == launch.mounts => {}
            Some(_) => {
                return Err(format!(
                    "two commands for `{}` differ only in their folders; give one of them another \
                     argument or environment variable",
                    line.program
                ));
            }
        }
    }
    Ok(launches)
}
