//! The builder methods of a scenario, in the groups that its documentation shows.

use crate::protocol::{InFlightRef, Links, Node, NodeId, Nodes, Protocol, Step, World};
use crate::scenario::clients::MAX_CLIENTS;
use crate::scenario::invariant::Goal;
use crate::scenario::text::intern;
use crate::scenario::{
    ClientScript, Clocks, ConstraintPredicate, Faults, InputGuard, Invariant, Scenario,
    SimulationConfig, StateConstraint, TimerBound, TimerRule, TimingAssumption, To,
};
use crate::util::function_id::user_fn;

/// # The cluster
impl<P: Protocol> Scenario<P> {
    /// Sets the delivery guarantees of the network. The default is [`Links::Unordered`].
    ///
    /// ```
    /// # use splitbrain::*;
    /// # #[data(Saved)]
    /// # struct Updates;
    /// impl Protocol for Updates {
    ///     type State = Vec<u8>;
    ///     type Message = u8;
    /// #   type Timer = Nothing;
    /// #   type Input = Nothing;
    /// #   type Event = Nothing;
    ///
    ///     fn start(&self, out: &mut Outbox<Self>) -> Vec<u8> {
    ///         out.broadcast(1);
    ///         out.broadcast(2);
    ///         Vec::new()
    ///     }
    ///
    ///     fn on_message(&self, log: &mut Vec<u8>, _: NodeId, update: u8, _: &mut Outbox<Self>) {
    ///         log.push(update);
    ///     }
    ///
    ///     // Only `with_tcp` needs this handler.
    ///     fn on_disconnect(&self, _: &mut Vec<u8>, _: NodeId, _: &mut Outbox<Self>) {}
    /// }
    ///
    /// let ordered = Invariant::<Updates>::node("ordered", "1 precedes 2.", |_, _, node| {
    ///     if node.state.is_sorted() { Ok(()) } else { violated("2 has overtaken 1") }
    /// });
    /// let scenario = Scenario::new("updates", Updates, 2).invariant(ordered);
    ///
    /// scenario.explore().assert_violates("ordered");
    /// scenario.clone().links(Links::Fifo).explore().assert_holds();
    /// scenario.with_tcp(1).explore().assert_holds();
    /// ```
    pub fn links(mut self, links: Links) -> Self {
        self.links = links;
        self
    }

    /// Names the nodes in traces and diagrams. A name replaces an id such as `n0` in values and in
    /// reasons, except within a quoted string.
    ///
    /// For an example, see the [cheat sheet](crate::guide::cheat_sheet).
    pub fn names(mut self, names: &[&str]) -> Self {
        self.names = names.iter().map(|name| intern(name)).collect();
        self
    }

    /// Gives nodes clocks, which they read with [`Outbox::now`](crate::Outbox::now).
    pub fn clocks(mut self, clocks: Clocks) -> Self {
        self.clocks = clocks;
        self
    }

    /// Allows the shrinker to reduce the cluster to `min` nodes. By default it keeps all nodes.
    ///
    /// The protocol's configuration stays the same, so it must suit every such size: derive a quorum
    /// from [`Outbox::nodes`](crate::Outbox::nodes), and do not store it. The shrinker skips a size
    /// that stalls without faults if the original does not, but cannot detect other mismatches.
    pub fn shrinks_to(mut self, min: usize) -> Self {
        self.min_nodes = min.clamp(1, self.nodes);
        self
    }

    /// Records a parameter that the scenario was built from, for reports and saved files.
    pub fn parameter(mut self, name: &str, value: u64) -> Self {
        self.parameters.insert(name.to_string(), value);
        self
    }
}

/// # Properties
impl<P: Protocol> Scenario<P> {
    /// Adds an invariant.
    ///
    /// For an example, see the [crate documentation](crate#example).
    #[doc(alias = "property")]
    pub fn invariant(mut self, invariant: Invariant<P>) -> Self {
        self.invariants.push(invariant);
        self
    }

    /// Adds several invariants, such as the ready-made [`properties`](crate::properties).
    pub fn with_invariants(self, invariants: impl IntoIterator<Item = Invariant<P>>) -> Self {
        invariants.into_iter().fold(self, Scenario::invariant)
    }

    /// Adds a goal.
    ///
    /// For an example, see the [crate documentation](crate#example).
    pub fn goal(mut self, goal: Goal<P>) -> Self {
        self.goals.push(goal);
        self
    }

    /// Makes exploration record the delay of each timer, for invariants, goals and constraints that
    /// read it from [`Node::timers`].
    ///
    /// By default exploration stores [`Delay::ANY`](crate::settings::Delay::ANY), so states that
    /// differ only in their delays are merged.
    pub fn keep_timer_delays(mut self) -> Self {
        self.variant.keeps_timer_delays = true;
        self
    }
}

