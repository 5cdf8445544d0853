//! Runs a service on tokio and a real network. [`splitbrain_drive`] provides sockets and the disk.

use std::io;
use std::sync::mpsc::sync_channel;
use std::sync::{Arc, Mutex, OnceLock};

use splitbrain::serde::Serialize;
use splitbrain::serde::de::DeserializeOwned;
use splitbrain::{NodeId, Nothing, Outbox, Protocol};
use splitbrain_drive::{Driver, Inputs, Running};
use tokio::sync::oneshot;
use tokio::task::{AbortHandle, JoinSet};

use crate::service::{Net, Output, Service, Sink};
use crate::tasks::locked;

/// The protocol that a [`Driver`] runs for [`serve`]. It forwards the service's messages and
/// events, and stores its disk.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Real<S>(pub S);

/// A notification from the driver to [`serve`].
#[doc(hidden)]
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Notice<S: Service> {
    Start { service: S, me: NodeId, nodes: u8, memory: S::Memory },
    Message(NodeId, S::Message),
    Event(S::Event),
}

impl<S: Service> Real<S> {
    fn announce(&self, memory: S::Memory, out: &mut Outbox<Self>) -> S::Memory {
        let service = self.0.clone();
        let me = out.me();
        let nodes = out.cluster() as u8;
        out.emit(Notice::Start { service, me, nodes, memory: memory.clone() });
        memory
    }
}

impl<S: Service> Protocol for Real<S> {
    type State = S::Memory;
    type Message = S::Message;
    type Timer = Nothing;
    type Input = Output<S>;
    type Event = Notice<S>;

    fn start(&self, out: &mut Outbox<Self>) -> S::Memory {
        self.announce(S::Memory::default(), out)
    }

    fn restart(&self, crashed: &S::Memory, out: &mut Outbox<Self>) -> S::Memory {
        self.announce(crashed.clone(), out)
    }

    fn on_message(
        &self,
        _: &mut S::Memory,
        from: NodeId,
        message: S::Message,
        out: &mut Outbox<Self>,
    ) {
        out.emit(Notice::Message(from, message));
    }

    fn on_input(&self, memory: &mut S::Memory, output: Output<S>, out: &mut Outbox<Self>) {
        match output {
            Output::Send(to, message) => out.send(to, message),
            Output::Emit(event) => out.emit(Notice::Event(event)),
            Output::Save(saved) => *memory = saved,
        }
    }
}

tokio::task_local! {
    /// The service that the current task belongs to.
    static OWNER: Owner;
}

/// The tasks that a service has spawned, or `None` once it has ended.
type Spawned = Mutex<Option<Vec<AbortHandle>>>;

/// The service that a task belongs to and ends with, if there is one.
#[derive(Clone, Default)]
pub(crate) struct Owner(Option<Arc<Spawned>>);

impl Owner {
    pub(crate) fn current() -> Owner {
        OWNER.try_with(Owner::clone).unwrap_or_default()
    }

    /// Wraps a future, so that the tasks which it spawns have this owner.
    pub(crate) fn scope<F: Future>(&self, future: F) -> impl Future<Output = F::Output> + use<F> {
        OWNER.scope(self.clone(), future)
    }

    /// Wraps a blocking function in the same way.
    pub(crate) fn sync_scope<T, F: FnOnce() -> T>(
        &self,
        call: F,
    ) -> impl FnOnce() -> T + use<T, F> {
        let owner = self.clone();
        move || OWNER.sync_scope(owner, call)
    }

    /// Aborts `task` when the service ends.
    pub(crate) fn adopt(&self, task: AbortHandle) {
        let Some(spawned) = &self.0 else { return };
        if let Some(tasks) = &mut *locked(spawned) {
            if tasks.len() == tasks.capacity() {
                tasks.retain(|task| !task.is_finished());
                tasks.reserve(tasks.len());
            }
            return tasks.push(task);
        }
        task.abort();
    }
}

/// Aborts the tasks of a service when it is dropped.
struct AbortOnDrop(Arc<Spawned>);

