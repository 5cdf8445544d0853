//! Limits the steps that shrinking executes for a model.
//!
//! The number of attempts bounds the time only if each is short. A failure may need thousands of
//! steps, and a run that floods the network has far more.

use crate::shrink::Effort;
use crate::system::untyped::AnyScenario;

/// The budget, in simulated steps.
const STEPS: u64 = 12_000_000;
/// The cost of a replayed step, which has to be matched with the steps that are possible.
const REPLAY_COST: u64 = 4;
/// Replays of up to this many steps are limited only by their number.
const SHORT_REPLAY: usize = 200;

/// The steps that shrinking has executed since its last substantial gain.
pub(super) struct StepBudget {
    applies: bool,
    spent: u64,
    /// The length of the trace at that gain.
    length: usize,
}

impl StepBudget {
    /// There is no limit if the user has set the number of attempts. Costly steps have their own.
    pub(super) fn new(scenario: &AnyScenario, effort: Effort) -> StepBudget {
        let applies = effort.has_default_tries() && !scenario.runs_programs();
        StepBudget { applies, spent: 0, length: usize::MAX }
    }

    pub(super) fn is_spent(&self) -> bool {
        self.applies && self.spent >= STEPS
    }

    pub(super) fn renew(&mut self) {
        self.spent = 0;
    }

    pub(super) fn count_run(&mut self, steps: u64) {
        self.spent += steps;
    }

    /// Counts a replay of `steps` steps, while the failing trace has `length`. The budget is renewed
    /// whenever that trace has lost a quarter.
    pub(super) fn count_replay(&mut self, steps: usize, length: usize) {
        if length <= self.length / 4 * 3 {
            self.length = length;
            self.renew();
        }
        if steps > SHORT_REPLAY {
            self.spent += REPLAY_COST * steps as u64;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns whether 1,000 replays at each of these lengths spend the budget.
    fn is_spent_by(lengths: &[usize]) -> bool {
        let mut budget = StepBudget { applies: true, spent: 0, length: usize::MAX };
        lengths.iter().any(|&length| {
            (0..1_000).for_each(|_| budget.count_replay(length - 1, length));
            budget.is_spent()
        })
    }

    #[test]
    fn only_a_long_trace_that_hardly_shrinks_spends_the_budget() {
        assert!(is_spent_by(&[2_000, 1_900]));
        assert!(!is_spent_by(&[2_000, 1_500, 1_000]));
        assert!(!is_spent_by(&[200; 200]));
    }
}
