//! Scenarios: the description of a system to check.
//!
//! - `constructors`: the defaults; `builder`: the builder methods.
//! - `variant`: the rules that an engine changes in its copies.
//! - `validate`: rejects inconsistent settings.
//! - `rules`: timer bounds, clocks and state constraints; `guards`: when an input may be sent.
//! - `outline`: what happens in the runs that a search prefers.
//! - `budget`: how many faults and timeouts exploration allows.
//! - `bounds`: the bounds and assumptions, as reports state them.
//! - `invariant`, `goal`: what must hold and be reached.
//! - `closures`: their constructors for closures that capture values; `capturing`: detects those.
//! - `monitor`: the state of history invariants; `incremental`: faster checks for simulation.
//! - `tracker`: invariants of the history and the nodes together.
//! - `refinement`: mappings to a specification.
//! - `recovery`: the assumptions after faults stop; `responses`: the obligations to meet then.
//! - `acceptance`: the property that a scripted input is accepted again then.
//! - `simulation`: the fault and workload settings of a simulation; `clients`: what its clients send next.
//! - `sampled_inputs`: which inputs of a strategy a run and a search get.
//! - `byzantine`, `connections`: the wrappers of a protocol; `wrapped`: what they share;
//!   `lifted`: converts rules for them, and for type erasure; `parts`: what each such conversion replaces.
//! - `cuts`: the links that stay cut after faults stop; `lasting`: the nodes that stay down, and the
//!   disks that are lost; `node_bits`: a set of nodes.
//! - `convergence`: the settings of `converges`.
//! - `failure`: a violation, with its cause and the faults and settings that it depends on.
//! - `verdict`: the result of a check; `rows`: what it claims of each property; `missed`: what never
//!   occurred; `facts`: the notes that qualify it; `unreplayable`: a failure that has no counterexample.
//! - `document`: a ready-made check for CRDTs; `rebuilding`: finds a
//!   view of a CRDT that differs only sometimes.
//! - `states`: the builder methods for transition systems; `temporal`: their liveness properties;
//!   `step_monitor`: the properties of their steps.
//! - `audit`: goals that only a whole simulated run can decide.
//! - `text`: interns names and descriptions.

// Rustdoc lists methods in the order of their modules.
mod constructors;

mod builder;
pub(crate) mod invariant;

pub(crate) mod acceptance;
pub(crate) mod audit;
pub(crate) mod bounds;
pub(crate) mod budget;
pub(crate) mod byzantine;
pub(crate) mod capturing;
pub(crate) mod clients;
pub(crate) mod connections;
pub(crate) mod convergence;
pub(crate) mod cuts;
pub(crate) mod document;
pub(crate) mod facts;
pub(crate) mod failure;
#[cfg(feature = "stateright")]
mod from_stateright;
mod goal;
mod guards;
pub(crate) mod incremental;
pub(crate) mod lasting;
pub(crate) mod lifted;
pub(crate) mod missed;
mod monitor;
mod node_bits;
pub(crate) mod outline;
mod parts;
pub(crate) mod rebuilding;
pub(crate) mod recovery;
pub(crate) mod refinement;
pub(crate) mod responses;
pub(crate) mod rows;
pub(crate) mod rules;
pub(crate) mod sampled_inputs;
pub(crate) mod simulation;
pub(crate) mod states;
mod step_monitor;
pub(crate) mod summary;
pub(crate) mod temporal;
pub(crate) mod text;
pub(crate) mod tracker;
pub(crate) mod undecided;
pub(crate) mod unreplayable;
mod validate;
mod variant;
pub(crate) mod verdict;
mod wrapped;

mod closures;

pub(crate) use crate::util::function_id::FunctionId;
pub(crate) use budget::{Bound, BudgetUsage, Faults, TimerBound};
pub(crate) use clients::EventUse;
pub(crate) use convergence::ConvergenceRules;
pub(crate) use failure::{CheckResult, Reason, Violation};
pub(crate) use guards::InputGuard;
pub(crate) use incremental::CheckFactory;
pub(crate) use invariant::{
    DETERMINISTIC, Invariant, InvariantKind, MonitorState, NO_PANIC, NodesFn, Scope,
};
pub(crate) use lasting::{DownLimit, RestartCase};
pub(crate) use node_bits::NodeBits;
pub(crate) use parts::TypedParts;
pub(crate) use recovery::RecoveryRules;
pub(crate) use refinement::{AbstractState, RefinementKind};
pub(crate) use simulation::{FaultKinds, Operations, SampledOperation, SimulationConfig};
pub(crate) use temporal::{ClaimKind, Claims};
pub(crate) use variant::{OrderUse, StepRules, Variant};

