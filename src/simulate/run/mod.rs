//! One run: a discrete-event simulation in virtual time.
//!
//! The event queue is the mail. It holds numbers: what they stand for is the [`Cluster`]'s business,
//! which lets everything happen through the same handlers as `World`, so that a recorded run is a list
//! of steps that `World` follows one by one.
//!
//! - `agenda` is what is due, and `alarms` are the timers of a node;
//! - `network` sends messages, through the plan's network by `wires`;
//! - `clients` ask, in `sessions` where the workload says more than how often;
//! - `faults` begin and end, `lies` are heard, and `clock` is a node's own;
//! - `outcome` is what happened, `measures` what clients saw of it, with spans of time in a `histogram`;
//!   `measured` is what is told of that.

pub(crate) mod agenda;
pub(crate) mod alarms;
pub(crate) mod clients;
pub(crate) mod clock;
pub(crate) mod faults;
pub(crate) mod histogram;
pub(crate) mod lies;
pub(crate) mod measured;
pub(crate) mod measures;
pub(crate) mod network;
pub(crate) mod outcome;
pub(crate) mod sessions;
pub(crate) mod wires;

use std::collections::BTreeMap;

use splitbrain_invariants::interrupt;

use crate::protocol::mail::Deferred;
use crate::protocol::node::{Panicked, caught};
use crate::protocol::time::Span;
use crate::protocol::{ClientId, NodeId};
use crate::random::{Draws, Purpose, stream};
use crate::scenario::invariant::Violation;
use crate::simulate::plan::Plan;
use crate::simulate::run::agenda::{Agenda, Delivery, Due};
use crate::simulate::run::alarms::{Alarms, Ring};
use crate::simulate::run::clients::Asking;
use crate::simulate::run::clock::Clock;
use crate::simulate::run::measures::{Gauge, Measures};
use crate::simulate::run::outcome::{Outcome, Tally};
use crate::simulate::run::sessions::Sessions;
use crate::simulate::run::wires::Roads;
use crate::system::untyped::AnyScenario;
use crate::system::untyped::numbered_cluster::{
    Cluster, ClusterEvent, Clusters, Journal, Listener, RecordLevel, Since, StepOutput, StepResult,
};

/// A scenario that runs are made of.
pub(crate) struct PreparedScenario<'a> {
    pub(crate) scenario: &'a AnyScenario,
    clusters: Box<dyn Clusters>,
}

