//! A **checkpoint** holds a search's position and counters, and the table misses since the previous
//! checkpoint. With the states before it in the archive, this is enough to resume.

use std::io;

use serde::{Deserialize, Serialize};

use crate::explore::packed::expand::ExpansionCounts;
use crate::explore::packed::found_states::{FoundStates, in_any_width};
use crate::explore::packed::key::Word;
use crate::explore::packed::large::archive::Archive;
use crate::explore::packed::large::block::{BLOCK_LEN, BlockSummary, StateBlock};
use crate::explore::packed::large::encoding::{take_value, value_part};
use crate::explore::packed::level::{Core, Halt, REMEASURE_DIVISOR};
use crate::explore::packed::trace::PackedStep;
use crate::explore::packed::values::{Values, bound_from_id, bound_id};
use crate::explore::packed::visited::Visited;
use crate::explore::threads::Threads;
use crate::observer::{DiskUse, Observer};
use crate::protocol::node;
use crate::scenario::facts::StopReason;
use crate::scenario::{Bound, Violation};
use crate::util::checksum::checksum;

/// The bytes of the miss log that a resumed search replays before it first checks its limits.
const FIRST_LOG_BYTES: usize = 1 << 18;

/// The number of blocks that are loaded between two calls of the observer.
const BLOCKS_PER_POLL: usize = 64;

/// The bytes per loaded state that the index reserves for new states.
const SPARE_INDEX: usize = 3;

/// No search counts that far, and sums of smaller counts do not overflow.
const COUNT_LIMIT: u64 = 1 << 56;

/// The counters of a search, or of one of its workers.
#[derive(Serialize, Deserialize)]
pub(super) struct SearchCounts {
    counted: ExpansionCounts,
    cut: Vec<u32>,
    goals: Vec<Option<u32>>,
    came_to_rest: bool,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Checkpoint {
    /// The next state to be expanded.
    at: usize,
    levels: Vec<usize>,
    #[serde(rename = "by_all_names")]
    unreduced: Vec<usize>,
    counts: SearchCounts,
    /// Each violation, with its steps.
    found: Vec<(Violation, Vec<PackedStep>)>,
    /// The digest of the tables.
    answers: u64,
}

impl Checkpoint {
    /// Returns whether a search that has stored these blocks can have written it.
    pub(super) fn can_follow(&self, blocks: &BlockSummary) -> bool {
        let ExpansionCounts { transitions, quiet: quiescent, notes, .. } = &self.counts.counted;
        let counts = [transitions, quiescent].into_iter().chain(notes).copied();
        let mut counts = counts.chain(self.unreduced.iter().map(|count| *count as u64));
        (blocks.last_parent + 1..=blocks.states).contains(&self.at)
            && self.levels.first() == Some(&0)
            && self.levels.iter().chain([&blocks.states]).is_sorted_by(|one, next| one < next)
            // Only the last two levels have states that are not expanded.
            && self.levels.iter().filter(|first| **first > self.at).count() <= 1
            && counts.all(|count| count < COUNT_LIMIT)
    }
}

impl Core<'_> {
    pub(super) fn counts(&self) -> SearchCounts {
        SearchCounts {
            counted: self.counts.clone(),
            cut: self.findings.cut.iter().map(|bound| bound_id(*bound)).collect(),
            goals: self.findings.goals.iter().map(|(_, depth)| *depth).collect(),
            came_to_rest: self.checked_parts.became_quiescent,
        }
    }

    pub(super) fn add_counts(&mut self, counts: &SearchCounts) {
        self.counts.add(&counts.counted);
        self.findings.cut.extend(counts.cut.iter().map(|bound| bound_from_id(*bound as usize)));
        self.add_goals(&counts.goals);
        self.checked_parts.became_quiescent |= counts.came_to_rest;
    }

    /// Records each goal that has a depth in `depths` as reached.
    pub(super) fn add_goals(&mut self, depths: &[Option<u32>]) {
        for (goal, depth) in depths.iter().enumerate() {
            if let Some(depth) = depth {
                self.mark_reached(&[goal], *depth);
            }
        }
    }

    /// Returns whether a checkpoint should be written now.
    pub(crate) fn checkpoint_is_due(
        &self,
        values: &Values<'_>,
        observer: &mut dyn Observer,
    ) -> bool {
        let level_ended = self.findings.levels.last() == Some(&self.cursor);
        values.miss_log.is_some()
            && self.cursor > self.saved
            && observer.wants_checkpoint(level_ended)
    }

