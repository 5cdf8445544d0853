//! The φ accrual failure detector.
//!
//! Example program: `models/examples/suspicion.rs`
//!
//! N. Hayashibara, X. Défago, R. Yared, T. Katayama, *The φ Accrual Failure Detector* (SRDS 2004).
//! Each watched node sends a *heartbeat* in every period. The watcher keeps the latest intervals
//! between arrivals (*sampling window*), assumes that they are normally distributed, and computes
//! from the time since the last arrival a level of suspicion, φ = −log₁₀ of the probability that a
//! heartbeat would still come after such a silence. Each application chooses its own threshold.
//! Here there is one: the watcher evaluates φ at every clock tick and emits whom it suspects. The
//! fixed-point computation is in [`crate::parts::phi_accrual`]; this model runs it in a system
//! where messages are slow or lost, nodes crash and come back, and the watcher's wall clock is set
//! back.
//!
//! # Beyond the paper
//!
//! - There is a minimum deviation, an estimate for the first interval, and an acceptable pause, as
//!   in Akka (`min-std-deviation`, `heartbeat-interval`, `acceptable-heartbeat-pause`).
//! - An interval longer than the longest sample counts as an outage and is not sampled, as in
//!   Cassandra (`fd_max_interval_ms`).
//! - The watcher's start counts as a heartbeat from every node, so a node that never sends one is
//!   suspected too.
//!
//! # Time
//!
//! The watcher's wall clock advances tick by tick, and an administrator may set it back, so the
//! difference of two readings may be negative. The watcher therefore uses the latest time that its
//! clock has ever shown. While the clock catches up, time stands still and no silence grows.
//!
//! # What is claimed
//!
//! In an asynchronous network no detector is both complete and accurate, so an exhaustive search
//! with unbounded heartbeat delays cannot require that only crashed nodes are suspected. Instead it
//! checks, on every schedule:
//!
//! - φ is **finite** and **never decreases during silence**.
//! - **Completeness in time**: a node that is silent for a fixed number of ticks is suspected,
//!   whatever the history.
//! - **Accuracy at once**: a node that is silent for less than a fixed number of ticks is not
//!   suspected, whatever the history.
//! - **The view converges**: from every reachable state, if faults stop, then within a bounded time
//!   exactly the crashed nodes are suspected. This is checked on one timed continuation of each
//!   state, because checking all would need an unbounded clock.
//!
//! Both bounds follow from the detector's settings
//! ([`Settings::detection`](crate::parts::phi_accrual::Settings::detection),
//! [`Settings::grace`](crate::parts::phi_accrual::Settings::grace)). Between them, accuracy is
//! probabilistic. The tests measure it for normally distributed intervals, and in simulation at a
//! stated loss rate (`tests/thorough/models/phi_accrual.rs`).
//!
//! Not modelled:
//! - Separate thresholds for several applications, because they are all functions of the same
//!   level.
//! - Sequence numbers on heartbeats, so a delayed one counts from its arrival.
//! - A watcher that crashes: it would start afresh.
//! - Choosing which nodes watch which: that is the job of a membership protocol (SWIM).
//! - Fairness: convergence is checked on one continuation of each state.

mod bugs;
mod invariants;
mod scenarios;
mod view;

use splitbrain::play::{Label, StateView};
use splitbrain::{NodeId, Outbox, Protocol, Span, data};

use crate::parts::phi_accrual::{History, Phi, Settings};

pub use bugs::Bug;
pub use scenarios::PhiAccrualModel;

/// The node that watches all others.
const WATCHER: NodeId = NodeId(0);

/// The duration of one tick of the watcher's clock.
const TICK: Span = Span::millis(100);

/// The protocol that each node runs.
#[data(Saved)]
pub struct Detection {
    /// The settings of the watcher's detectors, in ticks.
    pub settings: Settings,
    /// The heartbeat interval, in ticks.
    pub period: u64,
    /// The injected bug, if any.
    pub bug: Option<Bug>,
}

/// The state of one node.
#[data]
pub enum State {
    /// The watcher.
    Watcher(Watcher),
    /// A watched node, which has no state.
    Watched,
}

/// The state of the watcher.
#[data]
pub struct Watcher {
    /// The watched nodes, from n1 on.
    pub peers: Vec<Peer>,
    /// The total number of ticks by which its wall clock was set back.
    pub set_back: u64,
    /// The latest time that it has read from its wall clock.
    pub latest: u64,
}

