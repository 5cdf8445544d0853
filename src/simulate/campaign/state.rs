//! The saved state of a campaign, and whether it can continue.

use std::collections::BTreeMap;

use serde::ser::Error;
use serde::{Deserialize, Serialize, Serializer};
use serde_json::Value as Json;

use crate::protocol::Span;
use crate::simulate::{Counts, DistinctFailure, Measures, PacedRuns, TailRuns, Tally};
use crate::util::checksum::this_build;
use crate::util::is_default;

/// The saved state of a campaign, from which it can be resumed.
///
/// It covers consecutive runs from the campaign's first, so `runs` determines the next one. Its
/// serialized form leaves out most defaults. [`CampaignStateV1`](super::format1::CampaignStateV1)
/// reads that of splitbrain 0.1.4 and earlier.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[doc(alias("checkpoint", "campaign file"))]
pub struct CampaignState {
    /// The [revision](CampaignState::REVISION) of the simulator that made the runs.
    pub revision: u64,
    /// The version of splitbrain that saved the state, and so can repeat its runs.
    pub release: String,
    /// The checksum of the executable that saved the state. Only that build can resume it. States of
    /// splitbrain 0.2.0 and earlier lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub build: Option<String>,
    /// Runs executed.
    pub runs: u64,
    /// Runs that failed.
    #[serde(default, skip_serializing_if = "is_default")]
    pub failures: u64,
    /// The paced runs, or `None` if the campaign makes none.
    #[serde(default, skip_serializing_if = "is_default")]
    pub paced: Option<PacedRuns>,
    /// The tail runs, or `None` if the campaign adds none.
    #[serde(default, skip_serializing_if = "is_default")]
    pub tail: Option<TailRuns>,
    /// Runs truncated at the step limit.
    #[serde(default, skip_serializing_if = "is_default")]
    pub cut_short: u64,
    /// Runs after which a `recovers` invariant was neither confirmed nor refuted.
    #[serde(default, skip_serializing_if = "is_default")]
    pub recovery_undecided: u64,
    /// Runs that ended at the state constraint.
    #[serde(default, skip_serializing_if = "is_default", rename = "at_boundary")]
    pub at_constraint: u64,
    /// How often the system was quiescent: no message was in flight to a live node.
    #[serde(default, skip_serializing_if = "is_default")]
    pub quiet: u64,
    /// Whether the system was ever quiescent after a delivery.
    #[serde(default, skip_serializing_if = "is_default")]
    pub came_to_rest: bool,
    /// The monitors that saw their subject in no run, as indices into the history invariants.
    #[serde(default, skip_serializing_if = "is_default")]
    pub unmoved: Vec<usize>,
    /// Runs in which clients were almost never answered.
    #[serde(default, skip_serializing_if = "is_default")]
    pub unserved: u64,
    /// One such run, as an offset from the first run. Older files lack it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub one_unserved: Option<u64>,
    /// For each client, the number of requests that no run has accepted. Trailing zeros are left out.
    #[serde(default, skip_serializing_if = "is_default")]
    pub unaccepted: Vec<usize>,
    /// For each client, the number of requests that it has sent in no run, because it waited for an answer.
    #[serde(default, skip_serializing_if = "is_default")]
    pub withheld: Vec<usize>,
    /// The kinds of timer that were set, and have never fired.
    #[serde(default, skip_serializing_if = "is_default")]
    pub unfired_timers: Vec<String>,
    /// How often convergence was checked.
    #[serde(default, skip_serializing_if = "is_default")]
    pub asked_to_settle: u64,
    /// Counts of steps, messages and faults.
    #[serde(default, skip_serializing_if = "is_default", serialize_with = "sparse")]
    pub tally: Tally,
    /// The other counts, such as those of programs and of known violations.
    #[serde(default, skip_serializing_if = "is_default", serialize_with = "sparse")]
    pub counts: Counts,
    /// Each goal with the number of runs that reached it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub goals: Vec<(String, u64)>,
    /// For each marked line, the number of runs that executed it and the total count.
    #[serde(default, skip_serializing_if = "is_default")]
    pub marks: BTreeMap<String, (u64, u64)>,
    /// Virtual time, in microseconds.
    #[serde(default, skip_serializing_if = "is_default")]
    pub virtual_micros: u64,
    /// The fingerprint so far, in hexadecimal.
    pub digest: String,
    /// The fingerprint of the first run. If it differs on resuming or merging, the runs are of another
    /// campaign.
    pub first_digest: String,
    /// Unused. A state that splitbrain 0.2.0 has migrated may have it.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "is_default")]
    pub other_first_digests: Vec<String>,
    /// Whether a predicate has captured a value, so that the campaign cannot be resumed.
    #[serde(default, skip_serializing_if = "is_default")]
    pub captures: bool,
    /// Client metrics.
    #[serde(default, skip_serializing_if = "is_default", serialize_with = "sparse")]
    pub measures: Measures,
    /// The first failing run of each kind.
    #[serde(default, skip_serializing_if = "is_default")]
    pub kept: Vec<DistinctFailure>,
}

