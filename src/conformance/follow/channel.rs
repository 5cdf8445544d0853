//! The messages in flight on one link, in a run that may have a million steps.
//!
//! The semantics are those of `Mailbox`, with two differences. Clones share structure. And a
//! message is lost or duplicated only when a delivery requires it; `witness` inserts those steps.

use std::rc::Rc;

use super::chain::Chain;
use crate::protocol::mail::Links;
use crate::system::untyped::{AnyScenario, Value};

/// Links that differ in more messages than this count as different. That costs time, but does not
/// affect the result.
const COMPARED: usize = 256;

/// The link faults that a scenario allows in exploration or simulation.
#[derive(Clone, Copy)]
pub(in crate::conformance) struct LinkFaults {
    pub(super) in_order: bool,
    pub(super) loses: bool,
    pub(in crate::conformance) duplicates: bool,
}

impl LinkFaults {
    pub(in crate::conformance) fn of(scenario: &AnyScenario) -> LinkFaults {
        let (faults, storm) = (scenario.faults, scenario.storm_kinds());
        let in_order = scenario.links == Links::Fifo;
        LinkFaults {
            in_order,
            loses: !in_order || scenario.allows_loss() || scenario.names_kinds() && storm.crashes,
            duplicates: scenario.links == Links::Set || faults.duplicates > 0 || storm.duplication,
        }
    }

    pub(super) fn in_words(self) -> String {
        format!(
            "messages arrive {}, {}, {}",
            if self.in_order { "in order" } else { "in any order" },
            if self.loses { "may be lost" } else { "are never lost" },
            if self.duplicates { "and may be duplicated" } else { "and are never duplicated" }
        )
    }
}

/// A message in flight, with cached properties.
pub(super) struct Parcel {
    pub(super) message: Value,
    pub(super) digest: u64,
    /// Its key for each form of line that may match it.
    pub(super) keys: Vec<u64>,
    /// Whether its delivery always has a line.
    pub(super) logged: bool,
}

impl Parcel {
    pub(super) fn is(&self, other: &Parcel) -> bool {
        self.digest == other.digest && self.message == other.message
    }
}

/// A message with its sequence number on the link, from 1.
#[derive(Clone)]
pub(super) struct Posted {
    pub(super) parcel: Rc<Parcel>,
    pub(super) stamp: u32,
}

#[derive(Clone, Default)]
pub(super) struct Channel {
    /// The messages that may arrive unlogged, and those that may not. FIFO links use only the
    /// first.
    pub(super) lanes: [Chain<Posted>; 2],
    /// How many were sent.
    pub(super) sent: u32,
    /// The latest stamp that has arrived.
    pub(super) heard: u32,
}

impl Channel {
    /// Sends a message. No equal message has a stamp below `earliest`.
    pub(super) fn put(
        &mut self,
        faults: LinkFaults,
        parcel: Rc<Parcel>,
        lane: usize,
        earliest: u32,
    ) {
        let lane = &mut self.lanes[lane];
        if faults.duplicates && !faults.in_order {
            let mut since = lane.iter().take_while(|posted| posted.stamp >= earliest);
            let same = since.position(|posted| posted.parcel.is(&parcel));
            drop(since);
            same.into_iter().for_each(|newer| lane.splice(newer, 1));
        }
        self.sent += 1;
        lane.push(Posted { parcel, stamp: self.sent });
    }

    /// Returns whether the message with `stamp` can arrive next.
    pub(super) fn is_ready(&self, faults: LinkFaults, stamp: u32) -> bool {
        faults.loses || stamp <= self.heard + 1
    }

    /// Delivers the message with `stamp`.
    pub(super) fn take(&mut self, faults: LinkFaults, lane: usize, stamp: u32) {
        self.heard = self.heard.max(stamp);
        let lane = &mut self.lanes[lane];
        if faults.duplicates && !faults.in_order {
            return;
        }
        let newer = lane.iter().take_while(|posted| posted.stamp > stamp).count();
        match faults.in_order {
            true => lane.splice(newer + usize::from(faults.duplicates), usize::MAX),
            false => lane.splice(newer, 1),
        }
    }

    /// Returns whether this link can deliver everything that `other` can.
    pub(super) fn covers(&self, other: &Channel, faults: LinkFaults) -> bool {
        if faults.in_order {
            let [own, others] = [self, other].map(|link| &link.lanes[0]);
            let same = |(one, two): (&Posted, &Posted)| {
                one.parcel.is(&two.parcel) && (one.stamp > self.heard) == (two.stamp > other.heard)
            };
            return own.len() == others.len() && own.iter().zip(others.iter()).all(same);
        }
        let lanes = || self.lanes.iter().zip(&other.lanes);
        lanes().all(|(own, others)| own.len() >= others.len())
            && lanes().all(|(own, others)| {
                own.apart(others, COMPARED).is_some_and(|[mut own, others]| {
                    others.iter().all(|wanted| {
                        let found = own.iter().position(|it| it.parcel.is(&wanted.parcel));
                        found.map(|at| own.remove(at)).is_some()
                    })
                })
            })
    }
}
