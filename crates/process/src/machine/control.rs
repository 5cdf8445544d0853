//! Applies [`Control`] inputs and restart policies.

use std::sync::Arc;

use splitbrain::engine::Activity;

use super::shutdown::Signal;
use super::{Action, Context, Machine};
use crate::disk::Files;
use crate::supervision::{Control, Restart, Task};
use crate::timer::Timer;
use crate::wire::Stimulus;

impl Machine {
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

    pub(crate) fn control(&mut self, control: Control, context: &mut Context<'_>) {
        self.have_faults_ended = true;
        match control {
            Control::EndFaults => {
                if self.signal.take_if(|signal| matches!(signal, Signal::Terminate(_))).is_some() {
                    // The timer was shared with the signal, so the process has to set it again.
                    self.deliver(Stimulus::TimersUntil(self.clock.to_local(self.now)), context);
                }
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
