//! Searches exhaustively for a shorter trace, within the budget that the trace spent.

use crate::explore::{Exploration, Limits, explore};
use crate::observer::Observer;
use crate::protocol::ClientId;
use crate::scenario::verdict::Omission;
use crate::scenario::{ClientScript, Faults, InvariantKind, TimerBound};
use crate::shrink::fix_status::may_depend_on_samples;
use crate::shrink::step_budget::attempt_cost;
use crate::shrink::targets::Targets;
use crate::shrink::{Minimality, Shrinkable, TraceShrinker};
use crate::system::starts::{has_at_most_starts, initial_step_count};
use crate::system::untyped::{
    AnyAct, AnyProtocol, AnyScenario, AnyStep, AnyTimerRule, AnyTimers, Value,
};
use crate::util::vec_map::VecMap;
use crate::util::words::to_strings;

/// The longest trace that a search with other requests has a chance to shorten.
const MAX_LEN_FOR_REQUESTS: usize = 20;
/// The state limit of [`proves_shortest`].
const PROOF_STATES: usize = 50_000;
/// The states for each step of the trace that [`if_narrow`] may visit.
const NARROW_STATES: usize = 16;

/// Searches the budget of a trace if that has only a few states for each step, as when a counter
/// overflows. Returns whether it has continued with a shortest trace.
pub(super) fn if_narrow(shrinker: &mut TraceShrinker<'_>) -> bool {
    let steps = shrinker.failing.steps();
    let mut bounded = within_budget_of(&shrinker.scenario, &shrinker.failing);
    bounded.depth = Some(steps as u32);
    accept_first_within(shrinker, &bounded, shrinker.effort.states.min(NARROW_STATES * steps))
}

/// Replaces a shortest trace that has samples with one that a search finds, if there is one. That
/// one shows only the choices that matter, and a search can prove later that its violation is
/// fixed.
pub(super) fn without_samples(shrinker: &mut TraceShrinker<'_>) {
    if !may_depend_on_samples(&shrinker.scenario, &shrinker.failing) {
        return;
    }
    let mut bounded = within_budget_of(&shrinker.scenario, &shrinker.failing);
    bounded.depth = Some(shrinker.failing.steps() as u32);
    accept_first_found(shrinker, &bounded);
}

/// Searches for a shorter trace in which every simulated client may send its first requests. No other
/// stage adds a request, or gives one to another client.
pub(super) fn with_first_requests(shrinker: &mut TraceShrinker<'_>) {
    let (scenario, steps) = (&shrinker.scenario, shrinker.failing.steps());
    let Some(requests) = shrinker.allowed.requests.filter(|it| it.first_random.is_none()) else {
        return;
    };
    let mut bounded = within_budget_of(scenario, &shrinker.failing);
    let each = bounded.scripts.iter().map(|script| script.inputs.len() as u32).max().unwrap_or(1);
    let clients = scenario.simulated_clients();
    if clients == 0
        || !(2..=MAX_LEN_FOR_REQUESTS).contains(&steps)
        || is_recovery(scenario, &shrinker.violation.invariant)
    {
        return;
    }

    let script = |client| {
        let request = |number| {
            scenario.client_inputs(ClientId(client), number, requests.repeats).into_iter().next()
        };
        ClientScript { inputs: (0..each).map_while(request).collect() }
    };
    bounded.scripts = (0..clients).map(script).collect();
    bounded.depth = Some(steps as u32 - 1);
    accept_first_found(shrinker, &bounded);
}

/// Continues with the counterexample of `bounded`, and returns `true`, if it has one that is allowed.
fn accept_first_found(shrinker: &mut TraceShrinker<'_>, bounded: &AnyScenario) -> bool {
    accept_first_within(shrinker, bounded, shrinker.effort.states)
}

