//! The φ accrual failure detector, which outputs a suspicion level.
//!
//! N. Hayashibara, X. Défago, R. Yared, T. Katayama, *The φ Accrual Failure Detector* (SRDS 2004).
//! A conventional detector answers yes or no, with one timeout for all applications. An *accrual*
//! detector outputs a suspicion level that rises while no heartbeat arrives, and each application
//! chooses its own threshold. Here the level is
//!
//! > φ(t) = −log₁₀ P(t),
//!
//! where P(t) is the probability that a heartbeat comes later than t after the last one, if it
//! comes at all. P is estimated from recent intervals, assuming a normal distribution. As far as
//! that assumption holds, a threshold of φ ≥ 1 is wrong about once in ten heartbeats, and φ ≥ 2
//! once in a hundred.
//!
//! ```
//! use splitbrain_models::parts::phi_accrual::{Phi, PhiAccrual, Settings};
//!
//! // In milliseconds: a heartbeat every second or so.
//! let mut detector = PhiAccrual::new(Settings {
//!     threshold: Phi::whole(8),
//!     window: 100,
//!     first_estimate: Some(1_000),
//!     least_deviation: 100,
//!     acceptable_pause: 0,
//!     longest_sample: Some(4_000),
//! });
//! assert!(detector.is_available(5_000), "nothing was heard yet, so nothing is late");
//! for at in [0, 1_010, 1_990, 3_000] {
//!     detector.heartbeat(at);
//! }
//! assert!(detector.phi(4_000) < Phi::whole(1), "it is about time");
//! assert!(detector.is_available(4_300), "it is late");
//! assert!(!detector.is_available(6_000), "it was silent for three times as long as ever");
//! assert_eq!(detector.phi(4_400).to_string(), "2.24");
//! ```
//!
//! # Without floats
//!
//! The same samples must give the same level on every machine, and levels must be totally ordered.
//! So all arithmetic is in integers, with levels in millionths. With y = (t − mean) / deviation,
//!
//! > P = 1 / (1 + e^z),  z = y (1.5976 + 0.070566 y²)
//!
//! is close to the normal distribution's tail (S. R. Bowling, M. T. Khasawneh, S. Kaewkuekool, B.
//! R. Cho, *A logistic approximation to the cumulative normal distribution*, Journal of Industrial
//! Engineering and Management 2(1), 2009; Akka uses it, too), and so φ = log₁₀(1 + e^z). In
//! floating point the direct formula soon fails: 1 − F(t) is 0 once F(t) rounds to 1, and φ
//! infinite. But log₁₀(1 + e^z) is z · log₁₀ e + log₁₀(1 + e^−z): a product plus a term between 0
//! and 0.302, which comes from a table. It never underflows, and it never decreases as z increases.
//!
//! The error is within 0.002 up to φ = 1.8, and within 0.005 up to φ = 2. The true levels 2.87,
//! 4.50 and 9.0 become 2.91, 4.74 and 10.8, so far out in the tail it suspects slightly sooner than
//! the normal distribution would.
//!
//! # What is promised whatever the history
//!
//! - φ is finite, never negative, and never decreases while no heartbeat arrives.
//! - **Bounded completeness**: a silence of [`Settings::detection`] or more is suspected. This
//!   needs [`Settings::longest_sample`]: otherwise one long outage becomes a sample, and the next
//!   one goes unnoticed for as long. It also needs [`Settings::first_estimate`], because nothing is
//!   suspected without a sample.
//! - **Bounded accuracy**: a silence shorter than [`Settings::grace`] is never suspected. This
//!   depends on [`Settings::least_deviation`]: with perfectly regular heartbeats the deviation is
//!   0, and the slightest delay would be infinitely surprising.
//!
//! For longer silences, accuracy is probabilistic.

mod curve;

use splitbrain::data;
use std::fmt;

pub use curve::phi_of;

/// A level of suspicion, in millionths.
#[data(Copy, Default, Saved)]
#[serde(transparent)]
pub struct Phi(pub u64);