    /// Appends the states that the archive does not have yet.
    pub(crate) fn store<W: Word>(&mut self, visited: &Visited<W>) -> io::Result<()> {
        let mut first = self.archive().len();
        let mut parents = self.parents.starting_at(first);
        while first < visited.len() {
            let depth = self.findings.depth_of(first);
            let is_frontier = first >= self.cursor;
            let end = self.level_end(first, visited.len()).min(first + BLOCK_LEN);
            let end = if is_frontier { end } else { end.min(self.cursor) };
            let states: Vec<usize> = (first..end).collect();
            let parents: Vec<usize> = parents.by_ref().take(states.len()).collect();
            let block = StateBlock::from_visited(
                visited,
                &states,
                &parents,
                is_frontier && !self.is_max_depth(depth),
            );
            self.archive.as_mut().expect("an archive").add(block, depth)?;
            first = end;
        }
        Ok(())
    }

    /// Writes a checkpoint, if they are enabled and the search has advanced. The archive must have
    /// all states.
    pub(crate) fn save(
        &mut self,
        values: &mut Values<'_>,
        observer: &mut dyn Observer,
    ) -> io::Result<()> {
        let Some(miss_log) = values.miss_log.as_mut().filter(|_| self.cursor > self.saved) else {
            return Ok(());
        };
        let miss_log = std::mem::take(miss_log);
        self.compare_with_peers(values)?;
        let found = self.findings.found.iter().cloned();
        let checkpoint = value_part(&Checkpoint {
            at: self.cursor,
            levels: self.findings.levels.clone(),
            unreduced: self.findings.unreduced.clone(),
            counts: self.counts(),
            found: found.map(|(it, steps)| (it.clone(), steps)).collect(),
            answers: values.tables_digest(&self.tables),
        });
        self.archive.as_mut().expect("an archive").add_checkpoint(&checkpoint, &miss_log)?;
        self.saved = self.cursor;
        observer.stored(DiskUse::Saved, self.archive().len());
        Ok(())
    }

    /// Opens the archive in the checkpoint folder, if there is one, and resumes from its last
    /// checkpoint. Returns the reason if a limit ends the search before its states are loaded.
    pub(super) fn resume(
        &mut self,
        values: &mut Values<'_>,
        observer: &mut dyn Observer,
    ) -> Result<Option<StopReason>, Halt> {
        let Some(dir) = &self.limits.checkpoint else { return Ok(None) };
        let (archive, blocks) = Archive::open(dir, &self.archive_name())?;
        let changed = || {
            Halt::Refused(format!(
                "handlers behave differently than when the checkpoint in {} was written: do they \
                 read a file, a clock or the environment? To start again, name another folder",
                dir.display()
            ))
        };
        let mut last: Option<Checkpoint> = None;
        // The bytes of the miss log replayed so far, and the count at which the limits are checked
        // next.
        let mut replayed = 0;
        let mut next_check = FIRST_LOG_BYTES;
        for record in archive.checkpoints() {
            let mut miss_log = &record?[..];
            last = Some(take_value(&mut miss_log));
            while !miss_log.is_empty() {
                let before = miss_log.len();
                if !values.replay_some_misses(
                    &mut self.tables,
                    &mut miss_log,
                    next_check - replayed,
                ) {
                    return Err(changed());
                }
                replayed += before - miss_log.len();
                if replayed >= next_check {
                    next_check = replayed + replayed / REMEASURE_DIVISOR;
                    if let Some(why) = self.check_table_limits(values, observer) {
                        return Ok(Some(why));
                    }
                }
            }
        }
        values.miss_log = Some(Vec::new());
        self.archive = Some(archive);
        let Some(last) = last else { return Ok(None) };
        if last.answers != values.tables_digest(&self.tables) {
            return Err(changed());
        }
        self.reserve(values, blocks.states)?;
        if !self.can_resume(&last, &blocks, values) || !self.has_known_bases(last.at, values)? {
            return Err(Halt::Refused(format!(
                "the checkpoint in {} is damaged: it refers to states or steps that this search \
                 does not have; nothing was changed. Restore it from a copy, or name another \
                 folder",
                dir.display()
            )));
        }
        self.cursor = last.at;
        self.saved = last.at;
        self.on_disk = true;
        self.findings.levels = last.levels;
        self.findings.unreduced = last.unreduced;
        self.add_counts(&last.counts);
        self.findings.found = last.found;
        observer.stored(DiskUse::Resumed, self.len());
        let fits_in_memory =
            self.limits.spill.is_none() || self.len() <= self.state_capacity(values);
        if self.limits.peers.is_some() || !fits_in_memory {
            return Ok(None);
        }
        let stop = self.load_all(values, observer)?;
        if stop.is_some() {
            self.free_memory();
        }
        Ok(stop)
    }

