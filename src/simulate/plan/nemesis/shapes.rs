//! Decides which steps and messages trigger a fault.

use std::collections::BTreeMap;

use rand_chacha::ChaCha8Rng;

use super::tactics::Trigger;
use crate::protocol::Span;
use crate::protocol::pacing::Shape;
use crate::random::below;

/// A shape is rare if it has not occurred for this many thousandths of the time scale.
const RARE_GAP: u64 = 80;

/// The shapes that one tactic has seen.
#[derive(Default)]
pub(super) struct Shapes(BTreeMap<Shape, Seen>);

struct Seen {
    last: Span,
    /// Whether [`Trigger::Shapes`] has selected the shape.
    is_selected: bool,
}

impl Shapes {
    /// Records an occurrence of a shape, and returns whether it triggers a fault. `unit` is a
    /// thousandth of the time scale.
    pub(super) fn triggers(
        &mut self,
        trigger: Trigger,
        (shape, at): (Shape, Span),
        unit: Span,
        stream: &mut ChaCha8Rng,
    ) -> bool {
        let seen = self.0.entry(shape).or_insert_with(|| Seen {
            last: Span::ZERO,
            is_selected: matches!(trigger, Trigger::Shapes(odds) if below(stream, odds) == 0),
        });
        let last = std::mem::replace(&mut seen.last, at);
        let gap = at.as_micros() - last.as_micros();
        match trigger {
            Trigger::Shapes(_) => seen.is_selected,
            Trigger::Rare(odds) => {
                (last == Span::ZERO || gap >= unit.as_micros() * RARE_GAP)
                    && below(stream, odds) == 0
            }
            Trigger::Every(period) => {
                let per_shape = (unit * period * self.0.len() as u64).as_micros();
                // Even the rarest step must sometimes succeed.
                below(stream, per_shape) < gap.min(per_shape / 4 * 3)
            }
        }
    }
}
