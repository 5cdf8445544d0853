//! A run that first follows a given trace, and then continues by itself under faults that never end.
//!
//! `play` starts one after each action of its user. So an action can follow any step, even one in the
//! middle of an event, and no `Run` has to outlive a request.

use crate::protocol::node::catch_panic;
use crate::protocol::{Act, Chooser, ClientId, Links, NodeId, Span};
use crate::scenario::InvariantKind;
use crate::simulate::plan::validate::MAX_FAULT_PHASE;
use crate::simulate::run::clients::ClientPosition;
use crate::simulate::run::event_queue::{Delivery, SimEvent};
use crate::simulate::run::random_clients::RandomClients;
use crate::simulate::run::watched::{RunEnd, WatchedRun};
use crate::simulate::run::{PreparedScenario, Run};
use crate::simulate::{Fault, Latency, Plan, RunId, RunKey, TimedFault, Workload};
use crate::system::starts::initial_choices;
use crate::system::untyped::numbered_cluster::{ClusterEvent, LastChange, RecordLevel};
use crate::system::untyped::{AnyScenario, AnyStep};

/// The time unit of a scenario without timers or clocks.
const DEFAULT_UNIT: Span = Span::millis(100);
/// A message takes a tenth of the time unit, and at most this long.
const MAX_LATENCY: Span = Span::millis(10);
/// The mean think time of a client, in time units.
const THINK_UNITS: u64 = 4;
/// The length of the run that finds the time unit.
const PILOT_STEPS: usize = 300;
/// A run is idle after this many events without a step, such as requests that no node accepts.
const MAX_IDLE_EVENTS: usize = 10_000;

/// A trace that `World` can replay, and the conditions under which it continues.
pub(crate) struct Resumed<'a> {
    pub(crate) scenario: &'a AnyScenario,
    pub(crate) start_steps: &'a [AnyStep],
    pub(crate) steps: &'a [AnyStep],
    pub(crate) times: &'a [Span],
    /// Partitions and pauses. A pause also holds the messages that its node has sent.
    pub(crate) faults: &'a [Fault],
    /// The clients that send requests by themselves.
    pub(crate) clients: &'a [ClientPosition],
    /// See [`time_unit`].
    pub(crate) unit: Span,
}

/// The sender, receiver and slot of each message in flight, in the order sent.
pub(super) type InFlight = Vec<(NodeId, NodeId, u32)>;

/// Returns the shortest timer or clock tick of a healthy cluster.
pub(crate) fn time_unit(scenario: &AnyScenario) -> Span {
    let pilot = Resumed {
        scenario,
        start_steps: &[],
        steps: &[],
        times: &[],
        faults: &[],
        clients: &[ClientPosition::default(); u8::MAX as usize],
        unit: DEFAULT_UNIT,
    };
    let (_, fastest) = pilot.execute(PILOT_STEPS);
    let tick = (!scenario.clocks.of.is_empty()).then_some(scenario.clocks.tick);
    fastest.into_iter().chain(tick).min().unwrap_or(DEFAULT_UNIT)
}

/// Returns whether a partition loses messages. Otherwise it holds them until it heals.
pub(crate) fn partitions_lose(scenario: &AnyScenario) -> bool {
    let kinds = scenario.simulated_faults();
    (kinds.partitions || kinds.patterns) && may_lose(scenario) && !scenario.lost_only_when_down
}

/// To a timing assumption or a quiescent invariant, a loss is more than a long delay. So those need it
/// in the fault budget, and not only in settings that several scenarios may share.
fn may_lose(scenario: &AnyScenario) -> bool {
    let notices_loss =
        !scenario.timing_assumptions.is_empty() || scenario.has_invariant(InvariantKind::Quiescent);
    scenario.allows_loss()
        && (scenario.faults.drops > 0 || scenario.links == Links::Set || !notices_loss)
}

/// Returns whether simultaneous faults leave as many nodes available as the scenario assumes.
pub(crate) fn leaves_enough_nodes(scenario: &AnyScenario, faults: &[Fault]) -> bool {
    lasting(faults).first_excess_fault(scenario.simulation.keeps, scenario.nodes as u8).is_none()
}

/// Returns a plan whose faults last as long as any can. Unlike permanent ones, they may still heal.
fn lasting(faults: &[Fault]) -> Plan {
    let timed = |fault| TimedFault { at: Span::ZERO, lasts: MAX_FAULT_PHASE, fault };
    Plan::fault_free(MAX_FAULT_PHASE).with(faults.iter().cloned().map(timed))
}

