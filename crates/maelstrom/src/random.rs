//! Random numbers that depend only on a seed.

use rand::rand_core::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use splitbrain::Span;

pub(crate) struct Random(ChaCha8Rng);

impl Random {
    pub fn new(seed: u64) -> Random {
        Random(ChaCha8Rng::seed_from_u64(seed))
    }

    /// Samples from `0..n`, or returns 0 if that is empty.
    pub fn below(&mut self, n: u64) -> u64 {
        ((u128::from(self.0.next_u64()) * u128::from(n)) >> u64::BITS) as u64
    }

    pub fn index(&mut self, len: usize) -> usize {
        self.below(len as u64) as usize
    }

    pub fn one_in(&mut self, n: u64) -> bool {
        self.below(n) == 0
    }

    /// Samples a positive duration of at most `max`.
    pub fn span(&mut self, max: Span) -> Span {
        Span::micros(1 + self.below(max.as_micros()))
    }

    pub fn permutation(&mut self, len: usize) -> Vec<usize> {
        let mut order = Vec::from_iter(0..len);
        (1..len).for_each(|last| order.swap(last, self.index(last + 1)));
        order
    }
}
