//! The state that exploration compares: the global state, the budget usage and the monitors.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::protocol::adapters::lives::ClusterLives;
use crate::protocol::node::try_user_code;
use crate::protocol::{
    Act, Chooser, ClientId, Envelope, Links, Node, NodeId, Outbox, Panic, Panicked, Protocol, Step,
    World,
};
use crate::scenario::failure::needs::Needs;
use crate::scenario::invariant::{Goal, GoalCondition};
use crate::scenario::{
    Bound, BudgetUsage, Invariant, MonitorState, NO_PANIC, Reason, RefinementKind, Scenario, Scope,
    Violation,
};
use crate::system::checks::{check_invariant, violated_before_panic};
use crate::system::refinement::{observe_action, typed_action};
use crate::system::starts::initial_step_count;
use crate::system::untyped::AnyProtocol;
use crate::system::waiting::{RequestEffect, WaitingClients};
use crate::system::{Dispatcher, MappedStates, Observations, Start};

/// A state of the explored graph: nodes and messages in flight, budget usage, and monitors.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct SearchState<P: Protocol = AnyProtocol> {
    /// The nodes and the messages in flight.
    pub world: World<P>,
    /// How much of each budget has been used.
    pub budget_usage: Arc<BudgetUsage>,
    /// The monitors of the history invariants, in the scenario's order.
    pub watches: Arc<Vec<MonitorState<P>>>,
    /// The node whose handler panicked, and the panic. No step is enabled after a panic.
    pub panicked: Option<(NodeId, Panicked)>,
    /// Set if it was the predicate of this goal.
    pub(crate) panicked_goal: Option<Box<str>>,
    /// The clients that await an answer.
    pub(crate) waiting: WaitingClients,
    /// The sealed machines that typed nodes have had. A type-erased node has its own record.
    pub(crate) lives: ClusterLives,
}

/// What a check needs to know of the step that has led to a state.
#[derive(Clone, Copy)]
pub(crate) struct LastStep<'a> {
    /// Its node, or `None` to check all nodes.
    pub(crate) node: Option<NodeId>,
    /// Its panic. The state has only the message, and not the site.
    pub(crate) panic: Option<&'a Panic>,
}

impl<'a> LastStep<'a> {
    /// For a state that has not panicked, or where the site does not matter.
    pub(crate) const UNKNOWN: LastStep<'static> = LastStep { node: None, panic: None };

    pub(crate) fn at(node: NodeId, panic: Option<&'a Panic>) -> Self {
        LastStep { node: Some(node), panic }
    }

    /// For the start of all nodes.
    pub(crate) fn start(observations: &'a Observations) -> Self {
        LastStep { node: None, panic: observations.panicked.as_ref() }
    }
}

impl<P: Protocol> SearchState<P> {
    /// Returns the initial state of a scenario.
    ///
    /// Nodes that make a choice as they start take the first alternative. If a node panics as it
    /// starts, no step is enabled in the result.
    #[doc(alias = "init", alias = "initial_state")]
    pub fn first(scenario: &Scenario<P>) -> SearchState<P> {
        Start::of_trace(scenario, &[]).state
    }

    /// Returns the state after a trace, and the goals that the trace reached.
    pub(crate) fn after_trace(
        scenario: &Scenario<P>,
        path: &[Step<P>],
    ) -> (SearchState<P>, Observations) {
        let mut out = scenario.outbox();
        let Start { mut state, mut observations, .. } = Start::of_trace(scenario, path);
        for step in &path[initial_step_count(path)..] {
            let more = state.take(scenario, step, &mut out);
            observations.goals.extend(more.goals);
            observations.panicked = more.panicked;
        }
        (state, observations)
    }

    /// Returns the enabled steps that the budgets allow, sorted by content and without the
    /// handlers' choices. Every bound that excludes an enabled step is added to `cut`.
    #[doc(alias = "actions", alias = "enabled")]
    pub fn acts(&self, scenario: &Scenario<P>, cut: &mut BTreeSet<Bound>) -> Vec<Step<P>> {
        let mut steps = Vec::new();
        if self.panicked.is_some() {
            return steps;
        }
        for me in scenario.node_ids() {
            self.enabled_at(scenario, me, &mut steps);
        }
        steps.retain(|step| match self.check_budget(scenario, step) {
            Ok(()) => true,
            Err(bound) => {
                cut.insert(bound);
                false
            }
        });
        steps
    }

