//! The building blocks that Raft shares with other protocols. `splitbrain_models::parts` re-exports
//! them.

pub mod machine;
pub mod named;
pub mod segments;

/// Text that a view shows without quotes.
#[doc(hidden)]
pub struct Text(pub String);

impl std::fmt::Debug for Text {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0)
    }
}
