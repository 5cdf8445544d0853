//! Message transport between processes over timely, and detection of lost processes.
//!
//! The transport thread talks to timely. It sends heartbeats while the search is busy, so that
//! a socket is silent only when its machine is gone.

use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::{self, Thread};
use std::time::Duration;

use splitbrain::explore::Peers;
use timely_communication::allocator::ProcessBuilder;
use timely_communication::allocator::zero_copy::initialize::initialize_networking_from_sockets;
use timely_communication::allocator::zero_copy::stream::Stream;
use timely_communication::{Allocator, Bytesable, Hooks};

use crate::{Clock, Hosts};

const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(500);
/// A process that is silent for this long is considered lost.
const PEER_TIMEOUT: Duration = Duration::from_secs(10);

/// The bytes in a frame's header: the sender, the kind and the payload length, each a `u64`.
const HEADER_LEN: usize = 3 * size_of::<u64>();

#[derive(Clone, Copy, PartialEq, Eq)]
enum FrameKind {
    Message,
    Heartbeat,
    Goodbye,
}

impl FrameKind {
    /// Indexed by discriminant, which is the wire encoding.
    const ALL: [FrameKind; 3] = [FrameKind::Message, FrameKind::Heartbeat, FrameKind::Goodbye];
}

struct Frame {
    from: usize,
    kind: FrameKind,
    bytes: Vec<u8>,
}

impl Bytesable for Frame {
    fn from_bytes(bytes: timely_bytes::arc::Bytes) -> Frame {
        let (words, _) = bytes.as_chunks::<8>();
        let [from, kind, len] = [0, 1, 2].map(|index| u64::from_le_bytes(words[index]) as usize);
        Frame { from, kind: FrameKind::ALL[kind], bytes: bytes[HEADER_LEN..][..len].to_vec() }
    }

    fn length_in_bytes(&self) -> usize {
        HEADER_LEN + self.bytes.len().next_multiple_of(8)
    }

    fn into_bytes<W: Write>(&self, writer: &mut W) {
        let header = [self.from, self.kind as usize, self.bytes.len()]
            .map(|word| (word as u64).to_le_bytes());
        let padding = &[0; 8][..self.bytes.len().wrapping_neg() % 8];
        for part in [header.as_flattened(), &self.bytes, padding] {
            writer.write_all(part).expect("timely has made room for it");
        }
    }
}

/// A command or notification for the transport thread.
enum Event {
    Send(usize, Frame),
    Lost(usize, io::Error),
    Stop,
}

/// A message, or why no more will come.
type Received = Result<Vec<u8>, String>;

/// This process's connections to the others.
#[derive(Debug)]
pub(crate) struct TcpPeers {
    me: usize,
    events: Sender<Event>,
    transport: Thread,
    /// By process.
    inboxes: Vec<Mutex<Receiver<Received>>>,
    failed: AtomicBool,
}

impl TcpPeers {
    pub(crate) fn new(
        sockets: Vec<Option<TcpStream>>,
        hosts: Hosts,
        me: usize,
    ) -> io::Result<TcpPeers> {
        let (events, event_rx) = channel();
        let watched = |(process, socket): (usize, Option<TcpStream>)| {
            socket.map(|socket| WatchedSocket::new(socket, process, events.clone())).transpose()
        };
        let sockets = sockets.into_iter().enumerate().map(watched).collect::<Result<_, _>>()?;
        let hooks = Hooks::default();
        let local = ProcessBuilder::new_typed_vector(1, hooks.refill.clone(), None);
        let (mut builders, threads) =
            initialize_networking_from_sockets(local, sockets, me, 1, hooks)?;
        // Dropping the guard would block on the threads of lost processes.
        std::mem::forget(threads);
        let builder = builders.remove(0);
        let inbox = |_| {
            let (sender, receiver) = channel();
            (Some(sender), Mutex::new(receiver))
        };
        let (senders, inboxes) = (0..hosts.processes()).map(inbox).unzip();
        let transport = thread::spawn(move || {
            run_transport(Allocator::Tcp(builder.build()), &hosts, &event_rx, senders)
        });
        let transport = transport.thread().clone();
        let failed = AtomicBool::new(false);
        Ok(TcpPeers { me, events, transport, inboxes, failed })
    }

    fn notify(&self, event: Event) {
        // If the transport thread has ended, `receive` says why.
        let _ = self.events.send(event);
        self.transport.unpark();
    }
}

impl Peers for TcpPeers {
    fn me(&self) -> usize {
        self.me
    }

    fn workers(&self) -> usize {
        self.inboxes.len()
    }

    fn send(&self, to: usize, bytes: Vec<u8>) {
        if !self.failed.load(Ordering::Relaxed) {
            self.notify(Event::Send(to, Frame { from: self.me, kind: FrameKind::Message, bytes }));
        }
    }

    fn receive(&self, from: usize) -> io::Result<Vec<u8>> {
        let inbox = self.inboxes[from].lock().expect("receiving does not panic");
        let received = (!self.failed.load(Ordering::Relaxed)).then(|| inbox.recv().ok()).flatten();
        let received = received.unwrap_or_else(|| Err("a process is lost".to_string()));
        self.failed.fetch_or(received.is_err(), Ordering::Relaxed);
        received.map_err(io::Error::other)
    }
}

