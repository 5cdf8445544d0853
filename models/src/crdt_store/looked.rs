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
    pub(super) fn look(
        &mut self,
        entries: &Entries,
        is_well: impl FnMut(Key, Option<&Entry>, &Arc<Entry>) -> bool,
    ) -> bool {
        self.look_at(entries, |entry| entry, is_well)
    }
}

impl Looked<DotContext> {
    /// Returns whether each key's entry still reflects all of its cached updates.
    pub(super) fn are_in(&self, entries: &Entries) -> bool {
        let mut now = entries.iter();
        self.0.iter().all(|(key, before)| {
            now.find(|(one, _)| *one >= key).is_some_and(|(one, entry)| {
                one == key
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
    /// Like `look`, but for the `part` of each entry.
    pub(super) fn look_at(
        &mut self,
        entries: &Entries,
        part: impl Fn(&Arc<Entry>) -> &Arc<T>,
        mut is_well: impl FnMut(Key, Option<&T>, &Arc<T>) -> bool,
    ) -> bool {
        let (mut well, mut at) = (true, 0);
        for (key, entry) in entries {
            let now = part(entry);
            while self.0.get(at).is_some_and(|(one, _)| one < key) {
                self.0.remove(at);
                well = false;
            }
            match self.0.get_mut(at) {
                Some((one, before)) if one == key => {
                    if !Arc::ptr_eq(before, now) {
                        well &= is_well(*key, Some(before), now);
                        before.clone_from(now);
                    }
                }
                _ => {
                    well &= is_well(*key, None, now);
                    self.0.insert(at, (*key, Arc::clone(now)));
                }
            }
            at += 1;
        }
        let gone = self.0.len() > at;
        self.0.truncate(at);
        well && !gone
    }
}
