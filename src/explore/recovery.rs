//! The search that follows the main search, and checks that the system recovers from every reached
//! state.

use std::collections::BTreeSet;
use std::sync::Arc;

use splitbrain_invariants::interrupt;

use crate::explore::Limits;
use crate::explore::findings::{Search, SearchEnd};
use crate::observer::{Observer, Progress};
use crate::protocol::cuts::Cuts;
use crate::recovery::{
    Batching, Origin, OriginVisitor, Query, Recovery, RecoveryResult, RecoverySize, UndecidedTrace,
};
use crate::scenario::OrderUse;
use crate::scenario::Violation;
use crate::scenario::audit::KnownViolation;
use crate::scenario::facts::{RecoveryBound, StopReason, UndecidedRun};
use crate::scenario::verdict::Omission;
use crate::system::search_state::initial_monitors;
use crate::system::untyped::{AnyInvariant, AnyScenario, AnyStep};
use crate::system::{SearchState, Start};
use crate::util::errors::Stopped;

/// The [work](Observer::worked) of a state of the recovery search.
const STATE_WORK: u64 = 20;

const UNCONFIRMED_DRIFT: &str = "a run does not recover, but may need timers to drift from their \
                                 delays, and the search with exact delays has not finished: ";

/// A violation, with the steps from the end of the prefix to the state in which faults stop.
type Witness = (Violation, Vec<AnyStep>);

/// The results for the recovery invariants.
#[derive(Default)]
pub(super) struct RecoveryResults {
    pub(super) found: Vec<Witness>,
    /// The violations that were set aside.
    pub(super) known: Vec<Violation>,
    /// The invariants that hold, each with the most timeouts that recovery takes.
    pub(super) within: Vec<(&'static str, u32)>,
    /// What was shown of each `recovers` and `converges` invariant that holds, and under which
    /// assumptions.
    pub(super) summaries: Vec<(&'static str, RecoveryBound)>,
    /// The limit on states or memory that ended a search.
    pub(super) stop: Option<StopReason>,
    /// Whether a handler has taken a sample after faults stop.
    pub(super) has_samples: bool,
    /// Whether states that differ only by a shift of their terms were merged.
    pub(super) shifts_terms: bool,
    /// Whether some runs take more timeouts than the reported number.
    pub(super) has_longer_runs: bool,
    /// The invariants that hold only if timers keep their delays.
    pub(super) drifting: BTreeSet<&'static str>,
    /// The invariants that are left to a search which keeps the order of timers.
    pub(super) needs_order: Vec<&'static str>,
    /// The monitors of `responds` that open no obligation within the state constraint.
    pub(super) never_opened: Vec<usize>,
    /// Why the remaining invariants are undecided.
    pub(super) unknown: Vec<Omission>,
    /// Those of these reasons that are only a limit, or the observer's request to stop.
    pub(super) stopped: Vec<Omission>,
    /// The runs that left them undecided.
    pub(super) undecided: Vec<UndecidedRun>,
}

/// Checks the requested recovery invariants, if the search after `prefix` was exhaustive.
///
/// # Errors
/// Fails if the main search used a symmetry that does not hold after faults stop.
pub(super) fn check_recovery<'a, S: Search<'a>>(
    scenario: &AnyScenario,
    limits: &Limits,
    search: &S,
    prefix: &[AnyStep],
    ended: &SearchEnd,
    observer: &mut dyn Observer,
) -> Result<RecoveryResults, S::Error> {
    let mut results = RecoveryResults::default();
    if !matches!(ended, SearchEnd::Exhausted) {
        return Ok(results);
    }
    for invariant in &scenario.invariants {
        let is_requested = limits.only.as_ref().is_none_or(|only| only == invariant.name);
        if let Some(rules) = invariant.convergence_rules()
            && is_requested
        {
            let bound = RecoveryBound::Time { max: rules.within, loss: rules.loses_all(scenario) };
            results.summaries.push((invariant.name, bound));
        }
        let Some(rules) = invariant.recovery_rules() else { continue };
        if !is_requested || !limits.all_invariants && !results.found.is_empty() {
            continue;
        }
        // The most timeouts so far, or `None` once a case has not passed.
        let mut longest = Some(0);
        let (found, unknown) = (results.found.len(), results.unknown.len());
        'cases: for scenario in scenario.restart_cases() {
            let scenario = &*scenario;
            let mut case =
                Case { scenario, limits, search, prefix, invariant, results: &mut results };
            for cuts in scenario.cuts_of(invariant) {
                let timeouts = case.check(cuts, observer)?;
                longest = longest.zip(timeouts).map(|(one, other)| one.max(other));
                if case.results.found.len() > found
                    || case.results.stop.is_some()
                    || case.results.needs_order.contains(&invariant.name)
                {
                    break 'cases;
                }
            }
        }
        // One reason is enough. A violation needs none, and another search has its own.
        let is_open =
            results.found.len() == found && !results.needs_order.contains(&invariant.name);
        results.unknown.truncate(unknown + usize::from(is_open));
        results.undecided.retain(|run| is_open || run.invariant != invariant.name);
        let Some(timeouts) = longest else { continue };
        let bound = match rules.loss(scenario) {
            Some(loss) if rules.is_stability() => RecoveryBound::Stable { loss },
            loss => {
                results.within.push((invariant.name, timeouts));
                RecoveryBound::Timeouts { max: timeouts, loss }
            }
        };
        results.summaries.push((invariant.name, bound));
    }
    Ok(results)
}

/// The check of one invariant after a main search.
struct Case<'c, S> {
    scenario: &'c AnyScenario,
    limits: &'c Limits,
    search: &'c S,
    prefix: &'c [AnyStep],
    invariant: &'c AnyInvariant,
    results: &'c mut RecoveryResults,
}

