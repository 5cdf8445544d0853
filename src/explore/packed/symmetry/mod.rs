//! Symmetry reduction: states that differ only in the names of nodes are searched once.
//!
//! Symmetry need not be declared. [`proof`] evaluates handlers, monitors and invariants under every
//! renaming, which both derives the images of a state and proves the symmetry. [`group`] holds the
//! renamings, [`orbits`] the images of ids, and [`images`] those of slots. Each state is stored in
//! its [`canonical`] form and counted for all states that it represents, so the reported counts equal those of an unreduced
//! search.
//!
//! Short searches detect the symmetric nodes, one pair at a time. If the proof fails later, the
//! search starts again without that symmetry, which only costs time.

mod asymmetry;
pub(super) mod canonical;
pub(super) mod group;
mod images;
mod matching;
pub(super) mod orbits;
pub(super) mod proof;
mod recovery_proof;

use crate::explore::findings::by_waypoints;
use crate::explore::packed::key::{Layout, Word};
use crate::explore::packed::level::Core;
use crate::explore::packed::misses::Misses;
use crate::explore::packed::search::Packed;
use crate::explore::packed::symmetry::asymmetry::Asymmetry;
use crate::explore::packed::symmetry::group::{Group, Renaming, exchanges};
use crate::explore::packed::values::Values;
use crate::explore::threads::Threads;
use crate::explore::{Exploration, Limits, Symmetry};
use crate::observer::{DiskUse, NoObserver, Observer, Progress};
use crate::protocol::{NodeId, Protocol};
use crate::scenario::invariant::{InvariantKind, Violation};
use crate::system::untyped::AnyScenario;

/// The largest cluster for which symmetry reduction is used.
pub(super) const MOST_NODES: usize = 8;

/// The largest symmetry group: twice that of five nodes. The size must fit in a byte.
pub(super) const MOST_RENAMINGS: usize = 240;

/// A search of fewer states ends before symmetry reduction would pay off.
const SMALL: usize = 30_000;

/// The number of states from which a single exchange pays off. It at most halves the states.
const PAIR: usize = 300_000;

/// A violation that is found among fewer states is searched for again without the reduction.
const AGAIN: usize = 10_000_000;

/// The number of states searched to test whether two nodes are symmetric: at first, and after a
/// proof has failed.
const PROBES: [usize; 2] = [2_000, 50_000];

