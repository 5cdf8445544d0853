//! Sharded campaigns: each machine executes a range of runs, and the merged results equal those of
//! one machine.
//!
//! Two results are not sums. The fingerprint is a chain over the runs, so a shard reports the
//! fingerprint of each. The kept failures are the first kinds in the whole campaign, which a shard
//! cannot know, so it keeps every kind.

use std::time::Duration;

use splitbrain_invariants::interrupt::Interrupt;

use crate::observer::Observer;
use crate::simulate::campaign::Campaign;
use crate::simulate::campaign::announcement::Announcement;
use crate::simulate::campaign::kinds::{DistinctFailure, FailureKinds};
use crate::simulate::campaign::runner::{Round, Runner};
use crate::simulate::campaign::sampler::Sampler;
use crate::simulate::campaign::totals::{
    CampaignState, CampaignTotals, Resumed, capture_in, chain_digest,
};
use crate::system::untyped::AnyScenario;

/// Executes a shard's remaining runs. Returns its state, and the reason if the observer stopped it.
pub(crate) fn run(
    scenario: &AnyScenario,
    shard: &Campaign,
    sampler: Sampler,
    on_digest: &mut dyn FnMut(u64),
    observer: &mut dyn Observer,
) -> Result<(CampaignState, Option<String>), String> {
    let shard = &shard.numbered_for(sampler);
    let runner = runner(scenario, shard, sampler)?;
    let mut totals = CampaignTotals::new(scenario, shard);
    let mut kinds = FailureKinds::new(scenario, usize::MAX);
    if let Some(results) = &shard.from {
        let interrupt = observer.interrupt(Duration::ZERO);
        if let Resumed::Interrupted(why) =
            totals.resume(results, &runner, &mut kinds, &interrupt)?
        {
            return Ok((totals.to_save(&kinds), Some(why)));
        }
    }
    let on_round = &mut |round: Round, _| on_digest(round.outcome.digest);
    let announcement = &mut Announcement::new(None);
    let stopped = totals.run_batches(&runner, &mut kinds, on_round, announcement, observer);
    Ok((totals.to_save(&kinds), stopped))
}

/// Returns a campaign's state with the next shard appended.
pub(crate) fn append(
    scenario: &AnyScenario,
    campaign: &Campaign,
    shard: &CampaignState,
    digests: &[u64],
) -> Result<CampaignState, String> {
    let mut merged = CampaignTotals::new(scenario, campaign);
    let mut kinds = FailureKinds::new(scenario, campaign.keeps);
    if let Some(results) = &campaign.from {
        merged.load(results, campaign)?;
        merged.results.goals.clone_from(&results.goals);
    }
    // The machine that made the shard may have run other code.
    let (first, from) = (campaign.first + merged.results.runs, Some(Box::new(shard.clone())));
    let range = Campaign { first, from, ..campaign.clone() };
    let runner = runner(scenario, &range, Sampler::Both)?;
    if let Some(results) = &campaign.from {
        // A file lacks the sites by which panics differ.
        let with_site = |kept: &DistinctFailure| {
            let saved = kept.failure(scenario);
            let repeated = saved.is_panic().then(|| runner.outcome_of(kept.run).failure).flatten();
            repeated.filter(|failure| failure.text() == saved.text()).unwrap_or(saved)
        };
        kinds.resume(&results.kept, &Vec::from_iter(results.kept.iter().map(with_site)));
    }

    let mut part = CampaignTotals::new(scenario, campaign);
    let shard_kinds = &mut FailureKinds::new(scenario, usize::MAX);
    let resumed = part.resume(shard, &runner, shard_kinds, &Interrupt::default());
    // The shard of an earlier release is still reported, but the sum must not be resumed.
    let is_outdated = part.is_outdated;
    if !is_outdated {
        resumed?;
    }
    let chain = |start| digests.iter().copied().fold(start, chain_digest);
    if digests.len() as u64 != shard.runs || chain(0) != part.digest {
        return Err("the fingerprints of its runs do not match its totals".to_string());
    }
    if merged.results.runs == 0 {
        merged.first_digest = part.first_digest;
        merged.results.goals = shard.goals.iter().map(|(name, _)| (name.clone(), 0)).collect();
    }
    let missing =
        |totals: &CampaignTotals| totals.revision.missing_runs(scenario, &runner.strategy);
    let is_mixed = merged.results.runs.min(shard.runs) > 0 && missing(&merged) != missing(&part);
    merged.revision = merged.revision.min(part.revision);
    if is_outdated || is_mixed {
        merged.first_digest = 0;
    }
    merged.digest = chain(merged.digest);
    merged.results.add(&CampaignState { goals: shard.goals.clone(), ..part.results });
    merged.counts.merge(&part.counts);
    merged.unaccepted.intersect(&part.unaccepted);
    if campaign.from.as_ref().is_none_or(|earlier| earlier.runs == 0) {
        merged.timers.merge(&part.timers);
    }
    merged.timers.0.retain(|kind, _| part.timers.0.contains_key(kind));
    // Resuming has replaced the saved reasons, which another build may have worded differently.
    for kept in &shard_kinds.kept {
        kinds.record(kept.run, &kept.failure, kept.alike);
    }
    Ok(merged.to_save(&kinds))
}