/// How the searches of one case have ended.
struct Decision {
    result: RecoveryResult,
    /// The counterexample of a failure, if a replay has confirmed it.
    witness: Option<Witness>,
    /// Whether a run may have needed drift, so that the exact delays had to decide.
    has_drifted: bool,
    /// Whether a limit or the observer has ended a search.
    is_stopped: bool,
}

impl<'a, S: Search<'a>> Case<'_, S> {
    /// Checks the invariant under one combination of cuts. Returns the most timeouts that recovery
    /// takes, or adds to the results why it does not pass.
    fn check(&mut self, cuts: Cuts, observer: &mut dyn Observer) -> Result<Option<u32>, S::Error> {
        let Case { scenario, limits, search, prefix, invariant, .. } = *self;
        let name = invariant.name;
        let batching = Batching { threads: limits.threads, is_forced: limits.force_parallel };
        let mut recovery = Recovery::new(Query { scenario, invariant, cuts }, batching);
        let witnesses = Witnesses { scenario, search, prefix, invariant };
        let Decision { result, mut witness, has_drifted, is_stopped } =
            self.decide(&mut recovery, cuts, observer)?;

        if matches!(result, RecoveryResult::Within(_))
            && let Some(step) = recovery.parts().nondeterministic_step()
        {
            self.give_up(cuts, format!("the handler of `{step}` is not deterministic"));
            return Ok(None);
        }
        if matches!(result, RecoveryResult::Within(_) | RecoveryResult::Undecided { .. })
            && let Some(omission) = false_claim(search, &mut recovery)
        {
            self.results.unknown.push(omission);
            return Ok(None);
        }
        if witnesses.need_another_order(&result, &mut witness, cuts) {
            self.results.needs_order.push(name);
            return Ok(None);
        }

        match result {
            RecoveryResult::Within(timeouts) => {
                self.results.has_samples |= recovery.parts().has_samples;
                self.results.shifts_terms |= recovery.shifts_terms;
                self.results.has_longer_runs |= recovery.has_longer_runs;
                self.results.drifting.extend(has_drifted.then_some(name));
                if let Some(monitor) = scenario.monitor_index(name)
                    && scenario.has_constraint()
                    && cuts.is_empty()
                    && !scenario.is_case_of_staying_down()
                    && !recovery.has_pending_state()
                    && !opens_within_constraint(scenario, search, prefix, monitor)
                {
                    self.results.never_opened.push(monitor);
                }
                return Ok(Some(timeouts));
            }
            RecoveryResult::Unknown(mut reason) => {
                if has_drifted {
                    reason.insert_str(0, UNCONFIRMED_DRIFT);
                }
                self.give_up(cuts, reason);
                let RecoveryResults { unknown, stopped, .. } = &mut *self.results;
                stopped.extend(unknown.last().filter(|_| is_stopped).cloned());
            }
            RecoveryResult::Undecided { origin, reason } => {
                let (steps, state) = (witnesses.trace(origin), witnesses.state(origin));
                if self.results.undecided.iter().all(|run| run.invariant != name)
                    && let Some(continuation) =
                        (Query { scenario, invariant, cuts }).undecided_run(Origin::State(&state))
                {
                    let trace = UndecidedTrace {
                        invariant: name,
                        steps,
                        continuation,
                        simulated: None,
                        file: None,
                    };
                    self.results.undecided.push(trace.to_report(scenario));
                }
                self.give_up(cuts, reason);
            }
            RecoveryResult::Fails { .. } => self.add_witness(&mut recovery, witness, cuts),
        }
        Ok(None)
    }

    /// Searches until a result stands: its reductions are proved, and it does not need timers to drift.
    fn decide(
        &mut self,
        recovery: &mut Recovery<'_>,
        cuts: Cuts,
        observer: &mut dyn Observer,
    ) -> Result<Decision, S::Error> {
        let Case { scenario, limits, search, prefix, invariant, .. } = *self;
        let name = invariant.name;
        let origins = |visit: &mut OriginVisitor<'_>| search.for_each_world(visit);
        let witnesses = Witnesses { scenario, search, prefix, invariant };

        let mut is_stopped = false;
        let mut has_drifted = false;
        let mut witness = None;
        let result = loop {
            let main = RecoverySize { states: search.states(), bytes: search.bytes() };
            let mut limit = limit_callback(name, main, limits, &mut self.results.stop, observer);
            let limit = &mut |size| limit(size).inspect(|_| is_stopped = true);
            let result = match has_drifted {
                true => recovery.check_with_delays(&origins, limit),
                false => recovery.check(main.states, &origins, limit),
            };

            // A counterexample is real whatever the reductions assumed. A pass needs them proved.
            let may_drift = recovery.parts().has_ignored_drift();
            let is_suspect = match result {
                RecoveryResult::Within(_) => {
                    search.prove_recovery_symmetric(recovery)?;
                    if recovery.parts().flushed_soundly() {
                        break result;
                    }
                    continue;
                }
                RecoveryResult::Fails { origin, nearest } => {
                    witness = witnesses.witness(recovery, origin, nearest)?;
                    may_drift && witness.is_none()
                }
                RecoveryResult::Undecided { origin, .. } => {
                    may_drift
                        && (Query { scenario, invariant, cuts })
                            .is_decided_by_delays(Origin::State(&witnesses.state(origin)))
                }
                RecoveryResult::Unknown(_) => false,
            };
            if !is_suspect {
                break result;
            }
            has_drifted = true;
        };
        Ok(Decision { result, witness, has_drifted, is_stopped })
    }

    /// Adds the counterexample of a search that has failed, or the reason why there is none.
    fn add_witness(&mut self, recovery: &mut Recovery<'_>, found: Option<Witness>, cuts: Cuts) {
        let Case { scenario, search, .. } = *self;
        if let Some((violation, _)) = &found
            && let Some(known) =
                KnownViolation::find(scenario.protocol.set_aside(), scenario, violation)
        {
            self.results.known.push(violation.clone());
            self.give_up(cuts, format!("its search cannot continue past {}", known.name()));
        } else if let Some(found) = found {
            self.results.found.push(found);
        } else if let Some(omission) = false_claim(search, recovery) {
            self.results.unknown.push(omission);
        } else {
            let reason = "a run seems not to recover, but a replay does not find it again within its \
                          limits on states and timeouts (RecoveryConfig::timeouts)";
            self.give_up(cuts, reason.to_string());
        }
    }

    fn give_up(&mut self, cuts: Cuts, mut why: String) {
        if !cuts.is_empty() {
            why = self.scenario.with_node_names(&format!("with the cut {cuts}, ")) + &why;
        }
        if self.scenario.is_case_of_staying_down() {
            why.insert_str(0, "if a node stays down, ");
        }
        let invariant = self.invariant.name.to_string();
        self.results.unknown.push(Omission::Recovery { invariant, why });
    }
}

