//! The fields that diagrams and the `play` page highlight.

use serde::Serialize;

/// The names of the state and message fields that diagrams and the `play` page highlight.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
pub struct Highlights {
    /// Fields that order leaders or their actions, such as a term, view or token. The first one
    /// that a value has is shown as a badge, and colours the node's line.
    pub epochs: &'static [&'static str],
    /// Fields that hold a node's current role.
    pub roles: &'static [&'static str],
    /// The roles that mean that a node is the leader.
    pub leading: &'static [&'static str],
}

impl Highlights {
    /// The names that most protocols use.
    pub const USUAL: Highlights = Highlights {
        epochs: &["term", "current_term", "view", "epoch", "token"],
        roles: &["role", "phase", "status"],
        leading: &["Leader", "Primary"],
    };
}

impl Default for Highlights {
    fn default() -> Self {
        Highlights::USUAL
    }
}
