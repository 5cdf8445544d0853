//! Former names, which released code may still use.

use crate::{InvariantResult, Isolated, Transaction, Value};

pub mod root {
    pub use crate::{
        InvalidHistory as Unfit, InvariantError as Broken, InvariantResult as Held,
        OperationRef as Told, TransactionOutcome as Fate, violated as broken,
    };
}

#[doc(hidden)]
impl<N: Value, K: Value, V: Value> Isolated<N, K, V> {
    pub fn tell(&mut self, transaction: Transaction<N, K, V>) -> InvariantResult {
        self.record(transaction)
    }
}
