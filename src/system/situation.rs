//! The state that exploration compares: the global state, the budget usage and the monitors.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::protocol::choices::Chooser;
use crate::protocol::cluster::World;
use crate::protocol::mail::{Letter, Links};
use crate::protocol::node::{Node, Panicked, asked};
use crate::protocol::step::{Act, Step};
use crate::protocol::{ClientId, NodeId, Outbox, Protocol};
use crate::scenario::Scenario;
use crate::scenario::budget::{Bound, Ledger};
use crate::scenario::invariant::{Goal, Invariant, NO_PANIC, Scope, Sign, Violation, Watch};
use crate::scenario::refinement::RefinementKind;
use crate::system::checks::asked_now;
use crate::system::monitors::{Audience, Shown};
use crate::system::refinement::{MappedStates, see_action};
use crate::system::starts::{Start, starts_in};
use crate::system::untyped::AnyProtocol;

/// A state of the explored graph: nodes and messages in flight, budget usage, and monitors.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Situation<P: Protocol = AnyProtocol> {
    /// The nodes and the messages in flight.
    pub world: World<P>,
    /// How much of each budget has been used.
    pub ledger: Arc<Ledger>,
    /// The monitors of the history invariants, in the scenario's order.
    pub watches: Arc<Vec<Watch<P>>>,
    /// The node whose handler panicked, and the panic. No step is enabled after a panic.
    pub panicked: Option<(NodeId, Panicked)>,
}

impl<P: Protocol> Situation<P> {
    /// Returns the initial state of a scenario.
    ///
    /// Nodes that make a choice as they start take the first alternative. If a node panics as it
    /// starts, no step is enabled in the result.
    #[doc(alias = "init", alias = "initial_state")]
    pub fn first(scenario: &Scenario<P>) -> Situation<P> {
        Start::of_trace(scenario, &[]).here
    }

