//! Outlines: what happens in a run, in order, with the other steps left open.

use std::fmt::{self, Debug};
use std::sync::Arc;

use crate::protocol::{Act, Embeds, Node, NodeId, Nodes, Protocol, Step};
use crate::scenario::invariant::nodes_in;
use crate::scenario::lifted::InnerMessage;
use crate::scenario::text::intern;
use crate::scenario::{Faults, InvalidScenario, Scenario, To};
use crate::util::function_id::{FunctionId, UserFn, user_fn};
use crate::util::names::choose_among;
use crate::util::words::pluralize;

type ReachedFn<P> = UserFn<dyn Fn(&P, &Nodes<P>) -> bool + Send + Sync>;
type StepFn<P> = Arc<dyn Fn(&Step<P>) -> bool + Send + Sync>;
type EventFn<P> = Arc<dyn Fn(&<P as Protocol>::Event) -> bool + Send + Sync>;

/// One item of an [outline](Scenario::outline): a step, an event or a condition on the nodes.
///
/// Reports show its description. Its node is a [`NodeId`], or [`To::Any`] for any node.
///
/// If Rust cannot infer the type of a closure's argument, name the protocol: `Waypoint::<Raft>::node`.
#[derive(Clone)]
pub struct Waypoint<P: Protocol> {
    /// The description in reports.
    pub sentence: &'static str,
    /// The condition on the nodes. That of a step or an event is always true.
    pub reached: ReachedFn<P>,
    pub(crate) node: To,
    pattern: Pattern<P>,
}

/// What a waypoint requires of the step at which it happens.
#[derive(Clone)]
enum Pattern<P: Protocol> {
    Nothing,
    Crash,
    Restart,
    /// A timeout, a delivery or an input.
    Handled(StepFn<P>),
    /// Any step, which may be a drop.
    Step(StepFn<P>),
    Event(EventFn<P>),
}

