//! Runs a protocol for real: the handlers that splitbrain checks, on sockets, clocks and a disk.
//!
//! A [`Driver`] runs one node in a thread of its own. The program around it gives it inputs and hears
//! its events. Here two nodes run in one program; they may as well be processes (see
//! `examples/three_processes.rs`).
//!
//! ```
//! use std::net::TcpListener;
//! use std::sync::mpsc::channel;
//!
//! use splitbrain::{NodeId, Nothing, Outbox, Protocol};
//! use splitbrain_drive::Driver;
//!
//! /// Whoever is given a word passes it on, and whoever is sent one tells it.
//! #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
//! struct Relay;
//!
//! impl Protocol for Relay {
//!     type State = ();
//!     type Message = String;
//!     type Timer = Nothing;
//!     type Input = String;
//!     type Event = String;
//!
//!     fn start(&self, _: &mut Outbox<Self>) {}
//!     fn on_input(&self, _: &mut (), word: String, out: &mut Outbox<Self>) {
//!         out.broadcast(word);
//!     }
//!     fn on_message(&self, _: &mut (), _: NodeId, word: String, out: &mut Outbox<Self>) {
//!         out.emit(word);
//!     }
//! }
//!
//! # fn main() -> std::io::Result<()> {
//! let [first, second] = [TcpListener::bind("127.0.0.1:0")?, TcpListener::bind("127.0.0.1:0")?];
//! let nodes = [first.local_addr()?, second.local_addr()?];
//! let (tell, told) = channel();
//!
//! let first = Driver::new(Relay, NodeId(0), first, &nodes)?.start(|_| {})?;
//! let second = Driver::new(Relay, NodeId(1), second, &nodes)?.start(move |word| {
//!     tell.send(word).expect("somebody listens");
//! })?;
//! first.input("hello".to_string());
//! assert_eq!(told.recv(), Ok("hello".to_string()));
//! first.stop()?;
//! second.stop()
//! # }
//! ```
//!
//! # What it promises a protocol
//!
//! - **A message arrives at most once.** It is lost when its node is down or cannot be reached, when
//!   a connection breaks, and when 1,024 others wait for the same node. It is also lost when its node
//!   would [defer](Protocol::defers) it and defers 1,024 others already. Messages keep their order while
//!   a connection lasts; over a new one they may overtake earlier ones. Check the protocol with
//!   [unordered links](splitbrain::Links::Unordered), the usual ones.
//! - **A timer** runs for a time drawn from the span it was set for, or longer when the node is busy.
//! - **The clock** is the machine's, in ticks since 1970 ([`Driver::tick`]). It never goes back while
//!   the node runs. How far the clocks of two machines are apart is for whoever runs them to bound, as
//!   [`Clocks::apart`](splitbrain::Clocks::apart) assumes.
//! - **Messages and states are read back as they were written**, including `Some(None)`, which plain JSON
//!   loses. Each is deserialized once before it is sent or saved. If serde would change it, the node ends
//!   with an error. Only what serialization leaves out is lost: fields with `#[serde(skip)]`, and the
//!   difference between untagged variants that look the same.
//! - **Choices** are drawn at random.
//! - **The state** is on disk before anything that a handler said is heard, if the node has a file
//!   ([`Driver::file`]). A node that finds its file [restarts](Protocol::restart) from it.
//!
//! # What it does not do
//!
//! - **It neither authenticates nor encrypts.** Whoever can connect to a node's port can speak as any
//!   node. So it takes loopback addresses only. To reach other machines, give it the near ends of
//!   tunnels that do both, such as those of SSH or stunnel.
//! - It has no members that come and go: the cluster is what [`Driver::new`] is given.
//! - A file is written whole whenever the state changes. That suits states of up to a few megabytes.
//! - A message is at most 64 MiB long, as JSON. A node that sends a longer one ends with an error.

#![warn(missing_docs)]

mod explicit;
mod file;
mod json;
mod links;
mod log;
mod node;

use std::io::{self, Error, ErrorKind};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{SyncSender, sync_channel};
use std::thread::{self, JoinHandle};

use splitbrain::serde::Serialize;
use splitbrain::serde::de::DeserializeOwned;
use splitbrain::{NodeId, Protocol, Span};

use crate::file::File;
use crate::links::{WAITING, listen};
use crate::log::Log;
use crate::node::{Arrival, Node};

/// One node of a cluster, before it runs.
#[derive(Debug)]
pub struct Driver<P: Protocol> {
    protocol: P,
    me: NodeId,
    listener: TcpListener,
    nodes: Vec<SocketAddr>,
    tick: Span,
    file: Option<File<P>>,
    log: Option<Log<P>>,
}

impl<P: Protocol<Message: Serialize + DeserializeOwned>> Driver<P> {
    /// Node `me` of a cluster whose nodes listen at these addresses, in order; this one does so with
    /// `listener`.
    ///
    /// # Errors
    /// An address is not a loopback address, or the listener does not listen at that of `me`.
    pub fn new(
        protocol: P,
        me: NodeId,
        listener: TcpListener,
        nodes: &[SocketAddr],
    ) -> io::Result<Driver<P>> {
        let wrong = |what: String| Err(Error::new(ErrorKind::InvalidInput, what));
        if let Some(far) = nodes.iter().find(|node| !node.ip().is_loopback()) {
            return wrong(format!(
                "{far} is not a loopback address, and messages are neither authenticated nor \
                 encrypted: use a tunnel that does both, and give the address of its near end"
            ));
        }
        let here = listener.local_addr()?;
        if nodes.get(me.index()) != Some(&here) {
            return wrong(format!("{me} listens at {here}, which is not its place in {nodes:?}"));
        }
        Ok(Driver {
            protocol,
            me,
            listener,
            nodes: nodes.to_vec(),
            tick: Span::seconds(1),
            file: None,
            log: None,
        })
    }

