//! Locks.

use splitbrain_invariants::{
    Keyed, Lock, LockOperation, LockOutput, Mutex, MutexOperation, Specification,
};

use super::{Atom, Atoms, Kind, Output, Parsed, Request};
use crate::calls::Call;
use crate::datum::Datum;
use crate::function::Function;
use crate::objects::{Object, unknown_operation};

/// Locks that know their holder: it is the process, or the value that it gives as its name.
pub(in crate::objects) struct Locks;

impl Kind for Locks {
    type Spec = Keyed<Atom, Lock<Atom>>;

    fn initial(&self, _key: Atom) -> Self::Spec {
        Keyed::new(Lock::default())
    }

    fn parse_request(&self, call: &Call, key: Atom, atoms: &mut Atoms) -> Parsed<Request<Self>> {
        let is_implicit = call.value == Datum::Nil;
        if is_implicit && !call.is_session {
            let message = "the holder of the lock is unknown, because the operation has no process or \
                        its process runs several at once; write the holder as the value, or use \
                        --as mutex";
            return Err(call.request_error(message));
        }
        let by = if is_implicit { String::new() } else { format!(" by {}", call.value) };
        let process = Datum::Name(format!("process {}", call.process));
        let holder = atoms.intern(if is_implicit { &process } else { &call.value });
        let (operation, text) = match call.function {
            Function::Acquire => (LockOperation::Acquire(holder), "acquire"),
            Function::Release => (LockOperation::Release(holder), "release"),
            _ => return Err(unknown_operation(Object::Lock, call)),
        };
        Ok(Request::new((key, operation), format!("{text}{by}")))
    }

    fn parse_response(&self, call: &Call, _atoms: &mut Atoms) -> Parsed<Option<Output<Self>>> {
        lock_output(call).map(Some)
    }

    fn format_state(&self, state: &Self::Spec, key: Atom, atoms: &Atoms) -> String {
        // The holder is the only client whose release would succeed.
        let granted = |holder: &Atom| {
            let mut lock = state.object(&key).clone();
            lock.apply(&LockOperation::Release(*holder)) == LockOutput::Released
        };
        let holder = (0..atoms.values.len() as u32).map(Atom).find(granted);
        holder.map_or("free".to_string(), |holder| format!("held by {}", atoms.value(holder)))
    }

    fn format_output(&self, output: &LockOutput, _atoms: &Atoms) -> String {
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

    fn parse_request(&self, call: &Call, key: Atom, _atoms: &mut Atoms) -> Parsed<Request<Self>> {
        let (operation, text) = match call.function {
            Function::Acquire => (MutexOperation::Acquire, "acquire"),
            Function::Release => (MutexOperation::Release, "release"),
            _ => return Err(unknown_operation(Object::Mutex, call)),
        };
        Ok(Request::new((key, operation), text))
    }

    fn parse_response(&self, call: &Call, _atoms: &mut Atoms) -> Parsed<Option<Output<Self>>> {
        lock_output(call).map(Some)
    }

    fn format_state(&self, state: &Self::Spec, key: Atom, _atoms: &Atoms) -> String {
        if state.object(&key).is_held() { "held" } else { "free" }.to_string()
    }

    fn format_output(&self, output: &LockOutput, _atoms: &Atoms) -> String {
        describe(*output)
    }
}

/// Parses the response of a lock operation.
fn lock_output(call: &Call) -> Parsed<LockOutput> {
    let done = match call.response() {
        None | Some(Datum::Nil | Datum::Bool(true)) => true,
        Some(Datum::Bool(false)) => false,
        Some(value) if *value == call.value => true,
        Some(value) => {
            return Err(call.response_error(format!(
                "the {} is ok with {value}; expected nil or true for done, false for \
                     refused. Fencing tokens are not checked: leave them out",
                call.f
            )));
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
