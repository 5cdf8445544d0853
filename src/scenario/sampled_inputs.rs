//! Which inputs of a protocol's [`RandomInputs`] a run and a search get.
//!
//! An input depends only on the streams of its run, its client, its number and the attempt. So a stalled
//! run repeats.

use crate::protocol::{ClientId, Data, NodeId, Protocol, RandomInputs};
use crate::scenario::{ClientScript, Scenario, To};
use crate::util::random::mix;
use crate::util::words::stable_hash;

/// A client tries this many different inputs for one request, in turn, until a node accepts one.
pub(crate) const ATTEMPTS: u32 = 1 << 16;
/// The attempts of a search to find an input that it does not have yet.
const SEARCH_ATTEMPTS: u32 = 64;
/// The streams of the inputs that a search gets in place of scripts.
pub(super) const SEARCH_STREAMS: (u64, u64) = (0, u64::MAX);
/// The number of those inputs.
const SEARCH_INPUTS: u32 = 3;
/// One input in this many has the seed of an earlier one. Large values would never be equal by chance.
const REUSE: u64 = 8;

/// Returns the seed of an input. `streams` are the seed and the number of its run.
fn input_seed(streams: (u64, u64), client: ClientId, number: u32, attempt: u32) -> u64 {
    let of = |client: u64, number: u64, attempt: u64| {
        [streams.1, client, number, attempt].into_iter().fold(streams.0, mix)
    };
    let own = of(client.0.into(), number.into(), attempt.into());
    if attempt > 0 || !mix(own, 3).is_multiple_of(REUSE) {
        return own;
    }
    of(mix(own, 4) % (u64::from(client.0) + 1), mix(own, 5) % (u64::from(number) + 1), 0)
}

/// Returns how many inputs a client sends in a run, if that may have `max`. Half the runs are short.
pub(crate) fn input_count((seed, run): (u64, u64), client: ClientId, max: u16) -> u32 {
    let of_run = mix(mix(seed, run), u64::MAX);
    let max = if of_run.is_multiple_of(2) { max } else { max.div_ceil(4) };
    1 + (mix(of_run, client.0.into()) % u64::from(max)) as u32
}

/// An input of a strategy, with the seed that has made it.
#[derive(Clone)]
pub(crate) struct SampledInput<I> {
    pub(crate) client: ClientId,
    pub(crate) seed: u64,
    pub(crate) to: To,
    pub(crate) input: I,
}

impl<I: std::fmt::Debug + 'static> RandomInputs<I> {
    /// Returns the target of the input with this seed.
    pub(crate) fn target(&self, seed: u64) -> To {
        match self.targets.len() as u64 {
            0 => To::Any,
            count => To::Node(self.targets[(mix(seed, 6) % count) as usize]),
        }
    }

    pub(crate) fn sample(
        &self,
        streams: (u64, u64),
        client: ClientId,
        number: u32,
        attempt: u32,
    ) -> (To, I) {
        let SampledInput { to, input, .. } = self.sample_seeded(streams, client, number, attempt);
        (to, input)
    }

    pub(crate) fn sample_seeded(
        &self,
        streams: (u64, u64),
        client: ClientId,
        number: u32,
        attempt: u32,
    ) -> SampledInput<I> {
        let seed = input_seed(streams, ClientId(client.0 - self.first_client), number, attempt);
        let input = self.tree(client, number, seed).current();
        SampledInput { client, seed, to: self.target(seed), input }
    }
}

impl<P: Protocol> Scenario<P> {
    /// Returns the protocol's strategy, unless the settings of the simulation generate the requests, or
    /// allow no client without a script.
    pub(crate) fn random_inputs(&self) -> Option<RandomInputs<P::Input>> {
        if self.simulation.generates_requests() || self.simulation.clients == 0 {
            return None;
        }
        let mut inputs = self.protocol.random_inputs()?;
        let has_inputs = self.scripts.iter().any(|script| !script.inputs.is_empty());
        if has_inputs && !self.has_sampled_scripts {
            inputs.first_client = self.scripts.len() as u8;
        }
        Some(inputs)
    }

    pub(crate) fn has_random_inputs(&self) -> bool {
        self.random_inputs().is_some()
    }

    /// Whether a simulation has clients without a script.
    pub(crate) fn generates_requests(&self) -> bool {
        self.simulation.generates_requests() || self.has_random_inputs()
    }

