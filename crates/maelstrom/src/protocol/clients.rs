//! The clients. They send the requests of the case, wait for recovery, and make the final reads.

use std::collections::BTreeSet;
use std::sync::Arc;

use splitbrain::internal::Activity;
use splitbrain::{NodeId, Span, data};

use super::{Cluster, Event, Out, Packet, Timer, read_time};
use crate::case::{Case, Workload};
use crate::check::Property;
use crate::failure::{Cause, Failure};
use crate::history::{Moment, Operation, Origin};
use crate::json::{Fields, excerpt, field};
use crate::message::{Address, Message};
use crate::nemesis::{FaultKind, MIN_LATENCY};
use crate::rpc::{Offsets, Outcome, Reply, Request, SchemaError};

pub(crate) const REQUEST_TIMEOUT: Span = Span::seconds(5);
/// A request of `lin-kv` waits for this long, or for this many latencies if that is longer.
const REGISTER_TIMEOUT: Span = Span::seconds(1);
const REGISTER_LATENCIES: u64 = 10;
/// For how long, and how often, a final read is repeated until it succeeds or catches up.
const FINAL_READS: Span = Span::seconds(10);
const RETRY_DELAY: Span = Span::millis(200);

#[data(Copy)]
pub(crate) enum ClientTimer {
    Begin,
    NextRequest,
    End,
    Recovered,
    /// The request of this client has timed out.
    Timeout(usize),
    /// This client repeats its final read.
    Retry(usize),
    /// Shows the start or the end of the fault with this index in timelines.
    Announce {
        fault: usize,
        is_over: bool,
    },
}

#[data(Copy)]
enum Phase {
    Starting,
    Running,
    /// The next request is due, but all clients are busy.
    Blocked,
    /// Time is up, but some requests are pending.
    Draining,
    Recovering,
    FinalReads {
        until: Span,
        unfinished: usize,
    },
    Finished,
}

#[data]
struct Pending {
    origin: Origin,
    request: Request,
    invoked: Moment,
    /// The `in_reply_to` and the body of a reply that has the right type, but does not match.
    mismatch: Option<(Option<i64>, Arc<str>)>,
}

#[data(Default)]
struct Client {
    node: usize,
    /// The `msg_id` of the last request.
    msg_id: i64,
    pending: Option<Pending>,
    /// The last request that has ended, with its `msg_id`.
    previous: Option<(i64, Pending)>,
    /// The next offset to poll in each log.
    positions: Offsets,
}

#[data]
pub(crate) struct Clients {
    phase: Phase,
    now: Span,
    /// The number of invocations and completions so far.
    moments: usize,
    /// The index of the next scheduled request.
    next: usize,
    /// The nodes that are not initialized.
    starting: BTreeSet<NodeId>,
    clients: Vec<Client>,
    /// The highest known offset of each log.
    log_ends: Offsets,
}

fn set_timer(timer: ClientTimer, delay: Span, out: &mut Out) {
    out.set_timer(Timer::Clients(timer), delay);
}

impl Clients {
    pub fn new(case: &Case, out: &mut Out) -> Clients {
        set_timer(ClientTimer::Begin, case.start, out);
        // By then, the clients know of every restart.
        set_timer(ClientTimer::End, case.end() + MIN_LATENCY * 2, out);
        for (fault, due) in case.faults.iter().enumerate() {
            // A kill is a step of its own.
            if due.fault.kind != FaultKind::Kill {
                for (at, is_over) in [(due.at, false), (due.until, true)] {
                    set_timer(ClientTimer::Announce { fault, is_over }, case.start + at, out);
                }
            }
        }
        let client = |node| Client { node, ..Client::default() };
        Clients {
            phase: Phase::Starting,
            now: Span::ZERO,
            moments: 0,
            next: 0,
            starting: (0..case.nodes.len()).map(NodeId::at).collect(),
            clients: case.all_clients().into_iter().map(client).collect(),
            log_ends: Offsets::new(),
        }
    }

    pub fn wake(&mut self, cluster: &Cluster, timer: ClientTimer, out: &mut Out) {
        let case = &cluster.case;
        self.now = self.now.max(read_time(out));
        match timer {
            ClientTimer::Begin if !self.starting.is_empty() => out.emit(Event::SlowStart),
            ClientTimer::Begin => self.schedule_next(case, Span::ZERO, out),
            ClientTimer::NextRequest => self.phase = Phase::Blocked,
            ClientTimer::End => {
                out.cancel_timer(Timer::Clients(ClientTimer::NextRequest));
                self.phase = Phase::Draining;
            }
            ClientTimer::Recovered => {
                let until = self.now + FINAL_READS;
                self.phase = Phase::FinalReads { until, unfinished: self.clients.len() };
                for client in 0..self.clients.len() {
                    self.clients[client].positions.clear();
                    self.send_final_read(cluster, client, out);
                }
            }
            ClientTimer::Timeout(client) => self.give_up(cluster, client, out),
            ClientTimer::Retry(client) => self.send_final_read(cluster, client, out),
            ClientTimer::Announce { fault, is_over } => out.choices().record(|| {
                let [start, end] = case.faults[fault].fault.describe(case);
                Activity::Fault(if is_over { end } else { start })
            }),
        }
        self.proceed(cluster, out);
    }

