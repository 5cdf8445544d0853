//! The run after faults stop as a file has it, and the check that it still shows what the file says.

use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;
use serde::{Deserialize, Serialize};

use crate::recovery::followed::{Followed, Visit};
use crate::recovery::interned::{InFlightFate, InternedParts, Key};
use crate::recovery::statuses::RecoveryStatus;
use crate::recovery::timing::TimerModel;
use crate::recovery::undecided::UnfinishedRun;
use crate::recovery::{FailingRun, MAX_STATES, Origin, Query, RunSource};
use crate::scenario::Violation;
use crate::system::SearchState;
use crate::system::untyped::{AnyScenario, AnyStep};
use crate::util::is_default;

/// The run that follows a counterexample's steps after faults stop. `S` is the type of a step.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Continuation<S> {
    /// The index of the step from which the run repeats forever. Without it, the run ends, or the
    /// check has given up on it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub loop_start: Option<usize>,
    /// The steps may repeat before the states do. This many further steps close the loop.
    #[serde(default, skip_serializing_if = "is_default")]
    closes_after: usize,
    /// The number of steps after which the search has found no schedule that recovers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    unrecoverable_after: Option<usize>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    undecided: Option<GivenUp>,
    /// The steps. The first ones lose the messages in flight, if the run needs that.
    pub steps: Vec<S>,
}

/// How the check has given up on a run. With another limit, or if more states repeat, it may decide.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct GivenUp {
    /// The value of `RecoveryConfig::timeouts`.
    timeouts: u16,
    /// The number of distinct states.
    states: usize,
    /// Describes the delays that were not random.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    delays: Option<String>,
}

/// Why a stored run does not show what its file says. Later variants are found later.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Misfit {
    /// The property asks for no recovery from the state in which faults stop.
    Exempt,
    /// The step with this index cannot happen.
    Step(usize),
    /// The property is met after this many steps.
    Recovers(usize),
    GoesOn,
    DoesNotClose,
    Stable,
    /// The loop never takes this step, although a fair one must.
    Withholds(Option<Box<AnyStep>>),
    NeedsFixedSamples,
    NeedsDrift,
    /// The check may no longer give up on it.
    MayBeDecided,
}

impl<S> Continuation<S> {
    /// Returns the same run with its steps in another form.
    pub(crate) fn with_steps<T>(&self, steps: Vec<T>) -> Continuation<T> {
        let Continuation { loop_start, closes_after, unrecoverable_after, .. } = *self;
        Continuation {
            loop_start,
            closes_after,
            unrecoverable_after,
            undecided: self.undecided.clone(),
            steps,
        }
    }
}

/// A stored run that has happened again.
struct Checked {
    run: FailingRun,
    /// The number of its distinct states, if it is undecided.
    states: usize,
}

impl Continuation<AnyStep> {
    pub(crate) fn of_failure(run: FailingRun) -> Self {
        let FailingRun { steps, loop_start, closes_after, unrecoverable_at, .. } = run;
        Continuation {
            loop_start,
            closes_after,
            unrecoverable_after: unrecoverable_at,
            undecided: None,
            steps,
        }
    }

    /// Returns the stored form of an undecided run from `state`, whose file records `facts`.
    pub(crate) fn of_undecided(
        unfinished: &UnfinishedRun,
        scenario: &AnyScenario,
        state: &SearchState,
        facts: &Violation,
    ) -> Option<Self> {
        let mut stored = Continuation::of_failure(unfinished.run.clone());
        let states = stored.check(scenario, state, facts).ok()?.states;
        let timeouts = timeouts_of(scenario, facts)?;
        stored.undecided = Some(GivenUp { timeouts, states, delays: unfinished.extremes.clone() });
        Some(stored)
    }

    /// Returns the run from `state`, if it still shows the `recorded` violation.
    pub(crate) fn failing_run(
        &self,
        scenario: &AnyScenario,
        state: &SearchState,
        recorded: &Violation,
    ) -> Result<FailingRun, Misfit> {
        Ok(self.check(scenario, state, recorded)?.run)
    }