impl Drop for TcpPeers {
    /// Exchanges goodbyes with the other processes, because exiting would discard unsent messages.
    fn drop(&mut self) {
        let start = Clock::now();
        let me = self.me;
        let others = (0..self.workers()).filter(|process| *process != me);
        for to in others.clone() {
            self.notify(Event::Send(
                to,
                Frame { from: me, kind: FrameKind::Goodbye, bytes: Vec::new() },
            ));
        }
        for from in others {
            let Ok(inbox) = self.inboxes[from].get_mut() else { continue };
            while inbox.recv_timeout(PEER_TIMEOUT.saturating_sub(start.elapsed())).is_ok() {}
        }
        self.notify(Event::Stop);
    }
}

/// Passes frames to and from timely. A process has no inbox once it has said goodbye.
fn run_transport(
    mut timely: Allocator,
    hosts: &Hosts,
    events: &Receiver<Event>,
    mut inboxes: Vec<Option<Sender<Received>>>,
) {
    let me = timely.index();
    let mut heartbeat = Clock::now();
    let (mut outgoing, mut incoming) = timely.allocate::<Frame>(0);
    loop {
        // Deliver a process's messages before reporting its loss.
        let events: Vec<Event> = events.try_iter().collect();
        timely.receive();
        timely.events().borrow_mut().clear();
        while let Some(Frame { from, kind, bytes }) = incoming.recv() {
            if let (FrameKind::Message, Some(inbox)) = (kind, &inboxes[from]) {
                let _ = inbox.send(Ok(bytes));
            } else if kind == FrameKind::Goodbye {
                close(&mut inboxes[from], &format!("{} has left the search", hosts.name(from)));
            }
        }
        for event in events {
            match event {
                Event::Send(to, frame) => outgoing[to].send(frame),
                Event::Lost(process, _) if inboxes[process].is_none() => {}
                Event::Lost(process, error) => {
                    let reason = format!("{} is lost: {error}", hosts.name(process));
                    inboxes.iter_mut().for_each(|inbox| close(inbox, &reason));
                }
                Event::Stop => return,
            }
        }
        if heartbeat.elapsed() >= HEARTBEAT_INTERVAL {
            heartbeat = Clock::now();
            for to in (0..outgoing.len()).filter(|to| *to != me) {
                outgoing[to].send(Frame {
                    from: me,
                    kind: FrameKind::Heartbeat,
                    bytes: Vec::new(),
                });
            }
        }
        timely.release();
        // Timely wakes this thread when something arrives.
        thread::park_timeout(HEARTBEAT_INTERVAL);
    }
}

fn close(inbox: &mut Option<Sender<Received>>, reason: &str) {
    if let Some(inbox) = inbox.take() {
        let _ = inbox.send(Err(reason.to_string()));
    }
}

/// A socket that reports its errors to the transport thread. Timely would panic on them.
struct WatchedSocket {
    socket: TcpStream,
    process: usize,
    events: Sender<Event>,
}

impl WatchedSocket {
    fn new(socket: TcpStream, process: usize, events: Sender<Event>) -> io::Result<WatchedSocket> {
        socket.set_nodelay(true)?;
        socket.set_read_timeout(Some(PEER_TIMEOUT))?;
        Ok(WatchedSocket { socket, process, events })
    }
}

impl Read for WatchedSocket {
    fn read(&mut self, buf: &mut [u8]) -> io::Result<usize> {
        use io::ErrorKind::{Interrupted, TimedOut, WouldBlock};
        let error = loop {
            match self.socket.read(buf) {
                Ok(0) => break io::Error::other("its connection has closed"),
                Ok(read) => return Ok(read),
                Err(error) if error.kind() == Interrupted => {}
                Err(error) if matches!(error.kind(), TimedOut | WouldBlock) => {
                    break io::Error::other(format!(
                        "it was silent for {} s",
                        PEER_TIMEOUT.as_secs()
                    ));
                }
                Err(error) => break error,
            }
        };
        let _ = self.events.send(Event::Lost(self.process, error));
        // Timely panics on an error or an unexpected end of stream, so there is nothing safe to
        // return. Its reader thread stays parked until the process exits.
        loop {
            thread::park();
        }
    }
}

impl Write for WatchedSocket {
    /// After an error, discards the data and leaves it to the reading thread to report the loss.
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.socket.write_all(bytes).or_else(|_| self.shutdown(Shutdown::Both))?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Stream for WatchedSocket {
    fn try_clone(&self) -> io::Result<WatchedSocket> {
        WatchedSocket::new(self.socket.try_clone()?, self.process, self.events.clone())
    }

    fn set_nonblocking(&self, nonblocking: bool) -> io::Result<()> {
        self.socket.set_nonblocking(nonblocking)
    }

    fn shutdown(&self, how: Shutdown) -> io::Result<()> {
        // It fails where the other side has closed already.
        self.socket.shutdown(how).or(Ok(()))
    }
}