    /// Returns the state after a trace, and the goals that the trace reached.
    pub(crate) fn behind(scenario: &Scenario<P>, way: &[Step<P>]) -> (Situation<P>, Shown) {
        let mut out = scenario.outbox();
        let Start { here: mut there, mut shown, .. } = Start::of_trace(scenario, way);
        for step in &way[starts_in(way)..] {
            let more = there.take(scenario, step, &mut out);
            shown.goals.extend(more.goals);
        }
        (there, shown)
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
            self.acts_at(scenario, me, &mut steps);
        }
        steps.retain(|step| match self.affordable(scenario, step) {
            Ok(()) => true,
            Err(bound) => {
                cut.insert(bound);
                false
            }
        });
        steps
    }

    /// Checks that the bounds allow an enabled step. The error is the bound that forbids it.
    pub(crate) fn affordable(&self, scenario: &Scenario<P>, step: &Step<P>) -> Result<(), Bound> {
        match step.act {
            Act::Tick => self.clock_goes_on(scenario, step.node),
            _ => self.ledger.after(scenario, step).map(drop),
        }
    }

    /// Appends the steps that are enabled at one node, ignoring budgets.
    fn acts_at(&self, scenario: &Scenario<P>, me: NodeId, steps: &mut Vec<Step<P>>) {
        let node = &self.world.nodes[me.index()];
        let mail = &self.world.mail[me.index()];
        for fate in fates(scenario, node.up) {
            for letter in mail.deliverable(scenario.links) {
                let Letter { from, message } = letter;
                let arrives = fate == MailFate::Deliver;
                if !arrives || node.takes(&scenario.protocol, me, *from, message) {
                    steps.push(Step::new(me, fate.of(*from, message.clone())));
                }
            }
        }
        let timers = node.timers.iter().filter(|_| node.up);
        for (timer, _) in timers {
            if self.world.holds_back(scenario, me, timer).is_none() {
                steps.push(Step::new(me, Act::Timeout(timer.clone())));
            }
        }
        for (client, given) in self.ledger.lanes.iter().enumerate() {
            let client = ClientId(client as u8);
            if let Some((to, input)) = scenario.next_input(client, *given)
                && to.admits(me)
                && scenario.offers(&self.world, me, input)
                && node.accepts(&scenario.protocol, me, input)
            {
                steps.push(Step::new(me, Act::Input { client, input: input.clone() }));
            }
        }
        let others = other_acts(scenario, me, node);
        let others = others.filter(|act| *act != Act::Tick || self.world.may_tick(scenario, me));
        steps.extend(others.map(|act| Step::new(me, act)));
    }

    fn clock_goes_on(&self, scenario: &Scenario<P>, me: NodeId) -> Result<(), Bound> {
        let now = self.world.nodes[me.index()].clock.unwrap_or(0);
        if now < scenario.clocks.until { Ok(()) } else { Err(Bound::Clocks) }
    }

    /// Takes a step once for each combination of its handler's choices, in order. Calls `show` with
    /// the completed step, the next state, what monitors and goals observed, and the handler's
    /// output.
    pub(crate) fn outcomes(
        &self,
        scenario: &Scenario<P>,
        step: &Step<P>,
        out: &mut Outbox<P>,
        mut show: impl FnMut(Step<P>, Situation<P>, (Shown, &Outbox<P>)),
    ) {
        let mut script = Vec::new();
        loop {
            let mut step = step.clone();
            step.choices.clone_from(&script);
            let mut next = self.clone();
            let shown = next.take(scenario, &step, out);
            step.choices = out.choices.taken();
            show(step, next, (shown, out));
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
    ) -> Shown {
        out.choices.chooser = Chooser::Script(step.choices.clone());
        let mut shown = Shown::default();
        let before = scenario.maps_states().then(|| self.mapped(scenario));
        if let Err(panicked) = self.world.apply(scenario, step, out) {
            self.panicked = Some((step.node, panicked));
            return shown;
        }
        if let Ok(Some(ledger)) = self.ledger.after(scenario, step) {
            self.ledger = Arc::new(ledger);
        }
        let node = &self.world.nodes[step.node.index()];
        if is_sighted(step, out) {
            let watches = Arc::make_mut(&mut self.watches);
            Audience::new(&scenario.protocol, &scenario.goals, watches, &mut shown)
                .attend(step, node, out);
        }
        self.panicked = shown.panicked.take().map(|panicked| (step.node, panicked));
        shown.marks.extend_from_slice(&out.marks);
        if let Act::Timeout(action) = &step.act
            && scenario.has_refinement(RefinementKind::Actions)
        {
            see_action(Arc::make_mut(&mut self.watches).as_mut_slice(), action);
        }
        if let Some(before) = before {
            let results = before.check_step(&self.mapped(scenario));
            if !results.broken.is_empty() {
                results.mark(Arc::make_mut(&mut self.watches).as_mut_slice());
            }
            shown.moved = results.moved;
        }
        shown
    }

    fn mapped(&self, scenario: &Scenario<P>) -> MappedStates {
        MappedStates::of(&scenario.protocol, &self.world, &self.watches)
    }

    /// Returns every invariant that is violated in this state. `changed` is the node whose step led
    /// here, or `None` to check all nodes.
    pub fn violations(&self, scenario: &Scenario<P>, changed: Option<NodeId>) -> Vec<Violation> {
        if let Some((node, panicked)) = &self.panicked {
            return vec![Violation::of_panic(panicked.reason(*node))];
        }
        let waits = |invariant: &Invariant<P>| matches!(invariant.scope, Scope::Quiet(_));
        let quiet = scenario.invariants.iter().any(waits) && self.world.is_at_rest(scenario);
        let settling = match scenario.delivers_after_restart() {
            true => self.world.mail.iter().all(|mail| mail.is_empty()),
            false => scenario.loses_freely() || self.world.is_quiet(),
        };
        let look = Look { quiet, settling, changed, same: false, heard: true };
        violations_of(scenario, &self.world, &self.watches, look)
    }

    /// Returns the violation of the named invariant in this state, or of any if `name` is `None`.
    pub(crate) fn violation(
        &self,
        scenario: &Scenario<P>,
        changed: Option<NodeId>,
        name: Option<&str>,
    ) -> Option<Violation> {
        let mut broken = self.violations(scenario, changed).into_iter();
        let found = broken.find(|violation| name.is_none_or(|name| name == violation.invariant));
        found.or_else(|| {
            let goals = scenario.goals.iter().chain(&scenario.storm.progress);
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
        match &goal.sign {
            Sign::Nodes(reached) if self.panicked.is_none() => {
                asked(|| reached(&scenario.protocol, &self.world.nodes))
                    .map_err(|panicked| Violation::of_goal(goal.name, &panicked))
            }
            Sign::Nodes(_) | Sign::Seen(_) => Ok(false),
        }
    }
}

/// What can happen to a deliverable message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum MailFate {
    /// It is delivered.
    Deliver,
    /// It is lost.
    Drop,
    /// It is duplicated.
    Duplicate,
}

impl MailFate {
    /// Returns the action that does this to a message.
    pub(crate) fn of<P: Protocol>(self, from: NodeId, message: P::Message) -> Act<P> {
        match self {
            MailFate::Deliver => Act::Deliver { from, message },
            MailFate::Drop => Act::Drop { from, message },
            MailFate::Duplicate => Act::Duplicate { from, message },
        }
    }
}

/// Returns what can happen to the messages in flight to a node, in order.
pub(crate) fn fates<P: Protocol>(
    scenario: &Scenario<P>,
    up: bool,
) -> impl Iterator<Item = MailFate> {
    // A fault with a budget of zero is not part of the scenario, so it is not reported as a bound.
    let (faults, set) = (scenario.faults, scenario.links == Links::Set);
    let open = [
        (MailFate::Deliver, up),
        (MailFate::Drop, faults.drops > 0 && !set && !(up && scenario.lost_only_when_down)),
        (MailFate::Duplicate, faults.duplicates > 0 && !set),
    ];
    open.into_iter().filter_map(|(fate, open)| open.then_some(fate))
}

/// Returns the ticks, crashes and restarts that a node's own state allows. The caller checks ticks
/// against the other clocks.
pub(crate) fn other_acts<P: Protocol>(
    scenario: &Scenario<P>,
    me: NodeId,
    node: &Node<P>,
) -> impl Iterator<Item = Act<P>> {
    let faults = &scenario.faults;
    let open = [
        (Act::Tick, node.clock.is_some()),
        (Act::Crash, node.up && faults.crashes > 0 && scenario.can_crash(me)),
        (Act::Restart, !node.up && faults.restarts > 0),
        (Act::Wiped, !node.up && faults.wipes > 0),
    ];
    open.into_iter().filter_map(|(act, open)| open.then_some(act))
}

/// Selects the invariants to check in a state.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Look {
    /// Whether no message can be delivered.
    pub(crate) quiet: bool,
    /// Whether the protocol must converge from this state.
    pub(crate) settling: bool,
    /// The node that changed last, or `None` for all nodes.
    pub(crate) changed: Option<NodeId>,
    /// Whether all nodes are unchanged since the last check.
    pub(crate) same: bool,
    /// Whether monitors may have observed something since the last check.
    pub(crate) heard: bool,
}