impl<'a> PreparedScenario<'a> {
    pub(crate) fn of(scenario: &'a AnyScenario) -> PreparedScenario<'a> {
        PreparedScenario { scenario, clusters: scenario.protocol.clusters(scenario) }
    }

    /// Makes one run with that plan. `streams` are the seed and the number of its random streams; it
    /// ends at the first violation, of `only` that invariant, if one is named.
    pub(crate) fn run(&self, plan: &Plan, streams: (u64, u64), only: Option<&str>) -> Outcome {
        self.recorded(plan, streams, only, RecordLevel::Nothing, None).0
    }

    /// The same, with what is written down of it, and somebody who listens.
    pub(crate) fn recorded(
        &self,
        plan: &Plan,
        streams: (u64, u64),
        only: Option<&str>,
        keeps: RecordLevel,
        listener: Option<&mut dyn Listener>,
    ) -> (Outcome, Journal) {
        let listener = listener.map(|listener| listener as &mut dyn Listener);
        let mut cluster = self.clusters.begin(streams, only, keeps, listener);
        let outcome = Run::new(self.scenario, &mut *cluster, plan, streams, only).go();
        (outcome, cluster.journal())
    }
}

/// A run under way.
pub(in crate::simulate) struct Run<'a> {
    pub(in crate::simulate) scenario: &'a AnyScenario,
    pub(in crate::simulate) cluster: &'a mut dyn Cluster,
    pub(in crate::simulate) plan: &'a Plan,
    /// The only invariant that is looked at, if one is named.
    only: Option<&'a str>,
    /// Whether something looks at messages on their way.
    pub(in crate::simulate) keeps_mail: bool,
    /// Whether the scenario has an [`Invariant::quiet`](crate::Invariant::quiet).
    checks_quiet: bool,
    /// What the last step said.
    pub(in crate::simulate) said: StepOutput,
    pub(in crate::simulate) places: Vec<RunNode>,
    /// How many nodes that run await messages.
    pub(in crate::simulate) awaiting: usize,
    pub(in crate::simulate) stream: Draws,
    pub(in crate::simulate) now: u64,
    pub(in crate::simulate) stormy: bool,
    /// Whether the storm is over, and it was not asked yet whether the protocol settles.
    pub(in crate::simulate) settling: bool,
    pub(in crate::simulate) agenda: Agenda,
    /// What nodes defer: the delivery of each message, and its slot. On FIFO links it also holds those behind
    /// a deferred one, even if they will be lost.
    pub(in crate::simulate) deferred: Deferred<(Delivery, u32)>,
    /// When the last message of each FIFO link arrives.
    pub(in crate::simulate) last_arrival: BTreeMap<(NodeId, NodeId), u64>,
    pub(in crate::simulate) active: Vec<bool>,
    /// How many of the plan's faults cut each link just now; `from` by `to`.
    pub(in crate::simulate) cuts: Vec<u16>,
    pub(in crate::simulate) roads: Roads<'a>,
    pub(in crate::simulate) asked: Vec<Asking>,
    /// Who would take what is asked just now.
    pub(in crate::simulate) takers: Vec<NodeId>,
    pub(in crate::simulate) gauge: Gauge,
    /// The clients' sessions, where the workload says more than how often they ask.
    pub(in crate::simulate) sessions: Option<Sessions>,
    /// How many lies in a million are heard, where there are liars.
    pub(in crate::simulate) eagerness: Option<u32>,
    pub(in crate::simulate) outcome: Outcome,
}

/// What a run keeps of a node.
pub(in crate::simulate) struct RunNode {
    pub(in crate::simulate) up: bool,
    /// How many messages are on their way to it.
    pub(in crate::simulate) waiting: u32,
    pub(in crate::simulate) alarms: Alarms,
    pub(in crate::simulate) clock: Option<Clock>,
    /// How many faults keep it down, and how many keep it standing still.
    pub(in crate::simulate) down: u16,
    pub(in crate::simulate) paused: u16,
    /// Whether its disk is wiped, and whether its power failed, while it is down.
    pub(in crate::simulate) wiped: bool,
    pub(in crate::simulate) powerless: bool,
    /// What came up while it stood still, each with its number.
    pub(in crate::simulate) late: Vec<(u64, Due)>,
}

impl<'a> Run<'a> {
    fn new(
        scenario: &'a AnyScenario,
        cluster: &'a mut dyn Cluster,
        plan: &'a Plan,
        streams: (u64, u64),
        only: Option<&'a str>,
    ) -> Self {
        let (nodes, storm) = (scenario.nodes, &scenario.storm);
        let sessions = Sessions::of(storm, plan, streams);
        let clients = match (&sessions, storm.request) {
            (Some(sessions), _) => sessions.many(),
            (None, Some(_)) => usize::from(plan.workload.clients),
            (None, None) => scenario.lanes.len(),
        };
        let place = |node| RunNode {
            up: true,
            waiting: 0,
            alarms: Alarms::default(),
            clock: scenario.first_clock(node).map(|_| Clock::new(scenario, plan, node)),
            down: 0,
            paused: 0,
            wiped: false,
            powerless: false,
            late: Vec::new(),
        };
        Run {
            scenario,
            cluster,
            plan,
            only,
            keeps_mail: scenario.looks_at_mail(),
            checks_quiet: scenario.has_invariant_on("quiet"),
            said: StepOutput {
                reached: vec![false; scenario.goals.len() + usize::from(storm.progress.is_some())],
                counts: vec![0; storm.counts.len()],
                ..StepOutput::default()
            },
            places: scenario.node_ids().map(place).collect(),
            awaiting: 0,
            stream: Draws::of(stream(streams.0, streams.1, Purpose::Run)),
            now: 0,
            stormy: true,
            settling: false,
            agenda: Agenda::new(),
            deferred: Deferred::none(scenario.links),
            last_arrival: BTreeMap::new(),
            active: vec![false; plan.faults.len()],
            cuts: vec![0; nodes * nodes],
            roads: Roads::new(plan, nodes),
            asked: vec![Asking::default(); clients],
            takers: Vec::new(),
            gauge: Gauge::new(storm, clients),
            sessions,
            eagerness: None,
            outcome: Outcome {
                violation: None,
                tally: Tally::default(),
                goals: Vec::new(),
                marks: BTreeMap::new(),
                lasted: Span::ZERO,
                quiet: 0,
                came_to_rest: false,
                unmoved: Vec::new(),
                asked_to_settle: 0,
                recovery_undecided: false,
                cut_short: false,
                at_boundary: false,
                measures: Measures::default(),
                digest: 0xcbf2_9ce4_8422_2325,
            },
        }
    }

