//! Adapts a service to [`Protocol`].

use std::sync::Arc;
use std::time::Duration;

use splitbrain::internal::{RuntimeHooks, RuntimeKind, RuntimeProfile};
use splitbrain::serde::de::DeserializeOwned;
use splitbrain::serde::{Deserialize, Serialize};
use splitbrain::{Invariant, Node, NodeId, Outbox, Protocol, RandomInputs, Scenario, violated};

use crate::caveats::{Caveat, Caveats};
use crate::deviations::{self, Deviation};
use crate::merge::MergeTable;
use crate::probe::{PREEMPTS_REAL_LOCKS, UNPREEMPTED};
use crate::process::Process;
use crate::running::{Start, Stimulus};
use crate::saves::{self, Withheld};
use crate::schedule::{Bounds, CHOICES_PER_STEP, DELAY_POINTS};
use crate::service::{Output, Service};
use crate::sleeps::{RESUME, WORK, span, up_to};
use crate::tasks::{MAX_PAUSE, MAX_SPIN_POLLS};
use crate::watchdog;

/// What searches and simulations both assume.
const ASSUMPTIONS: &str = "that tasks do not run in parallel, that a poll takes no time, and that \
                           a node gets no input before it first asks for one";

/// What preemptions leave out with tokio 1.54 and later.
const LATE_PREEMPTION: &str = "a preempted task already has its slot in a bounded channel, or a \
                               lock that is not from `splitbrain_async::sync`";

/// The advice for a service that uses tokio's own locks.
const USE_WRAPPERS: &str = "use `splitbrain_async::sync::{Mutex, RwLock, Semaphore}`";

/// The [`Protocol`] that runs a service, with the settings of its scheduler.
///
/// `orders`, `delays` and `preemptions` bound a search, and its verdict prints them. A simulation
/// samples all of these decisions, whatever the bounds are.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(crate = "splitbrain::serde", bound = "S: Serialize + DeserializeOwned")]
pub struct Async<S: Service> {
    /// The service.
    pub service: S,
    /// How often one step may depart from the default order of tasks and `select!` branches. The
    /// default is 0.
    ///
    /// By default, tasks run in rounds. A round polls the runnable tasks by number, and a new task
    /// takes the lowest free number. Tasks that have yielded run when no other task can.
    #[serde(default)]
    pub orders: u32,
    /// How often a node may let another event come first, between its start and its crash: at
    /// `yield_now`, at a sleep of length zero, during `spawn_blocking`, or between timers that are
    /// due in the same millisecond. The default is 2.
    #[serde(default)]
    pub delays: u32,
    /// How often a node may be preempted, between its start and its crash: a task loses its turn at
    /// an await that is ready, or an event arrives while a task can still run. The default is 0.
    #[serde(default)]
    pub preemptions: u32,
    /// Whether a task can be preempted at an await that is ready. The default is `true`. It applies
    /// to simulations, and to searches with `preemptions`.
    ///
    /// Such a preemption makes one of tokio's locks or channels return `Pending` although it is
    /// ready, which tokio does only after 128 operations in one poll. Code that awaits the
    /// operation cannot see the difference. Code that polls it once and moves on can, such as
    /// `receiver.recv().now_or_never()`. Turn this off for such code.
    #[serde(default = "default_true", skip_serializing_if = "is_true")]
    pub preempt_ready_awaits: bool,
    /// Whether a step may stop before a `save` that other outputs follow, so that a crash can come
    /// there. The default is `true`. Turn it off for fewer states if no node crashes.
    #[serde(default)]
    pub crash_points: bool,
    #[serde(default)]
    scheduler: Scheduler,
    #[serde(default, skip_serializing_if = "Revision::is_first")]
    revision: Revision,
    #[serde(skip)]
    alike: MergeTable<S>,
    #[serde(skip)]
    caveats: Caveats<S>,
}

fn default_true() -> bool {
    true
}

fn is_true(setting: &bool) -> bool {
    *setting
}

/// The version of the scheduler. It gives the choices in a saved trace their meaning.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(crate = "splitbrain::serde", rename_all = "snake_case")]
enum Scheduler {
    /// The version of files that name none. It has no delays, preemptions or crash points.
    #[default]
    V1,
    V2,
}

