//! Byzantine nodes in a scenario.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::lists::map_vec;
use crate::protocol::byzantine::{TimerOrForgery, WithByzantine};
use crate::protocol::{Embeds, Node, NodeId, Protocol, Step, World};
use crate::scenario::invariant::nodes_in;
use crate::scenario::{
    ClientScript, Invariant, Scenario, SimulationConfig, TimerBound, TimerRule, Timers, To,
};
use crate::shape::simplified_debug;

/// # Byzantine nodes
impl<P: Protocol> Scenario<P> {
    /// Makes these nodes Byzantine, each with the list of messages that it may send.
    ///
    /// A Byzantine node may send any of its messages to any node, at any time and any number of
    /// times, or stay silent. It cannot forge the sender. It runs no handlers, takes no inputs and
    /// does not crash. After faults stop, it is silent.
    ///
    /// Invariants and goals added before this call see it as a node that has always been down.
    /// Those added later can distinguish it from the [`honest`](crate::byzantine::honest) nodes.
    ///
    /// # Panics
    /// If a node is outside the cluster or listed twice, or if this method was already called. Also
    /// if the scenario already has a state constraint, a waypoint, an input guard, a timing
    /// assumption or generated requests: add those after this call.
    #[doc(alias("byzantine", "equivocation"))]
    #[track_caller]
    pub fn with_byzantine(
        self,
        byzantine: impl IntoIterator<Item = (NodeId, Vec<P::Message>)>,
    ) -> Scenario<WithByzantine<P>> {
        assert!(
            self.protocol.byzantine_nodes().is_none(),
            "name all Byzantine nodes in one call of `with_byzantine`"
        );
        if let Some(call) = self.unconvertible_setting() {
            panic!(
                "`{call}` cannot be carried over to a cluster with Byzantine nodes: call it after \
                 `with_byzantine`"
            );
        }
        let mut by_node = BTreeMap::new();
        for (node, messages) in byzantine {
            let last = NodeId::at(self.nodes - 1);
            assert!(node <= last, "{node} is named as Byzantine, but the cluster ends at {last}");
            let previous = by_node.insert(node, messages);
            assert!(previous.is_none(), "{node} is named twice: give it one list of messages");
        }
        Scenario {
            model: self.model,
            name: self.name,
            bug: self.bug,
            parameters: self.parameters,
            protocol: WithByzantine { honest: self.protocol, liars: by_node },
            nodes: self.nodes,
            least_nodes: self.least_nodes,
            names: self.names,
            links: self.links,
            lengths_told: self.lengths_told,
            timers: map_vec(&self.timers, lift_rule),
            patience: Vec::new(),
            lanes: map_vec(&self.lanes, |script| ClientScript { inputs: script.inputs.clone() }),
            asked_once: self.asked_once,
            offered: None,
            faults: self.faults,
            may_crash: self.may_crash,
            lost_only_when_down: self.lost_only_when_down,
            clocks: self.clocks,
            invariants: map_vec(&self.invariants, lift_invariant),
            goals: map_vec(&self.goals, |goal| goal.clone().seen_through()),
            depth: self.depth,
            boundary: None,
            prefix: self.prefix.map(|(name, steps)| (name, map_vec(&steps, lift_step))),
            waypoints: Vec::new(),
            storm: lift_simulation(self.storm),
        }
    }