impl Phi {
    /// Nothing is suspected.
    pub const NONE: Phi = Phi(0);
    /// The value of −log₁₀ 0. A [`PhiAccrual`] never returns it, because it has a minimum
    /// deviation; a [`History`] does if that minimum is 0.
    pub const INFINITE: Phi = Phi(u64::MAX);

    /// Creates a level from a whole number.
    pub const fn whole(level: u64) -> Phi {
        Phi(level * ONE)
    }
}

/// Formats with two decimals: `8.00`.
impl fmt::Display for Phi {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Phi::INFINITE => f.write_str("∞"),
            Phi(millionths) => write!(f, "{}.{:02}", millionths / ONE, millionths % ONE / 10_000),
        }
    }
}

/// A detector's settings. Durations use the same unit as its timestamps.
#[data(Copy, Saved)]
pub struct Settings {
    /// The level at or above which a node is suspected.
    pub threshold: Phi,
    /// The number of intervals that are kept.
    pub window: usize,
    /// The assumed interval before any is sampled. Without samples nothing is suspected, so with no
    /// estimate a node is never suspected if it stops after its first heartbeat, or if all its
    /// intervals exceed the longest sample.
    pub first_estimate: Option<u64>,
    /// The minimum standard deviation.
    pub least_deviation: u64,
    /// The extra delay that is tolerated.
    pub acceptable_pause: u64,
    /// Longer intervals count as outages and are not sampled (Cassandra's `fd_max_interval_ms`).
    /// With `None`, every interval is sampled.
    pub longest_sample: Option<u64>,
}

impl Settings {
    /// Returns the shortest silence that is suspected under every history with at least one sample.
    ///
    /// φ is smallest when the mean and the deviation are greatest. The mean is at most the longest
    /// sample, and the deviation at most half of it.
    ///
    /// # Panics
    /// Panics if samples are unbounded, because there is no such silence then.
    pub fn detection(&self) -> u64 {
        let longest = self.longest_sample.expect("`detection` needs a `longest_sample`");
        let deviation = longest.div_ceil(2).max(self.least_deviation);
        self.first_suspected(longest, deviation)
    }

    /// Returns the shortest silence that can be suspected under any history.
    ///
    /// For a late heartbeat, φ is greatest when the mean and the deviation are smallest. If it is
    /// not late, φ is at most 0.302, which is below any sensible threshold.
    pub fn grace(&self) -> u64 {
        self.first_suspected(0, self.least_deviation)
    }

    fn first_suspected(&self, mean: u64, deviation: u64) -> u64 {
        let lateness = |silence: u64| silence.saturating_sub(mean + self.acceptable_pause).into();
        let suspected =
            |silence: &u64| phi_of(lateness(*silence), deviation.into()) >= self.threshold;
        // The level is monotone in the silence, so use binary search.
        let (mut low, mut high) = (0, 1);
        while !suspected(&high) {
            (low, high) = (high, high * 2);
        }
        while high - low > 1 {
            let middle = low + (high - low) / 2;
            if suspected(&middle) { high = middle } else { low = middle }
        }
        high
    }

    fn accepts_sample(&self, interval: u64) -> bool {
        self.longest_sample.is_none_or(|longest| interval <= longest)
    }
}

/// A detector's record of the node that it monitors.
#[data(Default)]
pub struct History {
    /// The time of the last heartbeat, if any.
    pub last: Option<u64>,
    /// The latest intervals, the oldest first.
    pub intervals: Vec<u64>,
}

impl History {
    /// Records a heartbeat.
    ///
    /// The first heartbeat adds two samples, a quarter above and below the first estimate. A time
    /// before the last heartbeat means that the clock went back, and adds no sample.
    pub fn heartbeat(&mut self, settings: &Settings, at: u64) {
        match (self.last, settings.first_estimate) {
            (Some(last), _) if at >= last => self.sample(settings, at - last),
            (None, Some(estimate)) => {
                self.sample(settings, estimate - estimate / 4);
                self.sample(settings, estimate + estimate / 4);
            }
            (Some(_) | None, _) => {}
        }
        self.last = Some(at);
    }

