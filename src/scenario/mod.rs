//! A scenario: a system to check, as data and named functions.
//!
//! - `rules` are what it says of timers, inputs, clocks and bounds, and `budget` what may happen how
//!   often;
//! - `invariant` is what must hold and what must be reachable, and `incremental` quicker ways to see
//!   that it still does;
//! - `calm` is what is assumed once the faults are over;
//! - `liars` are nodes that say what they like;
//! - `replica` is what must hold of a replicated log, whoever wrote the protocol;
//! - `storm` is how the simulator runs it;
//! - `states` says the same of transition systems, which have states and no nodes.

pub(crate) mod budget;
pub(crate) mod calm;
pub(crate) mod document;
pub(crate) mod incremental;
pub(crate) mod invariant;
pub(crate) mod liars;
pub(crate) mod replica;
pub(crate) mod rules;
pub(crate) mod states;
pub(crate) mod storm;

use std::collections::BTreeMap;

use crate::names::choose_among;
use crate::protocol::cluster::{Flight, Nodes, World};
use crate::protocol::mail::Links;
use crate::protocol::node::Node;
use crate::protocol::step::Step;
use crate::protocol::time::Span;
use crate::protocol::{ClientId, NodeId, Outbox, Protocol};
use crate::scenario::budget::{Bound, Faults, Firing};
use crate::scenario::invariant::{DETERMINISTIC, Goal, Invariant, NO_PANIC};
use crate::scenario::storm::Storm;
use crate::words::many;

pub use rules::{
    Boundary, Clocks, Lane, Offered, Patience, TimerRule, Timers, To, Waypoint, Within,
};

/// A system to check: protocol, cluster, workload, faults allowed, invariants, goals, bounds.
///
/// It is data: values and named functions, no captured state, so that it can be printed with every
/// verdict, rebuilt from a saved counterexample and made smaller by the shrinker.
#[derive(Clone, Debug)]
pub struct Scenario<P: Protocol> {
    /// The model it belongs to; for a scenario of one's own, its name.
    pub model: String,
    /// Its name within the model.
    pub name: String,
    /// The deliberate mistake its protocol carries, if any.
    pub bug: Option<String>,
    /// The numbers it was built from, as on the command line. Printed with the verdict, saved.
    pub parameters: BTreeMap<String, u64>,
    /// The protocol: one configuration for all nodes.
    pub protocol: P,
    /// How many nodes the cluster has.
    pub nodes: usize,
    /// The fewest nodes that still make sense; the shrinker goes no lower.
    pub least_nodes: usize,
    /// Names for the nodes in diagrams; `n0`, `n1`, … where there are none.
    pub names: Vec<&'static str>,
    /// What the links promise.
    pub links: Links,
    /// Whether states of a search say how long timers run, though no invariant asks what settles or recovers
    /// ([`Scenario::tells_lengths_of_timers`]).
    #[doc(hidden)]
    pub lengths_told: bool,
    /// How often timers may fire in exploration. A timer without a rule fires any number of times.
    pub timers: Vec<TimerRule<P>>,
    /// Assumptions on timing: timers that never fire while certain messages are on their way.
    pub patience: Vec<Patience<P>>,
    /// The workload of exploration: each client asks its inputs in order, and all clients at once.
    pub lanes: Vec<Lane<P>>,
    /// Whether simulated runs ask it once, where their storm does not say: programs rely on that which
    /// were written when no run asked more.
    #[doc(hidden)]
    pub asked_once: bool,
    /// Whether an input is offered at a node, given all nodes (a perfect detector looks here) or the
    /// whole world; always if `None`.
    pub offered: Option<Offered<P>>,
    /// The budget of faults in exploration; which kinds it allows is also what simulated runs draw.
    pub faults: Faults,
    /// The nodes that may crash; all of them if `None`.
    pub may_crash: Option<Vec<NodeId>>,
    /// Whether messages are lost only at nodes that are down: an assumption on the network.
    pub lost_only_when_down: bool,
    /// Which nodes have a clock, and how clocks behave.
    pub clocks: Clocks,
    /// What must hold.
    pub invariants: Vec<Invariant<P>>,
    /// What must be reachable by exploration.
    pub goals: Vec<Goal<P>>,
    /// How deep exploration goes; to the end if `None`.
    pub depth: Option<u32>,
    /// Worlds past it are checked, but not followed or stored.
    pub boundary: Option<Boundary<P>>,
    /// Steps that happen first, and what they stand for. Exploration starts behind them.
    pub prefix: Option<(&'static str, Vec<Step<P>>)>,
    /// Worlds a deep search goes by, a shortest path to each in turn.
    pub waypoints: Vec<Waypoint<P>>,
    /// How the simulator runs it.
    pub storm: Storm<P>,
}

impl<P: Protocol> Scenario<P> {
    /// A scenario of that many nodes on unordered links, with no inputs, no faults, no invariants.
    ///
    /// # Panics
    /// When the cluster has no node, or more than 255.
    pub fn new(name: &str, protocol: P, nodes: usize) -> Scenario<P> {
        assert!((1..=255).contains(&nodes), "a cluster has 1 to 255 nodes, not {nodes}");
        Scenario {
            model: name.to_string(),
            name: name.to_string(),
            bug: None,
            parameters: BTreeMap::new(),
            protocol,
            nodes,
            least_nodes: nodes,
            names: Vec::new(),
            links: Links::Unordered,
            lengths_told: false,
            timers: Vec::new(),
            patience: Vec::new(),
            lanes: Vec::new(),
            asked_once: false,
            offered: None,
            faults: Faults::NONE,
            may_crash: None,
            lost_only_when_down: false,
            clocks: Clocks::none(),
            invariants: Vec::new(),
            goals: Vec::new(),
            depth: None,
            boundary: None,
            prefix: None,
            waypoints: Vec::new(),
            storm: Storm::default(),
        }
    }

