//! A node's state for the engines. Futures cannot be cloned or compared, so a process is identified
//! by its history, and restored by replaying that.

use std::collections::BTreeMap;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use splitbrain::NodeId;
use splitbrain::engine::Choices;

use crate::deviations::Deviation;
use crate::idle::stays_idle;
use crate::isolate::isolated;
use crate::merge::ClassKey;
use crate::running::{Effects, RunningProcess, Start, Stimulus, TimerChanges};
use crate::saves::{self, Withheld};
use crate::schedule::{Retry, Script};
use crate::service::Service;
use crate::sleeps::{RESUME, Timer, WORK};
use crate::tasks::{Executor, locked};

/// A step in the history of a process: its stimulus, its decisions and its effects.
pub(crate) type HistoryEntry<S> = (Stimulus<S>, Script, Effects<S>);

/// The state of a node that runs an async service.
pub struct Process<S: Service> {
    pub(crate) start: Arc<Start<S>>,
    /// Its first step, and all later ones.
    first: Arc<(Script, Effects<S>)>,
    pub(crate) events: Vec<Arc<HistoryEntry<S>>>,
    pub(crate) summary: Summary<S>,
    /// The rest of its last step, while that waits for a `save`.
    pub(crate) pending_save: Option<Arc<Withheld<S>>>,
    /// Its class, if histories are merged.
    pub(crate) class: Option<Arc<ClassKey<S>>>,
    /// How timers changed in its last step.
    pub(crate) timers: TimerChanges,
    /// How its last step departed from the default schedule. `None` if the step had other choices.
    pub(crate) deviations: Option<Vec<Deviation>>,
    /// Whether a task has been preempted inside one of tokio's own locks. That can depend on the
    /// build, so it is not in the summary, which merging compares.
    pub(crate) has_met_real_lock: bool,
    running: Mutex<Option<RunningProcess<S>>>,
}

/// The part of a process that the engines can observe without taking a step.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Signature<S: Service> {
    me: NodeId,
    summary: Summary<S>,
    sleeps: Vec<(u16, Option<Duration>)>,
}

/// What is known of a process without replaying it. All of it follows from its history.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Summary<S: Service> {
    pub(crate) disk: Arc<S::Memory>,
    /// The other disks that a crash may leave: without some saves at the end of the last step.
    pub(crate) unsaved: Vec<Arc<S::Memory>>,
    /// Whether it takes messages, and inputs.
    listens: [bool; 2],
    is_stuck: bool,
    has_ended: bool,
    /// Whether a search has cut off its tasks, which could still run.
    pub(crate) is_cut_off: bool,
    pub(crate) collects_burst: bool,
    pub(crate) is_seeded: bool,
    pub(crate) randoms: u64,
    /// What remains of the bounds of a search.
    remaining: [u32; 3],
}

impl<S: Service> Summary<S> {
    /// Returns the state after a step that started with `disk`.
    fn after(disk: &Arc<S::Memory>, effects: &Effects<S>, tasks: &mut Executor) -> Summary<S> {
        let is_stuck = tasks.is_stuck();
        let is_paused = tasks.is_paused();
        let accepts = tasks.accepts();
        let inner = tasks.shared.inner();
        let (disk, unsaved) = saves::disks(disk, &effects.outputs, inner.schedule.is_v1());
        Summary {
            disk,
            unsaved,
            listens: accepts,
            is_stuck,
            has_ended: tasks.has_ended(),
            is_cut_off: tasks.is_cut_off(),
            collects_burst: tasks.collects_burst(),
            is_seeded: tasks.is_seeded,
            randoms: inner.random_count,
            remaining: inner.schedule.remaining(is_paused),
        }
    }
}

/// Takes a step from the state that `restore` returns, as often as its decisions require.
fn run_step<S: Service>(
    restore: &mut dyn FnMut() -> RunningProcess<S>,
    stimulus: Option<&Stimulus<S>>,
    choices: &mut Choices,
) -> (RunningProcess<S>, Script, Effects<S>, TimerChanges) {
    let mut script = Script::new();
    let mut needs_seed = false;
    loop {
        let mut running = restore();
        running.tasks.is_seeded |= needs_seed;
        match running.step(stimulus, script, choices) {
            Ok((script, effects, timers)) => return (running, script, effects, timers),
            Err(Retry::Preempted(preempted)) => script = preempted,
            Err(Retry::Unseeded(answers)) => (script, needs_seed) = (answers, true),
            Err(Retry::OutsideRuntime(script)) => {
                let mut running = restore();
                running.tasks.enters_runtime = false;
                running.tasks.is_seeded = true;
                let _ = running.step(stimulus, script, &mut Choices::default());
                panic!("a task uses the real tokio runtime, which does not run in a check");
            }
        }
    }
}