fn accept_first_within(
    shrinker: &mut TraceShrinker<'_>,
    bounded: &AnyScenario,
    states: usize,
) -> bool {
    let found = search(shrinker, bounded, states).map_or(Vec::new(), |explored| explored.found);
    if let Some(found) = found.into_iter().find(|it| it.invariant == shrinker.violation.invariant)
        && let Some(violation) = shrinker.violation_of(&found.trace)
    {
        shrinker.accept(found.trace, violation);
        return true;
    }
    false
}

/// Explores at most this many `states` of `bounded`, as far as the budget allows.
fn search(
    shrinker: &mut TraceShrinker<'_>,
    bounded: &AnyScenario,
    states: usize,
) -> Option<Exploration> {
    // To reach a state of programs, their steps are repeated from the start.
    let steps = shrinker.failing.steps() as u64;
    let state_cost =
        if bounded.runtime_kind().is_programs() { attempt_cost(bounded, steps) } else { 1 };
    let states = (states as u64).min(shrinker.budget.left() / state_cost) as usize;
    if !has_at_most_starts(bounded, states) {
        return None;
    }

    let only = Some(shrinker.violation.invariant.clone());
    let observer = &mut shrinker.metered();
    let limits =
        Limits { states: Some(states), only, threads: observer.threads(), ..Limits::default() };
    let explored = explore(bounded, &limits, observer).ok()?;
    shrinker.budget.spend(explored.states as u64 * state_cost);
    Some(explored)
}

/// Explores within the trace's budget to one step less than its length. A trace that is found is
/// the shortest. If the search completes without one, the current trace is.
pub(super) fn shorter(shrinker: &mut TraceShrinker<'_>) -> Minimality {
    let mut bounded = within_budget_of(&shrinker.scenario, &shrinker.failing);
    if shrinker.allowed.constrained {
        bounded.variant.ignores_constraints = shrinker.scenario.variant.ignores_constraints;
    }
    // The trace's own counts imply the other bounds on timers. A prefix need not keep their turns.
    if shrinker.allowed.searched && shrinker.scenario.prefix.is_none() {
        let has_turns = |rule: &&AnyTimerRule| matches!(rule.firing, TimerBound::Turns(_));
        bounded.timers.extend(shrinker.scenario.timers.iter().filter(has_turns).cloned());
    }
    let steps = shrinker.failing.len() - initial_step_count(&shrinker.failing);
    bounded.depth = Some(steps.saturating_sub(1) as u32);
    let Some(found) = search(shrinker, &bounded, shrinker.effort.states) else {
        return Minimality::LocallyMinimal;
    };
    let is_cut_off = |it: &Omission| matches!(it, Omission::Stopped(_) | Omission::Recovery { .. });
    let is_complete = found.exhausted && !found.evidence.omitted.iter().any(is_cut_off);
    let same = |invariant: &str| invariant == shrinker.violation.invariant;
    let shorter = found.found.into_iter().find(|found| same(&found.invariant));
    let within = to_strings(&bounded.exploration_bounds());
    match shorter {
        Some(found) if found.trace.len() < shrinker.failing.len() => {
            // The reason may be another one in the full scenario, where the trace is replayed.
            let Some(violation) = shrinker.violation_of(&found.trace) else {
                return Minimality::LocallyMinimal;
            };
            shrinker.accept(found.trace, violation);
            if is_recovery(&bounded, &shrinker.violation.invariant) {
                return self::shorter(shrinker);
            }
            Minimality::Shortest { within }
        }
        Some(_) => Minimality::Shortest { within },
        None if is_complete => Minimality::Shortest { within },
        None => Minimality::LocallyMinimal,
    }
}

/// Returns whether `invariant` is about recovery. Exploration then minimizes the whole run, of which
/// a trace has only the steps before faults stop, so the trace need not be a shortest one.
pub(crate) fn is_recovery(scenario: &AnyScenario, invariant: &str) -> bool {
    scenario.find_invariant(invariant).is_some_and(|found| found.kind() == InvariantKind::Recovers)
}

