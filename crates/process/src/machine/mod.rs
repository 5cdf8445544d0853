//! The state of a node: its process, disk and TCP connections. Nothing here is generic, so it is
//! compiled with this crate's optimisation level and not with the test's.

mod activities;
mod control;
mod effects;
mod faults;
pub(crate) mod logs;
mod pacing;
mod setup;
mod shrinking;
mod shutdown;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use splitbrain::engine::Choices;
use splitbrain::internal::Activity;
use splitbrain::settings::Delay;
use splitbrain::{NodeId, Span, data};

pub(crate) use self::activities::Decoders;
pub(crate) use self::faults::FALLIBLE_WRITES;
use crate::clock::Clock;
use crate::disk::Files;
use crate::executable::launch::Launch;
use crate::executable::{Failure, registry};
use crate::files::{Image, ROOT};
use crate::history::{self, History};
use crate::packet::{Body, Connection, Segment};
use crate::power_failure::{PowerFailure, Recovery};
use crate::refusal::Refused;
use crate::settings::Settings;
use crate::supervision::{Health, Task};
use crate::timer::Timer;
use crate::transport::Transport;
use crate::wire::{Boot, Effect, Entry, ExitReason, GuestExit, Reply, Request, Stimulus};
use crate::{describe, exit};

/// The period of acknowledgements, and the unit of retransmission timeouts.
const TCP_TICK: Span = Span::millis(100);
/// The shortest time that an `fsync` takes, unless the longest is less.
const MIN_SYNC_DELAY: Span = Span::micros(100);
/// The number of seeds that a process can have.
const SEEDS: u32 = 1 << 16;

/// The state of a node, as invariants and goals see it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Machine {
    /// `None` while no process runs.
    history: Option<History>,
    files: Arc<Files>,
    transport: Transport,
    /// The connections that are reset if the process ends.
    resets: Vec<Connection>,
    /// The refusals after which a process of this node has gone on to read from a peer.
    survived: Arc<BTreeSet<Refused>>,
    /// Differs for each process of this node.
    incarnation: u64,
    /// Whether steps have times, as in a simulation and its replays.
    is_timed: bool,
    now: u64,
    deadline: Option<u64>,
    /// The number of late deliveries to this process.
    late_deliveries: u8,
    /// Whether [`Timer::Tcp`] is set.
    is_ticking: bool,
    /// Why the node is down, if it is.
    crash: Option<Crash>,
    stall: Option<Arc<effects::Stall>>,
    /// The number of times that this process has stalled in a simulation.
    stalls: u32,
    /// Whether a simulated server has changed a file since it last sent data.
    has_written: bool,
    /// The local time from which the monotonic clock counts.
    powered_on: u64,
    restarts: u32,
    clock: Clock,
    /// The number of disk errors so far.
    disk_errors: u8,
    /// Whether the latest process has had a disk error, and is restarted if it exits.
    may_stop: bool,
    /// How an executable of this node last failed.
    failure: Option<Failure>,
    /// Whether the first executable of this node has yet to get data from another.
    awaits_data: bool,
    /// A simulation takes one in this many opportunities for a disk error or a clock jump.
    fault_odds: u32,
    signal: Option<shutdown::Signal>,
    /// Whether the node has ever got `SIGTERM`.
    was_terminated: bool,
    /// The seed that the process gets with its next request, after a shared start.
    next_seed: Option<u32>,
    task: Task,
    /// Whether the latest process has failed.
    has_failed: bool,
    has_quit: bool,
    backoff: shutdown::Backoff,
    /// Whether no process may start.
    pub(crate) is_stopped: bool,
    /// Whether the machine injects no faults of its own.
    have_faults_ended: bool,
    health: Health,
    flushes_events: Option<bool>,
}

#[data(Copy)]
pub(crate) enum Crash {
    Kill,
    PowerFailure,
}

