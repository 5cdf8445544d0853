//! Moves a scenario to another type of protocol: a wrapper, the type-erased one, or back from that.

use crate::protocol::{Protocol, Step};
use crate::scenario::invariant::Goal;
use crate::scenario::{
    ClientScript, EventUse, InputGuard, Invariant, Scenario, SimulationConfig, StateConstraint,
    TimerRule, TimingAssumption, Waypoint,
};

/// The fields of a [`Scenario`] that depend on the type of its protocol.
pub(crate) struct TypedParts<P: Protocol> {
    pub(crate) protocol: P,
    pub(crate) timers: Vec<TimerRule<P>>,
    pub(crate) timing_assumptions: Vec<TimingAssumption<P>>,
    pub(crate) scripts: Vec<ClientScript<P>>,
    pub(crate) input_guards: Vec<InputGuard<P>>,
    pub(crate) invariants: Vec<Invariant<P>>,
    pub(crate) goals: Vec<Goal<P>>,
    pub(crate) constraints: Vec<StateConstraint<P>>,
    pub(crate) prefix: Option<(&'static str, Vec<Step<P>>)>,
    pub(crate) waypoints: Vec<Waypoint<P>>,
    pub(crate) simulation: SimulationConfig<P>,
    pub(crate) typed_events: Option<EventUse>,
}

impl<P: Protocol> Scenario<P> {
    /// Returns the scenario that has these `parts`, and equals this one in all else.
    pub(crate) fn with_parts<O: Protocol>(&self, parts: TypedParts<O>) -> Scenario<O> {
        Scenario {
            model: self.model.clone(),
            name: self.name.clone(),
            bug: self.bug.clone(),
            parameters: self.parameters.clone(),
            nodes: self.nodes,
            min_nodes: self.min_nodes,
            names: self.names.clone(),
            links: self.links,
            has_sampled_scripts: self.has_sampled_scripts,
            faults: self.faults,
            may_stay_down: self.may_stay_down,
            may_crash: self.may_crash.clone(),
            lost_only_when_down: self.lost_only_when_down,
            clocks: self.clocks.clone(),
            depth: self.depth,
            variant: self.variant,

            protocol: parts.protocol,
            timers: parts.timers,
            timing_assumptions: parts.timing_assumptions,
            scripts: parts.scripts,
            input_guards: parts.input_guards,
            invariants: parts.invariants,
            goals: parts.goals,
            constraints: parts.constraints,
            prefix: parts.prefix,
            waypoints: parts.waypoints,
            simulation: parts.simulation,
            typed_events: parts.typed_events,
        }
    }
}
