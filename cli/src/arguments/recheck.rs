//! The flags of `replay` that say how hard to look for a violation that a file no longer shows.

use clap::Args;

use super::ResourceLimits;

#[derive(Args, Debug, Default)]
pub(crate) struct RecheckFlags {
    /// If a file no longer shows its violation, search up to N states for it [default: 1000000]
    #[arg(long, value_name = "N")]
    pub(crate) states: Option<usize>,
    /// Then sample N runs [default: 20 times the runs that found it, at least 1000]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) runs: Option<u64>,
    /// Count the violation as fixed if the search is incomplete and no sampled run shows it
    #[arg(long)]
    pub(crate) accept_sample: bool,
    #[command(flatten)]
    pub(crate) resources: ResourceLimits,
}