use std::collections::BTreeMap;

use crate::protocol::{Act, ClientId, Links, NodeId, Outbox, Protocol, Step};
use crate::scenario::invariant::Goal;
use crate::util::lists::distinct;
use crate::util::names::choose_among;
use crate::util::scan::{Id, with_names};

pub use outline::Waypoint;
pub(crate) use rules::{ClientScript, ConstraintPredicate, StateConstraint, TimingAssumption};
pub use rules::{Clocks, TimerRule, Timers, To};
pub use validate::InvalidScenario;

/// A system to check: a protocol, a cluster, a workload, the allowed faults, invariants, goals and
/// bounds.
///
/// Create one with [`new`](Scenario::new), or with [`of`](Scenario::of) for a transition system,
/// and configure it with the builder methods. Then call [`check`](Scenario::check).
/// The [crate documentation](crate) has an example.
///
/// Constraints, input guards and timer bounds are closures. Invariants, goals and mappings can
/// [capture variables](Invariant#capturing-variables) too.
#[doc(alias("CheckerBuilder", "ActorModel"))]
#[derive(Clone, Debug)]
pub struct Scenario<P: Protocol> {
    /// The name of the model that the scenario belongs to. Defaults to the scenario's name.
    pub model: String,
    /// The name of the scenario within its model.
    pub name: String,
    /// The name of the deliberate bug that is enabled in the protocol, if any.
    pub bug: Option<String>,
    /// The parameters that the scenario was built from, named as on the command line. They are
    /// printed with the verdict and saved in counterexamples.
    pub parameters: BTreeMap<String, u64>,
    /// The protocol. All nodes share this configuration.
    pub protocol: P,
    /// The number of nodes.
    pub nodes: usize,
    /// The smallest cluster that the shrinker may try.
    pub(crate) min_nodes: usize,
    /// The names of the nodes in traces and diagrams. Unnamed nodes are `n0`, `n1`, …
    pub names: Vec<&'static str>,
    /// The delivery guarantees of the network.
    pub links: Links,
    /// Whether `scripts` has inputs of the protocol's strategy, which only a search sends.
    pub(crate) has_sampled_scripts: bool,
    /// Bounds on timeouts in exploration. A timer without a rule fires any number of times.
    pub timers: Vec<TimerRule<P>>,
    /// Timing assumptions; see [`Scenario::timers_wait_for`].
    pub(crate) timing_assumptions: Vec<TimingAssumption<P>>,
    /// The client scripts. Each client sends its inputs in order, concurrently with the others.
    pub(crate) scripts: Vec<ClientScript<P>>,
    /// The input guards; see [`Scenario::input_guard`].
    pub(crate) input_guards: Vec<InputGuard<P>>,
    /// The fault budget of exploration. It also sets the default kinds of fault in simulation.
    pub faults: Faults,
    /// The nodes of [`Scenario::may_stay_down`], if that was called.
    pub(crate) may_stay_down: Option<NodeBits>,
    /// The nodes that may crash; all of them if `None`.
    pub may_crash: Option<Vec<NodeId>>,
    /// Whether the network is assumed to lose only messages to nodes that are down.
    pub lost_only_when_down: bool,
    /// Which nodes have a clock, and how the clocks behave.
    pub clocks: Clocks,
    /// The properties that must hold.
    pub invariants: Vec<Invariant<P>>,
    /// The conditions that must be reached for a pass to count.
    pub goals: Vec<Goal<P>>,
    /// The maximum depth of exploration; unlimited if `None`.
    pub depth: Option<u32>,
    /// The declared [state constraints](Scenario::constraint), which the variant may ignore.
    pub(crate) constraints: Vec<StateConstraint<P>>,
    /// A description and a list of steps. Exploration starts after these steps.
    pub prefix: Option<(&'static str, Vec<Step<P>>)>,
    /// The items of the [outline](Scenario::outline), in order.
    pub waypoints: Vec<Waypoint<P>>,
    /// The fault and workload settings of simulation.
    pub(crate) simulation: SimulationConfig<P>,
    /// Set if the protocol's type is erased.
    pub(crate) typed_events: Option<EventUse>,
    pub(crate) variant: Variant,
}

/// # Inspecting a scenario
impl<P: Protocol> Scenario<P> {
    /// Returns the ids of all nodes, in order.
    pub fn node_ids(&self) -> impl Iterator<Item = NodeId> + use<P> {
        (0..self.nodes).map(NodeId::at)
    }

