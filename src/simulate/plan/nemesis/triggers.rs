//! Decides which steps and messages trigger a fault.

use std::collections::BTreeMap;

use rand_chacha::ChaCha8Rng;

use super::tactics::Trigger;
use super::traffic::Occasion;
use crate::protocol::Span;
use crate::protocol::pacing::Shape;
use crate::util::random::below;

/// A shape is rare if it has not occurred for this many units of time.
const RARE_GAP: u64 = 80;
/// How much more often the focus is on an update or a message between servers than on another.
const INTERNAL_WEIGHT: u64 = 3;

/// What the trigger of one tactic has seen.
#[derive(Default)]
pub(super) struct TriggerState {
    shapes: BTreeMap<(Shape, bool), Seen>,
    /// The shape of [`Trigger::Focus`], and until when.
    focus: Option<((Shape, bool), Span)>,
}

#[derive(Default)]
struct Seen {
    last: Span,
    occurrences: u64,
    times_in_focus: u64,
}

impl TriggerState {
    /// Records an occasion, and returns whether it triggers a fault.
    pub(super) fn fires(
        &mut self,
        trigger: Trigger,
        occasion: Occasion,
        unit: Span,
        stream: &mut ChaCha8Rng,
    ) -> bool {
        let (key, at) = ((occasion.shape, occasion.is_internal), occasion.at);
        let seen = self.shapes.entry(key).or_default();
        let gap = at.as_micros() - std::mem::replace(&mut seen.last, at).as_micros();
        seen.occurrences += 1;
        match trigger {
            Trigger::Every(period) => {
                let per_shape = (unit * period * self.shapes.len() as u64).as_micros();
                // Even the rarest step must sometimes succeed.
                below(stream, per_shape) < gap.min(per_shape / 4 * 3)
            }
            Trigger::Rare(odds) => {
                (seen.occurrences == 1 || gap >= unit.as_micros() * RARE_GAP)
                    && below(stream, odds) == 0
            }
            Trigger::FocusOnUpdates(_)
                if !occasion.is_update && self.focus.is_none_or(|(focus, _)| focus != key) =>
            {
                false
            }
            Trigger::Focus(period) | Trigger::FocusOnUpdates(period) => {
                self.focus.take_if(|(_, until)| *until <= at);
                // Except for updates, a shape that has had its turn is less likely to get another.
                let weight =
                    if occasion.is_internal || occasion.is_update { INTERNAL_WEIGHT } else { 1 };
                let odds = (unit * period).as_micros()
                    * if occasion.is_update { 1 } else { (1 + seen.times_in_focus).pow(3) };
                if self.focus.is_none()
                    && seen.occurrences > 1
                    && below(stream, odds * 2) < (gap * weight).min(odds)
                {
                    seen.times_in_focus += 1;
                    self.focus = Some((key, at + unit * period));
                }
                self.focus.is_some_and(|(focus, _)| focus == key)
            }
            Trigger::Acknowledgement(odds) => {
                occasion.is_acknowledgement && below(stream, odds) == 0
            }
            Trigger::Takeover(rounds) => occasion.rounds >= rounds,
        }
    }
}
