//! Byzantine nodes in a scenario.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::lists::each;
use crate::protocol::cluster::World;
use crate::protocol::lying::{TimerOrLie, WithLiars};
use crate::protocol::node::Node;
use crate::protocol::step::Step;
use crate::protocol::{Embeds, NodeId, Protocol};
use crate::scenario::budget::Firing;
use crate::scenario::invariant::{Invariant, nodes_in};
use crate::scenario::storm::Storm;
use crate::scenario::{Lane, Scenario, TimerRule, Timers, To};
use crate::shape::clear;

impl<P: Protocol> Scenario<P> {
    /// Makes these nodes Byzantine ("liars"), each with the list of messages that it may send.
    ///
    /// A Byzantine node may send any of its messages to any node, at any time and any number of
    /// times, or stay silent. It cannot forge the sender. It runs no handlers, takes no inputs and
    /// does not crash. After faults stop, it is silent.
    ///
    /// Invariants and goals added before this call see it as a node that has always been down.
    /// Those added later can distinguish it from the [`honest`](crate::liars::honest) nodes.
    ///
    /// # Panics
    /// If a node is outside the cluster or listed twice, or if this method was already called. Also
    /// if the scenario already has a state constraint, a waypoint, an input guard, a timing
    /// assumption or generated requests: add those after this call.
    #[doc(alias("byzantine", "equivocation"))]
    #[track_caller]
    pub fn with_liars(
        self,
        liars: impl IntoIterator<Item = (NodeId, Vec<P::Message>)>,
    ) -> Scenario<WithLiars<P>> {
        assert!(
            self.protocol.liars().is_none(),
            "name all Byzantine nodes in one call of `with_liars`"
        );
        if let Some(call) = self.called_too_early() {
            panic!(
                "`{call}` cannot be carried over to a cluster with Byzantine nodes: call it after \
                 `with_liars`"
            );
        }
        let mut named = BTreeMap::new();
        for (liar, messages) in liars {
            let last = NodeId::at(self.nodes - 1);
            assert!(liar <= last, "{liar} is named as Byzantine, but the cluster ends at {last}");
            let before = named.insert(liar, messages);
            assert!(before.is_none(), "{liar} is named twice: give it one list of messages");
        }
        Scenario {
            model: self.model,
            name: self.name,
            bug: self.bug,
            parameters: self.parameters,
            protocol: WithLiars { honest: self.protocol, liars: named },
            nodes: self.nodes,
            least_nodes: self.least_nodes,
            names: self.names,
            links: self.links,
            lengths_told: self.lengths_told,
            timers: each(&self.timers, rule_among_liars),
            patience: Vec::new(),
            lanes: each(&self.lanes, |lane| Lane { inputs: lane.inputs.clone() }),
            asked_once: self.asked_once,
            offered: None,
            faults: self.faults,
            may_crash: self.may_crash,
            lost_only_when_down: self.lost_only_when_down,
            clocks: self.clocks,
            invariants: each(&self.invariants, invariant_among_liars),
            goals: each(&self.goals, |goal| goal.clone().seen_through()),
            depth: self.depth,
            boundary: None,
            prefix: self.prefix.map(|(name, steps)| (name, each(&steps, step_among_liars))),
            waypoints: Vec::new(),
            storm: storm_among_liars(self.storm),
        }
    }

