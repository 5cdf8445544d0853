//! The fast path for a system that recovers: a depth-first search that stores no edges.
//!
//! If no run loops, ends or reaches a limit, each state needs only the length of its longest run.
//! On meeting anything else this search gives up, and the [`Graph`] decides. So it changes no
//! result. Only loops need states with higher terms to be merged, so it keeps the actual terms.

use std::ops::Range;

use splitbrain_invariants::interrupt;

use crate::recovery::forced::ForcedStates;
use crate::recovery::graph::ORIGIN_BATCH;
use crate::recovery::interned::{InFlightFate, InternedParts, Key, NodeAction};
use crate::recovery::lookahead::{Lookups, StepLabel};
use crate::recovery::statuses::RecoveryStatus;
use crate::recovery::tables::KeySet;
use crate::recovery::timing::TimerModel;
use crate::recovery::{FIRST_ANALYSIS, Origins, RecoveryLimit, RecoverySize};
use crate::scenario::recovery::RecoveryConfig;
use crate::util::errors::Stopped;

/// The longest runs from a state to recovery.
#[derive(Clone, Copy, Default)]
struct Longest {
    steps: u32,
    timeouts: u32,
}

/// The limit on steps that keeps a [`Longest`] within 30 bits.
const MAX_STEPS: u32 = (1 << 15) - 1;
/// The number of states that a batch of origins may always add.
const MIN_ALLOWANCE: usize = 2_048;
/// The value of a state on the current path.
const ON_PATH: u32 = u32::MAX;

impl Longest {
    fn to_bits(self) -> u32 {
        self.steps | self.timeouts << 15
    }

    #[inline]
    fn from_bits(bits: u32) -> Result<Longest, Stop> {
        if bits == ON_PATH {
            return Err(Stop::NeedsGraph);
        }
        Ok(Longest { steps: bits & MAX_STEPS, timeouts: bits >> 15 & MAX_STEPS })
    }
}

enum Stop {
    NeedsGraph,
    Limit(Stopped),
}

/// A state on the current path. The first frame instead has a batch of origins as its steps.
#[derive(Default)]
struct Frame {
    /// Where its value is stored.
    entry: u32,
    /// The index of its first step, and those of the steps that remain.
    first: usize,
    remaining: Range<usize>,
    /// The number of timeouts on the path to it.
    timeouts: u32,
    longest: Longest,
}

struct DepthFirst<'g, 'a> {
    parts: &'g mut InternedParts<'a>,
    config: RecoveryConfig,
    forced: ForcedStates,
    /// The states, each with the bits of its [`Longest`].
    visited: KeySet,
    path: Vec<Frame>,
    /// The steps of all frames.
    steps: Lookups<StepLabel>,
    /// The most timeouts from any origin so far.
    timeouts: u32,
    /// How many states a batch of origins may add beyond doubling their number.
    allowance: usize,
    key: Key,
    buffers: (Vec<NodeAction>, Key),
}

/// Returns the most timeouts that recovery takes and the states in which counts have mattered, or
/// `None` if that needs the graph. `main_states` is the size of the main search.
///
/// # Errors
/// Returns the reason for which `origins` or `limit` ended the search.
pub(super) fn longest_recovery(
    parts: &mut InternedParts<'_>,
    model: TimerModel,
    cases: &[InFlightFate],
    main_states: usize,
    origins: &Origins<'_>,
    limit: &mut RecoveryLimit<'_>,
) -> Result<Option<(u32, ForcedStates)>, Stopped> {
    let config = parts.use_model(model);
    parts.terms.keeps_actual = true;
    let mut search = DepthFirst {
        visited: parts.key_set(),
        forced: ForcedStates::new(parts),
        parts,
        config,
        path: Vec::new(),
        steps: Lookups::default(),
        timeouts: 0,
        allowance: main_states + MIN_ALLOWANCE,
        key: Key::new(),
        buffers: Default::default(),
    };
    match cases.iter().try_for_each(|&fate| search.search_case(fate, origins, limit)) {
        Ok(()) => Ok(Some((search.timeouts, search.forced))),
        Err(Stop::Limit(reason)) => Err(reason),
        Err(Stop::NeedsGraph) => Ok(None),
    }
}

impl DepthFirst<'_, '_> {
    fn search_case(
        &mut self,
        fate: InFlightFate,
        origins: &Origins<'_>,
        limit: &mut RecoveryLimit<'_>,
    ) -> Result<(), Stop> {
        if self.parts.origins.is_redundant(fate) {
            return Ok(());
        }
        let mut result = Ok(());
        let mut count = 0_usize;
        let listed = origins(&mut |_, origin| {
            if self.parts.origin_key(origin, fate, &mut self.key) {
                self.steps.push(&self.visited, &self.key, StepLabel::default());
            }
            count += 1;
            if count.is_multiple_of(ORIGIN_BATCH) {
                result = self.search_batch(limit);
            }
            if count.is_multiple_of(4_096) && result.is_ok() {
                result = self.check_size(limit);
            }
            if result.is_ok() { Ok(()) } else { Err(Stopped::BY_VISITOR) }
        });
        result?;
        listed.map_err(Stop::Limit)?;
        self.search_batch(limit)
    }

