//! Weighted sampling of keys and operations, with integer arithmetic.

use rand::rand_core::Rng;

use crate::simulate::plan::fixed_point::mul_exp;
use crate::simulate::plan::workload::Keys;
use crate::util::random::{below, minus_ln};

/// A discrete distribution.
pub(in crate::simulate) struct WeightedIndex {
    /// The cumulative weights.
    sums: Vec<u64>,
}

impl WeightedIndex {
    /// Creates a distribution. At least one weight must be positive.
    pub(in crate::simulate) fn new(weights: impl IntoIterator<Item = u64>) -> WeightedIndex {
        let mut sum = 0;
        let sums = weights.into_iter().map(|weight| {
            sum += weight;
            sum
        });
        WeightedIndex { sums: sums.collect() }
    }

    /// Creates the distribution of `keys`.
    pub(in crate::simulate) fn of_keys(keys: Keys) -> WeightedIndex {
        let uniform = |of: u32| (0..of).map(|_| 1);
        match keys {
            Keys::One => WeightedIndex::new(uniform(1)),
            Keys::Uniform { of } => WeightedIndex::new(uniform(of)),
            Keys::Zipf { of, exponent } => WeightedIndex::new((1..=of).map(|k| zipf(k, exponent))),
            Keys::Hot { of: 1, .. } => WeightedIndex::new(uniform(1)),
            Keys::Hot { of, share } => {
                let hot = u64::from(share);
                let others = u64::from(of) - 1;
                let rest = (0..others).map(|_| 1_000_000 - hot);
                WeightedIndex::new(std::iter::once(hot * others).chain(rest))
            }
        }
    }

    /// Samples an index.
    pub(in crate::simulate) fn sample(&self, stream: &mut impl Rng) -> usize {
        let sampled = below(stream, self.sums.last().copied().unwrap_or(1).max(1));
        self.sums.partition_point(|sum| *sum <= sampled)
    }
}

/// `1 / k^exponent` in units of `2^-40`; the exponent is in thousandths.
fn zipf(k: u32, exponent: u32) -> u64 {
    // ln k = 64 ln 2 - ln(2^64 / k), in units of 2^-32.
    let ln = i128::from(minus_ln(1)) - i128::from(minus_ln(u64::from(k)));
    mul_exp(1 << 40, -ln * i128::from(exponent) / 1_000, u64::MAX >> 20)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::util::random::{Purpose, stream};

    /// Returns how often each index occurs in 100,000 samples.
    fn counts(weighted: &WeightedIndex, of: usize) -> Vec<u32> {
        let mut rng = stream(8, 0, Purpose::Workload);
        let mut counts = vec![0; of];
        for _ in 0..100_000 {
            counts[weighted.sample(&mut rng)] += 1;
        }
        counts
    }

    #[test]
    fn keys_follow_their_distribution() {
        let zipf = |k: u32, of: u32, power: f64| {
            let weight = |k: u32| f64::from(k).powf(-power);
            weight(k) / (1..=of).map(weight).sum::<f64>()
        };
        for (keys, share) in [
            (Keys::One, Box::new(|_| 1.0) as Box<dyn Fn(u32) -> f64>),
            (Keys::Uniform { of: 7 }, Box::new(|_| 1.0 / 7.0)),
            (Keys::Zipf { of: 50, exponent: 1_000 }, Box::new(move |k| zipf(k, 50, 1.0))),
            (Keys::Zipf { of: 9, exponent: 1_500 }, Box::new(move |k| zipf(k, 9, 1.5))),
            (Keys::Zipf { of: 9, exponent: 0 }, Box::new(|_| 1.0 / 9.0)),
            (Keys::Hot { of: 11, share: 900_000 }, Box::new(|k| if k == 1 { 0.9 } else { 0.01 })),
            (Keys::Hot { of: 1, share: 5 }, Box::new(|_| 1.0)),
            (Keys::Hot { of: 3, share: 1_000_000 }, Box::new(|k| f64::from(u8::from(k == 1)))),
        ] {
            let found = counts(&WeightedIndex::of_keys(keys), keys.of() as usize);
            for (k, count) in (1..).zip(found) {
                let found = f64::from(count) / 1e5;
                let share = share(k);
                let error = 1e-9 + 4.0 * (share * (1.0 - share) / 1e5).sqrt();
                assert!((found - share).abs() <= error, "{keys}: key {k} {found}, not {share}");
            }
        }
    }

    #[test]
    fn zero_weights_are_skipped_and_samples_are_stable() {
        let mix = WeightedIndex::new([0, 3, 0, 1]);
        let found = counts(&mix, 4);
        assert_eq!((found[0], found[2]), (0, 0));
        assert!(found[1].abs_diff(75_000) < 600, "{found:?}");
        let mut rng = stream(1, 2, Purpose::Workload);
        let weighted = WeightedIndex::of_keys(Keys::Zipf { of: 1_000, exponent: 900 });
        let sampled: Vec<usize> = (0..8).map(|_| weighted.sample(&mut rng)).collect();
        assert_eq!(sampled, GOLDEN, "every saved seed depends on these");
    }

    const GOLDEN: [usize; 8] = [183, 12, 15, 276, 9, 9, 1, 299];
}
