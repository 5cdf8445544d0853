//! Decides from the history whether a key is free for an `acquire` or a `cas`, so that nothing
//! explains a refusal.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use splitbrain_histories::{is_acquire, is_cas, is_release, is_write};

use crate::operation::{Operation, Type};

#[derive(Default)]
pub(super) struct FreeKeys(BTreeMap<String, Key>);

#[derive(Default)]
struct Key {
    /// The processes that may hold it as a lock.
    holders: BTreeSet<String>,
    /// Its value as a register, if that is known.
    value: Option<Value>,
}

impl FreeKeys {
    /// Records an operation. Returns whether it is an `acquire` or a `cas` that was granted, or was
    /// refused although each of its keys is free.
    pub fn record(&mut self, invocation: &Operation, end: &Operation) -> bool {
        let mut is_free = None;
        let has_result = end.kind == Type::Ok && !invocation.is_conditional();
        for part in if has_result { end } else { invocation }.parts() {
            let Some(name) = &part.key else { continue };
            let (key, f) = (self.0.entry(name.clone()).or_default(), part.f.as_str());
            if is_acquire(f) {
                *is_free.get_or_insert(true) &= key.holders.is_empty();
            } else if is_cas(f) {
                *is_free.get_or_insert(true) &=
                    key.value.as_ref().is_some_and(|it| part.found() == Some(it));
            }

            match end.kind {
                Type::Ok if is_acquire(f) => key.holders = [end.process.clone()].into(),
                Type::Info if is_acquire(f) => _ = key.holders.insert(end.process.clone()),
                Type::Ok if is_release(f) => _ = key.holders.remove(&end.process),
                Type::Ok if is_cas(f) || is_write(f) => key.value = part.written().cloned(),
                Type::Ok | Type::Info if part.is_update() => key.value = None,
                Type::Ok if has_result => key.value = part.found().cloned(),
                // These neither change the key nor show its value.
                Type::Invoke | Type::Ok | Type::Fail | Type::Info => {}
            }
        }
        is_free.is_some_and(|is_free| end.kind == Type::Ok || end.kind == Type::Fail && is_free)
    }
}
