//! Registers that count their writes.

use splitbrain_invariants::{
    Keyed, VersionedRegister, VersionedRegisterOperation, VersionedRegisterOutput,
};

use super::{Atom, Atoms, Kind, Output, Parsed, Request};
use crate::calls::Call;
use crate::datum::Datum;
use crate::function::Function;
use crate::objects::{Object, unknown_operation};

/// Registers whose values are written with their versions.
pub(in crate::objects) struct VersionedRegisters {
    /// The initial value of every key.
    pub(in crate::objects) initial: Option<Atom>,
    /// Whether a read of nil carries no information.
    pub(in crate::objects) nil_is_unknown: bool,
}

impl Kind for VersionedRegisters {
    type Spec = Keyed<Atom, VersionedRegister<Atom>>;

    fn initial(&self, _key: Atom) -> Self::Spec {
        Keyed::new(VersionedRegister::new(self.initial))
    }

    fn parse_request(&self, call: &Call, key: Atom, atoms: &mut Atoms) -> Parsed<Request<Self>> {
        if call.function == Function::Read {
            return Ok(Request::new((key, VersionedRegisterOperation::Read), "read"));
        }
        let is_cas = call.function == Function::Cas;
        if !is_cas && call.function != Function::Write {
            return Err(unknown_operation(Object::VersionedRegister, call));
        }
        let value = call.value.pair().map(|(_, value)| value);
        let (operation, text) = match value.map(|value| (value, value.pair())) {
            Some((_, Some((expected, new)))) if is_cas && *new != Datum::Nil => {
                let text = format!("cas {expected} to {new}");
                let expected = (*expected != Datum::Nil).then(|| atoms.intern(expected));
                let new = atoms.intern(new);
                (VersionedRegisterOperation::CompareAndSwap { expected, new }, text)
            }
            Some((value, _)) if !is_cas && *value != Datum::Nil => {
                (VersionedRegisterOperation::Write(atoms.intern(value)), format!("write {value}"))
            }
            _ => {
                let shape = if is_cas { "[nil [expected new]]" } else { "[nil value]" };
                let message = format!(
                    "a {} needs a version, which is nil before it is known, and a value: {shape}; \
                     found {}",
                    call.f, call.value
                );
                return Err(call.request_error(message));
            }
        };
        Ok(Request::new((key, operation), text))
    }

    fn parse_response(&self, call: &Call, atoms: &mut Atoms) -> Parsed<Option<Output<Self>>> {
        let is_read = call.function == Function::Read;
        let value = call.response();
        let absent = (is_read && value == Some(&Datum::Nil)).then_some((&Datum::Nil, &Datum::Nil));
        let Some((version, value)) = value.and_then(Datum::pair).or(absent) else {
            return Err(call.response_error(format!(
                "the {} is ok without a version; write [version value]",
                call.f
            )));
        };
        let argument = call.value.pair().map(|(_, argument)| argument);
        if !is_read && argument != Some(value) {
            return Err(
                call.response_error(format!("the {} is ok with another value, {value}", call.f))
            );
        }
        let absent = *value == Datum::Nil;
        match version {
            Datum::Nil if is_read && absent && self.nil_is_unknown => Ok(None),
            Datum::Nil if is_read && absent => {
                Ok(Some(VersionedRegisterOutput::Holds { version: 0, value: None }))
            }
            Datum::Int(version) if *version >= 0 => {
                let version = version.unsigned_abs();
                Ok(Some(if is_read {
                    let value = (!absent).then(|| atoms.intern(value));
                    VersionedRegisterOutput::Holds { version, value }
                } else {
                    VersionedRegisterOutput::Written { version }
                }))
            }
            other => Err(call
                .response_error(format!("expected the version as a number from 0, found {other}"))),
        }
    }

    /// A write returns its version.
    fn has_answer(_function: Function) -> bool {
        true
    }

    fn refusal(&self) -> Option<VersionedRegisterOutput<Atom>> {
        Some(VersionedRegisterOutput::Differs { version: 0, value: None })
    }

    fn format_state(&self, state: &Self::Spec, key: Atom, atoms: &Atoms) -> String {
        let register = state.object(&key);
        versioned(register.version(), register.value().copied(), atoms)
    }

    fn format_output(&self, output: &VersionedRegisterOutput<Atom>, atoms: &Atoms) -> String {
        match output {
            VersionedRegisterOutput::Holds { version, value } => versioned(*version, *value, atoms),
            VersionedRegisterOutput::Written { version } => format!("version {version}"),
            VersionedRegisterOutput::Differs { version, value } => {
                format!("a refusal (the value is {})", versioned(*version, *value, atoms))
            }
        }
    }
}

/// Formats a version and a value as histories do.
fn versioned(version: u64, value: Option<Atom>, atoms: &Atoms) -> String {
    format!("[{version} {}]", atoms.text(value))
}
