//! Follows the obligations of `responds` that were open when faults stopped.

use std::sync::Arc;

use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;

use crate::protocol::Act;
use crate::protocol::cuts::Connectivity;
use crate::protocol::node::try_user_code;
use crate::recovery::interned::{InternedParts, RecoveryAction};
use crate::recovery::statuses::RecoveryStatus;
use crate::recovery::tables::PairMap;
use crate::scenario::cuts::{Excuse, WhenCut};
use crate::scenario::responses::{AnyObligations, Tracking};
use crate::scenario::{CheckResult, MonitorState, Reason, Scope};
use crate::system::untyped::{AnyInvariant, AnyScenario, AnyStep, AnyWatch, Value};
use crate::system::{Dispatcher, Observations};

/// What the monitor observes of a step that may close obligations.
#[derive(PartialEq, Eq, Hash)]
struct Response {
    step: AnyStep,
    /// The id of the local state after the step.
    node: u32,
    events: Vec<Value>,
    /// The keys that it closes.
    closed: AnyWatch,
}

/// The interned sets of open obligations, and the responses that change them.
#[derive(Default)]
pub(crate) struct ResponseTables {
    /// The index of the invariant's monitor, if it has one.
    pub(crate) monitor: Option<usize>,
    /// An empty monitor that collects the keys that are closed.
    probe: Option<AnyWatch>,
    sets: IndexSet<AnyWatch, FxBuildHasher>,
    responses: IndexSet<Response, FxBuildHasher>,
    /// By set and response: the set that remains.
    remaining: PairMap,
    excuse: Option<Arc<Excuse>>,
    /// By set and live nodes: the set that a cut does not excuse.
    unexcused: PairMap,
}

fn obligations(state: &mut AnyWatch) -> &mut dyn AnyObligations {
    state.monitor.obligations().expect("the monitor of `responds`")
}

impl ResponseTables {
    pub(super) fn new(scenario: &AnyScenario, invariant: &AnyInvariant) -> ResponseTables {
        let Scope::History(monitor) = &invariant.scope else { return ResponseTables::default() };
        let mut probe = MonitorState { monitor: monitor.clone_box(), violation: None };
        *obligations(&mut probe).mode() = Tracking::Closed;
        let monitor = scenario.monitor_index(invariant.name);
        let excuse = match &invariant.when_cut {
            Some(WhenCut::Excuse(excuse)) => Some(Arc::clone(excuse)),
            Some(WhenCut::Predicate(_)) | None => None,
        };
        ResponseTables { monitor, probe: Some(probe), excuse, ..ResponseTables::default() }
    }

    pub(super) fn bytes(&self) -> usize {
        (self.sets.len() + self.responses.len()) * 256 + self.remaining.bytes()
    }

    /// Returns the id of the obligations that are open in a monitor when faults stop.
    pub(crate) fn intern(&mut self, monitor: &AnyWatch) -> u32 {
        let mut set = monitor.clone();
        *obligations(&mut set).mode() = Tracking::Remaining;
        self.sets.insert_full(set).0 as u32
    }

    /// Returns the obligations of a set that must be met despite a cut.
    pub(super) fn unexcused(&mut self, set: u32, links: &Connectivity) -> u32 {
        let Some(excuse) = &self.excuse else { return set };
        self.unexcused.get(set, links.live.into()).unwrap_or_else(|| {
            let mut rest = self.sets[set as usize].clone();
            let excused = try_user_code(|| excuse(obligations(&mut rest), links));
            rest.violation = rest.violation.or(excused.err().map(Reason::of_check_panic));
            let rest = self.sets.insert_full(rest).0 as u32;
            self.unexcused.insert(set, links.live.into(), rest)
        })
    }

    /// Checks that a set is empty.
    pub(super) fn check(&self, set: u32) -> CheckResult {
        let mut set = self.sets[set as usize].clone();
        set.violation.take().map_or_else(|| Ok(obligations(&mut set).check()?), Err)
    }

    pub(crate) fn status(&self, set: u32) -> RecoveryStatus {
        match self.check(set) {
            Ok(()) => RecoveryStatus::Recovered,
            Err(_) if self.sets[set as usize].violation.is_some() => RecoveryStatus::Panics,
            Err(_) => RecoveryStatus::Pending,
        }
    }

    #[inline]
    pub(super) fn cached_after(&self, set: u32, response: u32) -> Option<u32> {
        self.remaining.get(set, response)
    }

    /// Returns each set with each response that was applied to it.
    pub(crate) fn applied(&self) -> Vec<(u32, u32)> {
        self.remaining.entries().map(|(pair, _)| pair).collect()
    }

    /// Whether two steps certainly close the same obligations.
    pub(super) fn are_equivalent(&self, one: Option<u32>, other: Option<u32>) -> bool {
        let closed =
            |response: Option<u32>| Some(self.responses[response? as usize].closed.clone());
        let is_listed = |mut keys: AnyWatch| *obligations(&mut keys).mode() == Tracking::Closed;
        one == other || closed(one) == closed(other) && closed(one).is_some_and(is_listed)
    }
}

impl InternedParts<'_> {
    /// Returns the id of the response that the last handler call has made, if it made one. The call
    /// took the local state `before` to `node`.
    pub(super) fn intern_response(
        &mut self,
        before: u32,
        action: RecoveryAction,
        node: u32,
    ) -> Option<u32> {
        let probe = self.responses.probe.as_ref()?;
        let mut step = self.step_of(before, action)?;
        if !matches!(step.act, Act::Input { .. } | Act::Restart) {
            // Monitors see only the events of any other step.
            self.out.events.first()?;
            step.act = Act::Tick;
        }
        let closed = self.observed(probe, &step, node);
        if closed == *probe {
            return None;
        }
        let response = Response { step, node, events: self.out.events.clone(), closed };
        Some(self.responses.responses.insert_full(response).0 as u32)
    }

    /// Returns the obligations of a set that stay open after a response.
    pub(crate) fn after_response(&mut self, set: u32, response: u32) -> u32 {
        if let Some(known) = self.responses.cached_after(set, response) {
            return known;
        }
        let Response { step, node, events, .. } = &self.responses.responses[response as usize];
        self.out.events.clone_from(events);
        let remaining = self.observed(&self.responses.sets[set as usize], step, *node);
        let remaining = self.responses.sets.insert_full(remaining).0 as u32;
        self.responses.remaining.insert(set, response, remaining)
    }

    /// Returns a monitor after it has observed a step and the events in the outbox.
    fn observed(&self, monitor: &AnyWatch, step: &AnyStep, node: u32) -> AnyWatch {
        let mut monitor = monitor.clone();
        let monitors = std::slice::from_mut(&mut monitor);
        Dispatcher::new(&self.scenario.protocol, &[], monitors, &mut Observations::default())
            .observe_step(step, &self.node_of(node).1, &self.out);
        monitor
    }
}
