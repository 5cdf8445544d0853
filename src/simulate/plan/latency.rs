//! Latency distributions, sampled with integer arithmetic.

use std::fmt;

use rand::rand_core::Rng;
use serde::{Deserialize, Serialize};

use crate::protocol::Span;
use crate::simulate::plan::fixed_point::{mul_exp, normal};
use crate::simulate::plan::spans;
use crate::util::random::{between, chance, exponential, minus_ln};

/// A distribution of message latencies.
///
/// Sampling uses only integer arithmetic, so it gives identical results on every machine.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Latency {
    /// A fixed latency.
    Constant(#[serde(with = "spans")] Span),
    /// A uniform distribution.
    Uniform {
        /// The minimum.
        #[serde(with = "spans")]
        least: Span,
        /// The maximum.
        #[serde(with = "spans")]
        most: Span,
    },
    /// A minimum plus an exponentially distributed delay.
    Exponential {
        /// The minimum.
        #[serde(with = "spans")]
        least: Span,
        /// The mean of the additional delay.
        #[serde(with = "spans")]
        rest: Span,
    },
    /// A mixture in which one message in ten is slow.
    Spiky {
        /// The mean of the short ones, exponentially distributed.
        #[serde(with = "spans")]
        usual: Span,
        /// The mean of the long ones, exponentially distributed.
        #[serde(with = "spans")]
        slow: Span,
    },
    /// A normal distribution, clamped to a minimum.
    Normal {
        /// The mean.
        #[serde(with = "spans")]
        mean: Span,
        /// The standard deviation.
        #[serde(with = "spans")]
        spread: Span,
        /// The minimum.
        #[serde(with = "spans")]
        least: Span,
    },
    /// A log-normal distribution, which resembles measured networks. Capped at [`Latency::MOST`].
    LogNormal {
        /// The median.
        #[serde(with = "spans")]
        median: Span,
        /// The standard deviation of the natural logarithm, in thousandths. With 500 one message
        /// in six takes more than 1.6 times the median; with 1000, more than 2.7 times.
        spread: u32,
    },
    /// A Pareto distribution, which has the heaviest tail. Capped at [`Latency::MOST`].
    Pareto {
        /// The minimum.
        #[serde(with = "spans")]
        least: Span,
        /// The shape in thousandths, at least 1. A larger shape gives a lighter tail. With 1160,
        /// one message in five takes at least four times the minimum. At 1000 or below, the mean is
        /// infinite.
        shape: u32,
    },
    /// Measured percentiles in ascending order, interpolated linearly and clamped to the first and
    /// last.
    Percentiles(Vec<Percentile>),
}

/// A point of a measured latency distribution.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Percentile {
    /// The fraction of messages, in thousandths.
    pub permille: u16,
    /// The latency within which they arrive.
    #[serde(with = "spans")]
    pub within: Span,
}

impl Latency {
    /// The cap on heavy-tailed distributions: one hour.
    pub const MOST: Span = Span::seconds(3_600);

    /// Creates a measured distribution from `(permille, latency)` pairs.
    pub fn measured(table: &[(u16, Span)]) -> Latency {
        let row = |&(permille, within): &(u16, Span)| Percentile { permille, within };
        Latency::Percentiles(table.iter().map(row).collect())
    }

    /// Samples a latency in microseconds.
    #[inline]
    pub(crate) fn sample(&self, stream: &mut impl Rng) -> u64 {
        match self {
            Latency::Constant(span) => span.as_micros(),
            random => random.sample_random(stream),
        }
    }

    fn sample_random(&self, stream: &mut impl Rng) -> u64 {
        match self {
            Latency::Constant(span) => span.as_micros(),
            Latency::Uniform { least: min, most: max } => {
                between(stream, min.as_micros(), (*max).max(*min).as_micros())
            }
            Latency::Exponential { least: min, rest } => {
                min.as_micros() + exponential(stream, rest.as_micros())
            }
            Latency::Spiky { usual, slow } => {
                let mean = if chance(stream, 100_000) { slow } else { usual };
                exponential(stream, mean.as_micros())
            }
            Latency::Normal { mean, spread, least: min } => {
                let deviation = (i128::from(normal(stream)) * i128::from(spread.as_micros())) >> 32;
                let sample = i128::from(mean.as_micros()) + deviation;
                sample.max(i128::from(min.as_micros())) as u64
            }
            Latency::LogNormal { median, spread } => {
                let exponent = i128::from(normal(stream)) * i128::from(*spread) / 1_000;
                mul_exp(median.as_micros(), exponent, Latency::MOST.as_micros())
            }
            Latency::Pareto { least: min, shape } => {
                let standard = i128::from(minus_ln(stream.next_u64() | 1));
                let exponent = standard * 1_000 / i128::from((*shape).max(1));
                mul_exp(min.as_micros(), exponent, Latency::MOST.as_micros())
            }
            Latency::Percentiles(table) => quantile(table, stream.next_u64() >> 32),
        }
    }