/// Serializes a struct without its zeros and empty collections. Reports show them.
#[inline]
fn sparse<S: Serializer>(fields: &impl Serialize, serializer: S) -> Result<S::Ok, S::Error> {
    let mut json = serde_json::to_value(fields).map_err(S::Error::custom)?;
    if let Json::Object(fields) = &mut json {
        fields.retain(|_, value| match value {
            Json::Array(items) => !items.is_empty(),
            Json::Object(entries) => !entries.is_empty(),
            number => *number != 0,
        });
    }
    json.serialize(serializer)
}

impl CampaignState {
    /// The revision of this simulator. It is raised whenever a seed gives other runs, or a run another
    /// result. Only shards of this revision give a verdict when they are merged.
    pub const REVISION: u64 = 6;

    /// Returns why the campaign cannot continue, if another build has saved it. Its runs then say
    /// nothing about the code of this one.
    pub fn build_conflict(&self) -> Option<String> {
        self.revision_conflict().or_else(|| match this_build() {
            Ok(build) if self.build.as_ref() == Some(&build) => None,
            Ok(_) => Some(
                "the file is from another build, so its runs say nothing about this code; resume it \
                 with the executable that began it, or name another file to start over"
                    .to_string(),
            ),
            Err(why) => Some(why),
        })
    }

    /// Returns why the campaign's runs cannot be repeated, if it has another revision.
    pub fn revision_conflict(&self) -> Option<String> {
        let CampaignState { revision, release, .. } = self;
        let age = match revision.cmp(&CampaignState::REVISION) {
            std::cmp::Ordering::Equal => return None,
            std::cmp::Ordering::Less => "an earlier",
            std::cmp::Ordering::Greater => "a newer",
        };
        Some(format!(
            "the file is from {age} release, whose simulator has revision {revision} instead of {}; \
             splitbrain {release} can repeat its runs and failures; name another file to start over",
            CampaignState::REVISION
        ))
    }

    /// Returns the paced runs so far, or `None` if the campaign makes none.
    pub fn paced(&self) -> Option<PacedRuns> {
        self.paced
    }

    /// Returns the tail runs so far, or `None` if the campaign adds none.
    pub fn tail(&self) -> Option<TailRuns> {
        self.tail
    }

    pub(super) fn add_paced(&mut self, paced: PacedRuns) {
        let sum = self.paced.get_or_insert_default();
        sum.runs += paced.runs;
        sum.steps += paced.steps;
    }

    pub(super) fn add_tail(&mut self, tail: TailRuns) {
        let sum = self.tail.get_or_insert_default();
        sum.runs += tail.runs;
        sum.steps += tail.steps;
    }

    /// Returns the total virtual time.
    pub(in crate::simulate) fn elapsed(&self) -> Span {
        Span::micros(self.virtual_micros)
    }
}
