//! Counters.

use splitbrain_invariants::{Keyed, Sum, SumOperation};

use super::{Asked, Atom, Atoms, Kind, accepted, ended_wrong, needed, number};
use crate::Misread;
use crate::calls::Call;
use crate::datum::Datum;
use crate::function::Function;
use crate::objects::{Object, unknown};

/// Numbers that are added to.
pub(in crate::objects) struct Counters {
    pub(in crate::objects) initial: i64,
}

impl Kind for Counters {
    type Spec = Keyed<Atom, Sum>;

    fn initial(&self, _key: Atom) -> Self::Spec {
        Keyed::new(Sum::new(self.initial))
    }

    fn asked(
        &mut self,
        call: &Call,
        key: Atom,
        _atoms: &mut Atoms,
    ) -> Result<Asked<Self::Spec>, Misread> {
        let by = |call: &Call| match &call.value {
            Datum::Nil => Ok(1),
            value => number(call, value),
        };
        let more = match call.function {
            Function::Read => {
                let operation = (key, SumOperation::Read);
                return Ok(Asked { operation, text: "read".to_string() });
            }
            Function::Add => number(call, needed(call, "how much to add")?)?,
            Function::Increment => by(call)?,
            Function::Decrement => by(call)?.wrapping_neg(),
            _ => return Err(unknown(Object::Counter, call)),
        };
        Ok(Asked { operation: (key, SumOperation::Add(more)), text: format!("add {more}") })
    }

    fn answered(
        &mut self,
        call: &Call,
        value: Option<&Datum>,
        _atoms: &mut Atoms,
    ) -> Result<Option<i64>, Misread> {
        if call.function != Function::Read {
            accepted(call, value)?;
            return Ok(None);
        }
        match value {
            Some(Datum::Int(total)) => Ok(Some(*total)),
            other => {
                let found = other.map_or("none".to_string(), Datum::to_string);
                ended_wrong(
                    call,
                    format!("a read of a counter needs a whole number as its value, found {found}"),
                )
            }
        }
    }

    fn state(&self, state: &Self::Spec, key: Atom, _atoms: &Atoms) -> String {
        state.object(&key).total().to_string()
    }

    fn answer(&self, output: &i64, _atoms: &Atoms) -> String {
        output.to_string()
    }
}