impl Resumed<'_> {
    /// Returns at least `count` further steps, unless the run ends. They do not depend on `count`.
    pub(crate) fn run(&self, count: usize) -> WatchedRun {
        self.execute(count).0
    }

    /// Also returns the delay of the fastest timer.
    fn execute(&self, count: usize) -> (WatchedRun, Option<Span>) {
        let scenario = self.scenario;
        let latency = Span::micros(self.unit.as_micros().div_ceil(10)).min(MAX_LATENCY);
        let workload = Workload {
            clients: scenario.random_inputs().map_or(scenario.simulation.clients, |it| it.clients),
            think: self.unit * THINK_UNITS,
            repeats: scenario.repeats(),
            ..Workload::default()
        };
        let plan = Plan { latency: Latency::Constant(latency), workload, ..lasting(self.faults) };

        let key = RunKey { seed: self.steps.len() as u64, id: RunId::Timed(0) };
        let prepared = PreparedScenario::new(scenario);
        let mut cluster = prepared.clusters.create(key.streams(), None, RecordLevel::Watched, None);
        cluster.ignore_constraint();
        let mut run = Run::new(&prepared, &mut *cluster, &plan, key, None);
        run.limits.steps = u64::MAX;

        let mut watched = WatchedRun { steps: Vec::new(), times: Vec::new(), end: None };
        let mut has_resumed = false;
        let result = catch_panic(|| {
            let in_flight = run.follow(self);
            has_resumed = true;
            run.take_over(in_flight, self.clients);
            run.continue_for(count, &mut watched);
        });
        if let Err(panic) = result {
            let failure = run.cluster.panicked(panic, &mut run.output);
            watched.end = Some(RunEnd::Violated(failure.clone()));
            if has_resumed {
                run.move_steps_to(&mut watched);
            }
        }
        (watched, run.deadline.delays.fastest())
    }
}

