//! A cache of the values already checked in a store, so that only changed ones are checked again.
//!
//! The cache shares each value with its store, which copies a value before it changes it. So a
//! value at the same address is unchanged, as most are after one step in a large store.

use splitbrain::data;
use splitbrain::properties::convergence::Updates;
use std::sync::Arc;

use super::{Entries, Entry, Key};
use crate::parts::dots::{Dot, DotContext};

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
        mut check: impl FnMut(Key, Option<&Entry>, &Arc<Entry>) -> bool,
    ) -> bool {
        let mut ok = true;
        let mut index = 0;
        for (key, current) in entries {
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

impl Looked<DotContext> {
    /// Returns the version of each key.
    pub(super) fn versions(entries: &Entries) -> Self {
        Looked(entries.iter().map(|(key, entry)| (*key, Arc::clone(&entry.version))).collect())
    }
}

impl Updates for Looked<DotContext> {
    fn includes(&self, other: &Self) -> bool {
        let mut mine = self.0.iter();
        other.0.iter().all(|(key, theirs)| {
            mine.find(|(own, _)| own >= key).is_some_and(|(own, version)| {
                own == key && (Arc::ptr_eq(version, theirs) || version.includes(theirs))
            })
        })
    }

    fn describe_missing(&self, all: &Self) -> String {
        let has = |dot: &Dot| self.0.iter().any(|(_, version)| version.contains(*dot));
        let dots = all.0.iter().flat_map(|(_, version)| version.dots());
        dots.filter(|dot| !has(dot)).collect::<DotContext>().to_string()
    }

    fn describe(&self) -> String {
        let union: DotContext = self.0.iter().flat_map(|(_, version)| version.dots()).collect();
        union.to_string()
    }
}
