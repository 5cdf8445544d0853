//! A job queue with random bugs and settings. Unlike a random table, it is known to be correct
//! without its bug, however many faults of the allowed kinds a run has.

use std::collections::{BTreeSet, VecDeque};

use splitbrain::settings::TimerBound;
use splitbrain::simulate::SimulationConfig;
use splitbrain::{
    Act, ClientId, Faults, Goal, Invariant, NodeId, Observed, Outbox, Protocol, RandomInputs,
    RecoveryConfig, Scenario, Step, To, Units, data,
};
use test_support::engine::require;
use test_support::random::Rng;

use super::features::PROPERTY;

const SENDER: NodeId = NodeId(0);
const WORKER: NodeId = NodeId(1);
const RELAY: NodeId = NodeId(2);

/// The sender numbers each job, and retries it until the worker answers. A third node, if there is
/// one, relays their messages.
#[data(Saved)]
pub struct Courier {
    pub bug: Option<Bug>,
    /// Part of every message, so that a change derails a saved trace.
    pub version: u8,
    /// The period in seconds of a timer that does nothing.
    chore: Option<u64>,
    /// How often the retry timer fires in vain before each retry.
    idle_ticks: u8,
    /// Whether the worker relies on its connections never ending.
    is_fragile: bool,
    /// Whether simulated runs sample their jobs from a strategy.
    pub has_strategy: bool,
}

#[data(Saved, Copy)]
pub enum Bug {
    /// This retry gets a new number.
    Renumbers(u8),
    /// A restart of the worker forgets which jobs have run.
    Forgets,
    /// This retry and the later ones are left out.
    GivesUp(u8),
    /// The worker is silent after a restart.
    StaysSilent,
    DoesNotRelay,
}

#[data(Default)]
pub struct State {
    queue: VecDeque<u8>,
    /// At the sender, the number of the first job. At the worker, the least that has not run.
    number: u32,
    retries: u8,
    ticks: u8,
    is_silent: bool,
}

#[data(Saved, Copy)]
pub struct Message {
    version: u8,
    number: u32,
    job: u8,
}

#[data(Saved)]
pub enum Timer {
    Retry,
    Chore,
}

#[data]
pub enum Event {
    Ran(u8),
    Answered(u8),
}

impl Courier {
    fn send(&self, state: &State, out: &mut Outbox<Self>) {
        let Some(&job) = state.queue.front() else { return out.cancel_timer(Timer::Retry) };
        out.broadcast(Message { version: self.version, number: state.number, job });
        out.set_timer(Timer::Retry, 200.ms());
    }

    fn set_chore(&self, out: &mut Outbox<Self>) {
        if let Some(seconds) = self.chore.filter(|_| out.me() == SENDER) {
            out.set_timer(Timer::Chore, seconds.s());
        }
    }
}

impl Protocol for Courier {
    type State = State;
    type Message = Message;
    type Timer = Timer;
    type Input = u8;
    type Event = Event;

    fn random_inputs(&self) -> Option<RandomInputs<u8>> {
        // The jobs of a run differ.
        let jobs = |client: ClientId, number: u32| {
            let first = 100 * client.0 + 10 * number as u8;
            first + 1..first + 10
        };
        let jobs = RandomInputs::numbered(jobs).to([SENDER]).clients(2).per_client(3);
        self.has_strategy.then_some(jobs)
    }

    fn start(&self, out: &mut Outbox<Self>) -> State {
        self.set_chore(out);
        State::default()
    }

    fn restart(&self, crashed: &State, _: &mut Outbox<Self>) -> State {
        let number = if self.bug == Some(Bug::Forgets) { 0 } else { crashed.number };
        State { number, is_silent: self.bug == Some(Bug::StaysSilent), ..State::default() }
    }

    fn on_input(&self, state: &mut State, job: u8, out: &mut Outbox<Self>) {
        state.queue.push_back(job);
        if state.queue.len() == 1 {
            self.send(state, out);
        }
    }

    fn on_timeout(&self, state: &mut State, timer: Timer, out: &mut Outbox<Self>) {
        if timer == Timer::Chore {
            return self.set_chore(out);
        }
        state.ticks = (state.ticks + 1) % (self.idle_ticks + 1);
        if state.ticks > 0 {
            return out.set_timer(Timer::Retry, 200.ms());
        }
        state.retries = 4.min(state.retries + 1);
        state.number += u32::from(self.bug == Some(Bug::Renumbers(state.retries)));
        if self.bug != Some(Bug::GivesUp(state.retries)) {
            self.send(state, out);
        }
    }

    fn on_message(
        &self,
        state: &mut State,
        from: NodeId,
        message: Message,
        out: &mut Outbox<Self>,
    ) {
        match out.me() {
            SENDER if message.number == state.number => {
                out.emit(Event::Answered(message.job));
                state.queue.pop_front();
                (state.number, state.retries) = (state.number + 1, 0);
                self.send(state, out);
            }
            WORKER if !state.is_silent => {
                if message.number >= state.number {
                    state.number = message.number + 1;
                    out.emit(Event::Ran(message.job));
                }
                out.send(from, message);
            }
            RELAY if self.bug != Some(Bug::DoesNotRelay) => {
                out.send(if from == SENDER { WORKER } else { SENDER }, message);
            }
            // An old answer, or a bug.
            _ => {}
        }
    }