    /// Returns an error message if the parameters are invalid.
    pub(in crate::simulate) fn error(&self) -> Option<String> {
        let spans: Vec<Span> = match self {
            Latency::Constant(span) => vec![*span],
            Latency::Uniform { least: min, most: max } if min > max => {
                return Some(format!("least {min} is more than most {max}; swap them"));
            }
            Latency::Uniform { least: min, most: max } => vec![*min, *max],
            Latency::Exponential { least: min, rest } => vec![*min, *rest],
            Latency::Spiky { usual, slow } => vec![*usual, *slow],
            Latency::Normal { mean, spread, least: min } => vec![*mean, *spread, *min],
            Latency::LogNormal { spread: 10_001.., .. } => {
                return Some("spread is in thousandths; write at most 10000".to_string());
            }
            Latency::LogNormal { median, .. } => vec![*median],
            Latency::Pareto { shape: 0, .. } => {
                return Some("shape is in thousandths; write at least 1".to_string());
            }
            Latency::Pareto { least: min, .. } => vec![*min],
            Latency::Percentiles(table) => {
                let sorted = table.is_sorted_by(|one, next| {
                    one.permille < next.permille && one.within <= next.within
                });
                let last = table.last().map(|last| last.permille);
                if !sorted || last.is_none_or(|permille| permille > 1_000) {
                    return Some(
                        "percentiles are rows in rising order, permille at most 1000".to_string(),
                    );
                }
                table.iter().map(|row| row.within).collect()
            }
        };
        let long = spans.into_iter().find(|span| *span > Latency::MOST)?;
        Some(format!("{long} is too long; write at most {}", Latency::MOST))
    }
}

/// Returns the quantile `share`, in units of `2^-32`, of a measured table.
fn quantile(table: &[Percentile], share: u64) -> u64 {
    let position = |row: &Percentile| u64::from(row.permille) << 32;
    let target = share * 1_000;
    let next = table.partition_point(|row| position(row) <= target);
    let micros = |row: &Percentile| row.within.as_micros();
    match (next.checked_sub(1).map(|last| &table[last]), table.get(next)) {
        (None, None) => 0,
        (None, Some(only)) | (Some(only), None) => micros(only),
        (Some(low), Some(high)) => {
            let step = u128::from(micros(high).saturating_sub(micros(low)));
            let offset = u128::from(target - position(low));
            let length = u128::from(position(high) - position(low));
            micros(low) + (step * offset / length) as u64
        }
    }
}

/// Formats thousandths as a decimal.
fn thousandths(number: u32) -> String {
    let text = format!("{}.{:03}", number / 1_000, number % 1_000);
    text.trim_end_matches('0').trim_end_matches('.').to_string()
}

