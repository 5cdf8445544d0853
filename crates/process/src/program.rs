//! What a test implements, and what it can do inside a node.

mod streams;

use std::collections::VecDeque;
use std::fmt;
use std::future::poll_fn;
use std::marker::PhantomData;
use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex, Once};
use std::task::{Poll, Waker};

use serde::Serialize;
use serde::de::DeserializeOwned;
use splitbrain::NodeId;
use splitbrain::engine::Data;
use splitbrain::internal::RuntimeProfile;

use crate::executable::{Executable, Streams};
use crate::packet::{Packet, address, fmt_body};
use crate::supervision::{Control, Task};
use crate::sys;
use crate::wire::Effect;

/// The code that the nodes of a cluster run. The value is their shared configuration.
///
/// It reaches a node as JSON, as do inputs and events, so derive serde's traits for them:
/// `#[data(Saved)]`. A node shares no memory with the test.
pub trait Program: Data + Serialize + DeserializeOwned {
    /// The requests of [`Scenario::client`](splitbrain::Scenario::client), or
    /// [`Nothing`](splitbrain::Nothing).
    type Input: Data + Serialize + DeserializeOwned;
    /// What nodes [emit](Host::emit) for invariants and goals.
    type Event: Data + Serialize + DeserializeOwned;

    /// What messages call the limit on CPU time.
    #[doc(hidden)]
    const CPU_LIMIT: &str = "Process::cpu_seconds";

    /// The `main` function of a node. It is called in a new process at each start and restart. For
    /// async code, write `#[tokio::main] async fn run`.
    ///
    /// When it returns, the process exits and its connections close. A panic in any thread or task,
    /// an abort, or an exit code other than 0 violates `no-panic`.
    fn run(self, host: Host<Self>);

    /// Returns the read-only files of the node called `host`, as absolute paths and contents. Their
    /// directories are created too. Only an [`Executable`] sees files of the real machine.
    fn files(&self, host: &str) -> Vec<(String, Vec<u8>)> {
        let _ = host;
        Vec::new()
    }

    /// Returns what [`std::env::args`] yields after the name of the program, up to 256 arguments.
    /// It is called in the node before each [`run`](Program::run).
    fn arguments(&self, host: &Host<Self>) -> Vec<String> {
        let _ = host;
        Vec::new()
    }

    /// Describes the payload of a packet for traces. Return `None` for the built-in rendering.
    ///
    /// `port` is the server's port for TCP, and the destination port for UDP. In a timeline, a TCP
    /// payload is all that a node writes to a connection before it waits, which is usually one whole
    /// message. In the list of steps it is one segment, which may be part of a message.
    fn describe(port: u16, payload: &[u8]) -> Option<String> {
        let _ = (port, payload);
        None
    }

    /// Adjusts how the program is sampled, shrunk and shown.
    #[doc(hidden)]
    fn tune(_: &mut RuntimeProfile) {}

    /// Returns what an input asks of the machine, unless it is for the process.
    #[doc(hidden)]
    fn control(_: &Self::Input) -> Option<&Control> {
        None
    }

    /// Returns whether timelines leave an event or a log line out.
    #[doc(hidden)]
    fn is_routine(_: &Output<Self::Event>) -> bool {
        false
    }

    /// Returns whether a node is a server, and not a client. The sampler aims faults at servers.
    #[doc(hidden)]
    fn is_server(&self, _: NodeId) -> bool {
        true
    }

    /// Returns whether it is a crash loop if a node keeps exiting with 0. Only then may its restarts slow
    /// down.
    #[doc(hidden)]
    fn must_keep_running(&self, _: NodeId) -> bool {
        false
    }

    /// Returns whether an event shows that a server has acknowledged an update.
    #[doc(hidden)]
    fn is_update(_: &Self::Event) -> bool {
        false
    }

    /// Returns whether an event shows that the service works. The sampler waits for one.
    #[doc(hidden)]
    fn is_success(_: &Self::Event) -> bool {
        true
    }
}

/// What invariants and goals observe of a node.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Output<E> {
    /// The node called [`Host::emit`].
    Event(E),
    /// The node wrote a line to stdout or stderr.
    Log(String),
}

impl<E: fmt::Debug> fmt::Debug for Output<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Output::Event(event) => event.fmt(f),
            Output::Log(line) => write!(f, "log {line:?}"),
        }
    }
}

