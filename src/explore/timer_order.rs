//! Decides liveness again with the order of timers kept, if a failure needs another order.
//!
//! A pass under every order is stronger, and its search has fewer kinds of local state. So that one
//! comes first, and gives the counts.

use crate::explore::error::ExploreError;
use crate::explore::{Exploration, Found, Limits};
use crate::observer::Observer;
use crate::scenario::InvariantKind;
use crate::scenario::OrderUse;
use crate::scenario::facts::Note;
use crate::scenario::verdict::Omission;
use crate::system::SearchState;
use crate::system::untyped::AnyScenario;

/// Explores a scenario as it is.
type SearchFn<'s> =
    dyn Fn(&AnyScenario, &Limits, &mut dyn Observer) -> Result<Exploration, ExploreError> + 's;

/// Runs `search` under every order of timers, and again for the invariants that this leaves open.
pub(super) fn explore(
    scenario: &AnyScenario,
    limits: &Limits,
    observer: &mut dyn Observer,
    search: &SearchFn<'_>,
) -> Result<Exploration, ExploreError> {
    if scenario.variant.timer_order != OrderUse::Observed || !scenario.tracks_order() {
        return search(scenario, limits, observer);
    }

    let mut unordered = scenario.with_timer_order(OrderUse::Ignored);
    let mut limits = limits.clone();
    let mut decided = Vec::new();
    loop {
        let mut explored = search(&unordered, &limits, observer)?;
        let mut names = std::mem::take(&mut explored.facts.needs_order);
        let unconverged = explored.found.iter().filter_map(|found| drifted(scenario, found));
        let unconverged = Vec::from_iter(unconverged);
        names.extend(&unconverged);

        let is_done = unconverged.is_empty() && is_final(&explored, &limits);
        if !names.is_empty() && !is_done {
            let ordered = search_in_order(&unordered, &names, &limits, observer, search)?;
            if is_final(&ordered, &limits) {
                return Ok(ordered);
            }
            decided.push((names, ordered));
        }

        if unconverged.is_empty() {
            decided.into_iter().for_each(|(names, it)| explored.add_ordered(&names, it));
            return Ok(explored);
        }

        // Those violations may have ended the search before it had checked the other invariants.
        unordered.retain_invariants(|invariant| !unconverged.contains(&invariant.name));
        limits = limits.for_auxiliary_search();
    }
}

/// Returns the name of a violated `converges` invariant, if the trace breaks the order.
fn drifted(scenario: &AnyScenario, found: &Found) -> Option<&'static str> {
    let invariant = scenario.find_invariant(&found.invariant)?;
    let state = || SearchState::after_trace(scenario, &found.trace).0;
    let applies = invariant.kind() == InvariantKind::Converges && invariant.keeps_order();
    (applies && scenario.has_drifted(&state().world.nodes)).then_some(invariant.name)
}

/// Whether a search has found the violation that ends the check.
fn is_final(explored: &Exploration, limits: &Limits) -> bool {
    let is_wanted = |it: &Found| limits.only.as_ref().is_none_or(|only| it.invariant == *only);
    !limits.all_invariants && explored.found.iter().any(is_wanted)
}

/// Searches for violations of the invariants `names` in the runs that keep the order.
fn search_in_order(
    scenario: &AnyScenario,
    names: &[&str],
    limits: &Limits,
    observer: &mut dyn Observer,
    search: &SearchFn<'_>,
) -> Result<Exploration, ExploreError> {
    let mut ordered = scenario.with_timer_order(OrderUse::Enforced);
    // A violation of `converges` may have hidden one of safety, and this search may never end.
    let kinds = names.iter().filter_map(|name| Some(scenario.find_invariant(name)?.kind()));
    let keeps_safety = kinds.into_iter().any(|kind| kind == InvariantKind::Converges);
    ordered.retain_invariants(|it| names.contains(&it.name) || keeps_safety && !it.is_liveness());
    let limits = Limits { symmetric: Vec::new(), ..limits.for_auxiliary_search() };
    search(&ordered, &limits, observer)
}

impl Exploration {
    /// Adds what the `ordered` search has shown of the invariants `names`.
    fn add_ordered(&mut self, names: &[&'static str], ordered: Exploration) {
        for &name in names {
            let bound = ordered.facts.recovery.iter().find(|(other, _)| *other == name);
            if let Some(found) = ordered.found.iter().find(|found| found.invariant == name) {
                self.evidence.violation.get_or_insert_with(|| found.violation());
                self.found.push(found.clone());
            } else if let Some(&(_, bound)) = bound {
                self.facts.recovery.push((name, bound));
                self.add_pass_note(Note::ReliesOnDelays(name));
            } else {
                self.add_undecided(name, &ordered);
            }
        }

        self.recovers.extend(ordered.recovers);
        for note in ordered.facts.notes.into_iter().filter(|note| !note.is_about_unexercised()) {
            self.add_pass_note(note);
        }
        let facts = &mut self.facts;
        facts.known.extend(ordered.facts.known);
        facts.undecided_runs.extend(ordered.facts.undecided_runs);
        facts.stop = facts.stop.take().or(ordered.facts.stop);
        facts.has_samples |= ordered.facts.has_samples;
        if !self.found.is_empty() {
            facts.notes.clear();
        }
        self.derive();
    }

    fn add_pass_note(&mut self, note: Note) {
        if !self.facts.notes.contains(&note) {
            self.facts.notes.push(note);
        }
    }

    /// Records why the `ordered` search has neither proved nor refuted the invariant `name`.
    fn add_undecided(&mut self, name: &str, ordered: &Exploration) {
        let omitted = &ordered.evidence.omitted;
        let is_own =
            |it: &&_| matches!(it, Omission::Recovery { invariant, .. } if invariant == name);
        let (omission, is_stopped) = if let Some(own) = omitted.iter().find(is_own) {
            (own.clone(), ordered.facts.stopped_recovery.contains(own))
        } else {
            let unreached = || format!("never reached {}", ordered.evidence.unreached.join(", "));
            let why = format!(
                "a run fails if timers fire in another order than their delays allow, and the \
                 search that keeps their order has no result: {}",
                omitted.first().map_or_else(unreached, Omission::to_string)
            );
            let is_stopped = matches!(omitted.first(), Some(Omission::Stopped(_)));
            (Omission::Recovery { invariant: name.to_string(), why }, is_stopped)
        };

        if is_stopped {
            self.facts.stopped_recovery.push(omission.clone());
        }
        self.evidence.omitted.push(omission);
        self.exhausted = false;
    }
}
