//! What a node may ask of the real kernel. The invariants of `sys` apply here too.
//!
//! - `filter`: the seccomp filter, and the few real system calls that pass it.
//! - `files`: reads the real files that a guest may see.
//! - `memory_files`: the memory that its processes share.

mod files;
pub(crate) mod filter;
pub(crate) mod memory_files;

pub(crate) use files::RealFile;
pub(crate) use memory_files::MemoryFile;
