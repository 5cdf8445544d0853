//! An adapter for [yrs](https://docs.rs/yrs), the Rust port of Yjs, for collaborative text editing.
//!
//! Its documentation allows updates to arrive in any order. In 0.27.1, a replica that receives a
//! deletion before all of the deleted text records the length that remains to be deleted, but with
//! the start of the whole deletion. Deleted text then reappears. Version 0.27.2 fixes this. Cargo
//! allows only one 0.27.x per workspace, so 0.28.2 serves as the fixed version.

pub mod v0_27_1;
pub mod v0_28_2;
