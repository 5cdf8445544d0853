//! Sets. Each value is checked separately, because a search for a linearization would try every
//! subset of the additions whose outcome is unknown.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::invariants::InvariantResult;
use splitbrain::{data, violated};

use super::Outcome;
use super::model::{ClientId, Model};

/// An operation on a set that only grows.
#[data(Copy, Saved)]
pub enum Set {
    /// Returns all values, in any order.
    Read,
    /// Inserts a value.
    Add(u64),
}

#[data(Default)]
pub struct Monitor {
    /// The values whose addition has started and not failed.
    possible: BTreeSet<u64>,
    /// The values that were acknowledged or read.
    certain: BTreeSet<u64>,
    /// What was certain when each pending read started.
    required: BTreeMap<ClientId, BTreeSet<u64>>,
}

impl Model for Set {
    type Reply = Vec<u64>;
    type Monitor = Monitor;

    const GUARANTEE: &'static str = "A read has every value that was acknowledged or read before it, and only added ones, once.";

    fn read(_: u32) -> Self {
        Set::Read
    }

    fn write(_: u32, value: u64) -> Self {
        Set::Add(value)
    }

    fn is_write(self) -> bool {
        self != Set::Read
    }

    fn invoke(self, client: ClientId, monitor: &mut Monitor) {
        if let Set::Add(value) = self {
            monitor.possible.insert(value);
        } else {
            monitor.required.insert(client, monitor.certain.clone());
        }
    }

    fn complete(
        self,
        client: ClientId,
        outcome: &Outcome<Vec<u64>>,
        monitor: &mut Monitor,
    ) -> InvariantResult {
        let required = monitor.required.remove(&client).unwrap_or_default();
        match (self, outcome) {
            (Set::Add(value), Outcome::Ok(_)) => {
                monitor.certain.insert(value);
            }
            (Set::Add(value), Outcome::Failed) => {
                monitor.possible.remove(&value);
            }
            (Set::Read, Outcome::Ok(values)) => {
                let mut found = BTreeSet::new();
                if let Some(value) = values.iter().find(|value| !found.insert(**value)) {
                    return violated(format!("{client:?}: the read has {value} twice"));
                }
                if let Some(value) = required.difference(&found).next() {
                    return violated(format!(
                        "{client:?}: the read lacks {value}, which was acknowledged or read earlier"
                    ));
                }
                monitor.certain.extend(found);
            }
            _ => {}
        }
        match monitor.certain.difference(&monitor.possible).next() {
            Some(value) => {
                violated(format!("{value} was read, but its addition failed or never started"))
            }
            None => Ok(()),
        }
    }
}
