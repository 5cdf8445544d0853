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
/// use splitbrain_invariants::Broken;
///
/// let broken = Broken::new("term 2 has two leaders: n0, then n2");
/// assert_eq!(broken.to_string(), "term 2 has two leaders: n0, then n2");
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[doc(alias = "Violation")]
pub struct Broken {
    reason: String,
}

impl Broken {
    /// Creates a violation with the given reason.
    pub fn new(reason: impl Into<String>) -> Self {
        Broken { reason: reason.into() }
    }

    /// Returns the reason, a sentence without a final period.
    pub fn reason(&self) -> &str {
        &self.reason
    }
}

impl Display for Broken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.reason)
    }
}

impl Error for Broken {}

impl From<String> for Broken {
    fn from(reason: String) -> Self {
        Broken::new(reason)
    }
}

impl From<&str> for Broken {
    fn from(reason: &str) -> Self {
        Broken::new(reason)
    }
}

/// The result of a check: `Ok(())` if the condition holds, or the violation.
#[doc(alias = "CheckResult")]
pub type Held = Result<(), Broken>;

/// Returns a failed check result with the given reason.
///
/// ```
/// use splitbrain_invariants::{broken, Held};
///
/// fn at_most_one(leaders: &[&str]) -> Held {
///     match leaders {
///         [] | [_] => Ok(()),
///         [first, second, ..] => broken(format!("both {first} and {second} lead")),
///     }
/// }
///
/// assert!(at_most_one(&["n0"]).is_ok());
/// assert_eq!(at_most_one(&["n0", "n2"]).unwrap_err().reason(), "both n0 and n2 lead");
/// ```
pub fn broken(reason: impl Into<String>) -> Held {
    Err(Broken::new(reason))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reason_reads_the_same_however_it_was_given() {
        let expected = Broken::new("x is 1, then 2");
        assert_eq!(Broken::from("x is 1, then 2"), expected);
        assert_eq!(Broken::from(String::from("x is 1, then 2")), expected);
        assert_eq!(broken("x is 1, then 2"), Err(expected.clone()));
        assert_eq!(expected.to_string(), expected.reason());
    }

    #[test]
    fn a_question_mark_carries_a_sentence_out_of_a_check() {
        fn check() -> Held {
            Err("nothing was decided")?
        }
        assert_eq!(check().unwrap_err().reason(), "nothing was decided");
    }
}
