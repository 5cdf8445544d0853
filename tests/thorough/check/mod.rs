//! The default check.

mod budgets;
mod costly_runs;
mod coverage;
mod drafts;
mod drops;
mod ending_searches;
mod false_passes;
mod passes;
mod segments;
mod suggestions;
mod warnings;