impl<P: Protocol> Waypoint<P> {
    /// The nodes satisfy a condition.
    pub fn nodes(
        description: &str,
        reached: impl Fn(&P, &Nodes<P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        Waypoint {
            sentence: intern(description),
            reached: user_fn!(reached as fn(&P, &Nodes<P>) -> bool),
            node: To::Any,
            pattern: Pattern::Nothing,
        }
    }

    /// One node satisfies a condition. A node that is down still has its last state.
    pub fn node(
        description: &str,
        node: impl Into<To>,
        reached: impl Fn(&Node<P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        let node = node.into();
        let any = move |_: &P, nodes: &Nodes<P>| {
            let mut all = nodes.iter().enumerate();
            all.any(|(index, state)| node.admits(NodeId::at(index)) && reached(state))
        };
        Waypoint { node, ..Waypoint::nodes(description, any) }
    }

    /// A timer for which `matches` returns `true` fires at the node.
    pub fn timeout(
        description: &str,
        node: impl Into<To>,
        matches: impl Fn(&P::Timer) -> bool + Send + Sync + 'static,
    ) -> Self {
        let is_timeout = move |step: &Step<P>| matches!(&step.act, Act::Timeout(it) if matches(it));
        Waypoint::of(description, node.into(), Pattern::Handled(Arc::new(is_timeout)))
    }

    /// The node receives a message. `matches` gets its sender and its content.
    pub fn message(
        description: &str,
        node: impl Into<To>,
        matches: impl Fn(NodeId, &P::Message) -> bool + Send + Sync + 'static,
    ) -> Self {
        let is_delivery = move |step: &Step<P>| match &step.act {
            Act::Deliver { from, message } => matches(*from, message),
            _ => false,
        };
        Waypoint::of(description, node.into(), Pattern::Handled(Arc::new(is_delivery)))
    }

    /// The node accepts an input of a client's script.
    pub fn input(
        description: &str,
        node: impl Into<To>,
        matches: impl Fn(&P::Input) -> bool + Send + Sync + 'static,
    ) -> Self {
        let is_input = move |step: &Step<P>| match &step.act {
            Act::Input { input, .. } => matches(input),
            _ => false,
        };
        Waypoint::of(description, node.into(), Pattern::Handled(Arc::new(is_input)))
    }

    /// The node emits an event. It may do so in the step of the previous waypoint, or in
    /// [`start`](Protocol::start). The nodes start in the order of their ids.
    pub fn event(
        description: &str,
        node: impl Into<To>,
        matches: impl Fn(&P::Event) -> bool + Send + Sync + 'static,
    ) -> Self {
        Waypoint::of(description, node.into(), Pattern::Event(Arc::new(matches)))
    }

    /// The node crashes. The description is `n0 crashes`, or `a node crashes`.
    pub fn crash(node: impl Into<To>) -> Self {
        let node = node.into();
        Waypoint::of(&format!("{} crashes", subject(node)), node, Pattern::Crash)
    }

    /// The node restarts with its durable state. The description is `n0 restarts`, or
    /// `a node restarts`.
    pub fn restart(node: impl Into<To>) -> Self {
        let node = node.into();
        Waypoint::of(&format!("{} restarts", subject(node)), node, Pattern::Restart)
    }

    /// Any other step happens at the node, such as a drop, a duplicate, a tick or a wipe.
    pub fn act(
        description: &str,
        node: impl Into<To>,
        matches: impl Fn(&Act<P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        let pattern = Pattern::Step(Arc::new(move |step: &Step<P>| matches(&step.act)));
        Waypoint::of(description, node.into(), pattern)
    }

    fn of(description: &str, node: To, pattern: Pattern<P>) -> Self {
        let reached: ReachedFn<P> =
            UserFn { id: FunctionId::Untracked, call: Arc::new(|_: &P, _: &Nodes<P>| true) };
        Waypoint { sentence: intern(description), reached, node, pattern }
    }

    pub(crate) fn is_condition(&self) -> bool {
        matches!(self.pattern, Pattern::Nothing)
    }

    /// Whether it is this step, rather than one of its events or the state after it.
    pub(crate) fn is_step(&self, step: &Step<P>) -> bool {
        self.node.admits(step.node)
            && match &self.pattern {
                Pattern::Crash => matches!(step.act, Act::Crash),
                Pattern::Restart => matches!(step.act, Act::Restart),
                Pattern::Handled(matches) | Pattern::Step(matches) => matches(step),
                Pattern::Nothing | Pattern::Event(_) => false,
            }
    }

    /// Converts it to a protocol that embeds its own. No step of that protocol itself matches.
    pub(crate) fn lifted<O: Embeds<P>>(&self, inner: InnerMessage<O, P>) -> Waypoint<O> {
        let lift = |own: StepFn<P>| -> StepFn<O> {
            Arc::new(move |step: &Step<O>| {
                inner_act(&step.act, inner).is_some_and(|act| own(&Step::new(step.node, act)))
            })
        };
        let pattern = match self.pattern.clone() {
            Pattern::Nothing => Pattern::Nothing,
            Pattern::Crash => Pattern::Crash,
            Pattern::Restart => Pattern::Restart,
            Pattern::Handled(own) => Pattern::Handled(lift(own)),
            Pattern::Step(own) => Pattern::Step(lift(own)),
            Pattern::Event(own) => Pattern::Event(Arc::new(move |event: &O::Event| {
                O::event_in(event).is_some_and(|event| own(event))
            })),
        };

        let own = self.reached.clone();
        let id = own.id;
        let reached = move |outer: &O, nodes: &Nodes<O>| own(outer.inner(), &nodes_in(nodes));
        let reached: ReachedFn<O> = UserFn { id, call: Arc::new(reached) };
        Waypoint { sentence: self.sentence, reached, node: self.node, pattern }
    }
}

fn subject(node: To) -> String {
    match node {
        To::Node(node) => node.to_string(),
        To::Any => "a node".to_string(),
    }
}

fn inner_act<O: Embeds<P>, P: Protocol>(act: &Act<O>, inner: InnerMessage<O, P>) -> Option<Act<P>> {
    Some(match act {
        Act::Deliver { from, message } => {
            Act::Deliver { from: *from, message: inner(message)?.clone() }
        }
        Act::Drop { from, message } => Act::Drop { from: *from, message: inner(message)?.clone() },
        Act::Duplicate { from, message } => {
            Act::Duplicate { from: *from, message: inner(message)?.clone() }
        }
        Act::Timeout(timer) => Act::Timeout(O::timer_in(timer)?),
        Act::Input { client, input } => {
            Act::Input { client: *client, input: O::input_in(input)?.clone() }
        }
        Act::Tick => Act::Tick,
        Act::Crash => Act::Crash,
        Act::Restart => Act::Restart,
        Act::Wiped => Act::Wiped,
    })
}

impl<P: Protocol> Debug for Waypoint<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.sentence)
    }
}

