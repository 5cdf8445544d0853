//! A case as a protocol of the engine. Its nodes are the processes, then the services, and last one
//! node that runs all clients.

mod clients;
mod server;

use std::sync::Arc;

use splitbrain::engine::Embeds;
use splitbrain::internal::{Activity, RuntimeHooks, RuntimeKind, RuntimeProfile};
use splitbrain::{NodeId, Nothing, Outbox, Protocol, Span, data};
use splitbrain_process::{Executable, Machine, Output, Process};

use self::clients::{ClientTimer, Clients};
use self::server::{NodeOutput, NodeProgram, Server};
use crate::case::Case;
use crate::check::Property;
use crate::failure::{Cause, Failure};
use crate::history::Operation;
use crate::json::excerpt;
use crate::message::{Address, Message};
use crate::nemesis::{DISK_LATENCY, FaultKind};
use crate::services::{SERVICES, Service, ServiceName};

pub(crate) use self::clients::REQUEST_TIMEOUT;
pub(crate) use self::server::INIT_TIMEOUT;

/// With its header and footer, a counterexample has at most 25 lines.
const TIMELINE_ROWS: usize = 20;
/// The number of different starts of each process, which runs and shrinking attempts share.
const SNAPSHOTS: u8 = 4;
/// The offset of a faulty clock, and the size of its jumps.
const CLOCK_ERROR: Span = Span::seconds(1);
const CLOCK_JUMPS: u8 = 4;
const CLOCK_DRIFT_PPM: u32 = 10_000;

type Inner = Process<NodeProgram>;
type Out = Outbox<Cluster>;

#[data]
pub(crate) struct Cluster {
    pub case: Arc<Case>,
    /// The failure that a timeline is to explain.
    pub focus: Option<Failure>,
    process: Inner,
}

#[data]
pub(crate) enum State {
    Server(Box<Server>),
    Service(ServiceName, Service),
    Clients(Clients),
}

#[data]
pub(crate) enum Packet {
    Json(Message),
    /// Informs the clients that the sender has restarted.
    Restarted,
    /// Informs the clients that the sender is initialized.
    Ready,
    /// Nodes may also open sockets to each other.
    Socket(splitbrain_process::Packet<NodeProgram>),
}

#[data]
pub(crate) enum Timer {
    Process(splitbrain_process::Timer),
    /// A node has not answered `init` or `topology`.
    Setup,
    Clients(ClientTimer),
}

#[data]
pub(crate) enum Event {
    Sent(Span, Message),
    Received(Span, Message),
    /// A line on a node's stderr.
    Log(Span, Arc<str>),
    Completed(Arc<Operation>),
    /// A node has violated the protocol.
    Failed(Failure),
    /// The nodes were not initialized when the first request was due.
    SlowStart,
    Finished,
}

impl Cluster {
    pub fn new(case: Arc<Case>, executable: &Executable, cpu_seconds: u32) -> Cluster {
        let hosts = Vec::from_iter((0..case.nodes.len()).map(|index| format!("n{index}")));
        let hosts = Vec::from_iter(hosts.iter().map(String::as_str));
        let mut process = Process::new(NodeProgram(executable.clone()), &hosts);
        process.snapshots(SNAPSHOTS).disk_latency(DISK_LATENCY).cpu_seconds(cpu_seconds);
        process.kernel(case.kernel);
        if case.faults.iter().all(|due| due.fault.kind != FaultKind::Kill) {
            // A stall at a crash point would add to the measured latencies.
            process.crash_points(0);
        }
        if case.clock_faults {
            process.clock_offset(CLOCK_ERROR).clock_drift(CLOCK_DRIFT_PPM);
            process.clock_jumps(CLOCK_JUMPS, CLOCK_ERROR);
        }
        Cluster { case, focus: None, process }
    }

    fn send(&self, now: Span, message: Message, out: &mut Out) {
        let to = self.case.id(message.dest);
        out.choices().record(|| Activity::send(to, self.label(&message)));
        out.emit(Event::Sent(now, message.clone()));
        out.send(to, Packet::Json(message));
    }

    fn record_receipt(&self, now: Span, from: NodeId, message: &Message, out: &mut Out) {
        out.choices().record(|| Activity::receive(from, self.label(message)));
        out.emit(Event::Received(now, message.clone()));
    }

