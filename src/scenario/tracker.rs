//! Trackers: invariants whose monitor follows a view of each node, and whose predicate sees that
//! monitor with the nodes.

use std::any::Any;
use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::hash::Hasher;
use std::sync::Arc;

use splitbrain_invariants::InvariantResult;

use crate::protocol::node::try_user_code;
use crate::protocol::{Act, Data, Node, NodeId, Nodes, Protocol};
use crate::scenario::missed::Subject;
use crate::scenario::monitor::{Earlier, Monitor, Observed, downcast};
use crate::scenario::{FunctionId, Invariant, Scenario, Scope};

/// The parts of an invariant of the history and the nodes together. Pass it to [`Invariant::tracking`].
///
/// It has a *monitor*, which is any value of your own, and up to three functions. After each step
/// they run in this order:
///
/// 1. [`on_change`](Self::on_change), if the step has changed a *view* of its node;
/// 2. [`on_observed`](Self::on_observed), for each input, event, crash and restart;
/// 3. [`check`](Self::check), which sees the monitor with the current nodes.
///
/// Here the state of a node is its term, and a restart forgets it. The protocol emits no event.
///
/// ```
/// use splitbrain::properties::Tracker;
/// use splitbrain::*;
/// # #[data(Saved)]
/// # struct Terms;
/// # impl Protocol for Terms {
/// #     type State = u64;
/// #     type Message = Nothing;
/// #     type Timer = Nothing;
/// #     type Input = ();
/// #     type Event = Nothing;
/// #     fn start(&self, _: &mut Outbox<Self>) -> u64 { 0 }
/// #     fn restart(&self, _: &u64, _: &mut Outbox<Self>) -> u64 { 0 }
/// #     fn on_input(&self, term: &mut u64, _: (), _: &mut Outbox<Self>) { *term += 1 }
/// #     fn on_message(&self, _: &mut u64, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
/// # }
///
/// let scenario = Scenario::new("terms", Terms, 2)
///     .client([(To::Any, ())])
///     .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE });
///
/// // This needs no memory, so its monitor is `()`.
/// let grows = Tracker::<Terms, _>::new(()).on_change(
///     |term| *term,
///     |(), change| match change.before {
///         Some(old) if change.after < old => violated(format!("{} leaves term {old}", change.node)),
///         _ => Ok(()),
///     },
/// );
/// let grows = Invariant::tracking("grows", "A term never decreases.", grows);
/// scenario.clone().invariant(grows).explore().assert_violates("grows");
///
/// // This monitor is the highest term so far.
/// let known = Tracker::<Terms, u64>::new(0)
///     .on_change(|term| *term, |highest, change| Ok(*highest = *change.after.max(highest)))
///     .check(|_, highest, nodes| match nodes.iter().any(|node| node.state == *highest) {
///         true => Ok(()),
///         false => violated(format!("no node knows term {highest}")),
///     });
/// let known = Invariant::tracking("known", "Some node knows the highest term.", known);
/// scenario.invariant(known).explore().assert_violates("known");
/// ```
///
/// The monitor is part of the explored state, so keep it small. Views are not, because they follow
/// from the nodes. The functions may [capture variables](Invariant#capturing-variables).
///
/// A result calls the invariant `not exercised` if no view has changed after the start, and `on_observed` never ran.
#[must_use]
pub struct Tracker<P: Protocol, M> {
    monitor: M,
    rules: Rules<P, M>,
    id: FunctionId,
}

/// A change of a node's view, which [`Tracker::on_change`] receives.
#[derive(Debug)]
#[non_exhaustive]
pub struct Change<'a, V> {
    /// The node.
    pub node: NodeId,
    /// The view before the step, or `None` when the node first starts. Before a restart, it is that
    /// of the crashed node.
    pub before: Option<&'a V>,
    /// The view after the step.
    pub after: &'a V,
    /// The kind of step.
    pub cause: Cause,
}