/// An effect of a step, for the outbox.
#[derive(Clone)]
pub(crate) enum Action {
    Send(NodeId, Body),
    Emit(Vec<u8>),
    Log(String),
    Set(Timer, Delay),
    Cancel(Timer),
}

/// What one handler call works with.
pub(crate) struct Context<'a> {
    pub settings: &'a Settings,
    pub entry: Entry,
    pub decoders: Decoders,
    pub me: NodeId,
    pub choices: &'a mut Choices,
    pub actions: Vec<Action>,
    /// Whether the step belongs to the setup before a run.
    pub is_setup: bool,
    pub is_server: bool,
    pub must_keep_running: bool,
}

impl Context<'_> {
    fn caller(&self) -> history::Caller {
        history::Caller {
            me: self.me,
            entry: self.entry,
            is_simulated: self.choices.moment().is_some() || self.is_setup,
            forks_starts: self.settings.snapshots > 0,
        }
    }
}

impl Machine {
    /// Returns the contents of the file at the absolute `path`, including unsynced writes.
    /// Symbolic links are not followed.
    pub fn file(&self, path: &str) -> Option<&[u8]> {
        let image = &self.files.current;
        let mut names = path.split('/').filter(|name| !name.is_empty());
        let inode = names.try_fold(ROOT, |directory, name| image.child(directory, name))?;
        Some(image.contents(inode)?.as_slice())
    }

    /// Returns all files by absolute path, including unsynced writes.
    pub fn files(&self) -> BTreeMap<String, &[u8]> {
        let image = &self.files.current;
        let all = image.walk().into_iter();
        all.filter_map(|(path, inode)| Some((path, image.contents(inode)?.as_slice()))).collect()
    }

    /// Returns whether the process has started, and has neither exited nor crashed.
    pub fn is_running(&self) -> bool {
        self.history.is_some()
    }

    /// Returns how often the node has restarted since its disk was new.
    pub fn restarts(&self) -> u32 {
        self.restarts
    }

    /// Returns whether the node has got [`SIGTERM`](crate::Process::sigterm).
    pub fn was_terminated(&self) -> bool {
        self.was_terminated
    }

    /// Returns the number of [disk errors](crate::Process::disk_errors) that the node has had.
    pub fn disk_errors(&self) -> u8 {
        self.disk_errors
    }

    /// Returns whether the latest process has had a disk error after which it
    /// [is restarted](crate::Process::restart_after_disk_errors).
    pub fn may_stop(&self) -> bool {
        self.may_stop
    }

    /// Returns how an executable of this node last failed, if one has.
    pub fn failure(&self) -> Option<Failure> {
        self.failure
    }

    /// Returns whether the node runs an executable that has had no fault and no data from another.
    pub fn is_starting(&self) -> bool {
        self.awaits_data && self.disk_errors == 0 && !self.was_terminated
    }

    pub(crate) fn note_payload(&mut self, payload: &[u8]) {
        self.awaits_data &= payload.is_empty();
    }

    /// Returns the node's clock: the time since the start of the run, without clock faults.
    pub fn clock(&self) -> Span {
        Span::micros(self.now)
    }

    /// Creates a machine with a new disk and no process.
    pub(crate) fn new(image: Image, settings: &Settings, choices: &mut Choices) -> Machine {
        let is_timed = choices.is_simulated();
        let mut machine = Machine {
            history: None,
            files: Arc::new(Files::new(image)),
            transport: Transport::new(is_timed, settings.model, settings.buffer),
            resets: Vec::new(),
            survived: Arc::default(),
            incarnation: 0,
            is_timed,
            now: 0,
            deadline: None,
            late_deliveries: 0,
            is_ticking: false,
            crash: None,
            stall: None,
            stalls: 0,
            has_written: false,
            powered_on: 0,
            restarts: 0,
            clock: Clock::new(settings, choices),
            disk_errors: 0,
            may_stop: false,
            failure: None,
            awaits_data: false,
            fault_odds: 1,
            signal: None,
            was_terminated: false,
            next_seed: None,
            task: Task::Main,
            has_failed: false,
            has_quit: false,
            is_stopped: false,
            backoff: shutdown::Backoff::default(),
            have_faults_ended: false,
            health: Health::Unchecked,
            flushes_events: None,
        };
        machine.read_time(choices);
        // A wiped disk cannot count incarnations.
        machine.incarnation = machine.now;
        machine.powered_on = machine.clock.to_local(machine.now);
        machine
    }

