//! A node: its process, the lines on its standard streams, and its initialization.

use splitbrain::internal::{Activity, RuntimeHooks};
use splitbrain::{NodeId, Outbox, Protocol, Span, data};
use splitbrain_process::executable::{self, Streams};
use splitbrain_process::{Executable, Host, Machine, Output, Program};

use super::{Cluster, Event, Inner, Out, Packet, REQUEST_TIMEOUT, Timer, read_time, report};
use crate::case::{Case, Workload};
use crate::check::Property;
use crate::failure::Cause;
use crate::json::{Fields, excerpt, field};
use crate::message::{Address, Message};
use crate::rpc::{Outcome, Request};

pub(crate) const INIT_TIMEOUT: Span = Span::seconds(10);

#[data(Saved)]
pub(crate) struct NodeProgram(pub Executable);

#[data(Saved)]
pub(crate) enum NodeOutput {
    Line(String),
    /// The process has ended with an error code or a signal.
    Failure(executable::Failure),
}

impl Program for NodeProgram {
    type Input = String;
    type Event = NodeOutput;

    const CPU_LIMIT: &str = "--cpu-seconds";

    fn run(self, host: Host<Self>) {
        let streams = Streams::new()
            .stdin(|line: String| (line + "\n").into_bytes())
            .stdout(|line| Some(NodeOutput::Line(String::from_utf8_lossy(line).into_owned())))
            .failure(NodeOutput::Failure);
        host.exec_with(&self.0, streams)
    }
}

#[data(Copy)]
enum Stage {
    Down,
    /// The node has yet to answer `init`. The value is the `msg_id`.
    Init = 1,
    Topology = 2,
    Ready,
}

#[data]
pub(crate) struct Server {
    pub machine: Machine,
    stage: Stage,
    has_restarted: bool,
    /// The number of lines written to stdin.
    received: u64,
}

impl Server {
    pub fn new(cluster: &Cluster, out: &mut Out) -> Server {
        let (machine, outputs) = embed(cluster, out, |out| cluster.process.start(out));
        let mut server = Server { machine, stage: Stage::Down, has_restarted: false, received: 0 };
        server.handle_outputs(cluster, outputs, out);
        server
    }

    pub fn crash(&mut self, cluster: &Cluster, out: &mut Out) {
        self.stage = Stage::Down;
        embed(cluster, out, |out| cluster.process.on_crash(&mut self.machine, out));
    }

    pub fn restart(&mut self, cluster: &Cluster, out: &mut Out) {
        self.has_restarted = true;
        out.send(cluster.case.clients_id(), Packet::Restarted);
        let (machine, outputs) =
            embed(cluster, out, |out| cluster.process.restart(&self.machine, out));
        self.machine = machine;
        // After a kill, the process starts with a timer.
        if self.machine.is_running() {
            self.handle_outputs(cluster, outputs, out);
        }
    }

    pub fn receive(&mut self, cluster: &Cluster, from: NodeId, packet: Packet, out: &mut Out) {
        let is_early = from == cluster.case.clients_id() && self.stage != Stage::Ready;
        match packet {
            _ if is_early || self.stage == Stage::Down => {}
            Packet::Json(message) => {
                cluster.record_receipt(read_time(out), from, &message, out);
                self.write(cluster, &message, out);
            }
            Packet::Socket(packet) => self.step(cluster, out, |machine, out| {
                cluster.process.on_message(machine, from, packet, out);
            }),
            Packet::Restarted | Packet::Ready => unreachable!("only the clients get these"),
        }
    }

    pub fn wake(&mut self, cluster: &Cluster, timer: splitbrain_process::Timer, out: &mut Out) {
        let ((), outputs) =
            embed(cluster, out, |out| cluster.process.on_timeout(&mut self.machine, timer, out));
        // TCP also retransmits while no process runs.
        if timer != splitbrain_process::Timer::Tcp || !outputs.is_empty() {
            self.handle_outputs(cluster, outputs, out);
        }
    }

    pub fn report_silence(&self, case: &Case, out: &mut Out) {
        let me = out.me().index();
        let Some((request, timeout)) = self.setup_request(case, me) else { return };
        let name = request.name();
        let reason = format!(
            "{} did not answer `{name}` within {timeout}. Send `{name}_ok` to the `src` of the \
             request, end the line with a newline, and flush stdout",
            case.nodes[me]
        );
        report(Property::Initialized, Cause::Unanswered(name, None), reason, out);
    }

    fn write(&mut self, cluster: &Cluster, message: &Message, out: &mut Out) {
        let case = &cluster.case;
        let id = self.received * case.nodes.len() as u64 + u64::from(out.me().0);
        self.received += 1;
        let line = case.line(id, message);
        self.step(cluster, out, |machine, out| cluster.process.on_input(machine, line, out));
    }

    fn step(
        &mut self,
        cluster: &Cluster,
        out: &mut Out,
        handler: impl FnOnce(&mut Machine, &mut Outbox<Inner>),
    ) {
        let ((), outputs) = embed(cluster, out, |out| handler(&mut self.machine, out));
        self.handle_outputs(cluster, outputs, out);
    }

