//! What a service is, and what it hears and speaks through.

use std::collections::VecDeque;
use std::fmt;
use std::future::{Future, poll_fn};
use std::sync::{Arc, Mutex};
use std::task::{Poll, Waker, ready};

use splitbrain::engine::Data;
use splitbrain::{NodeId, Outbox};
use tokio::task::coop::poll_proceed;

use crate::Async;
use crate::shared::{Shared, here};
use crate::tasks::locked;

/// A service: its configuration, its types, and the function that every node runs.
///
/// The value itself is the configuration, the same one for all nodes. Types get what they need from
/// [`#[data(Saved)]`](splitbrain::data).
pub trait Service: Data {
    /// What nodes say to each other.
    type Message: Data;
    /// What the outside asks of a node.
    type Input: Data;
    /// What a node tells the outside, where invariants listen.
    type Event: Data;
    /// What is on a node's disk; its default on that of a new node.
    type Memory: Data + Default;

    /// What a node does, from its start to its crash, with what is on its disk. If it returns, the
    /// node has ended, and its other tasks with it.
    fn run(self, net: Net<Self>, memory: Self::Memory)
    -> impl Future<Output = ()> + Send + 'static;

    /// What a crash leaves on the disk: what was there. Where it holds a
    /// [`Disk`](splitbrain::Disk), that is for [`Outbox::recover`] to say.
    fn after_crash(&self, crashed: &Self::Memory, out: &mut Outbox<Async<Self>>) -> Self::Memory {
        let _ = out;
        crashed.clone()
    }
}

/// What a service says through its [`Net`].
#[doc(hidden)]
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Said<S: Service> {
    Sends(NodeId, S::Message),
    Tells(S::Event),
    Saves(S::Memory),
}

/// What a node hears and speaks through. Its copies share one inbox.
///
/// A message can be lost, arrive late, or arrive twice where the scenario says so; a node may send
/// to itself.
pub struct Net<S: Service>(Arc<Ends<S>>);

/// The ends of a node's lines.
struct Ends<S: Service> {
    me: NodeId,
    nodes: u8,
    mail: Inbox<(NodeId, S::Message)>,
    inputs: Inbox<S::Input>,
    mouth: Mouth<S>,
}

/// Where a node's words go.
pub(crate) enum Mouth<S: Service> {
    /// They are kept until its step is over.
    Keeps(Mutex<Vec<Said<S>>>),
    /// They are told at once.
    Tells(Box<dyn Fn(Said<S>) + Send + Sync>),
}

impl<S: Service> Default for Mouth<S> {
    fn default() -> Self {
        Mouth::Keeps(Mutex::default())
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
    pub(crate) fn new(me: NodeId, nodes: u8, mouth: Mouth<S>) -> Self {
        let (mail, inputs) = (Inbox::new(0), Inbox::new(1));
        Net(Arc::new(Ends { me, nodes, mail, inputs, mouth }))
    }

    fn say(&self, said: Said<S>) {
        match &self.0.mouth {
            Mouth::Keeps(kept) => locked(kept).push(said),
            Mouth::Tells(tell) => tell(said),
        }
    }

    /// What was said since this was last asked, if it is kept.
    pub(crate) fn said(&self) -> Vec<Said<S>> {
        match &self.0.mouth {
            Mouth::Keeps(kept) => std::mem::take(&mut locked(kept)),
            Mouth::Tells(_) => Vec::new(),
        }
    }

    /// The node whose service this is.
    pub fn me(&self) -> NodeId {
        self.0.me
    }

    /// All nodes of the cluster, this one included, in order.
    pub fn nodes(&self) -> impl Iterator<Item = NodeId> + use<S> {
        (0..self.0.nodes).map(NodeId)
    }

    /// All nodes but this one, in order.
    pub fn peers(&self) -> impl Iterator<Item = NodeId> + use<S> {
        let me = self.0.me;
        self.nodes().filter(move |node| *node != me)
    }

    /// Sends a message.
    pub fn send(&self, to: NodeId, message: S::Message) {
        self.say(Said::Sends(to, message));
    }

    /// Sends the message to every other node.
    pub fn broadcast(&self, message: S::Message) {
        self.peers().for_each(|peer| self.send(peer, message.clone()));
    }

    /// Waits for the next message. Nothing is lost if this is dropped before it has one.
    pub async fn recv(&self) -> (NodeId, S::Message) {
        self.0.mail.next().await
    }

    /// Waits for what the outside asks next. Nothing is lost if this is dropped before it has one.
    pub async fn input(&self) -> S::Input {
        self.0.inputs.next().await
    }

    /// Tells the outside, where invariants listen.
    pub fn emit(&self, event: S::Event) {
        self.say(Said::Tells(event));
    }

    /// Replaces the contents of the disk atomically.
    ///
    /// Messages, events and saves take effect in the order of their calls, and the node can crash
    /// before any save. What came before that save is then visible, and nothing after it is.
    pub fn save(&self, memory: S::Memory) {
        self.say(Said::Saves(memory));
    }

    pub(crate) fn put_message(&self, from: NodeId, message: S::Message) {
        self.0.mail.put((from, message));
    }

    pub(crate) fn put_input(&self, input: S::Input) {
        self.0.inputs.put(input);
    }
}

/// What has reached a node, and was not taken yet.
struct Inbox<T> {
    /// Which of a node's inboxes it is.
    kind: usize,
    waiting: Mutex<(VecDeque<T>, Vec<Waker>)>,
}

impl<T> Inbox<T> {
    fn new(kind: usize) -> Inbox<T> {
        Inbox { kind, waiting: Mutex::default() }
    }

    fn put(&self, it: T) {
        let (inbox, wakers) = &mut *locked(&self.waiting);
        inbox.push_back(it);
        wakers.drain(..).for_each(Waker::wake);
    }

    async fn next(&self) -> T {
        let mut listens = None;
        poll_fn(|context| {
            // Like tokio's channels, so that a full inbox cannot starve other tasks.
            let budget = ready!(poll_proceed(context));
            let (inbox, wakers) = &mut *locked(&self.waiting);
            if let Some(next) = inbox.pop_front() {
                budget.made_progress();
                return Poll::Ready(next);
            }
            wakers.retain(|waker| !waker.will_wake(context.waker()));
            wakers.push(context.waker().clone());
            if listens.is_none() {
                listens = here().map(|node| Listens::begin(node, self.kind));
            }
            Poll::Pending
        })
        .await
    }
}

/// Counts a task that waits at an inbox, until it is dropped.
struct Listens {
    node: Arc<Shared>,
    kind: usize,
    /// The step in which it began to wait.
    since: u64,
}

impl Listens {
    fn begin(node: Arc<Shared>, kind: usize) -> Listens {
        let since = {
            let inner = &mut *node.inner();
            inner.listens[kind] += 1;
            inner.has_listened[kind] = true;
            inner.sleeps.now().step
        };
        Listens { node, kind, since }
    }
}

impl Drop for Listens {
    fn drop(&mut self) {
        let inner = &mut *self.node.inner();
        inner.listens[self.kind] -= 1;
        inner.has_peeked[self.kind] |= self.since == inner.sleeps.now().step;
    }
}
