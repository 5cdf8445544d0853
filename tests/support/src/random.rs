//! Random numbers that are the same on every machine and with every version of the dependencies.

/// A seeded generator. New tests use [`Rng::new`]. The other constructors are for tests whose
/// assertions count what a particular sequence covers.
pub struct Rng {
    state: u64,
    algorithm: Algorithm,
}

enum Algorithm {
    Congruential { increment: u64 },
    Xorshift,
    SplitMix,
}

/// 2⁶⁴ divided by the golden ratio. Multiplying by it spreads consecutive seeds.
pub const GOLDEN_GAMMA: u64 = 0x9e37_79b9_7f4a_7c15;

impl Rng {
    /// Returns a linear congruential generator (Knuth, *Seminumerical Algorithms*, §3.3.4).
    pub fn new(seed: u64) -> Rng {
        Rng::with_increment(seed, 1)
    }

    /// Like [`Rng::new`], with the increment of Knuth's MMIX.
    pub fn mmix(seed: u64) -> Rng {
        Rng::with_increment(seed, 1_442_695_040_888_963_407)
    }

    /// Like [`Rng::new`], with another increment.
    pub fn with_increment(seed: u64, increment: u64) -> Rng {
        Rng { state: seed, algorithm: Algorithm::Congruential { increment } }
    }

    /// Returns a xorshift generator.
    pub fn xorshift(seed: u64) -> Rng {
        Rng { state: GOLDEN_GAMMA.wrapping_mul(seed + 1), algorithm: Algorithm::Xorshift }
    }

    /// Returns a SplitMix64 generator.
    pub fn split_mix(seed: u64) -> Rng {
        Rng { state: seed, algorithm: Algorithm::SplitMix }
    }

    /// Returns at least 31 random bits.
    fn bits(&mut self) -> u64 {
        let state = &mut self.state;
        match self.algorithm {
            Algorithm::Congruential { increment } => {
                *state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(increment);
                *state >> 33
            }
            Algorithm::Xorshift => {
                *state ^= *state << 13;
                *state ^= *state >> 7;
                *state ^= *state << 17;
                *state >> 32
            }
            Algorithm::SplitMix => {
                *state = state.wrapping_add(GOLDEN_GAMMA);
                let mixed = (*state ^ *state >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
                let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
                mixed ^ mixed >> 31
            }
        }
    }

    /// Returns a number in `0..bound`.
    pub fn below(&mut self, bound: usize) -> usize {
        self.below_u64(bound as u64) as usize
    }

    /// Like [`Rng::below`], for `u64`.
    pub fn below_u64(&mut self, bound: u64) -> u64 {
        self.bits() % bound
    }

    /// Returns true with a probability of `1 / count`.
    pub fn one_in(&mut self, count: usize) -> bool {
        self.below(count) == 0
    }

    /// Returns one of `items`.
    pub fn pick<T: Clone>(&mut self, items: &[T]) -> T {
        items[self.below(items.len())].clone()
    }

    /// Returns between 1 and `max` bytes.
    pub fn bytes(&mut self, max: usize) -> Vec<u8> {
        (0..=self.below(max)).map(|_| self.below(256) as u8).collect()
    }
}