    /// Returns whether a step is one of the [`acts`](Self::acts), apart from its choices.
    pub(crate) fn allows(&self, scenario: &Scenario<P>, step: &Step<P>) -> bool {
        let mut enabled = Vec::new();
        if self.panicked.is_none() && step.node.index() < scenario.nodes {
            self.enabled_at(scenario, step.node, &mut enabled);
        }
        enabled.iter().any(|one| one.act == step.act) && self.check_budget(scenario, step).is_ok()
    }

    /// Checks that the bounds allow an enabled step. The error is the bound that forbids it.
    pub(crate) fn check_budget(&self, scenario: &Scenario<P>, step: &Step<P>) -> Result<(), Bound> {
        match step.act {
            Act::Tick => self.check_clock_bound(scenario, step.node),
            _ => self.budget_usage.after(scenario, step).map(drop),
        }
    }

    /// Appends the steps that are enabled at one node, ignoring budgets.
    fn enabled_at(&self, scenario: &Scenario<P>, me: NodeId, steps: &mut Vec<Step<P>>) {
        let node = &self.world.nodes[me.index()];
        let mailbox = &self.world.mail[me.index()];

        for action in message_actions(scenario, node.up) {
            for envelope in mailbox.deliverable(scenario.links) {
                let Envelope { from, message } = envelope;
                let arrives = action == MessageAction::Deliver;
                if !arrives || node.can_receive(&scenario.protocol, me, *from, message) {
                    steps.push(Step::new(me, action.to_act(*from, message.clone())));
                }
            }
        }

        for (timer, _) in node.timers.iter() {
            if node.up
                && !self.world.holds_back(scenario, me, timer)
                && self.world.peer_allows(scenario, timer)
                && scenario.offers_timer((me, &node.state), timer, mailbox.messages())
            {
                steps.push(Step::new(me, Act::Timeout(timer.clone())));
            }
        }

        for (client, sent) in self.budget_usage.scripts.iter().enumerate() {
            let client = ClientId(client as u8);
            if let Some((to, input)) = scenario.next_input(client, *sent)
                && to.admits(me)
                && !self.waiting.contains(client)
                && scenario.guards_allow(&self.world, me, input)
                && node.accepts(&scenario.protocol, me, input)
            {
                steps.push(Step::new(me, Act::Input { client, input: input.clone() }));
            }
        }

        for act in other_acts(scenario, me, node) {
            if act != Act::Tick || self.world.may_tick(scenario, me) {
                steps.push(Step::new(me, act));
            }
        }
    }

    fn check_clock_bound(&self, scenario: &Scenario<P>, me: NodeId) -> Result<(), Bound> {
        let now = self.world.nodes[me.index()].clock.unwrap_or(0);
        if now < scenario.clocks.until { Ok(()) } else { Err(Bound::Clocks) }
    }

    /// Takes a step once for each combination of its handler's choices, in order. Calls `visit` with
    /// the completed step, the next state, what monitors and goals observed, and the handler's
    /// output.
    pub(crate) fn outcomes(
        &self,
        scenario: &Scenario<P>,
        step: &Step<P>,
        out: &mut Outbox<P>,
        mut visit: impl FnMut(Step<P>, SearchState<P>, (Observations, &Outbox<P>)),
    ) {
        let mut script = Vec::new();
        loop {
            let mut step = step.clone();
            step.choices.clone_from(&script);
            let mut next = self.clone();
            let observations = next.take(scenario, &step, out);
            step.choices = out.choices.taken();
            visit(step, next, (observations, out));
            match out.choices.next_script() {
                Some(next) => script = next,
                None => return,
            }
        }
    }

