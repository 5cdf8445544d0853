//! The [`Service`] trait, and [`Net`], its interface to the network, clients and the disk.

use std::collections::VecDeque;
use std::fmt;
use std::future::{Future, poll_fn};
use std::sync::{Arc, Mutex};
use std::task::{Poll, Waker, ready};

use splitbrain::engine::Data;
use splitbrain::{NodeId, Outbox};
use tokio::task::coop::RestoreOnPending;

use crate::shared::{Shared, current_node};
use crate::tasks::locked;
use crate::{Async, budget};

/// A service: its configuration, its types, and the function that every node runs.
///
/// The value itself is the configuration, which is the same for all nodes.
/// [`#[data(Saved)]`](splitbrain::data) derives the traits that its types need.
pub trait Service: Data {
    /// A message between nodes.
    type Message: Data;
    /// A client request.
    type Input: Data;
    /// An event that a node emits, such as a response to a client. Invariants observe events.
    type Event: Data;
    /// The contents of a node's disk. A new node starts with the default.
    type Memory: Data + Default;

    /// Runs a node from its start or restart until it crashes. `memory` is the contents of its
    /// disk. When the future completes, the node's other tasks are dropped.
    fn run(self, net: Net<Self>, memory: Self::Memory)
    -> impl Future<Output = ()> + Send + 'static;

    /// Returns the contents of the disk after a crash. By default they are unchanged. If they
    /// include a [`Disk`](splitbrain::Disk), call [`Outbox::recover`] here.
    fn after_crash(&self, crashed: &Self::Memory, out: &mut Outbox<Async<Self>>) -> Self::Memory {
        let _ = out;
        crashed.clone()
    }

    /// Describes the inputs with a proptest strategy; see
    /// [`Protocol::random_inputs`](splitbrain::Protocol::random_inputs).
    fn random_inputs(&self) -> Option<splitbrain::RandomInputs<Self::Input>> {
        None
    }
}

/// An output of a service through its [`Net`].
#[doc(hidden)]
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Output<S: Service> {
    Send(NodeId, S::Message),
    Emit(S::Event),
    Save(S::Memory),
}

/// A node's handle to the network, its clients and its disk. Clones share one inbox.
///
/// Messages can be lost, reordered or duplicated if the scenario allows it. A node may send to
/// itself.
pub struct Net<S: Service>(Arc<Endpoint<S>>);

/// The state that the clones of a [`Net`] share.
struct Endpoint<S: Service> {
    me: NodeId,
    nodes: u8,
    messages: Inbox<(NodeId, S::Message)>,
    inputs: Inbox<S::Input>,
    sink: Sink<S>,
}

/// The destination of a node's outputs.
pub(crate) enum Sink<S: Service> {
    /// In a check, they are buffered until the end of the step.
    Buffer(Mutex<Vec<Output<S>>>),
    /// On a real network, they go to the driver at once.
    Forward(Box<dyn Fn(Output<S>) + Send + Sync>),
}

impl<S: Service> Default for Sink<S> {
    fn default() -> Self {
        Sink::Buffer(Mutex::default())
    }
}

impl<S: Service> Clone for Net<S> {
    fn clone(&self) -> Self {
        Net(self.0.clone())
    }
}

impl<S: Service> fmt::Debug for Net<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Net of {}", self.0.me)
    }
}

impl<S: Service> Net<S> {
    pub(crate) fn new(me: NodeId, nodes: u8, sink: Sink<S>) -> Self {
        Net(Arc::new(Endpoint { me, nodes, messages: Inbox::new(0), inputs: Inbox::new(1), sink }))
    }

    fn output(&self, output: Output<S>) {
        match &self.0.sink {
            Sink::Buffer(buffer) => locked(buffer).push(output),
            Sink::Forward(forward) => forward(output),
        }
    }

    /// Takes the buffered outputs.
    pub(crate) fn take_outputs(&self) -> Vec<Output<S>> {
        match &self.0.sink {
            Sink::Buffer(buffer) => std::mem::take(&mut locked(buffer)),
            Sink::Forward(_) => Vec::new(),
        }
    }

