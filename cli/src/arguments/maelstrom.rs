//! The flags of `maelstrom`. Those that Maelstrom itself has belong to the library.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use splitbrain_maelstrom::{NodeOptions, Options};

use super::ResourceLimits;

#[derive(Clone, Debug, Args)]
pub(crate) struct Maelstrom {
    #[command(subcommand)]
    pub(crate) command: MaelstromCommand,
}

#[derive(Clone, Debug, Subcommand)]
pub(crate) enum MaelstromCommand {
    /// Run a workload against a node, and shrink the test if it fails
    Test {
        #[command(flatten)]
        options: Box<Options>,
        /// Save the history, the logs and the counterexample below DIR [default: store]
        #[arg(long, value_name = "DIR")]
        save: Option<PathBuf>,
        /// Save nothing
        #[arg(long, conflicts_with = "save")]
        no_save: bool,
        #[command(flatten)]
        resources: ResourceLimits,
    },
    /// Repeat a counterexample, with the same node or a fixed one
    Replay {
        /// The counterexample
        file: PathBuf,
        #[command(flatten)]
        node: NodeOptions,
        #[command(flatten)]
        resources: ResourceLimits,
    },
    /// Step through a counterexample in a browser
    Play {
        /// The counterexample
        file: PathBuf,
        #[command(flatten)]
        node: NodeOptions,
        /// The local port to listen on; 0 picks a free one
        #[arg(long, value_name = "N", default_value_t = 0)]
        port: u16,
        /// Print the address without opening a browser
        #[arg(long)]
        no_open: bool,
    },
    /// Maelstrom's web server, which is not needed
    #[command(hide = true)]
    Serve,
}