/// The revision of [`Scheduler::V2`]. All revisions ask for the same choices.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(crate = "splitbrain::serde", rename_all = "snake_case")]
enum Revision {
    /// The revision of files that name none.
    #[default]
    R1,
    /// See [`Bounds::is_revised`].
    R2,
}

impl Revision {
    fn is_first(&self) -> bool {
        *self == Revision::R1
    }
}

/// A timer of an async service. Small numbers end the sleep at that place of the node. Numbers from
/// 32,768 continue its work: paused tasks, a `save`, or `spawn_blocking`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(crate = "splitbrain::serde")]
pub struct Ends(pub u16);

impl<S: Service> Async<S> {
    /// Wraps a service, with the default bounds. Most scenarios begin with [`Async::scenario`].
    ///
    /// # Panics
    /// When the environment variable `SPLITBRAIN_POLL_SECONDS` is set and is not a number.
    pub fn new(service: S) -> Async<S> {
        // Later, a bad setting would look like a panic of the service.
        watchdog::seconds();
        let merge_table = MergeTable::default();
        Async {
            service,
            orders: 0,
            delays: 2,
            preemptions: 0,
            preempt_ready_awaits: true,
            crash_points: true,
            scheduler: Scheduler::V2,
            revision: Revision::R2,
            alike: merge_table,
            caveats: Caveats::default(),
        }
    }

    /// Creates a scenario in which `nodes` nodes run the service, with unordered links, no inputs
    /// and no faults. Its first invariant, `tasks-go-on`, is that no node's tasks deadlock.
    ///
    /// # Panics
    /// When the cluster has no node, or more than 255.
    pub fn scenario(name: &str, service: S, nodes: usize) -> Scenario<Async<S>> {
        Scenario::new(name, Async::new(service), nodes).invariant(Invariant::node(
            "tasks-go-on",
            "The tasks of a node do not deadlock.",
            |_, _, node: &Node<Async<S>>| {
                if node.up && node.state.is_stuck() {
                    violated(node.state.describe_waits())
                } else {
                    Ok(())
                }
            },
        ))
    }

    /// Makes a search merge the histories after which a node behaves the same, which can greatly
    /// reduce the number of states.
    ///
    /// Every counterexample is still real. A pass is not a proof: it assumes that nodes which have
    /// behaved the same so far will keep doing so, and the verdict says that.
    pub fn merge(&mut self) {
        self.alike = MergeTable::enabled();
    }

    fn bounds(&self) -> Bounds {
        let Async { orders, delays, preemptions, .. } = *self;
        match self.scheduler {
            Scheduler::V1 => Bounds { orders, is_v1: true, ..Bounds::default() },
            Scheduler::V2 => {
                let has_full_budget = !self.preempt_ready_awaits;
                let is_revised = !self.revision.is_first();
                Bounds { orders, delays, preemptions, has_full_budget, is_v1: false, is_revised }
            }
        }
    }

    fn launch(&self, random_count: u64, memory: S::Memory, out: &mut Outbox<Self>) -> Process<S> {
        let start = Arc::new(Start {
            service: self.service.clone(),
            me: out.me(),
            nodes: out.cluster() as u8,
            bounds: self.bounds(),
            randoms: random_count,
            memory,
        });
        let mut process = Process::start(start.clone(), out.choices());
        process.class = self.alike.class_of(&process);
        self.apply(&mut process, &start.memory, out);
        process
    }

    fn handle(&self, process: &mut Process<S>, stimulus: Stimulus<S>, out: &mut Outbox<Self>) {
        if let Some(pending) = process.pending_save.take() {
            flush_outputs(&pending.outputs, out);
            out.cancel_timer(Ends(RESUME));
            for timer in process.next_timers(sim_time(out)) {
                out.set_timer(Ends(timer.id), timer.delay);
            }
            // The engines offer nothing else here, but a `RawNode` may be given anything.
            if stimulus == Stimulus::Timer(RESUME) {
                return;
            }
        }
        // Continuing might never end. The timer only says that the node is not quiescent.
        if process.summary.is_cut_off && stimulus == Stimulus::Timer(RESUME) {
            return out.set_timer(Ends(RESUME), span(MAX_PAUSE));
        }
        let disk = process.summary.disk.clone();
        let before = process.class.is_some().then(|| process.snapshot());
        let event = process.step(stimulus, out.choices());
        if let Some(before) = before {
            let (stimulus, _, effects) = &*event;
            process.class = self.alike.class_of(process);
            self.alike.record(
                &before,
                &(stimulus.clone(), out.choices().taken()),
                effects,
                process,
            );
        }
        self.apply(process, &disk, out);
    }

