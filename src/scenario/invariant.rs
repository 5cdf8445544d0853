//! Invariants: the properties that must hold.

use std::any::type_name;
use std::fmt::{self, Debug};
use std::sync::Arc;

use splitbrain_invariants::InvariantResult;

use crate::invariants::{Counter, Linearizable, LinearizableRequests};
use crate::protocol::node::try_user_code;
use crate::protocol::{Data, Embeds, Node, NodeId, Nodes, Protocol, Shared, Span, World};
use crate::scenario::cuts::WhenCut;
use crate::scenario::missed::Subject;
use crate::scenario::monitor::{LiftedMonitor, Projection};
use crate::scenario::recovery::RecoveryConfig;
use crate::scenario::temporal::{InnerLiveness, LivenessProperty};
use crate::scenario::text::intern;
use crate::scenario::{CheckFactory, ConvergenceRules, FunctionId, RecoveryRules, RefinementKind};

pub use crate::scenario::goal::Goal;
pub(crate) use crate::scenario::goal::GoalCondition;
pub(crate) use crate::scenario::monitor::{Earlier, LastView, Monitor, downcast};
pub use crate::scenario::monitor::{MonitorState, Observed};

/// The name of the built-in invariant that no handler panics.
pub const NO_PANIC: &str = "no-panic";

/// The name of the built-in invariant that handlers are pure functions.
pub const DETERMINISTIC: &str = "deterministic";