    fn on_disconnect(&self, state: &mut State, _: NodeId, out: &mut Outbox<Self>) {
        if self.is_fragile && out.me() == WORKER {
            state.is_silent = true;
            out.emit(Event::Ran(1));
        }
    }
}

#[derive(Clone, Copy, PartialEq, Debug)]
enum Property {
    /// It holds only if clients send each input once.
    RunsOnce,
    Responds,
    Progress,
}

/// A courier, and the settings of its scenario.
#[derive(Clone, Debug)]
pub struct Settings {
    pub courier: Courier,
    pub cuts: u8,
    pub despite_loss: bool,
    /// The budget of resets, if there are connections.
    pub resets: Option<u16>,
    property: Property,
    nodes: usize,
    faults: Faults,
    timeouts: Option<u16>,
    jobs: u8,
    has_prefix: bool,
}

impl Settings {
    pub fn new(random: &mut Rng) -> Settings {
        let retry = random.pick(&[1, 2, 3]);
        let (property, bug) = random.pick(&[
            (Property::RunsOnce, Bug::Renumbers(retry)),
            (Property::RunsOnce, Bug::Renumbers(3)),
            (Property::RunsOnce, Bug::Forgets),
            (Property::Responds, Bug::GivesUp(retry)),
            (Property::Responds, Bug::StaysSilent),
            (Property::Responds, Bug::DoesNotRelay),
            (Property::Progress, Bug::GivesUp(retry)),
            (Property::Progress, Bug::StaysSilent),
        ]);
        let resets = random.pick(&[None, None, Some(0), Some(1)]);
        let crashes = u16::from(matches!(bug, Bug::Forgets | Bug::StaysSilent) || random.one_in(3));
        let [drops, duplicates] =
            [2, 6].map(|odds| u16::from(resets.is_none() && random.one_in(odds)));
        let cuts = u8::from(bug == Bug::DoesNotRelay || random.one_in(6));
        // With the slowest timer, each run that stalls has over 100,000 steps.
        let slowest = if property == Property::Progress && !random.one_in(10) { 8 } else { 300 };
        let chore = random.pick(&[None, None, Some(8), Some(slowest)]);
        let is_fragile = resets == Some(0) && crashes + u16::from(cuts) == 0;
        Settings {
            cuts,
            despite_loss: resets.is_none() && random.one_in(3),
            resets,
            property,
            nodes: 2 + usize::from(cuts),
            faults: Faults { crashes, restarts: crashes, drops, duplicates, wipes: 0 },
            timeouts: random.pick(&[None, Some(0), Some(2)]),
            jobs: random.pick(&[1, 2]),
            has_prefix: crashes > 0 && property != Property::Progress && random.one_in(3),
            courier: Courier {
                bug: Some(bug),
                version: 1,
                chore,
                idle_ticks: random.pick(&[0, 0, 0, 15]),
                is_fragile,
                has_strategy: false,
            },
        }
    }

    /// Returns the scenario, without its connections.
    pub fn scenario(&self) -> Scenario<Courier> {
        let mut scenario = Scenario::new("random", self.courier.clone(), self.nodes)
            .faults(self.faults)
            .may_crash([WORKER])
            .client((1..=self.jobs).map(|job| (To::Node(SENDER), job)));
        if let Some(timeouts) = self.timeouts {
            scenario = scenario.timer("timeouts", |_| true, TimerBound::Times(timeouts));
        }
        if self.has_prefix {
            scenario = scenario.after("a crash", vec![Step::new(WORKER, Act::Crash)]);
        }
        let responds = responds().despite_cuts(self.cuts);
        match self.property {
            Property::RunsOnce => scenario.invariant(runs_once()),
            Property::Responds if self.despite_loss => scenario.invariant(responds.despite_loss()),
            Property::Responds => scenario.invariant(responds),
            Property::Progress => {
                let idle = Goal::<Courier>::nodes(PROPERTY, "No job waits.", |_, nodes| {
                    nodes[SENDER].state.queue.is_empty()
                });
                scenario.simulation(SimulationConfig::default().repeats(false).progress(idle))
            }
        }
    }
}

fn runs_once() -> Invariant<Courier> {
    Invariant::history(PROPERTY, "No job runs twice.", BTreeSet::new(), |ran, seen| match seen {
        Observed::Event { event: Event::Ran(job), .. } => require(ran.insert(*job), "one did"),
        _ => Ok(()),
    })
}

fn responds() -> Invariant<Courier> {
    let config = RecoveryConfig::default();
    Invariant::<Courier>::responds(PROPERTY, "Jobs are answered.", config, |open, seen| match *seen
    {
        Observed::Input { input, .. } => open.open(*input),
        Observed::Event { event: Event::Answered(job), .. } => open.close(job),
        _ => {}
    })
}