    fn record_caveats(&self, process: &Process<S>, is_search: bool) {
        let record = |caveat| self.caveats.insert(&self.service, caveat);
        if process.summary.is_seeded {
            record(Caveat::Seeded);
        }
        if process.has_met_real_lock {
            record(Caveat::RealLock);
            if is_search {
                record(Caveat::RealLockInSearch(self.bounds()));
            }
        }
    }

    fn has_caveat(&self, caveat: Caveat) -> bool {
        self.caveats.contains(&self.service, caveat)
    }

    /// Applies the effects of the last step, which started with `disk`: all, or up to a `save`.
    fn apply(&self, process: &mut Process<S>, disk: &S::Memory, out: &mut Outbox<Self>) {
        self.record_caveats(process, sim_time(out).is_none());

        for &(id, delay) in &process.timers {
            match delay {
                Some(delay) => out.set_timer(Ends(id), delay),
                None => out.cancel_timer(Ends(id)),
            }
        }
        let outputs = &process.last_effects().outputs;
        let stops = if self.crash_points { saves::stop_points(disk, outputs) } else { Vec::new() };
        let stop = if stops.is_empty() { 0 } else { out.choose(stops.len() as u32 + 1) as usize };
        let Some(&(index, disk)) = stop.checked_sub(1).map(|stop| &stops[stop]) else {
            return flush_outputs(outputs, out);
        };
        flush_outputs(&outputs[..index], out);
        let pending = Withheld { disk: disk.clone(), outputs: outputs[index..].to_vec() };
        process.pending_save = Some(Arc::new(pending));
        process.deviations.iter_mut().for_each(|all| all.push(Deviation::SlowSave));
        // A random crash must have a chance to hit the save, so the first saves of a node are slow.
        // None outlasts a timer.
        let steps = u32::try_from(process.events.len()).unwrap_or(u32::MAX).max(1);
        let mut save_delay =
            up_to((Duration::from_millis(500) / steps).max(Duration::from_millis(5)));
        for timer in process.next_timers(sim_time(out)) {
            out.cancel_timer(Ends(timer.id));
            save_delay.most = save_delay.most.min(timer.delay.most);
        }
        save_delay.least = save_delay.least.min(save_delay.most);
        out.set_timer(Ends(RESUME), save_delay);
    }
}

fn sim_time<S: Service>(out: &mut Outbox<Async<S>>) -> Option<Duration> {
    out.choices().moment().map(|at| Duration::from_micros(at.as_micros()))
}

fn flush_outputs<S: Service>(outputs: &[Output<S>], out: &mut Outbox<Async<S>>) {
    for output in outputs {
        match output {
            Output::Send(to, message) => out.send(*to, message.clone()),
            Output::Emit(event) => out.emit(event.clone()),
            Output::Save(_) => {}
        }
    }
}