    /// Runs it to its end: to the first violation, to the boundary, or to progress after the storm, or until
    /// time is up.
    fn go(mut self) -> Outcome {
        // Once for all steps: none of them pays for it.
        if let Err(Panicked(sentence)) = caught(|| self.run()) {
            self.outcome.violation = Some(self.cluster.panicked(&sentence, &mut self.said));
            self.count_lost();
            self.outcome.cut_short = self.outcome.tally.steps >= self.scenario.storm.steps;
        }
        self.outcome.at_boundary = self.said.outside && self.outcome.violation.is_none();
        self.outcome.lasted = Span::micros(self.now);
        self.outcome.measures = self.gauge.ends(self.now);
        self.outcome.measures.counts = self.said.counts;
        self.outcome.unmoved = self.cluster.unmoved().to_vec();
        self.outcome.goals = self.said.reached[..self.scenario.goals.len()].to_vec();
        self.outcome
    }

    fn run(&mut self) {
        self.begin();
        let storm = &self.scenario.storm;
        let healed = if storm.progress.is_some() { storm.healed } else { Span::ZERO };
        let end = (self.plan.stormy + healed).as_micros();
        while self.outcome.violation.is_none() && !self.said.outside && !self.progressed() {
            let Some((at, number, due)) = self.agenda.pop(end) else {
                self.now = end;
                self.judge_progress(healed);
                break;
            };
            interrupt::poll();
            self.now = at;
            self.come(number, due);
            if self.outcome.tally.steps >= self.scenario.storm.steps {
                self.outcome.cut_short = true;
                break;
            }
        }
    }

    /// Starts every node, and puts the faults and the clients on the agenda.
    fn begin(&mut self) {
        self.draw_liars();
        let mut said = Vec::new();
        for me in self.scenario.node_ids() {
            self.cluster.start(me, &mut self.said);
            let timers = std::mem::take(&mut self.said.timers);
            said.push((me, timers, std::mem::take(&mut self.said.sends)));
        }
        for (me, timers, _) in &mut said {
            self.said.timers = std::mem::take(timers);
            self.set_timers(*me);
        }
        for (from, _, sends) in said {
            self.said.sends = sends;
            self.send_all(from);
        }
        for (index, timed) in (0..).zip(&self.plan.faults) {
            let stormy = self.plan.stormy;
            if timed.at < stormy {
                self.agenda.put(timed.at.as_micros(), Due::Begin(index));
                let end = (timed.at + timed.lasts).min(stormy);
                self.agenda.put(end.as_micros(), Due::End(index));
            }
        }
        self.agenda.put(self.plan.stormy.as_micros(), Due::Heal);
        for client in 0..self.asked.len() {
            self.think(ClientId(client as u8));
        }
        self.judge(Since::Anything);
    }

    /// Whether the progress goal was reached in the healed phase.
    fn progressed(&self) -> bool {
        !self.stormy && self.said.reached.get(self.scenario.goals.len()) == Some(&true)
    }