    /// Sets what the links promise.
    pub fn links(mut self, links: Links) -> Self {
        self.links = links;
        self
    }

    /// Shows invariants, goals and boundaries how long timers run, in exploration, too: [`Node::timers`] says `ANY`
    /// there otherwise. States that differ in nothing else are then told apart.
    pub fn tells_lengths_of_timers(mut self) -> Self {
        self.lengths_told = true;
        self
    }

    /// Names the nodes for diagrams.
    pub fn names(mut self, names: &[&'static str]) -> Self {
        self.names = names.to_vec();
        self
    }

    /// Says that the protocol also makes sense with fewer nodes, so that a counterexample may be
    /// shrunk to as few as `least`.
    pub fn shrinks_to(mut self, least: usize) -> Self {
        self.least_nodes = least.clamp(1, self.nodes);
        self
    }

    /// Bounds how often certain timers fire in exploration.
    pub fn timer(mut self, name: &'static str, of: fn(&P::Timer) -> bool, firing: Firing) -> Self {
        self.timers.push(TimerRule { name: name.to_string(), of: self.but_no_lies(of), firing });
        self
    }

    /// Assumes that certain timers never fire while certain messages are on their way.
    pub fn timers_wait_for(
        mut self,
        sentence: &'static str,
        of: fn(&P::Timer) -> bool,
        awaits: fn(NodeId, &Flight<'_, P>) -> bool,
    ) -> Self {
        self.patience.push(Patience { sentence, of, awaits });
        self
    }

    /// Adds a client that asks these inputs in order, each to go to that node or to any. Exploration
    /// asks them once. Simulated runs begin anew behind the last, unless
    /// [`Storm::repeats`](crate::simulate::Storm::repeats) says otherwise.
    pub fn client(mut self, inputs: impl IntoIterator<Item = (To, P::Input)>) -> Self {
        // A loop, for the reason that `lists::each` gives.
        let mut lane = Lane { inputs: Vec::new() };
        for input in inputs {
            lane.inputs.push(input);
        }
        self.lanes.push(lane);
        self
    }

    /// Clients ask an input only where this function says so; it sees all nodes.
    pub fn inputs_if(mut self, offered: fn(&Nodes<P>, NodeId, &P::Input) -> bool) -> Self {
        self.offered = Some(Offered::Nodes(offered));
        self
    }

    /// Clients ask an input only where this function says so of the one node that the input is about,
    /// such as a detector's report that it is down. Cheaper to search than
    /// [`inputs_if`](Scenario::inputs_if).
    pub fn inputs_about_if(
        mut self,
        whom: fn(&P::Input) -> NodeId,
        offered: fn(&P::Input, &Node<P>) -> bool,
    ) -> Self {
        self.offered = Some(Offered::About(whom, offered));
        self
    }

    /// Clients ask an input only where this function says so; it sees the whole world, the messages on
    /// their way included. On [set links](Links::Set) these are all that were ever sent. More costly to
    /// search than [`inputs_if`](Scenario::inputs_if).
    pub fn inputs_in_world_if(mut self, offered: fn(&World<P>, NodeId, &P::Input) -> bool) -> Self {
        self.offered = Some(Offered::World(offered));
        self
    }

    #[doc(hidden)]
    pub fn patient(
        self,
        sentence: &'static str,
        of: fn(&P::Timer) -> bool,
        awaits: fn(NodeId, &Flight<'_, P>) -> bool,
    ) -> Self {
        self.timers_wait_for(sentence, of, awaits)
    }

    /// As [`client`](Scenario::client), but simulated runs ask its inputs once.
    #[doc(hidden)]
    pub fn lane(mut self, inputs: impl IntoIterator<Item = (To, P::Input)>) -> Self {
        self.asked_once = true;
        self.client(inputs)
    }

    #[doc(hidden)]
    pub fn offered(self, offered: fn(&Nodes<P>, NodeId, &P::Input) -> bool) -> Self {
        self.inputs_if(offered)
    }

    #[doc(hidden)]
    pub fn offered_about(
        self,
        whom: fn(&P::Input) -> NodeId,
        offered: fn(&P::Input, &Node<P>) -> bool,
    ) -> Self {
        self.inputs_about_if(whom, offered)
    }

    /// Sets the budget of faults in exploration. Simulated runs have the kinds of fault of which it
    /// allows any, as often as they draw them, unless the storm names kinds itself
    /// ([`storm_kinds`](Scenario::storm_kinds)).
    pub fn faults(mut self, faults: Faults) -> Self {
        self.faults = faults;
        self
    }

    /// Lets only these nodes crash.
    pub fn may_crash(mut self, nodes: impl IntoIterator<Item = NodeId>) -> Self {
        self.may_crash = Some(nodes.into_iter().collect());
        self
    }

    /// Assumes that messages are lost only at nodes that are down. A network of bounded delay does
    /// that: with a budget of drops, mail to a node that crashed is out of the way in the end. It is
    /// part of what is possible, so a storm must leave out loss and partitions
    /// ([`FaultKinds`](crate::simulate::FaultKinds)).
    pub fn lost_only_when_down(mut self) -> Self {
        self.lost_only_when_down = true;
        self
    }

    /// Gives nodes clocks.
    pub fn clocks(mut self, clocks: Clocks) -> Self {
        self.clocks = clocks;
        self
    }

    /// Adds an invariant.
    pub fn invariant(mut self, invariant: Invariant<P>) -> Self {
        self.invariants.push(invariant);
        self
    }

    /// Adds a goal.
    pub fn goal(mut self, goal: Goal<P>) -> Self {
        self.goals.push(goal);
        self
    }

    /// Follows worlds no deeper than that many steps.
    pub fn depth(mut self, depth: u32) -> Self {
        self.depth = Some(depth);
        self
    }

    /// Checks worlds past a boundary, and neither counts them nor goes on from there: TLC's constraint.
    /// A simulated run ends there.
    pub fn boundary(mut self, sentence: &'static str, within: fn(&P, &World<P>) -> bool) -> Self {
        self.boundary = Some(Boundary { sentence, within: Within::World(within) });
        self
    }

    /// The same for worlds in which some node is past it. Cheaper to search than
    /// [`boundary`](Scenario::boundary). A transition system is one node: `|_, _, node| node.state < 9`.
    pub fn node_boundary(
        mut self,
        sentence: &'static str,
        within: fn(&P, NodeId, &Node<P>) -> bool,
    ) -> Self {
        self.boundary = Some(Boundary { sentence, within: Within::Nodes(within) });
        self
    }

    /// Starts exploration behind these steps.
    pub fn after(mut self, name: &'static str, steps: Vec<Step<P>>) -> Self {
        self.prefix = Some((name, steps));
        self
    }

    /// Makes exploration go by a waypoint: the shortest path to it, then on from there.
    pub fn waypoint(mut self, sentence: &'static str, reached: fn(&P, &Nodes<P>) -> bool) -> Self {
        self.waypoints.push(Waypoint { sentence, reached });
        self
    }

    /// Sets how the simulator runs it.
    pub fn storm(mut self, storm: Storm<P>) -> Self {
        self.storm = storm;
        self
    }

    /// Records a number the scenario was built from.
    pub fn parameter(mut self, name: &str, value: u64) -> Self {
        self.parameters.insert(name.to_string(), value);
        self
    }

    /// All nodes, in order.
    pub fn node_ids(&self) -> impl Iterator<Item = NodeId> + use<P> {
        (0..self.nodes).map(NodeId::at)
    }

    /// What a node is called in diagrams; `n0 (liar)` if it [lies](Scenario::with_liars).
    pub fn node_name(&self, node: NodeId) -> String {
        let name = self.names.get(node.index());
        let name = name.map_or_else(|| node.to_string(), |name| (*name).to_string());
        if self.is_liar(node) { name + " (liar)" } else { name }
    }

    /// A text in which nodes are called as they print themselves, with the names that they have here:
    /// invariants do not know these.
    pub(crate) fn in_names(&self, text: &str) -> String {
        NodeId::renamed(text, &|node| self.node_name(node))
    }

    /// The nodes of these names, which are two or more if any.
    ///
    /// # Errors
    /// There is no such node, or only one is named.
    pub(crate) fn nodes_called(&self, names: &[String]) -> Result<Vec<NodeId>, String> {
        let is_called =
            |node: &NodeId, name: &String| [node.to_string(), self.node_name(*node)].contains(name);
        let nobody = |name: &&String| !self.node_ids().any(|node| is_called(&node, name));
        if let Some(name) = names.iter().find(nobody) {
            let all: Vec<String> = self.node_ids().map(|node| self.node_name(node)).collect();
            return Err(format!("there is no node `{name}`; the nodes are {}", all.join(", ")));
        }
        let nodes = self.node_ids().filter(|node| names.iter().any(|name| is_called(node, name)));
        let nodes: Vec<NodeId> = nodes.collect();
        match nodes[..] {
            [only] => Err(format!("{only} alone can be compared with nobody: name two or more")),
            _ => Ok(nodes),
        }
    }

    /// The invariant of that name.
    pub fn find_invariant(&self, name: &str) -> Option<&Invariant<P>> {
        self.invariants.iter().find(|invariant| invariant.name == name)
    }

    /// The names of everything that may break in it: its own invariants, the goal of progress of its
    /// simulated runs, and what holds of every protocol.
    pub fn promises(&self) -> Vec<&'static str> {
        let own = self.invariants.iter().map(|held| held.name);
        let progress = self.storm.progress.iter().map(|goal| goal.name);
        own.chain(progress).chain([NO_PANIC, DETERMINISTIC]).collect()
    }

    /// Makes sure that there is a [promise](Scenario::promises) of that name.
    ///
    /// # Errors
    /// A sentence with those there are.
    pub(crate) fn promised(&self, name: &str) -> Result<(), String> {
        let promises = self.promises();
        if promises.contains(&name) {
            return Ok(());
        }
        let whose = match self.model == self.name {
            true => self.name.clone(),
            false => format!("{} {}", self.model, self.name),
        };
        Err(format!("`{whose}` has no invariant `{name}`; {}", choose_among(&promises, name)))
    }

    /// What the [promise](Scenario::promises) of that name says, if there is one.
    pub fn sentence_of(&self, name: &str) -> Option<&'static str> {
        match name {
            NO_PANIC => Some("No handler and no goal panics."),
            DETERMINISTIC => {
                Some("A handler is a function of its node's state and what reaches it.")
            }
            name => {
                let own = self.find_invariant(name).map(|held| held.sentence);
                own.or_else(|| self.progress_named(name).map(|goal| goal.sentence))
            }
        }
    }

    /// The goal of progress, if that is its name.
    pub(crate) fn progress_named(&self, name: &str) -> Option<&Goal<P>> {
        self.storm.progress.as_ref().filter(|goal| goal.name == name)
    }

    /// Whether an invariant looks at that: `node`, `nodes`, `world`, `quiet`, `settles` or
    /// `history`.
    pub(crate) fn has_invariant_on(&self, scope: &str) -> bool {
        self.invariants.iter().any(|held| held.looks_at() == scope)
    }

    /// The names of the invariants of the history, in the order of their monitors.
    pub(crate) fn histories(&self) -> impl Iterator<Item = &'static str> {
        self.invariants.iter().filter(|it| it.looks_at() == "history").map(|it| it.name)
    }