/// Replays the paths to the states of the main search.
struct Witnesses<'c, S> {
    scenario: &'c AnyScenario,
    search: &'c S,
    prefix: &'c [AnyStep],
    invariant: &'c AnyInvariant,
}

impl<'a, S: Search<'a>> Witnesses<'_, S> {
    /// Returns the steps to the state with this number, including the prefix.
    fn trace(&self, number: usize) -> Vec<AnyStep> {
        [self.prefix, &self.search.trace_to(number)].concat()
    }

    fn state(&self, number: usize) -> SearchState {
        SearchState::after_trace(self.scenario, &self.trace(number)).0
    }

    /// Whether a search that has ignored the order of timers owes its `result` to that. If not, gives
    /// the `witness` of a failure the reason that it has with the order kept.
    fn need_another_order(
        &self,
        result: &RecoveryResult,
        witness: &mut Option<Witness>,
        cuts: Cuts,
    ) -> bool {
        let Witnesses { scenario, prefix, invariant, .. } = *self;
        if scenario.variant.timer_order != OrderUse::Ignored || !invariant.keeps_order() {
            return false;
        }
        let trace = match (result, &*witness) {
            (RecoveryResult::Fails { .. }, Some((_, steps))) => [prefix, steps].concat(),
            (
                RecoveryResult::Fails { origin, .. } | RecoveryResult::Undecided { origin, .. },
                _,
            ) => self.trace(*origin),
            (RecoveryResult::Within(_) | RecoveryResult::Unknown(_), _) => return false,
        };
        let scenario = &scenario.observing_order();
        let (state, _) = SearchState::after_trace(scenario, &trace);
        if !scenario.depends_on_order(&state.world.nodes) {
            return false;
        }

        if let (RecoveryResult::Fails { .. }, Some((violation, _))) = (result, witness) {
            let ordered = state.recovery_violation(scenario, Some(invariant.name));
            return ordered.map(|(ordered, _)| *violation = ordered).is_none();
        }
        scenario.has_drifted(&state.world.nodes)
            || (Query { scenario, invariant, cuts }).is_decided_by_delays(Origin::State(&state))
    }

    /// Returns the counterexample from the state `start`, or else from `nearest`, if a replay confirms it.
    fn witness(
        &self,
        recovery: &mut Recovery<'_>,
        start: usize,
        nearest: usize,
    ) -> Result<Option<Witness>, S::Error> {
        let replay = |start: usize| {
            let name = Some(self.invariant.name);
            let (failure, _) = self.state(start).recovery_violation(self.scenario, name)?;
            Some((failure, self.search.trace_to(start)))
        };
        if let Some(found) = replay(start) {
            return Ok(Some(found));
        }

        // The trace may lead to a permutation of the stored state, which may behave differently now.
        self.search.prove_recovery_symmetric(recovery)?;
        // Or the shortest run takes more timeouts after faults stop than a replay allows.
        Ok(if nearest == start { None } else { replay(nearest) })
    }
}

