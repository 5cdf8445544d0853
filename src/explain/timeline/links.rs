//! Matches deliveries with messages. A trace has no steps for partitions, so it also finds the
//! periods in which a link delivers nothing.

use std::collections::{BTreeMap, VecDeque};

use super::text::seconds;
use super::{Row, RowKind};
use crate::protocol::activity::Transfer;
use crate::protocol::{NodeId, Span};
use crate::system::untyped::AnyScenario;
use crate::util::lists::SharedSort;
use crate::util::words::pluralize;

/// The shortest delay or silence that is pointed out.
const LONG_DELAY: Span = Span::millis(500);
/// The same for a message on a network with a low bound on latency. A crash point can delay it by
/// half as much without any fault.
const MIN_DELAY: Span = Span::millis(100);

/// Where and when something happens.
#[derive(Clone, Copy)]
pub(super) struct Moment {
    pub step: usize,
    pub node: NodeId,
    pub time: Option<Span>,
    /// The latest time of any node so far. Delays count from it, because a node's own clock can be
    /// behind in a search or a shrunk trace.
    latest: Option<Span>,
}

impl Moment {
    pub fn row(self, kind: RowKind, text: String) -> Row {
        Row { node: Some(self.node), ..Row::new(self.step, self.time, kind, text) }
    }

    /// Returns the time until `end`, if it is long.
    fn long_delay(self, end: Option<Span>) -> Option<Span> {
        self.delay_from(LONG_DELAY, end)
    }

    /// Returns the time until `end`, if it is at least `min`.
    fn delay_from(self, min: Span, end: Option<Span>) -> Option<Span> {
        let delay = Span::micros(end?.as_micros().checked_sub(self.latest?.as_micros())?);
        (delay >= min).then_some(delay)
    }
}

#[derive(Clone)]
struct Message {
    sent: Moment,
    text: Option<String>,
    position: Option<usize>,
    length: usize,
    received: usize,
    last_delivery: Option<Moment>,
    /// Each step that has delivered a part, with the number of bytes.
    parts: BTreeMap<usize, usize>,
}

impl Message {
    /// Describes a delivery in several steps, between which the receiver can read a part.
    fn describe_parts(&self) -> Option<String> {
        let (step, bytes) = self.parts.first_key_value().filter(|_| self.parts.len() > 1)?;
        let (count, bytes) = (self.parts.len(), pluralize(*bytes, "byte"));
        Some(format!("in {count} parts, first {bytes} at step {step}"))
    }

    fn row(self, at: Moment, kind: RowKind, remark: Option<String>) -> Option<Row> {
        let sender = Some((self.sent.node, self.sent.step));
        Some(Row { sender, remark, position: self.position, ..at.row(kind, self.text?) })
    }
}

/// A stream, or the datagrams with one content.
#[derive(Default)]
struct Channel {
    sent: usize,
    in_flight: VecDeque<Message>,
    last_datagram: Option<Message>,
}

/// What a node has sent to another since the last delivery on that link.
struct Backlog {
    since: Moment,
    to: NodeId,
    attempts: usize,
    /// Whether it is a single message, whose own row says as much.
    is_shown: bool,
}

#[derive(Default)]
pub(super) struct Links {
    /// The keys start with the sender and the receiver.
    channels: BTreeMap<(NodeId, NodeId, Vec<u8>), Channel>,
    backlogs: BTreeMap<(NodeId, NodeId), Backlog>,
    /// Past backlogs, with their durations.
    silences: Vec<(Backlog, Span)>,
    latest: Option<Span>,
    max_latency: Option<Span>,
}

impl Links {
    pub fn new(max_latency: Option<Span>) -> Links {
        Links { max_latency, ..Links::default() }
    }

    /// Starts a step.
    pub fn advance(&mut self, step: usize, node: NodeId, time: Option<Span>) -> Moment {
        self.latest = self.latest.max(time);
        Moment { step, node, time, latest: self.latest }
    }

    pub fn send(
        &mut self,
        sent: Moment,
        to: NodeId,
        transfer: Transfer,
        text: Option<String>,
        is_receiver_down: bool,
    ) {
        if !is_receiver_down {
            let empty = Backlog { since: sent, to, attempts: 0, is_shown: false };
            let backlog = self.backlogs.entry((sent.node, to)).or_insert(empty);
            backlog.is_shown = backlog.attempts == 0 && text.is_some();
            backlog.attempts += 1;
        }
        let is_stream = matches!(transfer, Transfer::Stream { .. });
        let (id, length) = match transfer {
            Transfer::Datagram(content) => (content, 0),
            Transfer::Stream { id, length } => (id, length),
        };
        let channel = self.channels.entry((sent.node, to, id)).or_default();
        channel.in_flight.push_back(Message {
            sent,
            text,
            position: is_stream.then_some(channel.sent),
            length,
            received: 0,
            last_delivery: None,
            parts: BTreeMap::new(),
        });
        channel.sent += 1;
    }

