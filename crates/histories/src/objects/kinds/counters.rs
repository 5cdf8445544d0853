//! Counters.

use splitbrain_invariants::{Keyed, Sum, SumOperation};

use super::{
    Atom, Atoms, Kind, Request, check_not_refused, number, required_value, response_error,
};
use crate::ParseError;
use crate::calls::Call;
use crate::datum::Datum;
use crate::function::Function;
use crate::objects::{Object, unknown_operation};

/// Numbers that are added to.
pub(in crate::objects) struct Counters {
    pub(in crate::objects) initial: i64,
}

impl Kind for Counters {
    type Spec = Keyed<Atom, Sum>;

    fn initial(&self, _key: Atom) -> Self::Spec {
        Keyed::new(Sum::new(self.initial))
    }

    fn parse_request(
        &mut self,
        call: &Call,
        key: Atom,
        _atoms: &mut Atoms,
    ) -> Result<Request<Self::Spec>, ParseError> {
        let amount = |call: &Call| match &call.value {
            Datum::Nil => Ok(1),
            value => number(call, value),
        };
        let delta = match call.function {
            Function::Read => {
                let operation = (key, SumOperation::Read);
                return Ok(Request { operation, text: "read".to_string() });
            }
            Function::Add => number(call, required_value(call, "how much to add")?)?,
            Function::Increment => amount(call)?,
            Function::Decrement => amount(call)?.wrapping_neg(),
            _ => return Err(unknown_operation(Object::Counter, call)),
        };
        Ok(Request { operation: (key, SumOperation::Add(delta)), text: format!("add {delta}") })
    }

    fn parse_response(
        &mut self,
        call: &Call,
        value: Option<&Datum>,
        _atoms: &mut Atoms,
    ) -> Result<Option<i64>, ParseError> {
        if call.function != Function::Read {
            check_not_refused(call, value)?;
            return Ok(None);
        }
        match value {
            Some(Datum::Int(total)) => Ok(Some(*total)),
            other => {
                let found = other.map_or("none".to_string(), Datum::to_string);
                response_error(
                    call,
                    format!("a read of a counter needs a whole number as its value, found {found}"),
                )
            }
        }
    }

    fn format_state(&self, state: &Self::Spec, key: Atom, _atoms: &Atoms) -> String {
        state.object(&key).total().to_string()
    }

    fn format_output(&self, output: &i64, _atoms: &Atoms) -> String {
        output.to_string()
    }
}
