//! The search of a service with one reordering and one preemption.
//!
//! A simulation goes beyond the scheduler's bounds anyway, but can miss a shallow race. Nobody has
//! requested this search, so only a violation changes the verdict.

use crate::check::CheckRequest;
use crate::check::jobs::Basis;
use crate::check::search::Search;
use crate::explore::Exploration;
use crate::observer::Observer;
use crate::protocol::Protocol;
use crate::scenario::facts::{Note, quote_all};
use crate::system::untyped::AnyScenario;
use crate::util::words::pluralize;

pub(super) struct WiderSearch {
    pub(super) search: Search,
    /// Its bounds, in words.
    bounds: String,
}

impl WiderSearch {
    /// Searches for at most `work`. Returns `None` if the scenario has no bounds to widen.
    pub(super) fn run(
        scenario: &AnyScenario,
        request: &CheckRequest,
        work: u64,
        observer: &mut dyn Observer,
    ) -> Option<WiderSearch> {
        let widened = scenario.protocol.runtime().widened();
        let (protocol, bounds) = widened.filter(|(wider, _)| *wider != scenario.protocol)?;
        let protocol = protocol.setting_aside(scenario.protocol.set_aside());
        let scenario = AnyScenario { protocol, ..scenario.clone() };
        let (mut search, _) = Search::all(&scenario, request, Basis::AllEngines);
        search.run_once(observer, work).ok()?;
        Some(WiderSearch { search, bounds })
    }

    /// Returns the result, if it has a violation.
    pub(super) fn violation(&self) -> Option<Exploration> {
        let mut result = self.search.violation()?.clone();
        let note = format!("found by a search with {}, which the check added", self.bounds);
        result.facts.notes.push(Note::Other(note));
        Some(result)
    }

    /// Says what the search has proved.
    pub(super) fn note(&self) -> Note {
        let Search { scenario, result, .. } = &self.search;
        let proved = scenario.invariants.iter().filter(|one| self.search.proves(one));
        let proved = Vec::from_iter(proved.map(|one| one.name));
        let depth = result.as_ref().and_then(|result| result.completed);
        let outcome = match depth {
            _ if !proved.is_empty() => format!("proved {}", quote_all(proved.into_iter())),
            _ if self.search.is_complete() => "found no violation".to_string(),
            Some(depth @ 1..) => {
                format!("did not end, and proved safety only for {}", pluralize(depth, "step"))
            }
            Some(0) | None => "did not end, and proved nothing".to_string(),
        };
        Note::Other(format!("a search with {} {outcome}", self.bounds))
    }
}