impl fmt::Display for Latency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Latency::Constant(span) => write!(f, "{span}"),
            Latency::Uniform { least: min, most: max } => write!(f, "{min} to {max}, uniform"),
            Latency::Exponential { least: min, rest } => {
                write!(f, "{min} plus an exponential delay of {rest} on average")
            }
            Latency::Spiky { usual, slow } => {
                write!(f, "{usual} on average, one in ten {slow}")
            }
            Latency::Normal { mean, spread, least: min } => {
                write!(f, "{mean} ± {spread} (normal), at least {min}")
            }
            Latency::LogNormal { median, spread } => {
                write!(f, "{median} (median), log-normal with sigma {}", thousandths(*spread))
            }
            Latency::Pareto { least: min, shape } => {
                write!(f, "{min} or more, Pareto with shape {}", thousandths(*shape))
            }
            Latency::Percentiles(table) => {
                f.write_str("as measured")?;
                for Percentile { permille, within } in table {
                    let percent = thousandths(u32::from(*permille) * 100);
                    write!(f, ", {percent} % within {within}")?;
                }
                Ok(())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use test_support::golden::pin;

    use super::*;
    use crate::protocol::time::Units;
    use crate::util::random::{Purpose, stream};

    fn each_kind() -> [Latency; 8] {
        [
            Latency::Constant(1.ms()),
            Latency::Uniform { least: 1.ms(), most: 9.ms() },
            Latency::Exponential { least: 1.ms(), rest: 4.ms() },
            Latency::Spiky { usual: 2.ms(), slow: 40.ms() },
            Latency::Normal { mean: 10.ms(), spread: 4.ms(), least: 5.ms() },
            Latency::LogNormal { median: 10.ms(), spread: 500 },
            Latency::Pareto { least: 10.ms(), shape: 3_000 },
            Latency::measured(&[(0, 1.ms()), (500, 3.ms()), (990, 20.ms()), (1_000, 100.ms())]),
        ]
    }

    fn samples(latency: &Latency, count: usize) -> Vec<u64> {
        let mut rng = stream(6, 1, Purpose::Run);
        (0..count).map(|_| latency.sample(&mut rng)).collect()
    }

    #[test]
    fn samples_are_stable() {
        let found = each_kind().map(|latency| samples(&latency, 4));
        assert_eq!(found, GOLDEN, "every saved seed depends on these");
    }

    #[test]
    fn each_kind_has_its_mean_and_its_tail() {
        // The mean in microseconds, a threshold, and the permille above it.
        let expected = [
            (1_000, 1_000, 0),
            (5_000, 8_200, 100),
            (5_000, 13_000, 50),
            (5_800, 40_000, 37),
            // 10.6% are clamped to the minimum.
            (10_202, 14_000, 159),
            (11_331, 16_487, 159),
            (15_000, 20_000, 125),
            // The midpoints of the segments: 0.5 * 2 + 0.49 * 11.5 + 0.01 * 60.
            (7_235, 20_000, 10),
        ];
        for (latency, (mean, threshold, permille)) in each_kind().iter().zip(expected) {
            let samples = samples(latency, 200_000);
            let found = samples.iter().sum::<u64>() / 200_000;
            assert!(found.abs_diff(mean) * 100 <= mean, "{latency}: mean {found}, not {mean}");
            let tail = samples.iter().filter(|sample| **sample > threshold).count() as i64 / 200;
            assert!(
                (tail - permille).abs() <= 2,
                "{latency}: {tail} past {threshold}, not {permille}"
            );
        }
    }

    #[test]
    fn samples_stay_within_bounds() {
        let wild = Latency::LogNormal { median: 60.s(), spread: 10_000 };
        let heavy = Latency::Pareto { least: 1.ms(), shape: 1 };
        for latency in [&wild, &heavy] {
            let samples = samples(latency, 1_000);
            assert_eq!(samples.iter().max(), Some(&Latency::MOST.as_micros()), "{latency}");
        }
        assert!(samples(&each_kind()[6], 10_000).iter().all(|sample| *sample >= 10_000));
        let normal = samples(&each_kind()[4], 10_000);
        assert_eq!(normal.iter().min(), Some(&5_000), "what would be shorter takes the least");
    }

    #[test]
    fn percentiles_are_interpolated_linearly() {
        let Latency::Percentiles(table) = &each_kind()[7] else { unreachable!("the last kind") };
        let at = |permille: u64| quantile(table, (permille << 32).div_ceil(1_000));
        for (permille, micros) in [(0, 1_000), (250, 2_000), (500, 3_000), (745, 11_500)] {
            assert_eq!(at(permille), micros, "{permille}");
        }
        let rows = Latency::measured(&[(100, 1.ms()), (200, 2.ms())]);
        let Latency::Percentiles(table) = &rows else { unreachable!("measured") };
        assert_eq!([quantile(table, 0), quantile(table, u64::from(u32::MAX))], [1_000, 2_000]);
        assert_eq!(quantile(&[], 7), 0, "no rows, no time");
    }

    #[test]
    fn each_kind_is_displayed_and_validated() {
        for latency in each_kind() {
            pin(&latency);
            assert_eq!(latency.error(), None, "{latency}");
        }
        for latency in [
            Latency::Constant(3_601.s()),
            Latency::Uniform { least: 2.s(), most: 1.s() },
            Latency::Pareto { least: 2.s(), shape: 0 },
            Latency::LogNormal { median: 2.s(), spread: 20_000 },
            Latency::measured(&[]),
            Latency::measured(&[(5, 2.s()), (5, 2.s())]),
            Latency::measured(&[(5, 2.s()), (6, 1.s())]),
            Latency::measured(&[(1_001, 2.s())]),
        ] {
            pin(&latency.error().expect("it is wrong"));
        }
    }

    const GOLDEN: [[u64; 4]; 8] = [
        [1_000, 1_000, 1_000, 1_000],
        [3_415, 2_315, 4_015, 8_417],
        [5_790, 8_220, 4_903, 1_303],
        [3_610, 151, 290, 2_955],
        [12_647, 15_397, 11_158, 5_000],
        [13_922, 19_633, 11_558, 3_306],
        [14_906, 18_252, 13_844, 10_255],
        [2_207, 1_657, 2_507, 17_815],
    ];
}