    /// Records the time of the step. It is absolute, so that the shrinker can remove a step without
    /// moving the later ones.
    pub(crate) fn read_time(&mut self, choices: &mut Choices) {
        if self.is_timed {
            self.now = self.now.max(choices.time(Span::ZERO).as_micros());
            // Traces show it as a change of the clock.
            choices.describe(String::new);
        }
    }

    /// Starts the process.
    pub(crate) fn boot(
        &mut self,
        program: Vec<u8>,
        launches: Vec<Launch>,
        context: &mut Context<'_>,
    ) {
        if self.is_stopped {
            return;
        }
        let Settings { hosts, buffer, cpu_seconds, model, .. } = context.settings;
        let seed = if self.is_timed { context.choices.sample(SEEDS) } else { 0 };
        let shared_seed = seed
            .checked_rem(context.settings.snapshots.into())
            .filter(|_| self.now == 0 && !context.is_setup)
            .map(|seed| seed + context.first_start_seed(context.is_server));
        self.awaits_data = self.incarnation == 0 && !launches.is_empty();
        let boot = Boot {
            program,
            launches,
            me: context.me,
            names: hosts.clone(),
            incarnation: self.incarnation,
            seed: shared_seed.unwrap_or(seed),
            files: self.files.current.clone(),
            buffer: *buffer,
            cpu_seconds: *cpu_seconds,
            model: *model,
            powered_on: if model.resets_uptime() { self.powered_on } else { 0 },
            restarts: self.restarts,
            has_tcp_timeouts: self.is_timed && model.has_tcp_timeouts(),
            task: self.task,
            is_shared: shared_seed.is_some(),
            checks_health: self.health != Health::Unchecked,
            probe_timeout: context.settings.probe_timeout(context.me).as_micros(),
        };
        if self.is_timed && model.has_restart_backoff() {
            self.backoff.started = Some(self.now);
            self.backoff.is_idle = model.slows_idle_restarts() && context.must_keep_running;
        }
        (self.may_stop, self.has_failed) = (false, false);
        self.sample_fault_rate(context);
        self.sample_sigterm(context);
        self.run(Stimulus::Boot(Box::new(boot)), 0, context);
        self.next_seed = shared_seed.map(|_| seed);
    }

    /// Ends the process. A kill closes its connections, and a power failure is silent.
    pub(crate) fn crash(&mut self, crash: Crash, context: &mut Context<'_>) {
        self.cut_step(crash, context);
        self.write_back(context);
        match crash {
            Crash::Kill => self.end_process(),
            Crash::PowerFailure => (self.history, self.resets) = (None, Vec::new()),
        }
        (self.deadline, self.late_deliveries, self.crash) = (None, 0, Some(crash));
        self.incarnation += 1;
        self.signal = None;
    }

    pub(crate) fn is_stalled(&self) -> bool {
        self.stall.is_some()
    }

    pub(crate) fn accepts_inputs(&self) -> bool {
        self.is_running() && self.stall.as_ref().is_none_or(|stall| self.is_timed && !stall.exits)
    }

    pub(crate) fn is_down(&self) -> bool {
        self.crash.is_some()
    }

    /// Brings the node up again, without a process. Returns whether it has been without power. In a
    /// simulation, power can also fail after a kill, which `lost_power` reports.
    pub(crate) fn restart(&mut self, lost_power: impl FnOnce() -> bool) -> bool {
        self.is_ticking = false;
        self.restarts += 1;
        self.backoff = shutdown::Backoff::default();
        self.crash.take() == Some(Crash::PowerFailure) || self.is_timed && lost_power()
    }

