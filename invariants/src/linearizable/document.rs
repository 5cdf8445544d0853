//! A value that supports appends.

use super::{OperationRef, Origins, Specification, ValueAccess};
use crate::Value;

/// A type whose values can be concatenated.
pub trait Append: Value {
    /// Appends `suffix` to this value.
    fn append(&mut self, suffix: &Self);

    /// Returns the rest of this value after `prefix`, or `None` if that is not a
    /// proper prefix.
    ///
    /// This lets long histories of appends be checked without a search
    /// ([`Specification::origins`]). Returning `None` is always correct. Override it only if the
    /// type is ordered lexicographically, so that the extensions of a value sort right after it.
    #[doc(alias = "strip_prefix")]
    fn behind(&self, _prefix: &Self) -> Option<Self> {
        None
    }
}

impl Append for String {
    fn append(&mut self, suffix: &Self) {
        self.push_str(suffix);
    }

    fn behind(&self, prefix: &Self) -> Option<Self> {
        let rest = self.strip_prefix(prefix.as_str())?;
        (!rest.is_empty()).then(|| rest.to_string())
    }
}

impl<T: Value> Append for Vec<T> {
    fn append(&mut self, suffix: &Self) {
        self.extend_from_slice(suffix);
    }

    fn behind(&self, prefix: &Self) -> Option<Self> {
        let rest = self.strip_prefix(prefix.as_slice())?;
        (!rest.is_empty()).then(|| rest.to_vec())
    }
}

/// A value that can be written, appended to and deleted. Appending to no value is a write.
///
/// *Source.* The key-value store of MIT's course on distributed systems, as Porcupine checks it;
/// the operations it has in common with a [`Register`](super::Register) and a
/// [`KeyValue`](super::KeyValue) store mean the same there.
///
/// ```
/// use splitbrain_invariants::{Document, DocumentOperation as Asked, DocumentOutput, Specification};
///
/// let mut document = Document::default();
/// assert_eq!(document.apply(&Asked::Append("a".to_string())), DocumentOutput::Done);
/// assert_eq!(document.apply(&Asked::Append("b".to_string())), DocumentOutput::Done);
/// assert_eq!(document.apply(&Asked::Read), DocumentOutput::Holds(Some("ab".to_string())));
/// assert_eq!(document.apply(&Asked::Delete), DocumentOutput::Done);
/// assert_eq!(document.apply(&Asked::Read), DocumentOutput::Holds(None));
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Document<V> {
    value: Option<V>,
}

impl<V> Document<V> {
    /// Creates a document with the given initial value.
    pub const fn new(value: Option<V>) -> Self {
        Document { value }
    }

    /// Returns the current value.
    pub const fn value(&self) -> Option<&V> {
        self.value.as_ref()
    }
}

impl<V> Default for Document<V> {
    fn default() -> Self {
        Document::new(None)
    }
}

/// An operation on a [`Document`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum DocumentOperation<V> {
    /// Returns the value.
    Read,
    /// Replaces the value.
    Write(V),
    /// Appends to the value.
    Append(V),
    /// Removes the value.
    Delete,
    /// Replaces the value if it equals `expected`.
    CompareAndSwap {
        /// The value that the document must hold.
        expected: Option<V>,
        /// The value to write.
        new: V,
    },
}

/// The result of an operation on a [`Document`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum DocumentOutput<V> {
    /// The value that a read found.
    Holds(Option<V>),
    /// A write, append, delete or compare-and-swap succeeded.
    Done,
    /// A compare-and-swap found this value instead of the expected one.
    Differs(Option<V>),
}

impl<V: Append> Specification for Document<V> {
    type Operation = DocumentOperation<V>;
    type Output = DocumentOutput<V>;

    fn apply(&mut self, operation: &Self::Operation) -> Self::Output {
        match operation {
            DocumentOperation::Read => return DocumentOutput::Holds(self.value.clone()),
            DocumentOperation::Write(value) => self.value = Some(value.clone()),
            DocumentOperation::Append(suffix) => match &mut self.value {
                Some(value) => value.append(suffix),
                None => self.value = Some(suffix.clone()),
            },
            DocumentOperation::Delete => self.value = None,
            DocumentOperation::CompareAndSwap { expected, .. } if *expected != self.value => {
                return DocumentOutput::Differs(self.value.clone());
            }
            DocumentOperation::CompareAndSwap { new, .. } => self.value = Some(new.clone()),
        }
        DocumentOutput::Done
    }

    fn reads_only(operation: &Self::Operation) -> bool {
        matches!(operation, DocumentOperation::Read)
    }

    fn observes(_operation: &Self::Operation, output: &Self::Output) -> bool {
        !matches!(output, DocumentOutput::Done)
    }

    fn reveals_state(operation: &Self::Operation, _output: &Self::Output) -> bool {
        !matches!(operation, DocumentOperation::Append(_))
    }

    fn origins(&self, history: &[OperationRef<'_, Self>]) -> Option<Origins> {
        // Not every type implements `Append::behind`.
        let appended = history.iter().find_map(|op| match op.operation {
            DocumentOperation::Append(piece) => Some(piece),
            _ => None,
        });
        if let Some(piece) = appended {
            let mut twice = piece.clone();
            twice.append(piece);
            twice.behind(piece).filter(|rest| rest == piece)?;
        }
        Origins::new(self.value.as_ref(), history, &V::behind, |operation, output| {
            match (operation, output) {
                (DocumentOperation::Read, None) => Some(ValueAccess::UnknownRead),
                (DocumentOperation::Read, Some(DocumentOutput::Holds(value))) => {
                    Some(ValueAccess::Read(value.as_ref()))
                }
                (DocumentOperation::Write(value), None | Some(DocumentOutput::Done)) => {
                    Some(ValueAccess::Write(Some(value)))
                }
                (DocumentOperation::Delete, None | Some(DocumentOutput::Done)) => {
                    Some(ValueAccess::Write(None))
                }
                (DocumentOperation::Append(suffix), None | Some(DocumentOutput::Done)) => {
                    Some(ValueAccess::Append(suffix))
                }
                _ => None,
            }
        })
    }
}
