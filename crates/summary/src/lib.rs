//! The overview of a model's checks, and counts in words. Shared by the command line and `check-raft`.

mod counts;
mod overview;
mod usual;

pub use counts::{RunCounts, fault_kinds};
pub use overview::{Overview, Summary};
pub use splitbrain::internal::check::print::{INDENT, LABEL_WIDTH, Page, Tone, WIDTH};
pub use splitbrain::internal::{count, quantity};