    /// Takes an enabled step, and updates the monitors and, if the step is within budget, the
    /// budget usage. Choices beyond those in `step` take the first alternative.
    pub(crate) fn take(
        &mut self,
        scenario: &Scenario<P>,
        step: &Step<P>,
        out: &mut Outbox<P>,
    ) -> Observations {
        let mut observations = Observations::default();
        let mapped_before = scenario.maps_states().then(|| self.mapped(scenario));
        let before = scenario.follows_nodes().then(|| self.world.nodes[step.node.index()].clone());

        out.choices.chooser = Chooser::Script(step.choices.clone());
        out.choices.lives = std::mem::take(&mut self.lives);
        if let Err(panic) = self.world.apply(scenario, step, out) {
            self.set_panic(Some((step.node, &panic)));
            observations.panicked = Some(panic);
            return observations;
        }
        self.lives = std::mem::take(&mut out.choices.lives);
        observations.has_sampled = out.choices.has_sampled;
        observations.answers = scenario.answers_in(out);

        // A replay may exceed the budget, and then leaves the usage as it is.
        if let Ok(Some(usage)) = self.budget_usage.after(scenario, step) {
            self.budget_usage = Arc::new(usage);
        }
        if let Some(effect) = RequestEffect::in_search(scenario, step, out) {
            self.waiting = self.waiting.after(scenario, &self.budget_usage, &effect);
        }

        let node = &self.world.nodes[step.node.index()];
        let before = before.filter(|before| scenario.sees_change(step.node, before, node));
        if before.is_some() || is_observable(step, out) {
            let monitors = Arc::make_mut(&mut self.watches);
            let mut dispatcher =
                Dispatcher::new(&scenario.protocol, &scenario.goals, monitors, &mut observations);
            if let Some(before) = &before {
                dispatcher.observe_change(step, before, node);
            }
            dispatcher.observe_step(step, node, out);
        }
        self.set_panic(observations.panicked.as_ref().map(|panic| (step.node, panic)));
        observations.marks.extend_from_slice(&out.marks);

        self.check_refinements(scenario, step, mapped_before, &mut observations);
        observations
    }

    /// Shows a step that has been taken to the monitors of refinements. `before` has the abstract
    /// states before it, if the scenario maps states.
    #[inline]
    fn check_refinements(
        &mut self,
        scenario: &Scenario<P>,
        step: &Step<P>,
        before: Option<MappedStates>,
        observations: &mut Observations,
    ) {
        let action = match &step.act {
            Act::Timeout(action) => Some(action),
            _ => None,
        };
        if let Some(action) = action
            && scenario.has_refinement(RefinementKind::Actions)
        {
            observe_action(Arc::make_mut(&mut self.watches).as_mut_slice(), action);
        }

        let Some(before) = before else { return };
        let results =
            before.check_step(action.map(|action| typed_action(action)), &self.mapped(scenario));
        if !results.violations.is_empty() {
            results.mark(Arc::make_mut(&mut self.watches).as_mut_slice());
        }
        observations.changed = results.changed;
    }

    /// Creates a state in which nothing has panicked, and no client waits.
    pub(crate) fn of(
        world: World<P>,
        budget_usage: Arc<BudgetUsage>,
        watches: Arc<Vec<MonitorState<P>>>,
    ) -> Self {
        SearchState {
            world,
            budget_usage,
            watches,
            panicked: None,
            panicked_goal: None,
            waiting: WaitingClients::default(),
            lives: ClusterLives::default(),
        }
    }

    /// Records a panic at a node. Its site is no part of a state.
    pub(crate) fn set_panic(&mut self, panic: Option<(NodeId, &Panic)>) {
        self.panicked = panic.map(|(node, panic)| (node, Panicked(panic.message.clone())));
        self.panicked_goal = panic.and_then(|(_, panic)| panic.goal.as_deref().map(Box::from));
    }

    pub(crate) fn panic(&self) -> Option<(NodeId, Panic)> {
        let (node, Panicked(message)) = self.panicked.clone()?;
        Some((
            node,
            Panic { message, goal: self.panicked_goal.as_deref().map(String::from), site: None },
        ))
    }

    /// Returns why no step is enabled after a panic.
    pub(crate) fn panic_reason(&self) -> Option<String> {
        let (node, panic) = self.panic()?;
        Some(Reason::of_step_panic(node, panic).to_string())
    }