    /// Returns the name of `node` in traces. A [Byzantine](Scenario::with_byzantine) node is marked:
    /// `n0 (liar)`.
    pub fn node_name(&self, node: NodeId) -> String {
        let name = self.names.get(node.index());
        let name = name.map_or_else(|| node.to_string(), |name| (*name).to_string());
        if self.is_byzantine_node(node) { name + " (liar)" } else { name }
    }

    /// Replaces the node ids in `text` with their names, which invariants do not know.
    pub(crate) fn with_node_names(&self, text: &str) -> String {
        with_names(text, &|id| match id {
            Id::Node(node) => Some(self.node_name(NodeId::at(node))),
            Id::Client(_) => self.client_name(id),
        })
    }

    /// Replaces the client ids in `text` with their [names](Protocol::client_name).
    pub(crate) fn with_client_names(&self, text: String) -> String {
        with_names(&text, &|id| self.client_name(id))
    }

    fn client_name(&self, id: Id) -> Option<String> {
        let Id::Client(client) = id else { return None };
        self.protocol.client_name(ClientId(client)).map(str::to_string)
    }

    /// Looks up nodes by name.
    ///
    /// # Errors
    /// If a name is unknown, or if exactly one node is named.
    pub(crate) fn nodes_named(&self, names: &[String]) -> Result<Vec<NodeId>, String> {
        let has_name =
            |node: &NodeId, name: &String| [node.to_string(), self.node_name(*node)].contains(name);
        let is_unknown = |name: &&String| !self.node_ids().any(|node| has_name(&node, name));
        if let Some(name) = names.iter().find(is_unknown) {
            let all: Vec<String> = self.node_ids().map(|node| self.node_name(node)).collect();
            return Err(format!("there is no node `{name}`; the nodes are {}", all.join(", ")));
        }

        let nodes = self.node_ids().filter(|node| names.iter().any(|name| has_name(node, name)));
        let nodes: Vec<NodeId> = nodes.collect();
        match nodes[..] {
            [only] => Err(format!("only {only} is named: name two or more nodes")),
            _ => Ok(nodes),
        }
    }

    /// Returns the settings of simulation.
    pub fn simulation_config(&self) -> &SimulationConfig<P> {
        &self.simulation
    }

    /// Returns the settings of simulation, to change one of them.
    pub fn simulation_config_mut(&mut self) -> &mut SimulationConfig<P> {
        &mut self.simulation
    }

    /// Returns the invariant called `name`.
    pub fn find_invariant(&self, name: &str) -> Option<&Invariant<P>> {
        self.invariants.iter().find(|invariant| invariant.name == name)
    }

    /// Returns the names of all properties that can be violated: the invariants, the progress goal
    /// of simulation, [`NO_PANIC`] and [`DETERMINISTIC`].
    #[doc(alias = "properties")]
    pub fn property_names(&self) -> Vec<&'static str> {
        let own = self.invariants.iter().map(|invariant| invariant.name);
        let progress = self.simulation.progress.iter().map(|goal| goal.name);
        own.chain(progress).chain([NO_PANIC, DETERMINISTIC]).collect()
    }

    /// Checks that the scenario has a [property](Scenario::property_names) called `name`.
    ///
    /// # Errors
    /// An error message that lists the known names.
    pub(crate) fn require_property(&self, name: &str) -> Result<(), String> {
        let names = self.property_names();
        if names.contains(&name) {
            return Ok(());
        }
        let label = if self.model == self.name {
            self.name.clone()
        } else {
            format!("{} {}", self.model, self.name)
        };
        Err(format!("`{label}` has no invariant `{name}`; {}", choose_among(&names, name)))
    }

