//! The rule for a simulated client's next input. A run, shrinking and the report of a stall all follow it.

use crate::protocol::node::try_user_code;
use crate::protocol::{ClientId, Protocol};
use crate::scenario::goal::GoalCondition;
use crate::scenario::sampled_inputs::SEARCH_STREAMS;
use crate::scenario::{Goal, Scenario, SimulationConfig, To};
use crate::util::lists::{distinct, map_vec};

/// The most clients of a scenario, so that their number fits in a `u8`.
pub(crate) const MAX_CLIENTS: usize = u8::MAX as usize;
/// How many inputs of a strategy stand for all that a client may send.
const EXAMPLES: u32 = 4;

/// What a client does once a node has accepted its request. It never skips one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ClientRule {
    /// It sends the next request as soon as a node accepts that.
    Continues,
    /// It sends the same request until that is answered, and may give up at any time.
    Retries,
    /// It sends nothing until the answer. It gives up only if a fault may have lost the request.
    Waits,
}

/// What the functions on events of a typed scenario are for. Only its simulated cluster calls them,
/// so the type-erased scenario has this in their place.
#[derive(Clone, Debug)]
pub(crate) struct EventUse {
    pub(crate) client_rule: ClientRule,
    /// The names of the [counters](crate::simulate::SimulationConfig::counts()).
    pub(crate) counts: Vec<&'static str>,
}

impl<P: Protocol> Scenario<P> {
    pub(crate) fn client_rule(&self) -> ClientRule {
        if let Some(typed) = &self.typed_events {
            return typed.client_rule;
        }
        match (self.protocol.awaited_answers(), self.simulation.answered) {
            (Some(_), _) => ClientRule::Waits,
            (None, Some(_)) => ClientRule::Retries,
            (None, None) => ClientRule::Continues,
        }
    }

    /// Returns the names of the counters of events.
    pub(crate) fn count_names(&self) -> Vec<&'static str> {
        match &self.typed_events {
            Some(typed) => typed.counts.clone(),
            None => map_vec(&self.simulation.counts, |(name, _)| *name),
        }
    }

    /// Resets the settings of simulation, apart from the progress goal.
    pub(crate) fn keep_only_progress_goal(&mut self) {
        let progress = self.simulation.progress.take();
        self.simulation = SimulationConfig { progress, ..SimulationConfig::default() };
        if let Some(typed) = &mut self.typed_events {
            typed.counts.clear();
        }
        self.stop_retries();
    }

    fn stop_retries(&mut self) {
        self.simulation.answered = None;
        if let Some(typed) = &mut self.typed_events
            && typed.client_rule == ClientRule::Retries
        {
            typed.client_rule = ClientRule::Continues;
        }
    }

    /// Whether the simulation generates requests, and a script has an input that is not the generated
    /// request with the same client and number.
    pub(crate) fn has_ungenerated_scripts(&self) -> bool {
        let is_generated = |client: u8, number, (to, input): &(To, P::Input)| {
            let is_same = |(target, request): &(To, P::Input)| {
                request == input && (target == to || *target == To::Any)
            };
            let generate = || self.requests(ClientId(client), number);
            client < self.simulation.clients
                && try_user_code(generate).is_ok_and(|requests| requests.iter().any(is_same))
        };
        self.simulation.generates_requests()
            && !self.scripts.iter().zip(0..=u8::MAX).all(|(script, client)| {
                (0..).zip(&script.inputs).all(|(number, input)| is_generated(client, number, input))
            })
    }

    /// Returns the scenario whose runs send the scripts in place of the generated requests. The retries
    /// were set for those, so each input is sent once, as in a search, unless the user asks for repeats.
    pub(crate) fn with_only_scripts(mut self) -> Self {
        let config = &mut self.simulation;
        (config.clients, config.request, config.operations) = (0, None, None);
        config.repeats.get_or_insert(false);
        self.stop_retries();
        self
    }

    /// Whether simulated clients wait for answers.
    pub(crate) fn awaits_answers(&self) -> bool {
        self.client_rule() != ClientRule::Continues
    }

    /// Whether simulated clients wait for each answer, and never retry.
    pub(crate) fn waits_without_retries(&self) -> bool {
        self.client_rule() == ClientRule::Waits
    }

    /// Whether a simulated client may send a request again that a node has accepted.
    pub(crate) fn retries(&self) -> bool {
        self.client_rule() == ClientRule::Retries
    }

    /// Whether simulated clients ask at once when faults stop. An audit has clients of its own.
    #[inline]
    pub(crate) fn has_eager_clients(&self) -> bool {
        self.simulation.progress.as_ref().is_some_and(|goal| goal.audit.is_none())
    }

    /// Whether they do, and have any requests.
    pub(crate) fn has_eager_requests(&self) -> bool {
        self.has_eager_clients() && (!self.scripts.is_empty() || self.generates_requests())
    }

    /// Whether the progress goal is an event, which may need a request.
    #[inline]
    pub(crate) fn has_progress_event(&self) -> bool {
        let is_event = |goal: &Goal<P>| matches!(goal.condition, GoalCondition::Observed(_));
        self.has_eager_clients() && self.simulation.progress.as_ref().is_some_and(is_event)
    }

    /// Returns the position in a client's script of its request `number`.
    pub(crate) fn script_position(&self, client: ClientId, number: u32, repeats: bool) -> u32 {
        match self.scripts.get(usize::from(client.0)) {
            Some(script) if repeats => number % script.inputs.len().max(1) as u32,
            Some(_) | None => number,
        }
    }

    /// Returns what a client may send as its request `number`. Of a strategy, these are only examples.
    pub(crate) fn client_inputs(
        &self,
        client: ClientId,
        number: u32,
        repeats: bool,
    ) -> Vec<(To, P::Input)> {
        if self.simulation.generates_requests() {
            return self.requests(client, number);
        }
        if let Some(inputs) = self.random_inputs().filter(|it| it.has_client(client)) {
            let sample = |attempt| inputs.sample(SEARCH_STREAMS, client, number, attempt);
            return distinct((0..EXAMPLES).map(sample));
        }
        let position = self.script_position(client, number, repeats) as usize;
        let script = self.scripts.get(usize::from(client.0));
        Vec::from_iter(script.and_then(|script| script.inputs.get(position)).cloned())
    }
}
