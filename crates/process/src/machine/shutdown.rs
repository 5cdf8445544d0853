//! Graceful restarts: `SIGTERM`, a kill after the grace period, and a new process.

use splitbrain::{Span, data};

use super::pacing::MAX_BOOT_DELAY;
use super::{Action, Context, Machine};
use crate::timer::Timer;
use crate::wire::Stimulus;

const MICROS_PER_MILLI: u64 = 1000;

/// A process that fails within this many microseconds has failed to start.
const MIN_UPTIME: u64 = 1_000_000;

/// Slows down the restarts of a process that keeps failing to start, as real supervisors do. Each
/// start is expensive to simulate.
#[data(Copy)]
#[derive(Default)]
pub(super) struct Backoff {
    pub started: Option<u64>,
    /// Whether the process has sent no data, so that even an exit with 0 counts as a failure.
    pub is_idle: bool,
    failing_since: Option<u64>,
}

impl Backoff {
    /// Records an exit, and returns the longest time until the next start. It grows slowly, so that
    /// a node that has waited for another recovers soon after it.
    fn after_exit(&mut self, now: u64, has_failed: bool) -> Span {
        let is_early = self.started.is_some_and(|started| now < started + MIN_UPTIME);
        self.failing_since =
            ((has_failed || self.is_idle) && is_early).then(|| self.failing_since.unwrap_or(now));
        let failing_for = self.failing_since.map_or(0, |since| now.saturating_sub(since));
        MAX_BOOT_DELAY.max(Span::micros(failing_for / 8))
    }
}

/// The next signal for a process, and its time. It shares [`Timer::Wake`] with the process.
#[data(Copy)]
pub(super) enum Signal {
    Terminate(u64),
    Kill(u64),
}

impl Signal {
    pub fn time(self) -> u64 {
        let (Signal::Terminate(at) | Signal::Kill(at)) = self;
        at
    }
}

impl Context<'_> {
    fn allows_sigterm(&self) -> bool {
        self.settings.sigterm_nodes.contains(&self.me)
    }
}

impl Machine {
    /// In a simulation, every second process gets `SIGTERM`, at a uniformly distributed time.
    pub(super) fn sample_sigterm(&mut self, context: &mut Context<'_>) {
        let left = context.settings.sigterm_until.as_micros().saturating_sub(self.now);
        let millis = u32::try_from(left / MICROS_PER_MILLI).unwrap_or(u32::MAX);
        let is_allowed = context.allows_sigterm() && !self.have_faults_ended;
        if self.is_timed && is_allowed && millis > 0 && context.choices.sample(2) == 1 {
            let delay = u64::from(context.choices.sample(millis)) + 1;
            self.signal = Some(Signal::Terminate(self.now + delay * MICROS_PER_MILLI));
        }
    }

    /// In a search, each node may get `SIGTERM` once, after any step.
    pub(super) fn choose_sigterm(&mut self, context: &mut Context<'_>) {
        if !self.is_timed
            && context.allows_sigterm()
            && !self.was_terminated
            && self.accepts_inputs()
        {
            context.choices.describe(String::new);
            if context.choices.choose(2) == 1 {
                self.send_signal(Signal::Terminate(self.now), context);
            }
        }
    }

    pub(super) fn send_signal(&mut self, signal: Signal, context: &mut Context<'_>) {
        self.now = self.now.max(signal.time());
        match signal {
            Signal::Terminate(_) => {
                context.choices.describe(|| "SIGTERM".to_string());
                self.was_terminated = true;
                let grace_period = context.settings.grace_period.as_micros();
                self.signal = Some(Signal::Kill(self.now.saturating_add(grace_period)));
                self.run(Stimulus::Terminate, 0, context);
            }
            Signal::Kill(_) => {
                context.choices.describe(|| "a kill at the end of the grace period".to_string());
                self.exit(context);
            }
        }
    }

    /// Ends the process while the node stays up. After `SIGTERM` or a disk error that it may stop
    /// for, or under a restart policy, another one starts.
    pub(super) fn exit(&mut self, context: &mut Context<'_>) {
        self.confirm_changes();
        self.end_process();
        context.actions.push(Action::Cancel(Timer::Fsync));
        if matches!(self.signal.take(), Some(Signal::Kill(_)))
            || self.may_stop
            || self.is_restarted(context)
        {
            self.incarnation += 1;
            self.restarts += 1;
            let max_delay = self.backoff.after_exit(self.now, self.has_failed);
            self.schedule_boot(max_delay, context);
        }
    }
}