    /// Returns the run from `state`, if it is still undecided as `recorded`.
    pub(crate) fn unfinished_run(
        &self,
        scenario: &AnyScenario,
        state: &SearchState,
        recorded: &Violation,
    ) -> Option<UnfinishedRun> {
        let GivenUp { timeouts, states, delays } = self.undecided.clone()?;
        let checked = self.check(scenario, state, recorded).ok()?;
        (checked.states == states && timeouts_of(scenario, recorded) == Some(timeouts)).then(|| {
            UnfinishedRun {
                run: checked.run,
                is_sampled: false,
                extremes: delays,
                growing: Vec::new(),
                advice: None,
            }
        })
    }

    /// Tries each case of restarts, cuts and losses. The error is that of the case which gets furthest.
    fn check(
        &self,
        scenario: &AnyScenario,
        state: &SearchState,
        recorded: &Violation,
    ) -> Result<Checked, Misfit> {
        let mut furthest = Misfit::Exempt;
        let invariant = scenario.find_invariant(&recorded.invariant);
        let invariant =
            invariant.filter(|it| it.recovery_rules().is_some()).ok_or(Misfit::Exempt)?;
        for case in scenario.restart_cases().rev() {
            for cuts in state.viable_cuts(&case, invariant) {
                let mut parts = Query { scenario: &case, invariant, cuts }.tables();
                for &fate in parts.cases() {
                    match self.check_case(&mut parts, state, fate, recorded) {
                        Ok(checked) => return Ok(checked),
                        Err(misfit) => furthest = furthest.max(misfit),
                    }
                }
            }
        }
        Err(furthest)
    }

    fn check_case(
        &self,
        parts: &mut InternedParts<'_>,
        state: &SearchState,
        fate: InFlightFate,
        recorded: &Violation,
    ) -> Result<Checked, Misfit> {
        let origin = Origin::State(state);
        let losses = [parts.drops(&state.world, fate), parts.losses_to_cuts(&state.world)].concat();
        let lost = losses.iter().zip(&self.steps).take_while(|(one, other)| one == other).count();
        if lost < losses.len() {
            return Err(Misfit::Step(lost));
        }
        let steps = &self.steps[lost..];
        let loop_start = match self.loop_start {
            Some(start) if !(lost..self.steps.len()).contains(&start) => {
                return Err(Misfit::DoesNotClose);
            }
            start => start.map(|start| start - lost),
        };

        let closes_after = self.closes_after.min(MAX_STATES);
        let later = loop_start
            .into_iter()
            .flat_map(|start| steps[start..].iter().cycle().take(closes_after));
        let first = parts.initial_key(origin, fate);
        let mut followed = parts.follow(first, &Vec::from_iter(steps.iter().chain(later)));
        let last = followed.visits.last().expect("a run has a state");
        let has_recovered = last.status == RecoveryStatus::Recovered && !parts.rules.is_stability();
        if has_recovered && last.at <= steps.len() {
            return Err(Misfit::Recovers(lost + last.at));
        }
        if followed.steps.len() < steps.len() {
            return Err(Misfit::Step(lost + followed.steps.len()));
        }
        if has_recovered {
            return Err(Misfit::DoesNotClose);
        }

        let (mut run, mut states) =
            (FailingRun { loop_start, closes_after, ..FailingRun::default() }, 0);
        let failure = match loop_start {
            Some(start) => {
                let round = start + closes_after..steps.len() + closes_after;
                parts.check_loop(&mut followed, round, recorded.is_undecided(), &mut run)
            }
            None => parts.check_end(&followed, &mut run),
        };
        let may_drift = match (failure, recorded.is_undecided()) {
            (Ok(()), false) => !parts.scenario.ignores_drift(parts.invariant),
            (Ok(()), true) => return Err(Misfit::MayBeDecided),
            (
                Err(
                    Misfit::GoesOn
                    | Misfit::Stable
                    | Misfit::Withholds(_)
                    | Misfit::NeedsFixedSamples,
                ),
                true,
            ) => {
                let normal =
                    |visit: &Visit| parts.normal(&visit.key).unwrap_or_else(|| visit.key.clone());
                states =
                    IndexSet::<Key, FxBuildHasher>::from_iter(followed.visits.iter().map(normal))
                        .len();
                true
            }
            (Err(misfit), _) => return Err(misfit),
        };
        parts.check_timers(&followed, origin, may_drift)?;

        followed.steps.truncate(steps.len());
        let run = parts.with_drops(FailingRun { steps: followed.steps, ..run }, origin, fate);
        let run = FailingRun {
            unrecoverable_at: self.unrecoverable_after.map(|at| at.min(self.steps.len())),
            can_recover: recorded.unrecovering().is_some_and(|it| it.could_recover),
            source: RunSource::File,
            ..run
        };
        Ok(Checked { run, states })
    }
}

