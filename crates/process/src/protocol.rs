//! A program as a protocol.

mod options;
mod recorded_files;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use splitbrain::engine::{Choices, Data, Written};
use splitbrain::internal::{
    Activity, Flow, RuntimeFault, RuntimeHooks, RuntimeKind, RuntimeProfile,
};
use splitbrain::invariants::interrupt::abandon;
use splitbrain::{Disk, NodeId, Outbox, Protocol, Scenario, Span};

use crate::assumptions;
use crate::files::Image;
use crate::machine::{Action, Context, Crash, Decoders, Machine};
use crate::packet::Packet;
use crate::power_failure::Recovery;
use crate::program::{Output, Program, entry_point, from_json};
use crate::settings::Settings;
use crate::supervision::{Start, Supervision};
use crate::timer::Timer;
use crate::wire::{Effect, Stimulus};

/// The default limit of searches for a shorter counterexample, or for a saved violation.
const DEFAULT_STATE_LIMIT: usize = 20_000;
/// With this many rows, the message of a failed simulation has about 40 lines.
const TIMELINE_ROWS: usize = 26;
/// The same for the report on a supervised cluster, which also lists commands.
const SUPERVISED_TIMELINE_ROWS: usize = 21;

/// A [`Program`] as a protocol. Most scenarios start with [`Process::scenario`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(bound = "")]
pub struct Process<P: Program> {
    /// The program.
    pub program: P,
    pub(crate) settings: Settings,
}