    /// Goals are looked for where a node takes a step, and those of nodes may have been met before the
    /// last, in the storm.
    fn judge_progress(&mut self, healed: Span) {
        let sought = |name: &str| self.only.is_none_or(|only| only == name);
        if let Some(progress) = &self.scenario.storm.progress
            && sought(progress.name)
            && !self.cluster.reaches(self.scenario.goals.len())
        {
            let reason = format!("not within {healed} after the storm: {}", progress.sentence);
            let invariant = progress.name.to_string();
            self.outcome.violation = Some(Violation { invariant, reason });
        }
    }

    /// Something on the agenda comes up.
    #[inline]
    fn come(&mut self, number: u64, due: Due) {
        if let Due::Fire { node, timer } = due {
            match self.places[node.index()].alarms.ring(timer, number) {
                Ring::Stale => return,
                Ring::PutOff(at, set) => return self.agenda.put_as(at, set, due),
                Ring::Due => {}
            }
        }
        self.happen(number, due);
    }

    #[inline]
    pub(in crate::simulate) fn happen(&mut self, number: u64, due: Due) {
        match due {
            Due::Arrive { to, .. } | Due::Fire { node: to, .. }
                if self.places[to.index()].paused > 0 =>
            {
                self.places[to.index()].late.push((number, due));
            }
            Due::Arrive { to, from, delivery, slot } => self.arrive(to, from, delivery, slot),
            Due::Fire { node, timer } => self.fire(node, timer, number),
            Due::Ask(client) => {
                if self.asked[usize::from(client.0)].thought == number {
                    self.ask(client);
                }
            }
            Due::Begin(index) => self.begin_fault(index as usize),
            Due::End(index) => self.end_fault(index as usize),
            Due::Heal => self.heal(),
        }
    }

    fn fire(&mut self, node: NodeId, timer: u32, set: u64) {
        if !self.places[node.index()].alarms.is_set(timer, set) {
            return;
        }
        if self.keeps_mail && self.cluster.holds_back(node, timer) {
            // What it waits for is still on its way: it looks again a little later.
            return self.set_alarm(node, timer, self.now + 1_000);
        }
        self.places[node.index()].alarms.cancel(timer);
        self.step(node, ClusterEvent::Timeout(timer));
    }

    /// Lets something happen at a node, and then what it deferred until then.
    #[inline(always)]
    pub(in crate::simulate) fn step(&mut self, me: NodeId, what: ClusterEvent) {
        self.take_step(me, what);
        if !self.deferred.is_empty() {
            self.look_again(me);
        }
    }

    #[inline(always)]
    pub(in crate::simulate) fn take_step(&mut self, me: NodeId, what: ClusterEvent) {
        let digest = self.outcome.digest;
        self.outcome.tally.steps += 1;
        self.digest(me, what);
        let clock = self.places[me.index()].clock.as_ref();
        let clock = clock.map(|clock| clock.read(self.now, self.cluster.clock(me).unwrap_or(0)));
        // Who looks at mail looks when all that is sent is on its way.
        let judges_at_once = !self.keeps_mail && !self.settling && self.deferred.is_empty();
        let is_quiet = judges_at_once.then_some(self.awaiting == 0);
        self.said.now = self.now;
        let held = self.cluster.step(me, what, clock, is_quiet, &mut self.said);
        if held == StepResult::Deferred {
            return self.defer(me, what, digest);
        }
        if !self.said.answers.is_empty() {
            self.note_answers();
        }
        if !self.said.timers.is_empty() {
            self.set_timers(me);
        }
        if !self.said.sends.is_empty() {
            self.send_all(me);
        }
        if !self.said.marks.is_empty() {
            self.note_marks();
        }
        if !judges_at_once {
            return self.judge(Since::Step(me));
        }
        self.note_quiet(self.awaiting == 0);
        if held == StepResult::No {
            self.outcome.violation = self.cluster.violation();
        }
    }

