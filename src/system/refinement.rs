//! Checks refinement mappings on initial states and steps, and qualifies the verdict.
//!
//! The abstract state is a function of the global state and the history variable, so no engine
//! stores it. A step that the specification does not allow marks the refinement's monitor as
//! violated, and is then reported, shrunk and replayed like a violation of any history invariant.

use std::sync::Arc;

use splitbrain_invariants::{Broken, Held};

use crate::protocol::cluster::World;
use crate::protocol::node::{Panicked, asked};
use crate::protocol::{NodeId, Outbox, Protocol};
use crate::scenario::Scenario;
use crate::scenario::invariant::{InvariantKind, Watch, held};
use crate::scenario::refinement::{AbstractState, RefinementKind};
use crate::system::untested::Unmoved;
use crate::verdict::Evidence;

/// The abstract states that one state maps to, by monitor. A monitor has none if it is not a
/// mapping of states, or is already violated.
#[derive(PartialEq, Eq, Hash, Default)]
pub(crate) struct MappedStates(Vec<Result<Option<Box<dyn AbstractState>>, Panicked>>);

/// The result of checking the mappings, by index among the monitors.
#[derive(Default)]
pub(crate) struct MappingResults {
    /// The monitors whose abstract state changed.
    pub(crate) moved: Vec<usize>,
    pub(crate) broken: Vec<(usize, Broken)>,
}

impl MappedStates {
    pub(crate) fn of<P: Protocol>(protocol: &P, world: &World<P>, watches: &[Watch<P>]) -> Self {
        let mut states = Vec::with_capacity(watches.len());
        for Watch { monitor, broken } in watches {
            states.push(match broken.is_none() && monitor.maps_states() {
                true => asked(|| monitor.abstract_state(protocol, world)),
                false => Ok(None),
            });
        }
        MappedStates(states)
    }

    /// Checks that these are initial states of their specifications.
    pub(crate) fn check_initial(&self) -> MappingResults {
        let mut results = MappingResults::default();
        for (at, state) in self.0.iter().enumerate() {
            match state {
                Ok(Some(state)) => results.add(at, asked(|| state.check_initial())),
                Ok(None) => {}
                Err(panicked) => results.add(at, Err(panicked.clone())),
            }
        }
        results
    }

    /// Checks that each specification stutters or takes one step from here to `next`.
    pub(crate) fn check_step(&self, next: &MappedStates) -> MappingResults {
        let mut results = MappingResults::default();
        for (at, states) in self.0.iter().zip(&next.0).enumerate() {
            match states {
                (Ok(Some(before)), Ok(Some(after))) if before != after => {
                    results.moved.push(at);
                    results.add(at, asked(|| before.check_step(&**after)));
                }
                (_, Ok(_)) => {}
                (_, Err(panicked)) => results.add(at, Err(panicked.clone())),
            }
        }
        results
    }
}

impl MappingResults {
    fn add(&mut self, at: usize, result: Result<Held, Panicked>) {
        self.broken.extend(held(result).err().map(|broken| (at, broken)));
    }

    /// Marks the monitors of the violated refinements.
    pub(crate) fn mark<P: Protocol>(&self, watches: &mut [Watch<P>]) {
        for (at, broken) in &self.broken {
            watches[*at].broken.get_or_insert_with(|| broken.clone());
        }
    }
}

/// Checks the mappings in an initial state, and marks those that are violated.
pub(crate) fn check_initial_state<P: Protocol>(
    scenario: &Scenario<P>,
    world: &World<P>,
    watches: &mut [Watch<P>],
) {
    if scenario.maps_states() {
        MappedStates::of(&scenario.protocol, world, watches).check_initial().mark(watches);
    }
}

/// Passes an action of a transition system to the monitors.
pub(crate) fn see_action<P: Protocol>(watches: &mut [Watch<P>], action: &P::Timer) {
    for watch in watches.iter_mut().filter(|watch| watch.broken.is_none()) {
        watch.broken = held(asked(|| watch.monitor.see_action(action))).err();
    }
}

/// Checks the mappings along a simulated run.
///
/// A simulated step also advances clocks and duplicates messages, which are steps of their own in
/// its trace. The mappings must see each of them, or the run and its replay would disagree.
pub(crate) struct RunRefinement<'a, P: Protocol> {
    scenario: &'a Scenario<P>,
    last: MappedStates,
    /// The state as a replay has it. It has messages only if a mapping reads them, and nodes only
    /// if they have clocks.
    shadow: World<P>,
    reads_messages: bool,
    /// The message that the current step delivers, with its sender.
    delivered: Option<(NodeId, P::Message)>,
}

/// The parts of a simulated run that a [`RunRefinement`] reads and updates.
pub(crate) struct RunParts<'a, P: Protocol> {
    pub(crate) world: &'a mut World<P>,
    pub(crate) watches: &'a mut [Watch<P>],
    pub(crate) unmoved: &'a mut Unmoved<P>,
}

