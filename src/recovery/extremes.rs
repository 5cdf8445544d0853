//! Sampled schedules in which each kind of timer keeps its shortest or its longest delay.
//!
//! Random delays hide a bug that needs an extreme one every time, such as a lease that no long job
//! outlives. But equal delays also stop a correct protocol that breaks symmetry with random ones. So
//! such a schedule counts only if *controls* do not recover either. Those are random again, but no
//! closer to the middle of a range:
//!
//! - A longest delay grows by up to the width of its range. A job that was too long stays so, while
//!   two proposers that were in lockstep drift apart.
//! - A shortest delay shrinks by up to a half for one timer of one node, and has its whole range for the
//!   others. Each has a turn. A timeout that was too short stays so at that node, while a proposer whose
//!   backoff was too short is no longer interrupted.

use crate::protocol::{Delay, NodeId, Span};
use crate::recovery::interned::Key;
use crate::recovery::sampling::{
    HandlerSamples, SAMPLES, Sample, Sampler, sample_one, sample_with_loops,
};
use crate::scenario::facts::name_timers;
use crate::system::untyped::{Value, timer_kind};
use crate::util::vec_map::VecMap;

/// The most controls of one schedule.
const MAX_CONTROLS: usize = 16;

/// An end of a range of delays.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Extreme {
    Shortest,
    Longest,
}

/// The kinds of timer that a schedule has kept at an end of their range.
#[derive(Clone, Debug, Default)]
pub(super) struct Extremes(VecMap<&'static str, Extreme>);

impl Extremes {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns a phrase such as "the timer `Work` always at the longest delay".
    pub(super) fn describe(&self) -> String {
        let mut phrases = Vec::new();
        for (extreme, name) in [(Extreme::Longest, "longest"), (Extreme::Shortest, "shortest")] {
            let kinds = self.0.iter().filter(|(_, own)| **own == extreme);
            let kinds = Vec::from_iter(kinds.map(|(kind, _)| *kind));
            if !kinds.is_empty() {
                phrases.push(format!("{} always at the {name} delay", name_timers(&kinds)));
            }
        }
        phrases.join(", and ")
    }
}

/// Chooses the delays of one schedule and of its controls.
#[derive(Default)]
pub(super) struct ExtremeDelays {
    /// The kinds of timer with a range, in the order in which schedules have set them.
    kinds: Vec<&'static str>,
    /// The number of the schedule. The first two give all kinds the same extreme. Each further pair
    /// divides them by one bit of their index, so any two kinds get all four combinations.
    pattern: u32,
    mode: Mode,
    used: Extremes,
    /// The first timers that have had a shortest delay.
    early: Vec<(NodeId, Value)>,
}

#[derive(Clone, Copy, Default)]
enum Mode {
    #[default]
    Extreme,
    /// A control, in which only the early timer with this index keeps its short delays.
    Control(usize),
}

/// Returns whether a delay has two different ends.
pub(super) fn has_extremes(delay: Delay) -> bool {
    delay.least < delay.most && delay.most != Delay::ANY.most
}

impl ExtremeDelays {
    fn pattern_count(&self) -> u32 {
        match self.kinds.len() {
            0 => 1,
            kinds => 2 + 2 * kinds.next_power_of_two().ilog2(),
        }
    }

    fn extreme_of(&mut self, kind: &'static str) -> Extreme {
        let index = self.kinds.iter().position(|known| *known == kind).unwrap_or_else(|| {
            self.kinds.push(kind);
            self.kinds.len() - 1
        });
        let is_flipped = self.pattern >= 2 && (index >> (self.pattern / 2 - 1)) & 1 == 1;
        if self.pattern.is_multiple_of(2) == is_flipped {
            Extreme::Shortest
        } else {
            Extreme::Longest
        }
    }

    /// Returns the range from which a timer gets its delay, if `node` sets it with `declared`.
    pub(super) fn range(&mut self, node: NodeId, timer: &Value, declared: Delay) -> Delay {
        if !has_extremes(declared) {
            return declared;
        }
        let kind = timer_kind(timer);
        let extreme = self.extreme_of(kind);
        let (least, most) = (declared.least.as_micros(), declared.most.as_micros());

        let (least, most) = match (extreme, self.mode) {
            // A periodic timer without a delay would stop time.
            (Extreme::Shortest, _) if least == 0 => (least, most),
            (Extreme::Shortest, Mode::Extreme) => {
                self.used.0.insert(kind, extreme);
                let own = (node, timer.clone());
                if self.early.len() < MAX_CONTROLS && !self.early.contains(&own) {
                    self.early.push(own);
                }
                (least, least)
            }
            (Extreme::Longest, Mode::Extreme) => {
                self.used.0.insert(kind, extreme);
                (most, most)
            }
            (Extreme::Shortest, Mode::Control(index))
                if self.early.get(index).is_some_and(|it| (it.0, &it.1) == (node, timer)) =>
            {
                (least.div_ceil(2), least)
            }
            (Extreme::Shortest, Mode::Control(_)) => (least, most),
            (Extreme::Longest, Mode::Control(_)) => (most, most.saturating_add(most - least)),
        };
        Delay { least: Span::micros(least), most: Span::micros(most) }
    }

    fn recovers(
        &mut self,
        sampler: &mut Sampler<'_, '_>,
        first: &Key,
        run: u64,
        mode: Mode,
    ) -> bool {
        self.mode = mode;
        let sampled = sample_one(sampler, first, run, HandlerSamples::Random, Some(self), false);
        matches!(sampled, Sample::Recovers)
    }

    /// Returns whether the last schedule has failed only for lack of randomness.
    fn has_recovering_control(&mut self, sampler: &mut Sampler<'_, '_>, first: &Key) -> bool {
        let early = self.early.len().max(1);
        (0..early.max(SAMPLES as usize))
            .any(|run| self.recovers(sampler, first, run as u64, Mode::Control(run % early)))
    }
}

/// Returns a schedule from `first` that does not recover because of its extreme delays. The sampler
/// must have exact delays.
pub(super) fn sample_extremes(
    sampler: &mut Sampler<'_, '_>,
    first: &Key,
) -> Option<(Sample, Extremes)> {
    let mut delays = ExtremeDelays::default();
    while delays.pattern < delays.pattern_count() {
        let run = SAMPLES + u64::from(delays.pattern);
        if !delays.recovers(sampler, first, run, Mode::Extreme)
            && !delays.has_recovering_control(sampler, first)
        {
            delays.mode = Mode::Extreme;
            match sample_with_loops(sampler, first, run, HandlerSamples::Random, Some(&mut delays))
            {
                Sample::Recovers => {}
                sampled => return Some((sampled, delays.used)),
            }
        }

        let ExtremeDelays { kinds, pattern, .. } = delays;
        delays = ExtremeDelays { kinds, pattern: pattern + 1, ..ExtremeDelays::default() };
    }
    None
}