    pub fn receive(&mut self, cluster: &Cluster, from: NodeId, packet: Packet, out: &mut Out) {
        self.now = self.now.max(read_time(out));
        match packet {
            Packet::Json(message) => {
                cluster.record_receipt(self.now, from, &message, out);
                self.handle_reply(cluster, message, out);
            }
            Packet::Restarted => drop(self.starting.insert(from)),
            Packet::Ready => {
                self.starting.remove(&from);
                // Requests to the previous process end, as they would with its connections.
                for client in 0..self.clients.len() {
                    if self.clients[client].node == from.index() {
                        self.give_up(cluster, client, out);
                    }
                }
            }
            Packet::Socket(_) => unreachable!("clients have no IP address"),
        }
        self.proceed(cluster, out);
    }

    /// Leaves the current phase if nothing remains to wait for.
    fn proceed(&mut self, cluster: &Cluster, out: &mut Out) {
        let case = &cluster.case;
        let is_idle = |client: &usize| self.clients[*client].pending.is_none();
        match self.phase {
            Phase::Blocked => {
                let due = &case.requests[self.next];
                let mut clients = (due.client..case.clients.len()).chain(0..due.client);
                let Some(client) = clients.find(is_idle) else { return };
                self.send(cluster, client, Origin::Scheduled(self.next), due.request.clone(), out);
                self.next += 1;
                self.schedule_next(case, due.at, out);
            }
            Phase::Draining if !self.starting.is_empty() => {}
            Phase::Draining if self.clients.iter().any(|client| client.pending.is_some()) => {}
            Phase::Draining if case.workload.has_final_reads() => {
                self.phase = Phase::Recovering;
                set_timer(ClientTimer::Recovered, case.recovery(), out);
            }
            Phase::Draining | Phase::FinalReads { unfinished: 0, .. } => {
                self.phase = Phase::Finished;
                out.emit(Event::Finished);
            }
            _ => {}
        }
    }

    /// Waits for the next request. The last one was scheduled for `previous`.
    fn schedule_next(&mut self, case: &Case, previous: Span, out: &mut Out) {
        self.phase = Phase::Running;
        if let Some(due) = case.requests.get(self.next) {
            set_timer(ClientTimer::NextRequest, due.at.saturating_sub(previous), out);
        }
    }

    fn next_moment(&mut self) -> Moment {
        self.moments += 1;
        Moment { index: self.moments, at: self.now }
    }

    fn send(
        &mut self,
        cluster: &Cluster,
        index: usize,
        origin: Origin,
        mut request: Request,
        out: &mut Out,
    ) {
        let case = &cluster.case;
        let invoked = self.next_moment();
        let client = &mut self.clients[index];
        if let Request::Poll { offsets } = &mut request {
            for (key, offset) in offsets {
                *offset = client.positions.get(key).copied().unwrap_or(0);
            }
        }
        client.msg_id += 1;
        let body = request.body(client.msg_id).into();
        let src = case.client_address(index);
        cluster.send(self.now, Message { src, dest: Address::Node(client.node), body }, out);
        client.pending = Some(Pending { origin, request, invoked, mismatch: None });
        let timeout = match case.workload {
            Workload::LinKv => REGISTER_TIMEOUT.max(case.network.latency * REGISTER_LATENCIES),
            _ => REQUEST_TIMEOUT,
        };
        set_timer(ClientTimer::Timeout(index), timeout, out);
    }

    fn handle_reply(&mut self, cluster: &Cluster, message: Message, out: &mut Out) {
        let case = &cluster.case;
        let Address::Client(number) = message.dest else { return };
        let Some(index) = number.checked_sub(case.nodes.len()) else { return };
        let body: Fields<'_> = serde_json::from_str(&message.body).unwrap_or_default();
        let in_reply_to = field(&body, "in_reply_to");
        let Client { msg_id, pending, previous, .. } = &mut self.clients[index];
        if let Some((_, ended)) = previous.as_ref().filter(|(id, _)| in_reply_to == Some(*id))
            && field(&body, "type") == Some(format!("{}_ok", ended.request.name()))
            && let Err(why) = ended.request.outcome(case.workload, body.clone())
        {
            let node = case.name(message.src);
            return out.emit(ended.reject_body(&node, &message.body, why));
        }
        let Some(pending) = pending else { return };
        if in_reply_to == Some(*msg_id) {
            match pending.request.outcome(case.workload, body) {
                Ok(outcome) => self.complete(cluster, index, outcome, out),
                Err(why) => {
                    let node = case.name(message.src);
                    out.emit(pending.reject_body(&node, &message.body, why));
                }
            }
        } else if field(&body, "type") == Some(format!("{}_ok", pending.request.name())) {
            pending.mismatch = Some((in_reply_to, message.body));
        }
    }