impl<'a, P: Protocol> RunRefinement<'a, P> {
    /// Returns `None` if the monitors alone check all refinements of the scenario.
    pub(crate) fn of(scenario: &'a Scenario<P>) -> Option<Box<Self>> {
        let is_needed = scenario.maps_states() || scenario.has_refinement(RefinementKind::Actions);
        is_needed.then(|| {
            let mail = scenario.node_ids().map(|_| Arc::default()).collect();
            Box::new(RunRefinement {
                scenario,
                last: MappedStates::default(),
                shadow: World { nodes: Vec::new(), mail },
                reads_messages: scenario.has_refinement(RefinementKind::World),
                delivered: None,
            })
        })
    }

    /// Records that a node has started. After the last one, checks the initial state.
    pub(crate) fn started(&mut self, me: NodeId, out: &Outbox<P>, mut run: RunParts<'_, P>) {
        self.post(me, out);
        if !self.scenario.clocks.of.is_empty() {
            self.shadow.nodes.push(run.world.nodes[me.index()].clone());
        }
        if run.world.nodes.len() == self.scenario.nodes {
            self.last = self.mapped(&mut run);
            self.last.check_initial().mark(run.watches);
        }
    }

    /// Records the message that the current step delivers.
    pub(crate) fn delivers(&mut self, from: NodeId, message: &P::Message) {
        self.delivered = self.reads_messages.then(|| (from, message.clone()));
    }

    /// Checks a tick that precedes the current step.
    pub(crate) fn ticked(&mut self, node: NodeId, run: RunParts<'_, P>) {
        let clock = &mut self.shadow.nodes[node.index()].make_mut().clock;
        *clock = clock.map(|clock| clock + 1);
        self.check(run);
    }

    /// Checks a step whose handler has returned, and whose events the monitors have seen.
    pub(crate) fn stepped(&mut self, me: NodeId, out: &Outbox<P>, run: RunParts<'_, P>) {
        if let Some((from, message)) = self.delivered.take() {
            Arc::make_mut(&mut self.shadow.mail[me.index()]).take(
                self.scenario.links,
                from,
                &message,
            );
        }
        self.post(me, out);
        if let Some(node) = self.shadow.nodes.get_mut(me.index()) {
            node.clone_from(&run.world.nodes[me.index()]);
        }
        self.check(run);
    }

    /// Checks the loss or, if `is_copied` is set, the duplication of a message.
    pub(crate) fn network_fault(
        &mut self,
        (to, from, message): (NodeId, NodeId, &P::Message),
        is_copied: bool,
        run: RunParts<'_, P>,
    ) {
        if self.reads_messages {
            let mail = Arc::make_mut(&mut self.shadow.mail[to.index()]);
            match is_copied {
                true => mail.copy(self.scenario.links, from, message),
                false => mail.take(self.scenario.links, from, message),
            };
            self.check(run);
        }
    }

    fn post(&mut self, me: NodeId, out: &Outbox<P>) {
        if self.reads_messages {
            self.shadow.post(self.scenario, me, out);
        }
    }

    fn mapped(&mut self, run: &mut RunParts<'_, P>) -> MappedStates {
        let protocol = &self.scenario.protocol;
        if !self.shadow.nodes.is_empty() {
            return MappedStates::of(protocol, &self.shadow, run.watches);
        }
        std::mem::swap(&mut self.shadow.nodes, &mut run.world.nodes);
        let mapped = MappedStates::of(protocol, &self.shadow, run.watches);
        std::mem::swap(&mut self.shadow.nodes, &mut run.world.nodes);
        mapped
    }

    fn check(&mut self, mut run: RunParts<'_, P>) {
        let next = self.mapped(&mut run);
        let results = self.last.check_step(&next);
        results.mark(run.watches);
        run.unmoved.remove(&results.moved);
        run.unmoved.look(run.watches);
        self.last = next;
    }
}

/// What produced some [`Evidence`].
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum CheckedBy {
    Exploration,
    Simulation,
}

/// States in `evidence` what was checked of each refinement. One whose monitor is in `unmoved`
/// never changed its abstract state, which makes the verdict vacuous.
pub(crate) fn qualify_refinements<P: Protocol>(
    scenario: &Scenario<P>,
    (by, unmoved): (CheckedBy, &[usize]),
    evidence: &mut Evidence,
) {
    let monitors = scenario.invariants.iter().filter(|it| it.kind() == InvariantKind::History);
    for (at, invariant) in monitors.enumerate() {
        let (Some(_), name) = (invariant.refinement(), invariant.name) else { continue };
        if unmoved.contains(&at) {
            evidence.unreached.push(format!("a step that changes the abstract state of `{name}`"));
        }
        // Exploration checks the fairness under a mapping of a transition system's state, or
        // reports that as an omission.
        let is_complete = invariant.refinement() == Some(RefinementKind::State)
            && (by == CheckedBy::Exploration || invariant.claims(&scenario.protocol).is_none());
        if !is_complete {
            evidence.covered += &format!("; `{name}`: safety only");
        }
    }
    if by == CheckedBy::Exploration && scenario.maps_states() && scenario.nodes > 1 {
        evidence.covered += "; a refinement mapping turns off symmetry reduction and sleep sets";
    }
}