/// Returns how many of the `next` waypoints happen in one step, which emits `events` and leads to
/// `nodes`.
///
/// The step itself comes before its events and its state, so only the first waypoint can be that step.
pub(crate) fn count_happening<P: Protocol>(
    next: &[Waypoint<P>],
    (step, events): (&Step<P>, &[P::Event]),
    nodes: (&P, &Nodes<P>),
) -> usize {
    let own = usize::from(next.first().is_some_and(|waypoint| waypoint.is_step(step)));
    own + count_observed(&next[own..], events.iter().map(|event| (step.node, event)), nodes)
}

/// Returns how many of the `next` waypoints are among these events of nodes, in order, or are
/// conditions that `nodes` satisfy.
pub(crate) fn count_observed<'a, P: Protocol>(
    next: &[Waypoint<P>],
    mut events: impl Iterator<Item = (NodeId, &'a P::Event)>,
    (protocol, nodes): (&P, &Nodes<P>),
) -> usize {
    let happens = |waypoint: &&Waypoint<P>| match &waypoint.pattern {
        Pattern::Nothing => (waypoint.reached)(protocol, nodes),
        Pattern::Event(matches) => {
            events.any(|(node, event)| waypoint.node.admits(node) && matches(event))
        }
        Pattern::Crash | Pattern::Restart | Pattern::Handled(_) | Pattern::Step(_) => false,
    };
    next.iter().take_while(happens).count()
}

/// Whether an event of `start` may be one of these waypoints.
pub(crate) fn may_begin_with_event<P: Protocol>(waypoints: &[Waypoint<P>]) -> bool {
    let first = waypoints.iter().find(|waypoint| !waypoint.is_condition());
    first.is_some_and(|waypoint| matches!(waypoint.pattern, Pattern::Event(_)))
}

/// Returns the crashes and restarts that these waypoints name.
pub(crate) fn faults_of<P: Protocol>(waypoints: &[Waypoint<P>]) -> Faults {
    let mut faults = Faults::NONE;
    for waypoint in waypoints {
        faults.crashes += u16::from(matches!(waypoint.pattern, Pattern::Crash));
        faults.restarts += u16::from(matches!(waypoint.pattern, Pattern::Restart));
    }
    faults
}

/// # Outlines
impl<P: Protocol> Scenario<P> {
    /// Adds an outline: what happens, in order. Any other steps may come before, between and after
    /// its waypoints. It begins as the nodes start, or else after the prefix.
    ///
    /// A search prefers the states that are furthest along, so it reaches depths that a full search
    /// cannot. It checks all properties on its way and after the last waypoint. If it ends and no
    /// run has followed the outline, the result is vacuous, and
    /// [`assert_cannot_happen`](crate::testing::Checked::assert_cannot_happen) makes that a test.
    ///
    /// The budgets must allow the faults, timeouts and inputs that the outline names. A
    /// [`depth`](Scenario::depth) bounds the steps from each waypoint to the next, and after the
    /// last. Simulated runs ignore the outline.
    ///
    /// ```
    /// # use splitbrain::*;
    /// # fn incident<P: Protocol<State = bool, Message = u8>>(scenario: Scenario<P>) -> Scenario<P> {
    /// let [server, client] = [NodeId(0), NodeId(1)];
    /// scenario.outline(vec![
    ///     Waypoint::message("the server gets a request", server, |_from, kind| *kind == 1),
    ///     Waypoint::crash(server),
    ///     Waypoint::node("the client has the lock", client, |node| node.state),
    /// ])
    /// # }
    /// ```
    #[doc(alias("scripted_run", "story", "expect"))]
    pub fn outline(mut self, waypoints: Vec<Waypoint<P>>) -> Self {
        self.waypoints.extend(waypoints);
        self
    }

