//! Rendered traces and diagrams.

mod descriptions;
mod diagrams;
mod strings;
mod unchanged;
