//! The bounds and assumptions of a scenario, as reports state them.

use std::fmt;

use crate::protocol::{Links, NodeId, Protocol, Span};
use crate::scenario::{Bound, Clocks, Faults, Scenario, TimerBound, TimerRule};
use crate::util::columns::folded;
use crate::util::shape::simplified_debug;
use crate::util::words::{pluralize, to_strings};

/// The most characters of an input in a list.
const INPUT_WIDTH: usize = 60;

const CONNECTIONS: &str =
    "connections that have keep-alives and never overlap (plain TCP needs `with_tcp`)";
const TCP: &str = "TCP connections, of which one old one for each peer may be read late";

/// A bound or an assumption to which a verdict is limited.
///
/// `{}` gives the short form of JSON reports and saved files, and `{:#}` that of the command line.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
#[allow(missing_docs, reason = "each variant describes its fields")]
pub enum Assumption {
    /// The system has no nodes, links or clients.
    TransitionSystem,
    /// The cluster. If it is `simulated`, duplication is reported with the faults instead.
    Cluster { nodes: usize, links: Links, simulated: bool },
    /// The number of client scripts, and their total length.
    Inputs { clients: usize, inputs: usize },
    /// The maximum number of clients that generate requests in a simulation.
    Clients(usize),
    /// The longest time that a message takes in a simulation.
    MaxLatency(Span),
    /// What a Byzantine node may send.
    Byzantine(String),
    /// What the protocol or a timing assumption takes for granted.
    Declared(String),
    /// The bound on the timers called `name`, and the names of the nodes if they take `turns`.
    Timer { name: String, bound: TimerBound, turns: Vec<String> },
    /// The fault budget. Set `links` lose and duplicate messages without one.
    Faults { budget: Faults, links: Links },
    /// Messages are lost only at nodes that are down.
    LostOnlyWhenDown,
    /// Only the nodes with these names may crash.
    MayCrash(Vec<String>),
    /// The nodes with a clock, its last tick, and the greatest difference between two clocks.
    Clocks { nodes: Vec<String>, ticks: u64, skew: u64 },
    /// The limit on one quantity, such as `depth` or `crashes`.
    AtMost { quantity: &'static str, max: u64 },
    /// The description of the state constraint.
    Constraint(String),
    /// The search starts after scripted steps.
    Prefix { description: String, steps: usize },
    /// The description of a waypoint.
    Waypoint(String),
    /// A bound that a protocol or a model gives only as text.
    Other(String),
    /// A cluster with [connections](Scenario::with_connections). It replaces `Cluster`.
    #[non_exhaustive]
    Connections { nodes: usize },
    /// The budget of connection resets.
    Resets(u16),
    /// The most links that stay cut when this invariant is checked.
    #[non_exhaustive]
    Cuts { invariant: &'static str, links: u8 },
    /// A cluster with [TCP connections](Scenario::with_tcp). It replaces `Cluster`.
    #[non_exhaustive]
    Tcp { nodes: usize },
    /// The inputs that a search has taken from the protocol's strategy. It replaces `Inputs`.
    #[non_exhaustive]
    SampledInputs { inputs: Vec<String> },
    /// Each simulated run samples its inputs from the protocol's strategy.
    #[non_exhaustive]
    RandomInputs { clients: u8 },
    /// Any one of the nodes with these names [may stay down](Scenario::may_stay_down), in addition to
    /// the fault budget.
    MayStayDown(Vec<String>),
}

impl Assumption {
    /// Returns the long description of the links alone, if this is the cluster.
    pub fn describe_links(&self) -> Option<&'static str> {
        let (links, simulated) = match *self {
            Assumption::Cluster { links, simulated, .. } => (links, simulated),
            Assumption::Connections { .. } => return Some(CONNECTIONS),
            Assumption::Tcp { .. } => return Some(TCP),
            _ => return None,
        };
        Some(match links {
            Links::Unordered if simulated => "unordered links: any order, any delay",
            Links::Unordered | Links::Fifo | Links::Set => links.in_words(),
        })
    }
}

impl fmt::Display for Assumption {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let long = f.alternate();
        match self {
            Self::TransitionSystem => f.write_str("a transition system"),
            Self::Cluster { nodes, .. } => {
                write!(
                    f,
                    "{}; {}",
                    pluralize(*nodes, "node"),
                    self.describe_links().unwrap_or_default()
                )
            }
            Self::Connections { nodes } => {
                write!(f, "{}; {CONNECTIONS}", pluralize(*nodes, "node"))
            }
            Self::Tcp { nodes } => write!(f, "{}; {TCP}", pluralize(*nodes, "node")),
            Self::Resets(0) => f.write_str("no resets"),
            Self::Resets(Faults::ANY) => f.write_str("any number of resets"),
            Self::Resets(resets) => f.write_str(&pluralize(*resets, "reset")),
            Self::Cuts { invariant, links } => write!(
                f,
                "`{invariant}` with up to {} cut forever, if a majority stays connected",
                pluralize(*links, "link")
            ),
            Self::Inputs { inputs: 0, .. } => f.write_str("no inputs"),
            Self::Inputs { clients, inputs } => {
                let clients = pluralize(*clients, "client");
                write!(f, "{clients} with {} in all", pluralize(*inputs, "input"))
            }
            Self::SampledInputs { inputs } => {
                write!(
                    f,
                    "the search takes only these inputs from the strategy: {}",
                    inputs.join(", ")
                )
            }
            Self::RandomInputs { clients } => {
                write!(f, "up to {} with random inputs", pluralize(*clients, "client"))
            }
            Self::Clients(max) => write!(f, "up to {}", pluralize(*max, "client")),
            Self::MaxLatency(max) => write!(f, "network latency ≤ {max}"),
            Self::Byzantine(text) | Self::Constraint(text) | Self::Other(text) => f.write_str(text),
            Self::Declared(text) => write!(f, "assuming {text}"),
            Self::Timer { name, bound, turns } => {
                // A name such as `repeats` does not say that it stands for timers.
                if long && !name.contains("time") {
                    write!(f, "`{name}` timers ")?;
                } else {
                    write!(f, "{name} ")?;
                }
                match (bound, &turns[..]) {
                    (TimerBound::Times(0), _) if long => f.write_str("are turned off"),
                    (TimerBound::Times(0), _) => f.write_str("never fire"),
                    (_, [node]) if long => write!(f, "fire only once, at {node}"),
                    (_, [_, ..]) if long => write!(f, "fire only at {}", turns.join(", then at ")),
                    _ => write!(f, "fire {bound}"),
                }
            }
            Self::Faults { budget: Faults::NONE, links: Links::Set } if long => {
                f.write_str("no crashes")
            }
            Self::Faults { budget, .. } => write!(f, "{budget}"),
            Self::LostOnlyWhenDown => {
                f.write_str("assuming messages are lost only at nodes that are down")
            }
            Self::MayCrash(nodes) if nodes.is_empty() => f.write_str("no node may crash"),
            Self::MayCrash(nodes) => write!(f, "only {} may crash", nodes.join(", ")),
            Self::MayStayDown(nodes) => {
                let one_of = if nodes.len() > 1 { "one of " } else { "" };
                write!(f, "{one_of}{} may also crash and stay down", nodes.join(", "))
            }
            Self::Clocks { ticks: 0, .. } if long => f.write_str("clocks do not advance"),
            Self::Clocks { nodes, ticks, skew } if long => write!(
                f,
                "the clocks of {} advance by up to {}, and are assumed to differ by at most {skew}",
                nodes.join(", "),
                pluralize(*ticks, "tick")
            ),
            Self::Clocks { nodes, ticks, skew } => write!(
                f,
                "clocks at {}, up to {}, assumed at most {skew} apart",
                nodes.join(", "),
                pluralize(*ticks, "tick")
            ),
            Self::AtMost { quantity, max } => write!(f, "{quantity} ≤ {max}"),
            Self::Prefix { description, steps } if long => {
                write!(f, "starts after {}: {description}", pluralize(*steps, "scripted step"))
            }
            Self::Prefix { description, steps } => {
                write!(f, "after {}: {description}", pluralize(*steps, "step"))
            }
            Self::Waypoint(description) => write!(f, "by way of: {description}"),
        }
    }
}

