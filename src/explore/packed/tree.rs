//! Tree compression of wide keys.
//!
//! A step changes only a field or two of a wide key. The key is therefore split into pairs of
//! 64-bit limbs, and each distinct pair is interned. Pairs of the resulting ids are interned in
//! turn, up to the root: a pair of ids in 64 bits, which is all that is stored per state. This is
//! exact, because two roots are equal only if their keys are.
//!
//! Measured with nodes that count to three independently, breadth first. The index, the parents and
//! the sleep sets are excluded, because compression does not affect them:
//!
//! | nodes | states | key bits | key bytes | bytes of root and tree | pairs of one kind |
//! |---|---|---|---|---|---|
//! | 70 | 3,000,000 | 140 | 18 | 9.8 | 251,988 |
//! | 120 | 3,000,000 | 240 | 30 | 12.1 | 432,429 |
//! | 200 | 3,000,000 | 400 | 50 | 13.0 | 832,508 |
//! | 70, of which 10 ever move | 1,048,576 | 140 | 18 | 8.1 | 2,047 |
//! | 200, of which 10 ever move | 1,048,576 | 400 | 50 | 8.5 | 16,447 |
//!
//! Compression would not help if most of a state lay in one pair of limbs, but layouts spread their
//! fields over the whole word.

use crate::explore::packed::index::Index;
use crate::explore::packed::key::{KeyList, Narrow};

/// The pairs that keys are made of.
#[derive(Debug, Default)]
pub(super) struct Tree {
    /// Pairs of limbs.
    leaves: Interner<u128>,
    /// Pairs of ids, at any height. The number of limbs determines the height of a root.
    inner_pairs: Interner<u64>,
}

/// Distinct values, numbered in insertion order.
#[derive(Debug)]
struct Interner<S> {
    values: KeyList<S>,
    index: Index,
}

impl<S: Narrow> Default for Interner<S> {
    fn default() -> Self {
        Interner { values: KeyList::new(size_of::<S>()), index: Index::default() }
    }
}

impl<S: Narrow> Interner<S> {
    fn intern(&mut self, value: S) -> u32 {
        match self.index.insert(&mut self.values, value) {
            Ok(new) => new as u32,
            Err(known) => known as u32,
        }
    }

    fn find(&self, value: S) -> Option<u32> {
        self.index.find(&self.values, value).map(|id| id as u32)
    }

    fn bytes_with(&self, additional: usize) -> usize {
        self.values.bytes_with(additional) + self.index.bytes_with(self.values.len(), additional)
    }
}

/// The most leaves of a tree.
const MAX_LEAVES: usize = 8;

fn pair(low: u32, high: u32) -> u64 {
    u64::from(high) << 32 | u64::from(low)
}

fn halves(pair: u64) -> [u32; 2] {
    [pair as u32, (pair >> 32) as u32]
}

impl Tree {
    /// Interns these limbs, and returns their root. Their number must be a power of two, and at
    /// least 4.
    pub(super) fn fold(&mut self, limbs: &[u64]) -> u64 {
        let Tree { leaves, inner_pairs } = self;
        let leaf = |pair| Some(leaves.intern(pair));
        let inner = |pair| Some(inner_pairs.intern(pair));
        root(limbs, leaf, inner).expect("missing pairs are interned")
    }

    /// Returns the root of these limbs, if all pairs are interned.
    pub(super) fn find(&self, limbs: &[u64]) -> Option<u64> {
        root(limbs, |pair| self.leaves.find(pair), |pair| self.inner_pairs.find(pair))
    }

    /// Writes the limbs of a root to `limbs`.
    #[inline]
    pub(super) fn unfold(&self, root: u64, limbs: &mut [u64]) {
        let mut ids = [0; MAX_LEAVES];
        let mut count = 2;
        let leaves = limbs.len() / 2;
        [ids[0], ids[1]] = halves(root);
        while count < leaves {
            for index in (0..count).rev() {
                [ids[2 * index], ids[2 * index + 1]] =
                    halves(self.inner_pairs.values.get(ids[index] as usize));
            }
            count *= 2;
        }
        for (limbs, id) in limbs.chunks_exact_mut(2).zip(ids) {
            let leaf = self.leaves.values.get(id as usize);
            limbs.copy_from_slice(&[leaf as u64, (leaf >> 64) as u64]);
        }
    }

    /// Returns the number of leaves or of inner pairs, whichever is larger.
    pub(super) fn id_count(&self) -> usize {
        self.leaves.values.len().max(self.inner_pairs.values.len())
    }

    /// Returns the approximate size in bytes after `additional` keys are added, or 0 if the tree is
    /// unused.
    pub(super) fn bytes_with(&self, additional: usize) -> usize {
        if self.id_count() == 0 {
            return 0;
        }
        self.leaves.bytes_with(additional) + self.inner_pairs.bytes_with(additional)
    }
}

/// Computes the root of these limbs, given functions that return the ids of pairs.
#[inline]
fn root(
    limbs: &[u64],
    mut leaf: impl FnMut(u128) -> Option<u32>,
    mut inner: impl FnMut(u64) -> Option<u32>,
) -> Option<u64> {
    let mut ids = [0; MAX_LEAVES];
    let mut count = limbs.len() / 2;
    for (id, limbs) in ids.iter_mut().zip(limbs.chunks_exact(2)) {
        *id = leaf(u128::from(limbs[1]) << 64 | u128::from(limbs[0]))?;
    }
    while count > 2 {
        count /= 2;
        for index in 0..count {
            ids[index] = inner(pair(ids[2 * index], ids[2 * index + 1]))?;
        }
    }
    Some(pair(ids[0], ids[1]))
}

#[cfg(test)]
mod tests {
    use test_support::random::Rng;

    use super::*;
    use std::collections::BTreeMap;

    #[test]
    fn compressed_keys_are_smaller() {
        // Nodes with a state of 0 or 1, three bits apart in 210 of the 256 bits: 27 bytes per key.
        let mut keys = vec![[0_u64; 4]];
        let mut known: BTreeMap<[u64; 4], ()> = BTreeMap::new();
        let mut tree = Tree::default();
        let mut index = 0;
        while keys.len() < 50_000 {
            for bit in (0..210).step_by(3) {
                let mut next: [u64; 4] = keys[index];
                next[bit / 64] |= 1 << (bit % 64);
                if known.insert(next, ()).is_none() {
                    keys.push(next);
                    tree.fold(&next);
                }
            }
            index += 1;
        }
        let bytes_per_key = 8 + tree.bytes_with(0) / keys.len();
        assert!(bytes_per_key <= 15, "{bytes_per_key} bytes");
    }

    #[test]
    fn compression_is_injective_and_round_trips() {
        for width in [4, 8, 16] {
            let mut tree = Tree::default();
            let mut roots = BTreeMap::new();
            let mut rng = Rng::with_increment(1, 99_991);
            for _ in 0..20_000 {
                let limbs: Vec<u64> =
                    (0..width).map(|_| (rng.below_u64(1 << 31) >> 29) << 40).collect();
                let known = tree.find(&limbs);
                let root = tree.fold(&limbs);
                assert_eq!(tree.find(&limbs), Some(root));
                let mut unfolded = vec![0; width];
                tree.unfold(root, &mut unfolded);
                assert_eq!(unfolded, limbs);
                let before = roots.insert(limbs, root);
                assert!(before.is_none_or(|before| before == root && known == Some(root)));
            }
            let distinct: std::collections::BTreeSet<_> = roots.values().collect();
            assert_eq!(distinct.len(), roots.len());
            assert!(tree.id_count() <= 20_000 * width / 2);
        }
    }
}
