//! What the error types of the engine share, and two that belong to no folder.

/// Lets `?` convert a public error to its message, in a function whose error is a `String`.
macro_rules! converts_to_string {
    ($error:ty) => {
        impl From<$error> for String {
            fn from(error: $error) -> String {
                error.to_string()
            }
        }
    };
}

pub(crate) use converts_to_string;

/// A text does not spell an id, a duration, a run or the name of a setting.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{0}")]
pub struct ParseError(pub(crate) String);

converts_to_string!(ParseError);

/// A search, or a pass over its states, has ended early. Contains the reason, such as a limit.
#[derive(Debug)]
pub(crate) struct Stopped(pub(crate) String);

impl Stopped {
    /// A visitor has seen enough. No user reads a reason.
    pub(crate) const BY_VISITOR: Stopped = Stopped(String::new());
}
