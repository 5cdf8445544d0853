//! What a power failure leaves of unsynced changes.
//!
//! A prefix of a file's changes survives, and the next write may be torn at a sector boundary.
//! Within that prefix, any sector may stay at an earlier version, and so may the file's length.

use std::collections::BTreeSet;
use std::ops::Range;

use splitbrain::engine::Choices;
use splitbrain::internal::Activity;

use crate::contents::{Contents, blocks};
use crate::describe;
use crate::files::{Change, Image};
use crate::packet::Bytes;
use crate::random::Random;
use crate::settings::Settings;

/// The number of random sets of lost sectors that a simulation samples from.
const SEEDS: u32 = 1 << 16;
/// Such a set has one in this many sectors, depending on its seed.
const LOSS_ODDS: [usize; 2] = [2, 8];

/// The engine's part in a power failure.
pub(crate) trait Recovery {
    /// Returns how many of `changes` survive, and whether the next one is torn.
    fn survivors(&mut self, changes: usize) -> (usize, bool);
    fn choices(&mut self) -> &mut Choices;
}

/// A part of a change that reaches the disk atomically.
enum Update<'a> {
    /// `is_searched` marks the first, middle and last of the sectors that a write changes.
    Sector {
        offset: usize,
        bytes: &'a [u8],
        is_searched: bool,
    },
    Grow(usize),
    Truncate(usize),
}

pub(crate) struct PowerFailure<'a> {
    recovery: &'a mut dyn Recovery,
    pub settings: &'a Settings,
    is_simulated: bool,
    /// The number of updates that a search may still lose out of order.
    budget: u8,
    /// Whether an earlier file has lost its last changes.
    has_cut_file: bool,
    /// Whether something is lost that ext4, XFS and btrfs would all have kept.
    is_posix_only: bool,
}

impl<'a> PowerFailure<'a> {
    pub fn new(recovery: &'a mut dyn Recovery, settings: &'a Settings, is_simulated: bool) -> Self {
        PowerFailure {
            recovery,
            settings,
            is_simulated,
            budget: settings.lost_sectors,
            has_cut_file: false,
            is_posix_only: false,
        }
    }

    /// Applies what survives of the changes to one file, or to directories. `name` is for traces.
    /// On Linux, the first `written` changes would be on the disk.
    pub fn apply(
        &mut self,
        durable: &mut Image,
        changes: &[Change],
        written: usize,
        name: &dyn Fn() -> String,
    ) {
        // A search combines a loss out of order only with the longest prefixes of other files.
        // Otherwise the numbers of outcomes would multiply.
        let keeps_all = self.budget < self.settings.lost_sectors;
        let (kept, is_torn) =
            if keeps_all { (changes.len(), false) } else { self.recovery.survivors(changes.len()) };
        let torn = if is_torn { self.tear(&changes[kept]) } else { None };
        self.recovery.choices().describe(|| describe::loss(&name(), changes, kept, torn.as_ref()));
        self.is_posix_only |= kept < written && !is_later_version(durable, changes, kept, written);
        let prefix = changes[..kept].iter().chain(&torn);
        let reorders = self.settings.model.has_sectors()
            && (self.is_simulated || !is_torn && !self.has_cut_file);
        self.has_cut_file |= kept < changes.len() && changes[0].file().is_some();
        let Some(inode) = changes[0].file().filter(|_| reorders) else {
            return prefix.for_each(|change| durable.apply(change));
        };
        let file = durable.file_mut(inode);
        let updates = split(file.clone(), prefix, self.settings.sector_size);
        let lost = self.choose_lost(&updates);
        self.is_posix_only |= lost.first().is_some_and(|first| {
            *first < split(file.clone(), changes[..written].iter(), self.settings.sector_size).len()
        });
        let (ranges, is_short) = apply_updates(file, &updates, &lost, self.settings.sector_size);
        let length = is_short.then_some(file.len());
        self.recovery.choices().describe(|| describe::lost_sectors(&name(), &ranges, length));
    }

    /// Completes the description of the outcome.
    pub fn finish(&mut self) {
        if self.is_posix_only {
            let choices = self.recovery.choices();
            choices.describe_schedule(|| describe::POSIX_ONLY.to_string());
            choices
                .record(|| Activity::Note(format!("a power failure has {}", describe::POSIX_ONLY)));
        }
    }

    /// Returns the start of a write, if it can be torn.
    fn tear(&mut self, change: &Change) -> Option<Change> {
        let &Change::Write { inode, offset, bytes: Bytes(ref bytes) } = change else { return None };
        let choices = self.recovery.choices();
        // A search samples only 0, which is the middle.
        let mut sample = |n: usize| (n / 2 + choices.sample(n as u32) as usize) % n;
        let length = if !self.settings.model.has_sectors() {
            sample(bytes.len())
        } else {
            let sectors = || blocks(offset..offset + bytes.len(), self.settings.sector_size);
            let boundaries = Some(sectors().count() - 1).filter(|count| *count > 0)?;
            sectors().nth(sample(boundaries))?.end - offset
        };
        Some(Change::Write { inode, offset, bytes: Bytes(bytes[..length].to_vec()) })
    }