impl<S: Service> Process<S> {
    /// Returns the contents of its disk.
    pub fn disk(&self) -> &S::Memory {
        self.pending_save.as_ref().map_or(&self.summary.disk, |pending_save| &pending_save.disk)
    }

    /// Returns whether its tasks wait for each other, so that no event can wake any of them.
    pub fn is_stuck(&self) -> bool {
        self.summary.is_stuck && self.pending_save.is_none()
    }

    /// Returns whether its service has returned.
    pub fn has_ended(&self) -> bool {
        self.summary.has_ended && self.pending_save.is_none()
    }

    pub(crate) fn accepts_messages(&self) -> bool {
        self.summary.listens[0] && self.pending_save.is_none()
    }

    pub(crate) fn accepts_inputs(&self) -> bool {
        self.summary.listens[1] && self.pending_save.is_none()
    }

    pub(crate) fn start(start: Arc<Start<S>>, choices: &mut Choices) -> Self {
        isolated(|| {
            let (mut running, script, effects, timers) =
                run_step(&mut || RunningProcess::new(&start), None, choices);
            Process {
                summary: Summary::after(
                    &Arc::new(start.memory.clone()),
                    &effects,
                    &mut running.tasks,
                ),
                start,
                first: Arc::new((script, effects)),
                events: Vec::new(),
                pending_save: None,
                class: None,
                timers,
                deviations: Some(running.deviations()),
                has_met_real_lock: running.tasks.has_met_real_lock,
                running: Mutex::new(Some(running)),
            }
        })
    }

    /// Returns the effects of its last step.
    pub(crate) fn last_effects(&self) -> &Effects<S> {
        self.events.last().map_or(&self.first.1, |event| &event.2)
    }

    /// Takes a step, and returns it as the history keeps it.
    pub(crate) fn step(
        &mut self,
        stimulus: Stimulus<S>,
        choices: &mut Choices,
    ) -> Arc<HistoryEntry<S>> {
        isolated(|| {
            let mut restore = || {
                let running = locked(&self.running).take();
                running.unwrap_or_else(|| self.replay().unwrap_or_else(|error| panic!("{error}")))
            };
            let (mut running, script, effects, timers) =
                run_step(&mut restore, Some(&stimulus), choices);
            self.summary = Summary::after(&self.summary.disk, &effects, &mut running.tasks);
            self.timers = timers;
            self.has_met_real_lock = running.tasks.has_met_real_lock;
            self.deviations = Some(running.deviations());
            *locked(&self.running) = Some(running);
            let event = Arc::new((stimulus, script, effects));
            self.events.push(event.clone());
            event
        })
    }

    /// Returns whether `stimulus` can reach it now.
    pub(crate) fn accepts(&self, stimulus: &Stimulus<S>) -> bool {
        match stimulus {
            Stimulus::Message(..) => self.accepts_messages(),
            Stimulus::Input(_) => self.accepts_inputs(),
            Stimulus::Timer(id) => self.next_timers(None).iter().any(|timer| timer.id == *id),
        }
    }

    /// Returns what the engines can observe of it.
    pub(crate) fn signature(&self) -> Signature<S> {
        let sleeps =
            self.next_timers(None).iter().map(|timer| (timer.id, Some(timer.length))).collect();
        Signature { me: self.start.me, summary: self.summary.clone(), sleeps }
    }

    /// Returns the same history without its tasks, and with its last step complete.
    pub(crate) fn snapshot(&self) -> Process<S> {
        let Process { start, first, events, summary, class, .. } = self;
        let start = start.clone();
        let first = first.clone();
        let events = events.clone();
        let summary = summary.clone();
        let class = class.clone();
        let running = Mutex::new(None);
        Process {
            start,
            first,
            events,
            summary,
            pending_save: None,
            class,
            timers: Vec::new(),
            deviations: None,
            has_met_real_lock: self.has_met_real_lock,
            running,
        }
    }

    /// Calls `f` with its tasks, unless they cannot be restored.
    pub(crate) fn with_tasks<T>(&self, f: impl FnOnce(&Executor) -> T) -> Option<T> {
        let mut running = locked(&self.running);
        if running.is_none() {
            *running = isolated(|| self.replay().ok());
        }
        running.as_ref().map(|running| f(&running.tasks))
    }

    /// Returns the timers that can fire next. `sim_time` is the time of a simulation.
    pub(crate) fn next_timers(&self, sim_time: Option<Duration>) -> Vec<Timer> {
        self.with_tasks(|tasks| tasks.timers(sim_time)).unwrap_or_default()
    }

