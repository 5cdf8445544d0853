//! A histogram of durations with log-linear buckets.

use serde::{Deserialize, Serialize};

use crate::protocol::Span;

/// The base-2 logarithm of the number of buckets per doubling. A bucket's width is at most 1/32 of
/// its values.
const SUB_BUCKET_BITS: u32 = 5;
/// Durations below this are exact to the microsecond.
const EXACT: u64 = 1 << SUB_BUCKET_BITS;

/// A histogram of durations.
///
/// Buckets are linear within each power of two, so fewer than 2,000 counters record any duration to
/// about 3%. Merging adds counters, so the order of merges does not matter.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(from = "Vec<Bucket>", into = "Vec<Bucket>")]
pub struct Histogram {
    /// The count of each bucket, up to the last non-empty one.
    buckets: Vec<u64>,
    most: u64,
}

/// A range of durations and its count.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Bucket {
    /// The lower bound in microseconds.
    pub from: u64,
    /// The inclusive upper bound. In the last bucket, it is the longest recorded duration.
    pub to: u64,
    /// The number of durations in the range.
    pub count: u64,
}

impl Histogram {
    /// Records a duration.
    pub fn add(&mut self, span: Span) {
        self.add_many(span.as_micros(), 1);
    }

    /// Adds the counts of `other`.
    pub fn merge(&mut self, other: &Histogram) {
        if self.buckets.len() < other.buckets.len() {
            self.buckets.resize(other.buckets.len(), 0);
        }
        for (count, more) in self.buckets.iter_mut().zip(&other.buckets) {
            *count += more;
        }
        self.most = self.most.max(other.most);
    }

    /// Returns the number of recorded durations.
    pub fn count(&self) -> u64 {
        self.buckets.iter().sum()
    }

    /// Returns the longest recorded duration.
    pub fn most(&self) -> Span {
        Span::micros(self.most)
    }

    /// Returns a quantile, given in parts per 100,000: 99900 is the 99.9th percentile.
    ///
    /// The result is the upper bound of a bucket, capped at the longest recorded duration, or
    /// `None` if the histogram is empty.
    pub fn at_most(&self, of_100_000: u64) -> Option<Span> {
        let count = u128::from(self.count());
        // The rank of the quantile, from 1.
        let rank = (count * u128::from(of_100_000)).div_ceil(100_000).max(1);
        let mut below = 0;
        for (bucket, count) in self.buckets.iter().enumerate() {
            below += u128::from(*count);
            if below >= rank {
                return Some(Span::micros(upper_bound(bucket).min(self.most)));
            }
        }
        None
    }

    /// Returns the non-empty buckets in ascending order.
    pub fn buckets(&self) -> Vec<Bucket> {
        let filled = self.buckets.iter().enumerate().filter(|(_, count)| **count > 0);
        let bucket = |(bucket, count): (usize, &u64)| Bucket {
            from: lower_bound(bucket),
            to: upper_bound(bucket).min(self.most),
            count: *count,
        };
        filled.map(bucket).collect()
    }

    fn add_many(&mut self, micros: u64, count: u64) {
        let bucket = bucket_of(micros);
        if self.buckets.len() <= bucket {
            self.buckets.resize(bucket + 1, 0);
        }
        self.buckets[bucket] = self.buckets[bucket].saturating_add(count);
        self.most = self.most.max(micros);
    }
}

impl From<Vec<Bucket>> for Histogram {
    fn from(buckets: Vec<Bucket>) -> Histogram {
        let mut histogram = Histogram::default();
        for bucket in buckets.into_iter().filter(|bucket| bucket.count > 0) {
            histogram.add_many(bucket.to, bucket.count);
        }
        histogram
    }
}

impl From<Histogram> for Vec<Bucket> {
    fn from(histogram: Histogram) -> Vec<Bucket> {
        histogram.buckets()
    }
}

/// Returns the bucket of a duration. Durations below [`EXACT`] have their own. For the others, the
/// highest bits select the power of two and the bucket within it.
fn bucket_of(micros: u64) -> usize {
    let shift = (micros | EXACT).ilog2() - SUB_BUCKET_BITS;
    let part = micros >> shift;
    (u64::from(shift) * EXACT + part) as usize
}

/// Returns the lower bound of a bucket.
fn lower_bound(bucket: usize) -> u64 {
    let bucket = bucket as u64;
    let shift = (bucket / EXACT).saturating_sub(1);
    (bucket - shift * EXACT) << shift
}

/// Returns the inclusive upper bound of a bucket.
fn upper_bound(bucket: usize) -> u64 {
    let shift = (bucket as u64 / EXACT).saturating_sub(1);
    lower_bound(bucket) + ((1 << shift) - 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_span_lies_in_its_bucket_and_the_buckets_leave_no_gap() {
        let mut next = 0;
        for bucket in 0..bucket_of(u64::MAX) {
            let (first, last) = (lower_bound(bucket), upper_bound(bucket));
            assert_eq!(first, next, "bucket {bucket}");
            assert_eq!((bucket_of(first), bucket_of(last)), (bucket, bucket));
            assert!((last - first) * EXACT <= last, "bucket {bucket} is narrow");
            next = last + 1;
        }
        assert_eq!(upper_bound(bucket_of(u64::MAX)), u64::MAX);
    }

    #[test]
    fn percentiles_match_the_sorted_samples() {
        let mut histogram = Histogram::default();
        assert_eq!((histogram.count(), histogram.at_most(50_000)), (0, None));
        for millis in 1..=1_000 {
            histogram.add(Span::millis(millis));
        }
        for (of_100_000, exact) in [(0, 1), (50_000, 500), (90_000, 900), (99_000, 990)] {
            let found = histogram.at_most(of_100_000).expect("there are some").as_micros();
            let exact = exact * 1_000;
            assert!((exact..=exact + exact / EXACT).contains(&found), "{of_100_000}: {found}");
        }
        assert_eq!(
            histogram.at_most(100_000),
            Some(Span::seconds(1)),
            "no longer than the longest"
        );
        assert_eq!((histogram.count(), histogram.most()), (1_000, Span::seconds(1)));
    }

    #[test]
    fn histograms_merge_and_round_trip() {
        let mut all = Histogram::default();
        let mut odd = Histogram::default();
        let mut even = Histogram::default();
        for micros in (0..5_000_000).step_by(777) {
            all.add(Span::micros(micros));
            let part = if micros % 2 == 0 { &mut even } else { &mut odd };
            part.add(Span::micros(micros));
        }
        odd.merge(&even);
        assert_eq!(odd, all);
        assert_eq!(Histogram::from(all.buckets()), all);
        let far = Histogram::from(vec![Bucket { from: 0, to: u64::MAX, count: u64::MAX }]);
        assert_eq!(far.most(), Span::micros(u64::MAX));
    }
}
