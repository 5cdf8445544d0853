//! A process whose tasks exist: its steps, and how they change the engine's timers.

use std::sync::Arc;
use std::time::Duration;

use splitbrain::NodeId;
use splitbrain::engine::Choices;
use splitbrain::settings::Delay;

use crate::deviations::Deviation;
use crate::schedule::{Bounds, Retry, Script};
use crate::service::{Net, Output, Service, Sink};
use crate::shared::Shared;
use crate::sleeps::Timer;
use crate::tasks::{Cause, Executor};

/// The cause of a step.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum Stimulus<S: Service> {
    Message(NodeId, S::Message),
    Input(S::Input),
    /// The timer with this id fires.
    Timer(u16),
}

/// What a process starts with.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Start<S: Service> {
    pub(crate) service: S,
    pub(crate) me: NodeId,
    pub(crate) nodes: u8,
    pub(crate) bounds: Bounds,
    /// How many random numbers the node has taken before.
    pub(crate) randoms: u64,
    /// The contents of its disk.
    pub(crate) memory: S::Memory,
}

/// The effects of a step: its outputs, and the timers that it set or cancelled.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Effects<S: Service> {
    pub(crate) outputs: Vec<Output<S>>,
    sleeps: Vec<(u16, Option<Duration>)>,
}

/// The ids of the timers that the engine must set, each with its delay, or cancel.
pub(crate) type TimerChanges = Vec<(u16, Option<Delay>)>;

/// The executor of a process, with its network handle and timers.
pub(crate) struct RunningProcess<S: Service> {
    pub(crate) tasks: Executor,
    net: Net<S>,
    /// The timers that the engine has set.
    active_timers: Vec<Timer>,
}

impl<S: Service> RunningProcess<S> {
    /// Creates a process that has not taken its first step yet.
    pub(crate) fn new(start: &Start<S>) -> RunningProcess<S> {
        let net = Net::new(start.me, start.nodes, Sink::default());
        let service = start.service.clone();
        let memory = start.memory.clone();
        let task_net = net.clone();
        // The call of `run` belongs to the task, too.
        let run = Box::pin(async move { service.run(task_net, memory).await });
        RunningProcess {
            tasks: Executor::new(start.bounds, start.randoms, run),
            net,
            active_timers: Vec::new(),
        }
    }

    /// Returns how the last step departed from the default schedule.
    pub(crate) fn deviations(&self) -> Vec<Deviation> {
        self.tasks.shared.inner().schedule.deviations.clone()
    }

    /// Takes a step: the first one if `stimulus` is `None`. `choices` continues `script`.
    pub(crate) fn step(
        &mut self,
        stimulus: Option<&Stimulus<S>>,
        script: Script,
        choices: &mut Choices,
    ) -> Result<(Script, Effects<S>, TimerChanges), Retry> {
        let RunningProcess { tasks, net, active_timers } = self;
        let _guard = ChoicesGuard::new(tasks.shared.clone(), choices);
        let mut deliver = || match stimulus {
            Some(Stimulus::Message(from, message)) => net.push_message(*from, message.clone()),
            Some(Stimulus::Input(input)) => net.push_input(input.clone()),
            Some(Stimulus::Timer(_)) | None => {}
        };
        let cause = match stimulus {
            Some(&Stimulus::Timer(id)) => {
                active_timers.retain(|timer| timer.id != id);
                Cause::Timer(id)
            }
            _ => Cause::Event(&mut deliver),
        };
        let script = tasks.step(cause, script)?;
        let sim_time = tasks.shared.inner().schedule.sim_time();
        let (sleeps, changes) = update_timers(active_timers, tasks.timers(sim_time));
        Ok((script, Effects { outputs: net.take_outputs(), sleeps }, changes))
    }
}

/// Replaces `active_timers` with `next`. Returns the difference as [`Effects`] keeps it, and for the
/// engine.
fn update_timers(
    active_timers: &mut Vec<Timer>,
    next: Vec<Timer>,
) -> (Vec<(u16, Option<Duration>)>, TimerChanges) {
    let is_new = |timer: &&Timer| {
        !active_timers.iter().any(|old| (old.id, old.sequence) == (timer.id, timer.sequence))
    };
    let set = next.iter().filter(is_new);
    let set = set.map(|timer| ((timer.id, Some(timer.length)), (timer.id, Some(timer.delay))));
    let cancelled = active_timers.iter().filter(|old| !next.iter().any(|timer| timer.id == old.id));
    let changes = set.chain(cancelled.map(|timer| ((timer.id, None), (timer.id, None)))).unzip();
    *active_timers = next;
    changes
}

/// Lends the choices of a handler to the node's tasks until it is dropped, even by a panic.
struct ChoicesGuard<'a>(Arc<Shared>, &'a mut Choices);

impl<'a> ChoicesGuard<'a> {
    fn new(node: Arc<Shared>, choices: &'a mut Choices) -> ChoicesGuard<'a> {
        std::mem::swap(&mut node.inner().schedule.choices, choices);
        ChoicesGuard(node, choices)
    }
}

impl Drop for ChoicesGuard<'_> {
    fn drop(&mut self) {
        std::mem::swap(&mut self.0.inner().schedule.choices, self.1);
    }
}
