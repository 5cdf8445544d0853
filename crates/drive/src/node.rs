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
use crate::links::{QUEUE_CAPACITY, deliver, line};
use crate::log::Log;

#[expect(clippy::disallowed_types, reason = "these are real timers")]
type Instant = std::time::Instant;
#[expect(clippy::disallowed_types, reason = "nodes have real clocks here")]
type WallClock = std::time::SystemTime;

/// The receive timeout of a node without timers.
const IDLE_TIMEOUT: Duration = Duration::from_secs(3_600);

/// What reaches a node.
#[derive(Debug)]
pub(crate) enum Incoming<P: Protocol> {
    Message(NodeId, P::Message),
    Input(P::Input),
    Stop,
}

/// A node that runs.
pub(crate) struct Node<P: Protocol> {
    me: NodeId,
    raw: RawNode<P>,
    timers: BTreeMap<P::Timer, Instant>,
    /// Deferred messages, in arrival order.
    deferred: Vec<(NodeId, P::Message)>,
    clock: u64,
    tick: Span,
    file: Option<File<P>>,
    log: Option<Log<P>>,
    /// Its own inbox, for what it sends to itself.
    inbox: SyncSender<Incoming<P>>,
    /// The outgoing queue for each node. The node's own is unused.
    outgoing: Vec<SyncSender<Vec<u8>>>,
}

impl<P: Protocol<Message: Serialize + DeserializeOwned>> Node<P> {
    pub(crate) fn new(
        protocol: P,
        me: NodeId,
        nodes: &[SocketAddr],
        tick: Span,
        file: Option<File<P>>,
        log: Option<Log<P>>,
        inbox: SyncSender<Incoming<P>>,
    ) -> Node<P> {
        let mut raw = RawNode::new(protocol, me, nodes.len());
        raw.sample_choices(random());
        let outgoing = nodes.iter().zip(0..).map(|(&to, node)| {
            let (outgoing, receiver) = sync_channel(QUEUE_CAPACITY);
            if me != NodeId(node) {
                thread::spawn(move || deliver(to, &receiver));
            }
            outgoing
        });
        let timers = BTreeMap::new();
        let deferred = Vec::new();
        let outgoing = outgoing.collect();
        Node { me, raw, timers, deferred, clock: 0, tick, file, log, inbox, outgoing }
    }

    /// Runs until the node is stopped or an effect fails.
    pub(crate) fn run(
        mut self,
        receiver: &Receiver<Incoming<P>>,
        mut events: impl FnMut(P::Event),
    ) -> io::Result<()> {
        let saved = self.file.as_ref().and_then(|file| file.saved().cloned());
        let first = saved.map_or(Occurrence::Wiped, |state| {
            *self.raw.state_mut() = state;
            Occurrence::Restart
        });
        self.handle(first, &mut events)?;
        loop {
            // Alternate between timers and arrivals, so that neither starves.
            if let Some(timer) = self.due_timer() {
                self.timers.remove(&timer);
                self.handle(Occurrence::Timeout(timer), &mut events)?;
            }
            if let Some((from, message)) = self.take_ready() {
                self.handle(Occurrence::Message { from, message }, &mut events)?;
                continue;
            }
            let next = self.timers.values().min();
            let wait = next.map_or(IDLE_TIMEOUT, |deadline| {
                deadline.saturating_duration_since(Instant::now())
            });
            let occurrence = match receiver.recv_timeout(wait) {
                Ok(Incoming::Message(from, message)) if self.raw.defers(from, &message) => {
                    // Drop the message if the queue is full.
                    if self.deferred.len() < QUEUE_CAPACITY {
                        self.deferred.push((from, message));
                    }
                    continue;
                }
                Ok(Incoming::Message(from, message)) => Occurrence::Message { from, message },
                Ok(Incoming::Input(input)) if self.raw.accepts(&input) => Occurrence::Input(input),
                Ok(Incoming::Input(_)) | Err(RecvTimeoutError::Timeout) => continue,
                Ok(Incoming::Stop) | Err(RecvTimeoutError::Disconnected) => return Ok(()),
            };
            self.handle(occurrence, &mut events)?;
        }
    }

    /// Removes and returns the first deferred message that the node now accepts.
    fn take_ready(&mut self) -> Option<(NodeId, P::Message)> {
        let mut deferred = self.deferred.iter();
        let index = deferred.position(|(from, message)| !self.raw.defers(*from, message))?;
        Some(self.deferred.remove(index))
    }

    /// Returns the most overdue timer, if any.
    fn due_timer(&self) -> Option<P::Timer> {
        let (timer, deadline) = self.timers.iter().min_by_key(|(_, deadline)| **deadline)?;
        (*deadline <= Instant::now()).then(|| timer.clone())
    }

    /// Updates the clock, calls a handler, logs the step and performs its effects.
    fn handle(
        &mut self,
        occurrence: Occurrence<P>,
        events: &mut impl FnMut(P::Event),
    ) -> io::Result<()> {
        let since_epoch =
            WallClock::now().duration_since(WallClock::UNIX_EPOCH).unwrap_or_default();
        let ticks = since_epoch.as_micros() / u128::from(self.tick.as_micros().max(1));
        self.clock = self.clock.max(ticks as u64);
        self.raw.set_clock(self.clock);
        let logged = self.log.as_mut().map(|log| (log, occurrence.clone()));
        let effects = match occurrence {
            Occurrence::Message { from, message } => self.raw.on_message(from, message),
            Occurrence::Timeout(timer) => self.raw.on_timeout(timer),
            Occurrence::Input(input) => self.raw.on_input(input),
            Occurrence::Restart => self.raw.restart(),
            Occurrence::Wiped => self.raw.start(),
            Occurrence::Tick | Occurrence::Crash => unreachable!("these call no handler"),
        };
        if let Some((log, occurrence)) = logged {
            log.write(self.me, self.clock, &occurrence, &self.raw, &effects)?;
        }
        self.apply_effects(effects, events)
    }

    /// Performs a handler's effects, saving the state before anything becomes visible.
    fn apply_effects(
        &mut self,
        effects: Effects<P>,
        events: &mut impl FnMut(P::Event),
    ) -> io::Result<()> {
        if let Some(file) = &mut self.file {
            file.save(self.raw.state())?;
        }
        for timer in effects.cancelled {
            self.timers.remove(&timer);
        }
        for (timer, delay) in effects.timers {
            self.timers.insert(timer, Instant::now() + sample(delay));
        }
        for (to, message) in effects.sent {
            // Drop the message if the queue is full.
            let _ = if to == self.me {
                self.inbox.try_send(Incoming::Message(to, message)).is_ok()
            } else {
                self.outgoing[to.index()].try_send(line(self.me, &message)?).is_ok()
            };
        }
        effects.events.into_iter().for_each(events);
        Ok(())
    }
}

/// Samples a duration from `delay`.
fn sample(delay: Delay) -> Duration {
    let (min, max) = (delay.least.as_micros(), delay.most.as_micros());
    Duration::from_micros(min + random() % max.saturating_sub(min).saturating_add(1))
}

/// Returns an unpredictable number.
fn random() -> u64 {
    RandomState::new().hash_one(())
}
