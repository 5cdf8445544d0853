//! A cluster that runs by itself, and that its user can disturb after any step.
//!
//! The simulator works ahead of the page. An action discards the later steps, and the simulator
//! continues from there. So a run depends only on its beginning and its actions.
//!
//! `cursor` replays steps, and `clients` finds the next requests. `controls` lists the actions, and
//! `conditions` has the faults that are not steps. `frames` renders steps for the page, with the
//! `timers` that are set, and `simulated` opens a run of a simulation.

mod clients;
mod conditions;
mod controls;
mod cursor;
mod frames;
mod simulated;
mod timers;

use std::sync::OnceLock;

use self::conditions::{Change, Conditions};
use self::controls::Effect;
use self::cursor::Cursor;
use super::Play;
use crate::protocol::{Act, Links, Protocol, Span, Step};
use crate::scenario::{Faults, Violation};
use crate::simulate::run::clients::ClientPosition;
use crate::simulate::run::resumed::{Resumed, time_unit};
use crate::simulate::run::watched::{RunEnd, WatchedRun};
use crate::system::untyped::{AnyStep, typed_steps};

pub use self::controls::Action;
pub(super) use self::simulated::Simulated;
pub use self::simulated::save_simulation;

/// The fewest steps by which the simulator works ahead.
const MIN_LOOKAHEAD: usize = 200;

/// A running cluster. A position in it is the number of steps taken.
pub struct LiveRun {
    play: Play,
    /// The scenario's shortest timer.
    unit: Span,
    run: WatchedRun,
    changes: Vec<Change>,
    /// The position after the last action, and the clients that send by themselves from there.
    resumes_at: usize,
    clients: Vec<ClientPosition>,
    /// The page loads steps before it shows them, so each has its own cursor.
    loaded: Cursor,
    shown: Cursor,
}

impl Play {
    /// Lets the cluster run by itself after the steps of `path`, or opens the simulated run.
    ///
    /// # Errors
    /// The path is invalid, or the nodes are not those of a model.
    #[doc(hidden)]
    pub fn live(&self, path: &str) -> Result<LiveRun, String> {
        if !self.can_run() && self.simulated.is_none() {
            return Err(ONLY_MODELS.to_string());
        }
        let decoded = self.decode(path);
        if decoded.codes.join(".") != path {
            return Err(format!("the path is valid only up to step {}", decoded.steps.len()));
        }
        let start = self.initial_state(&self.scenario);
        if let Some(reason) = start.panic_reason() {
            return Err(reason);
        }

        let (run, changes) = match &self.simulated {
            Some(simulated) => (simulated.run.clone(), simulated.changes.clone()),
            None => {
                let times = vec![Span::ZERO; decoded.steps.len()];
                (WatchedRun { steps: decoded.steps, times, end: None }, Vec::new())
            }
        };
        let mut play = Play {
            recorded: Vec::new(),
            recorded_codes: OnceLock::new(),
            unrecovered: None,
            opened: None,
            ..self.clone()
        };

        // Nodes restart wherever simulated ones do.
        let kinds = self.scenario.simulated_faults();
        if self.scenario.permanent_crashes().is_none()
            && (kinds.crashes || kinds.waves || kinds.power)
        {
            play.scenario.faults.restarts = Faults::ANY;
        }
        Ok(LiveRun {
            unit: if self.can_run() { time_unit(&self.scenario) } else { Span::millis(100) },
            resumes_at: run.steps.len(),
            run,
            changes,
            clients: Vec::new(),
            loaded: Cursor::initial(self),
            shown: Cursor::initial(self),
            play,
        })
    }
}

const ONLY_MODELS: &str = "only a model can run on from any step, and these nodes are real code";

impl LiveRun {
    /// The most steps of a run. The page keeps them all.
    pub const MAX_STEPS: usize = 50_000;

    /// Lets the cluster run up to position `to`. Returns that, or the end if it comes earlier.
    pub fn advance(&mut self, to: usize) -> usize {
        let to = to.min(Self::MAX_STEPS);
        if self.run.steps.len() < to && self.run.end.is_none() {
            // The simulator starts over each time. Its lead grows with the run, so that the cost of a
            // step does not.
            let from = self.resumes_at;
            let count = to - from + MIN_LOOKAHEAD.max(to / 2);
            self.truncate(from);
            let resumed = Resumed {
                scenario: &self.play.scenario,
                start_steps: &self.play.start_steps,
                steps: &self.run.steps,
                times: &self.run.times,
                faults: &self.conditions(from).faults,
                clients: &self.clients,
                unit: self.unit,
            };
            let WatchedRun { steps, times, end } = resumed.run(count);
            self.run.steps.extend(steps);
            self.run.times.extend(times);
            self.run.end = end;
        }
        to.min(self.run.steps.len())
    }

