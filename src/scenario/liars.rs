//! Nodes that lie: how a scenario names them, and what the engines ask about them.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::lists::each;
use crate::protocol::cluster::World;
use crate::protocol::lying::{TimerOrLie, WithLiars};
use crate::protocol::node::Node;
use crate::protocol::step::Step;
use crate::protocol::{Embeds, NodeId, Protocol};
use crate::scenario::budget::Firing;
use crate::scenario::invariant::{Invariant, Scope, nodes_in};
use crate::scenario::storm::Storm;
use crate::scenario::{Lane, Scenario, TimerRule, Timers, To};
use crate::shape::clear;

impl<P: Protocol> Scenario<P> {
    /// Lets these nodes lie, each with the messages that it may say: to any node, at any time, any number
    /// of times, different things to different nodes, or nothing. A liar speaks in its own name only. It
    /// runs no handler, takes no input and does not crash. Once the faults are over it is silent.
    /// `docs/liars.md` has an example.
    ///
    /// To the invariants and goals that the scenario has so far, a liar is a node that has been down from
    /// the start. Those that are added later can tell it from the [`honest`](crate::liars::honest) nodes.
    ///
    /// # Panics
    /// When a liar is not in the cluster, is named twice, or there are liars already. When the scenario has
    /// something that looks at the protocol or its nodes, other than an invariant or a goal: a boundary, a
    /// waypoint, a condition on inputs or timers, or a storm's requests. Say those behind this call.
    #[track_caller]
    pub fn with_liars(
        self,
        liars: impl IntoIterator<Item = (NodeId, Vec<P::Message>)>,
    ) -> Scenario<WithLiars<P>> {
        assert!(self.protocol.liars().is_none(), "name all liars in one call of `with_liars`");
        if let Some(call) = self.said_too_early() {
            panic!(
                "`{call}` cannot be carried over to a cluster with liars: say it behind `with_liars`"
            );
        }
        let mut named = BTreeMap::new();
        for (liar, messages) in liars {
            let last = NodeId::at(self.nodes - 1);
            assert!(liar <= last, "{liar} is to lie, but the cluster ends at {last}");
            let before = named.insert(liar, messages);
            assert!(before.is_none(), "{liar} is named twice: give it one list of what it may say");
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

    /// The call that gave it a function of `P` which a scenario holds as a plain pointer: no closure can
    /// stand in its place.
    fn said_too_early(&self) -> Option<&'static str> {
        let calls = [
            (!self.patience.is_empty(), "timers_wait_for"),
            (self.offered.is_some(), "inputs_if"),
            (self.boundary.is_some(), "boundary"),
            (!self.waypoints.is_empty(), "waypoint"),
            (self.storm.says_requests(), "storm"),
        ];
        calls.into_iter().find_map(|(is_said, call)| is_said.then_some(call))
    }

    /// Whether that node lies.
    pub(crate) fn is_liar(&self, node: NodeId) -> bool {
        self.protocol.liars().is_some_and(|liars| liars.include(node))
    }

    /// Who says what, if that timer is a lie.
    pub(crate) fn lie_in(&self, timer: &P::Timer) -> Option<(NodeId, P::Message)> {
        self.protocol.liars()?.lie_in(timer)
    }

    /// The timers that a node has set itself: lies are none of them.
    pub(crate) fn own_timers<'n>(&self, node: &'n Node<P>) -> impl Iterator<Item = &'n P::Timer> {
        node.timers.iter().map(|(timer, _)| timer).filter(|timer| self.lie_in(timer).is_none())
    }

    /// The timers of which the function is true, as a rule counts them. One for all timers must not
    /// silence the liars.
    pub(super) fn but_no_lies(&self, of: fn(&P::Timer) -> bool) -> Timers<P> {
        let protocol = self.protocol.clone();
        Timers::Seen(Arc::new(move |timer| {
            let is_lie = protocol.liars().and_then(|liars| liars.lie_in(timer)).is_some();
            !is_lie && !protocol.is_work(timer) && of(timer)
        }))
    }

    /// Refuses an input for a liar: its client would never come to the next one.
    pub(super) fn asks_no_liar(&self) -> Result<(), String> {
        for (to, _) in self.lanes.iter().flat_map(|lane| &lane.inputs) {
            if let To::Node(node) = *to
                && self.is_liar(node)
            {
                return Err(format!(
                    "an input is bound to {node}, but a liar takes none: leave that input out"
                ));
            }
        }
        Ok(())
    }

    /// Each liar with what it may say, a line each.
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
    /// Bounds how many lies are heard in exploration, of all liars together. A protocol needs it whose
    /// nodes answer or count the same message again and again: its search would not end otherwise.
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
    let Scope::World(check) = &invariant.scope else { return invariant.clone().seen_through() };
    let check = Arc::clone(check);
    let look = move |protocol: &WithLiars<P>, world: &World<WithLiars<P>>| {
        let inner = World { nodes: nodes_in(&world.nodes), mail: world.mail.clone() };
        check(&protocol.honest, &inner)
    };
    Invariant::of(invariant.name, invariant.sentence, Scope::World(Arc::new(look)))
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
