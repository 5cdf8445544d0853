//! `tokio::time::Instant`.

use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::{Add, AddAssign, Sub, SubAssign};
use std::sync::LazyLock;
use std::time::Duration;

use crate::shared::current_node;
use crate::sleeps::{Deadline, FOREVER, StepTime};

#[expect(clippy::disallowed_types, reason = "the time outside a check")]
type StdInstant = std::time::Instant;

/// The real instant that corresponds to [`START`].
static ORIGIN: LazyLock<StdInstant> = LazyLock::new(StdInstant::now);

/// A time on the clock of a node, or on tokio's clock outside a check.
#[derive(Clone, Copy)]
pub struct Instant {
    at: Duration,
    /// The reading of the node's clock that it was computed from.
    from: StepTime,
}

/// The time at which a node starts. Earlier instants exist, as on a long-running machine.
const START: Duration = Duration::from_secs(1 << 32);

impl fmt::Debug for Instant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.at.checked_sub(START) {
            Some(since) => write!(f, "Instant({since:?})"),
            None => write!(f, "Instant(-{:?})", START - self.at),
        }
    }
}

impl PartialEq for Instant {
    fn eq(&self, other: &Self) -> bool {
        self.at == other.at
    }
}

impl Eq for Instant {}

impl PartialOrd for Instant {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Instant {
    fn cmp(&self, other: &Self) -> Ordering {
        self.at.cmp(&other.at)
    }
}

impl Hash for Instant {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.at.hash(hasher);
    }
}

impl Instant {
    /// Returns the current time.
    ///
    /// In a simulation it is exact. In a search, only the node's own sleeps advance it.
    pub fn now() -> Instant {
        match current_node() {
            Some(node) => Instant::after(node.time(), Duration::ZERO),
            None => Instant::from_std(::tokio::time::Instant::now().into_std()),
        }
    }

    /// Returns the instant `duration` after `from`.
    pub(super) fn after(from: StepTime, duration: Duration) -> Instant {
        Instant { at: START + from.clock + duration, from }
    }

    /// Returns it as the deadline of a sleep in a check, unless it is before the node's start.
    pub(super) fn deadline(self) -> Option<Deadline> {
        self.at.checked_sub(START).map(|expires_at| Deadline::At(expires_at, self.from))
    }

    /// Converts an instant of the standard library.
    ///
    /// In a check, use it only on what [`into_std`](Instant::into_std) returned: the real clock is
    /// not the node's.
    pub fn from_std(std: StdInstant) -> Instant {
        let at = match std.checked_duration_since(*ORIGIN) {
            Some(since) => START + since,
            None => START.saturating_sub(*ORIGIN - std),
        };
        Instant { at, from: current_node().map(|node| node.time()).unwrap_or_default() }
    }

    /// Converts it to an instant of the standard library, or to a distant one if it does not fit.
    pub fn into_std(self) -> StdInstant {
        match self.at.checked_sub(START) {
            Some(since) => ORIGIN.checked_add(since).unwrap_or_else(|| *ORIGIN + FOREVER),
            None => ORIGIN.checked_sub(START - self.at).unwrap_or(*ORIGIN),
        }
    }

    /// Returns the time since this instant.
    pub fn elapsed(&self) -> Duration {
        Instant::now() - *self
    }

    /// Returns the time since `earlier`, or zero if that is later.
    pub fn duration_since(&self, earlier: Instant) -> Duration {
        *self - earlier
    }

    /// The same as [`duration_since`](Instant::duration_since).
    pub fn saturating_duration_since(&self, earlier: Instant) -> Duration {
        *self - earlier
    }

    /// Returns the time since `earlier`, unless that is later.
    pub fn checked_duration_since(&self, earlier: Instant) -> Option<Duration> {
        self.at.checked_sub(earlier.at)
    }

    /// Returns the instant `duration` later, unless that overflows.
    pub fn checked_add(&self, duration: Duration) -> Option<Instant> {
        self.at.checked_add(duration).map(|at| Instant { at, ..*self })
    }

    /// Returns the instant `duration` earlier, unless that overflows.
    pub fn checked_sub(&self, duration: Duration) -> Option<Instant> {
        self.at.checked_sub(duration).map(|at| Instant { at, ..*self })
    }
}

impl Add<Duration> for Instant {
    type Output = Instant;
    fn add(self, duration: Duration) -> Instant {
        Instant { at: self.at + duration, ..self }
    }
}

impl AddAssign<Duration> for Instant {
    fn add_assign(&mut self, duration: Duration) {
        *self = *self + duration;
    }
}

impl Sub<Duration> for Instant {
    type Output = Instant;
    fn sub(self, duration: Duration) -> Instant {
        Instant { at: self.at.saturating_sub(duration), ..self }
    }
}

impl SubAssign<Duration> for Instant {
    fn sub_assign(&mut self, duration: Duration) {
        *self = *self - duration;
    }
}

impl Sub for Instant {
    type Output = Duration;
    fn sub(self, earlier: Instant) -> Duration {
        self.at.saturating_sub(earlier.at)
    }
}

impl From<StdInstant> for Instant {
    fn from(std: StdInstant) -> Instant {
        Instant::from_std(std)
    }
}

impl From<Instant> for StdInstant {
    fn from(instant: Instant) -> StdInstant {
        instant.into_std()
    }
}
