//! [yrs](https://docs.rs/yrs), the Yjs of Rust: a text that several people edit, each a copy of their own.
//!
//! Updates may come in any order, says its documentation. In 0.27.1 a copy that learns of a deletion before
//! it has all of the deleted text notes how much is still to delete, but counts it from where the deletion
//! began. So deleted text returns. 0.27.2 has mended that. Cargo takes only one 0.27 into a workspace, so the
//! newest version stands here.

pub mod v0_27_1;
pub mod v0_28_2;
