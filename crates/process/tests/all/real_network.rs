//! Makes the same random calls at two peers, and compares every result with the real kernel's: once
//! with both peers in one node, and once with a node for each. The calls include `epoll`, whose
//! edge-triggered mode tokio depends on.

use std::fmt::Debug;
use std::fs::File;
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::os::linux::net::TcpStreamExt;
use std::os::unix::net::UnixStream;
use std::time::Duration;

use rustix::event::epoll::{self, EventData, EventFlags};
use rustix::event::{EventfdFlags, Timespec, eventfd};
use rustix::net::{self, AddressFamily, SocketFlags, SocketType, sockopt};
use rustix::pipe::{PipeFlags, pipe_with};
use splitbrain::{Effects, NodeId, RawNode, data};
use splitbrain_process::{Host, Output, Packet, Process, Program};
use test_support::random::Rng;

use crate::real_kernel::{assert_agree, poll};

/// A descriptor of a peer.
#[data(Copy, Saved)]
enum Object {
    Stream,
    Listener,
    Udp,
    Counter,
    PipeReader,
    PipeWriter,
    Pair(bool),
}

/// Where a peer listens for TCP, where it refuses it, and where it receives UDP.
type Addresses = [SocketAddr; 3];

#[data(Saved)]
enum Call {
    /// Returns the peer's addresses as JSON.
    Addresses,
    Meet(Addresses),
    /// Replaces the stream with one that connects to the other peer.
    Connect {
        is_refused: bool,
        sets_buffers: bool,
    },
    /// Replaces the stream with an accepted one.
    Accept,
    Write(Object, Vec<u8>),
    Read(Object, usize),
    Close(Object),
    Poll(Object),
    /// Adds a descriptor to the `epoll` set, or changes its events.
    Watch(Object, u32),
    Unwatch(Object),
    Wait,
    ShutDown,
    TakeError,
    /// Makes closing the stream reset it.
    NoLinger,
    /// Writes to the stream until it would block.
    Fill,
    /// Reads from the stream until it would block.
    Drain,
    /// Ends the peer's process. In a node of its own, it is a kill.
    Kill,
}

/// One side of the conversation. No descriptor blocks.
struct Peer {
    epoll: OwnedFd,
    stream: Option<TcpStream>,
    listener: Option<TcpListener>,
    /// Keeps a port at which nobody listens.
    closed_port: OwnedFd,
    udp: UdpSocket,
    counter: File,
    pipe: [Option<File>; 2],
    pair: [UnixStream; 2],
    other: Option<Addresses>,
}

fn tcp_socket() -> OwnedFd {
    let flags = SocketFlags::NONBLOCK | SocketFlags::CLOEXEC;
    net::socket_with(AddressFamily::INET, SocketType::STREAM, flags, None).unwrap()
}

fn render<T: Debug>(result: Result<T, impl Into<io::Error>>) -> String {
    format!("{:?}", result.map_err(|error| error.into().raw_os_error()))
}

impl Peer {
    fn new(ip: Ipv4Addr) -> Peer {
        let any_port = SocketAddr::from((ip, 0));
        let (listener, udp) = (TcpListener::bind(any_port), UdpSocket::bind(any_port));
        let (listener, udp, closed_port) = (listener.unwrap(), udp.unwrap(), tcp_socket());
        net::bind(&closed_port, &any_port).unwrap();
        let pair: [UnixStream; 2] = UnixStream::pair().unwrap().into();
        let pipe: [OwnedFd; 2] =
            pipe_with(PipeFlags::NONBLOCK | PipeFlags::CLOEXEC).unwrap().into();
        listener.set_nonblocking(true).and(udp.set_nonblocking(true)).unwrap();
        pair.iter().for_each(|it| it.set_nonblocking(true).unwrap());
        Peer {
            epoll: epoll::create(epoll::CreateFlags::CLOEXEC).unwrap(),
            stream: None,
            listener: Some(listener),
            closed_port,
            udp,
            counter: eventfd(0, EventfdFlags::NONBLOCK | EventfdFlags::CLOEXEC).unwrap().into(),
            pipe: pipe.map(|it| Some(it.into())),
            pair,
            other: None,
        }
    }

