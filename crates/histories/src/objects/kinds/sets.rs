//! Sets.

use std::collections::BTreeSet;

use splitbrain_invariants::{Keyed, Set, SetOperation, SetOutput};

use super::{Asked, Atom, Atoms, Kind, done, ended_wrong, needed};
use crate::Misread;
use crate::calls::Call;
use crate::datum::Datum;
use crate::function::Function;
use crate::objects::{Object, unknown};

/// Values that are in or out.
pub(in crate::objects) struct Sets;

impl Sets {
    fn text(members: &BTreeSet<Atom>, atoms: &Atoms) -> String {
        const SHOWN: usize = 8;
        let mut texts: Vec<String> =
            members.iter().take(SHOWN).map(|atom| atoms.value(*atom).to_string()).collect();
        if members.len() > SHOWN {
            texts.push(format!("and {} more", members.len() - SHOWN));
        }
        format!("#{{{}}}", texts.join(" "))
    }
}

impl Kind for Sets {
    type Spec = Keyed<Atom, Set<Atom>>;

    fn initial(&self, _key: Atom) -> Self::Spec {
        Keyed::new(Set::default())
    }

    fn asked(
        &mut self,
        call: &Call,
        key: Atom,
        atoms: &mut Atoms,
    ) -> Result<Asked<Self::Spec>, Misread> {
        if call.function == Function::Read {
            let operation = (key, SetOperation::Read);
            return Ok(Asked { operation, text: "read".to_string() });
        }
        let (of, text): (fn(Atom) -> SetOperation<Atom>, _) = match call.function {
            Function::Add => (SetOperation::Add, "add"),
            Function::Remove | Function::Delete => (SetOperation::Remove, "remove"),
            _ => return Err(unknown(Object::Set, call)),
        };
        let value = needed(call, "the element")?;
        Ok(Asked { operation: (key, of(atoms.atom(value))), text: format!("{text} {value}") })
    }

    fn answered(
        &mut self,
        call: &Call,
        value: Option<&Datum>,
        atoms: &mut Atoms,
    ) -> Result<Option<SetOutput<Atom>>, Misread> {
        if call.function != Function::Read {
            done(call, value)?;
            return Ok(Some(SetOutput::Done));
        }
        match value {
            Some(Datum::Set(values) | Datum::List(values)) => {
                let mut members = BTreeSet::new();
                for value in values {
                    // No state has a member twice, so a duplicate becomes a member that no state
                    // has.
                    if !members.insert(atoms.atom(value)) {
                        members.insert(atoms.atom(&Datum::Name(format!("{value} again"))));
                    }
                }
                Ok(Some(SetOutput::Members(members)))
            }
            other => {
                let found = other.map_or("none".to_string(), Datum::to_string);
                let how = match other {
                    Some(Datum::Nil) => {
                        "; record an empty set as [] (Go writes a nil slice as null)"
                    }
                    _ => "",
                };
                ended_wrong(
                    call,
                    format!("a read of a set needs all members as its value, found {found}{how}"),
                )
            }
        }
    }

    fn state(&self, state: &Self::Spec, key: Atom, atoms: &Atoms) -> String {
        Sets::text(state.object(&key).members(), atoms)
    }

    fn answer(&self, output: &SetOutput<Atom>, atoms: &Atoms) -> String {
        match output {
            SetOutput::Done => "done".to_string(),
            SetOutput::Members(members) => Sets::text(members, atoms),
        }
    }
}