    /// Returns whether the refilled tables have everything that `last` and the states refer to.
    fn can_resume(&self, last: &Checkpoint, blocks: &BlockSummary, values: &Values<'_>) -> bool {
        let SearchCounts { counted: counts, cut, goals, .. } = &last.counts;
        let bounds = bound_id(Bound::Timer(self.scenario.timers.len())) as usize;
        let is_cut = |bound: usize| counts.cut[bound / 64] >> (bound % 64) & 1 == 1;
        // A start outside the state constraint is not stored, but may violate an invariant.
        let violating =
            self.findings.found.iter().filter_map(|(_, steps)| steps.first()?.as_start());
        let starts: Vec<usize> =
            self.initial.iter().map(|(start, _)| *start).chain(violating).collect();
        let is_known = |(index, step): (usize, &PackedStep)| match step.as_start() {
            Some(start) => index == 0 && starts.contains(&start),
            None => index > 0 && node::try_user_code(|| values.renamed_steps(*step)).is_ok(),
        };
        let ids: Vec<usize> = values.counts().collect();
        in_any_width!(&self.states, visited => blocks.fits(visited, &ids))
            && last.levels.get(1).copied().unwrap_or(blocks.states) == self.initial.len()
            && last.unreduced.len()
                == self.tables.symmetry.as_ref().map_or(0, |_| last.levels.len())
            && goals.len() == self.findings.goals.len()
            && counts.notes.iter().skip(values.notes.len()).all(|count| *count == 0)
            && cut.iter().all(|bound| (*bound as usize) < bounds)
            && !(bounds..counts.cut.len() * 64).any(is_cut)
            && last.found.iter().flat_map(|(.., steps)| steps.iter().enumerate()).all(is_known)
    }

    /// Returns whether the sleep sets of the states from `index` on refer only to slots that exist.
    fn has_known_bases(&self, index: usize, values: &Values<'_>) -> io::Result<bool> {
        let slots: Vec<usize> = values.counts().take(self.scenario.nodes).collect();
        for block in self.archive().blocks(index..self.archive().len(), true) {
            let (_, block) = block?;
            if !in_any_width!(&self.states, visited => block.has_bases_below(visited, &slots)) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns the limit that ends a search while it refills its tables, which cannot go to disk.
    fn check_table_limits(
        &self,
        values: &Values<'_>,
        observer: &mut dyn Observer,
    ) -> Option<StopReason> {
        let is_full = self.limits.bytes.is_some_and(|max| self.bytes() + values.bytes() > max);
        is_full
            .then(|| self.out_of_memory())
            .or_else(|| self.report_progress(observer, 0..self.len()).map(StopReason::Other))
    }

    /// Returns the name of this search's archive. One exploration may run several searches, with
    /// and without each reduction, and each has its own archive.
    fn archive_name(&self) -> String {
        let reduced = if self.tables.rules.any() { "reduced-" } else { "" };
        let prefix = format!("{reduced}{}", if self.limits.keep_obsolete { "full-" } else { "" });
        match &self.limits.symmetries[..] {
            [] => format!("{prefix}by-name"),
            names => format!("{prefix}symmetric-{:016x}", checksum(&value_part(&names))),
        }
    }

    /// Loads all states of the archive into memory, or returns the limit that prevents it.
    fn load_all(
        &mut self,
        values: &Values<'_>,
        observer: &mut dyn Observer,
    ) -> io::Result<Option<StopReason>> {
        let archive = self.archive.as_ref().expect("an archive");
        let all = 0..archive.len();
        self.states.clear();
        let tables = self.bytes() + values.bytes();
        // With a folder to spill to, the caller has checked that they fit.
        let max = self.limits.bytes.filter(|_| self.limits.spill.is_none());
        for (nth, block) in (1_usize..).zip(archive.blocks(all.clone(), true)) {
            let (first, block) = block?;
            in_any_width!(&mut self.states, visited => {
                block.load(first, &all, self.cursor, visited)
            });
            let children = block.parents().skip(self.initial.len().saturating_sub(first));
            children.for_each(|parent| self.parents.add_child_of(parent));
            let states = in_any_width!(&self.states, visited => {
                visited.bytes_with(0) + visited.len() * SPARE_INDEX
            });
            if max.is_some_and(|max| states + tables > max) {
                return Ok(Some(self.out_of_memory()));
            }
            if nth.is_multiple_of(BLOCKS_PER_POLL)
                && let Some(reason) = self.report_progress(observer, self.cursor..all.end)
            {
                return Ok(Some(StopReason::Other(reason)));
            }
        }
        self.parents.advance_to(self.cursor);
        in_any_width!(&mut self.states, visited => {
            visited.index_all(Threads::new(self.limits, visited.len()).count)
        });
        self.on_disk = false;
        Ok(None)
    }
}
