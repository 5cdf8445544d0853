//! The default check.

mod budgets;
mod costly_runs;
mod coverage;
mod declarations;
mod drafts;
mod drops;
mod ending_searches;
mod false_passes;
mod narrower_bounds;
mod passes;
mod rows;
mod segments;
mod suggestions;
mod warnings;
