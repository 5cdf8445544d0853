//! What diagrams show of a message, an input or an event.

use std::fmt::Debug;

use crate::util::shape::{Shape, simplified_debug};

/// The name and the values that diagrams show in place of the `Debug` output of a message, an input
/// or an event. See [`Protocol::describe_message`](crate::Protocol::describe_message).
///
/// ```
/// use splitbrain::NodeId;
/// use splitbrain::play::Label;
///
/// // Write(token 2)
/// let write = Label::new("Write").field("token", 2);
/// // Suspect(n1) from the failure detector
/// let report = Label::new("Suspect").value(NodeId(1)).source("the failure detector");
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
#[must_use]
pub struct Label {
    name: String,
    /// The printed values, each with its name if it has one.
    parts: Vec<(Option<String>, String)>,
    source: Option<String>,
    is_hidden: bool,
}

impl Label {
    /// Creates a label without values. `name` should be one word, like that of a variant.
    pub fn new(name: &str) -> Label {
        Label { name: name.to_string(), parts: Vec::new(), source: None, is_hidden: false }
    }

    /// Leaves out an event, unless its step has nothing else to show. Messages and inputs cannot be
    /// hidden, and keep their `Debug` output.
    pub fn hidden() -> Label {
        Label { is_hidden: true, ..Label::new("") }
    }

    /// Adds a named value.
    pub fn field(mut self, name: &str, value: impl Debug) -> Label {
        self.parts.push((Some(name.to_string()), format!("{value:?}")));
        self
    }

    /// Adds a value that needs no name.
    pub fn value(mut self, value: impl Debug) -> Label {
        self.parts.push((None, simplified_debug(&value)));
        self
    }

    /// Names what sends an input that does not come from a client, such as a failure detector.
    pub fn source(self, source: &str) -> Label {
        Label { source: Some(source.to_string()), ..self }
    }

    pub(crate) fn source_name(&self) -> Option<&str> {
        self.source.as_deref()
    }

    /// Returns the label in the syntax of `Debug`, which diagrams parse, unless it is hidden.
    pub(crate) fn text(&self) -> Option<String> {
        if self.is_hidden {
            return None;
        }
        let (mut fields, mut items) = (Vec::new(), Vec::new());
        for (field, value) in &self.parts {
            match field {
                Some(field) => {
                    let value = Shape::parse_field(field, value);
                    items.push(Shape::Atom(format!("{field} {value}")));
                    fields.push((field.replace(' ', "_"), value));
                }
                None => items.push(Shape::Atom(value.clone())),
            }
        }

        let name = self.name.clone();
        let shape = match items.len() {
            0 => Shape::Atom(name),
            all if all == fields.len() => Shape::Struct { name, fields },
            _ => Shape::Tuple { name, items },
        };
        Some(shape.to_string())
    }
}
