//! A list of events that shares its beginning with its clones.

use std::cmp::Ordering;
use std::hash::{Hash, Hasher};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, OnceLock};

use rustc_hash::FxHasher;

/// An append-only list. Cloning, appending and hashing take constant time, on average.
pub(crate) struct History<T>(Option<Arc<Link<T>>>);

struct Link<T> {
    event: T,
    earlier: History<T>,
    len: usize,
    /// The hash of the list that ends here. A simulation rarely needs it.
    digest: OnceLock<u64>,
    /// Unless it is 0, the lists that end at links with the same mark are equal. A repeated run builds an
    /// equal list, and would otherwise compare all of it after each event.
    mark: AtomicU64,
}

/// Equal lists are marked if more events than this had to be compared.
const CHEAP_COMPARISON: usize = 8;

impl<T> Link<T> {
    fn is_known_equal(&self, other: &Link<T>) -> bool {
        let mark = self.mark.load(Relaxed);
        std::ptr::eq(self, other) || mark != 0 && mark == other.mark.load(Relaxed)
    }

    fn mark_equal(&self, other: &Link<T>) {
        static NEXT: AtomicU64 = AtomicU64::new(1);
        let mark = match self.mark.load(Relaxed).max(other.mark.load(Relaxed)) {
            0 => NEXT.fetch_add(1, Relaxed),
            known => known,
        };
        self.mark.store(mark, Relaxed);
        other.mark.store(mark, Relaxed);
    }
}

impl<T> History<T> {
    pub(crate) fn len(&self) -> usize {
        self.0.as_ref().map_or(0, |last| last.len)
    }

    pub(crate) fn push(&mut self, event: T) {
        let (len, earlier) = (self.len() + 1, std::mem::take(self));
        self.0 =
            Some(Arc::new(Link { event, earlier, len, digest: OnceLock::new(), mark: 0.into() }));
    }

    /// Returns the events, the oldest first.
    pub(crate) fn events(&self) -> impl Iterator<Item = &T> {
        Vec::from_iter(self.links().map(|link| &link.event)).into_iter().rev()
    }

    /// Returns the links, the newest first.
    fn links(&self) -> impl Iterator<Item = &Link<T>> {
        std::iter::successors(self.0.as_deref(), |link| link.earlier.0.as_deref())
    }

    /// Returns the pairs of events with the same index that may differ, the newest first.
    fn unshared<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = (&'a T, &'a T)> {
        let common = self.len().min(other.len());
        let [one, other] = [self, other].map(|list| list.links().skip(list.len() - common));
        one.zip(other)
            .take_while(|(one, other)| !one.is_known_equal(other))
            .map(|(one, other)| (&one.event, &other.event))
    }

    fn known_digest(&self) -> Option<u64> {
        self.0.as_ref()?.digest.get().copied()
    }
}

impl<T> Default for History<T> {
    fn default() -> Self {
        History(None)
    }
}

impl<T> Clone for History<T> {
    fn clone(&self) -> Self {
        History(self.0.clone())
    }
}

/// A recursive drop would overflow the stack.
impl<T> Drop for History<T> {
    fn drop(&mut self) {
        while let Some(mut last) = self.0.take().and_then(Arc::into_inner) {
            self.0 = last.earlier.0.take();
        }
    }
}

impl<T: Eq> PartialEq for History<T> {
    fn eq(&self, other: &Self) -> bool {
        let mut compared = 0;
        let is_equal = self.len() == other.len()
            && self.unshared(other).inspect(|_| compared += 1).all(|(one, other)| one == other);
        if is_equal
            && compared > CHEAP_COMPARISON
            && let (Some(one), Some(other)) = (&self.0, &other.0)
        {
            one.mark_equal(other);
        }
        is_equal
    }
}

impl<T: Eq> Eq for History<T> {}

impl<T: Ord> PartialOrd for History<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// Lexicographic, as for a slice.
impl<T: Ord> Ord for History<T> {
    fn cmp(&self, other: &Self) -> Ordering {
        let by_length = self.len().cmp(&other.len());
        self.unshared(other).fold(by_length, |later, (one, other)| one.cmp(other).then(later))
    }
}

impl<T: Hash> Hash for History<T> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        let missing = Vec::from_iter(self.links().take_while(|link| link.digest.get().is_none()));
        for link in missing.into_iter().rev() {
            let mut digest = FxHasher::default();
            (link.len, link.earlier.known_digest(), &link.event).hash(&mut digest);
            link.digest.get_or_init(|| digest.finish());
        }
        self.known_digest().hash(hasher);
    }
}

#[cfg(test)]
mod tests {
    use std::hash::BuildHasher;

    use rustc_hash::FxBuildHasher;

    use super::*;

    #[test]
    fn lists_that_grow_alike_are_not_compared_from_the_start() {
        let mut lists = [0, 0, 1].map(|first| {
            let mut list = History::default();
            list.push(first);
            list
        });
        for event in 0..100 {
            lists.iter_mut().for_each(|list| list.push(event));
            let [one, equal, larger] = &lists;
            assert!(one == equal && one != larger && equal < larger);
            assert!(one.unshared(equal).count() <= CHEAP_COMPARISON);
        }
    }

    #[test]
    fn histories_compare_and_hash_like_vectors() {
        // Two trees, so that equal lists exist with and without shared links.
        let mut all = vec![(History::default(), Vec::new()); 2];
        for index in 0..28 {
            let (mut history, mut vector) = all[index / 2].clone();
            history.push(index % 2);
            vector.push(index % 2);
            all.push((history, vector));
        }
        for (one, first) in all.iter().rev() {
            assert!(one.events().eq(first));
            for (other, second) in &all {
                assert_eq!((one.cmp(other), one == other), (first.cmp(second), first == second));
                let hashes = [one, other].map(|history| FxBuildHasher.hash_one(history));
                assert_eq!(hashes[0] == hashes[1], first == second);
            }
        }
    }

    #[test]
    fn a_long_history_needs_no_deep_stack() {
        let mut history = History::default();
        (0..100_000).for_each(|event| history.push(event));
        assert_eq!(FxBuildHasher.hash_one(&history), FxBuildHasher.hash_one(history.clone()));
    }
}