/// # Clients
impl<P: Protocol> Scenario<P> {
    /// Adds a client that sends these inputs in order, each to the given node or to any.
    ///
    /// The client sends each input once. In a simulation it starts again after the last one if
    /// [`SimulationConfig::repeats`] says so.
    ///
    /// For an example, see the [cheat sheet](crate::guide::cheat_sheet).
    ///
    /// # Panics
    /// If the scenario already has 255 clients.
    pub fn client(mut self, inputs: impl IntoIterator<Item = (To, P::Input)>) -> Self {
        assert!(self.scripts.len() < MAX_CLIENTS, "a scenario has at most {MAX_CLIENTS} clients");

        // A loop, for the reason that `lists::each` gives.
        let mut script = ClientScript { inputs: Vec::new() };
        for input in inputs {
            script.inputs.push(input);
        }
        self.scripts.push(script);
        self
    }

    /// Removes the clients that [`client`](Scenario::client) has added.
    pub fn without_clients(mut self) -> Self {
        self.scripts.clear();
        self
    }

    /// Lets a client send an input to a node only while `guard` returns `true`. The guard sees all
    /// nodes, but no messages. For a failure detector, use [`input_guard_about`](Self::input_guard_about).
    ///
    /// With several guards, of any kind, an input must pass all of them.
    #[doc(alias("enabling condition", "precondition"))]
    pub fn input_guard(
        mut self,
        guard: impl Fn(&Nodes<P>, NodeId, &P::Input) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.input_guards
            .push(InputGuard::Nodes(user_fn!(guard as fn(&Nodes<P>, NodeId, &P::Input) -> bool)));
        self
    }

    /// Like [`input_guard`](Scenario::input_guard), but `guard` sees only the node that the input
    /// is about, which `subject` returns. If it is the only guard, this is cheaper to explore.
    ///
    /// Use it for a perfect failure detector, whose report on a node is possible only while that
    /// node is down. Unlike other inputs, its reports are repeated after faults stop, so liveness may
    /// depend on them. An input that `guard` would also admit if the node were up is not a report.
    #[doc(alias = "failure detector")]
    pub fn input_guard_about(
        mut self,
        subject: impl Fn(&P::Input) -> NodeId + Send + Sync + 'static,
        guard: impl Fn(&P::Input, &Node<P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.input_guards.push(InputGuard::About(
            user_fn!(subject as fn(&P::Input) -> NodeId),
            user_fn!(guard as fn(&P::Input, &Node<P>) -> bool),
        ));
        self
    }

    /// Like [`input_guard`](Scenario::input_guard), but `guard` sees the global state, including
    /// the messages in flight. This is more expensive to explore.
    ///
    /// On [set links](Links::Set), every message that was ever sent is in flight.
    pub fn global_input_guard(
        mut self,
        guard: impl Fn(&World<P>, NodeId, &P::Input) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.input_guards
            .push(InputGuard::World(user_fn!(guard as fn(&World<P>, NodeId, &P::Input) -> bool)));
        self
    }

    /// Removes all input guards.
    pub fn without_input_guard(mut self) -> Self {
        self.input_guards.clear();
        self
    }
}

/// # Faults and timing
impl<P: Protocol> Scenario<P> {
    /// Sets the fault budget of exploration. The default is [`Faults::NONE`].
    ///
    /// Simulation ignores the numbers. It injects each kind of fault that the budget allows, any
    /// number of times, unless [`SimulationConfig::fault_kinds`] is set; see
    /// [`simulated_faults`](Scenario::simulated_faults).
    ///
    /// For an example, see the [crate documentation](crate#example).
    pub fn faults(mut self, faults: Faults) -> Self {
        self.faults = faults;
        self
    }

    /// Restricts crashes to these nodes.
    ///
    /// For an example, see [chapter 9 of the guide](crate::guide::chapter_9).
    pub fn may_crash(mut self, nodes: impl IntoIterator<Item = NodeId>) -> Self {
        self.may_crash = Some(nodes.into_iter().collect());
        self
    }

    /// Lets any one of these nodes crash and stay down forever, while other nodes crash and restart.
    /// Liveness must hold without it.
    ///
    /// This is in addition to the [fault budget](Scenario::faults). The first crash of one of these
    /// nodes does not count against `crashes`, and the node does not count among the
    /// `crashes − restarts` that may stay down anyway. [`may_crash`](Scenario::may_crash) must not
    /// exclude it.
    ///
    /// `may_stay_down([])` changes no run. It states that the design relies on every restart, and so
    /// turns off the warning [`stays-down`](crate::testing::WarningKind::StaysDown).
    ///
    /// ```
    /// # use splitbrain::{Faults, NodeId, Protocol, Scenario};
    /// # fn with_faults<P: Protocol>(scenario: Scenario<P>) -> Scenario<P> {
    /// const STOCK: NodeId = NodeId(1);
    /// const PAYMENT: NodeId = NodeId(2);
    ///
    /// scenario
    ///     .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
    ///     .may_stay_down([STOCK, PAYMENT])
    /// # }
    /// ```
    #[doc(alias("crash_stop", "permanent_crash"))]
    pub fn may_stay_down(mut self, nodes: impl IntoIterator<Item = NodeId>) -> Self {
        self.may_stay_down = Some(nodes.into_iter().collect());
        self
    }

