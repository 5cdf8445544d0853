//! The settings of a simulation: its duration, kinds of fault and workload.

pub use crate::protocol::Answered;
use crate::protocol::{ClientId, Links, Protocol, Span};
use crate::scenario::invariant::Goal;
use crate::scenario::{Faults, Scenario, To};

/// Returns a client's request with the given number (from 0) and its target, or `None` if the
/// client is done.
pub type ClientRequest<P> = fn(&P, ClientId, u32) -> Option<(To, <P as Protocol>::Input)>;

/// A named counter of the events that match a predicate.
pub type Count<P> = (&'static str, fn(&<P as Protocol>::Event) -> bool);

/// The fault and workload settings of a simulation; see [`Scenario::simulation`].
///
/// A run has two phases. In the *fault phase*, random faults are injected. In the *recovery phase*,
/// the faults have stopped and the [progress goal](SimulationConfig::progress) must be reached.
#[doc(alias = "nemesis")]
#[derive(Clone, Debug)]
pub struct SimulationConfig<P: Protocol> {
    /// The maximum length of the fault phase, if [`lasts`](SimulationConfig::lasts) has set it. Runs
    /// with a high request rate are shorter, down to a sixth of this, so that they cost about as much
    /// to simulate as the others.
    pub fault_phase: Option<Span>,
    /// The maximum length of the recovery phase, if `lasts` has set it. The phase ends when the
    /// progress goal is reached. The default is no [deadline](crate::simulate#deadlines).
    pub recovery_phase: Option<Span>,
    /// The maximum number of steps in a run. A run that exceeds it is cut off, which makes the
    /// simulation inconclusive.
    pub steps: u64,
    /// The kinds of fault that a run may inject. If `None`, they are derived from the scenario; see
    /// [`Scenario::simulated_faults`].
    pub kinds: Option<FaultKinds>,
    /// How many nodes stay available despite faults. A hand-written plan must respect this too.
    pub keeps: MinAvailable,
    /// The maximum number of clients whose requests are generated. Each run picks a random number up
    /// to this. With 0, a [strategy](Protocol::random_inputs) has no clients either.
    pub clients: u8,
    /// Generates the requests of clients. If `None`, they send the inputs given to
    /// [`Scenario::client`].
    pub request: Option<ClientRequest<P>>,
    /// Whether a client starts again after its last input; see [`SimulationConfig::repeats()`].
    pub repeats: Option<bool>,
    /// The longest latency after faults stop; see [`SimulationConfig::recovery_latency()`].
    pub recovery_latency: Option<Span>,
    /// A random mix of operations, as an alternative to `request`.
    pub operations: Option<Operations<P>>,
    /// Matches events to requests; see [`SimulationConfig::answered()`].
    pub answered: Option<Answered<P>>,
    /// A goal that must be reached after faults stop; see [`SimulationConfig::progress()`].
    pub progress: Option<Goal<P>>,
    /// Counters of events, which are reported with the faults and requests.
    pub counts: Vec<Count<P>>,
}

/// The default length of each phase of a run.
pub(crate) const DEFAULT_PHASE: Span = Span::seconds(20);
/// The default limit on the steps of a run.
pub(crate) const DEFAULT_STEPS: u64 = 20_000_000;

impl<P: Protocol> Default for SimulationConfig<P> {
    fn default() -> Self {
        SimulationConfig {
            fault_phase: None,
            recovery_phase: None,
            steps: DEFAULT_STEPS,
            kinds: None,
            keeps: MinAvailable::Nothing,
            clients: 3,
            request: None,
            repeats: None,
            recovery_latency: None,
            operations: None,
            answered: None,
            progress: None,
            counts: Vec::new(),
        }
    }
}

impl<P: Protocol> SimulationConfig<P> {
    /// Sets the maximum lengths of the fault phase and of the recovery phase. The default is 20
    /// seconds of virtual time each, and is [fitted to the timers](crate::simulate#time-scales) of a
    /// model. A setting is used as it is, and is a deadline for the progress goal.
    pub fn lasts(mut self, fault_phase: Span, recovery_phase: Span) -> Self {
        self.fault_phase = Some(fault_phase);
        self.recovery_phase = Some(recovery_phase);
        self
    }

    /// Whether the user has chosen the length of a phase, so that runs are not fitted.
    pub(crate) fn has_given_length(&self) -> bool {
        self.fault_phase.is_some() || self.recovery_phase.is_some()
    }

    /// Returns the maximum length of the fault phase, before any fitting.
    pub(crate) fn max_fault_phase(&self) -> Span {
        self.fault_phase.unwrap_or(DEFAULT_PHASE)
    }

    /// Sets the kinds of fault that a run may inject, regardless of the scenario's fault budget.
    pub fn fault_kinds(mut self, kinds: FaultKinds) -> Self {
        self.kinds = Some(kinds);
        self
    }

    /// Sets how many nodes stay available. Random faults that would leave fewer are skipped.
    pub fn keeps(mut self, keeps: MinAvailable) -> Self {
        self.keeps = keeps;
        self
    }

    /// Sets the workload: **up to** `clients` clients, whose requests `request` generates. Each run
    /// picks a random number of clients, so only some runs have the maximum.
    ///
    /// These runs do not send the [scripts](Scenario::client), whose requests may have the same ids. If
    /// the scripts have other inputs, a pass is followed by runs that send only those. To mix scripts
    /// with random requests, use [`Protocol::random_inputs`].
    pub fn clients(mut self, clients: u8, request: ClientRequest<P>) -> Self {
        self.clients = clients;
        self.request = Some(request);
        self
    }

    /// Sets the workload: **up to** `clients` clients, which perform the operations `names` on
    /// `keys` keys.
    ///
    /// Each run picks a random mix and timing of operations, what clients do when there is no
    /// answer, and whether they wait for an answer before the next request. Scripts are sent as
    /// with [`clients`](Self::clients()).
    pub fn operations(
        mut self,
        clients: u8,
        names: &'static [&'static str],
        keys: u32,
        request: OperationRequest<P>,
    ) -> Self {
        self.clients = clients;
        self.operations = Some(Operations { names, keys: keys.max(1), request });
        self
    }

    /// Sets whether simulated clients repeat the inputs given to [`Scenario::client`].
    ///
    /// By default they do so only if there is a [progress goal](Self::progress), which needs requests
    /// after faults stop, and the protocol has no [`awaited_answers`](Protocol::awaited_answers).
    pub fn repeats(mut self, repeats: bool) -> Self {
        self.repeats = Some(repeats);
        self
    }

    /// Sets the longest time that a message takes after faults stop, in a sampled run with a
    /// [progress goal](Self::progress).
    ///
    /// By default, several round trips then fit in the shortest timeout of a model. Set this if your
    /// protocol must also make progress on a slower network. With
    /// [`Latency::MOST`](crate::simulate::Latency::MOST), the network stays as it was during the faults.
    pub fn recovery_latency(mut self, longest: Span) -> Self {
        self.recovery_latency = Some(longest);
        self
    }

    /// Whether the requests are generated, and not taken from [`Scenario::client`].
    pub(crate) fn generates_requests(&self) -> bool {
        self.request.is_some() || self.operations.is_some()
    }

    /// Makes clients wait for answers. `answered` returns the request that an event answers.
    ///
    /// A client then retries its request, at any permitted node, until it gets an answer or gives
    /// up. By default a client does not retry a request that a node has accepted.
    /// For clients that wait but never retry, see [`Protocol::awaited_answers`].
    pub fn answered(mut self, answered: Answered<P>) -> Self {
        self.answered = Some(answered);
        self
    }

    /// Sets a goal that must be reached after faults stop. Reaching it earlier does not count.
    ///
    /// A goal on observations must be observed in the recovery phase. A goal on nodes must hold
    /// after a step of that phase, or at its end.
    ///
    /// A run fails if it misses the deadline that [`Goal::within`] or [`lasts`](Self::lasts) sets, or
    /// if it is stuck until the [default deadline](crate::simulate#deadlines).
    pub fn progress(mut self, goal: Goal<P>) -> Self {
        self.progress = Some(goal);
        self
    }

    /// Returns the time for the progress goal. Without a deadline, a slow run gets more.
    pub(crate) fn progress_timeout(&self) -> Span {
        let Some(goal) = &self.progress else { return Span::ZERO };
        goal.deadline.or(self.recovery_phase).unwrap_or(DEFAULT_PHASE)
    }

    /// Counts the events for which `matches` returns `true`. `name` is a plural noun, such as
    /// `"restores"`.
    pub fn counts(mut self, name: &'static str, matches: fn(&P::Event) -> bool) -> Self {
        self.counts.push((name, matches));
        self
    }
}

