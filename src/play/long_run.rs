//! Views of only the last steps of a long run, so that a step does not render all that precede it.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};

use serde::Serialize;

use super::data::{CardData, PageView};
use super::{Card, Detail, Play, PlayPosition, View};
#[cfg(feature = "live")]
use super::{LONG_RUN, WORDING};
use crate::explain::described::Wording;
use crate::explain::renderer::Renderer;
use crate::protocol::{Act, Links, NodeId};
use crate::scenario::Violation;
use crate::system::SearchState;
use crate::system::replay::step_in_place;
use crate::system::untyped::{AnyOutbox, AnyStep, Value};
use crate::util::changes::ParseCache;

/// A window starts at a multiple of this, and has between one and two times as many steps.
const STRIDE: usize = 20;
/// The number of clock ticks that do not make a run long.
const MAX_FREE_TICKS: usize = 300;

/// The last steps of a run. It serializes as the data of the page.
#[derive(Clone, Debug, Serialize)]
pub struct RunWindow {
    /// A view that starts after the skipped steps, and numbers the others from 1. Only its `way` and
    /// `recorded` cover the whole run.
    #[serde(skip)]
    pub view: View,
    /// The number of steps that are not shown.
    #[serde(skip)]
    pub skipped: usize,
    /// The number of messages that those steps delivered, and that the menu does not offer again.
    #[serde(skip)]
    pub not_offered: usize,
    #[serde(flatten)]
    data: PageView,
}

/// What consecutive windows have in common.
#[derive(Default)]
pub(super) struct WindowCache {
    pub(super) printouts: ParseCache,
    start: Mutex<Option<Arc<WindowStart>>>,
}

/// The result of the steps before a window.
#[derive(Clone)]
pub(super) struct WindowStart {
    pub(super) steps: Vec<AnyStep>,
    /// The state with monitors, and the same without them.
    pub(super) state: SearchState,
    pub(super) unmonitored: SearchState,
    /// The state without the injected bug, unless that has had an effect.
    pub(super) correct: Option<SearchState>,
    /// The first violation of each invariant, with its step. A running cluster sends the page every
    /// step, so only windows keep these.
    violations: Vec<(usize, Violation)>,
    /// The indices of the goals that were reached.
    reached: BTreeSet<usize>,
    /// The receiver, sender and content of the delivered messages that set links keep.
    delivered: BTreeSet<(NodeId, NodeId, Value)>,
}

impl WindowStart {
    pub(super) fn initial(play: &Play) -> WindowStart {
        WindowStart {
            steps: Vec::new(),
            state: play.initial_state(&play.scenario),
            unmonitored: play.initial_state(&play.unmonitored),
            correct: play.correct.as_ref().map(|correct| play.initial_state(correct)),
            violations: Vec::new(),
            reached: BTreeSet::new(),
            delivered: BTreeSet::new(),
        }
    }

    /// Takes an enabled step, and returns the handler's output.
    pub(super) fn take(&mut self, play: &Play, step: &AnyStep) -> AnyOutbox {
        let mut out = play.scenario.outbox();
        let mut unmonitored_out = play.unmonitored.outbox();
        self.reached.extend(self.state.take(&play.scenario, step, &mut out).goals);
        for (at, goal) in play.scenario.goals.iter().enumerate() {
            if !self.reached.contains(&at) && self.state.reaches(&play.scenario, goal) == Ok(true) {
                self.reached.insert(at);
            }
        }
        self.unmonitored.take(&play.unmonitored, step, &mut unmonitored_out);
        if let (Some(scenario), Some(correct)) = (&play.correct, &mut self.correct) {
            let mut out = scenario.outbox();
            let at = step.node.index();
            let is_same = step_in_place(scenario, correct, step, &mut out).is_ok()
                && correct.world.nodes[at] == self.unmonitored.world.nodes[at]
                && (&out.sends, &out.events) == (&unmonitored_out.sends, &unmonitored_out.events);
            self.correct.take_if(|_| !is_same);
        }
        if let (Act::Deliver { from, message }, Links::Set) = (&step.act, play.unmonitored.links) {
            self.delivered.insert((step.node, *from, message.clone()));
        }
        self.steps.push(step.clone());
        out
    }

