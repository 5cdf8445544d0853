//! What the harness and a node say to each other: one [`Reply`] for each [`Request`], in frames
//! that start with their length.

use std::io::{self, Read};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use splitbrain::{NodeId, data};

use crate::executable::launch::Launch;
use crate::executable::{Failure, registry};
use crate::files::{Change, Image};
use crate::packet::{Connection, Datagram, Segment, Unreachable};
use crate::refusal::{Refusal, Refused};
use crate::supervision::Task;
use crate::versions::Model;

/// The function that a node runs, given its program as JSON, its id, and the host names.
pub(crate) type Entry = fn(&[u8], NodeId, &[String]);

/// The maximum number of wake-ups in a [`Stimulus::Timer`] that skips silent ones.
pub(crate) const WAKEUPS_PER_STEP: u8 = 32;

/// Everything that a process starts with.
#[derive(Serialize, Deserialize, Debug)]
pub(crate) struct Boot {
    pub program: Vec<u8>,
    /// The executables among the fields of the program.
    pub launches: Vec<Launch>,
    pub me: NodeId,
    pub names: Vec<String>,
    pub incarnation: u64,
    /// The source of random numbers. If it is 0, threads keep one order and nothing is split.
    pub seed: u32,
    pub files: Image,
    pub buffer: u32,
    pub cpu_seconds: u32,
    pub model: Model,
    /// The time from which the monotonic clock counts.
    pub powered_on: u64,
    pub restarts: u32,
    /// Whether connections can time out. A search has no acknowledgements to wait for.
    pub has_tcp_timeouts: bool,
    pub task: Task,
    /// Whether other simulated runs start the same process.
    pub is_shared: bool,
    /// Whether it starts as if after [`Stimulus::CheckHealth`].
    pub checks_health: bool,
    /// The time for one attempt of the healthcheck, in microseconds.
    pub probe_timeout: u64,
}

#[derive(Serialize, Deserialize, Debug)]
pub(crate) enum Stimulus {
    Boot(Box<Boot>),
    /// The segments that one packet made ready. No thread runs between them.
    Segments(NodeId, Connection, Vec<Segment>),
    /// A segment has stayed unacknowledged for the `TCP_USER_TIMEOUT` of these connections.
    Unacknowledged(Vec<Connection>),
    Datagram(NodeId, Datagram),
    Input(Vec<u8>),
    /// The pending `fsync` with this index completes. The oldest has index 0.
    Synced(usize),
    /// It fails instead.
    SyncFailed(usize),
    /// The node's deadline has come. If the request is earlier than that, the clock goes from one
    /// deadline to the next until the node has an effect: tokio wakes up several times on the way
    /// to one timeout.
    Timer,
    /// Like an early `Timer`, but the clock goes no further than this time.
    TimersUntil(u64),
    /// `SIGTERM` arrives.
    Terminate,
    /// The healthcheck is to be repeated until it succeeds.
    CheckHealth,
    Unreachable(NodeId, Unreachable),
}

#[derive(Serialize, Deserialize, Debug)]
pub(crate) struct Request {
    /// The time in microseconds, unless the node's clock is already past it.
    pub at: u64,
    /// If not 0, the stimulus comes just before the node's wake-up of this number.
    pub late: u8,
    pub stimulus: Stimulus,
    /// How far the wall clock is ahead, in microseconds.
    pub clock_offset: i64,
    /// The index of a file write of this step that fails, and its error.
    pub write_error: Option<(u32, DiskError)>,
    /// Replaces [`Boot::seed`] after a start that several runs share.
    pub seed: Option<u32>,
    /// Replaces a stall that has not begun yet.
    pub stall: Option<PlannedStall>,
}

/// Suspends the thread that makes the `call`th next call for a file or socket, until a local time.
#[data(Copy, Saved)]
pub(crate) struct PlannedStall {
    pub call: u8,
    pub until: u64,
}

#[data(Copy, Saved)]
pub(crate) enum DiskError {
    Io,
    NoSpace,
}

/// Distinguishes `fdatasync`, `fsync` and `sync`.
#[data(Copy, Saved)]
pub(crate) enum SyncScope {
    Data,
    All,
    Disk,
}

#[data(Saved)]
pub(crate) enum Effect {
    Segment(NodeId, Connection, Segment),
    Datagram(NodeId, Datagram),
    Event(Vec<u8>),
    Log(String),
    /// The changes of one system call, which a kill does not separate.
    Changes(Vec<Change>),
    /// Likewise, the stores to mappings between two calls.
    Stores(Vec<Change>),
    /// Changes that copy a real path to the disk. It existed before, so no crash takes them back.
    CopyUp(Vec<Change>),
    /// An `fsync` of this inode starts.
    Sync(u32, SyncScope),
    /// At this point, a write has appended this many bytes to the connection's last segment.
    Appended(Connection, usize),
    Unreachable(NodeId, Unreachable),
}

impl Effect {
    pub fn log_line(&self) -> Option<&str> {
        if let Effect::Log(line) = self { Some(line) } else { None }
    }

    /// Returns whether another node or an invariant can observe the effect as it happens.
    pub fn is_output(&self) -> bool {
        !matches!(self, Effect::Changes(_) | Effect::Stores(_) | Effect::Sync(..))
    }