    /// Returns the description of the [property](Scenario::property_names) called `name`.
    pub fn description_of(&self, name: &str) -> Option<&'static str> {
        match name {
            NO_PANIC => Some("No handler and no goal panics."),
            DETERMINISTIC => {
                Some("A handler is a function of its node's state and what reaches it.")
            }
            name => {
                let own = self.find_invariant(name).map(|invariant| invariant.sentence);
                own.or_else(|| self.progress_named(name).map(|goal| goal.sentence))
            }
        }
    }

    /// Returns the progress goal if it is called `name`.
    pub(crate) fn progress_named(&self, name: &str) -> Option<&Goal<P>> {
        self.simulation.progress.as_ref().filter(|goal| goal.name == name)
    }

    /// Whether the scenario has an invariant of this kind.
    pub(crate) fn has_invariant(&self, kind: InvariantKind) -> bool {
        self.invariants.iter().any(|invariant| invariant.kind() == kind)
    }

    /// Returns the names of the history invariants, in the order of their monitors.
    pub(crate) fn history_names(&self) -> impl Iterator<Item = &'static str> {
        self.invariants
            .iter()
            .filter(|invariant| invariant.has_monitor())
            .map(|invariant| invariant.name)
    }

    /// Returns the index of the named invariant's monitor, if it has one.
    pub(crate) fn monitor_index(&self, invariant: &str) -> Option<usize> {
        self.history_names().position(|name| name == invariant)
    }

    /// Whether anything reads the messages in flight: an invariant, an input guard, a timing
    /// assumption, the state constraint, or a recovery check on set links that cannot lose them
    /// all.
    pub(crate) fn reads_messages(&self) -> bool {
        self.invariants.iter().any(Invariant::reads_messages)
            || self.guard_reads_messages()
            || !self.timing_assumptions.is_empty()
            || self.has_global_constraint()
            || (self.links == Links::Set
                && !self.allows_implicit_loss()
                && self.has_invariant(InvariantKind::Recovers))
    }

    /// Whether an invariant that is checked in each state depends on the messages in flight.
    pub(crate) fn checks_messages(&self) -> bool {
        self.has_invariant(InvariantKind::World) || self.quiescent_invariant().is_some()
    }

    /// Returns the name of the first invariant that is checked only in quiescent states.
    pub(crate) fn quiescent_invariant(&self) -> Option<&'static str> {
        let waits = |invariant: &&Invariant<P>| {
            invariant.kind() == InvariantKind::Quiescent
                || invariant.convergence_rules().is_some_and(|rules| !rules.loses_all(self))
        };
        self.invariants.iter().find(waits).map(|invariant| invariant.name)
    }

    /// Whether the scenario allows a message to stay undelivered forever while others are
    /// delivered, which is equivalent to losing it.
    pub(crate) fn allows_implicit_loss(&self) -> bool {
        self.links != Links::Fifo && self.timing_assumptions.is_empty() && !self.lost_only_when_down
    }

    /// Whether all messages in flight may be lost at the moment when faults stop.
    pub(crate) fn may_lose_all(&self, despite_loss: bool) -> bool {
        self.allows_implicit_loss() && (despite_loss || self.links == Links::Set)
    }

    /// Whether a message may then be lost because it reaches its node before the node restarts.
    pub(crate) fn may_lose_while_down(&self, despite_loss: bool) -> bool {
        despite_loss || self.links == Links::Set || self.faults.drops > 0
    }

    /// Returns the scenario reduced to its first `nodes` nodes, without references to the others.
    pub(crate) fn with_nodes(&self, nodes: usize) -> Scenario<P> {
        let mut smaller = self.clone();
        if nodes == self.nodes {
            return smaller;
        }

        let exists = |node: &NodeId| node.index() < nodes;
        smaller.nodes = nodes;
        smaller.names.truncate(nodes);
        smaller.clocks.of.retain(exists);
        if let Some(may_crash) = &mut smaller.may_crash {
            may_crash.retain(exists);
        }
        smaller.may_stay_down = self.may_stay_down.map(|it| it.iter().filter(exists).collect());
        for script in &mut smaller.scripts {
            script.inputs.retain(|(to, _)| match to {
                To::Node(node) => exists(node),
                To::Any => true,
            });
        }
        if let Some(parameter) = smaller.parameters.get_mut("nodes") {
            *parameter = nodes as u64;
        }
        smaller
    }

    /// Removes invariants, without changing the timer delays that other predicates see.
    pub(crate) fn retain_invariants(&mut self, keep: impl FnMut(&Invariant<P>) -> bool) {
        self.variant.keeps_timer_delays = self.outbox().keeps_delays;
        self.invariants.retain(keep);
    }

    /// Whether all requests are generated, so that a search sends none.
    pub(crate) fn lacks_scripts(&self) -> bool {
        self.simulation.generates_requests() && self.scripts.is_empty()
    }

    /// Returns an empty outbox for exploration. It discards timer delays unless a check needs them,
    /// so that states which differ only in delays are merged.
    pub(crate) fn outbox(&self) -> Outbox<P> {
        let mut out = Outbox::new(self.nodes);
        out.keeps_delays =
            self.variant.keeps_timer_delays || self.invariants.iter().any(Invariant::is_liveness);
        out.tracks_order = self.tracks_order();
        out.choices.forgets_machines = self.variant.forgets_machines;
        self.constrain(&mut out);
        out
    }

    /// Whether `node` may crash. A Byzantine node need not, because it can stay silent.
    pub(crate) fn can_crash(&self, node: NodeId) -> bool {
        self.may_crash.as_ref().is_none_or(|nodes| nodes.contains(&node))
            && !self.is_byzantine_node(node)
    }

    /// Lets these nodes crash and restart with their disks, and no others that the prefix does not crash.
    pub(crate) fn crash_only(&mut self, nodes: impl IntoIterator<Item = NodeId>) {
        let prefix = self.prefix.as_ref().map_or(&[][..], |(_, steps)| steps);
        let in_prefix = |act: Act<P>| prefix.iter().filter(move |step| step.act == act);
        let count = |act| u16::try_from(in_prefix(act).count()).unwrap_or(u16::MAX);

        let crashed = in_prefix(Act::Crash).map(|step| step.node);
        self.may_crash = Some(distinct(nodes.into_iter().chain(crashed)));
        let needed = count(Act::Crash).saturating_add(1);
        self.faults.crashes = self.faults.crashes.max(needed);
        self.faults.restarts = self.faults.restarts.max(needed);
        self.faults.wipes = count(Act::Wiped);
        self.restart_every_node();
        if let Some(kinds) = &mut self.simulation.kinds {
            (kinds.crashes, kinds.wipes) = (true, false);
        }
    }

    /// Returns the initial reading of the clock of `node`, if it has one.
    pub(crate) fn initial_clock(&self, node: NodeId) -> Option<u64> {
        self.clocks.of.contains(&node).then_some(0)
    }

    /// Returns the next input of `client` after it has sent `sent` inputs.
    pub(crate) fn next_input(&self, client: ClientId, sent: u16) -> Option<&(To, P::Input)> {
        self.scripts.get(usize::from(client.0))?.inputs.get(usize::from(sent))
    }

    /// Checks that the settings are consistent.
    ///
    /// # Errors
    /// The error names the first problem, and says how to fix it.
    pub fn validate(&self) -> Result<(), InvalidScenario> {
        self.check_settings()?;
        self.check_wipes()
    }

    /// Checks what every copy that an engine makes, and the scenario of a stored file, must satisfy too.
    pub(crate) fn check_settings(&self) -> Result<(), InvalidScenario> {
        let checks = [
            Self::check_no_byzantine_inputs,
            Self::check_connections,
            Self::check_cuts,
            Self::check_node_ids,
            Self::check_client_count,
            Self::check_clocks,
            Self::check_stability,
            Self::check_initial_states,
            Self::check_set_links,
            Self::check_recovery_phase,
            Self::check_unique_names,
        ];
        checks.iter().try_for_each(|check| check(self)).map_err(InvalidScenario)
    }
}
