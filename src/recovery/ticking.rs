//! Ends a run of services in which only periodic tasks without an effect are left.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use crate::protocol::Protocol;
use crate::protocol::node::catch_panic;
use crate::recovery::interned::InternedParts;
use crate::scenario::RecoveryRules;
use crate::system::untyped::AnyScenario;

/// The fewest timeouts for which a node must have no effect.
const MIN_TIMEOUTS: u16 = 1_000;

pub(super) struct Ticking {
    timeouts: u16,
    /// By local state: whether it only ticks.
    known: Mutex<BTreeMap<u32, bool>>,
}

impl Ticking {
    /// Returns `None` for `stabilizes`, where a run that ends could be a pass.
    pub(super) fn new(scenario: &AnyScenario, rules: RecoveryRules) -> Option<Ticking> {
        (scenario.runtime_kind().is_service() && !rules.is_stability()).then(|| Ticking {
            timeouts: rules.config.timeouts.max(MIN_TIMEOUTS),
            known: Mutex::default(),
        })
    }
}

impl InternedParts<'_> {
    /// If timers are set and none has an effect, returns the number of timeouts that were tried.
    #[inline]
    pub(super) fn silent_timeouts(&self, key: &[u32]) -> Option<u16> {
        let Ticking { timeouts, known } = self.ticking.as_ref()?;
        let mut known = known.lock().unwrap_or_else(PoisonError::into_inner);
        let only_ticks = |node: usize| {
            let (runtime, state) = (self.scenario.protocol.runtime(), &self.node(key, node).state);
            let probe = || catch_panic(|| runtime.only_ticks(state, (*timeouts).into()));
            *known.entry(key[node]).or_insert_with(|| probe().unwrap_or(false))
        };

        let has_timers = |node: &usize| !self.node(key, *node).timers.is_empty();
        let mut nodes = (0..self.scenario.nodes).filter(has_timers).peekable();
        (nodes.peek().is_some() && nodes.all(only_ticks)).then_some(*timeouts)
    }
}
