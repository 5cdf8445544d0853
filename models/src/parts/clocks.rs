//! Lamport, vector and hybrid logical clocks, as plain values.
//!
//! A process ticks its clock at each local event, timestamps the messages that it sends, and merges
//! the timestamps that it receives. The [model](crate::clocks) checks their guarantees.

use std::error::Error;
use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain::{NodeId, data};

use super::version_vector::VersionVector;

/// Formats a number of ticks: `1 tick`, `2 ticks`.
pub(crate) fn ticks(number: u64) -> String {
    format!("{number} {}", if number == 1 { "tick" } else { "ticks" })
}

/// Lamport's logical clock: a counter that is never behind a timestamp it has received (Lamport
/// 1978, rules IR1 and IR2).
///
/// If one event happened before another, its time is smaller. The converse does not hold: the
/// events may be concurrent.
///
/// ```
/// use splitbrain_models::parts::clocks::LamportClock;
///
/// let (mut alice, mut bob) = (LamportClock::new(), LamportClock::new());
/// alice.tick();
/// let sent = alice.tick();
/// let received = bob.receive(sent);
/// assert_eq!((sent, received), (2, 3));
/// ```
#[data(Copy, Default, Saved)]
#[serde(transparent)]
pub struct LamportClock {
    time: u64,
}

impl LamportClock {
    /// Creates a clock at time 0.
    pub const fn new() -> LamportClock {
        LamportClock { time: 0 }
    }

    /// Returns the time of the last event.
    pub fn time(self) -> u64 {
        self.time
    }

    /// Records a local or send event and returns its time.
    pub fn tick(&mut self) -> u64 {
        self.time += 1;
        self.time
    }

    /// Records a receive event and returns its time, which exceeds both the clock's and `sent`.
    pub fn receive(&mut self, sent: u64) -> u64 {
        self.time = self.time.max(sent);
        self.tick()
    }
}

/// A Lamport time with its node, which breaks ties so that events are totally ordered (Lamport
/// 1978, the relation ⇒).
///
/// ```
/// use splitbrain::NodeId;
/// use splitbrain_models::parts::clocks::LamportStamp;
///
/// let stamp = |time, node| LamportStamp { time, node: NodeId(node) };
/// assert!(stamp(1, 2) < stamp(2, 0));
/// assert!(stamp(2, 0) < stamp(2, 2));
/// ```
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LamportStamp {
    /// The time.
    pub time: u64,
    /// The node at which the event happened.
    pub node: NodeId,
}

/// Formats time 2 at n1 as `2.n1`.
impl fmt::Display for LamportStamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.time, self.node)
    }
}

debug_as_display!(LamportStamp);

/// A vector clock: the number of known events of each node (Fidge 1988; Mattern 1989).
///
/// One event happened before another if and only if its vector is smaller.
///
/// ```
/// use splitbrain::NodeId;
/// use splitbrain_models::parts::clocks::VectorClock;
///
/// let (mut alice, mut bob) = (VectorClock::of(NodeId(0)), VectorClock::of(NodeId(1)));
/// let sent = alice.tick();
/// bob.tick();
/// assert!(alice.concurrent(&bob));
///
/// bob.receive(&sent);
/// assert!(alice.happened_before(&bob));
/// assert_eq!(bob.vector().to_string(), "[n0:1 n1:2]");
/// ```
#[data(Saved)]
#[serde(deny_unknown_fields)]
pub struct VectorClock {
    node: NodeId,
    vector: VersionVector,
}

impl VectorClock {
    /// Creates the initial clock of `node`.
    pub const fn of(node: NodeId) -> VectorClock {
        VectorClock { node, vector: VersionVector::new() }
    }

    /// Returns the node that owns the clock.
    pub fn node(&self) -> NodeId {
        self.node
    }

    /// Returns the vector of the last event.
    pub fn vector(&self) -> &VersionVector {
        &self.vector
    }

    /// Records a local or send event and returns its vector.
    pub fn tick(&mut self) -> VersionVector {
        self.vector.increment(self.node);
        self.vector.clone()
    }

    /// Records a receive event and returns its vector, which exceeds both the clock's and `sent`.
    pub fn receive(&mut self, sent: &VersionVector) -> VersionVector {
        self.vector.merge(sent);
        self.tick()
    }

    /// Returns whether this clock's last event happened before the other's.
    pub fn happened_before(&self, other: &VectorClock) -> bool {
        self.vector.happened_before(&other.vector)
    }

    /// Returns whether neither clock's last event happened before the other's.
    pub fn concurrent(&self, other: &VectorClock) -> bool {
        self.vector.concurrent(&other.vector)
    }
}