/// Returns the bounds of a search, in words.
fn describe_bounds(
    Bounds { orders, delays, preemptions, .. }: Bounds,
    crash_points: bool,
    is_seeded: bool,
) -> String {
    let at_most = |n, noun| format!("at most {}", splitbrain::internal::pluralize(n, noun));
    let mut parts = vec!["one order of tasks and `select!` branches".to_string()];
    if orders > 0 {
        let deviations = at_most(orders, "departure");
        parts[0] += &format!(", with {deviations} in the first {CHOICES_PER_STEP} picks of a step");
        parts.push("each poll of a `select!` starts at the same branch".to_string());
        parts.push("a task that yields lets a newly runnable one go first".to_string());
    }
    let points = "at yields, empty sleeps, `spawn_blocking` and simultaneous timers";
    parts.push(match delays {
        0 => format!("no delays {points}"),
        n => format!(
            "{} per node {points}, among the first {DELAY_POINTS} after an event",
            at_most(n, "delay")
        ),
    });
    let points = "at an await that is ready or by an event while a task can run";
    parts.push(match preemptions {
        0 => format!("no preemption {points}"),
        n => format!(
            "{} per node {points}, in the first {CHOICES_PER_STEP} polls of a step",
            at_most(n, "preemption")
        ),
    });
    if preemptions == 0 {
        parts.push("no message while no task awaits one or has ever peeked for one".to_string());
    } else if !*PREEMPTS_REAL_LOCKS {
        parts.push(LATE_PREEMPTION.to_string());
    }
    parts.push(format!(
        "at most {MAX_SPIN_POLLS} polls between two events, after which a node is not quiescent"
    ));
    parts.extend((!crash_points).then(|| "no crash before a save that outputs follow".to_string()));
    parts.push("no timer fires late".to_string());
    parts.push("one sequence of random numbers".to_string());
    if is_seeded {
        let select = "one sequence of branches for the real `tokio::select!`";
        parts.push(format!("{select} on a node that uses `watch`, whatever `orders` is"));
    }
    parts.push("a node's clock advances only by its own sleeps".to_string());
    parts.join("; ")
}

impl<S: Service> Protocol for Async<S> {
    type State = Process<S>;
    type Message = S::Message;
    type Timer = Ends;
    type Input = S::Input;
    type Event = S::Event;

    fn start(&self, out: &mut Outbox<Self>) -> Process<S> {
        // No two nodes get the same random numbers.
        self.launch(u64::from(out.me().0) << 48, S::Memory::default(), out)
    }

    fn restart(&self, crashed: &Process<S>, out: &mut Outbox<Self>) -> Process<S> {
        let unsaved =
            if crashed.pending_save.is_some() { &[] } else { &crashed.summary.unsaved[..] };
        let lost = if unsaved.is_empty() { 0 } else { out.choose(unsaved.len() as u32 + 1) };
        let disk = lost.checked_sub(1).map_or(crashed.disk(), |lost| &unsaved[lost as usize]);
        let before = out.choices().taken();
        let memory = self.service.after_crash(disk, out);
        let has_chosen = out.choices().taken() != before;
        let mut process = self.launch(crashed.summary.randoms, memory, out);
        match &mut process.deviations {
            // Only their numbers can describe the choices of `after_crash`.
            deviations if has_chosen => *deviations = None,
            Some(deviations) if lost > 0 => deviations.insert(0, Deviation::LostSave),
            _ => {}
        }
        process
    }

    fn on_message(
        &self,
        process: &mut Process<S>,
        from: NodeId,
        message: S::Message,
        out: &mut Outbox<Self>,
    ) {
        self.handle(process, Stimulus::Message(from, message), out);
    }

    fn on_timeout(&self, process: &mut Process<S>, Ends(id): Ends, out: &mut Outbox<Self>) {
        self.handle(process, Stimulus::Timer(id), out);
    }

    fn on_input(&self, process: &mut Process<S>, input: S::Input, out: &mut Outbox<Self>) {
        self.handle(process, Stimulus::Input(input), out);
    }

    fn accepts(&self, _: NodeId, process: &Process<S>, _: &S::Input) -> bool {
        process.accepts_inputs()
    }

    /// A message stays in flight until a task awaits one or has peeked for one, or the node pauses.
    fn defers(&self, _: NodeId, process: &Process<S>, _: NodeId, _: &S::Message) -> bool {
        !process.accepts_messages()
    }

    fn is_work(&self, Ends(id): &Ends) -> bool {
        id & WORK != 0
    }

    fn runtime(&self) -> &dyn RuntimeHooks<Self> {
        self
    }

    fn random_inputs(&self) -> Option<RandomInputs<S::Input>> {
        self.service.random_inputs()
    }

    fn leaves_out(&self) -> Option<String> {
        let merged = self.alike.probe_count().map_or(String::new(), |n| {
            format!("; assuming that nodes with the same responses to {n} probes are equivalent")
        });
        Some(
            describe_bounds(self.bounds(), self.crash_points, self.has_caveat(Caveat::Seeded))
                + &merged,
        )
    }