/// A node's link to the test: its identity, inputs and events.
#[derive(Clone, Debug)]
pub struct Host<P> {
    me: NodeId,
    names: Arc<[String]>,
    program: PhantomData<fn() -> P>,
}

/// The inputs that no task has taken yet, and the tasks that wait for one.
static INBOX: Mutex<(VecDeque<Vec<u8>>, Vec<Waker>)> = Mutex::new((VecDeque::new(), Vec::new()));

impl<P: Program> Host<P> {
    /// Returns the id of this node.
    pub fn id(&self) -> NodeId {
        self.me
    }

    /// Returns the host name of this node.
    pub fn name(&self) -> &str {
        &self.names[self.me.index()]
    }

    /// Returns the host names of all nodes, in the order of their ids.
    pub fn names(&self) -> &[String] {
        &self.names
    }

    /// Returns how often this node has restarted since its disk was new. To model a rolling
    /// upgrade, run the new version if it is not 0.
    pub fn restarts(&self) -> u32 {
        sys::restarts()
    }

    /// Returns the IP address of a node: 192.0.2.1 for the first, and so on.
    pub fn address(&self, node: NodeId) -> Ipv4Addr {
        address(node)
    }

    /// Emits an event. Invariants and goals see it as [`Output::Event`].
    ///
    /// # Panics
    /// If the event cannot be serialized as JSON, or is read back as another value, as
    /// `Some(())` is.
    pub fn emit(&self, event: P::Event) {
        let json = to_json(&event);
        let decoded: P::Event = from_json(&json);
        assert!(decoded == event, "{event:?} would reach the test through JSON as {decoded:?}");
        sys::report(Effect::Event(json));
    }

    /// Replaces this program with an executable, which must be among the program's fields. As with
    /// `execve`, other threads end and descriptors close, but files stay.
    pub fn exec(&self, executable: &Executable) -> ! {
        self.exec_with(executable, Streams::new())
    }

    /// Like [`exec`](Host::exec), but connects the standard streams to inputs and events.
    pub fn exec_with(&self, executable: &Executable, streams: Streams<P>) -> ! {
        sys::exec(executable, streams.converters)
    }

    /// Waits for the next input. This works on any runtime, and is cancel safe.
    pub async fn input(&self) -> P::Input {
        // A waker may make system calls, so a thread of the node has to call it.
        static FORWARDER: Once = Once::new();
        FORWARDER.call_once(|| drop(std::thread::spawn(forward_inputs)));
        let input = poll_fn(|context| {
            let (inputs, wakers) = &mut *INBOX.lock().expect("a panic ends the node");
            if inputs.is_empty() && !wakers.iter().any(|it| it.will_wake(context.waker())) {
                wakers.push(context.waker().clone());
            }
            inputs.pop_front().map_or(Poll::Pending, Poll::Ready)
        });
        from_json(&input.await)
    }

    /// Blocks the thread until the next input arrives. Do not mix it with [`input`](Host::input).
    pub fn blocking_input(&self) -> P::Input {
        from_json(&sys::next_input())
    }
}

#[doc(hidden)]
impl<P: Program> Host<P> {
    /// Returns what this process is started for.
    pub fn task(&self) -> Task {
        sys::task()
    }
}

impl<P: Program> fmt::Debug for Packet<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt_body(&self.body, P::describe, f)
    }
}

fn forward_inputs() {
    sys::mark_internal_thread();
    loop {
        let input = sys::next_input();
        let mut inbox = INBOX.lock().expect("a panic ends the node");
        inbox.0.push_back(input);
        let wakers = std::mem::take(&mut inbox.1);
        drop(inbox);
        wakers.into_iter().for_each(Waker::wake);
    }
}

/// The [`Entry`](crate::wire::Entry) of a program.
pub(crate) fn entry_point<P: Program>(program: &[u8], me: NodeId, names: &[String]) {
    let program = from_json::<P>(program);
    let host = Host { me, names: names.into(), program: PhantomData };
    sys::set_arguments(program.arguments(&host));
    program.run(host);
}

pub(crate) fn to_json<T: Serialize>(value: &T) -> Vec<u8> {
    serde_json::to_vec(value).unwrap_or_else(|error| {
        panic!("`{}` cannot be serialized as JSON: {error}", std::any::type_name::<T>())
    })
}

pub(crate) fn from_json<T: DeserializeOwned>(json: &[u8]) -> T {
    serde_json::from_slice(json).unwrap_or_else(|error| {
        panic!("`{}` cannot be read back from its JSON: {error}", std::any::type_name::<T>())
    })
}
