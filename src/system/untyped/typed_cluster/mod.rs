//! The typed implementation of a simulated cluster. It holds the values that a run refers to by
//! number.
//!
//! `interface` implements what the simulator calls, `steps` applies and records a step, and `slots` stores
//! the messages in flight.

mod interface;
mod slots;
mod steps;

use std::sync::{Arc, Mutex, PoisonError};

use crate::protocol::node::Knockout;
use crate::protocol::{
    Act, Chooser, ClientId, NodeId, Outbox, Protocol, Span, Step, TimerOrder, World,
};
use crate::scenario::audit::RunAudit;
use crate::scenario::invariant::{Goal, LastView};
use crate::scenario::{Invariant, MonitorState, Scenario};
use crate::system::checks::Checks;
use crate::system::refinement::simulation::RunRefinement;
use crate::system::search_state::{initial_monitors, monitors_with};
use crate::system::untyped::AnyScenario;
use crate::system::untyped::numbered_cluster::{Cluster, ClusterFactory, Listener, RecordLevel};
use crate::system::untyped::scenario::typed_scenario;
use crate::system::untyped::timer_ids::{TimerIds, TimerLog, TimerUse};
use crate::system::{CheckScope, Observations, UnchangedMonitors};
use crate::util::random::{Purpose, stream};

use slots::Slots;

/// Creates the clusters of a typed scenario.
pub(super) struct TypedClusterFactory<P: Protocol> {
    scenario: Scenario<P>,
    knockout: Option<Knockout>,
    timer_log: Mutex<TimerLog<P::Timer>>,
    /// Whether its clusters track the order of timers.
    tracks_order: bool,
    // What each cluster would otherwise compute again.
    goals: Vec<Goal<P>>,
    unchanged: UnchangedMonitors<P>,
    /// The indices of the monitors that follow the nodes.
    trackers: Vec<usize>,
    tracks_mailboxes: bool,
    logs_timers: bool,
}

impl<P: Protocol> TypedClusterFactory<P> {
    pub(super) fn new(
        declared: &Scenario<P>,
        erased: &AnyScenario,
        knockout: Option<Knockout>,
    ) -> Self {
        let scenario = typed_scenario(erased, declared);
        TypedClusterFactory {
            goals: scenario.goals.iter().chain(&scenario.simulation.progress).cloned().collect(),
            unchanged: UnchangedMonitors::initial(&scenario),
            trackers: monitors_with(&scenario, Invariant::follows_nodes),
            tracks_mailboxes: scenario.reads_messages(),
            logs_timers: scenario.has_model_timers() || scenario.runtime_kind().is_service(),
            scenario,
            knockout,
            timer_log: Mutex::new(TimerLog::new()),
            tracks_order: erased.tracks_order(),
        }
    }
}

impl<P: Protocol> ClusterFactory for TypedClusterFactory<P> {
    fn create<'a>(
        &'a self,
        streams: (u64, u64),
        only: Option<&'a str>,
        level: RecordLevel,
        listener: Option<&'a mut dyn Listener>,
    ) -> Box<dyn Cluster + 'a> {
        Box::new(TypedCluster::new(self, streams, only, level, listener))
    }

    fn timer_use(&self) -> TimerUse {
        self.timer_log.lock().unwrap_or_else(PoisonError::into_inner).used.clone()
    }
}

/// Returns the views of a cluster before its nodes start.
fn no_views(trackers: &[usize], nodes: usize) -> Vec<Vec<(usize, LastView)>> {
    let of_node = |_| trackers.iter().map(|index| (*index, None)).collect();
    if trackers.is_empty() { Vec::new() } else { (0..nodes).map(of_node).collect() }
}