/// The kind of step that has caused a [`Change`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Cause {
    /// The node has started for the first time.
    Start,
    /// It has handled an input.
    Input,
    /// It has crashed. That changes the state only of a service or a program.
    Crash,
    /// It has restarted.
    Restart {
        /// Whether its disk was wiped.
        wiped: bool,
    },
    /// It has taken another step, usually for a message or a timeout.
    Other,
}

impl Cause {
    pub(crate) fn of<P: Protocol>(act: &Act<P>) -> Cause {
        match act {
            Act::Input { .. } => Cause::Input,
            Act::Crash => Cause::Crash,
            Act::Restart => Cause::Restart { wiped: false },
            Act::Wiped => Cause::Restart { wiped: true },
            Act::Deliver { .. }
            | Act::Timeout(_)
            | Act::Drop { .. }
            | Act::Duplicate { .. }
            | Act::Tick => Cause::Other,
        }
    }
}

/// The functions of a tracker, which all states of its monitor share.
struct Rules<P: Protocol, M> {
    view: Option<Box<dyn View<P, M>>>,
    observe: Option<Box<ObserveFn<P, M>>>,
    check: Option<Box<CheckFn<P, M>>>,
    /// The subject of a ready-made invariant.
    subject: Option<(Subject, Sign<P, M>)>,
}

type ObserveFn<P, M> = dyn Fn(&mut M, &Observed<'_, P>) -> InvariantResult + Send + Sync;
type CheckFn<P, M> = dyn Fn(&P, &M, &Nodes<P>) -> InvariantResult + Send + Sync;
type NodeTest<P> = dyn Fn(NodeId, &Node<P>) -> bool + Send + Sync;

/// What shows that a subject has occurred.
pub(crate) enum Sign<P: Protocol, M> {
    /// The monitor satisfies this.
    Monitor(fn(&M) -> bool),
    /// A view changes after the start, and the monitor then satisfies this.
    Change(fn(&M) -> bool),
    /// A running node satisfies this.
    Node(Box<NodeTest<P>>),
}

impl<P: Protocol, M: Data> Tracker<P, M> {
    /// Creates a tracker with the initial value of its monitor. Name the protocol, as in
    /// `Tracker::<Raft, _>::new(0)`, so that Rust can infer the types in your closures.
    pub fn new(monitor: M) -> Self {
        let rules = Rules { view: None, observe: None, check: None, subject: None };
        Tracker { monitor, rules, id: FunctionId::Untracked }
    }

    /// Calls `record` when a node starts, and after each step that changes its `view`. That may update
    /// the monitor, or report a violation.
    ///
    /// The view is computed after every step, so it should copy only what `record` needs.
    ///
    /// # Panics
    /// If the tracker already has a view. Use a tuple to follow several values.
    #[track_caller]
    pub fn on_change<V: PartialEq + Send + 'static>(
        mut self,
        view: impl Fn(&P::State) -> V + Send + Sync + 'static,
        record: impl Fn(&mut M, Change<'_, V>) -> InvariantResult + Send + Sync + 'static,
    ) -> Self {
        assert!(self.rules.view.is_none(), "a tracker has only one `on_change`");
        self.id = self.id.and(FunctionId::of_both(&view, &record));
        self.rules.view = Some(Box::new(Viewing { view, record }));
        self
    }

    /// Calls `record` with each observation, as [`Invariant::history`] does.
    ///
    /// # Panics
    /// If the tracker already has such a function.
    #[track_caller]
    pub fn on_observed(
        mut self,
        record: impl Fn(&mut M, &Observed<'_, P>) -> InvariantResult + Send + Sync + 'static,
    ) -> Self {
        assert!(self.rules.observe.is_none(), "a tracker has only one `on_observed`");
        self.id = self.id.and(FunctionId::of(&record));
        self.rules.observe = Some(Box::new(record));
        self
    }

    /// Evaluates `predicate` in every state. It sees all nodes, including those that are down.
    ///
    /// # Panics
    /// If the tracker already has a predicate.
    #[track_caller]
    pub fn check(
        mut self,
        predicate: impl Fn(&P, &M, &Nodes<P>) -> InvariantResult + Send + Sync + 'static,
    ) -> Self {
        assert!(self.rules.check.is_none(), "a tracker has only one `check`");
        self.id = self.id.and(FunctionId::of(&predicate));
        self.rules.check = Some(Box::new(predicate));
        self
    }

    /// Names what must occur before a ready-made invariant can fail.
    pub(crate) fn about(mut self, subject: Subject, sign: Sign<P, M>) -> Self {
        self.rules.subject = Some((subject, sign));
        self
    }
}

impl<P: Protocol, M: Debug> Debug for Tracker<P, M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tracker").field("monitor", &self.monitor).finish_non_exhaustive()
    }
}