fn runner<'a>(
    scenario: &'a AnyScenario,
    campaign: &'a Campaign,
    sampler: Sampler,
) -> Result<Runner<'a>, String> {
    if let Some(capture) = capture_in(scenario) {
        return Err(capture.refusal("shards"));
    }
    Runner::new(scenario, campaign, sampler)
}

impl CampaignState {
    /// Adds the counts of the runs that follow.
    fn add(&mut self, next: &CampaignState) {
        // Destructure exhaustively, so that a new field is a compile error here.
        let CampaignState {
            runs,
            failures,
            cut_short: truncated,
            recovery_undecided,
            at_constraint,
            quiet,
            came_to_rest: was_quiescent,
            unmoved: idle_monitors,
            unserved,
            one_unserved,
            asked_to_settle: convergence_checks,
            tally,
            goals,
            marks,
            virtual_micros: _,
            digest: _,
            first_digest: _,
            measures,
            kept: _,
            as_allowed: _,
        } = next;
        self.one_unserved = self.one_unserved.or(one_unserved.map(|run| self.runs + run));
        self.runs += runs;
        self.failures += failures;
        self.cut_short += truncated;
        self.recovery_undecided += recovery_undecided;
        self.at_constraint += at_constraint;
        self.quiet += quiet;
        self.came_to_rest |= was_quiescent;
        self.unmoved.retain(|monitor| idle_monitors.contains(monitor));
        self.unserved += unserved;
        self.asked_to_settle += convergence_checks;
        self.tally.add(tally);
        for ((_, runs), (_, more)) in self.goals.iter_mut().zip(goals) {
            *runs += more;
        }
        for (mark, (runs, times)) in marks {
            let sum = self.marks.entry(mark.clone()).or_default();
            sum.0 += runs;
            sum.1 += times;
        }
        self.virtual_micros = (self.elapsed() + next.elapsed()).as_micros();
        self.measures.add(measures);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explain::toy::scenario;
    use crate::observer::NoObserver;
    use crate::{Invariant, violated};

    #[test]
    fn the_wording_in_a_shard_does_not_affect_the_merge() {
        let never = Invariant::node("never", "It never holds.", |_, _, _| violated("no"));
        let failing = scenario(1).invariant(never);
        let failing = &failing.erased();
        let campaign = &Campaign::new(1, 1);
        let mut digests = Vec::new();
        let on_digest = &mut |digest| digests.push(digest);
        let (mut shard, _) =
            run(failing, campaign, Sampler::Timed, on_digest, &mut NoObserver).expect("a shard");
        let kept = shard.kept.clone();
        shard.kept[0].reason = "another wording".to_string();
        assert_eq!(append(failing, campaign, &shard, &digests).expect("merged").kept, kept);
    }
}
