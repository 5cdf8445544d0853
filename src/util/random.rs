//! Integer sampling from ChaCha8 streams, and hashes of integers, with the same results on every machine.

use std::convert::Infallible;

use rand::SeedableRng;
use rand::rand_core::{Rng, TryRng};
use rand_chacha::ChaCha8Rng;

/// The purpose of a random stream. Each has its own stream, so that an extra sample for one purpose
/// does not shift the others.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Purpose {
    /// The faults and the workload of the run.
    Plan = 0,
    /// Delays, losses and timers.
    Run = 1,
    /// The choices of handlers.
    Choices = 2,
    /// The contents of requests, if the workload specifies more than their rate.
    Workload = 5,
    /// The seeds with which programs start.
    Starts = 64,
}

/// Returns the stream for `purpose` in run number `run` of `seed`.
pub(crate) fn stream(seed: u64, run: u64, purpose: Purpose) -> ChaCha8Rng {
    let mut key = [0; 32];
    key[..8].copy_from_slice(&seed.to_le_bytes());
    key[8..16].copy_from_slice(&(purpose as u64).to_le_bytes());
    let mut stream = ChaCha8Rng::from_seed(key);
    stream.set_stream(run);
    stream
}

/// The increment of SplitMix64: 2^64 divided by the golden ratio.
pub const GOLDEN_GAMMA: u64 = 0x9e37_79b9_7f4a_7c15;

/// The finalizer of SplitMix64. Saved traces and seeds depend on it, so it must never change.
#[inline]
pub fn splitmix_finalizer(mut bits: u64) -> u64 {
    bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    bits ^ (bits >> 31)
}

/// Combines two numbers into one that looks random.
pub(crate) fn mix(state: u64, value: u64) -> u64 {
    let scramble = |bits: u64| splitmix_finalizer(bits.wrapping_add(GOLDEN_GAMMA));
    scramble(scramble(state) ^ value)
}

/// The start of a digest: the offset basis of FNV-1a.
pub(crate) const EMPTY_DIGEST: u64 = 0xcbf2_9ce4_8422_2325;

/// Extends a digest with one more part, as FNV-1a does. Saved campaigns depend on it.
#[inline]
pub(crate) fn chain_digest(digest: u64, part: u64) -> u64 {
    (digest ^ part).wrapping_mul(0x0100_0000_01b3)
}

/// A buffered stream that can skip values cheaply. It yields the same values as the stream itself.
pub(crate) struct BufferedRng {
    stream: ChaCha8Rng,
    buffer: [u64; BUFFER_LEN],
    /// The index of the next value. Skipping can move it past the end of the buffer.
    next: usize,
}

/// The number of buffered values: eight ChaCha blocks.
const BUFFER_LEN: usize = 64;

impl BufferedRng {
    pub(crate) fn new(stream: ChaCha8Rng) -> BufferedRng {
        BufferedRng { stream, buffer: [0; BUFFER_LEN], next: BUFFER_LEN }
    }

    /// Skips a value that would not affect the result.
    pub(crate) fn skip(&mut self) {
        self.next += 1;
    }

    /// Like [`between`].
    #[inline]
    pub(crate) fn between(&mut self, min: u64, max: u64) -> u64 {
        if min == max {
            self.skip();
            return min;
        }
        between(self, min, max)
    }

    #[cold]
    fn refill(&mut self) {
        let skipped = (self.next / BUFFER_LEN - 1) as u128;
        let index = self.next % BUFFER_LEN;
        if skipped > 0 {
            // Each value takes two words of the stream.
            let words = skipped * 2 * BUFFER_LEN as u128;
            self.stream.set_word_pos(self.stream.get_word_pos() + words);
        }
        self.buffer.fill_with(|| self.stream.next_u64());
        self.next = index;
    }
}

impl TryRng for BufferedRng {
    type Error = Infallible;

    fn try_next_u32(&mut self) -> Result<u32, Infallible> {
        self.try_next_u64().map(|value| value as u32)
    }

    fn try_next_u64(&mut self) -> Result<u64, Infallible> {
        if self.next >= BUFFER_LEN {
            self.refill();
        }
        let value = self.buffer[self.next];
        self.next += 1;
        Ok(value)
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), Infallible> {
        for chunk in bytes.chunks_mut(8) {
            let value = self.next_u64().to_le_bytes();
            chunk.copy_from_slice(&value[..chunk.len()]);
        }
        Ok(())
    }
}

/// Samples from `0..n`, using the high half of a product. The bias is below `n / 2^64`. `n` must be
/// at least 1.
pub(crate) fn below(stream: &mut impl Rng, n: u64) -> u64 {
    ((u128::from(stream.next_u64()) * u128::from(n)) >> 64) as u64
}

/// Samples from `min..=max`.
pub(crate) fn between(stream: &mut impl Rng, min: u64, max: u64) -> u64 {
    min + below(stream, (max - min).saturating_add(1))
}

/// Returns `true` with probability `millionths / 1_000_000`.
pub(crate) fn chance(stream: &mut impl Rng, millionths: u32) -> bool {
    below(stream, 1_000_000) < u64::from(millionths)
}

