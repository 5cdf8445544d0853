//! The clients of a run whose inputs come from the protocol's strategy.

use crate::protocol::{ClientId, RandomInputs};
use crate::scenario::clients::ClientRule;
use crate::scenario::sampled_inputs::{ATTEMPTS, SampledInput, input_count};
use crate::simulate::run::PreparedScenario;
use crate::simulate::run::Run;
use crate::simulate::{Plan, RunKey};
use crate::system::untyped::numbered_cluster::RecordLevel;
use crate::system::untyped::{AnyScenario, Value};

/// How many inputs a client tries at once, before it thinks again.
const TRIES: u32 = 4;

pub(super) struct RandomClients {
    pub(super) inputs: RandomInputs<Value>,
    streams: (u64, u64),
    clients: Vec<RandomClient>,
    /// The inputs that nodes have got, if they are recorded.
    sent: Option<Vec<SampledInput<Value>>>,
}

#[derive(Default)]
struct RandomClient {
    /// The number of its requests in this run.
    count: u32,
    /// The number of its current request, and the input that it has tried last for that.
    number: u32,
    input: Option<SampledInput<Value>>,
    attempt: u32,
}

impl RandomClients {
    pub(super) fn new(scenario: &AnyScenario, plan: &Plan, streams: (u64, u64)) -> Option<Self> {
        let inputs = scenario.random_inputs()?;
        let inputs = if plan.rules.skips_scripts { inputs.without_scripts() } else { inputs };
        let config = &scenario.simulation;
        let is_endless = config.progress.is_some() && config.repeats != Some(false);
        let client = |id| RandomClient {
            count: if is_endless { u32::MAX } else { input_count(streams, id, inputs.per_client) },
            ..RandomClient::default()
        };
        let clients = (0..plan.workload.clients).map(ClientId).map(client).collect();
        Some(RandomClients { inputs, streams, clients, sent: None })
    }

    /// Returns the number of client ids in use, including those of the scripts.
    pub(super) fn client_count(&self) -> usize {
        usize::from(self.inputs.first_client) + self.clients.len()
    }

    /// Lets each client send as many inputs as any run has.
    pub(super) fn use_all_inputs(&mut self) {
        for client in &mut self.clients {
            client.count = client.count.max(self.inputs.per_client.into());
        }
    }

    /// Called when a node gets the current input of `client`.
    pub(super) fn record(&mut self, client: ClientId) {
        if let Some(sent) = &mut self.sent
            && let Some(index) = client.0.checked_sub(self.inputs.first_client)
        {
            sent.extend(self.clients[usize::from(index)].input.clone());
        }
    }

    /// Returns the input for a request: the last one if it `is_retry`, and otherwise another.
    fn input(&mut self, id: ClientId, number: u32, is_retry: bool) -> Option<&SampledInput<Value>> {
        let client = &mut self.clients[usize::from(id.0 - self.inputs.first_client)];
        if number >= client.count {
            return None;
        }
        let is_new = number != client.number || client.input.is_none();
        if is_new || !is_retry {
            client.number = number;
            client.attempt = if is_new { 0 } else { (client.attempt + 1) % ATTEMPTS };
            client.input =
                Some(self.inputs.sample_seeded(self.streams, id, number, client.attempt));
        }
        client.input.as_ref()
    }
}

impl PreparedScenario<'_> {
    /// Repeats a run, and returns the inputs that it takes from the strategy.
    pub(crate) fn sampled_inputs(
        &self,
        plan: &Plan,
        key: RunKey,
        only: &str,
    ) -> Vec<SampledInput<Value>> {
        let mut cluster =
            self.clusters.create(key.streams(), Some(only), RecordLevel::Nothing, None);
        let mut run = Run::new(self, &mut *cluster, plan, key, Some(only));
        let Some(random) = &mut run.clients.random else { return Vec::new() };
        random.sent = Some(Vec::new());
        run.execute();
        run.clients.random.take().and_then(|random| random.sent).unwrap_or_default()
    }
}

impl Run<'_> {
    /// Looks for an input that a node accepts, and lists those nodes. Returns `false` if the client has no
    /// such request.
    pub(super) fn find_random_input(&mut self, client: ClientId, request: u32) -> bool {
        let clients = &mut self.clients;
        let is_retry = clients.rule != ClientRule::Continues
            && clients.cursors[usize::from(client.0)].accepted_at.is_some();
        let Some(random) = &mut clients.random else { return false };
        for _ in 0..TRIES {
            let Some(SampledInput { to, input, .. }) = random.input(client, request, is_retry)
            else {
                return false;
            };
            self.cluster.offer(*to, input, &mut clients.acceptors);
            if let Some(generated) = &mut clients.generated {
                generated.insert((client, request), (*to, input.clone()));
            }
            if is_retry || !clients.acceptors.is_empty() {
                break;
            }
        }
        true
    }
}
