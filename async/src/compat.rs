//! Former names, which released code may still use.

pub use crate::MergeTable as Alike;