/// The watcher's state for one node.
#[data(Default)]
pub struct Peer {
    /// The history of its heartbeats.
    pub history: History,
    /// Whether it is currently suspected.
    pub suspected: bool,
}

/// The only message.
#[data(Copy, Saved)]
pub enum Message {
    /// A heartbeat.
    Heartbeat,
}

/// The names of the timers.
#[data(Copy, Saved)]
pub enum Timer {
    /// A watched node sends a heartbeat.
    Beat,
    /// The watcher evaluates the suspicion levels.
    Look,
}

/// An external request to a node.
#[data(Copy, Saved)]
pub enum Input {
    /// Sets the watcher's wall clock back by this many ticks.
    SetBack(u64),
}

/// The watcher's events. Their times come from a clock that is never set back.
#[data(Copy)]
pub enum Event {
    /// A heartbeat arrived.
    Heard {
        /// The sender.
        of: NodeId,
        /// The time, in ticks.
        at: u64,
    },
    /// The watcher evaluated a node's level.
    Looked {
        /// The watched node.
        of: NodeId,
        /// The time, in ticks.
        at: u64,
        /// The level.
        phi: Phi,
    },
    /// A node is suspected from now on.
    Suspects(NodeId),
    /// A node is trusted again.
    Trusts(NodeId),
}

impl Protocol for Detection {
    type State = State;
    type Message = Message;
    type Timer = Timer;
    type Input = Input;
    type Event = Event;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        if out.me() == WATCHER {
            out.set_timer(Timer::Look, TICK);
            State::Watcher(self.new_watcher(out))
        } else {
            out.set_timer(Timer::Beat, TICK * self.period);
            State::Watched
        }
    }

    fn on_message(
        &self,
        state: &mut State,
        from: NodeId,
        message: Message,
        out: &mut Outbox<Self>,
    ) {
        match (state, message) {
            (State::Watcher(watcher), Message::Heartbeat) => self.on_heartbeat(watcher, from, out),
            (State::Watched, Message::Heartbeat) => {
                unreachable!("heartbeats go to the watcher, not to {}", out.me())
            }
        }
    }

    fn on_timeout(&self, state: &mut State, timer: Timer, out: &mut Outbox<Self>) {
        match (state, timer) {
            (State::Watched, Timer::Beat) => {
                out.send(WATCHER, Message::Heartbeat);
                out.set_timer(Timer::Beat, TICK * self.period);
            }
            (State::Watcher(watcher), Timer::Look) => {
                self.evaluate(watcher, out);
                out.set_timer(Timer::Look, TICK);
            }
            (state, timer) => unreachable!("{timer:?} is not set at a node that is {state:?}"),
        }
    }

    fn accepts(&self, _: NodeId, state: &State, _: &Input) -> bool {
        matches!(state, State::Watcher(_))
    }

    fn on_input(&self, state: &mut State, input: Input, out: &mut Outbox<Self>) {
        match (state, input) {
            (State::Watcher(watcher), Input::SetBack(ticks)) => watcher.set_back += ticks,
            (State::Watched, Input::SetBack(_)) => unreachable!("{} has no clock", out.me()),
        }
    }

    fn restart(&self, crashed: &State, out: &mut Outbox<Self>) -> State {
        match crashed {
            State::Watched => self.start(out),
            State::Watcher(_) => unreachable!("the watcher never crashes"),
        }
    }

    fn describe_state(&self, state: &State, view: &mut StateView) {
        view::state(self, state, view);
    }

    fn describe_input(&self, input: &Input) -> Option<Label> {
        Some(view::input(input))
    }

    fn describe_event(&self, event: &Event) -> Option<Label> {
        Some(view::event(event))
    }
}

impl Detection {
    /// Creates the watcher. Its start counts as a heartbeat from every node, so that a node that
    /// never sends one is suspected too.
    fn new_watcher(&self, out: &mut Outbox<Self>) -> Watcher {
        let latest = out.now();
        let mut peer = Peer::default();
        peer.history.heartbeat(&self.effective_settings(), latest);
        Watcher { peers: vec![peer; out.cluster() - 1], set_back: 0, latest }
    }