    /// Replays its history. Returns an error message if the service behaves differently.
    fn replay(&self) -> Result<RunningProcess<S>, String> {
        let mut running = RunningProcess::new(&self.start);
        running.tasks.is_seeded = self.summary.is_seeded;
        let later = self.events.iter().map(|event| (Some(&event.0), &event.1, &event.2));
        for (stimulus, script, expected) in
            [(None, &self.first.0, &self.first.1)].into_iter().chain(later)
        {
            let Ok((_, effects, _)) =
                running.step(stimulus, script.clone(), &mut Choices::default())
            else {
                // The default choices preempt no poll.
                return Err("a task uses the real tokio runtime only when it is replayed".into());
            };
            if effects != *expected {
                return Err(format!(
                    "when the same happened to a process again, it did something else: first \
                     {expected:?}, then {effects:?}. It may use real time, random numbers, threads, \
                     or the order of a `HashMap`"
                ));
            }
        }
        Ok(running)
    }

    /// Returns whether its last step was a timeout without an effect, and this many more would be too.
    pub(crate) fn only_ticks(&self, timeouts: u32) -> bool {
        let has_ticked = self.events.last().is_some_and(|event| {
            matches!(event.0, Stimulus::Timer(..WORK)) && event.2.outputs.is_empty()
        });
        // With merging, a search finds the loop itself.
        has_ticked
            && self.class.is_none()
            && isolated(|| self.replay().is_ok_and(|copy| stays_idle(copy, timeouts)))
    }

    fn try_waits(&self) -> Result<Vec<(String, String)>, String> {
        isolated(|| self.replay().map(|running| running.tasks.waits()))
    }

    /// Returns the name of each task and where it waits. This replays the whole history.
    pub fn waits(&self) -> Vec<(String, String)> {
        self.try_waits().unwrap_or_default()
    }

    /// Describes where its tasks wait, or why that is unknown.
    pub(crate) fn describe_waits(&self) -> String {
        match self.try_waits() {
            Ok(waits) => {
                let waits = waits.into_iter().map(|(task, at)| format!("{task} waits for {at}"));
                waits.collect::<Vec<_>>().join("; ")
            }
            Err(error) => error,
        }
    }

    /// Describes the step in which the timer `id` fires, or says why tokio has no such step.
    pub(crate) fn describe(&self, id: u16) -> Option<String> {
        if self.pending_save.is_some() {
            return (id == RESUME).then(|| "the save completes".to_string());
        }
        self.with_tasks(|tasks| match id {
            RESUME if tasks.is_cut_off() => Some("its tasks keep running".to_string()),
            RESUME => tasks.is_paused().then(|| "its tasks continue".to_string()),
            _ => tasks.shared.inner().sleeps.describe(id),
        })?
    }

    /// Returns its history.
    pub(crate) fn history(&self) -> impl Ord + Hash {
        (&self.start, &self.first, &self.events)
    }
}

impl<S: Service> Clone for Process<S> {
    fn clone(&self) -> Self {
        // Usually it is the copy that takes the next step.
        let running = Mutex::new(locked(&self.running).take());
        Process {
            running,
            pending_save: self.pending_save.clone(),
            deviations: self.deviations.clone(),
            ..self.snapshot()
        }
    }
}

impl<S: Service> PartialEq for Process<S> {
    fn eq(&self, other: &Self) -> bool {
        self.pending_save == other.pending_save
            && match (&self.class, &other.class) {
                (Some(this), Some(other)) => this == other,
                _ => self.history() == other.history(),
            }
    }
}

impl<S: Service> Eq for Process<S> {}

impl<S: Service> PartialOrd for Process<S> {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl<S: Service> Ord for Process<S> {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        self.pending_save.cmp(&other.pending_save).then_with(|| match (&self.class, &other.class) {
            (Some(this), Some(other)) => this.cmp(other),
            _ => self.history().cmp(&other.history()),
        })
    }
}

impl<S: Service> Hash for Process<S> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.pending_save.hash(hasher);
        match &self.class {
            Some(class) => class.hash(hasher),
            None => self.history().hash(hasher),
        }
    }
}

/// A text that prints itself without quotes.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Unquoted(String);

impl Debug for Unquoted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl<S: Service> Debug for Process<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let waits: BTreeMap<Unquoted, Unquoted> =
            self.waits().into_iter().map(|(task, at)| (Unquoted(task), Unquoted(at))).collect();
        let mut fields = f.debug_struct("Process");
        fields.field("disk", self.disk()).field("tasks", &waits);
        fields.finish()
    }
}