    /// Whether something looks at messages on their way: an invariant, a client, a timer that waits for
    /// them, a boundary, or recovery on set links that may not lose them all.
    pub(crate) fn looks_at_mail(&self) -> bool {
        self.has_invariant_on("world")
            || self.offers_by_mail()
            || !self.patience.is_empty()
            || self.has_world_boundary()
            || self.links == Links::Set && !self.loses_freely() && self.has_invariant_on("recovers")
    }

    /// Whether an invariant that is asked in each state depends on messages on their way.
    pub(crate) fn judges_mail(&self) -> bool {
        self.has_invariant_on("world") || self.waits_for_quiet().is_some()
    }

    /// Whether inputs are offered by a look at messages on their way.
    pub(crate) fn offers_by_mail(&self) -> bool {
        matches!(self.offered, Some(Offered::World(_)))
    }

    /// The first invariant that is checked in quiet worlds only.
    pub(crate) fn waits_for_quiet(&self) -> Option<&'static str> {
        let waits = |held: &&Invariant<P>| match held.looks_at() {
            "quiet" => true,
            "settles" => !self.loses_freely(),
            _ => false,
        };
        self.invariants.iter().find(waits).map(|held| held.name)
    }

    /// Whether losing what is on its way is a thing that may happen at no cost.
    pub(crate) fn loses_freely(&self) -> bool {
        self.links != Links::Fifo && self.patience.is_empty() && !self.lost_only_when_down
    }

