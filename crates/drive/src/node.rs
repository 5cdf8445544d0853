//! The event loop of a node: it calls one handler at a time and performs its effects.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::net::SocketAddr;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::thread;
use std::time::Duration;

use splitbrain::engine::Occurrence;
use splitbrain::serde::Serialize;
use splitbrain::serde::de::DeserializeOwned;
use splitbrain::settings::Delay;
use splitbrain::{Effects, NodeId, Protocol, RawNode, Span};

use crate::file::File;
use crate::links::{WAITING, deliver, line};
use crate::log::Log;

#[expect(clippy::disallowed_types, reason = "these are real timers")]
type Moment = std::time::Instant;
#[expect(clippy::disallowed_types, reason = "nodes have real clocks here")]
type WallClock = std::time::SystemTime;

/// The receive timeout of a node without timers.
const IDLE: Duration = Duration::from_secs(3_600);

/// What reaches a node.
#[derive(Debug)]
pub(crate) enum Arrival<P: Protocol> {
    Message(NodeId, P::Message),
    Input(P::Input),
    Stop,
}

/// A node that runs.
pub(crate) struct Node<P: Protocol> {
    me: NodeId,
    raw: RawNode<P>,
    timers: BTreeMap<P::Timer, Moment>,
    /// Deferred messages, in arrival order.
    deferred: Vec<(NodeId, P::Message)>,
    clock: u64,
    tick: Span,
    file: Option<File<P>>,
    log: Option<Log<P>>,
    /// Its own inbox, for what it sends to itself.
    inbox: SyncSender<Arrival<P>>,
    /// The outgoing queue for each node. The node's own is unused.
    lines: Vec<SyncSender<Vec<u8>>>,
}

impl<P: Protocol<Message: Serialize + DeserializeOwned>> Node<P> {
    pub(crate) fn new(
        protocol: P,
        me: NodeId,
        nodes: &[SocketAddr],
        tick: Span,
        (file, log): (Option<File<P>>, Option<Log<P>>),
        inbox: SyncSender<Arrival<P>>,
    ) -> Node<P> {
        let mut raw = RawNode::new(protocol, me, nodes.len());
        raw.draw_choices(random());
        let lines = nodes.iter().zip(0..).map(|(&to, node)| {
            let (lines, written) = sync_channel(WAITING);
            if me != NodeId(node) {
                thread::spawn(move || deliver(to, &written));
            }
            lines
        });
        let (timers, deferred, lines) = (BTreeMap::new(), Vec::new(), lines.collect());
        Node { me, raw, timers, deferred, clock: 0, tick, file, log, inbox, lines }
    }

    /// Runs until the node is stopped or an effect fails.
    pub(crate) fn run(
        mut self,
        arrivals: &Receiver<Arrival<P>>,
        mut events: impl FnMut(P::Event),
    ) -> io::Result<()> {
        let kept = self.file.as_ref().and_then(|file| file.kept().cloned());
        let begins = kept.map_or(Occurrence::Wiped, |state| {
            *self.raw.state_mut() = state;
            Occurrence::Restart
        });
        self.handle(begins, &mut events)?;
        loop {
            // Alternate between timers and arrivals, so that neither starves.
            if let Some(timer) = self.due() {
                self.timers.remove(&timer);
                self.handle(Occurrence::Timeout(timer), &mut events)?;
            }
            if let Some((from, message)) = self.not_deferred() {
                self.handle(Occurrence::Message { from, message }, &mut events)?;
                continue;
            }
            let next = self.timers.values().min();
            let wait = next.map_or(IDLE, |at| at.saturating_duration_since(Moment::now()));
            let what = match arrivals.recv_timeout(wait) {
                Ok(Arrival::Message(from, message)) if self.raw.defers(from, &message) => {
                    // Drop the message if the queue is full.
                    if self.deferred.len() < WAITING {
                        self.deferred.push((from, message));
                    }
                    continue;
                }
                Ok(Arrival::Message(from, message)) => Occurrence::Message { from, message },
                Ok(Arrival::Input(input)) if self.raw.accepts(&input) => Occurrence::Input(input),
                Ok(Arrival::Input(_)) | Err(RecvTimeoutError::Timeout) => continue,
                Ok(Arrival::Stop) | Err(RecvTimeoutError::Disconnected) => return Ok(()),
            };
            self.handle(what, &mut events)?;
        }
    }

    /// Removes and returns the first deferred message that the node now accepts.
    fn not_deferred(&mut self) -> Option<(NodeId, P::Message)> {
        let mut deferred = self.deferred.iter();
        let place = deferred.position(|(from, message)| !self.raw.defers(*from, message))?;
        Some(self.deferred.remove(place))
    }

    /// Returns the most overdue timer, if any.
    fn due(&self) -> Option<P::Timer> {
        let (timer, at) = self.timers.iter().min_by_key(|(_, at)| **at)?;
        (*at <= Moment::now()).then(|| timer.clone())
    }

    /// Updates the clock, calls a handler, logs the step and performs its effects.
    fn handle(&mut self, what: Occurrence<P>, events: &mut impl FnMut(P::Event)) -> io::Result<()> {
        let since = WallClock::now().duration_since(WallClock::UNIX_EPOCH).unwrap_or_default();
        let ticks = since.as_micros() / u128::from(self.tick.as_micros().max(1));
        self.clock = self.clock.max(ticks as u64);
        self.raw.set_clock(self.clock);
        let logged = self.log.as_mut().map(|log| (log, what.clone()));
        let did = match what {
            Occurrence::Message { from, message } => self.raw.on_message(from, message),
            Occurrence::Timeout(timer) => self.raw.on_timeout(timer),
            Occurrence::Input(input) => self.raw.on_input(input),
            Occurrence::Restart => self.raw.restart(),
            Occurrence::Wiped => self.raw.start(),
            Occurrence::Tick | Occurrence::Crash => unreachable!("these call no handler"),
        };
        if let Some((log, what)) = logged {
            log.write((self.me, self.clock), &what, (&self.raw, &did))?;
        }
        self.carry_out(did, events)
    }

    /// Performs a handler's effects, saving the state before anything becomes visible.
    fn carry_out(&mut self, did: Effects<P>, events: &mut impl FnMut(P::Event)) -> io::Result<()> {
        if let Some(file) = &mut self.file {
            file.keep(self.raw.state())?;
        }
        for timer in did.cancelled {
            self.timers.remove(&timer);
        }
        for (timer, delay) in did.timers {
            self.timers.insert(timer, Moment::now() + sample(delay));
        }
        for (to, message) in did.sent {
            // Drop the message if the queue is full.
            let _ = match to == self.me {
                true => self.inbox.try_send(Arrival::Message(to, message)).is_ok(),
                false => self.lines[to.index()].try_send(line(self.me, &message)?).is_ok(),
            };
        }
        did.events.into_iter().for_each(events);
        Ok(())
    }
}

/// Samples a duration from `delay`.
fn sample(delay: Delay) -> Duration {
    let (least, most) = (delay.least.as_micros(), delay.most.as_micros());
    Duration::from_micros(least + random() % most.saturating_sub(least).saturating_add(1))
}

/// Returns an unpredictable number.
fn random() -> u64 {
    RandomState::new().hash_one(())
}
