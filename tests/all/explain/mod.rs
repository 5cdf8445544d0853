//! Rendered traces and diagrams.

mod diagrams;
