//! The searches that prove a scenario's properties.

use crate::explore::{Exploration, ExploreOptions, Limits, reducible_part};
use crate::facts::{Note, StopReason};
use crate::scenario::InvariantKind;
use crate::system::untyped::{AnyAct, AnyInvariant, AnyScenario};
use crate::testing::Checked;
use crate::testing::check::turn::SearchTurn;
use crate::testing::checked::from_exploration;
use crate::testing::progress::TestObserver;
use crate::verdict::Omission;

/// The most states of a search without reductions.
const SHALLOW_STATES: usize = 30_000;

/// A search that starts again in each turn, so that it holds no memory in between.
pub(super) struct Search {
    scenario: AnyScenario,
    options: ExploreOptions,
    result: Option<Exploration>,
    /// Whether more work would not change the result.
    pub(super) has_ended: bool,
}

impl Search {
    /// Returns the searches of a scenario. The last one checks all of its properties. If that one
    /// cannot be reduced, a reduced search of some of them may come first.
    pub(super) fn all(scenario: &AnyScenario, limits: &Limits) -> Vec<Search> {
        let search = |scenario, reduce| {
            let options = ExploreOptions::from(limits.clone()).reduce(reduce);
            Search { scenario, options, result: None, has_ended: false }
        };
        let full = search(scenario.clone(), false);
        match reducible_part(scenario, limits) {
            Some(part) if part.invariants.len() == scenario.invariants.len() => {
                vec![search(part, true)]
            }
            Some(part) if !part.invariants.is_empty() => vec![search(part, true), full],
            _ => vec![full],
        }
    }

    /// Takes a turn, and returns the work that is left.
    pub(super) fn run(&mut self, observer: &mut TestObserver, work: u64) -> Result<u64, String> {
        self.run_with(&self.options.clone(), SearchTurn::new(observer, work, false))
    }

    /// Takes a turn without reductions, which cost more than they save in a small search.
    pub(super) fn run_shallow(
        &mut self,
        observer: &mut TestObserver,
        work: u64,
    ) -> Result<(), String> {
        let options = self.options.clone().reduce(false).states(SHALLOW_STATES);
        self.run_with(&options, SearchTurn::new(observer, work, false)).map(drop)
    }

    fn run_with(
        &mut self,
        options: &ExploreOptions,
        mut turn: SearchTurn<'_>,
    ) -> Result<u64, String> {
        let explored = options.explore(&self.scenario, &mut turn)?;
        let is_cut_off = turn.work_left() == 0
            || matches!(explored.searched.facts.stop, Some(StopReason::StateLimit(_)));
        self.has_ended = !is_cut_off || explored.evidence.omitted.is_empty();
        // A reduced search may spend its whole turn on preparations.
        let is_shallower = explored.completed.is_some()
            && self.result.as_ref().is_some_and(|earlier| earlier.completed > explored.completed);
        if self.has_ended || !explored.found.is_empty() || !is_shallower {
            self.result = Some(explored);
        }
        Ok(turn.work_left())
    }

    /// Searches briefly, and says what varies most.
    pub(super) fn growth_hint(&self, observer: &mut TestObserver, work: u64) -> Option<String> {
        let turn = &mut SearchTurn::new(observer, work, true);
        self.options
            .clone()
            .reduce(false)
            .explore(&self.scenario, turn)
            .ok()?
            .searched
            .facts
            .growth_hint
    }

    /// Returns the result of the turn that got furthest.
    pub(super) fn result(&self) -> &Exploration {
        self.result.as_ref().expect("a search that has had a turn")
    }

    pub(super) fn has_violation(&self) -> bool {
        !self.result().found.is_empty()
    }

    /// Returns the result of the check of `scenario`, in which this search has found a violation.
    pub(super) fn violation(&self, scenario: &AnyScenario, observer: &mut TestObserver) -> Checked {
        let mut checked = from_exploration(scenario, self.result(), None, observer);
        let steps = checked.counterexample.iter().flat_map(|(_, file)| &file.steps);
        let inputs = steps.filter(|step| matches!(step.act, AnyAct::Input { .. })).count();
        if inputs > 1 && scenario.waits_without_retries() {
            let note = "in a search, a client may send its next input before it has an answer; \
                        Protocol::accepts or Scenario::input_guard makes it wait";
            checked.facts.notes.push(Note::Other(note.to_string()));
        }
        checked
    }

    /// Returns whether the search has too many states for its work or its memory.
    pub(super) fn is_too_large(&self) -> bool {
        let stop = &self.result().searched.facts.stop;
        !self.has_ended
            || matches!(stop, Some(StopReason::MemoryLimit(_) | StopReason::TooManyStates))
    }

    /// Returns whether the search has checked this invariant to the end.
    pub(super) fn proves(&self, invariant: &AnyInvariant) -> bool {
        let Some(Exploration { evidence, searched, .. }) = &self.result else { return false };
        // Recovery is checked after everything else, and for each invariant separately.
        let is_unrelated = |omission: &Omission| match omission {
            Omission::FaultNotInjected(_) => {
                !invariant.recovery_rules().is_some_and(|rules| rules.despite_loss)
            }
            omission => matches!(omission, Omission::Recovery { .. }),
        };
        let recovers = searched.facts.recovery.iter().any(|(name, _)| *name == invariant.name);
        self.scenario.find_invariant(invariant.name).is_some()
            && evidence.unreached.is_empty()
            && evidence.omitted.iter().all(is_unrelated)
            && (recovers || invariant.kind() != InvariantKind::Recovers)
    }
}