/// A property that must hold; see [`Scenario::invariant`](crate::Scenario::invariant).
///
/// Every constructor takes a short name, a one-sentence description for reports, and a function
/// that returns [`InvariantResult`]: `Ok(())`, or [`violated`](crate::violated) with the reason. Use the first constructor in
/// this list that can express the property:
///
/// - [`node`](Invariant::node): safety of each node on its own.
/// - [`nodes`](Invariant::nodes): safety of all nodes together.
/// - [`history`](Invariant::history): safety of the sequence of inputs and events, such as
///   linearizability.
/// - [`tracking`](Invariant::tracking): safety of how the nodes change, or of the history and the
///   nodes together.
/// - [`world`](Invariant::world): safety of the nodes and the messages in flight.
/// - [`quiescent`](Invariant::quiescent): holds whenever no message can be delivered.
/// - [`responds`](Invariant::responds): every request is answered after faults stop.
/// - [`recovers`](Invariant::recovers): liveness, on every schedule after faults stop.
/// - [`stabilizes`](Invariant::stabilizes): the same, and the predicate then stays true.
/// - [`converges`](Invariant::converges): liveness, on one schedule after faults stop.
///
/// # Example
///
/// Node `n0` broadcasts a decision once, so the others learn it only if no message is lost. The
/// state of a node is whether it knows the decision. A node that learns it emits an event.
///
/// ```
/// # use splitbrain::*;
/// # #[data(Saved)]
/// # struct Decide;
/// # impl Protocol for Decide {
/// #     type State = bool;
/// #     type Message = ();
/// #     type Timer = Nothing;
/// #     type Input = ();
/// #     type Event = ();
/// #     fn start(&self, _: &mut Outbox<Self>) -> bool { false }
/// #     fn on_input(&self, knows: &mut bool, _: (), out: &mut Outbox<Self>) {
/// #         *knows = true;
/// #         out.broadcast(());
/// #     }
/// #     fn on_message(&self, knows: &mut bool, _: NodeId, _: (), out: &mut Outbox<Self>) {
/// #         *knows = true;
/// #         out.emit(());
/// #     }
/// # }
/// fn agree(_: &Decide, nodes: &Nodes<Decide>) -> InvariantResult {
///     let agree = nodes.iter().all(|node| node.state == nodes[0].state);
///     if agree { Ok(()) } else { violated("only some nodes know") }
/// }
/// let scenario = Scenario::new("decide", Decide, 3).client([(To::Node(NodeId(0)), ())]);
/// let check = |invariant| scenario.clone().invariant(invariant).explore();
///
/// // Safety.
/// let secret = Invariant::<Decide>::node("secret", "Only n0 knows.", |_, id, node| {
///     if node.state && id != NodeId(0) { violated(format!("{id} knows")) } else { Ok(()) }
/// });
/// check(secret).assert_violates("secret");
/// check(Invariant::nodes("agree", "Nodes always agree.", agree)).assert_violates("agree");
/// check(Invariant::quiescent("agree", "Idle nodes agree.", agree)).assert_holds();
///
/// // Liveness.
/// let config = RecoveryConfig::default();
/// let recovers = Invariant::recovers("agree", "Nodes come to agree.", config, agree);
/// check(recovers.clone()).assert_holds();
/// check(recovers.clone().despite_loss()).assert_violates("agree");
/// check(recovers.despite_cuts(1)).assert_violates("agree");
/// check(Invariant::stabilizes("agree", "It lasts.", config, 1.s(), agree)).assert_holds();
///
/// fn track(waiting: &mut Obligations<NodeId>, observed: &Observed<'_, Decide>) {
///     match observed {
///         Observed::Input { .. } => waiting.open(NodeId(2)),
///         Observed::Event { node, .. } => waiting.close(node),
///         Observed::Crash { .. } | Observed::Restart { .. } => {}
///     }
/// }
/// check(Invariant::responds("learns", "n2 learns the decision.", config, track)).assert_holds();
/// ```
///
/// # Capturing variables
///
/// These constructors take function pointers, so that Rust can infer the protocol from where the
/// invariant is used. For a closure that captures variables, add `_capturing` to the constructor's
/// name, and name the protocol: `Invariant::<Election>::node_capturing(name, description, move |_,
/// _, node| ..)`. The same goes for a [`Goal`] and a [`Mapping`](crate::Mapping).
///
/// No file records a captured value. So a scenario that has one cannot use checkpoints, several
/// machines or shards, and cannot resume a campaign. When you replay a saved counterexample, the
/// invariant uses the value that it captures now. To make the replay fail if that value has
/// changed, include the value in the invariant's name, which you can build at run time.
#[doc(alias("Property", "safety"))]
#[derive(Clone, Debug)]
pub struct Invariant<P: Protocol> {
    /// The name used in files and on the command line, such as `election-safety`.
    pub name: &'static str,
    /// The description, such as "At most one leader is elected in a term."
    pub sentence: &'static str,
    /// The check and what it reads, which determines its cost.
    pub(crate) scope: Scope<P>,
    /// An incremental check for when a single node has changed.
    pub(crate) incremental: Option<CheckFactory<P>>,
    /// The user's predicate. A checkpoint vouches only for the one that was checked.
    pub(crate) predicate: FunctionId,
    /// Whether states outside the state constraint are exempt.
    pub(crate) only_within_constraint: bool,
    /// Whether it is known to read only the state of a transition system, and not its timers.
    pub(crate) reads_only_state: bool,
    /// Whether the monitor's type names `LinearizableRequests`, which ignores some responses.
    pub(crate) ignores_responses: bool,
    /// The rules under which the monitor's obligations must be met, if it has any.
    pub(crate) responses: Option<RecoveryRules>,
    /// Set by [`Invariant::despite_drift`].
    pub(crate) despite_drift: bool,
    /// Whether it judges a file of format 1, for which timers fire in any order until faults stop, and
    /// a loop need not repeat with random samples.
    pub(crate) has_former_rules: bool,
    /// What it demands while a link stays cut, if that differs.
    pub(crate) when_cut: Option<WhenCut<P>>,
    /// A costly check of each node, which only `rebuilding` adds to the scope.
    pub(crate) rebuild: Option<Rebuild<P>>,
}

/// Rebuilds the view of a document many times, and fails if it differs.
#[derive(Clone)]
pub(crate) struct Rebuild<P: Protocol>(pub(crate) Arc<NodeFn<P, InvariantResult>>);

impl<P: Protocol> Debug for Rebuild<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Rebuild")
    }
}

/// The kind of an [`Invariant`], which corresponds to the constructor that created it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum InvariantKind {
    /// Created by [`Invariant::node`] or [`Scenario::always`](crate::Scenario::always).
    Node,
    /// Created by [`Invariant::nodes`].
    Nodes,
    /// Created by [`Invariant::world`].
    World,
    /// Created by [`Invariant::quiescent`].
    Quiescent,
    /// Created by [`Invariant::converges`].
    Converges,
    /// Created by [`Invariant::recovers`], [`Invariant::responds`] or [`Invariant::stabilizes`].
    Recovers,
    /// Created by [`Invariant::history`] or [`Scenario::refines`](crate::Scenario::refines).
    History,
    /// A liveness property of a transition system; see
    /// [`Scenario::temporal`](crate::Scenario::temporal).
    Temporal,
    /// Created by [`Invariant::tracking`], with a view or a predicate.
    Tracking,
}

