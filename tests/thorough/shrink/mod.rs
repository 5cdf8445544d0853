//! The hardest cases of shrinking, and the reports of their results.

mod lengths;
mod reports;
