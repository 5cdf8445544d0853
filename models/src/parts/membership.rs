//! Membership records and the order in which they supersede each other.
//!
//! A. Das, I. Gupta, A. Motivala, *SWIM: Scalable Weakly-consistent Infection-style Process Group
//! Membership Protocol* (DSN 2002), §4.2. Records may be reordered, duplicated or lost. That is
//! harmless because they are totally ordered, and a node keeps the greatest that it has seen:
//!
//! - The *incarnation* is compared first. Only the member itself increments it, to announce that it
//!   is alive and to override all earlier records.
//! - Within an incarnation, the order is alive < suspected < dead < left.
//!
//! Taking the maximum is commutative, associative and idempotent, so views that have seen the same
//! records are equal. The paper's rules give the same order with one exception: there a death is
//! final, and a member that is wrongly declared dead must rejoin under a new name. Here the next
//! incarnation overrides a death, as in later implementations (memberlist, Akka and others), so
//! that a mistake can be refuted.
//!
//! ```
//! use splitbrain_models::parts::membership::{Incarnation, Record, Status};
//!
//! let mut known = Record { status: Status::Alive, incarnation: Incarnation(1) };
//! assert!(known.merge(Record { status: Status::Suspect, ..known }), "a suspicion is news");
//! assert!(!known.merge(Record { status: Status::Alive, ..known }), "what was said before is not");
//! let refuted = Record { status: Status::Alive, incarnation: Incarnation(2) };
//! assert!(known.merge(refuted), "the member itself knows better");
//! assert_eq!(known.to_string(), "alive@2");
//! ```

use splitbrain::data;
use std::fmt;

use serde::{Deserialize, Serialize};

/// A member's incarnation number, from 1. It increases each time the member reasserts that it is
/// alive.
#[data(Copy, Default, Saved)]
#[serde(transparent)]
pub struct Incarnation(pub u32);

impl Incarnation {
    /// Returns the next incarnation.
    pub fn next(self) -> Incarnation {
        Incarnation(self.0 + 1)
    }
}

impl fmt::Display for Incarnation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// A member's status within an incarnation. Later variants override earlier ones.
#[data(Copy, Saved)]
#[serde(rename_all = "kebab-case")]
pub enum Status {
    /// The member is alive.
    Alive,
    /// The member failed a probe and has not refuted the suspicion yet.
    Suspect,
    /// The member was suspected for too long (the paper's *Confirm*, and *faulty*).
    Dead,
    /// The member has left voluntarily.
    Left,
}

/// A member's incarnation and status. The greater of two records is the newer.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Record {
    /// The incarnation.
    pub incarnation: Incarnation,
    /// The status.
    pub status: Status,
}

impl Record {
    /// Creates the record of a live member in `incarnation`.
    pub fn alive(incarnation: Incarnation) -> Record {
        Record { status: Status::Alive, incarnation }
    }

    /// Returns a record of the same incarnation with another status.
    pub fn with_status(self, status: Status) -> Record {
        Record { status, ..self }
    }

    /// Returns whether this record is newer than `other`.
    pub fn supersedes(self, other: Record) -> bool {
        self > other
    }

    /// Keeps the newer record. Returns whether that was `other`.
    pub fn merge(&mut self, other: Record) -> bool {
        let is_newer = other.supersedes(*self);
        if is_newer {
            *self = other;
        }
        is_newer
    }

    /// Returns whether the member is dead or has left.
    pub fn is_gone(self) -> bool {
        matches!(self.status, Status::Dead | Status::Left)
    }
}

/// Formats as `suspect@2`.
impl fmt::Display for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let status = match self.status {
            Status::Alive => "alive",
            Status::Suspect => "suspect",
            Status::Dead => "dead",
            Status::Left => "left",
        };
        write!(f, "{status}@{}", self.incarnation)
    }
}

debug_as_display!(Record);