    /// Applies a power failure: connections vanish, and unsynced writes may be lost.
    pub(crate) fn lose_power(&mut self, recovery: &mut dyn Recovery, settings: &Settings) {
        self.transport.lose_power();
        self.powered_on = self.clock.to_local(self.now);
        let mut failure = PowerFailure::new(recovery, settings, self.is_timed);
        Arc::make_mut(&mut self.files).lose_power(&mut failure);
    }

    /// Starts the process after a delay. Until then, the node refuses connections.
    pub(crate) fn schedule_boot(&mut self, max_delay: Span, context: &mut Context<'_>) {
        context.actions.push(Action::Set(Timer::Boot, (Span::micros(1)..max_delay).into()));
    }

    fn end_process(&mut self) {
        self.history = None;
        if self.health == Health::Healthy {
            self.health = Health::Pending(None);
        }
        self.transport.close_all(&std::mem::take(&mut self.resets));
        Arc::make_mut(&mut self.files).cancel_syncs();
    }

    /// Returns whether a packet has to wait for an earlier one. A simulation buffers it instead,
    /// because the earlier one may be lost. In a search, a packet also waits for the end of a
    /// stall.
    pub(crate) fn defers(&self, body: &Body) -> bool {
        !self.is_timed && (self.is_stalled() || self.transport.is_early(body))
    }

    pub(crate) fn receive(&mut self, from: NodeId, body: Body, context: &mut Context<'_>) {
        self.resume(context);
        let (connection, server, tcp) = match body {
            Body::Udp(datagram) if !self.is_running() => {
                let refusal = datagram.refusal().map(Body::Unreachable);
                return context.actions.extend(refusal.map(|body| Action::Send(from, body)));
            }
            Body::Unreachable(error) => {
                return self.deliver(Stimulus::Unreachable(from, error), context);
            }
            Body::Udp(datagram) => {
                return self.deliver(Stimulus::Datagram(from, datagram), context);
            }
            Body::Tcp { connection, server, tcp } => (connection, server, tcp),
        };
        let origin = (from, connection, server);
        let segments =
            self.transport.receive(self.incarnation, origin, tcp, context.settings.model);
        self.record_segments(origin, &segments, context);
        if self.is_running() && !segments.is_empty() {
            return self.deliver(Stimulus::Segments(from, connection, segments), context);
        }
        for segment in segments {
            if let Segment::Connect { .. }
            | Segment::Accept
            | Segment::Data { .. }
            | Segment::Probe = segment
            {
                self.transport.send(from, connection, Segment::Abort);
            }
        }
    }

    /// Passes a stimulus to the process, if there is one. Without times, it may also come just
    /// before any wake-up that the next timeout would skip to.
    pub(crate) fn deliver(&mut self, stimulus: Stimulus, context: &mut Context<'_>) {
        self.resume(context);
        if !self.is_running() {
            return;
        }
        let mut late = 0;
        if !self.is_timed
            && self.deadline.is_some()
            && self.signal.is_none()
            && self.late_deliveries < context.settings.late_deliveries
        {
            let timeout = self.probe(&self.request(Stimulus::Timer, 0, context.settings), context);
            late = context.choices.choose(u32::from(timeout.wakeups) + 1) as u8;
            self.late_deliveries += u8::from(late > 0);
            context.choices.describe_schedule(|| match late {
                0 => String::new(),
                _ => "to delay it until just before a timer".to_string(),
            });
        }
        self.run(stimulus, late, context);
    }