    /// The same scenario with fewer nodes; what it says of those beyond is left out.
    pub(crate) fn with_nodes(&self, nodes: usize) -> Scenario<P> {
        let mut smaller = self.clone();
        if nodes == self.nodes {
            return smaller;
        }
        let there = |node: &NodeId| node.index() < nodes;
        smaller.nodes = nodes;
        smaller.names.truncate(nodes);
        smaller.clocks.of.retain(there);
        if let Some(may_crash) = &mut smaller.may_crash {
            may_crash.retain(there);
        }
        for lane in &mut smaller.lanes {
            lane.inputs.retain(|(to, _)| match to {
                To::Node(node) => there(node),
                To::Any => true,
            });
        }
        if let Some(parameter) = smaller.parameters.get_mut("nodes") {
            *parameter = nodes as u64;
        }
        smaller
    }

    /// Whether its boundary looks at whole worlds.
    pub(crate) fn has_world_boundary(&self) -> bool {
        let boundary = self.boundary.as_ref();
        boundary.is_some_and(|boundary| matches!(boundary.within, Within::World(_)))
    }

    /// An empty outbox for the handlers that a search calls. Two states that differ in nothing but how long
    /// a timer runs are one, unless an invariant has to know that.
    pub(crate) fn outbox(&self) -> Outbox<P> {
        let is_timed = |held: &Invariant<P>| matches!(held.looks_at(), "settles" | "recovers");
        let mut out = Outbox::new(self.nodes);
        out.keeps_lengths = self.lengths_told || self.invariants.iter().any(is_timed);
        out
    }

