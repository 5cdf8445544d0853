//! Registers that count their writes.

use splitbrain_invariants::{
    Keyed, VersionedRegister, VersionedRegisterOperation, VersionedRegisterOutput,
};

use super::{Asked, Atom, Atoms, Kind, ended_wrong};
use crate::Misread;
use crate::calls::Call;
use crate::datum::Datum;
use crate::function::Function;
use crate::objects::{Object, unknown};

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

    fn asked(
        &mut self,
        call: &Call,
        key: Atom,
        atoms: &mut Atoms,
    ) -> Result<Asked<Self::Spec>, Misread> {
        if call.function == Function::Read {
            let operation = (key, VersionedRegisterOperation::Read);
            return Ok(Asked { operation, text: "read".to_string() });
        }
        let is_cas = call.function == Function::Cas;
        if !is_cas && call.function != Function::Write {
            return Err(unknown(Object::VersionedRegister, call));
        }
        let value = call.value.pair().map(|(_, value)| value);
        let (operation, text) = match value.map(|value| (value, value.pair())) {
            Some((_, Some((expected, new)))) if is_cas && *new != Datum::Nil => {
                let text = format!("cas {expected} to {new}");
                let expected = (*expected != Datum::Nil).then(|| atoms.atom(expected));
                let new = atoms.atom(new);
                (VersionedRegisterOperation::CompareAndSwap { expected, new }, text)
            }
            Some((value, _)) if !is_cas && *value != Datum::Nil => {
                (VersionedRegisterOperation::Write(atoms.atom(value)), format!("write {value}"))
            }
            _ => {
                let shape = if is_cas { "[nil [expected new]]" } else { "[nil value]" };
                let what = format!(
                    "a {} needs a version, which is nil before it is known, and a value: {shape}; \
                     found {}",
                    call.f, call.value
                );
                return Err(Misread::at(call.begun, what));
            }
        };
        Ok(Asked { operation: (key, operation), text })
    }

    fn answered(
        &mut self,
        call: &Call,
        value: Option<&Datum>,
        atoms: &mut Atoms,
    ) -> Result<Option<VersionedRegisterOutput<Atom>>, Misread> {
        let reads = call.function == Function::Read;
        let nothing = (reads && value == Some(&Datum::Nil)).then_some((&Datum::Nil, &Datum::Nil));
        let Some((version, value)) = value.and_then(Datum::pair).or(nothing) else {
            return ended_wrong(
                call,
                format!("the {} is ok without a version; write [version value]", call.f),
            );
        };
        let asked = call.value.pair().map(|(_, asked)| asked);
        if !reads && asked != Some(value) {
            return ended_wrong(call, format!("the {} is ok with another value, {value}", call.f));
        }
        let nothing = *value == Datum::Nil;
        match version {
            Datum::Nil if reads && nothing && self.nil_is_unknown => Ok(None),
            Datum::Nil if reads && nothing => {
                Ok(Some(VersionedRegisterOutput::Holds { version: 0, value: None }))
            }
            Datum::Int(version) if *version >= 0 => {
                let version = version.unsigned_abs();
                Ok(Some(match reads {
                    true => {
                        let value = (!nothing).then(|| atoms.atom(value));
                        VersionedRegisterOutput::Holds { version, value }
                    }
                    false => VersionedRegisterOutput::Written { version },
                }))
            }
            other => {
                ended_wrong(call, format!("expected the version as a number from 0, found {other}"))
            }
        }
    }

    /// A write returns its version.
    fn has_answer(_function: Function) -> bool {
        true
    }

    fn refusal(&self) -> Option<VersionedRegisterOutput<Atom>> {
        Some(VersionedRegisterOutput::Differs { version: 0, value: None })
    }

    fn state(&self, state: &Self::Spec, key: Atom, atoms: &Atoms) -> String {
        let register = state.object(&key);
        versioned(register.version(), register.value().copied(), atoms)
    }

    fn answer(&self, output: &VersionedRegisterOutput<Atom>, atoms: &Atoms) -> String {
        match output {
            VersionedRegisterOutput::Holds { version, value } => versioned(*version, *value, atoms),
            VersionedRegisterOutput::Written { version } => format!("version {version}"),
            VersionedRegisterOutput::Differs { version, value } => {
                format!("refused: it is {}", versioned(*version, *value, atoms))
            }
        }
    }
}

/// Formats a version and a value as histories do.
fn versioned(version: u64, value: Option<Atom>, atoms: &Atoms) -> String {
    format!("[{version} {}]", atoms.text(value))
}
