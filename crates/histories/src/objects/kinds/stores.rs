//! Registers and stores whose values are only written.

use splitbrain_invariants::{KeyValue, KeyValueOperation, KeyValueOutput, Specification};

use super::{Atom, Atoms, Kind, Request, check_success, response_error};
use crate::ParseError;
use crate::calls::Call;
use crate::datum::Datum;
use crate::function::Function;
use crate::objects::{Object, unknown_operation};

/// Registers and stores.
pub(in crate::objects) struct Stores {
    pub(in crate::objects) object: Object,
    /// The initial value of every key.
    pub(in crate::objects) initial: Atom,
    /// The value of a deleted key. It is stored like any other, so that nil can be written.
    pub(in crate::objects) absent: Atom,
    /// Whether a read of nil carries no information.
    pub(in crate::objects) nil_is_unknown: bool,
}

impl Kind for Stores {
    type Spec = KeyValue<Atom, Atom>;

    fn initial(&self, key: Atom) -> Self::Spec {
        let mut store = KeyValue::new();
        store.apply(&KeyValueOperation::Put(key, self.initial));
        store
    }

    fn parse_request(
        &mut self,
        call: &Call,
        key: Atom,
        atoms: &mut Atoms,
    ) -> Result<Request<Self::Spec>, ParseError> {
        if call.function == Function::Read {
            return Ok(Request {
                operation: KeyValueOperation::Get(key),
                text: "read".to_string(),
            });
        }
        if call.function == Function::Delete {
            let operation = KeyValueOperation::Put(key, self.absent);
            return Ok(Request { operation, text: "delete".to_string() });
        }
        if call.function == Function::Write {
            let value = &call.value;
            let operation = KeyValueOperation::Put(key, atoms.intern(value));
            return Ok(Request { operation, text: format!("write {value}") });
        }
        if call.function != Function::Cas {
            return Err(unknown_operation(self.object, call));
        }
        let Some((expected, new)) = call.value.pair() else {
            return Err(ParseError::at(
                call.invoked_at,
                format!("a cas needs two values, [expected new], found {}", call.value),
            ));
        };
        let text = format!("cas {expected} to {new}");
        let expected = Some(atoms.intern(expected));
        let new = atoms.intern(new);
        Ok(Request { operation: KeyValueOperation::CompareAndSwap { key, expected, new }, text })
    }

    fn parse_response(
        &mut self,
        call: &Call,
        value: Option<&Datum>,
        atoms: &mut Atoms,
    ) -> Result<Option<KeyValueOutput<Atom>>, ParseError> {
        if call.function == Function::Cas {
            check_success(call, value)?;
            return Ok(Some(KeyValueOutput::Swapped));
        }
        if matches!(call.function, Function::Write | Function::Delete) {
            check_success(call, value)?;
            return Ok(Some(KeyValueOutput::Written));
        }
        match value {
            Some(Datum::Nil) if self.nil_is_unknown => Ok(None),
            Some(value) => Ok(Some(KeyValueOutput::Found(Some(atoms.intern(value))))),
            None => response_error(
                call,
                "the read is ok and has no value; write what was read, nil if there was nothing"
                    .to_string(),
            ),
        }
    }

    fn refusal(&self) -> Option<KeyValueOutput<Atom>> {
        Some(KeyValueOutput::Differs(None))
    }

    fn format_state(&self, state: &Self::Spec, key: Atom, atoms: &Atoms) -> String {
        match state.clone().apply(&KeyValueOperation::Get(key)) {
            KeyValueOutput::Found(value) => atoms.text(value),
            _ => unreachable!("a get finds something or nothing"),
        }
    }

    fn format_output(&self, output: &KeyValueOutput<Atom>, atoms: &Atoms) -> String {
        match output {
            KeyValueOutput::Found(value) => atoms.text(*value),
            KeyValueOutput::Written => "written".to_string(),
            KeyValueOutput::Swapped => "swapped".to_string(),
            KeyValueOutput::Differs(value) => format!("refused: it is {}", atoms.text(*value)),
        }
    }
}