    /// Adds one [condition on the nodes](Waypoint::nodes) to the [outline](Scenario::outline).
    pub fn waypoint(
        self,
        description: &str,
        reached: impl Fn(&P, &Nodes<P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.outline(vec![Waypoint::nodes(description, reached)])
    }

    pub(crate) fn has_outline(&self) -> bool {
        !self.waypoints.is_empty()
    }

    /// Whether a waypoint of the outline may be a drop.
    pub(crate) fn may_outline_drop(&self) -> bool {
        self.waypoints.iter().any(|waypoint| matches!(waypoint.pattern, Pattern::Step(_)))
    }

    /// Returns the descriptions of the waypoints, with the names of nodes.
    pub(crate) fn describe_waypoints(&self) -> Vec<String> {
        self.waypoints.iter().map(|waypoint| self.with_node_names(waypoint.sentence)).collect()
    }

    /// Returns the index of the only waypoint with this description.
    ///
    /// # Errors
    /// An error message that lists the descriptions, or says that there are several.
    pub(crate) fn find_waypoint(&self, description: &str) -> Result<usize, String> {
        let (all, wanted) = (self.describe_waypoints(), self.with_node_names(description));
        let found = Vec::from_iter((0..all.len()).filter(|index| all[*index] == wanted));
        let all = Vec::from_iter(all.iter().map(String::as_str));
        match found[..] {
            [index] => Ok(index),
            [] if all.is_empty() => Err(format!("`{}` has no outline", self.name)),
            [] => Err(format!(
                "the outline has no waypoint `{description}`; {}",
                choose_among(&all, &wanted)
            )),
            _ => Err(format!(
                "the outline has several waypoints `{description}`: give that one its own description"
            )),
        }
    }

    /// Checks that the waypoints name only nodes that exist, and no more crashes than the budget has.
    pub(crate) fn check_outline(&self) -> Result<(), InvalidScenario> {
        let needed = faults_of(&self.waypoints);
        if needed.crashes > self.max_crashes() || needed.restarts > self.faults.restarts {
            let why =
                format!("the outline has {needed}, which is more than Scenario::faults allows");
            return Err(InvalidScenario(why));
        }
        for Waypoint { sentence, node, .. } in &self.waypoints {
            if let To::Node(node) = node
                && node.index() >= self.nodes
            {
                let nodes = pluralize(self.nodes, "node");
                let why =
                    format!("the waypoint `{sentence}` is at {node}, but there are only {nodes}");
                return Err(InvalidScenario(why));
            }
        }
        Ok(())
    }
}

/// The run that has followed most of an [outline](Scenario::outline).
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct FurthestRun {
    /// The waypoints that have happened, each with the number of steps up to it.
    pub reached: Vec<(String, usize)>,
    /// The next waypoint, unless the run has followed the whole outline.
    pub missed: Option<String>,
    /// The diagram of the run, which marks the waypoints.
    pub diagram: String,
}

impl FurthestRun {
    /// Names the missed waypoint, as [`Evidence::unreached`](crate::Evidence::unreached) does.
    pub(crate) fn unreached(&self) -> Option<String> {
        let missed = self.missed.as_ref()?;
        Some(format!("waypoint {} of the outline, `{missed}`", self.reached.len() + 1))
    }
}