    fn descriptor(&self, object: Object) -> Option<BorrowedFd<'_>> {
        Some(match object {
            Object::Stream => self.stream.as_ref()?.as_fd(),
            Object::Listener => self.listener.as_ref()?.as_fd(),
            Object::Udp => self.udp.as_fd(),
            Object::Counter => self.counter.as_fd(),
            Object::PipeReader => self.pipe[0].as_ref()?.as_fd(),
            Object::PipeWriter => self.pipe[1].as_ref()?.as_fd(),
            Object::Pair(side) => self.pair[usize::from(side)].as_fd(),
        })
    }

    fn use_stream(&mut self, stream: TcpStream) {
        stream.set_nonblocking(true).and(stream.set_nodelay(true)).unwrap();
        self.stream = Some(stream);
    }

    /// Returns the result of a call, or `None` if its descriptor is closed.
    fn apply(&mut self, call: &Call) -> Option<String> {
        Some(match call {
            Call::Addresses => {
                let closed_port = net::getsockname(&self.closed_port).unwrap().try_into().unwrap();
                let listener = self.listener.as_ref()?.local_addr().unwrap();
                serde_json::to_string(&[listener, closed_port, self.udp.local_addr().unwrap()])
                    .unwrap()
            }
            Call::Meet(other) => render(io::Result::Ok(self.other.replace(*other))),
            Call::Connect { is_refused, sets_buffers } => {
                self.use_stream(tcp_socket().into());
                // The sizes travel in packets of their own, which may overtake the handshake.
                if *sets_buffers {
                    sockopt::set_socket_recv_buffer_size(self.stream.as_ref()?, 1 << 16).unwrap();
                    if let Some(listener) = &self.listener {
                        sockopt::set_socket_recv_buffer_size(listener, 1 << 16).unwrap();
                    }
                }
                render(net::connect(self.stream.as_ref()?, &self.other?[usize::from(*is_refused)]))
            }
            Call::Accept => {
                render(self.listener.as_ref()?.accept().map(|(it, _)| self.use_stream(it)))
            }
            Call::Write(Object::Udp, bytes) => render(self.udp.send_to(bytes, self.other?[2])),
            Call::Write(Object::Counter, _) => render(self.counter.write(&1u64.to_ne_bytes())),
            Call::Write(object, bytes) => {
                render(rustix::io::write(self.descriptor(*object)?, bytes))
            }
            Call::Read(object, length) => {
                let mut buffer = vec![0; *length];
                let read = rustix::io::read(self.descriptor(*object)?, &mut buffer[..]);
                render(read.map(|length| &buffer[..length]))
            }
            Call::Close(Object::PipeReader) => self.pipe[0].take().map(|_| "closed")?.into(),
            Call::Close(Object::PipeWriter) => self.pipe[1].take().map(|_| "closed")?.into(),
            Call::Close(_) => self.stream.take().map(|_| "closed")?.into(),
            Call::Poll(object) => format!("{:?}", poll(self.descriptor(*object)?)),
            Call::Watch(object, events) => {
                let (fd, events) = (self.descriptor(*object)?, EventFlags::from_bits(*events)?);
                let token = OBJECTS.iter().position(|it| it == object)?;
                let token = EventData::new_u64(token as u64);
                let added = epoll::add(&self.epoll, fd, token, events);
                render(added.map(|()| "added").or_else(|_| {
                    epoll::modify(&self.epoll, fd, token, events).map(|()| "modified")
                }))
            }
            Call::Unwatch(object) => render(epoll::delete(&self.epoll, self.descriptor(*object)?)),
            Call::Wait => self.wait(),
            Call::ShutDown => render(self.stream.as_ref()?.shutdown(Shutdown::Write)),
            Call::TakeError => render(sockopt::socket_error(self.stream.as_ref()?)),
            Call::NoLinger => {
                render(sockopt::set_socket_linger(self.stream.as_ref()?, Some(Duration::ZERO)))
            }
            Call::Fill => {
                let mut stream = self.stream.as_ref()?;
                render(io::copy(&mut io::repeat(0), &mut stream as &mut dyn Write))
            }
            Call::Drain => render(self.stream.as_ref()?.read_to_end(&mut Vec::new())),
            Call::Kill => {
                (self.listener, self.stream) = (None, None);
                "killed".into()
            }
        })
    }

    /// Returns the events of the `epoll` set. Their order is unspecified, so they are sorted.
    fn wait(&self) -> String {
        let mut events = Vec::with_capacity(OBJECTS.len());
        let buffer = rustix::buffer::spare_capacity(&mut events);
        epoll::wait(&self.epoll, buffer, Some(&Timespec::default())).unwrap();
        let describe =
            |it: epoll::Event| format!("{:?} {:?}", OBJECTS[it.data.u64() as usize], { it.flags });
        let mut events: Vec<String> = events.into_iter().map(describe).collect();
        events.sort();
        format!("{events:?}")
    }
}

const OBJECTS: [Object; 8] = [
    Object::Stream,
    Object::Listener,
    Object::Udp,
    Object::Counter,
    Object::PipeReader,
    Object::PipeWriter,
    Object::Pair(false),
    Object::Pair(true),
];

