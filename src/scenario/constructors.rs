//! The constructors of a scenario, with its default settings.

use std::collections::BTreeMap;

use crate::protocol::{Links, Protocol, Transitions};
use crate::scenario::{Clocks, FaultKinds, Faults, Scenario, SimulationConfig, Variant};

/// # Creating a scenario
impl<P: Protocol> Scenario<P> {
    /// Creates a scenario of `nodes` nodes on unordered links, without inputs, faults or
    /// invariants.
    ///
    /// For an example, see the [crate documentation](crate#example).
    ///
    /// # Panics
    /// If `nodes` is 0 or above 255.
    pub fn new(name: &str, protocol: P, nodes: usize) -> Scenario<P> {
        assert!((1..=255).contains(&nodes), "a cluster has 1 to 255 nodes, not {nodes}");
        Scenario {
            model: name.to_string(),
            name: name.to_string(),
            bug: None,
            parameters: BTreeMap::new(),
            protocol,
            nodes,
            min_nodes: nodes,
            names: Vec::new(),
            links: Links::Unordered,
            has_sampled_scripts: false,
            timers: Vec::new(),
            timing_assumptions: Vec::new(),
            scripts: Vec::new(),
            input_guards: Vec::new(),
            faults: Faults::NONE,
            may_crash: None,
            may_stay_down: None,
            lost_only_when_down: false,
            clocks: Clocks::none(),
            invariants: Vec::new(),
            goals: Vec::new(),
            depth: None,
            constraints: Vec::new(),
            prefix: None,
            waypoints: Vec::new(),
            simulation: SimulationConfig::default(),
            typed_events: None,
            variant: Variant::default(),
        }
    }
}

impl<T: Transitions> Scenario<T> {
    /// Creates a scenario of a transition system. Its simulated runs have no faults: each step is a
    /// random enabled action.
    pub fn of(name: &str, system: T) -> Scenario<T> {
        let config = SimulationConfig::default().fault_kinds(FaultKinds::NONE).repeats(false);
        Scenario::new(name, system, 1).names(&[""]).simulation(config)
    }
}