/// Returns whether a small search proves that no trace shorter than `trace` violates `invariant`.
pub(crate) fn proves_shortest(
    scenario: &AnyScenario,
    trace: &[AnyStep],
    invariant: &str,
    observer: &mut dyn Observer,
) -> bool {
    let Some(depth) = (trace.len() - initial_step_count(trace)).checked_sub(1) else { return true };
    let shallow = AnyScenario { depth: Some(depth as u32), ..scenario.clone() };
    let affordable = scenario.profile().search_states;
    let limits = Limits {
        states: Some(affordable.unwrap_or(PROOF_STATES)),
        only: Some(invariant.to_string()),
        threads: observer.threads(),
        ..Limits::default()
    };
    explore(&shallow, &limits, observer)
        .is_ok_and(|found| found.exhausted && found.found.is_empty())
}

/// Returns the scenario limited to the inputs, timeouts, faults and ticks that the trace spent.
pub(super) fn within_budget_of(scenario: &AnyScenario, trace: &[AnyStep]) -> AnyScenario {
    let mut bounded = scenario.ignoring_constraints();
    bounded.prefix = None;
    bounded.waypoints = Vec::new();
    bounded.depth = None;
    let mut faults = Faults::NONE;
    let mut timers: VecMap<&Value, u16> = VecMap::new();
    let mut scripts: Vec<ClientScript<AnyProtocol>> = Vec::new();
    let targets = Targets::new(scenario, trace);
    let mut ticks = vec![0_u64; scenario.nodes];
    // A long trace may overflow a budget, so saturate.
    let count = |spent: &mut u16| *spent = spent.saturating_add(1);
    for step in &trace[initial_step_count(trace)..] {
        match &step.act {
            AnyAct::Deliver { .. } => {}
            AnyAct::Drop { .. } => count(&mut faults.drops),
            AnyAct::Duplicate { .. } => count(&mut faults.duplicates),
            AnyAct::Crash => count(&mut faults.crashes),
            AnyAct::Restart => count(&mut faults.restarts),
            AnyAct::Wiped => count(&mut faults.wipes),
            AnyAct::Tick => {
                ticks.get_mut(step.node.index()).into_iter().for_each(|ticks| *ticks += 1)
            }
            AnyAct::Timeout(timer) => count(timers.get_or_default(timer)),
            AnyAct::Input { client, input } => {
                let index = usize::from(client.0);
                while scripts.len() <= index {
                    scripts.push(ClientScript { inputs: Vec::new() });
                }
                let to = targets.get(*client, input, step.node);
                scripts[index].inputs.push((to, input.clone()));
            }
        }
    }
    let total = timers.values().fold(0_u16, |total, fired| total.saturating_add(*fired));
    let per_timer = timers.iter().map(|(timer, fired)| AnyTimerRule {
        name: format!("{timer:?} timeouts"),
        of: AnyTimers::Exactly((*timer).clone()),
        firing: TimerBound::Times(*fired),
    });
    let rest = AnyTimerRule {
        name: "all timers".to_string(),
        of: AnyTimers::Like(|_| true),
        firing: TimerBound::Times(total),
    };
    bounded.timers = per_timer.chain([rest]).collect();
    // Resets have their own budget, or they could spend the timeouts of the trace.
    if let Some(rule) = scenario.timers.iter().find(|rule| scenario.reset_budget(rule).is_some()) {
        let resets = timers.iter().filter(|(timer, _)| rule.of.include(timer));
        let resets = resets.fold(0_u16, |total, (_, fired)| total.saturating_add(*fired));
        bounded.timers.push(AnyTimerRule { firing: TimerBound::Times(resets), ..rule.clone() });
    }
    let named = scenario.named_down();
    let is_added = |step: &AnyStep| step.act == AnyAct::Crash && named.contains(step.node);
    faults.crashes -= u16::from(trace.iter().any(is_added));
    bounded.faults = faults;
    bounded.set_max_down(scenario.down_limit().any);
    bounded.scripts = scripts;
    bounded.clocks.until = ticks.into_iter().max().unwrap_or(0);
    bounded
}