/// The events that tokio asks for.
const TOKIO: EventFlags =
    EventFlags::IN.union(EventFlags::OUT).union(EventFlags::RDHUP).union(EventFlags::ET);

fn random_events(random: &mut Rng, object: Object) -> u32 {
    let optional =
        [EventFlags::IN, EventFlags::OUT, EventFlags::RDHUP, EventFlags::ET, EventFlags::ONESHOT];
    let mut events = optional.into_iter().filter(|_| random.below_u64(2) == 0).collect();
    if random.below_u64(2) == 0 {
        events = TOKIO;
    }
    // Whenever it frees a buffer of these, Linux repeats the edge of a descriptor that was writable
    // all along. A node does not, and a program cannot rely on it.
    let repeats_edges = matches!(object, Object::Udp | Object::Counter | Object::Pair(_));
    if repeats_edges && events.contains(EventFlags::ET) {
        events.remove(EventFlags::OUT);
    }
    events.bits()
}

fn random_call(random: &mut Rng, objects: &[Object]) -> Call {
    let object = objects[random.below_u64(objects.len() as u64) as usize];
    match (random.below_u64(40), object) {
        (0..=9, _) => Call::Wait,
        (10..=13, _) => Call::Watch(object, random_events(random, object)),
        (14, _) => Call::Unwatch(object),
        (15 | 16, _) => Call::Poll(object),
        (17..=20, Object::Listener) => Call::Connect {
            is_refused: random.below_u64(4) == 0,
            sets_buffers: random.below_u64(2) == 0,
        },
        (21..=26, Object::Listener) => Call::Accept,
        (_, Object::Listener) => Call::Wait,
        (17, Object::Stream | Object::PipeReader | Object::PipeWriter) => Call::Close(object),
        (18, Object::Stream) => Call::ShutDown,
        (19, Object::Stream) => Call::TakeError,
        (20, Object::Stream) => Call::NoLinger,
        (..=29, _) => Call::Write(object, random.bytes(9)),
        _ => Call::Read(object, 1 + random.below_u64(12) as usize),
    }
}

/// The calls that connect the peers, each with the number of its peer.
fn connect_calls() -> Vec<(usize, Call)> {
    let watch = || Call::Watch(Object::Stream, TOKIO.bits());
    vec![
        (0, Call::Connect { is_refused: false, sets_buffers: false }),
        (0, watch()),
        (1, Call::Accept),
        (1, watch()),
    ]
}

/// Returns random calls on `objects`. Then a peer is killed, and the other still uses its stream.
fn random_calls(seed: u64, objects: &[Object]) -> Vec<(usize, Call)> {
    let (random, mut calls) = (&mut Rng::new(seed), connect_calls());
    calls.extend((0..100).map(|_| (random.below_u64(2) as usize, random_call(random, objects))));
    let killed = random.below_u64(2) as usize;
    calls.push((killed, Call::Kill));
    calls.extend((0..10).map(|_| (1 - killed, random_call(random, &[Object::Stream]))));
    calls
}

/// Introduces the peers to each other, and returns the result of each call.
fn results(
    calls: &[(usize, Call)],
    mut apply: impl FnMut(usize, &Call) -> Option<String>,
) -> Vec<String> {
    for peer in [0, 1] {
        let addresses = serde_json::from_str(&apply(peer, &Call::Addresses).unwrap()).unwrap();
        apply(1 - peer, &Call::Meet(addresses));
    }
    let result = |(peer, call): &(usize, Call)| {
        format!("{peer} {call:?}: {}", apply(*peer, call).unwrap_or_default())
    };
    calls.iter().map(result).collect()
}

fn on_loopback(calls: &[(usize, Call)], pause: Duration) -> Vec<String> {
    let mut peers = [Ipv4Addr::LOCALHOST; 2].map(Peer::new);
    results(calls, |peer, call| {
        let result = peers[peer].apply(call);
        // A delayed acknowledgement of a FIN would be a late edge.
        let streams = peers.iter().filter_map(|it| it.stream.as_ref());
        streams.for_each(|it| it.set_quickack(true).unwrap());
        std::thread::sleep(pause);
        result
    })
}

#[data(Saved)]
struct Peers;

impl Program for Peers {
    type Input = (usize, Call);
    type Event = Option<String>;

    fn run(self, host: Host<Self>) {
        let mut peers = [host.address(host.id()); 2].map(Peer::new);
        loop {
            let (peer, call) = host.blocking_input();
            host.emit(peers[peer].apply(&call));
        }
    }
}

type InFlight = (NodeId, NodeId, Packet<Peers>);

/// Nodes on a network that reorders packets, and repeats old TCP segments.
struct Cluster {
    nodes: Vec<RawNode<Process<Peers>>>,
    in_flight: Vec<InFlight>,
    segments: Vec<InFlight>,
    random: Rng,
}

