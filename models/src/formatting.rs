//! Formatting of the small values that occur throughout states and messages.

pub(crate) use splitbrain_raft::parts::Text;

/// Implements `Debug` as `Display`, which keeps traces short.
macro_rules! debug_as_display {
    ($type:ty) => {
        impl std::fmt::Debug for $type {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                std::fmt::Display::fmt(self, f)
            }
        }
    };
}
