//! Explaining a trace: what happened, step by step, in words and as a space-time diagram.
//!
//! [`tell`] replays a trace and collects a [`Story`]: plain data without the protocol's types;
//! [`tell_run`] does so for a run that makes no progress, which it makes again. All
//! else is drawn from it: [`Story::steps_in_words`], [`Story::to_text`] for a terminal,
//! [`Story::to_svg`] for a page or a slide, [`Story::to_mermaid`] for a README and
//! [`Story::to_shiviz`] for that viewer. [`to_itf`] writes down the states instead.
//!
//! Diagrams follow Lamport ("Time, Clocks, and the Ordering of Events in a Distributed System",
//! 1978): a line for each node, an arrow for each message; time goes downward.

mod brief;
pub(crate) mod causes;
mod highlights;
mod itf;
pub(crate) mod lost_run;
mod mermaid;
mod sheet;
mod shiviz;
mod stalling;
mod story;
mod svg;
pub(crate) mod telling;
mod text;
#[cfg(test)]
pub(crate) mod toy;

use crate::protocol::Protocol;
use crate::protocol::step::Step;
use crate::scenario::Scenario;
use crate::simulate::Rerun;
use crate::system::untyped::untyped_steps;

pub use highlights::Highlights;
pub(crate) use itf::unrecovered_to_itf;
pub use shiviz::SHIVIZ;
pub use story::{Ending, Moment, Sent, StepKind, Story};

// Its name in the first releases.
#[doc(hidden)]
pub use story::StepKind as Kind;

/// Replays a trace until the invariant of that name breaks (any invariant, if none is named), and
/// tells what each step did: what changed in its node, what it sent and told, and which earlier
/// step sent the message that it delivers.
///
/// Of equal messages on one link, the one sent first is taken to arrive first.
pub fn tell<P: Protocol>(
    scenario: &Scenario<P>,
    trace: &[Step<P>],
    invariant: Option<&str>,
) -> Story {
    telling::tell(&scenario.system(), &untyped_steps(trace), invariant)
}

/// Makes a run again, and tells how it ends: where that goal of progress was waited for in vain, or
/// where it was met. Its last steps are told one by one, and what they leave each node in: what is
/// wrong there, it stays with.
pub fn tell_run<P: Protocol>(scenario: &Scenario<P>, run: &Rerun, goal: &str) -> Story {
    stalling::tell_run(&scenario.system(), run, goal)
}

/// The states that a trace leads through, in the
/// [Informal Trace Format](https://apalache-mc.org/docs/adr/015adr-trace.html) of Apalache and Quint, as
/// far as its steps can happen.
///
/// Each state has three variables: the `step` that led to it, the `nodes` by their numbers, and the
/// `messages` on their way. Values are read from their `Debug` output, in which an empty map looks like
/// an empty set: `{}` is written as a map if the same field holds a map anywhere in the trace.
pub fn to_itf<P: Protocol>(scenario: &Scenario<P>, trace: &[Step<P>]) -> String {
    itf::itf(&scenario.system(), &[], &untyped_steps(trace))
}

/// As [`to_itf`], of the last steps of a run that makes no progress.
pub fn run_to_itf<P: Protocol>(scenario: &Scenario<P>, run: &Rerun, goal: &str) -> String {
    stalling::to_itf(&scenario.system(), run, goal)
}