impl Drop for AbortOnDrop {
    fn drop(&mut self) {
        let tasks = locked(&self.0).take();
        tasks.iter().flatten().for_each(AbortHandle::abort);
    }
}

/// A service that runs on a real network. Dropping this stops it like a crash: what its destructors
/// send, emit or save is discarded.
#[derive(Debug)]
pub struct Serving<S: Service> {
    /// Dropped first, so that the node has stopped before any destructor of a task runs.
    node: Running<Real<S>>,
    service: JoinSet<()>,
    net: Net<S>,
}

/// Runs a service on the current tokio runtime, and calls `events` with each event that it emits.
///
/// ```no_run
/// # use std::net::TcpListener;
/// # use splitbrain::{NodeId, Nothing, data};
/// # use splitbrain_async::{Net, Real, Service};
/// use splitbrain_drive::Driver;
/// # #[data(Saved)] struct Shop;
/// # impl Service for Shop {
/// #     type Message = u8; type Input = u8; type Event = u8; type Memory = u8;
/// #     async fn run(self, _: Net<Shop>, _: u8) {}
/// # }
/// # async fn serves(addresses: Vec<std::net::SocketAddr>) -> std::io::Result<()> {
/// let listener = TcpListener::bind(addresses[0])?;
/// let driver = Driver::new(Real(Shop), NodeId(0), listener, &addresses)?.file("n0.json")?;
/// let shop = splitbrain_async::serve(driver, |event| println!("{event:?}"))?;
/// shop.input(7);
/// shop.ended().await
/// # }
/// ```
///
/// # Errors
/// The node's threads cannot be started.
///
/// # Panics
/// Outside of a tokio runtime.
pub fn serve<S>(
    driver: Driver<Real<S>>,
    mut events: impl FnMut(S::Event) + Send + 'static,
) -> io::Result<Serving<S>>
where
    S: Service<Message: Serialize + DeserializeOwned>,
{
    let inputs: Arc<OnceLock<Inputs<Real<S>>>> = Arc::default();
    let (start_tx, started) = sync_channel(1);
    let sink = inputs.clone();
    let mut receiver = None;
    let node = driver.start(move |notice| match notice {
        Notice::Start { service, me, nodes, memory } => {
            let sink = sink.clone();
            // A node that has stopped discards it. This may run in a destructor, and must not
            // panic.
            let forward = move |output| {
                let _ = sink.get().map(|node| node.put(output));
            };
            let net = Net::new(me, nodes, Sink::Forward(Box::new(forward)));
            // `alive` is dropped when the node ends, for whatever reason.
            let (alive, stopped) = oneshot::channel::<Nothing>();
            receiver = Some((net.clone(), alive));
            // `serve` may have returned already.
            let _ = start_tx.send((service, net, memory, stopped));
        }
        Notice::Message(from, message) => {
            receiver.iter().for_each(|(net, _)| net.push_message(from, message.clone()));
        }
        Notice::Event(event) => events(event),
    })?;
    let _ = inputs.set(node.inputs());
    let started = started.recv().map_err(|_| io::Error::other("the node stopped while starting"));
    let (service, net, memory, stopped) = started?;
    let spawned = Arc::new(Mutex::new(Some(Vec::new())));
    let guard = AbortOnDrop(spawned.clone());
    let run = service.run(net.clone(), memory);
    let mut service = JoinSet::new();
    service.spawn(Owner(Some(spawned)).scope(async move {
        let _guard = guard;
        tokio::select! { () = run => {}, _ = stopped => {} }
    }));
    Ok(Serving { service, node, net })
}

impl<S: Service> Serving<S> {
    /// Sends a client request to the service, which receives it with [`Net::input`].
    pub fn input(&self, input: S::Input) {
        self.net.push_input(input);
    }

    /// Waits until the service returns, and stops the node.
    ///
    /// # Errors
    /// The service panicked, or the node had stopped, for example because a save failed.
    pub async fn ended(self) -> io::Result<()> {
        let Serving { mut service, node, .. } = self;
        let result = service.join_next().await;
        node.stop()?;
        result.map_or(Ok(()), |result| result.map_err(io::Error::other))
    }
}