/// A running cluster.
struct TypedCluster<'a, P: Protocol> {
    scenario: &'a Scenario<P>,
    only: Option<&'a str>,
    /// The nodes. The mailboxes are filled only if the scenario inspects them.
    world: World<P>,
    tracks_mailboxes: bool,
    has_constraint: bool,
    out: Outbox<P>,
    messages: Slots<P::Message>,
    /// By node.
    timers: Box<[TimerIds<P::Timer>]>,
    /// By node, or empty if no invariant depends on the order of timers.
    orders: Box<[TimerOrder<P::Timer>]>,
    /// Set if the timers are those of a model.
    timer_log: Option<&'a Mutex<TimerLog<P::Timer>>>,
    /// The last client request.
    input: Option<P::Input>,
    /// The scenario's goals, followed by its progress goal.
    goals: &'a [Goal<P>],
    audit: Option<Box<dyn RunAudit<P>>>,
    /// The audit's inputs that are still to be given, last first.
    audit_inputs: Vec<(NodeId, P::Input)>,
    monitors: Vec<MonitorState<P>>,
    /// By node: the last view that each tracker has had, with the index of its monitor. Empty if there is none.
    views: Vec<Vec<(usize, LastView)>>,
    unchanged: UnchangedMonitors<P>,
    checks: Checks<'a, P>,
    refinement: Option<Box<RunRefinement<'a, P>>>,
    observations: Observations,
    /// Whether monitors may have observed something since the last check.
    observed: bool,
    /// Whether every invariant has held so far, including those that `only` excludes.
    all_hold: bool,
    /// What the last check covered.
    scope: CheckScope,
    /// Whether the clocks of other nodes have advanced since the last check.
    clocks_advanced: bool,
    /// The node of the current step, and its clock before the step. `act` holds the action if it is
    /// recorded or observed.
    current: Option<(NodeId, Option<u64>)>,
    act: Option<Act<P>>,
    level: RecordLevel,
    step_count: u64,
    journal: Vec<Step<P>>,
    answers: Vec<(usize, ClientId)>,
    times: Vec<Span>,
    listener: Option<&'a mut dyn Listener>,
}

impl<'a, P: Protocol> TypedCluster<'a, P> {
    fn new(
        factory: &'a TypedClusterFactory<P>,
        (seed, run): (u64, u64),
        only: Option<&'a str>,
        level: RecordLevel,
        listener: Option<&'a mut dyn Listener>,
    ) -> Self {
        let TypedClusterFactory { scenario, knockout, timer_log, tracks_order, goals, .. } =
            factory;
        let audit = scenario.simulation.progress.as_ref().and_then(|progress| progress.audit);
        let audit = audit.map(|start| start(&scenario.protocol));
        let mut out = Outbox::new(scenario.nodes);
        out.choices.chooser = Chooser::Random(Box::new(stream(seed, run, Purpose::Choices)));
        out.choices.now = Some(0);
        // The fields of a run number all affect its remainder by a prime.
        out.choices.common = seed.wrapping_add(run % 65_521);
        scenario.constrain(&mut out);
        out.knockout = *knockout;
        out.choices.forgets_machines = scenario.variant.forgets_machines;
        TypedCluster {
            scenario,
            only,
            world: World {
                nodes: Vec::with_capacity(scenario.nodes),
                mail: vec![Arc::default(); scenario.nodes],
            },
            tracks_mailboxes: factory.tracks_mailboxes,
            has_constraint: scenario.has_constraint(),
            out,
            messages: Slots::new(),
            timers: scenario.node_ids().map(|_| TimerIds::new()).collect(),
            orders: vec![TimerOrder::observed(); if *tracks_order { scenario.nodes } else { 0 }]
                .into(),
            timer_log: factory.logs_timers.then_some(timer_log),
            input: None,
            goals,
            audit,
            audit_inputs: Vec::new(),
            monitors: initial_monitors(scenario),
            views: no_views(&factory.trackers, scenario.nodes),
            unchanged: factory.unchanged.clone(),
            checks: Checks::new(scenario),
            refinement: RunRefinement::of(scenario),
            observations: Observations::default(),
            observed: true,
            all_hold: true,
            scope: CheckScope {
                quiescent: false,
                must_converge: false,
                changed: None,
                unchanged: false,
                observed: true,
            },
            clocks_advanced: false,
            current: None,
            act: None,
            level,
            step_count: 0,
            journal: Vec::new(),
            answers: Vec::new(),
            times: Vec::new(),
            listener,
        }
    }
}