    /// Whether it has no others.
    pub(crate) fn generates_all_requests(&self) -> bool {
        self.generates_requests() && self.scripted_clients() == 0
    }

    /// Returns the number of simulated clients that follow a script. They have the first ids.
    pub(crate) fn scripted_clients(&self) -> u8 {
        match self.random_inputs() {
            Some(inputs) => inputs.first_client,
            None if self.simulation.generates_requests() => 0,
            None => self.scripts.len() as u8,
        }
    }

    /// Returns the most clients of a plan: those without a script, if there are any.
    pub(crate) fn simulated_clients(&self) -> u8 {
        match self.random_inputs() {
            Some(inputs) => inputs.clients,
            None if self.simulation.generates_requests() => self.simulation.clients,
            None => self.scripts.len() as u8,
        }
    }

    /// Gives the search a few inputs of the strategy, if there is one and no script has an input.
    pub(crate) fn with_sampled_scripts(mut self) -> Self {
        if self.scripts.iter().all(|script| script.inputs.is_empty())
            && let Some(inputs) = self.random_inputs()
        {
            (self.scripts, self.has_sampled_scripts) = (sampled_scripts(&inputs), true);
        }
        self
    }

    /// Returns the scripts of a search, if they come from the strategy.
    pub(crate) fn scripts_from_strategy(&self) -> Option<Vec<ClientScript<P>>> {
        let sampled = sampled_scripts(&self.random_inputs().filter(|it| it.first_client == 0)?);
        let inputs = |scripts: &[ClientScript<P>]| {
            Vec::from_iter(scripts.iter().map(|script| script.inputs.clone()))
        };
        (self.scripts.is_empty() || inputs(&self.scripts) == inputs(&sampled)).then_some(sampled)
    }

    /// Returns whether a strategy has all the inputs, so that the scripts of a search only stand in for it.
    pub(crate) fn has_only_random_inputs(&self) -> bool {
        self.scripts_from_strategy().is_some()
    }

    /// Returns a hash of the inputs that the strategy gives a run, to notice when it has changed.
    pub(crate) fn inputs_digest(&self, streams: (u64, u64)) -> Option<u64> {
        let inputs = self.random_inputs()?.without_scripts();
        let mut text = format!("{} {}", inputs.clients, inputs.per_client);
        for client in (0..inputs.clients).map(ClientId) {
            for number in 0..inputs.per_client.into() {
                text += &format!(" {:?}", inputs.sample(streams, client, number, 0));
            }
        }
        Some(stable_hash(&text))
    }

    /// Returns the nodes that the scripts and the strategy name as targets.
    pub(super) fn input_targets(&self) -> Vec<NodeId> {
        let mut targets = self.random_inputs().map_or(Vec::new(), |inputs| inputs.targets);
        for (to, _) in self.scripts.iter().flat_map(|script| &script.inputs) {
            if let To::Node(node) = to {
                targets.push(*node);
            }
        }
        targets
    }
}

/// Returns a few inputs that differ if they can. Each has its own client if there are enough, so that one
/// that is refused holds no other back.
pub(crate) fn search_inputs<I: Data>(inputs: &RandomInputs<I>) -> Vec<SampledInput<I>> {
    let clients = u32::from(inputs.clients).min(SEARCH_INPUTS);
    let mut all: Vec<SampledInput<I>> = Vec::new();
    for index in 0..SEARCH_INPUTS.min(clients * u32::from(inputs.per_client)) {
        let (client, number) = (ClientId((index % clients) as u8), index / clients);
        let sample = |attempt| inputs.sample_seeded(SEARCH_STREAMS, client, number, attempt);
        let is_new = |new: &SampledInput<I>| {
            all.iter().all(|old| (old.to, &old.input) != (new.to, &new.input))
        };
        all.push((0..SEARCH_ATTEMPTS).map(sample).find(is_new).unwrap_or_else(|| sample(0)));
    }
    all
}

fn sampled_scripts<P: Protocol>(inputs: &RandomInputs<P::Input>) -> Vec<ClientScript<P>> {
    let clients = u32::from(inputs.clients).min(SEARCH_INPUTS);
    let mut scripts = vec![ClientScript::<P> { inputs: Vec::new() }; clients as usize];
    for SampledInput { client, to, input, .. } in search_inputs(inputs) {
        scripts[usize::from(client.0)].inputs.push((to, input));
    }
    scripts
}