impl InvariantKind {
    /// Returns the name of the kind in JSON reports: `node`, `nodes`, `world`, `quiet`, `settles`,
    /// `recovers`, `temporal`, `history` or `tracking`.
    pub fn as_str(self) -> &'static str {
        match self {
            InvariantKind::Node => "node",
            InvariantKind::Nodes => "nodes",
            InvariantKind::World => "world",
            InvariantKind::Quiescent => "quiet",
            InvariantKind::Converges => "settles",
            InvariantKind::Recovers => "recovers",
            InvariantKind::Temporal => "temporal",
            InvariantKind::History => "history",
            InvariantKind::Tracking => "tracking",
        }
    }
}

/// The check of an invariant. Each function is the user's, or a wrapper that applies it to an
/// embedded protocol.
pub(crate) enum Scope<P: Protocol> {
    Node(Arc<NodeFn<P, InvariantResult>>),
    Nodes(Arc<NodesFn<P, InvariantResult>>),
    World(Arc<WorldFn<P, InvariantResult>>),
    Quiescent(Arc<NodesFn<P, InvariantResult>>),
    Converges(ConvergenceRules, Arc<NodesFn<P, InvariantResult>>),
    Recovers(RecoveryRules, Arc<NodesFn<P, InvariantResult>>),
    Temporal(Arc<dyn LivenessProperty<P>>),
    History(Box<dyn Monitor<P>>),
}

