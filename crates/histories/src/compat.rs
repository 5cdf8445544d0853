//! Former names, which released code may still use.

use splitbrain_invariants::{Isolation, Serialization};

use crate::ParseError;
use crate::objects::Object;
use crate::transactions::Transactions;

pub mod root {
    pub use crate::{ParseError as Misread, Position as Place};
}
pub mod objects {
    pub use crate::objects::{
        HistoryReport as Looked, HistoryVerdict as Told, PossibleState as Situation,
        check_calls as look,
    };
}

#[doc(hidden)]
impl Object {
    pub fn alike(self) -> Option<Object> {
        self.alternative()
    }
}

#[doc(hidden)]
impl Transactions {
    pub fn judge(
        &self,
        level: Isolation,
        may_go_on: &mut dyn FnMut(u64) -> bool,
    ) -> Result<Serialization, ParseError> {
        self.check_level(level, may_go_on)
    }
}
