//! Tests of `Scenario::refines`.

mod basics;
mod compare;
mod models;
mod saved;