impl<P: Protocol> TimerRule<P> {
    fn assumption(&self, name_of: &dyn Fn(NodeId) -> String) -> Assumption {
        let turns = match &self.firing {
            TimerBound::Turns(nodes) => nodes.iter().copied().map(name_of).collect(),
            TimerBound::Any | TimerBound::Times(_) => Vec::new(),
        };
        Assumption::Timer { name: self.name.clone(), bound: self.firing.clone(), turns }
    }

    /// Describes the rule: `elections fire at most 2 times`.
    pub fn in_words(&self) -> String {
        self.assumption(&|node| node.to_string()).to_string()
    }
}

/// # Describing the bounds
impl<P: Protocol> Scenario<P> {
    /// Returns the bounds and assumptions of an exploration.
    pub fn exploration_bounds(&self) -> Vec<Assumption> {
        let is_system = self.protocol.as_transitions().is_some();
        let names = |nodes: &[NodeId]| nodes.iter().map(|&node| self.node_name(node)).collect();
        let links = self.links;
        let mut all = Vec::new();
        if is_system {
            all.push(Assumption::TransitionSystem);
        } else {
            let inputs = self.scripts.iter().map(|script| script.inputs.len()).sum();
            all.push(if self.has_tcp() {
                Assumption::Tcp { nodes: self.nodes }
            } else if self.has_connections() {
                Assumption::Connections { nodes: self.nodes }
            } else {
                Assumption::Cluster { nodes: self.nodes, links, simulated: false }
            });
            all.push(match self.scripts_from_strategy() {
                Some(scripts) => {
                    let inputs = scripts.iter().flat_map(|script| &script.inputs);
                    let describe = |(_, input): &_| folded(&simplified_debug(input), INPUT_WIDTH);
                    Assumption::SampledInputs { inputs: inputs.map(describe).collect() }
                }
                None => Assumption::Inputs { clients: self.scripts.len(), inputs },
            });
        }
        all.extend(self.describe_byzantine().into_iter().map(Assumption::Byzantine));
        let lines =
            |text: Option<String>| to_strings(&Vec::from_iter(text.unwrap_or_default().lines()));
        all.extend(lines(self.protocol.leaves_out()).into_iter().map(Assumption::Other));
        all.extend(lines(self.protocol.assumes()).into_iter().map(Assumption::Declared));
        all.extend((0..self.timers.len()).map(|rule| self.assumption(Bound::Timer(rule))));
        all.extend(
            self.timing_assumptions
                .iter()
                .map(|rule| Assumption::Declared(rule.description.to_string())),
        );
        // "No faults" would contradict a budget of resets.
        let has_budget = !is_system && (self.faults != Faults::NONE || !self.allows_resets());
        all.extend(has_budget.then(|| self.fault_bound()));
        all.extend(self.cut_bounds());
        all.extend(self.lost_only_when_down.then_some(Assumption::LostOnlyWhenDown));
        all.extend(self.may_crash.as_deref().map(names).map(Assumption::MayCrash));
        let named = Vec::from_iter(self.named_down().iter().filter(|node| self.can_crash(*node)));
        all.extend((!named.is_empty()).then(|| Assumption::MayStayDown(names(&named))));
        if !self.clocks.of.is_empty() {
            let Clocks { of, until, apart, .. } = &self.clocks;
            all.push(Assumption::Clocks { nodes: names(of), ticks: *until, skew: *apart });
        }
        all.extend(self.depth.map(|_| self.assumption(Bound::Depth)));
        all.extend(self.has_constraint().then(|| self.assumption(Bound::Constraint)));
        if let Some((name, steps)) = &self.prefix {
            all.push(Assumption::Prefix { description: name.to_string(), steps: steps.len() });
        }
        all.extend(self.describe_waypoints().into_iter().map(Assumption::Waypoint));
        all
    }

