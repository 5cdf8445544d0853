//! Interactive stepping through a scenario.
//!
//! A [`Play`] has no current position. Each call takes a path: one code per step, joined by
//! dots, such as `0c.4k`. A code is the step's index among the enabled steps, followed by a
//! checksum letter that detects stale paths.
//!
//! Finding that index calls every enabled handler, which is too slow for long runs. So `r` stands for
//! the next step of a long recorded run, or of one of real programs. Other late steps have the index
//! of their action and that of its outcome: `12-0k`.

// `path` decodes a path, `position` takes its steps, and `menu` lists those that can follow. `view`
// has the result, `logs` where its logs differ, and `long_run` limits it to the last steps. `data`
// converts it for the `page`. `verdict` judges a run and saves it, `export` saves a page, `file` opens a
// counterexample, and `search` finds a path. `live` lets the cluster run by itself.

mod data;
mod error;
mod export;
mod file;
#[cfg(feature = "live")]
pub(crate) mod live;
mod logs;
pub(crate) mod long_run;
mod menu;
pub(crate) mod page;
mod path;
mod position;
mod search;
mod verdict;
mod view;

use std::sync::{Arc, OnceLock};

use self::file::Departure;
#[cfg(feature = "live")]
use self::live::Simulated;
use self::logs::Fork;
use self::long_run::{WindowCache, WindowStart};
use self::path::DecodedPath;
use self::position::{Detail, PlayPosition};
use self::view::{Aftermath, Annotations};
use crate::explain::bug_step::{Difference, Taken, difference};
use crate::explain::described::Wording;
use crate::explain::folds::{Fold, find_folds};
use crate::explain::liveness::Unrecovered;
use crate::explain::renderer::Renderer;
use crate::protocol::{Protocol, Step};
use crate::scenario::Scenario;
use crate::system::causality::{CausalStep, causes, conflicting_steps};
use crate::system::replay::without_monitors;
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyInvariant, AnyScenario, AnyStep, untyped_steps};
use crate::system::{SearchState, Start};
use crate::util::lists::distinct;

pub use self::error::{NoPath, SaveError};
#[cfg(feature = "live")]
pub use self::live::save_simulation;
pub use self::view::{
    BlockedMessage, BuggyStep, Card, Effect, FoundPath, Menu, PossibleStep, Recording, View,
};
pub use crate::explain::Highlights;
pub use crate::protocol::asides::{remark, show_lost};
pub use crate::protocol::label::Label;
pub use crate::protocol::state_view::{LogView, StateView};

/// The number of steps above which a run is long.
const LONG_RUN: usize = 100;

/// The page is not about one invariant, because the reader can take other steps.
const WORDING: Wording<'_> = Wording::Described { violated: None };

/// A scenario to step through, with an optional recorded trace.
#[derive(Clone)]
pub struct Play {
    scenario: AnyScenario,
    /// The scenario without invariants and goals, for rendering.
    unmonitored: AnyScenario,
    /// The scenario with the invariants that the steps of a run can violate.
    judged: AnyScenario,
    /// The scenario without its injected bug.
    correct: Option<AnyScenario>,
    /// The choices that nodes made at startup in the recorded trace.
    start_steps: Vec<AnyStep>,
    recorded: Vec<AnyStep>,
    /// Whether the recorded trace was given, and is not only the scenario's prefix.
    is_saved: bool,
    /// The recorded run with its violation. One that fails to recover goes on after faults stop.
    unrecovered: Option<Unrecovered>,
    /// The text of the file that the recorded trace is from, and why that does not replay.
    opened: Option<Arc<str>>,
    damage: Option<String>,
    /// The run of a simulation that the page opens.
    #[cfg(feature = "live")]
    simulated: Option<Arc<Simulated>>,
    /// What follows the recorded steps, if they are those of a bug that is not enabled.
    departure: Option<Departure>,
    /// The bug that this scenario or the other one has.
    known_bug: Option<KnownBug>,
    highlights: Highlights,
    /// The codes of the recorded steps that can be replayed, and those of the scenario's prefix.
    recorded_codes: OnceLock<Vec<String>>,
    setup_codes: OnceLock<Vec<String>>,
    cache: Arc<WindowCache>,
}

/// What a model says of one of its bugs.
#[derive(Clone, Copy)]
pub(crate) struct KnownBug {
    pub(crate) description: &'static str,
    pub(crate) invariant: &'static str,
}

