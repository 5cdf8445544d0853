//! A cache of the values already checked in a store, so that only changed ones are checked again.
//!
//! The cache shares each value with its store, which copies a value before it changes it. So a
//! value at the same address is unchanged, as most are after one step in a large store.

use splitbrain::data;
use std::sync::Arc;

use super::{Entries, Entry, Key};
use crate::parts::dots::DotContext;

/// The entries of one store, or their versions, as last checked, sorted by key.
#[data]
pub(super) struct Looked<T>(Vec<(Key, Arc<T>)>);

impl<T> Default for Looked<T> {
    fn default() -> Self {
        Looked(Vec::new())
    }
}

impl Looked<Entry> {
    /// Checks each changed entry, passing its key, old value and new value. Returns whether all
    /// pass and no key was removed.
    pub(super) fn check_changed(
        &mut self,
        entries: &Entries,
        check: impl FnMut(Key, Option<&Entry>, &Arc<Entry>) -> bool,
    ) -> bool {
        self.check_changed_by(entries, |entry| entry, check)
    }
}

impl Looked<DotContext> {
    /// Returns whether each key's entry still reflects all of its cached updates.
    pub(super) fn is_included_in(&self, entries: &Entries) -> bool {
        let mut current = entries.iter();
        self.0.iter().all(|(key, before)| {
            current.find(|(other, _)| *other >= key).is_some_and(|(other, entry)| {
                other == key
                    && (Arc::ptr_eq(&entry.version, before) || entry.version.includes(before))
            })
        })
    }

    /// Returns the cached version of each key.
    pub(super) fn versions(&self) -> impl Iterator<Item = &Arc<DotContext>> {
        self.0.iter().map(|(_, version)| version)
    }
}

impl<T> Looked<T> {
    /// Like `check_changed`, but for the `part` of each entry.
    pub(super) fn check_changed_by(
        &mut self,
        entries: &Entries,
        part: impl Fn(&Arc<Entry>) -> &Arc<T>,
        mut check: impl FnMut(Key, Option<&T>, &Arc<T>) -> bool,
    ) -> bool {
        let mut ok = true;
        let mut index = 0;
        for (key, entry) in entries {
            let current = part(entry);
            while self.0.get(index).is_some_and(|(other, _)| other < key) {
                self.0.remove(index);
                ok = false;
            }
            match self.0.get_mut(index) {
                Some((other, before)) if other == key => {
                    if !Arc::ptr_eq(before, current) {
                        ok &= check(*key, Some(before), current);
                        before.clone_from(current);
                    }
                }
                _ => {
                    ok &= check(*key, None, current);
                    self.0.insert(index, (*key, Arc::clone(current)));
                }
            }
            index += 1;
        }
        let removed = self.0.len() > index;
        self.0.truncate(index);
        ok && !removed
    }
}
