//! A test case: everything that determines a run, except the program.

use clap::ValueEnum;
use splitbrain::{NodeId, Span, data};
use splitbrain_process::KernelVersion;

use crate::consistency;
use crate::message::{Address, Message};
use crate::nemesis::{Network, ScheduledFault};
use crate::rpc::{Function, MicroOp, Operand, Request};
use crate::services::SERVICES;
use crate::topology::Topology;

/// The denominator of probabilities and fractions.
pub(crate) const MILLION: u32 = 1_000_000;
/// The engine has 255 nodes, of which the services take four and the clients one.
pub(crate) const MAX_NODES: usize = 250;
pub(crate) const MAX_CLIENTS: usize = 10_000;
pub(crate) const MAX_DURATION: Span = Span::seconds(86_400);
pub(crate) const MAX_LATENCY: Span = Span::seconds(60);

#[data(Copy, Saved, Named, ValueEnum)]
pub(crate) enum Workload {
    Broadcast,
    Echo,
    GCounter,
    GSet,
    Kafka,
    LinKv,
    PnCounter,
    TxnListAppend,
    TxnRwRegister,
    UniqueIds,
}

impl Workload {
    pub fn has_final_reads(self) -> bool {
        use Workload::{Broadcast, GCounter, GSet, Kafka, PnCounter};
        matches!(self, Broadcast | GCounter | GSet | Kafka | PnCounter)
    }

    fn has_request(self, request: &Request) -> bool {
        match (self, request) {
            (Self::Broadcast, Request::Broadcast { .. } | Request::Read)
            | (Self::Echo, Request::Echo { .. })
            | (Self::GCounter | Self::PnCounter | Self::GSet, Request::Read)
            | (Self::GSet, Request::AddElement { .. })
            | (Self::Kafka, Request::Send { .. } | Request::Poll { .. })
            | (Self::Kafka, Request::ListCommittedOffsets { .. })
            | (
                Self::LinKv,
                Request::ReadKey { .. } | Request::Write { .. } | Request::Cas { .. },
            )
            | (Self::UniqueIds, Request::Generate) => true,
            (Self::GCounter | Self::PnCounter, Request::AddDelta { delta }) => {
                i8::try_from(*delta).is_ok()
            }
            (Self::TxnListAppend | Self::TxnRwRegister, Request::Txn { txn }) => {
                txn.iter().all(|MicroOp(function, _, value)| {
                    matches!(
                        (self, function, value),
                        (_, Function::Read, Operand::Null)
                            | (Self::TxnListAppend, Function::Append, Operand::Integer(_))
                            | (Self::TxnRwRegister, Function::Write, Operand::Integer(_))
                    )
                })
            }
            _ => false,
        }
    }
}

/// A request that is due at a time. If its client is busy, the next idle one sends it. If all are
/// busy, it waits, and delays the requests after it.
#[data(Saved)]
#[serde(deny_unknown_fields)]
pub(crate) struct ScheduledRequest {
    pub at: Span,
    pub client: usize,
    pub request: Request,
}

/// Returns the kernel of files that name none.
fn first_kernel() -> KernelVersion {
    KernelVersion::V2
}

#[data(Saved)]
#[serde(deny_unknown_fields)]
pub(crate) struct Case {
    #[serde(default = "first_kernel")]
    pub kernel: KernelVersion,
    pub workload: Workload,
    pub consistency_models: Vec<String>,
    /// The fraction of operations that must succeed, in millionths.
    pub availability: Option<u32>,
    /// Determines random latencies and losses, and the choices of processes and services.
    #[serde(with = "splitbrain::internal::exact")]
    pub seed: u64,
    pub nodes: Vec<String>,
    pub topology: Topology,
    /// The node of each client.
    pub clients: Vec<usize>,
    pub network: Network,
    pub clock_faults: bool,
    /// When the nodes are initialized. The times of requests and faults count from here.
    pub start: Span,
    /// For how long there are requests and faults.
    pub duration: Span,
    /// Whether requests may have been removed, so that a correct node may refuse all that remain.
    pub is_shrunk: bool,
    pub faults: Vec<ScheduledFault>,
    pub requests: Vec<ScheduledRequest>,
}

impl Case {
    /// Returns the cases that a saved one may stand for, the latest first. One release ran on V4,
    /// but wrote `v3` like the one before it.
    pub fn candidates(self) -> Vec<Case> {
        match self.kernel {
            KernelVersion::V3 => vec![Case { kernel: KernelVersion::V4, ..self.clone() }, self],
            _ => vec![self],
        }
    }

    /// Returns when requests and faults stop.
    pub fn end(&self) -> Span {
        self.start + self.duration
    }