/// A randomly generated operation, which [`Operations::request`] turns into an input.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SampledOperation {
    /// The client. Each outstanding request has a client of its own.
    pub client: ClientId,
    /// The number of the request at this client, from 0. A retry keeps its number, unless it is
    /// sent as a new request.
    pub number: u32,
    /// The operation: one of [`Operations::names`].
    pub operation: &'static str,
    /// The key, from 0.
    pub key: u32,
}

/// Returns the input for an operation and its target, or `None` if the client is done.
pub type OperationRequest<P> = fn(&P, &SampledOperation) -> Option<(To, <P as Protocol>::Input)>;

/// The operations that simulated clients perform; see [`SimulationConfig::operations()`].
#[derive(Clone, Debug)]
pub struct Operations<P: Protocol> {
    /// The names of the operations.
    pub names: &'static [&'static str],
    /// The number of keys.
    pub keys: u32,
    /// Turns an operation into an input.
    pub request: OperationRequest<P>,
}

/// How many nodes a simulation keeps available at all times: up, not paused, and connected to each
/// other in both directions. Random message loss and slowness are still possible.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum MinAvailable {
    /// Any number of nodes may be unavailable.
    #[default]
    Nothing,
    /// More than half of the nodes stay available.
    Majority,
    /// This many nodes stay available, or all in a smaller cluster.
    AtLeast(u8),
}