    fn assumes(&self) -> Option<String> {
        let place = if !self.preempt_ready_awaits {
            "at an await that is ready".to_string()
        } else if self.has_caveat(Caveat::RealLock) {
            format!("before it takes one of tokio's own locks (to check that, {USE_WRAPPERS})")
        } else {
            return Some(ASSUMPTIONS.to_string());
        };
        Some(format!("{ASSUMPTIONS}; and that no task is preempted {place}"))
    }

    fn action_at(&self, process: &Process<S>, Ends(id): &Ends) -> Option<String> {
        process.describe(*id)
    }
}

impl<S: Service> RuntimeHooks<Self> for Async<S> {
    fn kind(&self) -> RuntimeKind {
        RuntimeKind::Service
    }

    fn profile(&self) -> RuntimeProfile {
        let mut profile = RuntimeProfile::default();
        profile.keeps_history = self.alike == MergeTable::default();
        profile.has_uneven_load = self.bounds().is_revised;
        profile
    }

    fn describe_choices(&self, process: &Process<S>) -> Option<String> {
        process.deviations.as_deref().map(deviations::describe)
    }

    fn scheduled_like(&self, saved: &Self) -> Option<Self> {
        if (self.bounds(), self.crash_points) == (saved.bounds(), saved.crash_points) {
            return Some(self.clone());
        }
        // What merging has learned holds only for the scheduler that it was learned with.
        let merge_table =
            self.alike.probe_count().map_or_else(MergeTable::default, |_| MergeTable::enabled());
        Some(Async {
            service: self.service.clone(),
            alike: merge_table,
            caveats: self.caveats.clone(),
            ..saved.clone()
        })
    }

    fn collects_burst(&self, process: &Process<S>) -> bool {
        process.summary.collects_burst
    }

    fn sleeps(&self, process: &Process<S>) -> Vec<(String, bool)> {
        process.with_tasks(|tasks| tasks.shared.inner().sleeps.places()).unwrap_or_default()
    }

    fn only_ticks(&self, process: &Process<S>, timeouts: u32) -> bool {
        process.only_ticks(timeouts)
    }

    fn widened(&self) -> Option<(Self, String)> {
        let (orders, preemptions) = (self.orders.max(1), self.preemptions.max(1));
        let mut wider = self.scheduled_like(&Async { orders, preemptions, ..self.clone() })?;
        wider.caveats.has_added_preemptions |= self.preemptions == 0;

        let except = match (self.preempt_ready_awaits, *PREEMPTS_REAL_LOCKS) {
            (false, _) => " (not at ready awaits)".to_string(),
            (true, false) if self.has_caveat(Caveat::RealLock) => format!(
                " ({LATE_PREEMPTION}; this service takes such a lock, so races before it are not \
                 checked: {USE_WRAPPERS})"
            ),
            (true, false) => format!(" ({LATE_PREEMPTION})"),
            (true, true) => String::new(),
        };
        Some((wider, format!("`orders = {orders}` and `preemptions = {preemptions}`{except}")))
    }

    fn missing_schedules(&self, is_search: bool) -> Option<String> {
        let is_requested = self.preempt_ready_awaits && (self.preemptions > 0 || !is_search);
        if !is_requested {
            return None;
        }
        if !UNPREEMPTED.is_empty() {
            return Some(format!(
                "with this version of tokio, no task can be preempted before `{}`: use another \
                 version, or set `preempt_ready_awaits = false`",
                UNPREEMPTED.join("`, `")
            ));
        }

        // A simulation and the added search name such a lock in their bounds instead.
        let is_required = is_search && !self.caveats.has_added_preemptions;
        (is_required && self.has_caveat(Caveat::RealLockInSearch(self.bounds()))).then(|| {
            format!(
                "since tokio 1.54, no task can be preempted before it takes one of tokio's own \
                 locks: {USE_WRAPPERS}, or set `preempt_ready_awaits = false` (a `OnceCell` \
                 counts as a lock, and so can a bounded `send` without debug information)"
            )
        })
    }

    fn learns(&self) -> Option<bool> {
        self.alike.refine()
    }
}