    /// Reads the time of the step, and fires the timer of the process.
    ///
    /// A trace also records whether the timer was on time. If it was, and the shrinker has removed
    /// the wake-ups before it, this step includes those that have no effect. So a counterexample
    /// needs one step for a timeout that a program counts in ticks.
    pub(crate) fn wake(&mut self, context: &mut Context<'_>) {
        self.resume(context);
        let deadline = self.deadline.take().unwrap_or(0);
        let due = self.now.max(deadline);
        self.read_time(context.choices);
        let is_on_time =
            self.is_timed && context.choices.time(Span::micros(due)).as_micros() == due;
        if let Some(signal) = self.signal.filter(|signal| signal.time() <= deadline) {
            return self.send_signal(signal, context);
        }
        // Wake-ups are not skipped past a signal.
        let limit = self.signal.map(shutdown::Signal::time);
        let until = if is_on_time && self.now > due {
            Some(std::mem::replace(&mut self.now, due).min(limit.unwrap_or(u64::MAX)))
        } else {
            limit.filter(|_| self.now < due)
        };
        let stimulus =
            until.map_or(Stimulus::Timer, |at| Stimulus::TimersUntil(self.clock.to_local(at)));
        self.run(stimulus, 0, context);
    }

    /// Completes any one of the pending `fsync` calls.
    pub(crate) fn finish_sync(&mut self, context: &mut Context<'_>) {
        self.resume(context);
        if !self.is_running() {
            return;
        }
        let mut index = 0;
        if let pending @ 2.. = self.files.pending_syncs() {
            index = context.choices.choose(pending as u32) as usize;
            context
                .choices
                .describe_schedule(|| format!("the fsync of {}", self.files.name_of_sync(index)));
        }
        let fails = self.choose_sync_error(index, context);
        if !fails {
            context.choices.record(|| Activity::Detail(self.describe_sync(index)));
        }
        Arc::make_mut(&mut self.files).finish_sync(index, fails, context.settings.sector_size);
        if self.files.is_syncing() {
            context.actions.push(Action::Set(Timer::Fsync, disk_delay(context.settings)));
        }
        let stimulus = if fails { Stimulus::SyncFailed(index) } else { Stimulus::Synced(index) };
        self.deliver(stimulus, context);
    }

    pub(crate) fn tick(&mut self, context: &mut Context<'_>) {
        self.is_ticking = false;
        if context.settings.model.abandons_connects() {
            self.transport.abandon_connects();
        }
        self.transport.tick();
        let expired = self.transport.take_expired(TCP_TICK);
        if !expired.is_empty() {
            self.deliver(Stimulus::Unacknowledged(expired), context);
        }
    }

    /// Ends a step: sends its TCP packets.
    pub(crate) fn flush(&mut self, actions: &mut Vec<Action>) {
        actions.extend(self.transport.outgoing.drain(..).map(|(to, body)| Action::Send(to, body)));
        if !self.is_ticking && self.transport.is_busy() {
            self.is_ticking = true;
            actions.push(Action::Set(Timer::Tcp, TCP_TICK.into()));
        }
    }

    fn request(&self, stimulus: Stimulus, late: u8, settings: &Settings) -> Request {
        let at = self.clock.to_local(self.now);
        Request {
            at,
            late,
            stimulus,
            clock_offset: self.clock.offset + settings.start_offset(),
            write_error: None,
            seed: self.next_seed,
            stall: None,
        }
    }

    /// Returns what the process would reply.
    fn probe(&self, request: &Request, context: &Context<'_>) -> Reply {
        history::probe(self.history.as_ref(), request, context.caller()).1
    }

