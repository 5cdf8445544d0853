//! Applies [`Control`] inputs and restart policies, and records what a supervisor observes.

use std::sync::Arc;

use splitbrain::internal::Activity;
use splitbrain::invariants::interrupt::abandon;

use super::shutdown::Signal;
use super::{Action, Context, Machine};
use crate::disk::Files;
use crate::executable::{Failure, LogTail};
use crate::exit::CANNOT_START;
use crate::packet::Packet;
use crate::supervision::{Control, FailedProbe, Health, Restart, Task};
use crate::timer::Timer;
use crate::versions::Model;
use crate::wire::{Probe, Reply, Stimulus};

/// The signals that ask a process to end: `SIGHUP`, `SIGINT`, `SIGKILL` and `SIGTERM`.
const QUIT_SIGNALS: [i32; 4] = [1, 2, 9, 15];

pub(super) fn is_quit(failure: Failure, model: Model) -> bool {
    match failure {
        Failure::Code(_) => true,
        Failure::Signal(signal) => model.restarts_after_signals() && QUIT_SIGNALS.contains(&signal),
        Failure::ChildSignal(_) => false,
    }
}

impl Machine {
    /// Returns whether the last failure was an exit that a restart policy excuses, and no crash.
    #[doc(hidden)]
    pub fn has_quit(&self) -> bool {
        self.has_quit
    }

    /// Returns whether the node has been stopped, or waits to be started.
    #[doc(hidden)]
    pub fn is_stopped(&self) -> bool {
        self.is_stopped
    }

    /// Returns whether the latest process has ended without a failure of its own.
    #[doc(hidden)]
    pub fn has_succeeded(&self) -> bool {
        !self.is_running() && !self.has_failed
    }

    /// Returns what the healthcheck has shown. A process that is shutting down is not healthy.
    #[doc(hidden)]
    pub fn health(&self) -> &Health {
        match (&self.health, self.signal) {
            (Health::Healthy, Some(Signal::Kill(_))) => &Health::Pending(None),
            (health, _) => health,
        }
    }

    /// Returns whether the latest process that has used its file for events is known to flush it.
    #[doc(hidden)]
    pub fn flushes_events(&self) -> Option<bool> {
        self.flushes_events
    }

    /// Returns whether a packet of the last step repeats an earlier one.
    #[doc(hidden)]
    pub fn is_retransmission<P>(&self, packet: &Packet<P>) -> bool {
        self.transport.is_retransmission(&packet.body)
    }

    pub(super) fn supervise(&mut self, reply: &Reply, context: &mut Context<'_>) {
        self.flushes_events = reply.flushes_events.or(self.flushes_events);
        let Some(Probe { failure, has_timed_out, output }) = &reply.probe else { return };
        let Some(failure) = *failure else {
            context.choices.record(|| Activity::Detail("the healthcheck succeeds".to_string()));
            return self.health = Health::Healthy;
        };
        let mut log = LogTail::default();
        output.lines().for_each(|line| log.push(self.clock(), line));
        let timeout = context.settings.probe_timeout(context.me);
        let probe = FailedProbe { failure: (!has_timed_out).then_some(failure), log, timeout };
        if CANNOT_START.contains(&failure) {
            let host = self.label(context);
            abandon(format!(
                "a program or a library is missing: the healthcheck of {host} {probe}"
            ));
        }
        context.choices.record(|| Activity::Detail(format!("the healthcheck {probe}")));
        self.health = Health::Pending(Some(Box::new(probe)));
    }

    pub(crate) fn control(&mut self, control: Control, context: &mut Context<'_>) {
        self.have_faults_ended = true;
        match control {
            Control::EndFaults => {
                if self.signal.take_if(|signal| matches!(signal, Signal::Terminate(_))).is_some() {
                    // The timer was shared with the signal, so the process has to set it again.
                    self.deliver(Stimulus::TimersUntil(self.clock.to_local(self.now)), context);
                }
            }
            Control::CheckHealth => {
                self.control(Control::EndFaults, context);
                self.health = Health::Pending(None);
                self.deliver(Stimulus::CheckHealth, context);
            }
            Control::Stop => self.stop(context),
            Control::Start { delay, file, text } => {
                let mut image = self.files.current.clone();
                image.add_input(&file, text.as_bytes());
                (self.files, self.is_stopped) = (Arc::new(Files::new(image)), false);
                context.actions.push(Action::Set(Timer::Boot, delay.into()));
                context.choices.record(|| {
                    Activity::Event(format!("faults and clients have stopped; starts in {delay}"))
                });
            }
        }
    }

    pub(super) fn stop(&mut self, context: &mut Context<'_>) {
        self.confirm_changes();
        self.end_process();
        (self.stall, self.deadline, self.signal, self.is_stopped) = (None, None, None, true);
        context.actions.extend([Timer::Wake, Timer::Fsync, Timer::Boot].map(Action::Cancel));
    }

    /// Returns whether the restart policy applies to the process that has just exited.
    pub(super) fn is_restarted(&self, context: &Context<'_>) -> bool {
        let service = context.settings.service(context.me).filter(|_| self.task == Task::Main);
        service.is_some_and(|service| match service.restart {
            Restart::No => false,
            Restart::OnFailure => self.has_failed,
            Restart::Always => true,
        })
    }

    pub(super) fn label(&self, context: &Context<'_>) -> String {
        self.task.label(context.me, &context.settings.hosts)
    }
}
