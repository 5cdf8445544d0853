//! Searches for a path to a goal or a violation, and explains a search that finds none.

use super::error::Obstacle;
use super::{FoundPath, NoPath, Play};
use crate::explore::{Exploration, Limits, ReachError, explore, reach};
use crate::observer::Observer;
use crate::scenario::verdict::Verdict;
use crate::scenario::{NO_PANIC, Scenario};
use crate::system::replay::replayed;
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyScenario, AnyStep};
use crate::system::{Replay, Start};
use crate::util::words::{pluralize, quantity};

impl Play {
    /// Extends `path` by a shortest path, within the scenario's bounds, to the goal `target` or to a
    /// violation of the invariant `target`. A path that ends within the scenario's prefix is first
    /// extended by the rest of that.
    ///
    /// # Errors
    ///
    /// Returns the reason if no path is found.
    pub fn find(
        &self,
        path: &str,
        target: &str,
        limits: &Limits,
        observer: &mut dyn Observer,
    ) -> Result<FoundPath, NoPath> {
        let from = self.starting_after(self.decode(path).steps);
        if self.scenario.goals.iter().any(|goal| goal.name == target) {
            self.find_goal(&from, target, limits, observer)
        } else {
            self.find_violation(from, target, limits, observer)
        }
    }

    /// Returns the scenario whose search begins after the steps `taken`.
    fn starting_after(&self, taken: Vec<AnyStep>) -> AnyScenario {
        let setup = self.setup();
        let (taken, waypoints) = if setup.starts_with(&taken) {
            (setup.to_vec(), self.scenario.waypoints.clone())
        } else {
            (taken, Vec::new())
        };

        let mut steps = Start::of_trace(&self.scenario, &self.start_steps).steps;
        steps.extend(taken);
        let prefix = (!steps.is_empty()).then_some(("the steps so far", steps));
        Scenario { prefix, waypoints, ..self.scenario.clone() }
    }

    fn find_goal(
        &self,
        from: &AnyScenario,
        goal: &str,
        limits: &Limits,
        observer: &mut dyn Observer,
    ) -> Result<FoundPath, NoPath> {
        let limits = limits.for_auxiliary_search();
        let mut explored = None;
        let mut search = |derived: AnyScenario| {
            let result = explore(&derived, &limits, observer)?;
            Ok(explored.insert(result).clone())
        };
        match (reach::reach(from, goal, &mut search), explored) {
            (Ok(trace), _) => Ok(FoundPath { way: self.codes_of(&trace), file: None }),
            (Err(ReachError::NotReached(_)), Some(explored)) => {
                Err(self.no_path(&explored, &format!("a run that reaches `{goal}`")))
            }
            (Err(error), _) => Err(NoPath::because(error.into())),
        }
    }

    fn find_violation(
        &self,
        mut from: AnyScenario,
        target: &str,
        limits: &Limits,
        observer: &mut dyn Observer,
    ) -> Result<FoundPath, NoPath> {
        from.require_property(target).map_err(NoPath::because)?;
        let invariant = self.scenario.find_invariant(target);
        let path = |trace: &[AnyStep], violation| {
            // A path cannot show a violation of liveness, so that comes with a file.
            let is_liveness = invariant.is_some_and(|it| self.needs_search(it));
            let file = is_liveness.then(|| self.file(trace.to_vec(), violation));
            FoundPath { way: self.codes_of(trace), file: file.flatten() }
        };

        // The steps so far may have violated it. Whether they recover, or form a lasso, is left to the search.
        if let Some((_, steps)) = &from.prefix
            && invariant.is_none_or(|it| it.convergence_rules().is_some() || !self.needs_search(it))
            && let Replay::Breaks { steps: length, violation } =
                replayed(&from, steps, Some(target))
        {
            return Ok(path(&steps[..length], violation));
        }

        // Other invariants may already be violated, and a search cannot start in such a state.
        from.retain_invariants(|invariant| invariant.name == target);
        from.goals.clear();
        let limits = Limits { only: Some(target.to_string()), ..limits.clone() };
        let explored =
            explore(&from, &limits, observer).map_err(|error| NoPath::because(error.into()))?;
        match explored.found.iter().find(|found| found.invariant == target) {
            Some(found) => Ok(path(&found.trace, found.violation())),
            None => Err(self.no_path(&explored, &format!("a violation of `{target}`"))),
        }
    }

    fn codes_of(&self, trace: &[AnyStep]) -> Vec<String> {
        self.encode(&trace[initial_step_count(trace)..])
    }

    /// Says why a search has not found `sought`, such as ``a violation of `mutex` ``.
    fn no_path(&self, explored: &Exploration, sought: &str) -> NoPath {
        let states = quantity(explored.states as u64, "state");
        let mut obstacle = None;
        let mut sentence = match (&explored.verdict, explored.found.first()) {
            (_, Some(other)) => {
                // A panic is usually the result of an earlier violation, which says more.
                let steps = &other.trace[initial_step_count(&other.trace)..];
                let first = self.first_violations(steps).into_iter().next();
                let (length, name) = first
                    .map_or((steps.len(), other.invariant.clone()), |(at, it)| (at, it.invariant));
                let failure = match name.as_str() {
                    NO_PANIC => "a node's code panics".to_string(),
                    _ => format!("`{name}` is violated"),
                };
                obstacle = Some(Obstacle { name, way: self.encode(&steps[..length]) });
                format!(
                    "The search for {sought} could not finish, because another failure is in the \
                     way: {failure} after {}.",
                    pluralize(length, "step")
                )
            }
            (Verdict::Inconclusive { why, .. }, _) => format!(
                "The search has not found {sought} in {states}, but there may be one. It is \
                 incomplete: {why}."
            ),
            (Verdict::Vacuous { missing }, _) => format!(
                "From here, there is no schedule with {sought} within the bounds. But the search \
                 could hardly test that, because it never reached: {}.",
                missing.join(", ")
            ),
            (Verdict::Holds { .. } | Verdict::Violated { .. }, _) => format!(
                "The search has tried every schedule from here within the bounds ({states}), and \
                 has not found {sought}."
            ),
        };

        if obstacle.is_none() {
            if let Some(bug) = self.scenario.bug.as_ref().filter(|_| explored.marks.is_empty()) {
                sentence += &format!(" It never reached the code of the bug {bug}.");
            }
            let unexercised = explored.facts.summary.unexercised.iter();
            let notes = explored.facts.notes.iter().map(|note| format!("{note:#}"));
            for note in notes.chain(unexercised.map(|miss| format!("it {}", miss.to_warning()))) {
                sentence += &format!(" Note: {note}.");
            }
        }

        let bounds = self.scenario.exploration_bounds();
        let bounds = bounds.iter().map(|bound| format!("{bound:#}")).collect();
        NoPath { sentence, bounds, obstacle }
    }
}