impl Cluster {
    fn new(hosts: &[&str], seed: u64) -> Cluster {
        // Every second sequence uses the transport of simulations.
        let schedule = (seed % 2 * seed * 2) as u32;
        let node = |index| {
            test_support::schedules::start(
                Process::new(Peers, hosts),
                NodeId::at(index),
                hosts.len(),
                schedule,
            )
        };
        let nodes = (0..hosts.len()).map(node).collect();
        Cluster { nodes, in_flight: Vec::new(), segments: Vec::new(), random: Rng::new(seed) }
    }

    fn enqueue(&mut self, from: NodeId, effects: Effects<Process<Peers>>) {
        for (to, packet) in effects.sent {
            if !format!("{packet:?}").starts_with("udp") {
                self.segments.push((from, to, packet.clone()));
            }
            self.in_flight.push((from, to, packet));
        }
    }

    /// Makes a call, and delivers packets until there are none.
    fn apply(&mut self, peer: usize, call: &Call) -> Option<String> {
        let index = peer % self.nodes.len();
        let (result, effects) = if *call == Call::Kill && self.nodes.len() > 1 {
            (Some("killed".into()), self.nodes[index].restart())
        } else {
            let mut effects = self.nodes[index].on_input((peer, call.clone()));
            let Some(Output::Event(result)) = effects.events.pop() else { panic!("no result") };
            (result, effects)
        };
        self.enqueue(NodeId::at(index), effects);
        let old = self.random.below_u64(self.segments.len() as u64 + 1) as usize;
        self.in_flight.extend(self.segments.get(old).cloned());
        while !self.in_flight.is_empty() {
            let next = self.random.below_u64(self.in_flight.len() as u64) as usize;
            let (from, to, packet) = self.in_flight.swap_remove(next);
            let effects = self.nodes[to.index()].on_message(from, packet);
            self.enqueue(to, effects);
        }
        result
    }
}

fn compare(calls: &[(usize, Call)], seed: u64) -> Vec<String> {
    let [one_node, two_nodes] = [&["a"][..], &["a", "b"]].map(|hosts| {
        let mut cluster = Cluster::new(hosts, seed);
        results(calls, |peer, call| cluster.apply(peer, call))
    });
    assert_agree(&format!("seed {seed}, one node"), &one_node, |pause| on_loopback(calls, pause));
    assert_agree(&format!("seed {seed}, two nodes"), &two_nodes, |pause| {
        match one_node == two_nodes {
            true => one_node.clone(),
            false => on_loopback(calls, pause),
        }
    });
    two_nodes
}

/// Compares many sequences, and checks that their results include each of `expected`.
fn compare_random_calls(objects: &[Object], expected: &[&str]) {
    let seeds = 0..crate::effort(100, 1000);
    let all = seeds.flat_map(|seed| compare(&random_calls(seed, objects), seed));
    let all = all.collect::<Vec<_>>().join("\n");
    for result in expected {
        assert!(all.contains(result), "no call has the result `{result}`");
    }
}

#[test]
fn tcp_and_its_readiness_behave_like_loopback() {
    let errors =
        [libc::ECONNREFUSED, libc::ECONNRESET, libc::EPIPE].map(|it| format!("Some({it})"));
    let [refused, reset, broken_pipe] = errors.each_ref().map(String::as_str);
    let expected = [refused, reset, broken_pipe, "Listener EventFlags(IN)", "(IN | OUT | RDHUP)"];
    compare_random_calls(&[Object::Stream, Object::Stream, Object::Listener], &expected);
}

#[test]
fn the_readiness_of_other_descriptors_is_like_that_of_real_ones() {
    let expected = ["Udp EventFlags(IN", "Counter EventFlags(IN", "PipeReader EventFlags(HUP)"];
    compare_random_calls(&OBJECTS[2..], &expected);
}

#[test]
fn a_full_stream_has_an_edge_only_when_the_peer_reads() {
    let mut calls = connect_calls();
    // Buffer sizes differ, and the real kernel moves data between its two buffers in the meantime.
    calls.extend([const { (0, Call::Fill) }; 3]);
    calls.extend([(0, Call::Wait), (1, Call::Wait), (1, Call::Wait)]);
    calls.extend([const { (1, Call::Drain) }; 3]);
    calls.extend([(0, Call::Wait), (0, Call::Wait)]);
    let results = compare(&calls, 0);
    let waits: Vec<_> = results.iter().filter_map(|it| it.strip_prefix("0 Wait: ")).collect();
    assert_eq!(waits, ["[]", r#"["Stream EventFlags(OUT)"]"#, "[]"]);
}