impl Play {
    /// Creates a `Play`. If `recorded` is empty, the scenario's prefix is the recorded trace.
    ///
    /// If `recorded` ends in a state that violates [`converges`](crate::Invariant::converges), the
    /// trace continues with the first steps of the run that does not converge.
    pub fn new<P: Protocol>(scenario: &Scenario<P>, recorded: &[Step<P>]) -> Play {
        Play::of_steps(scenario.erased().into_owned(), untyped_steps(recorded)).continued()
    }

    fn of_steps(scenario: AnyScenario, mut recorded: Vec<AnyStep>) -> Play {
        let is_saved = !recorded.is_empty();
        if !is_saved && let Some((_, steps)) = &scenario.prefix {
            recorded.clone_from(steps);
        }
        let start_steps = recorded.drain(..initial_step_count(&recorded)).collect();
        Play {
            unmonitored: without_monitors(&scenario),
            judged: scenario.without_convergence(),
            scenario,
            correct: None,
            start_steps,
            recorded,
            is_saved,
            unrecovered: None,
            opened: None,
            damage: None,
            #[cfg(feature = "live")]
            simulated: None,
            departure: None,
            known_bug: None,
            highlights: Highlights::default(),
            recorded_codes: OnceLock::new(),
            setup_codes: OnceLock::new(),
            cache: Arc::default(),
        }
    }

    /// Replaces the recorded trace with a run that fails, if one is given.
    pub(crate) fn with_continuation(self, unrecovered: Option<Unrecovered>) -> Play {
        let Some(run) = &unrecovered else { return self };
        let recorded = run.steps[self.start_steps.len()..].to_vec();
        Play { recorded, is_saved: true, unrecovered, ..self }
    }

    /// Sets the scenario without the injected bug, so that views show where the bug takes effect.
    #[must_use]
    pub fn beside<P: Protocol>(self, correct: &Scenario<P>) -> Play {
        Play { correct: Some(without_monitors(&correct.erased())), cache: Arc::default(), ..self }
    }

    /// Sets the bug in which the two scenarios differ.
    pub(crate) fn describing_bug(self, known_bug: Option<KnownBug>) -> Play {
        Play { known_bug, ..self }
    }

    /// Sets the fields of states and messages to show first.
    #[must_use]
    pub fn highlighting(self, highlights: Highlights) -> Play {
        Play { highlights, ..self }
    }

    /// Returns the view after the steps of `path`.
    pub fn look(&self, path: &str) -> View {
        let (view, _) = self.walk(self.decode(path), PlayPosition::initial(self), &mut |_, _| {});
        view
    }

    /// Whether a simulation can continue any trace. A runtime keeps times that steps do not have.
    fn can_run(&self) -> bool {
        self.scenario.runtime_kind().is_model()
    }

    /// Whether the page opens a run of a simulation.
    fn is_simulated(&self) -> bool {
        #[cfg(feature = "live")]
        return self.simulated.is_some();
        #[cfg(not(feature = "live"))]
        false
    }

    fn node_names(&self) -> Vec<String> {
        self.scenario.node_ids().map(|node| self.scenario.node_name(node)).collect()
    }

    /// Returns whether the recorded steps have the code `r`.
    fn has_short_codes(&self) -> bool {
        self.recorded.len() > LONG_RUN || self.scenario.runtime_kind().is_programs()
    }

