//! The flags that name the user's own programs.

use std::path::PathBuf;

use clap::Args;

/// The programs in which a counterexample is replayed. The file itself never chooses them.
#[derive(Args, Debug)]
pub(crate) struct ProgramFlags {
    /// The cluster file, for a counterexample of `run`
    #[arg(long, value_name = "FILE", hide = cfg!(not(feature = "programs")))]
    pub(crate) cluster: Option<PathBuf>,
    /// The node's executable, for a counterexample of `maelstrom`
    #[arg(long, value_name = "FILE", hide = cfg!(not(feature = "programs")), conflicts_with = "cluster")]
    pub(crate) bin: Option<PathBuf>,
}
