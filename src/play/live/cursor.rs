//! The state after some steps of a running cluster.

use super::clients::Clients;
use super::timers::RunningTimers;
use crate::play::Play;
use crate::play::long_run::WindowStart;
use crate::system::SearchState;
use crate::system::sent_messages::{SendOrigin, SentMessages};
use crate::system::starts::initial_choices;
use crate::system::untyped::{AnyStep, AnyWorld};

#[derive(Clone)]
pub(super) struct Cursor {
    pub(super) start: WindowStart,
    pub(super) messages: SentMessages,
    pub(super) clients: Clients,
    pub(super) timers: RunningTimers,
}

impl Cursor {
    pub(super) fn initial(play: &Play) -> Cursor {
        let scenario = &play.unmonitored;
        let mut messages = SentMessages::default();
        let mut timers = RunningTimers::default();
        let choices = initial_choices(&play.start_steps);
        // `Play::live` reports a panic.
        let _ = AnyWorld::initial(scenario, choices, &mut scenario.outbox(), |me, _, out| {
            messages.add_sends(me, 0, out);
            timers.record(me, 0, out);
        });
        let clients = Clients::new(scenario);
        Cursor { start: WindowStart::initial(play), messages, clients, timers }
    }

    pub(super) fn position(&self) -> usize {
        self.start.steps.len()
    }

    pub(super) fn state(&self) -> &SearchState {
        &self.start.state
    }

    /// Moves to the end of `steps`, which agree with those that it has taken.
    pub(super) fn seek(&mut self, play: &Play, steps: &[AnyStep]) {
        if steps.len() < self.position() {
            *self = Cursor::initial(play);
        }
        for step in &steps[self.position()..] {
            self.take(play, step);
        }
    }

    /// Takes an enabled step, and returns where its message was sent.
    pub(super) fn take(&mut self, play: &Play, step: &AnyStep) -> Option<SendOrigin> {
        self.clients.observe_input(&play.scenario, &self.start.state, step);
        let origin = self.messages.take(step);
        let out = self.start.take(play, step);
        self.messages.add_sends(step.node, self.position(), &out);
        self.timers.record(step.node, self.position(), &out);
        self.clients.observe_answers(&play.scenario, &out.events);
        origin
    }
}
