//! Sharded campaigns: each machine executes a range of runs, and the merged results equal those of
//! one machine.
//!
//! Two results are not sums. The fingerprint is a chain over the runs, so a shard reports the
//! fingerprint of each. The kept failures are the first kinds in the whole campaign, which a shard
//! cannot know, so it keeps every kind.

use std::time::Duration;

use splitbrain_invariants::interrupt::Interrupt;

use crate::observer::{Observer, grace_for};
use crate::simulate::campaign::Campaign;
use crate::simulate::campaign::announcement::Announcement;
use crate::simulate::campaign::kinds::{FailureKinds, WriteFile};
use crate::simulate::campaign::runner::{Round, Runner};
use crate::simulate::campaign::sampler::Sampler;
use crate::simulate::campaign::state::CampaignState;
use crate::simulate::campaign::totals::{CampaignTotals, Resumed, capture_in};
use crate::simulate::run::outcome::Outcome;
use crate::system::untyped::AnyScenario;
use crate::util::random::chain_digest;

/// Executes a shard's remaining runs. Returns its state, and the reason if the observer stopped it.
pub(crate) fn run(
    scenario: &AnyScenario,
    shard: &Campaign,
    sampler: Sampler,
    write_file: WriteFile,
    on_digest: &mut dyn FnMut(u64),
    observer: &mut dyn Observer,
) -> Result<(CampaignState, Option<String>), String> {
    let shard = &shard.numbered_for(sampler);
    let mut runner = runner(scenario, shard, sampler)?;
    runner.write_file = Some(write_file);
    let mut totals = CampaignTotals::new(scenario);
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
    kinds.write_files(&runner, &observer.interrupt(grace_for(scenario)));
    Ok((totals.to_save(&kinds), stopped))
}

/// Returns a campaign's state with the next shard appended.
pub(crate) fn append(
    scenario: &AnyScenario,
    campaign: &Campaign,
    shard: &CampaignState,
    digests: &[u64],
) -> Result<CampaignState, String> {
    let mut merged = CampaignTotals::new(scenario);
    let mut kinds = FailureKinds::new(scenario, campaign.keeps);
    if let Some(results) = &campaign.from {
        merged.load(results, campaign)?;
        merged.results.goals.clone_from(&results.goals);
    }
    // The machine that made the shard may have run other code.
    let range =
        Campaign { first: campaign.first + merged.results.runs, from: None, ..campaign.clone() };
    let runner = runner(scenario, &range, Sampler::Timed)?;
    if let Some(results) = &campaign.from {
        kinds.resume(&results.kept);
        // A file lacks the sites by which panics differ.
        for (index, kept) in results.kept.iter().enumerate() {
            let saved = kept.failure(scenario);
            if saved.is_panic()
                && let (entry, Outcome { violation: Some(failure), .. }) =
                    runner.outcome_of(kept.run)
                && failure.reason == saved.reason
            {
                kinds.refresh(index, entry, failure);
            }
        }
    }

    let mut part = CampaignTotals::new(scenario);
    let mut shard_kinds = FailureKinds::new(scenario, usize::MAX);
    // The shard of another release is still reported, but the sum must not be resumed. Releases also
    // add to the evidence that a pass of programs needs.
    let has_other_checks =
        scenario.runtime_kind().is_programs() && shard.check_compatible(&runner).is_err();
    let has_other_revision = shard.revision != CampaignState::REVISION;
    if has_other_revision || has_other_checks {
        part.load(shard, &range)?;
        shard_kinds.resume(&shard.kept);
    } else {
        part.adopt(shard, &runner, &mut shard_kinds, &Interrupt::default())?;
    }

    let chain = |start| digests.iter().copied().fold(start, chain_digest);
    if digests.len() as u64 != shard.runs || chain(0) != part.digest {
        return Err("the fingerprints of its runs do not match its totals".to_string());
    }
    if merged.results.runs == 0 {
        merged.first_digest = part.first_digest;
        merged.results.goals = shard.goals.iter().map(|(name, _)| (name.clone(), 0)).collect();
    }
    if has_other_revision {
        (merged.results.revision, merged.results.release) = (shard.revision, shard.release.clone());
    }
    if has_other_checks {
        merged.first_digest = 0;
    }
    merged.digest = chain(merged.digest);
    merged.results.add(&CampaignState { goals: shard.goals.clone(), ..part.results });
    merged.unaccepted.intersect(&part.unaccepted);
    if campaign.from.as_ref().is_none_or(|earlier| earlier.runs == 0) {
        merged.timers.merge(&part.timers);
    }
    merged.timers.0.retain(|kind, _| part.timers.0.contains_key(kind));
    // Resuming has replaced the saved reasons, which another build may have worded differently.
    for kept in shard_kinds.kept {
        kinds.add(kept);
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
    Ok(Runner::new(scenario, campaign, sampler)?)
}

impl CampaignState {
    /// Adds the counts of the runs that follow.
    fn add(&mut self, next: &CampaignState) {
        // Destructure exhaustively, so that a new field is a compile error here.
        let CampaignState {
            revision: _,
            release: _,
            build: _,
            runs,
            failures,
            paced,
            tail,
            cut_short: truncated,
            recovery_undecided,
            at_constraint,
            quiet,
            came_to_rest: was_quiescent,
            unmoved: idle_monitors,
            unserved,
            one_unserved,
            unaccepted: _,
            withheld: _,
            unfired_timers: _,
            asked_to_settle: convergence_checks,
            tally,
            counts,
            goals,
            marks,
            virtual_micros: _,
            digest: _,
            first_digest: _,
            other_first_digests: _,
            captures: _,
            measures,
            kept: _,
        } = next;
        self.one_unserved = self.one_unserved.or(one_unserved.map(|run| self.runs + run));
        self.runs += runs;
        self.failures += failures;
        paced.iter().for_each(|paced| self.add_paced(*paced));
        tail.iter().for_each(|tail| self.add_tail(*tail));
        self.cut_short += truncated;
        self.recovery_undecided += recovery_undecided;
        self.at_constraint += at_constraint;
        self.quiet += quiet;
        self.came_to_rest |= was_quiescent;
        self.unmoved.retain(|monitor| idle_monitors.contains(monitor));
        self.unserved += unserved;
        self.asked_to_settle += convergence_checks;
        self.tally.add(tally);
        self.counts.merge(counts);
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
            run(failing, campaign, Sampler::Timed, |_, _, _| None, on_digest, &mut NoObserver)
                .expect("a shard");
        let kept = shard.kept.clone();
        shard.kept[0].reason = "another wording".to_string();
        assert_eq!(append(failing, campaign, &shard, &digests).expect("merged").kept, kept);
    }
}
