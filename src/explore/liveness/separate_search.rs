//! Checks liveness in a second search, if other invariants needed the general one.

use crate::explore::findings::explore_with;
use crate::explore::transition_search::{TransitionSearch, is_used, why_not_used};
use crate::explore::{Exploration, Limits};
use crate::observer::Observer;
use crate::scenario::facts::Note;
use crate::scenario::verdict::Omission;
use crate::system::untyped::AnyScenario;

/// Adds the results for the liveness properties to those of the fast search. They remain
/// omissions if more than other invariants rules out the search for transition systems.
pub(crate) fn add_liveness(
    scenario: &AnyScenario,
    limits: &Limits,
    explored: &mut Exploration,
    observer: &mut dyn Observer,
) {
    let reason = why_not_used(scenario, limits);
    let skipped = |name: &str| Omission::liveness(name, &reason);
    let mut names = scenario.temporal_names(limits.only.as_deref());
    names.retain(|name| explored.evidence.omitted.contains(&skipped(name)));
    let is_done = !explored.found.is_empty() && !limits.all_invariants && limits.only.is_none();
    if names.is_empty() || is_done || is_used(scenario, limits) {
        return;
    }
    let mut liveness_only = scenario.clone();
    liveness_only.invariants.retain(|invariant| names.contains(&invariant.name));
    if !is_used(&liveness_only, limits) {
        return;
    }
    let Ok(second) = explore_with::<TransitionSearch<'_>>(&liveness_only, limits, observer) else {
        return;
    };
    for found in second.found {
        if explored.found.iter().all(|known| known.invariant != found.invariant) {
            explored.found.push(found);
        }
    }

    let facts = &mut explored.facts;
    let extent = format!("liveness in a search of its own, {}", second.facts.extent);
    facts.caveats.push(Note::Detail(extent));
    add_missing(&mut facts.caveats, second.facts.caveats);
    add_missing(&mut facts.notes, second.facts.notes);
    add_missing(&mut facts.missed, second.facts.missed);
    facts.undecided_liveness = second.facts.undecided_liveness;
    facts.stop = second.facts.stop.or(facts.stop.take());
    explored.exhausted &= second.exhausted;
    explored.amend(|evidence| {
        let second = second.evidence;
        if second.violation.is_some() && (evidence.violation.is_none() || limits.only.is_some()) {
            evidence.violation = second.violation;
        }
        evidence.omitted.retain(|omission| names.iter().all(|name| *omission != skipped(name)));
        evidence.omitted.extend(second.omitted);
        add_missing(&mut evidence.unreached, second.unreached);
    });
}

fn add_missing<T: PartialEq>(list: &mut Vec<T>, mut more: Vec<T>) {
    more.retain(|item| !list.contains(item));
    list.append(&mut more);
}
