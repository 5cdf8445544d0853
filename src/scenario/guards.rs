//! Input guards: the conditions under which a client may send an input.

use crate::protocol::{Node, NodeId, Nodes, Protocol, World};
use crate::scenario::Scenario;
use crate::util::function_id::UserFn;

/// A condition on what it reads, the receiver and the input.
type GuardFn<P, Read> =
    UserFn<dyn Fn(&Read, NodeId, &<P as Protocol>::Input) -> bool + Send + Sync>;
type SubjectFn<P> = UserFn<dyn Fn(&<P as Protocol>::Input) -> NodeId + Send + Sync>;
type AboutFn<P> = UserFn<dyn Fn(&<P as Protocol>::Input, &Node<P>) -> bool + Send + Sync>;

/// One guard of a scenario. An input needs the consent of all.
#[derive(Clone, Debug)]
pub(crate) enum InputGuard<P: Protocol> {
    /// Reads all nodes; see [`Scenario::input_guard`].
    Nodes(GuardFn<P, Nodes<P>>),
    /// Reads the node that the input is about; see [`Scenario::input_guard_about`].
    About(SubjectFn<P>, AboutFn<P>),
    /// Reads the global state; see [`Scenario::global_input_guard`].
    World(GuardFn<P, World<P>>),
}

impl<P: Protocol> InputGuard<P> {
    /// Whether `input` may be sent to node `me`.
    pub(crate) fn allows(&self, world: &World<P>, me: NodeId, input: &P::Input) -> bool {
        match self {
            InputGuard::Nodes(guard) => guard(&world.nodes, me, input),
            InputGuard::About(subject, guard) => {
                world.nodes.get(subject(input).index()).is_some_and(|node| guard(input, node))
            }
            InputGuard::World(guard) => guard(world, me, input),
        }
    }

    /// Returns the node that `input` is about, if the guard reads a single node.
    fn subject(&self, input: &P::Input) -> Option<NodeId> {
        let InputGuard::About(subject, _) = self else { return None };
        Some(subject(input))
    }
}

impl<P: Protocol> Scenario<P> {
    /// Whether all guards allow sending `input` to node `me`.
    pub(crate) fn guards_allow(&self, world: &World<P>, me: NodeId, input: &P::Input) -> bool {
        self.input_guards.iter().all(|guard| guard.allows(world, me, input))
    }

    /// Whether a guard reads the messages in flight.
    pub(crate) fn guard_reads_messages(&self) -> bool {
        self.input_guards.iter().any(|guard| matches!(guard, InputGuard::World(_)))
    }

    /// Whether a guard reads only the node that an input is about, as a failure detector does.
    pub(crate) fn has_guard_about(&self) -> bool {
        self.input_guards.iter().any(|guard| matches!(guard, InputGuard::About(..)))
    }

    /// Whether only its [subject](Self::input_subject) decides if an input is allowed. Two guards may
    /// have different subjects.
    pub(crate) fn guards_read_one_node(&self) -> bool {
        matches!(self.input_guards[..], [InputGuard::About(..)])
    }

    /// Returns the node that `input` is about for the first guard that names one.
    pub(crate) fn input_subject(&self, input: &P::Input) -> Option<NodeId> {
        self.input_guards.iter().find_map(|guard| guard.subject(input))
    }

    /// Whether the guards about `subject` allow `input` while that node is in the state `node`.
    pub(crate) fn guards_about_allow(
        &self,
        input: &P::Input,
        subject: NodeId,
        node: &Node<P>,
    ) -> bool {
        self.input_guards.iter().all(|guard| match guard {
            InputGuard::About(of, guard) if of(input) == subject => guard(input, node),
            InputGuard::About(..) | InputGuard::Nodes(_) | InputGuard::World(_) => true,
        })
    }

    /// Whether an input reports that `subject` is down: the guards about that node allow it, and would
    /// not if the node were up.
    pub(crate) fn is_report(&self, input: &P::Input, subject: NodeId, node: &Node<P>) -> bool {
        let allow = |node: &Node<P>| self.guards_about_allow(input, subject, node);
        !node.up && allow(node) && !allow(&Node { up: true, ..node.clone() })
    }

    /// Whether the other guards let a report on `subject` reach node `me`. Calls `world` only if there
    /// are any.
    pub(crate) fn other_guards_allow(
        &self,
        (input, subject): (&P::Input, NodeId),
        me: NodeId,
        world: &dyn Fn() -> World<P>,
    ) -> bool {
        let mut others = self.input_guards.iter().filter(|it| it.subject(input) != Some(subject));
        others.all(|guard| guard.allows(&world(), me, input))
    }
}
