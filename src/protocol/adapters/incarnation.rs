//! What a restart learns of a node's earlier lives from the old state, even if the protocol discards that.

use std::cell::Cell;
use std::cmp::Ordering;
use std::hash::{Hash, Hasher};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use crate::protocol::Span;

/// One life of a node. Only its number is compared.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Incarnation {
    /// The number of earlier lives.
    pub number: u32,
    /// The time of a clock that a restart does not reset.
    pub clock: Span,
}

/// Until this is set, no state contains an incarnation.
static IS_USED: AtomicBool = AtomicBool::new(false);

/// What the node of the running handler is doing.
#[derive(Clone, Copy)]
enum Phase {
    Running,
    FirstStart,
    /// With its next life, if the old state has an earlier one.
    Restart(Option<Incarnation>),
}

thread_local! {
    static PHASE: Cell<Phase> = const { Cell::new(Phase::Running) };
    /// Whether the old state of a restart is being searched for incarnations.
    static IS_VISITING: Cell<bool> = const { Cell::new(false) };
}

/// Returns whether any state may contain an incarnation.
#[inline]
pub(crate) fn is_used() -> bool {
    IS_USED.load(Relaxed)
}

/// Returns whether the node of the running handler starts or restarts.
pub(super) fn is_starting() -> bool {
    !matches!(PHASE.get(), Phase::Running)
}

impl Incarnation {
    /// During a restart, returns the successor of those in the old state. Otherwise returns the first.
    pub fn current() -> Incarnation {
        IS_USED.store(true, Relaxed);
        Incarnation::known().unwrap_or_default()
    }

    /// Returns the life that begins, if the node starts for the first time or its restart has found an
    /// earlier one.
    #[doc(hidden)]
    pub fn known() -> Option<Incarnation> {
        match PHASE.get() {
            Phase::Running => None,
            Phase::FirstStart => Some(Incarnation::default()),
            Phase::Restart(next) => next,
        }
    }

    /// Lets a restart that is searching the old state find this life. Otherwise it does nothing.
    #[doc(hidden)]
    pub fn announce(&self) {
        if IS_VISITING.get() {
            let Incarnation { number, clock } = Incarnation::known().unwrap_or_default();
            let (number, clock) = (number.max(self.number + 1), clock.max(self.clock));
            PHASE.set(Phase::Restart(Some(Incarnation { number, clock })));
        }
    }
}

/// A start or a restart in progress, until it is dropped. It holds the phase before it.
pub(crate) struct Starting(Phase);

impl Starting {
    /// Begins the first life of a node, unless it starts because a restart has wiped its disk.
    pub(crate) fn first() -> Option<Starting> {
        matches!(PHASE.get(), Phase::Running).then(|| Starting(PHASE.replace(Phase::FirstStart)))
    }

    pub(crate) fn after(old: &(impl Ord + Clone)) -> Starting {
        let starting = Starting(PHASE.replace(Phase::Restart(None)));
        if is_used() {
            // Unlike equality and hashes, an ordering has no shortcut, so this visits every field.
            IS_VISITING.set(true);
            let _ = old.cmp(old);
            // `Keyed` compares only its key, but clones its value.
            drop(old.clone());
            IS_VISITING.set(false);
        }
        starting
    }

    /// Returns whether this thread is searching an old state for incarnations.
    pub(crate) fn is_visiting() -> bool {
        IS_VISITING.get()
    }
}

impl Drop for Starting {
    fn drop(&mut self) {
        IS_VISITING.set(false);
        PHASE.set(self.0);
    }
}

impl PartialEq for Incarnation {
    fn eq(&self, other: &Self) -> bool {
        self.number == other.number
    }
}

impl Eq for Incarnation {}

impl PartialOrd for Incarnation {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Incarnation {
    fn cmp(&self, other: &Self) -> Ordering {
        self.announce();
        self.number.cmp(&other.number)
    }
}

impl Hash for Incarnation {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.number.hash(hasher);
    }
}
