//! Reads the state of a campaign as releases up to 0.1.4 saved it. No other file knows that format.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::scenario::failure::format1;
use crate::simulate::{CampaignState, DistinctFailure, Measures, PacedRuns, TailRuns, Tally};
use crate::util::{exact, is_default};

/// A [`CampaignState`] as splitbrain 0.1.4 and earlier serialized it.
///
/// It serializes to the same JSON again, on which the checksum of a shard depends.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CampaignStateV1 {
    runs: u64,
    failures: u64,
    cut_short: u64,
    #[serde(default, skip_serializing_if = "is_default")]
    recovery_undecided: u64,
    #[serde(default, skip_serializing_if = "is_default")]
    at_boundary: u64,
    quiet: u64,
    /// Left out if true.
    #[serde(default, skip_serializing_if = "is_default")]
    came_to_rest: Option<bool>,
    #[serde(default, skip_serializing_if = "is_default")]
    unmoved: Vec<usize>,
    #[serde(default, skip_serializing_if = "is_default")]
    unserved: u64,
    #[serde(default, skip_serializing_if = "is_default")]
    one_unserved: Option<u64>,
    asked_to_settle: u64,
    tally: Tally,
    goals: Vec<(String, u64)>,
    /// Also has the reserved entries of [`read_mark`].
    marks: BTreeMap<String, (u64, u64)>,
    virtual_micros: u64,
    digest: String,
    first_digest: String,
    measures: Measures,
    kept: Vec<Kept>,
    /// Only distinguished two early revisions.
    #[serde(default, skip_serializing_if = "is_default")]
    as_allowed: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Kept {
    #[serde(with = "exact")]
    run: u64,
    invariant: String,
    reason: String,
    alike: u64,
}

impl Kept {
    fn migrate(self) -> DistinctFailure {
        let Kept { run, invariant, reason, alike } = self;
        let read = format1::read(&invariant, &reason, None);
        let ((failure, needs), reason) = (read.details.to_saved(), read.reason);
        let (plan, counterexample) = (None, None);
        DistinctFailure { run, invariant, reason, failure, needs, alike, plan, counterexample }
    }
}

impl CampaignStateV1 {
    /// Converts the state to the current format. `release` is the version of splitbrain that saved it.
    #[inline]
    pub fn migrate(self, release: &str) -> CampaignState {
        let mut state = CampaignState {
            // Revision 2 was the first to record fault phases, and the last not to record itself.
            revision: if self.marks.contains_key("(longest fault phase)") { 2 } else { 1 },
            release: release.to_string(),
            runs: self.runs,
            failures: self.failures,
            cut_short: self.cut_short,
            recovery_undecided: self.recovery_undecided,
            at_constraint: self.at_boundary,
            quiet: self.quiet,
            came_to_rest: self.came_to_rest.unwrap_or(true),
            unmoved: self.unmoved,
            unserved: self.unserved,
            one_unserved: self.one_unserved,
            asked_to_settle: self.asked_to_settle,
            tally: self.tally,
            goals: self.goals,
            virtual_micros: self.virtual_micros,
            digest: self.digest,
            first_digest: self.first_digest,
            measures: self.measures,
            kept: self.kept.into_iter().map(Kept::migrate).collect(),
            ..CampaignState::default()
        };
        for (mark, value) in self.marks {
            read_mark(&mut state, mark, value);
        }
        state
    }
}

/// Moves a reserved entry to its field, and any other to the marks.
#[inline]
fn read_mark(state: &mut CampaignState, mark: String, (runs, total): (u64, u64)) {
    let counts = &mut state.counts;
    match mark.as_str() {
        "(revision)" => state.revision = total,
        "(paced runs)" => state.paced = Some(PacedRuns { runs, steps: total }),
        "(tail runs)" => state.tail = Some(TailRuns { runs, steps: total }),
        "(holds)" => counts.holds = total,
        "(stalls)" => counts.stalls = total,
        "(full runs)" => counts.full_runs = total,
        "(shortened runs)" => counts.shortened_runs = total,
        "(cut-off failover runs)" => counts.cut_off_failovers = total,
        "(shortened fault phases)" => counts.shortened_fault_phases = total,
        "(spent allowances)" => counts.spent_allowances = total,
        "(skipped ticks)" => counts.skipped_ticks = total,
        "(excused runs)" => counts.exhausted_runs = total,
        "(excused rounds)" => {}
        "(changing stalls)" => counts.changing_runs = total,
        "(longest fault phase)" => counts.longest_fault_phase_micros = total,
        "(longest outage)" => counts.longest_outage_micros = total,
        "(longest partition)" => counts.longest_partition_micros = total,
        "(longest recovery)" => counts.longest_recovery_micros = total,
        "(slowest progress)" => counts.slowest_progress_micros = total,
        _ => match mark.split_once(") ") {
            Some(("(declared goal", name)) => {
                _ = counts.declared_goals.entry(name.into()).or_default()
            }
            Some(("(reached goal", name)) => _ = counts.declared_goals.insert(name.into(), runs),
            Some(("(known", name)) => _ = counts.known.insert(name.into(), total),
            Some(("(unfired timer", kind)) => state.unfired_timers.push(kind.into()),
            _ => match mark.strip_prefix("(unaccepted requests) c").map(str::parse::<u8>) {
                Some(Ok(client)) => {
                    let (client, unaccepted) = (usize::from(client), &mut state.unaccepted);
                    unaccepted.resize(unaccepted.len().max(client + 1), 0);
                    unaccepted[client] = total as usize;
                }
                _ => _ = state.marks.insert(mark, (runs, total)),
            },
        },
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn reserved_marks_become_fields() {
        let old = json!({
            "runs": 2, "failures": 0, "cut_short": 0, "quiet": 0, "asked_to_settle": 0, "tally": {},
            "goals": [], "virtual_micros": 0, "digest": "0", "first_digest": "abc", "measures": {},
            "kept": [],
            "marks": {
                "(revision)": [0, 3], "(paced runs)": [5, 50], "(holds)": [2, 7],
                "(longest outage)": [2, 9], "(declared goal) a (b) c": [2, 8],
                "(reached goal) a (b) c": [1, 4], "(declared goal) missed": [2, 8],
                "(known) lost": [2, 6], "(unfired timer) Retry": [0, 0],
                "(unaccepted requests) c2": [0, 1], "(holds) a lock": [1, 2],
            },
        });
        let state = CampaignStateV1::deserialize(old).unwrap().migrate("0.1.3");
        let expected = json!({
            "revision": 3, "release": "0.1.3", "runs": 2, "paced": { "runs": 5, "steps": 50 },
            "came_to_rest": true, "unaccepted": [0, 0, 1], "unfired_timers": ["Retry"],
            "counts": {
                "holds": 7, "longest_outage_micros": 9, "known": { "lost": 6 },
                "declared_goals": { "a (b) c": 1, "missed": 0 },
            },
            "marks": { "(holds) a lock": [1, 2] }, "digest": "0", "first_digest": "abc",
        });
        assert_eq!(json!(state), expected);
        assert_eq!(CampaignState::deserialize(expected).unwrap(), state);
    }
}
