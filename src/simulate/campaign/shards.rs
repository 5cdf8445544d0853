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
use crate::simulate::campaign::kinds::Kinds;
use crate::simulate::campaign::runner::{Round, Runner};
use crate::simulate::campaign::sampler::Sampler;
use crate::simulate::campaign::totals::{Books, CampaignTotals, chained};
use crate::system::untyped::AnyScenario;

/// Executes a shard's remaining runs. Returns its state, and the reason if the observer stopped it.
pub(crate) fn run(
    scenario: &AnyScenario,
    (shard, sampler): (&Campaign, Sampler),
    on_digest: &mut dyn FnMut(u64),
    observer: &mut dyn Observer,
) -> Result<(Books, Option<String>), String> {
    let shard = &shard.numbered_for(sampler);
    let runner = runner(scenario, shard, sampler)?;
    let (mut totals, mut kinds) =
        (CampaignTotals::none(scenario, shard), Kinds::none(scenario, usize::MAX));
    if let Some(results) = &shard.from {
        let interrupt = observer.interrupt(Duration::ZERO);
        if let Some(why) = totals.resume(results, &runner, &mut kinds, &interrupt)? {
            return Ok((totals.to_save(&kinds), Some(why)));
        }
    }
    let on_round = &mut |round: Round, _| on_digest(round.outcome.digest);
    let stopped = totals.run_batches(&runner, &mut kinds, on_round, observer);
    Ok((totals.to_save(&kinds), stopped))
}

/// Returns a campaign's state with the next shard appended.
pub(crate) fn append(
    scenario: &AnyScenario,
    campaign: &Campaign,
    shard: &Books,
    digests: &[u64],
) -> Result<Books, String> {
    let (mut all, mut kinds) =
        (CampaignTotals::none(scenario, campaign), Kinds::none(scenario, campaign.keeps));
    if let Some(results) = &campaign.from {
        all.take(results, campaign)?;
        all.results.goals.clone_from(&results.goals);
        kinds.resume(&results.kept);
    }
    // The machine that made the shard may have run other code.
    let range = Campaign { first: campaign.first + all.results.runs, ..campaign.clone() };
    let runner = runner(scenario, &range, Sampler::Both)?;
    let mut part = CampaignTotals::none(scenario, campaign);
    let its_kinds = &mut Kinds::none(scenario, usize::MAX);
    let resumed = part.resume(shard, &runner, its_kinds, &Interrupt::default());
    // The shard of an earlier release is still reported, but the sum must not be resumed.
    let is_outdated = part.is_outdated;
    if !is_outdated {
        resumed?;
    }
    let chain = |start| digests.iter().copied().fold(start, chained);
    if digests.len() as u64 != shard.runs || chain(0) != part.digest {
        return Err("the fingerprints of its runs do not match its totals".to_string());
    }
    if all.results.runs == 0 {
        all.first_digest = part.first_digest;
    }
    if is_outdated {
        all.first_digest = 0;
    }
    all.digest = chain(all.digest);
    all.results.add(shard);
    for kept in &shard.kept {
        kinds.note(kept.run, &kept.violation(), kept.alike);
    }
    Ok(all.to_save(&kinds))
}

fn runner<'a>(
    scenario: &'a AnyScenario,
    campaign: &'a Campaign,
    sampler: Sampler,
) -> Result<Runner<'a>, String> {
    match campaign.guided {
        Some(_) => Err("a guided campaign has no shards".to_string()),
        None => Runner::new(scenario, campaign, sampler),
    }
}

impl Books {
    /// Adds the counts of the runs that follow.
    fn add(&mut self, later: &Books) {
        // Destructure exhaustively, so that a new field is a compile error here.
        let Books {
            runs,
            failures,
            cut_short,
            recovery_undecided,
            at_boundary,
            quiet,
            came_to_rest,
            unmoved,
            unserved,
            one_unserved,
            asked_to_settle,
            tally,
            goals,
            marks,
            virtual_micros: _,
            digest: _,
            first_digest: _,
            measures,
            kept: _,
            as_allowed: _,
        } = later;
        self.one_unserved = self.one_unserved.or(one_unserved.map(|run| self.runs + run));
        self.runs += runs;
        self.failures += failures;
        self.cut_short += cut_short;
        self.recovery_undecided += recovery_undecided;
        self.at_boundary += at_boundary;
        self.quiet += quiet;
        self.came_to_rest |= came_to_rest;
        self.unmoved.retain(|monitor| unmoved.contains(monitor));
        self.unserved += unserved;
        self.asked_to_settle += asked_to_settle;
        self.tally.add(tally);
        for ((_, runs), (_, more)) in self.goals.iter_mut().zip(goals) {
            *runs += more;
        }
        for (mark, (runs, times)) in marks {
            let sum = self.marks.entry(mark.clone()).or_default();
            *sum = (sum.0 + runs, sum.1 + times);
        }
        self.virtual_micros = (self.lasted() + later.lasted()).as_micros();
        self.measures.add(measures);
    }
}
