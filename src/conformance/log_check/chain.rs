//! A persistent linked list whose clones share their tails.

use std::rc::Rc;

pub(super) struct Chain<T>(Option<Rc<ChainCell<T>>>);

struct ChainCell<T> {
    item: T,
    length: usize,
    rest: Chain<T>,
}

impl<T> Chain<T> {
    pub(super) fn len(&self) -> usize {
        self.0.as_ref().map_or(0, |cell| cell.length)
    }

    pub(super) fn push(&mut self, item: T) {
        let length = self.len() + 1;
        let rest = std::mem::take(self);
        self.0 = Some(Rc::new(ChainCell { item, length, rest }));
    }

    /// Returns the items, newest first.
    pub(super) fn iter(&self) -> impl Iterator<Item = &T> {
        self.tails().filter_map(|tail| Some(&tail.0.as_ref()?.item))
    }

    fn tails(&self) -> impl Iterator<Item = &Chain<T>> {
        std::iter::successors(Some(self), |tail| Some(&tail.0.as_ref()?.rest))
    }

    /// Returns the items of each list before their shared tail, or `None` if either has more than
    /// `limit`.
    pub(super) fn unshared_prefixes<'a>(
        &'a self,
        other: &'a Self,
        limit: usize,
    ) -> Option<[Vec<&'a T>; 2]> {
        let mut tails = [self, other];
        let mut prefixes = [Vec::new(), Vec::new()];
        let address = |chain: &Self| chain.0.as_ref().map(Rc::as_ptr);
        while address(tails[0]) != address(tails[1]) {
            let longer = usize::from(tails[1].len() > tails[0].len());
            let cell = tails[longer].0.as_ref().filter(|_| prefixes[longer].len() < limit)?;
            prefixes[longer].push(&cell.item);
            tails[longer] = &cell.rest;
        }
        Some(prefixes)
    }
}

impl<T: Clone> Chain<T> {
    /// Removes `remove` items after the newest `keep`.
    pub(super) fn splice(&mut self, keep: usize, remove: usize) {
        let newest: Vec<T> = self.iter().take(keep).cloned().collect();
        let rest = self.tails().nth(keep.saturating_add(remove)).cloned();
        *self = rest.unwrap_or_default();
        newest.into_iter().rev().for_each(|item| self.push(item));
    }
}

impl<T> Default for Chain<T> {
    fn default() -> Self {
        Chain(None)
    }
}

impl<T> Clone for Chain<T> {
    fn clone(&self) -> Self {
        Chain(self.0.clone())
    }
}

/// Drops iteratively, because recursion would overflow the stack on a long list.
impl<T> Drop for Chain<T> {
    fn drop(&mut self) {
        let mut next = self.0.take();
        while let Some(mut cell) = next.and_then(Rc::into_inner) {
            next = cell.rest.0.take();
        }
    }
}
