//! The default check.

mod budgets;
mod coverage;
mod drafts;
mod false_passes;
mod segments;
