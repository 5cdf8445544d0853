//! A number that is added to.

use super::Specification;

/// An integer that supports addition, 0 by default. Every operation returns the resulting total.
///
/// *Source.* Fetch-and-add, as in Herlihy, *Wait-Free Synchronization* (1991), §3. A
/// [`Counter`](super::Counter) is one that 1 is added to.
///
/// ```
/// use splitbrain_invariants::{Specification, Sum, SumOperation};
///
/// let mut sum = Sum::default();
/// assert_eq!(sum.apply(&SumOperation::Add(5)), 5);
/// assert_eq!(sum.apply(&SumOperation::Add(-2)), 3);
/// assert_eq!(sum.apply(&SumOperation::Read), 3);
/// ```
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Sum {
    total: i64,
}

impl Sum {
    /// Creates a sum with the given initial total.
    pub const fn new(total: i64) -> Self {
        Sum { total }
    }

    /// Returns the current total.
    pub const fn total(&self) -> i64 {
        self.total
    }
}

/// An operation on a [`Sum`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum SumOperation {
    /// Adds this amount.
    Add(i64),
    /// Returns the total.
    Read,
}

impl Specification for Sum {
    type Operation = SumOperation;
    type Output = i64;

    /// The total wraps around on overflow.
    fn apply(&mut self, operation: &SumOperation) -> i64 {
        if let SumOperation::Add(delta) = operation {
            self.total = self.total.wrapping_add(*delta);
        }
        self.total
    }

    fn reads_only(operation: &SumOperation) -> bool {
        matches!(operation, SumOperation::Read | SumOperation::Add(0))
    }

    fn reveals_state(_operation: &Self::Operation, _output: &Self::Output) -> bool {
        true
    }

    /// The total lies between the least and the greatest that the additions can give.
    fn rules_out(
        &self,
        certain: &[&Self::Operation],
        possible: &[&Self::Operation],
        operation: &Self::Operation,
        output: &Self::Output,
    ) -> bool {
        let amount = |operation: &&SumOperation| match operation {
            SumOperation::Add(delta) => i128::from(*delta),
            SumOperation::Read => 0,
        };
        let total =
            i128::from(self.total) + amount(&operation) + certain.iter().map(amount).sum::<i128>();
        let least = total + possible.iter().map(|other| amount(other).min(0)).sum::<i128>();
        let greatest = total + possible.iter().map(|other| amount(other).max(0)).sum::<i128>();
        match (i64::try_from(least), i64::try_from(greatest)) {
            (Ok(least), Ok(greatest)) => !(least..=greatest).contains(output),
            // The total may have wrapped around.
            _ => false,
        }
    }
}
