//! The property that every request is eventually answered, and the monitor of its obligations.

use std::any::Any;
use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use splitbrain_invariants::{InvariantResult, violated};

use crate::protocol::{Data, Protocol};
use crate::scenario::Invariant;
use crate::scenario::monitor::{Monitor, Observed, downcast};
use crate::scenario::recovery::RecoveryConfig;

/// The most keys that a violation lists.
const MAX_LISTED: usize = 3;

impl<P: Protocol> Invariant<P> {
    /// Creates the liveness property "every request is eventually answered". `track` receives each
    /// [`Observed`] in order, and opens and closes [`Obligations`]. Faults may stop at any moment,
    /// and *every* schedule must then close each obligation that is open at that moment.
    ///
    /// Unlike [`recovers`](Invariant::recovers), whose rules it follows, it detects a request that
    /// the nodes have forgotten. A violation names the keys that stay open. If no obligation ever
    /// opens, the check is vacuous.
    ///
    /// Clients send nothing after faults stop. So if a real client would retry after a refusal or a
    /// crash, let that observation close the obligation too. A repeated request opens its
    /// obligation again, and simulated clients [repeat](crate::Scenario::client) their inputs.
    ///
    /// ```
    /// use splitbrain::{Invariant, Obligations, Observed, Protocol, RecoveryConfig};
    ///
    /// fn answered<P: Protocol<Input = u32, Event = u32>>() -> Invariant<P> {
    ///     Invariant::<P>::responds(
    ///         "answered",
    ///         "Every request is eventually answered.",
    ///         RecoveryConfig::default(),
    ///         |requests: &mut Obligations<u32>, observed| match *observed {
    ///             Observed::Input { input, .. } => requests.open(*input),
    ///             Observed::Event { event, .. } => requests.close(event),
    ///             Observed::Crash { .. } | Observed::Restart { .. } => {}
    ///         },
    ///     )
    /// }
    /// ```
    ///
    /// The example of [`Invariant`](Invariant#example) checks such a property.
    #[doc(alias("hot state", "response", "answered"))]
    pub fn responds<K: Data>(
        name: &str,
        description: &str,
        config: RecoveryConfig,
        track: fn(&mut Obligations<K>, &Observed<'_, P>),
    ) -> Invariant<P> {
        Invariant::responds_capturing(name, description, config, track)
            .with_predicate(track as usize)
    }
}

/// The open obligations of [`Invariant::responds`], each identified by a key such as a request id.
///
/// The keys are part of the explored state. They cannot be read, because each obligation is checked
/// independently of those that open after it.
#[derive(Clone)]
pub struct Obligations<K> {
    keys: BTreeSet<K>,
    mode: Tracking,
    /// Whether any obligation was ever opened. Comparisons of monitors ignore this.
    has_opened: bool,
}

impl<K: Data> Obligations<K> {
    /// Opens an obligation, unless one with this key is open.
    pub fn open(&mut self, key: K) {
        if self.mode == Tracking::All {
            self.has_opened = true;
            self.keys.insert(key);
        }
    }

    /// Closes the obligation with this key, if it is open: it has been met or cancelled.
    pub fn close(&mut self, key: &K) {
        match self.mode {
            Tracking::All | Tracking::Remaining => self.keys.remove(key),
            Tracking::Closed | Tracking::ClosedByCondition => self.keys.insert(key.clone()),
        };
    }

    /// Closes every obligation whose key meets a condition, such as those of a node that crashed.
    #[doc(alias = "cancel")]
    pub fn close_if(&mut self, condition: impl Fn(&K) -> bool) {
        match self.mode {
            Tracking::All | Tracking::Remaining => self.keys.retain(|key| !condition(key)),
            Tracking::Closed | Tracking::ClosedByCondition => {
                self.mode = Tracking::ClosedByCondition;
            }
        }
    }
}

impl<K: Debug> Debug for Obligations<K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.keys.fmt(f)
    }
}

/// Which keys a set of [`Obligations`] holds.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Tracking {
    /// All that are open.
    All,
    /// Those that have been open since faults stopped.
    Remaining,
    /// Those that were passed to `close`, which shows what a step does to any set.
    Closed,
    /// The same, after `close_if` was called too.
    ClosedByCondition,
}

/// [`Obligations`] without the type of their keys.
pub(crate) trait AnyObligations {
    fn mode(&mut self) -> &mut Tracking;
    /// Checks that no obligation is open.
    fn check(&self) -> InvariantResult;
    fn as_any(&mut self) -> &mut dyn Any;
}

impl<K: Data> AnyObligations for Obligations<K> {
    fn mode(&mut self) -> &mut Tracking {
        &mut self.mode
    }

    fn as_any(&mut self) -> &mut dyn Any {
        self
    }

    fn check(&self) -> InvariantResult {
        let listed = self.keys.iter().take(MAX_LISTED).map(|key| format!("{key:?}"));
        let listed = Vec::from_iter(listed).join(", ");
        match self.keys.len() {
            0 => Ok(()),
            1..=MAX_LISTED => violated(format!("there is no response to {listed}")),
            _ => violated(format!("there is no response to {listed}, …")),
        }
    }
}

type TrackFn<P, K> = dyn Fn(&mut Obligations<K>, &Observed<'_, P>) + Send + Sync;

#[derive(Clone)]
pub(crate) struct ResponseMonitor<P: Protocol, K> {
    obligations: Obligations<K>,
    track: Arc<TrackFn<P, K>>,
}

impl<P: Protocol, K> ResponseMonitor<P, K> {
    pub(crate) fn new(track: Arc<TrackFn<P, K>>) -> Self {
        let keys = BTreeSet::new();
        Self { obligations: Obligations { keys, mode: Tracking::All, has_opened: false }, track }
    }
}

impl<P: Protocol, K: Data> Debug for ResponseMonitor<P, K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.obligations.fmt(f)
    }
}

impl<P: Protocol, K: Data> Monitor<P> for ResponseMonitor<P, K> {
    fn observe(&mut self, observed: &Observed<'_, P>) -> InvariantResult {
        (self.track)(&mut self.obligations, observed);
        Ok(())
    }
    fn clone_box(&self) -> Box<dyn Monitor<P>> {
        Box::new(self.clone())
    }
    fn dyn_cmp(&self, other: &dyn Monitor<P>) -> Ordering {
        let other = &downcast::<P, Self>(other).obligations;
        (self.obligations.mode, &self.obligations.keys).cmp(&(other.mode, &other.keys))
    }
    fn dyn_eq(&self, other: &dyn Monitor<P>) -> bool {
        self.dyn_cmp(other).is_eq()
    }
    fn dyn_hash(&self, mut hasher: &mut dyn Hasher) {
        self.obligations.keys.hash(&mut hasher);
    }
    fn is_stateful(&self) -> bool {
        true
    }
    fn as_any(&self) -> &dyn Any {
        self
    }
    fn has_seen_action(&self) -> bool {
        self.obligations.has_opened
    }
    fn obligations(&mut self) -> Option<&mut dyn AnyObligations> {
        Some(&mut self.obligations)
    }
}
