//! Converts a scenario to a wrapper of its protocol, whose timers include faults.

use std::sync::Arc;

use crate::protocol::connections::ConnectionFault;
use crate::protocol::{Embeds, Node, Protocol, Step, World};
use crate::scenario::{ClientScript, Scenario, SimulationConfig, TimerRule, Timers};
use crate::util::lists::map_vec;

impl<P: Protocol> Scenario<P> {
    /// Returns the scenario for the protocol that `wrap` returns. `inner` converts a global state for
    /// the invariants that read messages.
    ///
    /// # Panics
    /// If the scenario has a setting that must be added after `method`, which adds `feature`.
    #[track_caller]
    pub(super) fn wrapped<O: Embeds<P, Input = P::Input, Event = P::Event>>(
        self,
        (method, feature): (&str, &str),
        wrap: impl FnOnce(P) -> O,
        inner: fn(&World<O>) -> World<P>,
    ) -> Scenario<O> {
        if let Some(call) = self.unconvertible_setting() {
            panic!(
                "`{call}` cannot be carried over to a cluster with {feature}: call it after `{method}`"
            );
        }
        Scenario {
            model: self.model,
            name: self.name,
            bug: self.bug,
            parameters: self.parameters,
            protocol: wrap(self.protocol),
            nodes: self.nodes,
            min_nodes: self.min_nodes,
            names: self.names,
            links: self.links,
            keeps_timer_delays: self.keeps_timer_delays,
            timers: map_vec(&self.timers, lift_rule),
            timing_assumptions: Vec::new(),
            scripts: map_vec(&self.scripts, |script| ClientScript {
                inputs: script.inputs.clone(),
            }),
            input_guard: None,
            faults: self.faults,
            may_crash: self.may_crash,
            lost_only_when_down: self.lost_only_when_down,
            clocks: self.clocks,
            invariants: map_vec(&self.invariants, |invariant| invariant.clone().lifted(inner)),
            goals: map_vec(&self.goals, |goal| goal.clone().seen_through()),
            depth: self.depth,
            constraint: None,
            prefix: self.prefix.map(|(name, steps)| (name, map_vec(&steps, lift_step))),
            waypoints: Vec::new(),
            simulation: lift_simulation(self.simulation),
        }
    }

    /// Returns the name of a builder method that stored a function pointer over `P`. Such a pointer
    /// cannot be wrapped in a closure, so it cannot be converted.
    fn unconvertible_setting(&self) -> Option<&'static str> {
        let calls = [
            (!self.timing_assumptions.is_empty(), "timers_wait_for"),
            (self.input_guard.is_some(), "input_guard"),
            (self.constraint.is_some(), "constraint"),
            (!self.waypoints.is_empty(), "waypoint"),
            (self.simulation.generates_requests(), "simulation"),
        ];
        calls.into_iter().find_map(|(is_called, call)| is_called.then_some(call))
    }

    /// Whether `timer` stands for a Byzantine message or a fault of a connection.
    pub(crate) fn is_fault_timer(&self, timer: &P::Timer) -> bool {
        is_fault_timer(&self.protocol, timer)
    }

    /// Returns the timers that `node` set itself, without those for faults.
    pub(crate) fn own_timers<'n>(&self, node: &'n Node<P>) -> impl Iterator<Item = &'n P::Timer> {
        node.timers.iter().map(|(timer, _)| timer).filter(|timer| !self.is_fault_timer(timer))
    }

    /// Returns the timers that a rule with the predicate `of` counts. A rule that matches every
    /// timer must not prevent faults or stop work in progress.
    pub(super) fn countable_timers(&self, of: fn(&P::Timer) -> bool) -> Timers<P> {
        let protocol = self.protocol.clone();
        Timers::Seen(Arc::new(move |timer| {
            // Refusals have no other bound. A rule that matches a reset too does not mean them.
            if let Some(connections) = protocol.connections()
                && let Some((ConnectionFault::Refused, peer)) = connections.fault_in(timer)
            {
                return of(timer) && !of(&connections.fault_timer(ConnectionFault::Reset, peer));
            }
            !is_fault_timer(&protocol, timer) && !protocol.is_work(timer) && of(timer)
        }))
    }
}

fn is_fault_timer<P: Protocol>(protocol: &P, timer: &P::Timer) -> bool {
    protocol.byzantine_nodes().is_some_and(|byzantine| byzantine.forgery_in(timer).is_some())
        || protocol.connections().is_some_and(|connections| connections.fault_in(timer).is_some())
}

fn lift_rule<O: Embeds<P>, P: Protocol>(rule: &TimerRule<P>) -> TimerRule<O> {
    let own = rule.of.clone();
    let counts =
        move |timer: &O::Timer| O::timer_in(timer).is_some_and(|timer| own.include(&timer));
    let name = rule.name.clone();
    let firing = rule.firing.clone();
    TimerRule { name, of: Timers::Seen(Arc::new(counts)), firing }
}

fn lift_step<O: Embeds<P, Input = P::Input>, P: Protocol>(step: &Step<P>) -> Step<O> {
    let message = |message: &P::Message| O::message_of(message.clone());
    let act = step.act.map(message, |timer| O::timer_of(timer.clone()), Clone::clone);
    Step { node: step.node, act, choices: step.choices.clone() }
}

fn lift_simulation<O: Embeds<P, Event = P::Event>, P: Protocol>(
    config: SimulationConfig<P>,
) -> SimulationConfig<O> {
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
