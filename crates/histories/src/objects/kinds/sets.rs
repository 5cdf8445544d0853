//! Sets.

use std::collections::BTreeSet;

use splitbrain_invariants::{Keyed, Set, SetOperation, SetOutput};

use super::{Atom, Atoms, Kind, Output, Parsed, Request, check_success, found, required_value};
use crate::calls::Call;
use crate::datum::Datum;
use crate::function::Function;
use crate::objects::{Object, unknown_operation};

/// Sets that are read atomically.
pub(in crate::objects) struct Sets;

impl Sets {
    fn text(members: &BTreeSet<Atom>, atoms: &Atoms) -> String {
        const MAX_SHOWN: usize = 8;
        let mut texts: Vec<String> =
            members.iter().take(MAX_SHOWN).map(|atom| atoms.value(*atom).to_string()).collect();
        if members.len() > MAX_SHOWN {
            texts.push(format!("and {} more", members.len() - MAX_SHOWN));
        }
        format!("#{{{}}}", texts.join(" "))
    }
}

impl Kind for Sets {
    type Spec = Keyed<Atom, Set<Atom>>;

    fn initial(&self, _key: Atom) -> Self::Spec {
        Keyed::new(Set::default())
    }

    fn parse_request(&self, call: &Call, key: Atom, atoms: &mut Atoms) -> Parsed<Request<Self>> {
        let (variant, text): (fn(Atom) -> SetOperation<Atom>, _) = match call.function {
            Function::Read => return Ok(Request::new((key, SetOperation::Read), "read")),
            Function::Add => (SetOperation::Add, "add"),
            Function::Remove | Function::Delete => (SetOperation::Remove, "remove"),
            _ => return Err(unknown_operation(Object::Set, call)),
        };
        let value = required_value(call, "the element")?;
        Ok(Request::new((key, variant(atoms.intern(value))), format!("{text} {value}")))
    }

    fn parse_response(&self, call: &Call, atoms: &mut Atoms) -> Parsed<Option<Output<Self>>> {
        if call.function != Function::Read {
            check_success(call)?;
            return Ok(Some(SetOutput::Done));
        }
        let Some(Datum::Set(values) | Datum::List(values)) = call.response() else {
            let mut message =
                format!("a read of a set needs all members as its value, found {}", found(call));
            if call.response() == Some(&Datum::Nil) {
                message += "; record an empty set as [] (Go writes a nil slice as null)";
            }
            return Err(call.response_error(message));
        };
        let mut members = BTreeSet::new();
        for value in values {
            // No state has a member twice, so a duplicate becomes a member that no state has.
            if !members.insert(atoms.intern(value)) {
                members.insert(atoms.intern(&Datum::Name(format!("{value} again"))));
            }
        }
        Ok(Some(SetOutput::Members(members)))
    }

    fn format_state(&self, state: &Self::Spec, key: Atom, atoms: &Atoms) -> String {
        Sets::text(state.object(&key).members(), atoms)
    }

    fn format_output(&self, output: &SetOutput<Atom>, atoms: &Atoms) -> String {
        match output {
            SetOutput::Done => "done".to_string(),
            SetOutput::Members(members) => Sets::text(members, atoms),
        }
    }
}
