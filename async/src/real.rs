//! The same service for real: on tokio, with messages, disk and stops by [`splitbrain_drive`].

use std::io;
use std::sync::mpsc::sync_channel;
use std::sync::{Arc, Mutex, OnceLock};

use splitbrain::serde::Serialize;
use splitbrain::serde::de::DeserializeOwned;
use splitbrain::{NodeId, Nothing, Outbox, Protocol};
use splitbrain_drive::{Driver, Inputs, Running};
use tokio::sync::oneshot;
use tokio::task::{AbortHandle, JoinSet};

use crate::service::{Mouth, Net, Said, Service};
use crate::tasks::locked;

/// What a [`Driver`] runs for a service that runs for real: it passes on what the service says and
/// hears, and keeps its disk.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Real<S>(pub S);

/// What reaches a service from its driver.
#[doc(hidden)]
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Heard<S: Service> {
    Begins { service: S, me: NodeId, nodes: u8, memory: S::Memory },
    Message(NodeId, S::Message),
    Told(S::Event),
}

impl<S: Service> Real<S> {
    fn begins(&self, memory: S::Memory, out: &mut Outbox<Self>) -> S::Memory {
        let (service, me, nodes) = (self.0.clone(), out.me(), out.cluster() as u8);
        out.emit(Heard::Begins { service, me, nodes, memory: memory.clone() });
        memory
    }
}

impl<S: Service> Protocol for Real<S> {
    type State = S::Memory;
    type Message = S::Message;
    type Timer = Nothing;
    type Input = Said<S>;
    type Event = Heard<S>;

    fn start(&self, out: &mut Outbox<Self>) -> S::Memory {
        self.begins(S::Memory::default(), out)
    }

    fn restart(&self, crashed: &S::Memory, out: &mut Outbox<Self>) -> S::Memory {
        self.begins(crashed.clone(), out)
    }

    fn on_message(
        &self,
        _: &mut S::Memory,
        from: NodeId,
        message: S::Message,
        out: &mut Outbox<Self>,
    ) {
        out.emit(Heard::Message(from, message));
    }

    fn on_input(&self, memory: &mut S::Memory, said: Said<S>, out: &mut Outbox<Self>) {
        match said {
            Said::Sends(to, message) => out.send(to, message),
            Said::Tells(event) => out.emit(Heard::Told(event)),
            Said::Saves(saved) => *memory = saved,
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
struct Ends(Arc<Spawned>);

impl Drop for Ends {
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

/// Runs a service on the tokio runtime of who calls this. What it tells the outside goes to
/// `events`.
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
/// The system gives the node no thread.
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
    let lines: Arc<OnceLock<Inputs<Real<S>>>> = Arc::default();
    let (begins, begun) = sync_channel(1);
    let (mouth, mut ears) = (lines.clone(), None);
    let node = driver.start(move |heard| match heard {
        Heard::Begins { service, me, nodes, memory } => {
            let mouth = mouth.clone();
            // A node that has stopped discards it. This may run in a destructor, and must not panic.
            let tell = move |said| {
                let _ = mouth.get().map(|node| node.put(said));
            };
            let net = Net::new(me, nodes, Mouth::Tells(Box::new(tell)));
            // `runs` is dropped when the node ends, for whatever reason.
            let (runs, stopped) = oneshot::channel::<Nothing>();
            ears = Some((net.clone(), runs));
            // Whoever started the node may be gone.
            let _ = begins.send((service, net, memory, stopped));
        }
        Heard::Message(from, message) => {
            ears.iter().for_each(|(net, _)| net.put_message(from, message.clone()));
        }
        Heard::Told(event) => events(event),
    })?;
    let _ = lines.set(node.inputs());
    let begun = begun.recv().map_err(|_| io::Error::other("the node ended as it began"));
    let (service, net, memory, stopped) = begun?;
    let spawned = Arc::new(Mutex::new(Some(Vec::new())));
    let (ends, run) = (Ends(spawned.clone()), service.run(net.clone(), memory));
    let mut service = JoinSet::new();
    service.spawn(Owner(Some(spawned)).scope(async move {
        let _ends = ends;
        tokio::select! { () = run => {}, _ = stopped => {} }
    }));
    Ok(Serving { service, node, net })
}

impl<S: Service> Serving<S> {
    /// Asks something of the service, which takes it when it [awaits an input](Net::input).
    pub fn input(&self, input: S::Input) {
        self.net.put_input(input);
    }

    /// Waits until the service returns, and stops the node.
    ///
    /// # Errors
    /// The service panicked, or the node had ended before: its disk could not be written, for
    /// example.
    pub async fn ended(self) -> io::Result<()> {
        let Serving { mut service, node, .. } = self;
        let served = service.join_next().await;
        node.stop()?;
        served.map_or(Ok(()), |served| served.map_err(io::Error::other))
    }
}
