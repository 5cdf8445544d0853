//! Records what the steps of a service have shown about the schedules that a check leaves out.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::{Arc, Mutex};

use crate::schedule::Bounds;
use crate::service::Service;
use crate::tasks::locked;

/// Something that qualifies a pass.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Caveat {
    /// A task was preempted inside one of [tokio's own locks](crate::real_locks).
    RealLock,
    /// That happened in a search with these bounds.
    RealLockInSearch(Bounds),
    /// A node has [seeded](crate::seeding) tokio's generator.
    Seeded,
}

/// The caveats of a protocol and its clones. They are not part of its identity.
#[derive(Clone)]
pub(crate) struct Caveats<S> {
    /// By service, because a clone may be given another.
    seen: Arc<Mutex<BTreeMap<S, BTreeSet<Caveat>>>>,
    /// Whether the default check asked for preemptions, and the scenario did not.
    pub(crate) has_added_preemptions: bool,
}

impl<S: Service> Caveats<S> {
    pub(crate) fn insert(&self, service: &S, caveat: Caveat) {
        if !self.contains(service, caveat) {
            locked(&self.seen).entry(service.clone()).or_default().insert(caveat);
        }
    }

    pub(crate) fn contains(&self, service: &S, caveat: Caveat) -> bool {
        locked(&self.seen).get(service).is_some_and(|seen| seen.contains(&caveat))
    }
}

impl<S> Default for Caveats<S> {
    fn default() -> Self {
        Caveats { seen: Arc::default(), has_added_preemptions: false }
    }
}

impl<S> PartialEq for Caveats<S> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl<S> Eq for Caveats<S> {}

impl<S> PartialOrd for Caveats<S> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<S> Ord for Caveats<S> {
    fn cmp(&self, _: &Self) -> Ordering {
        Ordering::Equal
    }
}

impl<S> Hash for Caveats<S> {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl<S> fmt::Debug for Caveats<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("..")
    }
}