    /// A message that has arrived waits: nothing has happened yet.
    #[cold]
    fn defer(&mut self, me: NodeId, what: ClusterEvent, digest: u64) {
        self.outcome.digest = digest;
        self.outcome.tally.steps -= 1;
        if let ClusterEvent::Message { from, slot } = what {
            self.outcome.tally.delivered -= 1;
            self.deferred.put(me, from, (Delivery::Arrives, slot));
        }
        // It may have been the last that was on its way.
        self.judge(Since::Mail);
    }

    fn note_marks(&mut self) {
        for mark in self.said.marks.drain(..) {
            *self.outcome.marks.entry(mark).or_default() += 1;
        }
    }

    /// Sends what a handler sent.
    #[inline(always)]
    fn send_all(&mut self, me: NodeId) {
        self.gauge.seen.sent += self.said.sends.len() as u64;
        for at in 0..self.said.sends.len() {
            let (to, slot) = self.said.sends[at];
            self.send(me, to, slot);
        }
        self.said.sends.clear();
    }

    /// Puts the timers a handler set on the agenda.
    fn set_timers(&mut self, me: NodeId) {
        for at in 0..self.said.timers.len() {
            let (timer, delay) = self.said.timers[at];
            match delay {
                None => self.places[me.index()].alarms.cancel(timer),
                Some(_) if self.eagerness.is_some() && self.cluster.is_lie(me, timer) => {
                    self.draw_lie(me, timer);
                }
                Some(delay) => {
                    let (least, most) = (delay.least.as_micros(), delay.most.as_micros());
                    let runs = self.stream.between(least, most);
                    let clock = self.places[me.index()].clock.as_ref();
                    let runs = clock.map_or(runs, |clock| clock.virtual_span(runs, self.now));
                    self.set_alarm(me, timer, self.now + runs);
                }
            }
        }
        self.said.timers.clear();
        if std::mem::take(&mut self.said.crowded) {
            let alarms = &self.places[me.index()].alarms;
            self.cluster.forget(me, &|timer| !alarms.is_known(timer));
        }
    }

    #[inline(always)]
    fn set_alarm(&mut self, node: NodeId, timer: u32, at: u64) {
        let number = self.agenda.take_number();
        if self.places[node.index()].alarms.set(timer, at, number) {
            self.agenda.put_as(at, number, Due::Fire { node, timer });
        }
    }

    #[inline]
    fn note_quiet(&mut self, quiet: bool) {
        if quiet {
            // The invariant is skipped while a node works, so such a state must not count as checked.
            self.outcome.quiet += u64::from(!(self.checks_quiet && self.cluster.is_working()));
            self.outcome.came_to_rest |= self.outcome.tally.delivered > 0;
        }
    }

    /// Checks every invariant and notes the goals reached, after something has changed.
    pub(in crate::simulate) fn judge(&mut self, since: Since) {
        let quiet = self.awaiting == 0 && !self.can_deliver_deferred();
        let settling =
            self.settling && (quiet && self.deferred.is_empty() || self.scenario.loses_freely());
        self.settling &= !settling;
        self.outcome.asked_to_settle += u64::from(settling);
        self.note_quiet(quiet);
        if self.cluster.look(since, quiet, settling, &mut self.said) == StepResult::No {
            self.outcome.violation = self.cluster.violation();
        }
    }

    /// Mixes what happens into the run's fingerprint (FNV-1a over moment, place and kind).
    #[inline]
    fn digest(&mut self, me: NodeId, what: ClusterEvent) {
        let kind: u64 = match what {
            ClusterEvent::Message { from, .. } => 8 + u64::from(from.0),
            ClusterEvent::Timeout(_) => 1,
            ClusterEvent::Input(_) => 2,
            ClusterEvent::Crash => 4,
            ClusterEvent::Restart { .. } => 5,
            ClusterEvent::Wiped => 6,
        };
        for part in [self.now, u64::from(me.0), kind] {
            self.outcome.digest = (self.outcome.digest ^ part).wrapping_mul(0x0100_0000_01b3);
        }
    }
}
