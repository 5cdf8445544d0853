//! The result of a check: success, or the reason for the violation.

use std::error::Error;
use std::fmt::{self, Debug, Display};
use std::hash::Hash;

/// Plain data that a monitor can store.
///
/// Monitors are compared, ordered, hashed, cloned and sent between threads as part of larger
/// states, so their contents must support all of that. This trait has a blanket implementation for
/// every type that does.
pub trait Value: Clone + Eq + Ord + Hash + Debug + Send + Sync + 'static {}

impl<T: Clone + Eq + Ord + Hash + Debug + Send + Sync + 'static> Value for T {}

/// A violation of a condition, with a message that names the offending values.
///
/// ```
/// use splitbrain_invariants::InvariantError;
///
/// let error = InvariantError::new("term 2 has two leaders: n0, then n2");
/// assert_eq!(error.to_string(), "term 2 has two leaders: n0, then n2");
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[doc(alias = "Violation")]
pub struct InvariantError {
    reason: String,
    kind: ErrorKind,
}

/// What a check of splitbrain itself knows about its violation, beside the reason.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum ErrorKind {
    /// Nothing.
    Stated,
    /// It is a failure of a real program, which this hash identifies.
    Signed(u64),
    /// Equal changes have given a document two views.
    TwoViews,
    /// A history variable has given two things one identity, so no result follows from it.
    Ambiguous,
}

impl InvariantError {
    /// Creates a violation with the given reason.
    pub fn new(reason: impl Into<String>) -> Self {
        InvariantError { reason: reason.into(), kind: ErrorKind::Stated }
    }

    #[doc(hidden)]
    pub fn with_kind(self, kind: ErrorKind) -> Self {
        InvariantError { kind, ..self }
    }

    #[doc(hidden)]
    pub fn kind(&self) -> ErrorKind {
        self.kind
    }

    /// Returns the reason, a sentence without a final period.
    pub fn reason(&self) -> &str {
        &self.reason
    }
}

// A monitor may store an error, and its `Debug` output appears in traces.
impl Debug for InvariantError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("InvariantError").field("reason", &self.reason).finish()
    }
}

impl Display for InvariantError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.reason)
    }
}

impl Error for InvariantError {}

impl From<String> for InvariantError {
    fn from(reason: String) -> Self {
        InvariantError::new(reason)
    }
}

impl From<&str> for InvariantError {
    fn from(reason: &str) -> Self {
        InvariantError::new(reason)
    }
}

/// The result of a check: `Ok(())` if the condition holds, or the violation.
#[doc(alias = "CheckResult")]
pub type InvariantResult = Result<(), InvariantError>;

/// Returns a failed check result with the given reason.
///
/// ```
/// use splitbrain_invariants::{violated, InvariantResult};
///
/// fn at_most_one(leaders: &[&str]) -> InvariantResult {
///     match leaders {
///         [] | [_] => Ok(()),
///         [first, second, ..] => violated(format!("both {first} and {second} lead")),
///     }
/// }
///
/// assert!(at_most_one(&["n0"]).is_ok());
/// assert_eq!(at_most_one(&["n0", "n2"]).unwrap_err().reason(), "both n0 and n2 lead");
/// ```
pub fn violated(reason: impl Into<String>) -> InvariantResult {
    Err(InvariantError::new(reason))
}

/// Asserts whether a test case holds, and pins its message if it does not.
#[cfg(test)]
#[track_caller]
pub(crate) fn assert_case(description: &str, result: InvariantResult, holds: bool) {
    assert_eq!(result.is_ok(), holds, "{description}");
    if let Err(error) = result {
        test_support::golden::pin_case(description, &error);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn constructors_preserve_the_reason() {
        let expected = InvariantError::new("x is 1, then 2");
        assert_eq!(InvariantError::from("x is 1, then 2"), expected);
        assert_eq!(InvariantError::from(String::from("x is 1, then 2")), expected);
        assert_eq!(violated("x is 1, then 2"), Err(expected.clone()));
        assert_eq!(expected.to_string(), expected.reason());
    }

    #[test]
    fn question_mark_converts_str_to_error() {
        fn check() -> InvariantResult {
            Err("nothing was decided")?
        }
        assert_eq!(check().unwrap_err().reason(), "nothing was decided");
    }
}
