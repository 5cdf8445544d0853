//! Runs the machines of a setup, on a network with a fixed latency and without faults.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use splitbrain::engine::Choices;
use splitbrain::{NodeId, Span};

use super::{Key, Snapshot};
use crate::clock::Clock;
use crate::executable::LogTail;
use crate::files::Image;
use crate::history;
use crate::machine::{Action, Context, Decoders, Machine, SEEDS};
use crate::packet::Body;
use crate::random::Random;
use crate::supervision::Task;
use crate::timer::Timer;
use crate::wire::Entry;

const LATENCY: Span = Span::millis(1);
/// The longest delay of a start that would coincide with another, in microseconds.
const MAX_STAGGER: usize = 1_000;

pub(super) struct Host {
    pub machine: Machine,
    pub prepared: Image,
    /// The log of its latest task.
    pub log: LogTail,
    /// Its events and log lines, which the invariants of each run observe.
    pub output: Vec<Action>,
}

struct InFlight {
    arrival: Span,
    from: NodeId,
    to: NodeId,
    body: Body,
}

pub(super) struct Simulator<'a> {
    pub key: &'a Key,
    pub now: Span,
    pub hosts: Vec<Host>,
    entry: Entry,
    decoders: Decoders,
    random: Random,
    last_launch: Option<Span>,
    timers: BTreeMap<(NodeId, Timer), Span>,
    packets: VecDeque<InFlight>,
}

impl<'a> Simulator<'a> {
    pub fn new(key: &'a Key, images: Vec<Image>, context: &Context<'_>) -> Simulator<'a> {
        let mut random = Random::from_seeds([key.seed.into(), 0, 0]);
        let host = |image: Image| Host {
            machine: Machine {
                clock: Clock::random(&key.settings, &mut random),
                have_faults_ended: true,
                ..Machine::timed(image.clone(), &key.settings)
            },
            prepared: image,
            log: LogTail::default(),
            output: Vec::new(),
        };
        let hosts = images.into_iter().map(host).collect();
        let Context { entry, decoders, .. } = *context;
        let (timers, packets) = Default::default();
        Simulator {
            key,
            now: Span::ZERO,
            hosts,
            entry,
            decoders,
            random,
            last_launch: None,
            timers,
            packets,
        }
    }

    /// Starts a process for `task` on a host that has none.
    pub fn launch(&mut self, me: NodeId, task: Task) {
        // Servers that seed their election timeouts from the clock would tie forever.
        if self.last_launch == Some(self.now) {
            let start = self.now + Span::micros(1 + self.random.below(MAX_STAGGER) as u64);
            while self.step(start) {}
        }
        self.last_launch = Some(self.now);
        let Host { machine, log, .. } = &mut self.hosts[me.index()];
        (machine.task, machine.is_stopped, *log) = (task, false, LogTail::default());
        self.boot(me);
    }

    /// Ends the task of a host, whether or not its process has exited.
    pub fn end_task(&mut self, me: NodeId) {
        self.handle(me, Machine::stop);
        let machine = &mut self.hosts[me.index()].machine;
        machine.incarnation += 1;
        (machine.task, machine.has_failed) = (Task::Main, false);
    }

    pub fn will_restart(&self, me: NodeId) -> bool {
        self.timers.contains_key(&(me, Timer::Boot))
    }

    /// Takes the next step, or else lets time pass to `limit`. Returns whether there was a step.
    pub fn step(&mut self, limit: Span) -> bool {
        let limit = limit.max(self.now);
        let timer = self.timers.iter().map(|(timer, due)| (*due, *timer)).min();
        self.now = timer.map_or(limit, |(due, _)| due.min(limit));
        if self.packets.front().is_some_and(|packet| packet.arrival <= self.now)
            && let Some(InFlight { arrival, from, to, body }) = self.packets.pop_front()
        {
            self.now = arrival;
            self.handle(to, |machine, context| machine.receive(from, body, context));
            return true;
        }
        let Some((_, (me, timer))) = timer.filter(|(due, _)| *due <= limit) else { return false };
        self.timers.remove(&(me, timer));
        match timer {
            Timer::Wake => self.handle(me, Machine::wake),
            Timer::Fsync => self.handle(me, Machine::finish_sync),
            Timer::Boot => self.boot(me),
            Timer::Tcp => self.handle(me, Machine::tick),
        }
        true
    }

    fn boot(&mut self, me: NodeId) {
        let (key, seed) = (self.key, self.random.below(SEEDS as usize) as u32);
        self.handle(me, |machine, context| {
            *context.choices = Choices::again(vec![seed]);
            machine.boot(key.program.clone(), key.launches.clone(), context);
        });
    }

    /// Calls a handler. Each choice takes its first alternative, which is never a fault or a stall.
    fn handle(&mut self, me: NodeId, handler: impl FnOnce(&mut Machine, &mut Context<'_>)) {
        let Host { machine, log, output, .. } = &mut self.hosts[me.index()];
        let mut context = Context {
            settings: &self.key.settings,
            entry: self.entry,
            decoders: self.decoders,
            me,
            choices: &mut Choices::default(),
            actions: Vec::new(),
            is_setup: true,
            is_server: true,
            must_keep_running: false,
        };
        machine.now = self.now.as_micros();
        handler(machine, &mut context);
        let mut actions = context.actions;
        machine.flush(&mut actions);
        // A failure either ends the setup or is tolerated, so no run sees its event.
        if machine.has_failed
            && let Some(last) = actions.iter().rposition(|it| matches!(it, Action::Emit(_)))
        {
            actions.remove(last);
        }
        for action in actions {
            if let Action::Log(line) = &action {
                log.push(self.now, line);
            }
            match action {
                Action::Send(to, body) => {
                    self.packets.push_back(InFlight {
                        arrival: self.now + LATENCY,
                        from: me,
                        to,
                        body,
                    });
                }
                Action::Set(timer, delay) => {
                    let delay = if timer == Timer::Boot { delay.most } else { delay.least };
                    self.timers.insert((me, timer), self.now + delay);
                }
                Action::Cancel(timer) => drop(self.timers.remove(&(me, timer))),
                // A probe is expected to fail at first.
                Action::Log(_) if matches!(machine.task, Task::Healthcheck(_)) => {}
                Action::Emit(_) | Action::Log(_) => output.push(action),
            }
        }
    }

    /// Makes the disks durable, and the current time the start of a run.
    pub fn finish(mut self) -> Vec<Snapshot> {
        let end = self.now.as_micros();
        for InFlight { from, to, body, .. } in self.packets {
            self.hosts[from.index()].output.push(Action::Send(to, body));
        }
        // A run sets `Wake` itself, because `SIGTERM` shares it.
        self.timers.retain(|(_, timer), _| *timer != Timer::Wake);
        for ((me, timer), due) in self.timers {
            let delay = Span::micros(due.as_micros() - end);
            self.hosts[me.index()].output.push(Action::Set(timer, delay.into()));
        }
        let snapshot = |Host { mut machine, prepared, output, .. }| {
            Arc::make_mut(&mut machine.files).sync_all();
            machine.history.iter().for_each(history::share);
            machine.clock.epoch = end;
            machine.deadline = machine.deadline.map(|deadline| deadline - end);
            (machine.now, machine.restarts, machine.failure) = (0, 0, None);
            (machine.awaits_data, machine.have_faults_ended) = (false, false);
            Snapshot { machine, actions: output, prepared }
        };
        self.hosts.into_iter().map(snapshot).collect()
    }
}