    /// Follows every run from the origins in `steps`.
    fn search_batch(&mut self, limit: &mut RecoveryLimit<'_>) -> Result<(), Stop> {
        let config = self.config;
        let (max_steps, max_timeouts) = (config.steps().min(MAX_STEPS), u32::from(config.timeouts));
        // Messages that pile up can hide a short counterexample behind any number of states. The
        // graph finds it, so the work that is risked here stays proportional to the work done.
        let max_states = 2 * self.visited.len() + self.allowance;
        self.steps.look_up(&self.visited, 0);
        let mut frame = Frame { remaining: 0..self.steps.entries.len(), ..Frame::default() };
        loop {
            let next = if frame.remaining.is_empty() {
                self.steps.truncate(frame.first);
                let Some(parent) = self.path.pop() else { break };
                let Frame { entry, longest, .. } = std::mem::replace(&mut frame, parent);
                if longest.steps >= max_steps || longest.timeouts >= max_timeouts {
                    return Err(Stop::NeedsGraph);
                }
                self.visited.set_value(entry, longest.to_bits());
                longest
            } else if let Some(bits) = self.steps.entries[frame.remaining.start].stored {
                Longest::from_bits(bits)?
            } else {
                match self.target(frame.remaining.start)? {
                    Target::Known(longest) => longest,
                    Target::New(entry) => {
                        let fires = self.steps.entries[frame.remaining.start].label.fires;
                        let timeouts = frame.timeouts + u32::from(fires);
                        if timeouts >= max_timeouts
                            || self.path.len() >= max_steps as usize
                            || self.visited.len() > max_states
                        {
                            return Err(Stop::NeedsGraph);
                        }
                        let remaining = self.expand(limit)?;
                        let (first, longest) = (remaining.start, Longest::default());
                        let child = Frame { entry, first, remaining, timeouts, longest };
                        self.path.push(std::mem::replace(&mut frame, child));
                        continue;
                    }
                }
            };
            let step = self.steps.entries[frame.remaining.start].label;
            let own = &mut frame.longest;
            own.steps = own.steps.max(next.steps + 1);
            own.timeouts = own.timeouts.max(next.timeouts + u32::from(step.fires));
            frame.remaining.start += 1;
        }
        self.timeouts = self.timeouts.max(frame.longest.timeouts);
        Ok(())
    }

    /// Returns the target of the step with this index. A new state is stored, and left in `key`.
    fn target(&mut self, step: usize) -> Result<Target, Stop> {
        let (key, packed) = self.steps.key(&self.steps.entries[step]);
        if let Some(bits) = self.visited.find(packed) {
            return Ok(Target::Known(Longest::from_bits(bits)?));
        }
        match self.parts.cached_status(key) {
            RecoveryStatus::Recovered => return Ok(Target::Known(Longest::default())),
            RecoveryStatus::Panics => return Err(Stop::NeedsGraph),
            RecoveryStatus::Pending => {}
        }
        key.clone_into(&mut self.key);
        Ok(Target::New(self.visited.insert(packed, ON_PATH)))
    }

    /// Adds the steps from `key`, and returns their indices.
    fn expand(&mut self, limit: &mut RecoveryLimit<'_>) -> Result<Range<usize>, Stop> {
        interrupt::poll();
        if self.visited.len() % 1_024 == 1 {
            self.check_size(limit)?;
        }
        let parts = &mut *self.parts;
        if self.visited.len() == 8 * FIRST_ANALYSIS && parts.flushed().is_empty() {
            // The protocol seems to declare no obsolete messages, so stop looking for them.
            parts.obsolete.are_flushed = false;
        }
        let first = self.steps.entries.len();
        let panics = !self.steps.push_cached(parts, &self.visited, &self.key, &mut self.buffers)
            && self.steps.push_taken(parts, &self.visited, &self.key).is_some();
        if panics || first == self.steps.entries.len() {
            return Err(Stop::NeedsGraph);
        }
        if self.steps.entries[first].label.fires {
            self.forced.record(self.parts, &self.key);
        }
        self.steps.look_up(&self.visited, first);
        Ok(first..self.steps.entries.len())
    }

    fn check_size(&self, limit: &mut RecoveryLimit<'_>) -> Result<(), Stop> {
        if self.visited.is_full() || self.parts.statuses.is_full() {
            return Err(Stop::NeedsGraph);
        }
        let bytes = self.parts.bytes() + self.forced.states.bytes() + self.visited.bytes();
        limit(RecoverySize { states: self.visited.len(), bytes })
            .map_or(Ok(()), |reason| Err(Stop::Limit(Stopped(reason))))
    }
}

/// The state after a step.
enum Target {
    Known(Longest),
    /// It was just stored in this entry.
    New(u32),
}
