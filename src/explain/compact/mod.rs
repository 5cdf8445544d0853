//! The compact diagram: about one row for each step, and the states that the invariant read.

mod conflict;
pub(super) mod continuation;
mod effects;
mod lanes;
mod losses;
mod page;
mod stale;
mod states;
mod unchanged;

use crate::explain::described::Wording;
use crate::explain::highlights::Highlights;
use crate::explain::notation::push_unique;
use crate::explain::rendered::{Ending, RenderedTrace};
use crate::explain::renderer::TraceAndState;
use crate::explain::renderer::{Renderer, render_with};
use crate::explain::stall::{COMPACT_STEPS, RenderedRun};
use crate::protocol::StateView;
use crate::protocol::asides::Aside;
use crate::recovery::{FailingRun, UndecidedTrace};
use crate::scenario::InvariantKind;
use crate::simulate::Rerun;
use crate::system::SearchState;
use crate::system::replay::replay_all;
use crate::system::untyped::{AnyScenario, AnyStep};
use crate::util::columns::wrap;
use crate::util::lists::distinct;
use crate::util::shape::Shape;

/// The default width of the text.
const WIDTH: usize = 100;
const MIN_WIDTH: usize = 40;
const MAX_WIDTH: usize = 200;
/// The number of lines of a trace's footer that describe its violation.
const REASON_LINES: usize = 2;

/// A counterexample as a short space-time diagram, as the command line and failing tests print it.
///
/// Each step has its message and the effects that are most likely to matter, and counts the others.
/// Runs of clock ticks and repeated rounds take one row. The violating step has all its effects, and
/// is followed by the states that the invariant read. Nodes and messages appear as the protocol
/// [describes](crate::Protocol::describe_state) them. [`RenderedTrace::to_text`] has every detail.
#[derive(Clone, Debug)]
pub struct CompactDiagram {
    trace: RenderedTrace,
    /// Earlier parts of a stalled run, around its last progress and its faults.
    excerpts: Vec<RenderedTrace>,
    /// The requests that a stalled run leaves open.
    open_requests: Vec<String>,
    /// The operations that conflict, if the history is not linearizable.
    conflict: Vec<String>,
    /// The numbers of the steps that lose a message which could as well have arrived.
    needless_losses: Vec<usize>,
    /// The fields that the final states leave out.
    unchanged: Vec<String>,
    /// The other invariants that the violating state violates.
    also_violated: Vec<String>,
    /// The kind of the violated invariant, unless it is built in.
    kind: Option<InvariantKind>,
    /// The numbers of the steps that changed the monitor of that invariant.
    observed: Vec<usize>,
    pinned: Vec<PinnedField>,
    /// Whether the trace is a long run that does not stabilize. Its changes matter more than its
    /// last state.
    is_unstable: bool,
    /// Whether the nodes are machines, of whose state the trace has only a view.
    has_machines: bool,
    states: Vec<states::FinalState>,
    /// The nodes that the protocol describes.
    described: Vec<usize>,
    /// The roles of the nodes before the first step, if they differ.
    initial_roles: Option<String>,
    /// The explanations that the protocol's views give.
    legend: Vec<String>,
    bug: Option<PlantedBug>,
    highlights: Highlights,
    width: usize,
    /// Where to find the earlier steps, if only the end of a long trace is shown.
    rest: Option<String>,
}

/// A known bug that the scenario has.
#[derive(Clone, Debug)]
struct PlantedBug {
    description: &'static str,
    /// The number of the first step in which it makes a difference, if that is known.
    step: Option<usize>,
}

/// A field that a row shows although its step has left it unchanged.
#[derive(Clone, Debug)]
struct PinnedField {
    step: usize,
    name: String,
    value: String,
    rank: effects::Rank,
}

impl CompactDiagram {
    /// Creates the diagram of a rendered trace, which has no final states. For those, use
    /// [`Checked::diagram`](crate::testing::Checked::diagram).
    pub fn from_trace(trace: RenderedTrace) -> CompactDiagram {
        CompactDiagram {
            described: distinct(views(&trace).map(|(node, _)| node)),
            trace,
            excerpts: Vec::new(),
            open_requests: Vec::new(),
            conflict: Vec::new(),
            needless_losses: Vec::new(),
            unchanged: Vec::new(),
            also_violated: Vec::new(),
            kind: None,
            is_unstable: false,
            has_machines: false,
            pinned: Vec::new(),
            observed: Vec::new(),
            states: Vec::new(),
            initial_roles: None,
            legend: Vec::new(),
            bug: None,
            highlights: Highlights::USUAL,
            width: WIDTH,
            rest: None,
        }
    }