    fn mapped(&self, scenario: &Scenario<P>) -> MappedStates {
        MappedStates::of(&scenario.protocol, &self.world, &self.watches)
    }

    /// Returns every invariant that is violated in this state. `changed` is the node whose step led
    /// here, or `None` to check all nodes.
    pub fn violations(&self, scenario: &Scenario<P>, changed: Option<NodeId>) -> Vec<Violation> {
        let last = LastStep { node: changed, panic: None };
        self.failures(scenario, last)
    }

    /// Like [`violations`](Self::violations), with the line of a panic in the last step.
    pub(crate) fn failures(&self, scenario: &Scenario<P>, last: LastStep<'_>) -> Vec<Violation> {
        let mut found = self.findings(scenario, last);
        found.retain(|failure| !failure.is_undecided());
        found
    }

    /// Like [`failures`](Self::failures), but also with the [undecided](Violation::is_undecided)
    /// invariants, which a search must report.
    pub(crate) fn findings(&self, scenario: &Scenario<P>, last: LastStep<'_>) -> Vec<Violation> {
        if let Some((node, panic)) = self.panic() {
            let panic = last.panic.cloned().unwrap_or(panic);
            let mut found = violated_before_panic(scenario, &self.world);
            found.push(Violation::of_panic(&scenario.protocol, node, panic));
            return found;
        }

        let changed = last.node;
        let waits = |invariant: &Invariant<P>| matches!(invariant.scope, Scope::Quiescent(_));
        let quiescent = scenario.invariants.iter().any(waits) && self.world.is_idle(scenario);
        let scope = CheckScope {
            quiescent,
            must_converge: true,
            changed,
            unchanged: false,
            observed: true,
        };
        violations_of(scenario, &self.world, &self.watches, scope)
    }

    /// Returns the failure of the named invariant in this state, or of any if `name` is `None`.
    pub(crate) fn failure(
        &self,
        scenario: &Scenario<P>,
        last: LastStep<'_>,
        name: Option<&str>,
    ) -> Option<Violation> {
        let mut failures = self.failures(scenario, last).into_iter();
        let found = failures.find(|failure| name.is_none_or(|name| name == failure.invariant));
        found.or_else(|| {
            let goals = scenario.goals.iter().chain(&scenario.simulation.progress);
            let goals = goals.filter(|_| name.is_none_or(|name| name == NO_PANIC));
            goals.filter_map(|goal| self.reaches(scenario, goal).err()).next()
        })
    }

    /// Returns whether this state reaches a goal on the nodes. The error is a panic of the goal.
    pub(crate) fn reaches(
        &self,
        scenario: &Scenario<P>,
        goal: &Goal<P>,
    ) -> Result<bool, Violation> {
        match &goal.condition {
            GoalCondition::Nodes(reached) if self.panicked.is_none() => {
                try_user_code(|| reached(&scenario.protocol, &self.world.nodes))
                    .map_err(|panic| Violation::of_goal_panic(panic.in_goal(goal.name)))
            }
            GoalCondition::Nodes(_) | GoalCondition::Observed(_) => Ok(false),
        }
    }
}

/// What can happen to a deliverable message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum MessageAction {
    /// It is delivered.
    Deliver,
    /// It is lost.
    Drop,
    /// It is duplicated.
    Duplicate,
}

impl MessageAction {
    /// Returns the action that does this to a message.
    pub(crate) fn to_act<P: Protocol>(self, from: NodeId, message: P::Message) -> Act<P> {
        match self {
            MessageAction::Deliver => Act::Deliver { from, message },
            MessageAction::Drop => Act::Drop { from, message },
            MessageAction::Duplicate => Act::Duplicate { from, message },
        }
    }
}

/// Returns what can happen to the messages in flight to a node, in order.
pub(crate) fn message_actions<P: Protocol>(
    scenario: &Scenario<P>,
    up: bool,
) -> impl Iterator<Item = MessageAction> {
    // A fault with a budget of zero is not part of the scenario, so it is not reported as a bound.
    let faults = scenario.faults;
    let set = scenario.links == Links::Set;
    let enabled = [
        (MessageAction::Deliver, up),
        (MessageAction::Drop, faults.drops > 0 && !set && !(up && scenario.lost_only_when_down)),
        (MessageAction::Duplicate, faults.duplicates > 0 && !set),
    ];
    enabled.into_iter().filter_map(|(action, enabled)| enabled.then_some(action))
}

