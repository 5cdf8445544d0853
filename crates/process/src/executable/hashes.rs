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

/// Something that has changed since [`Process::record_files`](crate::Process::record_files).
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

impl RealFiles {
    pub fn record(launches: &[Launch], processor: String) -> RealFiles {
        let mut xxh64 = hash_all(launches, |launch| registry::reads(launch.id));
        // Installing any library changes it, and those that it led to have their own hashes.
        xxh64.remove(LIBRARY_CACHE);
        RealFiles { processor, xxh64, verified: Arc::default() }
    }

    /// `current` is the name of this processor.
    pub fn compare(&self, launches: &[Launch], current: String) -> Vec<Difference> {
        let hashes = hash_all(launches, |_| self.xxh64.keys().cloned().collect());
        let files = self.xxh64.iter().filter_map(|(path, saved)| match hashes.get(path) {
            None => Some(Difference::Missing(path.clone())),
            Some(current) => (!saved.is_subset(current)).then(|| Difference::Changed(path.clone())),
        });
        let saved = self.processor.clone();
        files
            .chain((saved != current).then_some(Difference::Processor { saved, current }))
            .collect()
    }

    pub fn verify(&self, launches: &[Launch], processor: fn() -> String) -> Result<(), String> {
        let ids = Vec::from_iter(launches.iter().map(|launch| launch.id));
        let mut verified = self.verified.lock().unwrap_or_else(PoisonError::into_inner);
        let differences =
            if *verified == ids { Vec::new() } else { self.compare(launches, processor()) };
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