    /// Takes the steps of `path` that follow `position`, calling `visit` before each. The view numbers
    /// them from 1.
    fn walk(
        &self,
        path: DecodedPath,
        mut position: PlayPosition<'_>,
        visit: &mut dyn FnMut(&PlayPosition<'_>, &[AnyStep]),
    ) -> (View, Annotations) {
        let Replayed { cards, initial_views, initial_fork, violations, effects, aftermaths } =
            self.replay(&path.steps, &mut position, visit);
        let loop_start = self.unrecovered_by(&path.steps).and_then(|run| run.loop_start);
        let cycle = loop_start.map(|start| (start - self.start_steps.len(), self.recorded.len()));

        let shown = &path.steps[position.skipped()..];
        let mistake = self.buggy_step(position.start, shown, &effects, &aftermaths);
        let view =
            View { cards, broken: violations, mistake, ..self.view(path, &position, effects) };
        let folds = if self.scenario.runtime_kind().is_programs() {
            Vec::new()
        } else {
            folds(&view, &aftermaths)
        };
        (view, Annotations { initial_views, initial_fork, aftermaths, cycle, folds })
    }

    /// Advances `position` to the end of `steps`, calling `visit` before each step.
    fn replay(
        &self,
        steps: &[AnyStep],
        position: &mut PlayPosition<'_>,
        visit: &mut dyn FnMut(&PlayPosition<'_>, &[AnyStep]),
    ) -> Replayed {
        let skipped = position.skipped();
        let nodes = 0..position.state.world.nodes.len();
        let cards = nodes.clone().map(|at| position.card(self, at)).collect();
        let initial_views = Vec::from_iter(nodes.map(|at| position.state_view(self, at)));
        let with_logs = initial_views.iter().find(|view| !view.logs.is_empty());
        let initial_fork = with_logs.and_then(|view| self.fork(view, &position.state.world.nodes));
        let mut violations = position.violations(self);

        let (mut effects, mut aftermaths) = (Vec::new(), Vec::new());
        let mut logs = Vec::from_iter(initial_views.iter().map(|view| view.logs.clone()));
        let mut fork = initial_fork.clone();
        for (taken, step) in steps.iter().enumerate().skip(skipped) {
            visit(position, &steps[..taken]);
            let me = step.node.index();
            let before = position.state.world.nodes[me].clone();
            let Some(effect) = position.take(self, step) else { continue };

            let (view, nodes) = (position.state_view(self, me), &position.state.world.nodes);
            let mut replaced = None;
            if logs[me] != view.logs {
                logs[me].clone_from(&view.logs);
                replaced = self.replaced(&view, &before, nodes);
                fork = self.fork(&view, nodes);
            }
            effects.push(effect);
            aftermaths.push(Aftermath {
                view,
                in_full: position.renderer.last_in_full.take(),
                asides: std::mem::take(&mut position.last_asides),
                replaced,
                fork: fork.clone(),
            });
        }

        // Where messages were delivered is known only after all steps.
        let rendered = position.renderer.steps.iter().skip(position.hidden);
        for (effect, step) in effects.iter_mut().zip(rendered) {
            effect.moment = position.renumber(step);
        }

        // No single state shows a failure to recover, so the last recorded step reports it.
        if let Some(run) = self.unrecovered_by(steps) {
            let last = self.recorded.len().checked_sub(skipped + 1);
            let last = last.and_then(|last| effects.get_mut(last));
            let violations = last.map_or(&mut violations, |last| &mut last.broken);
            if violations.iter().all(|(name, _)| *name != run.violation.invariant) {
                violations.push(self.in_words(&run.violation));
            }
        }
        Replayed { cards, initial_views, initial_fork, violations, effects, aftermaths }
    }

    /// Builds the view of a path that ends at `position`, without its start and its bug.
    fn view(&self, path: DecodedPath, position: &PlayPosition<'_>, effects: Vec<Effect>) -> View {
        let DecodedPath { codes, steps } = path;
        let skipped = position.skipped();
        let menu = self.menu(position, &steps);

        // The view numbers its steps from the first that it shows.
        let mut remarks = self.remarks(&steps);
        remarks.retain(|(after, _)| *after >= skipped);
        remarks.iter_mut().for_each(|(after, _)| *after -= skipped);

        let causal_steps: Vec<_> = effects.iter().map(|effect| effect.moment.causality()).collect();
        let nodes = self.node_names();
        let conflicts = first_conflicts(&effects, &causal_steps, &nodes);

        let initial_sends = position
            .renderer
            .initial_sends
            .iter()
            .map(|sends| position.renumber_sends(sends))
            .collect();
        let named = |name: &str, description: &str| (name.to_string(), description.to_string());
        let Scenario { model, name, bug, invariants, goals, .. } = &self.scenario;
        let liveness = invariants.iter().filter(|invariant| self.needs_search(invariant));
        View {
            model: model.clone(),
            scenario: name.clone(),
            bug: bug.clone(),
            highlights: self.highlights,
            causes: causes(&causal_steps),
            proof: conflicts,
            nodes,
            invariants: invariants
                .iter()
                .map(|invariant| named(invariant.name, invariant.sentence))
                .collect(),
            after_faults_stop: liveness.map(|invariant| invariant.name.to_string()).collect(),
            goals: goals.iter().map(|goal| named(goal.name, goal.sentence)).collect(),
            recorded: self.recorded_codes().to_vec(),
            way: codes,
            cards: Vec::new(),
            greetings: initial_sends,
            broken: Vec::new(),
            mistake: None,
            remarks,
            steps: effects,
            menu,
        }
    }

    /// The recorded run, if it does not recover and these steps take all of it.
    fn unrecovered_by(&self, steps: &[AnyStep]) -> Option<&Unrecovered> {
        self.unrecovered.as_ref().filter(|_| steps.starts_with(&self.recorded))
    }

    /// Returns the notes for the prefix that `steps` shares with the recorded run.
    fn remarks(&self, steps: &[AnyStep]) -> Vec<(usize, String)> {
        let Some(run) = &self.unrecovered else { return Vec::new() };
        let same = steps.iter().zip(&self.recorded).take_while(|(one, other)| one == other).count();
        // The notes say nothing about a path that diverges.
        let on_path = same == steps.len() || same == self.recorded.len();
        let remarks =
            run.remarks.iter().map(|(after, remark)| (after - self.start_steps.len(), remark));
        let remarks = remarks.filter(|(after, _)| *after < same || (*after == same && on_path));
        remarks.map(|(after, remark)| (after, remark.clone())).collect()
    }

    /// Whether the states of a run are not enough to check an invariant.
    fn needs_search(&self, invariant: &AnyInvariant) -> bool {
        invariant.recovery_rules().is_some()
            || invariant.convergence_rules().is_some()
            || invariant.has_claims(&self.scenario.protocol)
    }

    /// Returns the initial state.
    fn initial_state(&self, scenario: &AnyScenario) -> SearchState {
        Start::of_trace(scenario, &self.start_steps).state
    }

    /// Replays the steps after `start` without the injected bug, and returns the first that differs.
    fn buggy_step(
        &self,
        start: Option<&WindowStart>,
        steps: &[AnyStep],
        effects: &[Effect],
        aftermaths: &[Aftermath],
    ) -> Option<BuggyStep> {
        let correct = self.correct.as_ref()?;
        let mut renderer = match start {
            Some(start) => Renderer::at(correct, start.correct.clone()?, WORDING)
                .caching(&self.cache.printouts),
            None => Renderer::new(correct, &self.start_steps, WORDING),
        };

        steps.iter().zip(effects).zip(aftermaths).find_map(|((step, effect), rest)| {
            let (rendered, timers) = (&effect.moment, &effect.card.timers);
            let taken = Taken { rendered, in_full: rest.in_full.as_ref(), timers };
            let Difference { does, should } = difference(&mut renderer, step, taken)?;
            Some(BuggyStep { step: effect.moment.number, does, should })
        })
    }
}

/// Returns the numbers of the steps that conflict in the first violation.
fn first_conflicts(effects: &[Effect], steps: &[CausalStep], nodes: &[String]) -> Vec<usize> {
    let Some(at) = effects.iter().position(|effect| !effect.broken.is_empty()) else {
        return Vec::new();
    };
    let violations = effects[at].broken.iter();
    distinct(violations.flat_map(|(_, reason)| conflicting_steps(&steps[..=at], nodes, reason)))
}

/// Returns the folds of a view. They hide no step that the page marks.
fn folds(view: &View, aftermaths: &[Aftermath]) -> Vec<Fold> {
    let steps = Vec::from_iter(view.steps.iter().map(|effect| effect.moment.clone()));
    let breaks = Vec::from_iter(view.remarks.iter().map(|(after, _)| *after));
    let mut kept = view.proof.clone();
    kept.extend(view.mistake.as_ref().map(|bug| bug.step));
    let remarked = (1..).zip(aftermaths).filter(|(_, rest)| !rest.asides.is_empty());
    kept.extend(remarked.map(|(number, _)| number));
    let violating = view.steps.iter().filter(|effect| !effect.broken.is_empty());
    kept.extend(violating.map(|effect| effect.moment.number));
    find_folds(&steps, &view.nodes, &breaks, &kept)
}

/// The result of replaying the steps of a view.
struct Replayed {
    /// The nodes before the first step.
    cards: Vec<Card>,
    initial_views: Vec<StateView>,
    initial_fork: Option<Fork>,
    /// The name and reason of each invariant violated before the first step.
    violations: Vec<(String, String)>,
    effects: Vec<Effect>,
    aftermaths: Vec<Aftermath>,
}

#[cfg(test)]
mod tests {
    use test_support::golden::pin;

    use super::*;
    use crate::explain::StepKind;
    use crate::explain::toy::{scenario, two_leaders};
    use crate::explore::Limits;
    use crate::observer::NoObserver;
    use crate::scenario::Clocks;

    fn of_kind(choices: &[PossibleStep], kind: StepKind) -> Vec<&PossibleStep> {
        choices.iter().filter(|choice| choice.effect.moment.kind == kind).collect()
    }

    #[test]
    fn a_recorded_run_steps_through_to_its_violation() {
        let play = Play::new(&scenario(3), &two_leaders());
        let codes = play.look("").recorded;
        assert_eq!(codes.len(), two_leaders().len());
        for taken in 0..codes.len() {
            let view = play.look(&codes[..taken].join("."));
            assert_eq!(view.steps.len(), taken);
            let next = view.menu.next.iter().find(|choice| choice.code == codes[taken]);
            let violations = &next.expect("the recorded step is possible").effect.broken;
            assert_eq!(!violations.is_empty(), taken + 1 == codes.len(), "step {}", taken + 1);
        }
        let view = play.look(&codes.join("."));
        assert_eq!(view.steps[13].broken[0].0, "election-safety");
        assert_eq!(view.steps[0].moment.sends[0].ends, [4]);
        let role = ("role".to_string(), "Leader".to_string());
        assert!(view.steps[13].card.fields.contains(&role), "{:?}", view.steps[13].card);
    }

    #[test]
    fn out_of_bounds_steps_are_offered_with_their_bound() {
        let play = Play::new(&scenario(3), &[]);
        let first = play.look("");
        let crashes = of_kind(&first.menu.next, StepKind::Crash);
        assert!(crashes.len() == 3 && crashes.iter().all(|crash| crash.beyond.is_none()));
        let second = play.look(&crashes[0].code);
        assert!(!second.steps[0].card.up);
        let crashes = of_kind(&second.menu.next, StepKind::Crash);
        assert_eq!(crashes.len(), 2);
        assert_eq!(crashes[0].beyond.as_deref(), Some("crashes ≤ 1"));
        let blocked = second
            .menu
            .held
            .iter()
            .map(|blocked| (blocked.node, blocked.from, blocked.why.as_str()));
        pin(&format!("{:?}", Vec::from_iter(blocked)));
        let exceeded = play.look(&format!("{}.{}", second.way[0], crashes[0].code));
        assert_eq!(exceeded.steps.len(), 2, "it can be taken all the same");
    }

    #[test]
    fn a_recording_has_the_menu_before_each_step() {
        let play = Play::new(&scenario(3), &two_leaders());
        let codes = play.look("").recorded;
        let recording = play.record(&codes.join("."));
        assert_eq!(recording.view, play.look(&codes.join(".")));
        for (taken, menu) in recording.menus.iter().enumerate() {
            assert_eq!(*menu, play.look(&codes[..taken].join(".")).menu);
        }
        assert_eq!(recording.menus.len(), codes.len());
        assert_eq!(recording.file, None, "this protocol has no files");
    }

    #[test]
    fn a_path_is_truncated_at_its_first_invalid_code() {
        let play = Play::new(&scenario(3), &two_leaders());
        let codes = play.look("").recorded;
        for stale in ["", "7", "x", "é", "999a", "-1a"] {
            let view = play.look(&format!("{}.{stale}", codes[0]));
            assert_eq!(view.way, codes[..1], "{stale}");
        }
    }

    #[test]
    fn a_search_continues_from_the_current_path() {
        let small = scenario(3).clocks(Clocks::none()).input_guard(|_, _, _| false);
        let play = Play::new(&small, &[]);
        let start = of_kind(&play.look("").menu.next, StepKind::Timeout)[0].code.clone();
        let limits = Limits::default();
        let path = play.find(&start, "election-safety", &limits, &mut NoObserver);
        let path = path.expect("it can be broken").way;
        assert_eq!(path[0], start);
        let view = play.look(&path.join("."));
        assert_eq!(view.steps.last().expect("steps").broken[0].0, "election-safety");
        let none = play.find(&start, "no-such-thing", &limits, &mut NoObserver);
        pin(&none.expect_err("it is unknown"));
    }
}