    /// Whether that node may crash. A liar need not: it can fall silent.
    pub(crate) fn can_crash(&self, node: NodeId) -> bool {
        self.may_crash.as_ref().is_none_or(|nodes| nodes.contains(&node)) && !self.is_liar(node)
    }

    /// The first reading of a node's clock, if it has one.
    pub(crate) fn first_clock(&self, node: NodeId) -> Option<u64> {
        self.clocks.of.contains(&node).then_some(0)
    }

    /// The input that a client would ask next, if its lane has more.
    pub(crate) fn next_input(&self, client: ClientId, given: u16) -> Option<&(To, P::Input)> {
        self.lanes.get(usize::from(client.0))?.inputs.get(usize::from(given))
    }

    /// A bound in words.
    pub fn bound_in_words(&self, bound: Bound) -> String {
        match bound {
            Bound::Timer(rule) => self.timers[rule].in_words(),
            Bound::Crashes => format!("crashes ≤ {}", self.faults.crashes),
            Bound::Restarts => format!("restarts ≤ {}", self.faults.restarts),
            Bound::Wipes => format!("wiped disks ≤ {}", self.faults.wipes),
            Bound::Drops => format!("drops ≤ {}", self.faults.drops),
            Bound::Duplicates => format!("duplicates ≤ {}", self.faults.duplicates),
            Bound::Clocks => format!("clocks ≤ {}", self.clocks.until),
            Bound::Boundary => {
                self.boundary.as_ref().map_or("", |boundary| boundary.sentence).to_string()
            }
            Bound::Depth => format!("depth ≤ {}", self.depth.unwrap_or(u32::MAX)),
        }
    }