    fn run(&mut self, stimulus: Stimulus, late: u8, context: &mut Context<'_>) {
        self.record_stimulus(&stimulus, context);
        // A late delivery relies on the wake-ups that the process has without a jump.
        if late == 0 {
            self.choose_clock_jump(context);
        }
        let request = Request {
            stall: self.take_planned_stall(context),
            ..self.request(stimulus, late, context.settings)
        };
        let (history, reply) = self.send_with_write_error(request, context);
        self.history = Some(history);
        self.next_seed = None;
        self.now = self.now.max(self.clock.to_global(reply.now));
        self.backoff.is_idle &= !reply.effects.iter().any(Effect::sends_data);
        context.summarize(&reply);
        self.record_failure(&reply, context);
        self.collect_lines(&reply, context);
        self.supervise(&reply, context);
        if let Some(ExitReason::Guest(GuestExit::Failed { failure, .. })) = reply.end {
            (self.failure, self.has_failed) = (Some(failure), true);
            self.has_quit = control::is_quit(failure, context.settings.model);
        }
        self.resets = reply.resets;
        self.transport.connecting = reply.connecting;
        self.transport.user_timeouts = reply.user_timeouts;
        reply.timed_out.into_iter().for_each(|connection| self.transport.give_up(connection));
        if !reply.survived.is_empty() {
            Arc::make_mut(&mut self.survived).extend(reply.survived);
        }
        if let Some((commands, paths)) = reply.reads {
            commands.into_iter().for_each(|command| registry::note_reads(command, paths.clone()));
        }
        let is_probe = matches!(self.task, Task::Healthcheck(_));
        if let Some(end) =
            reply.end.as_ref().filter(|end| !(is_probe && exit::is_plain_failure(end)))
        {
            let cpu_limit = context.decoders.cpu_limit;
            exit::check(end, &reply.effects, &self.survived, &self.label(context), cpu_limit);
        }
        self.apply_or_stall(reply.effects, reply.end.is_some(), context);
        pacing::describe_stall(reply.stalled, context);
        let deadline = reply.deadline.map(|at| self.clock.to_global(at));
        self.set_wake(deadline, reply.end.is_none(), context);
        self.choose_sigterm(context);
    }

    /// Sets the timer for the process's deadline or, if it `is_alive`, for an earlier signal.
    fn set_wake(&mut self, deadline: Option<u64>, is_alive: bool, context: &mut Context<'_>) {
        let signal = self.signal.filter(|_| is_alive).map(|signal| signal.time().max(self.now + 1));
        let deadline = deadline.into_iter().chain(signal).min();
        if std::mem::replace(&mut self.deadline, deadline) != deadline {
            context.actions.push(match deadline {
                Some(at) => Action::Set(Timer::Wake, Span::micros(at - self.now).into()),
                None => Action::Cancel(Timer::Wake),
            });
        }
    }
}

fn disk_delay(settings: &Settings) -> Delay {
    (MIN_SYNC_DELAY.min(settings.disk_latency)..settings.disk_latency).into()
}

impl fmt::Debug for Machine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let image = &self.files.current;
        let paths = image.walk();
        let files = fmt_map(
            paths
                .iter()
                .filter_map(|(path, inode)| Some((path, describe::file(image.contents(*inode)?)))),
        );
        let unsynced = fmt_map(paths.iter().filter_map(|(path, inode)| {
            let changes = Vec::from_iter(self.files.unsynced(*inode).map(describe::change));
            (!changes.is_empty()).then(|| (path, format!("[{}]", changes.join(", "))))
        }));
        let mut faults = Vec::from_iter(self.clock.faults());
        faults.extend((0..self.disk_errors).map(|_| "disk error".to_string()));
        faults.extend(self.is_stalled().then(|| "stall".to_string()));
        f.debug_struct("Machine")
            .field("running", &self.is_running())
            .field("clock", &format_args!("{}", self.clock()))
            .field("faults", &format_args!("[{}]", faults.join(", ")))
            .field("files", &format_args!("{files}"))
            .field("unsynced", &format_args!("{unsynced}"))
            .finish()
    }
}

fn fmt_map<'a>(entries: impl Iterator<Item = (&'a String, String)>) -> String {
    let entries: Vec<String> = entries.map(|(key, value)| format!("{key:?}: {value}")).collect();
    format!("{{{}}}", entries.join(", "))
}