    /// Returns the text of a message in a timeline, where all clients share a column.
    fn label(&self, Message { src, dest, body }: &Message) -> String {
        let body = excerpt(body);
        match [src, dest].into_iter().find(|end| matches!(end, Address::Client(_))) {
            Some(client) => format!("{} {body}", self.case.name(*client)),
            None => body,
        }
    }
}

/// Returns the time of a step of a service or the clients.
fn read_time(out: &mut Out) -> Span {
    let now = out.time(Span::ZERO);
    out.choices().describe(String::new);
    out.choices().record(|| Activity::Time(now));
    now
}

fn report(property: Property, cause: Cause, reason: String, out: &mut Out) {
    out.emit(Event::Failed(Failure::of_protocol(property, cause, reason)));
}

impl Protocol for Cluster {
    type State = State;
    type Message = Packet;
    type Timer = Timer;
    type Input = Nothing;
    type Event = Event;

    fn start(&self, out: &mut Out) -> State {
        match out.me().index().checked_sub(self.case.nodes.len()).map(|index| SERVICES.get(index)) {
            None => State::Server(Box::new(Server::new(self, out))),
            Some(Some(name)) => State::Service(*name, Service::new(*name)),
            Some(None) => State::Clients(Clients::new(&self.case, out)),
        }
    }

    fn restart(&self, crashed: &State, out: &mut Out) -> State {
        let mut state = crashed.clone();
        if let State::Server(server) = &mut state {
            server.restart(self, out);
        }
        state
    }

    fn on_message(&self, state: &mut State, from: NodeId, packet: Packet, out: &mut Out) {
        match (state, packet) {
            (State::Server(server), packet) => server.receive(self, from, packet, out),
            (State::Clients(clients), packet) => clients.receive(self, from, packet, out),
            (State::Service(name, service), Packet::Json(message)) => {
                let now = read_time(out);
                self.record_receipt(now, from, &message, out);
                if let Some(body) = service.handle(message.src, &message.body, out.choices()) {
                    let src = Address::Service(*name);
                    self.send(now, Message { src, dest: message.src, body: body.into() }, out);
                }
            }
            (State::Service(..), _) => unreachable!("services get only JSON"),
        }
    }

    fn on_timeout(&self, state: &mut State, timer: Timer, out: &mut Out) {
        match (state, timer) {
            (State::Server(server), Timer::Process(timer)) => server.wake(self, timer, out),
            (State::Server(server), Timer::Setup) => server.report_silence(&self.case, out),
            (State::Clients(clients), Timer::Clients(timer)) => clients.wake(self, timer, out),
            _ => unreachable!("a node sets only its own timers"),
        }
    }

    fn action(&self, timer: &Timer) -> Option<String> {
        self.process.action(&Self::timer_in(timer)?)
    }

    fn assumes(&self) -> Option<String> {
        self.process.assumes()
    }

    fn runtime(&self) -> &dyn RuntimeHooks<Self> {
        self
    }
}

impl RuntimeHooks<Cluster> for Cluster {
    fn kind(&self) -> RuntimeKind {
        RuntimeKind::Programs
    }

    fn profile(&self) -> RuntimeProfile {
        let mut profile = RuntimeProfile::default();
        profile.search_states = self.process.profile().search_states;
        profile.rows = Some(TIMELINE_ROWS);
        profile
    }

    fn handles_crashes(&self) -> bool {
        true
    }

    fn on_crash(&self, state: &mut State, out: &mut Out) {
        if let State::Server(server) = state {
            server.crash(self, out);
        }
    }
}

impl Embeds<Inner> for Cluster {
    fn inner(&self) -> &Inner {
        &self.process
    }

    fn message_of(packet: splitbrain_process::Packet<NodeProgram>) -> Packet {
        Packet::Socket(packet)
    }

    fn timer_of(timer: splitbrain_process::Timer) -> Timer {
        Timer::Process(timer)
    }

    fn state_in(state: &State) -> Option<&Machine> {
        if let State::Server(server) = state { Some(&server.machine) } else { None }
    }

    fn timer_in(timer: &Timer) -> Option<splitbrain_process::Timer> {
        if let Timer::Process(timer) = timer { Some(*timer) } else { None }
    }

    fn event_in(_: &Event) -> Option<&Output<NodeOutput>> {
        None
    }
}