    pub fn sends_data(&self) -> bool {
        matches!(
            self,
            Effect::Segment(_, _, Segment::Data { .. })
                | Effect::Appended(..)
                | Effect::Datagram(..)
        )
    }
}

/// Return addresses relative to the anchor, innermost first and padded with zeros. It needs no
/// heap. The arrays are nested because serde supports only short ones.
pub(crate) type Stack = [[i32; 16]; 3];

/// The name of a thread, padded with zeros.
pub(crate) type ThreadName = [u8; 16];

/// Why a process is gone.
#[derive(Serialize, Deserialize, Debug)]
pub(crate) enum ExitReason {
    Exited,
    /// The program has a bug.
    Failed(String),
    /// It got this fatal signal.
    Signal(i32),
    /// It used more than this many seconds of CPU time in one step.
    Spun(u32),
    /// The program needs something that is not simulated. `stack` holds its return addresses.
    Unsupported {
        what: String,
        stack: Stack,
    },
    /// A thread used up the CPU time of a step, but may have waited for another thread or for time.
    BusyWait {
        thread: ThreadName,
        stack: Stack,
    },
    /// The allocator made a system call while the kernel was allocating.
    Reentered(Stack),
    Guest(GuestExit),
}

/// Why an executable is gone, unless it has succeeded.
#[derive(Serialize, Deserialize, Debug)]
pub(crate) enum GuestExit {
    Failed {
        failure: Failure,
        /// Whether the failure has been emitted as an event.
        is_event: bool,
        /// What the kernel has refused since the start, latest last.
        refusals: Vec<Refusal>,
        /// Whether this is the node's first start, and it has read nothing from a peer or stdin.
        is_starting: bool,
        /// The last lines that earlier steps have logged.
        earlier_log: Vec<String>,
    },
    /// The first process has left others behind.
    Daemon,
    /// The kernel has faulted on an argument.
    BadPointer,
    /// It has too much output, or an input that nothing receives. Holds a noun phrase.
    Stream(String),
    /// It needs these things, which are not simulated. Each is a noun phrase.
    Unsupported(Vec<String>),
}

/// An attempt of a healthcheck that has ended.
#[derive(Serialize, Deserialize, Debug)]
pub(crate) struct Probe {
    pub failure: Option<Failure>,
    pub has_timed_out: bool,
    /// The end of what it has printed.
    pub output: String,
}

#[derive(Serialize, Deserialize, Debug, Default)]
pub(crate) struct Reply {
    pub effects: Vec<Effect>,
    pub now: u64,
    /// The earliest time for which a thread waits.
    pub deadline: Option<u64>,
    /// The number of deadlines that the step skipped to.
    pub wakeups: u8,
    /// The connections that are reset, and not just closed, if the process ends now.
    pub resets: Vec<Connection>,
    /// The `TCP_USER_TIMEOUT` of each connection that has one, in microseconds.
    pub user_timeouts: Vec<(Connection, u64)>,
    /// The open connections that have timed out in this step.
    pub timed_out: Vec<Connection>,
    /// What this step has shown that the program can do without.
    pub survived: Vec<Refused>,
    /// The path of the file that got the error of [`Request::write_error`], if any did.
    pub failed_write: Option<String>,
    /// The call before which a thread has stalled, and for how many microseconds.
    pub stalled: Option<(String, u64)>,
    /// The commands of the node, and what they have looked for in this step.
    pub reads: Option<(Vec<registry::Id>, registry::Lookups)>,
    /// The connections whose `connect` is in progress.
    pub connecting: Vec<Connection>,
    pub probe: Option<Probe>,
    /// Whether the program is known to flush its file for events, if it uses that.
    pub flushes_events: Option<bool>,
    pub end: Option<ExitReason>,
}

/// The size of the length that starts a frame.
pub(crate) const HEADER_LEN: usize = size_of::<u32>();
/// Takes the place of a request, to announce a command on the control socket.
pub(crate) const EMPTY_FRAME: [u8; HEADER_LEN] = [0; HEADER_LEN];

/// Appends the frame of `value` to `bytes`.
pub(crate) fn encode(value: &impl Serialize, bytes: &mut Vec<u8>) {
    let start = bytes.len();
    bytes.extend([0; HEADER_LEN]);
    *bytes = postcard::to_extend(value, std::mem::take(bytes)).expect("plain data");
    let length = u32::try_from(bytes.len() - start - HEADER_LEN)
        .expect("a step has less than 4 GiB of data");
    bytes[start..start + HEADER_LEN].copy_from_slice(&length.to_le_bytes());
}

pub(crate) fn decode<T: DeserializeOwned>(frame: &[u8]) -> T {
    postcard::from_bytes(&frame[HEADER_LEN..]).expect("both sides are the same executable")
}

/// Replaces `frame` with the next one.
pub(crate) fn read_frame(reader: &mut impl Read, frame: &mut Vec<u8>) -> io::Result<()> {
    let mut length = [0; HEADER_LEN];
    reader.read_exact(&mut length)?;
    frame.clear();
    frame.resize(HEADER_LEN + u32::from_le_bytes(length) as usize, 0);
    frame[..HEADER_LEN].copy_from_slice(&length);
    reader.read_exact(&mut frame[HEADER_LEN..])
}