    /// Takes an action at position `at`, in place of all later steps. Returns the position after it.
    ///
    /// # Errors
    /// Returns why the action is not possible there. The run is then unchanged.
    pub fn act(&mut self, at: usize, action: &Action) -> Result<usize, String> {
        self.show(at)?;
        if let Some(reason) = self.why_frozen() {
            return Err(reason);
        }
        let effect = self.effect_of(action)?;

        let time = self.time(at);
        self.truncate(at);
        self.changes.retain(|change| change.after <= at);
        let before = self.conditions(at);
        let mut conditions = match effect {
            Effect::Conditions(conditions) => conditions,
            Effect::Step(mut step) => {
                let (scenario, mut state) = (&self.play.scenario, self.shown.state().clone());
                let mut out = scenario.outbox();
                state.take(scenario, &step, &mut out);
                step.choices = out.choices.taken();
                self.run.steps.push(step);
                self.run.times.push(time);
                before.clone()
            }
        };
        if self.loaded.position() > at {
            self.loaded = self.shown.clone();
        }

        self.resumes_at = self.run.steps.len();
        self.shown.seek(&self.play, &self.run.steps);
        let clients = self.shown.clients.positions();
        conditions.keep_lasting_faults();
        conditions.has_clients &= !clients.is_empty();
        self.clients = if conditions.has_clients { clients } else { Vec::new() };
        if conditions != before {
            let scenario = &self.play.scenario;
            self.changes.push(Change::new(scenario, self.resumes_at, time, &before, conditions));
        }
        Ok(self.resumes_at)
    }

    /// Returns the steps up to `at` as a counterexample file; see [`Play::save`].
    ///
    /// # Errors
    /// The run is shorter, or the protocol is not serializable.
    pub fn save(&mut self, at: usize) -> Result<String, String> {
        self.require(at)?;
        let (play, steps) = (&self.play, self.run.steps[..at].to_vec());
        // The simulator also finds what no state shows.
        let file = match (self.violation(at), &play.simulated) {
            (Some(violation), Some(simulated)) if self.is_stall(violation) => {
                simulated.stall_file(play, &violation.invariant)
            }
            (Some(violation), _) if self.is_beyond_states(violation) => {
                play.file([&play.start_steps[..], &steps].concat(), violation.clone())
            }
            _ => play.save_steps(steps),
        };
        file.ok_or_else(|| "this protocol cannot be saved in a file".to_string())
    }

    /// Returns the trace up to position `to`, or to the end.
    ///
    /// # Panics
    /// If `P` is not the scenario's protocol.
    pub fn trace<P: Protocol>(&mut self, to: usize) -> Vec<Step<P>> {
        let to = self.advance(to);
        let mut steps = [&self.play.start_steps[..], &self.run.steps[..to]].concat();
        if self.play.scenario.links == Links::Set {
            steps.retain(|step: &AnyStep| !matches!(step.act, Act::Drop { .. }));
        }
        typed_steps(&steps)
    }

    /// Returns the violation with which the run has ended by position `at`, if any.
    pub fn violation(&self, at: usize) -> Option<&Violation> {
        match &self.run.end {
            Some(RunEnd::Violated(violation)) if at >= self.run.steps.len() => Some(violation),
            _ => None,
        }
    }

    /// Whether a violation is a missed progress goal.
    fn is_stall(&self, violation: &Violation) -> bool {
        self.play.scenario.progress_named(&violation.invariant).is_some()
    }

    /// Whether a violation is one of liveness, which a simulation checks when its faults stop.
    fn is_beyond_states(&self, violation: &Violation) -> bool {
        let invariant = self.play.scenario.find_invariant(&violation.invariant);
        invariant.is_some_and(|it| self.play.needs_search(it))
    }

    /// Returns why no action is possible at the position that is shown.
    fn why_frozen(&self) -> Option<String> {
        if !self.play.can_run() {
            return Some(ONLY_MODELS.to_string());
        }
        if self.shown.position() >= Self::MAX_STEPS {
            return Some(format!("a run has at most {} steps: go back first", Self::MAX_STEPS));
        }
        let violation = self.play.violations_in(self.shown.state()).into_iter().next()?;
        Some(format!("{} is violated here: go back first", violation.invariant))
    }

    fn require(&mut self, at: usize) -> Result<(), String> {
        match self.advance(at) {
            end if end < at => Err(format!("the run ends at step {end}, and has no step {at}")),
            _ => Ok(()),
        }
    }

    fn show(&mut self, at: usize) -> Result<(), String> {
        self.require(at)?;
        self.shown.seek(&self.play, &self.run.steps[..at]);
        Ok(())
    }

    fn truncate(&mut self, length: usize) {
        self.run.steps.truncate(length);
        self.run.times.truncate(length);
        self.run.end = None;
    }

    fn time(&self, at: usize) -> Span {
        let of_step = self.run.times[..at].last().copied();
        of_step.max(self.last_change(at).map(|change| change.time)).unwrap_or(Span::ZERO)
    }

    fn last_change(&self, at: usize) -> Option<&Change> {
        self.changes[..self.changes.partition_point(|change| change.after <= at)].last()
    }

    fn conditions(&self, at: usize) -> Conditions {
        self.last_change(at).map(|change| change.conditions.clone()).unwrap_or_default()
    }
}