/// Samples from the exponential distribution with this mean. The result is at most 44 times the
/// mean.
pub(crate) fn exponential(stream: &mut impl Rng, mean: u64) -> u64 {
    ((u128::from(minus_ln(stream.next_u64() | 1)) * u128::from(mean)) >> 32) as u64
}

/// `-ln(bits / 2^64)` in units of `2^-32`; `bits` is at least 1.
///
/// With `u = m / 2^(k+1)` for a mantissa `m` in `1..2` and `k` leading zeros, `-ln u` is
/// `(k + 1) ln 2 - ln m`; the last comes from a table, all in fixed point.
pub(crate) fn minus_ln(bits: u64) -> u64 {
    let zeros = bits.leading_zeros();
    let fraction = (bits << zeros) << 1;
    let slot = (fraction >> 56) as usize;
    let rest = (fraction >> 24) & 0xffff_ffff;
    let ln_mantissa = LN[slot] + (((LN[slot + 1] - LN[slot]) * rest) >> 32);
    u64::from(zeros + 1) * LN[256] - ln_mantissa
}

/// `ln(1 + i / 256)` for `i` in `0..=256`, in units of `2^-32`.
const LN: [u64; 257] = ln_table();

/// `ln m = 2 artanh y` with `y = (m - 1) / (m + 1)`, as its power series in units of `2^-60`.
const fn ln_table() -> [u64; 257] {
    let mut table = [0; 257];
    let mut i = 0;
    while i <= 256 {
        let y = ((i as u128) << 60) / (512 + i as u128);
        let mut power = y;
        let mut sum = 0;
        let mut odd = 1;
        while power > 0 {
            sum += power / odd;
            power = (((power * y) >> 60) * y) >> 60;
            odd += 2;
        }
        table[i] = ((2 * sum) >> 28) as u64;
        i += 1;
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_samples_of_a_stream_never_change() {
        let mut rng = stream(1, 2, Purpose::Run);
        let samples: Vec<u64> = (0..6).map(|_| below(&mut rng, 1_000)).collect();
        assert_eq!(samples, GOLDEN, "every saved seed depends on these");
    }

    #[test]
    fn buffered_rng_matches_the_stream_after_skips() {
        for skipped in [0, 1, 62, 63, 64, 65, 127, 128, 129, 1_000, 100_000] {
            let mut rng = BufferedRng::new(stream(1, 2, Purpose::Run));
            let mut stream = stream(1, 2, Purpose::Run);
            for _ in 0..3 {
                (0..skipped).for_each(|_| rng.skip());
                for _ in 0..skipped {
                    stream.next_u64();
                }
                let expected: Vec<u64> = (0..70).map(|_| stream.next_u64()).collect();
                let samples: Vec<u64> = (0..70).map(|_| rng.next_u64()).collect();
                assert_eq!(samples, expected, "{skipped} skipped");
            }
            assert_eq!(rng.between(7, 7), 7);
            stream.next_u64();
            assert_eq!(rng.between(0, 99), between(&mut stream, 0, 99));
        }
    }

    #[test]
    fn each_purpose_and_run_has_its_own_stream() {
        let first = |seed, run, purpose| stream(seed, run, purpose).next_u64();
        let firsts = [
            first(1, 1, Purpose::Run),
            first(1, 1, Purpose::Plan),
            first(1, 2, Purpose::Run),
            first(2, 1, Purpose::Run),
        ];
        for (i, a) in firsts.iter().enumerate() {
            assert!(firsts[i + 1..].iter().all(|b| a != b));
        }
    }

    #[test]
    fn samples_stay_within_their_range_and_reach_both_ends() {
        let mut rng = stream(3, 0, Purpose::Plan);
        let samples: Vec<u64> = (0..1_000).map(|_| between(&mut rng, 5, 8)).collect();
        assert_eq!((samples.iter().min(), samples.iter().max()), (Some(&5), Some(&8)));
        assert!((0..1_000).all(|_| !chance(&mut rng, 0)));
        assert!((0..1_000).all(|_| chance(&mut rng, 1_000_000)));
    }

    #[test]
    fn the_table_of_logarithms_is_right_to_nine_digits() {
        for (i, entry) in LN.iter().enumerate() {
            let exact = (1.0 + i as f64 / 256.0).ln();
            assert!((*entry as f64 / 2f64.powi(32) - exact).abs() < 1e-9, "ln of 1 + {i}/256");
        }
    }

    #[test]
    fn exponential_samples_have_their_mean_and_their_tail() {
        let mut rng = stream(4, 0, Purpose::Run);
        let samples: Vec<u64> = (0..100_000).map(|_| exponential(&mut rng, 1_000_000)).collect();
        let mean = samples.iter().sum::<u64>() / 100_000;
        let past_twice = samples.iter().filter(|&&samples| samples > 2_000_000).count();
        assert!((985_000..1_015_000).contains(&mean), "mean {mean}");
        assert!((13_000..14_100).contains(&past_twice), "e^-2 is 13.5 %, not {past_twice}");
    }

    const GOLDEN: [u64; 6] = [408, 775, 817, 504, 425, 401];
}
