//! The facts of a rendered trace that are encoded in its text.
//!
//! Users can build a `RenderedTrace` and a `RenderedStep` from their fields, so neither can gain
//! one. The renderer and the diagrams share these markers instead.

use serde::Serializer;

use crate::explain::rendered::StepKind;
use crate::system::untyped::AnyNode;
use crate::util::changes::split_change;

/// Introduces the choices at the end of a label, in parentheses.
pub(crate) const CHOOSING: &str = "choosing";
/// The path of a change to a node's timers.
pub(crate) const TIMERS: &str = "timers";
/// The path of a change to a field of the user that has that name too.
pub(crate) const TIMERS_FIELD: &str = "state.timers";
/// The path of a change to a node's clock, in a tick. In any other step of a trace, it is a field of
/// the user.
pub(crate) const CLOCK: &str = "clock";
/// The path of such a field at a node that has a clock too.
pub(crate) const CLOCK_FIELD: &str = "state.clock";
/// The path of a change to the role that a protocol gives a node.
pub(crate) const ROLE: &str = "role";
/// The first remark on a trace of real programs, which precedes its steps.
const PROGRAMS: &str = "the nodes are real programs, whose text is shown as written";

/// Gives the fields of the user that are named like the timers or the clock of `node` their own paths.
pub(super) fn as_fields(changes: Vec<String>, node: &AnyNode) -> Vec<String> {
    let rename = |line: String| match split_change(&line) {
        Some((TIMERS, diff)) => format!("{TIMERS_FIELD}: {diff}"),
        Some((CLOCK, diff)) if node.clock.is_some() => format!("{CLOCK_FIELD}: {diff}"),
        _ => line,
    };
    changes.into_iter().map(rename).collect()
}

/// Returns the user's name for the field at `path`, unless a step of this kind has changed the node's
/// timers or its clock there.
pub(super) fn field_at(kind: StepKind, path: &str) -> Option<&str> {
    match path {
        TIMERS => None,
        CLOCK if kind == StepKind::Tick => None,
        TIMERS_FIELD => Some(TIMERS),
        field => Some(field),
    }
}

/// What the nodes of a trace run.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum NodeKind {
    Model,
    Program,
}

/// The content of `RenderedTrace::remarks`.
pub(super) struct Remarks<'a> {
    pub(super) node_kind: NodeKind,
    /// The remarks for the reader, each with the number of the step that it follows.
    pub(super) shown: &'a [(usize, String)],
}

impl Remarks<'_> {
    pub(super) fn decode(remarks: &[(usize, String)]) -> Remarks<'_> {
        match remarks {
            [(0, first), shown @ ..] if first == PROGRAMS => {
                Remarks { node_kind: NodeKind::Program, shown }
            }
            shown => Remarks { node_kind: NodeKind::Model, shown },
        }
    }

    pub(super) fn encode(&self) -> Vec<(usize, String)> {
        let marker = (self.node_kind == NodeKind::Program).then(|| (0, PROGRAMS.to_string()));
        [marker.as_slice(), self.shown].concat()
    }
}

pub(super) fn has_no_remarks(remarks: &[(usize, String)]) -> bool {
    Remarks::decode(remarks).shown.is_empty()
}

pub(super) fn serialize_remarks<S: Serializer>(
    remarks: &[(usize, String)],
    to: S,
) -> Result<S::Ok, S::Error> {
    to.collect_seq(Remarks::decode(remarks).shown)
}

/// Returns the description of the choices that follows `subject` in the label of a step.
pub(super) fn described_choices<'a>(label: &'a str, subject: &str) -> Option<&'a str> {
    let (_, after_subject) = label.split_once(subject)?;
    let (_, choices) = after_subject.split_once(&format!(" ({CHOOSING} "))?;
    // Without a description, the label has a list of numbers.
    choices.strip_suffix(')').filter(|choices| !choices.starts_with('['))
}