/// Whether a step within the state constraint opens an obligation, although none stays open there.
fn opens_within_constraint<'a>(
    scenario: &AnyScenario,
    search: &impl Search<'a>,
    prefix: &[AnyStep],
    monitor: usize,
) -> bool {
    let has_opened = |state: &SearchState| {
        state.watches[monitor].monitor.has_seen_action() && scenario.includes(&state.world)
    };
    let mut opens = Start::of_search(scenario, prefix).iter().any(|start| has_opened(&start.state));
    // Equal monitors are stored once, whether or not they have opened an obligation.
    let unused = Arc::new(initial_monitors(scenario));
    let mut out = scenario.outbox();
    let _ = search.for_each_world(&mut |_, origin| {
        interrupt::poll();
        let state = match origin {
            Origin::State(state) => state.clone(),
            Origin::Packed { unpack, .. } => unpack(),
            Origin::World(..) | Origin::Interned(_) => return Ok(()),
        };
        let state = SearchState { watches: Arc::clone(&unused), ..state };
        for step in state.acts(scenario, &mut BTreeSet::new()) {
            state.outcomes(scenario, &step, &mut out, |_, next, _| opens |= has_opened(&next));
        }
        if opens { Err(Stopped::BY_VISITOR) } else { Ok(()) }
    });
    opens
}

/// Returns an omission if a message that the main search discarded has an effect after faults stop.
fn false_claim<'a>(search: &impl Search<'a>, recovery: &mut Recovery<'_>) -> Option<Omission> {
    let discarded = search.discarded(recovery.parts());
    if discarded.is_empty() {
        return None;
    }
    let reason = recovery.parts().verify_obsolete(&discarded).err()?;
    Some(Omission::UnsoundReduction(format!("after faults stop, {reason}")))
}

/// Returns the callback that ends a recovery search at a limit or at the observer's request. `main`
/// is the size of the main search, which counts too.
fn limit_callback<'l>(
    invariant: &'l str,
    main: RecoverySize,
    limits: &'l Limits,
    stop: &'l mut Option<StopReason>,
    observer: &'l mut dyn Observer,
) -> impl FnMut(RecoverySize) -> Option<String> + 'l {
    let mut reported = 0;
    move |size| {
        let added = size.states.saturating_sub(std::mem::replace(&mut reported, size.states));
        observer.worked(added as u64 * STATE_WORK, main.bytes + size.bytes);
        let states = main.states + size.states;
        let out_of_memory = limits.out_of_memory(main.bytes + size.bytes);
        if let Some(reason) = out_of_memory.or(limits.out_of_states(states)) {
            return Some(stop.insert(reason).to_string());
        }
        observer.recovering(invariant, size.states);
        let levels = &[0];
        observer.look(&Progress::Exploring {
            states,
            transitions: 0,
            depth: 0,
            frontier: 0,
            levels,
            deepest: None,
        })
    }
}
