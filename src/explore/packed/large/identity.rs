//! Identifies the search that a checkpoint or a worker belongs to.
//!
//! Changed handlers and monitors are detected by calling them again, but a changed predicate would
//! have to be evaluated in every state. So the identity includes the executable, and which of its
//! functions the invariants, the goals and the state constraint are. A search with a predicate that
//! captures a value has no identity.

use std::fs::{File, TryLockError};
use std::io::{self, Read, Write};
use std::path::Path;

use crate::explore::Limits;
use crate::explore::packed::large::archive::{Unwritable, archives_in, open_or_create, verify};
use crate::explore::peers::{Peers, gather};
use crate::scenario::FunctionId;
use crate::scenario::capturing::Capture;
use crate::system::untyped::AnyScenario;
use crate::util::checksum::{checksum, this_build};
use crate::util::folder::{create_dir_synced, sync_dir};

/// The file that identifies the search whose checkpoints a folder holds.
const FILE: &str = "search.txt";

/// How much more than its own identity a search reads of that file.
const EXTRA_BYTES: u64 = 1 << 16;

/// A search's lock on its checkpoint folder.
pub(super) struct DirLock(File);

impl Drop for DirLock {
    /// Unlocks explicitly. Closing the file is not enough, because a child process that another
    /// thread is starting may have it open too.
    fn drop(&mut self) {
        let _ = self.0.unlock();
    }
}

/// Everything that the result of a search depends on, one item per line.
pub(super) struct Identity(String);

impl Identity {
    pub(super) fn new(
        scenario: &AnyScenario,
        limits: &Limits,
        reduce: bool,
    ) -> Result<Identity, String> {
        let functions = scenario.searched_functions();
        if let Some(capture) = Capture::find(&functions) {
            return Err(capture.refusal("checkpoints or several machines"));
        }
        let or_none = |value: Option<String>| value.unwrap_or_else(|| "none".to_string());
        let no_symmetry = limits.symmetry_from == Some(usize::MAX) || limits.states.is_some();
        let mut lines = vec![
            format!("version: {}", env!("CARGO_PKG_VERSION")),
            format!("scenario: {} {}", scenario.model, scenario.name),
            format!("bug: {}", or_none(scenario.bug.clone())),
        ];
        lines.extend(scenario.parameters.iter().map(|(name, value)| format!("--{name}: {value}")));
        lines.extend([
            format!("--depth: {}", or_none(scenario.depth.map(|depth| depth.to_string()))),
            format!("--only: {}", or_none(limits.only.clone())),
            format!("--all-invariants: {}", limits.all_invariants),
            format!("--reduce: {reduce}"),
            format!("--keep-obsolete: {}", limits.keep_obsolete),
            format!("--no-symmetry, --states or --coverage: {}", no_symmetry || limits.coverage),
            format!("--symmetric: {:?}", limits.symmetric),
            format!("build of the program: {}", this_build()?),
        ]);
        lines.extend(functions.iter().map(|(name, id)| format!("predicate of {name}: {id:?}")));
        lines.push(format!("settings of the scenario: {:016x}", settings_checksum(scenario)));
        Ok(Identity(lines.join("\n") + "\n"))
    }

    /// Describes the first line in which `other` differs.
    fn first_difference(&self, other: &[u8]) -> Option<String> {
        let other = String::from_utf8_lossy(other);
        let mut lines = self.0.lines().zip(other.lines().chain(std::iter::repeat("")));
        let (ours, theirs) = lines.find(|(ours, theirs)| ours != theirs)?;
        Some(format!("it has `{theirs}`, and this search has `{ours}`"))
    }

    /// Locks a folder for the checkpoints of this search. Refuses, and leaves unchanged,
    /// checkpoints that are damaged or belong to another search.
    pub(super) fn claim(&self, dir: &Path) -> Result<DirLock, String> {
        let write_error = |error: io::Error| Unwritable::error(dir, error).to_string();
        create_dir_synced(dir).map_err(write_error)?;
        let lock = DirLock(open_or_create(&dir.join(FILE)).map_err(write_error)?);
        let mut file = &lock.0;
        // Some network file systems have no locks.
        if let Err(TryLockError::WouldBlock) = file.try_lock() {
            return Err(format!("another search is using {}", dir.display()));
        }
        let mut theirs = Vec::new();
        // A longer file differs anyway.
        let length = self.0.len() as u64 + EXTRA_BYTES;
        file.take(length).read_to_end(&mut theirs).map_err(write_error)?;
        if !has_checkpoint(dir) && self.0.as_bytes().starts_with(&theirs) {
            let rest = &self.0.as_bytes()[theirs.len()..];
            file.write_all(rest).and_then(|()| file.sync_all()).map_err(write_error)?;
            sync_dir(dir).map_err(write_error)?;
        } else if let Some(difference) = self.first_difference(&theirs) {
            return Err(format!(
                "{} names another search: {difference}; use the same options and the same executable, \
                 or name another folder",
                dir.join(FILE).display()
            ));
        }
        verify(dir).map_err(|error| error.to_string())?;
        Ok(lock)
    }

    /// Checks that all workers run this search.
    pub(super) fn check_peers(&self, peers: &dyn Peers) -> Result<(), String> {
        let all = gather(peers, self.0.clone().into_bytes()).map_err(|error| error.to_string())?;
        for (worker, theirs) in all.iter().enumerate() {
            if let Some(difference) = self.first_difference(theirs) {
                return Err(format!(
                    "process {worker} runs a different search: {difference}; start the same program \
                     with the same options everywhere"
                ));
            }
        }
        Ok(())
    }
}

/// Returns whether a search has started to keep checkpoints in `dir`. See
/// [`Limits::checkpoint`].
pub fn has_checkpoint(dir: &Path) -> bool {
    !archives_in(dir).is_empty()
}

/// Returns the checksum of a scenario's `Debug` output, with ids in place of function addresses,
/// which differ between processes.
fn settings_checksum(scenario: &AnyScenario) -> u64 {
    let printed = format!("{scenario:?}");
    let parts = printed.split("0x");
    let parts = parts.map(|part| {
        let rest = part.trim_start_matches(|c: char| c.is_ascii_hexdigit());
        let number = usize::from_str_radix(&part[..part.len() - rest.len()], 16).ok();
        let function = number.map(FunctionId::at).filter(|id| id.is_in_executable());
        function.map_or_else(|| part.to_string(), |id| format!("{id:?}{rest}"))
    });
    checksum(parts.collect::<String>().as_bytes())
}

#[cfg(test)]
mod tests {
    use test_support::golden::pin;

    use super::*;

    #[test]
    fn lock_is_released_despite_an_inherited_handle() {
        let dir = tempfile::tempdir().expect("a folder");
        let claim = || Identity("a search\n".to_string()).claim(dir.path());
        let lock = claim().expect("nobody has it");
        pin(&claim().err().expect("it is in use"));
        let _inherited = lock.0.try_clone().expect("the same open file");
        drop(lock);
        assert_eq!(claim().err(), None);
    }
}
