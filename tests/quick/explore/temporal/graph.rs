//! A transition system that is given as a list of edges.

use splitbrain::{Enabled, Fairness, Scenario, StateStorage, Transitions, data};

/// A set of states, one bit each.
pub type States = u8;

pub fn has(states: States, state: u8) -> bool {
    states >> state & 1 == 1
}

/// A state, an action and the next state.
pub type Edge = (u8, u8, u8);

/// A fairness condition on the steps that take one of `actions` in one of `states`.
#[data(Copy, Saved)]
pub struct Fair {
    pub is_strong: bool,
    pub states: States,
    pub actions: u8,
}

impl Fair {
    pub fn weak(action: u8) -> Fair {
        Fair { is_strong: false, states: !0, actions: 1 << action }
    }

    pub fn strong(action: u8) -> Fair {
        Fair { is_strong: true, ..Fair::weak(action) }
    }

    /// Whether an edge is a step of the fair action.
    pub fn includes(&self, (from, action, to): Edge) -> bool {
        from != to && has(self.states, from) && has(self.actions, action)
    }
}

#[data(Saved)]
pub struct Graph {
    pub initial: States,
    pub edges: Vec<Edge>,
    pub fair: Vec<Fair>,
    /// The states in which the left side of "leads to" holds.
    pub left: States,
    /// The states in which the condition of a property holds.
    pub good: States,
    /// The states within the state constraint.
    pub within: States,
    /// The refinement mapping.
    pub map: [u8; 8],
}

impl Graph {
    /// Returns a graph that starts in state 0, and in which only the state `good` is good.
    pub fn new(edges: &[Edge], fair: &[Fair], good: u8) -> Graph {
        let edges = edges.to_vec();
        let fair = fair.to_vec();
        let map = [0, 1, 2, 3, 4, 5, 6, 7];
        Graph { initial: 1, edges, fair, left: 1, good: 1 << good, within: !0, map }
    }

    /// Returns its scenario with the property `p` of the given form.
    pub fn scenario(&self, property: &Property) -> Scenario<Graph> {
        let mut scenario = Scenario::of("graph", self.clone());
        if self.within != !0 {
            scenario =
                scenario.node_constraint("within", |graph, _, node| has(graph.within, node.state));
        }
        let good = |graph: &Graph, state: &u8| has(graph.good, *state);
        match property {
            Property::Eventually => scenario.eventually("p", "P.", good),
            Property::AlwaysEventually => scenario.always_eventually("p", "P.", good),
            Property::EventuallyAlways => scenario.eventually_always("p", "P.", good),
            Property::LeadsTo => {
                scenario.leads_to("p", "P.", |graph, state| has(graph.left, *state), good)
            }
            Property::Refines(spec) => {
                let map = |graph: &Graph, state: &u8| graph.map[usize::from(*state)];
                scenario.refines(spec.clone(), splitbrain::Mapping::state(map).named("p", "P."))
            }
        }
    }
}

#[data(Saved)]
pub enum Property {
    Eventually,
    AlwaysEventually,
    EventuallyAlways,
    LeadsTo,
    Refines(Graph),
}

impl Transitions for Graph {
    type State = u8;
    type Action = u8;
    const STORAGE: StateStorage<u8> = StateStorage::COMPACT;

    fn first(&self) -> Vec<u8> {
        (0..8).filter(|state| has(self.initial, *state)).collect()
    }

    fn next(&self, state: &u8, enabled: &mut Enabled<'_, Self>) {
        for &(_, action, to) in self.edges.iter().filter(|edge| edge.0 == *state) {
            enabled.add(action, |state| *state = to);
        }
    }

    fn fairness(&self) -> Vec<Fairness<'_, Self>> {
        let mut conditions = Vec::new();
        for (index, fair) in self.fair.iter().enumerate() {
            let kind = if fair.is_strong { Fairness::strong } else { Fairness::weak };
            let includes =
                |from: &u8, action: &u8| has(fair.states, *from) && has(fair.actions, *action);
            conditions.push(kind(format!("f{index}"), includes));
        }
        conditions
    }
}