    pub fn end_silence(&mut self, from: NodeId, to: NodeId) {
        if let Some(backlog) = self.backlogs.remove(&(from, to))
            && let Some(duration) = backlog.since.long_delay(self.latest)
        {
            self.silences.push((backlog, duration));
        }
    }

    /// Shortens the last message of a channel. Returns its row if that much has already arrived.
    pub fn truncate(
        &mut self,
        channel: &(NodeId, NodeId, Vec<u8>),
        length: usize,
        text: Option<String>,
    ) -> Option<Row> {
        let queue = &mut self.channels.get_mut(channel)?.in_flight;
        let message = queue.back_mut()?;
        message.length = length;
        message.text = text;
        let arrival = message.last_delivery.filter(|_| message.received >= length)?;
        let remark = message.describe_parts();
        queue.pop_back()?.row(arrival, RowKind::Message, remark)
    }

    /// Returns the rows of the messages that a delivery completes.
    pub fn receive(&mut self, now: Moment, from: NodeId, transfer: Transfer) -> Vec<Row> {
        self.end_silence(from, now.node);
        let mut complete = Vec::new();
        let mut is_duplicate = false;
        match transfer {
            Transfer::Datagram(content) => {
                let channel = self.channels.entry((from, now.node, content)).or_default();
                // Of equal datagrams, such as heartbeats, the older ones are more likely lost.
                let newest = channel.in_flight.pop_back();
                is_duplicate = newest.is_none();
                channel.last_datagram = newest.or(channel.last_datagram.take());
                complete.extend(channel.last_datagram.clone());
            }
            Transfer::Stream { id, mut length } => {
                let queue = &mut self.channels.entry((from, now.node, id)).or_default().in_flight;
                while let Some(message) = queue.front_mut() {
                    message.received += length;
                    message.last_delivery = Some(now);
                    if length > 0 {
                        *message.parts.entry(now.step).or_default() += length;
                    }
                    let Some(rest) = message.received.checked_sub(message.length) else { break };
                    length = rest;
                    complete.extend(queue.pop_front());
                }
            }
        }
        // Well above the bound on latency, a delay is a fault.
        let late =
            self.max_latency.map_or(LONG_DELAY, |max| (max * 2).clamp(MIN_DELAY, LONG_DELAY));
        let row = |message: Message| {
            let delay = message.sent.delay_from(late, now.time);
            let delay = delay.map(|delay| format!("sent {} earlier", seconds(delay)));
            let lateness = is_duplicate.then(|| "duplicate".to_string()).or(delay);
            let is_late = lateness.is_some();
            let remarks = lateness.into_iter().chain(message.describe_parts());
            let remark = remarks.reduce(|first, second| format!("{first}; {second}"));
            Some(Row { is_late, ..message.row(now, RowKind::Message, remark)? })
        };
        complete.into_iter().filter_map(row).collect()
    }

    /// Adds the undelivered messages and the silences to `rows`.
    pub fn finish(self, mut rows: Vec<Row>, scenario: &AnyScenario) -> Vec<Row> {
        for ((_, to, _), channel) in self.channels {
            for message in channel.in_flight {
                let remark = match message.received {
                    0 => "not delivered".to_string(),
                    part => format!("only {part} of {} bytes delivered", message.length),
                };
                let at = Moment { node: to, ..message.sent };
                rows.extend(message.row(at, RowKind::Undelivered, Some(remark)));
            }
        }
        let ended = self.silences.into_iter();
        let ended = ended.map(|(backlog, span)| (backlog, format!("for {}", seconds(span))));
        let open = self.backlogs.into_values();
        let open = open.filter(|backlog| backlog.since.long_delay(self.latest).is_some());
        let open = open.map(|backlog| (backlog, "from here on".to_string()));
        for (Backlog { since, to, attempts, is_shown }, period) in ended.chain(open) {
            if !is_shown {
                let sender = scenario.node_name(since.node);
                let attempts = pluralize(attempts, "attempt");
                let text = format!("hears nothing from {sender} {period}, despite {attempts}");
                rows.push(Moment { node: to, ..since }.row(RowKind::Silence, text));
            }
        }
        rows.shared_sort_by_key(|row| row.step);
        // A node's own clock can be behind, as after a pause or in a shrunk trace.
        let mut latest = None;
        for row in rows.iter_mut().filter(|row| row.time.is_some()) {
            latest = latest.max(row.time);
            row.time = latest;
        }
        rows
    }
}