    /// Returns the indices of the updates that are lost out of order, ascending.
    fn choose_lost(&mut self, updates: &[Update<'_>]) -> Vec<usize> {
        let is_candidate = |index: &usize| match updates[*index] {
            Update::Sector { is_searched, .. } => is_searched || self.is_simulated,
            Update::Grow(_) => true,
            Update::Truncate(_) => false,
        };
        // To lose a single update is to keep the empty prefix.
        let count = if updates.len() > 1 && self.budget > 0 { updates.len() } else { 0 };
        let mut candidates: Vec<usize> = (0..count).filter(is_candidate).collect();
        let choices = self.recovery.choices();
        if self.is_simulated && !candidates.is_empty() {
            return sample_lost(candidates, choices);
        }
        let mut lost = Vec::new();
        while self.budget > 0 && !candidates.is_empty() {
            let passed = choices.choose(candidates.len() as u32 + 1) as usize;
            let Some(index) = candidates.drain(..passed).next_back() else { break };
            lost.push(index);
            self.budget -= 1;
        }
        lost
    }
}

/// Returns whether the first `kept` changes have the same result as `min` or more of them, as when
/// a temporary file comes and goes.
fn is_later_version(durable: &Image, changes: &[Change], kept: usize, min: usize) -> bool {
    let mut image = durable.clone();
    changes[..kept].iter().for_each(|change| image.apply(change));
    let outcome = image.clone();
    (1..).zip(changes).skip(kept).any(|(count, change)| {
        image.apply(change);
        count >= min && image == outcome
    })
}

/// Returns none of the candidates, one, or a random set.
fn sample_lost(mut candidates: Vec<usize>, choices: &mut Choices) -> Vec<usize> {
    match choices.sample(3) {
        0 => Vec::new(),
        1 => vec![candidates[choices.sample(candidates.len() as u32) as usize]],
        _ => {
            let mut random = Random::from_seeds([choices.sample(SEEDS).into(), 0, 0]);
            let odds = LOSS_ODDS[random.below(LOSS_ODDS.len())];
            candidates.retain(|_| random.below(odds) == 0);
            candidates
        }
    }
}

/// Splits changes to `file` into updates, and leaves out those that change nothing.
fn split<'a>(
    mut file: Contents,
    changes: impl Iterator<Item = &'a Change>,
    sector_size: usize,
) -> Vec<Update<'a>> {
    let mut updates = Vec::new();
    for change in changes {
        let old_length = file.len();
        match *change {
            Change::Write { offset, bytes: Bytes(ref bytes), .. } => {
                let changed: Vec<_> = blocks(offset..offset + bytes.len(), sector_size)
                    .map(|block| (block.start, &bytes[block.start - offset..block.end - offset]))
                    .filter(|(offset, bytes)| !file.matches(*offset, bytes))
                    .collect();
                updates.extend(changed.iter().enumerate().map(|(index, &(offset, bytes))| {
                    let is_searched = [0, changed.len() / 2, changed.len() - 1].contains(&index);
                    Update::Sector { offset, bytes, is_searched }
                }));
                file.write(offset, bytes);
            }
            Change::Resize { length, .. } => file.resize(length),
            _ => unreachable!("not a file's change"),
        }
        if file.len() > old_length {
            updates.push(Update::Grow(file.len()));
        } else if file.len() < old_length {
            updates.push(Update::Truncate(file.len()));
        }
    }
    updates
}

/// Applies the updates that are not `lost`. A sector is written whole, so one that misses an update
/// misses the later ones too. Returns the lost ranges, and whether the file has lost length.
fn apply_updates(
    file: &mut Contents,
    updates: &[Update<'_>],
    lost: &[usize],
    sector_size: usize,
) -> (Vec<Range<usize>>, bool) {
    let mut stale_sectors = BTreeSet::new();
    let mut ranges: Vec<Range<usize>> = Vec::new();
    let mut length = file.len();
    let mut is_short = false;
    for (index, update) in updates.iter().enumerate() {
        let is_lost = lost.binary_search(&index).is_ok();
        match *update {
            Update::Sector { offset, bytes, .. }
                if is_lost || stale_sectors.contains(&(offset / sector_size)) =>
            {
                stale_sectors.insert(offset / sector_size);
                match ranges.last_mut() {
                    Some(last) if last.end == offset => last.end += bytes.len(),
                    _ => ranges.push(offset..offset + bytes.len()),
                }
            }
            Update::Sector { offset, bytes, .. } => file.write(offset, bytes),
            Update::Grow(_) if is_lost || is_short => is_short = true,
            Update::Grow(longer) => length = longer,
            Update::Truncate(shorter) => {
                file.resize(shorter);
                length = shorter;
                is_short = false;
            }
        }
    }
    file.resize(length);
    (ranges, is_short)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_sector_and_the_length_keep_any_of_their_versions() {
        const SECTOR_SIZE: usize = 2;
        let changes = [(0, "a"), (1, "bc"), (3, "d")].map(|(offset, text)| Change::Write {
            inode: 0,
            offset,
            bytes: Bytes(text.into()),
        });
        let updates = split(Contents::new(b".."), changes.iter(), SECTOR_SIZE);
        let outcomes = (0..1 << updates.len()).map(|mask| {
            let lost: Vec<_> = (0..updates.len()).filter(|index| mask >> index & 1 == 1).collect();
            let mut file = Contents::new(b"..");
            apply_updates(&mut file, &updates, &lost, SECTOR_SIZE);
            file.as_slice().to_vec()
        });
        let expected = ["..", "a.", "ab"].into_iter().flat_map(|first| {
            ["", "\0", "c", "\0\0", "c\0", "cd"].map(|rest| format!("{first}{rest}").into_bytes())
        });
        assert_eq!(BTreeSet::from_iter(outcomes), BTreeSet::from_iter(expected));
    }
}
