//! The flags of `replay` that say how hard to look for a violation that a file no longer shows.

use clap::Args;

use super::ResourceLimits;

#[derive(Args, Debug, Default)]
pub(crate) struct RecheckFlags {
    /// If a file's steps no longer violate its invariant, the default check looks for other steps
    /// that do. Continue its search up to N states; a lower N also lowers its budget [default: 1000000]
    #[arg(long, value_name = "N")]
    pub(crate) states: Option<usize>,
    /// Simulate N runs after that check; a lower N also lowers its budget [default: none, or 20 times
    /// as many as a simulation took to find the violation]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) runs: Option<u64>,
    /// Count the violation as fixed if that check lacks only a proof
    #[arg(long)]
    pub(crate) accept_sample: bool,
    #[command(flatten)]
    pub(crate) resources: ResourceLimits,
}