    /// Returns a position from which to render the steps that follow.
    pub(super) fn position<'a>(&'a self, play: &'a Play, wording: Wording<'a>) -> PlayPosition<'a> {
        PlayPosition {
            renderer: Renderer::at(&play.unmonitored, self.unmonitored.clone(), wording)
                .caching(&play.cache.printouts),
            state: self.state.clone(),
            hidden: 0,
            start: Some(self),
            detail: Detail::Abridged,
            last_asides: Vec::new(),
        }
    }

    /// Returns whether the menu offers an enabled action. Set links keep every message, so that it
    /// would otherwise grow with the run.
    pub(super) fn offers(&self, step: &AnyStep) -> bool {
        let Act::Deliver { from, message } = &step.act else { return true };
        !self.delivered.contains(&(step.node, *from, message.clone()))
    }
}

impl Play {
    /// Like [`look`](Play::look), but shows only the last steps of a run of more than 100.
    #[doc(hidden)]
    #[cfg(feature = "live")]
    pub fn window(&self, path: &str) -> RunWindow {
        let path = self.decode(path);
        let steps = &path.steps;
        // Runs of ticks are folded.
        let ticks = steps.iter().filter(|step| step.act == Act::Tick).count();
        if steps.len() - ticks.min(MAX_FREE_TICKS) <= LONG_RUN {
            let walked = self.walk(path, PlayPosition::initial(self), &mut |_, _| {});
            let data = self.page_view(&walked, 0, Vec::new());
            return RunWindow { view: walked.0, skipped: 0, not_offered: 0, data };
        }

        let skipped = (steps.len() / STRIDE - 1) * STRIDE;
        let start = self.start_after(&steps[..skipped]);
        let nodes_in_full = self.full_cards(&self.unmonitored_after(steps));
        let walked = self.walk(path, start.position(self, WORDING), &mut |_, _| {});

        let mut data = self.page_view(&walked, skipped, self.violations_data(&start.violations));
        let goals = &self.scenario.goals;
        data.reached = start.reached.iter().map(|at| goals[*at].name.to_string()).collect();
        data.not_offered = start.delivered.len();
        data.nodes_in_full = nodes_in_full;
        RunWindow { view: walked.0, skipped, not_offered: data.not_offered, data }
    }

    /// Returns the cards of all nodes, with every item of their collections.
    pub(super) fn full_cards(&self, state: &SearchState) -> Vec<CardData> {
        let cards = state.world.nodes.iter().map(|node| {
            let shape = self.cache.printouts.parse(&node.state).shape().clone();
            self.card_data(&Card::new(&self.unmonitored, node, shape))
        });
        cards.collect()
    }

    /// Returns the start of the last window, if `steps` pass through it.
    fn start_within(&self, steps: &[AnyStep]) -> Option<Arc<WindowStart>> {
        let last = self.cache.start.lock().unwrap_or_else(PoisonError::into_inner).clone();
        last.filter(|start| steps.starts_with(&start.steps))
    }

    /// Returns the start of a window that skips `steps`, and caches it.
    fn start_after(&self, steps: &[AnyStep]) -> Arc<WindowStart> {
        let mut start =
            self.start_within(steps).unwrap_or_else(|| WindowStart::initial(self).into());
        for step in &steps[start.steps.len()..] {
            let start = Arc::make_mut(&mut start);
            self.add_violations(&start.state, start.steps.len(), &mut start.violations);
            start.take(self, step);
        }
        *self.cache.start.lock().unwrap_or_else(PoisonError::into_inner) = Some(Arc::clone(&start));
        start
    }

    /// Returns the state without monitors after enabled steps.
    pub(super) fn unmonitored_after(&self, steps: &[AnyStep]) -> SearchState {
        let (mut state, taken) = match self.start_within(steps) {
            Some(start) => (start.unmonitored.clone(), start.steps.len()),
            None => (self.initial_state(&self.unmonitored), 0),
        };
        let mut out = self.unmonitored.outbox();
        for step in &steps[taken..] {
            state.take(&self.unmonitored, step, &mut out);
        }
        state
    }
}
