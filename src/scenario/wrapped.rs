//! Converts a scenario to a wrapper of its protocol, whose timers include faults.

use std::sync::Arc;

use crate::protocol::connections::ConnectionFault;
use crate::protocol::{Embeds, Node, Protocol, Step};
use crate::scenario::lifted::{InnerMessage, InnerWorld};
use crate::scenario::rules::TimerFn;
use crate::scenario::{ClientScript, Scenario, SimulationConfig, TimerRule, Timers, TypedParts};
use crate::util::function_id::UserFn;
use crate::util::lists::map_vec;

impl<P: Protocol> Scenario<P> {
    /// Returns the scenario for the protocol that `wrap` returns. `inner` and `inner_message` convert
    /// for the properties and rules that read messages.
    ///
    /// # Panics
    /// If the scenario generates requests. Their function pointer reads the protocol, so it must be
    /// added after `method`, which adds `feature`.
    #[track_caller]
    pub(super) fn wrapped<O: Embeds<P, Input = P::Input, Event = P::Event>>(
        self,
        (method, feature): (&str, &str),
        wrap: impl FnOnce(P) -> O,
        inner: InnerWorld<O, P>,
        inner_message: InnerMessage<O, P>,
    ) -> Scenario<O> {
        assert!(
            !self.simulation.generates_requests(),
            "`simulation` cannot be carried over to a cluster with {feature}: call it after `{method}`"
        );
        self.with_parts(TypedParts {
            protocol: wrap(self.protocol.clone()),
            timers: map_vec(&self.timers, TimerRule::lifted),
            timing_assumptions: map_vec(&self.timing_assumptions, |it| it.lifted(inner_message)),
            scripts: map_vec(&self.scripts, |script| ClientScript {
                inputs: script.inputs.clone(),
            }),
            input_guards: map_vec(&self.input_guards, |guard| guard.lifted(inner)),
            invariants: map_vec(&self.invariants, |invariant| invariant.clone().lifted(inner)),
            goals: map_vec(&self.goals, |goal| goal.clone().seen_through()),
            constraints: map_vec(&self.constraints, |constraint| constraint.lifted(inner)),
            prefix: self.prefix.as_ref().map(|(name, steps)| (*name, map_vec(steps, lift_step))),
            waypoints: map_vec(&self.waypoints, |waypoint| waypoint.lifted(inner_message)),
            simulation: lift_simulation(self.simulation.clone()),
            typed_events: self.typed_events.clone(),
        })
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
    pub(super) fn countable_timers(&self, of: TimerFn<P>) -> Timers<P> {
        let protocol = self.protocol.clone();
        let id = of.id;
        let counts = move |timer: &P::Timer| {
            // Refusals have no other bound. A rule that matches a reset too does not mean them.
            if let Some(connections) = protocol.connections()
                && let Some((ConnectionFault::Refused, peer)) = connections.fault_in(timer)
            {
                return of(timer) && !of(&connections.fault_timer(ConnectionFault::Reset, peer));
            }
            !is_fault_timer(&protocol, timer) && !protocol.is_work(timer) && of(timer)
        };
        Timers::Matching(UserFn { id, call: Arc::new(counts) })
    }
}

fn is_fault_timer<P: Protocol>(protocol: &P, timer: &P::Timer) -> bool {
    protocol.byzantine_nodes().is_some_and(|byzantine| byzantine.forgery_in(timer).is_some())
        || protocol.connections().is_some_and(|connections| connections.fault_in(timer).is_some())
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
        fault_phase: config.fault_phase,
        recovery_phase: config.recovery_phase,
        steps: config.steps,
        kinds: config.kinds,
        keeps: config.keeps,
        clients: config.clients,
        request: None,
        repeats: config.repeats,
        recovery_latency: config.recovery_latency,
        operations: None,
        answered: config.answered,
        progress: config.progress.map(|goal| goal.seen_through()),
        counts: config.counts,
    }
}
