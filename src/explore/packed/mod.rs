//! The fast search. It explores the same graph as the reference search, with each state packed into
//! an exact integer.
//!
//! It discards obsolete messages and merges symmetric states, and proves both reductions as it
//! runs. `Limits::keep_obsolete` and `Limits::symmetry_from` disable them.
//!
//! A global state consists of one slot for each node, the fault budget spent so far, and the
//! monitors' states. A slot is a node's local state together with the messages in flight to it. There
//! are far fewer distinct slots than global states, so each part is interned, and a step is a few
//! table lookups.
//!
//! Read it in this order:
//!
//! - [`tables`]: **slots**, and the tables of their transitions.
//! - [`interned`] gives values ids; [`node_values`] and [`values`] hold the values.
//! - [`misses`]: missing table entries. [`fill`] computes them from the [`templates`] of each local
//!   state, which come from the cached handler [`calls`].
//! - [`key`]: a **key** is a state as one integer; [`wide`] holds keys of more than 128 bits.
//! - [`sleep`]: sleep sets; [`expand`]: expanding a state by arithmetic on its key.
//! - [`visited`] and [`parents`]: the visited set, which is also the queue, and each state's
//!   parent. [`tree`] compresses wide keys, [`index`](mod@index) finds keys, [`found_states`]
//!   selects their width, and [`frontier`] keeps unexpanded keys when only fingerprints are stored.
//! - [`check`]: which states need their invariants and goals evaluated.
//! - [`step_check`]: checking refinement mappings on every step.
//! - [`level`]: expanding a level in batches; [`worker`] and [`candidates`]: the parts of a batch;
//!   [`commit`]: committing a batch.
//! - [`trace`]: rebuilding a trace.
//! - [`symmetry`]: symmetry reduction and its proof.
//! - [`obsolete_messages`]: discarding obsolete messages, and its proof.
//! - [`reduced`]: the optional rules that leave out states.
//! - [`mod@coverage`]: the coverage report.
//! - [`large`]: checkpoints, spilling to disk, and distributed search.
//! - [`work`]: a measure of cost that needs no clock.
//! - [`rows`]: the underlying memo tables.
//!
//! Without those rules, it finds the same states in the same order as the reference search, and so
//! the same traces.

mod calls;
mod candidates;
mod check;
mod commit;
mod coverage;
mod expand;
mod fill;
mod found_states;
mod frontier;
mod index;
mod interned;
mod key;
pub(crate) mod large;
mod level;
mod misses;
mod node_values;
mod obsolete_messages;
mod parents;
pub(super) mod reduced;
mod rows;
mod search;
mod sleep;
mod step_check;
mod symmetry;
mod tables;
mod templates;
mod trace;
mod tree;
mod values;
mod visited;
mod wide;
mod work;
mod worker;

use crate::explore::error::{ExploreError, Fallback, InvalidOptions};
use crate::explore::{Exploration, Limits, ObsoleteMessages, reference};
use crate::observer::Observer;
use crate::protocol::Protocol;
use crate::scenario::verdict::Omission;
use crate::scenario::{DETERMINISTIC, RefinementKind};
use crate::system::replay::replay;
use crate::system::untyped::AnyScenario;
use reduced::Rules;
pub(super) use search::Packed;
pub(crate) use symmetry::symmetric_classes;

/// Explores a scenario; see [`explore`](super::explore). Starts again if the protocol learns that
/// it merged states that differ.
pub(super) fn explore(
    scenario: &AnyScenario,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Exploration, ExploreError> {
    // This call also resets the record of what the protocol has learned.
    if scenario.protocol.runtime().learns().is_none() {
        return explore_once(scenario, limits, observer);
    }
    loop {
        let explored = explore_once(scenario, limits, observer)?;
        for found in &explored.found {
            // States were merged, so this replay is the first time that the trace runs as a whole.
            replay(scenario, &found.trace, Some(&found.invariant));
        }
        // Nothing can be learned from nondeterministic handlers.
        let is_impure = explored.found.iter().any(|found| found.invariant == DETERMINISTIC);
        if is_impure || scenario.protocol.runtime().learns() != Some(true) {
            return Ok(explored);
        }
    }
}

fn explore_once(
    scenario: &AnyScenario,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Exploration, ExploreError> {
    if limits.reference && limits.fingerprint.is_some() {
        let reason = "the reference search compares whole states and has no fingerprints: use only \
                      one of Limits::reference and Limits::fingerprint";
        return Err(InvalidOptions(reason.to_string()).into());
    }
    if limits.reference || scenario.has_outline() {
        return reference::explore(scenario, limits, observer);
    }
    let explored = if limits.symmetric.is_empty() {
        symmetry::explore_detected_symmetry(scenario, limits, Rules::None, observer)
    } else {
        symmetry::explore_declared_symmetry(scenario, limits, observer)
    };
    let explored = match explored {
        Ok(explored) => explored,
        Err(reason) if limits.needs_packed_search() => {
            return Err(large::unsupported_error(&reason.to_string()));
        }
        Err(reason) => {
            let mut explored = reference::explore(scenario, limits, observer)?;
            explored.searched.fallback = Some(reason.to_string());
            if limits.coverage && scenario.has_refinement(RefinementKind::State) {
                // Only the fast search collects coverage, which those checks do not affect.
                let mut rest = scenario.clone();
                rest.invariants
                    .retain(|invariant| invariant.refinement() != Some(RefinementKind::State));
                let limits = Limits { states: Some(explored.states + 1), ..limits.clone() };
                explored.coverage = explore_once(&rest, &limits, observer)?.coverage;
            }
            return Ok(explored);
        }
    };
    check_claims(limits, explored, &mut |full| explore_once(scenario, full, observer))
}

/// Explores a scenario on set links with the rules of a reduced search.
///
/// # Errors
/// Returns the reason why a full search must be used.
pub(super) fn explore_reduced(
    scenario: &AnyScenario,
    limits: &Limits,
    rules: Rules,
    observer: &mut dyn Observer,
) -> Result<Exploration, Fallback> {
    let mut search =
        |limits: &Limits| symmetry::explore_detected_symmetry(scenario, limits, rules, observer);
    check_claims(limits, search(limits)?, &mut search)
}

/// Repeats a search with all messages if it has discarded some that were not obsolete. A bug is
/// often what makes the claim false, and its violation may need those messages.
fn check_claims<E>(
    limits: &Limits,
    explored: Exploration,
    search: &mut dyn FnMut(&Limits) -> Result<Exploration, E>,
) -> Result<Exploration, E> {
    let after_faults = explored.evidence.omitted.iter().find_map(|omission| match omission {
        Omission::UnsoundReduction(reason) => Some(reason),
        _ => None,
    });
    let reason = match (&explored.searched.obsolete_messages, after_faults) {
        (ObsoleteMessages::Refuted { why }, _) | (_, Some(why)) => why.clone(),
        _ => return Ok(explored),
    };
    let mut full = search(&Limits { keep_obsolete: true, ..limits.clone() })?;
    if !full.exhausted && full.found.is_empty() {
        // A trace without the discarded messages is a real run, if perhaps not a shortest one.
        full.found = explored.found;
        full.amend(|evidence| {
            evidence.violation = explored.evidence.violation;
            evidence.omitted.push(Omission::UnsoundReduction(reason.clone()));
        });
    }
    full.add_note(format!("obsolete messages were kept, as Protocol::ignores is wrong: {reason}"));
    full.searched.obsolete_messages = ObsoleteMessages::Refuted { why: reason };
    Ok(full)
}