    /// What bounds or weakens a verdict on simulated runs, in words: the cluster, its links, its liars, what
    /// is assumed of timing, and the boundary. Budgets bound exploration only; how often a message arrives
    /// is among the faults.
    pub fn runs_in_words(&self) -> Vec<String> {
        let bounds = self.in_words().into_iter().enumerate();
        let ends = |bound: &String| self.boundary.as_ref().is_some_and(|it| it.sentence == bound);
        let liars = self.liars_in_words();
        let bind = bounds.filter(|(place, bound)| {
            *place == 0 || liars.contains(bound) || bound.starts_with("assuming") || ends(bound)
        });
        bind.map(|(_, bound)| bound.replace(", each message at most once", "")).collect()
    }

    /// Everything that bounds or weakens a verdict on this scenario, a line each.
    pub fn in_words(&self) -> Vec<String> {
        // It has no nodes, and nobody asks it anything.
        let is_system = self.protocol.as_transitions().is_some();
        let mut lines = match is_system {
            true => vec!["a transition system".to_string()],
            false => vec![
                format!("{}; {}", many(self.nodes, "node"), self.links.in_words()),
                self.inputs_in_words(),
            ],
        };
        lines.extend(self.liars_in_words());
        lines.extend(self.protocol.leaves_out());
        lines.extend(self.protocol.assumes().map(|assumed| format!("assuming {assumed}")));
        lines.extend(self.timers.iter().map(TimerRule::in_words));
        lines.extend(self.patience.iter().map(|held| format!("assuming {}", held.sentence)));
        lines.extend((!is_system).then(|| self.faults.to_string()));
        if self.lost_only_when_down {
            lines.push("assuming messages are lost only at nodes that are down".to_string());
        }
        if let Some(nodes) = &self.may_crash {
            let nodes: Vec<String> = nodes.iter().map(|&node| self.node_name(node)).collect();
            lines.push(format!("only {} may crash", nodes.join(", ")));
        }
        if !self.clocks.of.is_empty() {
            let nodes: Vec<String> =
                self.clocks.of.iter().map(|&node| self.node_name(node)).collect();
            let (nodes, apart) = (nodes.join(", "), self.clocks.apart);
            lines.push(format!(
                "clocks at {nodes}, up to {}, assumed at most {apart} apart",
                many(self.clocks.until, "tick")
            ));
        }
        lines.extend(self.depth.map(|depth| format!("depth ≤ {depth}")));
        lines.extend(self.boundary.as_ref().map(|boundary| boundary.sentence.to_string()));
        lines.extend(
            self.prefix
                .as_ref()
                .map(|(name, steps)| format!("after {}: {name}", many(steps.len(), "step"))),
        );
        lines.extend(self.waypoints.iter().map(|way| format!("by way of: {}", way.sentence)));
        lines
    }