    /// Returns the time between the last request and the final reads. On a slow network, it allows
    /// two round trips for each hop along all nodes.
    pub fn recovery(&self) -> Span {
        const USUAL: Span = Span::seconds(10);
        const LATENCIES_PER_HOP: u64 = 4;
        USUAL.max(self.network.latency * (LATENCIES_PER_HOP * self.nodes.len() as u64))
    }

    /// Returns the node of each client. A node without one gets a client for its final read.
    pub fn all_clients(&self) -> Vec<usize> {
        let unused = (0..self.nodes.len()).filter(|node| !self.clients.contains(node));
        self.clients.iter().copied().chain(unused).collect()
    }

    pub fn client_address(&self, client: usize) -> Address {
        Address::Client(self.nodes.len() + client)
    }

    /// Returns the engine's node that runs all clients. It is the last one.
    pub fn clients_id(&self) -> NodeId {
        NodeId::at(self.nodes.len() + SERVICES.len())
    }

    /// Returns the engine's node that receives the messages for `address`.
    pub fn id(&self, address: Address) -> NodeId {
        match address {
            Address::Node(index) => NodeId::at(index),
            Address::Service(service) => NodeId::at(self.nodes.len() + service as usize),
            Address::Client(_) => self.clients_id(),
        }
    }

    pub fn name(&self, address: Address) -> String {
        match address {
            Address::Node(index) => self.nodes[index].clone(),
            Address::Service(service) => service.name().to_string(),
            Address::Client(number) => format!("c{number}"),
        }
    }

    pub fn address(&self, name: &str) -> Option<Address> {
        if let Some(index) = self.nodes.iter().position(|node| node == name) {
            return Some(Address::Node(index));
        }
        let service = SERVICES.into_iter().find(|service| service.name() == name);
        service.map(Address::Service).or_else(|| {
            let number: usize = name.strip_prefix('c')?.parse().ok()?;
            let client = number.saturating_sub(self.nodes.len());
            let exists = client < self.clients.len() || client < self.all_clients().len();
            exists.then_some(Address::Client(number))
        })
    }

    /// Returns the line that a node reads for a message.
    pub fn line(&self, id: u64, message: &Message) -> String {
        let [src, dest] = [message.src, message.dest].map(|address| self.name(address));
        format!(r#"{{"id":{id},"src":"{src}","dest":"{dest}","body":{}}}"#, message.body)
    }

    /// Checks a case that flags or a file describe.
    pub fn validate(&self) -> Result<(), String> {
        let require = |holds: bool, error: &str| holds.then_some(()).ok_or(error.to_string());
        require(self.kernel >= first_kernel(), "its kernel cannot run executables")?;
        let nodes = self.nodes.len();
        require((1..=MAX_NODES).contains(&nodes), &format!("a test has 1 to {MAX_NODES} nodes"))?;
        for (index, name) in self.nodes.iter().enumerate() {
            let is_allowed =
                |letter: char| letter.is_ascii_alphanumeric() || "-_.".contains(letter);
            let is_taken = self.nodes[..index].contains(name)
                || SERVICES.iter().any(|service| service.name() == name);
            if is_taken || name.is_empty() || name.starts_with('c') || !name.chars().all(is_allowed)
            {
                return Err(format!(
                    "`{name}` cannot name a node: use distinct names of letters and digits, other \
                     than those of services and those that start with `c`, which are clients"
                ));
            }
        }
        require(
            (1..=MAX_CLIENTS).contains(&self.clients.len()),
            &format!("a test has 1 to {MAX_CLIENTS} clients"),
        )?;
        require(self.clients.iter().all(|node| *node < nodes), "a client has no node")?;
        require(!self.consistency_models.is_empty(), "no consistency model is named")?;
        self.consistency_models
            .iter()
            .try_for_each(|model| consistency::levels(model).map(drop))?;
        let Network { latency, loss, duplication, .. } = self.network;
        let fraction = loss.max(duplication).max(self.availability.unwrap_or(0));
        require(fraction <= MILLION, "a fraction is more than a million millionths")?;
        require(latency <= MAX_LATENCY, &format!("the latency is more than {MAX_LATENCY}"))?;
        require(self.start.max(self.duration) <= MAX_DURATION, "the test lasts more than a day")?;
        for ScheduledFault { at, until, fault } in &self.faults {
            require(at < until && *until <= self.duration, "a fault is outside the test's time")?;
            require(fault.nodes.iter().all(|node| *node < nodes), "a fault names an unknown node")?;
        }
        let is_valid = |ScheduledRequest { at, client, request }: &ScheduledRequest| {
            *at <= self.duration
                && *client < self.clients.len()
                && self.workload.has_request(request)
        };
        require(self.requests.is_sorted_by_key(|due| due.at), "the requests are out of order")?;
        match self.requests.iter().position(|due| !is_valid(due)) {
            Some(index) => Err(format!("request {} has a wrong time, client or type", index + 1)),
            None => Ok(()),
        }
    }
}