    /// Replays `steps`, and creates the diagram of their violation of `invariant`.
    pub(crate) fn new(
        scenario: &AnyScenario,
        steps: &[AnyStep],
        invariant: Option<&str>,
        stored: Option<FailingRun>,
    ) -> CompactDiagram {
        let declared = invariant.and_then(|name| scenario.find_invariant(name));
        let kind = declared.map(|found| found.kind());
        let monitor = invariant.and_then(|name| scenario.monitor_index(name));

        // These depend on states that the trace does not keep, so they are collected during the replay.
        let mut observed = Vec::new();
        let mut pinned = Vec::new();
        let mut take = |renderer: &mut Renderer<'_>, step: &AnyStep| {
            let monitor_state =
                |renderer: &Renderer<'_>| renderer.state.watches.get(monitor?).cloned();
            let before = monitor_state(renderer);
            renderer.value_width = effects::MAX_VALUE_LEN;
            let old = states::pinned_fields(scenario, &renderer.state.world, step.node);
            renderer.take(step)?;

            let number = renderer.steps.len();
            let new = states::pinned_fields(scenario, &renderer.state.world, step.node);
            for (name, value) in new.into_iter().filter(|field| old.contains(field)) {
                let value = scenario.with_client_names(value);
                pinned.push(PinnedField { step: number, name, value, rank: effects::Rank::Pinned });
            }
            if monitor_state(renderer) != before {
                observed.push(number);
            }
            Ok(())
        };
        let wording = Wording::Described { violated: invariant };
        let ((mut trace, mut world), run) =
            render_with(scenario, steps, invariant, stored, wording, &mut take);
        continuation::append_continuation(scenario, &mut trace, &mut world, wording);

        let needless_losses = declared.zip(run.as_ref()).map_or(Vec::new(), |(invariant, run)| {
            let (state, _) = SearchState::after_trace(scenario, steps);
            let needless = losses::needless_losses(scenario, invariant, &state, run);
            needless.into_iter().map(|index| steps.len() + index + 1).collect()
        });
        let conflict = match &trace.ending {
            Ending::Breaks { step, invariant, .. } if kind == Some(InvariantKind::History) => {
                conflict::describe_conflict(scenario, &steps[..*step], invariant)
            }
            _ => Vec::new(),
        };

