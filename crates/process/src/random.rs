//! Random numbers from a seed.

/// The SplitMix64 generator. Saved traces depend on its output, so it must never change.
#[derive(Default)]
pub(crate) struct Random(u64);

impl Random {
    pub fn from_seeds(parts: [u64; 3]) -> Random {
        parts.into_iter().fold(Random(0), |mut random, part| Random(random.next() ^ part))
    }

    pub fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ self.0 >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ mixed >> 31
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