    /// Sends what the process has printed in a step, and continues its initialization.
    fn handle_outputs(&mut self, cluster: &Cluster, outputs: Outputs, out: &mut Out) {
        let case = &cluster.case;
        let me = out.me().index();
        let name = &case.nodes[me];
        let now = self.machine.clock();
        let mut advances = self.stage == Stage::Down;
        for output in outputs {
            let line = match output {
                Output::Log(line) => {
                    out.emit(Event::Log(now, line.into()));
                    continue;
                }
                Output::Event(NodeOutput::Failure(failure)) => {
                    let reason = format!("{name} {failure}");
                    return report(Property::NoCrash, Cause::Exit(Some(failure)), reason, out);
                }
                Output::Event(NodeOutput::Line(line)) => line,
            };
            match Message::parse(&line, |name| case.address(name)) {
                Ok(message) if message.dest == Address::Client(me) => {
                    record_setup(cluster, now, "sends", &message, out);
                    advances = advances || self.is_setup_reply(case, &message, out);
                }
                Ok(message) => cluster.send(now, message, out),
                Err((error, why)) => {
                    let reason = format!("{name} {why}");
                    return report(Property::ValidMessages, Cause::Line(error), reason, out);
                }
            }
        }
        if !self.machine.is_running() {
            let reason = format!("{name} exited with code 0, but a node must keep reading stdin");
            report(Property::NoCrash, Cause::Exit(None), reason, out);
        } else if advances {
            self.advance(cluster, out);
        }
    }

    /// Returns the request of the current stage, and its timeout.
    fn setup_request(&self, case: &Case, me: usize) -> Option<(Request, Span)> {
        let name = |node: usize| case.nodes[node].clone();
        match self.stage {
            Stage::Init => Some((
                Request::Init { node_id: name(me), node_ids: case.nodes.clone() },
                INIT_TIMEOUT,
            )),
            Stage::Topology => {
                let topology = (0..case.nodes.len()).map(|node| {
                    let neighbours = case.topology.neighbours(node, case.nodes.len());
                    (name(node), neighbours.into_iter().map(name).collect())
                });
                Some((Request::Topology { topology: topology.collect() }, REQUEST_TIMEOUT))
            }
            Stage::Down | Stage::Ready => None,
        }
    }

    /// Returns whether a message completes the current stage, and reports it if it is wrong.
    fn is_setup_reply(&self, case: &Case, message: &Message, out: &mut Out) -> bool {
        let me = out.me().index();
        let Some((request, _)) = self.setup_request(case, me) else { return false };
        let body: Fields<'_> = serde_json::from_str(&message.body).unwrap_or_default();
        let msg_id = self.stage as i64;
        let (property, cause, why) = if field(&body, "in_reply_to") == Some(msg_id) {
            match request.outcome(case.workload, body) {
                Ok(Outcome::Ok(_)) => return true,
                Ok(outcome) => (
                    Property::Initialized,
                    Cause::of_outcome(&request, &outcome),
                    "it must succeed".to_string(),
                ),
                Err(why) => (
                    Property::ValidReplies,
                    Cause::Reply(request.name(), why.clone()),
                    why.to_string(),
                ),
            }
        } else if field(&body, "type") == Some(format!("{}_ok", request.name())) {
            (
                Property::InReplyTo,
                Cause::Unanswered(request.name(), None),
                format!("`in_reply_to` must be the request's `msg_id`, {msg_id}"),
            )
        } else {
            return false;
        };
        let answer = excerpt(&message.body);
        let node = &case.nodes[me];
        report(
            property,
            cause,
            format!("{node} answered {} with {answer}, but {why}", request.name()),
            out,
        );
        false
    }

    /// Enters the next stage. Its request does not cross the network, so nothing overtakes it.
    fn advance(&mut self, cluster: &Cluster, out: &mut Out) {
        let case = &cluster.case;
        let me = out.me().index();
        self.stage = match self.stage {
            Stage::Down => Stage::Init,
            Stage::Init if case.workload == Workload::Broadcast => Stage::Topology,
            Stage::Init | Stage::Topology | Stage::Ready => Stage::Ready,
        };
        let Some((request, timeout)) = self.setup_request(case, me) else {
            out.cancel_timer(Timer::Setup);
            return out.send(case.clients_id(), Packet::Ready);
        };
        let now = self.machine.clock();
        // A node may need its peers to recover, so it has time until after the faults.
        let extension =
            if self.has_restarted { case.end().saturating_sub(now) } else { Span::ZERO };
        out.set_timer(Timer::Setup, extension + timeout);
        let body = request.body(self.stage as i64).into();
        let message = Message { src: Address::Client(me), dest: Address::Node(me), body };
        record_setup(cluster, now, "gets", &message, out);
        self.write(cluster, &message, out);
    }
}

type Outputs = Vec<Output<NodeOutput>>;

/// Runs a handler of the process. Its events are lines, which a timeline shows as messages instead.
fn embed<T>(
    cluster: &Cluster,
    out: &mut Out,
    handler: impl FnOnce(&mut Outbox<Inner>) -> T,
) -> (T, Outputs) {
    let result = out.embed(cluster.case.nodes.len(), handler);
    if let Some(activities) = out.choices().activities() {
        activities
            .retain(|activity| !matches!(activity, Activity::Event(_) | Activity::Trigger(_)));
    }
    result
}

fn record_setup(cluster: &Cluster, now: Span, verb: &str, message: &Message, out: &mut Out) {
    // These rows would only distract from a failure that operations show.
    if cluster.focus.as_ref().is_none_or(|failure| failure.completions.is_empty()) {
        out.choices().record(|| Activity::Detail(format!("{verb} {}", excerpt(&message.body))));
    }
    out.emit(Event::Sent(now, message.clone()));
    out.emit(Event::Received(now, message.clone()));
}