    /// Returns the bounds and assumptions of a simulation. Budgets apply only to exploration.
    pub fn simulation_bounds(&self) -> Vec<Assumption> {
        let mut all = self.exploration_bounds();
        all.retain_mut(|assumption| match assumption {
            Assumption::Cluster { simulated, .. } => {
                *simulated = true;
                true
            }
            Assumption::TransitionSystem
            | Assumption::Connections { .. }
            | Assumption::Tcp { .. }
            | Assumption::Cuts { .. }
            | Assumption::MayStayDown(_)
            | Assumption::Byzantine(_)
            | Assumption::Declared(_)
            | Assumption::LostOnlyWhenDown
            | Assumption::Prefix { .. }
            | Assumption::Constraint(_) => true,
            _ => false,
        });
        let clients = Assumption::Clients(self.simulation.clients.into());
        all.extend(self.simulation.generates_requests().then_some(clients));
        all.extend(self.random_inputs().map(|it| Assumption::RandomInputs { clients: it.clients }));
        all.extend(self.protocol.runtime().max_latency().map(Assumption::MaxLatency));
        all
    }

    /// Returns the fault budget as a bound. "No faults" would contradict a budget of resets.
    pub(crate) fn fault_bound(&self) -> Assumption {
        if self.faults == Faults::NONE && self.allows_resets() {
            return self.assumption(Bound::Crashes);
        }
        Assumption::Faults { budget: self.faults, links: self.links }
    }

    /// Returns the value that `bound` has in this scenario.
    pub(crate) fn assumption(&self, bound: Bound) -> Assumption {
        let at_most = |quantity, max| Assumption::AtMost { quantity, max };
        match bound {
            Bound::Timer(rule) => match self.reset_budget(&self.timers[rule]) {
                Some(resets) => Assumption::Resets(resets),
                None => self.timers[rule].assumption(&|node| self.node_name(node)),
            },
            Bound::Crashes => at_most("crashes", self.faults.crashes.into()),
            Bound::Restarts => at_most("restarts", self.faults.restarts.into()),
            Bound::Wipes => at_most("wiped disks", self.faults.wipes.into()),
            Bound::Drops => at_most("drops", self.faults.drops.into()),
            Bound::Duplicates => at_most("duplicates", self.faults.duplicates.into()),
            Bound::Clocks => at_most("clocks", self.clocks.until),
            Bound::Constraint => Assumption::Constraint(self.describe_constraints()),
            Bound::Depth => at_most("depth", self.depth.unwrap_or(u32::MAX).into()),
        }
    }

    /// Describes `bound` for a report.
    pub fn bound_in_words(&self, bound: Bound) -> String {
        self.assumption(bound).to_string()
    }
}