    /// Returns the id of this node.
    pub fn me(&self) -> NodeId {
        self.0.me
    }

    /// Returns all nodes of the cluster, this one included, in order.
    pub fn nodes(&self) -> impl Iterator<Item = NodeId> + use<S> {
        (0..self.0.nodes).map(NodeId)
    }

    /// Returns all other nodes, in order.
    pub fn peers(&self) -> impl Iterator<Item = NodeId> + use<S> {
        let me = self.0.me;
        self.nodes().filter(move |node| *node != me)
    }

    /// Sends a message.
    pub fn send(&self, to: NodeId, message: S::Message) {
        self.output(Output::Send(to, message));
    }

    /// Sends the message to every other node.
    pub fn broadcast(&self, message: S::Message) {
        self.peers().for_each(|peer| self.send(peer, message.clone()));
    }

    /// Waits for the next message, and returns it with its sender. It is cancel safe.
    pub async fn recv(&self) -> (NodeId, S::Message) {
        self.0.messages.next().await
    }

    /// Waits for the next client request. It is cancel safe.
    pub async fn input(&self) -> S::Input {
        self.0.inputs.next().await
    }

    /// Emits an event, which invariants and goals observe.
    pub fn emit(&self, event: S::Event) {
        self.output(Output::Emit(event));
    }

    /// Replaces the contents of the disk atomically.
    ///
    /// Messages, events and saves take effect in the order of their calls, and the node can crash
    /// before any save. What came before that save is then visible, and nothing after it is.
    pub fn save(&self, memory: S::Memory) {
        self.output(Output::Save(memory));
    }

    pub(crate) fn push_message(&self, from: NodeId, message: S::Message) {
        self.0.messages.push((from, message));
    }

    pub(crate) fn push_input(&self, input: S::Input) {
        self.0.inputs.push(input);
    }
}

/// The messages or inputs that have reached a node, and that no task has received yet.
struct Inbox<T> {
    /// 0 for messages, and 1 for inputs.
    kind: usize,
    waiting: Mutex<(VecDeque<T>, Vec<Waker>)>,
}

impl<T> Inbox<T> {
    fn new(kind: usize) -> Inbox<T> {
        Inbox { kind, waiting: Mutex::default() }
    }

    fn push(&self, item: T) {
        let (inbox, wakers) = &mut *locked(&self.waiting);
        inbox.push_back(item);
        wakers.drain(..).for_each(Waker::wake);
    }

    async fn next(&self) -> T {
        let mut waiter = None;
        poll_fn(|context| {
            // Like tokio's channels, so that a full inbox cannot starve other tasks.
            let budget = ready!(budget::proceed(context));
            let (inbox, wakers) = &mut *locked(&self.waiting);
            if let Some(next) = inbox.pop_front() {
                budget.iter().for_each(RestoreOnPending::made_progress);
                return Poll::Ready(next);
            }
            wakers.retain(|waker| !waker.will_wake(context.waker()));
            wakers.push(context.waker().clone());
            if waiter.is_none() {
                waiter = current_node().map(|node| Waiter::new(node, self.kind));
            }
            Poll::Pending
        })
        .await
    }
}

/// Counts a task that waits at an inbox, until it is dropped.
struct Waiter {
    node: Arc<Shared>,
    kind: usize,
    /// The step in which it began to wait.
    since: u64,
}

impl Waiter {
    fn new(node: Arc<Shared>, kind: usize) -> Waiter {
        let since = {
            let inner = &mut *node.inner();
            inner.waiters[kind] += 1;
            inner.has_waited[kind] = true;
            inner.sleeps.now().step
        };
        Waiter { node, kind, since }
    }
}

impl Drop for Waiter {
    fn drop(&mut self) {
        let inner = &mut *self.node.inner();
        inner.waiters[self.kind] -= 1;
        inner.has_peeked[self.kind] |= self.since == inner.sleeps.now().step;
    }
}
