//! A position in a trace, which renders each step that it takes.

use super::long_run::WindowStart;
use super::{Card, Effect, Play, StateView, WORDING};
use crate::explain::described::Wording;
use crate::explain::renderer::Renderer;
use crate::explain::{RenderedStep, Sent};
use crate::protocol::asides::{self, Aside};
use crate::protocol::node::try_user_code;
use crate::protocol::{NodeId, Protocol};
use crate::system::SearchState;
use crate::system::untyped::{AnyNode, AnyStep};
use crate::util::shape::Shape;

/// The number of items that a card shows of each collection in a long run.
const MAX_ITEMS: usize = 4;

/// How much a view shows.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Detail {
    Everything,
    /// Cards have only the last items of each collection.
    Abridged,
    /// The same, and menus are empty.
    Steps,
}

/// A position in a trace: the steps rendered so far, and the state with its budgets and monitors.
#[derive(Clone)]
pub(super) struct PlayPosition<'a> {
    pub(super) renderer: Renderer<'a>,
    pub(super) state: SearchState,
    /// The number of startup steps that the renderer has rendered, and views hide.
    pub(super) hidden: usize,
    /// Where rendering began, unless that is the initial state.
    pub(super) start: Option<&'a WindowStart>,
    pub(super) detail: Detail,
    /// The asides of the last step. The renderer has no monitors, and would miss theirs.
    pub(super) last_asides: Vec<Aside>,
}

impl<'a> PlayPosition<'a> {
    pub(super) fn initial(play: &'a Play) -> Self {
        PlayPosition {
            renderer: Renderer::new(&play.unmonitored, &play.start_steps, WORDING),
            state: play.initial_state(&play.scenario),
            hidden: play.start_steps.len(),
            start: None,
            detail: Detail::Everything,
            last_asides: Vec::new(),
        }
    }

    /// Returns the number of steps before rendering began.
    pub(super) fn skipped(&self) -> usize {
        self.start.map_or(0, |start| start.steps.len())
    }

    /// Renumbers a step to exclude the hidden startup steps.
    pub(super) fn renumber(&self, rendered: &RenderedStep) -> RenderedStep {
        let shown = |number: usize| number.saturating_sub(self.hidden);
        let number = shown(rendered.number);
        let sent_at = rendered.sent_at.map(shown);
        RenderedStep {
            number,
            sent_at,
            sends: self.renumber_sends(&rendered.sends),
            ..rendered.clone()
        }
    }

    /// Renumbers the delivery steps of messages likewise.
    pub(super) fn renumber_sends(&self, sends: &[Sent]) -> Vec<Sent> {
        let mut sends = sends.to_vec();
        let ends = sends.iter_mut().flat_map(|sent| &mut sent.ends);
        ends.for_each(|end| *end -= self.hidden);
        sends
    }

    pub(super) fn card(&mut self, play: &Play, node: usize) -> Card {
        if self.renderer.first_entries[node] > 0 {
            let no_fields = Shape::Struct { name: String::new(), fields: Vec::new() };
            return Card::new(&play.unmonitored, &self.state.world.nodes[node], no_fields);
        }
        let state = self.renderer.printout(node);
        let state = match self.detail {
            Detail::Everything => state.shape().clone(),
            Detail::Abridged | Detail::Steps => state.abridged(MAX_ITEMS),
        };
        Card::new(&play.unmonitored, &self.state.world.nodes[node], state)
    }

    pub(super) fn state_view(&self, play: &Play, node: usize) -> StateView {
        let me = NodeId::at(node);
        let node = &self.state.world.nodes[node];
        let first_entry = match self.detail {
            Detail::Steps => Wording::Abridged.first_entry(&play.scenario, me.index(), node),
            Detail::Everything | Detail::Abridged => self.renderer.first_entries[me.index()],
        };
        let view = play.filled(node, StateView::of(me, node.clock, None).starting_at(first_entry));
        view.into_card(&|value| play.scenario.with_client_names(value))
    }

    /// Takes an enabled step.
    pub(super) fn take(&mut self, play: &Play, step: &AnyStep) -> Option<Effect> {
        self.renderer.take(step).ok()?;
        let (outcome, asides) = asides::recording(play.scenario.nodes, || {
            self.state.take(&play.scenario, step, &mut play.scenario.outbox())
        });
        self.last_asides = asides;
        let card = self.card(play, step.node.index());
        let goals = play.scenario.goals.iter().enumerate();
        let reached = goals.filter(|(at, goal)| {
            outcome.goals.contains(at) || self.state.reaches(&play.scenario, goal) == Ok(true)
        });
        Some(Effect {
            moment: self.renumber(self.renderer.steps.last()?),
            card,
            broken: self.violations(play),
            reached: reached.map(|(_, goal)| goal.name.to_string()).collect(),
        })
    }

    pub(super) fn violations(&self, play: &Play) -> Vec<(String, String)> {
        play.violations_in(&self.state).iter().map(|it| play.in_words(it)).collect()
    }
}

impl Play {
    /// Returns the `blank` view with what the protocol shows of `node`.
    pub(super) fn filled(&self, node: &AnyNode, mut blank: StateView) -> StateView {
        let protocol = &self.scenario.protocol;
        let mut described = blank.clone();
        // A failing test saves this page, and must still report its violation.
        match try_user_code(|| protocol.describe_state(&node.state, &mut described))
            .map(|()| described.into_description())
        {
            Ok(Some(described)) => return described,
            Ok(None) => {
                if let Err(panic) = try_user_code(|| protocol.visualize(&node.state, &mut blank)) {
                    blank.field("visualize", panic);
                }
            }
            Err(panic) => blank.field("describe_state", panic),
        }
        blank
    }
}
