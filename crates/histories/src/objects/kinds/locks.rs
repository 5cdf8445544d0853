//! Locks.

use splitbrain_invariants::{
    Keyed, Lock, LockOperation, LockOutput, Mutex, MutexOperation, Specification,
};

use super::{Asked, Atom, Atoms, Kind, ended_wrong};
use crate::Misread;
use crate::calls::Call;
use crate::datum::Datum;
use crate::function::Function;
use crate::objects::{Object, unknown};

/// Locks that know their holder: it is the process, or the value that it gives as its name.
pub(in crate::objects) struct Locks;

impl Locks {
    fn holder(call: &Call) -> Datum {
        match &call.value {
            Datum::Nil => Datum::Name(format!("process {}", call.process)),
            name => name.clone(),
        }
    }
}

impl Kind for Locks {
    type Spec = Keyed<Atom, Lock<Atom>>;

    fn initial(&self, _key: Atom) -> Self::Spec {
        Keyed::new(Lock::default())
    }

    fn asked(
        &mut self,
        call: &Call,
        key: Atom,
        atoms: &mut Atoms,
    ) -> Result<Asked<Self::Spec>, Misread> {
        let holder = Locks::holder(call);
        let own = call.value == Datum::Nil;
        if own && !call.is_session {
            let what = "the holder of the lock is unknown, because the operation has no process or \
                        its process runs several at once; write the holder as the value, or use \
                        --as mutex";
            return Err(Misread::at(call.begun, what));
        }
        let by = if own { String::new() } else { format!(" by {holder}") };
        let holder = atoms.atom(&holder);
        let (operation, text) = match call.function {
            Function::Acquire => (LockOperation::Acquire(holder), "acquire"),
            Function::Release => (LockOperation::Release(holder), "release"),
            _ => return Err(unknown(Object::Lock, call)),
        };
        Ok(Asked { operation: (key, operation), text: format!("{text}{by}") })
    }

    fn answered(
        &mut self,
        call: &Call,
        value: Option<&Datum>,
        _atoms: &mut Atoms,
    ) -> Result<Option<LockOutput>, Misread> {
        parse_response(call, value).map(Some)
    }

    fn state(&self, state: &Self::Spec, key: Atom, atoms: &Atoms) -> String {
        // The holder is the only client whose release would succeed.
        let granted = |holder: &Atom| {
            let mut lock = state.object(&key).clone();
            lock.apply(&LockOperation::Release(*holder)) == LockOutput::Released
        };
        let holder = (0..atoms.values.len() as u32).map(Atom).find(granted);
        holder.map_or("free".to_string(), |holder| format!("held by {}", atoms.value(holder)))
    }

    fn answer(&self, output: &LockOutput, _atoms: &Atoms) -> String {
        describe(*output)
    }
}

/// Mutexes, which do not know who has them.
pub(in crate::objects) struct Mutexes;

impl Kind for Mutexes {
    type Spec = Keyed<Atom, Mutex>;

    fn initial(&self, _key: Atom) -> Self::Spec {
        Keyed::new(Mutex::default())
    }

    fn asked(
        &mut self,
        call: &Call,
        key: Atom,
        _atoms: &mut Atoms,
    ) -> Result<Asked<Self::Spec>, Misread> {
        let (operation, text) = match call.function {
            Function::Acquire => (MutexOperation::Acquire, "acquire"),
            Function::Release => (MutexOperation::Release, "release"),
            _ => return Err(unknown(Object::Mutex, call)),
        };
        Ok(Asked { operation: (key, operation), text: text.to_string() })
    }

    fn answered(
        &mut self,
        call: &Call,
        value: Option<&Datum>,
        _atoms: &mut Atoms,
    ) -> Result<Option<LockOutput>, Misread> {
        parse_response(call, value).map(Some)
    }

    fn state(&self, state: &Self::Spec, key: Atom, _atoms: &Atoms) -> String {
        if state.object(&key).is_held() { "held" } else { "free" }.to_string()
    }

    fn answer(&self, output: &LockOutput, _atoms: &Atoms) -> String {
        describe(*output)
    }
}

/// Parses the response of a lock operation.
fn parse_response(call: &Call, value: Option<&Datum>) -> Result<LockOutput, Misread> {
    let done = match value {
        None | Some(Datum::Nil | Datum::Bool(true)) => true,
        Some(Datum::Bool(false)) => false,
        Some(value) if *value == call.value => true,
        Some(value) => {
            return ended_wrong(
                call,
                format!(
                    "the {} is ok with {value}; expected nil or true for done, false for \
                     refused. Fencing tokens are not checked: leave them out",
                    call.f
                ),
            );
        }
    };
    Ok(match (call.function == Function::Acquire, done) {
        (true, true) => LockOutput::Granted,
        (true, false) => LockOutput::Refused,
        (false, true) => LockOutput::Released,
        (false, false) => LockOutput::NotHeld,
    })
}

fn describe(output: LockOutput) -> String {
    let text = match output {
        LockOutput::Granted => "granted",
        LockOutput::Refused => "refused",
        LockOutput::Released => "released",
        LockOutput::NotHeld => "not held",
    };
    text.to_string()
}
