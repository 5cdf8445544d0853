//! Records what a trace depends on outside of the scenario: real files, and the processor.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::fs::File;
use std::hash::Hasher;
use std::io::Read;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

use serde::{Deserialize, Serialize};
use twox_hash::XxHash64;

use super::discovery::LIBRARY_CACHE;
use super::launch::Launch;
use super::registry;
use crate::{Process, Program, sys};

const CHUNK_SIZE: usize = 1 << 16;
/// The number of differences that a verdict names.
const MAX_NAMED: usize = 5;

/// The hashes for each path in a node. Commands with different folders can give a path several.
type Hashes = BTreeMap<String, BTreeSet<String>>;

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct RealFiles {
    processor: String,
    xxh64: Hashes,
    /// The commands with which the files were last found unchanged.
    #[serde(skip)]
    verified: Arc<Mutex<Vec<registry::Id>>>,
}

/// Something that has changed since [`Process::record_files`].
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Difference {
    /// The file with this path in a node has other contents.
    Changed(String),
    /// The file with this path in a node is gone, or is no longer listed as readable.
    Missing(String),
    /// Programs see another processor. Most behave the same on it, so this prevents no replay.
    Processor {
        /// The recorded processor.
        saved: String,
        /// That of this machine.
        current: String,
    },
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Difference::Changed(path) => write!(f, "{} has changed", path.escape_debug()),
            Difference::Missing(path) => write!(f, "{} is missing", path.escape_debug()),
            Difference::Processor { saved, current } => {
                write!(f, "the processor was {saved:?}, and is {current:?}")
            }
        }
    }
}

impl<P: Program> Process<P> {
    /// Stores the hashes of the real files that the program's executables have opened so far, and
    /// the processor. A counterexample does this for its own copy of the protocol.
    ///
    /// A check with recorded files is inconclusive if one of them differs.
    pub fn record_files(&mut self) -> &mut Self {
        if let Ok(launches @ [_, ..]) = self.launches().as_deref() {
            self.settings.real_files.0 = Some(RealFiles::record(launches));
        }
        self
    }

    /// Compares what `saved` has recorded with what the executables of this program would see.
    pub fn changes_since(&self, saved: &Process<P>) -> Vec<Difference> {
        let launches = self.launches().unwrap_or_default();
        saved.settings.real_files.0.iter().flat_map(|files| files.compare(&launches)).collect()
    }

    fn launches(&self) -> Result<Vec<Launch>, String> {
        let mut launches = registry::launches(&registry::executables(&self.program))?;
        if !self.settings.model.shows_surroundings() {
            for launch in &mut launches {
                launch.mounts.surroundings = Default::default();
                launch.environment.clone_from(&launch.earlier_environment);
            }
        }
        Ok(launches)
    }

    /// Returns the executables for a node, or why it must not start.
    pub(crate) fn verified_launches(&self) -> Result<Vec<Launch>, String> {
        let launches = self.launches()?;
        if let Some(files) = &self.settings.real_files.0 {
            files.verify(&launches)?;
        }
        Ok(launches)
    }

    pub(crate) fn has_executables(&self) -> bool {
        !registry::executables(&self.program).is_empty()
    }
}

impl RealFiles {
    fn record(launches: &[Launch]) -> RealFiles {
        let mut xxh64 = hash_all(launches, |launch| registry::reads(launch.id));
        // Installing any library changes it, and those that it led to have their own hashes.
        xxh64.remove(LIBRARY_CACHE);
        RealFiles { processor: sys::processor_name(), xxh64, verified: Arc::default() }
    }

    fn compare(&self, launches: &[Launch]) -> Vec<Difference> {
        let hashes = hash_all(launches, |_| self.xxh64.keys().cloned().collect());
        let files = self.xxh64.iter().filter_map(|(path, saved)| match hashes.get(path) {
            None => Some(Difference::Missing(path.clone())),
            Some(current) => (!saved.is_subset(current)).then(|| Difference::Changed(path.clone())),
        });
        let saved = self.processor.clone();
        let current = sys::processor_name();
        files
            .chain((saved != current).then_some(Difference::Processor { saved, current }))
            .collect()
    }

    fn verify(&self, launches: &[Launch]) -> Result<(), String> {
        let ids = Vec::from_iter(launches.iter().map(|launch| launch.id));
        let mut verified = self.verified.lock().unwrap_or_else(PoisonError::into_inner);
        let differences = if *verified == ids { Vec::new() } else { self.compare(launches) };
        if let [] | [Difference::Processor { .. }] = differences[..] {
            *verified = ids;
            return Ok(());
        }
        let mut named = Vec::from_iter(differences.iter().take(MAX_NAMED).map(ToString::to_string));
        if differences.len() > MAX_NAMED {
            named.push(format!("and {} more", differences.len() - MAX_NAMED));
        }
        Err(format!(
            "the counterexample was found with other files: {}; restore them, or find it again",
            named.join(", ")
        ))
    }
}

fn hash_all(launches: &[Launch], paths: impl Fn(&Launch) -> BTreeSet<String>) -> Hashes {
    let files = launches.iter().flat_map(|launch| {
        paths(launch).into_iter().filter_map(|path| Some((launch.mounts.real_path(&path)?, path)))
    });
    let mut hashes = Hashes::new();
    for (real, path) in BTreeSet::from_iter(files) {
        // A saved path is not trusted to stay within its folder.
        if !path.split('/').any(|name| name == "..")
            && let Some(hash) = hash_file(Path::new(&real))
        {
            hashes.entry(path).or_default().insert(format!("{hash:016x}"));
        }
    }
    hashes
}

/// Hashes a regular file whose path has no symbolic link.
fn hash_file(path: &Path) -> Option<u64> {
    if path.canonicalize().ok()? != path || !path.is_file() {
        return None;
    }
    let mut file = File::open(path).ok()?;
    let mut hasher = XxHash64::with_seed(0);
    let mut chunk = vec![0; CHUNK_SIZE];
    while let length @ 1.. = file.read(&mut chunk).ok()? {
        hasher.write(&chunk[..length]);
    }
    Some(hasher.finish())
}