/// A hybrid timestamp: *l*, the latest known physical time, and *c*, a count of events at that
/// time. Ordered by *l*, then *c*.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HybridStamp {
    /// *l*: the latest known physical time, in ticks.
    pub physical: u64,
    /// *c*: the count of events at that physical time.
    pub counter: u32,
}

/// Formats physical time 5 with counter 2 as `5+2`.
impl fmt::Display for HybridStamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}+{}", self.physical, self.counter)
    }
}

debug_as_display!(HybridStamp);

/// A hybrid logical clock: a Lamport clock that stays within the clock skew of physical time
/// (Kulkarni, Demirbas, Madappa, Avva & Leone, *Logical Physical Clocks*, OPODIS 2014).
///
/// The caller passes physical time, in ticks, to every call. It may stall or jump back; the hybrid
/// clock does neither. A message that is further ahead than the guard allows is rejected and leaves
/// the clock unchanged. Otherwise one clock far in the future would drag all others along.
///
/// ```
/// use splitbrain_models::parts::clocks::{HybridLogicalClock, HybridStamp};
///
/// let stamp = |physical, counter| HybridStamp { physical, counter };
/// let (mut fast, mut slow) = (HybridLogicalClock::guarded(5), HybridLogicalClock::guarded(5));
/// let sent = fast.tick(14);
/// assert_eq!(sent, stamp(14, 0));
/// assert_eq!(slow.receive(10, sent), Ok(stamp(14, 1)), "above what was sent");
/// assert_eq!(slow.tick(11), stamp(14, 2), "though its own clock shows less");
/// assert_eq!(slow.tick(15), stamp(15, 0), "time has caught up");
///
/// let refused = slow.receive(16, stamp(22, 0)).unwrap_err();
/// assert_eq!(refused.to_string(), "22+0 is 6 ticks ahead of a clock at 16, and 5 are allowed");
/// ```
#[data(Copy, Default, Saved)]
#[serde(deny_unknown_fields)]
pub struct HybridLogicalClock {
    stamp: HybridStamp,
    guard: Option<u64>,
}

/// The error for a message whose timestamp is too far in the future.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TooFarAhead {
    /// The message's timestamp.
    pub sent: HybridStamp,
    /// The local physical time.
    pub now: u64,
    /// The maximum allowed lead over physical time.
    pub guard: u64,
}

impl fmt::Display for TooFarAhead {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let TooFarAhead { sent, now, guard } = self;
        let ahead = ticks(sent.physical - now);
        write!(f, "{sent} is {ahead} ahead of a clock at {now}, and {guard} are allowed")
    }
}

impl Error for TooFarAhead {}

impl HybridLogicalClock {
    /// Creates a clock that accepts every timestamp.
    pub const fn unguarded() -> HybridLogicalClock {
        HybridLogicalClock { stamp: HybridStamp { physical: 0, counter: 0 }, guard: None }
    }

    /// Creates a clock that rejects timestamps more than `ticks` ahead of physical time.
    pub const fn guarded(ticks: u64) -> HybridLogicalClock {
        HybridLogicalClock { guard: Some(ticks), ..HybridLogicalClock::unguarded() }
    }

    /// Returns this clock set to `stamp`, for restoring it after a restart.
    pub fn showing(self, stamp: HybridStamp) -> HybridLogicalClock {
        HybridLogicalClock { stamp, ..self }
    }

    /// Returns the time of the last event.
    pub fn stamp(&self) -> HybridStamp {
        self.stamp
    }

    /// Records a local or send event at physical time `now` and returns its timestamp.
    pub fn tick(&mut self, now: u64) -> HybridStamp {
        self.advance(now, None)
    }

    /// Records a receive event and returns its time, which exceeds both the clock's and `sent`.
    ///
    /// # Errors
    /// Fails if the message is further ahead of `now` than the guard allows.
    pub fn receive(&mut self, now: u64, sent: HybridStamp) -> Result<HybridStamp, TooFarAhead> {
        match self.guard {
            Some(guard) if sent.physical > now.saturating_add(guard) => {
                Err(TooFarAhead { sent, now, guard })
            }
            Some(_) | None => Ok(self.advance(now, Some(sent))),
        }
    }

    /// Implements the paper's Figure 5: *l* becomes the maximum of the physical times, and *c*
    /// exceeds every counter at that time.
    fn advance(&mut self, now: u64, sent: Option<HybridStamp>) -> HybridStamp {
        let remote = sent.map_or(0, |sent| sent.physical);
        let physical = now.max(self.stamp.physical).max(remote);
        let stamps = [Some(self.stamp), sent];
        let stamps = stamps.into_iter().flatten().filter(|stamp| stamp.physical == physical);
        let counter = stamps.map(|stamp| stamp.counter + 1).max().unwrap_or(0);
        self.stamp = HybridStamp { physical, counter };
        self.stamp
    }
}