/// Returns the ticks, crashes and restarts that a node's own state allows. The caller checks ticks
/// against the other clocks.
pub(crate) fn other_acts<P: Protocol>(
    scenario: &Scenario<P>,
    me: NodeId,
    node: &Node<P>,
) -> impl Iterator<Item = Act<P>> {
    let faults = &scenario.faults;
    let enabled = [
        (Act::Tick, node.clock.is_some()),
        (Act::Crash, node.up && scenario.has_crash_for(me) && scenario.can_crash(me)),
        (Act::Restart, !node.up && faults.restarts > 0),
        (Act::Wiped, !node.up && faults.wipes > 0),
    ];
    enabled.into_iter().filter_map(|(act, enabled)| enabled.then_some(act))
}

/// Selects the invariants to check in a state.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CheckScope {
    /// Whether no message can be delivered.
    pub(crate) quiescent: bool,
    /// Whether to check `converges`. A simulated run does so itself.
    pub(crate) must_converge: bool,
    /// The node that changed last, or `None` for all nodes.
    pub(crate) changed: Option<NodeId>,
    /// Whether all nodes are unchanged since the last check.
    pub(crate) unchanged: bool,
    /// Whether monitors may have observed something since the last check.
    pub(crate) observed: bool,
}

/// Returns every invariant that is violated in a global state with these monitors.
pub(crate) fn violations_of<P: Protocol>(
    scenario: &Scenario<P>,
    world: &World<P>,
    monitors: &[MonitorState<P>],
    scope: CheckScope,
) -> Vec<Violation> {
    let mut found = Vec::new();
    let mut monitors = monitors.iter();
    for invariant in &scenario.invariants {
        let result = match &invariant.scope {
            Scope::Quiescent(_) if !scope.quiescent => Ok(()),
            Scope::Converges(..) if !scope.must_converge => Ok(()),
            Scope::History(_) => {
                let monitor = monitors.next().expect("a watch for each history invariant");
                monitor.check(&scenario.protocol, &world.nodes)
            }
            _ => check_invariant(invariant, scenario, world, scope.changed),
        };
        if let Err(reason) = result {
            let seed = invariant.convergence_rules().and_then(|rules| rules.other_seed());
            let needs = Needs { seed, ..Needs::default() };
            found.push(Violation::because(invariant.name, reason).needing(needs));
        }
    }

    // The other invariants may have failed only because of it.
    if found.iter().any(Violation::is_ambiguity) {
        found.retain(Violation::is_ambiguity);
    }
    found
}

/// Returns a fresh monitor for each history invariant, in order.
pub(crate) fn initial_monitors<P: Protocol>(scenario: &Scenario<P>) -> Vec<MonitorState<P>> {
    let mut monitors = Vec::new();
    for invariant in &scenario.invariants {
        if let Scope::History(monitor) = &invariant.scope {
            monitors.push(MonitorState { monitor: monitor.clone_box(), violation: None });
        }
    }
    monitors
}

/// Returns the indices of the monitors whose invariants satisfy `condition`.
pub(crate) fn monitors_with<P: Protocol>(
    scenario: &Scenario<P>,
    condition: fn(&Invariant<P>) -> bool,
) -> Vec<usize> {
    let with_monitor = scenario.invariants.iter().filter(|invariant| invariant.has_monitor());
    with_monitor.enumerate().filter(|(_, it)| condition(it)).map(|(index, _)| index).collect()
}

/// Returns whether a step has an [`Observed`](crate::Observed). Trackers also see its [changes](Scenario::sees_change).
pub(crate) fn is_observable<P: Protocol>(step: &Step<P>, out: &Outbox<P>) -> bool {
    match step.act {
        Act::Input { .. } | Act::Crash | Act::Restart | Act::Wiped => true,
        Act::Deliver { .. } | Act::Timeout(_) => !out.events.is_empty(),
        Act::Drop { .. } | Act::Duplicate { .. } | Act::Tick => false,
    }
}
