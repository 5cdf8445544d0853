//! The fast search: the same graph as the plain search, with worlds as exact integers. What is proved to make no
//! difference is left out of it, but for `--full` and `--by-name`: dead mail, and the names of nodes.
//!
//! Read it in this order:
//! - [`tables`]: what a **slot** is, and what is known of slots as numbers.
//! - [`interned`]: how values get numbers; [`place`] and [`values`]: the values behind the numbers.
//! - [`calls`]: what can happen at a slot; handlers, called once each.
//! - [`key`]: a **key** is a state as one exact integer; [`wide`] holds those of more than 128 bits.
//! - [`sleep`]: which steps of a state need not be taken; [`expand`]: how a state is expanded, by
//!   arithmetic on its key.
//! - [`visited`] and [`parents`]: the states found, which are the queue, too, and their parents;
//!   [`tree`]: what is stored of wide keys; [`index`](mod@index): how what is stored is found;
//!   [`found_states`]: the widths there are; [`frontier`]: keys of which only fingerprints are stored.
//! - [`check`]: where invariants and goals have to be looked at.
//! - [`candidates`] and [`level`]: how a level is expanded, batch by batch; [`merge`]: how a batch
//!   becomes part of what was found.
//! - [`trace`]: how a trace is rebuilt.
//! - [`symmetry`]: nodes that may exchange their names, and the proof.
//! - [`dead`]: mail that may be forgotten, and the proof.
//! - [`mod@coverage`]: what all of these remember, as a report.
//! - [`team`]: how several threads expand a batch.
//! - [`large`]: checkpoints, states on disk, and several machines.
//! - [`rows`]: the memo tables under all of it.
//!
//! It finds the same states in the same order as the plain search, and so the same traces.

mod calls;
mod candidates;
mod check;
mod coverage;
mod dead;
mod expand;
mod found_states;
mod frontier;
mod index;
mod interned;
mod key;
pub(super) mod large;
mod level;
mod merge;
mod parents;
mod place;
mod rows;
mod search;
mod sleep;
mod symmetry;
mod tables;
mod team;
mod trace;
mod tree;
mod values;
mod visited;
mod wide;

use crate::explore::findings;
use crate::explore::{DeadMail, Exploration, Limits, reference};
use crate::observer::Observer;
use crate::protocol::Protocol;
use crate::scenario::invariant::DETERMINISTIC;
use crate::system::replay::replay;
use crate::system::untyped::{AnyScenario, AnyStep};
use crate::verdict::{Omission, Verdict};
use crate::words::many;
use search::Packed;

/// Explores a scenario; see [`explore`](super::explore). It begins anew where the protocol took
/// different states for equal ones.
pub(super) fn explore(
    scenario: &AnyScenario,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Exploration, String> {
    // What was learned since the last search.
    if scenario.protocol.learns().is_none() {
        return once(scenario, limits, observer);
    }
    loop {
        let explored = once(scenario, limits, observer)?;
        for found in &explored.found {
            // States were merged, and this is the first time that it happens as a whole.
            replay(scenario, &found.trace, Some(&found.invariant));
        }
        // Of handlers that are no functions there is nothing to learn.
        let is_impure = explored.found.iter().any(|found| found.invariant == DETERMINISTIC);
        if is_impure || scenario.protocol.learns() != Some(true) {
            return Ok(explored);
        }
    }
}

fn once(
    scenario: &AnyScenario,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Exploration, String> {
    if limits.plain && limits.fingerprint.is_some() {
        return Err(
            "the plain search compares whole worlds and keeps no fingerprints: ask for one \
                    of --reference and --fingerprint (Limits::plain, Limits::fingerprint)"
                .to_string(),
        );
    }
    if limits.plain {
        return reference::explore(scenario, limits, observer);
    }
    let is_asked = !limits.alike.is_empty();
    let search = if is_asked { symmetry::explored_alike } else { symmetry::explored };
    let mut explored = match search(scenario, limits, observer) {
        Ok(explored) => explored,
        Err(why) if limits.needs_keys() => return Err(large::needs_keys(&why)),
        Err(why) => {
            let mut explored = reference::explore(scenario, limits, observer)?;
            explored.searched.fallback = Some(why);
            return Ok(explored);
        }
    };
    let DeadMail::Refuted { why } = &explored.searched.dead_mail else {
        return Ok(explored);
    };
    let why = why.clone();
    let violated = matches!(explored.verdict, Verdict::Violated { .. });
    if scenario.bug.is_some() || violated {
        // A claim that only a bug makes false, or a trace that may not be the shortest.
        let full = Limits { full: true, ..limits.clone() };
        explored = once(scenario, &full, observer)?;
        explored.searched.dead_mail = DeadMail::Refuted { why };
        return Ok(explored);
    }
    let covered = format!(
        "{}, {}; a search of the full space (--full) needs no such claim",
        many(explored.states, "state"),
        many(explored.transitions, "transition")
    );
    explored.amend(|evidence| {
        evidence.omitted.insert(0, Omission::UnsoundReduction(why));
        evidence.covered = covered;
    });
    explored.exhausted = false;
    Ok(explored)
}

/// A shortest way by a scenario's waypoints; see [`way`](super::way).
pub(super) fn way(
    scenario: &AnyScenario,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Vec<AnyStep>, String> {
    if !limits.plain
        && let Ok(way) = findings::way::<Packed<'_>>(scenario, limits, observer)
    {
        return way;
    }
    reference::way(scenario, limits, observer)
}
