//! The flags for searches that exceed one session, the memory or one machine.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{ArgGroup, Args};

use crate::values;

/// The flags of searches that do not store exact keys.
const WITHOUT_KEYS: [&str; 2] = ["fingerprint", "web"];

#[derive(Args, Debug)]
#[command(next_help_heading = "Large searches")]
#[command(group(ArgGroup::new("kept").args(["checkpoint", "resume"]).conflicts_with_all(WITHOUT_KEYS)))]
pub(crate) struct LargeSearchFlags {
    /// Write checkpoints to DIR, and resume from one if it is there
    #[arg(long, value_name = "DIR")]
    pub(crate) checkpoint: Option<PathBuf>,
    /// Resume from the checkpoint in DIR, and write later ones there
    #[arg(long, value_name = "DIR")]
    pub(crate) resume: Option<PathBuf>,
    /// Write a checkpoint at least this often
    #[arg(long, value_name = "SPAN", default_value = "5m", value_parser = values::duration, requires = "kept")]
    pub(crate) checkpoint_every: Duration,
    /// Move states to DIR when --memory is reached [default: $TMPDIR, or /var/tmp]
    #[arg(long, value_name = "DIR", conflicts_with = "kept", conflicts_with_all = WITHOUT_KEYS)]
    pub(crate) spill: Option<PathBuf>,
    /// Stop when --memory is reached, instead of moving states to disk
    #[arg(long, conflicts_with_all = ["spill", "hosts"])]
    pub(crate) no_spill: bool,
    /// Distribute the search over the processes in FILE, one host:port per line
    #[arg(long, value_name = "FILE", requires = "process", conflicts_with_all = WITHOUT_KEYS)]
    pub(crate) hosts: Option<PathBuf>,
    /// This process's index in --hosts, from 0; process 0 prints the report
    #[arg(long, value_name = "I", requires = "hosts")]
    pub(crate) process: Option<usize>,
}

impl LargeSearchFlags {
    /// Returns whether this is the only process, or process 0.
    pub(crate) fn is_leader(&self) -> bool {
        self.process.is_none_or(|process| process == 0)
    }

    /// Returns the directory in which this process writes checkpoints.
    pub(crate) fn checkpoint_dir(&self) -> Option<PathBuf> {
        self.checkpoint.clone().or_else(|| self.resume.clone()).filter(|_| self.is_leader())
    }

    /// Returns the directory for states that do not fit in memory.
    pub(crate) fn spill_dir(&self) -> Option<PathBuf> {
        // `/tmp` is often backed by memory.
        let default_dir = || match Path::new("/var/tmp") {
            disk if std::env::var_os("TMPDIR").is_none() && disk.is_dir() => disk.to_path_buf(),
            _ => std::env::temp_dir(),
        };
        (!self.no_spill).then(|| {
            self.spill.clone().or_else(|| self.checkpoint_dir()).unwrap_or_else(default_dir)
        })
    }
}
