//! Wrappers for types of other crates, which often lack the traits of
//! [`Data`](crate::protocol::Data).

mod keyed;
mod replayed;

pub use keyed::Keyed;
pub use replayed::{Machine, Replayed};