impl<P: Program> Process<P> {
    /// Creates a scenario with one node for each host name, without inputs, faults or invariants.
    ///
    /// # Panics
    /// As [`Process::new`].
    pub fn scenario(name: &str, program: P, hosts: &[&'static str]) -> Scenario<Process<P>> {
        Scenario::new(name, Process::new(program, hosts), hosts.len()).names(hosts)
    }

    /// Creates the protocol for a cluster with these host names.
    ///
    /// # Panics
    /// If there are no names or more than 254, if a name is repeated or is not a host name, or if
    /// [`Program::files`] returns an invalid path.
    pub fn new(program: P, hosts: &[&str]) -> Process<P> {
        check_hosts(hosts);
        for host in hosts {
            Image::new(program.files(host)).unwrap_or_else(|error| panic!("{error}"));
        }
        let hosts = hosts.iter().map(ToString::to_string).collect();
        Process { program, settings: Settings::new(hosts) }
    }

    /// Runs `f` on the machine, and copies its effects to the outbox.
    fn handle(
        &self,
        machine: &mut Machine,
        out: &mut Outbox<Self>,
        f: impl FnOnce(&mut Machine, &mut Context<'_>),
    ) {
        let mut context = self.context(out);
        f(machine, &mut context);
        let actions = context.actions;
        Self::finish_step(machine, actions, out);
    }

    fn context<'a>(&'a self, out: &'a mut Outbox<Self>) -> Context<'a> {
        Context {
            settings: &self.settings,
            entry: entry_point::<P>,
            decoders: Decoders {
                payload: P::describe,
                event: |json| format!("{:?}", from_json::<P::Event>(json)),
                is_routine: |effect| match effect {
                    Effect::Event(json) => P::is_routine(&Output::Event(from_json(json))),
                    Effect::Log(line) => P::is_routine(&Output::Log(line.clone())),
                    _ => false,
                },
                cpu_limit: P::CPU_LIMIT,
            },
            me: out.me(),
            is_server: self.program.is_server(out.me()),
            must_keep_running: self.program.must_keep_running(out.me()),
            choices: out.choices(),
            actions: Vec::new(),
            is_setup: false,
        }
    }

    fn finish_step(machine: &mut Machine, mut actions: Vec<Action>, out: &mut Outbox<Self>) {
        out.choices().record(|| Activity::Time(machine.clock()));
        out.choices().record(|| Activity::Running(machine.is_running()));
        machine.flush(&mut actions);
        for action in actions {
            match action {
                Action::Send(to, body) => out.send(to, Packet::new(body)),
                Action::Emit(json) => {
                    let event = from_json(&json);
                    if let Some(pacing) = out.choices().pacing() {
                        pacing.step.has_succeeded |= P::is_success(&event);
                        pacing.step.has_updated |= P::is_update(&event);
                    }
                    out.emit(Output::Event(event));
                }
                Action::Log(line) => out.emit(Output::Log(line)),
                Action::Set(timer, delay) => out.set_timer(timer, delay),
                Action::Cancel(timer) => out.cancel_timer(timer),
            }
        }
    }

    fn image(&self, host: &str) -> Image {
        Image::new(self.program.files(host)).unwrap_or_else(|error| abandon(error))
    }

    fn start_after_setup(&self, out: &mut Outbox<Self>) -> Machine {
        let program = to_exact_json(&self.program);
        let launches = self.verified_launches().unwrap_or_else(|error| abandon(error));
        let images = || self.settings.hosts.iter().map(|host| self.image(host)).collect();
        let mut context = self.context(out);
        let mut machine = Machine::after_setup(program, launches, &images, &mut context);
        let actions = context.actions;
        Self::finish_step(&mut machine, actions, out);
        machine
    }

    fn boot(&self, machine: &mut Machine, out: &mut Outbox<Self>) {
        let program = to_exact_json(&self.program);
        let launches = self.verified_launches().unwrap_or_else(|error| abandon(error));
        self.handle(machine, out, |machine, context| machine.boot(program, launches, context));
    }
}

/// Encodes a value for a node. If the node would get another value, it would check something other
/// than the scenario says, so the check is abandoned.
fn to_exact_json<T: Data + Serialize + DeserializeOwned>(value: &T) -> Vec<u8> {
    let round_trip =
        serde_json::to_vec(value).and_then(|it| Ok((serde_json::from_slice::<T>(&it)?, it)));
    match round_trip {
        Ok((decoded, json)) if decoded == *value => json,
        Ok((decoded, _)) => {
            abandon(format!("{value:?} would reach a node through JSON as {decoded:?}"))
        }
        Err(error) => abandon(format!("{value:?} cannot reach a node through JSON: {error}")),
    }
}

fn text_if(condition: bool, text: &str) -> String {
    if condition { text.to_string() } else { String::new() }
}

fn check_hosts(hosts: &[&str]) {
    assert!((1..=254).contains(&hosts.len()), "a cluster has 1 to 254 hosts, not {}", hosts.len());
    for (index, host) in hosts.iter().enumerate() {
        let is_letter = |it: char| it.is_ascii_lowercase();
        let is_valid = host.starts_with(is_letter)
            && host.chars().all(|it| is_letter(it) || it.is_ascii_digit() || "-_.".contains(it));
        assert!(
            is_valid && *host != "localhost",
            "`{host}` cannot be a host name: start with a letter, use only a-z, 0-9, `-`, `_` and \
             `.`, and avoid `localhost`"
        );
        assert!(!hosts[..index].contains(host), "two hosts are called `{host}`");
    }
}

impl<P: Program> Recovery for Outbox<Process<P>> {
    fn survivors(&mut self, changes: usize) -> (usize, bool) {
        let mut disk = Disk::new();
        (0..changes).for_each(|_| self.persist(&mut disk, ()));
        let disk = self.recover(&disk);
        let kept = disk.readable().count();
        let is_torn = disk.records().last() == Some(&Written::Torn);
        (kept, is_torn)
    }

    fn choices(&mut self) -> &mut Choices {
        Outbox::choices(self)
    }
}

impl<P: Program> Protocol for Process<P> {
    type State = Machine;
    type Message = Packet<P>;
    type Timer = Timer;
    type Input = P::Input;
    type Event = Output<P::Event>;

    fn start(&self, out: &mut Outbox<Self>) -> Machine {
        let (hosts, nodes) = (&self.settings.hosts, out.cluster());
        if hosts.len() != nodes {
            abandon(format!("the cluster has {nodes} nodes, but {} host names", hosts.len()));
        }
        if self.settings.supervision.as_ref().is_some_and(Supervision::needs_setup) {
            return self.start_after_setup(out);
        }
        let image = self.image(&hosts[out.me().index()]);
        let mut machine = Machine::new(image, &self.settings, out.choices());
        let service = self.settings.service(out.me());
        machine.is_stopped = service.is_some_and(|service| service.start == Start::OnRequest);
        self.boot(&mut machine, out);
        machine
    }

    fn restart(&self, crashed: &Machine, out: &mut Outbox<Self>) -> Machine {
        let mut machine = crashed.clone();
        if !machine.is_down() {
            // A protocol that embeds this one has not passed the crash on.
            self.on_crash(&mut machine, out);
        }
        machine.read_time(out.choices());
        let lost_power_later = || {
            let has_failed = out.lost_power();
            out.choices().describe(|| text_if(has_failed, "a power failure after the kill"));
            has_failed
        };
        if machine.restart(lost_power_later) {
            machine.lose_power(out, &self.settings);
            self.boot(&mut machine, out);
        } else {
            self.handle(&mut machine, out, |it, context| {
                it.schedule_boot(context.boot_delay(), context)
            });
        }
        machine
    }

    fn on_message(
        &self,
        machine: &mut Machine,
        from: NodeId,
        packet: Packet<P>,
        out: &mut Outbox<Self>,
    ) {
        machine.read_time(out.choices());
        machine.note_payload(packet.payload());
        self.handle(machine, out, |machine, context| machine.receive(from, packet.body, context));
    }

    fn on_timeout(&self, machine: &mut Machine, timer: Timer, out: &mut Outbox<Self>) {
        if timer != Timer::Wake {
            machine.read_time(out.choices());
        }
        match timer {
            Timer::Wake => self.handle(machine, out, Machine::wake),
            Timer::Fsync => self.handle(machine, out, Machine::finish_sync),
            Timer::Boot if machine.is_stalled() => self.handle(machine, out, Machine::resume),
            Timer::Boot => self.boot(machine, out),
            Timer::Tcp => self.handle(machine, out, Machine::tick),
        }
    }

    fn on_input(&self, machine: &mut Machine, input: P::Input, out: &mut Outbox<Self>) {
        machine.read_time(out.choices());
        if let Some(control) = P::control(&input) {
            return self.handle(machine, out, |it, context| it.control(control.clone(), context));
        }
        let input = Stimulus::Input(to_exact_json(&input));
        self.handle(machine, out, |it, context| it.deliver(input, context));
    }

    fn accepts(&self, _: NodeId, machine: &Machine, input: &P::Input) -> bool {
        machine.accepts_inputs() || P::control(input).is_some()
    }

    fn defers(&self, _: NodeId, machine: &Machine, _: NodeId, packet: &Packet<P>) -> bool {
        machine.defers(&packet.body)
    }

    fn is_work(&self, timer: &Timer) -> bool {
        *timer != Timer::Wake
    }

    fn action(&self, timer: &Timer) -> Option<String> {
        let action = match timer {
            Timer::Wake => "a timer fires",
            Timer::Fsync => "fsync completes",
            Timer::Boot => "the process starts",
            Timer::Tcp => "TCP acknowledges and retransmits",
        };
        Some(action.to_string())
    }

    fn action_at(&self, machine: &Machine, timer: &Timer) -> Option<String> {
        match timer {
            Timer::Boot if machine.is_stalled() => Some("the process continues".to_string()),
            Timer::Fsync => machine.describe_only_sync().or_else(|| self.action(timer)),
            _ => self.action(timer),
        }
    }

    fn runtime(&self) -> &dyn RuntimeHooks<Self> {
        self
    }

    fn leaves_out(&self) -> Option<String> {
        Some(assumptions::search_bounds(&self.settings))
    }

    fn assumes(&self) -> Option<String> {
        Some(assumptions::shared(&self.settings, self.has_executables()))
    }
}

impl<P: Program> RuntimeHooks<Self> for Process<P> {
    fn kind(&self) -> RuntimeKind {
        RuntimeKind::Programs
    }

    fn profile(&self) -> RuntimeProfile {
        let is_supervised = self.settings.supervision.is_some();
        let nodes = (0..self.settings.hosts.len()).map(NodeId::at);
        let servers = nodes.filter(|node| self.program.is_server(*node));

        let mut profile = RuntimeProfile::default();
        profile.search_states = Some(DEFAULT_STATE_LIMIT);
        profile.rows = Some(if is_supervised { SUPERVISED_TIMELINE_ROWS } else { TIMELINE_ROWS });
        profile.servers = self.settings.model.is_paced_by_effects().then(|| servers.collect());
        profile.longest_fault = self.settings.longest_fault;
        profile.alternates_failovers = self.settings.model.alternates_failovers();
        profile.fingerprint_salt = self.settings.model.fingerprint_salt();
        profile.final_node = self.settings.supervision.as_ref().and_then(|it| it.tester());
        P::tune(&mut profile);
        profile
    }

    fn handles_crashes(&self) -> bool {
        true
    }

    fn on_crash(&self, machine: &mut Machine, out: &mut Outbox<Self>) {
        let (crash, text) = if out.lost_power() {
            (Crash::PowerFailure, "a power failure")
        } else {
            (Crash::Kill, "a kill")
        };
        out.choices().describe(|| text.to_string());
        self.handle(machine, out, |machine, context| machine.crash(crash, context));
    }

    fn requested_faults(&self) -> Vec<RuntimeFault> {
        let sigterm = self.settings.sigterm_nodes.first().map(|_| RuntimeFault::Sigterm);
        let disk_error = (self.settings.disk_errors > 0).then_some(RuntimeFault::DiskError);
        sigterm.into_iter().chain(disk_error).collect()
    }

    fn has_injected(&self, machine: &Machine, fault: RuntimeFault) -> bool {
        match fault {
            RuntimeFault::Sigterm => machine.was_terminated(),
            RuntimeFault::DiskError => machine.disk_errors() > 0,
        }
    }

    fn scheduled_like(&self, saved: &Self) -> Option<Self> {
        let settings = self.settings.with_choices_like(&saved.settings);
        Some(Process { program: self.program.clone(), settings })
    }

    fn for_saving(&self) -> Option<Self> {
        self.has_executables().then(|| self.clone().record_files().clone())
    }

    fn max_latency(&self) -> Option<Span> {
        self.settings.network_latency
    }

    fn flow(&self, packet: &Packet<P>) -> Option<Flow> {
        Some(packet.flow())
    }

    fn incidental_choices(&self, machine: &Machine) -> usize {
        machine.stall_choices()
    }

    fn adapt_timeout(
        &self,
        machine: &Machine,
        timer: &Timer,
        choices: &mut Vec<u32>,
        is_late: bool,
    ) -> bool {
        *timer != Timer::Wake || machine.adapt_wake(choices, is_late)
    }
}
