//! Chooses the bounds that a check suggests, and says what they leave untested.
//!
//! Bounds without a crash or a timeout hide the bugs that a test is mostly written for. If the climb
//! could not afford those and safety lacks a proof, further searches try them for safety alone. They
//! come after all other work, and take none of its budget.

use std::ptr;

use crate::check::CheckRequest;
use crate::check::climb::{Climb, Probe};
use crate::check::jobs::Basis;
use crate::check::search::Search;
use crate::observer::Observer;
use crate::scenario::InvariantKind;
use crate::system::untyped::AnyInvariant;

impl Climb {
    /// Returns the search whose bounds a copy of the scenario should have.
    pub(super) fn suggested(&self) -> Option<&Probe> {
        let complete = self.chosen().find(|probe| self.keeps_crash_and_timeout(probe));
        let of_safety = self.of_safety.as_ref().filter(|it| it.search.violation().is_none());
        complete.or(of_safety).or_else(|| self.chosen().next())
    }

    /// Returns the searches that have ended with a pass, beginning with the suggested one.
    pub(super) fn proofs(&self) -> impl Iterator<Item = &Probe> {
        let suggested = self.suggested();
        let is_other = move |probe: &&Probe| suggested.is_none_or(|first| !ptr::eq(first, *probe));
        suggested.into_iter().chain(self.chosen().filter(is_other))
    }

    /// Unless some chosen bounds keep a crash and a timeout, spends up to this much `work` on safety
    /// within bounds that do.
    pub(super) fn add_suggestion(
        &mut self,
        request: &CheckRequest,
        mut work: u64,
        observer: &mut dyn Observer,
    ) {
        let Some(floor) = self.floor.take() else { return };
        let is_needed = self.suggested().is_some_and(|it| !self.keeps_crash_and_timeout(it));
        let Some(floor) = self.tried(&floor).filter(|_| is_needed) else { return };

        let request = CheckRequest { engine: None, reduce: true, ..request.clone() };
        let mut next = Some(self.space.with_crash_and_timeout(&floor.counts, &floor.result().cut));
        while let Some(counts) = next
            && observer.reached_limit().is_none()
        {
            let mut scenario = self.space.bounded(&counts);
            scenario.retain_invariants(is_safety);
            if scenario.invariants.is_empty() {
                return;
            }
            let (mut search, _) = Search::all(&scenario, &request, Basis::AllEngines);
            if search.run_once(observer, work).is_err() {
                return;
            }
            work = work.saturating_sub(search.work);

            let probe = Probe { counts, search };
            let is_violated = probe.search.violation().is_some();
            if !is_violated && !probe.is_pass() {
                return;
            }

            // Each further kind multiplies the states, so its search needs more than this one.
            let may_widen = !is_violated && work > probe.search.work;
            next =
                self.space.with_one_more(&probe.counts, &probe.result().cut).filter(|_| may_widen);
            self.of_safety = Some(probe);
        }
    }

    fn keeps_crash_and_timeout(&self, probe: &Probe) -> bool {
        self.space.with_crash_and_timeout(&probe.counts, &probe.result().cut) == probe.counts
    }

    /// Returns the advice to copy the scenario with the bounds of `probe`. `invariants` are those of
    /// the whole scenario.
    pub(super) fn advice(&self, probe: &Probe, invariants: &[AnyInvariant]) -> String {
        let is_left_out =
            |it: &&AnyInvariant| probe.search.scenario.find_invariant(it.name).is_none();
        let names = invariants.iter().filter(is_left_out).map(|it| format!("`{}`", it.name));
        let (names, calls) = (Vec::from_iter(names).join(" and "), self.added(probe).calls);
        let change = match (calls.is_empty(), names.is_empty()) {
            (true, true) => return "With a little more budget, it would end".to_string(),
            (true, false) => format!("without {names}"),
            (false, true) => "with these bounds".to_string(),
            (false, false) => format!("with these bounds, and without {names},"),
        };

        let left_out = self.space.left_out(&probe.counts, &probe.result().cut);
        let untested = left_out.map(|it| format!(", and tests {it}")).unwrap_or_default();
        let calls = String::from_iter(calls.iter().map(|call| format!("\n    {call}")));
        let end = if calls.is_empty() { "" } else { ":" };
        format!(
            "A copy of the scenario {change} can be searched to the end. Keep this one too, because \
             the check of the copy has few simulated runs{untested}{end}{calls}"
        )
    }
}

pub(super) fn is_safety(invariant: &AnyInvariant) -> bool {
    !invariant.is_liveness() && invariant.kind() != InvariantKind::Temporal
}
