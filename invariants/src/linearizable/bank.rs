//! A bank with transfers between accounts.

use super::Specification;
use crate::Value;
use std::collections::BTreeMap;

/// Accounts with balances. A transfer preserves the total, and a read returns all balances
/// atomically. A balance may be negative.
///
/// *Source.* The bank that Jepsen tests databases with (`jepsen.tests.bank`).
///
/// ```
/// use splitbrain_invariants::{Bank, BankOperation, BankOutput, Specification};
///
/// let mut bank = Bank::new([('a', 10), ('b', 0)]);
/// let transfer = BankOperation::Transfer { from: 'a', to: 'b', amount: 4 };
/// assert_eq!(bank.apply(&transfer), BankOutput::Transferred);
/// assert_eq!(bank.apply(&BankOperation::Read), BankOutput::Balances([('a', 6), ('b', 4)].into()));
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[cfg_attr(feature = "serde", serde(bound(serialize = "A: serde::Serialize")))]
#[cfg_attr(feature = "serde", serde(bound(deserialize = "A: Ord + serde::Deserialize<'de>")))]
pub struct Bank<A> {
    #[cfg_attr(feature = "serde", serde(with = "crate::table::pairs"))]
    balances: BTreeMap<A, i64>,
}

impl<A: Value> Bank<A> {
    /// Creates a bank with the given initial balances.
    pub fn new(balances: impl IntoIterator<Item = (A, i64)>) -> Self {
        Bank { balances: balances.into_iter().collect() }
    }

    /// Returns the balance of each account.
    pub const fn balances(&self) -> &BTreeMap<A, i64> {
        &self.balances
    }
}

/// An operation on a [`Bank`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum BankOperation<A> {
    /// Returns all balances.
    Read,
    /// Moves `amount` between two accounts.
    Transfer {
        /// The account to debit.
        from: A,
        /// The account to credit.
        to: A,
        /// The amount to move.
        amount: i64,
    },
}

/// The result of an operation on a [`Bank`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[cfg_attr(feature = "serde", serde(bound(deserialize = "A: Ord + serde::Deserialize<'de>")))]
pub enum BankOutput<A> {
    /// The balances that a read found.
    Balances(BTreeMap<A, i64>),
    /// A transfer completed.
    Transferred,
}

impl<A: Value> Specification for Bank<A> {
    type Operation = BankOperation<A>;
    type Output = BankOutput<A>;

    /// Balances wrap around on overflow.
    fn apply(&mut self, operation: &Self::Operation) -> Self::Output {
        let BankOperation::Transfer { from, to, amount } = operation else {
            return BankOutput::Balances(self.balances.clone());
        };
        for (account, delta) in [(from, amount.wrapping_neg()), (to, *amount)] {
            let balance = self.balances.entry(account.clone()).or_default();
            *balance = balance.wrapping_add(delta);
        }
        BankOutput::Transferred
    }

    fn reads_only(operation: &Self::Operation) -> bool {
        matches!(operation, BankOperation::Read)
    }

    fn reveals_state(operation: &Self::Operation, _output: &Self::Output) -> bool {
        matches!(operation, BankOperation::Read)
    }

    /// No transfer changes the total.
    fn rules_out(
        &self,
        _certain: &[&Self::Operation],
        _possible: &[&Self::Operation],
        _operation: &Self::Operation,
        output: &Self::Output,
    ) -> bool {
        let total =
            |balances: &BTreeMap<A, i64>| balances.values().copied().fold(0, i64::wrapping_add);
        matches!(output, BankOutput::Balances(read) if total(read) != total(&self.balances))
    }
}