/// Functions of one node, of all nodes, of the global state, and of an observation.
pub(crate) type NodeFn<P, T> = dyn Fn(&P, NodeId, &Node<P>) -> T + Send + Sync;
pub(crate) type NodesFn<P, T> = dyn Fn(&P, &Nodes<P>) -> T + Send + Sync;
pub(crate) type WorldFn<P, T> = dyn Fn(&P, &World<P>) -> T + Send + Sync;
pub(crate) type ObservedFn<P, T> = dyn Fn(&P, &Observed<'_, P>) -> T + Send + Sync;

impl<P: Protocol> Invariant<P> {
    pub(crate) fn new(name: &str, description: &str, scope: Scope<P>) -> Invariant<P> {
        Invariant {
            name: intern(name),
            sentence: intern(description),
            scope,
            incremental: None,
            predicate: FunctionId::Untracked,
            only_within_constraint: false,
            reads_only_state: false,
            ignores_responses: false,
            responses: None,
            despite_drift: false,
            has_former_rules: false,
            when_cut: None,
            rebuild: None,
        }
    }

    /// Records the address of the user's predicate.
    pub(super) fn with_predicate(self, address: usize) -> Invariant<P> {
        self.with_id(FunctionId::at(address))
    }

    /// Records the id of the user's predicate.
    pub(crate) fn with_id(self, predicate: FunctionId) -> Invariant<P> {
        Invariant { predicate, ..self }
    }

    /// Creates an invariant of each node on its own. It is checked whenever a node changes.
    ///
    /// For an example, see [`Invariant`](Invariant#example).
    pub fn node(
        name: &str,
        description: &str,
        check: fn(&P, NodeId, &Node<P>) -> InvariantResult,
    ) -> Invariant<P> {
        Invariant::new(name, description, Scope::Node(Arc::new(check)))
            .with_predicate(check as usize)
    }

    /// Creates an invariant of all nodes together, including those that are down. It does not see
    /// messages.
    ///
    /// For an example, see the [crate documentation](crate#example).
    #[doc(alias = "always")]
    pub fn nodes(
        name: &str,
        description: &str,
        check: fn(&P, &Nodes<P>) -> InvariantResult,
    ) -> Invariant<P> {
        Invariant::new(name, description, Scope::Nodes(Arc::new(check)))
            .with_predicate(check as usize)
    }

    /// Creates an invariant of the global state: the nodes and the messages in flight. This is the
    /// most expensive kind of state invariant.
    #[doc(alias = "global")]
    pub fn world(
        name: &str,
        description: &str,
        check: fn(&P, &World<P>) -> InvariantResult,
    ) -> Invariant<P> {
        Invariant::new(name, description, Scope::World(Arc::new(check)))
            .with_predicate(check as usize)
    }

    /// Creates an invariant that is checked only in quiescent states: those in which no running
    /// node has a message waiting, except for messages that it [defers](Protocol::defers). It finds
    /// stalls that safety invariants miss. A check that reaches no quiescent state is vacuous.
    ///
    /// Pending timeouts do not prevent quiescence, so a node may still be about to retry a lost
    /// request. Accept such a node ([`Node::has_set`]), or use [`recovers`](Invariant::recovers).
    ///
    /// For an example, see [`Invariant`](Invariant#example).
    #[doc(alias = "deadlock")]
    pub fn quiescent(
        name: &str,
        description: &str,
        check: fn(&P, &Nodes<P>) -> InvariantResult,
    ) -> Invariant<P> {
        Invariant::quiescent_capturing(name, description, check).with_predicate(check as usize)
    }

    /// Creates a sampled liveness property: after faults stop, *one* fair, timed run from each state
    /// must reach a state in which `recovered` holds, within `within` of virtual time.
    ///
    /// A pass is no proof, because other schedules are not tried; [`recovers`](Invariant::recovers)
    /// tries them all. A search uses one seed for the delays of timers and the choices of handlers,
    /// and each simulated run uses another.
    ///
    /// The run starts only from states without messages in flight. With
    /// [`despite_loss`](Invariant::despite_loss) or on [set links](crate::Links::Set), it starts from
    /// every state, and loses those messages. Nodes restart or stay down as for `recovers`. Clients
    /// send nothing, but a perfect failure detector reports.
    ///
    /// A message takes 10 ms, or less if timeouts or `within` are short. A run that has neither
    /// converged nor reached its deadline after 200,000 steps makes the check inconclusive.
    ///
    /// Simulation checks this once per run, in the first such state after faults stop. A run without
    /// one must converge from its last state, with the messages in flight delivered, or the simulation
    /// is inconclusive.
    ///
    /// ```
    /// use splitbrain::{Invariant, Protocol, Units, violated};
    ///
    /// fn agreement<P: Protocol>() -> Invariant<P> {
    ///     Invariant::converges("agree", "Both nodes have the same state.", 5.s(), |_, nodes| {
    ///         if nodes[0].state == nodes[1].state { Ok(()) } else { violated("they differ") }
    ///     })
    /// }
    /// ```
    #[doc(alias = "convergence")]
    pub fn converges(
        name: &str,
        description: &str,
        within: Span,
        recovered: fn(&P, &Nodes<P>) -> InvariantResult,
    ) -> Invariant<P> {
        Invariant::converges_capturing(name, description, within, recovered)
            .with_predicate(recovered as usize)
    }

    /// Creates a liveness property: faults may stop at any moment, and from then on *every*
    /// schedule must reach a state in which `recovered` holds. It need not hold afterwards.
    ///
    /// After faults stop, the messages in flight are delivered in any order, no node crashes, and a
    /// timer fires only when no message can be delivered. Timers then keep their delays, and those of one
    /// node also keep their order before, unless the property must hold [despite drift](Invariant::despite_drift).
    /// Clients send nothing, nodes that are down restart or [stay down](crate::Faults::restarts), and a
    /// [perfect failure detector](crate::Scenario::input_guard_about) keeps reporting.
    ///
    /// Messages are lost only as the scenario allows: by its [`drops`](crate::Faults::drops), on
    /// [set links](crate::Links::Set), or with [`despite_loss`](Invariant::despite_loss). Each loss
    /// is a step of the counterexample.
    ///
    /// Exploration checks this from every state that it reached. It reports the most timeouts that
    /// recovery takes, or a run that ends or loops without recovering. A simulated run samples a
    /// few schedules when its faults stop.
    ///
    /// For an example, see [`Invariant`](Invariant#example).
    #[doc(alias("eventually", "liveness", "leads to"))]
    pub fn recovers(
        name: &str,
        description: &str,
        config: RecoveryConfig,
        recovered: fn(&P, &Nodes<P>) -> InvariantResult,
    ) -> Invariant<P> {
        let rules = RecoveryRules::new(config);
        Invariant::new(name, description, Scope::Recovers(rules, Arc::new(recovered)))
    }

    /// Creates a liveness property: faults may stop at any moment, and on *every* schedule from
    /// then on, `stable` must eventually become true and stay true. A violation is a run that ends
    /// while it is false, or a loop in which it is false again and again.
    ///
    /// The rules are those of [`recovers`](Invariant::recovers), except that timers follow their
    /// delays exactly. Messages take no time, each timer fires within its declared range, and one
    /// that is set when faults stop may have any part of its delay left. So a failure detector that
    /// waits for three missed heartbeats is stable, and one whose timeout is too short is not.
    ///
    /// Exploration follows each run until it repeats a state. A counter that grows forever makes
    /// it inconclusive, unless that is a [declared term](Protocol::terms_in_state).
    ///
    /// A simulated run samples a few schedules when its faults stop. Each passes once `stable` has
    /// held for `sampled_for` without interruption, so choose several times the longest timeout.
    /// If a schedule has neither passed nor looped in ten times as long, the result is inconclusive.
    ///
    /// ```
    /// use splitbrain::{Invariant, Protocol, RecoveryConfig, Units, violated};
    ///
    /// // The state of a node is whether it leads.
    /// fn stable_leader<P: Protocol<State = bool>>() -> Invariant<P> {
    ///     Invariant::<P>::stabilizes(
    ///         "stable-leader",
    ///         "Eventually there is always exactly one leader.",
    ///         RecoveryConfig::default(),
    ///         2.s(),
    ///         |_, nodes| match nodes.iter().filter(|node| node.up && node.state).count() {
    ///             1 => Ok(()),
    ///             leaders => violated(format!("there are {leaders} leaders")),
    ///         },
    ///     )
    /// }
    /// ```
    ///
    /// The example of [`Invariant`](Invariant#example) checks such a property.
    ///
    /// # Panics
    /// If `sampled_for` is zero.
    #[doc(alias("eventually always", "stability", "stabilises"))]
    #[track_caller]
    pub fn stabilizes(
        name: &str,
        description: &str,
        config: RecoveryConfig,
        sampled_for: Span,
        stable: fn(&P, &Nodes<P>) -> InvariantResult,
    ) -> Invariant<P> {
        Invariant::stabilizes_capturing(name, description, config, sampled_for, stable)
            .with_predicate(stable as usize)
    }

    /// Makes [`responds`](Invariant::responds), [`recovers`](Invariant::recovers),
    /// [`stabilizes`](Invariant::stabilizes) or [`converges`](Invariant::converges) also cover message
    /// loss, whatever the scenario's budget of drops is. Unlike a budget, this adds no states to the main search.
    ///
    /// A message to a node that is down may be lost. So may all messages in flight at the moment
    /// when faults stop, unless the links are FIFO, timers wait for messages, or the scenario
    /// assumes [`lost_only_when_down`](crate::Scenario::lost_only_when_down). In the first two cases,
    /// the check is inconclusive unless the scenario has drops or makes that assumption.
    ///
    /// For an example, see [`Invariant`](Invariant#example).
    ///
    /// # Panics
    /// If the invariant is of another kind.
    #[must_use]
    #[track_caller]
    pub fn despite_loss(mut self) -> Invariant<P> {
        let name = self.name;
        let Some(despite_loss) = self.despite_loss_mut() else {
            panic!(
                "`{name}`: despite_loss applies only to responds, recovers, stabilizes and converges"
            )
        };
        *despite_loss = true;
        self
    }

    /// Makes a liveness property also cover timers that *drift* from their delays. Without this, a
    /// failure that needs drift is only a warning.
    ///
    /// Until faults stop, the timers of a node then fire in any order, as they do for safety. After
    /// that, [`responds`](Invariant::responds) and [`recovers`](Invariant::recovers) let up to
    /// [`RecoveryConfig::overtaken`] other timeouts overtake a timer.
    /// [`stabilizes`](Invariant::stabilizes) and [`converges`](Invariant::converges) keep the delays.
    ///
    /// ```
    /// use splitbrain::{Invariant, Protocol, RecoveryConfig, violated};
    ///
    /// // The state of a node is whether it has flushed its buffer.
    /// fn flushes<P: Protocol<State = bool>>() -> Invariant<P> {
    ///     let config = RecoveryConfig::default();
    ///     Invariant::<P>::recovers("flushes", "The buffer is flushed.", config, |_, nodes| {
    ///         if nodes[0].state { Ok(()) } else { violated("it is not") }
    ///     })
    ///     .despite_drift()
    /// }
    /// ```
    ///
    /// # Panics
    /// If the invariant is of another kind than these four.
    #[must_use]
    #[track_caller]
    pub fn despite_drift(self) -> Invariant<P> {
        assert!(
            self.is_liveness(),
            "`{}`: despite_drift applies only to responds, recovers, stabilizes and converges",
            self.name
        );
        Invariant { despite_drift: true, ..self }
    }

    /// Returns the setting of [`despite_loss`](Self::despite_loss), if this kind of invariant has it.
    pub(crate) fn despite_loss_mut(&mut self) -> Option<&mut bool> {
        match (&mut self.scope, &mut self.responses) {
            (Scope::Recovers(rules, _), _) | (_, Some(rules)) => Some(&mut rules.despite_loss),
            (Scope::Converges(rules, _), _) => Some(&mut rules.despite_loss),
            _ => None,
        }
    }

    pub(crate) fn is_despite_loss(&self) -> bool {
        self.recovery_rules().is_some_and(|rules| rules.despite_loss)
            || self.convergence_rules().is_some_and(|rules| rules.despite_loss)
    }

    /// Returns the rules that the builder method `setting` changes.
    #[track_caller]
    pub(super) fn recovery_rules_mut(&mut self, setting: &str) -> &mut RecoveryRules {
        match (&mut self.scope, &mut self.responses) {
            (Scope::Recovers(rules, _), _) | (_, Some(rules)) => rules,
            _ => panic!(
                "`{}`: {setting} applies only to responds, recovers and stabilizes",
                self.name
            ),
        }
    }

    /// Creates an invariant of the history. `project` receives each [`Observed`] in order, updates
    /// `monitor`, and reports a violation.
    ///
    /// The monitor can be one from [`invariants`](crate::invariants), or any value of your own. It
    /// is part of the explored state, so keep it small and discard what no longer matters.
    ///
    /// A result calls the invariant `not exercised` if `project` never ran, or if the monitor checks
    /// linearizability and no operation completed.
    ///
    /// For an example, see [chapter 2 of the guide](crate::guide::chapter_2).
    #[doc(alias("monitor", "history variable", "linearizability"))]
    #[doc(alias("record_msg_in", "record_msg_out"))]
    pub fn history<M: Data>(
        name: &str,
        description: &str,
        monitor: M,
        project: fn(&mut M, &Observed<'_, P>) -> InvariantResult,
    ) -> Invariant<P> {
        Invariant::of_monitor(name, description, monitor, project)
    }

    /// Creates an invariant of the history. `project` is cloned with each state of the monitor.
    pub(crate) fn of_monitor<M: Data>(
        name: &str,
        description: &str,
        monitor: M,
        project: impl Fn(&mut M, &Observed<'_, P>) -> InvariantResult + Clone + Send + Sync + 'static,
    ) -> Invariant<P> {
        // A monitor is any `Data`, so only the name of its type and its `Debug` output show what it is
        // made of. The former names what an empty collection holds, and the latter the fields of a struct.
        let has_type = |part: &str| {
            part.split_inclusive('<').next().is_some_and(|path| type_name::<M>().contains(path))
        };
        let ignores_responses = has_type(type_name::<LinearizableRequests<Counter>>());
        let is_linearizability = ignores_responses
            || has_type(type_name::<Linearizable<Counter>>())
            || try_user_code(|| format!("{monitor:?}"))
                .is_ok_and(|text| text.contains("Linearizable { possible: "));

        let subject = if is_linearizability { Subject::Operation } else { Subject::Observation };
        let monitor = Projection { monitor, project, subject, has_subject: false };
        Invariant {
            ignores_responses,
            ..Invariant::new(name, description, Scope::History(Box::new(monitor)))
        }
    }

    /// Marks a ready-made invariant whose monitor records all that it is about.
    pub(crate) fn requiring_record(mut self) -> Invariant<P> {
        if let Scope::History(monitor) = &mut self.scope {
            monitor.require_record();
        }
        self
    }

    /// Returns what must occur before the invariant can fail.
    pub(crate) fn subject(&self) -> Option<Subject> {
        match &self.scope {
            Scope::History(_) if self.responses.is_some() => Some(Subject::Obligation),
            Scope::History(monitor) if monitor.refinement().is_some() => {
                Some(Subject::AbstractStep)
            }
            Scope::History(monitor) => monitor.subject(),
            _ => None,
        }
    }

    /// Lifts the invariant to a protocol that [embeds](Embeds) this one. It sees only the inner
    /// states, events and inputs.
    ///
    /// With an event it sees the inner state at the end of the *outer* handler, which may have run
    /// several inner ones. Quiescence and convergence are those of the outer protocol.
    ///
    /// # Panics
    /// If it reads the messages in flight, like a [`world`](Invariant::world) invariant: messages
    /// cannot be mapped back.
    pub fn seen_through<O: Embeds<P>>(self) -> Invariant<O> {
        assert!(
            !self.reads_messages(),
            "`{}` reads the messages in flight, so it cannot be seen through an outer protocol",
            self.name
        );
        self.lifted(inner_nodes)
    }

    /// Like [`seen_through`](Self::seen_through), with a function that converts the global state
    /// for an invariant that reads the messages in flight.
    pub(crate) fn lifted<O: Embeds<P>>(self, inner: fn(&World<O>) -> World<P>) -> Invariant<O> {
        let inner = if self.reads_messages() { inner } else { inner_nodes };

        Invariant {
            scope: lift_scope(self.scope, inner),
            when_cut: self.when_cut.map(WhenCut::lifted),
            rebuild: self.rebuild.map(|Rebuild(check)| Rebuild(lift_node_check(check))),
            incremental: None,

            name: self.name,
            sentence: self.sentence,
            predicate: self.predicate,
            only_within_constraint: self.only_within_constraint,
            reads_only_state: self.reads_only_state,
            ignores_responses: self.ignores_responses,
            responses: self.responses,
            despite_drift: self.despite_drift,
            has_former_rules: self.has_former_rules,
        }
    }

    /// Returns the rules of the recovery search, if that checks the invariant.
    pub(crate) fn recovery_rules(&self) -> Option<RecoveryRules> {
        match self.scope {
            Scope::Recovers(rules, _) => Some(rules),
            _ => self.responses,
        }
    }

    /// Whether [`stabilizes`](Self::stabilizes) has created the invariant.
    pub(crate) fn is_stability(&self) -> bool {
        self.recovery_rules().is_some_and(RecoveryRules::is_stability)
    }

    /// Whether a state has a monitor for the invariant.
    pub(crate) fn has_monitor(&self) -> bool {
        matches!(self.scope, Scope::History(_))
    }

    /// Whether the check receives the messages in flight.
    pub(crate) fn reads_messages(&self) -> bool {
        matches!(self.scope, Scope::World(_)) || self.refinement() == Some(RefinementKind::World)
    }

    /// Returns what the invariant reads, if it is a refinement.
    pub(crate) fn refinement(&self) -> Option<RefinementKind> {
        let Scope::History(monitor) = &self.scope else { return None };
        monitor.refinement()
    }

    /// Returns the kind of the invariant.
    pub fn kind(&self) -> InvariantKind {
        match self.scope {
            Scope::Node(_) => InvariantKind::Node,
            Scope::Nodes(_) => InvariantKind::Nodes,
            Scope::World(_) => InvariantKind::World,
            Scope::Quiescent(_) => InvariantKind::Quiescent,
            Scope::Converges(..) => InvariantKind::Converges,
            Scope::Recovers(..) => InvariantKind::Recovers,
            Scope::Temporal(_) => InvariantKind::Temporal,
            Scope::History(_) if self.responses.is_some() => InvariantKind::Recovers,
            Scope::History(_) if self.follows_nodes() || self.checks_monitor() => {
                InvariantKind::Tracking
            }
            Scope::History(_) => InvariantKind::History,
        }
    }
}

impl<P: Protocol> Clone for Scope<P> {
    fn clone(&self) -> Self {
        match self {
            Scope::Node(check) => Scope::Node(Arc::clone(check)),
            Scope::Nodes(check) => Scope::Nodes(Arc::clone(check)),
            Scope::World(check) => Scope::World(Arc::clone(check)),
            Scope::Quiescent(check) => Scope::Quiescent(Arc::clone(check)),
            Scope::Converges(rules, recovered) => Scope::Converges(*rules, Arc::clone(recovered)),
            Scope::Recovers(rules, recovered) => Scope::Recovers(*rules, Arc::clone(recovered)),
            Scope::Temporal(property) => Scope::Temporal(Arc::clone(property)),
            Scope::History(monitor) => Scope::History(monitor.clone_box()),
        }
    }
}

impl<P: Protocol> Debug for Scope<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Scope::Node(_) => "Node",
            Scope::Nodes(_) => "Nodes",
            Scope::World(_) => "World",
            Scope::Quiescent(_) => "Quiet",
            Scope::Converges(..) => "Settles",
            Scope::Recovers(..) => "Recovers",
            Scope::Temporal(_) => "Temporal",
            Scope::History(_) => "History",
        })
    }
}