impl MinAvailable {
    /// Returns the number of available nodes in a cluster of `nodes`.
    pub(crate) fn of(self, nodes: u8) -> u8 {
        match self {
            MinAvailable::Nothing => 0,
            MinAvailable::Majority => nodes / 2 + 1,
            MinAvailable::AtLeast(min) => min.min(nodes),
        }
    }
}

/// The kinds of fault that a simulated run may inject; see [`SimulationConfig::fault_kinds`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FaultKinds {
    /// Messages are lost.
    pub loss: bool,
    /// Messages are duplicated.
    pub duplication: bool,
    /// The network is partitioned: an isolated node, two halves, a bridge, or a one-way cut.
    pub partitions: bool,
    /// Nodes pause, and then resume with stale state.
    pub pauses: bool,
    /// Nodes crash, and restart with their durable state.
    pub crashes: bool,
    /// Nodes crash, and restart with an empty disk.
    pub wipes: bool,
    /// Clocks are offset, drift and jump, within the skew that the scenario allows.
    pub clocks: bool,
    /// Partitions follow patterns: minorities, rings of majorities, flapping links.
    pub patterns: bool,
    /// Nodes and links are slow for a while.
    pub slow: bool,
    /// Nodes crash in waves: all at once, one after another, or repeatedly.
    pub waves: bool,
    /// Clocks stall, and are then corrected in one step or gradually.
    pub corrections: bool,
    /// Messages travel through a random [`Network`](crate::simulate::Network).
    pub networks: bool,
    /// Nodes lose power, so unsynced writes to a [`Disk`](crate::Disk) may be lost.
    pub power: bool,
}

impl FaultKinds {
    /// The basic kinds: loss, duplication, partitions, pauses, crashes and clocks.
    ///
    /// This excludes `wipes`, which few protocols survive, and the kinds from `patterns` on. Enable
    /// those explicitly or with a [`Preset`](crate::simulate::Preset).
    pub const ALL: FaultKinds = FaultKinds {
        loss: true,
        duplication: true,
        partitions: true,
        pauses: true,
        crashes: true,
        wipes: false,
        clocks: true,
        ..FaultKinds::NONE
    };

    /// No faults at all.
    pub const NONE: FaultKinds = FaultKinds {
        loss: false,
        duplication: false,
        partitions: false,
        pauses: false,
        crashes: false,
        wipes: false,
        clocks: false,
        patterns: false,
        slow: false,
        waves: false,
        corrections: false,
        networks: false,
        power: false,
    };

    /// Lists the kinds for a report: `pauses, crashes`, or `no faults`.
    pub(crate) fn describe(self) -> String {
        // No `..`, so that a new field is a compile error here. A network is not a fault.
        let FaultKinds {
            loss,
            duplication,
            partitions,
            pauses,
            crashes,
            wipes,
            clocks,
            patterns,
            slow,
            waves,
            corrections,
            networks: _,
            power,
        } = self;
        let kinds = [
            (loss, "lost messages"),
            (duplication, "duplicated messages"),
            (partitions || patterns, "partitions"),
            (pauses, "pauses"),
            (slow, "slow nodes and links"),
            (crashes || waves, "crashes"),
            (wipes, "wiped disks"),
            (power, "power failures"),
            (clocks || corrections, "clock skew"),
        ];
        let names: Vec<&str> = kinds.iter().filter(|(on, _)| *on).map(|(_, name)| *name).collect();
        if names.is_empty() { "no faults".to_string() } else { names.join(", ") }
    }
}

