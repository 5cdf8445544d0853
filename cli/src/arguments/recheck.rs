//! The flags of `replay` that say how hard to look for a violation that a file no longer shows.

use clap::Args;

use super::ResourceLimits;

#[derive(Args, Debug, Default)]
pub(crate) struct RecheckFlags {
    /// If a file's steps no longer violate its invariant, explore up to N states to look for other
    /// steps that do [default: 1000000]
    #[arg(long, value_name = "N")]
    pub(crate) states: Option<usize>,
    /// If that exploration hits its limit, also simulate N random runs [default: 20 times as many
    /// as it took to find the violation, from 1000 to 100000 unless it took more]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) runs: Option<u64>,
    /// Count the violation as fixed without a proof, if no random run has it and the default check
    /// finds nothing wrong
    #[arg(long)]
    pub(crate) accept_sample: bool,
    #[command(flatten)]
    pub(crate) resources: ResourceLimits,
}