/// Lifts the check of an invariant to the outer protocol. `inner` converts the global state.
fn lift_scope<O: Embeds<P>, P: Protocol>(
    scope: Scope<P>,
    inner: fn(&World<O>) -> World<P>,
) -> Scope<O> {
    match scope {
        Scope::Node(check) => Scope::Node(lift_node_check(check)),
        Scope::Nodes(check) => Scope::Nodes(lift_check(check)),
        Scope::Quiescent(check) => {
            // The inner check sees only the work of the inner protocol.
            let check = lift_check::<O, P>(check);
            Scope::Quiescent(Arc::new(move |outer: &O, nodes| {
                let is_working = nodes.iter().any(|node| node.is_working(outer));
                if is_working { Ok(()) } else { check(outer, nodes) }
            }))
        }

        Scope::World(check) => {
            Scope::World(Arc::new(move |outer: &O, world| check(outer.inner(), &inner(world))))
        }
        Scope::History(monitor) => Scope::History(Box::new(LiftedMonitor { monitor, inner })),

        Scope::Converges(rules, recovered) => Scope::Converges(rules, lift_check(recovered)),
        Scope::Recovers(rules, recovered) => Scope::Recovers(rules, lift_check(recovered)),
        Scope::Temporal(claims) => Scope::Temporal(Arc::new(InnerLiveness::<O, P>::new(claims))),
    }
}