    /// Returns the name of a builder method that stored a function pointer over `P`. Such a pointer
    /// cannot be wrapped in a closure, so it cannot be converted.
    fn unconvertible_setting(&self) -> Option<&'static str> {
        let calls = [
            (!self.patience.is_empty(), "timers_wait_for"),
            (self.offered.is_some(), "input_guard"),
            (self.boundary.is_some(), "constraint"),
            (!self.waypoints.is_empty(), "waypoint"),
            (self.storm.generates_requests(), "simulation"),
        ];
        calls.into_iter().find_map(|(is_called, call)| is_called.then_some(call))
    }

    /// Whether `node` is Byzantine.
    pub(crate) fn is_byzantine_node(&self, node: NodeId) -> bool {
        self.protocol.byzantine_nodes().is_some_and(|byzantine| byzantine.include(node))
    }

    /// Returns the sender and the message if `timer` stands for a Byzantine message.
    pub(crate) fn forgery_in(&self, timer: &P::Timer) -> Option<(NodeId, P::Message)> {
        self.protocol.byzantine_nodes()?.forgery_in(timer)
    }

    /// Returns the timers that `node` set itself, without those for Byzantine messages.
    pub(crate) fn own_timers<'n>(&self, node: &'n Node<P>) -> impl Iterator<Item = &'n P::Timer> {
        node.timers.iter().map(|(timer, _)| timer).filter(|timer| self.forgery_in(timer).is_none())
    }

    /// Returns the timers that a rule with the predicate `of` counts. A rule that matches every
    /// timer must not silence Byzantine nodes or stop work in progress.
    pub(super) fn countable_timers(&self, of: fn(&P::Timer) -> bool) -> Timers<P> {
        let protocol = self.protocol.clone();
        Timers::Seen(Arc::new(move |timer| {
            let is_forgery = protocol
                .byzantine_nodes()
                .and_then(|byzantine| byzantine.forgery_in(timer))
                .is_some();
            !is_forgery && !protocol.is_work(timer) && of(timer)
        }))
    }

    /// Rejects an input for a Byzantine node, which would block its client forever.
    pub(super) fn check_no_byzantine_inputs(&self) -> Result<(), String> {
        for (to, _) in self.lanes.iter().flat_map(|script| &script.inputs) {
            if let To::Node(node) = *to
                && self.is_byzantine_node(node)
            {
                return Err(format!(
                    "an input is bound to {node}, but a Byzantine node takes none: remove that input"
                ));
            }
        }
        Ok(())
    }

    /// Describes each Byzantine node and its messages, one per line.
    pub(super) fn describe_byzantine(&self) -> Vec<String> {
        let Some(byzantine) = self.protocol.byzantine_nodes() else { return Vec::new() };
        let describe = |id: NodeId| match &map_vec(&byzantine.messages_of(id), simplified_debug)[..]
        {
            [] => format!("{} says nothing", self.node_name(id)),
            messages => format!(
                "{} may tell any node at any time, or not at all: {}",
                self.node_name(id),
                messages.join(", ")
            ),
        };
        self.node_ids().filter(|node| byzantine.include(*node)).map(describe).collect()
    }
}

impl<P: Protocol> Scenario<WithByzantine<P>> {
    /// Limits the total number of Byzantine messages that are delivered in exploration.
    ///
    /// Without a limit, exploration does not terminate if nodes answer or count every copy of a
    /// message.
    pub fn max_forgeries(mut self, max: u16) -> Self {
        let of =
            Timers::<WithByzantine<P>>::Like(|timer| matches!(timer, TimerOrForgery::Lie { .. }));
        self.timers.push(TimerRule {
            name: "lies".to_string(),
            of,
            firing: TimerBound::Times(max),
        });
        self
    }
}

fn lift_rule<P: Protocol>(rule: &TimerRule<P>) -> TimerRule<WithByzantine<P>> {
    let own = rule.of.clone();
    let counts = move |timer: &TimerOrForgery<P::Timer, P::Message>| match timer {
        TimerOrForgery::Own(timer) => own.include(timer),
        TimerOrForgery::Lie { .. } => false,
    };
    let name = rule.name.clone();
    let firing = rule.firing.clone();
    TimerRule { name, of: Timers::Seen(Arc::new(counts)), firing }
}

fn lift_invariant<P: Protocol>(invariant: &Invariant<P>) -> Invariant<WithByzantine<P>> {
    let inner = |world: &World<WithByzantine<P>>| World {
        nodes: nodes_in(&world.nodes),
        mail: world.mail.clone(),
    };
    invariant.clone().lifted(inner)
}

fn lift_step<P: Protocol>(step: &Step<P>) -> Step<WithByzantine<P>> {
    let own = |timer: &P::Timer| <WithByzantine<P> as Embeds<P>>::timer_of(timer.clone());
    let act = step.act.map(Clone::clone, own, Clone::clone);
    Step { node: step.node, act, choices: step.choices.clone() }
}

fn lift_simulation<P: Protocol>(config: SimulationConfig<P>) -> SimulationConfig<WithByzantine<P>> {
    SimulationConfig {
        stormy: config.stormy,
        healed: config.healed,
        steps: config.steps,
        kinds: config.kinds,
        named: config.named,
        keeps: config.keeps,
        clients: config.clients,
        request: None,
        repeats: config.repeats,
        operations: None,
        answered: config.answered,
        progress: config.progress.map(|goal| goal.seen_through()),
        counts: config.counts,
    }
}
