//! Renders a trace as a list of steps and as a space-time diagram.
//!
//! [`render`] replays a trace and returns a [`RenderedTrace`]: the rendered trace, as plain data without the
//! protocol's types. [`render_run`] does the same for a stalled simulation run, which it repeats.
//! Every format is derived from a `RenderedTrace`: [`RenderedTrace::steps_in_words`], [`RenderedTrace::to_text`] for a
//! terminal, [`RenderedTrace::to_svg`] for a page or a slide, [`RenderedTrace::to_mermaid`] for a README and
//! [`RenderedTrace::to_shiviz`] for ShiViz. [`to_itf`] exports the states instead.
//!
//! A [`CompactDiagram`] is the shorter view that the command line and failing tests print. Like
//! [`Counterexample::to_svg`](crate::counterexample::Counterexample::to_svg), it shows nodes and
//! messages as the protocol [describes](Protocol::describe_state) them. A
//! [`Timeline`] is that of real programs: faults, events, messages and log lines.
//!
//! Diagrams follow Lamport ("Time, Clocks, and the Ordering of Events in a Distributed System",
//! 1978): one line per node and one arrow per message, with time running downward.

pub(crate) mod bug_step;
mod canvas;
mod captions;
pub(crate) mod change;
mod compact;
mod connections;
pub(crate) mod described;
mod ending;
pub(crate) mod folds;
mod highlights;
mod itf;
pub(crate) mod label;
pub(crate) mod liveness;
mod mermaid;
pub(crate) mod notation;
pub(crate) mod outline;
pub(crate) mod rendered;
pub(crate) mod renderer;
mod shiviz;
mod stall;
mod step_words;
mod svg;
mod text;
mod text_row;
#[cfg(feature = "programs")]
mod timeline;
#[cfg(test)]
pub(crate) mod toy;
mod unconverged;
mod undecided;

use self::described::Wording;
use crate::protocol::{Protocol, Step};
use crate::scenario::Scenario;
use crate::simulate::Rerun;
use crate::system::untyped::untyped_steps;

pub use compact::CompactDiagram;
pub use highlights::Highlights;
pub(crate) use itf::unrecovered_to_itf;
pub(crate) use notation::abbreviate;
pub use rendered::{Ending, RenderedStep, RenderedTrace, Sent, StepKind};
pub use shiviz::SHIVIZ;
pub(crate) use stall::describe_plan;
pub(crate) use svg::{run_to_svg, trace_to_svg};
#[cfg(feature = "programs")]
pub use timeline::{Row, RowKind, Timeline};

/// Replays `trace` until it violates `invariant` (any invariant, if `None`), and records what each
/// step did: how its node changed, what it sent and emitted, and which earlier step sent the
/// message that it delivers.
///
/// Equal messages on one link are assumed to arrive in the order in which they were sent.
pub fn render<P: Protocol>(
    scenario: &Scenario<P>,
    trace: &[Step<P>],
    invariant: Option<&str>,
) -> RenderedTrace {
    renderer::render(&scenario.erased(), &untyped_steps(trace), invariant, None, Wording::Debug)
}

/// Repeats a simulation run and renders its end: the point at which the progress goal `goal` timed
/// out or was met. The result has the last steps and the final state of each node. If the run stalls,
/// its remarks locate the last progress and the faults.
pub fn render_run<P: Protocol>(scenario: &Scenario<P>, run: &Rerun, goal: &str) -> RenderedTrace {
    stall::render_run(&scenario.erased(), run, goal, Wording::Debug)
}

/// Exports the states of a trace in the [Informal Trace
/// Format](https://apalache-mc.org/docs/adr/015adr-trace.html) of Apalache and Quint, up to the
/// first step that is not enabled.
///
/// Each state has three variables: the `step` that led to it, the `nodes` by id, and the `messages`
/// in flight. Values are parsed from their `Debug` output, in which an empty map looks like an
/// empty set: `{}` is written as a map if the same field holds a map anywhere in the trace.
pub fn to_itf<P: Protocol>(scenario: &Scenario<P>, trace: &[Step<P>]) -> String {
    itf::itf(&scenario.erased(), None, &untyped_steps(trace))
}

/// Like [`to_itf`], but for the last steps of a stalled simulation run.
pub fn run_to_itf<P: Protocol>(scenario: &Scenario<P>, run: &Rerun, goal: &str) -> String {
    stall::to_itf(&scenario.erased(), run, goal)
}
