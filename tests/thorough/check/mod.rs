//! The default check.

mod budgets;
mod drafts;
mod false_passes;
