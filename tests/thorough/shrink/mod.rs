//! Shrinking, its hardest cases, and the reports of its results.

mod lengths;
mod local_minima;
mod permanent_crashes;
mod reports;
mod shrinking;