    /// Returns the name of a builder method that stored a function pointer over `P`. Such a pointer
    /// cannot be wrapped in a closure, so it cannot be converted.
    fn called_too_early(&self) -> Option<&'static str> {
        let calls = [
            (!self.patience.is_empty(), "timers_wait_for"),
            (self.offered.is_some(), "input_guard"),
            (self.boundary.is_some(), "constraint"),
            (!self.waypoints.is_empty(), "waypoint"),
            (self.storm.says_requests(), "storm"),
        ];
        calls.into_iter().find_map(|(is_called, call)| is_called.then_some(call))
    }

    /// Whether `node` is Byzantine.
    pub(crate) fn is_liar(&self, node: NodeId) -> bool {
        self.protocol.liars().is_some_and(|liars| liars.include(node))
    }

    /// Returns the sender and the message if `timer` stands for a Byzantine message.
    pub(crate) fn lie_in(&self, timer: &P::Timer) -> Option<(NodeId, P::Message)> {
        self.protocol.liars()?.lie_in(timer)
    }

    /// Returns the timers that `node` set itself, without those for Byzantine messages.
    pub(crate) fn own_timers<'n>(&self, node: &'n Node<P>) -> impl Iterator<Item = &'n P::Timer> {
        node.timers.iter().map(|(timer, _)| timer).filter(|timer| self.lie_in(timer).is_none())
    }

    /// Returns the timers that a rule with the predicate `of` counts. A rule that matches every
    /// timer must not silence Byzantine nodes or stop work in progress.
    pub(super) fn but_no_lies(&self, of: fn(&P::Timer) -> bool) -> Timers<P> {
        let protocol = self.protocol.clone();
        Timers::Seen(Arc::new(move |timer| {
            let is_lie = protocol.liars().and_then(|liars| liars.lie_in(timer)).is_some();
            !is_lie && !protocol.is_work(timer) && of(timer)
        }))
    }

    /// Rejects an input for a Byzantine node, which would block its client forever.
    pub(super) fn asks_no_liar(&self) -> Result<(), String> {
        for (to, _) in self.lanes.iter().flat_map(|lane| &lane.inputs) {
            if let To::Node(node) = *to
                && self.is_liar(node)
            {
                return Err(format!(
                    "an input is bound to {node}, but a Byzantine node takes none: remove that input"
                ));
            }
        }
        Ok(())
    }

    /// Describes each Byzantine node and its messages, one per line.
    pub(super) fn liars_in_words(&self) -> Vec<String> {
        let Some(liars) = self.protocol.liars() else { return Vec::new() };
        let in_words = |liar: NodeId| match &each(&liars.messages_of(liar), clear)[..] {
            [] => format!("{} says nothing", self.node_name(liar)),
            messages => format!(
                "{} may tell any node at any time, or not at all: {}",
                self.node_name(liar),
                messages.join(", ")
            ),
        };
        self.node_ids().filter(|node| liars.include(*node)).map(in_words).collect()
    }
}

impl<P: Protocol> Scenario<WithLiars<P>> {
    /// Limits the total number of Byzantine messages that are delivered in exploration.
    ///
    /// Without a limit, exploration does not terminate if nodes answer or count every copy of a
    /// message.
    pub fn lies_at_most(mut self, lies: u16) -> Self {
        let of = Timers::<WithLiars<P>>::Like(|timer| matches!(timer, TimerOrLie::Lie { .. }));
        self.timers.push(TimerRule { name: "lies".to_string(), of, firing: Firing::Times(lies) });
        self
    }
}

fn rule_among_liars<P: Protocol>(rule: &TimerRule<P>) -> TimerRule<WithLiars<P>> {
    let own = rule.of.clone();
    let counts = move |timer: &TimerOrLie<P::Timer, P::Message>| match timer {
        TimerOrLie::Own(timer) => own.include(timer),
        TimerOrLie::Lie { .. } => false,
    };
    let (name, firing) = (rule.name.clone(), rule.firing.clone());
    TimerRule { name, of: Timers::Seen(Arc::new(counts)), firing }
}

fn invariant_among_liars<P: Protocol>(invariant: &Invariant<P>) -> Invariant<WithLiars<P>> {
    let inner = |world: &World<WithLiars<P>>| World {
        nodes: nodes_in(&world.nodes),
        mail: world.mail.clone(),
    };
    invariant.clone().lifted(inner)
}

fn step_among_liars<P: Protocol>(step: &Step<P>) -> Step<WithLiars<P>> {
    let own = |timer: &P::Timer| <WithLiars<P> as Embeds<P>>::timer_of(timer.clone());
    let act = step.act.map(Clone::clone, own, Clone::clone);
    Step { node: step.node, act, choices: step.choices.clone() }
}

fn storm_among_liars<P: Protocol>(storm: Storm<P>) -> Storm<WithLiars<P>> {
    Storm {
        stormy: storm.stormy,
        healed: storm.healed,
        steps: storm.steps,
        kinds: storm.kinds,
        named: storm.named,
        keeps: storm.keeps,
        clients: storm.clients,
        request: None,
        repeats: storm.repeats,
        operations: None,
        answered: storm.answered,
        progress: storm.progress.map(|goal| goal.seen_through()),
        counts: storm.counts,
    }
}