impl<P: Protocol> Invariant<P> {
    /// Creates an invariant of the history and the nodes together, such as "a term never decreases" or
    /// "every member has each acknowledged update". It needs no events.
    ///
    /// For an example, see [`Tracker`].
    #[doc(alias("action property", "monotonic", "never decreases"))]
    pub fn tracking<M: Data>(
        name: &str,
        description: &str,
        tracker: Tracker<P, M>,
    ) -> Invariant<P> {
        let Tracker { monitor, rules, id } = tracker;
        let monitor = Tracking { monitor, rules: Arc::new(rules), has_subject: false };
        Invariant::new(name, description, Scope::History(Box::new(monitor))).with_id(id)
    }

    /// Whether its monitor must see the node of each step.
    pub(crate) fn follows_nodes(&self) -> bool {
        matches!(&self.scope, Scope::History(monitor) if monitor.follows_nodes())
    }

    /// Whether it has a predicate on its monitor and the nodes.
    pub(crate) fn checks_monitor(&self) -> bool {
        matches!(&self.scope, Scope::History(monitor) if monitor.has_predicate())
    }
}

impl<P: Protocol> Scenario<P> {
    /// Whether any monitor must see the node of each step.
    pub(crate) fn follows_nodes(&self) -> bool {
        self.invariants.iter().any(Invariant::follows_nodes)
    }

    /// Returns whether any monitor must see that the node `me` has changed. One that panics must.
    pub(crate) fn sees_change(&self, me: NodeId, before: &Node<P>, after: &Node<P>) -> bool {
        let sees = |invariant: &Invariant<P>| match &invariant.scope {
            Scope::History(monitor) if monitor.follows_nodes() => {
                try_user_code(|| monitor.sees_change(me, before, after)) != Ok(false)
            }
            _ => false,
        };
        self.follows_nodes() && before != after && self.invariants.iter().any(sees)
    }
}

/// The two functions of [`Tracker::on_change`], without the type of the view.
trait View<P: Protocol, M>: Send + Sync {
    fn differs(&self, before: &P::State, after: &P::State) -> bool;

    /// Records a change of the view. Returns `None` if there is none.
    fn record(
        &self,
        monitor: &mut M,
        node: NodeId,
        earlier: Earlier<'_, P>,
        state: &P::State,
        cause: Cause,
    ) -> Option<InvariantResult>;
}

struct Viewing<F, R> {
    view: F,
    record: R,
}

impl<P: Protocol, M, V: PartialEq + Send + 'static, F, R> View<P, M> for Viewing<F, R>
where
    F: Fn(&P::State) -> V + Send + Sync,
    R: Fn(&mut M, Change<'_, V>) -> InvariantResult + Send + Sync,
{
    fn differs(&self, before: &P::State, after: &P::State) -> bool {
        (self.view)(before) != (self.view)(after)
    }

    fn record(
        &self,
        monitor: &mut M,
        node: NodeId,
        earlier: Earlier<'_, P>,
        state: &P::State,
        cause: Cause,
    ) -> Option<InvariantResult> {
        let view = (self.view)(state);
        let mut record = |before: Option<&V>| {
            let change = Change { node, before, after: &view, cause };
            (before != Some(&view)).then(|| (self.record)(monitor, change))
        };

        match earlier {
            Earlier::Node(before) => record(before.map(|it| (self.view)(&it.state)).as_ref()),
            Earlier::View(Some(last)) => {
                let last: &mut V = last.downcast_mut().expect("a view of this tracker");
                let result = record(Some(last));
                *last = view;
                result
            }
            Earlier::View(last @ None) => {
                let result = record(None);
                *last = Some(Box::new(view));
                result
            }
        }
    }
}

/// One state of a tracker.
struct Tracking<P: Protocol, M> {
    monitor: M,
    rules: Arc<Rules<P, M>>,
    /// Whether a step has shown the subject.
    has_subject: bool,
}

impl<P: Protocol, M> Tracking<P, M> {
    fn is_subject(&self, me: NodeId, node: &Node<P>) -> bool {
        matches!(&self.rules.subject, Some((_, Sign::Node(is))) if node.up && is(me, node))
    }
}

impl<P: Protocol, M: Debug> Debug for Tracking<P, M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.monitor.fmt(f)
    }
}