        let is_unstable = trace.steps.len() > page::SHORT_TRACE
            && declared.is_some_and(|found| found.is_stability());
        let states = if is_unstable {
            Vec::new()
        } else {
            states::final_states(scenario, &trace, &world, kind, &observed, !conflict.is_empty())
        };
        // The trace has only the first steps of a run that does not converge.
        let unchanged = match kind {
            Some(InvariantKind::Converges) => Vec::new(),
            _ => unchanged::unchanged_fields(scenario, &trace, &world, &states),
        };
        // Most steps of a loop rightly change little.
        let stale = match declared.is_some_and(|it| it.is_liveness()) {
            true => Vec::new(),
            false => stale::stale_fields(scenario, &trace, steps, &states),
        };
        for field in stale {
            if !pinned.iter().any(|own| (own.step, &own.name) == (field.step, &field.name)) {
                pinned.push(field);
            }
        }
        super::outline::mark_waypoints(scenario, steps, &mut trace);
        name_remarks(scenario, &mut trace);
        CompactDiagram {
            legend: legend(scenario, &trace),
            conflict,
            needless_losses,
            unchanged,
            also_violated: also_violated(scenario, steps, &trace.ending),
            kind,
            observed,
            pinned,
            is_unstable,
            has_machines: scenario.runtime_kind().is_model()
                && scenario.protocol.usage().has_machine(),
            states,
            initial_roles: states::initial_roles(&trace),
            ..CompactDiagram::from_trace(trace)
        }
    }

    /// Repeats a run that misses its progress `goal`, and creates the diagram of its end.
    pub(crate) fn of_run(scenario: &AnyScenario, run: &Rerun, goal: &str) -> CompactDiagram {
        let wording = Wording::Described { violated: Some(goal) };
        let mut run = RenderedRun::new(scenario, run, goal, COMPACT_STEPS, wording);
        let mut excerpts = run.excerpts(scenario, wording);
        excerpts.iter_mut().chain([&mut run.trace]).for_each(|part| name_remarks(scenario, part));
        CompactDiagram {
            excerpts,
            has_machines: scenario.runtime_kind().is_model()
                && scenario.protocol.usage().has_machine(),
            open_requests: run.open_requests(scenario),
            states: states::final_states(scenario, &run.trace, &run.world, None, &[], false),
            legend: legend(scenario, &run.trace),
            ..CompactDiagram::from_trace(run.trace)
        }
    }

    /// Creates the diagram of a run that has left an invariant undecided.
    pub(crate) fn of_undecided(scenario: &AnyScenario, run: &UndecidedTrace) -> CompactDiagram {
        let kind = Some(InvariantKind::Recovers);
        CompactDiagram::with_final_states(scenario, run.render_with_state(scenario), kind)
    }

    /// Creates the diagram of a run without a violation, which ends with the states that an invariant
    /// of this `kind` reads.
    pub(super) fn with_final_states(
        scenario: &AnyScenario,
        (mut trace, world): TraceAndState,
        kind: Option<InvariantKind>,
    ) -> CompactDiagram {
        name_remarks(scenario, &mut trace);
        CompactDiagram {
            kind,
            states: states::final_states(scenario, &trace, &world, kind, &[], false),
            ..CompactDiagram::from_trace(trace)
        }
    }

    /// Adds the description of the scenario's bug, after the first `step` that it changes.
    pub(crate) fn marking_bug(self, description: &'static str, step: Option<usize>) -> Self {
        CompactDiagram { bug: Some(PlantedBug { description, step }), ..self }
    }

    /// Sets the fields that hold roles and epochs.
    #[must_use]
    pub fn highlighting(self, highlights: Highlights) -> CompactDiagram {
        CompactDiagram { highlights, ..self }
    }

    /// Sets the width of the text, which is kept between 40 and 200 columns. The default is 100.
    #[must_use]
    pub fn width(self, columns: usize) -> CompactDiagram {
        CompactDiagram { width: columns.clamp(MIN_WIDTH, MAX_WIDTH), ..self }
    }

    /// Shows only the end of a long trace. `rest` says where the earlier steps are.
    #[doc(hidden)]
    #[must_use]
    pub fn abridged(self, rest: &str) -> CompactDiagram {
        CompactDiagram { rest: Some(rest.to_string()), ..self }
    }

    /// Returns a few lines that name the scenario and the violation.
    pub fn heading(&self) -> String {
        let summary =
            if self.excerpts.is_empty() { self.trace.summary() } else { self.trace.outcome() };
        let mut lines = vec![format!("{}: {summary}", self.trace.title())];
        if matches!(self.trace.ending, Ending::Breaks { .. } | Ending::Stalls { .. }) {
            let footer = self.trace.footer().unwrap_or_default();
            lines.extend(footer.lines.iter().take(REASON_LINES).map(|line| format!("  {line}")));
        }
        lines.iter().flat_map(|line| wrap(line, self.width)).map(|line| line + "\n").collect()
    }

    /// Returns the diagram as plain text, without its [heading](Self::heading).
    pub fn to_text(&self) -> String {
        page::to_text(self, false)
    }

    /// Returns the diagram as text with ANSI colours, for a terminal.
    pub fn to_coloured_text(&self) -> String {
        page::to_text(self, true)
    }
}

/// Returns the other invariants that the state violates in which `steps` have this `ending`.
fn also_violated(scenario: &AnyScenario, steps: &[AnyStep], ending: &Ending) -> Vec<String> {
    let Ending::Breaks { step, invariant, .. } = ending else { return Vec::new() };
    // The ending may count the steps of a continuation.
    let Ok(state) = replay_all(scenario, &steps[..steps.len().min(*step)]) else {
        return Vec::new();
    };

    // A predicate that panics has usually relied on the violated invariant.
    let violations = state.violations(scenario, None).into_iter();
    let others = violations.filter(|other| other.invariant != *invariant && !other.is_panic());
    others.map(|other| other.invariant).collect()
}

/// Replaces the ids in the remarks of handlers and monitors with names.
fn name_remarks(scenario: &AnyScenario, trace: &mut RenderedTrace) {
    for aside in trace.steps.iter_mut().flat_map(|step| &mut step.asides) {
        if let Aside::Remark(text) = aside {
            *text = scenario.with_node_names(text);
        }
    }
}

/// Returns each view of a node during the trace, with the node.
fn views(trace: &RenderedTrace) -> impl Iterator<Item = (usize, &StateView)> {
    let later = trace.steps.iter().map(|step| (step.node, &step.view));
    let all = trace.initial_views.iter().enumerate().chain(later);
    all.filter_map(|(node, view)| Some((node, view.as_deref()?)))
}

/// Returns the distinct explanations of all views, with the names of nodes.
fn legend(scenario: &AnyScenario, trace: &RenderedTrace) -> Vec<String> {
    let mut legend = Vec::new();
    for (_, view) in views(trace) {
        view.explanations().iter().for_each(|text| push_unique(&mut legend, text));
    }
    legend.into_iter().map(|text| scenario.with_node_names(text)).collect()
}

/// Parses a printed value, with the names of nodes.
fn parse_with_names(trace: &RenderedTrace, value: &str) -> Shape {
    trace.shape_with_names(&Shape::parse(value))
}