/// Explores a scenario, and uses its symmetry if it is large and has one.
pub(super) fn explored(
    scenario: &AnyScenario,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Exploration, String> {
    let by_name =
        |observer: &mut dyn Observer| by_waypoints::<Packed<'_>>(scenario, limits, observer);
    let from = limits.by_name.unwrap_or(SMALL);
    if limits.states.is_some() || from == usize::MAX {
        return by_name(observer);
    }
    if let Some(why) = symmetry_obstacle(scenario, limits) {
        let explored = by_name(observer)?;
        return Ok(if explored.states < from { explored } else { without_symmetry(explored, why) });
    }
    let mut asks = SymmetryProbe { scenario, limits, from, observer, found: None };
    let explored = by_name(&mut asks)?;
    let exchanges = match asks.found {
        None => return Ok(explored),
        Some(Err(why)) => return Ok(without_symmetry(explored, &why)),
        Some(Ok(exchanges)) => exchanges,
    };
    let found =
        explored_with(scenario, limits, observer, &exchanges).or_else(|why| match interchangeable(
            scenario, limits, PROBES[1],
        ) {
            Ok(fewer) if fewer != exchanges => explored_with(scenario, limits, observer, &fewer),
            Ok(_) | Err(_) => Err(why),
        });
    match found {
        Err(why) => Ok(without_symmetry(by_name(observer)?, &why)),
        // Prefer the trace and the counts of the unreduced search, if it finds a violation within
        // the limits.
        Ok(found) if from > 0 && !found.found.is_empty() && found.states < AGAIN => {
            let again = by_name(observer).ok().filter(|again| !again.found.is_empty());
            Ok(again.unwrap_or(found))
        }
        found => found,
    }
}

/// Explores with the nodes in [`Limits::alike`] treated as symmetric. Evidence that two of them
/// behave differently is a violation. If the proof merely fails, the result says why, and the
/// caller reports that as an [`Omission::Symmetry`](crate::Omission::Symmetry).
pub(super) fn explore_declared_symmetry(
    scenario: &AnyScenario,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Exploration, String> {
    let named = scenario.nodes_named(&limits.alike)?;
    let stays = |it: &Renaming, node: NodeId| usize::from(it.nodes[node.index()]) == node.index();
    let among_them = |it: &Renaming| named.iter().filter(|node| !stays(it, **node)).count() == 2;
    let exchanges: Vec<Renaming> = exchanges(scenario).into_iter().filter(among_them).collect();
    let why = match symmetry_obstacle(scenario, limits) {
        Some(why) => Some(why),
        None if exchanges.len() < named.len() * (named.len() - 1) / 2 => {
            Some("the scenario does not treat these nodes symmetrically")
        }
        None if Group::of(&exchanges, scenario).is_none() => Some("there are too many of them"),
        None => None,
    };
    if let Some(why) = why {
        return Ok(without_symmetry(by_waypoints::<Packed<'_>>(scenario, limits, observer)?, why));
    }
    explored_with(scenario, limits, observer, &exchanges).or_else(|reason| {
        let explored = by_waypoints::<Packed<'_>>(scenario, limits, observer)?;
        let mut explored = without_symmetry(explored, &reason);
        if explored.found.is_empty()
            && let Asymmetry::Differs(evidence) = Asymmetry::find(scenario, &exchanges)
        {
            let reason =
                format!("{}; the proof failed here: {reason}", scenario.with_node_names(&evidence));
            let violation = Violation { invariant: "interchangeable".to_string(), reason };
            explored.amend(|evidence| evidence.violation = Some(violation));
        }
        Ok(explored)
    })
}

fn without_symmetry(mut explored: Exploration, why: &str) -> Exploration {
    explored.searched.symmetry = Symmetry::None { why: why.to_string() };
    explored
}

/// Wraps an observer. Once the search is large, it tests for symmetric nodes, and stops the search
/// if there are any.
struct SymmetryProbe<'a> {
    scenario: &'a AnyScenario,
    limits: &'a Limits,
    /// The number of states at which to test.
    from: usize,
    observer: &'a mut dyn Observer,
    /// After the test: the exchanges that passed, or why there are none.
    found: Option<Result<Vec<Renaming>, String>>,
}

impl Observer for SymmetryProbe<'_> {
    fn look(&mut self, progress: &Progress<'_>) -> Option<String> {
        if let Progress::Exploring { states, .. } = progress
            && *states >= self.from
            && self.found.is_none()
        {
            let found = interchangeable(self.scenario, self.limits, PROBES[0]);
            match &found {
                Ok(exchanges) if exchanges.len() == 1 && (1..PAIR).contains(&self.from) => {
                    self.from = PAIR;
                }
                _ => self.found = Some(found),
            }
        }
        match &self.found {
            Some(Ok(_)) => Some("some nodes are symmetric".to_string()),
            _ => self.observer.look(progress),
        }
    }

    fn recovering(&mut self, invariant: &str, states: usize) {
        self.observer.recovering(invariant, states);
    }

    fn wants_checkpoint(&mut self, level_ended: bool) -> bool {
        self.observer.wants_checkpoint(level_ended)
    }

    fn stored(&mut self, how: DiskUse, states: usize) {
        self.observer.stored(how, states);
    }
}

/// Returns why symmetry reduction cannot be used for this scenario, whatever the protocol does.
fn symmetry_obstacle(scenario: &AnyScenario, limits: &Limits) -> Option<&'static str> {
    let looks = scenario.offered.is_some() || !scenario.patience.is_empty();
    let reasons = [
        (scenario.nodes > MOST_NODES, "there are more than 8 nodes"),
        (!scenario.waypoints.is_empty(), "the search uses waypoints"),
        (
            looks && scenario.has_invariant(InvariantKind::Recovers),
            "a recovery invariant is combined with conditional inputs or timing assumptions",
        ),
        (scenario.protocol.learns().is_some(), "the protocol merges states"),
        (scenario.maps_states(), "a refinement mapping must see every step"),
        (limits.coverage, "coverage is reported for each node"),
        (limits.fingerprint.is_some(), "only fingerprints are kept"),
    ];
    reasons.into_iter().find_map(|(counts, why)| counts.then_some(why))
}

/// Returns the exchanges of nodes and of clients that are symmetries within the first `probe`
/// states.
///
/// # Errors
/// Returns the reason why there are none.
fn interchangeable(
    scenario: &AnyScenario,
    limits: &Limits,
    probe: usize,
) -> Result<Vec<Renaming>, String> {
    let mut why = match scenario.nodes {
        1 => "there is one node".to_string(),
        _ => "the scenario treats each node differently".to_string(),
    };
    let few = Limits { states: Some(probe), spill: None, ..limits.for_a_side_search() };
    let (mut found, mut known) = (Vec::new(), Group::of(&[], scenario));
    for exchange in exchanges(scenario) {
        if known.as_ref().is_some_and(|known| known.has(&exchange)) {
            continue;
        }
        let more = [&found[..], std::slice::from_ref(&exchange)].concat();
        let Some(larger) = Group::of(&more, scenario) else { continue };
        match explored_with(scenario, &few, &mut NoObserver, &[exchange]) {
            Ok(_) => (found, known) = (more, Some(larger)),
            Err(differ) => why = differ,
        }
    }
    if found.is_empty() { Err(why) } else { Ok(found) }
}

/// Explores a scenario, assuming that these exchanges are symmetries.
///
/// # Errors
/// Describes where the proof fails.
fn explored_with(
    scenario: &AnyScenario,
    limits: &Limits,
    observer: &mut dyn Observer,
    exchanges: &[Renaming],
) -> Result<Exploration, String> {
    let exchanges = exchanges.iter().map(|it| [it.nodes.clone(), it.lanes.clone()]).collect();
    let limits = Limits { interchangeable: exchanges, ..limits.clone() };
    by_waypoints::<Packed<'_>>(scenario, &limits, observer)
        .map_err(|why| scenario.with_node_names(&why))
}

/// Returns the group that [`Limits::interchangeable`] generates, unless it is trivial.
pub(super) fn asked_for(scenario: &AnyScenario, limits: &Limits) -> Option<Group> {
    let exchanges = limits.interchangeable.iter().cloned();
    let exchanges: Vec<Renaming> =
        exchanges.map(|[nodes, lanes]| Renaming { nodes, lanes }).collect();
    Group::of(&exchanges, scenario).filter(|group| group.len() > 1)
}

impl Core<'_> {
    /// Returns the number of states that a stored state represents.
    pub(super) fn stands_for<W: Word>(
        &mut self,
        layout: &Layout,
        values: &mut Values<'_>,
        key: W,
    ) -> Result<u64, String> {
        loop {
            let mut misses = Misses::default();
            match self.tables.stands_for(layout, key, &mut misses) {
                Some(many) => return Ok(many),
                None => values.fill(&mut self.tables, &[&misses], Threads::ONE)?,
            }
        }
    }
}