fn timeouts_of(scenario: &AnyScenario, facts: &Violation) -> Option<u16> {
    Some(scenario.find_invariant(&facts.invariant)?.recovery_rules()?.config.timeouts)
}

impl InternedParts<'_> {
    /// Checks that a run without a loop has failed in its last state, and gives `run` its reason.
    fn check_end(&self, followed: &Followed, run: &mut FailingRun) -> Result<(), Misfit> {
        let last = followed.visits.last().expect("a run has a state");
        run.reason = followed.panicked.clone().unwrap_or_else(|| self.reason(&last.key));
        match last.status {
            _ if followed.panicked.is_some() => Ok(()),
            RecoveryStatus::Panics => Ok(()),
            _ if !last.enabled.is_empty() => Err(Misfit::GoesOn),
            RecoveryStatus::Pending => Ok(()),
            RecoveryStatus::Recovered => Err(Misfit::Recovers(last.at)),
        }
    }

    /// Checks that these last `steps` are a fair loop that does not recover, and gives `run` its reason.
    fn check_loop(
        &mut self,
        Followed { visits, schedule, .. }: &mut Followed,
        steps: std::ops::Range<usize>,
        is_undecided: bool,
        run: &mut FailingRun,
    ) -> Result<(), Misfit> {
        let first = visits.iter().position(|visit| visit.at == steps.start);
        let round = &visits[first.ok_or(Misfit::DoesNotClose)?..];
        let last = &round[round.len() - 1];
        if last.at != steps.end || !self.repeats(round) {
            return Err(Misfit::DoesNotClose);
        }
        schedule.repeat_from(round[0].index);

        let holds = |visit: &Visit| visit.status == RecoveryStatus::Recovered;
        let shown = round.iter().rfind(|visit| is_undecided || !holds(visit));
        run.reason = self.reason(&shown.unwrap_or(last).key);
        run.relapses = round.iter().any(holds);
        if round.iter().all(holds) {
            return Err(Misfit::Stable);
        }
        self.check_fairness(round)?;
        if self.needs_fixed_samples(schedule) { Err(Misfit::NeedsFixedSamples) } else { Ok(()) }
    }

    /// Checks that the timers of a run keep their delays. A run that obeys the overtake counts instead is
    /// enough if it `may_drift`, or if it keeps the delays up to a state from which no order of timeouts
    /// recovers. Only that needs more than the run's own states.
    fn check_timers(
        &mut self,
        run: &Followed,
        origin: Origin<'_>,
        may_drift: bool,
    ) -> Result<(), Misfit> {
        let is_counted = TimerModel::first(self.rules) == TimerModel::Counted
            && self.first_early_timeout(TimerModel::Counted, &run.schedule, origin).is_none();
        if is_counted && may_drift {
            return Ok(());
        }
        match self.first_early_timeout(TimerModel::Exact, &run.schedule, origin) {
            Some(early) if !is_counted || self.may_recover(early, MAX_STATES) => {
                Err(Misfit::NeedsDrift)
            }
            Some(_) | None => Ok(()),
        }
    }
}
