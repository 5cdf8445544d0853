//! The facts of a rendered trace that are encoded in its text.
//!
//! Users can build a `RenderedTrace` and a `RenderedStep` from their fields, so neither can gain
//! one. The renderer and the diagrams share these markers instead.

use serde::Serializer;

/// Introduces the choices at the end of a label, in parentheses.
pub(crate) const CHOOSING: &str = "choosing";
/// The path of a change to a node's timers.
pub(crate) const TIMERS: &str = "timers";
/// The path of a change to a node's clock.
pub(crate) const CLOCK: &str = "clock";
/// The path of a change to the role that a protocol gives a node.
pub(crate) const ROLE: &str = "role";
/// The first remark on a trace of real programs, which precedes its steps.
const PROGRAMS: &str = "the nodes are real programs, whose text is shown as written";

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
