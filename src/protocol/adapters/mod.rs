//! Wrappers for types of other crates, which often lack the traits of
//! [`Data`](crate::protocol::Data).
//!
//! A wrapper may be nested anywhere in a state or a message, where no engine can see it. So `usage`
//! tells the engines which wrappers a handler has used, and `incarnation` and `lives` carry values
//! across a restart. `history` is the list of events of a `replayed` machine.

mod history;
pub(crate) mod incarnation;
mod keyed;
pub(crate) mod lives;
mod replayed;
pub(crate) mod usage;

pub(crate) use history::History;
pub use keyed::Keyed;
pub(crate) use replayed::showing_histories;
pub use replayed::{Machine, Replayed};