/// # Simulated faults
impl<P: Protocol> Scenario<P> {
    /// Returns the kinds of fault that simulated runs may inject: those given to
    /// [`SimulationConfig::fault_kinds`], or else those that the scenario allows.
    ///
    /// - Pauses, slowness and clock skew are always allowed. They change only the order of events,
    ///   and exploration tries every order.
    /// - Loss, partitions, duplication and wiped disks are allowed if the [fault
    ///   budget](Scenario::faults) or [`Links::Set`] allows them.
    /// - Crashes are allowed if the budget has crashes. Up to `crashes − restarts` nodes stay down,
    ///   and no other crash occurs if it has no restarts. At most `wipes` disks are lost. One node of
    ///   [`may_stay_down`](Scenario::may_stay_down) may crash and stay down in addition.
    /// - On [connections](Scenario::with_connections), a loss may cause a reset, and is allowed if their
    ///   budget has one. Partitions are always allowed, and nothing is ever duplicated.
    ///
    /// Invariants, goals and refinements have no effect on the result.
    pub fn simulated_faults(&self) -> FaultKinds {
        if let Some(kinds) = self.simulation.kinds {
            let duplication = kinds.duplication && !self.has_connections();
            return FaultKinds { duplication, ..kinds };
        }
        let Faults { crashes, restarts, wipes, drops, duplicates } = self.faults;
        let any = self.links == Links::Set;
        let (drops, duplicates) = (drops > 0 || any, duplicates > 0 || any);
        let loses = drops && !self.lost_only_when_down || self.allows_resets();
        let crashes = crashes > 0;
        FaultKinds {
            loss: loses,
            duplication: duplicates,
            partitions: loses || self.has_connections(),
            pauses: true,
            slow: true,
            crashes: self.max_crashes() > 0,
            power: crashes && restarts > 0,
            wipes: crashes && wipes > 0,
            clocks: !self.clocks.of.is_empty(),
            ..FaultKinds::NONE
        }
    }

    /// Whether a simulated message is lost if its receiver is down. Otherwise it waits for the
    /// restart.
    pub(crate) fn allows_loss(&self) -> bool {
        let FaultKinds { loss, partitions, patterns, .. } = self.simulated_faults();
        let loses =
            self.faults.drops > 0 || self.links == Links::Set || loss || partitions || patterns;
        loses && !self.has_connections()
    }

    /// Returns how many nodes may crash in a simulated run besides a named one, if none restarts.
    pub(crate) fn permanent_crashes(&self) -> Option<u16> {
        (!self.has_explicit_kinds() && self.faults.restarts == 0).then_some(self.faults.crashes)
    }

    /// Whether the kinds of fault were set explicitly.
    pub(crate) fn has_explicit_kinds(&self) -> bool {
        self.simulation.kinds.is_some()
    }

    /// Returns the requests that a simulated client may send as its request `number`.
    pub(crate) fn requests(&self, client: ClientId, number: u32) -> Vec<(To, P::Input)> {
        let mut requests = Vec::new();
        if let Some(Operations { names, keys, request }) = self.simulation.operations {
            for key in 0..keys {
                for operation in names {
                    let sampled = SampledOperation { client, number, operation, key };
                    requests.extend(request(&self.protocol, &sampled));
                }
            }
        } else if let Some(request) = self.simulation.request {
            requests.extend(request(&self.protocol, client, number));
        }
        requests
    }

    /// Whether the scenario has a progress goal without a deadline. Programs always have one.
    pub(crate) fn waits_for_slow_runs(&self) -> bool {
        let config = &self.simulation;
        config.progress.as_ref().is_some_and(|goal| goal.deadline.is_none() && goal.audit.is_none())
            && !config.has_given_length()
            && !self.runtime_kind().is_programs()
    }

    /// Returns the function that matches events to requests, if simulated clients wait for answers.
    /// A type-erased scenario has none, and [`awaits_answers`](Self::awaits_answers) instead.
    pub(crate) fn answered(&self) -> Option<Answered<P>> {
        self.protocol.awaited_answers().or(self.simulation.answered)
    }

    /// Whether simulated clients repeat their scripts.
    pub(crate) fn repeats(&self) -> bool {
        let config = &self.simulation;
        let needs_requests = config.progress.is_some() || self.runtime_kind().is_programs();
        !self.generates_all_requests()
            && config.repeats.unwrap_or(needs_requests && !self.waits_without_retries())
    }
}
