//! Registers and stores whose values are only written.

use splitbrain_invariants::{KeyValue, KeyValueOperation, KeyValueOutput, Specification};

use super::{Atom, Atoms, Kind, Output, Parsed, Request, check_success};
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

    fn parse_request(&self, call: &Call, key: Atom, atoms: &mut Atoms) -> Parsed<Request<Self>> {
        use KeyValueOperation::{CompareAndSwap, Get, Put};
        let value = &call.value;
        Ok(match call.function {
            Function::Read => Request::new(Get(key), "read"),
            Function::Delete => Request::new(Put(key, self.absent), "delete"),
            Function::Write => {
                Request::new(Put(key, atoms.intern(value)), format!("write {value}"))
            }
            Function::Cas => {
                let Some((expected, new)) = value.pair() else {
                    let message = format!("a cas needs two values, [expected new], found {value}");
                    return Err(call.request_error(message));
                };
                let text = format!("cas {expected} to {new}");
                let expected = Some(atoms.intern(expected));
                Request::new(CompareAndSwap { key, expected, new: atoms.intern(new) }, text)
            }
            _ => return Err(unknown_operation(self.object, call)),
        })
    }

    fn parse_response(&self, call: &Call, atoms: &mut Atoms) -> Parsed<Option<Output<Self>>> {
        if call.function == Function::Cas {
            check_success(call)?;
            return Ok(Some(KeyValueOutput::Swapped));
        }
        if matches!(call.function, Function::Write | Function::Delete) {
            check_success(call)?;
            return Ok(Some(KeyValueOutput::Written));
        }
        match call.response() {
            Some(Datum::Nil) if self.nil_is_unknown => Ok(None),
            Some(value) => Ok(Some(KeyValueOutput::Found(Some(atoms.intern(value))))),
            None => Err(call.response_error(
                "the read is ok and has no value; write what was read, nil if there was nothing",
            )),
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
            KeyValueOutput::Differs(value) => {
                format!("a refusal (the value is {})", atoms.text(*value))
            }
        }
    }
}