    /// Sets how long a tick of the node's clock is, as [`Clocks::tick`](splitbrain::Clocks::tick) does
    /// for simulated runs. By default it is a second there, too.
    pub fn tick(mut self, tick: Span) -> Driver<P> {
        self.tick = tick;
        self
    }

    /// Keeps the node's state in a file, from which it restarts if the file is there. Without one, the
    /// node starts with nothing each time: that suits only protocols that survive wiped disks.
    ///
    /// Of a [`Disk`](splitbrain::Disk) in the state, everything written is kept, synced or not. No two
    /// nodes that run may have the same file. It is replaced whole at each change, so that no power failure
    /// leaves half of it; a file that is itself a mount point cannot be replaced, and ends the node with an error.
    ///
    /// # Errors
    /// The file is there and cannot be read, or is that of another node or of a cluster of another size.
    pub fn file(mut self, path: impl Into<PathBuf>) -> io::Result<Driver<P>>
    where
        P::State: Serialize + DeserializeOwned,
    {
        self.file = Some(File::open(path.into(), (self.me, self.nodes.len()))?);
        Ok(self)
    }

    /// Adds a line of JSON to that file for all that reaches the node and all that it does. `splitbrain follow
    /// MODEL FILES --always all` holds the logs of all nodes to the model ([`splitbrain::conformance`]).
    ///
    /// A step is logged before the state is kept. The log is not synced: it outlasts its process, and no failure
    /// of power.
    ///
    /// # Errors
    /// The file cannot be opened.
    pub fn log(mut self, path: impl Into<PathBuf>) -> io::Result<Driver<P>>
    where
        P: Protocol<Timer: Serialize, Input: Serialize>,
    {
        self.log = Some(Log::open(path.into())?);
        Ok(self)
    }

    /// Runs the node until it is stopped. What it tells the outside goes to `events`, in the node's own
    /// thread: the node waits until that returns.
    ///
    /// # Errors
    /// The system gives it no thread.
    pub fn start(self, events: impl FnMut(P::Event) + Send + 'static) -> io::Result<Running<P>> {
        let (inbox, arrivals) = sync_channel(WAITING);
        let address = self.nodes[self.me.index()];
        let (nodes, tick) = (self.nodes, self.tick);
        let thread = thread::Builder::new().name(self.me.to_string());
        let (cluster, own) = (nodes.clone(), inbox.clone());
        let node = thread.spawn(move || {
            Node::new(self.protocol, self.me, &cluster, tick, (self.file, self.log), own)
                .run(&arrivals, events)
        })?;
        let stopped = Arc::new(AtomicBool::new(false));
        let (listener, to, until) = (self.listener, inbox.clone(), stopped.clone());
        let listener = thread::spawn(move || listen(&listener, nodes.len(), &to, &until));
        Ok(Running { inbox, address, stopped, threads: Some((node, listener)) })
    }
}

/// A node that runs. It stops when this is dropped.
#[derive(Debug)]
pub struct Running<P: Protocol> {
    inbox: SyncSender<Arrival<P>>,
    address: SocketAddr,
    stopped: Arc<AtomicBool>,
    threads: Option<(JoinHandle<io::Result<()>>, JoinHandle<()>)>,
}

impl<P: Protocol> Running<P> {
    /// Asks something of the node. The node passes over what its protocol does not
    /// [accept](Protocol::accepts), so whoever needs an answer asks again until an event brings it.
    ///
    /// Returns whether the input reached the node. It does not when 1,024 messages and inputs wait, or
    /// when the node has ended by an error, which [`stop`](Running::stop) then returns.
    pub fn input(&self, input: P::Input) -> bool {
        self.inbox.try_send(Arrival::Input(input)).is_ok()
    }

    /// What asks things of the node from elsewhere, such as a task. It does not keep the node running.
    pub fn inputs(&self) -> Inputs<P> {
        Inputs(self.inbox.clone())
    }

    /// Stops the node, as a crash would: what it was sent and has not handled is lost.
    ///
    /// # Errors
    /// The node had ended before: its file could not be written, a message could not be written as JSON,
    /// or a handler or the receiver of events panicked.
    pub fn stop(mut self) -> io::Result<()> {
        self.end()
    }

    fn end(&mut self) -> io::Result<()> {
        let Some((node, listener)) = self.threads.take() else { return Ok(()) };
        // Where nobody receives it, the node has ended already.
        let _ = self.inbox.send(Arrival::Stop);
        let ended = node.join().unwrap_or_else(|_| Err(Error::other("the node panicked")));
        self.stopped.store(true, Ordering::Relaxed);
        // The listener looks up when somebody connects.
        if TcpStream::connect(self.address).is_ok() {
            listener.join().expect("the listener does not panic");
        }
        ended
    }
}

/// Asks things of a node that runs.
#[derive(Debug)]
pub struct Inputs<P: Protocol>(SyncSender<Arrival<P>>);

impl<P: Protocol> Clone for Inputs<P> {
    fn clone(&self) -> Self {
        Inputs(self.0.clone())
    }
}

impl<P: Protocol> Inputs<P> {
    /// Asks something of the node, as [`Running::input`]; where 1,024 messages and inputs wait already, this waits, too.
    ///
    /// Returns whether the input reached the node. It does not when the node has ended.
    pub fn put(&self, input: P::Input) -> bool {
        self.0.send(Arrival::Input(input)).is_ok()
    }
}

impl<P: Protocol> Drop for Running<P> {
    fn drop(&mut self) {
        // Who wants to know how it ended calls `stop`.
        let _ = self.end();
    }
}
