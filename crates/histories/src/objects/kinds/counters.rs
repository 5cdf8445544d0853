//! Counters.

use splitbrain_invariants::{Keyed, Sum, SumOperation};

use super::{
    Atom, Atoms, Kind, Output, Parsed, Request, check_not_refused, found, number, required_value,
};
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

    fn parse_request(&self, call: &Call, key: Atom, _atoms: &mut Atoms) -> Parsed<Request<Self>> {
        let amount = |call: &Call| match &call.value {
            Datum::Nil => Ok(1),
            value => number(call, value),
        };
        let delta = match call.function {
            Function::Read => return Ok(Request::new((key, SumOperation::Read), "read")),
            Function::Add => number(call, required_value(call, "how much to add")?)?,
            Function::Increment => amount(call)?,
            Function::Decrement => amount(call)?.wrapping_neg(),
            _ => return Err(unknown_operation(Object::Counter, call)),
        };
        Ok(Request::new((key, SumOperation::Add(delta)), format!("add {delta}")))
    }

    fn parse_response(&self, call: &Call, _atoms: &mut Atoms) -> Parsed<Option<Output<Self>>> {
        if call.function != Function::Read {
            check_not_refused(call)?;
            return Ok(None);
        }
        let Some(Datum::Int(total)) = call.response() else {
            let expected = "a read of a counter needs a whole number as its value";
            return Err(call.response_error(format!("{expected}, found {}", found(call))));
        };
        Ok(Some(*total))
    }

    fn format_state(&self, state: &Self::Spec, key: Atom, _atoms: &Atoms) -> String {
        state.object(&key).total().to_string()
    }

    fn format_output(&self, output: &i64, _atoms: &Atoms) -> String {
        output.to_string()
    }
}
