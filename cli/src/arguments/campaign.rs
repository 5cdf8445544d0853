//! The flags of long simulations: when they stop, and which files they write.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use splitbrain::Span;
use splitbrain::simulate::{Campaign, Sampler, Until};

use crate::shard::Shard;
use crate::values;

/// Which runs a simulation makes, when it stops, and which files it writes.
#[derive(Args, Clone, Debug, Default)]
pub(crate) struct CampaignFlags {
    /// Make only `timed` runs (faults at random times), `paced` runs (faults right after steps) or
    /// `tail` runs (long delays), or the first two with `no-tail` [default: all three]
    #[arg(long, value_name = "KIND", value_parser = str::parse::<Sampler>)]
    sampler: Option<Sampler>,
    /// Run for this much wall-clock time instead of a number of runs, such as 90s, 10m, 2h or 3d
    #[arg(
        long = "for",
        value_name = "TIME",
        value_parser = values::duration,
        conflicts_with_all = ["runs", "virtual_time", "time"]
    )]
    pub(crate) for_time: Option<Duration>,
    /// Run until the simulated time of the requested runs adds up to TIME, such as 12h or 30d
    #[arg(
        long,
        value_name = "TIME",
        value_parser = values::duration,
        conflicts_with = "runs"
    )]
    pub(crate) virtual_time: Option<Duration>,
    /// Like --keep-going, but report up to N different failures instead of 5
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..))]
    pub(crate) failures: Option<u16>,
    /// Save progress to FILE, and resume from it if the same build wrote it
    #[arg(long, value_name = "FILE")]
    pub(crate) campaign: Option<PathBuf>,
    /// Split the runs into N shards, run only shard K, and save its results to the --campaign file
    #[arg(long, value_name = "K/N")]
    pub(crate) shard: Option<Shard>,
    /// Merge the --campaign files of all shards into one report. Pass the same other flags as when
    /// you ran the shards
    #[arg(long, value_name = "FILE", num_args = 1..)]
    pub(crate) merge: Vec<PathBuf>,
    /// Write an HTML report with charts to PATH
    #[arg(long, value_name = "PATH")]
    pub(crate) report: Option<PathBuf>,
}

impl CampaignFlags {
    /// Returns the kinds of run to make.
    pub(crate) fn sampler(&self) -> Sampler {
        self.sampler.unwrap_or_default()
    }

    /// Applies these flags to `campaign`.
    pub(crate) fn apply_to(&self, campaign: Campaign) -> Campaign {
        let until = match (self.for_time, self.virtual_time) {
            (Some(_), _) => Until::Enough,
            (None, Some(time)) => {
                Until::Lasted(Span::micros(u64::try_from(time.as_micros()).unwrap_or(u64::MAX)))
            }
            (None, None) => Until::Runs,
        };
        Campaign {
            until,
            keep_going: campaign.keep_going || self.failures.is_some(),
            keeps: self.failures.map_or(campaign.keeps, usize::from),
            ..campaign
        }
    }
}