impl<P: Protocol, M: Data> Monitor<P> for Tracking<P, M> {
    fn observe(&mut self, observed: &Observed<'_, P>) -> InvariantResult {
        let Some(observe) = &self.rules.observe else { return Ok(()) };
        self.has_subject |= self.rules.subject.is_none();
        observe(&mut self.monitor, observed)
    }

    fn follows_nodes(&self) -> bool {
        self.rules.view.is_some() || matches!(self.rules.subject, Some((_, Sign::Node(_))))
    }
    fn sees_change(&self, me: NodeId, before: &Node<P>, after: &Node<P>) -> bool {
        self.rules.view.as_ref().is_some_and(|view| view.differs(&before.state, &after.state))
            || self.is_subject(me, after) && !self.is_subject(me, before)
    }
    fn observe_node(
        &mut self,
        me: NodeId,
        earlier: Earlier<'_, P>,
        node: &Node<P>,
        cause: Cause,
    ) -> InvariantResult {
        self.has_subject = self.has_subject || self.is_subject(me, node);
        let Some(view) = &self.rules.view else { return Ok(()) };
        let Some(result) = view.record(&mut self.monitor, me, earlier, &node.state, cause) else {
            return Ok(());
        };

        self.has_subject |= cause != Cause::Start
            && match &self.rules.subject {
                None => true,
                Some((_, Sign::Change(counts))) => counts(&self.monitor),
                Some((_, Sign::Monitor(_) | Sign::Node(_))) => false,
            };
        result
    }

    fn has_predicate(&self) -> bool {
        self.rules.check.is_some()
    }
    fn check(&self, protocol: &P, nodes: &Nodes<P>) -> InvariantResult {
        match &self.rules.check {
            Some(check) => check(protocol, &self.monitor, nodes),
            None => Ok(()),
        }
    }

    fn subject(&self) -> Option<Subject> {
        match &*self.rules {
            Rules { subject: Some((subject, _)), .. } => Some(*subject),
            Rules { view: Some(_), .. } => Some(Subject::Change),
            // It is an invariant of the nodes alone.
            Rules { observe: None, check: Some(_), .. } => None,
            Rules { .. } => Some(Subject::Observation),
        }
    }
    fn has_seen_action(&self) -> bool {
        match &self.rules.subject {
            Some((_, Sign::Monitor(shows))) => shows(&self.monitor),
            _ => self.has_subject,
        }
    }

    fn clone_box(&self) -> Box<dyn Monitor<P>> {
        let rules = Arc::clone(&self.rules);
        Box::new(Tracking { monitor: self.monitor.clone(), rules, has_subject: self.has_subject })
    }
    fn dyn_cmp(&self, other: &dyn Monitor<P>) -> Ordering {
        self.monitor.cmp(&downcast::<P, Self>(other).monitor)
    }
    fn dyn_eq(&self, other: &dyn Monitor<P>) -> bool {
        self.monitor == downcast::<P, Self>(other).monitor
    }
    fn dyn_hash(&self, mut hasher: &mut dyn Hasher) {
        self.monitor.hash(&mut hasher);
    }
    fn is_stateful(&self) -> bool {
        size_of::<M>() > 0
    }
    fn as_any(&self) -> &dyn Any {
        self
    }
}