/// Returns every invariant that is violated in a global state with these monitors.
pub(crate) fn violations_of<P: Protocol>(
    scenario: &Scenario<P>,
    world: &World<P>,
    watches: &[Watch<P>],
    look: Look,
) -> Vec<Violation> {
    let mut found = Vec::new();
    let mut watches = watches.iter();
    for invariant in &scenario.invariants {
        let result = match &invariant.scope {
            Scope::Quiet(_) if !look.quiet => Ok(()),
            Scope::Settles(..) if !look.settling => Ok(()),
            Scope::History(_) => {
                let watch = watches.next().expect("a watch for each history invariant");
                watch.broken.clone().map_or(Ok(()), Err)
            }
            _ => asked_now(invariant, scenario, world, look.changed),
        };
        if let Err(broken) = result {
            let reason = broken.to_string();
            found.push(Violation { invariant: invariant.name.to_string(), reason });
        }
    }
    found
}

impl Violation {
    /// Returns the placeholder for a run that violates nothing.
    pub(crate) fn none() -> Violation {
        Violation { invariant: String::new(), reason: String::new() }
    }

    /// Returns the violation for a panic.
    pub(crate) fn of_panic(reason: String) -> Violation {
        Violation { invariant: NO_PANIC.to_string(), reason }
    }

    /// Returns the violation for a goal on the nodes that panicked.
    pub(crate) fn of_goal(goal: &str, panicked: &Panicked) -> Violation {
        Violation::of_panic(Panicked::of_goal(goal, panicked).0)
    }
}

/// Returns a fresh monitor for each history invariant, in order.
pub(crate) fn first_watches<P: Protocol>(scenario: &Scenario<P>) -> Vec<Watch<P>> {
    let mut watches = Vec::new();
    for invariant in &scenario.invariants {
        if let Scope::History(monitor) = &invariant.scope {
            watches.push(Watch { monitor: monitor.copied(), broken: None });
        }
    }
    watches
}

/// Returns whether monitors observe a step.
pub(crate) fn is_sighted<P: Protocol>(step: &Step<P>, out: &Outbox<P>) -> bool {
    match step.act {
        Act::Input { .. } | Act::Crash | Act::Restart | Act::Wiped => true,
        Act::Deliver { .. } | Act::Timeout(_) => !out.events.is_empty(),
        Act::Drop { .. } | Act::Duplicate { .. } | Act::Tick => false,
    }
}
