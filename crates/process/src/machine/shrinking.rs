//! What the shrinker needs to know about the choices that a machine records.

use splitbrain::Span;
use splitbrain::engine::Choices;

use super::Machine;

/// A step that stalls ends with two choices: to stall, and where.
const STALL_CHOICES: usize = 2;
/// The index of the choice in which [`Machine::wake`] records that its timer is late.
const LATENESS: usize = 2;

impl Machine {
    pub(crate) fn stall_choices(&self) -> usize {
        if self.is_timed && self.is_stalled() { STALL_CHOICES } else { 0 }
    }

    /// Returns whether a recorded wake-up is due. An early one would put this node's clock ahead
    /// of the others. A late one happens at its recorded time, as after a pause.
    pub(crate) fn adapt_wake(&self, choices: &mut Vec<u32>, is_late: bool) -> bool {
        if !self.is_timed {
            return true;
        }
        if is_late {
            choices.resize(choices.len().max(LATENESS + 1), 0);
            choices[LATENESS] = choices[LATENESS].max(1);
        }
        let time = Choices::again(choices.clone()).time(Span::ZERO).as_micros();
        self.deadline.is_none_or(|deadline| deadline <= time.max(self.now))
    }
}