    /// Ends the request of a client, if it has one, without a reply.
    fn give_up(&mut self, cluster: &Cluster, index: usize, out: &mut Out) {
        let case = &cluster.case;
        let Client { node, msg_id, pending: Some(pending), .. } = &self.clients[index] else {
            return;
        };
        let other_reply = match &pending.mismatch {
            None => None,
            // It may be a late reply.
            Some((Some(earlier), _)) if (1..*msg_id).contains(earlier) => Some(*earlier),
            Some((_, body)) => {
                let why = format!("`in_reply_to` must be the request's `msg_id`, {msg_id}");
                return out.emit(pending.reject(
                    Property::InReplyTo,
                    Cause::Unanswered(pending.request.name(), None),
                    &case.nodes[*node],
                    body,
                    &why,
                ));
            }
        };
        self.complete(cluster, index, Outcome::Timeout { other_reply }, out);
    }

    fn complete(&mut self, cluster: &Cluster, client: usize, outcome: Outcome, out: &mut Out) {
        let completed = self.next_moment();
        let Client { node, msg_id, pending, previous, .. } = &mut self.clients[client];
        *previous = pending.clone().map(|ended| (*msg_id, ended));
        let Pending { origin, request, invoked, .. } = pending.take().expect("a request");
        let operation =
            Operation { origin, client, node: *node, request, outcome, invoked, completed };
        let is_witness = |failure: &Failure| failure.completions.contains(&completed);
        if cluster.focus.as_ref().is_some_and(is_witness)
            || matches!(operation.outcome, Outcome::Timeout { .. })
        {
            out.choices().record(|| Activity::Event(operation.describe(&cluster.case)));
        }
        let offsets = self.track_offsets(&operation);
        let has_read = operation.request == Request::Read && operation.reply().is_some();
        out.cancel_timer(Timer::Clients(ClientTimer::Timeout(client)));
        out.emit(Event::Completed(Arc::new(operation)));
        if !offsets.is_empty() {
            self.send(cluster, client, Origin::Commit, Request::CommitOffsets { offsets }, out);
        } else if let Phase::FinalReads { unfinished, .. } = &mut self.phase {
            match origin {
                _ if has_read => *unfinished -= 1,
                Origin::Commit => self.send_final_read(cluster, client, out),
                _ => set_timer(ClientTimer::Retry(client), RETRY_DELAY, out),
            }
        }
    }

    /// Updates the positions in the logs of `kafka`, and returns the offsets to commit.
    fn track_offsets(&mut self, operation: &Operation) -> Offsets {
        let raise = |offsets: &mut Offsets, key: &String, offset: i64| {
            let highest = offsets.entry(key.clone()).or_default();
            *highest = offset.max(*highest);
        };
        let positions = &mut self.clients[operation.client].positions;
        let mut polled = Offsets::new();
        match (&operation.request, operation.reply()) {
            (Request::Send { key, .. }, Some(Reply::Integer(offset))) => {
                raise(&mut self.log_ends, key, *offset);
            }
            (_, Some(Reply::Messages(logs))) => {
                for (key, log) in logs {
                    if let Some((last, _)) = log.iter().max() {
                        raise(&mut polled, key, *last);
                        raise(&mut self.log_ends, key, *last);
                        raise(positions, key, last.saturating_add(1));
                    }
                }
            }
            // Like Maelstrom's, the client does not start at the committed offsets.
            (Request::ListCommittedOffsets { .. }, _) => positions.clear(),
            _ => {}
        }
        polled
    }

    fn send_final_read(&mut self, cluster: &Cluster, client: usize, out: &mut Out) {
        let Phase::FinalReads { until, unfinished } = &mut self.phase else { return };
        let mut offsets = self.log_ends.clone();
        offsets.retain(|key, end| self.clients[client].positions.get(key) <= Some(end));
        let request = match cluster.case.workload {
            Workload::Kafka => (!offsets.is_empty()).then_some(Request::Poll { offsets }),
            _ => Some(Request::Read),
        };
        match request.filter(|_| self.now < *until) {
            Some(request) => self.send(cluster, client, Origin::Final, request, out),
            None => *unfinished -= 1,
        }
    }
}

impl Pending {
    fn reject_body(&self, node: &str, reply: &str, error: SchemaError) -> Event {
        let why = error.to_string();
        let cause = Cause::Reply(self.request.name(), error);
        self.reject(Property::ValidReplies, cause, node, reply, &why)
    }

    fn reject(
        &self,
        property: Property,
        cause: Cause,
        node: &str,
        reply: &str,
        why: &str,
    ) -> Event {
        let [request, reply, why] = [&self.request.to_string(), reply, why].map(excerpt);
        let reason = format!("{node} answered {request} with {reply}, but {why}");
        let witnesses = self.origin.index().into_iter().collect();
        Event::Failed(Failure { witnesses, ..Failure::of_protocol(property, cause, reason) })
    }
}