    fn inputs_in_words(&self) -> String {
        let inputs: usize = self.lanes.iter().map(|lane| lane.inputs.len()).sum();
        match inputs {
            0 => "no inputs".to_string(),
            _ => format!(
                "{} with {} in all",
                many(self.lanes.len(), "client"),
                many(inputs, "input")
            ),
        }
    }

    /// What makes no sense in this scenario, as a sentence that says what to do.
    pub fn validate(&self) -> Result<(), String> {
        self.asks_no_liar()?;
        let beyond = |node: &NodeId| node.index() >= self.nodes;
        let bound_beyond =
            self.lanes.iter().flat_map(|lane| &lane.inputs).find_map(|(to, _)| match to {
                To::Node(node) if beyond(node) => Some(*node),
                To::Node(_) | To::Any => None,
            });
        let last = NodeId::at(self.nodes - 1);
        if let Some(node) = bound_beyond {
            return Err(format!("an input is bound to {node}, but the cluster ends at {last}"));
        }
        if let Some(node) = self.clocks.of.iter().find(|node| beyond(node)) {
            return Err(format!("{node} is given a clock, but the cluster ends at {last}"));
        }
        if self.clocks.of.len() > 1 && self.clocks.apart == 0 {
            return Err("clocks that may not be apart at all cannot tick, since they tick one by \
                        one: let them be at least 1 apart"
                .to_string());
        }
        let recovers = self.invariants.iter().find(|held| held.looks_at() == "recovers");
        if let Some(recovers) = recovers.filter(|_| !self.clocks.of.is_empty()) {
            return Err(format!(
                "`{}` asks what happens once it is calm, and clocks would have to go on for ever \
                 there: use Invariant::settles in scenarios with clocks",
                recovers.name
            ));
        }
        if self.links == Links::Set {
            if !self.patience.is_empty() {
                return Err("timers cannot be held back on set links, where every message stays \
                            on its way: use unordered or FIFO links"
                    .to_string());
            }
            if let Some(quiet) = self.invariants.iter().find(|held| held.looks_at() == "quiet") {
                return Err(format!(
                    "`{}` is checked where nothing is on its way, which never is on set links: \
                     use unordered or FIFO links",
                    quiet.name
                ));
            }
        }
        if let Some(goal) = self.storm.progress.as_ref().filter(|_| self.storm.healed == Span::ZERO)
        {
            return Err(format!(
                "`{}` is to come about in no time behind a storm: say how long runs are waited for \
                 (Storm::lasts)",
                goal.name
            ));
        }
        let mut names = self.promises();
        names.sort_unstable();
        match names.windows(2).find(|pair| pair[0] == pair[1]) {
            Some(pair) if self.progress_named(pair[0]).is_some() => Err(format!(
                "an invariant and the goal of progress are called `{}`: rename one",
                pair[0]
            )),
            Some(pair) => Err(format!("two invariants are called `{}`: rename one", pair[0])),
            None => Ok(()),
        }
    }
}