    /// Assumes that only messages to nodes that are down can be lost, as in a network with bounded
    /// delay. With a budget of drops, the messages to a crashed node can then disappear.
    ///
    /// The assumption also applies to simulation, so [`SimulationConfig::fault_kinds`] must not include loss
    /// or partitions.
    pub fn lost_only_when_down(mut self) -> Self {
        self.lost_only_when_down = true;
        self
    }

    /// Adds a timing assumption: the timers for which `of` returns `true` do not fire at a node
    /// while `awaits` returns `true` for that node and some message in flight. No timer waits for a
    /// message to a node that is down.
    ///
    /// `description` describes the assumption and is printed with every verdict.
    pub fn timers_wait_for(
        mut self,
        description: &str,
        of: impl Fn(&P::Timer) -> bool + Send + Sync + 'static,
        awaits: impl Fn(NodeId, &InFlightRef<'_, P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.timing_assumptions.push(TimingAssumption {
            description: intern(description),
            of: user_fn!(of as fn(&P::Timer) -> bool),
            awaits: user_fn!(awaits as fn(NodeId, &InFlightRef<'_, P>) -> bool),
        });
        self
    }

    /// Removes the assumptions that [`timers_wait_for`](Scenario::timers_wait_for) has added.
    pub fn without_timing_assumptions(mut self) -> Self {
        self.timing_assumptions.clear();
        self
    }

    /// Sets the fault and workload settings of simulation.
    ///
    /// For an example, see [chapter 5 of the guide](crate::guide::chapter_5).
    pub fn simulation(mut self, simulation: SimulationConfig<P>) -> Self {
        self.simulation = simulation;
        self
    }
}

/// # Bounds of a search
impl<P: Protocol> Scenario<P> {
    /// Bounds how often the timers for which `of` returns `true` fire in exploration. Reports call
    /// the bound `name`.
    ///
    /// Without a bound, a timer that starts a new term makes the state space infinite:
    /// `.timer("elections", |timer| *timer == Timer::Election, TimerBound::Times(2))`.
    ///
    /// For an example, see [chapter 1 of the guide](crate::guide::chapter_1).
    pub fn timer(
        mut self,
        name: &str,
        of: impl Fn(&P::Timer) -> bool + Send + Sync + 'static,
        firing: TimerBound,
    ) -> Self {
        self.timers.push(TimerRule {
            name: name.to_string(),
            of: self.countable_timers(user_fn!(of as fn(&P::Timer) -> bool)),
            firing,
        });
        self
    }

    /// Limits exploration to paths of at most `depth` steps.
    #[doc(alias = "target_max_depth")]
    pub fn depth(mut self, depth: u32) -> Self {
        self.depth = Some(depth);
        self
    }

    /// Adds a state constraint, like TLC's `CONSTRAINT`. `description` describes it in reports.
    ///
    /// A global state for which `predicate` returns `false` is checked for safety, but is
    /// neither counted nor expanded. A simulated run ends in such a state. As in TLC, liveness is not
    /// checked from there, so an obligation that opens only there makes `responds` vacuous.
    ///
    /// With several constraints, of either kind, a state must satisfy all of them.
    #[doc(alias("state constraint", "within_boundary"))]
    pub fn constraint(
        self,
        description: &str,
        predicate: impl Fn(&P, &World<P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        let predicate =
            ConstraintPredicate::World(user_fn!(predicate as fn(&P, &World<P>) -> bool));
        self.with_constraint(description, predicate)
    }

    /// Like [`constraint`](Scenario::constraint), but `predicate` must hold for each node separately.
    /// This is cheaper to explore.
    ///
    /// A transition system is a single node: `|_, _, node| node.state < 9`.
    ///
    /// For an example, see [`Checked`](crate::testing::Checked#example).
    pub fn node_constraint(
        self,
        description: &str,
        predicate: impl Fn(&P, NodeId, &Node<P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        let predicate =
            ConstraintPredicate::Nodes(user_fn!(predicate as fn(&P, NodeId, &Node<P>) -> bool));
        self.with_constraint(description, predicate)
    }

    /// Removes all state constraints, for example to simulate beyond them.
    pub fn without_constraint(mut self) -> Self {
        self.constraints.clear();
        self
    }

    fn with_constraint(mut self, description: &str, predicate: ConstraintPredicate<P>) -> Self {
        self.constraints.push(StateConstraint { description: intern(description), predicate });
        self
    }

    /// Starts searches and simulated runs in the state that `steps` lead to. `name` describes them in reports.
    ///
    /// If the steps themselves violate a property, that is the result. An [outline](Scenario::outline)
    /// needs only the steps that matter.
    pub fn after(mut self, name: &str, steps: Vec<Step<P>>) -> Self {
        self.prefix = Some((intern(name), steps));
        self
    }
}