    /// Records a heartbeat, and trusts its sender again.
    fn on_heartbeat(&self, watcher: &mut Watcher, from: NodeId, out: &mut Outbox<Self>) {
        let now = self.time(watcher, out);
        let at = out.now();
        let peer = &mut watcher.peers[from.index() - 1];
        if self.bug == Some(Bug::OutageInWindow)
            && let (Some(last), Some(longest)) = (peer.history.last, self.settings.longest_sample)
            && now.saturating_sub(last) > longest
        {
            out.mark(Bug::OutageInWindow.name());
        }
        peer.history.heartbeat(&self.effective_settings(), now);
        out.emit(Event::Heard { of: from, at });
        if self.bug != Some(Bug::NeverTrustsAgain) && std::mem::take(&mut peer.suspected) {
            out.emit(Event::Trusts(from));
        }
    }

    /// Evaluates every node's suspicion level.
    fn evaluate(&self, watcher: &mut Watcher, out: &mut Outbox<Self>) {
        let now = self.time(watcher, out);
        let at = out.now();
        for (peer, of) in watcher.peers.iter_mut().zip((1..).map(NodeId)) {
            let phi = self.phi(&mut peer.history, now, out);
            out.emit(Event::Looked { of, at, phi });
            let stays = peer.suspected && self.bug == Some(Bug::NeverTrustsAgain);
            let suspected = stays || phi >= self.settings.threshold;
            if suspected != peer.suspected {
                if self.bug == Some(Bug::NeverTrustsAgain) {
                    // With this bug, the node's status never changes again.
                    out.mark(Bug::NeverTrustsAgain.name());
                }
                peer.suspected = suspected;
                let event = if suspected { Event::Suspects(of) } else { Event::Trusts(of) };
                out.emit(event);
            }
        }
    }

    /// Reads the watcher's time.
    fn time(&self, watcher: &mut Watcher, out: &mut Outbox<Self>) -> u64 {
        watcher.latest = self.time_at(watcher, out.now());
        watcher.latest
    }

    /// Returns the watcher's time at a tick: the latest that its wall clock has shown.
    fn time_at(&self, watcher: &Watcher, tick: u64) -> u64 {
        let wall = tick.saturating_sub(watcher.set_back);
        if self.bug == Some(Bug::ClockBack) { wall } else { watcher.latest.max(wall) }
    }

    /// Evaluates a node's suspicion level.
    fn phi(&self, history: &mut History, now: u64, out: &mut Outbox<Self>) -> Phi {
        let (phi, triggered) = self.level(history, now);
        if let Some(bug) = triggered {
            out.mark(bug.name());
        }
        if out.triggers(self.bug, Bug::SilenceSampled, Bug::name) {
            history.sample(&self.effective_settings(), now - history.last.unwrap_or(now));
        }
        phi
    }

    /// Returns a node's suspicion level, and the bug if that has affected it.
    fn level(&self, history: &History, now: u64) -> (Phi, Option<Bug>) {
        let settings = self.effective_settings();
        let phi = history.phi(&settings, now);
        let last = history.last.unwrap_or(now);
        let wrong = match self.bug {
            Some(Bug::ZeroDeviation) if history.is_uniform() => phi,
            Some(Bug::FirstHeartbeatIgnored) if history.intervals.is_empty() => phi,
            // A negative difference wraps to a huge unsigned value.
            Some(Bug::ClockBack) if now < last => {
                history.phi_after(&settings, now.wrapping_sub(last))
            }
            // With six digits, 1 − F has rounded to 0.
            Some(Bug::Underflow) if phi > Phi::whole(6) => Phi::INFINITE,
            Some(_) | None => return (phi, None),
        };
        (wrong, self.bug)
    }

    /// Returns the settings with the enabled bug applied.
    fn effective_settings(&self) -> Settings {
        let correct = self.settings;
        match self.bug {
            Some(Bug::ZeroDeviation) => Settings { least_deviation: 0, ..correct },
            Some(Bug::FirstHeartbeatIgnored) => Settings { first_estimate: None, ..correct },
            Some(Bug::OutageInWindow) => Settings { longest_sample: None, ..correct },
            Some(Bug::Underflow | Bug::ClockBack | Bug::SilenceSampled | Bug::NeverTrustsAgain)
            | None => correct,
        }
    }
}