impl Run<'_> {
    /// Takes the steps of the trace. It sets their timers, but schedules no message.
    fn follow(&mut self, trace: &Resumed<'_>) -> InFlight {
        self.sample_forgery_rate();
        let random = self.cluster.replace_chooser(Chooser::Script(Vec::new()));
        let mut in_flight = self.follow_starts(trace.start_steps);
        for (step, time) in trace.steps.iter().zip(trace.times) {
            (self.now, self.output.now) = (time.as_micros(), time.as_micros());
            self.follow_step(step, &mut in_flight);
        }

        self.output.answers.clear();
        self.cluster.replace_chooser(random);
        self.cluster.journal();
        in_flight
    }

    /// Starts the nodes with the choices of these steps.
    pub(super) fn follow_starts(&mut self, starts: &[AnyStep]) -> InFlight {
        let mut in_flight = Vec::new();
        for me in self.scenario.node_ids() {
            self.cluster.replace_chooser(Chooser::Script(initial_choices(starts)(me)));
            self.cluster.start(me, &mut self.output);
            self.keep_output(me, &mut in_flight);
        }
        in_flight
    }

    pub(super) fn follow_step(&mut self, step: &AnyStep, in_flight: &mut InFlight) {
        self.cluster.replace_chooser(Chooser::Script(step.choices.clone()));
        let me = step.node;
        if self.scenario.reads_backlog(&step.act) {
            let senders = self.scenario.node_ids();
            let from = |from| in_flight.iter().filter(move |it| (it.0, it.1) == (from, me));
            let mailbox = Vec::from_iter(senders.flat_map(from).map(|it| (it.0, it.2)));
            self.cluster.record_backlog(me, &mailbox);
        }

        let event = match &step.act {
            Act::Deliver { from, message }
            | Act::Drop { from, message }
            | Act::Duplicate { from, message } => {
                let from = *from;
                let index = in_flight.iter().position(|&(sender, to, slot)| {
                    (sender, to) == (from, me) && self.cluster.holds(slot, message)
                });
                // Set links also deliver copies of old messages.
                debug_assert!(index.is_some() || self.scenario.links == Links::Set);
                let index = index.unwrap_or_else(|| {
                    in_flight.push((from, me, self.cluster.store_message(message)));
                    in_flight.len() - 1
                });

                let slot = in_flight[index].2;
                if let Act::Duplicate { .. } = step.act {
                    in_flight.insert(index + 1, (from, me, self.cluster.copy(slot)));
                    return self.cluster.duplicate(me, from, slot);
                }
                in_flight.remove(index);
                if let Act::Drop { .. } = step.act {
                    self.log_loss(from, me);
                    return self.cluster.drop_message(me, from, slot);
                }
                ClusterEvent::Message { from, slot }
            }
            Act::Timeout(timer) => {
                let timer = self.cluster.timer_number(me, timer);
                self.nodes[me.index()].timers.cancel(timer);
                ClusterEvent::Timeout(timer)
            }
            Act::Input { client, input } => {
                self.cluster.store_input(input);
                ClusterEvent::Input(*client)
            }
            Act::Tick => return self.cluster.tick(me),
            Act::Crash => ClusterEvent::Crash { keeps_unsynced: false },
            Act::Restart => ClusterEvent::Restart { keeps_unsynced: false },
            Act::Wiped => ClusterEvent::Wiped,
        };

        self.log_event(me, event);
        self.cluster.step(me, event, None, None, &mut self.output);
        self.log_sends(me);
        self.keep_output(me, in_flight);
        let node = &mut self.nodes[me.index()];
        node.up = step.act != Act::Crash;
        if !node.up {
            node.timers.clear();
        }
    }

    fn keep_output(&mut self, me: NodeId, in_flight: &mut InFlight) {
        self.set_timers(me);
        for (to, slot) in self.output.sends.drain(..) {
            if self.network.tracks_in_flight {
                self.cluster.enqueue(to, me, slot);
            }
            in_flight.push((me, to, slot));
        }
    }

    /// Schedules the faults, the messages in flight and the clients.
    fn take_over(&mut self, in_flight: InFlight, clients: &[ClientPosition]) {
        // Ticks that were chosen by hand have taken no time.
        self.now = self.now.max((self.scenario.clocks.tick * self.slowest_clock()).as_micros());
        self.network.loses_when_down = may_lose(self.scenario);

        self.schedule_faults();
        self.schedule_in_flight(in_flight);
        self.clients.random.iter_mut().for_each(RandomClients::use_all_inputs);
        for (client, position) in (0..self.clients.cursors.len()).zip(clients) {
            self.resume_client(ClientId(client as u8), *position);
        }

        self.check_invariants(LastChange::Anything);
        // The faults precede the timers that are overdue.
        for index in 0..self.plan.faults.len() {
            self.begin_fault(index);
        }
        if self.network.has_tcp {
            self.require_handshakes();
        }
    }

    pub(super) fn slowest_clock(&self) -> u64 {
        self.scenario.node_ids().filter_map(|node| self.cluster.clock(node)).min().unwrap_or(0)
    }

    /// Sends messages on their way, unless a fault cuts their link.
    fn schedule_in_flight(&mut self, in_flight: InFlight) {
        for (from, to, slot) in in_flight {
            if self.network.connections.is_some() {
                self.record_segment(from, to, slot);
            }
            let is_cut = self.plan.faults.iter().any(|timed| timed.fault.cuts(from, to));
            let delivery = if is_cut { Delivery::Cut } else { Delivery::Arrives };
            let delay = self.travel_time(from, to);
            self.schedule_arrival(from, to, slot, delivery, delay);
        }
    }

    fn continue_for(&mut self, count: usize, watched: &mut WatchedRun) {
        let mut idle_events = 0;
        while watched.end.is_none() && watched.steps.len() < count {
            let has_event = !self.has_ended() && self.take_next_event();
            idle_events = if self.move_steps_to(watched) { 0 } else { idle_events + 1 };
            if let Some(violation) = &self.outcome.violation {
                watched.end = Some(RunEnd::Violated(violation.clone()));
            } else if !has_event || idle_events > MAX_IDLE_EVENTS {
                watched.end = Some(RunEnd::Idle);
            }
        }
    }

    /// Processes the next event or clock tick. Returns whether there was one.
    fn take_next_event(&mut self) -> bool {
        let last = MAX_FAULT_PHASE.as_micros() - 1;
        let tick = self.scenario.clocks.tick.as_micros().max(1);
        let end = if self.ticks.when_idle { (self.now / tick + 1) * tick } else { last };
        let Some((at, seq, event)) = self.queue.pop(end.min(last)) else {
            if end < last {
                self.now = end;
                self.take_ticks();
            }
            return end < last;
        };

        self.now = self.now.max(at);
        match event {
            SimEvent::Begin(_) => {}
            SimEvent::Fire { node, timer }
                if self.nodes[node.index()].timers.is_known(timer)
                    && self.cluster.lacks_clock_for(node, timer) => {}
            // These stay in flight, for the run that follows the fault.
            SimEvent::Arrive { from, .. } if self.nodes[from.index()].paused > 0 => {}
            SimEvent::Arrive { delivery: Delivery::Cut, .. } if !partitions_lose(self.scenario) => {
            }
            _ => self.dispatch(seq, event),
        }
        true
    }

    /// Empties the journal. Returns whether it had any step.
    fn move_steps_to(&mut self, watched: &mut WatchedRun) -> bool {
        let before = watched.steps.len();
        watched.steps.extend(self.cluster.journal().steps);
        watched.times.resize(watched.steps.len(), Span::micros(self.now));
        watched.steps.len() > before
    }
}