    /// Adds an interval as a sample, unless it was an outage. Drops the oldest if the window is
    /// full.
    pub fn sample(&mut self, settings: &Settings, interval: u64) {
        if settings.accepts_sample(interval) {
            self.intervals.push(interval.min(MAX_DURATION));
            let excess = self.intervals.len().saturating_sub(settings.window);
            self.intervals.drain(..excess);
        }
    }

    /// Returns the suspicion level at time `now`.
    pub fn phi(&self, settings: &Settings, now: u64) -> Phi {
        // If the clock went back, the silence is 0.
        self.last.map_or(Phi::NONE, |last| self.phi_after(settings, now.saturating_sub(last)))
    }

    /// Returns the suspicion level after a silence of the given length.
    pub fn phi_after(&self, settings: &Settings, silence: u64) -> Phi {
        let count = self.intervals.len() as u128;
        if count == 0 {
            return Phi::NONE;
        }
        // Scale everything by the count, to avoid division.
        let (sum, deviation) = self.sum_and_deviation();
        let min_deviation = u128::from(settings.least_deviation.min(MAX_DURATION))
            * count
            * u128::from(DEVIATION_SCALE);
        let expected = sum + u128::from(settings.acceptable_pause.min(MAX_DURATION)) * count;
        let silence = u128::from(silence.min(MAX_DURATION)) * count;
        let lateness = (silence as i128 - expected as i128) * i128::from(DEVIATION_SCALE);
        phi_of(lateness, deviation.max(min_deviation) as i128)
    }

    /// Returns whether all intervals are equal, so that the deviation is 0.
    pub fn is_uniform(&self) -> bool {
        self.sum_and_deviation().1 == 0
    }

    /// Returns the sum of the samples, and their deviation times their count, in
    /// [`DEVIATION_SCALE`] parts.
    fn sum_and_deviation(&self) -> (u128, u128) {
        let count = self.intervals.len() as u128;
        let intervals = || self.intervals.iter().map(|&interval| u128::from(interval));
        let sum: u128 = intervals().sum();
        let squares: u128 = intervals().map(|interval| interval * interval).sum();
        (
            sum,
            ((count * squares - sum * sum) * u128::from(DEVIATION_SCALE * DEVIATION_SCALE)).isqrt(),
        )
    }
}

/// A detector with its settings and its history.
#[data]
pub struct PhiAccrual {
    settings: Settings,
    history: History,
}

impl PhiAccrual {
    /// Creates a detector that has received no heartbeat.
    ///
    /// # Panics
    /// Panics if the window size is 0; if the minimum deviation is 0, which would make the
    /// slightest delay infinitely suspicious; or if the window could stay empty, so that nothing is
    /// ever suspected, because there is no first estimate or because 1.25 times the estimate
    /// exceeds the longest sample.
    pub fn new(settings: Settings) -> PhiAccrual {
        assert!(settings.window > 0, "a window of no intervals: make `window` at least 1");
        assert!(settings.least_deviation > 0, "no deviation: make `least_deviation` at least 1");
        let estimate = settings.first_estimate.expect("no samples: set `first_estimate`");
        assert!(
            settings.accepts_sample(estimate + estimate / 4),
            "a first estimate that is an outage: make `longest_sample` at least {}",
            estimate + estimate / 4
        );
        PhiAccrual { settings, history: History::default() }
    }

    /// Records a heartbeat.
    pub fn heartbeat(&mut self, at: u64) {
        self.history.heartbeat(&self.settings, at);
    }

    /// Returns the suspicion level at time `now`.
    pub fn phi(&self, now: u64) -> Phi {
        self.history.phi(&self.settings, now)
    }

    /// Returns whether the suspicion level at `now` is below the threshold.
    pub fn is_available(&self, now: u64) -> bool {
        self.phi(now) < self.settings.threshold
    }
}

/// The fixed-point scale.
const ONE: u64 = 1_000_000;
/// The fixed-point scale of deviations.
const DEVIATION_SCALE: u64 = 1_000;
/// The cap on durations, which keeps all products within 128 bits.
const MAX_DURATION: u64 = u32::MAX as u64;