/// Lifts a check on the nodes of an inner protocol to the outer one.
pub(crate) fn lift_check<O: Embeds<P>, P: Protocol>(
    check: Arc<NodesFn<P, InvariantResult>>,
) -> Arc<NodesFn<O, InvariantResult>> {
    Arc::new(move |outer: &O, nodes: &Nodes<O>| check(outer.inner(), &nodes_in(nodes)))
}

fn lift_node_check<O: Embeds<P>, P: Protocol>(
    check: Arc<NodeFn<P, InvariantResult>>,
) -> Arc<NodeFn<O, InvariantResult>> {
    Arc::new(move |outer: &O, me, node: &Node<O>| {
        O::node_in(node).map_or(Ok(()), |node| check(outer.inner(), me, &node))
    })
}

/// Returns the inner cluster, which is a prefix of the outer one.
pub(super) fn nodes_in<O: Embeds<P>, P: Protocol>(outer: &Nodes<O>) -> Vec<Shared<Node<P>>> {
    // A loop, for the reason that `lists::each` gives.
    let mut inner = Vec::with_capacity(outer.len());
    for node in outer {
        let Some(node) = O::node_in(node) else { break };
        inner.push(node);
    }
    inner
}

/// Returns the inner nodes as a global state without mailboxes.
pub(super) fn inner_nodes<O: Embeds<P>, P: Protocol>(outer: &World<O>) -> World<P> {
    World { nodes: nodes_in(&outer.nodes), mail: Vec::new() }
}
