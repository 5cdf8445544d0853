//! Tests of `Scenario::refines`.

mod basics;
mod models;
mod saved;
