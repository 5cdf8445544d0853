//! Random numbers from a seed.

use splitbrain::internal::{GOLDEN_GAMMA, splitmix_finalizer};

/// The SplitMix64 generator. Saved traces depend on its output, so it must never change.
#[derive(Default)]
pub(crate) struct Random(u64);

impl Random {
    pub fn from_seeds(parts: [u64; 3]) -> Random {
        parts.into_iter().fold(Random(0), |mut random, part| Random(random.next() ^ part))
    }

    pub fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(GOLDEN_GAMMA);
        splitmix_finalizer(self.0)
    }

    pub fn below(&mut self, n: usize) -> usize {
        (self.next() % n as u64) as usize
    }
}

#[cfg(test)]
impl Random {
    /// Returns input for a decoder: a few of `parts`, some of them truncated, changed or random.
    pub fn damaged(&mut self, parts: &[&[u8]]) -> Vec<u8> {
        let mut input = Vec::new();
        for _ in 0..=self.below(4) {
            let mut part = parts[self.below(parts.len())].to_vec();
            let index = self.below(part.len());
            match self.below(8) {
                0 => part.truncate(index),
                1 => part[index] = self.next() as u8,
                2 => part.fill_with(|| self.next() as u8),
                _ => {}
            }
            input.extend(part);
        }
        input
    }
}
